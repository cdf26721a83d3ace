/* Hosts whose engines have several lanes, under the load of many flows. */
#ifndef LIB_HOSTS_LANES_H
#define LIB_HOSTS_LANES_H

#include "regress/lib/test.h"
#include "regress/lib/traffic/load.h"
#include "regress/lib/hosts/pair.h"

/* The source ports of four lanes, as lanes_send_from() takes them. */
#define LANES_FOUR "6783 61008 61009 61010"
#define LANES_SHARED "6783"
/*
 * A rule of nftables for the mesh's packets that are no tests. A test is short,
 * or as large as the underlay allows by IPv6 or IPv4.
 */
#define LANES_FRAMES \
	"udp dport 6783 udp length > 300 udp length != { 1460, 1480 }"

/*
 * Defines the cases NAME and NAME_tsan. The second one runs the weaved that was
 * built with ThreadSanitizer.
 */
#define LANES_CASES(name)              \
	static void name##_body(void); \
	TEST(name)                     \
	{                              \
		name##_body();         \
	}                              \
	TEST(name##_tsan)              \
	{                              \
		lanes_use_tsan();      \
		name##_body();         \
	}                              \
	static void name##_body(void)

void lanes_use_tsan(void);
/* Sets the option "workers", and begins to note the host's source ports. */
void lanes_option(struct host *host, int workers);
/* Makes a pair with four workers on each host. */
struct pair lanes_pair(enum net_cipher cipher);
/*
 * Returns true if the load passes, and the host meanwhile sends frames from
 * exactly these ports.
 */
bool lanes_send_from(struct host *host, struct load *load, const char *ports);
/*
 * Waits until the host sends from these ports. Requires that nothing is lost or
 * late for a moment after that.
 */
void lanes_require(struct host *host, struct load *load, const char *ports);
/* Like lanes_require(), for four lanes on each host. */
void lanes_require_pair(struct pair *pair, struct load *load);
/* Starts the pair and a load between its pods; then lanes_require_pair(). */
struct load *lanes_start(struct pair *pair);
/*
 * Stops the daemons under load, so that ThreadSanitizer sees that too. Includes
 * load_stop() and net_check().
 */
void lanes_finish(struct net *net, struct load *load);

#endif
