/* "weavectl peer sessions": the keys of each connection. */
#ifndef COMMON_OUTPUT_KEYS_H
#define COMMON_OUTPUT_KEYS_H

#include <stdio.h>

#include "common/output/report.h"
#include "common/output/text.h"

void output_keys_text(const struct report *report, FILE *out);
/* Returns the name of the password that the peer has, such as "primary". */
const char *output_keys_slot(const struct ctl_connection *row);
/* Returns buf with the cipher's name in it, or a constant such as "none". */
const char *output_keys_cipher(
    const struct ctl_connection *row, char buf[TEXT_CLEAN_MAX]);
/*
 * Returns true if the kernel's ESP carries the unicast packets. Its keys are as
 * old as row->auth_age. The row's cipher and key then carry only the others.
 */
bool output_keys_use_esp(const struct ctl_connection *row);

#endif
