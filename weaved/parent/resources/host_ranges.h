/* The list of host ranges that is in force. */
#ifndef PARENT_RESOURCES_HOST_RANGES_H
#define PARENT_RESOURCES_HOST_RANGES_H

#include "weaved/parent/conf/conf.h"

/* Takes over the data, and sends it to the engine. */
void host_ranges_set(uint8_t *data, size_t len);
void host_ranges_send_again(void);
/*
 * Reads the host-ranges file at startup. Unlike in a reload, a bad line then
 * affects only the host that it names.
 */
void host_ranges_read(void);
/* Returns false unless the file of host-ranges, if any, is valid as a whole. */
bool host_ranges_check(const struct conf *conf, char error[CONF_ERROR_MAX]);
/* For a reload: checks the file and warns; then applies the checked text. */
bool host_ranges_prepare(const struct conf *conf, char error[CONF_ERROR_MAX]);
void host_ranges_commit(void);
/* Returns true if the host-ranges file differs from the text in force. */
bool host_ranges_differ(void);

#endif
