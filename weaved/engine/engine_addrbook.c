/*
 * Loads and saves the address book (mesh/dialer/addrbook.h), and warns if none
 * of its hosts is connected.
 */
#include <stdlib.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/engine/engine_internal.h"
#include "weaved/engine/mesh/dialer/addrbook.h"

#define SAVE_PAUSE 1000 /* shortest time between two saves, ms */
#define RETRY_PAUSE 10000 /* after a save has failed, ms */
#define ALONE_MS 10000 /* a restart of either host takes less */

static struct {
	bool loaded;
	bool saving; /* the parent has not answered yet */
	bool failed;
	/* what the last save had */
	uint64_t changes;
	char key[sizeof(engine.message.peers_key)];
	uint64_t due; /* earliest time of the next save */
	struct log_problem problem;
} file;

void
engine_addrbook_load(struct evbuffer *data)
{
	struct addrbook *book = mesh_addrbook(engine_mesh());
	const char *text = (const char *)evbuffer_pullup(data, -1);

	if (text != NULL)
		addrbook_parse(book, engine.message.peers_key, text,
		    evbuffer_get_length(data));
	memcpy(file.key, engine.message.peers_key, sizeof(file.key));
	file.loaded = true;
	engine_addrbook_drop(engine.conf.name);
}

void
engine_addrbook_saved(const char *error)
{
	file.saving = false;
	file.failed = error != NULL;
	file.due = proc_now() + (file.failed ? RETRY_PAUSE : SAVE_PAUSE);
	if (file.failed)
		log_problem(&file.problem,
		    "cannot save the addresses of the other hosts: %s", error);
	else
		log_solved(&file.problem);
	engine_tick();
}

uint64_t
engine_addrbook_tick(uint64_t now)
{
	const struct addrbook *book = mesh_addrbook(engine.mesh);
	const char *key = engine.message.peers_key;
	char *text = NULL;
	size_t len;
	FILE *out;

	if (!file.loaded || file.saving ||
	    (!file.failed && file.changes == book->changes &&
		strcmp(file.key, key) == 0))
		return UINT64_MAX;
	if (now < file.due)
		return file.due;
	if ((out = open_memstream(&text, &len)) != NULL)
		addrbook_print(book, key, out);
	if (out == NULL || fclose(out) == EOF)
		fatalx("no memory for the address book");
	child_save(STATE_FILE_ADDRBOOK, (uint8_t *)text, len);
	free(text);
	file.saving = true;
	file.changes = book->changes;
	memcpy(file.key, key, sizeof(file.key));
	return UINT64_MAX;
}

void
engine_addrbook_drop(uint64_t peer)
{
	addrbook_drop(mesh_addrbook(engine_mesh()), peer, (struct endpoint){0});
	failover_cancel(mesh_paths(engine.mesh), peer);
}

void
engine_addrbook_show(uint32_t parts)
{
	const struct addrbook *book = mesh_addrbook(engine.mesh);

	for (size_t i = 0; (parts & CTL_SHOW_RING) && i < book->count; i++) {
		struct ctl_remembered row = {book->entries[i].peer};

		memcpy(row.addr, &book->entries[i].at.addr, sizeof(row.addr));
		engine_emit(NULL, CTL_REMEMBERED, &row, sizeof(row));
	}
}

void
engine_addrbook_findings(uint64_t now)
{
	static struct finding_slot slot;
	static uint64_t connected; /* when we last had a neighbour */
	const struct addrbook *book = mesh_addrbook(engine.mesh);
	char name[PEERNAME_STRLEN], at[ENDPOINT_STRLEN];
	struct reason why = {0};

	if (connected == 0 || !RB_EMPTY(mesh_paths(engine.mesh)->neighbours))
		connected = now;
	if (book->count > 0 && now >= connected + ALONE_MS)
		reason_set_detail(&why, CAUSE_ALONE, "%s\t%s",
		    peername_format(book->entries[0].peer, name),
		    endpoint_format(book->entries[0].at, at));
	finding_set(&slot, &why);
}
