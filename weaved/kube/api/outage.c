/* The log during an outage of the API server; see outage.h. */
#include "common/log.h"
#include "weaved/kube/api/outage.h"

#define REPEAT_MS 600000

static struct {
	bool on;
	uint64_t since;
	uint64_t logged_at;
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
		if (outage.on)
			log_info("the API server answers again, after %llu s",
			    (unsigned long long)((now - outage.since) / 1000));
		outage.on = false;
		return;
	}
	if (outage.on && now - outage.logged_at < REPEAT_MS)
		return;
	if (!outage.on)
		outage.since = now;
	outage.on = true;
	outage.logged_at = now;
	log_warn("cannot read the nodes and other objects, because the API "
		 "server is away: %s; weaved keeps trying",
	    error);
}

bool
outage_is_on(void)
{
	return outage.on;
}
