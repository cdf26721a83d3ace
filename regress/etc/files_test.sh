# Tests files that are not compiled: manuals, scripts, the systemd unit, the
# README.

manuals_head() {
	atf_set descr "the manuals are clean mdoc"
	atf_set require.progs mandoc
}
manuals_body() {
	for manual in weaved.conf.5 man/weaved.8 man/weavectl.8 \
	    man/weave-net.8; do
		manual=$WEAVED_SRCDIR/$manual
		# Ignore references to manuals that this machine does not have.
		mandoc -Tlint "$manual" 2>/dev/null |
		    grep -v 'referenced manual not found' >lint
		atf_check cat lint
	done
}

scripts_head() {
	atf_set descr "every shell script parses"
}
scripts_body() {
	cd "$WEAVED_SRCDIR" || atf_fail "no source tree"
	for script in .ci/run etc/*.sh etc/*.init regress/*/*.sh; do
		case $(head -n 1 "$script") in
		*bash) atf_check bash -n "$script" ;;
		*) atf_check dash -n "$script" ;;
		esac
	done
}

unit_head() {
	atf_set descr "the systemd unit is exposed at most to 2.5"
	atf_set require.progs systemd-analyze
}
unit_body() {
	atf_check -o save:report -e empty systemd-analyze security \
	    --offline=true --no-pager --threshold=25 \
	    "$WEAVED_SRCDIR/etc/systemd/weaved.service"
	atf_check -o match:"exposure level for weaved.service: [0-2]\.[0-9]" \
	    cat report
}

unit_rotates_head() {
	atf_set descr "under the unit the password file can be replaced"
}
unit_rotates_body() {
	unit=$WEAVED_SRCDIR/etc/systemd/weaved.service
	atf_check -o ignore grep -x 'ProtectSystem=strict' "$unit"
	atf_check -o ignore grep -x 'ReadWritePaths=-/etc/weaved' "$unit"
}

init_head() {
	atf_set descr "the rc script refuses what it does not know"
}
init_body() {
	atf_check -s exit:2 -e match:"start.stop.restart.reload.status" \
	    "$WEAVED_SRCDIR/etc/weaved.init"
	atf_check -s exit:2 -e ignore "$WEAVED_SRCDIR/etc/weaved.init" dance
}

readme_head() {
	atf_set descr "the README has at most 140 lines and its two commands"
}
readme_body() {
	cd "$WEAVED_SRCDIR" || atf_fail "no source tree"
	atf_check test "$(wc -l <README.md)" -le 140
	for target in demo check; do
		atf_check -o ignore grep "^    make $target " README.md
		atf_check -o ignore grep "^$target:" Makefile regress/tests.mk
	done
}

registered_head() {
	atf_set descr "kyua knows every test program"
}
registered_body() {
	atf_check -o save:list kyua --config=none list \
	    --kyuafile="$WEAVED_SRCDIR/regress/Kyuafile" \
	    --build-root="$WEAVED_BUILDDIR/regress"
	find "$WEAVED_SRCDIR/regress" -name '*_test.*' -o -name '*_fuzz.c' |
	    while read -r source; do
		name=${source#"$WEAVED_SRCDIR/regress/"}
		name=${name%.*}
		case $name in *_fuzz) name=${name}_test ;; esac
		echo "$name"
	done | sort >sources
	cut -d: -f1 list | sort -u >known
	atf_check comm -23 sources known
}

includes_head() {
	atf_set descr "lint refuses what regress/lint/includes forbids"
}
includes_body() {
	lint=$WEAVED_SRCDIR/regress/lint/includes.sh
	mkdir -p regress/lint common weavectl weave-net weaved/engine/ipam
	cp "$WEAVED_SRCDIR/regress/lint/includes" regress/lint
	echo '#include "weaved/engine/mesh/mesh.h"' >weaved/engine/ipam/a.c
	atf_check "$lint" .
	for header in '"weaved/engine/mesh/gossip/gossip.h"' '"../mesh/gossip.h"' \
	    '<event2/event.h>' '"common/imsg.h"' '"common/net/pod.h"'; do
		echo "#include $header" >weaved/engine/ipam/a.c
		atf_check -s exit:1 -o match:'a.c:1: .* forbids' "$lint" .
	done
	mkdir weaved/new
	mv weaved/engine/ipam/a.c weaved/new
	atf_check -s exit:1 -o match:'weaved/new: this folder' "$lint" .
}
