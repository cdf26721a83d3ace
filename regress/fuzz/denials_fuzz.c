/* The file of refusals. What it restores must make valid rows. */
#include <stdlib.h>

#include "weaved/kube/policy/denials.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static void
check_row(void *arg, uint32_t type, const void *row, size_t len)
{
	if (!ctl_valid(type, row, len))
		abort();
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	const struct moment moment = {1000, 1000000};
	char *text = NULL;
	FILE *out;

	denials_parse((const char *)data, len, moment);
	denials_list(moment.now, 100, check_row, NULL);
	if ((out = open_memstream(&text, &len)) == NULL)
		abort();
	denials_print(0, moment, out);
	fclose(out);
	free(text);
	return 0;
}
