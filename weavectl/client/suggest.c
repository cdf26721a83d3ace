#include <string.h>

#include "common/ctl_hosts.h"
#include "common/names.h"
#include "common/output/spelling.h"
#include "weavectl/client/suggest.h"

const char *
suggest_name(const struct report *report, const char *typed,
    const char *otherwise, char buf[TEXT_CLEAN_MAX])
{
	struct spelling spelling = {typed};
	const struct ctl_ipam_peer *owner;
	const struct ctl_peer *peer;
	const struct ctl_host *host;
	const struct ctl_name *name;
	char clean[TEXT_CLEAN_MAX];

	REPORT_FOREACH(peer, report, CTL_PEER)
		spelling_offer(
		    &spelling, peer->nickname, strlen(peer->nickname));
	REPORT_FOREACH(owner, report, CTL_IPAM_PEER)
		spelling_offer(
		    &spelling, owner->nickname, strlen(owner->nickname));
	REPORT_FOREACH(host, report, CTL_HOST)
		spelling_offer(
		    &spelling, host->nickname, strlen(host->nickname));
	REPORT_FOREACH(name, report, CTL_NAME)
		spelling_offer(&spelling, name->name, strcspn(name->name, "."));
	if (spelling.nearest[0] == '\0' || strcmp(spelling.nearest, typed) == 0)
		return otherwise;
	snprintf(buf, TEXT_CLEAN_MAX, "did you mean %.200s?",
	    text_clean(spelling.nearest, clean));
	return buf;
}
