#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#include "weaved/kube/api/curl_library.h"

#define LIBRARY "libcurl.so.4"

#define FUNCTION(name) {"curl_" #name, offsetof(struct curl_library, name)}
#define OPENSSL(name) {#name, offsetof(struct curl_library, name)}
/* X509_V_FLAG_PARTIAL_CHAIN: an intermediate CA can be trusted, too */
#define PARTIAL_CHAIN 0x80000

static const struct {
	const char *name;
	size_t offset;
} functions[] = {
    FUNCTION(global_init),
    FUNCTION(easy_init),
    FUNCTION(easy_setopt),
    FUNCTION(easy_getinfo),
    FUNCTION(easy_cleanup),
    FUNCTION(easy_strerror),
    FUNCTION(slist_append),
    FUNCTION(slist_free_all),
    FUNCTION(multi_init),
    FUNCTION(multi_setopt),
    FUNCTION(multi_assign),
    FUNCTION(multi_add_handle),
    FUNCTION(multi_remove_handle),
    FUNCTION(multi_socket_action),
    FUNCTION(multi_info_read),
    FUNCTION(share_init),
    FUNCTION(share_setopt),
    OPENSSL(BIO_new_mem_buf),
    OPENSSL(BIO_free),
    OPENSSL(PEM_read_bio_X509),
    OPENSSL(X509_free),
    OPENSSL(X509_STORE_new),
    OPENSSL(X509_STORE_add_cert),
    OPENSSL(X509_STORE_set_flags),
    OPENSSL(SSL_CTX_set_cert_store),
};

bool
curl_library_load(struct curl_library *library, char *error, size_t size)
{
	void *handle = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);

	if (handle == NULL) {
		snprintf(error, size, "%s", dlerror());
		return false;
	}
	for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++) {
		void *function = dlsym(handle, functions[i].name);

		if (function == NULL) {
			snprintf(error, size, "%s has no %s", LIBRARY,
			    functions[i].name);
			return false;
		}
		memcpy((char *)library + functions[i].offset, &function,
		    sizeof(function));
	}
	return true;
}

bool
curl_library_trust(const struct curl_library *library, void *context,
    const char *pem, size_t len)
{
	void *store = library->X509_STORE_new(), *text, *certificate;
	bool any = false;

	if (store == NULL)
		return false;
	library->SSL_CTX_set_cert_store(context, store);
	library->X509_STORE_set_flags(store, PARTIAL_CHAIN);
	if ((text = library->BIO_new_mem_buf(pem, (int)len)) == NULL)
		return false;
	while ((certificate = library->PEM_read_bio_X509(
		    text, NULL, NULL, NULL)) != NULL) {
		any |= library->X509_STORE_add_cert(store, certificate) == 1;
		library->X509_free(certificate);
	}
	library->BIO_free(text);
	return any;
}
