/* The checks of an announcement of a pod's address. */
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/ipc/pod_address.h"

static const struct pod_address good = {
    .addr = 0x0a200001, .gone = 1, .namespace = "x", .name = "a"};

static bool
decodes(const struct pod_address *pod)
{
	uint8_t data[POD_ADDRESS_WIRE_MAX];
	struct pod_address got;

	return pod_address_decode(&got, data, pod_address_encode(pod, data));
}

TEST(numbers_out_of_range_are_refused_on_the_wire)
{
	struct pod_address pod = good;

	ATF_CHECK(decodes(&pod));
	pod.addr = 0;
	ATF_CHECK(!decodes(&pod));
	pod = good;
	pod.gone = 2;
	ATF_CHECK(!decodes(&pod));
}

TEST(names_without_nul_are_invalid)
{
	struct pod_address pod = good;

	ATF_CHECK(pod_address_valid(&pod));
	memset(pod.namespace, 'x', sizeof(pod.namespace));
	ATF_CHECK(!pod_address_valid(&pod));
	pod = good;
	memset(pod.name, 'x', sizeof(pod.name));
	ATF_CHECK(!pod_address_valid(&pod));
	pod = good;
	memset(pod.node, 'x', sizeof(pod.node));
	ATF_CHECK(!pod_address_valid(&pod));
}
