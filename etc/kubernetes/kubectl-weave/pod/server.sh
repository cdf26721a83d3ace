# The server of the test.

# shellcheck disable=SC2086 # an option and an address
cd /tmp && head -c 262144 /dev/urandom >large && : >heard &&
if grep -qs eth0 /proc/net/if_inet6; then any="-6 ::"; else any=0.0.0.0; fi &&
httpd -p 8080 && httpd -p 8081 && exec nc -d -u -l -k $any 9 >>heard
