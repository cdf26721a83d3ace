/* When DNS answers are saved, and whether the file is replaced. */
#include <event2/buffer.h>

#include "regress/lib/fakes/call_log.h"
#include "regress/unit/clock_fixture.h"
#include "weaved/kube/policy/dns/answers.h"
#include "weaved/kube/saved_answers.h"

#define CLIENT 0x0a200002
#define SAVE_MS 5000

static void (*file_loaded)(struct evbuffer *), (*file_saved)(const char *);

FAKE(void, child_on_file, enum state_file which,
    void (*loaded)(struct evbuffer *), void (*saved)(const char *))
{
	file_loaded = loaded;
	file_saved = saved;
}

FAKE(void, child_send, uint32_t type, uint32_t id, const void *data, size_t len)
{
	call("append");
}

FAKE(void, child_save, enum state_file which, const uint8_t *data, size_t len)
{
	size_t lines = 0;

	for (size_t i = 0; i < len; i++)
		lines += data[i] == '\n';
	call("save %zu", lines);
}

static void
look_up(uint32_t server)
{
	struct learned learned = {60, LEARNED_MAX, 1, .name = "a.org",
	    .addrs = {ipaddr_from_ipv4(server)},
	    .client = ipaddr_from_ipv4(CLIENT)};

	answers_add(&learned, 0, fake_clock.now);
	saved_answers_changed();
}

static void
load_empty_file(void)
{
	struct evbuffer *empty = evbuffer_new();

	file_loaded(empty);
	evbuffer_free(empty);
}

TEST(only_new_answers_are_appended_and_one_save_runs_at_a_time)
{
	saved_answers_init();
	look_up(1);
	advance(SAVE_MS);
	CHECK_CALLS("");
	load_empty_file();
	advance(SAVE_MS);
	CHECK_CALLS("save 1");
	advance(1);
	look_up(2);
	advance(SAVE_MS);
	CHECK_CALLS("");
	file_saved(NULL);
	advance(SAVE_MS);
	CHECK_CALLS("append; save 1");
	file_saved(NULL);
	advance(SAVE_MS);
	CHECK_CALLS("");
}

TEST(failed_save_is_repeated_whole)
{
	saved_answers_init();
	load_empty_file();
	look_up(1);
	advance(SAVE_MS);
	file_saved("disk full");
	advance(SAVE_MS);
	CHECK_CALLS("save 1; save 1");
	CHECK_LOGGED("disk full");
}

TEST(file_that_has_grown_is_replaced)
{
	saved_answers_init();
	load_empty_file();
	for (int round = 0; round < 5; round++) {
		/* These take a little more than a megabyte. */
		for (uint32_t i = 0; i < 1400; i++)
			look_up(i);
		advance(SAVE_MS);
		CHECK_CALLS(round % 3 == 0 ? "save 1400" : "append; save 1400");
		file_saved(NULL);
	}
}

TEST(lookups_are_saved_at_once_and_then_at_intervals)
{
	saved_answers_init();
	load_empty_file();
	for (int i = 0; i < 13; i++) {
		look_up(1);
		advance(0);
		CHECK_CALLED("save 1");
		file_saved(NULL);
	}
	look_up(1);
	advance(1000);
	CHECK_CALLS("");
	advance(SAVE_MS);
	CHECK_CALLS("append; save 1");
}
