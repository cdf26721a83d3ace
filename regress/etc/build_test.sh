# Building on machines that differ from ours, and installing what that needs.

# Writes ./mk, which runs make with ./b as its build directory.
begin() {
	printf '#!/bin/sh\nexec %s -s -C %s BUILD=%s "$@"\n' "$(command -v make)" \
	    "$WEAVED_SRCDIR" "$PWD/b" >mk
	chmod +x mk
	object=$PWD/b/obj/common/clock.o
}

program() {		# name script
	printf '#!/bin/sh\n%s\n' "$2" >"$1"
	chmod +x "$1"
}

missing_libraries_are_named_body() {
	begin
	export PKG_CONFIG_LIBDIR=/nonexistent PKG_CONFIG_PATH=
	mkdir bin
	for name in cc clang find grep pkg-config sort uname; do
		ln -s "$(command -v $name)" bin/
	done
	atf_check -s exit:2 -e not-match:apt-get \
	    -e match:'needs libevent libsodium .* libbpf: install the packages' env PATH="$PWD/bin" ./mk
	atf_check -e match:'no apt here.* libevent-dev' env PATH="$PWD/bin" ./mk deps
	program bin/apt-get :
	atf_check -s exit:2 -e match:'apt-get install libevent-dev .* libbpf-dev' env PATH="$PWD/bin" ./mk
	atf_check test ! -e b
}

unsupported_systems_are_refused_body() {
	begin
	atf_check -s exit:2 -e match:'not support 32-bit' ./mk CC='clang -target i686-linux-gnu' "$object"
	mkdir musl
	echo '#define PATH_MAX 4096' >musl/limits.h
	atf_check -s exit:2 -e match:'not support musl' ./mk CC="cc -nostdinc -I$PWD/musl" "$object"
}

findings_compile_only_with_their_details_body() {
	begin
	atf_check -o ignore ./mk "$PWD/b/cause_numbers.h"
	compiles() {
		printf '#include "common/cause.h"\nvoid f(struct reason *why) { %s; }\n' "$1" |
		    cc -std=c17 -Wformat -Werror -I"$WEAVED_SRCDIR" -Ib -fsyntax-only -xc -
	}
	compiles 'reason_set(why, CAUSE_BY_TCP, "host", DETAIL("%d", 1)); *why = *REASON(NO_TAP)' ||
	    atf_fail "a correct use does not compile"
	for wrong in 'reason_set(why, CAUSE_BY_TCP)' 'reason_set(why, CAUSE_BY_TCP, "host")' \
	    'reason_set(why, CAUSE_BY_TCP, "host", 1)' 'reason_set(why, CAUSE_BY_TCP, "host", DETAIL("%s", 1))' \
	    '*why = *REASON(NO_TAP, "more")'; do
		! compiles "$wrong" || atf_fail "$wrong compiles"
	done
}

packager_flags_are_respected_body() {
	begin
	atf_check -o match:FORTIFY_SOURCE=3 ./mk -n CC='clang -U_FORTIFY_SOURCE' "$object"
	atf_check -o match:FORTIFY_SOURCE=2 ./mk -n \
	    CC='clang -U_FORTIFY_SOURCE -U__clang_major__ -D__clang_major__=8' "$object"
	for flags in CPPFLAGS=-D_FORTIFY_SOURCE=1 CFLAGS=-Wp,-D_FORTIFY_SOURCE=1; do
		atf_check -o ignore env "$flags" ./mk -B WERROR=-Werror "$object"
	done
	echo '#warning of a newer compiler' >new.h
	atf_check -o ignore -e match:newer ./mk -B CPPFLAGS="-include $PWD/new.h" "$object"
	# shellcheck disable=SC2016 # for the other shell
	program new-clang '[ "$1" != -print-multiarch ] && exec clang "$@"'
	atf_check -o ignore ./mk CC="$PWD/new-clang" "$PWD/b/fast_program.h"
}

# The plugin needs no static library, and an undefined symbol is an error.
plugin_links_without_static_libraries_body() {
	begin
	mkdir -p b/obj/weave-net
	ar rcs b/libweaved.a
	set -- -o "$PWD/b/libweaved.a" -o "$PWD/b/obj/weave-net/main.o" "$PWD/b/weave-net"
	echo 'void *F(void); int main(void) { return !F(); }' >main.c
	cc -fPIE -DF=undefined -c -o b/obj/weave-net/main.o main.c
	atf_check -s exit:2 -o ignore -e match:undefined ./mk "$@"
	atf_check -s exit:2 -o ignore -e match:undefined ./mk STATIC=yes "$@"
	cc -fPIE -DF=json_object -c -o b/obj/weave-net/main.o main.c
	atf_check -o ignore ./mk "$@"
	atf_check -o match:libjansson ldd b/weave-net
}

