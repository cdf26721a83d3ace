# What the shell offers after the first words of a weavectl command.

# offer EXPECTED WORD...: the last word is the one to be completed.
offer() {
	expected=$1
	shift
	# shellcheck disable=SC2016 # for bash
	atf_check -o inline:"$expected\n" \
	    env script="$WEAVED_SRCDIR/etc/completion/weavectl.bash" \
	    program="$WEAVED_BUILDDIR/weavectl" bash -c '
		. "$script"
		COMP_WORDS=(weavectl "$@") COMP_CWORD=$#
		_weavectl "$program" "${!#}"
		echo "${COMPREPLY[@]}"' bash "$@"
}

bash_completes_commands_and_options_head() {
	atf_set descr "bash completes words and options of commands"
}
bash_completes_commands_and_options_body() {
	offer "peer" pe
	offer "list add remove lookup" dns ""
	offer "claim" -s /run/blue.sock ip cl
	offer "connections" peer c
	offer "--watch" peer list ""
	offer "--gateway --without-masquerade --name" ip expose -
	offer "--generate" password stage --hardened --g
	offer "migrate" help mi
	offer "--no-guard --name" pod attach 10.32.0.7/12 ""
	offer "rotate-key" ro
	offer "connections" status c
	offer "" dance ""
}
