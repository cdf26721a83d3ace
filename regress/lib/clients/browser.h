/*
 * A real browser, Chromium, without a window. It is driven over its debugging
 * pipe. Tests that use it need the program BROWSER in their require.progs.
 */
#ifndef LIB_CLIENTS_BROWSER_H
#define LIB_CLIENTS_BROWSER_H

#include <stdbool.h>

#include "regress/lib/hosts/net.h"

#define BROWSER "chromium"

/* Starts the browser in the host's namespace. It ends with the test. */
void browser_start(struct host *host);
/*
 * Sets the size of the window, in CSS pixels, and whether pages are asked to
 * use dark colours.
 */
void browser_window(int width, int height, bool dark);
/* Loads a page and waits until it is complete. */
void browser_open(const char *url);
/*
 * Evaluates a JavaScript expression in the page and returns its value, which
 * the caller must release.
 */
json_t *browser_value(const char *expression);
/* Returns what the browser complained about since the last browser_open(). */
const char *browser_complaints(void);
/* Saves the top left part of the page as a picture in WebP. */
void browser_picture(const char *path, int width, int height);

#endif
