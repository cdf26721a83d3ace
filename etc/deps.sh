#!/bin/sh
# Installs the given Debian packages, unless they are installed or another one
# provides them. Removes no package, and enables no service. If the user is not
# root, prints the command instead.
set -eu

if ! command -v apt-get >/dev/null || ! command -v dpkg-query >/dev/null; then
	echo "no apt here; this needs the equivalents of Debian's $*" >&2
	exit 0
fi

present=" $(dpkg-query -W -f '${db:Status-Status} ${Package} ${Provides}\n' |
    sed -n 's/ ([^)]*)//g; s/^installed //p' | tr ',\n' '  ') "
missing=
for package; do
	# Each flavour of these will do, and they conflict with each other.
	case $package in
	libcurl4-openssl-dev) other=libcurl-dev ;;
	busybox) other=busybox package=busybox-static ;;
	*) other=$package ;;
	esac
	case "$present$missing " in
	*" $package "* | *" $other "*) ;;
	*) missing="$missing $package" ;;
	esac
done
[ -n "$missing" ] || exit 0

if [ "$(id -u)" -ne 0 ]; then
	echo "missing packages; as root: apt-get install --no-remove --no-install-recommends$missing" >&2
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
install() {
	apt install -y --no-remove --no-install-recommends -o "DPkg::Path=$(
	    realpath "$(dirname "$0")")/no-services:/usr/sbin:/usr/bin:/sbin:/bin" $missing
}

install || { apt update && install; } && exit
# shellcheck disable=SC2086 # a list of words
case $said in
*"remove is disabled"*)
	echo "nothing was installed, because apt would remove $(LC_ALL=C apt-get -s install \
	    --no-install-recommends $missing | sed -n 's/^Remv \([^ ]*\).*/\1/p' | xargs);" \
	    "if you want that, run: apt-get install --no-install-recommends$missing"
	;;
*) echo "$said" ;;
esac >&2
exit 1
