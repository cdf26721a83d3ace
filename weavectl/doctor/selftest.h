/*
 * "weavectl test" attaches two temporary pods (selftest.c), and sends packets
 * from the first one (selftest_packets.c).
 */
#ifndef WEAVECTL_DOCTOR_SELFTEST_H
#define WEAVECTL_DOCTOR_SELFTEST_H

#include "weavectl/doctor/doctor.h"

struct selftest {
	struct report report;
	struct selftest_pod {
		int ns;
		char path[32]; /* path of the namespace */
		struct ipnet addresses[2]; /* one for each family */
		size_t naddresses;
	} pods[2];
	struct endpoint dns; /* the port is 0 if names are off */
	char name[32]; /* DNS name of the second pod */
	struct json_t *lines; /* NULL for text output */
	size_t problems;
};

/* Prints a line, unless it has no text. Returns false for a problem. */
bool selftest_report(struct selftest *test, const struct doctor_check *check);
/*
 * Both test the pods' addresses at index "family". selftest_local() returns
 * false if the pods cannot even reach each other. selftest_hosts() uses the
 * address of the second pod, which must have been detached.
 */
bool selftest_local(struct selftest *test, size_t family);
void selftest_hosts(struct selftest *test, size_t family);

#endif
