# shellcheck shell=sh disable=SC2154 # variables of measure.sh
# Defines how each peer (an overlay to compare) is started on host a ($a,
# $under_a) and host b. measure.sh sources this file and provides daemon, await,
# device and pods. A start_ function makes $over_b reachable from host a, or
# from its pod. Each interface has the largest MTU that fits into the underlay's
# 1500 bytes.

# With "old-" before the name, the daemon is that of BENCH_OLD.
start_named() {		# name
	case $1 in
	old-*) weaved=$(realpath "${BENCH_OLD:?}/weaved") start_named "${1#old-}" ;;
	*) "start_$(echo "$1" | tr - _)" ;;
	esac
}

peer_start() {
	case $peer in
	workers-* | slow-*) weaved_hosts required -o "workers=${peer#*-}" ;;
	shared-*) shared_hosts "${peer#*-}" ;;
	guard-*) guard_hosts yes "${peer#*-}" ;;
	unguarded-*) guard_hosts no "${peer#*-}" ;;
	busy-*) busy_hosts ;;
	old-[0-9]*) weaved=$(realpath "${BENCH_OLD:?}/weaved") \
	    weaved_hosts required -o "workers=${peer#*-}" ;;
	pinned-* | rps-*) "${peer%%-*}_hosts" "start_$(echo "${peer#*-}" | tr - _)" ;;
	weaved-ipv4) start_weaved ;;
	link-*) start_named "${peer#link-*-*-}" ;;
	*) start_named "$peer" ;;
	esac
}

# Succeeds if the packets take the path that the peer's name promises.
peer_is_ready() {
	case $peer in
	*weaved-plain | *weaved-esp) ctl a status connections | grep fastdp ;;
	punched) ctl a status connections | grep '^-- .* direct .*(b)' ;;
	ordinary) ctl a status connections | grep ' established .*(b)' ;;
	esac
}

start_bare() {
	device "$a" under '' "$over_a" && device "$b" under '' "$over_b"
}

vxlan_host() {		# namespace own other
	ip -n "$1" link add vxlan type vxlan id 7 dstport 4789 \
	    local "$2" remote "$3" dev under &&
	    ip -n "$1" link add weave mtu 1450 type bridge &&
	    ip -n "$1" link set vxlan mtu 1450 master weave up &&
	    ip -n "$1" link set weave up
}

start_vxlan() {
	vxlan_host "$a" "$under_a" "$under_b" &&
	    vxlan_host "$b" "$under_b" "$under_a" && pods
}

masquerade() {		# namespace
	within "$1" nft "table ip n { chain c {
	    type nat hook postrouting priority 100;
	    ip saddr $over_a/24 ip daddr != $over_a/24 masquerade; }; }"
}

start_vxlan_nat() {
	start_vxlan && masquerade "$a" && masquerade "$b"
}

# Gives both hosts what they have with weaved: a bridge with the overlay's
# device and a pod, and conntrack, which masquerading needs.
bridged() {		# device mtu
	for host in "$a" "$b"; do
		device "$host" "$1" "$2" &&
		    ip -n "$host" link add weave mtu "$2" up type bridge &&
		    ip -n "$host" link set "$1" master weave &&
		    masquerade "$host" || return
	done
	pods
}

ctl() {			# letter argument...
	letter=$1
	shift
	nsenter --net="/run/netns/$id-$letter" "$build/weavectl" \
	    -s "$work/$letter.sock" "$@"
}

weaved_host() {		# namespace letter encryption argument...
	namespace=$1
	letter=$2
	encryption=$3
	shift 3
	# shellcheck disable=SC2086 # options of the operator
	daemon "$namespace" "weaved-$letter" "${weaved:-$build/weaved}" -d \
	    -o "nickname=$letter" -o "encryption=$encryption" \
	    -o "password-file=$work/password" \
	    -o "control-socket=$work/$letter.sock" \
	    -o "state-directory=$work/state-$letter" ${BENCH_WEAVED:-} "$@"
}

weaved_hosts() {	# encryption option...
	weaved_host "$a" a "$@" && weaved_host "$b" b "$@" "$under_a" && pods
}

