/*
 * The resolver process calls getaddrinfo(3) for peers that are configured by
 * name, so that no other process parses what a name server sent.
 */
#include <sys/socket.h>

#include <netdb.h>
#include <string.h>

#include "common/sockaddr.h"
#include "weaved/privsep/child.h"

static dispatch_handler resolver_handle_lookup;

static const struct dispatch_entry table[] = {
    CHILD_DISPATCH,
    DISPATCH(IMSG_LOOKUP, struct imsg_lookup, resolver_handle_lookup),
};

static void
resolver_collect(
    const struct addrinfo *list, int family, struct imsg_resolved *answer)
{
	const size_t max = sizeof(answer->addrs) / sizeof(answer->addrs[0]);

	for (; list != NULL && answer->naddrs < max; list = list->ai_next) {
		union sockaddr_ip found = {0};

		if (list->ai_family != family ||
		    list->ai_addrlen > sizeof(found))
			continue;
		memcpy(&found, list->ai_addr, list->ai_addrlen);
		answer->addrs[answer->naddrs] = sockaddr_get(&found).addr;
		if (!ipaddr_needs_zone(answer->addrs[answer->naddrs]))
			answer->naddrs++;
	}
}

/*
 * Looks up one name at a time. A slow name server delays only other lookups,
 * not the engine.
 */
static void
resolver_handle_lookup(void *arg, struct imsg *imsg)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct imsg_resolved answer = {0};
	struct imsg_lookup *message = imsg->data;
	struct addrinfo *list;
	int error;

	message->host[sizeof(message->host) - 1] = '\0';
	answer.target = message->target;
	error = getaddrinfo(message->host, NULL, &hints, &list);
	if (error != 0)
		strlcpy(
		    answer.error, gai_strerror(error), sizeof(answer.error));
	else {
		/* IPv4 comes first, in case there are too many addresses. */
		resolver_collect(list, AF_INET, &answer);
		resolver_collect(list, AF_INET6, &answer);
		freeaddrinfo(list);
		if (answer.naddrs == 0)
			strlcpy(answer.error, "no usable address",
			    sizeof(answer.error));
	}
	child_send(IMSG_RESOLVED, 0, &answer, sizeof(answer));
}

void
resolver_main(void)
{
	child_init(
	    PROC_RESOLVER, table, sizeof(table) / sizeof(table[0]), NULL);
	child_run();
}
