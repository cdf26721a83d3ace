#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <libgen.h>
#include <limits.h>
#include <linux/netlink.h>
#include <net/if.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/net/port_label.h"
#include "regress/lib/hosts/net.h"
#include "regress/lib/hosts/netns.h"
#include "regress/lib/hosts/old_kernel.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/hosts/stretched.h"
#include "regress/lib/traffic/cleartext.h"

#define LOG_TAIL 6000 /* how much of a log is shown after a failure, bytes */
#define COMMAND_MAX 1024
#define PAUSE_MIN 20 /* ms */
#define PAUSE_MAX 150 /* ms */

static struct net the_net;
static pid_t net_owner;
static const char *other_build;

static void net_clean(int, void *);
static void net_print_log(const struct host *);
static int net_remove(const char *, const struct stat *, int, struct FTW *);
static int net_shell(int, const char *);
static void set_up(const char *);
static int netfilter_socket(pid_t);
static void plug_in(struct host *);

void
net_took(const char *what, uint64_t took, uint64_t limit)
{
	printf("%s took %u ms of %u\n", what, (unsigned)took, (unsigned)limit);
	ATF_CHECK_MSG(getenv("NET_TIMED") == NULL || took <= limit,
	    "%s took too long", what);
}

uint64_t
net_now(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_MONOTONIC, &ts);
	return (uint64_t)ts.tv_sec * 1000 + (uint64_t)ts.tv_nsec / 1000000;
}

int
net_slowness(void)
{
	const char *text = getenv("NET_SLOW");

	return text != NULL && atoi(text) > 0 ? atoi(text) : 1;
}

void
net_pause(void)
{
	usleep(25000);
}

void
net_pause_since(uint64_t begun)
{
	uint64_t ms = (net_now() - begun) / 8;

	ms = ms < PAUSE_MIN ? PAUSE_MIN : ms > PAUSE_MAX ? PAUSE_MAX : ms;
	usleep((useconds_t)ms * 1000);
}

