# Reads the command line, and runs the command.

usage() {
	cat <<-END
	usage: kubectl weave [--context NAME] [--kubeconfig FILE] COMMAND

	  status                  show a line for each node, warnings first
	  doctor                  find out what is wrong, on all nodes
	  test                    start pods on all nodes and try the network
	  report [FILE]           write an archive for a bug report, without secrets
	  flows [-j] [-n NS]      show which workloads have talked to each other
	  policy try -f FILE      show which flows these policies would refuse
	  policy try --delete TYPE/NAME
	                          show which flows would be refused without it
	  policy suggest -n NS    print policies that allow the recorded flows
	  rotate-key              change the password on all nodes
	  rotate-key finish       bring the password of the Secret to all nodes
	  --node NODE COMMAND...  run weavectl on that node, such as "status ipam"
	END
}

run_weavectl() {	# node argument...
	pod=$(kube -n kube-system get pods -l name=weave-net \
	    --field-selector "spec.nodeName=$1" -o name | head -n 1)
	[ -n "$pod" ] || die "$1 is no node with a pod of weaved"
	shift
	terminal=
	case " $* " in *" -f - "*) terminal=-i ;; esac
	[ ! -t 0 ] || [ ! -t 1 ] || terminal=-it
	kube -n kube-system exec $terminal "$pod" -c weave -- weavectl "$@"
}

# Our options may stand anywhere. The other words stay in "$@".
context='' kubeconfig='' node='' namespace='' option=''
for word; do
	shift
	case $option$word in
	--context | --kubeconfig | --node) option=$word=; continue ;;
	--context=*) context=$option$word context=${context#*=} ;;
	--kubeconfig=*) kubeconfig=$option$word kubeconfig=${kubeconfig#*=} ;;
	--node=*) node=$option$word node=${node#*=} ;;
	*) set -- "$@" "$word" ;;
	esac
	option=
done
[ -z "$option" ] || die "${option%=} needs a value"
if [ -n "$node" ]; then
	run_weavectl "$node" "$@"
	exit
fi
case $#,${1:-} in
*,flows) ;;
*,policy)
	case ${2:-} in
	try | suggest) ;;
	*) die "name the node that shall run this: kubectl weave --node NODE $*" ;;
	esac
	;;
1,help | 1,-h | 1,--help) usage; exit ;;
1,status | 1,doctor | 1,test | [12],report | 1,rotate-key) ;;
2,rotate-key) [ "$2" = finish ] || die "after rotate-key, only finish can follow" ;;
0,) usage >&2; exit 2 ;;
*) die "name the node that shall run this: kubectl weave --node NODE $*" ;;
esac
command -v jq >/dev/null || die "jq is missing; install the package jq"
work=$(mktemp -d)
trap 'remove_pods; rm -rf "$work"' EXIT
trap 'echo; exit 130' INT TERM HUP
command=$(echo "$1" | tr - _)
shift
"command_$command" "$@"
