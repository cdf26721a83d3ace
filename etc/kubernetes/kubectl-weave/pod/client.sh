# What the clients of the test run. Each function prints its faults, one a line.
# NODE, SERVERS and SERVICES come from the environment.

url() { case $1 in *:*) echo "http://[$1]:$2" ;; *) echo "http://$1:$2" ;; esac; }
get() { timeout 4 wget -q -Y off -O - "$(url "$1" "$2")/${3:-heard}" 2>/dev/null; }
within() {
	end=$(($(date +%s) + $1))
	shift
	until "$@" >/dev/null 2>&1; do
		[ "$(date +%s)" -lt $end ] || return 1
		sleep 0.3
	done
}
# Calls a function with node and address of each server, 100 at a time.
all() {
	n=0
	for server in $SERVERS; do
		"$1" "${server%=*}" "${server#*=}" &
		[ $((n += 1)) -lt 100 ] || { wait; n=0; }
	done
	wait
}
own() { for s in $SERVERS; do [ "${s%=*}" != "$NODE" ] || echo "${s#*=}"; done; }
reach() { within 10 get "$2" 8080 || echo "cannot reach the pod on $1 ($2)"; }
whole() { [ "$(get "$1" 8080 large | wc -c)" = 262144 ]; }
large() {
	mtu=$(cat /sys/class/net/eth0/mtu)
	case $2 in *:*) header=48 ;; *) header=28 ;; esac
	for size in "$mtu" $((mtu < 20000 ? 3 * mtu : mtu)); do
		within 3 ping -c 1 -W 1 -s $((size - header)) "$2" ||
		    echo "packets of $size bytes do not reach the pod on $1 ($2)"
	done
	within 3 whole "$2" || echo "a download from the pod on $1 ($2) stalls"
}
overlay() {
	[ "$1" != "$NODE" ] || return 0
	if ! within 10 get "$2" 6786; then
		echo "cannot reach the node $1 ($2)"
	elif ! within 5 get "$2" 6785; then
		echo "traffic with the node $1 ($2) bypasses the overlay, so it is not encrypted"
	elif [ "$(get "$2" 6785 large | wc -c)" != 262144 ]; then
		echo "a download from the node $1 ($2) stalls"
	fi
}
services() {
	for address in $SERVICES; do
		within 20 get "$address" 80 || { echo "cannot reach the Service at $address"; continue; }
		for _ in 1 2 3 4 5 6 7 8; do
			get "$address" 80 >/dev/null ||
			    { echo "some connections to the Service at $address fail"; break; }
		done
	done
}
dns() { within 20 get server 80 || echo "cannot reach the Service by its name"; }
unprotected() { within 5 get "$2" 8081 || echo "cannot reach port 8081 on $1 ($2) without a policy"; }
refused() { ! nc -z -w 1 "$1" 8081; }
policy() {
	within 15 refused "$2" || echo "reaches the pod on $1 ($2) although a policy forbids it"
	within 3 get "$2" 8080 || echo "cannot reach the pod on $1 ($2) although a policy allows it"
}
admitted() {
	for address in $SERVICES; do
		for _ in 1 2 3 4 5 6 7 8; do
			get "$address" 80 >/dev/null && continue
			echo "a client that a policy allows cannot use the Service at $address;" \
			    "kube-proxy hides clients unless its --cluster-cidr is the range of weaved"
			break
		done
	done
}
say() { echo "$1" | nc -u -q 0 ${3:+-s "$3"} "$2" 9; }
heard() { say "own $1" "$1" && get "$1" 8080 | grep -q "own $1"; }
# Sends from an address for documentation, and then from its own. The server has
# the first message, if at all, before the second.
guard() {
	for to in $(own); do
		case $to in
		*:*) from=2001:db8::1 flag=nodad ;;
		*) from=192.0.2.1 flag= ;;
		esac
		get "$to" 8080 >/dev/null
		# shellcheck disable=SC2015 # each of the three may fail
		ip address add $from dev eth0 $flag && say "forged $to" "$to" $from &&
		    ip address del $from dev eth0 2>/dev/null ||
		    { echo "cannot try to send from $from"; continue; }
		within 10 heard "$to" || echo "the pod at $to hears nothing by UDP"
		! get "$to" 8080 | grep -q "forged $to" ||
		    echo "a pod can send from an address that is not its own"
	done
}
