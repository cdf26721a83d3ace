/* Encodes and decodes the join token; token.h shows the format. */
#include "weavectl/setup/token.h"

#include <netdb.h>
#include <sodium.h>
#include <stdlib.h>

#include "common/sockaddr.h"

#define BASE64 sodium_base64_VARIANT_URLSAFE_NO_PADDING
#define BASE64_CHARS \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
/* Characters that terminals, mail and quoting insert into a long word. */
#define BREAKS " \t\r\n\"'\\>"
/* minimum number of characters that precede the password in a token */
#define SECRET_FROM 48
#define BYTES_MAX                                                           \
	(TOKEN_ADDRESSES * ENDPOINT_STRLEN + TOKEN_KEYS * TOKEN_VALUE_MAX + \
	    TOKEN_PASSWORD_MAX + 2 + TOKEN_CHECKSUM_LEN)

_Static_assert(
    sizeof(TOKEN_PREFIX) + sodium_base64_ENCODED_LEN(BYTES_MAX, BASE64) <=
	TOKEN_MAX,
    "the longest token fits");

const char *const token_keys[TOKEN_KEYS] = {"port", "ipalloc-range",
    "ipalloc-default-subnet", "mesh", "protocol", "mtu"};

void
token_add_address(struct token *token, struct endpoint at)
{
	for (size_t i = 0; i < token->naddresses; i++)
		if (endpoint_equal(token->addresses[i], at))
			return;
	if (token->naddresses < TOKEN_ADDRESSES)
		token->addresses[token->naddresses++] = at;
}

bool
token_add_host(struct token *token, const char *text)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	const size_t before = token->naddresses;
	char host[TOKEN_MAX], *colon;
	struct addrinfo *found;
	struct endpoint at = {0};
	union sockaddr_ip sa;

	strlcpy(host, text, sizeof(host));
	if (endpoint_parse(text, &at))
		ipaddr_format(at.addr, host);
	else if ((colon = strrchr(host, ':')) != NULL) {
		*colon = '\0';
		at.port = (uint16_t)strtonum(colon + 1, 1, UINT16_MAX, NULL);
		if (at.port == 0)
			return false;
	}
	if (at.port == 0)
		at.port = (uint16_t)strtonum(
		    token->values[TOKEN_KEY_PORT], 1, UINT16_MAX, NULL);
	if (getaddrinfo(host, NULL, &hints, &found) != 0)
		return false;
	for (const struct addrinfo *row = found; row != NULL;
	    row = row->ai_next) {
		memcpy(&sa, row->ai_addr, row->ai_addrlen);
		at.addr = sockaddr_get(&sa).addr;
		if (ipaddr_is_dialable(at.addr))
			token_add_address(token, at);
	}
	freeaddrinfo(found);
	return token->naddresses > before;
}

static void
checksum(const char *bytes, size_t len, char check[TOKEN_CHECKSUM_LEN])
{
	uint8_t hash[crypto_generichash_BYTES_MIN];

	crypto_generichash(
	    hash, sizeof(hash), (const uint8_t *)bytes, len, NULL, 0);
	memcpy(check, hash, TOKEN_CHECKSUM_LEN);
}

void
token_format(const struct token *token, char text[TOKEN_MAX])
{
	char bytes[BYTES_MAX] = "", address[ENDPOINT_STRLEN], *end = bytes;
	const size_t prefix = strlcpy(text, TOKEN_PREFIX, TOKEN_MAX);

	for (size_t i = 0; i < token->naddresses; i++) {
		if (i > 0)
			*end++ = ' ';
		end =
		    stpcpy(end, endpoint_format(token->addresses[i], address));
	}
	/* Each field keeps its NUL, so the next one begins a byte later. */
	for (size_t i = 0; i < TOKEN_KEYS; i++)
		end = stpcpy(end + 1, token->values[i]);
	end = stpcpy(end + 1, token->password) + 1;
	checksum(bytes, (size_t)(end - bytes), end);
	sodium_bin2base64(text + prefix, TOKEN_MAX - prefix, (uint8_t *)bytes,
	    (size_t)(end - bytes) + TOKEN_CHECKSUM_LEN, BASE64);
	sodium_memzero(bytes, sizeof(bytes));
}

