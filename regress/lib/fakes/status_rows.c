#include <atf-c.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/fakes/status_rows.h"

/* Indices of 3 hosts: the first relays for the second, the third is gone. */
#define RELAY(hosts) (2 + (hosts) / 20)
#define RELAYED(hosts) (3 + ((hosts) - 3) * 2 / 3)
#define GONE(hosts) (4 + ((hosts) - 3) / 3)

static bool connected(size_t, size_t, size_t);
static void add_peer(struct report *, size_t, size_t);
static void add_connection(struct report *, size_t);
static void add_gone(struct report *, size_t);

static bool
connected(size_t a, size_t b, size_t hosts)
{
	size_t one = RELAYED(hosts);

	return a != b && a != GONE(hosts) && b != GONE(hosts) &&
	    (a != one || b == RELAY(hosts)) && (b != one || a == RELAY(hosts));
}

void
sample_add(struct report *report, uint32_t type, const void *row, size_t len)
{
	ATF_REQUIRE(ctl_valid(type, row, len));
	ATF_REQUIRE(report_add(report, type, row, len) == NULL);
}

static void
add_peer(struct report *report, size_t i, size_t hosts)
{
	struct ctl_peer peer = {.peer_id = SAMPLE_NAME(i), .self = i == 1};
	struct ctl_neighbours row = {.peer = peer.peer_id};

	snprintf(peer.nickname, sizeof(peer.nickname), "host%zu", i);
	sample_add(report, CTL_PEER, &peer, sizeof(peer));
	for (size_t far = 1; far <= hosts + 1; far++) {
		if (!connected(i, far, hosts))
			continue;
		row.peer_ids[row.count++] = SAMPLE_NAME(far);
		if (row.count < CTL_NEIGHBOURS_MAX)
			continue;
		sample_add(report, CTL_NEIGHBOURS, &row, sizeof(row));
		row.count = 0;
	}
	if (row.count > 0)
		sample_add(report, CTL_NEIGHBOURS, &row, sizeof(row));
}

static void
add_connection(struct report *report, size_t i)
{
	struct ctl_connection row = {.state = CTL_ESTABLISHED,
	    .outbound = 1,
	    .encrypted = 1,
	    .has_peer = 1,
	    .has_key = 1,
	    .peer = SAMPLE_NAME(i),
	    .overlay = "sleeve",
	    .rtt = (uint32_t)(210 + i * 7919 % 300),
	    .cipher = "aegis-256",
	    .bytes_sent = i * i * i * 190000,
	    .bytes_received = i * 41000,
	    .version = 3};

	if (i % 10 == 3) /* a distant peer, with a longer round-trip time */
		row.rtt += 11000;
	snprintf(row.nickname, sizeof(row.nickname), "host%zu", i);
	snprintf(row.address, sizeof(row.address), "10.0.0.%zu:6783", i);
	sample_add(report, CTL_CONNECTION, &row, sizeof(row));
}

static void
add_gone(struct report *report, size_t i)
{
	struct ctl_ipam_peer peer = {
	    .peer = SAMPLE_NAME(i), .addresses = 16384};
	struct ctl_connection row = {.state = CTL_FAILED,
	    .outbound = 1,
	    .targeted = 1,
	    .cause = "no route to host"};

	snprintf(peer.nickname, sizeof(peer.nickname), "host%zu", i);
	snprintf(row.address, sizeof(row.address), "10.0.0.%zu:6783", i);
	sample_add(report, CTL_IPAM_PEER, &peer, sizeof(peer));
	sample_add(report, CTL_CONNECTION, &row, sizeof(row));
}

void
sample_report(struct report *report, size_t hosts)
{
	const struct ctl_status status = {.version = "1.2.3",
	    .protocol = "hardened",
	    .protocol_min = 3,
	    .protocol_max = 3,
	    .peer_id = SAMPLE_NAME(1),
	    .nickname = "host1",
	    .encryption = 1,
	    .peers = (uint32_t)hosts,
	    .tap = "weave-tap"};

	sample_add(report, CTL_STATUS, &status, sizeof(status));
	for (size_t i = 1; i <= hosts + 1; i++)
		if (i != GONE(hosts))
			add_peer(report, i, hosts);
	for (size_t i = 2; i <= hosts + 1; i++)
		if (connected(1, i, hosts))
			add_connection(report, i);
	add_gone(report, GONE(hosts));
}

void
sample_cause(struct report *report, enum cause cause, const char *text)
{
	struct ctl_cause row = {cause, CTL_CONNECTION};

	strlcpy(row.text, text, sizeof(row.text));
	sample_add(report, CTL_CAUSE, &row, sizeof(row));
}

void
sample_finding(struct report *report, enum cause cause, bool warning,
    const char *wrong, const char *advice)
{
	struct ctl_cause line = {cause, warning ? CTL_WARNING : CTL_NOTE};
	struct ctl_finding parts = {.cause = cause, .warning = warning};

	snprintf(line.text, sizeof(line.text), "%s%s%s", wrong,
	    advice[0] == '\0' ? "" : "; ", advice);
	strlcpy(parts.wrong, wrong, sizeof(parts.wrong));
	strlcpy(parts.advice, advice, sizeof(parts.advice));
	sample_add(report, CTL_CAUSE, &line, sizeof(line));
	sample_add(report, CTL_FINDING, &parts, sizeof(parts));
}
