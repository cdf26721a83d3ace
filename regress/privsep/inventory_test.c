/*
 * Asks the kernel for the user, capabilities and descriptors of each process,
 * and compares them with the table "What each process holds" of
 * internals/security.md. There, a setting in parentheses marks what exists
 * only with that feature.
 */
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <linux/capability.h>
#include <net/if.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/sockaddr.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"
#include "weaved/privsep/child.h"

#include <linux/if_tun.h>
#include <linux/netlink.h>

#define ITEM_MAX 96
#define EPHEMERAL 32768 /* lowest port that the kernel chooses */
/* The numbers of these vary. */
#define CONNECTIONS "TCP connections"
#define DIRECTORIES "directories"

static struct host *host;
static FILE *out; /* gets one line for each thing that a process has */
static const char *process;

static void
note(const char *item)
{
	fprintf(out, "%s: %s\n", process, item);
}

static bool
is_user(uid_t uid, const char *name, uid_t fallback)
{
	const struct passwd *account = getpwnam(name);

	return uid == (account != NULL ? account->pw_uid : fallback);
}

static void
note_privileges(pid_t pid)
{
	static const char *const names[64] = {[CAP_KILL] = "KILL",
	    [CAP_SETGID] = "SETGID",
	    [CAP_SETUID] = "SETUID",
	    [CAP_SETPCAP] = "SETPCAP",
	    [CAP_NET_ADMIN] = "NET_ADMIN",
	    [CAP_SYS_CHROOT] = "SYS_CHROOT"};
	char text[64] = "";
	uid_t uid;

	process_status(pid, "Uid", text, sizeof(text));
	uid = (uid_t)atol(text);
	if (is_user(uid, WEAVED_USER, WEAVED_UID_FALLBACK))
		note(WEAVED_USER);
	else if (is_user(uid, NETCFG_USER, NETCFG_UID_FALLBACK))
		note(NETCFG_USER);
	else
		note(uid == 0 ? "root" : text);
	process_status(pid, "CapPrm", text, sizeof(text));
	for (int cap = 0; cap < 64; cap++)
		if (strtoull(text, NULL, 16) >> cap & 1)
			note(names[cap] != NULL ? names[cap] : text);
}

static int
option(int fd, int name)
{
	int value = 0;

	getsockopt(fd, SOL_SOCKET, name, &value, &(socklen_t){sizeof(value)});
	return value;
}

static void
describe_ip(int fd, char item[ITEM_MAX])
{
	const int protocol = option(fd, SO_PROTOCOL);
	const char *kind = protocol == IPPROTO_TCP ? "TCP"
	    : protocol == IPPROTO_UDP              ? "UDP"
						   : "raw";
	union sockaddr_ip name = {0};
	char addr[IPADDR_STRLEN] = "all addresses";
	struct endpoint at;

	getsockname(fd, &name.sa, &(socklen_t){sizeof(name)});
	at = sockaddr_get(&name);
	if (ipaddr_is_set(at.addr) &&
	    !ipaddr_equal(at.addr, ipaddr_from_ipv4(0)))
		ipaddr_format(at.addr, addr);
	if (protocol == IPPROTO_TCP && !option(fd, SO_ACCEPTCONN))
		strlcpy(item, CONNECTIONS, ITEM_MAX);
	else if (at.port == 0)
		snprintf(item, ITEM_MAX, "%s unbound", kind);
	else if (at.port >= EPHEMERAL)
		snprintf(item, ITEM_MAX, "%s on %s", kind, addr);
	else
		snprintf(item, ITEM_MAX, "%s %u on %s", kind, at.port, addr);
}

/* Names the process at the other end of a socket pair, or else the path. */
static void
describe_unix(int fd, char item[ITEM_MAX])
{
	struct sockaddr_un name = {0};
	char path[256], peer[64] = "";
	struct stat st;
	FILE *file;

	getsockname(
	    fd, (struct sockaddr *)&name, &(socklen_t){sizeof(name) - 1});
	snprintf(item, ITEM_MAX, "UNIX %s", basename(name.sun_path));
	if (name.sun_path[0] != '\0' || fstat(fd, &st) == -1)
		return;
	snprintf(path, sizeof(path), "%s/peer", host->directory);
	net_run(host->ns,
	    "ss -xH | awk '$(NF - 2) == %lu { printf \"socket:[%%s]\", $NF }' >%s",
	    (unsigned long)st.st_ino, path);
	ATF_REQUIRE((file = fopen(path, "r")) != NULL);
	(void)!fgets(peer, sizeof(peer), file);
	fclose(file);
	for (enum proc_id i = 0; i < PROC_MAX && peer[0] != '\0'; i++)
		if (process_descriptors(
			host_process(host, proc_name(i)), peer) > 0)
			strlcpy(item, proc_name(i), ITEM_MAX);
}

static void
describe_socket(int fd, char item[ITEM_MAX])
{
	static const char *const families[MAX_LINKS] = {
	    [NETLINK_ROUTE] = "route",
	    [NETLINK_XFRM] = "IPsec",
	    [NETLINK_NETFILTER] = "netfilter"};
	const int domain = option(fd, SO_DOMAIN);

	if (domain == AF_INET || domain == AF_INET6)
		describe_ip(fd, item);
	else if (domain == AF_UNIX)
		describe_unix(fd, item);
	else if (domain == AF_NETLINK &&
	    families[option(fd, SO_PROTOCOL)] != NULL)
		snprintf(item, ITEM_MAX, "netlink %s",
		    families[option(fd, SO_PROTOCOL)]);
}

