/* Which drop counter doctor blames, with played files and programs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/net/netlink_message.h"
#include "regress/lib/test.h"
#include "weavectl/doctor/drops.h"

static struct {
	const char *name; /* of the file, or of the program */
	const char *format; /* of the text, with one counter */
} source;
static char text[512];
static bool programs_hang;
static unsigned hung; /* programs that have used up their time */
static const char *tables[2]; /* of iptables-legacy, for each family */

static FILE *
open_text(const char *contents)
{
	return contents == NULL
	    ? NULL
	    : fmemopen((char *)(uintptr_t)contents, strlen(contents), "r");
}

FAKE(FILE *, fopen, const char *path, const char *mode)
{
	FILE *file;

	if (strstr(path, "tables_names") != NULL)
		return open_text(tables[strstr(path, "ip6") != NULL]);
	if (strstr(path, source.name) == NULL)
		return NULL;
	file = open_text(text);
	setbuf(file, NULL);
	return file;
}

FAKE(FILE *, confine_run, const char *const *argv)
{
	return strcmp(argv[0], source.name) == 0 ? open_text(text) : NULL;
}

FAKE(bool, confine_end, FILE *output)
{
	if (output != NULL)
		fclose(output);
	hung += programs_hang;
	return !programs_hang;
}

FAKE(int, netlink_dump, struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg)
{
	nlmsg_free(msg);
	return 0;
}

/* Returns the blamed counter after the digit at "#" has gone from 1 to 3. */
static const char *
blamed(void)
{
	static struct drops drops;
	const size_t at = strcspn(source.format, "#");

	drops = (struct drops){0};
	strlcpy(text, source.format, sizeof(text));
	text[at] = '1';
	drops_open(&drops);
	ATF_CHECK_EQ(
	    tables[0] != NULL || tables[1] != NULL, drops_has_legacy(&drops));
	drops_sample(&drops, NULL);
	text[at] = '3';
	drops_sample(&drops, NULL);
	for (int i = 0; i < 3; i++) {
		FILE *file =
		    (FILE *[]){drops.snmp, drops.netstat, drops.ipsec}[i];

		if (file != NULL)
			fclose(file);
	}
	free(drops.list);
	return drops.most.name;
}

TEST(only_a_rising_counter_of_drops_is_blamed)
{
	static const char *const rows[][3] = {
	    {"snmp", "Ip: InDiscards FragFails\nIp: 9 #\n", "Ip: FragFails"},
	    {"snmp", "Ip: InReceives FragFails\nIp: # 9\n", ""},
	    {"netstat", "TcpExt: ListenDrops\nTcpExt: #\n",
		"TcpExt: ListenDrops"},
	    {"xfrm", "XfrmInError 9\nXfrmInNoPols #\n", "XfrmInNoPols"},
	    {"iptables-legacy-save", ":INPUT DROP [#:0]\n",
		"iptables-legacy-save: policy DROP of INPUT"},
	    {"iptables-legacy-save", ":INPUT ACCEPT [#:0]\n", ""},
	    {"iptables-legacy-save", "[#:0] -A X -j DROP\n",
		"iptables-legacy-save: -A X -j DROP"},
	    {"iptables-legacy-save", "[#:0] -A X -j ACCEPT\n", ""},
	    {"iptables-legacy-save", "[#:0] -A X -j ACCEPT\n-A X -j DROP\n",
		""},
	    {"iptables-legacy-save", "[9:0] -A X# -j DROP\n", ""},
	    {"ip6tables-legacy-save", "[#:0] -A X -j REJECT\n",
		"ip6tables-legacy-save: -A X -j REJECT"}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		source.name = rows[i][0];
		source.format = rows[i][1];
		tables[0] = strstr(source.name, "ipt") ? "filter\n" : NULL;
		tables[1] = strstr(source.name, "ip6") ? "filter\n" : NULL;
		CHECK_TEXT(rows[i][2], blamed());
	}
}

TEST(program_that_hangs_is_not_run_again)
{
	source.name = "snmp";
	source.format = "#";
	tables[0] = tables[1] = "raw\nfilter\n";
	programs_hang = true;
	blamed();
	ATF_CHECK_EQ(1, hung);
}
