# What the client itself tries for "doctor POD TARGET". The pods of weaved cannot
# enter another pod, so this uses "kubectl exec" and the programs of the client's
# image. The lines go to the file "tried".

add_tried() {		# result check text [advice]
	jq -n --arg result "$1" --arg check "$2" --arg text "$3" --arg advice "${4:-}" \
	    '{Check: $check, Result: $result, Text: $text, Advice: $advice}' >>"$work/tried"
}

# Runs a function of pod/attempt.sh. Sets "outcome" to yes, no or unknown, and
# "detail". The pod can answer anything.
in_client() {		# function argument...
	kube -n "${client%%/*}" exec "${client#*/}" -- sh -c "$pod_attempt" sh "$@" \
	    </dev/null 2>"$work/error" | head -c 200 >"$work/outcome"
	read -r outcome detail <"$work/outcome" || :
	case $outcome in
	yes | no | unknown) ;;
	*)
		# The runtime's error begins with a long chain, up to an ID.
		outcome=unknown
		detail="kubectl exec failed: $(last_error "$work/error" | sed 's/.*[0-9a-f]\{64\}": //' | head -c 300)"
		;;
	esac
}

# Sets "resolved" to the address. If the client finds none, sets "unresolved" to
# the name, and leaves the line to report_unresolved().
look_up() {		# name
	looked_up=$1 resolved='' unresolved=''
	in_client look_up "$1"
	case $outcome,$detail in
	yes, | yes,*[!0-9a-f.:]*) add_tried unknown dns "$client gives no valid address for $1" ;;
	yes,*) resolved=$detail && add_tried ok dns "$client resolves $1 to $resolved" ;;
	no,*) unresolved=$1 ;;
	*) add_tried unknown dns "$client has not looked up $1, because $detail" ;;
	esac
}

report_unresolved() {	# result advice
	[ -z "$unresolved" ] || add_tried "$1" dns "$client cannot look up $unresolved" "$2"
}

# Prints $port if that is one of TCP.
tcp_port() {
	case ${port%/[Tt][Cc][Pp]} in */*) ;; *) echo "${port%/*}" ;; esac
}

# Connects to the name that the client has resolved, or else to this address.
connect() {		# address [times]
	case $1 in 22[4-9].* | 23[0-9].* | ff??:*) return ;; esac # a multicast group
	[ -z "$resolved" ] || set -- "$looked_up" "${2:-}"
	if [ -z "$(tcp_port)" ]; then
		outcome=unknown detail='that needs a TCP port'
	elif [ -z "$1" ]; then
		outcome=unknown detail='it has no address of the target'
	else
		in_client connect "$1" "$(tcp_port)" "${2:-1}"
	fi
	set -- "$(bracketed "$1"):$(tcp_port)"
	inferred="the other lines are inferred from the policies and from the nodes' probes"
	case $outcome,$client_mesh in
	yes,) add_tried ok client "$client connects to $1" ;;
	yes,*) add_tried unknown client "the proxy of the service mesh in $client accepts any connection" "$inferred" ;;
	no,*) add_tried problem client "$client cannot connect to $1${detail:+: $detail}" ;;
	*) add_tried unknown client "$client has not tried to connect, because $detail" "$inferred" ;;
	esac
}
