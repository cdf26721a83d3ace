/* Converts between endpoints and the addresses that socket calls take. */
#ifndef COMMON_SOCKADDR_H
#define COMMON_SOCKADDR_H

#include <sys/socket.h>

#include <netinet/in.h>

#include "common/addr.h"

/* The largest member comes first, so that {0} clears all bytes. */
union sockaddr_ip {
	struct sockaddr_in6 sin6;
	struct sockaddr_in sin;
	struct sockaddr sa;
};

/*
 * Returns the length of the address, whose family is in out->sa.sa_family. An
 * IPv4 address gets AF_INET, which Linux also accepts as the destination of a
 * datagram on a socket of both families.
 */
socklen_t sockaddr_put(struct endpoint ep, union sockaddr_ip *out);
/* Returns a zeroed endpoint if the family is not one of IP. */
struct endpoint sockaddr_get(const union sockaddr_ip *in);

#endif
