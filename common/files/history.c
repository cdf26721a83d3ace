/* The password history; see history.h. */
#include "common/files/history.h"

#include <sys/param.h>

#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/files/replace.h"

#define HASH_LEN crypto_generichash_BYTES_MIN
#define HASHES_MAX 256 /* the oldest hashes beyond this number are dropped */

/* On disk, the file is the first "count" elements of "hashes". */
struct history {
	char path[PATH_MAX];
	uint8_t hashes[HASHES_MAX][HASH_LEN]; /* the latest first */
	size_t count;
};

static void
load(struct history *history, const char *file)
{
	ssize_t len;
	int fd;

	history->count = 0;
	snprintf(history->path, sizeof(history->path), "%s.history", file);
	fd = open(history->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd == -1)
		return;
	if ((len = read(fd, history->hashes, sizeof(history->hashes))) > 0)
		history->count = (size_t)len / HASH_LEN;
	close(fd);
}

static void
hash(const void *password, size_t len, uint8_t out[HASH_LEN])
{
	static const uint8_t label[] = "weaved password history";

	crypto_generichash(
	    out, HASH_LEN, password, len, label, sizeof(label) - 1);
}

static int
save_with(struct history *history, const void *password, size_t len)
{
	const size_t kept = MIN(history->count, HASHES_MAX - 1);

	memmove(history->hashes + 1, history->hashes, kept * HASH_LEN);
	hash(password, len, history->hashes[0]);
	return replace_path(
	    history->path, history->hashes, (kept + 1) * HASH_LEN);
}

int
history_begin(const char *file, const void *password, size_t len)
{
	struct history history;

	load(&history, file);
	history.count = 0;
	return save_with(&history, password, len);
}

int
history_add(const char *file, const void *password, size_t len)
{
	struct history history;

	load(&history, file);
	return history.count == 0 ? 0 : save_with(&history, password, len);
}

bool
history_has(const char *file, const void *password, size_t len)
{
	struct history history;
	uint8_t wanted[HASH_LEN];

	load(&history, file);
	hash(password, len, wanted);
	for (size_t i = 0; i < history.count; i++)
		if (memcmp(history.hashes[i], wanted, HASH_LEN) == 0)
			return true;
	return false;
}

void
history_remove(const char *file)
{
	struct history history;

	load(&history, file);
	unlink(history.path);
}
