/* Reads the container runtime's cache of CNI results; see cni_cache.h. */
#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <string.h>
#include <unistd.h>

#include "weavectl/cni_cache.h"

#define FILES_MAX 10000 /* maximum number of files to read */
#define FILE_MAX (1 << 20) /* maximum size of a file, bytes */
#define IPS_MAX 16 /* maximum number of addresses in one result */

/*
 * Where container runtimes keep the results of CNI plugins by default. Most use
 * the first directory; a kubelet that runs containers with Docker uses the
 * second. A container made by "kubectl debug node/NODE" has the files of the
 * host in /host.
 */
static const char *const directories[] = {"/var/lib/cni/results",
    "/var/lib/cni/cache/results", "/host/var/lib/cni/results",
    "/host/var/lib/cni/cache/results"};

typedef void result_found(void *, const struct cni_cache_address *);

/*
 * Sets *root to NULL if this is not a regular file with JSON, or if the file
 * has just been removed, because its pod has ended. Returns -1 with errno if
 * the file cannot be read.
 */
static int
result_read(int directory, const char *name, json_t **root)
{
	int fd = openat(
	    directory, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	static char text[FILE_MAX];
	ssize_t len = 0;
	struct stat st;

	*root = NULL;
	if (fd == -1) /* ELOOP: a symbolic link; ENXIO: a socket */
		return errno == ENOENT || errno == ELOOP || errno == ENXIO ? 0
									   : -1;
	if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) &&
	    st.st_size <= FILE_MAX)
		len = read(fd, text, sizeof(text));
	close(fd);
	if (len == -1)
		return -1;
	*root = json_loadb(text, (size_t)len, 0, NULL);
	return 0;
}

/*
 * Returns the value of the CNI argument with this name, or NULL if there is
 * none. A result file has each argument as a pair of name and value.
 */
static const char *
result_argument(const json_t *root, const char *name)
{
	const json_t *pair;
	size_t i;

	json_array_foreach(json_object_get(root, "cniArgs"), i, pair) {
		const char *text = json_string_value(json_array_get(pair, 0));

		if (text != NULL && strcmp(text, name) == 0)
			return json_string_value(json_array_get(pair, 1));
	}
	return NULL;
}

/* Accepts the format that libcni has written since version 0.8. */
static void
result_report(const json_t *root, result_found *found, void *arg)
{
	const char *kind = json_string_value(json_object_get(root, "kind"));
	const json_t *ips =
	    json_object_get(json_object_get(root, "result"), "ips");
	struct cni_cache_address row = {
	    .network = json_string_value(json_object_get(root, "networkName")),
	    .ifname = json_string_value(json_object_get(root, "ifName")),
	    .container =
		json_string_value(json_object_get(root, "containerId")),
	};

	row.pod_namespace = result_argument(root, "K8S_POD_NAMESPACE");
	row.pod_name = result_argument(root, "K8S_POD_NAME");
	if (kind == NULL || strcmp(kind, "cniCacheV1") != 0 ||
	    row.network == NULL || row.ifname == NULL || row.container == NULL)
		return;
	for (size_t i = 0; i < json_array_size(ips) && i < IPS_MAX; i++) {
		const char *ip = json_string_value(
		    json_object_get(json_array_get(ips, i), "address"));

		if (ip != NULL && ipnet_parse(ip, &row.address))
			found(arg, &row);
	}
}

/* Returns 1 on success, 0 if the directory is missing, or -1 on failure. */
static int
read_directory(
    const char *directory, result_found *found, void *arg, char *error)
{
	const struct dirent *entry;
	bool unread = false;
	unsigned n;
	json_t *root;
	int failure = 0;
	DIR *dir;

	if ((dir = opendir(directory)) == NULL) {
		if (errno == ENOENT) /* no pod was ever started */
			return 0;
		return ctlclient_fail(
		    error, "cannot read %s: %s", directory, strerror(errno));
	}
	for (n = 0; n < FILES_MAX; n++) {
		/* Only errno distinguishes an error from the list's end. */
		errno = 0;
		if ((entry = readdir(dir)) == NULL) {
			failure = errno;
			break;
		}
		if (result_read(dirfd(dir), entry->d_name, &root) == -1) {
			ctlclient_fail(error, "cannot read %s/%s: %s",
			    directory, entry->d_name, strerror(errno));
			unread = true;
		}
		result_report(root, found, arg);
		json_decref(root);
	}
	closedir(dir);
	/*
	 * Fail if the list is incomplete, because IPAM could give the missing
	 * addresses to other pods.
	 */
	if (failure != 0)
		return ctlclient_fail(
		    error, "cannot read %s: %s", directory, strerror(failure));
	if (n == FILES_MAX)
		return ctlclient_fail(error,
		    "%s has too many files for weavectl: %u or more", directory,
		    FILES_MAX);
	return unread ? -1 : 1;
}

int
cni_cache_read(const char *directory, result_found *found, void *arg,
    char error[CTLCLIENT_ERROR_MAX])
{
	bool failed = false;
	int n = 0, result;

	if (directory != NULL)
		return read_directory(directory, found, arg, error);
	for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]);
	    i++) {
		result = read_directory(directories[i], found, arg, error);
		if (result == -1)
			failed = true;
		else if (result == 1)
			n++;
	}
	return failed ? -1 : n;
}
