# Reads the Events that the nodes write about refused connections; see
# weaved/kube/events/event_object.c. The users of a namespace may write Events,
# too, so those of another form are left out.

def is_text: type == "string";
def is_end: (.Name | is_text) and all(.Namespace, .Kind, .Node, .Address | values; is_text) and
	(.Namespace == null or all(.Labels | to_entries[].value; is_text));
def is_refusal: all(.Client, .Server, .ServerAddress, .Protocol, .Refusers[],
		(.ServerName, .DNS | values), (.ClientIsolatedBy, .ServerIsolatedBy | values[]),
		(.EgressClusterRules, .IngressClusterRules | values[].Policy); is_text) and
	(.Refusers | type) == "object" and (.Port | type) == "number" and
	all(.ClientWorkload, .ServerWorkload; is_end);

# Takes an Event. Returns a row as in "weavectl policy denied", with the Event's pod.
def refusal: . as $event | "\(.involvedObject.namespace)/\(.involvedObject.name)" as $pod |
	[try (.metadata.annotations["weaved/refusal"] | fromjson |
		select(is_refusal and (.Client == $pod or .Server == $pod)) |
		{Node: $event.source.host} + . + {Pod: $pod, Packets: ($event.count // 1),
			SecondsAgo: ([now - ($event.lastTimestamp | fromdate) | floor, 0] | max)})][];

# Takes a list of Events. Within a namespace, the client's Event stands for both.
def refusals: def flow_key: [.ClientWorkload.Name, .ServerWorkload.Name, .Port, .Protocol, .Refusers] | tojson;
	[.items[] | refusal] | INDEX(.[] | select(.Pod == .Client); flow_key) as $of_clients |
	map(select(.Pod == .Client or $of_clients[flow_key] == null));
