/*
 * Asks Docker's API. The parent writes the requests; this process reads the
 * answers. Ask only while Docker is running or starting, because a connection
 * makes systemd start Docker.
 */
#ifndef DOCKER_DOCKERD_H
#define DOCKER_DOCKERD_H

#include <jansson.h>

#include "weaved/privsep/dispatch.h"
#include "weaved/weaved.h"

struct question;

/*
 * Ends a question, which is already freed. "error" is NULL on success. Then
 * "answer" is NULL if the inspected container is gone, or the events have
 * ended. The function must not keep "answer" without a reference.
 */
typedef void dockerd_done(void *arg, json_t *answer, const char *error);
/* Gets NULL when Docker has accepted the request, and then each event. */
typedef void dockerd_event(json_t *event);

/*
 * "container" is the id for DOCKER_INSPECT, and otherwise empty. The question
 * fails if Docker is silent for this many seconds. Never calls done() before it
 * returns.
 */
struct question *dockerd_ask(enum docker_question kind, const char *container,
    int seconds, dockerd_done *done, void *arg);
/* Asks for DOCKER_EVENTS, which last until Docker stops. */
struct question *dockerd_follow(dockerd_event *event, dockerd_done *done);
/* Gives a question up, unless it is NULL. Its done() is not called. */
void dockerd_cancel(struct question *question);

/* Returns the member, or an empty text if it is missing or no string. */
const char *dockerd_string(const json_t *object, const char *key);
/* Returns the networks, by name, of a listed or inspected container. */
json_t *dockerd_networks(const json_t *container);
/* Returns the hash of a name, with or without Docker's leading slash. */
uint32_t dockerd_hash(const char *name);

/* IMSG_DOCKER_ANSWER and IMSG_DOCKER_FAILED */
dispatch_handler dockerd_handle_answer, dockerd_handle_failed;

#endif
