# Functions that make ipBlocks. A network is a text such as "10.1.0.0/16".

def is_ipv6: contains(":");
def prefix_length: split("/")[1] | tonumber;
def ipv4_number: split("/")[0] | split(".") | reduce .[] as $byte (0; . * 256 + ($byte | tonumber));
def leading($length): ipv4_number / pow(2; 32 - $length) | floor;
def private_networks: "10.0.0.0/8", "100.64.0.0/10", "169.254.0.0/16", "172.16.0.0/12",
	"192.168.0.0/16", "fc00::/7", "fe80::/10";
def everywhere($ipv6): if $ipv6 then "::/0" else "0.0.0.0/0" end;
def single: . + if is_ipv6 then "/128" else "/32" end;
# Of IPv6 networks, this knows only that ::/0 has all others.
def lies_in($outer): ($outer | prefix_length) as $length |
	is_ipv6 == ($outer | is_ipv6) and prefix_length > $length and
	if is_ipv6 then $length == 0 else leading($length) == ($outer | leading($length)) end;
# Of two IPv6 networks, this never knows it.
def is_apart_from($other): . as $self | is_ipv6 != ($other | is_ipv6) or
	(is_ipv6 or . == $other or lies_in($other) or ($other | lies_in($self)) | not);
def block(holes): . as $cidr | [holes | select(lies_in($cidr))] as $holes |
	{ipBlock: ({cidr: $cidr} + ($holes | map(select(. as $hole |
		any($holes[]; . as $other | $hole | lies_in($other)) | not)) | unique |
		if . == [] then {} else {except: .} end))};

# Takes addresses, and returns the networks that they are probably in. The
# neighbours of a public IPv4 address may belong to anybody.
def networks_around:
	(map(select(is_ipv6) | split("::") | map(split(":")) |
		.[0] + [range(8 - (add | length)) | "0"] + .[1] |
		.[:4] | join(":") | sub("(:0)+$"; "") + "::/64") | unique[]),
	(map(select(is_ipv6 | not) | single) | group_by(leading(16))[] |
		if .[0] as $first | any(private_networks; . as $net | $first | lies_in($net)) | not
		then unique[]
		else first(range(24; 15; -1) as $length |
			select(map(leading($length)) | unique | length == 1) |
			(.[0] | leading($length) * pow(2; 32 - $length)) as $number |
			[range(24; -1; -8) | ($number / pow(2; .) | floor) % 256 | tostring] |
			join(".") + "/\($length)") end);
