#!/bin/sh
# Runs make with a compiler and Debian's libraries for another processor or
# release than this host's.
#
#   cross.sh BUILD RELEASE ARCHITECTURE "PACKAGE..." ARGUMENT...
#
# BUILD/root gets the packages, so that the host stays as it is. GCC names
# another version of the compiler, such as gcc-11.
set -eu

cd "$(dirname "$0")/.."
mkdir -p "$1"
# Relative, as in the dependencies that a compiler cache writes.
build=$(realpath --relative-to=. "$1")
root=$(realpath "$1")/root
release=$2 architecture=$3 packages=$4
shift 4
case $architecture in
amd64) machine=x86_64-linux-gnu ;;
arm64) machine=aarch64-linux-gnu ;;
*) echo "cross.sh: unknown architecture: $architecture" >&2; exit 2 ;;
esac

if [ "$(cat "$root/packages" 2>/dev/null)" != "$release $packages" ]; then
	echo "unpacking libraries of Debian $release for $architecture to $root"
	rm -rf "$root"
	# The security updates of Debian 11 have ended, and vanish from the mirrors.
	# shellcheck disable=SC2016 # the hook's shell expands this
	mmdebstrap --quiet --arch="$architecture" --variant=extract \
	    --setup-hook='sed -i /bullseye-security/d "$1/etc/apt/sources.list"' \
	    --include="$(echo "$packages" | tr ' ' ,)" "$release" "$root"
	# Absolute links would lead to the host's files.
	find "$root" -type l -lname '/*' | while read -r link; do
		ln -sfn "$root$(readlink "$link")" "$link"
	done
	echo "$release $packages" >"$root/packages"
fi

# With -B a native compiler takes these libraries instead of the host's.
cc="$machine-${GCC:-gcc} --sysroot=$root -B$root/usr/lib/$machine -B$root/lib/$machine"
PKG_CONFIG_SYSROOT_DIR=$root \
PKG_CONFIG_LIBDIR=$root/usr/lib/$machine/pkgconfig \
    exec make --no-print-directory -j"$(nproc)" BUILD="$build" CC="$cc" \
    AR="$machine-ar" "$@"
