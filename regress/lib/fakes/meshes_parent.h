/* The fake parent of the nodes of meshes.h: passwords and key exchanges. */
#ifndef LIB_FAKES_MESHES_PARENT_H
#define LIB_FAKES_MESHES_PARENT_H

#include "regress/lib/fakes/meshes.h"

/* Takes a request of the node "arg". Those with an answer become tasks. */
void meshes_send_parent(void *arg, uint32_t type, const void *data, size_t len);
/* Answers the tasks that are due. Returns false if there were none. */
bool meshes_run_tasks(struct meshes *meshes);
void meshes_cancel_tasks(const struct node *node);

/* meshes.c: connects the node to the one that it dials, if they are not cut. */
void meshes_dial(struct node *from, const struct imsg_dial *dial);

#endif
