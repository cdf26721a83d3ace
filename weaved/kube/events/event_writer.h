/*
 * Writes refused connections to the API server, as Events on their pods, while
 * the setting policy-events is on. One request runs at a time, and nothing
 * waits for it.
 */
#ifndef KUBE_EVENTS_EVENT_WRITER_H
#define KUBE_EVENTS_EVENT_WRITER_H

#include "weaved/kube/api/api.h"

void event_writer_init(struct api *api);

#endif
