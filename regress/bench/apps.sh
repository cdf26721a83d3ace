# shellcheck shell=sh disable=SC2154 # variables of measure.sh
# Tests with real applications: the servers run in pod b, their clients in pod
# a. measure.sh sources this file.

app_servers() {
	head -c 1000 /dev/urandom >"$work/small"
	head -c 1000000 /dev/urandom >"$work/large"
	cat >"$work/nginx.conf" <<-END
	daemon off; master_process off; pid $work/nginx.pid; error_log stderr;
	events { }
	http {
		access_log off; sendfile on; keepalive_requests 1000000;
		server { listen 80 backlog=4096; root $work; }
	}
	END
	start "$to" nginx nginx -e stderr -c "$work/nginx.conf"
	start "$to" redis redis-server --save '' --protected-mode no
	await 10 within "$from" redis-cli -h "$over_b" ping &&
	    await 10 test -s "$work/nginx.pid"
}

# These two print a line "METRIC REQUESTS-A-SECOND".
http() {		# metric file option...
	metric=$1 file=$2
	shift 2
	within "$from" wrk -t 1 -d $((2 * seconds)) "$@" "http://$over_b/$file" |
	    awk -v metric="$metric" '/Non-2xx/ { exit }
		/^Requests.sec/ && $2 > 0 { print metric, $2 }' | grep .
}

redis() {		# metric clients requests
	within "$from" redis-benchmark -h "$over_b" -t get --csv -c "$2" \
	    -n $(($3 * seconds)) | sed -n "s/^.GET.,.\([0-9.]*\).*/$1 \1/p" | grep .
}

test_app_keepalive() {
	http keepalive small -c 32
}

test_app_connect() {
	http connect small -c 16 -H 'Connection: close'
}

test_app_download() {
	http download large -c 8
}

test_app_redis() {
	redis redis 50 40000
}

test_app_single() {
	redis single 1 6000
}

# Prints Mbit/s of one TCP stream without its first second, if host a sends at
# this rate.
limited() {		# rate burst
	within "$a" tc qdisc add dev under root tbf rate "$1" burst "$2" \
	    latency 10ms || return
	tcp $((2 * seconds)) -O 1
	measured=$?
	within "$a" tc qdisc delete dev under root && return $measured
}

test_app_gigabit() {
	rate=$(limited 1gbit 512k) && echo "gigabit $rate"
}

# Without GRO, because one verdict would drop all the packets that it has joined.
test_app_lossy() {
	offloads "$b" off off && within "$b" nft 'table netdev loss { chain in {
	    type filter hook ingress device under priority 0
	    numgen random mod 100 == 0 drop; }; }' &&
	    rate=$(limited 1gbit 512k)
	measured=$?
	within "$b" nft delete table netdev loss && underlay &&
	    [ $measured = 0 ] && echo "lossy $rate"
}

# Prints how many bytes pod b has received.
pod_bytes() {
	ip -n "$to" -s -j link show | jq 'map(.stats64.rx.bytes) | add'
}

# Cards of 10 Gbit/s cut and join packets themselves. Also prints the CPU time
# for a gigabyte, seconds: of all daemons, and of their busiest process.
test_app_ten() {
	offloads "$a" on on && offloads "$b" on on &&
	    bytes=$(pod_bytes) && process_ticks >"$work/ticks" &&
	    rate=$(limited 10gbit 4m) && after=$(process_ticks) &&
	    bytes=$(($(pod_bytes) - bytes))
	measured=$?
	underlay && [ $measured = 0 ] || return
	echo "ten $rate"
	echo "$after" | paste - "$work/ticks" | awk -v hz="$hz" -v bytes="$bytes" '
	    { used = ($1 - $2) / hz / bytes * 1e9; all += used }
	    used > most { most = used }
	    END { print "ten_cpu", all + 0; print "ten_engine", most + 0 }'
}
