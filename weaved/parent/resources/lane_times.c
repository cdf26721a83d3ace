#include <dirent.h>
#include <limits.h>
#include <stdio.h>

#include "common/clock.h"
#include "weaved/parent/resources/lane_times.h"
#include "weaved/parent/resources/spawn.h"

/* A kernel without CONFIG_SCHED_INFO has no such file. It counts in ns. */
static struct imsg_thread_times
read_thread(const char *tasks, const char *thread)
{
	struct imsg_thread_times times = {0};
	unsigned long long ran, waited;
	char path[PATH_MAX];
	FILE *file;

	snprintf(path, sizeof(path), "%s/%s/schedstat", tasks, thread);
	if ((file = fopen(path, "re")) == NULL)
		return times;
	if (fscanf(file, "%llu %llu", &ran, &waited) == 2)
		times = (struct imsg_thread_times){ran / 1000, waited / 1000};
	fclose(file);
	return times;
}

/* The kernel lists threads in the order of their start, which is the lanes'. */
static void
read_threads(uint32_t pid, struct imsg_thread_times lanes[CTL_LANES_MAX])
{
	const struct dirent *entry;
	char tasks[32];
	size_t n = 0;
	DIR *dir;

	snprintf(tasks, sizeof(tasks), "/proc/%u/task", pid);
	if ((dir = opendir(tasks)) == NULL)
		return;
	while (n < CTL_LANES_MAX && (entry = readdir(dir)) != NULL)
		if (entry->d_name[0] != '.')
			lanes[n++] = read_thread(tasks, entry->d_name);
	closedir(dir);
}

void
lane_times_handle(void *engine, struct imsg *imsg)
{
	struct imsg_lane_times times = {.now = clock_us(CLOCK_MONOTONIC)};
	struct ctl_process process;

	spawn_describe(engine, &process);
	read_threads(process.pid, times.lanes);
	spawn_send(engine, IMSG_LANE_TIMES, 0, -1, &times, sizeof(times));
}
