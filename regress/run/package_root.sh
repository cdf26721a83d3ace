#!/bin/sh
# Makes BUILD/root-RELEASE, the host of regress/etc/package_test.sh, because tests
# cannot download. It has only systemd and the packages that weaved depends on, so
# an incomplete list of those shows.
#
#   package_root.sh BUILD
set -eu

# shellcheck source=/dev/null
release=${RELEASE:-$(. /etc/os-release && echo "$VERSION_CODENAME")}
depends=$(sed -n 's/ ([^)]*)//g; s/, systemd .*//; s/, /,/g
    s/^Depends: //p' "$(dirname "$0")/../../etc/debian/control")
root=$1/root-$release
[ "$(id -u)" = 0 ] && [ "$(cat "$root/packages" 2>/dev/null)" != "$depends" ] || exit 0
rm -rf "$root"
mmdebstrap --quiet --variant=apt --include="$depends,systemd-sysv" \
    --dpkgopt=force-unsafe-io "$release" "$root"
echo "$depends" >"$root/packages"
