/*
 * The join token: the input as text, and as the bytes of a token with the right
 * checksum. An accepted token must survive another round.
 */
#include <sodium.h>
#include <stdlib.h>

#include "weavectl/setup/token.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static void
parse(char text[TOKEN_MAX])
{
	struct token token, again;

	if (token_parse(&token, text) != NULL)
		return;
	for (size_t i = 0; i < TOKEN_KEYS; i++)
		if (strchr(token.values[i], '\n') != NULL)
			abort();
	token_format(&token, text);
	if (token_parse(&again, text) != NULL ||
	    again.naddresses != token.naddresses ||
	    memcmp(again.values, token.values, sizeof(token.values)) != 0 ||
	    strcmp(again.password, token.password) != 0)
		abort();
	text[strlen(text) - 1] = '\0';
	if (token_parse(&again, text) == NULL)
		abort();
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	const size_t prefix = strlen(TOKEN_PREFIX);
	uint8_t bytes[TOKEN_MAX] = {0};
	char text[TOKEN_MAX] = "";

	if (len == 0 || len > TOKEN_MAX * 2 / 3)
		return 0;
	parse(memcpy(text, data, len));
	memcpy(bytes, data, len);
	crypto_generichash(
	    bytes + len, crypto_generichash_BYTES_MIN, data, len, NULL, 0);
	memcpy(text, TOKEN_PREFIX, prefix);
	sodium_bin2base64(text + prefix, sizeof(text) - prefix, bytes,
	    len + TOKEN_CHECKSUM_LEN, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
	parse(text);
	return 0;
}
