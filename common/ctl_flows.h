/* The messages of the control protocol (ctl.h) about the record of flows. */
#ifndef COMMON_CTL_FLOWS_H
#define COMMON_CTL_FLOWS_H

#include <stdint.h>

/* maximum size of a policy file for a dry run, bytes */
#define CTL_FLOWS_FILE_MAX (1u << 20)

enum ctl_flows_action {
	CTL_FLOWS_LIST,
	CTL_FLOWS_PART, /* uploads a part of the file for CTL_FLOWS_TRY */
	CTL_FLOWS_TRY /* lists the flows that the file would refuse */
};

struct ctl_flows {
	uint32_t action; /* enum ctl_flows_action */
	uint32_t token; /* the same in all requests about one file */
	uint32_t offset; /* how many bytes of the file have been sent before */
	uint32_t len;
	uint8_t data[1000];
};

/*
 * A part of the answer. Together the parts are lines of JSON: one for each
 * flow, and a last one with the summary or with "Error". See weavectl(8).
 */
struct ctl_flows_text {
	char text[8000];
};

#endif
