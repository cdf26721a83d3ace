/*
 * The configuration (weaved.conf(5)), from the command line, the environment,
 * the file and the defaults, in this order of precedence. A new configuration
 * is read and checked as a whole before it replaces the old one.
 */
#ifndef PARENT_CONF_CONF_H
#define PARENT_CONF_CONF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "common/addr.h"
#include "common/ctl.h"
#include "common/ipnet.h"
#include "common/log.h"
#include "common/twin.h"

/* conf_type_auto stores "auto" as 0. */
#define CONF_MTU_AUTO 0
#define CONF_WORKERS_AUTO 0
#define CONF_PATH "/etc/weaved/weaved.conf"
#define CONF_FILE_MAX 65536 /* maximum size of the configuration file, bytes */
#define CONF_PEERS_MAX 1024
#define CONF_ERROR_MAX 512

enum conf_protocol {
	CONF_PROTOCOL_WEAVE,
	CONF_PROTOCOL_MIXED,
	CONF_PROTOCOL_HARDENED
};

enum conf_encryption {
	CONF_ENCRYPTION_REQUIRED,
	CONF_ENCRYPTION_NONE
};

enum conf_cipher {
	CONF_CIPHER_AUTO,
	CONF_CIPHER_XSALSA20,
	CONF_CIPHER_LIBRARY
};

enum conf_fast_path {
	CONF_FAST_AUTO,
	CONF_FAST_YES,
	CONF_FAST_NO
};

/* What a reload does if the password has changed. */
enum conf_password_reload {
	CONF_PASSWORD_REPLACE,
	CONF_PASSWORD_ROTATE
};

enum conf_init {
	CONF_INIT_CONSENSUS,
	CONF_INIT_SEED,
	CONF_INIT_OBSERVER
};

#define CONF_SEEDS_MAX 256

struct conf_ipalloc_init {
	enum conf_init mode;
	uint32_t count; /* number of peers in the new mesh, or 0 if not given */
	uint64_t seeds[CONF_SEEDS_MAX];
	size_t nseeds;
};

enum conf_sandbox {
	CONF_SANDBOX_REQUIRED,
	CONF_SANDBOX_STRICT,
	CONF_SANDBOX_BEST_EFFORT
};