package() {		# name field...
	name=$1 deb=archive/$1.deb
	shift
	mkdir -p "$name/DEBIAN" archive
	printf '%s\n' "Package: $name" "Version: 1" "Architecture: all" "Maintainer: none" \
	    "$@" "Description: empty" >"$name/DEBIAN/control"
	atf_check -o ignore dpkg-deb -Znone -b "$name" "$deb"
	printf 'Filename: ./%s.deb\nSize: %s\nSHA256: %.64s\n\n' "$name" "$(wc -c <"$deb")" \
	    "$(sha256sum <"$deb")" | cat "$name/DEBIAN/control" - >>archive/Packages
}

# Points apt and dpkg at an empty root, and at the packages in ./archive.
own_root() {
	for directory in etc/apt/apt.conf.d etc/apt/preferences.d var/lib/dpkg \
	    var/lib/apt/lists/partial var/cache/apt/archives/partial var/log/apt; do
		mkdir -p root/$directory
	done
	: >root/var/lib/dpkg/status
	echo "deb [trusted=yes] file:$PWD/archive ./" >root/etc/apt/sources.list
	cat >apt.conf <<-END
	Dir "$PWD/root"; Dir::State::status "$PWD/root/var/lib/dpkg/status";
	DPkg::Options { "--root=$PWD/root"; "--log=$PWD/log"; "--force-script-chrootless"; };
	END
	export APT_CONFIG="$PWD/apt.conf" DPKG_ADMINDIR="$PWD/root/var/lib/dpkg"
	deps=$WEAVED_SRCDIR/etc/deps.sh
}

installing_removes_no_package_head() {
	atf_set require.user root
	atf_set require.progs apt-get
}
installing_removes_no_package_body() {
	package runc
	package rival 'Conflicts: containerd.io'
	package docker-ce 'Depends: containerd.io'
	package containerd.io 'Provides: containerd (= 1), runc' 'Conflicts: runc'
	package libcurl4-gnutls-dev 'Provides: libcurl-dev'
	package busybox
	own_root
	atf_check -o ignore -e ignore sh -c \
	    'apt-get update && apt-get -y install docker-ce libcurl4-gnutls-dev busybox'
	atf_check "$deps" runc containerd libcurl4-openssl-dev busybox
	atf_check -s exit:1 -o ignore -e match:'would remove.* docker-ce' "$deps" rival
	atf_check "$deps" docker-ce
}

installing_enables_no_service_head() {
	atf_set require.user root
	atf_set require.progs 'apt-get deb-systemd-helper'
}
installing_enables_no_service_body() {
	mkdir -p server/DEBIAN server/lib/systemd/system server/etc/init.d
	printf '[Install]\nWantedBy=multi-user.target\n' >server/lib/systemd/system/sample.service
	program server/etc/init.d/sample "$(printf '%s\n' '### BEGIN INIT INFO' '# Provides: sample' \
	    '# Default-Start: 2' '# Default-Stop: 0' '### END INIT INFO')"
	program server/DEBIAN/postinst 'deb-systemd-helper enable sample.service && update-rc.d sample defaults'
	package server
	own_root
	atf_check -o ignore "$deps" server
	atf_check test -L root/etc/rc2.d/K01sample
	atf_check find root/etc -name 'S*sample' -o -name sample.service
}

unit_test_builds_only_what_it_needs_body() {
	begin
	atf_check -o ignore ./mk units ONLY=unit/common/sort_test
	atf_check -o not-empty b/regress/unit/common/sort_test -l
	atf_check test -e b/obj/common/sort.o -a ! -e b/obj/weaved
}

source_of_every_symbol_is_found_body() {
	export LC_ALL=C
	(cd "$WEAVED_SRCDIR" && regress/run/needed.sh) >found
	nm -gj --defined-only "$WEAVED_BUILDDIR/libweaved.a" | sed 's/_RB_.*//' | grep '^[a-z][^.]*$' | sort -u >symbols
	atf_check test -s symbols
	atf_check join -v 1 symbols found
}
