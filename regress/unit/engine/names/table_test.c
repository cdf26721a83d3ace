/* The table of names merges as protocol-weave.md 11 says. */
#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/engine/names/table.h"

#define SELF 1
#define OTHER 2
#define WALL 1000000
#define NAME "db.weave.local."

static bool other_is_known = true;
static struct name_entry sent; /* the last entry that the table has sent */
static size_t nsent;

static bool
is_known(uint64_t peer)
{
	return peer == OTHER && other_is_known;
}

static void
record_entry(void *arg, const struct name_entry *entry)
{
	sent = *entry;
	nsent++;
}

static void
record_message(void *arg, const uint8_t *data, size_t len)
{
	int64_t timestamp;

	ATF_REQUIRE(entries_decode(data, len, &timestamp, record_entry, NULL));
}

static void
count_row(void *n, const struct ctl_name *row)
{
	++*(size_t *)n;
}

static size_t
found(struct names *names)
{
	size_t n = 0;

	names_lookup(names, NAME, 0, count_row, &n);
	return n;
}

/* The message has the entry twice. */
static enum names_verdict
receive(struct names *names, const struct name_entry *entry, int64_t timestamp)
{
	const struct name_entry *list[] = {entry, entry};
	struct gob_encoder enc;
	enum names_verdict verdict;

	nsent = 0;
	ATF_REQUIRE(entries_encode(&enc, timestamp, list, 2));
	verdict =
	    names_receive(names, enc.data, enc.len, record_message, NULL, WALL);
	gob_encode_free(&enc);
	names_send_dirty(names, record_message, NULL, WALL);
	return verdict;
}

TEST(newer_version_wins)
{
	static const struct {
		int64_t version, tombstone;
		size_t passed, found;
	} steps[] = {{1, 0, 1, 1}, {1, 0, 0, 1}, {0, WALL, 0, 1},
	    {1, WALL, 1, 0}, {1, 0, 0, 0}, {2, 0, 1, 1},
	    {INT64_MAX, WALL, 0, 1}};
	struct names *names = names_new(SELF, is_known);
	struct name_entry entry = {"id", NAME, OTHER, 7};

	for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
		entry.version = steps[i].version;
		entry.tombstone = steps[i].tombstone;
		ATF_CHECK_EQ(NAMES_MERGED, receive(names, &entry, WALL));
		ATF_CHECK_EQ_MSG(steps[i].passed, nsent, "step %zu", i);
		ATF_CHECK_EQ_MSG(steps[i].found, found(names), "step %zu", i);
	}
	names_free(names);
}

TEST(false_own_entries_are_corrected)
{
	struct names *names = names_new(SELF, is_known);
	struct name_entry entry = {"id", NAME, SELF, 7, 5};

	receive(names, &entry, WALL);
	ATF_CHECK(nsent == 1 && sent.version == 6 && sent.tombstone == WALL);
	ATF_CHECK_EQ(0, found(names));
	names_add(names, &(struct ctl_name){"id", NAME, .addr = 7}, WALL);
	entry.version = 50;
	entry.tombstone = WALL;
	receive(names, &entry, WALL);
	ATF_CHECK(nsent == 1 && sent.version == 52 && sent.tombstone == 0);
	ATF_CHECK_EQ(1, found(names));
	names_free(names);
}

/* A name's host can outrank each version that another host has taken. */
TEST(owner_outranks_any_version)
{
	struct names *names = names_new(SELF, is_known);
	struct name_entry entry = {"id", NAME, OTHER, 7};
	struct gob_encoder enc;

	for (int bit = 62; bit >= 0; bit--) {
		entry.version += INT64_C(1) << bit;
		receive(names, &entry, WALL);
		if (nsent == 0)
			entry.version -= INT64_C(1) << bit;
	}
	ATF_REQUIRE_EQ(1, found(names));
	entry.version++;
	entry.tombstone = WALL;
	ATF_REQUIRE(entries_encode(
	    &enc, WALL, (const struct name_entry *[]){&entry}, 1));
	names_receive(names, enc.data, enc.len, record_message, NULL, WALL + 1);
	gob_encode_free(&enc);
	ATF_CHECK_EQ(0, found(names));
	names_free(names);
}

