#!/bin/sh
# Prints those peers of peers.sh that need a module, if this kernel has it. Says
# on standard error which ones are missing.

offer() {		# peer what command...
	peer=$1 what=$2
	shift 2
	if unshare --net "$@" 2>/dev/null; then
		echo "$peer"
	else
		echo "bench: this kernel lacks $what, so $peer is left out" >&2
	fi
}

offer wireguard-kernel WireGuard ip link add wg type wireguard
offer weaved-esp ESP ip xfrm state add src 10.90.0.1 dst 10.90.0.2 proto esp \
    spi 256 aead 'rfc4106(gcm(aes))' "0x$(printf '%040d' 1)" 128
