#!/bin/sh
# Prints the blocks of docs/reference/performance.md and README.md that hold figures, each
# after a line "== NAME". figures.awk explains and fills the gaps.

# Prints the cells once for each subject, with the subject in place of "@".
rows() {		# cells subject=heading...
	cells=$1
	shift
	for row; do
		subject=${row%%=*}
		case $subject in
		'?'*) printf '%s ' "$subject" ;;
		esac
		echo "| ${row#*=} | $cells |" | sed "s/@/${subject#\?}/g"
	done
}

# Prints a row with a cell for each subject.
across() {		# heading cell subject...
	printf '| %s |' "$1"
	cell=$2
	shift 2
	for subject; do
		printf ' %s |' "$cell" | sed "s/@/$subject/g"
	done
	echo
}

# Prints a row for each line of the file "commands".
commands() {
	awk -F '|' '!/^#/ {
		key = $2
		gsub(/[^A-Za-z0-9]/, "_", key)
		printf "| %s%s | {~usual %s} | {~tenfold %s} |\n",
		    $1 == "http" ? "GET " : "", $2, key, key
	}' "$(dirname "$0")/commands"
}

app() {			# metric heading unit
	echo "| $2 | {vxlan-nat $1} $3 | {%weaved-guard:vxlan-nat $1} |" \
	    "{%nebula-nat:vxlan-nat $1} | {%wireguard-go-nat:vxlan-nat $1} |" \
	    "{weaved-guard:nebula-nat $1} | {#weaved-guard $1} |"
}

pinned() {		# heading metric unit
	echo "| $1 | {pinned-weaved-guard $2} $3 |" \
	    "{rps-weaved-guard:pinned-weaved-guard $2} |" \
	    "{pinned-wireguard-go-nat $2} $3 |" \
	    "{rps-wireguard-go-nat:pinned-wireguard-go-nat $2} |" \
	    "{#pinned-weaved-guard $2} |"
}

busy() {		# heading peer
	echo "| $1 | {%busy-$2:busy-250-vxlan-nat download} |" \
	    "{%busy-$2:busy-250-vxlan-nat keepalive} | {~busy-$2 beside_p99 1000} ms |"
}

overlay='{@ tcp8} | {@ both} | {@ udp64_rate 1000} | {@ rest_p50} |'
overlay="$overlay {@ request_p50} | {@ load_p99 1000} | {@ load_loss 0.01}"
paths='weaved-plain weaved-daemon weaved'
policies='policies-20 policies-1000'

