/* SPDX-License-Identifier: Apache-2.0 */
/* io: see pki_verify.h. The input is from unauthenticated peers. */
#include "net/tls/pki_verify.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include "net/tls/tls_openssl.h"

#define PEM_BYTES_MAX 8192

static struct err *verify_chain(const char *ca_file, STACK_OF(X509) * chain, int purpose)
{
	STACK_OF(X509) * authorities;
	X509_STORE_CTX *context;
	struct err *e = NULL;

	TRY(openssl_file_certs(ca_file, &authorities));
	context = X509_STORE_CTX_new();
	ASSERT(context != NULL);
	ASSERT(X509_STORE_CTX_init(context, NULL, sk_X509_value(chain, 0), chain) == 1);
	X509_STORE_CTX_set0_trusted_stack(context, authorities);
	X509_STORE_CTX_set_purpose(context, purpose);
	X509_STORE_CTX_set_flags(context, X509_V_FLAG_NO_CHECK_TIME | X509_V_FLAG_PARTIAL_CHAIN);
	if (X509_verify_cert(context) != 1)
		e = err_new(ERR_UNAUTHORIZED, "not a client certificate of this cluster: %s",
			    X509_verify_cert_error_string(X509_STORE_CTX_get_error(context)));
	X509_STORE_CTX_free(context);
	sk_X509_pop_free(authorities, X509_free);
	return e;
}

bool pki_trusts_server(const char *ca_file, struct bytes chain)
{
	STACK_OF(X509) *certs = NULL;
	scoped_err struct err *e = openssl_text_certs(chain, "the chain", &certs)
					   ?: verify_chain(ca_file, certs, X509_PURPOSE_SSL_SERVER);

	sk_X509_pop_free(certs, X509_free);
	ERR_clear_error();
	return e == NULL;
}

static struct err *verify_request(struct bytes pem, EVP_PKEY *key)
{
	scoped_bio *bio = openssl_text_bio(pem);
	X509_REQ *request = PEM_read_bio_X509_REQ(bio, NULL, openssl_no_passphrase, NULL);
	bool valid = request != NULL && X509_REQ_verify(request, key) == 1;

	X509_REQ_free(request);
	return valid ? NULL
		     : err_new(ERR_UNAUTHORIZED,
			       "the certificate's key has not signed the request");
}

static struct pki_names read_names(struct arena *a, X509 *cert)
{
	struct tls_peer peer;

	tls_peer_fill(&peer, a, cert);
	return (struct pki_names){ .common_name = peer.common_name,
				   .organizations = peer.organizations,
				   .organization_count = peer.organization_count,
				   .sans = peer.sans,
				   .san_count = peer.san_count,
				   .not_before_s = openssl_unix_seconds(X509_get0_notBefore(cert)),
				   .not_after_s = peer.not_after_s };
}

struct err *pki_verify_holder(const char *ca_file, struct bytes chain, struct bytes request,
			      struct arena *a, struct pki_names *ret)
{
	STACK_OF(X509) * certs;
	struct err *e;
	X509 *cert;

	if (chain.len > PEM_BYTES_MAX || request.len > PEM_BYTES_MAX)
		return err_new(ERR_TOO_LARGE, "a certificate or request is longer than %d bytes",
			       PEM_BYTES_MAX);
	e = openssl_text_certs(chain, "the message", &certs);
	if (e != NULL) {
		err_free(e);
		return err_new(ERR_UNAUTHORIZED, "the certificate is missing or malformed");
	}
	cert = sk_X509_value(certs, 0);
	e = verify_chain(ca_file, certs, X509_PURPOSE_SSL_CLIENT)
		    ?: verify_request(request, X509_get0_pubkey(cert));
	if (e == NULL)
		*ret = read_names(a, cert);
	sk_X509_pop_free(certs, X509_free);
	ERR_clear_error();
	return e;
}
