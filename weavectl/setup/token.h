/*
 * The join token: all that a new host needs, as one word that survives copy and
 * paste. It is TOKEN_PREFIX and, in URL-safe base64, these strings, each ending
 * in NUL, and then TOKEN_CHECKSUM_LEN bytes of their BLAKE2b hash:
 *
 *   the addresses of some members, separated by blanks
 *   the value of each of token_keys
 *   the password
 *
 * The hash only detects a damaged token. The token is not encrypted.
 */
#ifndef WEAVECTL_SETUP_TOKEN_H
#define WEAVECTL_SETUP_TOKEN_H

#include "common/addr.h"

#define TOKEN_PREFIX "weaved1_"
#define TOKEN_CHECKSUM_LEN 4 /* length of the checksum, bytes */
#define TOKEN_ADDRESSES 6 /* maximum number of addresses */
#define TOKEN_KEYS 6
#define TOKEN_KEY_PORT 0 /* index of the key "port" */
#define TOKEN_KEY_RANGE 1 /* index of the key "ipalloc-range" */
#define TOKEN_KEY_SUBNET 2 /* index of the key "ipalloc-default-subnet" */
#define TOKEN_KEY_MESH 3 /* index of the key "mesh" */
#define TOKEN_VALUE_MAX 128 /* bytes, with NUL */
#define TOKEN_PASSWORD_MAX 1024 /* bytes, as in the daemon */
#define TOKEN_MAX 4000 /* bytes of the text; a terminal's line has 4095 */

/* The settings that all hosts of a mesh must share. */
extern const char *const token_keys[TOKEN_KEYS];

struct token {
	struct endpoint addresses[TOKEN_ADDRESSES];
	size_t naddresses;
	char values[TOKEN_KEYS][TOKEN_VALUE_MAX]; /* printable ASCII */
	char password[TOKEN_PASSWORD_MAX + 1];
};

/* Adds the address, unless the token has it already or is full. */
void token_add_address(struct token *token, struct endpoint at);
/*
 * Adds the addresses of "HOST[:PORT]". The default port is that of the token's
 * settings. Returns false if the host has no address that others could dial.
 */
bool token_add_host(struct token *token, const char *text);
void token_format(const struct token *token, char text[TOKEN_MAX]);
/*
 * Returns true if the text has enough of a token to reveal part of the
 * password.
 */
bool token_is_in(const char *text);
/*
 * Finds the token in a text. It may be broken by white space and quotes.
 * Returns NULL, or what is wrong with the text.
 */
const char *token_parse(struct token *token, const char *text);

#endif
