#include "regress/lib/hosts/table_owner.h"

#define REPLACE "delete table %s; add table %s { flags owner; }\n"

FILE *
table_own(struct net *net, int ns, const char *table)
{
	FILE *owner;

	net_enter(ns);
	owner = popen("exec nft -i >/dev/null", "we");
	net_leave(net);
	ATF_REQUIRE(owner != NULL);
	/*
	 * One line is one transaction, so netcfg cannot get in between. The
	 * first fails for a table with the flag "persist", and the second for
	 * one that does not exist.
	 */
	fprintf(owner, "add table %s; " REPLACE REPLACE, table, table, table,
	    table, table);
	fflush(owner);
	NET_WAIT(net_try(ns, "nft list table %s 2>&1 | grep -q 'flags owner'",
		     table) == 0);
	return owner;
}
