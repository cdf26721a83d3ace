# shellcheck shell=bash
# Steps of check.sh for hosts that "weavectl init --docker" and "join --docker" set
# up: containers must behave as on Docker's own bridge.

# Like readme, with the option for Docker and with the N-th container.
readme_with_docker() {	# N
	readme "$1" | sed -E 's/weavectl (init|join)/& --docker/'
	grep '^    docker run' README.md | sed -n "$1p"
}

# The README's commands for Docker, on new hosts.
step_docker() {
	local token said

	WEAVED='' begin trixie
	cp "$WEAVED" "$HOSTS/share/"
	said=$(on 1 sh -ec "$(readme_with_docker 1)" 2>&1) || fail "$said"
	token=$(grep ^weaved1_ <<<"$said")
	readme_with_docker 2 >"$HOSTS/share/join"
	paste_into 2 "$token"
	grep '3 packets received' "$HOSTS/share/screen"
	on 1 sh -ec "$(grep 'docker run' <<<"$said")" | grep 'inet 10.32.'
	on 1 weavectl init --docker 2>&1 | grep 'nothing changed'
	on 2 weavectl join --docker 2>&1 </dev/null | grep 'nothing changed'
	all_ok "the README's commands, with Docker $(on 1 docker version -f '{{.Server.Version}}')"
}

