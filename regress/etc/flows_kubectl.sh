#!/bin/sh
# A kubectl for the tests of "kubectl weave flows" and "policy". It works in the
# directory $CLUSTER:
#
#   nodes.json, daemons.json   the lists of nodes, and of the pods of weaved
#   objects.json               an array of all other objects
#   pod-NAME                   a program that gets what shall run in that pod
#   log                        the logs of all pods
#   developer                  if it exists, "auth can-i" says no
#   calls                      gets a line for each call
set -eu

echo "$*" >>"$CLUSTER/calls"
call=$* namespace=default files='' words='' last=''
for word; do
	shift
	case $last,$word in
	*,--) break ;;
	*,-A) namespace= ;;
	-n,*) namespace=$word ;;
	-f,* | *,-f=* | *,--filename=*) files="$files ${word#-*=}" ;;
	-[oc],* | *,-*) ;;
	*) words="$words $word" ;;
	esac
	last=$word
done
name=${words##* }
# shellcheck disable=SC2086 # $files is a list of words
case $call in
'auth can-i'*) if [ -e "$CLUSTER/developer" ]; then echo no; else echo yes; fi ;;
*' exec '*) shift 3; exec "$CLUSTER/$name" "$@" ;;
*' logs '*) cat "$CLUSTER/log" ;;
'get nodes'*) cat "$CLUSTER/nodes.json" ;;
*name=weave-net*) cat "$CLUSTER/daemons.json" ;;
'annotate --local'*) python3 -c 'import json, sys, yaml
for path in sys.argv[1:]:
    for item in yaml.load_all(sys.stdin if path == "-" else open(path), yaml.CSafeLoader):
        if item: print(json.dumps(item))' $files ;;
*--dry-run=server*) jq --arg in "$namespace" '(.items[] |
	select(.kind == "NetworkPolicy").metadata.namespace) //= $in' $files ;;
*' -f '*) jq --slurpfile file $files '.[] |
	select([.kind, .metadata.name] | IN($file[0].items[] | [.kind, .metadata.name]))' \
	"$CLUSTER/objects.json" ;;
*) jq --arg in "$namespace" --arg wanted "$name" '{items: map(
	select($in == "" or (.metadata.namespace // $in) == $in) | (.kind | ascii_downcase) as $kind |
	select("\($kind)/\(.metadata.name)" == $wanted or any($wanted | split(",")[];
	    startswith($kind[:-1]) and (contains("/") | not))))}' "$CLUSTER/objects.json" ;;
esac
