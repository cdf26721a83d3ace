#!/bin/sh
# Compiles everything for arm64, then runs the unit tests in an emulator.
#
#   arm64.sh BUILD PACKAGE...
#
# The packages are the libraries that weaved and its tests need. BUILD/root gets
# a copy of them for arm64.
set -eu

cd "$(dirname "$0")/../.."
mkdir -p "$1"
build=$(realpath "$1")
shift
root=$build/root
# shellcheck source=/dev/null
release=$(. /etc/os-release && echo "$VERSION_CODENAME")

# Kyua runs a script for each test program, and the tests one for weavectl,
# because the kernel may not know how to run one for arm64. The default
# processor has SVE and pointer authentication, which are very slow to emulate.
emulate() {
	rm -rf "$build/emulated"
	{ find "$build/regress/unit" -name '*_test'; echo "$build/weavectl"; } | while read -r program; do
		script=$build/emulated/${program#"$build"/}
		mkdir -p "${script%/*}"
		printf '#!/bin/sh\nexec qemu-aarch64-static -cpu cortex-a72 -L %s %s "$@"\n' \
		    "$root" "$program" >"$script"
		chmod +x "$script"
	done
}

etc/cross.sh "$build" "$release" arm64 "$*" programs
emulate
SUITE=unit regress/run/check.sh "$build/emulated"