start_weaved() {
	weaved_hosts required
}

# Host b has one lane, and admits only the mesh's port as a source, as NAT does.
shared_hosts() {	# workers of host a
	within "$b" nft "table ip f { chain c {
	    type filter hook input priority 0;
	    udp sport != 6783 drop; }; }" &&
	    weaved_host "$a" a required -o "workers=$1" &&
	    weaved_host "$b" b required -o workers=1 "$under_a" && pods
}

start_weaved_ipv6() {
	for space in "$a" "$b"; do
		within "$space" sysctl -qw net.ipv6.conf.under.disable_ipv6=0
	done
	ip -n "$a" address add fd90::1/64 dev under nodad &&
	    ip -n "$b" address add fd90::2/64 dev under nodad &&
	    under_a=fd90::1 && weaved_hosts required
}

start_weaved_plain() {
	weaved_hosts none
}

start_weaved_esp() {
	weaved_hosts required -o fast-path=yes
}

start_weaved_daemon() {
	weaved_hosts none -o fast-path=no
}

# Pods attach side by side, because each waits for the answer to an ARP probe.
# They have no IPv6, whose multicasts would go from each of them to all others.
attach() {		# letter, and lines "ADDRESS NAMESPACE" as input
	await 15 ctl "$1" ps && cat >"$work/pods" &&
	    sed 's/.* /netns add /' "$work/pods" | ip -batch - &&
	    sed 's|.* |--net=/run/netns/|' "$work/pods" | xargs -I @ nsenter @ \
		sysctl -qw net.ipv6.conf.default.disable_ipv6=1 &&
	    nsenter --net="/run/netns/$id-$1" xargs -a "$work/pods" -n 2 -P 32 \
		"$build/weavectl" -s "$work/$1.sock" attach
}

# Each host has an address in the overlay, as each has that runs the CNI plugin.
guard_hosts() {		# guard pods-of-host-a
	weaved_host "$a" a required -o "guard=$1" -o expose=10.91.255.1/16
	weaved_host "$b" b required -o "guard=$1" -o expose=10.91.255.2/16 \
	    "$under_a"
	echo "$over_b/16 $id-pb" | attach b && {
		echo "$over_a/16 $id-pa"
		for i in $(seq 2 "$2"); do
			echo "10.91.$((1 + i / 256)).$((i % 256))/16 $id-p$i"
		done
	} | attach a
}

start_weaved_guard() {
	guard_hosts yes 1
}

# Hosts a and b dial host c, whose bridge replaces their cable. If b drops TCP
# from a, these two need a punched path.
three_hosts() {		# address whose TCP b drops
	c=$id-c
	space "$c"
	ip -n "$a" link delete under &&
	    ip -n "$c" link add under type bridge &&
	    device "$c" under '' 10.90.0.3 || return
	for host in "a $under_a" "b $under_b"; do
		ip -n "$c" link add "to-${host% *}" up master under type veth \
		    peer name under netns "$id-${host% *}" &&
		    device "$id-${host% *}" under '' "${host#* }" || return
	done
	within "$b" nft "table ip f { chain c {
	    type filter hook input priority 0;
	    ip saddr $1 meta l4proto tcp drop; }; }" &&
	    weaved_host "$c" c required &&
	    weaved_host "$a" a required 10.90.0.3 &&
	    weaved_host "$b" b required 10.90.0.3 && pods
}

start_punched() {
	three_hosts "$under_a"
}

# It has a rule too, so that the rule costs both the same.
start_ordinary() {
	three_hosts 10.90.0.9
}

weave_host() {		# namespace letter password [peer]
	namespace=$1
	letter=$2
	password=$3
	shift 3
	CHECKPOINT_DISABLE=1 daemon "$namespace" "weave-$letter" \
	    "${WEAVER:-weaver}" --name "6e:00:00:00:00:0$letter" \
	    --nickname "$letter" ${password:+--password "$password"} \
	    --no-fastdp --no-dns --docker-api= \
	    --http-addr= --status-addr= --ipalloc-range= \
	    --db-prefix "$work/weave-$letter-" "$@"
}

