/* The join token in pasted text. */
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