/* Copies the string at *at, and advances. Returns false if it does not fit. */
static bool
take(const char **at, const char *end, char *out, size_t size)
{
	const size_t len = strnlen(*at, (size_t)(end - *at));

	if (*at + len == end || len >= size)
		return false;
	memcpy(out, *at, len + 1);
	*at += len + 1;
	return true;
}

static bool
is_printable(const char *text)
{
	while (*text >= ' ' && *text <= '~')
		text++;
	return *text == '\0';
}

static bool
parse_fields(struct token *token, const char *at, const char *end)
{
	char list[TOKEN_ADDRESSES * ENDPOINT_STRLEN], *rest = list, *word;
	struct endpoint address;

	if (!take(&at, end, list, sizeof(list)))
		return false;
	while ((word = strsep(&rest, " ")) != NULL) {
		if (!endpoint_parse(word, &address) || address.port == 0 ||
		    !ipaddr_is_dialable(address.addr))
			return false;
		token_add_address(token, address);
	}
	for (size_t i = 0; i < TOKEN_KEYS; i++)
		if (!take(&at, end, token->values[i], TOKEN_VALUE_MAX) ||
		    !is_printable(token->values[i]))
			return false;
	return take(&at, end, token->password, sizeof(token->password)) &&
	    token->password[0] != '\0' && at == end;
}

/* The prefix alone is not enough, because a container's name can contain it. */
bool
token_is_in(const char *text)
{
	const char *start = strstr(text, TOKEN_PREFIX);

	return start != NULL && strspn(start, BASE64_CHARS) >= SECRET_FROM;
}

static bool
decode(struct token *token, const char *base64, size_t letters)
{
	char bytes[BYTES_MAX], check[TOKEN_CHECKSUM_LEN];
	bool done = false;
	size_t len;

	*token = (struct token){0};
	if (sodium_base642bin((uint8_t *)bytes, sizeof(bytes), base64, letters,
		NULL, &len, NULL, BASE64) == 0 &&
	    len > TOKEN_CHECKSUM_LEN) {
		len -= TOKEN_CHECKSUM_LEN;
		checksum(bytes, len, check);
		done = memcmp(check, bytes + len, TOKEN_CHECKSUM_LEN) == 0 &&
		    parse_fields(token, bytes, bytes + len);
	}
	sodium_memzero(bytes, sizeof(bytes));
	return done;
}

/* Returns what follows the prefix, or NULL if the text lacks the prefix. */
static const char *
skip_prefix(const char *text)
{
	for (const char *wanted = TOKEN_PREFIX; *wanted != '\0'; wanted++) {
		if (*text++ != *wanted)
			return NULL;
		text += strspn(text, BREAKS);
	}
	return text;
}

/* Other words may follow the token. Only the checksum tells where it ends. */
static bool
parse_words(struct token *token, const char *text)
{
	char base64[TOKEN_MAX];
	size_t len = 0, n;
	bool done = false;

	while (!done && (n = strspn(text, BASE64_CHARS)) > 0 &&
	    len + n <= sizeof(base64)) {
		memcpy(base64 + len, text, n);
		len += n;
		done = decode(token, base64, len);
		text += n + strspn(text + n, BREAKS);
	}
	sodium_memzero(base64, sizeof(base64));
	return done;
}

const char *
token_parse(struct token *token, const char *text)
{
	const char *error =
	    "that is no join token, which begins with " TOKEN_PREFIX
	    "; to get one, run on a member: weavectl peer token";
	const char *rest;

	for (; *text != '\0'; text++) {
		if ((rest = skip_prefix(text)) == NULL)
			continue;
		if (parse_words(token, rest))
			return NULL;
		error = "the token is incomplete or damaged; copy it again";
	}
	return error;
}
