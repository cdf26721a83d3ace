#include "common/files/init_subnet.h"

#include <string.h>

bool
init_subnet_find(FILE *conf, struct init_subnet *found)
{
	char line[256], above[sizeof(line)] = "", comment[sizeof(line)];
	struct init_subnet at = {.line = 1};

	*found = (struct init_subnet){0};
	while (fgets(line, sizeof(line), conf) != NULL) {
		if (sscanf(line, "ipalloc-default-subnet: %31s", at.value) ==
		    1) {
			snprintf(comment, sizeof(comment), INIT_SUBNET_COMMENT,
			    at.value);
			if (strcmp(above, comment) == 0)
				*found = at;
		}
		if (strchr(line, '\n') != NULL)
			at.line++;
		at.offset = ftello(conf);
		strlcpy(above, line, sizeof(above));
		above[strcspn(above, "\r\n")] = '\0';
	}
	return found->line != 0;
}
