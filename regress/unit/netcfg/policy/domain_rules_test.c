/* How the addresses of DNS answers get into the sets of a pattern. */
#include <sys/socket.h>

#include <fcntl.h>
#include <libmnl/libmnl.h>

#include "regress/unit/netcfg/policy/batch_fixture.h"
#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/privsep/child.h"

#include <linux/netfilter/nfnetlink.h>

#define HEX "000000000000000000000000"
#define FRESH "name_" HEX
#define BY_TRANSACTION FRESH " +4; " FRESH " -4; " FRESH " +4"

static const struct domain_id id;
static uint64_t time_left;
static int send_error = EPERM; /* our rule drops the datagram */
static int sent_by;
static const char *filled_set; /* only this set has an element */

FAKE(bool, nft_has_chain, uint8_t family, const char *table, const char *chain)
{
	return query("has chain") == 0;
}

FAKE(bool, nft_has_set, uint8_t family, const char *table, const char *set)
{
	return query("has set") == 0;
}

FAKE(uint64_t, nft_time_left, uint8_t family, const char *table,
    const char *set, const struct nft_key *key)
{
	return time_left;
}

FAKE(bool, nft_commit, struct nft_batch *batch, struct reason *why)
{
	nft_cancel(batch);
	return true;
}

FAKE(bool, nft_each_element, uint8_t family, const char *table, const char *set,
    void (*found)(const struct nft_element *, void *), void *arg)
{
	if (strcmp(set, filled_set) == 0)
		found(&(struct nft_element){nft_ipv4(1), .expires = 500}, arg);
	return true;
}

FAKE(bool, nft_dump, uint16_t type, uint8_t family, const char *table,
    const char *chain, void (*found)(const struct nlmsghdr *, void *),
    void *arg)
{
	static const char *const sets[] = {FRESH, FRESH "_6", "kept_" HEX,
	    "name_x00000000000000000000000", "name_070000000000000000000000"};

	for (size_t i = 0; i < LENGTH(sets); i++) {
		uint32_t buffer[32] = {0};
		struct nlmsghdr *hdr = mnl_nlmsg_put_header(buffer);

		mnl_nlmsg_put_extra_header(hdr, sizeof(struct nfgenmsg));
		mnl_attr_put_strz(hdr, NFTA_SET_NAME, sets[i]);
		found(hdr, arg);
	}
	return true;
}

FAKE(ssize_t, send, int fd, const void *buf, size_t len, int flags)
{
	call("datagram");
	sent_by = fd;
	errno = send_error == 0 ? EPERM : send_error;
	return send_error == 0 ? (ssize_t)len : -1;
}

FAKE(int, setsockopt, int fd, int level, int name, const void *value,
    socklen_t len)
{
	return call("mark");
}

static void
check_admission(const char *address, const char *changes)
{
	struct learned learned = {.naddrs = 1};

	ATF_REQUIRE(ipaddr_parse(address, &learned.addrs[0]));
	ATF_CHECK(domain_admit("table", &id, &learned, 1000));
	CHECK_CALLS(changes);
}

TEST(only_a_reachable_address_that_expires_earlier_is_admitted)
{
	check_admission("192.0.2.1", "datagram");
	check_admission("127.0.0.1", "");
	check_admission("2001:db8::1", "");
	set_ipv6_prefix("fd00::/64");
	check_admission("2001:db8::1", "datagram");
	time_left = 1000;
	check_admission("192.0.2.1", "");
}

TEST(transaction_is_the_fallback_if_no_rule_takes_the_datagram)
{
	send_error = 0;
	check_admission("192.0.2.1", "datagram; " BY_TRANSACTION);
	send_error = EBADF;
	check_admission("192.0.2.1", "datagram; " BY_TRANSACTION);
	fail_calls("has chain", ENOENT);
	check_admission("192.0.2.1", BY_TRANSACTION);
	fail_calls("has", ENOENT);
	check_admission("192.0.2.1", "");
	fail_calls("has set", EIO);
	check_admission("192.0.2.1", "datagram; " BY_TRANSACTION);
}

TEST(replaced_or_unmarked_socket_is_closed)
{
	const int first = open(".", O_RDONLY), second = open(".", O_RDONLY);

	domain_set_socket(-1);
	domain_set_socket(first);
	check_admission("192.0.2.1", "mark; datagram");
	ATF_CHECK_EQ(first, sent_by);
	fail_calls("mark", EPERM);
	domain_set_socket(second);
	ATF_CHECK(fcntl(first, F_GETFD) == -1 && fcntl(second, F_GETFD) == -1);
}

TEST(inherited_address_keeps_its_time_and_needs_room)
{
	size_t counts[DOMAIN_SETS] = {65535};

	filled_set = FRESH;
	domain_inherit(NULL, "table", &id, &id, counts);
	domain_inherit(NULL, "table", &id, &id, counts);
	CHECK_CALLS(FRESH " +4");
	ATF_CHECK(last_added.expires == 500 && last_added.timeout == 500);
	/* Packets renew a kept address by its whole timeout of five days. */
	filled_set = "kept_" HEX;
	domain_inherit(NULL, "table", &id, &id, counts);
	ATF_CHECK(last_added.expires == 500 && last_added.timeout == 432000000);
}

TEST(expired_answer_is_only_kept)
{
	struct policy_answer answer = {
	    .addr = IPADDR4(0xc0000201), .until = UINT64_MAX};
	size_t counts[DOMAIN_SETS] = {0, 0, 65534};

	domain_replay(NULL, "table", &answer, counts);
	CHECK_CALLS(FRESH " +4; kept_" HEX " +4");
	answer.until = 1;
	domain_replay(NULL, "table", &answer, counts);
	CHECK_CALLS("kept_" HEX " +4");
	ATF_CHECK_EQ(432000000, last_added.expires);
	/* Now the kept set is full. */
	answer.until = proc_now() + 60000;
	domain_replay(NULL, "table", &answer, counts);
	CHECK_CALLS(FRESH " +4");
	ATF_CHECK(last_added.expires > 0 && last_added.expires <= 60000);
}

TEST(earlier_answer_shortens_no_lifetime)
{
	const struct policy_answer answer = {
	    .addr = IPADDR4(0xc0000201), .until = proc_now() + 60000};
	size_t counts[DOMAIN_SETS] = {0};

	time_left = UINT64_MAX;
	domain_replay(NULL, "table", &answer, counts);
	CHECK_CALLS("kept_" HEX " +4");
}

TEST(earlier_answer_with_link_local_address_opens_nothing)
{
	const struct policy_answer answer = {
	    .addr = IPADDR4(0xa9fe0101), .until = UINT64_MAX};
	size_t counts[DOMAIN_SETS] = {0};

	domain_replay(NULL, "table", &answer, counts);
	CHECK_CALLS("");
}

static void
record_pattern(const struct domain_id *found)
{
	call("%d", found->bytes[0]);
}

TEST(each_pattern_of_a_table_is_found_once)
{
	domain_each("table", record_pattern);
	CHECK_CALLS("0; 7");
}
