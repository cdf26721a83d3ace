#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <atf-c.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/kube/kubeapi_tls.h"

static EVP_PKEY *key_new(void);
static void certificate_extend(X509 *, X509 *, int, const char *);
static X509 *certificate_new(
    EVP_PKEY *, const char *, X509 *, EVP_PKEY *, const char *);

static EVP_PKEY *
key_new(void)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");

	ATF_REQUIRE(key != NULL);
	return key;
}

static void
certificate_extend(X509 *certificate, X509 *issuer, int nid, const char *value)
{
	X509_EXTENSION *extension;
	X509V3_CTX ctx;

	X509V3_set_ctx(&ctx, issuer, certificate, NULL, NULL, 0);
	extension = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
	ATF_REQUIRE(extension != NULL);
	ATF_REQUIRE(X509_add_ext(certificate, extension, -1));
	X509_EXTENSION_free(extension);
}

/*
 * Makes a self-signed CA if issuer is NULL, otherwise a server certificate for
 * address.
 */
static X509 *
certificate_new(EVP_PKEY *key, const char *name, X509 *issuer,
    EVP_PKEY *issuer_key, const char *address)
{
	X509 *certificate = X509_new();
	X509_NAME *subject;
	char san[64];

	ATF_REQUIRE(certificate != NULL);
	X509_set_version(certificate, 2);
	ASN1_INTEGER_set(X509_get_serialNumber(certificate), rand() + 1L);
	X509_gmtime_adj(X509_getm_notBefore(certificate), -3600);
	X509_gmtime_adj(X509_getm_notAfter(certificate), 86400);
	X509_set_pubkey(certificate, key);
	subject = X509_get_subject_name(certificate);
	X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC,
	    (const unsigned char *)name, -1, -1, 0);
	X509_set_issuer_name(certificate,
	    issuer == NULL ? subject : X509_get_subject_name(issuer));
	if (issuer == NULL)
		certificate_extend(certificate, certificate,
		    NID_basic_constraints, "critical,CA:TRUE");
	else {
		snprintf(san, sizeof(san), "IP:%s,DNS:" KUBEAPI_NAME, address);
		certificate_extend(
		    certificate, issuer, NID_subject_alt_name, san);
	}
	ATF_REQUIRE(X509_sign(
	    certificate, issuer == NULL ? key : issuer_key, EVP_sha256()));
	return certificate;
}

SSL_CTX *
kubeapi_tls_new(const char *name, const char *address, char pem[KUBEAPI_CA_MAX])
{
	EVP_PKEY *ca_key = key_new(), *key = key_new();
	X509 *ca = certificate_new(ca_key, name, NULL, NULL, NULL);
	X509 *own = certificate_new(key, "kube-apiserver", ca, ca_key, address);
	SSL_CTX *tls = SSL_CTX_new(TLS_server_method());
	BIO *bio = BIO_new(BIO_s_mem());

	ATF_REQUIRE(tls != NULL);
	ATF_REQUIRE(SSL_CTX_use_certificate(tls, own) == 1);
	ATF_REQUIRE(SSL_CTX_use_PrivateKey(tls, key) == 1);
	memset(pem, 0, KUBEAPI_CA_MAX);
	ATF_REQUIRE(bio != NULL && PEM_write_bio_X509(bio, ca));
	ATF_REQUIRE(BIO_read(bio, pem, KUBEAPI_CA_MAX - 1) > 0);
	BIO_free(bio);
	X509_free(own);
	X509_free(ca);
	EVP_PKEY_free(key);
	EVP_PKEY_free(ca_key);
	return tls;
}