# Like "weave attach", turn off checksum offload on the pods' interfaces.
weave_hosts() {		# password
	weave_host "$a" a "$1" && weave_host "$b" b "$1" "$under_a" &&
	    await 10 ip -n "$a" link show vethwe-pcap &&
	    await 10 ip -n "$b" link show vethwe-pcap && pods &&
	    within "$id-pa" ethtool -K eth0 tx off >/dev/null &&
	    within "$id-pb" ethtool -K eth0 tx off >/dev/null
}

start_weave() {
	weave_hosts "$(cat "$work/password")"
}

start_weave_plain() {
	weave_hosts ''
}

wireguard_keys() {	# letter
	wg genkey >"$work/key-$1" && wg pubkey <"$work/key-$1" >"$work/public-$1"
}

# Namespaces share the directory of control sockets, so each interface needs a
# unique name.
wireguard_host() {	# program namespace letter own other-letter other-under other
	if [ "$1" = kernel ]; then
		ip -n "$2" link add "$id$3" type wireguard
	else
		WG_PROCESS_FOREGROUND=1 LOG_LEVEL=error \
		    daemon "$2" "wireguard-$3" "$1" -f "$id$3"
	fi &&
	    device "$2" "$id$3" 1420 "$4" &&
	    await 5 within "$2" wg show "$id$3" &&
	    within "$2" wg set "$id$3" listen-port 51820 \
		private-key "$work/key-$3" peer "$(cat "$work/public-$5")" \
		allowed-ips "$7/32" endpoint "$6:51820"
}

wireguard_hosts() {	# program, or "kernel"
	wireguard_keys a && wireguard_keys b &&
	    wireguard_host "$1" "$a" a "$over_a" b "$under_b" "$over_b" &&
	    wireguard_host "$1" "$b" b "$over_b" a "$under_a" "$over_a"
}

start_wireguard_kernel() {
	wireguard_hosts kernel
}

# Routes between a tunnel and a bridge for pods, as Flannel does.
router() {		# namespace device pod other-pod
	mtu=$(within "$1" cat "/sys/class/net/$2/mtu") &&
	    ip -n "$1" address flush dev "$2" &&
	    ip -n "$1" link add weave mtu "$mtu" up type bridge &&
	    ip -n "$1" route add "$3" dev weave &&
	    ip -n "$1" route add "$4" dev "$2" &&
	    within "$1" sysctl -qw net.ipv4.ip_forward=1 \
		net.ipv4.conf.weave.proxy_arp=1
}

start_wireguard_pods() {	# [program]
	wireguard_hosts "${1:-kernel}" &&
	    router "$a" "${id}a" "$over_a" "$over_b" &&
	    router "$b" "${id}b" "$over_b" "$over_a" && pods
}

# On one CPU, WireGuard's GRO gets batches only if NAPI has a thread.
start_wireguard_threaded() {
	start_wireguard_pods && for letter in a b; do
		within "$id-$letter" sh -c \
		    "echo 1 >/sys/class/net/$id$letter/threaded" || return
	done
}

start_wireguard_go() {
	wireguard_hosts "${WIREGUARD_GO:-wireguard-go}"
}

start_wireguard_go_nat() {
	start_wireguard_pods "${WIREGUARD_GO:-wireguard-go}" &&
	    masquerade "$a" && masquerade "$b"
}

nebula=$(realpath "$(command -v "${NEBULA:-nebula}")" 2>/dev/null)

# With AES-GCM, its default, with large buffers, and with the offloads of 1.12,
# which are off by default.
nebula_host() {		# namespace letter address
	(cd "$work" && "$nebula-cert" sign -name "$2" -networks "$3/24") &&
	    cat >"$work/nebula-$2.yml" <<-END &&
	pki:
	  {ca: $work/ca.crt, cert: $work/$2.crt, key: $work/$2.key}
	static_host_map:
	  {$over_a: ["$under_a:4242"], $over_b: ["$under_b:4242"]}
	lighthouse: {am_lighthouse: false, hosts: []}
	listen:
	  {host: 0.0.0.0, port: 4242, udp_offloads: true,
	   read_buffer: 10485760, write_buffer: 10485760}
	tun: {dev: nebula, mtu: 1440, use_offloads: true}
	logging: {level: warning}
	firewall:
	  outbound: [{port: any, proto: any, host: any}]
	  inbound: [{port: any, proto: any, host: any}]
	END
	    daemon "$1" "nebula-$2" "$nebula" -config "$work/nebula-$2.yml" &&
	    await 10 ip -n "$1" route get 10.91.0.3
}

