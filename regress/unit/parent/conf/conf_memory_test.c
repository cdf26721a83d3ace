/* A configuration is complete or refused, whichever allocation fails. */
#include "regress/unit/memory_fixture.h"
#include "weaved/parent/conf/conf.h"

TEST(no_peer_is_lost_for_lack_of_memory)
{
	static const char text[] = "peers: [one, two]\n";
	char error[CONF_ERROR_MAX];

	EACH_ALLOCATION(nth)
	{
		struct conf *conf =
		    conf_parse_buffer("file", text, strlen(text), error);

		ATF_CHECK_EQ_MSG(countdown == 0, conf == NULL, "%u", nth);
		if (conf == NULL)
			continue;
		ATF_CHECK(
		    conf->npeers == 2 && strcmp(conf->peers[1], "two") == 0);
		conf_free(conf);
	}
}
