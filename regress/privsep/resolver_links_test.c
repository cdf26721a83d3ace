/* The resolver's files in /etc are symbolic links to other directories. */
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/files/landlock.h"
#include "regress/lib/test.h"
#include "weaved/privsep/sandbox.h"

/*
 * Runs the script "before" with empty /etc and /run, confines a resolver, and
 * runs "after". The resolver must then read "file", but not /run/other.
 */
static void
reads(const char *file, const char *before, const char *after)
{
	int confined[2], changed[2], status;
	char text[CTL_TEXT_MAX];

	if (landlock_version() == 0)
		atf_tc_skip("this kernel has no Landlock");
	umask(022);
	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0 &&
	    mount("", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(mount("none", "/etc", "tmpfs", 0, "mode=755") == 0 &&
	    mount("none", "/run", "tmpfs", 0, "mode=755") == 0);
	ATF_REQUIRE(system("mkdir /run/a /run/b && : >/run/other") == 0 &&
	    system(before) == 0);
	ATF_REQUIRE(pipe(confined) == 0 && pipe(changed) == 0);
	if (fork() == 0) {
		sandbox_enter(PROC_RESOLVER, SANDBOX_BEST_EFFORT, 65534, 65534,
		    NULL, text);
		_exit(write(confined[1], "", 1) != 1 ||
		    read(changed[0], text, 1) != 1 ||
		    open(file, O_RDONLY) == -1 ||
		    open("/run/other", O_RDONLY) != -1);
	}
	close(confined[1]);
	ATF_REQUIRE(read(confined[0], text, 1) == 1 && system(after) == 0 &&
	    write(changed[1], "", 1) == 1);
	ATF_CHECK(wait(&status) > 0 && status == 0);
}

TEST(replaced_link_target_is_readable)
{
	reads("/etc/resolv.conf",
	    ": >/run/a/r && ln -s /run/a/r /etc/resolv.conf",
	    ": >/run/a/new && mv /run/a/new /run/a/r");
}

TEST(late_link_target_is_readable)
{
	reads("/etc/resolv.conf", "ln -s ../run/a/r /etc/resolv.conf",
	    ": >/run/a/r");
}

/* As on NixOS. A loop beside it does no harm. */
TEST(chain_of_links_is_followed)
{
	reads("/etc/hosts",
	    "cd /etc && ln -s /run/a static && ln -s static/hosts hosts && "
	    "ln -s ../b/h /run/a/hosts && ln -s resolv.conf resolv.conf",
	    ": >/run/b/h");
}

TEST(link_in_etc_is_followed)
{
	reads("/etc/nsswitch.conf",
	    ": >/run/n && ln -s /run/n /etc/nsswitch.conf", ":");
}
