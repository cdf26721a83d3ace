# The only place that reads sentences of weaved. Each function gives an answer of
# an older version the keys that later ones have.

# Takes a line of doctor, up to 0.8.
def with_suspect: if .Check != "answer" or .Result == "ok" or has("Suspect") then . else .Suspect = (.Advice |
	if . == "a network policy may refuse this host" then "policy"
	elif test("the packet has left this host|run weavectl doctor .* on ") then "elsewhere"
	else "" end) end;
def with_peer_address: .PeerAddress //= (.Peer // "" | sub(".* at "; ""));
# Takes a flow.
def with_depends_on_names: .DependsOnNames //= (.DecidedBy.Egress // "" | startswith("domainNames"));
