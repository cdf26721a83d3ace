/* What the tests of the configuration share. */
#ifndef UNIT_PARENT_CONF_CONF_FIXTURE_H
#define UNIT_PARENT_CONF_CONF_FIXTURE_H

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <atf-c.h>

#include "weaved/parent/conf/conf.h"

static struct conf *source_load(const struct conf_source *);
static char *conf_text(const struct conf *);
static void conf_expect(struct conf *, const char *);
static void source_expect_error(const struct conf_source *, const char *);

static struct conf *
source_load(const struct conf_source *source)
{
	char error[CONF_ERROR_MAX] = "";
	struct conf *conf = conf_load(source, error);

	ATF_REQUIRE_MSG(conf != NULL, "%s", error);
	return conf;
}

static char *
conf_text(const struct conf *conf)
{
	char *text;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	ATF_REQUIRE(out != NULL);
	ATF_REQUIRE_EQ(0, conf_print(conf, out));
	ATF_REQUIRE_EQ(0, fclose(out));
	return text;
}

/*
 * Requires that conf, printed in the canonical form, contains the given lines.
 * Frees conf.
 */
static void
conf_expect(struct conf *conf, const char *line)
{
	char *text = conf_text(conf);

	ATF_CHECK_MSG(
	    strstr(text, line) != NULL, "no \"%s\" in\n%s", line, text);
	free(text);
	conf_free(conf);
}

static void
source_expect_error(const struct conf_source *source, const char *wanted)
{
	char error[CONF_ERROR_MAX] = "";
	struct conf *conf = conf_load(source, error);

	ATF_CHECK_MSG(conf == NULL, "accepted, wanted: %s", wanted);
	ATF_CHECK_STREQ(wanted, error);
	conf_free(conf);
}

#endif
