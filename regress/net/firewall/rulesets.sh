#!/bin/sh
# Gives the current network namespace another program's firewall, for
# firewall_test.c. usage: rulesets.sh NAME DIRECTORY
#
# DIRECTORY is for temporary files. For ufw and firewalld it must have the files
# of their Debian packages, because these two are the real programs.
set -eu
dir=$2

debian() {
	cd /usr/share/doc/nftables/examples
	for file in workstation all-in-one sets_and_maps ct_helpers; do
		sed '/^flush ruleset/d' $file.nft | nft -I . -f - ||
		    [ $file != workstation ]
	done
}

# Ends only when it is killed.
firewalld() {
	dbus-daemon --session --fork --address="$DBUS_SYSTEM_BUS_ADDRESS"
	exec "$dir/usr/sbin/firewalld" --nofork --nopid --log-target console \
	    --system-config "$dir/etc/firewalld" \
	    --default-config "$dir/usr/lib/firewalld"
}

ufw() {
	cp "$dir"/usr/share/ufw/iptables/*.rules "$dir/etc/ufw"
	sed 's/^ENABLED=no/ENABLED=yes/' "$dir/usr/share/ufw/ufw.conf" \
	    >"$dir/etc/ufw/ufw.conf"
	sed -i 's/^IPT_SYSCTL=.*/IPT_SYSCTL=/' "$dir/etc/default/ufw"
	[ -e "$dir/lib" ] || ln -s usr/lib "$dir/lib"
	sh "$dir/lib/ufw/ufw-init" --rootdir "$dir" --datadir "$dir" start
	# The command sees these files in place of the machine's.
	mkdir -p "$dir/usr/bin"
	[ -e "$dir/usr/lib/ufw" ] || cp -a "$dir/lib/ufw" "$dir/usr/lib/"
	cat >"$dir/usr/bin/ufw" <<-END
	#!/bin/sh
	exec unshare --mount sh -ec '
	mount -t tmpfs tmpfs /run && cp -a $dir/etc /run/etc && mkdir /run/work
	mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work etc /etc
	mount -t overlay -o lowerdir=$dir/usr:/usr usr /usr
	exec /usr/sbin/ufw "\$@"' ufw "\$@"
	END
	chmod +x "$dir/usr/bin/ufw"
}

# The rules have the shape of Docker's, with one published port.
docker() {
	"${1:-iptables-nft}-restore" <<-'EOF'
	*nat
	:DOCKER - [0:0]
	-A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
	-A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE
	-A DOCKER -i docker0 -j RETURN
	-A DOCKER ! -i docker0 -p tcp --dport 81 -j DNAT --to 172.17.0.2:80
	COMMIT
	*filter
	:FORWARD DROP [0:0]
	:DOCKER - [0:0]
	:DOCKER-USER - [0:0]
	-A FORWARD -j DOCKER-USER
	-A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
	-A FORWARD -o docker0 -j DOCKER
	-A FORWARD -i docker0 ! -o docker0 -j ACCEPT
	-A FORWARD -i docker0 -o docker0 -j ACCEPT
	-A DOCKER -d 172.17.0.2 ! -i docker0 -o docker0 -p tcp --dport 80 -j ACCEPT
	-A DOCKER-USER -j RETURN
	COMMIT
	EOF
}

docker_legacy() {
	docker iptables-legacy
}

# The policies accept, and the last rules reject, as on RHEL without firewalld.
rejecting() {
	iptables-nft-restore <<-'EOF'
	*filter
	-A INPUT -i u0 -j ACCEPT
	-A INPUT -j REJECT --reject-with icmp-host-prohibited
	-A FORWARD -j REJECT --reject-with icmp-host-prohibited
	COMMIT
	EOF
}

rejecting_legacy() {
	iptables-legacy-restore <<-'EOF'
	*filter
	:REST - [0:0]
	-A FORWARD -s 192.0.2.1 -j ACCEPT
	-A FORWARD -j REST
	-A FORWARD -i weave -j ACCEPT
	-A REST -m comment --comment last -j REJECT
	COMMIT
	EOF
}

# The rules of this function and the next have the shape of kube-proxy's.
proxy_iptables() {
	iptables-nft-restore <<-'EOF'
	*nat
	:KUBE-SERVICES - [0:0]
	:KUBE-SVC-A - [0:0]
	:KUBE-SEP-A - [0:0]
	:KUBE-MARK-MASQ - [0:0]
	:KUBE-POSTROUTING - [0:0]
	-A PREROUTING -m comment --comment "service portals" -j KUBE-SERVICES
	-A POSTROUTING -j KUBE-POSTROUTING
	-A KUBE-SERVICES -d 10.96.0.10 -p udp --dport 53 -j KUBE-SVC-A
	-A KUBE-SVC-A ! -s 10.32.0.0/12 -j KUBE-MARK-MASQ
	-A KUBE-SVC-A -m statistic --mode random --probability 0.5 -j KUBE-SEP-A
	-A KUBE-SEP-A -p udp -m recent --set --name A -j DNAT --to 10.32.0.9:53
	-A KUBE-MARK-MASQ -j MARK --or-mark 0x4000
	-A KUBE-POSTROUTING -m mark ! --mark 0x4000/0x4000 -j RETURN
	-A KUBE-POSTROUTING -j MARK --xor-mark 0x4000
	-A KUBE-POSTROUTING -j MASQUERADE --random-fully
	COMMIT
	*filter
	:KUBE-FORWARD - [0:0]
	-A FORWARD -j KUBE-FORWARD
	-A KUBE-FORWARD -m conntrack --ctstate INVALID -j DROP
	-A KUBE-FORWARD -m mark --mark 0x4000/0x4000 -j ACCEPT
	COMMIT
	EOF
}

