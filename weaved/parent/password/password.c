#include <sys/stat.h>

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "weaved/parent/password/password.h"

/* The possible password files, in the order of their precedence. */
enum rank {
	RANK_OPTION, /* the option -o password-file */
	RANK_CREDENTIAL, /* systemd's credential */
	RANK_CONF, /* the setting password-file */
	RANK_DEFAULT, /* PASSWORD_PATH */
	RANKS
};

/* Classes of characters, as bits of a set. */
enum {
	CLASS_DIGIT = 1,
	CLASS_LOWER = 2,
	CLASS_UPPER = 4,
	CLASS_OTHER = 8
};

#define GENERATED_LEN 32 /* random bytes in a generated password */
#define DISTINCT_MIN 5 /* see password_bits() */
#define WHITESPACE_REMOVE_COMMAND                                       \
	"sed -i 's/^\\xef\\xbb\\xbf//; s/^[ \\t]*//; s/[ \\t\\r]*$//; " \
	"/^$/d' "

static struct password *from_environment;

struct password *
password_new(void)
{
	struct password *password = sodium_malloc(sizeof(*password));

	if (password != NULL)
		sodium_memzero(password, sizeof(*password));
	return password;
}

struct password *
password_copy(const struct password *password)
{
	struct password *copy = password_new();

	if (copy != NULL)
		*copy = *password;
	return copy;
}

struct password *
password_of(const void *bytes, size_t len)
{
	struct password *password = password_new();

	if (password != NULL) {
		memcpy(password->bytes, bytes, len);
		password->len = len;
	}
	return password;
}

struct password *
password_generate(void)
{
	uint8_t bytes[GENERATED_LEN];
	struct password *password = password_new();

	if (password == NULL)
		return NULL;
	randombytes_buf(bytes, sizeof(bytes));
	sodium_bin2base64(password->bytes, sizeof(password->bytes), bytes,
	    sizeof(bytes), sodium_base64_VARIANT_URLSAFE_NO_PADDING);
	password->len = strlen(password->bytes);
	sodium_memzero(bytes, sizeof(bytes));
	return password;
}

void
password_free(struct password *password)
{
	sodium_free(password); /* also wipes the password */
}

void
password_init(void)
{
	char *value = getenv("WEAVE_PASSWORD");
	size_t len;
	bool newline;

	if (value == NULL)
		return;
	len = strlen(value);
	newline = len > 0 && value[len - 1] == '\n';
	if (len > 0 && (from_environment = password_new()) != NULL) {
		/*
		 * If the password is too long, keep its length for the error
		 * message.
		 */
		from_environment->len = newline ? len - 1 : len;
		from_environment->newline = newline;
		strlcpy(from_environment->bytes, value,
		    sizeof(from_environment->bytes));
	}
	explicit_bzero(value, len);
	unsetenv("WEAVE_PASSWORD");
}

static void
password_error(char *error, const char *path, const char *what)
{
	snprintf(error, CONF_ERROR_MAX, "%.400s: %.100s", path, what);
}

static struct password *
password_read_fd(int fd, const char *path, char *error)
{
	struct password *password;
	struct stat st;
	ssize_t n;

	if (fstat(fd, &st) == -1 || !S_ISREG(st.st_mode)) {
		password_error(error, path, "not a regular file");
		return NULL;
	}
	if (st.st_mode & (S_IRWXG | S_IRWXO)) {
		password_error(
		    error, path, "open to other users; run chmod 600 on it");
		return NULL;
	}
	if (st.st_uid != 0 && st.st_uid != geteuid()) {
		password_error(
		    error, path, "must belong to root; run chown root on it");
		return NULL;
	}
	if ((password = password_new()) == NULL) {
		password_error(error, path, strerror(errno));
		return NULL;
	}
	n = read(fd, password->bytes, sizeof(password->bytes));
	if (n > 0 && password->bytes[n - 1] == '\n')
		n--;
	if (n == -1)
		password_error(error, path, strerror(errno));
	else if (n == 0)
		password_error(
		    error, path, "empty; write the password into it");
	else if (n > PASSWORD_MAX)
		password_error(
		    error, path, "password is longer than 1024 bytes");
	else if (memchr(password->bytes, '\0', (size_t)n) != NULL)
		password_error(error, path,
		    "has a NUL byte; save the file as plain text in UTF-8");
	else {
		password->len = (size_t)n;
		return password;
	}
	password_free(password);
	return NULL;
}

struct password *
password_read(const char *path, char error[CONF_ERROR_MAX])
{
	struct password *password;
	int fd;

	if ((fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)) == -1) {
		password_error(error, path, strerror(errno));
		return NULL;
	}
	password = password_read_fd(fd, path, error);
	close(fd);
	return password;
}

/*
 * Sets *source to the password file of this rank. Returns false if there is no
 * path for this rank. *required is set if the operator named the file, so that
 * it has to exist.
 */
static bool
password_candidate(const struct conf *conf, enum rank rank,
    struct password_source *source, bool *required)
{
	const char *directory = getenv("CREDENTIALS_DIRECTORY");
	char *path = source->path;

