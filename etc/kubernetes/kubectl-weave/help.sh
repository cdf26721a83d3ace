# Help, completion, and answers to words that are no command. They all read the
# text of usage() in options.sh.

# Prints the commands, such as "policy flows", one on each line.
own_commands() {
	usage | sed -n 's/^  \([a-z][a-z]*\( [a-z][a-z]*\)\{0,1\}\).*/\1/p' | uniq
}

# Prints the usage of the commands that begin with these words, and their options.
help_for() {		# word...
	own_commands | grep -qE "^$*( |\$)" || return
	echo "usage: kubectl weave [OPTION...] $* ..."
	usage | awk -v words="  $* " '
	    /^  [a-z]/ { shown = index($0, words) == 1 }
	    /^  -/ { shown = /--context/ || index(text, $1 ~ /,$/ ? substr($1, 1, 2) " " : $1 " ") }
	    /^[^ ]|^$/ { shown = 0 }
	    /^  --node/ { shown = 0 }
	    shown { print; text = text $0 }'
	echo "kubectl-weave(8) has the details."
}

show_help() {		# word...
	[ "${1:-}" != help ] || shift
	{ [ $# -ge 2 ] && help_for "$1" "$2"; } || { [ $# -ge 1 ] && help_for "$1"; } || usage
}

# kubectl runs kubectl_complete-weave with the words that were typed, of which the
# last is unfinished. It wants the choices, and then ":4" unless files fit, too.
complete_words() {	# word...
	before='' begun='' previous=''
	for word; do
		case $previous,$begun in
		*,-* | *, | -[nfo],* | --context,* | --kubeconfig,* | --namespace,*) ;;
		*) before="$before$begun " ;;
		esac
		previous=$begun begun=$word
	done
	case $previous in -f | --filename | --kubeconfig) echo :0 && return ;; esac
	case $begun in
	-*) usage | grep -oE -e '--[a-z-]+' ;;
	*) own_commands | awk -v before="$before" \
	    'substr($0, 1, length(before)) == before { $0 = substr($0, length(before) + 1); print $1 }' ;;
	esac | sort -u | awk -v begun="$begun" 'substr($0, 1, length(begun)) == begun'
	echo :4
}

# Prints a question if one of the lines on standard input is close to these words.
did_you_mean() {	# words
	jq -R -s -r --arg typed "$1" "$jq_nearest"' | "; did you mean \(.)?"' 2>/dev/null || :
}

refuse_mistyped_option() {	# word...
	for word; do
		case $word in --*) ;; *) continue ;; esac
		hint=$(usage | grep -oE -e '--[a-z-]+' | did_you_mean "${word%%=*}")
		[ -z "$hint" ] || die "wrong option $word$hint"
	done
}

# Prints the command of the list on standard input that these words begin with. A
# noun alone is no command if another word follows it.
find_command() {	# word...
	awk -v first="$1" -v second="${2:-}" '
	    $0 == first " " second { found = $0 }
	    $0 == first { alone = $0 }
	    $1 == first && NF > 1 && second ~ /^[^-]/ { has_verbs = 1 }
	    END { print found ? found : has_verbs ? "" : alone }'
}

# Ends with the reason why the words in "typed" cannot run.
refuse_command() {
	# shellcheck disable=SC2086 # a list of words
	set -f -- $typed
	refuse_mistyped_option "$@"
	own=$(own_commands | find_command "$@")
	for word; do
		case $own,$word in ?*,-*) die "$own: unknown option ${word%%=*}; see kubectl weave help $own" ;; esac
	done
	[ -z "$(echo "$weavectl_commands" | find_command "$@")" ] ||
	    die "name the node that shall run this: kubectl weave --node NODE $given"
	[ -z "$own" ] || die "$own: wrong arguments; see kubectl weave help $own"
	hint=$({ own_commands && echo "$weavectl_commands"; } | did_you_mean "$1 ${2:-}")
	[ -n "$hint" ] || hint=$({ own_commands && echo "$weavectl_commands"; } | did_you_mean "$1")
	die "unknown command: $*${hint:-; see kubectl weave help}"
}
