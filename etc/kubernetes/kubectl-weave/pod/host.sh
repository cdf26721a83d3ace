# The test's server on a node's own network. weaved drops what other nodes send to
# port 6785 outside the overlay; port 6786 has no such rule.

cd /tmp && head -c 262144 /dev/urandom >large && : >heard &&
httpd -p 6786 && exec httpd -f -p 6785
