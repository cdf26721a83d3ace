# Prints the state of a node for the report.

for command in "weavectl status" "weavectl doctor" \
    "weavectl compliance" "weavectl guard" "weavectl policy denied" \
    "weavectl ps" "uname -a" "ip -d address" "ip route" "ip -6 route"; do
	echo "# $command"; $command; echo
done
