/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: keys and certificates of a cluster, in its pki directory (0700, keys 0600):
 *
 *   ca.crt, ca.key            clients and servers of the Kubernetes API
 *   etcd-ca.crt, .key         clients and servers of the etcd API
 *   peer-ca.crt, .key         masters among themselves
 *   front-proxy-ca.crt, .key  aggregated API servers
 *   sa.key, sa.pub            service-account tokens
 *   admin.crt, .key           CN kubernetes-admin, O system:masters
 *   etcd-client.crt, .key     CN root
 *
 * Separate CAs, so that a certificate for one API is not valid for another (docs/reference/security.md).
 */
#ifndef DAEMON_IDENTITY_H
#define DAEMON_IDENTITY_H

#include "base/mem.h"

/* Creates what is missing. Renews client certificates in their last month and certificates that
 * are not valid by this machine's clock. CA keys are never replaced. */
struct err *identity_make(const char *pki) MUST_CHECK;
/* Error: names the first CA certificate that is not valid by this machine's clock. */
struct err *identity_check(const char *pki) MUST_CHECK;
/* The same for one certificate. */
struct err *identity_check_certificate(const char *cert) MUST_CHECK;

/* The serving certificate of a master's API (or etcd) port, issued again at each start: names,
 * addresses, one year. */
struct err *identity_issue_server(const char *pki, const char *ca, const char *common_name,
				  const char *const *sans, const char *cert_path,
				  const char *key_path) MUST_CHECK;

/* A client's certificate for one year; `organization` NULL = none. */
struct err *identity_issue_client(const char *pki, const char *ca, const char *common_name,
				  const char *organization, const char *cert_path,
				  const char *key_path) MUST_CHECK;

/*
 * Writes a node's identity to a directory for that node: out/<node>.crt and .key (CN
 * system:node:<node>, O system:nodes and tripod:agents, for both directions, one year) and
 * out/ca.crt. One that is valid for another month is kept.
 */
struct err *identity_issue_node(const char *pki, const char *node, const char *address,
				const char *out) MUST_CHECK;
/* The same for the nodes <name>-<first> to <name>-<last>. Does not wait for the disk: after a
 * power loss the next call replaces what was lost. */
struct err *identity_issue_hollow_nodes(const char *pki, const char *name, size_t first,
					size_t last, const char *address,
					const char *out) MUST_CHECK;

/* Signs a node's own request (PEM) for the same identity and appends the certificate. */
struct err *identity_sign_node(const char *pki, const char *node, const char *address,
			       struct bytes request, struct buf *ret_cert) MUST_CHECK;
/* The files of the pki directory that every master needs; NULL-terminated. */
const char *const *identity_shared_files(void);

/*
 * Should the certificate be replaced: because it is due (net/tls/pki.h), or because another CA than the
 * first in <pki>/<ca>.crt has signed it?
 */
bool identity_is_due(const char *pki, const char *ca, const char *cert);
/* Renews the client certificates of the directory that should be replaced. Their keys stay. */
struct err *identity_renew_clients(const char *pki) MUST_CHECK;
/* Gives "admin" or "etcd-client" a new key and certificate. Not for two processes at once. */
struct err *identity_replace_client(const char *pki, const char *name) MUST_CHECK;
/*
 * Renews the client certificates of the directory that should be replaced, and puts the current ones,
 * and the current CA, into a kubeconfig that identity_write_kubeconfig wrote. Everything else in it
 * stays. *ret_changed: it was replaced.
 */
struct err *identity_renew_admin(const char *pki, const char *kubeconfig,
				 bool *ret_changed) MUST_CHECK;
/* Only the second half, which parses no certificate. */
struct err *identity_renew_kubeconfig(const char *pki, const char *kubeconfig,
				      bool *ret_changed) MUST_CHECK;

struct identity_endpoint {
	const char *name;
	const char *address;
};
/* Writes a kubeconfig (mode 0600) with the admin's key and a context for each endpoint; the
 * first is the current one. */
struct err *identity_write_kubeconfig(const char *pki, const char *path, int port,
				      const struct identity_endpoint *endpoints,
				      size_t n) MUST_CHECK;
/* The same for a user whose certificate and key are in these files. */
struct identity_user {
	const char *name, *cert, *key;
	const char *ns; /* Of all contexts; NULL = none. */
	/* NULL = none. It gets a user and a context, whose names end in IDENTITY_DASHBOARD. */
	const char *token;
};
#define IDENTITY_DASHBOARD "-dashboard-token"
struct err *identity_write_user_kubeconfig(const char *ca_file, const char *path, int port,
					   const struct identity_user *user,
					   const struct identity_endpoint *endpoints,
					   size_t n) MUST_CHECK;

/* The file ca.crt as tripod.v1.ClusterView identifies it; never 0. */
uint64_t ca_file_id(struct bytes content);

#endif
