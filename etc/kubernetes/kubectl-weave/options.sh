# Reads the command line, and runs the command.

usage() {
	cat <<-END
	usage: kubectl weave [OPTION...] COMMAND

	  status                  show a line for each node, warnings first
	  doctor                  find out what is wrong, on all nodes
	  doctor POD POD[:PORT]   trace the path from a pod to a pod or Service
	  test                    start pods on all nodes and test the network
	  report [FILE]           write an archive for a bug report, without secrets
	  compliance              print the evidence for an audit, for all nodes
	  policy flows [-n NS] [--since TIME]
	                          show which workloads have talked to each other
	  policy denied [-n NS] [--since TIME | --follow]
	                          show the connections that policies have refused
	  policy try -f FILE      show which flows these policies would refuse or allow
	  policy try --delete TYPE/NAME
	                          show which flows would be refused without it
	  policy suggest -n NS    print policies that allow the recorded flows
	  policy suggest -n NS --refused WORKLOAD
	                          print policies that admit what was refused
	  password rotate         change the password on all nodes
	  password finish         bring the password of the Secret to all nodes
	  version                 print the version of this plugin
	  help [COMMAND]          show how a command is used
	  --node NODE COMMAND...  run weavectl on that node, such as "ip owners"

	Aliases: peer and peer list (status), ping (doctor), flows (policy flows),
	rotate-key (password rotate), rotate-key finish (password finish)

	Options may stand before or after the command:
	  --context NAME, --kubeconfig FILE
	  -n, --namespace NS      the namespace of flows, policies and pods
	  -A, --all-namespaces    all of them, which is the default for flows
	  -f, --filename FILE     the policies to try
	  --since TIME            only what was seen in the last 7d, 12h, 30m or 90s
	  -o json, -j, --json     print JSON: status, doctor, compliance, policy flows,
	                          policy denied, --node
	END
}

run_weavectl() {	# node argument...
	# In an update, only the older pod is sure to run. Both reach the daemon.
	pods=$(kube -n kube-system get pods -l name=weave-net --sort-by .metadata.creationTimestamp \
	    --field-selector "spec.nodeName=$1" -o name)
	pod=$(echo "$pods" | head -n 1)
	[ -n "$pod" ] || die "$1 is no node with a pod of weaved$(kube get nodes -o json 2>/dev/null |
	    jq -r '.items[].metadata.name' 2>/dev/null | did_you_mean "$1")"
	shift
	terminal='' file=''
	for word; do
		shift
		case $word in -f=* | --filename=*) file=${word#*=} ;; *) set -- "$@" "$word" ;; esac
	done
	set -- "$@" ${only:+-n "$only"} ${since:+--since "$since"} ${file:+-f "$file"}
	! $json || set -- -j "$@"
	case " $* " in *" -f - "*) terminal=-i ;; esac
	[ ! -t 0 ] || [ ! -t 1 ] || terminal=-it
	kube -n kube-system exec $terminal "$pod" -c weave -- weavectl "$@"
}

if [ "${0##*/}" = kubectl_complete-weave ]; then
	complete_words "$@"
	exit
fi
given=$*
# Options may stand anywhere. Those with a value become one word, and the other
# words stay in "$@". "only" is the user's namespace; "namespace" is that of the
# test, which remove_pods deletes.
context='' kubeconfig='' kuberc='' node='' namespace='' only='' since='' json=false help=false option=''
for word; do
	shift
	word=$option$word option=
	case $word in
	-[fklno] | -Rf | --context | --kubeconfig | --node | --namespace | --output | --filename | \
	    --kustomize | --selector | --field-manager | --since | --refused) option=$word= ;;
	--context=*) context=${word#*=} ;;
	--kubeconfig=*) kubeconfig=${word#*=} ;;
	--node=*) node=${word#*=} ;;
	--since=*) since=${word#*=} ;;
	-n=* | --namespace=*) only=${word#*=} ;;
	-n*) only=${word#-n} ;;
	-A | --all-namespaces) only= ;;
	-j | --json | -ojson | -o=json | --output=json) json=true ;;
	-o* | --output=*) die "the only format for -o is json" ;;
	*) set -- "$@" "$word" ;;
	esac
done
[ -z "$option" ] || die "${option%=} needs a value"
if [ -n "$node" ]; then
	begin_work
	run_weavectl "$node" "$@"
	exit
fi
# The command and its arguments come first, then the options that are left.
words=$#
for word; do
	case $word in -*) ;; *) set -- "$@" "$word" ;; esac
done
for word; do
	[ $((words -= 1)) -ge 0 ] || break
	shift
	case $word in -h | --help) help=true ;; -*) set -- "$@" "$word" ;; esac
done
if $help || [ "${1:-}" = help ]; then
	show_help "$@"
	exit
fi
if [ "$*" = version ]; then
	if $json; then echo "{\"Version\": \"$plugin_version\"}"; else echo "kubectl weave $plugin_version"; fi
	exit
fi
typed=$*
# From here on, a command has the name of its function.
case ${1:-},${2:-} in
peer, | peer,list | peer,ls) set -- status ;;
ping,*) shift && set -- doctor "$@" ;;
policy,flows | policy,denied | config,compliance) shift ;;
password,rotate) shift 2 && set -- rotate-key "$@" ;;
password,finish) shift && set -- rotate-key "$@" ;;
esac
case ${since:+given},${1:-} in
,*) ;;
*,flows | *,denied)
	printf %s "$since" | grep -Eqx '[0-9]{1,9}[smhd]' || die "--since needs a time such as 7d, 12h, 30m or 90s"
	;;
*) die "only policy flows and policy denied take --since" ;;
esac
case $json,${1:-} in
true,rotate-key) die "password has no output in JSON" ;;
true,test | true,report | true,policy) die "$1 has no output in JSON" ;;
esac
case $#,${1:-} in
*,policy)
	case ${2:-} in
	try | suggest) ;;
	*) refuse_command ;;
	esac
	;;
1,status | 1,compliance | [13],doctor | 1,flows | 1,denied | 1,test | [12],report | 1,rotate-key) ;;
2,denied) [ "$2" = --follow ] || die "policy denied: the options are -n, --since and --follow" ;;
2,rotate-key) [ "$2" = finish ] || die "password: use one of: rotate, finish" ;;
0,) usage >&2; exit 2 ;;
*) refuse_command ;;
esac
command -v jq >/dev/null || die "jq is missing; install the package jq"
begin_work
command=$(echo "$1" | tr - _)
shift
"command_$command" "$@"
