/* How the engine saves and shows the address book, and warns if it is alone. */
#include "regress/unit/engine/engine_fixture.h"
#include "weaved/engine/mesh/dialer/addrbook.h"

#define BOOK                                 \
	"hash\n"                             \
	"02:00:00:00:00:02 192.0.2.2:6783\n" \
	"02:00:00:00:00:03 192.0.2.3:6783\n"
#define ALONE_MS 10000

static struct addrbook book;
static struct neighbour_tree neighbours;
static struct paths paths = {.neighbours = &neighbours};

REAL(open_memstream);
REAL(fclose);

SPY_AS(struct addrbook *, mesh_addrbook, &book, NULL, struct mesh *mesh);
SPY_AS(struct paths *, mesh_paths, &paths, NULL, struct mesh *mesh);
SPY(mesh_addrbook_drop, struct mesh *mesh, uint64_t peer);
SPY(child_save, enum state_file which, const uint8_t *data, size_t len);
SPY_AS(FILE *, open_memstream, __real_open_memstream(text, len), NULL,
    char **text, size_t *len);
SPY_AS(int, fclose, __real_fclose(file), EOF, FILE *file);

static void
start(void)
{
	strlcpy(engine.parent_conf.peers_hash, "hash",
	    sizeof(engine.parent_conf.peers_hash));
	load(engine_addrbook_load, BOOK);
	ATF_REQUIRE_EQ(2, book.count);
}

/* Returns the number of saves that a tick starts after this time. */
static unsigned
saves_after(uint64_t ms)
{
	engine_addrbook_tick(now += ms);
	return calls("child_save");
}

TEST(changes_are_saved_one_at_a_time_and_once_a_second)
{
	book.changes++;
	ATF_CHECK_EQ(0, saves_after(0));
	start();
	book.changes++;
	ATF_CHECK_EQ(1, saves_after(0));
	book.changes++;
	ATF_CHECK_EQ(0, saves_after(5000));
	engine_addrbook_save_done(NULL);
	ATF_CHECK_EQ(now + 1000, engine_addrbook_tick(now));
	ATF_CHECK_EQ(0, saves_after(999));
	ATF_CHECK_EQ(1, saves_after(1));
	engine_addrbook_save_done(NULL);
	ATF_CHECK_EQ(0, saves_after(5000));
	ATF_CHECK(!logged("cannot save"));
	/* The file also has the hash of the configured peers. */
	engine.parent_conf.peers_hash[0] = 'c';
	ATF_CHECK_EQ(1, saves_after(0));
}

TEST(failed_save_is_logged_and_repeated)
{
	start();
	book.changes++;
	failing = "open_memstream";
	CHECK_FATAL("no memory", saves_after(0));
	failing = "fclose";
	CHECK_FATAL("no memory", saves_after(0));
	failing = "";
	ATF_CHECK_EQ(1, saves_after(0));
	engine_addrbook_save_done("disk full");
	ATF_CHECK(logged("disk full"));
	ATF_CHECK_EQ(0, saves_after(9999));
	ATF_CHECK_EQ(1, saves_after(1));
}

TEST(ring_lists_all_hosts_and_connections_the_absent_ones)
{
	start();
	peers[0] = OTHER;
	engine_addrbook_show(CTL_SHOW_RING);
	ATF_CHECK_EQ(2, take(&rows[CTL_REMEMBERED]));
	ATF_CHECK_EQ(0, take(&rows[CTL_ABSENT]));
	engine_addrbook_show(CTL_SHOW_CONNECTIONS);
	ATF_CHECK_EQ(0, take(&rows[CTL_REMEMBERED]));
	ATF_CHECK_EQ(1, take(&rows[CTL_ABSENT]));
	ATF_CHECK_STREQ(
	    "192.0.2.2:6783", LAST_ROW(CTL_ABSENT, ctl_absent)->address);
}

static unsigned
findings_after(uint64_t ms)
{
	engine_addrbook_findings(now += ms);
	return findings();
}

TEST(host_that_had_peers_warns_after_ten_seconds_alone)
{
	start();
	ATF_CHECK_EQ(0, findings_after(0));
	ATF_CHECK_EQ(0, findings_after(ALONE_MS - 1));
	ATF_CHECK_EQ(1, findings_after(1));
	book.count = 0;
	ATF_CHECK_EQ(0, findings_after(ALONE_MS));
}
