/* Reads the join token from standard input; see prompt.h. */
#include "weavectl/setup/prompt.h"

#include <sys/socket.h>
#include <sys/stat.h>

#include <fcntl.h>
#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include "weavectl/client/call.h"

#define INPUT_MAX (4 * TOKEN_MAX) /* bytes, with the text around the token */
#define PIPE_MS \
	5000 /* ssh keeps the pipe open even if it has nothing to send */
#define PEEK_MS 100 /* between two looks at the pipe */
#define PASTE_MS 500 /* a pause of this length ends a paste of several lines */

/*
 * Appends a line to "text". Returns false at EOF, or at the character "end".
 * Avoids stdio, whose buffer would keep the token.
 */
static bool
read_line(char text[INPUT_MAX], size_t *len, char end)
{
	struct pollfd input = {STDIN_FILENO, POLLIN};

	/* Unlike read(2), poll(2) is not restarted after a signal. */
	while (*len < INPUT_MAX - 1 && poll(&input, 1, -1) == 1 &&
	    read(STDIN_FILENO, text + *len, 1) == 1 && text[*len] != end)
		if (text[(*len)++] == '\n')
			return true;
	return false;
}

/* Reads without echo. Consumes the whole paste, so that the shell gets none. */
static void
read_terminal(char text[INPUT_MAX], const struct termios *before)
{
	struct pollfd input = {STDIN_FILENO, POLLIN};
	struct termios silent = *before;
	size_t len = 0;

	silent.c_lflag &= ~(tcflag_t)(ECHO | ICANON);
	silent.c_cc[VMIN] = 1;
	silent.c_cc[VTIME] = 0;
	tcsetattr(STDIN_FILENO, TCSANOW, &silent);
	fputs("Token (not shown): ", stderr);
	while (read_line(text, &len, (char)before->c_cc[VEOF]) &&
	    poll(&input, 1, PASTE_MS) == 1)
		;
	tcsetattr(STDIN_FILENO, TCSAFLUSH, before);
	fputc('\n', stderr);
}

bool
prompt_token(struct token *token)
{
	char text[INPUT_MAX] = "";
	struct termios terminal;
	const char *error;
	size_t len = 0;

	if (tcgetattr(STDIN_FILENO, &terminal) == 0)
		read_terminal(text, &terminal);
	else /* The writer may keep the pipe open after the token. */
		while (read_line(text, &len, '\0') &&
		    token_parse(token, text) != NULL)
			;
	if ((error = token_parse(token, text)) != NULL)
		print_error("%s", error);
	explicit_bzero(text, sizeof(text));
	return error == NULL;
}

/* Like read(2) without waiting, but leaves the input for the next reader. */
static ssize_t
peek(mode_t type, char *text, size_t size)
{
	ssize_t len;
	int copy[2];

	if (S_ISREG(type))
		return pread(
		    STDIN_FILENO, text, size, lseek(STDIN_FILENO, 0, SEEK_CUR));
	if (S_ISSOCK(type))
		return recv(STDIN_FILENO, text, size, MSG_PEEK | MSG_DONTWAIT);
	if (pipe(copy) == -1)
		return -1;
	if ((len = tee(STDIN_FILENO, copy[1], size, SPLICE_F_NONBLOCK)) > 0)
		len = read(copy[0], text, size);
	close(copy[0]);
	close(copy[1]);
	return len;
}

bool
prompt_has_token(void)
{
	struct pollfd hangup = {STDIN_FILENO, POLLRDHUP};
	bool found = false, complete = false;
	char text[INPUT_MAX] = "";
	struct stat st;

	if (fstat(STDIN_FILENO, &st) == -1 || S_ISCHR(st.st_mode))
		return false;
	/* Other text, such as a banner of ssh, may come before the token. */
	for (int ms = 0; ms < PIPE_MS && !found && !complete; ms += PEEK_MS) {
		complete =
		    S_ISREG(st.st_mode) || poll(&hangup, 1, PEEK_MS) != 0;
		found = peek(st.st_mode, text, sizeof(text) - 1) > 0 &&
		    token_is_in(text);
	}
	explicit_bzero(text, sizeof(text));
	return found;
}
