#include "common/clock.h"
#include "weaved/kube/policy/dns/answers_file.h"
#include "weaved/kube/policy/denials.h"
#include "weaved/kube/saved/saved.h"
#include "weaved/privsep/child_files.h"

#define BURST 12 /* saves */
#define APPENDED_MAX (2u << 20) /* bytes */

static struct moment
this_moment(void)
{
	return (struct moment){proc_now(), (int64_t)clock_ms(CLOCK_REALTIME)};
}

static void
parse_answers(struct evbuffer *file)
{
	answers_parse((const char *)evbuffer_pullup(file, -1),
	    evbuffer_get_length(file), this_moment());
}

static bool
print_answers(FILE *out, uint64_t since)
{
	answers_print(since, this_moment(), out);
	return since == 0;
}

static void
parse_denials(struct evbuffer *file)
{
	denials_parse((const char *)evbuffer_pullup(file, -1),
	    evbuffer_get_length(file), this_moment());
}

static bool
print_denials(FILE *out, uint64_t since)
{
	denials_print(since, this_moment(), out);
	return since == 0;
}

void
saved_init(void)
{
	static const struct file_format answers = {parse_answers, print_answers,
	    .interval = 5000, BURST, APPENDED_MAX};
	/* The next daemon finds the last minute's refusals in the kernel. */
	static const struct file_format refusals = {parse_denials,
	    print_denials, .interval = 30000, BURST, APPENDED_MAX};

	child_keep_file(STATE_FILE_ANSWERS, &answers);
	child_keep_file(STATE_FILE_DENIALS, &refusals);
}

void
saved_answers_changed(void)
{
	child_file_changed(STATE_FILE_ANSWERS);
}

void
saved_denials_update(void)
{
	if (denials_clear_changed())
		child_file_changed(STATE_FILE_DENIALS);
}