# shellcheck disable=SC2086 # lists of words
cat <<END
== headline
With both hosts on {machine cores} cores, one encrypted TCP stream gets **{~weaved-guard ten 1000} Gbit/s** on a link of 10 Gbit/s.
That is {%weaved-guard:vxlan-nat ten} of what unencrypted VXLAN gets. Of the other overlays that encrypt in user space, the fastest
>nebula-nat:wireguard-go-nat:ten is Nebula {machine nebula}, with {%nebula-nat:vxlan-nat ten}.
<nebula-nat:wireguard-go-nat:ten is wireguard-go {machine wireguard}, with {%wireguard-go-nat:vxlan-nat ten}.
In brackets are the quartiles of the rounds; [Performance](docs/reference/performance.md) has the method and more figures.
== machine
| condition | value |
|---|---|
| command | \`{machine command}\` |
| hardware | {machine cores} cores of {machine processor}; instructions for ciphers: {machine instructions} |
| software | {machine weaved}; {machine kernel}, TCP with {machine tcp}; {machine packages} |
| other work | {machine busy} % of the machine, in the median before a round |
== apps
| | unencrypted VXLAN | weaved | Nebula {machine nebula} | wireguard-go {machine wireguard} | weaved, divided by Nebula | rounds |
|---|--:|--:|--:|--:|--:|--:|
$(app gigabit 'TCP on a link of 1 Gbit/s' Mbit/s
app ten 'TCP on a link of 10 Gbit/s' Mbit/s
app keepalive 'HTTP on 32 open connections' requests/s
app redis 'Redis, 50 clients' requests/s
app connect 'HTTP, a connection for each request' requests/s
app download 'HTTP, downloads of 1 MB' files/s
app single 'Redis, one client' requests/s)

On the link of 10 Gbit/s, weaved carries {~weaved-guard ten 1000} Gbit/s. Its two daemons need {weaved-guard ten_cpu} s of CPU time for a gigabyte, and the busier engine {weaved-guard ten_engine} s.
By calculation, one lane with a core of its own can therefore carry {~weaved-guard ten_engine 8/} Gbit/s.
== pinned
| | weaved | with RPS, divided by that | wireguard-go {machine wireguard} | with RPS, divided by that | rounds |
|---|--:|--:|--:|--:|--:|
$(pinned 'one TCP stream' pinned Mbit/s
pinned "use of the daemons' core by that stream" pinned_busy %
pinned 'Redis, 50 clients' redis requests/s
pinned 'Redis, one client' single requests/s
pinned 'round trip beside a stream, median' load_p50 µs
pinned 'the same, 99th percentile' load_p99 µs)

The processor was {machine processor} with {machine instructions}, and a stream with RPS got {rps-weaved-guard pinned} Mbit/s.
== busy
| overlay, and the daemon's request | downloads of 1 MB | HTTP on 32 open connections | 99 % of pings beside a download of 200 Mbit/s |
|---|--:|--:|--:|
| unencrypted VXLAN | {busy-250-vxlan-nat download} files/s | {busy-250-vxlan-nat keepalive} requests/s | {~busy-250-vxlan-nat beside_p99 1000} ms |
$(busy 'weaved, 250m' 250-weaved-guard
busy 'weaved, 50m' 50-weaved-guard
busy 'Nebula {machine nebula}, 250m' 250-nebula-nat)

With 250m, the downloads had **{~busy-250-weaved-guard download 125} Gbit/s**, in {#busy-250-weaved-guard download} rounds on {machine processor}.
== overlays
| overlay | TCP, Mbit/s | weaved, divided by that | 8 streams | both ways | 64-byte packets, 1000/s | round trip, µs * | request, µs * | under load, 99 %, ms * | lost under load, % * | daemons' CPU time, s/GB * |
|---|---|---|---|---|---|---|---|---|---|---|
$(rows "{@ tcp1} | | $overlay | {@ tcp1_cpu}" weaved=weaved
rows "{@ tcp1} | {weaved:@ tcp1} | $overlay | -" \
    'vxlan=kernel VXLAN, not encrypted' \
    '?wireguard-kernel=WireGuard in the kernel' \
    '?weaved-esp=weaved with fast-path: yes (ESP in the kernel)'
rows "{@ tcp1} | {weaved:@ tcp1} | $overlay | {@ tcp1_cpu}" fastd=fastd \
    'nebula=Nebula {machine nebula}' openvpn=openvpn tinc=tinc \
    'wireguard-go=wireguard-go {machine wireguard}' \
    '?weave=Weave Net 2.8.1, encrypted')

One stream has {#weaved tcp1} rounds, the other tests {#weaved tcp8}.
!wireguard-kernel WireGuard in the kernel is missing, because this kernel lacks it.
!weaved-esp weaved with ESP is missing, because this kernel lacks ESP.
== ratios
| compared | ratio | rounds |
|---|---|---|
| TCP by [IPv6](../guides/ipv6.md) between the hosts, to IPv4 | {weaved-ipv6:weaved-ipv4 tcp1} | {#weaved-ipv6 tcp1} |
| TCP on a [punched path](../guides/paths.md), to an ordinary connection | {punched:ordinary tcp1} | {#punched tcp1} |
| time to look up a [name](../guides/containers.md#dns-names) among 10,000, to that among ten ({names-10 lookup} µs) | {names-10000:names-10 lookup} | {#names-10 lookup} |
== links
| round trip, loss in each direction | bare link, kbit/s | wireguard-go {machine wireguard} | weaved | weaved, to wireguard-go |
|---|---|---|---|---|
$(for rtt in 20 300; do for loss in 0 1 5 10; do
	rows '{@-bare link} | {@-wireguard-go link} | {@-weaved link} | '\
'{@-weaved:@-wireguard-go link}' "link-$rtt-$loss=$rtt ms, $loss %"
done; done)

Medians of {#link-20-0-weaved link} rounds. The link has 20 Mbit/s and a queue of 100 ms.
== lanes
| workers | TCP | 8 streams | both ways | round trip | 8 streams, slow threads | engine's memory, MiB |
|---|---|---|---|---|---|---|
| 1 | 1 | 1 | 1 | 1 | 1 ({slow-1 slow} Mbit/s) | {workers-1 memory 1024} |
$(rows '{workers-@:workers-1 tcp1} | {workers-@:workers-1 tcp8} | '\
'{workers-@:workers-1 both} | {workers-@:workers-1 rest_p50} | '\
'{slow-@:slow-1 slow} | {workers-@ memory 1024}' 2=2 4=4)

If four lanes have to share one port towards a peer with one lane, the ratio for eight streams is {shared-4:shared-1 tcp8}.
== fast-path
| | kernel | daemon | daemon, encrypted |
|---|---|---|---|
$(across 'one TCP stream' '{@ tcp1 1000} Gbit/s' $paths
across 'eight streams' '{@ tcp8 1000} Gbit/s' $paths
across '64-byte packets, 1000/s' '{@ udp64_rate 1000}' $paths
across 'round trip beside a TCP stream, median' '{@ load_p50 1000} ms' $paths
across 'CPU time of both hosts, with kernel and pods, for a gigabyte of TCP' \
    '{@ tcp1_machine} s' $paths)

Divided by that of a plain VXLAN device in the same bridge, the fast path's CPU time is {weaved-plain:vxlan kilobyte}
for a TCP stream, and {weaved-plain:vxlan packet} for small packets.
== ciphers
| | 74 bytes | 142 bytes | 1404 bytes |
|---|---|---|---|
$(rows '{@ encrypt74} / {@ decrypt74} | {@ encrypt142} / {@ decrypt142} | '\
'{@ encrypt1404} / {@ decrypt1404}' \
    'secretbox=XSalsa20-Poly1305, secretbox of libsodium' \
    '?avx2=XSalsa20-Poly1305 with AVX2' \
    '?avx512=XSalsa20-Poly1305 with AVX-512' \
    '?neon=XSalsa20-Poly1305 with NEON' \
    '?armv8=AEGIS-256 with the AES instructions of ARMv8' \
    '?aesni=AEGIS-256 with AES-NI' \
    '?vaes256=AEGIS-256 with VAES' \
    '?vaes512=AEGIS-256 with VAES and AVX-512')
== policies
| | no policies | 20 policies | 1,000 policies |
|---|---|---|---|
$(across 'until the first policies are in force | -' '{@ first_ms} ms' $policies
across 'until a changed label is in force, median | -' '{@ change_ms} ms' \
    $policies
across 'the longest of 200 such changes | -' '{@ worst_ms} ms' $policies)
| from the API server to the packet: median, longest of 40 changes | - | - | {cluster change_ms} ms, {cluster worst_ms} ms |
| memory of the process kube | - | - | {cluster kube_kib 1024} MiB |
$(across 'memory of the process netcfg | -' '{@ netcfg_kib 1024} MiB' $policies
across 'a UDP packet between two pods of this host' '{@ packet_ns 1000} µs' \
    policies-0 $policies)
== flows
| between two pods of a host | without the record | with it | ratio |
|---|---|---|---|
| a small packet | {flows-off packet 1000} µs | {flows-on packet 1000} µs | {flows-on:flows-off packet} |
| one TCP stream | {flows-off stream 1000} Gbit/s | {flows-on stream 1000} Gbit/s | {flows-on:flows-off stream} |

\`policy try\` takes {flows-on try_ms} ms to judge a full record of 16,384 flows.
== attach
| pods on the host | ADD, ms | divided by the reference | DEL, ms | divided by the reference |
|---|---|---|---|---|
$(rows '{weaved-@ add} | {weaved-@:bridge-@ add} | '\
'{weaved-@ del} | {weaved-@:bridge-@ del}' 1=1 110=110 1000=1,000)
== commands
| | usual size, ms | ten times that, ms |
|---|--:|--:|
$(commands)
== guard
| with the guard, divided by without it | ratio |
|---|---|
$(rows '{@:unguarded-2 packet}' \
    'guard-2=time for a small packet between the two pods of a host' \
    'guard-500=the same, if the guarded host has 500 pods')
| TCP throughput between hosts | {guard-2:unguarded-2 tcp1} |
== scope
| one TCP connection, divided by pod to pod | ratio |
|---|---|
$(rows '{scope-@:scope-pod-to-pod tcp1}' 'pod-to-node=pod to node' 'node-to-node=node to node')
== multicast
| datagrams | sent | lost, at both listeners together | bytes at the host without a listener |
|---|---|---|---|
$(rows '{@ sent} | {@ lost} | {@ stray}' 'multicast-1316=small, as in video' \
    'multicast-30000=large, in fragments')
== meshes
| hosts | mesh is formed after | forming | at rest | one host restarts | ten hosts join | halves meet again | memory |
|---|---|---|---|---|---|---|---|
$(rows '{@ formed} s | {@ form} ms | {@ rest} % | {@ restart} ms | '\
'{@ join} ms | {@ heal} ms | {@ memory} MB' mesh-10=10 mesh-30=30 mesh-100=100)

With \`connection-limit: 30\`:

| hosts | mesh is formed after | forming | busiest host | at rest | memory | connections of a host | hops |
|---|---|---|---|---|---|---|---|
$(rows '{@ formed} s | {@ form} ms | {@ busiest} ms | {@ rest} % | '\
'{@ memory} MB | {@ links} | {@ hops}' limited-200=200)
END
