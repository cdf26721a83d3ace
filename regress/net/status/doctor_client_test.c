/* Doctor does what the client does, and the result of that decides. */
#include <sched.h>

#include "regress/net/status/diagnose_fixture.h"

#define SAYS(command, status, words) \
	ATF_CHECK_MSG(exits_saying(a, command, status, words), "%s", printed)
#define LACKS(words) \
	ATF_CHECK_MSG(strstr(printed, words) == NULL, "%s", printed)

/* Like a container, web gets a process with a root of its own, "root". */
static void
begin_container(void)
{
	int ready[2];

	begin(false);
	listen_at(cache->ns, 80);
	weavectl_require(a, "dns add 10.32.0.3 --name store");
	net_run(a->ns,
	    "mkdir -p root/etc && echo nameserver %s >root/etc/resolv.conf",
	    a->address);
	ATF_REQUIRE(pipe(ready) == 0);
	if (net_fork() == 0) {
		net_enter(web->ns);
		if (unshare(CLONE_NEWNS) == 0 && chroot("root") == 0 &&
		    write(ready[1], "", 1) == 1)
			pause();
		_exit(1);
	}
	close(ready[1]);
	ATF_REQUIRE(read(ready[0], &(char){0}, 1) == 1);
}

TEST(name_is_looked_up_with_the_resolver_of_the_client)
{
	begin_container();
	SAYS("doctor web store:80", 0,
	    "ok       dns        the client resolves store to 10.32.0.3");
	net_write_file("root/etc/resolv.conf", "nameserver 127.0.0.9\n");
	SAYS("doctor web store:80", 1,
	    "problem  dns        the client cannot look up store");
	SAYS("doctor web cache:80", 0, "note     dns ");
	SAYS("doctor web shop/cache:80", 0, "accepts the connection");
	LACKS(" dns ");
	SAYS("doctor web 127.1:80", 1, "refuses");
	LACKS(" dns ");
	SAYS("doctor web stroe:80", 1, "did you mean store?");
}

TEST(address_that_the_client_gets_is_examined)
{
	begin_container();
	net_write_file(
	    "root/etc/hosts", "10.32.0.1 cache both\n10.32.0.3 both\n");
	SAYS("doctor web cache:80", 1, "10.32.0.1 refuses TCP port 80");
	SAYS("doctor web both:80", 0, "to 10.32.0.3; it also gets 10.32.0.1");
}

TEST(only_regular_files_inside_the_container_are_read)
{
	begin_container();
	net_write_file("hosts", OUTSIDE " store\n");
	net_run(a->ns, "ln -s ../../hosts root/etc/hosts");
	SAYS("doctor web store:80", 0, "resolves store to 10.32.0.3");
	net_run(
	    a->ns, "rm root/etc/resolv.conf && mkfifo root/etc/resolv.conf");
	SAYS("doctor web store:80", 0, "unknown  dns ");
}

TEST(named_namespace_has_the_resolver_of_ip_netns_exec)
{
	begin(false);
	weavectl_require(a, "dns add 10.32.0.3 --name store");
	net_run(a->ns,
	    "unshare -m sh -ec 'mount -t tmpfs none /etc; mount -t tmpfs none /run; "
	    "mkdir -p /run/netns /etc/netns/x; ln -s /proc/%d/fd/%d /run/netns/x; "
	    "echo nameserver %s >/etc/netns/x/resolv.conf; "
	    "%s -s %s/ctl doctor web store | grep \"^ok  *dns\"'",
	    (int)getpid(), web->ns, a->address, net_program("weavectl"),
	    a->directory);
}

TEST(host_with_a_bridge_like_that_of_docker_needs_no_address)
{
	begin(false);
	weavectl_require(a, "ip hide");
	net_run(web->ns,
	    "ip link add other up type veth peer name docker0 netns %d && "
	    "ip address add 172.17.0.2/24 dev other && "
	    "ip route replace default via 172.17.0.1",
	    (int)a->pid);
	net_run(a->ns,
	    "ip link set docker0 up && ip address add 172.17.0.1/24 dev docker0");
	SAYS("doctor web " OUTSIDE ":80", 1,
	    "leaves by u0 with the source 172.17.0.2");
	LACKS("ip expose");
	net_run(outside->ns, "ip route add 172.17.0.0/24 via %s", a->address);
	SAYS("doctor web " OUTSIDE ":80", 0, "dev other");
	LACKS("note ");
	SAYS("doctor " OUTSIDE ":80", 0, "unknown  route ");
	net_run(a->ns, "sysctl -qw net.ipv4.ip_forward=0");
	SAYS("doctor web " OUTSIDE ":80", 1, "that arrive by docker0");
}

TEST(fault_that_does_not_stop_the_client_is_a_note)
{
	begin(false);
	listen_at(cache->ns, 80);
	net_run(web->ns, "ip link set eth0 mtu 1300");
	net_run(cache->ns,
	    RULE("ip", "input",
		"icmp type echo-request numgen inc mod 5 0 drop"));
	SAYS("doctor web 10.32.0.3:80", 0,
	    "are lost, but it accepts the connection");
	ATF_CHECK_MSG(strstr(printed, "note     mtu ") != NULL, "%s", printed);
	SAYS("doctor web 10.32.0.3:81", 1, "problem  answer ");
}

TEST(own_rule_against_a_peer_is_named)
{
	begin(false);
	net_run(a->ns, RULE("ip", "output", "tcp dport 6783 drop"));
	weavectl_require(a, "peer add " OUTSIDE);
	SAYS("doctor " OUTSIDE, 1, "'tcp dport 6783 drop'");
	LACKS("check that the host is up");
	SAYS("-j doctor", 1, "'tcp dport 6783 drop'");
	ATF_CHECK(strstr(printed, "\"PeerAddress\": \"" OUTSIDE) != NULL);
}

TEST(loss_beyond_this_host_has_a_key)
{
	char command[64];

	begin(true);
	NET_WAIT(pod_pings(web, db, 56));
	net_run(db->ns, RULE("ip", "input", "tcp dport 80 drop"));
	snprintf(command, sizeof(command), "-j doctor web %s:80", db->address);
	SAYS(command, 1, "\"Suspect\": \"elsewhere\"");
}
