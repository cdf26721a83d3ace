/* What IGMP, MLD and PIM messages mean, also if they are cut short. */
#include <netinet/in.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/engine/multicast/igmp.h"

#define IP 14 /* offsets in a frame */
#define IGMP (IP + 20)
#define MLD (IP + 40 + 8)
#define NOTHING (-1)

static uint8_t data[128];
static int last_change; /* the last enum igmp_change, or NOTHING */

static void
record_change(void *arg, struct ipaddr group, enum igmp_change change)
{
	last_change = (int)change;
}

/* Reads a frame that ends after len bytes of "data". */
static enum igmp_kind
read_first(size_t len)
{
	struct frame frame = {data, len};

	last_change = NOTHING;
	frame_decode(&frame);
	return igmp_read(&frame, record_change, NULL);
}

static void
make_ipv4(uint8_t protocol, uint8_t type)
{
	const uint8_t packet[sizeof(data)] = {1, 0, 0x5e, [12] = 8, 0, 0x45, 0,
	    0, 40, [IP + 9] = protocol, [IP + 16] = 224, [IGMP] = type};

	memcpy(data, packet, sizeof(data));
}

/* Makes an MLDv1 message about ff05::, behind hop-by-hop options. */
static void
make_mld(uint8_t type)
{
	const uint8_t packet[sizeof(data)] = {0x33, 0x33, [12] = 0x86, 0xdd,
	    0x60, [IP + 24] = 0xff, 5, [IP + 40] = IPPROTO_ICMPV6, [MLD] = type,
	    [MLD + 8] = 0xff, 5};

	memcpy(data, packet, sizeof(data));
}

/* RFC 3376, 4.2.12 */
TEST(record_that_may_end_listening_is_a_leave)
{
	static const struct {
		uint8_t type, sources;
		int change;
	} records[] = {
	    {1, 0, IGMP_LEFT}, /* MODE_IS_INCLUDE */
	    {1, 1, IGMP_JOINED}, {2, 0, IGMP_JOINED}, /* MODE_IS_EXCLUDE */
	    {3, 0, IGMP_LEFT}, /* CHANGE_TO_INCLUDE_MODE */
	    {3, 1, IGMP_JOINED}, {5, 1, IGMP_JOINED}, /* ALLOW_NEW_SOURCES */
	    {6, 1, IGMP_LEFT}, /* BLOCK_OLD_SOURCES */
	};

	for (size_t i = 0; i < sizeof(records) / sizeof(records[0]); i++) {
		make_ipv4(IPPROTO_IGMP, 0x22);
		data[IGMP + 7] = 1;
		data[IGMP + 8] = records[i].type;
		data[IGMP + 11] = records[i].sources;
		data[IGMP + 12] = 239;
		ATF_CHECK_EQ(IGMP_REPORT, read_first(IGMP + 20));
		ATF_CHECK_EQ_MSG(
		    records[i].change, last_change, "record %zu", i);
	}
}

TEST(mldv1_report_joins_and_done_leaves)
{
	make_mld(131);
	ATF_CHECK_EQ(IGMP_REPORT, read_first(MLD + 24));
	ATF_CHECK_EQ(IGMP_JOINED, last_change);
	make_mld(132);
	ATF_CHECK_EQ(IGMP_REPORT, read_first(MLD + 24));
	ATF_CHECK_EQ(IGMP_LEFT, last_change);
}

TEST(pim_reveals_a_router)
{
	make_ipv4(IPPROTO_PIM, 0x20);
	ATF_CHECK_EQ(IGMP_ROUTER, read_first(IGMP + 20));
	make_ipv4(IPPROTO_UDP, 0x20);
	ATF_CHECK_EQ(IGMP_OTHER, read_first(IGMP + 20));
}

/* The rest of the query is in the buffer, behind the end of the frame. */
TEST(truncated_query_reveals_no_router)
{
	make_mld(130);
	ATF_CHECK_EQ(IGMP_ROUTER, read_first(MLD + 24));
	for (size_t len = 0; len < MLD + 8; len++)
		ATF_CHECK_EQ_MSG(IGMP_OTHER, read_first(len), "%zu", len);
}

TEST(truncated_ipv6_header_names_no_group)
{
	struct ipaddr group;

	make_mld(0);
	data[IP + 6] = IPPROTO_UDP;
	for (size_t len = 0; len <= IP + 40; len++) {
		struct frame frame = {data, len};

		frame_decode(&frame);
		ATF_CHECK_EQ_MSG(len == IP + 40,
		    igmp_data_group(&frame, &group), "%zu", len);
	}
}
