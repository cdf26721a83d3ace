#!/bin/sh
# Runs in a pod, and uses application.yaml until /tmp/stop exists. It writes a line
# for each request to /tmp/log, and "end" at last. No request is repeated.
#
#   visitor.sh OTHER-NODE EDGE-POD-THERE SECONDS-FOR-A-REQUEST
cd /tmp || exit
exec >log 2>/dev/null
rm -f stop
for target in web.default.svc.cluster.local. "$1:30080" "$1:8080"; do
	until [ -e stop ]; do
		if timeout "$3" wget -q -t 1 -O /dev/null "http://$target/"; then echo ok; else echo "$(date +%T) failed: $target"; fi
		sleep 0.5
	done &
done
{
	until [ -e stop ]; do echo MARKER-long.; sleep 1; done
	echo last
} | nc -N -w 10 "$2" 7000 | grep -qx last || echo "$(date +%T) failed: the long connection"
wait
echo end