TEST(names_of_unknown_host_are_hidden_then_swept)
{
	struct names *names = names_new(SELF, is_known);

	other_is_known = false;
	receive(names, &(struct name_entry){"id", NAME, OTHER, 7}, WALL);
	for (size_t sweeps = 1; sweeps <= 2; sweeps++) {
		other_is_known = false;
		ATF_CHECK_EQ(0, found(names));
		names_sweep(names, WALL);
		other_is_known = true;
		ATF_CHECK_EQ(sweeps < 2, found(names));
	}
	names_free(names);
}

TEST(table_is_bounded)
{
	struct names *names = names_new(SELF, is_known);
	struct name_entry entry = {"id", NAME, OTHER};
	struct ctl_name own = {"id", NAME};

	for (entry.addr = 1; entry.addr <= NAMES_OTHERS_MAX; entry.addr++)
		ATF_REQUIRE_EQ(NAMES_MERGED, receive(names, &entry, WALL));
	receive(names, &entry, WALL);
	ATF_CHECK(nsent == 0 && names_is_full(names));
	for (own.addr = 1; own.addr <= NAMES_OWN_MAX; own.addr++)
		ATF_REQUIRE(names_add(names, &own, WALL));
	ATF_CHECK(!names_add(names, &own, WALL));
	ATF_CHECK_EQ(NAMES_FOUND_MAX, found(names));
	names_remove(names, &(struct ctl_name){.addr = 1}, WALL);
	ATF_CHECK(names_add(names, &own, WALL));
	names_send_dirty(names, record_message, NULL, WALL);
	names_sweep(names, WALL + 3600);
	nsent = 0;
	names_send_all(names, record_message, NULL, WALL);
	ATF_CHECK_EQ(NAMES_OTHERS_MAX + NAMES_OWN_MAX, nsent);
	names_free(names);
}

/* The mark of a container's own name survives a correction of the version. */
TEST(primary_mark_survives_correction)
{
	struct names *names = names_new(SELF, is_known);
	struct name_entry entry = {"id", NAME, SELF, 7};
	struct ctl_name name = {"id", NAME, .addr = 7};

	for (; name.primary < 2; name.primary++) {
		names_add(names, &name, WALL);
		names_send_dirty(names, record_message, NULL, WALL);
		ATF_CHECK_EQ(name.primary, sent.version & 1);
		for (int ahead = 1; ahead <= 2; ahead++) {
			entry.version = sent.version + ahead;
			receive(names, &entry, WALL);
			ATF_CHECK(sent.version > entry.version);
			ATF_CHECK_EQ(name.primary, sent.version & 1);
		}
	}
	names_free(names);
}

static bool port_exists;

static bool
has_port(const char *id, uint32_t addr)
{
	return port_exists;
}

TEST(pod_loses_its_name_only_after_two_misses_in_a_row)
{
	struct names *names = names_new(SELF, is_known);

	names_add(
	    names, &(struct ctl_name){"id", NAME, .addr = 7, .pod = 1}, WALL);
	for (const char *scan = "-+--"; *scan != '\0'; scan++) {
		ATF_CHECK_EQ(1, found(names));
		port_exists = *scan == '+';
		names_sweep_pods(names, has_port, WALL);
	}
	ATF_CHECK_EQ(0, found(names));
	names_free(names);
}

TEST(host_that_returns_after_one_sweep_keeps_its_names)
{
	struct names *names = names_new(SELF, is_known);

	receive(names, &(struct name_entry){"id", NAME, OTHER, 7}, WALL);
	other_is_known = false;
	names_sweep(names, WALL);
	other_is_known = true;
	names_sweep(names, WALL);
	ATF_CHECK_EQ(1, found(names));
	names_free(names);
}

