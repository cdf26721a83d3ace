/* What the other end of a pipe learns of published values. */
#include <sys/socket.h>

#include <string.h>

#include "regress/lib/test.h"
#include "weaved/privsep/values.h"

enum {
	SHORT = 1,
	LONG,
	OTHER_LONG
};
#define LONG_MAX_LEN (3 * (size_t)IMSG_DATA_MAX)

static struct event_base *base;
static struct values values;
static struct pipe *sender, *receiver;
static uint8_t data[LONG_MAX_LEN + 1];
static struct {
	unsigned count;
	size_t len; /* of the last value */
	bool broken;
} got;

static void
take(void *arg, struct imsg *imsg)
{
	got.count++;
	got.len = imsg->len;
	ATF_CHECK(imsg->len == 0 || memcmp(imsg->data, data, imsg->len) == 0);
}

static void
ended(void *arg, enum pipe_end end)
{
	got.broken = end == PIPE_BROKEN;
}

static void
start_receiver(void)
{
	static const struct dispatch_entry table[] = {
	    DISPATCH(SHORT, uint32_t, take),
	    DISPATCH_VARYING(LONG, 0, LONG_MAX_LEN, take),
	    DISPATCH_VARYING(OTHER_LONG, 0, LONG_MAX_LEN, take),
	};
	int pair[2];

	if (base == NULL)
		base = event_base_new();
	ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
	pipe_free(sender);
	pipe_free(receiver);
	sender = pipe_new(base, pair[0], NULL, 0, ended, NULL);
	receiver = pipe_new(base, pair[1], table, 3, ended, NULL);
	values_connect(&values, sender);
}

/* Returns how many values have arrived since the last call. */
static unsigned
arrivals(void)
{
	got.count = 0;
	event_base_loop(base, EVLOOP_NONBLOCK);
	return got.count;
}

TEST(value_is_sent_only_if_it_has_changed)
{
	start_receiver();
	ATF_CHECK(values_publish(&values, SHORT, data, 4));
	ATF_CHECK(!values_publish(&values, SHORT, data, 4));
	ATF_CHECK_EQ(1, arrivals());
	data[3] = 1;
	ATF_CHECK(values_publish(&values, SHORT, data, 4));
	ATF_CHECK_EQ(1, arrivals());
}

TEST(new_receiver_gets_the_last_value_of_each_type)
{
	values_publish(&values, SHORT, "old", 4);
	values_publish(&values, SHORT, data, 4);
	values_publish(&values, LONG, data, 0);
	for (int i = 0; i < 2; i++) {
		start_receiver();
		ATF_CHECK_EQ(2, arrivals());
	}
}

TEST(long_value_arrives_whole)
{
	const size_t lengths[] = {
	    IMSG_DATA_MAX, IMSG_DATA_MAX + 1, LONG_MAX_LEN, 0};

	for (size_t i = 0; i < sizeof(data); i++)
		data[i] = (uint8_t)(i % 251);
	start_receiver();
	for (size_t i = 0; i < sizeof(lengths) / sizeof(lengths[0]); i++) {
		values_publish(&values, LONG, data, lengths[i]);
		ATF_CHECK_EQ(1, arrivals());
		ATF_CHECK_EQ(lengths[i], got.len);
	}
}

TEST(value_beyond_the_receivers_limit_ends_the_pipe)
{
	start_receiver();
	values_publish(&values, LONG, data, LONG_MAX_LEN + 1);
	ATF_CHECK(arrivals() == 0 && got.broken);
}

TEST(parts_of_two_values_end_the_pipe)
{
	start_receiver();
	pipe_send(sender, LONG, PIPE_MORE_PARTS, -1, data, 8);
	pipe_send(sender, OTHER_LONG, 0, -1, data, 8);
	ATF_CHECK(arrivals() == 0 && got.broken);
}
