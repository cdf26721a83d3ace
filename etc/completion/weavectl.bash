# shellcheck shell=bash
# Completes words and options of weavectl, in bash and by bashcompinit in zsh.
# They come from the list that "weavectl help --all" prints. Aliases are offered
# only if no command fits.

_weavectl() {
	local typed=() choices i

	for ((i = 1; i < COMP_CWORD; i++)); do
		case ${COMP_WORDS[i]} in
		-s | -w) ((i++)) ;;
		-* | help) ;;
		*) typed+=("${COMP_WORDS[i]}") ;;
		esac
	done
	choices=$("$1" help --all 2>/dev/null | awk -v typed="${typed[*]}" -v begun="$2" '
		function offer(word) {
			if (substr(word, 1, length(begun)) == begun && !seen[word]++) {
				offered = 1
				print word
			}
		}
		/^Aliases/ && offered { exit }
		/^  [a-z]/ {
			sub(/^  /, "")
			sub(/  +.*/, "")	# the phrase
			n = split(typed, word)
			for (i = 1; i <= n && $i == word[i]; i++)
				;
			if (i == 1 && n > 0)
				next
			if ($i ~ /^[a-z]/) {
				if (i > n)
					offer($i)
				next
			}
			gsub(/[][|]/, " ")
			for (; i <= NF; i++)
				if ($i ~ /^--/)
					offer($i)
		}')
	# shellcheck disable=SC2207 # words without blanks
	COMPREPLY=($(compgen -W "$choices" -- "$2"))
}

complete -o default -F _weavectl weavectl
