#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/ipc/kx3.h"
#include "weaved/parent/password/keyfile.h"

/*
 * Rounds of PBKDF2 for the key that encrypts a box (keyfile.h). The daemon
 * computes them once for each password, in no noticeable time. But somebody who
 * guesses passwords with copies of the key file and of the state directory's
 * secret must compute them for each guess, so that many guesses take long.
 */
#define BOX_ROUNDS KDF_SLICE
#define BOX_SALT_MAX 256
#define SUFFIX ".key"

struct box {
	uint8_t nonce[crypto_secretbox_NONCEBYTES];
	uint8_t sealed[crypto_secretbox_MACBYTES + KX3_PRS_LEN];
};

struct keyfile {
	struct memfile *file;
	uint8_t secret[MEMFILE_SECRET_LEN];
};

struct keyfile *
keyfile_new(
    const char *control_socket, const uint8_t secret[MEMFILE_SECRET_LEN])
{
	struct keyfile *file = calloc(1, sizeof(*file));

	if (file == NULL)
		return NULL;
	memcpy(file->secret, secret, sizeof(file->secret));
	if ((file->file = memfile_new(control_socket, SUFFIX)) != NULL)
		return file;
	keyfile_free(file);
	return NULL;
}

void
keyfile_free(struct keyfile *file)
{
	if (file == NULL)
		return;
	memfile_free(file->file);
	freezero(file, sizeof(*file));
}

/*
 * Makes a salt from the input and the state directory's secret. Returns the
 * salt's length, or 0 if the salt would be too long.
 */
static size_t
make_salt(const struct keyfile *file, const struct kdf_input *input,
    uint8_t salt[BOX_SALT_MAX])
{
	const uint32_t parameters[] = {input->rounds, (uint32_t)input->len};
	const size_t head = sizeof(parameters) + sizeof(file->secret);

	if (input->salt_len > BOX_SALT_MAX - head)
		return 0;
	memcpy(salt, parameters, sizeof(parameters));
	memcpy(salt + sizeof(parameters), file->secret, sizeof(file->secret));
	memcpy(salt + head, input->salt, input->salt_len);
	return head + input->salt_len;
}

bool
keyfile_load(struct keyfile *file, const struct kdf_input *input,
    struct keyfile_entry *entry)
{
	uint8_t salt[BOX_SALT_MAX], result[KX3_PRS_LEN];
	struct kdf_input box_input = *input;
	struct box boxes[KEYFILE_BOXES];
	size_t n;

	if (file == NULL || input->len != sizeof(result))
		return true;
	box_input.salt = salt;
	box_input.salt_len = make_salt(file, input, salt);
	box_input.rounds = BOX_ROUNDS;
	box_input.len = crypto_secretbox_KEYBYTES;
	if (box_input.salt_len == 0)
		return true;
	entry->box = kdf_new(&box_input);
	sodium_memzero(salt, sizeof(salt));
	if (entry->box == NULL)
		return false;
	kdf_run(entry->box, UINT32_MAX);
	n = memfile_read(file->file, boxes, sizeof(boxes)) / sizeof(*boxes);
	for (size_t i = 0; i < n; i++) {
		if (crypto_secretbox_open_easy(result, boxes[i].sealed,
			sizeof(boxes[i].sealed), boxes[i].nonce,
			kdf_result(entry->box)) == -1)
			continue;
		kdf_set_result(entry->kdf, result);
		sodium_memzero(result, sizeof(result));
		log_info("using the key that weaved made from this password "
			 "earlier and saved in %s",
		    memfile_path(file->file));
		return true;
	}
	if (n > 0)
		log_debug("%s has no key for this password",
		    memfile_path(file->file));
	return true;
}

void
keyfile_save(
    struct keyfile *file, const struct keyfile_entry entries[KEYFILE_BOXES])
{
	struct box boxes[KEYFILE_BOXES];
	const uint8_t *result;
	size_t n = 0;

	if (file == NULL)
		return;
	for (size_t i = 0; i < KEYFILE_BOXES; i++) {
		if (entries[i].box == NULL ||
		    (result = kdf_result(entries[i].kdf)) == NULL)
			continue;
		randombytes_buf(boxes[n].nonce, sizeof(boxes[n].nonce));
		crypto_secretbox_easy(boxes[n].sealed, result, KX3_PRS_LEN,
		    boxes[n].nonce, kdf_result(entries[i].box));
		n++;
	}
	if (n == 0 || !memfile_write(file->file, boxes, n * sizeof(*boxes)))
		keyfile_remove(file);
}

void
keyfile_remove(struct keyfile *file)
{
	if (file != NULL)
		memfile_remove(file->file);
}
