/* Formats peers, times, sizes and states for output; see text.h. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/ctl_policy.h"
#include "common/vis.h"
#include "common/output/text.h"
#include "common/podid.h"

static void text_append(char *, size_t, const char *, ...)
    __attribute__((format(printf, 3, 4)));

const char *
text_clean(const char *text, char buf[TEXT_CLEAN_MAX])
{
	encode_text(buf, TEXT_CLEAN_MAX, text,
	    VIS_CSTYLE | VIS_NL | VIS_TAB | VIS_NOSLASH);
	return buf;
}

const char *
text_peer(uint64_t peer_id, const char *nickname, char buf[TEXT_PEER_MAX])
{
	char clean[TEXT_CLEAN_MAX], text[PEER_ID_STRLEN];

	peer_id_format(peer_id, text);
	if (nickname[0] == '\0')
		strlcpy(buf, text, TEXT_PEER_MAX);
	else
		snprintf(buf, TEXT_PEER_MAX, "%s(%s)", text,
		    text_clean(nickname, clean));
	return buf;
}

const char *
text_peer_short(uint64_t peer_id, const char *nickname, char buf[TEXT_PEER_MAX])
{
	return nickname[0] == '\0' ? peer_id_format(peer_id, buf)
				   : text_clean(nickname, buf);
}

static bool
starts_with_peer_id(const char *text)
{
	char id[PEER_ID_STRLEN];
	uint64_t ignored;

	strlcpy(id, text, sizeof(id));
	return peer_id_parse(id, &ignored);
}

const char *
text_nicknames(const char *text, char buf[TEXT_CLEAN_MAX])
{
	strlcpy(buf, text, TEXT_CLEAN_MAX);
	for (char *at = buf; strlen(at) > PEER_ID_STRLEN; at++) {
		char *nickname = at + PEER_ID_STRLEN; /* after "ID(" */
		char *end = strchr(nickname, ')');

		if (nickname[-1] != '(' || !starts_with_peer_id(at) ||
		    end == NULL || end == nickname)
			continue;
		/* Remove ")", then "ID(". */
		memmove(end, end + 1, strlen(end));
		memmove(at, nickname, strlen(nickname) + 1);
	}
	return buf;
}

const char *
text_pod(const struct report *report, const char *id, char buf[TEXT_CLEAN_MAX])
{
	const struct ctl_port *port;

	REPORT_FOREACH(port, report, CTL_PORT)
		if (port->name[0] != '\0' && strcmp(port->id, id) == 0)
			return text_clean(port->name, buf);
	if (strncmp(id, PODID_NETNS, strlen(PODID_NETNS)) == 0)
		return "(a namespace)";
	if (strspn(text_clean(id, buf), "0123456789abcdef") ==
	    TEXT_CONTAINER_LEN)
		buf[TEXT_CONTAINER_SHOWN] = '\0';
	return buf;
}

const char *
text_time(time_t when, char buf[TEXT_TIME_MAX])
{
	struct tm tm;

	if (localtime_r(&when, &tm) == NULL ||
	    strftime(buf, TEXT_TIME_MAX, "%Y-%m-%d %H:%M:%S", &tm) == 0)
		strlcpy(buf, "unknown", TEXT_TIME_MAX);
	return buf;
}

const char *
text_time_utc(time_t when, char buf[TEXT_TIME_MAX])
{
	struct tm tm;

	if (gmtime_r(&when, &tm) == NULL ||
	    strftime(buf, TEXT_TIME_MAX, "%Y-%m-%dT%H:%M:%SZ", &tm) == 0)
		strlcpy(buf, "unknown", TEXT_TIME_MAX);
	return buf;
}

