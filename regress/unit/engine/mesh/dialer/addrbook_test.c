/* The address book, alone and in simulated meshes. */
#include <stdlib.h>

#include "common/log.h"
#include "regress/lib/fakes/simulator.h"
#include "regress/lib/test.h"
#include "weaved/engine/mesh/mesh_internal.h"

#define AT(n) ((struct endpoint){IPADDR4(0x0a000000 + (n)), 6783})
#define HOUR 3600000

static struct addrbook book;
static struct sim sim;

static bool
nobody(const void *arg, uint64_t peer)
{
	return false;
}

static bool
odd(const void *arg, uint64_t peer)
{
	return peer % 2 == 1;
}

static void
fill(uint32_t hosts)
{
	for (uint32_t i = 1; i <= hosts; i++)
		addrbook_record(&book, i, AT(i), nobody, NULL);
}

/* Counts the dials of each host in an hour. Returns the number of calls. */
static unsigned
run_hour(bool alone, unsigned *dials)
{
	const struct addrbook_entry *entry;
	unsigned calls = 0;

	for (uint64_t now = 1, due; now <= HOUR; now = due, calls++)
		if ((entry = addrbook_next(
			 &book, alone, true, odd, NULL, now, &due)) != NULL)
			dials[entry->peer]++;
	return calls;
}

TEST(500_dead_of_1000_cost_one_dial_a_second)
{
	static unsigned dials[1001];

	fill(1000);
	ATF_CHECK(run_hour(false, dials) <= HOUR / 1000);
	for (size_t i = 1; i <= 1000; i++)
		ATF_REQUIRE(i % 2 == 0 ? dials[i] == 0 : dials[i] >= 7);
}

TEST(few_dead_hosts_are_dialled_once_a_round)
{
	unsigned dials[4] = {0}, alone[4] = {0};

	fill(3);
	run_hour(false, dials);
	ATF_CHECK(dials[1] == HOUR / ADDRBOOK_ROUND && dials[3] == dials[1]);
	book.dial_at = book.round_at = 0;
	addrbook_failed(&book, AT(3), 3, REASON(PASSWORD), 0);
	run_hour(true, alone);
	ATF_CHECK_EQ(HOUR / ADDRBOOK_ROUND_CUT_OFF, alone[1]);
	ATF_CHECK_EQ(
	    ADDRBOOK_REFUSED / ADDRBOOK_ROUND_CUT_OFF, alone[1] - alone[3]);
}

TEST(no_refusal_ends_the_dials)
{
	const struct reason *const refusals[] = {
	    REASON(PASSWORD_THERE), REASON(NAME_UNKNOWN, "")};
	unsigned dials[2] = {0};

	fill(1);
	for (uint64_t now = 1, due; now <= HOUR; now = due)
		if (addrbook_next(&book, true, true, odd, NULL, now, &due) !=
		    NULL)
			addrbook_failed(&book, AT(1), PEER_ID_UNKNOWN,
			    refusals[dials[1]++ % 2], now);
	ATF_CHECK_EQ(HOUR / ADDRBOOK_REFUSED, dials[1]);
}

static const char *
printed(const char *key)
{
	static char text[1024];
	FILE *out = fmemopen(text, sizeof(text), "w");

	addrbook_print(&book, key, out);
	fclose(out);
	return text;
}

static void
parse(const char *key, const char *text)
{
	book.count = 0;
	addrbook_parse(&book, key, text, strlen(text));
}

#define LINE(peer, host) "00:00:00:00:00:0" #peer " 10.0.0." #host ":6783\n"

TEST(learned_address_never_replaces_a_joined_one)
{
	fill(1);
	addrbook_join(&book, AT(1));
	/* The peer moves twice, and another one behind its NAT dials us. */
	addrbook_record(&book, 1, AT(7), odd, NULL);
	addrbook_record(&book, 1, AT(8), odd, NULL);
	addrbook_record(&book, 2, AT(1), odd, NULL);
	ATF_CHECK_STREQ(
	    "\n" LINE(2, 1) LINE(1, 8) "joined\n" LINE(1, 1), printed(""));
	for (uint32_t i = 3; i < 2 * ADDRBOOK_MAX; i++)
		addrbook_record(&book, i, AT(100 + i), odd, NULL);
	addrbook_drop_address(&book, AT(1), false);
	ATF_CHECK(addrbook_has_joined(&book, AT(1)));
}

