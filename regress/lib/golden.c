#include <atf-c.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/golden.h"
#include "regress/lib/vectors/vectors.h"

#define GOLDEN_MAX 65536

/* Returns an empty string if the file does not exist. */
static char *
golden_load(const char *path)
{
	char *text = calloc(1, GOLDEN_MAX);
	FILE *file = fopen(path, "r");

	ATF_REQUIRE(text != NULL);
	if (file != NULL) {
		ATF_REQUIRE(fread(text, 1, GOLDEN_MAX - 1, file) > 0);
		fclose(file);
	}
	return text;
}

static void
golden_write(const char *path, const char *text)
{
	FILE *file = fopen(path, "w");

	ATF_REQUIRE_MSG(file != NULL, "%s", path);
	fputs(text, file);
	ATF_REQUIRE_EQ(0, fclose(file));
}

void
golden_check(const char *name, const char *text)
{
	char path[128], *golden;

	for (const char *byte = text; *byte != '\0'; byte++)
		ATF_CHECK(*byte == '\n' || (*byte >= ' ' && *byte <= '~'));
	ATF_CHECK(strstr(text, " \n") == NULL);
	snprintf(path, sizeof(path), "regress/golden/%s", name);
	golden = golden_load(vectors_path(path));
	if (strcmp(text, golden) != 0 && getenv("RENEW_GOLDEN") != NULL) {
		golden_write(vectors_path(path), text);
	} else if (strcmp(text, golden) != 0) {
		golden_write("expected", golden);
		golden_write("printed", text);
		ATF_CHECK(system("diff -u expected printed >&2") != -1);
		atf_tc_fail_nonfatal(
		    "%s differs; if that is right, run: make golden", path);
	}
	free(golden);
}
