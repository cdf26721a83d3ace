#include <arpa/inet.h>
#include <string.h>

#include "common/sockaddr.h"

socklen_t
sockaddr_put(struct endpoint ep, union sockaddr_ip *out)
{
	memset(out, 0, sizeof(*out));
	if (!ipaddr_is_ipv4(ep.addr)) {
		out->sin6.sin6_family = AF_INET6;
		out->sin6.sin6_port = htons(ep.port);
		memcpy(&out->sin6.sin6_addr, &ep.addr, sizeof(ep.addr));
		return sizeof(out->sin6);
	}
	out->sin.sin_family = AF_INET;
	out->sin.sin_port = htons(ep.port);
	out->sin.sin_addr.s_addr = htonl(ipaddr_ipv4(ep.addr));
	return sizeof(out->sin);
}

struct endpoint
sockaddr_get(const union sockaddr_ip *in)
{
	struct endpoint ep = {0};

	if (in->sa.sa_family == AF_INET) {
		ep.addr = ipaddr_from_ipv4(ntohl(in->sin.sin_addr.s_addr));
		ep.port = ntohs(in->sin.sin_port);
	} else if (in->sa.sa_family == AF_INET6) {
		memcpy(&ep.addr, &in->sin6.sin6_addr, sizeof(ep.addr));
		ep.port = ntohs(in->sin6.sin6_port);
	}
	return ep;
}
