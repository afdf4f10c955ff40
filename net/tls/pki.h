/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates CAs and certificates. ECDSA on P-256, SHA-256, X.509 v3, as PEM files.
 *
 * Every file is replaced atomically and durably, the key before the certificate. Keys have mode
 * 0600, certificates 0644. These calls block for some milliseconds: at start, in a job, or in the
 * CLI. Any thread.
 */
#ifndef NET_TLS_PKI_H
#define NET_TLS_PKI_H

#include "base/mem.h"

/* Clocks of machines differ, most when one has local time in its hardware clock. */
#define PKI_BACKDATE_S INT64_C(86400)

/* Contents of a certificate. Lists end with NULL; a NULL list is empty. */
struct pki_request {
	const char *common_name;
	const char *const *organizations; /* In this order: "system:masters". */
	const char *const *sans;          /* "DNS:x", "IP:10.0.0.1", "URI:tripod://..." */
	bool server;                      /* Extended key usages. */
	bool client;
	/* Unix seconds; 0 = a day ago and a year from now. Never beyond the authority's end.
	 */
	int64_t not_before_s;
	int64_t not_after_s;
	/* The key in key_file is used again if there is one, so that processes that share the
	 * files always find a matching pair. */
	bool keep_key;
	/* For pki_issue. Does not wait for the disk: after a power loss the files may be empty. */
	bool may_be_lost;
	/* A cross certificate (pki_cross_certify), appended to the certificate if it belongs to
	 * the authority's key; NULL, or a missing file: none. */
	const char *cross_file;
};

/* A new self-signed authority; only common_name, keep_key and the times are used; 0 = a year ago,
 * 30 years from now. */
struct err *pki_create_authority(const struct pki_request *request, const char *cert_file,
				 const char *key_file) MUST_CHECK;
/* Creates a new certificate for an existing CA, valid from now on. Certificates that the CA has
 * issued are valid with the new file too. */
struct err *pki_renew_authority(const char *cert_file, const char *key_file) MUST_CHECK;

/* A new key and its certificate, signed by the authority in ca_key_file. While an authority is being
 * replaced, ca_cert_file has several certificates; the one of this key counts. */
struct err *pki_issue(const char *ca_cert_file, const char *ca_key_file,
		      const struct pki_request *request, const char *cert_file,
		      const char *key_file) MUST_CHECK;

/* The same for many certificates: reading the authority takes longer than issuing one. Threads may share it. */
struct pki_authority;
struct err *pki_authority_open(const char *cert_file, const char *key_file,
			       struct pki_authority **ret) MUST_CHECK;
void pki_authority_free(struct pki_authority *authority);
struct err *pki_authority_issue(const struct pki_authority *authority,
				const struct pki_request *request, const char *cert_file,
				const char *key_file) MUST_CHECK;

/*
 * Appends a certificate (PEM) for the first authority in new_cert_file, signed by another one. Sent
 * with a certificate of the new authority, it lets clients verify it that only trust the old one.
 */
struct err *pki_cross_certify(const char *old_cert_file, const char *old_key_file,
			      const char *new_cert_file, struct buf *ret_cert) MUST_CHECK;

/*
 * Creates a key in key_file, which never leaves its machine, and a PKCS#10 request for it with the
 * names of `request`, as PEM in ret_request (reset first).
 */
struct err *pki_create_request(const struct pki_request *request, const char *key_file,
			       struct buf *ret_request) MUST_CHECK;
/* The same for an existing key, to renew its certificate. */
struct err *pki_request_for_key(const struct pki_request *request, const char *key_file,
				struct buf *ret_request) MUST_CHECK;
/*
 * Signs such a request. Only the key comes from `csr` (PEM; its signature is verified), everything
 * else from `request`: the caller decides which names the sender may have. Appends the certificate
 * as PEM to ret_cert.
 */
struct err *pki_sign_request(const char *ca_cert_file, const char *ca_key_file, struct bytes csr,
			     const struct pki_request *request, struct buf *ret_cert) MUST_CHECK;

/* Content of a certificate (the first of a PEM file) or of a request; strings in the arena. */
struct pki_names {
	const char *common_name; /* "" if none. */
	const char *const *organizations;
	size_t organization_count;
	const char *const *sans;
	size_t san_count;
	int64_t not_before_s; /* 0 for a request. */
	int64_t not_after_s;
	uint8_t fingerprint[32]; /* SHA-256 of the DER form. */
};
struct err *pki_read_certificate(const char *cert_file, struct arena *arena,
				 struct pki_names *ret) MUST_CHECK;
struct err *pki_parse_certificate(struct bytes pem, struct arena *arena,
				  struct pki_names *ret) MUST_CHECK;
/*
 * Returns whether a certificate should be renewed: in the last third of its lifetime, if it cannot
 * be read, and if it is not valid yet, because the clock was ahead when it was issued.
 */
bool pki_is_due(const char *cert_file, int64_t now_s);
/* Has the first authority in ca_file, which is the one that issues certificates, signed this one? */
bool pki_is_signed_by(const char *cert_file, const char *ca_file);
struct err *pki_read_request(struct bytes csr, struct arena *arena,
			     struct pki_names *ret) MUST_CHECK;

/* CORRUPT if the two halves of a private key do not belong together. */
struct err *pki_verify_key(const char *key_file) MUST_CHECK;
/* The same for an authority, whose certificate must have a valid signature if it signs itself. */
struct err *pki_verify_authority(const char *cert_file, const char *key_file) MUST_CHECK;
/* Is `pem` certificates and nothing else? Text around them is fine; "" has none. */
struct err *pki_check_certificates(struct bytes pem) MUST_CHECK;

/* SHA-256 of a certificate's public key (DER of SubjectPublicKeyInfo), by which kubeadm and browsers
 * pin a CA. */
#define PKI_HASH_BYTES 32
/* Of the first certificate of the file. */
struct err *pki_key_hash(const char *cert_file, uint8_t ret[PKI_HASH_BYTES]) MUST_CHECK;
/* The id by which certificates name the first authority of the file (struct tls_peer); 0: it has
 * none. */
struct err *pki_authority_id(const char *ca_file, uint64_t *ret) MUST_CHECK;
/* Appends the certificate of `pem` whose public key has this hash, as PEM. UNAUTHORIZED: none has. */
struct err *pki_pick_certificate(struct bytes pem, const uint8_t hash[PKI_HASH_BYTES],
				 struct buf *ret_cert) MUST_CHECK;

/* A new ECDSA P-256 key pair for signing (service-account tokens): private key PKCS#8 PEM 0600,
 * public key PEM 0644. */
struct err *pki_create_key_pair(const char *private_file, const char *public_file) MUST_CHECK;

#endif
