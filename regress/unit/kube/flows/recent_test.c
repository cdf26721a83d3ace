/* What a new daemon knows of the last minutes of the previous one. */
#include "regress/unit/kube/flows/flows_fixture.h"
#include "weaved/kube/flows/recent.h"

static char *file;
static size_t file_len;

/* Begins again with only the pod db, and with this text as the file. */
static struct recent
restart(const char *saved, size_t len, int64_t now)
{
	cluster->on_unclaim = NULL;
	flows_free(flows);
	cluster_free(cluster);
	ATF_REQUIRE((cluster = cluster_new("here")) != NULL);
	ATF_REQUIRE((flows = flows_new(cluster, RANGE, NOW - 100)) != NULL);
	put_pod("x", "db-1", "db", 2);
	return recent_parse(flows, saved, len, now);
}

static void
save(struct recent recent)
{
	FILE *out = open_memstream(&file, &file_len);

	recent_print(flows, 0, recent, NOW, out);
	ATF_REQUIRE(fclose(out) == 0);
}

static void
put_finished(const char *app, const char *created)
{
	put(&pods_watch,
	    json_pack("{s:{s:s, s:s, s:s, s:{s:s}}, s:{s:s}, s:{s:s, s:s}}",
		"metadata", "namespace", "x", "name", app, "creationTimestamp",
		created, "labels", "app", app, "spec", "nodeName", "here",
		"status", "phase", "Succeeded", "podIP", "10.32.0.1"));
}

TEST(deleted_pod_keeps_its_name_for_the_kernels_last_minute_only)
{
	begin();
	put_pod("x", "web-1", "web", 0);
	save((struct recent){0});
	restart(file, file_len, NOW + 5);
	remember(ADDR(1), ADDR(2), 5432, true, NOW - 3);
	ATF_CHECK_EQ(1, count(NULL, "'Name':'x/web'"));
	restart(file, file_len, NOW + 3600);
	ATF_CHECK_EQ(0, flows->next_ended);
	free(file);
	end();
}

TEST(waiting_connections_and_unreported_lines_outlive_the_daemon)
{
	struct recent recent;

	begin();
	remember(ADDR(7), ADDR(2), 5432, true, NOW);
	save((struct recent){NOW, 12});
	recent = restart(file, file_len, NOW + 5);
	ATF_CHECK(recent.read_at == NOW && recent.left_out == 12);
	put_pod("x", "late-1", "late", 7);
	flows_retry(flows, NOW + 6);
	ATF_CHECK_EQ(1, count(NULL, "'Name':'x/late'"));
	free(file);
	end();
}

TEST(newest_finished_pod_with_the_address_has_talked_while_no_daemon_ran)
{
	begin();
	restart(NULL, 0, NOW);
	put_finished("a", "2027-01-01T00:00:00Z");
	put_finished("b", "2027-01-03T00:00:00Z");
	put_finished("c", "2027-01-02T00:00:00Z");
	remember(ADDR(1), ADDR(2), 5432, true, NOW - 3);
	flows_recall_finished(flows, NOW);
	flows_retry(flows, NOW);
	ATF_CHECK_EQ(1, count(NULL, "'Name':'x/b'"));
	end();
}

TEST(damaged_lines_harm_only_themselves)
{
	const char *saved = quoted(
	    "['10.32.0.1',1,1800000000,{'Name':'x/web'},{}]\n[\n7\n"
	    "['::1',1,1800000000,{'Name':'x/a','Namespace':'x'},{}]\n"
	    "['10.32.0.1',1,1800000000,{'Name':'x/a','Namespace':'x'},{}]\n"
	    "{'Read':-1,'LeftOut':-1,'Waiting':[1,['a','b',6,1,1,0,1]]}\n{'Re");
	char *copy = strdup(saved);
	struct recent recent;

	begin();
	recent = restart(copy, strlen(copy), NOW);
	ATF_CHECK(recent.read_at == 0 && recent.left_out == 0);
	ATF_CHECK(flows->next_ended == 1 && flows->nwaiting == 0);
	free(copy);
	end();
}
