#include <sys/stat.h>

#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weaved/parent/password/placeholder.h"

/* Makes a file in the test's own directory, which has no files at first. */
static char *
make_file(const char *name, const void *bytes, size_t len, mode_t mode)
{
	int fd = open(name, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	ATF_REQUIRE(fd != -1);
	ATF_REQUIRE(write(fd, bytes, len) == (ssize_t)len);
	ATF_REQUIRE(fchmod(fd, mode) == 0);
	close(fd);
	return realpath(name, NULL);
}

static struct password *
load(char *file, bool option, char *source, char *error)
{
	struct conf conf = {
	    .password_file = file, .password_file_option = option};
	struct password_source from;
	struct password *password;

	ATF_REQUIRE(sodium_init() >= 0);
	password = password_load(&conf, &from, error);
	strlcpy(source, from.path, sizeof(from.path));
	return password;
}

static void
check_file(const void *bytes, size_t len, mode_t mode, const char *expected)
{
	char source[PATH_MAX], error[CONF_ERROR_MAX];
	char *path = make_file("password", bytes, len, mode);
	struct password *password = load(path, true, source, error);

	if (expected == NULL) {
		ATF_REQUIRE_MSG(password != NULL, "%s", error);
		ATF_CHECK_STREQ(source, path);
	} else {
		ATF_CHECK(password == NULL);
		ATF_CHECK_MSG(strstr(error, expected) != NULL,
		    "\"%s\" lacks \"%s\"", error, expected);
		ATF_CHECK(strncmp(error, path, strlen(path)) == 0);
	}
	password_free(password);
	free(path);
}

TEST_WITH(unsafe_or_invalid_files_are_refused, "require.user", "root")
{
	static char longest[PASSWORD_MAX + 2];

	memset(longest, 'x', sizeof(longest));
	check_file("secret\n", 7, 0600, NULL);
	check_file("secret", 6, 0400, NULL);
	check_file("secret\n", 7, 0644, "open to other users");
	check_file("secret\n", 7, 0640, "open to other users");
	check_file("", 0, 0600, "empty");
	check_file("\n", 1, 0600, "empty");
	check_file("a\0b\0", 4, 0600, "has a NUL byte");
	check_file(longest, PASSWORD_MAX, 0600, NULL);
	check_file(longest, PASSWORD_MAX + 1, 0600, "longer than 1024");
	longest[PASSWORD_MAX] = '\n';
	check_file(longest, PASSWORD_MAX + 1, 0600, NULL);
	check_file(longest, PASSWORD_MAX + 2, 0600, "longer than 1024");
}

TEST(only_regular_file_is_read)
{
	char source[PATH_MAX], error[CONF_ERROR_MAX];
	char directory[] = "d", fifo[] = "f", missing[] = "m";

	ATF_REQUIRE(mkdir(directory, 0700) == 0);
	ATF_REQUIRE(mkfifo(fifo, 0600) == 0);
	ATF_CHECK(load(directory, true, source, error) == NULL);
	ATF_CHECK_STREQ(error, "d: not a regular file");
	ATF_CHECK(load(fifo, true, source, error) == NULL);
	ATF_CHECK_STREQ(error, "f: not a regular file");
	ATF_CHECK(load(missing, false, source, error) == NULL);
	ATF_CHECK_STREQ(error, "m: No such file or directory");
}

/* Only one newline at the end of the file is removed. */
TEST(only_one_newline_is_removed)
{
	char source[PATH_MAX], error[CONF_ERROR_MAX];
	char *path = make_file("password", "a b\n\n", 5, 0600);
	struct password *password = load(path, true, source, error);

	ATF_REQUIRE(password != NULL);
	ATF_CHECK_EQ(password->len, 4);
	ATF_CHECK(memcmp(password->bytes, "a b\n", 4) == 0);
	password_free(password);
	free(path);
}

/*
 * The sources in order of precedence: -o, environment, systemd credential,
 * configuration.
 */
TEST(sources_have_documented_precedence)
{
	char source[PATH_MAX], error[CONF_ERROR_MAX], *value;
	struct password *password;
	char *path = make_file("file", "from file", 9, 0600);

	ATF_REQUIRE(mkdir("credentials", 0700) == 0);
	free(make_file("credentials/password", "from credential", 15, 0400));
	setenv("CREDENTIALS_DIRECTORY", "credentials", 1);
	password = load(path, false, source, error);
	ATF_REQUIRE(password != NULL);
	ATF_CHECK_STREQ(source, "credentials/password");
	password_free(password);

	setenv("WEAVE_PASSWORD", "from environment", 1);
	value = getenv("WEAVE_PASSWORD");
	password_init();
	ATF_CHECK_MSG(value[0] == '\0', "not wiped in place");
	ATF_CHECK(getenv("WEAVE_PASSWORD") == NULL);
	password = load(path, false, source, error);
	ATF_REQUIRE(password != NULL);
	ATF_CHECK_STREQ(source, "WEAVE_PASSWORD");
	ATF_CHECK_EQ(password->len, 16);
	password_free(password);

	password = load(path, true, source, error);
	ATF_REQUIRE(password != NULL);
	ATF_CHECK_STREQ(source, path);
	password_free(password);
	free(path);
}

/*
 * What an editor left in the file counts as part of the password. The warning
 * gives a command that removes it.
 */
TEST(stray_characters_are_kept_and_reported)
{
	static const struct {
		const char *content;
		const char *named;
	} cases[] = {
	    {"s3cr3t\r\n", "not printable ASCII"},
	    {"s3cr3t\n\n", "not printable ASCII"},
	    {"s3cr3t \n", "a blank"},
	    {" s3cr3t\n", "a blank"},
	    {"\ts3cr3t\n", "not printable ASCII"},
	    {"\ns3cr3t\n", "not printable ASCII"},
	    {"\xef\xbb\xbfs3cr3t\n", "not printable ASCII"},
	    {"\xef\xbb\xbfs3cr3t\r\n", "not printable ASCII"},
	};
	char warning[CAUSE_TEXT_MAX], error[CONF_ERROR_MAX];
	struct reason why;
	struct password_source from = {.origin = PASSWORD_FILE};

	ATF_REQUIRE(sodium_init() >= 0);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		const char *content = cases[i].content;
		char *path =
		    make_file("password", content, strlen(content), 0600);
		struct password *password = password_read(path, error);

		strlcpy(from.path, path, sizeof(from.path));
		ATF_REQUIRE_MSG(password != NULL, "%s", error);
		ATF_REQUIRE_EQ(strlen(content) - 1, password->len);
		ATF_CHECK(memcmp(content, password->bytes, password->len) == 0);
		ATF_REQUIRE(password_warn_of_stray_text(password, &from, &why));
		reason_text(&why, warning);
		ATF_CHECK_MSG(strstr(warning, cases[i].named) != NULL,
		    "\"%s\" lacks \"%s\"", warning, cases[i].named);
		ATF_CHECK(strstr(warning, "s3cr3t") == NULL);
		password_free(password);
		ATF_REQUIRE_EQ(0, system(strstr(warning, "sed -i")));
		ATF_REQUIRE((password = password_read(path, error)) != NULL);
		ATF_CHECK(!password_warn_of_stray_text(password, &from, &why));
		ATF_CHECK_EQ(6, password->len);
		password_free(password);
		free(path);
	}
}

