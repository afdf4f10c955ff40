/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A request to the API and the steps of the request pipeline (inside api/server).
 *
 *   parse path -> authenticate -> impersonate -> flow control -> authorize -> negotiate
 *              -> read body -> verb
 *   verb of a write: decode -> defaults -> mutating admission -> strategy -> validate
 *              -> validating admission -> commit -> respond
 *
 * A request is processed on one API loop; its memory is in its arena. Decisions are pure functions
 * of the request and of immutable snapshots (RBAC, namespaces ...); only pipeline, verbs and commit
 * wait. A request outlives its exchange while a store operation is in flight: `x` is then NULL and
 * nothing more is sent.
 */
#ifndef API_SERVER_REQUEST_H
#define API_SERVER_REQUEST_H

#include "api/machinery/codec/codec.h"
#include "api/machinery/status.h"
#include "api/server/query.h"
#include "net/http/http.h"
#include "store/store.h"

struct api_server;
struct audit_record;
struct custom;
struct held_custom;
struct known_version;
struct webhook_run;

/* The authenticated user. Strings are in the request's arena. */
struct user {
	const char *name; /* "system:anonymous" without credentials. */
	const char *uid;
	const char *const *groups;
	size_t group_count;
	struct value extra; /* Object: key -> list of strings. */
};
bool user_in_group(const struct user *u, const char *group); /* authn_user.c */

/* Kubernetes' RequestInfo. Strings are never NULL. */
struct attributes {
	bool is_resource;
	/* get list watch create update patch delete deletecollection; for non-resource paths the
	 * method in lower case. */
	const char *verb;
	const char *path;   /* Without the query. */
	const char *prefix; /* "api", "apis" */
	const char *group;  /* "" = core */
	const char *version;
	const char *ns;                              /* "" = cluster scope or all */
	const char *resource;                        /* "pods" */
	const char *subresource;                     /* "" = none */
	const char *name;                            /* "" = the collection */
	const char *field_selector, *label_selector; /* For authorization, as sent. */
};
/* An empty set of attributes. */
#define ATTRIBUTES_NONE                                                                            \
	{                                                                                          \
		.verb = "", .path = "", .prefix = "", .group = "", .version = "", .ns = "",        \
		.resource = "", .subresource = "", .name = "", .field_selector = "",               \
		.label_selector = ""                                                               \
	}
/* Watches, and the subresources that last until one side ends them. (request_info.c) */
bool attributes_long_running(const struct attributes *at);
/* Of a method, and a path and query from query_split(). Pure. Never fails: a path that names no
 * resource gives a non-resource request. (request_info.c) */
void attributes_parse(struct arena *a, const char *method, const char *path, const struct query *q,
		      struct attributes *ret);

enum media { MEDIA_JSON, MEDIA_YAML, MEDIA_PROTOBUF };
/* OUTLINE: what agents get of pods on other nodes (auth/authz_node.h). */
enum shape { SHAPE_AS_IS, SHAPE_TABLE, SHAPE_PARTIAL, SHAPE_PARTIAL_LIST, SHAPE_OUTLINE };

/* metav1.ListOptions, GetOptions, CreateOptions ... from the query, for deletes also from the body.
 * (options.c) */
struct request_options {
	const char *label_selector, *field_selector, *resource_version, *resource_version_match,
		*continue_token;
	int64_t limit, timeout_s; /* 0 = none */
	const char
		*only_changes_of; /* Of a watch: fields (api/machinery/field_mask.h); "" = all. */
	bool watch, allow_bookmarks, send_initial_events, has_send_initial_events;
	bool dry_run, force;
	const char *field_manager;
	enum { VALIDATION_IGNORE, VALIDATION_WARN, VALIDATION_STRICT } field_validation;
	const char *include_object; /* Table: "None", "Metadata", "Object" */
	/* Deletes. */
	int64_t grace_period_s;                               /* -1 = not given */
	const char *propagation;                              /* "" = default */
	const char *precondition_uid, *precondition_revision; /* NULL = none */
	bool deletes_unreadable; /* ignoreStoreReadErrorWithClusterBreakingPotential */
};

/*
 * The transaction of a write. Strategies and admission add comparisons and operations, so that
 * related objects change together with the object or not at all.
 */
struct commit {
	Tripod__Log__Txn txn; /* Lists and bytes in the arena. */
	size_t compare_cap, op_cap;
};
void commit_init(struct commit *c);
void commit_expect_absent(struct arena *a, struct commit *c, const char *key);
void commit_expect_revision(struct arena *a, struct commit *c, const char *key,
			    int64_t mod_revision);