struct net *
net_new(enum net_cipher cipher)
{
	struct net *net = &the_net;
	const char *tmp = getenv("TMPDIR");
	char lock[sizeof(net->directory) + 16];

	ATF_REQUIRE_MSG(net_owner == 0, "one network in a test");
	net->cipher = cipher;
	snprintf(net->directory, sizeof(net->directory), "%s/net.XXXXXX",
	    tmp != NULL ? tmp : "/tmp");
	ATF_REQUIRE(mkdtemp(net->directory) != NULL);
	/*
	 * Put the directory on a tmpfs, because the daemon writes its key file
	 * only to a file system in memory.
	 */
	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0);
	ATF_REQUIRE(mount("", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(
	    mount("tmpfs", net->directory, "tmpfs", 0, "mode=0755") == 0);
	/*
	 * Hide the machine's named namespaces. Those that are made later would
	 * be empty files here, about which every "ip link" complains.
	 */
	ATF_REQUIRE(
	    mount("tmpfs", "/run/netns", "tmpfs", 0, "mode=0755") == 0 ||
	    errno == ENOENT);
	/* iptables-legacy fails while another test holds the machine's lock. */
	snprintf(lock, sizeof(lock), "%s/xtables.lock", net->directory);
	setenv("XTABLES_LOCKFILE", lock, 1);
	old_kernel_imitate_chosen();
	net_owner = getpid();
	on_exit(net_clean, net);
	signal(SIGPIPE, SIG_IGN);
	net->host_ns = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	ATF_REQUIRE(net->host_ns != -1);
	net->underlay = net_namespace(net);
	net_run(net->underlay,
	    "ip link add under type bridge && "
	    "ip link set under mtu 9000 up");
	net->watch = watch_start(net);
	return net;
}

/*
 * Removes the test's hosts and files. Runs whenever the test exits. A crash
 * fails the test here, because the parent replaces a child too quickly for most
 * tests to notice.
 */
static void
net_clean(int status, void *arg)
{
	struct net *net = arg;
	bool crashed = false;
	size_t i;

	if (getpid() != net_owner)
		return;
	for (i = 0; i < net->nhosts; i++) {
		crashed |= host_crashed(&net->hosts[i]);
		if (net->hosts[i].pid != 0) {
			kill(net->hosts[i].pid, SIGKILL);
			waitpid(net->hosts[i].pid, NULL, 0);
		}
		if (status != 0)
			net_print_log(&net->hosts[i]);
	}
	if (net->nhosts > 0)
		stretched_keep(&net->hosts[0]);
	watch_stop(net->watch);
	umount2(net->directory, MNT_DETACH);
	nftw(net->directory, net_remove, 16, FTW_DEPTH | FTW_PHYS);
	if (crashed) {
		fflush(NULL);
		_exit(NET_CRASHED);
	}
}

static void
net_print_log(const struct host *host)
{
	static const char report[] = "{\"Report\":";
	char *line = NULL, *text = NULL;
	size_t size = 0, len = 0;
	FILE *in, *out;

	if ((in = fopen(host->log, "re")) == NULL)
		return;
	/* Leave the reports out, because one of them would fill the excerpt. */
	if ((out = open_memstream(&text, &len)) != NULL) {
		while (getline(&line, &size, in) != -1)
			if (strncmp(line, report, strlen(report)) != 0)
				fputs(line, out);
		fclose(out);
		fprintf(stderr, "--- end of the log of host%d\n%s\n",
		    host->number, text + (len > LOG_TAIL ? len - LOG_TAIL : 0));
	}
	fclose(in);
	free(line);
	free(text);
}

static int
net_remove(const char *path, const struct stat *sb, int flag, struct FTW *ftw)
{
	return remove(path);
}

void
net_check(struct net *net)
{
	struct watch_result seen = watch_result(net->watch);

	ATF_REQUIRE_MSG(seen.packets > 0, "nothing seen on the underlay");
	if (net->cipher == NET_ENCRYPTED)
		ATF_REQUIRE_MSG(seen.clear == 0,
		    "%llu packets with payload in clear on the underlay, "
		    "the first: %s",
		    (unsigned long long)seen.clear, seen.first);
	else
		ATF_REQUIRE_MSG(seen.clear > 0, "the watch is blind");
}

/* Brings up an interface of the current namespace. */
static void
set_up(const char *name)
{
	struct ifreq request = {.ifr_flags = IFF_UP};
	int s = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	strlcpy(request.ifr_name, name, sizeof(request.ifr_name));
	ATF_REQUIRE(s != -1 && ioctl(s, SIOCSIFFLAGS, &request) == 0);
	close(s);
}

int
net_namespace(struct net *net)
{
	const int ns = enter_new_namespace();

	net_write_file("/proc/sys/net/ipv6/conf/all/disable_ipv6", "1");
	net_write_file("/proc/sys/net/ipv6/conf/default/disable_ipv6", "1");
	set_up("lo");
	net_leave(net);
	return ns;
}

void
net_enter(int ns)
{
	if (setns(ns, CLONE_NEWNET) == -1)
		atf_tc_fail("setns: %s", strerror(errno));
}

void
net_leave(struct net *net)
{
	net_enter(net->host_ns);
}

pid_t
net_fork(void)
{
	pid_t pid;

	fflush(NULL);
	ATF_REQUIRE((pid = fork()) != -1);
	if (pid == 0)
		prctl(PR_SET_PDEATHSIG, SIGKILL);
	return pid;
}

static int
net_shell(int ns, const char *command)
{
	int status;
	pid_t pid = net_fork();

	if (pid == 0) {
		if (setns(ns, CLONE_NEWNET) == -1)
			_exit(126);
		execl("/bin/sh", "sh", "-c", command, (char *)NULL);
		_exit(127);
	}
	while (waitpid(pid, &status, 0) == -1)
		ATF_REQUIRE(errno == EINTR);
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128;
}

void
net_run(int ns, const char *fmt, ...)
{
	char command[COMMAND_MAX];
	va_list ap;
	int status;

	va_start(ap, fmt);
	vsnprintf(command, sizeof(command), fmt, ap);
	va_end(ap);
	if ((status = net_shell(ns, command)) != 0)
		atf_tc_fail("status %d: %s", status, command);
}

int
net_try(int ns, const char *fmt, ...)
{
	char command[COMMAND_MAX];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(command, sizeof(command), fmt, ap);
	va_end(ap);
	return net_shell(ns, command);
}

/*
 * Returns a descriptor of the socket with which another process listens for
 * changes to the packet filter.
 */
static int
netfilter_socket(pid_t pid)
{
	for (int next = 0, s; (s = process_next_fd(pid, &next)) != -1;) {
		struct sockaddr_nl snl = {0};
		socklen_t snl_len = sizeof(snl), len = sizeof(int);
		int protocol;

		if (getsockopt(s, SOL_SOCKET, SO_PROTOCOL, &protocol, &len) ==
			0 &&
		    protocol == NETLINK_NETFILTER &&
		    getsockname(s, (struct sockaddr *)&snl, &snl_len) == 0 &&
		    snl.nl_family == AF_NETLINK && snl.nl_groups != 0)
			return s;
		close(s);
	}
	atf_tc_fail("process %d does not listen for changes", (int)pid);
}

void
net_lose_messages(
    int ns, pid_t listener, const char *table, const char *command)
{
	int s = netfilter_socket(listener), size, none = 0;
	socklen_t len = sizeof(size);

	ATF_REQUIRE(kill(listener, SIGSTOP) == 0);
	ATF_REQUIRE(getsockopt(s, SOL_SOCKET, SO_RCVBUF, &size, &len) == 0);
	setsockopt(s, SOL_SOCKET, SO_RCVBUF, &none, sizeof(none));
	net_run(ns,
	    "{ echo 'table inet %s { set many { type mark; elements = {'; "
	    "seq -s, 5000; echo '}; }; }'; } | nft -f - && %s",
	    table, command);
	/*
	 * Check that a socket has lost messages. Column 9, Drops, counts them.
	 */
	net_run(
	    ns, "awk '$9 ~ /^[1-9]/ {n++} END {exit !n}' /proc/net/netlink");
	size /= 2; /* The kernel doubles the size that it is given. */
	setsockopt(s, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size));
	close(s);
	ATF_REQUIRE(kill(listener, SIGCONT) == 0);
}

