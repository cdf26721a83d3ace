/* Parses weaved's command line, and runs the parent or, with -P, a child. */
#include <sys/utsname.h>

#include <getopt.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/stdfd.h"
#include "version.h"
#include "weaved/privsep/child.h"
#include "weaved/parent/parent.h"

#define OPTIONS_MAX 256 /* maximum number of options -o and -v together */
#define OLDEST_LINUX "5.5"

static const struct option long_options[] = {
    {"help", no_argument, NULL, 'h'},
    {"version", no_argument, NULL, 'V'},
    {NULL, 0, NULL, 0},
};

static void
usage(FILE *out)
{
	fprintf(out,
	    "usage: weaved [-dhlnVv] [-f file] [-o setting=value]... "
	    "[peer ...]\n"
	    "  -d                stay in the foreground, log to standard error\n"
	    "  -f file           configuration instead of %s\n"
	    "  -l                only keep packets for pods off other interfaces\n"
	    "  -n                check the configuration; with -v print it\n"
	    "  -o setting=value  override a setting of weaved.conf(5)\n"
	    "  -V                print the version\n"
	    "  -v                log debug messages\n",
	    CONF_PATH);
}

/*
 * Runs the child process that the parent asked for with -P; see weaved(8),
 * PROCESSES.
 */
static int
become_child(const char *name)
{
	if (strcmp(name, proc_name(PROC_ENGINE)) == 0)
		engine_main();
	else if (strcmp(name, proc_name(PROC_CONTROL)) == 0)
		control_main();
	else if (strcmp(name, proc_name(PROC_RESOLVER)) == 0)
		resolver_main();
	else if (strcmp(name, proc_name(PROC_NETCFG)) == 0)
		netcfg_main();
	else if (strcmp(name, proc_name(PROC_HTTP)) == 0)
		http_main();
	else if (strcmp(name, proc_name(PROC_KUBE)) == 0)
		kube_main();
	else if (strcmp(name, proc_name(PROC_DNS)) == 0)
		dns_main();
	else if (strcmp(name, proc_name(PROC_DOCKER)) == 0)
		docker_main();
	else if (strcmp(name, proc_name(PROC_LEARNER)) == 0)
		learner_main();
	else if (strcmp(name, proc_name(PROC_HEALTH)) == 0)
		health_main();
	fprintf(stderr, "weaved: no process %s\n", name);
	return 2;
}

/*
 * Makes the path absolute but does not resolve symbolic links, so that a reload
 * follows a link to its new target. The path of a missing file is returned
 * unchanged, so that the error message shows it as it was given.
 */
static const char *
absolute(const char *file)
{
	static char path[PATH_MAX];
	char directory[PATH_MAX];

	if (file[0] == '/' || access(file, F_OK) == -1 ||
	    getcwd(directory, sizeof(directory)) == NULL ||
	    snprintf(path, sizeof(path), "%s/%s", directory, file) >=
		(int)sizeof(path))
		return file;
	return path;
}

/*
 * Older kernels accept our rules, but give routed packets no input interface at
 * the hook postrouting. Those packets would pass policies and the leak rules.
 */
static bool
check_kernel(void)
{
	struct utsname kernel = {0};

	uname(&kernel);
	if (strverscmp(kernel.release, OLDEST_LINUX) >= 0)
		return true;
	fprintf(stderr, "weaved: Linux %s is too old; upgrade to %s or later\n",
	    kernel.release, OLDEST_LINUX);
	return false;
}

/* For option -l. Returns the exit status. */
static int
drop_leaks(const struct parent_options *options)
{
	struct imsg_next_boot seen;
	struct settings set;

	if (!parent_last_settings(options, &set, &seen))
		return 0;
	return netcfg_drop_leaks(&set, &seen) ? 0 : 1;
}

int
main(int argc, char *argv[])
{
	const char *keys[OPTIONS_MAX];
	struct parent_options options = {
	    .source.options = keys, .check_host = netcfg_check};
	bool check = false, leaks_only = false, verbose = false;
	int c, result;

	if (streams_open() == -1)
		return 1;
	while ((c = getopt_long(
		    argc, argv, "+df:hlno:P:Vv", long_options, NULL)) != -1) {
		switch (c) {
		case 'd':
			options.foreground = true;
			break;
		case 'f':
			options.source.file = optarg;
			break;
		case 'h':
			usage(stdout);
			return streams_flush("weaved") ? 0 : 1;
		case 'l':
			leaks_only = true;
			break;
		case 'n':
			check = true;
			break;
		case 'o':
			if (options.source.noptions == OPTIONS_MAX - 1) {
				fprintf(stderr, "weaved: too many -o\n");
				return 2;
			}
			keys[options.source.noptions++] = optarg;
			break;
		case 'P':
			return become_child(optarg);
		case 'V':
			printf("weaved %s\n", VERSION);
			return streams_flush("weaved") ? 0 : 1;
		case 'v':
			verbose = true;
			break;
		default:
			usage(stderr);
			return 2;
		}
	}
	if (!check_kernel())
		return 1;
	if (verbose && !check)
		keys[options.source.noptions++] = "log=debug";
	/*
	 * Make the path absolute, because a reload opens the file after the
	 * parent has changed to the root directory.
	 */
	if (options.source.file != NULL)
		options.source.file = absolute(options.source.file);
	options.source.peers = (const char **)(uintptr_t)(argv + optind);
	options.source.npeers = (size_t)(argc - optind);
	options.source.environment = environ;
	if (leaks_only)
		return drop_leaks(&options);
	if (!check)
		return parent_main(&options);
	result = parent_check_or_print(&options, verbose);
	return streams_flush("weaved") ? result : 1;
}
