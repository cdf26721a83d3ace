/* The join token in pasted text. */
#include <sodium.h>
#include <stdio.h>

#include "regress/lib/test.h"
#include "weavectl/setup/token.h"

static char text[TOKEN_MAX];

static void
make_token(void)
{
	struct token token = {.values = {"6783"}, .password = "a long secret"};

	ATF_REQUIRE(token_add_host(&token, "10.0.0.1"));
	token_format(&token, text);
}

TEST(token_is_found_wherever_it_is_broken)
{
	static const char *const forms[][3] = {{"", "\n", ""},
	    {"\n\nPaste this:\r\n\"", "\r\n  ", "\"\r\n"},
	    {"{\"Token\": \"", "", "\"}"}, {"TOKEN='", "' \\\n'", "'"},
	    {"> ", "\n> ", "\nConnection to host1 closed.\n"},
	    {"it begins with weaved1_: ", "", "."}};
	char pasted[2 * TOKEN_MAX];
	struct token token;

	make_token();
	for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++)
		for (int at = 1; text[at] != '\0'; at++) {
			snprintf(pasted, sizeof(pasted), "%s%.*s%s%s%s",
			    forms[i][0], at, text, forms[i][1], text + at,
			    forms[i][2]);
			ATF_REQUIRE_MSG(
			    token_parse(&token, pasted) == NULL, "%s", pasted);
			ATF_REQUIRE_STREQ("a long secret", token.password);
		}
}

TEST(cut_token_is_refused)
{
	struct token token;

	make_token();
	for (size_t len = strlen(text); len-- > 0;) {
		text[len] = '\0';
		ATF_REQUIRE(token_parse(&token, text) != NULL);
	}
}

TEST(name_of_a_container_is_no_token)
{
	make_token();
	ATF_CHECK(token_is_in(text));
	ATF_CHECK(!token_is_in("weaved1_web_1"));
}

/* Parses a token with a right checksum; "|" stands for the end of a field. */
static bool
accepts(const char *fields)
{
	uint8_t bytes[512], hash[crypto_generichash_BYTES_MIN];
	const size_t len = strlen(fields);
	const size_t prefix = strlcpy(text, TOKEN_PREFIX, sizeof(text));
	struct token token;

	for (size_t i = 0; i < len; i++)
		bytes[i] = fields[i] == '|' ? 0 : (uint8_t)fields[i];
	crypto_generichash(hash, sizeof(hash), bytes, len, NULL, 0);
	memcpy(bytes + len, hash, TOKEN_CHECKSUM_LEN);
	sodium_bin2base64(text + prefix, sizeof(text) - prefix, bytes,
	    len + TOKEN_CHECKSUM_LEN, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
	return token_parse(&token, text) == NULL;
}

TEST(token_with_a_wrong_field_is_refused)
{
	static const char *const wrong[] = {"10.0.0.1|||||||secret|",
	    "10.0.0.1:1 name:1|||||||secret|", "127.0.0.1:1|||||||secret|",
	    "10.0.0.1:1|a\nb||||||secret|", "10.0.0.1:1||||||||",
	    "10.0.0.1:1|||||||secret", "10.0.0.1:1|||||||secret|more|",
	    "10.0.0.1:1"};
	char fields[256];

	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		ATF_CHECK_MSG(!accepts(wrong[i]), "%s", wrong[i]);
	for (int len = TOKEN_VALUE_MAX - 1; len <= TOKEN_VALUE_MAX; len++) {
		snprintf(fields, sizeof(fields), "10.0.0.1:1|%0*d||||||secret|",
		    len, 0);
		ATF_CHECK_EQ(len < TOKEN_VALUE_MAX, accepts(fields));
	}
}

TEST(host_may_have_a_port)
{
	struct token token = {.values = {"6783"}};
	char address[ENDPOINT_STRLEN];

	ATF_CHECK(!token_add_host(&token, "10.0.0.1:x"));
	ATF_CHECK(token_add_host(&token, "[2001:db8::1]:7000"));
	ATF_CHECK(token_add_host(&token, "2001:db8::1"));
	ATF_CHECK_STREQ(
	    "[2001:db8::1]:7000", endpoint_format(token.addresses[0], address));
	ATF_CHECK_EQ(6783, token.addresses[1].port);
}
