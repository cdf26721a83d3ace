/*
 * weavectl reads the results of network plugins. If it cannot read one of them,
 * it fails, because IPAM could otherwise give that pod's address to another
 * pod.
 */
#include <sys/stat.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weavectl/cni_cache.h"

static void result_write(const char *, const char *);
static void count(void *, const struct cni_cache_address *);

static void
result_write(const char *path, const char *address)
{
	FILE *file = fopen(path, "w");

	ATF_REQUIRE(file != NULL);
	fprintf(file,
	    "{\"kind\":\"cniCacheV1\",\"containerId\":\"c\",\"ifName\":"
	    "\"eth0\",\"networkName\":\"weave\",\"result\":{\"ips\":"
	    "[{\"address\":\"%s\"}]}}",
	    address);
	fclose(file);
}

static void
count(void *arg, const struct cni_cache_address *address)
{
	++*(unsigned *)arg;
}

TEST_WITH(unreadable_result_is_an_error, "require.user", "root")
{
	char error[CTLCLIENT_ERROR_MAX] = "";
	unsigned n = 0;

	ATF_REQUIRE(mkdir("results", 0755) == 0 && chmod(".", 0755) == 0);
	result_write("results/a", "10.32.0.1/12");
	result_write("results/b", "10.32.0.2/12");
	result_write("results/c", "10.32.0.3/12");
	/* These are no results, so they are skipped. */
	ATF_REQUIRE(mkdir("results/directory", 0755) == 0);
	ATF_REQUIRE(symlink("nowhere", "results/link") == 0);
	ATF_CHECK_EQ_MSG(
	    1, cni_cache_read("results", count, &n, error), "%s", error);
	ATF_CHECK_EQ(3, n);
	/* Root can read every file, so continue as another user. */
	ATF_REQUIRE(chmod("results/b", 0) == 0 && seteuid(65534) == 0);
	n = 0;
	ATF_CHECK_EQ(-1, cni_cache_read("results", count, &n, error));
	ATF_CHECK_STREQ("cannot read results/b: Permission denied", error);
	ATF_CHECK_EQ(2, n);
	ATF_REQUIRE(seteuid(0) == 0);
}
