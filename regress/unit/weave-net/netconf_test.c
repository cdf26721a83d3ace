/* The MAC address that a runtime may request for a pod. */
#include <string.h>

#include "regress/lib/test.h"
#include "weave-net/netconf.h"

TEST(mac_is_six_whole_bytes_and_not_zero)
{
	static const char *const macs[] = {"0a:58:0a:20:00:01",
	    "0a:58:0a:20:00:01 ", "a:58:0a:20:00:01:", "00:00:00:00:00:00"};

	for (size_t i = 0; i < sizeof(macs) / sizeof(macs[0]); i++) {
		json_t *root = json_pack("{s:s, s:s, s:s, s:{s:s}}",
		    "cniVersion", "1.0.0", "name", "weave", "type", "weave-net",
		    "runtimeConfig", "mac", macs[i]);
		struct cni_error error = {0};
		struct netconf conf = {0};

		ATF_CHECK_EQ_MSG(i == 0 ? 0 : -1,
		    netconf_parse(&conf, root, &error), "%s", macs[i]);
		netconf_free(&conf);
	}
}
