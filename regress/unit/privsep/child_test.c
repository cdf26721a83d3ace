/* The order in which a child gets its files and the results of its saves. */
#include <errno.h>

#include "regress/unit/process_fixture.h"
#include "weaved/privsep/child_files.h"

static bool is_loaded;
static const char *save_error = "";

static void
loaded(struct evbuffer *file)
{
	is_loaded = true;
}

static void
saved(const char *error)
{
	save_error = error;
}

static void
notify(uint32_t type, enum state_file which)
{
	DELIVER(
	    child_handle_file, type, which, &(struct imsg_file_saved){ENOSPC});
}

TEST(file_is_loaded_once_and_saved_only_afterwards)
{
	child_on_file(STATE_FILE_NAMES, loaded, saved);
	CHECK_FATAL(
	    "unexpected file", notify(IMSG_FILE_SAVED, STATE_FILE_IPAM));
	CHECK_FATAL(
	    "unexpected file", notify(IMSG_FILE_SAVED, STATE_FILE_NAMES));
	notify(IMSG_FILE_END, STATE_FILE_NAMES);
	ATF_CHECK(is_loaded);
	CHECK_FATAL("unexpected file", notify(IMSG_FILE_END, STATE_FILE_NAMES));
	notify(IMSG_FILE_SAVED, STATE_FILE_NAMES);
	CHECK_TEXT(strerror(ENOSPC), save_error);
}
