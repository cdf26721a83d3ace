#include <fnmatch.h>

#include "weaved/parent/password/placeholder.h"

#define NAME_SECRET                                                          \
	"kubectl set env cannot name a Secret; to repair the DaemonSet and " \
	"make a new password, run: kubectl weave password rotate"
#define MAKE_ONE \
	"give all hosts a random one, made by: head -c 24 /dev/urandom | base64"

#define WORDS "*([a-z_ -])"

/* Patterns of fnmatch(3) for the whole password, in any case. */
static const struct {
	const char *pattern;
	const char *advice;
} texts[] = {
    {"*secretKeyRef*", NAME_SECRET},
    {"valueFrom:*", NAME_SECRET},
    {"$?([{(])" WORDS "@(pass|secret)" WORDS "?([})])", MAKE_ONE},
    {"$(@(cat|head|openssl|pwgen|tr) *)", MAKE_ONE},
    {"{{*}}", MAKE_ONE},
    {"<" WORDS "@(pass|secret)" WORDS ">", MAKE_ONE},
    {"your" WORDS "@(password|secret)?([_ -])?(here)", MAKE_ONE},
    {WORDS "password?([_ -])here", MAKE_ONE},
    {"@(change|replace)?([_ -])me", MAKE_ONE},
    /* example passwords from guides */
    {"@(s3cr3tp4ssw0rd|wfvAwt7sj|PASSWORD)", MAKE_ONE},
};

/* Longer passwords are not checked, because pattern matching is slow. */
#define CHECKED_LEN_MAX 200

const char *
password_placeholder_advice(const struct password *password)
{
	const char *advice = NULL;
	struct password *text; /* NUL-terminated copy */

	if (password->len > CHECKED_LEN_MAX ||
	    (text = password_of(password->bytes, password->len)) == NULL)
		return NULL;
	for (size_t i = 0;
	    advice == NULL && i < sizeof(texts) / sizeof(texts[0]); i++)
		if (fnmatch(texts[i].pattern, text->bytes,
			FNM_EXTMATCH | FNM_CASEFOLD) == 0)
			advice = texts[i].advice;
	password_free(text);
	return advice;
}
