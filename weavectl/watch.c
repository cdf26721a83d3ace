/* "--watch": prints the output of a command again whenever it changes. */
#include <sys/ioctl.h>

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/output/text.h"
#include "version.h"
#include "weavectl/command.h"

#define WATCH_MS 2000 /* pause between two requests to weaved, ms */

/*
 * Asks weaved for new data and returns what the command prints. The caller must
 * free it. On failure, returns NULL with the reason in error, and the next call
 * connects again.
 */
static char *
poll_view(struct call *call, char error[CTLCLIENT_ERROR_MAX])
{
	struct report report = {.now = time(NULL)};
	char *text = NULL;
	size_t len = 0;
	FILE *out;

	/*
	 * Leave the counters out of a log, or each packet would add the whole
	 * output to it.
	 */
	report.omit_figures = !isatty(STDOUT_FILENO);
	if (call->link == NULL)
		call->link = ctlclient_open(call->path, "weavectl " VERSION,
		    CTLCLIENT_TIMEOUT_MS, error);
	if (call->link != NULL &&
	    ctlclient_query(call->link, CTL_SHOW,
		&(struct ctl_show){call_parts(call)}, sizeof(struct ctl_show),
		report_add, &report, error) == 0) {
		if ((out = open_memstream(&text, &len)) != NULL) {
			call_print(call, &report, out);
			fclose(out);
		} else
			strlcpy(error, "no memory", CTLCLIENT_ERROR_MAX);
	}
	if (text == NULL) {
		ctlclient_close(call->link);
		call->link = NULL;
	}
	report_free(&report);
	return text;
}

/*
 * Writes over what the terminal shows. Leaves out lines that do not fit, and
 * the end of lines that are too long.
 */
static void
redraw(const char *head, const char *text)
{
	struct winsize size = {0};
	unsigned rows = 24;

	if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 0)
		rows = size.ws_row;
	/*
	 * Turn line wrap off and go to the top. "\033[K" clears the line's end.
	 */
	printf("\033[?7l\033[H%s\033[K\n", head);
	for (unsigned row = 2; *text != '\0' && row < rows; row++) {
		int len = (int)strcspn(text, "\n");

		printf("%.*s\033[K\n", len, text);
		text += len;
		if (*text == '\n')
			text++;
	}
	/* Clear the rest of the screen, and turn line wrap on again. */
	printf("\033[J\033[?7h");
}

/* Returns false if the output could not be written. */
static bool
show(const struct call *call, const char *text)
{
	char when[TEXT_TIME_MAX];

	text_time(time(NULL), when);
	if (call->json)
		fputs(text, stdout);
	else if (call->terminal)
		redraw(when, text);
	else
		printf("%s\n%s\n", when, text);
	return fflush(stdout) == 0;
}

/*
 * Prints the command's output again whenever it differs from "last", the output
 * printed before. If the first poll fails, the command fails. If weaved stops
 * later, says so once, and prints again when weaved is back.
 */
int
watch_run(struct call *call)
{
	char error[CTLCLIENT_ERROR_MAX], *last = NULL, *text;
	bool failed = false; /* the last poll failed, and that was reported */

	for (;; poll(NULL, 0, WATCH_MS)) {
		if ((text = poll_view(call, error)) == NULL) {
			if (!failed)
				print_error("%s", error);
			if (last == NULL)
				return EXIT_FAILED;
			failed = true;
			continue;
		}
		if (!failed && last != NULL && strcmp(text, last) == 0) {
			free(text);
			continue;
		}
		free(last);
		last = text;
		failed = false;
		if (!show(call, text))
			break;
	}
	free(last);
	return EXIT_FAILED;
}