	*required = true;
	path[0] = '\0';
	source->origin = PASSWORD_FILE;
	if (rank == RANK_OPTION && conf->password_file_option)
		strlcpy(path, conf->password_file, sizeof(source->path));
	else if (rank == RANK_CREDENTIAL && directory != NULL &&
	    directory[0] != '\0') {
		*required = false;
		source->origin = PASSWORD_CREDENTIAL;
		snprintf(path, sizeof(source->path), "%s/password", directory);
	} else if (rank == RANK_CONF && conf->password_file != NULL &&
	    !conf->password_file_option)
		strlcpy(path, conf->password_file, sizeof(source->path));
	else if (rank == RANK_DEFAULT) {
		*required = false;
		strlcpy(path, PASSWORD_PATH, sizeof(source->path));
	}
	return path[0] != '\0';
}

static struct password *
password_copy_environment(struct password_source *source, char *error)
{
	source->origin = PASSWORD_ENVIRONMENT;
	strlcpy(source->path, "WEAVE_PASSWORD", sizeof(source->path));
	if (from_environment->len == 0)
		password_error(error, source->path, "has only a newline");
	else if (from_environment->len > PASSWORD_MAX)
		password_error(
		    error, source->path, "password is longer than 1024 bytes");
	else
		return password_copy(from_environment);
	return NULL;
}

struct password *
password_load(const struct conf *conf, struct password_source *source,
    char error[CONF_ERROR_MAX])
{
	bool required;

	error[0] = '\0';
	for (enum rank rank = 0; rank < RANKS; rank++) {
		/* WEAVE_PASSWORD comes between option -o and the credential. */
		if (rank == RANK_CREDENTIAL && from_environment != NULL)
			return password_copy_environment(source, error);
		if (!password_candidate(conf, rank, source, &required))
			continue;
		if (!required && access(source->path, F_OK) == -1 &&
		    errno == ENOENT)
			continue;
		return password_read(source->path, error);
	}
	source->origin = PASSWORD_NONE;
	return NULL;
}

bool
password_exists(const struct conf *conf)
{
	struct password_source source;
	bool required;

	if (from_environment != NULL)
		return true;
	for (enum rank rank = 0; rank < RANKS; rank++)
		if (password_candidate(conf, rank, &source, &required) &&
		    access(source.path, F_OK) == 0)
			return true;
	return false;
}

bool
password_equal(const struct password *a, const struct password *b)
{
	if (a == NULL || b == NULL)
		return a == b;
	return a->len == b->len &&
	    sodium_memcmp(a->bytes, b->bytes, a->len) == 0;
}

/* Names what a password has, but is hardly meant to have. Or returns NULL. */
static const char *
stray_text(const struct password *password)
{
	static const char variable[] = "WEAVE_PASSWORD=";
	const char *bytes = password->bytes;

	if (memmem(bytes, password->len, variable, strlen(variable)) != NULL)
		return "the text WEAVE_PASSWORD=";
	for (size_t i = 0; i < password->len; i++)
		if (bytes[i] < ' ' || bytes[i] > '~')
			return "a byte that is not printable ASCII, such as a "
			       "carriage return";
	if (bytes[0] == ' ' || bytes[password->len - 1] == ' ')
		return "a blank at its beginning or end";
	return NULL;
}

bool
password_warn_of_stray_text(const struct password *password,
    const struct password_source *source, struct reason *warning)
{
	const char *stray = stray_text(password);

	if (stray == NULL)
		return false;
	reason_set(warning, CAUSE_PASSWORD_STRAY, source->path,
	    DETAIL("has %s", stray),
	    DETAIL("use only the password itself, in printable ASCII, on every "
		   "host%s",
		source->origin == PASSWORD_FILE
		    ? DETAIL("; this removes what an editor has added: %s%s",
			  WHITESPACE_REMOVE_COMMAND, source->path)
		    : ""));
	return true;
}

static unsigned int
class_of(unsigned char c)
{
	if (isdigit(c))
		return CLASS_DIGIT;
	if (islower(c))
		return CLASS_LOWER;
	return isupper(c) ? CLASS_UPPER : CLASS_OTHER;
}

/* Estimates the entropy of a character from this set of classes. */
static unsigned int
bits_per_character(unsigned int classes)
{
	if (classes == CLASS_DIGIT)
		return 3;
	if (classes == CLASS_LOWER)
		return 4;
	return (classes & CLASS_OTHER) == 0 ? 5 : 6;
}

/*
 * Multiplies the number of characters by the bits per character, which depend
 * on the classes of characters that occur. If the password has fewer than
 * DISTINCT_MIN different characters, each of them counts only once.
 */
unsigned int
password_bits(const struct password *password)
{
	unsigned int classes = 0, distinct = 0, per_char;
	bool seen[256] = {false};

	for (size_t i = 0; i < password->len; i++) {
		unsigned char c = (unsigned char)password->bytes[i];

		classes |= class_of(c);
		if (!seen[c])
			distinct++;
		seen[c] = true;
	}
	per_char = bits_per_character(classes);
	explicit_bzero(seen, sizeof(seen));
	if (distinct < DISTINCT_MIN)
		return distinct * per_char;
	return (unsigned int)password->len * per_char;
}