proxy_nftables() {
	nft -f - <<-'EOF'
	table ip kube-proxy {
	comment "rules for kube-proxy"
	chain mark-for-masquerade { mark set mark or 0x4000; }
	chain endpoint-A/dns/udp__10.32.0.9/53 {
		ip saddr 10.32.0.9 jump mark-for-masquerade
		meta l4proto udp dnat to 10.32.0.9:53
	}
	chain service-A/dns/udp {
		numgen random mod 1 vmap { 0 : goto endpoint-A/dns/udp__10.32.0.9/53 }
	}
	map service-ips {
		type ipv4_addr . inet_proto . inet_service : verdict
		comment "ClusterIP, ExternalIP and LoadBalancer IP traffic"
		elements = { 10.96.0.10 . udp . 53 : goto service-A/dns/udp }
	}
	chain nat-prerouting {
		type nat hook prerouting priority dstnat
		ip daddr . meta l4proto . th dport vmap @service-ips
	}
	chain nat-postrouting {
		type nat hook postrouting priority srcnat
		mark and 0x4000 != 0 mark set mark xor 0x4000 masquerade fully-random
	}
	chain filter-forward {
		type filter hook forward priority -110
		ct state invalid drop
	}
	}
	EOF
}

# Every kind of expression, in the chains that weaved reads. They apply only to
# packets with the mark 77. A kernel may lack a few kinds; those are named.
expressions() {
	nft -f - <<-'EOF'
	table inet every {
	counter n { }
	quota q { 1 mbytes }
	limit l { rate 1/second }
	set s { typeof ip saddr . tcp dport; flags interval; counter; }
	set d { type ipv4_addr; flags dynamic,timeout; }
	map m { type ipv4_addr : counter; }
	chain other { }
	chain into { type filter hook input priority 0; policy drop; iif lo accept; iif u0 accept; }
	chain fw { type filter hook forward priority 0; policy drop; }
	}
	table ip nat { chain POSTROUTING { type nat hook postrouting priority srcnat; }; }
	table inet firewalld { chain filter_FORWARD_ZONES { }; }
	EOF
	failed=0
	while read -r where rule; do
		case $where in
		all) chains='inet every into,inet every fw' ;;
		into | fw) chains="inet every $where" ;;
		nat) chains='ip nat POSTROUTING' ;;
		zones) chains='inet firewalld filter_FORWARD_ZONES' ;;
		esac
		echo "$chains" | tr , '\n' |
		    sed "s|^|add rule |; s|\$| meta mark 77 $rule|" | nft -f - ||
		    failed=$((failed + 1))
	done <<-'EOF'
	all iif lo oif != u0 iifname "we*" oifname { "weave", "x" } iiftype ether
	all meta hour "17:00"-"18:00" meta day "Monday" meta time > "2020-01-01"
	all meta skuid root meta skgid 0 meta cpu 1 meta cgroup 1 meta random 5
	all meta length > 5 meta pkttype host meta priority 1:2 meta iifgroup 1
	all ip protocol tcp ip dscp cs1 ip ttl set 5 tcp flags syn / syn,ack
	all ip6 flowlabel 5 icmpv6 type echo-request exthdr hbh exists frag id 1
	all ether saddr 02:00:00:00:00:01 vlan id 5 @nh,8,3 1 udp dport != 5-9
	all tcp option maxseg size set 1000 tcp option sack-perm exists
	all ip option lsrr exists sctp chunk data exists
	all ct state new ct status dnat ct mark set 1 ct helper "ftp" ct label 1
	all ct count over 5
	all ct original bytes > 5 ct expiration > 5s ct zone 1
	all fib saddr . mark oif missing fib daddr type local
	fw rt mtu 5 rt ip nexthop 192.0.2.1
	all numgen inc mod 2 0 jhash ip saddr mod 2 seed 1 0 symhash mod 2 1
	all ipsec in reqid 1
	all meta ipsec exists
	into socket transparent 1
	into tcp dport 5 osf name "Linux"
	into tcp dport 5 synproxy mss 1460 wscale 7
	all counter quota over 5 bytes limit rate 5 kbytes/second
	all counter name n quota name q limit name l counter name ip saddr map @m
	all ip saddr . tcp dport @s add @d { ip saddr timeout 1s limit rate 1/hour }
	all ip saddr vmap { 192.0.2.1 : jump other, 192.0.2.2 : drop }
	all meta mark set ip saddr map { 192.0.2.1 : 1 } meta nftrace set 1
	all meta mark set ct mark << 1
	all log prefix "a;b'c" level debug comment "$(false)"
	all log group 5
	all queue num 5 bypass
	all notrack
	all reject with icmpx type admin-prohibited
	all meta l4proto tcp reject with tcp reset
	all jump { counter; }
	all goto other
	nat snat to 192.0.2.1-192.0.2.9 persistent
	nat meta l4proto tcp masquerade to :5-9
	nat dup to 192.0.2.1 device lo
	zones iif lo meta hour "17:00"-"18:00" return
	EOF
	[ $failed -le 8 ]
	iptables-nft -A INPUT -m mark --mark 77 -m limit --limit 1/s -j REJECT
}

# What nft 1.1.3 sends for "table ip other { set s { type ipv4_addr; }; }". It
# crashes nft 1.0.6, so the test must not list the whole rule set.
newer_nft() {
	docker
	python3 -c 'import socket, sys
socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 12).send(bytes.fromhex("""
140000001000010000000000000000000000000a
28000000000a01000100000000000000020000000a0001006f746865720000000800020000000000
5c000000090a01040200000000000000020000000a0001006f746865720000000600020073000000
08000300000000000800040000000007080005000000000408000a000000000114000d0000040200
000003080004040000000100
140000001100010003000000000000000000000a"""))'
}

"$1"
