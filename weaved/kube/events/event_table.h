/*
 * Aggregates refused connections to Events, and decides which Event is written
 * when. A pod has one Event for each peer workload and port, whose count is
 * that of the refused packets. All times are in ms.
 */
#ifndef KUBE_EVENTS_EVENT_TABLE_H
#define KUBE_EVENTS_EVENT_TABLE_H

#include "weaved/kube/events/event_object.h"

/* Counts packets for the pods at both ends. The last packet came at "at". */
void event_table_add(
    const struct refusal *refusal, uint64_t packets, int64_t at, uint64_t now);
/*
 * Returns the Event to write now; the table keeps the reference. Call
 * event_table_done() before the next call. Otherwise returns NULL, and sets
 * *due to when an Event may be written, or to UINT64_MAX.
 */
const json_t *event_table_next(struct moment moment, uint64_t *due);
/* Ends that write. With "retry", it is repeated even without new packets. */
void event_table_done(bool retry, uint64_t now);

#endif