const char *
text_age(uint64_t seconds, char buf[TEXT_AGE_MAX])
{
	static const struct {
		uint64_t seconds;
		const char *letter;
	} units[] = {{86400, "d"}, {3600, "h"}, {60, "m"}, {1, "s"}};
	size_t i = 0;

	while (units[i].seconds > 1 && seconds < units[i].seconds)
		i++;
	snprintf(buf, TEXT_AGE_MAX, "%llu%s",
	    (unsigned long long)(seconds / units[i].seconds), units[i].letter);
	seconds %= units[i].seconds;
	if (units[i].seconds > 1 && seconds / units[i + 1].seconds > 0)
		text_append(buf, TEXT_AGE_MAX, "%llu%s",
		    (unsigned long long)(seconds / units[i + 1].seconds),
		    units[i + 1].letter);
	return buf;
}

/* Rounds to two significant digits and a multiple of 10 us, but not to 0. */
const char *
text_delay(uint32_t delay, char buf[TEXT_DELAY_MAX])
{
	uint64_t unit = 10, rounded;
	double ms;

	while (delay / unit >= 100)
		unit *= 10;
	rounded = (delay + unit / 2) / unit * unit;
	ms = (double)(rounded == 0 ? unit : rounded) / 1000;
	if (delay == 0)
		strlcpy(buf, "unknown", TEXT_DELAY_MAX);
	else if (ms >= 1000)
		snprintf(buf, TEXT_DELAY_MAX, "%.1f s", ms / 1000);
	else if (ms >= 10)
		snprintf(buf, TEXT_DELAY_MAX, "%.0f ms", ms);
	else if (ms >= 1)
		snprintf(buf, TEXT_DELAY_MAX, "%.1f ms", ms);
	else
		snprintf(buf, TEXT_DELAY_MAX, "%.2f ms", ms);
	return buf;
}

const char *
text_bytes(uint64_t bytes, char buf[TEXT_BYTES_MAX])
{
	static const char *const units[] = {"", "k", "M", "G", "T", "P", "E"};
	double value = (double)bytes;
	size_t i = 0;
	int decimals;

	/* The limits are the values that would round up to 1000 and 10.0. */
	for (; value >= 999.5; i++)
		value /= 1000;
	decimals = i > 0 && value < 9.95 ? 1 : 0;
	snprintf(buf, TEXT_BYTES_MAX, "%.*f %sB", decimals, value, units[i]);
	return buf;
}

const char *
text_state(uint32_t state)
{
	static const char *const names[CTL_STATE_MAX] = {
	    [CTL_ESTABLISHED] = "established",
	    [CTL_PENDING] = "pending",
	    [CTL_RETRYING] = "retrying",
	    [CTL_FAILED] = "failed",
	    [CTL_CONNECTING] = "connecting",
	};

	return state < CTL_STATE_MAX ? names[state] : "unknown";
}

const char *
text_node_step(uint32_t step)
{
	static const char *const names[CTL_ROTATION_STEP_MAX] = {
	    "before", "staged", "committed", "finished"};

	if (step == CTL_ROTATION_LEFT_OUT)
		return "left out";
	return step < CTL_ROTATION_STEP_MAX ? names[step] : "unknown";
}

bool
text_trusted(const struct report *report, size_t i, char buf[IPNET_STRLEN])
{
	const struct rows *ipv4 = &report->rows[CTL_SUBNET];
	const struct rows *ipv6 = &report->rows[CTL_SUBNET6];

	if (i >= ipv4->count + ipv6->count)
		return false;
	if (i < ipv4->count)
		text_subnet((const struct ctl_subnet *)ipv4->data + i, buf);
	else
		ipnet_format(
		    (const struct ipnet *)ipv6->data + (i - ipv4->count), buf);
	return true;
}

void
text_trusted_line(const struct report *report, int width, FILE *out)
{
	char text[IPNET_STRLEN];
	size_t n;

	fprintf(out, "%*s: ", width, "TrustedSubnets");
	for (n = 0; text_trusted(report, n, text); n++)
		fprintf(out, "%s%s", n > 0 ? ", " : "", text);
	fprintf(out, "%s\n", n == 0 ? "none" : "");
}

const char *
text_subnet(const struct ctl_subnet *row, char buf[SUBNET_STRLEN])
{
	struct subnet subnet = {
	    row->addr, (uint8_t)(row->len > 32 ? 32 : row->len)};

	return subnet_format(subnet, buf);
}

