# Reads the hash of the Secret's password, and prints whether this pod was started
# with another one.

read -r wanted
stale=true
[ "$(printf %s "$WEAVE_PASSWORD" | base64 | tr -d '\n' | sha256sum)" != "$wanted  -" ] || stale=false
printf '{"Extra": {"stale": %s}}\n' $stale
