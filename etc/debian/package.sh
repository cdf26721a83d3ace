#!/bin/sh
# Makes a Debian package of what "make install PREFIX=/usr" put into a
# directory, and prints its name.
#
#   package.sh DIRECTORY ARCHITECTURE VERSION WHERE
set -eu

root=$(realpath "$1") architecture=$2 version=$3 where=$(realpath -m "$4")
cd "$(dirname "$0")/../.."

install -d "$root/DEBIAN"
gzip -9n >"$root/usr/share/doc/weaved/changelog.gz" <<END
weaved ($version) unstable; urgency=medium

  * See /usr/share/doc/weaved/CHANGES.md.

 -- $(sed -n 's/^Maintainer: //p' etc/debian/control)  $(date -Ru -d "@${SOURCE_DATE_EPOCH:-$(date +%s)}")
END
chmod 644 "$root/usr/share/doc/weaved/changelog.gz"
rm -r "$root/etc/weaved"
find "$root/usr/share/man" -type f -exec gzip -9n {} +

install -m 755 etc/debian/preinst etc/debian/postinst etc/debian/prerm \
    etc/debian/postrm "$root/DEBIAN"
printf '/etc/init.d/%s\n' weaved weaved-leaks >"$root/DEBIAN/conffiles"
(cd "$root" && find usr -type f -exec md5sum {} +) | LC_ALL=C sort -k 2 \
    >"$root/DEBIAN/md5sums"
# In KiB. The result of du would depend on the file system.
size=$(find "$root" -name DEBIAN -prune -o -type f -printf '%s\n' -o -printf '1\n' |
    awk '{ sum += int(($1 + 1023) / 1024) } END { print sum }')
sed "s/@VERSION@/$version/; s/@ARCHITECTURE@/$architecture/; s/@SIZE@/$size/" \
    etc/debian/control >"$root/DEBIAN/control"

mkdir -p "$where"
name=$where/weaved_${version}_$architecture.deb
dpkg-deb --root-owner-group -Zxz --build "$root" "$name" >/dev/null
echo "$name"
