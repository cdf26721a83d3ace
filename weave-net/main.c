/*
 * weave-net(8), the CNI plugin. Under the name weave-ipam it is the matching
 * IPAM plugin. A container runtime runs it as root, with a command in the
 * environment and a configuration on standard input. See also netavark.h.
 */
#include <errno.h>
#include <getopt.h>
#include <libgen.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/stdfd.h"
#include "version.h"
#include "weave-net/command.h"
#include "weave-net/netavark.h"

static const struct option long_options[] = {
    {"help", no_argument, NULL, 'h'},
    {"version", no_argument, NULL, 'V'},
    {NULL, 0, NULL, 0},
};

static void
usage(FILE *out, const char *name)
{
	fprintf(out,
	    "usage: %s [-hV]\n"
	    "A CNI plugin: a container runtime runs it with CNI_COMMAND in "
	    "its environment\nand a network configuration on its standard "
	    "input.\n",
	    name);
}

/* Returns NULL and sets error on failure. */
static char *
read_input(size_t *len, struct cni_error *error)
{
	char *buf = malloc(NETCONF_SIZE_MAX + 1);
	ssize_t n = 1;

	*len = 0;
	if (buf == NULL) {
		cni_fail(error, CNI_IO, NULL, "no memory");
		return NULL;
	}
	while (n > 0 && *len <= NETCONF_SIZE_MAX) {
		n = read(STDIN_FILENO, buf + *len, NETCONF_SIZE_MAX + 1 - *len);
		if (n > 0)
			*len += (size_t)n;
		else if (n == -1 && errno == EINTR)
			n = 1;
	}
	if (n == -1)
		cni_fail(error, CNI_IO, strerror(errno),
		    "cannot read the network configuration");
	else if (*len > NETCONF_SIZE_MAX)
		cni_fail(error, CNI_IO, NULL,
		    "the network configuration is longer than %zu bytes",
		    NETCONF_SIZE_MAX);
	else
		return buf;
	free(buf);
	return NULL;
}

/*
 * Prints a JSON value and releases it. Returns -1 on failure, also if root is
 * NULL.
 */
static int
print(json_t *root)
{
	int result = -1;

	if (root != NULL && json_dumpf(root, stdout, JSON_INDENT(4)) == 0 &&
	    fputc('\n', stdout) != EOF && fflush(stdout) == 0)
		result = 0;
	json_decref(root);
	return result;
}

/*
 * Runs the command. Sets *error_version to the CNI version in whose format
 * main() prints an error.
 */
static int
run(enum program program, struct call *call, const char **error_version,
    struct cni_error *error)
{
	struct cni_error parse_error = {0};
	enum netconf_version version;
	json_t *output = NULL;
	char *input;
	size_t len;

	if ((input = read_input(&len, error)) == NULL)
		return -1;
	call->conf.root = netconf_load(input, len, &parse_error);
	free(input);
	if (netconf_find_version(call->conf.root, &version))
		*error_version = netconf_version_text(version);
	if (env_read(&call->env, error) == -1)
		return -1;
	/* VERSION needs no input, so that people can run it by hand. */
	if (call->conf.root == NULL &&
	    (call->env.command != COMMAND_VERSION || len > 0)) {
		*error = parse_error;
		return -1;
	}
	if (call->env.command == COMMAND_VERSION)
		output = command_version(json_string_value(
		    json_object_get(call->conf.root, "cniVersion")));
	else if (netconf_parse(&call->conf, call->conf.root, error) == -1 ||
	    command_run(program, call, &output, error) == -1)
		return -1;
	if (output == NULL || print(output) == 0)
		return 0;
	return cni_fail(error, CNI_IO, NULL, "cannot write the result");
}

/* "words" are the arguments of the program. */
static int
run_netavark(char *const words[], struct call *call, struct cni_error *error)
{
	json_t *input, *output;
	char *text;
	size_t len;
	int result;

	if (words[0] == NULL || strcmp(words[0], "info") == 0)
		return print(json_pack(
		    "{ssss}", "version", VERSION, "api_version", "1.0.0"));
	if ((text = read_input(&len, error)) == NULL)
		return -1;
	input = netconf_load(text, len, error);
	free(text);
	if (input == NULL)
		return -1;
	result = netavark_run(words[0], words[1], input, call, &output, error);
	if (result == 0 && output != NULL)
		result = print(output);
	json_decref(input);
	return result;
}

int
main(int argc, char *argv[])
{
	const char *name = argc > 0 ? basename(argv[0]) : "weave-net";
	const char *error_version = netconf_version_text(VERSION_1_1_0);
	struct cni_error error = {0};
	struct call call = {0};
	int c, result;

	if (streams_open() == -1)
		return 1;
	while ((c = getopt_long(argc, argv, "hV", long_options, NULL)) != -1) {
		switch (c) {
		case 'h':
			usage(stdout, name);
			return streams_flush(name) ? 0 : 1;
		case 'V':
			printf("%s %s\n", name, VERSION);
			return streams_flush(name) ? 0 : 1;
		default:
			usage(stderr, name);
			return 2;
		}
	}
	signal(SIGPIPE, SIG_IGN);
	if (sodium_init() == -1)
		return 1;
	if (strcmp(name, NETAVARK_NAME) == 0) {
		result = run_netavark(argv + optind, &call, &error);
		if (result == -1)
			print(json_pack("{ss}", "error", error.msg));
	} else {
		enum program program = strcmp(name, "weave-ipam") == 0
		    ? PROGRAM_IPAM
		    : PROGRAM_NET;

		result = run(program, &call, &error_version, &error);
		if (result == -1)
			print(cni_error_json(&error, error_version));
	}
	call_close(&call);
	netconf_free(&call.conf);
	return streams_flush(name) && result == 0 ? 0 : 1;
}
