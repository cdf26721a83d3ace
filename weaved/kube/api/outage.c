/* The log during an outage of the API server; see outage.h. */
#include "common/log.h"
#include "weaved/kube/api/outage.h"

/*
 * While one of several servers is dead, failures and answers alternate. So an
 * outage soon after another one is logged only if it lasts this long, ms.
 */
#define LASTING_MS 30000

static struct {
	bool on;
	bool logged; /* the log has the beginning of this outage */
	uint64_t since;
	uint64_t quiet_until;
} outage;

/* A load balancer in front of an absent server answers 502, 503 or 504. */
static bool
means_away(unsigned status)
{
	return status == 0 || (status >= 502 && status <= 504);
}

void
outage_note(unsigned status, const char *error, uint64_t now)
{
	if (!means_away(status)) {
		if (outage.logged)
			log_info("the API server answers again, after %llu s",
			    (unsigned long long)((now - outage.since) / 1000));
		outage.on = outage.logged = false;
		return;
	}
	if (!outage.on)
		outage.since = now;
	outage.on = true;
	if (now < outage.quiet_until &&
	    (outage.logged || now - outage.since < LASTING_MS))
		return;
	outage.logged = true;
	outage.quiet_until = now + LOG_REPEAT_MS;
	log_warn("cannot read the nodes and other objects, because the API "
		 "server is away: %s; weaved keeps trying",
	    error);
}

bool
outage_is_on(void)
{
	return outage.on;
}
