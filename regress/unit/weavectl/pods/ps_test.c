/*
 * Compares what "weavectl ps" prints with regress/golden, and checks that
 * only root may use it.
 */
#include <sys/socket.h>
#include <sys/wait.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/causes.h"
#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"
#include "weavectl/pods/pods.h"

static void check(bool, const char *);

static void
check(bool json, const char *golden)
{
	struct pods_row rows[] = {
	    {.id = "netns:4026532222@0badcafe",
		.has_mac = true,
		.mac = {0x0a, 0x58, 0, 0, 0, 2},
		.ifname = "ethwe",
		.port = "vethweplabcdefg",
		.naddresses = 2},
	    {.id = "0123456789abcdef0123456789abcdef"
		   "0123456789abcdef0123456789abcdef",
		.has_mac = true,
		.mac = {0x0a, 0x58, 0, 0, 0, 1},
		.ifname = "eth0",
		.port = "vethwepl2345672",
		.naddresses = 1},
	    {.id = "netns:4026532333@0badcafe",
		.netns = "blue",
		.has_mac = true},
	    {.id = "gone\033", .naddresses = 1},
	    {.id = CTL_EXPOSE_ID,
		.has_mac = true,
		.mac = {0x8a, 0x3e, 0, 0, 0, 1},
		.ifname = "weave",
		.naddresses = 1},
	};
	char path[256], want[4096], *text = NULL;
	size_t len, n;
	FILE *f;

	rows[0].addresses[0] = ipnet_from_ipv4(0x0a200002, 12);
	rows[0].addresses[1] = ipnet_from_ipv4(0xc0a80102, 24);
	rows[1].addresses[0] = ipnet_from_ipv4(0x0a200001, 12);
	rows[3].addresses[0] = ipnet_from_ipv4(0x0a200003, 12);
	rows[4].addresses[0] = ipnet_from_ipv4(0x0a200004, 12);
	ATF_REQUIRE((f = open_memstream(&text, &len)) != NULL);
	pods_print(rows, sizeof(rows) / sizeof(rows[0]), json, f);
	fclose(f);
	ATF_REQUIRE((f = fopen("output", "w")) != NULL);
	fputs(text, f);
	fclose(f);
	snprintf(path, sizeof(path), "regress/golden/%s", golden);
	ATF_REQUIRE((f = fopen(vectors_path(path), "r")) != NULL);
	n = fread(want, 1, sizeof(want) - 1, f);
	want[n] = '\0';
	fclose(f);
	ATF_CHECK_STREQ(want, text);
	free(text);
}

TEST(text_matches_golden_file)
{
	check(false, "ps.txt");
}

TEST(json_matches_golden_file)
{
	check(true, "ps.json");
}

/*
 * Users other than root are refused, because the kernel would hide details of
 * the pods from them.
 */
TEST(other_users_are_refused)
{
	char number[] = "1", *const none[] = {NULL},
	     *const one[] = {number, NULL};
	const char *wanted = cause_words(CAUSE_DENIED);
	char error[CTLCLIENT_ERROR_MAX] = "";
	int status = -1;
	pid_t pid = fork();

	ATF_REQUIRE(pid != -1);
	if (pid == 0) {
		if (geteuid() == 0 && setuid(65534) == -1)
			_exit(1);
		if (pods_list(&(struct call){.arguments = none}, error) != -1 ||
		    strstr(error, wanted) == NULL)
			_exit(2);
		if (pods_attach(NULL, one, &(struct pods_change){0}, error) !=
			-1 ||
		    strstr(error, wanted) == NULL)
			_exit(3);
		_exit(0);
	}
	ATF_REQUIRE_EQ(pid, waitpid(pid, &status, 0));
	ATF_CHECK_EQ(0, status);
}
