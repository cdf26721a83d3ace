/*
 * Loads libcurl at run time, so that only the kube process loads it. libcurl
 * needs some thirty other libraries, which no other process uses. The functions
 * have libcurl's names without "curl_"; the last ones are from its OpenSSL.
 */
#ifndef KUBE_API_CURL_LIBRARY_H
#define KUBE_API_CURL_LIBRARY_H

#include <stdbool.h>
#include <stddef.h>

#include <curl/curl.h>

struct curl_library {
	CURLcode (*global_init)(long);
	CURL *(*easy_init)(void);
	CURLcode (*easy_setopt)(CURL *, CURLoption, ...);
	CURLcode (*easy_getinfo)(CURL *, CURLINFO, ...);
	void (*easy_cleanup)(CURL *);
	const char *(*easy_strerror)(CURLcode);
	struct curl_slist *(*slist_append)(struct curl_slist *, const char *);
	void (*slist_free_all)(struct curl_slist *);
	CURLM *(*multi_init)(void);
	CURLMcode (*multi_setopt)(CURLM *, CURLMoption, ...);
	CURLMcode (*multi_assign)(CURLM *, curl_socket_t, void *);
	CURLMcode (*multi_add_handle)(CURLM *, CURL *);
	CURLMcode (*multi_remove_handle)(CURLM *, CURL *);
	CURLMcode (*multi_socket_action)(CURLM *, curl_socket_t, int, int *);
	CURLMsg *(*multi_info_read)(CURLM *, int *);
	CURLSH *(*share_init)(void);
	CURLSHcode (*share_setopt)(CURLSH *, CURLSHoption, ...);
	void *(*BIO_new_mem_buf)(const void *, int);
	int (*BIO_free)(void *);
	void *(*PEM_read_bio_X509)(void *, void *, void *, void *);
	void (*X509_free)(void *);
	void *(*X509_STORE_new)(void);
	int (*X509_STORE_add_cert)(void *, void *);
	int (*X509_STORE_set_flags)(void *, unsigned long);
	void (*SSL_CTX_set_cert_store)(void *, void *);
};

/* On failure, returns false with a message in "error". */
bool curl_library_load(struct curl_library *library, char *error, size_t size);
/*
 * Makes an SSL_CTX trust only the certificates in this PEM text. Returns false
 * if there are none. libcurl itself takes such a text only from 7.77 on.
 */
bool curl_library_trust(const struct curl_library *library, void *context,
    const char *pem, size_t len);

#endif
