/* SPDX-License-Identifier: Apache-2.0 */
/*
 * TLS contexts and peer identities over OpenSSL 3. TLS 1.2 or newer, 1.3 preferred; verification is
 * on in both directions where a CA is given. A context can be reloaded: connections accepted
 * afterwards use the new files, existing ones continue.
 */
#ifndef NET_TLS_TLS_H
#define NET_TLS_TLS_H

#include "base/mem.h"

struct tls_config {
	const char *cert_file; /* PEM chain; NULL for a client without identity. */
	const char *key_file;  /* PEM; mode 0600 is checked. */
	const char *ca_file;   /* PEM bundle the peer must chain to; NULL = system default is NOT
				  used, verification fails. */
	struct bytes ca_pem;   /* The same as text, instead of a file; copied. */
	/* The same as those of another context, instead of a file: saves reading them for each of
	 * thousands of contexts. A reload takes those that the other context has then. */
	struct tls *ca_of;
	bool system_ca; /* Client: trust the system's CAs. */
	bool server;
	bool client_cert_optional; /* Server: request a client certificate, verify it if one comes,
				      accept none. */
	/* Client: the server's certificate is not verified. For probes, which send no secrets and
	 * do not trust the response. */
	bool any_peer;
	/*
	 * Session resumption (TLS 1.3), which spares both sides the certificates. Server: a file (mode
	 * 0600) that all servers of a group have; a ticket of one is valid at all. Client: `resumes` may
	 * only be set if the client connects to one such group, because a resumed handshake does not
	 * compare the server's name.
	 */
	const char *ticket_secret_file;
	bool resumes;
	const char *const *alpn; /* NULL-terminated list in order of preference, e.g. { "h2",
				      "http/1.1", NULL }; may be NULL. */
};

/* Shared and reference-counted; usable from every thread. */
struct tls;
struct err *tls_open(const struct tls_config *config, struct tls **ret_tls) MUST_CHECK;
struct err *tls_reload(struct tls *tls)
	MUST_CHECK; /* Reloads the files; on failure the previous configuration stays active. */
struct tls *tls_ref(struct tls *tls);
void tls_unref(struct tls *tls);

/* Checks that a server can use this certificate (PEM, with its chain) with this key, and appends
 * both to `out` as PEM without other content. Any thread. */
struct err *tls_identity_write(struct bytes cert, struct bytes key, struct buf *out) MUST_CHECK;

/* The peer's identity, from its verified certificate. Strings live as long as the connection. */
struct tls_peer {
	bool verified;                    /* The peer sent a certificate that chains to ca_file. */
	const char *common_name;          /* "" if none. */
	const char *const *organizations; /* Subject O values, in order. */
	size_t organization_count;
	const char *const *sans; /* "DNS:x", "IP:1.2.3.4", "URI:tripod://..." */
	size_t san_count;
	uint8_t fingerprint[32]; /* SHA-256 of the certificate. */
	int64_t not_before_s;    /* Unix time from which it is valid. */
	int64_t not_after_s;     /* Unix time at which it expires. */
	uint64_t authority_id;   /* Of the CA that signed it (pki_authority_id); 0 = not stated. */
};

#endif
