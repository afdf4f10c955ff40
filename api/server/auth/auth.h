/* SPDX-License-Identifier: Apache-2.0 */
/*
 * State of authentication and authorization, one instance for all API loops of a process.
 *
 *   keys of service account tokens,    immutable; replaced by auth_reload
 *   the static token file
 *   RBAC (rbac.h), objects of nodes    updated by watches on one loop
 *   (authz_node.h)
 *
 * Opened before and closed after the API servers that use it (api_server_config.auth). Functions
 * for requests may be called on any loop and never wait.
 */
#ifndef API_SERVER_AUTH_AUTH_H
#define API_SERVER_AUTH_AUTH_H

#include "api/server/auth/rbac.h"
#include "api/server/auth/token.h"

#define AUTH_ISSUER "https://kubernetes.default.svc.cluster.local"

struct api_auth;
struct api_auth_config {
	struct store *store;
	struct loop *loop; /* The watches run here. */
	/* PEM private key that signs tokens; NULL: TokenRequest is not available. */
	const char *sa_key_file;
	/* PEM keys (public or private) that verify tokens; NULL-terminated; NULL = none. */
	const char *const *sa_public_files;
	const char *token_file; /* Kubernetes' CSV: token,user,uid,"group1,group2"; NULL = none. */
	const char *issuer;     /* NULL = AUTH_ISSUER */
	/* Accepted by the API server; NULL-terminated; NULL = the issuer. */
	const char *const *audiences;
	/* "10.0.0.1:6443", for the discovery document. NULL = the issuer's host. */
	const char *external_address;
	/* Called once on the loop when this member has the bootstrap roles and bindings. NULL =
	 * they are not created here: do not wait for them. */
	void (*on_roles)(void *data);
	void *on_roles_data;
};
/* Reads the files and starts the watches. Copies strings. On the loop's thread, or before it runs.
 */
struct err *auth_open(const struct api_auth_config *config, struct api_auth **ret) MUST_CHECK;
/* Reads key and token files again; after an error the old ones stay in use. Any thread; blocks on
 * disk. */
struct err *auth_reload(struct api_auth *auth) MUST_CHECK;
/* Call on the loop's thread after it has run, after closing all servers that use it, before closing
 * the store. NULL is allowed. */
void auth_close(struct api_auth *auth);

/* Does this member have the bootstrap roles and bindings? Any thread. */
bool auth_has_roles(const struct api_auth *auth);

/* ---- for the files of authentication and authorization ---- */

struct api_auth *auth_of(const struct api_server *s);
/* Notes the certificate of a client if it is of an earlier CA. */
void auth_note_certificate(const struct api_server *s, const struct tls_peer *peer, int64_t now_s);
/* Do its clients connect over the local socket? */
bool auth_is_local(const struct api_server *s);
struct store *auth_store(const struct api_auth *auth);
/* Returns a reference to the current snapshot. */
struct rbac_snapshot *auth_rbac(struct api_auth *auth);
uint64_t auth_rbac_version(const struct api_auth *auth); /* Grows with each snapshot. */
struct token_keys *auth_keys(struct api_auth *auth);
/* Finds the user of a static token, copied into the arena; false: no such token. */
bool auth_token_file_find(struct api_auth *auth, struct bytes token, struct arena *a,
			  struct user *ret);
const char *auth_issuer(const struct api_auth *auth);
struct rbac_texts auth_audiences(const struct api_auth *auth);
struct token_cache *auth_token_cache(struct api_auth *auth);
struct token_uses *auth_token_uses(struct api_auth *auth);
struct node_graph *auth_node_graph(struct api_auth *auth);
struct loop *auth_loop(const struct api_auth *auth);
/* On that loop: applies pending changes to the graph, and returns the revision that it has reached. */
int64_t auth_node_graph_update(struct api_auth *auth);
/*
 * True: the request depends on the graph, as a refused one of a node or an allowed write of an
 * Ingress, and `done` is called on its loop when the graph has all changes up to now.
 * (authz_node_wait.c)
 */
bool auth_node_graph_wait(struct api_request *r, bool is_allowed,
			  void (*done)(struct api_request *r));
/* Rules of the role system:node. */
const struct rbac_rules *auth_node_rules(const struct api_auth *auth);
const struct rbac_rules *auth_agent_rules(const struct api_auth *auth);
/* The issuer's documents as JSON, created when the keys were read; copied into the arena.
 * (token_discovery.c) */
struct bytes auth_openid_configuration(struct api_auth *auth, struct arena *a);
struct bytes auth_openid_keys(struct api_auth *auth, struct arena *a);
#define OPENID_CONFIGURATION_PATH "/.well-known/openid-configuration"
#define OPENID_KEYS_PATH          "/openid/v1/jwks"
#define OPENID_KEYS_TYPE          "application/jwk-set+json"

