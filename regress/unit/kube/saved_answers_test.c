/* When DNS answers are saved, and whether the file is replaced. */
#include <errno.h>

#include "regress/unit/kube/kube_fixture.h"
#include "weaved/kube/policy/dns/answers.h"
#include "weaved/kube/saved/saved.h"

#define CLIENT 0x0a200002
#define SAVE_MS 5000

static void
on_parent(const struct imsg *imsg)
{
	static size_t lines;
	const char *part = imsg->data;

	if (imsg->hdr.type == IMSG_FILE_APPEND)
		note("append");
	for (size_t i = 0; imsg->hdr.type == IMSG_FILE_PART && i < imsg->len;
	    i++)
		lines += part[i] == '\n';
	if (imsg->hdr.type == IMSG_FILE_END) {
		note("save %zu", lines);
		lines = 0;
	}
}

static void
begin(void)
{
	parent.on_message = on_parent;
	start_kube(false);
}

static void
look_up(uint32_t server)
{
	struct learned learned = {60, LEARNED_MAX, 1, .name = "a.org",
	    .addrs = {ipaddr_from_ipv4(server)},
	    .client = ipaddr_from_ipv4(CLIENT)};

	answers_add(&learned, 0, now);
	saved_answers_changed();
}

TEST(only_new_answers_are_appended_and_one_save_runs_at_a_time)
{
	begin();
	look_up(1);
	advance(SAVE_MS);
	CHECK_TEXT("", transcript());
	give_file(STATE_FILE_ANSWERS, "");
	advance(SAVE_MS);
	CHECK_TEXT("save 1", transcript());
	advance(1);
	look_up(2);
	advance(SAVE_MS);
	CHECK_TEXT("", transcript());
	confirm_save(STATE_FILE_ANSWERS, 0);
	advance(SAVE_MS);
	CHECK_TEXT("append; save 1", transcript());
	confirm_save(STATE_FILE_ANSWERS, 0);
	advance(SAVE_MS);
	CHECK_TEXT("", transcript());
}

TEST(failed_save_is_repeated_whole)
{
	begin();
	give_file(STATE_FILE_ANSWERS, "");
	look_up(1);
	advance(SAVE_MS);
	confirm_save(STATE_FILE_ANSWERS, ENOSPC);
	advance(SAVE_MS);
	CHECK_TEXT("save 1; save 1", transcript());
}

TEST(file_that_has_grown_is_replaced)
{
	begin();
	give_file(STATE_FILE_ANSWERS, "");
	for (int round = 0; round < 5; round++) {
		/* These take a little more than a megabyte. */
		for (uint32_t i = 0; i < 1400; i++)
			look_up(i);
		advance(SAVE_MS);
		CHECK_TEXT(round % 3 == 0 ? "save 1400" : "append; save 1400",
		    transcript());
		confirm_save(STATE_FILE_ANSWERS, 0);
	}
}

TEST(lookups_are_saved_at_once_and_then_at_intervals)
{
	begin();
	give_file(STATE_FILE_ANSWERS, "");
	for (int i = 0; i < 13; i++) {
		look_up(1);
		advance(0);
		CHECK_HAS(transcript(), "save 1");
		confirm_save(STATE_FILE_ANSWERS, 0);
	}
	look_up(1);
	advance(1000);
	CHECK_TEXT("", transcript());
	advance(SAVE_MS);
	CHECK_TEXT("append; save 1", transcript());
}
