#include "weaved/kube/saved/saved_refusals.h"
#include "weaved/kube/saved/journal.h"
#include "weaved/kube/policy/refusals.h"

/* The next daemon finds the last minute's refusals in the kernel. */
static struct journal file = {STATE_FILE_REFUSALS, "the record of refusals",
    .interval = 30000, refusals_print, refusals_parse};

static void
on_file_loaded(struct evbuffer *text)
{
	journal_loaded(&file, text);
}

static void
on_save_done(const char *error)
{
	journal_saved(&file, error);
}

void
saved_refusals_init(void)
{
	child_on_file(STATE_FILE_REFUSALS, on_file_loaded, on_save_done);
}

void
saved_refusals_update(void)
{
	if (refusals_clear_changed())
		journal_changed(&file);
}
