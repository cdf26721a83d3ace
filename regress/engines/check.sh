#!/bin/bash
# Runs the guides for Docker and podman on two hosts with real engines, which
# hosts.sh starts on this machine. "make check-engines" runs it.
#
#   check.sh BUILD PACKAGE [fresh] [move]
#
# The step "move" needs Weave Net's router in WEAVER. With KEEP=yes the hosts
# stay at the end.
set -euo pipefail

WEAVED=$(realpath "$2") work=$(realpath -m "$1")/engines
shift 2
cd "$(dirname "$0")/../.."
export WEAVED HOSTS=${HOSTS:-$work/hosts} ROOTS=${ROOTS:-$work/roots} RELEASE
password="a password for the test $RANDOM$RANDOM"

hosts() { regress/engines/hosts.sh "$@"; }
on() { hosts on "$@"; }

fail() {
	echo "FAILED: $*" >&2
	exit 1
}

eventually() {
	local end=$((SECONDS + 90)) output
	until output=$("$@" 2>&1); do
		[ $SECONDS -lt $end ] || fail "timed out: $*: $output"
		sleep 0.5
	done
}

# section PAGE TITLE: prints this section of a page in docs/.
section() { sed -n "/^## $2\$/,/^## /p" "docs/$1.md"; }

# commands PAGE TITLE: prints its indented lines, with our password.
commands() {
	# shellcheck disable=SC2016
	section "$@" | sed -n '/^```/,/^```/d; s/PASSWORD/'"$password"'/; s/^    *\( \)//p'
}

# reaches HOST CONTAINER NAME: succeeds if a web server answers by that name.
reaches() {
	grep 'HTTP/1.[01] 404' <<<"$(on "$1" "${engine:-docker}" exec "$2" \
	    timeout 5 wget -O - "http://$3/" 2>&1)"
}

unknown() { ! on "$1" weavectl status dns | grep -w "$2"; }

begin() {
	RELEASE=$1
	hosts down
	hosts up 2
}

both_ways() {
	eventually reaches 2 app-web-1 db
	eventually reaches 1 app-db-1 web.weave.local
	echo "ok: $1"
}

# refused HOST TEXT COMMAND ...: the command must fail and print this text.
refused() {
	local output
	! output=$(on "$1" "${@:3}" 2>&1) || fail "not refused: ${*:3}"
	grep -q -- "$2" <<<"$output" || fail "${*:3}: $output"
}

# yaml SECTION: prints the compose file of this section of the guide.
# shellcheck disable=SC2016
yaml() { section containers "$1" | sed -n '/^```yaml/,/^```$/{/^```/d; p}'; }

# is_told HOST CONTAINER NAME ADDRESS: the name has one address, which begins so.
is_told() {
	[[ $(on "$1" "${engine:-docker}" exec "$2" nslookup -type=a "$3.weave.local" |
	    sed -n '/^Name:/,$s/^Address: *//p' | xargs) =~ ^$4[0-9]*$ ]]
}

