#!/bin/sh
# Installs the given Debian packages unless they are installed already. If the
# user is not root, prints the command instead.
set -eu

command -v dpkg-query >/dev/null || exit 0

missing=
for package; do
	status=$(dpkg-query -W -f '${db:Status-Status} ' "$package" \
	    2>/dev/null) || status=
	case " $status" in
	*" installed"*) ;;
	*) missing="$missing $package" ;;
	esac
done
[ -n "$missing" ] || exit 0

if [ "$(id -u)" -ne 0 ]; then
	echo "missing packages; as root: apt-get install$missing" >&2
	exit 1
fi
echo "installing$missing"
export DEBIAN_FRONTEND=noninteractive

# Runs apt-get, and leaves its messages in $said. A fresh machine runs its own
# updates, so this waits up to half an hour while they hold a lock. apt-get's
# own option to wait covers only two of its four locks.
apt() {
	waited=0
	until said=$(LC_ALL=C apt-get -qq "$@" 2>&1); do
		case $said in
		*"Could not get lock"*) [ $waited -lt 1800 ] || return ;;
		*) return 1 ;;
		esac
		[ $waited -gt 0 ] || echo "waiting for another package manager"
		waited=$((waited + 1))
		sleep 1
	done
}

# shellcheck disable=SC2086 # a list of words
install() { apt install -y --no-install-recommends $missing; }
# Keep services from starting, because the targets start these programs
# themselves.
services=
for package in $missing; do
	case $package in
	docker-registry | openvpn | prometheus | tinc) services="$services $package" ;;
	etcd-server) services="$services etcd" ;;
	esac
done
[ -d /run/systemd/system ] || services=
# shellcheck disable=SC2086 # a list of words
[ -z "$services" ] || systemctl -q mask --runtime $services || services=
install || { apt update && install; } || { echo "$said" >&2; exit 1; }
# shellcheck disable=SC2086 # a list of words
[ -z "$services" ] || { systemctl -q unmask --runtime $services &&
    systemctl -q disable $services; }
