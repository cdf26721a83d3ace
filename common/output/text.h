/*
 * Converts values from the daemon's answers to text, for the text and JSON
 * output. The text is safe to print on a terminal.
 */
#ifndef COMMON_OUTPUT_TEXT_H
#define COMMON_OUTPUT_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <time.h>

#include "common/addr.h"
#include "common/ctl.h"
#include "common/ipnet.h"
#include "common/output/report.h"

#define TEXT_CLEAN_MAX (CTL_CAUSE_MAX * 4 + 1)
#define TEXT_PEER_MAX (TEXT_CLEAN_MAX + PEER_ID_STRLEN + 2)
#define TEXT_TIME_MAX 64
#define TEXT_AGE_MAX 32
#define TEXT_INFO_MAX 8192
/* length of a container's id, and how much of it is shown */
#define TEXT_CONTAINER_LEN 64
#define TEXT_CONTAINER_SHOWN 12

/* Encodes everything that a terminal could interpret, and returns buf. */
const char *text_clean(const char *text, char buf[TEXT_CLEAN_MAX]);
/*
 * Returns "8a:3e:00:00:00:02(host2)" in buf. If the nickname is empty, returns
 * only the name.
 */
const char *text_peer(
    uint64_t peer_id, const char *nickname, char buf[TEXT_PEER_MAX]);
/* Returns the nickname, or the peer ID if the nickname is empty. */
const char *text_peer_short(
    uint64_t peer_id, const char *nickname, char buf[TEXT_PEER_MAX]);
/* Copies sanitized text, and shortens each "ID(nickname)" to the nickname. */
const char *text_nicknames(const char *text, char buf[TEXT_CLEAN_MAX]);
/* Returns the name that a CTL_PORT row has for the id, or else the short id. */
const char *text_pod(
    const struct report *report, const char *id, char buf[TEXT_CLEAN_MAX]);
/* Returns "2026-11-23 10:00:05", local time. */
const char *text_time(time_t when, char buf[TEXT_TIME_MAX]);
/* Returns "2026-11-23T10:00:05Z". */
const char *text_time_utc(time_t when, char buf[TEXT_TIME_MAX]);
/* Returns a text like "4s", "2m5s", "3h2m" or "5d1h". */
const char *text_age(uint64_t seconds, char buf[TEXT_AGE_MAX]);
/*
 * Returns a text like "0.41 ms", "12 ms" or "1.2 s" for a delay in
 * microseconds, or "unknown" if the delay is 0.
 */
#define TEXT_DELAY_MAX 24
const char *text_delay(uint32_t delay, char buf[TEXT_DELAY_MAX]);
/* Returns a text like "512 B", "1.5 kB" or "23 GB". */
#define TEXT_BYTES_MAX 16
const char *text_bytes(uint64_t bytes, char buf[TEXT_BYTES_MAX]);
const char *text_state(uint32_t state);
/* Returns the name of an enum ctl_rotation_step. */
const char *text_node_step(uint32_t step);
/*
 * Describes a connection by its overlay and peer, if the peer is known. If the
 * connection is not established, adds why, and when the next attempt is due.
 * "encryption" is true if a password is set; the text then says whether frames
 * are encrypted. If "attributes" is true, adds "mtu=1414" and the like after
 * the peer.
 */
const char *text_info(const struct ctl_connection *row, bool encryption,
    bool attributes, time_t now, char buf[TEXT_INFO_MAX]);
/*
 * Writes the state of IPAM, which the text output shows after "Status", and
 * returns buf.
 */
#define TEXT_IPAM_MAX 128
const char *text_ipam(const struct ctl_ipam *row, char buf[TEXT_IPAM_MAX]);
/* Writes the trusted subnet with this index. Returns false after the last. */
bool text_trusted(
    const struct report *report, size_t i, char buf[IPNET_STRLEN]);
/*
 * Prints all trusted subnets in one line, whose label is "width" columns wide.
 */
void text_trusted_line(const struct report *report, int width, FILE *out);
const char *text_subnet(const struct ctl_subnet *row, char buf[SUBNET_STRLEN]);

#endif
