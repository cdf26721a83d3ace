/* The order in which jobs reach the disk, and the end of the daemon. */
#include "common/files/replace.h"
#include "regress/unit/parent/state/gate_fixture.h"

struct named {
	struct disk_job job;
	const char *name; /* of its file */
};

static char ended[64]; /* the names of the jobs that are done */
static int last_error;

static int
write_file(struct disk_job *job)
{
	return replace_path(((struct named *)job)->name, "", 0);
}

static void
note_end(struct disk_job *job, int error)
{
	strlcat(ended, ((struct named *)job)->name, sizeof(ended));
	last_error = error;
}

#define JOB(queue, name) {{queue, NULL, write_file, note_end}, name}
static struct named a = JOB(DISK_RECORDS, "a"), b = JOB(DISK_RECORDS, "b"),
		    c = JOB(DISK_RECORDS, "c"), ipam = JOB(DISK_IPAM, "i");

static void
stall_on_a(void)
{
	start_disk();
	held = "/a.new";
	disk_add(&a.job);
	RUN_UNTIL(held_writes == 1);
}

TEST(job_waits_only_for_its_own_queue)
{
	stall_on_a();
	disk_add(&b.job);
	disk_add(&ipam.job);
	RUN_UNTIL(ended[0] != '\0');
	ATF_CHECK_STREQ("i", ended);
	held = NULL;
	RUN_UNTIL(strlen(ended) == 3);
	ATF_CHECK_STREQ("iab", ended);
}

TEST(file_that_changes_during_its_write_is_written_once_more)
{
	stall_on_a();
	disk_add(&a.job);
	disk_add(&b.job);
	disk_add(&c.job);
	disk_add(&a.job);
	disk_cancel(&b.job);
	held = NULL;
	ATF_CHECK(disk_finish());
	ATF_CHECK_STREQ("aac", ended);
}

TEST(job_gets_the_error_of_its_write)
{
	start_disk();
	sync_error = EIO;
	disk_add(&a.job);
	RUN_UNTIL(ended[0] != '\0');
	ATF_CHECK_EQ(EIO, last_error);
}

TEST(last_job_follows_all_writes_and_nothing_follows_it)
{
	stall_on_a();
	disk_add(&b.job);
	disk_add_last(&ipam.job);
	disk_add(&c.job);
	held = NULL;
	ATF_CHECK(disk_finish());
	ATF_CHECK_STREQ("ai", ended);
}

TEST(stalled_write_is_reported_and_does_not_keep_the_daemon)
{
	stall_on_a();
	ATF_CHECK(!disk_finish());
	RUN_UNTIL(disk_stalled() == &a.job);
	held = NULL;
	RUN_UNTIL(ended[0] != '\0');
	ATF_CHECK(disk_stalled() == NULL);
}

static bool
has_nothing_to_write(struct disk_job *job)
{
	return false;
}

TEST(clients_cannot_queue_jobs_without_end)
{
	const struct disk_job model = {DISK_RECORDS, has_nothing_to_write};
	struct disk_job *job;

	stall_on_a();
	for (int i = 0; (job = disk_job_new(&model, sizeof(*job))) != NULL;
	    i++) {
		ATF_REQUIRE(i < 10000);
		disk_add(job);
	}
	ATF_CHECK_EQ(EBUSY, errno);
	held = NULL;
	ATF_CHECK(disk_finish());
	ATF_REQUIRE((job = disk_job_new(&model, sizeof(*job))) != NULL);
	disk_add(job);
}