has_addresses() { [ "$(on "$1" weavectl report | grep -c '"docker/ethwe/')" = "$2" ]; }

check_addresses() {
	local run=(docker run -d --init --net=weave) create=(docker network create -d weave --ipam-driver weave)

	refused 1 'set mtu' "${create[@]}" -o com.docker.network.driver.mtu=9000 other
	refused 1 broadcast docker run --rm --net=weave --ip 10.32.255.255 busybox true
	on 1 "${run[@]}" --name fixed --hostname node7 --ip 10.32.7.0 busybox httpd -f
	eventually reaches 2 app-web-1 node7
	on 1 "${create[@]}" --subnet 10.32.7.0/24 small
	on 1 docker network rm small
	refused 2 'uses it' docker run --rm --net=weave --ip 10.32.7.0 busybox true
	refused 2 'belongs to 10.32.7.0' docker run --rm --net=weave --mac-address 02:77:0a:20:07:00 busybox true
	on 1 docker rm -f fixed
	on 1 "${run[@]}" --name next --ip 10.32.7.0 busybox httpd -f
	eventually reaches 2 app-web-1 next
	eventually unknown 2 'fixed\|node7'
	on 1 systemctl stop weaved
	on 1 docker rm -f next
	on 1 systemctl start weaved
	eventually has_addresses 1 1
	eventually unknown 2 next
	echo "ok: options, --hostname, one owner for each address"
}

check_networks() {
	local n

	for n in 1 2; do yaml 'More networks' | on $n sh -c 'mkdir /shop && cat >/shop/compose.yaml'; done
	on 1 env -C /shop docker compose up -d api
	on 2 env -C /shop docker compose up -d proxy store
	eventually reaches 1 shop-api-1 proxy
	eventually reaches 1 shop-api-1 store
	for n in 1 2 3 4 5; do
		is_told 2 shop-proxy-1 api 10.33.1. || fail "proxy is told an address outside front"
		is_told 2 shop-store-1 api 10.33.2. || fail "store is told an address outside back"
		reaches 2 shop-proxy-1 api >/dev/null || fail "proxy does not reach api"
	done
	yaml 'More networks' | sed 's/, config: .*/}/' | on 1 sh -c 'mkdir /bare && cat >/bare/compose.yaml'
	refused 1 'config: \[{subnet' env -C /bare docker compose up -d api
	on 1 env -C /bare docker compose down
	echo "ok: compose with two networks"
}

check_podman() {
	local create=(podman network create -d weave -o dns=10.0.1.13)

	hosts podman 3
	on 3 sh -ec "$(commands containers podman)"
	eventually reaches 1 app-db-1 cache
	engine=podman eventually reaches 3 cache db
	on 3 podman run -d --name site --hostname node8 --network podman --network weave:ip=10.32.9.9 \
	    -p 8080:80 busybox httpd -f
	eventually reaches 1 app-db-1 node8
	eventually on 1 curl -sm 5 http://10.0.1.13:8080/
	on 3 podman run --rm --network weave -p 8081:80 busybox true 2>&1 | grep 'publishes no ports'
	refused 3 'not supported' "${create[@]}" --subnet 10.33.3.0/24 --ip-range 10.33.3.0/25 other
	refused 3 'not supported' "${create[@]}" --subnet 10.33.3.0/24 --gateway 10.33.3.1 other

	on 3 "${create[@]}" --subnet 10.33.1.0/24 front
	on 3 "${create[@]}" --subnet 10.33.2.0/24 back
	on 3 podman run -d --name both --network front --network back busybox httpd -f
	engine=podman eventually reaches 3 both proxy
	engine=podman eventually reaches 3 both store
	eventually is_told 2 shop-store-1 both 10.33.2.
	on 3 podman run -d --name one --network front busybox httpd -f
	engine=podman eventually is_told 3 one api 10.33.1.
	on 3 podman rm -f -t 0 cache site both one
	eventually unknown 1 'cache\|site\|both'
	hosts stop 3
	echo "ok: podman without Docker"
}

check_live_restore() {
	on 2 sh -c 'echo "{\"live-restore\": true}" >/etc/docker/daemon.json && systemctl reload docker'
	on 2 docker run -d --init --name blue --net=weave busybox httpd -f
	eventually reaches 1 app-db-1 blue
	eventually on 2 sh -c 'docker info | grep "Live Restore Enabled: true"'
	on 2 systemctl restart docker
	on 2 docker rename blue green
	eventually reaches 1 app-db-1 green
	eventually unknown 1 blue
	echo "ok: live-restore"
}

step_fresh() {
	local n service=(- db web)

	begin trixie
	for n in 1 2; do
		on $n sh -ec "$(commands containers Docker)"
		yaml Docker | sed "s/db:/${service[n]}:/" |
		    on $n sh -c 'mkdir /app && cat >/app/compose.yaml'
	done
	for n in 1 2; do on $n env -C /app docker compose up -d; done
	both_ways "five commands"
	on 1 docker restart app-db-1
	both_ways "restart of the container"
	on 1 systemctl restart docker
	both_ways "restart of Docker"
	on 1 systemctl restart weaved
	both_ways "restart of weaved"
	hosts stop 1
	hosts start 1
	both_ways "power cut"

	on 1 docker run -d --init --name site --net=weave --ip 10.32.9.9 -p 8080:80 busybox httpd -f
	eventually reaches 2 app-web-1 site
	eventually on 2 curl -sm 5 http://10.0.1.11:8080/
	! on 2 docker run --rm --net=weave --ip 10.32.9.9 busybox true ||
	    fail "an address was given twice"
	on 1 docker rename site shop
	eventually reaches 2 app-web-1 shop
	on 1 docker rm -f shop
	eventually unknown 2 'shop\|site'
	echo "ok: --ip, -p, rename, removal"

	check_addresses
	check_networks
	check_podman
	check_live_restore

	on 1 systemctl stop docker
	on 1 systemctl restart weaved
	! on 1 systemctl is-active docker || fail "weaved has started Docker"
}

names_answered() {
	eventually reaches 1 c1 c2.weave.local
	eventually reaches 2 c2 c1.weave.local
	echo "ok: $1"
}

# Weave Net needs Docker 24 or older. Its router runs as a service here, because
# its image is not at hand, with the options that "weave launch" gives it.
step_move() {
	local n begun took

	begin bookworm
	cp "$WEAVER" "$HOSTS/share/weaver"
	for n in 1 2; do
		on $n systemd-run -q -u weave /share/weaver --plugin --no-fastdp \
		    --docker-bridge docker0 --weave-bridge weave --db-prefix /var/tmp/ \
		    --ipalloc-range 10.32.0.0/12 --dns-listen-address 172.17.0.1:53 \
		    --http-addr 127.0.0.1:6784 --password "$password" "10.0.1.1$((3 - n))"
	done
	for n in 1 2; do
		eventually on $n docker network inspect weave
		on $n docker run -d --init --name c$n -h c$n.weave.local --net=weave \
		    --dns 172.17.0.1 busybox httpd -f
	done
	names_answered "Weave Net on both hosts"
	for n in 1 2; do
		on $n sh -ec "$(commands migrate-docker Prepare | grep umask)"
		commands migrate-docker Prepare | grep -E '^[a-z-]+: ' |
		    sed 's/10.0.1.13/10.0.1.11/' | on $n tee -a /etc/weaved/weaved.conf
		on $n sh -ec "weaved -n
		    $(commands migrate-docker 'Move each host' |
			sed '/^docker update/d; s/^weave stop/systemctl stop weave/')"
		names_answered "host $n has moved"
		begun=${EPOCHREALTIME/[.,]/}
		on $n docker restart -t 0 c$n
		took=$(((${EPOCHREALTIME/[.,]/} - begun) / 1000))
		names_answered "a container has restarted there in $took ms"
		[ $took -le $((3000 * ${NET_SLOW:-1})) ] || fail "that is too slow"
	done
}

[ $# -gt 0 ] || set -- fresh ${WEAVER:+move}
[ -n "${WEAVER:-}" ] || echo "WEAVER is not set, so the move from Weave Net is not tested"
[ "${KEEP:-}" = yes ] || trap 'hosts down' EXIT
for step; do "step_$step"; done
echo "passed: $*"