/* Of auth_check_token_of (authn_token.h). */
struct token_result {
	struct user user;
	struct rbac_texts audiences; /* Requested audiences for which the token is valid. */
	const char *warning;         /* For the client; NULL = none. */
	struct value notes;          /* Annotations for the audit log, also of a refused token. */
};
/*
 * Bootstrap tokens: an id of 6 characters, a dot and a secret of 16 characters, a-z and 0-9. Their
 * Secrets are called BOOTSTRAP_TOKEN_NAME and the id. Pure. (authn_bootstrap.c)
 */
#define BOOTSTRAP_TOKEN_ID_LEN     6
#define BOOTSTRAP_TOKEN_SECRET_LEN 16
#define BOOTSTRAP_TOKEN_LEN        (BOOTSTRAP_TOKEN_ID_LEN + 1 + BOOTSTRAP_TOKEN_SECRET_LEN)
#define BOOTSTRAP_TOKEN_NAMESPACE  "kube-system"
#define BOOTSTRAP_TOKEN_NAME       "bootstrap-token-"
/* Splits a token; the parts are borrowed. False: it has another form. */
bool bootstrap_token_parse(struct bytes token, struct bytes *ret_id, struct bytes *ret_secret);
/* Is the token valid by its Secret (NULL: there is none)? Returns its user, in the arena. */
bool bootstrap_token_check(struct arena *a, const struct value *secret, struct bytes id,
			   struct bytes password, int64_t now_s, struct user *ret);
/* Reads a built-in object from the store as a tree in the arena, by API group, resource, namespace
 * ("" = none) and name. *ret NULL: absent. (auth_object.c) */
struct err *auth_object_read(struct api_auth *auth, struct arena *a, const char *group,
			     const char *resource, const char *ns, const char *name,
			     struct value **ret) MUST_CHECK;
/* The same for callers that grant nothing without the object. NULL: absent or undecodable. */
struct value *auth_object(struct api_auth *auth, struct arena *a, const char *group,
			  const char *resource, const char *ns, const char *name);
/* Reads only the metadata of a core object, which is faster for pods. For kinds that are stored as protobuf. */
struct value *auth_object_meta(struct api_auth *auth, struct arena *a, const char *resource,
			       const char *ns, const char *name);

/* Adds a group (for example system:authenticated). The list is copied into the arena.
 * (authn_user.c) */
void user_add_group(struct arena *a, struct user *u, const char *group);
/* Parses "system:serviceaccount:ns:name"; the parts are in the arena. (authn_user.c) */
bool user_is_service_account(struct arena *a, const char *name, const char **ret_ns,
			     const char **ret_name);
/* The node's name of a user "system:node:name" in the group system:nodes; NULL: not a node; "": the
 * name is empty. Borrowed. (authn_user.c) */
const char *user_node_name(const struct user *u);
/* The node's name in "system:node:name"; NULL if it has another form. Borrowed. */
const char *user_names_node(const char *name);
/*
 * Returns the token that a WebSocket request has as a subprotocol, and removes it from the request;
 * empty: there is none. (authn_browser.c)
 */
struct bytes auth_websocket_token(struct arena *a, struct http_exchange *x);
/* Parses "Bearer <token>" (RFC 6750, 2.1); empty: there is no bearer token. (authn.c) */
struct bytes auth_bearer_token(struct bytes header);
/* Does the request come from a browser, for a page that is no master's? */
bool auth_is_foreign_page(const struct api_server *s, const struct http_exchange *x);
/* Is the page's origin ("https://10.0.0.1:6443") the host that the request was sent to? */
bool auth_is_own_page(const struct http_exchange *x, struct bytes origin);
/* Is it the API address of a member of this cluster? */
bool auth_is_master_page(const struct api_server *s, struct bytes origin);
/* Appends the value to u->extra[key]. */
void user_add_extra(struct arena *a, struct user *u, const char *key, const char *value);
/* Converts the user to UserInfo of authentication.k8s.io. (authn_user.c) */
struct value user_info_value(struct arena *a, const struct user *u);

/* `User "x" cannot get resource "pods" in API group "" in the namespace "y"`: reason. FORBIDDEN.
 * (authz_text.c) */
struct err *forbidden_error(const struct user *u, const struct attributes *at,
			    const char *reason) MUST_CHECK;

/*
 * Evaluates the impersonation headers of a request. `authorize` decides what the requestor is
 * allowed. *ret_impersonates is false and *ret_user unchanged without such headers. BAD_REQUEST
 * or FORBIDDEN. Pure. (authn_impersonate.c)
 */
typedef enum decision authorize_fn(void *data, const struct user *u, const struct attributes *at,
				   const char **ret_reason);
struct err *impersonate(struct arena *a, const struct http_header *headers, size_t header_count,
			const struct user *requestor, const struct attributes *at,
			authorize_fn *authorize, void *data, struct user *ret_user,
			bool *ret_impersonates) MUST_CHECK;

#endif
