# Tests files that are not compiled: manuals, scripts, the systemd unit, the
# README.

manuals_are_clean_mdoc_head() {
	atf_set descr "the manuals are clean mdoc"
	atf_set require.progs mandoc
}
manuals_are_clean_mdoc_body() {
	for manual in weaved.conf.5 man/weaved.8 man/weavectl.8 \
	    man/weave-net.8; do
		manual=$WEAVED_SRCDIR/$manual
		# Ignore references to manuals that this machine does not have.
		mandoc -Tlint "$manual" 2>/dev/null |
		    grep -v 'referenced manual not found' >lint
		atf_check cat lint
	done
}

every_script_parses_head() {
	atf_set descr "every shell script parses"
}
every_script_parses_body() {
	cd "$WEAVED_SRCDIR" || atf_fail "no source tree"
	for script in .ci/run etc/*.sh etc/*.init regress/*/*.sh; do
		case $(head -n 1 "$script") in
		*bash*) atf_check bash -n "$script" ;;
		*) atf_check dash -n "$script" ;;
		esac
	done
}

systemd_unit_is_confined_head() {
	atf_set descr "the systemd unit is exposed at most to 2.7"
	atf_set require.progs systemd-analyze
}
systemd_unit_is_confined_body() {
	atf_check -o save:report -e empty systemd-analyze security \
	    --offline=true --no-pager --threshold=27 \
	    "$WEAVED_SRCDIR/etc/systemd/weaved.service"
	atf_check -o match:"exposure level for weaved.service: [0-2]\.[0-9]" \
	    cat report
}

unit_lets_password_be_replaced_head() {
	atf_set descr "under the unit the password file can be replaced"
}
unit_lets_password_be_replaced_body() {
	unit=$WEAVED_SRCDIR/etc/systemd/weaved.service
	atf_check -o ignore grep -x 'ProtectSystem=strict' "$unit"
	atf_check -o ignore grep -x 'ReadWritePaths=-/etc/weaved' "$unit"
}

rc_script_refuses_unknown_action_head() {
	atf_set descr "the rc script refuses what it does not know"
}
rc_script_refuses_unknown_action_body() {
	atf_check -s exit:2 -e match:"start.stop.restart.reload.status" \
	    "$WEAVED_SRCDIR/etc/weaved.init"
	atf_check -s exit:2 -e ignore "$WEAVED_SRCDIR/etc/weaved.init" dance
}

readme_is_short_and_has_commands_head() {
	atf_set descr "the README has at most 140 lines and its two commands"
}
readme_is_short_and_has_commands_body() {
	cd "$WEAVED_SRCDIR" || atf_fail "no source tree"
	atf_check test "$(wc -l <README.md)" -le 140
	for target in demo check; do
		atf_check -o ignore grep "^    make $target " README.md
		atf_check -o ignore grep "^$target:" Makefile regress/tests.mk
	done
}

kyua_knows_every_program_head() {
	atf_set descr "kyua knows every test program"
}
kyua_knows_every_program_body() {
	atf_check -o save:list kyua --config=none list \
	    --kyuafile="$WEAVED_SRCDIR/regress/Kyuafile" \
	    --build-root="$WEAVED_BUILDDIR/regress"
	find "$WEAVED_SRCDIR/regress" -name '*_test.c' -o -name '*_test.sh' -o -name '*_fuzz.c' |
	    while read -r source; do
		name=${source#"$WEAVED_SRCDIR/regress/"}
		name=${name%.*}
		case $name in *_fuzz) name=${name}_test ;; esac
		echo "$name"
	done | sort >sources
	cut -d: -f1 list | sort -u >known
	atf_check comm -23 sources known
}

lint_refuses_forbidden_include_head() {
	atf_set descr "lint refuses what regress/lint/includes forbids"
}
lint_refuses_forbidden_include_body() {
	lint=$WEAVED_SRCDIR/regress/lint/includes.sh
	mkdir -p regress/lint common weavectl weave-net weaved/engine/ipam
	cp "$WEAVED_SRCDIR/regress/lint/includes" regress/lint
	echo '#include "weaved/engine/mesh/mesh.h"' >weaved/engine/ipam/a.c
	atf_check "$lint" .
	for header in '"weaved/engine/mesh/gossip.h"' '"../mesh/gossip.h"' \
	    '<event2/event.h>' '"common/imsg.h"' '"common/net/pod.h"'; do
		echo "#include $header" >weaved/engine/ipam/a.c
		atf_check -s exit:1 -o match:'a.c:1: .* forbids' "$lint" .
	done
	mkdir weaved/new
	mv weaved/engine/ipam/a.c weaved/new
	atf_check -s exit:1 -o match:'weaved/new: this folder' "$lint" .
}
