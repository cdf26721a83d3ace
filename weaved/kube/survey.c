#include <string.h>

#include "common/addr.h"
#include "common/ctl.h"
#include "weaved/kube/survey.h"

#define SURVEY_MAX 10000 /* maximum number of peers in a snapshot */

struct names {
	size_t n;
	uint64_t list[SURVEY_MAX];
};

static struct {
	bool ready; /* true if IPAM knows who owns which addresses */
	struct names peers; /* the peers that this host can reach */
	struct names owners;
} survey;

static void names_add(struct names *, uint64_t);
static bool names_have(const struct names *, uint64_t);

void
survey_begin(void)
{
	memset(&survey, 0, sizeof(survey));
}

static void
names_add(struct names *names, uint64_t name)
{
	if (names->n < SURVEY_MAX)
		names->list[names->n++] = name;
}

static bool
names_have(const struct names *names, uint64_t name)
{
	for (size_t i = 0; i < names->n; i++)
		if (names->list[i] == name)
			return true;
	return false;
}

void
survey_row(uint32_t type, const void *data)
{
	const struct ctl_ipam_peer *owner = data;
	const struct ctl_peer *peer = data;
	const struct ctl_ipam *ipam = data;

	if (type == CTL_PEER)
		names_add(&survey.peers, peer->name);
	else if (type == CTL_IPAM_PEER && owner->addresses > 0)
		names_add(&survey.owners, owner->peer);
	else if (type == CTL_IPAM)
		survey.ready = ipam->state == CTL_IPAM_READY ||
		    ipam->state == CTL_IPAM_WAITING ||
		    ipam->state == CTL_IPAM_UNREACHABLE;
}

bool
survey_is_whole(const char *error)
{
	return error == NULL && survey.ready && survey.peers.n < SURVEY_MAX &&
	    survey.owners.n < SURVEY_MAX;
}

bool
survey_has_peer(void *arg, uint64_t peer)
{
	return names_have(&survey.peers, peer);
}

bool
survey_has_owner(void *arg, uint64_t peer)
{
	return names_have(&survey.owners, peer);
}

uint64_t
survey_owner(void *arg, size_t index)
{
	return index < survey.owners.n ? survey.owners.list[index]
				       : PEERNAME_UNKNOWN;
}
