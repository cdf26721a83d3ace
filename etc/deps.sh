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
# shellcheck disable=SC2086 # a list of words
install() { apt-get install -qq -y --no-install-recommends $missing; }
# Keep services from starting, because the targets start these programs
# themselves.
services=
for package in $missing; do
	case $package in
	openvpn | prometheus | tinc) services="$services $package" ;;
	etcd-server) services="$services etcd" ;;
	esac
done
[ -d /run/systemd/system ] || services=
# shellcheck disable=SC2086 # a list of words
[ -z "$services" ] || systemctl -q mask --runtime $services || services=
install >/dev/null 2>&1 || { apt-get update -qq && install >/dev/null; }
# shellcheck disable=SC2086 # a list of words
[ -z "$services" ] || { systemctl -q unmask --runtime $services &&
    systemctl -q disable $services; }