const char *
net_path(int ns)
{
	static char path[64];

	snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)getpid(), ns);
	return path;
}

void
net_set_build(const char *directory)
{
	other_build = directory;
}

/* Tests are below BUILD/regress/, programs in BUILD. */
const char *
net_program(const char *name)
{
	static char path[PATH_MAX];
	char self[PATH_MAX - 64];
	ssize_t n;

	if (other_build != NULL) {
		snprintf(path, sizeof(path), "%s/%s", other_build, name);
		return path;
	}
	n = readlink("/proc/self/exe", self, sizeof(self) - 1);
	ATF_REQUIRE(n > 0);
	self[n] = '\0';
	while (strcmp(basename(self), "regress") != 0)
		ATF_REQUIRE(strcmp(dirname(self), "/") != 0);
	snprintf(path, sizeof(path), "%s/%s", dirname(self), name);
	return path;
}

void
net_write_file(const char *path, const char *text)
{
	int fd;

	fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	ATF_REQUIRE_MSG(fd != -1, "%s: %s", path, strerror(errno));
	ATF_REQUIRE(write(fd, text, strlen(text)) == (ssize_t)strlen(text));
	close(fd);
}

/* Gives the host a new namespace with a link to the underlay. */
static void
plug_in(struct host *host)
{
	struct net *net = host->net;

	host->ns = net_namespace(net);
	net_run(host->ns,
	    "ip link add u0 type veth peer name %s netns %s && "
	    "ip address add %s/24 dev u0 && ip link set u0 up && "
	    "ethtool -K u0 tso off gso off tx-udp-segmentation off "
	    ">/dev/null",
	    host->port, net_path(net->underlay), host->address);
	net_run(net->underlay, "ip link set %s master under up", host->port);
}

struct host *
net_host(struct net *net)
{
	struct host *host;

	ATF_REQUIRE(net->nhosts < NET_HOSTS_MAX);
	host = &net->hosts[net->nhosts++];
	host->net = net;
	host->number = (int)net->nhosts;
	snprintf(host->port, sizeof(host->port), "h%d", host->number);
	snprintf(host->name, sizeof(host->name), "5a:00:00:00:00:%02x",
	    host->number);
	snprintf(
	    host->address, sizeof(host->address), "10.77.0.%d", host->number);
	if (net->cipher == NET_ENCRYPTED)
		snprintf(
		    host->password, sizeof(host->password), "%s", NET_PASSWORD);
	snprintf(host->directory, sizeof(host->directory), "%s/%d",
	    net->directory, host->number);
	snprintf(host->log, sizeof(host->log), "%s/%d/log", net->directory,
	    host->number);
	ATF_REQUIRE(mkdir(host->directory, 0755) == 0);
	plug_in(host);
	host_defaults(host);
	return host;
}

void
host_reboot(struct host *host)
{
	if (host->pid != 0)
		host_kill(host, SIGKILL);
	net_run(host->net->underlay, "ip link delete %s", host->port);
	close(host->ns);
	plug_in(host);
}

void
net_cut(struct host *a, struct host *b)
{
	net_run(a->net->underlay,
	    "nft 'add table bridge cut; add chain bridge cut c { "
	    "type filter hook forward priority 0; }; "
	    "add rule bridge cut c iifname %s oifname %s drop; "
	    "add rule bridge cut c iifname %s oifname %s drop'",
	    a->port, b->port, b->port, a->port);
}

