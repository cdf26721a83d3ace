/*
 * A file with the keys that were derived from the passwords in use. Without the
 * file, the daemon would need seconds after a restart before it can connect.
 * The file CONTROL-SOCKET.key is beside the control socket, and is written only
 * if that directory is in memory (tmpfs or ramfs).
 *
 * Each key is in a box, that is, encrypted with the password, the secret of the
 * state directory, the mesh's name and the parameters of the derivation. So the
 * daemon cannot mistake another password's key for the right one, and the file
 * alone is useless.
 */
#ifndef PARENT_PASSWORD_KEYFILE_H
#define PARENT_PASSWORD_KEYFILE_H

#include <stdbool.h>
#include <stddef.h>

#include "weaved/parent/password/kdf.h"
#include "weaved/parent/password/memfile.h"

/* number of keys in the file, one for each password that can be in use */
#define KEYFILE_BOXES 2

struct keyfile;

/*
 * A key that is derived from a password, and the key that encrypts it in the
 * key file.
 */
struct keyfile_entry {
	struct kdf *kdf;
	/*
	 * makes the key that encrypts this entry in the key file; NULL if there
	 * is no key file
	 */
	struct kdf *box;
};

/*
 * The key file is kept in the control socket's directory. Returns NULL if that
 * directory is on a disk instead of in memory. All functions accept NULL.
 */
struct keyfile *keyfile_new(
    const char *control_socket, const uint8_t secret[MEMFILE_SECRET_LEN]);
void keyfile_free(struct keyfile *file);
/*
 * Looks in the file for the key that entry->kdf derives from input. If the key
 * is there, entry->kdf need not compute it. Also sets entry->box, which
 * keyfile_save() needs. Returns false if there is no memory.
 */
bool keyfile_load(struct keyfile *file, const struct kdf_input *input,
    struct keyfile_entry *entry);
/*
 * Replaces the file. Leaves out the keys that have not been computed
 * completely.
 */
void keyfile_save(
    struct keyfile *file, const struct keyfile_entry entries[KEYFILE_BOXES]);
void keyfile_remove(struct keyfile *file);

#endif
