/*
 * Doctor reads rules that a pod has written. Scripts stand in for the programs
 * that it runs on them, and the kernel says what these may do.
 */
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <stdlib.h>

#include "common/files/landlock.h"
#include "regress/lib/hosts/process.h"
#include "regress/net/status/diagnose_fixture.h"

#define LOCAL "/usr/local/sbin"
#define NET_ADMIN "0000000000001000"
#define NET_ADMIN_AND_RAW "0000000000003000"

/*
 * The server has a rule of each kind. The script comes first in doctor's PATH,
 * on a mount that only this test sees.
 */
static void
replace_program(const char *program, const char *script)
{
	char path[4096], text[512];

	begin(false);
	net_run(cache->ns,
	    "iptables-legacy -A INPUT -s 192.0.2.1 -j DROP && " RULE(
		"ip", "input", "tcp dport 80 drop"));
	ATF_REQUIRE(mount("tmpfs", LOCAL, "tmpfs", 0, "mode=0755") == 0);
	snprintf(path, sizeof(path), LOCAL "/%s", program);
	snprintf(text, sizeof(text), "#!/bin/sh\n%s\n", script);
	net_write_file(path, text);
	ATF_REQUIRE(chmod(path, 0755) == 0);
}

/* Returns the last child of the last child, and so on. */
static pid_t
youngest(pid_t pid)
{
	pid_t children[PROCESS_CHILDREN_MAX];
	size_t n;

	while ((n = process_children(pid, children)) > 0)
		pid = children[n - 1];
	return pid;
}

static bool
has(pid_t pid, const char *key, const char *value)
{
	char text[256];

	return process_status(pid, key, text, sizeof(text)) &&
	    strcmp(text, value) == 0;
}

static void
check_confined(pid_t pid, const char *caps)
{
	ATF_CHECK(has(pid, "Uid", "65534\t65534\t65534\t65534"));
	ATF_CHECK(has(pid, "Gid", "65534\t65534\t65534\t65534"));
	ATF_CHECK(has(pid, "CapPrm", caps));
	ATF_CHECK(has(pid, "NoNewPrivs", "1") && has(pid, "Seccomp", "2"));
}

/* Doctor must end the program that hangs, and print "words" all the same. */
static void
hangs(const char *program, const char *caps, const char *words)
{
	char text[64];
	pid_t doctor, pid, witness;
	int status;

	replace_program(program, "exec sleep 600");
	if ((doctor = net_fork()) == 0)
		_exit(!exits_saying(a, "doctor web cache:80", 1, words));
	NET_WAIT(has(pid = youngest(doctor), "Name", "sleep"));
	ATF_REQUIRE(process_status(pid, "PPid", text, sizeof(text)));
	witness = atoi(text);
	check_confined(pid, caps);
	check_confined(witness, NET_ADMIN_AND_RAW);
	ATF_CHECK_EQ(3, process_descriptors(pid, NULL));
	ATF_REQUIRE(waitpid(doctor, &status, 0) == doctor);
	ATF_CHECK_EQ(0, status);
	NET_WAIT(!process_alive(pid));
}

TEST(nft_is_confined_and_cannot_stall_doctor)
{
	hangs("nft", NET_ADMIN,
	    "in the server, the rule with handle 2 in chain c of table ip t drops");
}

TEST(iptables_is_confined_and_cannot_stall_doctor)
{
	hangs("iptables-legacy-save", NET_ADMIN_AND_RAW,
	    "in the server, the rule 'tcp dport 80 drop'");
}

/* The script passes off what it has achieved as the text of the rule. */
TEST(program_reaches_no_file_secret_or_process)
{
	if (landlock_version() == 0)
		atf_tc_skip("this kernel has no Landlock");
	replace_program("nft",
	    "echo \"tried$(head -c 4 /etc/passwd; ls /run; : >/tmp/doctor.$$ && echo wrote)"
	    "$SECRET$(kill -0 $PPID && echo signalled)$(setsid echo left) # handle 2\"");
	setenv("SECRET", "secret", 1);
	ATF_CHECK_MSG(
	    exits_saying(a, "doctor web cache:80", 1, "the rule 'tried'"), "%s",
	    printed);
}
