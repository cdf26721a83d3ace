/* The table of commands, in the order in which the help lists them. */
#include "common/output/map.h"
#include "weavectl/command.h"
#include "weavectl/doctor/doctor.h"
#include "weavectl/pods.h"
#include "weavectl/rotate.h"

#define NEW_PASSWORD "[--file FILE | --generate]"

#define STATUS(words, phrase, parts, view)                                   \
	{                                                                    \
		(words), "[" WATCH "]", (phrase), "", show_status, CTL_SHOW, \
		    (parts), (view)                                          \
	}

static const struct command commands[] = {
    {"status", "[" WATCH "]", "show the daemon and its warnings", "",
	show_status, CTL_SHOW, CTL_SHOW_STATUS, OUTPUT_STATUS,
	.heading = "Look at the network"},
    STATUS("status connections", "show connections, and why others failed",
	CTL_SHOW_STATUS | CTL_SHOW_CONNECTIONS, OUTPUT_CONNECTIONS),
    STATUS("status peers", "show all peers and their connections",
	CTL_SHOW_PEERS, OUTPUT_PEERS),
    STATUS("status targets", "show the addresses that this host dials",
	CTL_SHOW_TARGETS, OUTPUT_TARGETS),
    STATUS("status keys", "show cipher and key age of each connection",
	CTL_SHOW_STATUS | CTL_SHOW_CONNECTIONS, OUTPUT_KEYS),
    STATUS("status ipam", "show how many addresses each peer owns",
	CTL_SHOW_IPAM, OUTPUT_IPAM),
    STATUS("status mesh", "show which hosts are not connected directly",
	MAP_PARTS, OUTPUT_MESH),
    {"doctor", "[PEER]", "find out what is wrong here or with a peer", "host4",
	show_doctor, CTL_SHOW, DOCTOR_PARTS, .heading = "Find a fault"},
    {"bench", "PEER [SECONDS [MBITS]]",
	"measure throughput and delay to a peer", "host4 10", show_bench,
	CTL_BENCH, DOCTOR_PARTS, OUTPUT_BENCH},
    {"log", "LEVEL", "set the level: debug, info, warning, error", "debug",
	tell_log_level, CTL_LOG_LEVEL},
    {"report", NULL, "print everything as JSON, for a bug report", "", show_run,
	CTL_SHOW, CTL_SHOW_ALL, OUTPUT_REPORT},
    {"connect", "PEER...", "add peers that this host dials",
	"host4.example.net 192.0.2.7:6790", tell_targets, CTL_CONNECT,
	.heading = "Add and remove hosts"},
    {"forget", "PEER...", "remove peers that this host dials",
	"host4.example.net", tell_targets, CTL_FORGET},
    {"rmpeer", "PEER...", "take over addresses of peers that are gone", "host4",
	leave_rmpeer, CTL_RMPEER, .removes = true},
    {"reset", NULL, "leave the mesh, remove the bridge and state", "",
	leave_reset, CTL_RESET, .removes = true},
    {"ps", "[ID...]", "show which pods and namespaces are attached", "",
	call_local, .local = pods_list,
	.heading = "Connect pods and this host"},
    {"attach", "[ADDRESS...] NETNS", "connect a network namespace to the mesh",
	"10.32.0.7/12 blue", call_local, .local = pods_attach},
    {"detach", "[ADDRESS...] NETNS",
	"remove addresses, or disconnect a namespace", "blue", call_local,
	.local = pods_detach, .removes = true},
    {"expose", "[--without-masquerade] [ADDRESS/LENGTH]",
	"give this host an address in the pod network", "10.32.0.1/12",
	ip_expose, CTL_EXPOSE},
    {"hide", "[ADDRESS]", "remove addresses that expose gave this host",
	"10.32.0.1", ip_hide, CTL_HIDE, .removes = true},
    {"ip allocate", "ID [SUBNET]",
	"assign a free address to a container or name", "printer", ip_run,
	CTL_IP_ALLOCATE, .heading = "Manage addresses"},
    {"ip claim", "ID ADDRESS/LENGTH",
	"assign this address to a container or name", "printer 10.32.0.7/12",
	ip_run, CTL_IP_CLAIM},
    {"ip release", "ID [ADDRESS]", "release addresses of a container or name",
	"printer 10.32.0.7", ip_run, CTL_IP_RELEASE, .removes = true},
    {"ip list", "[ID]", "show which container has which address on this host",
	"", show_run, CTL_SHOW, CTL_SHOW_ADDRESSES, OUTPUT_ADDRESSES},
    {"claim", "[DIRECTORY]", "record which running pod has which address", "",
	call_local, .local = claim_running},
    {"claim --weave-net", "[DIRECTORY]",
	"tell Weave Net which pods have which addresses", "", claim_weave},
    {"netcheck", "SUBNET", "check that this host has no route into SUBNET",
	"10.32.0.0/12", ip_netcheck},
    {"compliance", NULL, "show how connections are encrypted", "", show_run,
	CTL_SHOW, CTL_SHOW_STATUS | CTL_SHOW_CONNECTIONS | CTL_SHOW_SECURITY,
	OUTPUT_COMPLIANCE, .heading = "Check security"},
    {"policy", NULL, "show whether network policies are in force", "", show_run,
	CTL_SHOW, CTL_SHOW_STATUS, OUTPUT_POLICIES},
    {"policy explain", "POD POD[:PORT[/PROTOCOL]]",
	"say what network policies allow between two pods, and why",
	"shop/web shop/db:5432", policy_explain, CTL_EXPLAIN, 0,
	OUTPUT_OPINIONS},
    {"policy denied", NULL, "show connections refused by network policies", "",
	policy_denied, CTL_DENIED, 0, OUTPUT_DENIALS},
    {"rotate-key", "--mesh [--force] [--hardened] " NEW_PASSWORD,
	"change the password on all hosts", "--mesh --generate", rotate_run,
	CTL_ROTATE, CTL_ROTATE_RUN, OUTPUT_ROTATION, true,
	.heading = "Change the password"},
    {"rotate-key status", "[--mesh] [--hardened]",
	"show the progress of a password change", "", rotate_run, CTL_ROTATE,
	CTL_ROTATE_STATUS, OUTPUT_ROTATION},
    {"rotate-key stage", "[--mesh [--force]] [--hardened] " NEW_PASSWORD,
	"accept a new password besides the old one", "--generate", rotate_run,
	CTL_ROTATE, CTL_ROTATE_STAGE, OUTPUT_ROTATION},
    {"rotate-key commit", "[--mesh [--force]] [--hardened]",
	"use the new password, still accept the old", "", rotate_run,
	CTL_ROTATE, CTL_ROTATE_COMMIT, OUTPUT_ROTATION},
    {"rotate-key finish", "[--mesh [--force]] [--hardened]",
	"accept only the new password", "", rotate_run, CTL_ROTATE,
	CTL_ROTATE_FINISH, OUTPUT_ROTATION, true},
    {"rotate-key abort", "[--mesh [--force]] [--hardened]",
	"undo the last step of a password change", "", rotate_run, CTL_ROTATE,
	CTL_ROTATE_ABORT, OUTPUT_ROTATION, true},
    {"reload", NULL, "read the configuration again", "", tell_reload,
	CTL_RELOAD, .heading = "Other commands"},
    {"help", "[COMMAND...]", "show how a command is used", "ip claim",
	help_run},
};

const struct command *
command_at(size_t i)
{
	return i < sizeof(commands) / sizeof(commands[0]) ? &commands[i] : NULL;
}