TEST(joined_address_ends_with_the_peer_that_answered_last)
{
	fill(1);
	addrbook_join(&book, AT(1));
	addrbook_answered(&book, 2, AT(1));
	addrbook_drop_peer(&book, 1);
	ATF_CHECK_STREQ("\njoined\n" LINE(2, 1), printed(""));
	addrbook_drop_peer(&book, 2);
	ATF_CHECK_STREQ("\n", printed(""));
}

TEST(oldest_entry_of_an_earlier_release_is_joined_unless_it_had_peers)
{
	parse("", "\n" LINE(2, 2) LINE(1, 1));
	ATF_CHECK_STREQ("\n" LINE(2, 2) "joined\n" LINE(1, 1), printed(""));
	parse("key", "key\n" LINE(2, 2) LINE(1, 1));
	ATF_CHECK(!addrbook_has_joined(&book, AT(1)));
	/* The first host of a mesh has joined nowhere. */
	parse("", "\n" LINE(2, 2) "joined\n");
	ATF_CHECK(!addrbook_has_joined(&book, AT(2)));
}

/* Host 1 joins at host 0, which is reinstalled after a long time. */
static void
reinstall_joined_host(bool discovery)
{
	log_set_level(LOGLEVEL_ERROR);
	sim_init(&sim, 2, 1);
	sim.hosts[1].conf.discovery = discovery;
	sim_start(&sim, 0);
	sim_start(&sim, 1);
	for (int i = 0; i < 10; i++) {
		mesh_invite(sim.hosts[1].mesh, AT(1), true, sim.now);
		mesh_tick(sim.hosts[1].mesh, sim.now);
		sim_run(&sim, 1000);
	}
	ATF_REQUIRE(sim_is_formed(&sim));
	sim_stop(&sim, 0);
	sim_run(&sim, HOUR);
	sim.hosts[0].conf.peer_id += 100;
	sim_start(&sim, 0);
	sim_run(&sim, 2 * ADDRBOOK_ROUND_CUT_OFF);
	ATF_CHECK(sim_is_formed(&sim));
	sim_free(&sim);
}

TEST(new_peer_is_accepted_at_a_joined_address)
{
	reinstall_joined_host(true);
}

TEST(joined_address_is_dialled_without_discovery)
{
	reinstall_joined_host(false);
}

TEST(full_book_drops_oldest_absent_host)
{
	addrbook_record(&book, 2000, AT(2000), nobody, NULL);
	fill(ADDRBOOK_MAX - 1);
	addrbook_record(&book, 3000, AT(3000), odd, NULL);
	ATF_CHECK_EQ(ADDRBOOK_MAX, book.count);
	ATF_CHECK_EQ(2000, book.entries[ADDRBOOK_MAX - 1].peer);
	ATF_CHECK_EQ(2, book.entries[ADDRBOOK_MAX - 2].peer);
}

TEST(only_changes_are_saved)
{
	fill(2);
	book.changes = 0;
	addrbook_record(&book, 2, AT(2), odd, NULL);
	ATF_CHECK_EQ(0, book.changes);
	/* A host was reinstalled, and another one shares a NAT. */
	addrbook_record(&book, 4, AT(1), odd, NULL);
	addrbook_record(&book, 6, AT(2), odd, NULL);
	ATF_CHECK(book.changes > 0 && book.count == 3);
}

TEST(file_counts_unless_configured_peers_differ)
{
	static const char text[] = "key\n00:00:00:00:00:01 10.0.0.1:6783\n?\n"
				   "00:00:00:00:00:02 127.0.0.1:6783\n"
				   "00:00:00:00:00:03 10.0.0.3:67";

	addrbook_parse(&book, "other", text, strlen(text));
	ATF_CHECK_EQ(0, book.count);
	addrbook_parse(&book, "key", text, strlen(text));
	ATF_CHECK(book.count == 1 && endpoint_equal(book.entries[0].at, AT(1)));
	book.count = 0;
	addrbook_parse(&book, "", text, strlen(text));
	ATF_CHECK_EQ(1, book.count);
}

TEST(long_partition_heals_without_first_host)
{
	log_set_level(LOGLEVEL_ERROR);
	sim_init(&sim, 5, 1);
	for (size_t i = 0; i < 5; i++) {
		if (i > 0)
			sim_target(&sim, i, 0);
		sim_start(&sim, i);
	}
	sim_run(&sim, 20000);
	sim_stop(&sim, 0);
	sim_divide(&sim, 3);
	sim_run(&sim, 20 * 60000);
	ATF_REQUIRE_EQ(0, sim_hops(&sim, 1, 4));
	sim_divide(&sim, 0);
	sim_run(&sim, ADDRBOOK_ROUND + 15000);
	ATF_CHECK(sim_is_formed(&sim));
	sim_free(&sim);
}