struct conf {
	char mesh[64]; /* name of the mesh, 1 to 63 printable bytes */
	enum conf_protocol protocol;
	uint32_t rekey_interval; /* 1 to 120 s */
	uint32_t reauth_interval; /* 1 to 3600 s */
	bool mesh_rotation;
	uint64_t name; /* this peer's name, or PEERNAME_UNKNOWN if not given */
	char nickname[NICKNAME_MAX];
	/* address to listen on, in host byte order; 0 means all */
	struct conf_listen {
		struct ipaddr addr;
		bool automatic; /* see descriptors_open_sockets() */
	} listen;
	uint16_t port; /* 1 to 65534, because fastdp uses port + 1 */
	char **peers; /* direct peers, each "host[:port]", without duplicates */
	size_t npeers;
	bool discovery;
	uint32_t connection_limit; /* 0 (no limit) to 65535 */
	enum conf_encryption encryption;
	enum conf_cipher cipher;
	/* path of the password file, or NULL if not given */
	char *password_file;
	/*
	 * path of the password file for protocol version 3, or NULL if version
	 * 3 has no password of its own
	 */
	char *password_hardened;
	enum conf_password_reload password_reload;
	/*
	 * the field password_file comes from option -o, which takes precedence
	 * over WEAVE_PASSWORD
	 */
	bool password_file_option;
	struct ipnet trusted[SUBNETS_MAX];
	size_t ntrusted;
	struct subnet ipalloc_range; /* len is 0 if IPAM is off */
	/*
	 * default subnet for pods; len is 0 if it is the whole IP allocation
	 * range
	 */
	struct twins twins; /* the IPv6 part of ipalloc-range */
	bool masquerade_ipv6;
	struct subnet ipalloc_subnet;
	struct conf_ipalloc_init ipalloc_init;
	/*
	 * name of the bridge, 1 to 11 bytes: its TAP device is named NAME-tap,
	 * and the kernel allows 15 bytes for the name of a device
	 */
	char bridge[16];
	uint32_t mtu; /* 576 to 65521, or CONF_MTU_AUTO */
	enum conf_fast_path fast_path;
	bool offload_tap;
	bool offload_udp_send;
	bool offload_udp_receive;
	bool coalesce;
	uint32_t workers; /* 1 to CTL_LANES_MAX, or CONF_WORKERS_AUTO */
	enum conf_sandbox sandbox;
	char *control_socket; /* absolute path of at most 107 bytes */
	char *state_directory; /* absolute path */
	enum log_level log;
	/* address of the metrics endpoint, which is off if port is 0 */
	struct endpoint metrics;
	struct endpoint status;
	struct endpoint dns; /* of the responder; names are off if port is 0 */
	struct endpoint dns_upstream;
	bool kubernetes;
	/*
	 * address of the API server, "host:port"; set if the field kubernetes
	 * is true
	 */
	char kubernetes_api[CTL_TEXT_MAX];
	/* directory of the Kubernetes service account, an absolute path */
	char *kubernetes_account;
	/* address at which pods reach this host; addr is 0 if there is none */
	struct ctl_expose expose;
	/* connections to local pods keep the client's address */
	bool no_masq_local;
	/* the operator expects network policies to be enforced */
	bool expect_npc;
	bool guard;
	uint32_t guard_broadcasts; /* frames a second, or 0 for no limit */
	bool docker;
	char *docker_directory; /* has docker.sock and docker/plugins */
};

/* Where the configuration comes from. The strings belong to the caller. */
struct conf_source {
	/*
	 * path of the configuration file, or NULL for CONF_PATH, which may be
	 * missing
	 */
	const char *file;
	const char **options; /* "key=value" of each -o, in order */
	size_t noptions;
	/*
	 * peers from the command line, which are added to the configured ones
	 */
	const char **peers;
	size_t npeers;
	/* variables as in environ(7), or NULL if there are none */
	char *const *environment;
};

/*
 * Reads all sources. Returns a new configuration, or NULL with one line in
 * error, such as "FILE:LINE: what", "-o KEY: what" or "WEAVE_MTU: what".
 */
struct conf *conf_load(
    const struct conf_source *source, char error[CONF_ERROR_MAX]);
/*
 * Like conf_load(), but reads only the "len" bytes at "data". Error messages
 * give "file" as the name of their file.
 */
struct conf *conf_parse_buffer(
    const char *file, const void *data, size_t len, char error[CONF_ERROR_MAX]);
void conf_free(struct conf *conf);
/*
 * Prints the configuration as canonical YAML with all keys. If conf_load()
 * reads this text, it returns an equal configuration. Returns 0, or -1 if
 * writing fails.
 */
int conf_print(const struct conf *conf, FILE *out);
/*
 * Checks the address of a direct peer: a host name or an IPv4 address, with or
 * without a port. If it is invalid, returns false and writes the reason, one
 * line, to "error".
 */
bool conf_check_peer(const char *text, char error[CONF_ERROR_MAX]);
/*
 * Calls note() for each variable of Weave Net, and for each flag in EXTRA_ARGS,
 * that is set but has no effect in weaved.
 */
void conf_environment_idle(
    const struct conf_source *source, void (*note)(const char *name));
/*
 * Returns true if a reload can replace the configuration "running" by "wanted".
 * For that, each key whose value cannot change while the daemon runs must have
 * the same value in both. Otherwise returns false, and "error" names the first
 * such key that differs.
 */
bool conf_can_reload(const struct conf *running, const struct conf *wanted,
    char error[CONF_ERROR_MAX]);

#endif