make_nginx_image() {
	local image=$HOSTS/nginx

	etc/deps.sh nginx
	mkdir -p "$image"/{etc/nginx,var/lib/nginx,var/log/nginx,run}
	ldd /usr/sbin/nginx | grep -o '/[^ ]*' | xargs cp --parents -t "$image" /usr/sbin/nginx
	echo root:x:0:0::/: >"$image/etc/passwd"
	echo root:x:0: >"$image/etc/group"
	cat >"$image/etc/nginx/nginx.conf" <<-END
	daemon off;
	user root;
	events {}
	http { server { location / { proxy_pass http://app; } } }
	END
	hosts image nginx:latest "$image"
}

# One file for both networks. nginx looks "app" up only at its start, and exits if
# that fails.
compose_file() {
	cat <<-'END'
	x-service: &service {restart: always, init: true, dns: 172.17.0.1, networks: [net]}
	services:
	  app: {<<: *service, image: busybox, command: "sh -c 'echo served >index.html; exec httpd -f'"}
	  proxy: {<<: *service, image: nginx, command: /usr/sbin/nginx, ports: ["8088:80"], depends_on: [app]}
	networks:
	  net: {name: "${NETWORK}", external: true}
	END
}

compose() { on "$1" env -C /site NETWORK="$network" docker compose --progress quiet "${@:2}"; }
is_served() { on 0 curl -sm 5 "http://10.0.1.1$proxy:8088/" | grep -x served; }

# Once the application listens, the first request must succeed.
check_request() {
	eventually compose 1 exec app wget -qO- 127.0.0.1
	is_served >/dev/null || fail "on the network $network, after $1"
}

# live_through NETWORK HOST: the application is on host 1, and nginx on this one.
live_through() {
	local network=$1 proxy=$2 step n

	compose 1 up -d app
	compose "$proxy" up -d --no-deps proxy
	eventually is_served
	for step in 'restart --no-deps' 'up -d --force-recreate --no-deps' 'restart --no-deps'; do
		# shellcheck disable=SC2086 # a list of words
		compose 1 $step app
		check_request "$step"
		on 1 systemctl restart weaved
		eventually is_served
	done
	for n in 1 2; do compose $n down; done
	compose 1 up -d app
	compose "$proxy" up -d --no-deps proxy
	eventually is_served
	for n in $(seq "$proxy"); do on "$n" systemctl restart docker; done
	eventually is_served
	for n in 1 2; do compose $n down; done
	echo "ok: nginx reaches its application on the network $network"
}

step_nginx() {
	local n

	make_nginx_image
	for n in 1 2; do compose_file | on $n sh -c 'mkdir -p /site && cat >/site/compose.yaml'; done
	on 1 docker network create own
	live_through own 1
	live_through weave 2
}

apps=(app{0..9})

# Starts an nginx on host 2 that passes /NAME/ to the container NAME.
start_front() {
	local app

	{
		echo 'daemon off; user root; events {} http { server { proxy_connect_timeout 1;'
		for app in "${apps[@]}"; do echo "location /$app/ { proxy_pass http://$app/; }"; done
		echo '} }'
	} >"$HOSTS/share/front.conf"
	on 2 docker run -d --name front --restart always --net=weave --dns 172.17.0.1 -p 8089:80 \
	    -v /share:/share nginx /usr/sbin/nginx -c /share/front.conf
}

# Prints how many containers answer through nginx. Each answers with its name.
count_answers() {
	local app answer count=0

	for app in "${apps[@]}"; do
		answer=$(on 0 curl -fsm 5 "http://10.0.1.12:8089/$app/") || continue
		[ "$answer" = "$app" ] || echo "$answer for $app" >>"$HOSTS/wrong"
		count=$((count + 1))
	done
	echo $count
}

all_answer() { [ "$(count_answers)" = ${#apps[@]} ]; }

all_run() {
	on 2 docker exec client sh -ec "for app in ${apps[*]}; do timeout 5 wget -qO- \$app | grep -x \$app; done"
}

# Without names from Docker, nginx has to look the containers up again.
check_front() {		# after what
	local found=${#apps[@]} version

	eventually all_run
	version=$(on 1 docker version -f '{{.Server.Version}}')
	if [ "${version%%.*}" -lt 29 ]; then
		found=$(count_answers)
		on 2 docker kill -s HUP front >/dev/null
	fi
	eventually all_answer
	[ ! -e "$HOSTS/wrong" ] || fail "after $1, nginx has reached $(cat "$HOSTS/wrong")"
	echo "ok: after $1 of Docker $version, nginx finds $found containers, and no wrong one"
}

# Docker starts its containers in any order. Needs the image of step_nginx.
step_restarts() {
	local app n

	for app in "${apps[@]}"; do
		on 1 docker run -d --init --restart always --net=weave --name "$app" busybox \
		    sh -c "echo $app >index.html; exec httpd -f" >/dev/null
	done
	on 2 docker run -d --init --name client --net=weave --dns 172.17.0.1 busybox
	eventually all_run
	start_front
	eventually all_answer
	for n in 1 2 3 4 5; do
		on 1 sh -c 'systemctl reset-failed docker && systemctl restart docker'
		check_front "restart $n"
	done
	on 1 sh -c 'systemctl reset-failed docker && systemctl kill -s KILL --kill-whom=main docker'
	eventually on 1 docker version
	check_front "a crash"
	on 1 systemctl stop docker.socket docker
	for n in "a boot" "a power cut"; do
		hosts stop 1
		hosts start 1
		check_front "$n"
	done
	on 1 docker rm -f "${apps[@]}" >/dev/null
	on 2 docker rm -f front client >/dev/null
}

# Runs a container on host 2 that is in the mesh and in one more network.
run_beside() {		# name, options of the network
	on 2 docker network create "${@:2}" "$1"
	on 2 docker run -d --init --name "$1" --net=weave --net="$1" --dns 172.17.0.1 busybox httpd -f
}

leaks() {
	on 2 nft flush set ip uplink seen
	! on 2 docker run --rm --net=apart busybox ping -c 1 -W 1 "$1" || fail "the networks are not apart"
	on 2 nft list set ip uplink seen | grep -wF "$1"
}

step_networks() {
	local hello

	on 1 docker start hello
	run_beside named -o com.docker.network.bridge.name=br-shop
	eventually reaches 2 named hello
	run_beside lan -d macvlan -o parent=eth0 --subnet 10.0.1.0/24 --ip-range 10.0.1.128/28
	eventually on 2 sh -c 'weavectl status | grep macvlan'
	on 2 docker rm -f lan
	echo "ok: names beside a bridge with a name, and a note beside macvlan"

	hello=$(on 2 weavectl dns lookup hello)
	on 2 docker network create -d weave --ipam-driver weave --subnet 10.33.9.0/24 apart
	on 2 nft 'table ip uplink { set seen { type ipv4_addr; flags dynamic; }
	    chain c { type filter hook postrouting priority 200; oif eth0 add @seen { ip daddr }; }; }'
	! leaks "$hello" || fail "a packet for a container has left in clear"
	on 2 sh -c 'echo "drop-leaks: no" >>/etc/weaved/weaved.conf && weavectl config reload'
	leaks "$hello" || fail "the test sees no leak without drop-leaks"
	on 2 sh -c 'sed -i /^drop-leaks/d /etc/weaved/weaved.conf && weavectl config reload'
	on 2 nft flush set ip uplink seen
	! on 2 docker run --rm --net=host busybox ping -c 1 -W 1 "$hello" || fail "host 2 is in the mesh"
	! on 2 nft list set ip uplink seen | grep -wF "$hello" || fail "the host's packet has left in clear"
	echo "ok: no packet for the range leaves in clear"

	on 2 sh -c 'cat >/etc/docker/daemon.json && systemctl restart docker' \
	    <<<"{$(section containers Docker | grep -o '"dns": [^]]*]')}"
	on 2 docker run --rm --net=weave busybox ping -c 1 hello
	all_ok "names without --dns"
}
