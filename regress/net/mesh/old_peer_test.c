/* The handshake refuses a weaved that is older than the last release. */
#include <string.h>

#include "common/addr.h"
#include "regress/lib/clients/member.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"

/* Returns a host that a played peer with this version has dialled. */
static struct host *
dialled_by(const char *version)
{
	const struct pair pair = pair_new(NET_ENCRYPTED);
	struct member peer = {.software = version};
	uint8_t reason;

	host_start(pair.a);
	ATF_REQUIRE(peer_id_parse(pair.b->name, &peer.peer_id));
	member_stretch(&peer, pair.a->password);
	ATF_REQUIRE(member_begin(&peer, pair.b, pair.a, ""));
	ATF_REQUIRE(member_end(&peer, &reason));
	return pair.a;
}

TEST(old_peer_is_refused_with_the_upgrade_step)
{
	struct host *host = dialled_by("0.10.0+1a2b3c4d");

	NET_WAIT(says(host, "status", "weaved 0.10.0+1a2b3c4d"));
	ATF_CHECK_MSG(strncmp(printed, "Warning: ", 9) == 0, "%s", printed);
	ATF_CHECK_MSG(
	    strstr(printed, "upgraded to 0.11.0 first") != NULL, "%s", printed);
	ATF_CHECK(host_has_cause(host, CAUSE_PEER_TOO_OLD));
	ATF_CHECK(!says(host, "peer topology", "member"));
}

TEST(later_peer_is_admitted)
{
	struct host *host = dialled_by("1.0.0");

	NET_WAIT(says(host, "peer topology", "member"));
}
