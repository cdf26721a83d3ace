/*
 * Answers to HTTP requests. The engine is asked for the data of one page
 * (views.h) at a time, and only once for all clients that wait for this page.
 * The answer is kept for a moment and given to all clients that ask meanwhile.
 */
#ifndef HTTP_ANSWERS_H
#define HTTP_ANSWERS_H

#include <event2/buffer.h>
#include <event2/http.h>

#include "weaved/http/views.h"

/* time for the engine to answer, ms; after that, clients get 503 */
#define ANSWERS_MS 5000

/* Call this after child_init(). */
void answers_init(void);
/*
 * Replies to an HTTP request, perhaps asynchronously. If the client disconnects
 * before the reply, call answers_forget().
 */
void answers_query(const struct view *view, struct evhttp_request *request);
void answers_forget(const struct evhttp_request *request);
/* Replies with links to all pages of the metrics endpoint. */
void answers_links(struct evhttp_request *request);
/* Replies with one line of plain text. */
void answers_reply(struct evhttp_request *request, int status, const char *fmt,
    ...) __attribute__((format(printf, 3, 4)));

#endif