void commit_put(struct arena *a, struct commit *c, const char *key, struct bytes value);
void commit_delete(struct arena *a, struct commit *c, const char *key);
/* Drops what was added since `earlier` was copied from c. */
void commit_truncate(struct commit *c, const struct commit *earlier);

/* A part of a pool of flow control (flow.h). Zeroed = empty. */
struct flow_hold {
	struct flow_share *share;
	int64_t amount;
};
struct request_flow {
	const char *user; /* For whom the request counts; NULL: it does not. */
	uint64_t source;  /* conn_source of the client. */
	unsigned level;   /* enum flow_level */
	bool in_flight;
	struct flow_hold place, bytes;
	struct flow_connection *connection; /* NULL: its connection is not counted. */
	struct flow_hold stream;            /* At a node or an aggregated server. */
	struct flow_seat *seat; /* In its priority level; NULL: it needs none, or no longer. */
	struct backlog_client *client; /* Pays for its time on the loop; NULL: nobody yet. */
};

struct api_request {
	struct api_server *server;
	struct http_exchange *x; /* NULL: the client has disconnected. */
	struct loop *loop;
	struct arena *a; /* For results of the current step; usually &arena. */

	/* Authentication, impersonation, options. */
	struct query query; /* Also of a proxied request, whose target it is meant for. */
	struct attributes at;
	struct user user;
	struct user impersonator; /* name NULL = none */
	struct request_options options;

	/* The kind (registry.c). Some subresources have their own type: scale, eviction, token. */
	const struct schema *schema;
	const struct schema_kind *kind;
	struct type resource_type;
	struct type type; /* Of the body and the response. */
	/* NULL: a built-in kind. The definition may change between the rounds of a write. */
	struct custom *custom;
	struct held_custom *customs; /* All that were used: trees may borrow from them. */

	/* Encodings (negotiate.c) */
	enum media in, out;
	enum media refusal; /* Of an error: the preferred encoding without "as=". */
	enum shape shape;
	const char *shape_version; /* Of meta.k8s.io, for every shape except SHAPE_AS_IS. */
	bool pretty;               /* Indented JSON. */

	/* The write (verbs/write.c) */
	struct value object; /* The new object, canonical; VALUE_NULL for deletes. */
	struct value old;    /* The stored object; VALUE_NULL for creates. */
	int64_t old_revision;
	bool old_is_outdated; /* It is not in the storage version, so even an empty update is written. */
	struct commit commit;
	unsigned attempt; /* 1 in the first round. */
	bool owned;       /* managedFields are already updated (apply, scale). */
	bool gone;        /* The write deletes the object. */
	uint64_t fence;   /* Leader term that the write requires; 0 = any. */
	/* Set with a refusal that only holds until this key exists: the write waits briefly for it. */
	const char *awaited_key;
	struct webhook_run *webhooks;   /* To be called; NULL = none. (webhook/admission_calls.c) */
	struct known_version *versions; /* Converted by webhooks. (webhook/conversion_retry.c) */

	/* The pipeline (pipeline.c) */
	struct arena arena;
	struct buf body;
	unsigned refs;         /* The exchange, and each store operation in flight. */
	uint32_t checksum;     /* Of path and body (request_work.h). */
	bool finding;          /* Authorization or the kind is pending ... */
	bool ended;            /* ... and the body was completed meanwhile. */
	bool ignores_body;     /* A read that did not wait for its body. */
	bool is_long;          /* Processed on the long loop (long_request.h). */
	bool answered;         /* The response has begun. */
	const char **warnings; /* Warning headers (299). */
	size_t warning_count;

	/* Get the body in parts, when it is not collected in `body`; or NULL. */
	void (*on_part)(struct api_request *r, struct bytes part);
	void (*on_last_part)(struct api_request *r);

	/* The audit log (audit/record.c) */
	struct audit_record *audit; /* NULL: the request is not recorded. */
	const char *authorization;  /* Why it was allowed or forbidden; only if it is recorded. */
	struct value token_notes;   /* Annotations about its token; null: none. */

	struct request_flow flow;

	struct lasting_rights *rights; /* NULL: they are not checked again. */
	/* Ends a stream whose user has lost its right, and takes the error. NULL: it is aborted. */
	void (*on_revoked)(struct api_request *r, struct err *e);

