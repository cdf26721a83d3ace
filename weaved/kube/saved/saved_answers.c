#include "weaved/kube/saved/saved_answers.h"
#include "weaved/kube/saved/journal.h"
#include "weaved/kube/policy/dns/answers_file.h"

static struct journal file = {STATE_FILE_ANSWERS, "the pods' DNS answers",
    .interval = 5000, answers_print, answers_parse};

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
saved_answers_init(void)
{
	child_on_file(STATE_FILE_ANSWERS, on_file_loaded, on_save_done);
}

void
saved_answers_changed(void)
{
	journal_changed(&file);
}
