/* The file of DNS answers. Each line that is printed must be valid JSON. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/policy/dns/answers.h"
#include "weaved/kube/policy/dns/answers_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	/* Earlier inputs stay in the table, so each has a later time. */
	static struct moment moment = {1000, 1000000};
	char *text = NULL;
	FILE *out;

	moment.now++;
	answers_parse((const char *)data, len, moment);
	if ((out = open_memstream(&text, &len)) == NULL)
		abort();
	answers_print(moment.now, moment, out);
	fclose(out);
	for (char *line = text, *end; (end = strchr(line, '\n')) != NULL;
	    line = end + 1) {
		json_t *json = json_loadb(line, (size_t)(end - line), 0, NULL);

		if (json_array_size(json) < 6)
			abort();
		json_decref(json);
	}
	free(text);
	return 0;
}
