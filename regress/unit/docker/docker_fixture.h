/* The whole docker process. The test plays the rest of the daemon. */
#ifndef UNIT_DOCKER_DOCKER_FIXTURE_H
#define UNIT_DOCKER_DOCKER_FIXTURE_H

#include "common/docker.h"
#include "common/names.h"
#include "regress/unit/played_fixture.h"

static struct played control;
/* the owner of the first addresses of the range */
static char owner[CTL_IP_ID_MAX] = DOCKER_OWNER_PREFIX "old";
static struct ctl_name known; /* the daemon has it, unless addr is 0 */
static uint32_t refused_type; /* the daemon refuses such requests */

static inline void
show_addresses(uint32_t id)
{
	const struct ctl_ipam ipam = {.range_addr = POD(0),
	    .range_len = 12,
	    .subnet_addr = POD(0),
	    .subnet_len = 16};
	struct ctl_address row = {0};

	reply(&control, CTL_IPAM, id, &ipam, sizeof(ipam));
	strlcpy(row.id, owner, sizeof(row.id));
	for (row.addr = POD(1); row.addr < POD(10); row.addr++)
		reply(&control, CTL_ADDRESS, id, &row, sizeof(row));
}

/* Answers a request, and notes it if it asks for a change. */
static inline void
serve_request(const struct imsg *imsg)
{
	const struct ctl_name *name = imsg->data;
	const struct ctl_ip *ip = imsg->data;
	const uint32_t id = imsg->hdr.id;

	switch (imsg->hdr.type) {
	case CTL_HELLO:
		return;
	case CTL_SHOW:
		show_addresses(id);
		break;
	case CTL_ENDPOINT:
		note("endpoint");
		break;
	case CTL_IP_RELEASE:
		note("release");
		break;
	case CTL_IP_CLAIM:
		note("claim");
		strlcpy(owner, ip->id, sizeof(owner));
		break;
	case CTL_NAME_LOOKUP:
		if (known.addr == name->addr)
			reply(&control, CTL_NAME, id, &known, sizeof(known));
		break;
	case CTL_NAME_ADD:
		note("+%.*s %u", (int)strcspn(name->name, "."), name->name,
		    name->addr - POD(0));
		break;
	case CTL_NAME_REMOVE:
		known.addr = 0;
		break;
	default:
		atf_tc_fail("unexpected request %u", imsg->hdr.type);
	}
	reply_end(&control, id,
	    imsg->hdr.type == refused_type ? "the daemon refuses" : NULL);
}

static inline void
start_docker(void)
{
	start_child(docker_main);
	control.on_message = serve_request;
	connect_as_control(&control);
	transcript();
}

#endif