start_nebula() {
	(cd "$work" && "$nebula-cert" ca -name bench) &&
	    nebula_host "$a" a "$over_a" && nebula_host "$b" b "$over_b"
}

start_nebula_nat() {
	start_nebula && router "$a" nebula "$over_a" "$over_b" &&
	    router "$b" nebula "$over_b" "$over_a" && pods &&
	    masquerade "$a" && masquerade "$b"
}

tinc_keys() {		# letter under
	mkdir -p "$work/tinc-$1/hosts" &&
	    printf '%s\n' "Name = $1" 'Mode = switch' 'DeviceType = tap' \
		'Interface = tinc' 'AddressFamily = ipv4' \
		>"$work/tinc-$1/tinc.conf" &&
	    echo "Address = $2" >"$work/tinc-$1/hosts/$1" &&
	    tincd -c "$work/tinc-$1" -K2048 </dev/null
}

start_tinc() {
	tinc_keys a "$under_a" && tinc_keys b "$under_b" || return
	cp "$work/tinc-a/hosts/a" "$work/tinc-b/hosts" &&
	    cp "$work/tinc-b/hosts/b" "$work/tinc-a/hosts" &&
	    echo 'ConnectTo = a' >>"$work/tinc-b/tinc.conf" &&
	    daemon "$a" tinc-a tincd -D -c "$work/tinc-a" \
		--pidfile="$work/tinc-a.pid" &&
	    daemon "$b" tinc-b tincd -D -c "$work/tinc-b" \
		--pidfile="$work/tinc-b.pid" &&
	    bridged tinc 1500
}

# Prints the key after "Secret: " or "Public: " in the generated file.
fastd_key() {		# letter which
	sed -n "s/^$2: //p" "$work/fastd-$1.key"
}

fastd_host() {		# namespace letter other-letter other-under
	cat >"$work/fastd-$2.conf" <<-END &&
	log level warn;
	mode tap;
	interface "fastd";
	method "salsa2012+umac";
	bind any:10000;
	mtu 1434;
	secret "$(fastd_key "$2" Secret)";
	peer "other" {
		key "$(fastd_key "$3" Public)";
		remote $4:10000;
	}
	END
	    daemon "$1" "fastd-$2" fastd --config "$work/fastd-$2.conf"
}

start_fastd() {
	fastd --generate-key >"$work/fastd-a.key" 2>/dev/null &&
	    fastd --generate-key >"$work/fastd-b.key" 2>/dev/null &&
	    fastd_host "$a" a b "$under_b" &&
	    fastd_host "$b" b a "$under_a" && bridged fastd 1434
}

openvpn_key() {		# letter
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 \
	    -nodes -days 2 -subj "/CN=$1" -keyout "$work/openvpn-$1.key" \
	    -out "$work/openvpn-$1.crt"
}

openvpn_host() {	# namespace letter role under other-letter other-under
	daemon "$1" "openvpn-$2" openvpn --dev ovpn --dev-type tap \
	    --proto udp --local "$4" --remote "$6" --lport 1194 --rport 1194 \
	    --"$3" --dh none --cert "$work/openvpn-$2.crt" \
	    --key "$work/openvpn-$2.key" --peer-fingerprint "$(openssl x509 \
		-in "$work/openvpn-$5.crt" -noout -fingerprint -sha256 |
		cut -d= -f2)" --data-ciphers AES-256-GCM --disable-dco \
	    --tun-mtu 1426 --mssfix 0 --fast-io
}

start_openvpn() {
	openvpn_key a && openvpn_key b &&
	    openvpn_host "$a" a tls-server "$under_a" b "$under_b" &&
	    openvpn_host "$b" b tls-client "$under_b" a "$under_a" &&
	    bridged ovpn 1426
}
