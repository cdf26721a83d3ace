/*
 * "weavectl test" attaches two temporary pods (selftest.c), and sends packets
 * from the first one (selftest_packets.c).
 */
#ifndef WEAVECTL_DOCTOR_SELFTEST_H
#define WEAVECTL_DOCTOR_SELFTEST_H

#include "weavectl/doctor/doctor.h"

#define SELFTEST_NAME "weavectl-test-" /* begins the DNS name of its pod */

/* Runs in the namespace of an unguarded temporary pod with a default route. */
typedef void selftest_visitor(
    void *arg, int host_ns, struct doctor_check *check);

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
	/* for doctor: gets the lines; shared between the processes */
	struct doctor_checks *checks;
	struct subnet claimed; /* the pods have this address and the next */
	selftest_visitor *visitor;
	void *arg;
};

int selftest_run(struct call *call);
/*
 * Runs the visitor or, if that is NULL, the local part of the test. Returns the
 * lines, or NULL if temporary pods are impossible or could do harm now.
 */
const struct doctor_checks *selftest_for_doctor(struct call *call,
    const struct report *report, selftest_visitor *visitor, void *arg);
void selftest_visit(struct selftest *test);
/* Prints a line, unless it has no text. Returns false for a problem. */
bool selftest_report(struct selftest *test, const struct doctor_check *check);
/*
 * Both test the pods' addresses at index "addr_index". selftest_local() returns
 * false if the pods cannot even reach each other. selftest_hosts() uses the
 * address of the second pod, which must have been detached.
 */
bool selftest_local(struct selftest *test, size_t addr_index);
void selftest_hosts(struct selftest *test, size_t addr_index);

#endif
