#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "weaved/parent/process/workers.h"

#define AUTO_MAX 4 /* most lanes that "workers auto" chooses */
#define CGROUPS "/sys/fs/cgroup"

/*
 * Returns the first (0) or second (1) word of a group's file as a number.
 * Returns 0 if there is no such file, or if the word is "max" or "-1".
 */
static unsigned long
read_number(const char *mount, const char *group, const char *name, int word)
{
	char path[PATH_MAX], words[2][24] = {"", ""};
	FILE *file;

	snprintf(path, sizeof(path), "%s%s/%s", mount, group, name);
	if ((file = fopen(path, "re")) == NULL)
		return 0;
	if (fscanf(file, "%23[0-9] %23[0-9]", words[0], words[1]) < 1)
		word = 0;
	fclose(file);
	return strtoul(words[word], NULL, 10);
}

/*
 * Limits "cores" to the CPU quota of the cgroup (v2 or v1) and of each
 * ancestor. A container may see only its own cgroup, at the mount point,
 * although "group" is the path on the host. The last iteration covers that
 * case.
 */
static unsigned long
quota_cores(const char *mount, char *group, unsigned long cores)
{
	for (;;) {
		unsigned long quota = read_number(mount, group, "cpu.max", 0);
		unsigned long period = read_number(mount, group, "cpu.max", 1);
		char *slash = strrchr(group, '/');

		if (quota == 0) {
			quota =
			    read_number(mount, group, "cpu.cfs_quota_us", 0);
			period =
			    read_number(mount, group, "cpu.cfs_period_us", 0);
		}
		if (quota != 0 && period != 0)
			cores = MIN(cores, quota / period);
		if (slash == NULL)
			return cores;
		*slash = '\0';
	}
}

/*
 * Limits "cores" by one line of /proc/self/cgroup, "ID:CONTROLLER,...:GROUP".
 * cgroup v2 names no controller.
 */
static unsigned long
limit_by_cgroup(char *line, unsigned long cores)
{
	char *group = line, *controllers, *name;

	line[strcspn(line, "\n")] = '\0';
	strsep(&group, ":");
	controllers = strsep(&group, ":");
	if (group == NULL)
		return cores;
	while ((name = strsep(&controllers, ",")) != NULL)
		if (name[0] == '\0')
			cores = quota_cores(CGROUPS, group, cores);
		else if (strcmp(name, "cpu") == 0)
			cores = quota_cores(CGROUPS "/cpu", group, cores);
	return cores;
}

/* Returns how many whole cores the affinity and the quotas allow. */
static unsigned long
count_cores(void)
{
	cpu_set_t allowed[8]; /* Linux supports up to 8192 processors */
	char line[PATH_MAX];
	unsigned long cores;
	FILE *file;

	if (sched_getaffinity(0, sizeof(allowed), allowed) == -1)
		return 1;
	cores = (unsigned long)CPU_COUNT_S(sizeof(allowed), allowed);
	if ((file = fopen("/proc/self/cgroup", "re")) == NULL)
		return cores;
	while (fgets(line, sizeof(line), file) != NULL)
		cores = limit_by_cgroup(line, cores);
	fclose(file);
	return cores;
}

unsigned
workers_count(const struct conf *conf)
{
	return conf->set.workers != CONF_WORKERS_AUTO
	    ? conf->set.workers
	    : (unsigned)MAX(1, MIN(count_cores() / 2, AUTO_MAX));
}

bool
workers_may_poll(unsigned lanes)
{
	return lanes <= count_cores() / 2;
}
