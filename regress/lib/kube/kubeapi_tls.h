/* The certificates of the fake API server (kubeapi.h). */
#ifndef LIB_KUBE_KUBEAPI_TLS_H
#define LIB_KUBE_KUBEAPI_TLS_H

#include <openssl/ssl.h>

#define KUBEAPI_CA_MAX 4096

/*
 * Makes a CA with this name, and writes its certificate to "pem". Returns the
 * context of a server whose certificate has this address and KUBEAPI_NAME.
 */
SSL_CTX *kubeapi_tls_new(
    const char *name, const char *address, char pem[KUBEAPI_CA_MAX]);

#endif