static void
text_append(char *buf, size_t size, const char *fmt, ...)
{
	size_t len = strlen(buf);
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(buf + len, size - len, fmt, ap);
	va_end(ap);
}

/* Returns the text that goes between buf and the next item of a list. */
static const char *
text_comma(const char *buf)
{
	return buf[0] == '\0' ? "" : ", ";
}

static void
text_append_peer(char *buf, const struct ctl_connection *row, bool encryption)
{
	char overlay[TEXT_CLEAN_MAX], peer[TEXT_PEER_MAX];

	if (encryption)
		text_append(buf, TEXT_INFO_MAX, "%-11s ",
		    row->encrypted ? "encrypted" : "unencrypted");
	text_append(buf, TEXT_INFO_MAX, "%-6s %s",
	    row->overlay[0] == '\0' ? "none"
				    : text_clean(row->overlay, overlay),
	    text_peer(row->peer, row->nickname, peer));
}

static void
text_append_attributes(char *buf, const struct ctl_connection *row)
{
	if (row->encrypted)
		text_append(buf, TEXT_INFO_MAX, " encrypted=true");
	if (row->mtu != 0 && row->state == CTL_ESTABLISHED)
		text_append(buf, TEXT_INFO_MAX, " mtu=%u", row->mtu);
	if (row->trusted)
		text_append(buf, TEXT_INFO_MAX, " trusted=true");
}

static void
text_append_times(char *buf, const struct ctl_connection *row, time_t now)
{
	char age[TEXT_AGE_MAX], when[TEXT_TIME_MAX];

	if (row->retry_in == CTL_NEVER)
		text_append(
		    buf, TEXT_INFO_MAX, "%sretry: never", text_comma(buf));
	else if (row->state == CTL_FAILED || row->retry_in > 0)
		text_append(buf, TEXT_INFO_MAX, "%sretry: %s (in %s)",
		    text_comma(buf),
		    text_time(now + (time_t)row->retry_in, when),
		    text_age(row->retry_in, age));
	text_append(buf, TEXT_INFO_MAX, "%ssince: %s (%s ago)", text_comma(buf),
	    text_time(now - (time_t)row->age, when), text_age(row->age, age));
}

const char *
text_info(const struct ctl_connection *row, bool encryption, bool attributes,
    time_t now, char buf[TEXT_INFO_MAX])
{
	char clean[TEXT_CLEAN_MAX];

	buf[0] = '\0';
	if (row->has_peer)
		text_append_peer(buf, row, encryption);
	if (row->has_peer && attributes)
		text_append_attributes(buf, row);
	if (row->state == CTL_ESTABLISHED)
		return buf;
	if (row->cause[0] != '\0')
		text_append(buf, TEXT_INFO_MAX, "%s%s", text_comma(buf),
		    text_clean(row->cause, clean));
	text_append_times(buf, row, now);
	return buf;
}

const char *
text_ipam(const struct ctl_ipam *row, char buf[TEXT_IPAM_MAX])
{
	static const char *const states[CTL_IPAM_STATE_MAX] = {
	    [CTL_IPAM_IDLE] = "idle",
	    [CTL_IPAM_PRIMING] = "priming",
	    [CTL_IPAM_READY] = "ready",
	    [CTL_IPAM_WAITING] = "waiting for IP(s) to become available",
	    [CTL_IPAM_UNREACHABLE] =
		("all IP ranges owned by unreachable peers - use 'rmpeer' if "
		 "they are dead"),
	    [CTL_IPAM_LEFT] = "all addresses given away by reset",
	};

	if (row->state == CTL_IPAM_ELECTING)
		snprintf(buf, TEXT_IPAM_MAX,
		    "awaiting consensus (quorum: %u, known: %u)", row->quorum,
		    row->known);
	else
		strlcpy(buf,
		    row->state < CTL_IPAM_STATE_MAX ? states[row->state]
						    : "unknown",
		    TEXT_IPAM_MAX);
	return buf;
}
