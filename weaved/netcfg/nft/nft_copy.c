/*
 * Copies a table, by sending the kernel's own description back to it. The dumps
 * still show the old table while the transaction is being written. They are
 * added in the order of their dependencies: chains, sets, elements, rules.
 *
 * How a set's elements are copied depends on the set; see copy_elements():
 *
 *   named NFT_FRESH  each with its remaining time, by copy_fresh()
 *   filled by rules  not at all, unless the set is named NFT_KEPT
 *   of intervals     as sorted bounds
 *   any other        as dumped, by copy_object()
 */
#include <sys/param.h>

#include <libmnl/libmnl.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/net/netlink.h"
#include "common/sort.h"
#include "weaved/netcfg/nft/nft_copy.h"
#include "weaved/netcfg/nft/nft_internal.h"

#include <linux/netfilter/nfnetlink.h>

#define BIT(attribute) (1u << (attribute))
#define ATTRIBUTES 32 /* bits in an entry of copied_attributes */
#define TIMEOUT_MIN_MS 20 /* less than a jiffy would mean "never expires" */

struct set {
	char name[32];
	uint32_t flags;
};

struct copy {
	struct nft_batch batch;
	struct set *sets;
	size_t nsets;
	struct nft_key *bounds; /* interval bounds of one set */
	size_t nbounds;
	const char *set; /* the set that copy_fresh() fills */
};

/* The attributes to send back. The kernel refuses others, such as handles. */
static const uint32_t copied_attributes[NFT_MSG_NEWSETELEM + 1] = {
    [NFT_MSG_NEWCHAIN] = BIT(NFTA_CHAIN_TABLE) | BIT(NFTA_CHAIN_NAME) |
	BIT(NFTA_CHAIN_HOOK) | BIT(NFTA_CHAIN_POLICY) | BIT(NFTA_CHAIN_TYPE),
    [NFT_MSG_NEWRULE] = BIT(NFTA_RULE_TABLE) | BIT(NFTA_RULE_CHAIN) |
	BIT(NFTA_RULE_EXPRESSIONS),
    [NFT_MSG_NEWSET] = BIT(NFTA_SET_TABLE) | BIT(NFTA_SET_NAME) |
	BIT(NFTA_SET_KEY_TYPE) | BIT(NFTA_SET_KEY_LEN) |
	BIT(NFTA_SET_DATA_TYPE) | BIT(NFTA_SET_DATA_LEN) | BIT(NFTA_SET_DESC) |
	BIT(NFTA_SET_USERDATA),
    [NFT_MSG_NEWSETELEM] = BIT(NFTA_SET_ELEM_LIST_TABLE) |
	BIT(NFTA_SET_ELEM_LIST_SET) | BIT(NFTA_SET_ELEM_LIST_ELEMENTS),
};

static const struct nlattr *attribute(const struct nlmsghdr *, uint16_t);

static const struct nlattr *
attribute(const struct nlmsghdr *hdr, uint16_t type)
{
	return netlink_attribute(hdr, sizeof(struct nfgenmsg), type);
}

/*
 * Remembers a set for copy_elements(), and adds its flags and id to the message
 * "to". In the kernel's dump, each rule that updates a set has a timeout, even
 * if that is 0. The kernel accepts such a rule again only if the set supports
 * timeouts.
 */
static void
keep_set(struct copy *copy, const struct nlmsghdr *from, struct nlmsghdr *to)
{
	const struct nlattr *name = attribute(from, NFTA_SET_NAME);
	const struct nlattr *flags = attribute(from, NFTA_SET_FLAGS);
	struct set *set = ARRAY_APPEND(copy->sets, copy->nsets, SIZE_MAX);

	if (set == NULL || name == NULL) {
		nft_fail(
		    &copy->batch, "cannot copy a set of", copy->batch.table);
		return;
	}
	strlcpy(set->name, mnl_attr_get_str(name), sizeof(set->name));
	set->flags = flags == NULL ? 0 : ntohl(mnl_attr_get_u32(flags));
	if (set->flags & NFT_SET_EVAL)
		set->flags |= NFT_SET_TIMEOUT;
	mnl_attr_put_u32(to, NFTA_SET_FLAGS, htonl(set->flags));
	mnl_attr_put_u32(to, NFTA_SET_ID, htonl(++copy->batch.nsets));
}

/*
 * Adds a dumped object to the transaction. The kernel's messages are shorter
 * than 32 KiB, so they fit.
 */