/* The restarted server knows no address, as if the site were behind NAT. */
TEST(site_of_two_hosts_finds_its_server_as_fast_as_one_host)
{
	log_set_level(LOGLEVEL_ERROR);
	sim_init(&sim, 3, 1);
	for (size_t i = 0; i < 3; i++) {
		if (i > 0)
			sim_target(&sim, i, 0);
		sim_start(&sim, i);
	}
	for (uint64_t outage = 11000; outage < HOUR; outage *= 3) {
		sim_run(&sim, 60000);
		sim_stop(&sim, 0);
		sim_run(&sim, outage);
		ATF_REQUIRE_EQ(1, sim_hops(&sim, 1, 2));
		sim_start(&sim, 0);
		sim_run(&sim, ADDRBOOK_ROUND_CUT_OFF + 2000);
		ATF_CHECK(sim_hops(&sim, 1, 0) > 0);
	}
	sim_free(&sim);
}

/* Both meshes have the same password. */
TEST(host_of_another_mesh_at_a_remembered_address_stays_apart)
{
	log_set_level(LOGLEVEL_ERROR);
	sim_init(&sim, 3, 1);
	sim_target(&sim, 1, 0);
	for (size_t i = 0; i < 3; i++)
		sim_start(&sim, i);
	sim_run(&sim, 20000);
	/* The first dial after the loss of the connection meets it, too. */
	sim_stop(&sim, 1);
	sim.hosts[1].conf.peer_id += 100;
	sim.hosts[1].targets[0] = 2;
	sim_start(&sim, 1);
	sim_run(&sim, HOUR);
	ATF_CHECK_EQ(1, sim_hops(&sim, 1, 2));
	ATF_CHECK_EQ(0, sim.hosts[0].mesh->nneighbours);
	ATF_CHECK(sim.hosts[1].mesh->failed <= 3 + HOUR / ADDRBOOK_REFUSED);
	ATF_CHECK_EQ(0, sim.hosts[1].mesh->terminations);
	sim_free(&sim);
}

TEST(known_host_is_accepted_at_the_address_of_another)
{
	log_set_level(LOGLEVEL_ERROR);
	sim_init(&sim, 2, 1);
	sim_start(&sim, 0);
	sim_start(&sim, 1);
	addrbook_record(mesh_addrbook(sim.hosts[0].mesh),
	    sim.hosts[1].conf.peer_id, AT(9), nobody, NULL);
	addrbook_record(
	    mesh_addrbook(sim.hosts[0].mesh), 7, AT(2), nobody, NULL);
	sim_run(&sim, 20000);
	ATF_CHECK_EQ(1, sim_hops(&sim, 0, 1));
	sim_free(&sim);
}

TEST(reload_ends_backoff)
{
	log_set_level(LOGLEVEL_ERROR);
	sim_init(&sim, 3, 1);
	sim_target(&sim, 0, 1);
	sim_target(&sim, 0, 2);
	sim_start(&sim, 0);
	sim_start(&sim, 1);
	sim_run(&sim, HOUR);
	sim_start(&sim, 2);
	mesh_reconfigure(sim.hosts[0].mesh, &sim.hosts[0].conf, sim.now);
	mesh_tick(sim.hosts[0].mesh, sim.now);
	sim_run(&sim, 2000);
	ATF_CHECK_EQ(1, sim_hops(&sim, 0, 2));
	sim_free(&sim);
}

TEST(malformed_lines_of_the_file_are_skipped)
{
	static const char text[] = "key\n"
				   "00:00:00:00:00:02x 10.0.0.2:6783\n"
				   "00:00:00:00:00:00 10.0.0.3:6783\n"
				   "00:00:00:00:00:04 10.0.0.4:6783x\n"
				   "00:00:00:00:00:05 10.0.0.5:0\n"
				   "00:00:00:00:00:01 10.0.0.1:6783\n";

	addrbook_parse(&book, "key", text, strlen(text));
	ATF_CHECK_EQ(1, book.count);
	ATF_CHECK_EQ(1, book.entries[0].peer);
}
