/* How the token is read from a pipe and from a played terminal. */
#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include "regress/lib/printed.h"
#include "weavectl/setup/prompt.h"

static bool terminal, echoes = true;
static char input[2 * TOKEN_MAX];
static const char *unread;

FAKE(int, tcgetattr, int fd, struct termios *mode)
{
	*mode = (struct termios){.c_lflag = ECHO | ICANON, .c_cc[VEOF] = '\4'};
	return terminal ? 0 : -1;
}

FAKE(int, tcsetattr, int fd, int when, const struct termios *mode)
{
	echoes = mode->c_lflag & ECHO;
	return 0;
}

/* The writer keeps the pipe open, so a wait without a limit would hang. */
FAKE(int, poll, struct pollfd *fds, nfds_t n, int ms)
{
	ATF_CHECK(*unread != '\0' || ms != -1);
	return *unread != '\0';
}

FAKE(ssize_t, read, int fd, char *data, size_t size)
{
	ATF_CHECK(!terminal || !echoes);
	*data = *unread++;
	return 1;
}

/* Returns true if a token with this text around it is accepted. */
static bool
accepts(const char *before, const char *after)
{
	struct token token = {
	    {{IPADDR4(0xc0000201), 6783}}, 1, .password = "x"};
	char text[TOKEN_MAX];

	token_format(&token, text);
	snprintf(input, sizeof(input), "%s%s%s", before, text, after);
	unread = input;
	capture_begin();
	return capture_end(prompt_token(&token));
}

TEST(pipe_is_read_up_to_the_line_with_the_token)
{
	ATF_CHECK(accepts("Paste this:\n", "\nmore\n"));
	CHECK_TEXT("more\n", unread);
}

TEST(terminal_shows_nothing_and_keeps_none_of_the_paste)
{
	terminal = true;
	ATF_CHECK(accepts("Paste this:\n", "\nmore\n"));
	CHECK_TEXT("", unread);
	ATF_CHECK(echoes);
	ATF_CHECK(!accepts("\4", "\n"));
	ATF_CHECK(echoes);
}
