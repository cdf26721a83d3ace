/*
 * If the input is a valid weaved.conf, its printed form must be valid too, and
 * must not change when it is parsed and printed again.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/parent/conf/conf.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static char *canonical(const void *, size_t, size_t *);

/*
 * Returns the canonical form of the configuration in data, or NULL if data does
 * not parse. In that case the error must be one line.
 */
static char *
canonical(const void *data, size_t len, size_t *text_len)
{
	char error[CONF_ERROR_MAX] = "", *text = NULL;
	struct conf *conf = conf_parse_buffer("fuzz", data, len, error);
	FILE *out;

	if (conf == NULL) {
		if (error[0] == '\0' || strchr(error, '\n') != NULL)
			abort();
		return NULL;
	}
	out = open_memstream(&text, text_len);
	if (out == NULL || conf_print(conf, out) == -1 || fclose(out) != 0)
		abort();
	conf_free(conf);
	return text;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	size_t len, len_again;
	char *text = canonical(data, size, &len), *again;

	if (text == NULL)
		return 0;
	again = canonical(text, len, &len_again);
	if (again == NULL || strcmp(text, again) != 0)
		abort();
	free(text);
	free(again);
	return 0;
}
