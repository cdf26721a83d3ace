/* The file of the address book. What is printed must parse to the same. */
#include <stdlib.h>

#include "weaved/engine/mesh/dialer/addrbook.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static struct addrbook book, again;
	char *text = NULL;
	FILE *out;

	book.count = again.count = 0;
	addrbook_parse(&book, "", (const char *)data, len);
	if ((out = open_memstream(&text, &len)) == NULL)
		abort();
	addrbook_print(&book, "key", out);
	fclose(out);
	addrbook_parse(&again, "key", text, len);
	if (again.count != book.count)
		abort();
	for (size_t i = 0; i < book.count; i++) {
		const struct addrbook_entry *entry = &book.entries[i];

		if (entry->peer != again.entries[i].peer ||
		    entry->joined != again.entries[i].joined ||
		    !endpoint_equal(entry->at, again.entries[i].at) ||
		    !ipaddr_is_dialable(entry->at.addr))
			abort();
	}
	free(text);
	return 0;
}
