#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "weaved/parent/runtimes/guide_config.h"
#include "weaved/weaved.h"

/*
 * The kube process of any node can write the ConfigMap. So this process only
 * searches the text for two words, and leaves it to kube to parse the JSON and
 * to report the rest.
 */
enum conf_fast_path
guide_config_fast_path(void)
{
	const char *path = getenv("WEAVE_NET_CONFIG"), *at;
	char text[KUBE_CONFIG_MAX + 1], word[8];
	ssize_t len;
	int fd;

	if (path == NULL ||
	    (fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)) == -1)
		return CONF_FAST_AUTO;
	len = read(fd, text, sizeof(text));
	close(fd);
	if (len <= 0 || len > KUBE_CONFIG_MAX)
		return CONF_FAST_AUTO;
	text[len] = '\0';
	if ((at = strstr(text, "\"fastdp\"")) == NULL ||
	    sscanf(at, "\"fastdp\" : %7[a-z]", word) != 1)
		return CONF_FAST_AUTO;
	if (strcmp(word, "true") == 0)
		return CONF_FAST_YES;
	return strcmp(word, "false") == 0 ? CONF_FAST_NO : CONF_FAST_AUTO;
}
