#include "weavectl/setup/token.h"

#include <sodium.h>

#define BASE64 sodium_base64_VARIANT_URLSAFE_NO_PADDING
#define BLANKS " \t\r\n"
#define BYTES_MAX                                                           \
	(TOKEN_ADDRESSES * ENDPOINT_STRLEN + TOKEN_KEYS * TOKEN_VALUE_MAX + \
	    TOKEN_PASSWORD_MAX + 2 + TOKEN_CHECK)

_Static_assert(
    sizeof(TOKEN_PREFIX) + sodium_base64_ENCODED_LEN(BYTES_MAX, BASE64) <=
	TOKEN_MAX,
    "the longest token fits");

const char *const token_keys[TOKEN_KEYS] = {"port", "ipalloc-range",
    "ipalloc-default-subnet", "mesh", "protocol", "mtu"};

static void checksum(const char *, size_t, char[TOKEN_CHECK]);
static bool take(const char **, const char *, char *, size_t);
static bool is_printable(const char *);
static bool parse_fields(struct token *, const char *, const char *);

void
token_add_address(struct token *token, struct endpoint at)
{
	for (size_t i = 0; i < token->naddresses; i++)
		if (endpoint_equal(token->addresses[i], at))
			return;
	if (token->naddresses < TOKEN_ADDRESSES)
		token->addresses[token->naddresses++] = at;
}

static void
checksum(const char *bytes, size_t len, char check[TOKEN_CHECK])
{
	uint8_t hash[crypto_generichash_BYTES_MIN];

	crypto_generichash(
	    hash, sizeof(hash), (const uint8_t *)bytes, len, NULL, 0);
	memcpy(check, hash, TOKEN_CHECK);
}

void
token_format(const struct token *token, char text[TOKEN_MAX])
{
	char bytes[BYTES_MAX] = "", address[ENDPOINT_STRLEN], *end = bytes;
	const size_t prefix = strlcpy(text, TOKEN_PREFIX, TOKEN_MAX);

	for (size_t i = 0; i < token->naddresses; i++)
		end = stpcpy(stpcpy(end, i > 0 ? " " : ""),
		    endpoint_format(token->addresses[i], address));
	for (size_t i = 0; i < TOKEN_KEYS; i++)
		end = stpcpy(end + 1, token->values[i]);
	end = stpcpy(end + 1, token->password) + 1;
	checksum(bytes, (size_t)(end - bytes), end);
	sodium_bin2base64(text + prefix, TOKEN_MAX - prefix, (uint8_t *)bytes,
	    (size_t)(end - bytes) + TOKEN_CHECK, BASE64);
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

const char *
token_parse(struct token *token, const char *text)
{
	char bytes[BYTES_MAX], check[TOKEN_CHECK];
	const char *error = "the token is incomplete or damaged; copy it again";
	size_t len;

	*token = (struct token){0};
	text += strspn(text, BLANKS);
	if (strncmp(text, TOKEN_PREFIX, strlen(TOKEN_PREFIX)) != 0)
		return "that is no join token, which begins with " TOKEN_PREFIX
		       "; to get one, run on a member: weavectl peer token";
	text += strlen(TOKEN_PREFIX);
	if (sodium_base642bin((uint8_t *)bytes, sizeof(bytes), text,
		strlen(text), BLANKS, &len, NULL, BASE64) == 0 &&
	    len > TOKEN_CHECK) {
		len -= TOKEN_CHECK;
		checksum(bytes, len, check);
		if (memcmp(check, bytes + len, TOKEN_CHECK) == 0 &&
		    parse_fields(token, bytes, bytes + len))
			error = NULL;
	}
	sodium_memzero(bytes, sizeof(bytes));
	return error;
}
