/* What the plugin refuses in a network configuration. */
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

TEST(one_wrong_member_fails_the_whole_configuration)
{
	static const char *const members[] = {"{\"mtu\": 1400}",
	    "{\"mtu\": -1}", "{\"mtu\": 4294968696}", "{\"mtu\": \"1400\"}",
	    "{\"isGateway\": true}", "{\"ipam\": 1}", "{\"dns\": 1}",
	    "{\"runtimeConfig\": {\"mac\": \"01:00:5e:00:00:01\"}}",
	    "{\"runtimeConfig\": {\"mac\": \"0a:58:0a:20:00:+1\"}}"};

	for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
		json_t *root = json_loads(members[i], 0, NULL);
		struct cni_error error = {0};
		struct netconf conf = {0};

		json_object_update_new(root,
		    json_pack("{s:s, s:s, s:s}", "cniVersion", "1.0.0", "name",
			"weave", "type", "weave-net"));
		ATF_CHECK_EQ_MSG(i == 0 ? 0 : -1,
		    netconf_parse(&conf, root, &error), "%s", members[i]);
		netconf_free(&conf);
	}
}
