# Tests the options that all programs share.

help_prints_usage_head() {
	atf_set descr "-h and --help print the usage and leave with 0"
}
help_prints_usage_body() {
	for program in weaved weavectl weave-net; do
		for option in -h --help; do
			atf_check -o match:"usage: $program" -e empty \
			    "$WEAVED_BUILDDIR/$program" "$option"
		done
	done
}

help_explains_every_option_head() {
	atf_set descr "weavectl's help fits a screen, and explains every option"
}
help_explains_every_option_body() {
	ctl=$WEAVED_BUILDDIR/weavectl
	atf_check -o save:short "$ctl"
	atf_check awk 'length > 80 || NR > 24 { exit 1 }' short
	"$ctl" help --all | sed -n '/^Commands/,/^$/p' | grep '^  [a-z]' |
	    sed 's/^  //; s/  .*//' >commands
	atf_check grep -q '^peer evict .*--known-for' commands
	while read -r line; do
		# shellcheck disable=SC2046 # words
		atf_check -o save:said "$ctl" $(echo "$line" | sed 's/ [^a-z].*//') -h
		atf_check grep -q '^usage: weavectl' said
		for option in $(echo "$line" | grep -oE -e '[[ ]-[a-z-]+' | cut -c2-); do
			atf_check grep -q "^  $option " said
		done
	done <commands
}

version_option_prints_version_head() {
	atf_set descr "-V and --version print the version and leave with 0"
}
version_option_prints_version_body() {
	for program in weaved weavectl weave-net; do
		for option in -V --version; do
			atf_check -o match:"^$program [0-9]+\.[0-9]+\.[0-9]+([+].+)?$" \
			    -e empty "$WEAVED_BUILDDIR/$program" "$option"
		done
	done
}

unknown_option_exits_with_2_head() {
	atf_set descr "an unknown option leaves with 2 and says so"
}
unknown_option_exits_with_2_body() {
	for program in weaved weavectl weave-net; do
		for option in -% --dance; do
			atf_check -s exit:2 -o empty -e not-empty \
			    "$WEAVED_BUILDDIR/$program" "$option"
		done
	done
}

netcheck_explains_bad_subnet_head() {
	atf_set descr "ip check says what is wrong with a subnet"
}
netcheck_explains_bad_subnet_body() {
	atf_check -s exit:2 -e match:"10.32.0.1/12 is not .* host bits set" \
	    "$WEAVED_BUILDDIR/weavectl" ip check 10.32.0.1/12
}

long_name_is_refused_head() {
	atf_set descr "a name that is too long is refused, not cut"
}
long_name_is_refused_body() {
	for command in connect forget rmpeer bench; do
		atf_check -s not-exit:0 -e match:"is too long: xxx" \
		    "$WEAVED_BUILDDIR/weavectl" $command "$(printf 'x%0300d' 0 | tr 0 x)"
	done
}

example_configuration_is_valid_head() {
	atf_set descr "the example configuration is valid, commented or not"
	atf_set require.user root
}
example_configuration_is_valid_body() {
	sed -n '/^#[a-z-]*: /s/^#//p' "$WEAVED_SRCDIR/etc/weaved.conf" >all
	atf_check test -s all
	echo "password-file: $PWD/password" >>all
	sed -i '/^password-file: .etc/d' all
	(umask 077 && echo "a password" >password)
	for file in "$WEAVED_SRCDIR/etc/weaved.conf" all; do
		# Without this machine's routes, which may overlap the range.
		atf_check -o ignore -e ignore unshare -n "$WEAVED_BUILDDIR/weaved" \
		    -n -o "password-file=$PWD/password" -f "$file"
	done
}

unwritten_output_is_a_failure_head() {
	atf_set descr "output that could not be written is a failure"
}
unwritten_output_is_a_failure_body() {
	for out in '&-' /dev/full; do
		for command in "weaved -h" "weaved -V" "weaved -nv -f /dev/null" \
		    "weaved -n -f /dev/null -o encryption=none" \
		    "weavectl -h" "weavectl -V" "weave-net -h" \
		    "weave-net -V" "weave-net </dev/null"; do
			atf_check -s exit:1 \
			    -e inline:"${command%% *}: cannot write the output\n" \
			    sh -c "CNI_COMMAND=VERSION '$WEAVED_BUILDDIR'/$command >$out"
		done
	done
}