void
net_cut_udp(struct host *from, struct host *to)
{
	net_run(from->net->underlay,
	    "nft 'add table bridge cut; add chain bridge cut c { "
	    "type filter hook forward priority 0; }; "
	    "add rule bridge cut c iifname %s oifname %s ip protocol udp drop'",
	    from->port, to->port);
}

void
net_heal(struct net *net)
{
	net_run(net->underlay, "nft delete table bridge cut");
}

void
net_set_mtu(struct net *net, int mtu)
{
	size_t i;

	for (i = 0; i < net->nhosts; i++) {
		net_run(net->hosts[i].ns, "ip link set u0 mtu %d", mtu);
		net_run(net->underlay, "ip link set %s mtu %d",
		    net->hosts[i].port, mtu);
	}
}

void
net_set_hole(struct host *host, int size)
{
	net_try(host->net->underlay,
	    "nft delete table netdev hole-%s 2>/dev/null", host->port);
	/*
	 * Have every host send its packets one by one. Otherwise the rule below
	 * would see several of them as one large packet.
	 */
	for (size_t i = 0; i < host->net->nhosts; i++)
		net_run(host->net->hosts[i].ns,
		    "ip link set u0 gso_max_segs %d", size == 0 ? 65535 : 1);
	if (size == 0)
		return;
	net_run(host->net->underlay,
	    "nft 'table netdev hole-%s { "
	    "chain in { type filter hook ingress device %s priority 0; "
	    "meta length > %d drop; }; "
	    "chain out { type filter hook egress device %s priority 0; "
	    "meta length > %d drop; }; }'",
	    host->port, host->port, size, host->port, size + 14);
}

struct pod *
net_pod(struct host *host, int mtu)
{
	struct net *net = host->net;
	struct pod *pod;

	ATF_REQUIRE(net->npods < NET_PODS_MAX);
	pod = &net->pods[net->npods++];
	pod->net = net;
	pod->number = (int)net->npods;
	pod->mtu = mtu;
	memcpy(pod->mac, "\x0a\x58\x0a\x20\x00", 5);
	pod->mac[5] = (uint8_t)pod->number;
	snprintf(pod->address, sizeof(pod->address), "10.32.0.%d", pod->number);
	pod->ns = net_namespace(net);
	pod_move(pod, host);
	return pod;
}

/* Lets the guard know the pod, as the CNI plugin would, if the host has one. */
static void
record_pod(const struct pod *pod)
{
	struct port_label record = {.has_mac = true, .naddresses = 1};
	struct netlink *netlink;
	struct netlink_link port;
	char name[IF_NAMESIZE];
	bool guard = false;

	for (size_t i = 0; i < pod->host->noptions; i++)
		guard |= strcmp(pod->host->options[i], "guard=yes") == 0;
	if (!guard)
		return;
	snprintf(name, sizeof(name), "p%d", pod->number);
	memcpy(record.mac, pod->mac, sizeof(record.mac));
	ATF_REQUIRE((netlink = netlink_open(pod->host->ns)) != NULL);
	ATF_REQUIRE(ipnet_parse_address(pod->address, record.addresses) &&
	    netlink_get_link(netlink, name, &port) == 0 &&
	    port_write(netlink, port.index, &record, ~0u) == 0);
	netlink_close(netlink);
}

void
pod_move(struct pod *pod, struct host *host)
{
	if (pod->host != NULL)
		net_run(pod->ns, "ip link delete eth0");
	pod->host = host;
	NET_WAIT(net_try(host->ns, "ip link show weave >/dev/null 2>&1") == 0);
	net_run(host->ns,
	    "ip link add p%d mtu %d type veth peer name eth0 mtu %d "
	    "address %02x:%02x:%02x:%02x:%02x:%02x netns %s && "
	    "ip link set p%d master weave up",
	    pod->number, pod->mtu, pod->mtu, pod->mac[0], pod->mac[1],
	    pod->mac[2], pod->mac[3], pod->mac[4], pod->mac[5],
	    net_path(pod->ns), pod->number);
	record_pod(pod);
	net_run(pod->ns,
	    "ip address add %s/16 dev eth0 && "
	    "ip link set eth0 up",
	    pod->address);
	/*
	 * If the host runs the original Weave router, make the pod compute its
	 * checksums itself, as that router's own attach command does.
	 */
	if (host->kind == HOST_WEAVER)
		net_run(pod->ns, "ethtool -K eth0 tx off >/dev/null");
}