static bool
is_standard_error_of_child(const char *link)
{
	char theirs[256];

	for (enum proc_id i = PROC_ENGINE; i < PROC_MAX; i++)
		if (process_link(host_process(host, proc_name(i)), "fd/2",
			theirs, sizeof(theirs)) &&
		    strcmp(link, theirs) == 0)
			return true;
	return false;
}

/*
 * Leaves out what libevent and libcurl make to wake their own process, and the
 * parent's end of each child's standard error.
 */
static void
note_descriptor(pid_t pid, int number, int fd)
{
	char name[16], link[256] = "", item[ITEM_MAX];
	struct ifreq tap = {0};
	struct stat st;

	snprintf(name, sizeof(name), "fd/%d", number);
	process_link(pid, name, link, sizeof(link));
	strlcpy(item, link[0] == '/' ? basename(link) : link, sizeof(item));
	if (strstr(link, "anon_inode:[event") == link ||
	    (strstr(link, "pipe:") == link &&
		(process_descriptors(pid, link) == 2 ||
		    is_standard_error_of_child(link))))
		return;
	if (strstr(link, "socket:") == link)
		describe_socket(fd, item);
	else if (strstr(link, "anon_inode:") == link)
		strlcpy(item, strchr(link, ':') + 1, sizeof(item));
	else if (ioctl(fd, TUNGETIFF, &tap) == 0)
		snprintf(item, sizeof(item), "TAP %s", tap.ifr_name);
	else if (fstat(fd, &st) == 0 && S_ISDIR(st.st_mode))
		strlcpy(item, DIRECTORIES, sizeof(item));
	if (strcmp(item, process) != 0)
		note(item);
}

static void
ask_kernel(void)
{
	for (enum proc_id i = 0; i < PROC_MAX; i++) {
		const pid_t pid = host_process(host, process = proc_name(i));
		int next = STDERR_FILENO + 1, fd;

		if (pid <= 0)
			continue;
		note_privileges(pid);
		while ((fd = process_next_fd(pid, &next)) != -1) {
			note_descriptor(pid, next - 1, fd);
			close(fd);
		}
	}
}

/* Takes a text such as "3 netlink route (setting)". */
static void
note_listed(char *item, bool all_on)
{
	char *setting = strstr(item, " (");
	long count = strtol(item, &item, 10);

	if (setting != NULL)
		*setting = '\0';
	item += strspn(item, " ");
	if (item[0] == '\0' || strcmp(item, "none") == 0 ||
	    (setting != NULL && !all_on))
		return;
	do
		note(item);
	while (--count > 0);
}

static void
read_row(char *row, bool all_on)
{
	char *item, *name = strsep(&row, "|");

	if (strchr(name, '(') != NULL && !all_on)
		return;
	process = name;
	name[strcspn(name, " ")] = '\0';
	while ((item = strsep(&row, "|,\n")) != NULL) {
		size_t len = strlen(item += strspn(item, " "));

		while (len > 0 && item[len - 1] == ' ')
			item[--len] = '\0';
		note_listed(item, all_on);
	}
}

static void
read_manual(bool all_on)
{
	char command[512], row[2048];
	FILE *rows;

	snprintf(command, sizeof(command),
	    "sed -n '/^### What each process holds/,/^### The/s/^| //p' %s/docs/internals/security.md | "
	    "tail -n +2 | tr -d '`'",
	    getenv("WEAVED_SRCDIR"));
	ATF_REQUIRE((rows = popen(command, "r")) != NULL);
	while (fgets(row, sizeof(row), rows) != NULL)
		read_row(row, all_on);
	pclose(rows);
}

static void
begin_list(const char *name)
{
	char command[512];

	if (out != NULL)
		pclose(out);
	snprintf(command, sizeof(command),
	    "sort | awk '!/" CONNECTIONS "|" DIRECTORIES
	    "/ || !seen[$0]++' >%s/%s",
	    host->directory, name);
	ATF_REQUIRE((out = popen(command, "w")) != NULL);
}

/* Clients and pipes come and go, so the caller waits for this. */
static bool
agrees(bool all_on)
{
	begin_list("manual");
	read_manual(all_on);
	begin_list("kernel");
	ask_kernel();
	pclose(out);
	out = NULL;
	return net_try(host->ns,
		   "cd %s && test -s kernel && diff manual kernel >&2",
		   host->directory) == 0;
}

TEST(manual_lists_all_that_processes_hold)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_option_all(&pair);
	host_option_containers(host = pair.a);
	host_option(host, "workers", "1");
	host_option(host, "status", "127.0.0.1:6785");
	host_option(host, "fast-path", "yes");
	host_option(pair.b, "fast-path", "yes");
	net_run(host->ns, "iptables-legacy -S >/dev/null");
	net_set_build(strdup(net_program("tables"))); /* it runs the learner */
	pair_start(&pair, PAIR_MTU);
	if (host_log_has(host, cause_words(CAUSE_FAST_PROGRAM)))
		atf_tc_skip(
		    "this kernel refuses the programs of the fast path");
	NET_WAIT(agrees(true));
}

TEST(features_that_are_off_hold_nothing)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_option(host = pair.a, "workers", "1");
	host_option(host, "ipalloc-range", "10.32.0.0/24");
	host_option(host, "health-check", "no");
	host_option(host, "fast-path", "no");
	pair_start(&pair, PAIR_MTU);
	NET_WAIT(agrees(false));
}