/* Otherwise the hosts would hand a swept entry back to each other for ever. */
TEST(deletion_by_a_wrong_clock_reaches_the_peers_later)
{
	for (int64_t error = -86400; error <= 86400; error += 2 * 86400) {
		struct names *names = names_new(SELF, is_known);
		struct name_entry theirs;

		names_add(
		    names, &(struct ctl_name){"id", NAME, .addr = 7}, WALL);
		names_send_dirty(names, record_message, NULL, WALL);
		theirs = sent;
		names_remove(names, &(struct ctl_name){"id"}, WALL + error);
		names_send_dirty(names, record_message, NULL, WALL + error);
		names_sweep(names, WALL);
		receive(names, &theirs, WALL);
		ATF_CHECK(
		    sent.version > theirs.version && sent.tombstone == WALL);
		names_free(names);
	}
}

TEST(entry_deleted_long_ago_is_not_passed_on)
{
	struct names *names = names_new(SELF, is_known);
	struct name_entry entry = {"id", NAME, OTHER, 7};

	entry.tombstone = WALL - 3600;
	receive(names, &entry, WALL);
	ATF_CHECK_EQ(0, nsent);
	entry.tombstone = WALL - 60;
	receive(names, &entry, WALL);
	ATF_CHECK_EQ(1, nsent);
	names_free(names);
}

TEST(many_deletions_cost_no_live_name)
{
	struct names *names = names_new(SELF, is_known);
	struct ctl_name brief = {"brief", "z.weave.local."};

	names_add(names, &(struct ctl_name){"id", NAME, .addr = 1}, WALL);
	for (int round = 0; round < 20; round++) {
		for (int i = 0; i < NAMES_OWN_MAX / 16; i++) {
			brief.addr++;
			ATF_REQUIRE(names_add(names, &brief, WALL));
		}
		names_remove(names, &(struct ctl_name){"brief"}, WALL);
		names_send_dirty(names, record_message, NULL, WALL);
	}
	names_sweep(names, WALL);
	ATF_CHECK_EQ(1, found(names));
	names_free(names);
}

TEST(deletions_of_other_hosts_cost_no_live_name)
{
	struct names *names = names_new(SELF, is_known);
	struct name_entry job = {
	    "job", "a.weave.local.", OTHER, .tombstone = WALL};

	for (job.addr = 1; job.addr <= NAMES_OTHERS_MAX + 1; job.addr++)
		receive(names, &job, WALL);
	ATF_CHECK(!names_is_full(names));
	receive(names, &(struct name_entry){"id", NAME, OTHER, 7}, WALL);
	ATF_CHECK_EQ(1, found(names));

	/* A full queue would drop the last message. */
	names_send_all(names, record_message, NULL, WALL);
	ATF_CHECK(sent.tombstone != 0);
	names_free(names);
}

TEST(names_come_and_go_whatever_the_clock_of_their_host)
{
	static const int64_t clocks[] = {
	    60, WALL - 3600, WALL + 3600, INT64_C(4000000000)};

	for (size_t i = 0; i < sizeof(clocks) / sizeof(clocks[0]); i++) {
		struct names *names = names_new(SELF, is_known);
		struct name_entry entry = {"id", NAME, OTHER, 7, clocks[i]};

		ATF_CHECK_EQ(NAMES_CLOCK, receive(names, &entry, clocks[i]));
		ATF_CHECK_EQ(1, found(names));
		entry.version++;
		entry.tombstone = clocks[i] - 10;
		receive(names, &entry, clocks[i]);
		ATF_CHECK_EQ(0, found(names));
		ATF_CHECK_EQ(WALL - 10, sent.tombstone);

		/* The same deletion is no news, although it seems later. */
		receive(names, &entry, clocks[i] - 1);
		ATF_CHECK_EQ(0, nsent);
		names_free(names);
	}
}

/* The host has booted with its clock set back, and the container returns. */
TEST(returning_name_outranks_its_deletion)
{
	struct names *names = names_new(SELF, is_known);
	const struct name_entry old = {"id", NAME, SELF, 7, WALL + 3600, WALL};

	receive(names, &old, WALL);
	names_add(names, &(struct ctl_name){"id", NAME, .addr = 7}, WALL);
	names_send_dirty(names, record_message, NULL, WALL);
	ATF_CHECK(sent.version > old.version && sent.tombstone == 0);
	names_free(names);
}