	/* A streamed response: its state and callbacks, called only while `stream` is set. */
	void *stream;
	void (*on_writable)(struct api_request *r);
	void (*on_gone)(struct api_request *r); /* The client has disconnected. */
};
/* A request lives while its exchange or a store operation of it does. */
struct api_request *request_ref(struct api_request *r);
void request_unref(struct api_request *r);
/* Tells flow control what a client's request holds now, and `more` bytes. False: too much. */
bool request_count_bytes(struct api_request *r, size_t more);
/* The request is authorized: from now on flow control bounds it, not the HTTP server. */
void request_claim(struct api_request *r);
void request_warn(struct api_request *r, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* ---- steps of the pipeline ---- */

/* Authenticates by client certificate, bearer token (service account, static file), or as
 * anonymous; then impersonation. UNAUTHORIZED or FORBIDDEN. (authn.c) */
struct err *api_authenticate(struct api_request *r) MUST_CHECK;
struct err *api_impersonate(struct api_request *r) MUST_CHECK;

/* system:masters, node authorizer, RBAC. (authz.c) */
enum decision { DECISION_NO_OPINION, DECISION_ALLOW, DECISION_DENY };
enum decision api_authorize(struct api_server *s, const struct user *u, const struct attributes *at,
			    struct arena *a, const char **ret_reason);
/* May this user do everything with every resource, as with the role cluster-admin? */
bool api_has_all_rights(struct api_server *s, const struct user *u, struct arena *a);
/* FORBIDDEN with Kubernetes' message unless api_authorize allows the request. */
struct err *api_check_authorized(struct api_request *r) MUST_CHECK;
/* An update or apply that creates the object also requires the right to create it. */
struct err *api_check_may_create(struct api_request *r) MUST_CHECK;

/*
 * admission.c has a table of plugins in Kubernetes' order. Only mutate may change the object.
 */
enum operation { OPERATION_CREATE, OPERATION_UPDATE, OPERATION_DELETE, OPERATION_CONNECT };
struct admission {
	/* Plugins use its attributes, user, options, arena, object, old and commit. */
	struct api_request *r;
	enum operation operation;
	bool mutating; /* In the mutating phase. */
};
struct admission_plugin {
	const char *name;
	struct err *(*mutate)(struct admission *ad);   /* NULL = none. */
	struct err *(*validate)(struct admission *ad); /* NULL = none. */
};
struct err *api_admit_mutate(struct admission *ad) MUST_CHECK;
struct err *api_admit_validate(struct admission *ad) MUST_CHECK;

/*
 * Behaviour of a kind that is not data (strategy/). Found by group and kind; members may be NULL.
 * The verbs handle what the schema describes: status, generation, defaults.
 */
struct strategy {
	const char *group, *kind;
	/* Adds fields that count as written by the client, before managedFields are updated. */
	void (*complete)(struct api_request *r);
	void (*prepare_create)(struct api_request *r);
	void (*prepare_update)(struct api_request *r);
	void (*prepare_status)(struct api_request *r);
	void (*prepare_delete)(struct api_request *r); /* Before finalizers are checked. */
	void (*validate)(const struct value *object, struct field_errors *errors);
	void (*validate_update)(const struct value *object, const struct value *old,
				struct field_errors *errors);
	void (*validate_status)(const struct value *object, const struct value *old,
				struct field_errors *errors);
	/* Rules for a valid status that depend on the user or the time. */
	void (*validate_status_request)(struct api_request *r, struct field_errors *errors);
	void (*warn)(struct api_request *r);
	void (*warn_status)(struct api_request *r);
	/* Allocations in the object's transaction (cluster IPs, node ports). Called before the
	 * commit, and after a lost race again with `attempt` + 1. */
	struct err *(*allocate)(struct api_request *r, unsigned attempt,
				struct field_errors *errors);
	struct err *(*release)(struct api_request *r); /* In the transaction of the deletion. */
};
const struct strategy *strategy_find(const char *group, const char *kind);
/* ObjectMeta: names, labels, annotations, owner references, finalizers; rules for create and
 * update. (strategy/object_meta.c) */
typedef void name_rule(struct field_errors *errors, const char *path, struct bytes name,
		       bool prefix);
void validate_object_meta(const struct value *meta, bool namespaced, name_rule *rule,
			  const char *path, struct field_errors *errors);
void validate_object_meta_update(const struct value *meta, const struct value *old,
				 const char *path, struct field_errors *errors);

#endif
