/* Reads the join token from standard input; see prompt.h. */
#include "weavectl/setup/prompt.h"

#include <sys/ioctl.h>

#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include "weavectl/client/call.h"

#define INPUT_MAX (4 * TOKEN_MAX) /* bytes, with the text around the token */
#define PIPE_MS \
	5000 /* ssh keeps the pipe open even if it has nothing to send */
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

bool
prompt_has_input(void)
{
	struct pollfd input = {STDIN_FILENO, POLLIN};
	int waiting = 0;

	return !isatty(STDIN_FILENO) && poll(&input, 1, PIPE_MS) == 1 &&
	    ioctl(STDIN_FILENO, FIONREAD, &waiting) == 0 && waiting > 0;
}
