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

step_fresh() {
	local n service=(- db web)

	begin trixie
	for n in 1 2; do
		on $n sh -ec "$(commands containers Docker)"
		# shellcheck disable=SC2016
		section containers Docker |
		    sed -n '/^```yaml/,/^```$/{/^```/d; s/db:/'"${service[n]}"':/; p}' |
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

	on 2 sh -c 'docker save busybox | podman load -q'
	on 2 sh -ec "$(commands containers podman)"
	eventually reaches 1 app-db-1 cache
	engine=podman eventually reaches 2 cache db
	on 2 podman run -d --name site --network podman --network weave:ip=10.32.9.9 \
	    -p 8080:80 busybox httpd -f
	eventually reaches 1 app-db-1 10.32.9.9
	# From the host itself, because Docker's firewall drops podman's forwarding.
	eventually on 2 curl -sm 5 http://10.0.1.12:8080/
	on 2 podman rm -f -t 0 cache site
	eventually unknown 1 'cache\|site'
	echo "ok: podman"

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
