#include "common/finding.h"
#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/netcfg/policy/domain_table.h"
#include "weaved/netcfg/policy/domains.h"

static bool is_used;

bool
domain_table_is_used(void)
{
	return is_used;
}

/*
 * Probes the kernel if domainNames are needed, and warns if it lacks support.
 */
static void
prepare(struct ruleset_conf *conf, bool needed)
{
	static struct finding_slot slot;
	struct reason why = {0}, warning = {0};
	char text[CAUSE_TEXT_MAX];

	is_used = needed;
	conf->queue = needed ? domain_probe(&why) : NULL;
	if (conf->queue != NULL)
		domains_want(true);
	else if (needed)
		reason_set(&warning, CAUSE_DOMAINS_KERNEL,
		    DETAIL("%.300s", reason_text(&why, text)));
	finding_set(&slot, &warning);
}

void
domain_table_begin(struct nft_batch *batch, struct ruleset_conf *conf,
    const struct mirror *mirror)
{
	prepare(conf, mirror->ndomains > 0);
	if (conf->queue != NULL)
		domain_write_base(batch, conf);
}

void
domain_table_end(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror *mirror)
{
	if (conf->queue == NULL)
		return;
	for (size_t i = 0; i < mirror->nsets; i++)
		if (mirror->sets[i].kind == POLICY_DOMAIN)
			domains_inherit(
			    batch, mirror, &mirror->sets[i].domain.id);
	domain_write_hooks(batch, conf);
}

/* The shared rules stay after the last pattern, until the next new table. */
void
domain_table_add(struct nft_batch *batch, struct ruleset_conf *conf,
    const struct mirror *mirror, const struct domain_id *id)
{
	const bool is_first = !is_used;

	if (is_first)
		prepare(conf, true);
	if (conf->queue == NULL)
		return;
	if (is_first) {
		domain_write_base(batch, conf);
		domain_write_hooks(batch, conf);
	}
	domain_change_sets(batch, conf, id, true);
	domains_inherit(batch, mirror, id);
}

void
domain_table_replay(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct policy_answer *answer)
{
	if (conf->queue != NULL)
		domains_replay(batch, answer);
}

void
domain_table_update(struct ruleset_conf *conf, struct mirror *mirror)
{
	if (mirror->ndomains == 0 && conf->queue == NULL)
		prepare(conf, false);
	mirror_forget_answers(mirror);
	domains_changed(mirror);
	domains_want(conf->queue != NULL && mirror->ndomains > 0);
}

void
domain_table_stop(struct ruleset_conf *conf)
{
	prepare(conf, false);
	domains_want(false);
}
