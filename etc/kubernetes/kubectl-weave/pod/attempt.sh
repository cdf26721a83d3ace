# Runs in a user's pod, with whatever its image has. The arguments call one of the
# functions. It prints "yes", "no" or "unknown", and then a detail.

has() { command -v "$1" >/dev/null; }

look_up() {		# name
	if has getent; then
		said=$(timeout 15 getent ahosts "$1")
		case $? in
		0) echo "yes ${said%%[!0-9a-f.:]*}" ;;
		1) echo "unknown its getent does not work" ;;
		*) echo no ;;
		esac
		return
	fi
	# BusyBox's nslookup bypasses the resolver. Its ping uses that, and prints the
	# address even if it may not send.
	said=$(timeout 15 ping -c 1 -W 1 "$1" 2>&1)
	case $?,$said in
	*PING*\(*) said=${said#*PING*\(} && echo "yes ${said%%\)*}" ;;
	124,* | 143,* | *'bad address'*) echo no ;;
	*) echo "unknown its image has neither getent nor the ping of BusyBox" ;;
	esac
}

# shellcheck disable=SC2016 # for bash
connect() {		# host port times
	times=$3
	if has bash; then
		set -- timeout 15 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2"
	else
		case $(nc -h 2>&1) in
		*[[:space:]]-z[[:space:]]*) set -- nc -v -z -w 5 "$1" "$2" ;;
		*) echo "unknown its image has neither bash nor nc -z"; return ;;
		esac
	fi
	while [ $((times -= 1)) -ge 0 ]; do
		said=$("$@" 2>&1) && continue
		case $said in
		'' | Terminated | *'in progress') echo "no no answer" ;;
		*) echo "no ${said##*: }" ;;
		esac
		return
	done
	echo yes
}

if timeout 5 sh -c : 2>/dev/null; then
	"$@"
else
	echo "unknown its image has no program timeout"
fi
