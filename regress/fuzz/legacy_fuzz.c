/*
 * Plays the kernel's tables of iptables-legacy. Each pair of bytes of the input
 * makes a rule, of a table such as the kernel accepts. The table that weaved
 * writes back must be acceptable too, and keep the chains of other programs.
 */
#include <sys/mman.h>
#include <sys/socket.h>

#include <netinet/in.h>

#include <linux/netfilter_ipv4/ip_tables.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/netcfg/foreign/foreign_chain.h"
#include "weaved/netcfg/foreign/legacy.h"

#define RULES_MAX 128
#define HOOKS (1 << NF_INET_LOCAL_IN | 1 << NF_INET_FORWARD)
#define DROP (-NF_DROP - 1)
#define ACCEPT (-NF_ACCEPT - 1)

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

/* All entries have one size, so that the test needs no parser of its own. */
struct entry {
	_Alignas(struct ipt_entry) uint8_t head[sizeof(struct ipt_entry)];
	union {
		struct xt_standard_target standard;
		struct xt_error_target error;
	} target;
};

static const char *const chains[] = {
    "WEAVE", "WEAVE-NPC", "WEAVE-NPC-EGRESS", "DOCKER", "ufw-forward"};
static struct ipt_getinfo info;
static struct entry table[RULES_MAX + 3];

static void
require(bool good)
{
	if (!good)
		abort();
}

static bool
begins_chain(const struct entry *entry)
{
	return strcmp(entry->target.error.target.u.user.name, "ERROR") == 0;
}

static bool
jumps(const struct entry *entry)
{
	return entry->target.standard.target.u.user.name[0] == '\0' &&
	    entry->target.standard.verdict >= 0;
}

/* Counts the chains of other programs, and the entry that ends the table. */
static size_t
foreign_chains(const struct entry *entries, size_t n)
{
	size_t count = 0;

	for (size_t i = 0; i < n; i++)
		count += begins_chain(&entries[i]) &&
		    !foreign_chain_is_weave(entries[i].target.error.errorname);
	return count;
}

static struct entry *
add(const char *target, int verdict)
{
	struct entry *entry = &table[info.num_entries++];
	struct ipt_entry *head = (void *)entry;

	head->target_offset = offsetof(struct entry, target);
	head->next_offset = sizeof(*entry);
	strlcpy(entry->target.error.target.u.user.name, target,
	    XT_EXTENSION_MAXNAMELEN);
	entry->target.standard.verdict = verdict;
	info.size += sizeof(*entry);
	return entry;
}

/* Ends the chain of a hook with its policy. Returns the next hook. */
static unsigned
end_hook(unsigned hook, uint8_t bits)
{
	info.underflow[hook] = info.size;
	add("", bits & 1 ? DROP : ACCEPT);
	info.hook_entry[hook + 1] = info.size;
	return hook + 1;
}

static void
add_rule(uint8_t kind, uint8_t bits)
{
	static const char *const links[] = {"", "weave", "eth0", "weave+"};
	struct entry *entry = add(kind % 5 == 0 ? "NFLOG" : "",
	    kind % 5 == 1       ? DROP
		: kind % 5 == 2 ? ACCEPT
				: kind / 5);
	struct ipt_ip *ip = &((struct ipt_entry *)(void *)entry)->ip;

	strlcpy(ip->iniface, links[bits & 3], IFNAMSIZ);
	strlcpy(ip->outiface, links[bits >> 2 & 3], IFNAMSIZ);
	ip->invflags = bits >> 4 & (IPT_INV_VIA_IN | IPT_INV_VIA_OUT);
	ip->proto = bits >> 7;
}

/* Lets each jump lead to a chain or, if there is none, to the next rule. */
static void
place_jumps(void)
{
	size_t starts[RULES_MAX], n = 0;

	for (size_t i = 0; i + 2 < info.num_entries; i++)
		if (begins_chain(&table[i]))
			starts[n++] = i + 1;
	for (size_t i = 0; i < info.num_entries; i++) {
		int *verdict = &table[i].target.standard.verdict;

		if (jumps(&table[i]))
			*verdict = (int)(sizeof(table[0]) *
			    ((size_t)*verdict < n ? starts[*verdict] : i + 1));
	}
}

static void
make_table(const uint8_t *data, size_t size)
{
	unsigned hook = NF_INET_LOCAL_IN;

	memset(table, 0, sizeof(table));
	info = (struct ipt_getinfo){.valid_hooks = HOOKS};
	for (; size >= 2 && info.num_entries + 2 < RULES_MAX;
	    data += 2, size -= 2)
		if (data[0] < 200)
			add_rule(data[0] % 30, data[1]);
		else if (hook <= NF_INET_FORWARD)
			hook = end_hook(hook, data[1]);
		else {
			strlcpy(add("ERROR", 0)->target.error.errorname,
			    chains[data[1] % 5], XT_FUNCTION_MAXNAMELEN);
			add("", XT_RETURN);
		}
	while (hook <= NF_INET_FORWARD)
		hook = end_hook(hook, 0);
	strlcpy(add("ERROR", 0)->target.error.errorname, "ERROR",
	    XT_FUNCTION_MAXNAMELEN);
	place_jumps();
}

int
__wrap_open(const char *path, int flags)
{
	int file = memfd_create("names", MFD_CLOEXEC);

	require(pwrite(file, "filter\n", 7, 0) == 7);
	return file;
}

int
__wrap_getsockopt(int s, int level, int name, void *data, socklen_t *len)
{
	if (name == IPT_SO_GET_INFO)
		memcpy(data, &info, sizeof(info));
	else
		memcpy(((struct ipt_get_entries *)data)->entrytable, table,
		    info.size);
	return 0;
}

int
__wrap_setsockopt(int s, int level, int name, const void *data, socklen_t len)
{
	const struct ipt_replace *new = data;
	const struct entry *entries = (const void *)(new + 1);
	const size_t size = sizeof(entries[0]);

	if (name != IPT_SO_SET_REPLACE)
		return 0;
	require(new->size == new->num_entries *size &&len ==
	    sizeof(*new) + new->size);
	require(foreign_chains(entries, new->num_entries) ==
	    foreign_chains(table, info.num_entries));
	for (size_t i = 0; i < new->num_entries; i++) {
		size_t to = (size_t)entries[i].target.standard.verdict / size;

		require(!jumps(&entries[i]) || to == i + 1 ||
		    (to > 0 &&
			to <
			    new->num_entries &&begins_chain(&entries[to - 1])));
	}
	for (unsigned hook = NF_INET_LOCAL_IN; hook <= NF_INET_FORWARD; hook++)
		require(new->hook_entry[hook] <= new->underflow[hook] &&
		    new->underflow[hook] <
			    new->size &&memcmp(
				&entries[new->underflow[hook] / size],
				&table[info.underflow[hook] / size], size) ==
			0);
	return 0;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct foreign_needs needs = {"weave", true, size & 1};
	struct reason found[FOREIGN_KINDS] = {0};
	static bool opened;

	log_set_level(LOGLEVEL_ERROR);
	if (!opened)
		legacy_open();
	opened = true;
	make_table(data, size);
	require(legacy_scan(&needs, found));
	legacy_remove_weave("weave", false);
	legacy_remove_weave("weave", true);
	return 0;
}
