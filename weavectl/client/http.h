/* A minimal HTTP client, for the APIs of Docker and Weave Net. */
#ifndef WEAVECTL_CLIENT_HTTP_H
#define WEAVECTL_CLIENT_HTTP_H

#include <sys/socket.h>

/*
 * Sends an HTTP/1.0 request, and reads until the server closes the connection.
 * Each step may take "seconds". Returns the answer with its header, which the
 * caller frees, or NULL with errno.
 */
char *http_ask(const struct sockaddr *to, socklen_t to_len, int seconds,
    const char *request);

#endif
