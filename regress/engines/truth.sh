# shellcheck shell=bash
# A step of check.sh: "weavectl doctor" must agree with a container's own wget.

wget_is() {		# works|fails client target
	local truth=works

	on 1 docker exec "$2" timeout 8 wget -q -O /dev/null "http://$3/bin/busybox" || truth=fails
	[ $truth = "$1" ]
}

# agrees works|fails CLIENT TARGET [PATTERN]: waits until wget has this result on
# host 1. Doctor then gets one try, and must also print the pattern.
agrees() {
	local said verdict=works

	eventually wget_is "$@"
	said=$(on 1 weavectl doctor "$2" "$3" 2>&1) || verdict=fails
	wget_is "$@" 2>/dev/null || fail "the result of wget $3 has changed"
	[ $verdict = "$1" ] || fail "wget $3 $1 in $2, but doctor says:"$'\n'"$said"
	grep -E -m 1 -e "${4:-^ok +answer}" <<<"$said" || fail "doctor does not say ${4:-ok}:"$'\n'"$said"
	! grep 'ip expose' <<<"$said" || fail "containers need no address of the host"
}

truth_container() {	# host name option...
	on "$1" docker run -d --init --name "$2" "${@:3}" busybox httpd -f -h / >/dev/null
}

truth_rule() {		# host family hook rule
	on "$1" nft "table $2 truth { chain c { type filter hook $3 priority -10; $4; }; }"
}

truth_of_names() {
	agrees works asker far:80 '^ok +dns'
	agrees works asker far.weave.local:80
	agrees works deaf near:80 '^ok +dns'
	agrees works deaf 10.32.9.2:80
	agrees fails deaf far:80 '^problem +dns .* --dns'
	agrees fails asker nobody:80 '^problem +dns'
	agrees works aliased alias:80 'resolves alias to 10.32.9.2'
	agrees fails aliased far:80 'resolves far to 10.32.9.99'
	truth_rule 1 inet input 'th dport 53 drop'
	agrees fails asker far:80 '^problem +dns'
	on 1 nft delete table inet truth
}

truth_of_the_way_out() {
	agrees works asker 10.0.1.12:8080 '^ok +route .* outside the mesh'
	on 1 weavectl doctor 10.0.1.12:8080 >/dev/null || fail "doctor finds a problem without a client"
	on 1 iptables -I DOCKER-USER -p tcp --dport 8080 -j DROP
	agrees fails asker 10.0.1.12:8080 '^problem .* chain DOCKER-USER'
	on 1 iptables -D DOCKER-USER 1
	on 1 sysctl -qw net.ipv4.ip_forward=0
	agrees fails asker 10.0.1.12:8080 '^problem .* forwarding'
	on 1 sysctl -qw net.ipv4.ip_forward=1
}

truth_of_the_mesh() {
	agrees fails asker far:81 '^problem .* refuses TCP port 81'
	agrees fails apart 10.32.9.2:80 '^problem +route .* outside the mesh'
	truth_rule 2 bridge forward 'ip protocol icmp drop'
	agrees works asker far:80
	truth_rule 2 bridge forward 'tcp dport 80 drop'
	agrees fails asker far:80 '^problem .* has left this host'
	on 2 nft delete table bridge truth
	truth_rule 2 bridge forward 'meta length > 1000 drop'
	agrees fails asker far:80 '^problem .* small packets'
	on 2 nft delete table bridge truth
	on 2 systemctl stop weaved
	agrees fails asker 10.32.9.2:80 '^problem +path'
	agrees works asker near:80
}

step_truth() {
	local mesh=(--net=weave --dns 172.17.0.1)

	WEAVED='' begin trixie
	follow_readme
	follow_docker
	on 1 docker network create -d weave --ipam-driver weave --subnet 10.33.1.0/24 other >/dev/null
	truth_container 2 far "${mesh[@]}" --ip 10.32.9.2 -p 8080:80
	truth_container 1 near "${mesh[@]}"
	truth_container 1 asker "${mesh[@]}"
	truth_container 1 deaf --net=weave
	truth_container 1 aliased "${mesh[@]}" --add-host alias:10.32.9.2 --add-host far:10.32.9.99
	truth_container 1 apart --net=other
	truth_of_names
	truth_of_the_way_out
	truth_of_the_mesh
	echo "ok: doctor agrees with wget"
}
