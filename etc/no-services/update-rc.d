#!/bin/sh
# Does for init scripts what deb-systemd-helper beside it does for units.
[ "${2:-}" != defaults ] || [ -n "$(find /etc/rc?.d -name "[SK][0-9][0-9]$1")" ] ||
    set -- "$1" defaults-disabled
exec /usr/sbin/update-rc.d "$@"