/*
 * A newline at the end of WEAVE_PASSWORD is not part of the password, except in
 * version 2 of the protocol.
 */
TEST(environment_and_file_give_same_password)
{
	char source[PATH_MAX], error[CONF_ERROR_MAX];
	char *path = make_file("file", "s3cr3t\n", 7, 0600);
	struct password *file = load(path, true, source, error), *variable;

	setenv("WEAVE_PASSWORD", "s3cr3t\n", 1);
	password_init();
	variable = load(path, false, source, error);
	ATF_CHECK_STREQ("WEAVE_PASSWORD", source);
	ATF_CHECK(password_equal(file, variable));
	ATF_CHECK(variable->newline && !file->newline);
	password_free(variable);
	password_free(file);
	free(path);
}

TEST(empty_environment_is_unset)
{
	char source[PATH_MAX], error[CONF_ERROR_MAX];
	char *path = make_file("file", "from file", 9, 0600);
	struct password *password;

	ATF_REQUIRE(sodium_init() >= 0);
	setenv("WEAVE_PASSWORD", "", 1);
	password_init();
	password = load(path, false, source, error);
	ATF_REQUIRE(password != NULL);
	ATF_CHECK_STREQ(source, path);
	password_free(password);
	free(path);
}

TEST(weak_passwords_are_recognized)
{
	static const struct {
		const char *text;
		bool weak;
	} cases[] = {
	    {"password", true},
	    {"correct horse", true},
	    {"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", true},
	    {"12345678901234567890", true},
	    {"Zr8#qLw2!vTn6pXc", false},
	    {"f3a91c77d0be42865e0d7b1c9aa4f211", false},
	};
	struct password *password;

	ATF_REQUIRE(sodium_init() >= 0);
	password = password_new();
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		password->len = strlen(cases[i].text);
		memcpy(password->bytes, cases[i].text, password->len);
		ATF_CHECK_EQ_MSG(password_bits(password) < 80, cases[i].weak,
		    "%s: %u bits", cases[i].text, password_bits(password));
	}
	password_free(password);
}

