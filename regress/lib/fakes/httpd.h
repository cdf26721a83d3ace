/*
 * The real http process, without a daemon. The test plays the parent, which
 * gives it a socket, and the control process, which answers with the rows of a
 * report.
 */
#ifndef LIB_FAKES_HTTPD_H
#define LIB_FAKES_HTTPD_H

#include "common/output/report.h"
#include "regress/lib/hosts/net.h"

/*
 * Starts the http process in the host's namespace, where it serves the status
 * page at this address. Also starts a process that takes the place of the
 * control process and answers with the rows of the report, which must not have
 * CTL_PEER_CONNECTION rows. Both processes end with the test.
 */
void httpd_start(
    struct host *host, const char *address, const struct report *report);

#endif
