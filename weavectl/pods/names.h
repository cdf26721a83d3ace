/* The DNS commands, and helpers that other commands share with them. */
#ifndef WEAVECTL_PODS_NAMES_H
#define WEAVECTL_PODS_NAMES_H

#include "common/names.h"
#include "weavectl/client/call.h"

/* "dns add" and "dns remove"; "dns lookup"; "dns list" */
command_run names_change, names_find, names_show;

/* Makes a request of common/names.h. */
int names_query(struct ctlclient *client, uint32_t type,
    const struct ctl_name *request, struct report *report,
    char error[CTLCLIENT_ERROR_MAX]);
/*
 * Writes the fully qualified name to request->name. Fails if the name is
 * invalid or the daemon serves no names, so that a command can stop before any
 * change.
 */
int names_prepare(struct ctlclient *client, const char *name,
    struct ctl_name *request, char error[CTLCLIENT_ERROR_MAX]);
/*
 * Returns 1 if a name of this host matches as CTL_NAME_REMOVE says, 0 if none
 * does, and -1 on failure.
 */
int names_exist(struct ctlclient *client, const struct ctl_name *pattern,
    char error[CTLCLIENT_ERROR_MAX]);

#endif