static void
copy_object(const struct nlmsghdr *from, void *arg)
{
	struct copy *copy = arg;
	const uint16_t type = NFNL_MSG_TYPE(from->nlmsg_type);
	const struct nlattr *attr = attribute(from, NFTA_TABLE_NAME);
	struct nlmsghdr *to;

	if (type > NFT_MSG_NEWSETELEM || attr == NULL ||
	    strcmp(mnl_attr_get_str(attr), copy->batch.table) != 0)
		return;
	to = nft_put(&copy->batch, type, NLM_F_CREATE | NLM_F_APPEND);
	if (to == NULL)
		return;
	for (uint16_t i = 0; i < ATTRIBUTES; i++)
		if ((copied_attributes[type] & BIT(i)) &&
		    (attr = attribute(from, i)) != NULL)
			mnl_attr_put(to, attr->nla_type,
			    mnl_attr_get_payload_len(attr),
			    mnl_attr_get_payload(attr));
	if (type == NFT_MSG_NEWSET)
		keep_set(copy, from, to);
}

static void
keep_bound(const struct nft_element *element, void *arg)
{
	struct copy *copy = arg;
	struct nft_key *key =
	    ARRAY_APPEND(copy->bounds, copy->nbounds, SIZE_MAX);

	if (key != NULL)
		*key = element->key;
	else
		nft_fail(
		    &copy->batch, "cannot copy a set of", copy->batch.table);
}

/*
 * Copies an element, with its remaining time as its timeout: an update can give
 * it more time than its first timeout, which the kernel would refuse. Uses at
 * least TIMEOUT_MIN_MS.
 */
static void
copy_fresh(const struct nft_element *element, void *arg)
{
	struct copy *copy = arg;
	const uint64_t ms = MAX(element->expires, TIMEOUT_MIN_MS);

	nft_add_element(&copy->batch, copy->set,
	    &(struct nft_element){element->key, .expires = ms, .timeout = ms});
}

static int
compare_keys(const void *a, const void *b)
{
	return memcmp(a, b, NFT_DATA_VALUE_MAXLEN);
}

/*
 * The kernel accepts intervals only with their start first, but lists them in
 * another order. Starts and ends alternate, because ours do not overlap. Where
 * two adjoin, the end comes first.
 */
static bool
copy_elements(struct copy *copy, const struct set *set)
{
	struct nft_batch *batch = &copy->batch;

	copy->set = set->name;
	if (strncmp(set->name, NFT_FRESH, strlen(NFT_FRESH)) == 0)
		return nft_each_element(
		    batch->family, batch->table, set->name, copy_fresh, copy);
	/* Other sets that rules fill begin empty. */
	if ((set->flags & NFT_SET_EVAL) &&
	    strncmp(set->name, NFT_KEPT, strlen(NFT_KEPT)) != 0)
		return true;
	if ((set->flags & NFT_SET_INTERVAL) == 0)
		return nft_dump(NFT_MSG_GETSETELEM, batch->family, batch->table,
		    set->name, copy_object, copy);
	free(copy->bounds);
	copy->bounds = NULL;
	copy->nbounds = 0;
	if (!nft_each_element(
		batch->family, batch->table, set->name, keep_bound, copy))
		return false;
	sort_array(
	    copy->bounds, copy->nbounds, sizeof(*copy->bounds), compare_keys);
	for (size_t i = 0; i < copy->nbounds; i++)
		nft_put_bound(batch, set->name, &copy->bounds[i], i % 2 == 1);
	return true;
}

bool
nft_copy(uint8_t family, const char *table, struct reason *why)
{
	struct copy copy = {0};
	bool whole;

	nft_begin(&copy.batch, family, table);
	nft_replace_owned_table(&copy.batch);
	whole = nft_dump(NFT_MSG_GETCHAIN, family, table, NULL, copy_object,
		    &copy) &&
	    nft_dump(NFT_MSG_GETSET, family, table, NULL, copy_object, &copy);
	for (size_t i = 0; whole && i < copy.nsets; i++)
		whole = copy_elements(&copy, &copy.sets[i]);
	if (!whole ||
	    !nft_dump(NFT_MSG_GETRULE, family, table, NULL, copy_object, &copy))
		nft_fail(
		    &copy.batch, "the rules changed while weaved read", table);
	free(copy.sets);
	free(copy.bounds);
	return nft_commit(&copy.batch, why);
}
