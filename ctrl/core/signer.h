/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Access to the CA of the cluster and to the key for tokens, for the controllers that sign
 * CertificateSigningRequests and create service account tokens, and to the encrypted settings of
 * backups. ctrl/ itself contains no cryptography.
 */
#ifndef CTRL_CORE_SIGNER_H
#define CTRL_CORE_SIGNER_H

#include "api/machinery/value.h"

/* The subject and alternative names of a request. Strings are in the arena. */
struct signer_names {
	const char *common_name;
	const char *const *organizations;
	size_t organization_count;
	const char *const *sans; /* "DNS:x", "IP:10.0.0.1", "URI:..." */
	size_t san_count;
};

/* Where the backups of volumes go. Strings are in the arena. */
struct backup_target {
	const char *bucket;  /* With its credentials, encoded for a grant; "" = none. */
	const char *refusal; /* Why nothing may be written there now; NULL = no reason. */
	const char *epoch;   /* Changes with the lineage, the target and the recovery key. */
	uint32_t lineage;
	bool is_copy; /* The cluster was restored, and its original may still run. */
	const char *new_name, *new_password; /* Random, for a new repository. */
	bool uses_nodes;        /* There is no directory, and no bucket that restic can write to. */
	const char *master_url; /* Of this master's API, which serves the bucket. */
	/* The node that serves the directory, its identity, and both for a grant; NULL = none. */
	const char *directory_node, *directory_id, *directory;
};

struct signer {
	/* request is PEM. */
	struct err *(*read)(struct bytes request, struct arena *a, struct signer_names *ret);
	/*
	 * Signs a certificate (PEM) for the key and names of the request. Times are Unix seconds;
	 * the certificate never outlives the CA. Reads files and takes about a millisecond.
	 */
	struct err *(*sign)(const struct signer *s, struct bytes request, bool server, bool client,
			    int64_t from_s, int64_t to_s, struct buf *ret_cert);
	/* Signs a text with the secret of a bootstrap token: a JSON Web Signature (RFC 7515) with HS256 and
	 * without the text (appendix F), which names the token's id. */
	void (*sign_text)(struct bytes text, const char *id, struct bytes secret, struct buf *ret);
	/* Signs a JWT with this payload (JSON). */
	struct err *(*sign_token)(const struct signer *s, struct bytes payload,
				  struct buf *ret_token);
	/* Whether a node with this name could be mistaken for a master or the witness. */
	bool (*names_master)(const struct signer *s, const char *name);
	/* Check PEM of users: a certificate with its key, and CAs. Both append it to `out`. */
	struct err *(*check_identity)(struct bytes cert, struct bytes key, struct buf *out);
	struct err *(*check_authorities)(struct bytes certs, struct buf *out);
	/* A new key for an ACME account, as PEM, and its thumbprint (RFC 7638). */
	struct err *(*create_account_key)(struct arena *a, const char **ret_key,
					  const char **ret_thumbprint);
	/* Checks that a certificate fits its key and covers this host ("*": any). Times are Unix seconds. */
	struct err *(*check_issued)(struct bytes cert, struct bytes key, const char *name,
				    int64_t *ret_begins_s, int64_t *ret_ends_s);
	/* From the Secret with the settings of backups. Reads a file. */
	struct err *(*read_backup_target)(const struct signer *s, const struct value *secret,
					  struct arena *a, struct backup_target *ret);
};

#endif