static bool
is_public(const char *text)
{
	struct password *password = password_of(text, strlen(text));
	bool is;

	password->bytes[password->len] = '\n'; /* as read from a file */
	is = password_placeholder_advice(password) != NULL;
	password_free(password);
	return is;
}

TEST(placeholders_are_recognized)
{
	static const char *const known[] = {
	    "valueFrom:secretKeyRef:name=a:key=b", "$WEAVE_PASSWORD",
	    "${WEAVE_PASSWORD}", "$(WEAVE_PASSWORD)", "$(cat /etc/key)",
	    "{{ .Values.password }}", "<your password>",
	    "your-strong-password-here", "YOUR_PASSWORD", "put-password-here",
	    "CHANGE_ME", "s3cr3tp4ssw0rd"};
	static const char *const secret[] = {"$", "$x7Kpass9Qz", "$2b$12$R9h",
	    "<Gq3pass>", "your-password-8f3k2m9x",
	    "changeme later, said the heron", "$(k3"};
	char text[PASSWORD_MAX + 1] = "";

	ATF_REQUIRE(sodium_init() >= 0);
	for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
		ATF_CHECK_MSG(is_public(known[i]), "%s", known[i]);
	for (size_t i = 0; i < sizeof(secret) / sizeof(secret[0]); i++)
		ATF_CHECK_MSG(!is_public(secret[i]), "%s", secret[i]);
	/* A peer chooses the text in a rotation; none keeps the parent busy. */
	for (strlcpy(text, "$", sizeof(text));
	    strlcat(text, "pass", sizeof(text)) < PASSWORD_MAX - 1;) {
		size_t len = strlen(text);

		text[len] = '!';
		ATF_CHECK(!is_public(text));
		text[len] = '\0';
	}
}

TEST(stray_text_is_named)
{
	static const char *const cases[][2] = {
	    {"# the password\ns3cr3t", "not printable ASCII"},
	    {"export WEAVE_PASSWORD=s3cr3t", "WEAVE_PASSWORD="},
	    {"s3cr3t\xc2\xa0", "not printable ASCII"},
	};
	const struct password_source from = {PASSWORD_FILE, "file"};
	char warning[CAUSE_TEXT_MAX];
	struct reason why;

	ATF_REQUIRE(sodium_init() >= 0);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct password *password =
		    password_of(cases[i][0], strlen(cases[i][0]));

		ATF_REQUIRE(password_warn_of_stray_text(password, &from, &why));
		reason_text(&why, warning);
		ATF_CHECK(strstr(warning, cases[i][1]) != NULL);
		ATF_CHECK(strstr(warning, "s3cr3t") == NULL);
		password_free(password);
	}
}
