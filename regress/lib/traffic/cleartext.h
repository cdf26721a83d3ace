/*
 * A process that reads every packet on every port of the underlay and searches
 * it for the payload of pods, which consists of WATCH_MARKER over and over.
 */
#ifndef LIB_TRAFFIC_CLEARTEXT_H
#define LIB_TRAFFIC_CLEARTEXT_H

#include <stddef.h>
#include <stdint.h>

#include "regress/lib/hosts/net.h"

#define WATCH_MARKER "[pod payload!!]\n"
#define WATCH_MARKER_LEN 16

struct watch_result {
	uint64_t packets;
	uint64_t clear; /* packets that contain the marker */
	char first[96]; /* describes the first packet with the marker */
};

struct watch *watch_start(struct net *net);
struct watch_result watch_result(const struct watch *watch);
/* From now on, ignores the VXLAN packets that this host sends. */
void watch_ignore_vxlan(struct watch *watch, const char *address);
void watch_stop(struct watch *watch);
/* Fills buf with repetitions of the marker. */
void watch_fill(void *buf, size_t len);

#endif
