/* State files that have the right checksum, but wrong contents. */
#include <sodium.h>
#include <string.h>

#include "regress/lib/fakes/ipams.h"
#include "regress/lib/test.h"
#include "weaved/engine/ipam/store.h"

#define HASH_AT 14 /* offsets; see store.h */
#define BODY_AT (HASH_AT + crypto_generichash_BYTES)

static struct ipams net;
static struct ipam_node *const node = &net.nodes[0];

/* Leaves a file on the disk whose only address belongs to "x". */
static void
write_file(void)
{
	ipams_start_seeded(&net, 1);
	ATF_REQUIRE(ipams_allocate(&net, 0, "x") != 0);
	ipams_kill(&net, 0);
}

/* Corrects the checksum of len bytes. Returns true if they decode. */
static bool
decodes(size_t len)
{
	struct store store;

	crypto_generichash(node->disk + HASH_AT, crypto_generichash_BYTES,
	    node->disk + BODY_AT, len - BODY_AT, NULL, 0);
	if (store_decode(&store, node->disk, len) != NULL)
		return false;
	store_free(&store);
	return true;
}

TEST(truncated_file_is_refused)
{
	write_file();
	for (size_t len = BODY_AT; len < node->disk_len; len++)
		ATF_CHECK_MSG(!decodes(len), "%zu", len);
	ATF_CHECK(decodes(node->disk_len));
	ipams_free(&net);
}

TEST(address_with_impossible_prefix_is_refused)
{
	write_file();
	node->disk[node->disk_len - 3] = 32;
	ATF_CHECK(decodes(node->disk_len));
	node->disk[node->disk_len - 3] = 33;
	ATF_CHECK(!decodes(node->disk_len));
	ipams_free(&net);
}

TEST(ring_of_another_peer_under_our_name_counts_as_damage)
{
	write_file();
	node->conf.peer_id ^= 2;
	node->disk[BODY_AT + 7] ^= 2;
	ATF_REQUIRE(decodes(node->disk_len));
	ipams_start(&net, 0);
	ATF_CHECK(node->damaged != NULL);
	ipams_free(&net);
}
