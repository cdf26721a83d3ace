# Finds the objects that the arguments of "doctor" mean.

BACKENDS=3 # so many pods of a Service or workload are examined

is_address() {
	echo "$1" | grep -qxE '[0-9.]+|\[.*\]'
}

bare() {		# address
	echo "$1" | tr -d '[]'
}

bracketed() {		# address
	case $1 in *:*) echo "[$1]" ;; *) echo "$1" ;; esac
}

# Writes the file "object". Fails if there is no such object.
get_named() {		# kind [namespace/]name
	case $2 in
	*/*/*) return 1 ;;
	*/*) set -- "$1" "${2#*/}" "${2%%/*}" ;;
	*) set -- "$1" "$2" "$only" ;;
	esac
	kube ${3:+-n "$3"} get --ignore-not-found -o json -- "$1" "$2" >"$work/object" || exit 1
	[ -s "$work/object" ]
}

# Runs a function of jq/doctor_find.jq.
pick() {		# function file [option...]
	function=$1 file=$2
	shift 2
	jq -r "$@" "$jq_doctor_find $function" "$work/$file"
}

# Writes the file "list". Adds a line if the user may not list these objects.
get_list() {		# argument...
	kube get "$@" -o json >"$work/list" 2>"$work/error" && return
	judge 'line("unknown"; "cluster"; $error; "")' --arg error "$(last_error "$work/error")" </dev/null
	return 1
}

get_at() {		# address kind [option]
	get_list "$2" -A ${3:+"$3"} && pick 'having($address)' list --arg address "$1" >"$work/object" &&
	    [ -s "$work/object" ]
}

# A name of the cluster's DNS: [POD.]SERVICE.NAMESPACE[.svc[.DOMAIN]]
get_by_dns() {		# name
	short=$(echo "$1" | sed -E 's/\.svc(\..*)?$//')
	case $short in
	*/* | *. | *.*.*.*) return 1 ;;
	*.*.*) get_named pod "${short##*.}/${short%%.*}" ;;
	*.*) get_named service "${short#*.}/${short%.*}" ;;
	*) return 1 ;;
	esac
}

# Writes the pod, Service or workload that the user means to the file "object".
get_typed() {		# text
	if is_address "$1"; then
		set -- "$(bare "$1")"
		# The server can select only by a pod's first address.
		get_at "$1" pods "--field-selector=status.podIP=$1" || get_at "$1" services ||
		    get_at "$1" pods
		return
	fi
	kind=${1%%/*}
	case $kind/$1 in
	po/*/* | pod/*/* | pods/*/*) kind=pod ;;
	svc/*/* | service/*/* | services/*/*) kind=service ;;
	*/*/*) echo "$kind" | grep -qxE 'deploy|sts|ds|rs|(deployment|(stateful|daemon|replica)set|job)s?(\.apps|\.batch)?' || kind= ;;
	*) kind= ;;
	esac
	{ [ -n "$kind" ] && get_named "$kind" "${1#*/}"; } || get_named pod "$1" ||
	    get_by_dns "$1" || get_named service "$1" || get_named deployment "$1" ||
	    get_named statefulset "$1" || get_named daemonset "$1"
}

# Writes the names of the pods of "object" to the file "members".
find_members() {	# text
	if holds '.status.phase != null' "$work/object"; then
		pick name object >"$work/members"
		return
	fi
	selector=$(pick selector object)
	if [ -n "$selector" ]; then
		kube -n "$(pick .metadata.namespace object)" get pods -l "$selector" -o json || exit 1
	fi >"$work/list"
	pick 'members[:$n][]' list --argjson n $BACKENDS >"$work/members"
	[ -s "$work/members" ] ||
	    judge 'line("problem"; "pod"; "\($name) has no pod"; "see kubectl describe")' --arg name "$1" </dev/null
}

# Writes the object that the client reaches by a name to the file "object". Not
# every user may search all namespaces for the address, so the name comes first.
get_resolved() {	# name address
	if get_by_dns "$1" || get_named service "${client%%/*}/$1"; then
		[ "$(pick 'answers_at($address)' object --arg address "$2")" = false ] || return 0
	fi
	get_typed "$(bracketed "$2")"
}

is_service() {
	holds '.kind == "Service" or .spec.clusterIP != null' "$work/object"
}

# Writes the pod's name, address and node, whether it is on weaved, and its service
# mesh to "end".
find_pod() {		# [namespace/]name [address]
	get_named pod "$1" || : >"$work/object"
	judge "pod(\$name)" --arg name "$1" <"$work/object" || return
	pick 'end_at($typed)' object --arg typed "${2:-}" >"$work/end"
}

get_slices() {
	get_list endpointslices -n "$(pick .metadata.namespace service)" \
	    -l "kubernetes.io/service-name=$(pick .metadata.name service)"
}
