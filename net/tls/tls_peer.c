/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads the peer's identity from a verified certificate.
 *
 * A string that contains a NUL ("kubernetes-admin\0.evil") would be truncated to another name, so
 * such a value is ignored. SANs are written as in OpenSSL's configuration: "DNS:x", "IP:10.0.0.1",
 * "URI:tripod://...".
 */
#include <netinet/in.h>
#include <time.h>

#include <openssl/x509v3.h>

#include "base/encoding.h"
#include "base/ip.h"
#include "net/tls/tls_openssl.h"

/* UTF-8 text of a string of the certificate, or NULL. */
static const char *string_dup(struct arena *arena, const ASN1_STRING *string)
{
	unsigned char *utf8 = NULL;
	int len = ASN1_STRING_to_UTF8(&utf8, string);
	const char *ret = NULL;

	if (len >= 0 && memchr(utf8, '\0', (size_t)len) == NULL)
		ret = arena_strndup(arena, (const char *)utf8, (size_t)len);
	if (len >= 0)
		OPENSSL_free(utf8);
	return ret;
}

static const char *subject_value(struct arena *arena, const X509_NAME *subject, int index)
{
	return string_dup(arena, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)));
}

void tls_peer_fill_subject(struct tls_peer *peer, struct arena *arena, const X509_NAME *subject)
{
	const char **organizations;
	int count = 0;
	int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);

	if (index >= 0) {
		const char *name = subject_value(arena, subject, index);

		if (name != NULL)
			peer->common_name = name;
	}
	for (index = -1;
	     (index = X509_NAME_get_index_by_NID(subject, NID_organizationName, index)) >= 0;)
		count++;
	organizations = arena_alloc(arena, (size_t)count * sizeof(*organizations));
	peer->organizations = organizations;
	for (index = -1;
	     (index = X509_NAME_get_index_by_NID(subject, NID_organizationName, index)) >= 0;) {
		const char *value = subject_value(arena, subject, index);

		if (value != NULL)
			organizations[peer->organization_count++] = value;
	}
}

static const char *ip_san(struct arena *arena, const ASN1_OCTET_STRING *raw)
{
	char text[IP_TEXT_MAX];
	struct ip ip;

	if (!ip_from_bytes(BYTES(ASN1_STRING_get0_data(raw), (size_t)ASN1_STRING_length(raw)), &ip))
		return NULL;
	return arena_printf(arena, "IP:%s", ip_text(&ip, text));
}

static const char *name_san(struct arena *arena, const char *kind, const ASN1_STRING *name)
{
	const char *text = string_dup(arena, name);

	return text == NULL ? NULL : arena_printf(arena, "%s:%s", kind, text);
}

void tls_peer_fill_sans(struct tls_peer *peer, struct arena *arena, const GENERAL_NAMES *names)
{
	int count = names == NULL ? 0 : sk_GENERAL_NAME_num(names);
	const char **sans = arena_alloc(arena, (size_t)count * sizeof(*sans));

	peer->sans = sans;
	for (int i = 0; i < count; i++) {
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
		const char *san = NULL;

		if (name->type == GEN_DNS)
			san = name_san(arena, "DNS", name->d.dNSName);
		else if (name->type == GEN_URI)
			san = name_san(arena, "URI", name->d.uniformResourceIdentifier);
		else if (name->type == GEN_IPADD)
			san = ip_san(arena, name->d.iPAddress);
		if (san != NULL)
			sans[peer->san_count++] = san;
	}
}

uint64_t tls_key_id(const ASN1_OCTET_STRING *id)
{
	uint64_t ret = 0;

	if (id != NULL && ASN1_STRING_length(id) >= (int)sizeof(ret))
		memcpy(&ret, ASN1_STRING_get0_data(id), sizeof(ret));
	return ret;
}

void tls_peer_fill(struct tls_peer *peer, struct arena *arena, X509 *cert)
{
	GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
	unsigned int len = sizeof(peer->fingerprint);
	struct tm from, until;

	*peer = (struct tls_peer){ .common_name = "" };
	tls_peer_fill_subject(peer, arena, X509_get_subject_name(cert));
	tls_peer_fill_sans(peer, arena, names);
	GENERAL_NAMES_free(names);
	X509_digest(cert, EVP_sha256(), peer->fingerprint, &len);
	if (ASN1_TIME_to_tm(X509_get0_notBefore(cert), &from) == 1)
		peer->not_before_s = (int64_t)timegm(&from);
	if (ASN1_TIME_to_tm(X509_get0_notAfter(cert), &until) == 1)
		peer->not_after_s = (int64_t)timegm(&until);
	peer->authority_id = tls_key_id(X509_get0_authority_key_id(cert));
}

struct tls_peer_id tls_peer_identify(const struct tls_peer *peer, const X509 *cert)
{
	const ASN1_BIT_STRING *key = X509_get0_pubkey_bitstr(cert);
	uint8_t digest[EVP_MAX_MD_SIZE];
	scoped_buf text = { 0 };
	struct tls_peer_id id;

	/* No name has a NUL, and an empty one ends the organizations. */
	buf_add(&text, peer->common_name, strlen(peer->common_name) + 1);
	for (size_t i = 0; i < peer->organization_count; i++) {
		if (peer->organizations[i][0] != '\0')
			buf_add(&text, peer->organizations[i], strlen(peer->organizations[i]) + 1);
	}
	buf_add_byte(&text, 0);
	if (key != NULL)
		buf_add(&text, ASN1_STRING_get0_data(key), (size_t)ASN1_STRING_length(key));
	ASSERT(EVP_Digest(text.data, text.len, digest, NULL, EVP_sha256(), NULL) == 1);
	hex_encode(digest, TLS_PEER_ID_LEN / 2, id.text);
	return id;
}
