/*
 * The input is read as the kernel's message about another program's chain or
 * rule, without its header, and also as the text of one of our rules.
 */
#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/netcfg/foreign/foreign_parse.h"
#include "weaved/netcfg/nft/nft.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct nlmsghdr *hdr = calloc(1, sizeof(*hdr) + len);
	char *text = strndup((const char *)data, len);
	struct foreign_chain chain;
	struct foreign_rule rule;
	struct nft_batch batch;

	if (hdr == NULL || text == NULL)
		abort();
	hdr->nlmsg_len = (uint32_t)(sizeof(*hdr) + len);
	memcpy(hdr + 1, data, len);
	if (foreign_chain_parse(hdr, &chain) && chain.name[0] == '\0')
		abort();
	if (foreign_rule_parse(hdr, "weave", &rule) && rule.chain[0] == '\0')
		abort();
	nft_begin(&batch, NFPROTO_INET, "t");
	nft_add_rule(&batch, "c", "%s", text);
	nft_cancel(&batch);
	free(text);
	free(hdr);
	return 0;
}
