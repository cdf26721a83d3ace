#include <stdio.h>
#include <string.h>

#include "weaved/privsep/child.h"
#include "weaved/netcfg/policy/denied.h"
#include "weaved/netcfg/policy/seen.h"

#define PRIORITY 96 /* just after the policies, so only allowed packets count */
#define SEEN_MAX 16384 /* elements of each family */
#define SEEN_SECONDS 60 /* life of an element after its last packet */

static struct {
	bool made; /* this process has made the table */
	bool told; /* this kube process has had an answer */
	uint64_t read_at; /* ms */
	uint64_t lost; /* the kernel's count at that time */
	/* the answer that is being made */
	struct pipe *kube;
	uint32_t newer; /* than this many seconds */
	struct policy_seen part;
} seen;

static const char *table_name(const char *, char[SCRIPT_TABLE_MAX]);
static bool make_table(const struct script_conf *);
static void flush(void);
static void add(const struct policy_denied *);

static const char *
table_name(const char *bridge, char name[SCRIPT_TABLE_MAX])
{
	snprintf(name, SCRIPT_TABLE_MAX, "weaved-%s-network-flows", bridge);
	return name;
}

/*
 * The rules note the same addresses that policies judge. TCP counts only once
 * it is established, so that a port scan leaves nothing.
 */
static bool
make_table(const struct script_conf *conf)
{
	static const char *const families[][3] = {
	    {"seen", "ip", "ipv4_addr"}, {"seen_6", "ip6", "ipv6_addr"}};
	char text[80];
	struct nft_batch batch;
	struct reason why;

	nft_begin(&batch, NFPROTO_INET, table_name(conf->bridge, text));
	script_replace(&batch, conf);
	nft_add_chain(&batch, "note");
	for (size_t i = 0; i < 2; i++) {
		const char *const *family = families[i];

		snprintf(text, sizeof(text),
		    "%s . %s . inet_proto . inet_service", family[2],
		    family[2]);
		nft_add_set(&batch, family[0], text,
		    NFT_SET_EVAL | NFT_SET_TIMEOUT, SEEN_MAX);
		nft_add_rule(&batch, "note",
		    "update @%s { ct original %s saddr . ct reply %s saddr . "
		    "meta l4proto . ct reply proto-src timeout %dm } accept",
		    family[0], family[1], family[1], SEEN_SECONDS / 60);
	}
	/* An expired counter takes up room until the kernel has removed it. */
	nft_add_set(
	    &batch, "lost", "ether_type", NFT_SET_EVAL | NFT_SET_TIMEOUT, 8);
	nft_add_rule(&batch, "note",
	    "update @lost { meta protocol timeout %dm counter }",
	    SEEN_SECONDS / 60);

	nft_add_chain(&batch, "pods");
	nft_add_rule(&batch, "pods", "ct direction != original accept");
	nft_add_rule(
	    &batch, "pods", "meta l4proto tcp ct state established goto note");
	nft_add_rule(&batch, "pods",
	    "meta l4proto { udp, sctp } ct state new,established goto note");
	nft_add_hook(
	    &batch, "passing", "filter", NF_INET_POST_ROUTING, PRIORITY);
	nft_add_rule(
	    &batch, "passing", "oifname \"%s\" goto pods", conf->bridge);
	nft_add_rule(
	    &batch, "passing", "iifname \"%s\" goto pods", conf->bridge);
	nft_add_hook(&batch, "arriving", "filter", NF_INET_LOCAL_IN, PRIORITY);
	nft_add_rule(
	    &batch, "arriving", "iifname \"%s\" goto pods", conf->bridge);
	return nft_commit(&batch, &why);
}

static void
flush(void)
{
	if (seen.part.n > 0)
		pipe_send(seen.kube, POLICY_SEEN, 0, -1, &seen.part,
		    sizeof(seen.part));
	seen.part.n = 0;
}

static void
add(const struct policy_denied *connection)
{
	if (connection->ago > seen.newer)
		return;
	seen.part.list[seen.part.n++] = *connection;
	if (seen.part.n == POLICY_SEEN_MAX)
		flush();
}

/*
 * The sets are never emptied, so nothing is lost between two readings. After a
 * restart, the losses of the last minute are reported again, because they may
 * not have been saved.
 */
void
seen_report(
    struct pipe *kube, const struct script_conf *conf, const char *policies)
{
	struct policy_seen_end end = {0};
	char table[SCRIPT_TABLE_MAX];
	uint64_t lost, now = proc_now();
	bool there;

	table_name(conf->bridge, table);
	seen.kube = kube;
	seen.newer = seen.told ? (uint32_t)((now - seen.read_at) / 1000 + 1)
			       : SEEN_SECONDS;
	seen.told = true;
	seen.part.refused = 0;
	there = denied_read(table, "seen", SEEN_SECONDS, add) &&
	    denied_read(table, "seen_6", SEEN_SECONDS, add);
	flush();
	seen.part.refused = 1;
	if (policies != NULL)
		denied_list(policies, add);
	flush();
	lost = there ? denied_count(table, "lost") : 0;
	end.lost = lost - (lost >= seen.lost ? seen.lost : 0);
	/* The table was removed, or its elements have expired unread. */
	if (seen.made &&
	    (!there || now - seen.read_at > SEEN_SECONDS * 1000ULL))
		end.lost++;
	seen.lost = lost;
	seen.read_at = now;
	/* A table of an earlier process is made again, to own it. */
	if (!there || !seen.made)
		seen.made = make_table(conf);
	end.recording = seen.made;
	pipe_send(kube, POLICY_SEEN_END, 0, -1, &end, sizeof(end));
}

void
seen_repeat(void)
{
	seen.told = false;
	seen.lost = 0;
}

void
seen_remove(const char *bridge)
{
	char table[SCRIPT_TABLE_MAX];
	struct nft_batch batch;
	struct reason why;

	seen.made = false;
	if (!nft_has_chain(NFPROTO_INET, table_name(bridge, table), "note"))
		return;
	nft_begin(&batch, NFPROTO_INET, table);
	nft_remove_table(&batch);
	nft_commit(&batch, &why);
}
