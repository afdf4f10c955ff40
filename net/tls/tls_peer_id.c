/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads the ids of certificates and authorities from PEM. */
#include "net/tls/tls_peer_id.h"

#include "net/tls/tls_openssl.h"

struct err *tls_peer_parse(struct bytes pem, struct arena *a, struct tls_peer *ret,
			   struct tls_peer_id *ret_id)
{
	STACK_OF(X509) * certs;

	TRY(openssl_text_certs(pem, "the text", &certs));
	tls_peer_fill(ret, a, sk_X509_value(certs, 0));
	*ret_id = tls_peer_identify(ret, sk_X509_value(certs, 0));
	sk_X509_pop_free(certs, X509_free);
	return NULL;
}

struct err *tls_authorities_visit(const char *ca_file, void (*visit)(void *data, uint64_t id),
				  void *data)
{
	STACK_OF(X509) * certs;

	TRY(openssl_file_certs(ca_file, &certs));
	for (int i = 0; i < sk_X509_num(certs); i++)
		visit(data, tls_key_id(X509_get0_subject_key_id(sk_X509_value(certs, i))));
	sk_X509_pop_free(certs, X509_free);
	return NULL;
}
