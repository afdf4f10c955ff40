/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operations that a reconcile decided on. The reconcile only records them.
 *
 * A plan is a list of steps; a step is one operation or a group of operations. Steps are executed
 * in order, each after the previous one has succeeded. After a failure the remaining operations are
 * skipped. The operations of a group run in parallel, or with slow start in batches of 1, 2, 4, 8
 * ..., each after the previous one has succeeded: then an operation that would fail a thousand
 * times fails only once (Kubernetes' slowStartBatch).
 *
 * Plans are safe to retry. New objects already have their final name (plan_name), so that a create
 * whose response was lost is repeated with the same name. Updates contain the resourceVersion that
 * was read, deletes and patches the uid.
 *
 * Everything lives in the plan's arena, and so must the arguments. Pure.
 */
#ifndef API_CLIENT_PLAN_H
#define API_CLIENT_PLAN_H

#include "api/client/cache.h"
#include "api/client/events.h"
#include "api/machinery/codec/codec.h"

enum plan_op_type {
	PLAN_CREATE,
	PLAN_UPDATE, /* The whole object, or its status with subresource "status". */
	PLAN_PATCH,
	PLAN_DELETE,
	/* A live GET that succeeds if the object exists with op->uid and is not being deleted. */
	PLAN_CHECK,
	PLAN_GET,  /* A live GET whose result is for the next run. */
	PLAN_LIST, /* The same for a collection. */
	PLAN_DELETE_COLLECTION,
	PLAN_DISCOVER, /* Reads the resources of a group and version, for the next run. */
};

/*
 * An event that is sent after an operation. The message may contain one %s for the text of the
 * error.
 */
struct plan_op_event {
	const struct event_about *about; /* NULL means no event. */
	const char *type, *reason, *message;
	/* Suppresses the event if the error has this code; 0 for none. */
	enum err_code unless;
};

struct plan_op {
	enum plan_op_type type;
	uint32_t step;
	/* Set by the controller to find the operation in the results. "" for none. */
	const char *tag;
	struct client_target target;
	const char *query; /* NULL or "propagationPolicy=Background". */
	const char *content_type;
	struct bytes body;
	bool json;       /* See struct client_call. */
	const char *uid; /* Expected uid of the object; "" for any. */
	struct plan_op_event on_success, on_failure;
	/* An error that counts as success, such as NOT_FOUND for a delete. 0 for none. */
	enum err_code tolerate;
	/* A failure does not stop the other operations, but the key still backs off. */
	bool alone;
	/* LIST: only the objects with these names, from an answer that other plans share and that may be
	 * some seconds old (ctrl/core/shared_lists.h). */
	bool shared;
	const char *const *names;
	size_t name_count;

	/* The result. If done is false, the operation was skipped. */
	bool done;
	enum err_code code;        /* ERR_OK */
	const char *reason;        /* Status.reason */
	const struct cause *cause; /* NULL = not known. */
	const char *message;
	/* GET, CREATE, UPDATE: the object in storage encoding, in the arena of the run. */
	struct bytes answer;
	int64_t revision;
};

struct plan_step {
	uint32_t first, count; /* Operations. */
	bool slow_start;
};

struct plan_event {
	const struct event_about *about;
	const char *type, *reason, *message;
};

struct plan {
	struct arena *arena;
	uint64_t seed; /* For plan_name. */
	struct plan_op *ops;
	uint32_t op_count, op_cap;
	struct plan_step *steps;
	uint32_t step_count, step_cap;
	bool in_group;
	struct plan_event *events; /* Sent immediately, independent of the operations. */
	uint32_t event_count, event_cap;
	/* Run the key again immediately after success, with the results as input. */
	bool rerun;
	bool retry; /* Run the key again after a back-off, as if an operation had failed. */
	const char *retry_why;
	uint64_t again_ms; /* Run the key again after this time; UINT64_MAX for never. */
};

void plan_init(struct plan *p, struct arena *a, uint64_t seed);

/* Operations between these two calls run in parallel. */
void plan_group_begin(struct plan *p, bool slow_start);
void plan_group_end(struct plan *p);

/*
 * A name like those of generateName: base (cut to 58 bytes) and five random letters. It depends on
 * the plan's seed and the number of earlier calls.
 */
const char *plan_name(struct plan *p, const char *base);

/*
 * These functions add an operation and return it, so that the caller can set tag, events and
 * tolerate. The result is valid until the next operation is added. The object is encoded
 * immediately; t is its kind.
 */
struct plan_op *plan_create(struct plan *p, const struct cache_resource *r, struct type t,
			    struct value *object);
/* The same with JSON, for custom kinds. ns may be "". */
struct plan_op *plan_create_json(struct plan *p, const struct cache_resource *r, const char *ns,
				 const char *name, const char *json);
/* object contains metadata.resourceVersion as read by cache_read. */
struct plan_op *plan_update(struct plan *p, const struct cache_resource *r, struct type t,
			    struct value *object);
struct plan_op *plan_update_status(struct plan *p, const struct cache_resource *r, struct type t,
				   struct value *object);
/* content_type is one of CLIENT_*_PATCH, json is the patch, subresource may be "". */
struct plan_op *plan_patch(struct plan *p, const struct cache_row *row, const char *subresource,
			   const char *content_type, const char *json);
/* A merge patch of an object of a kind that is in no cache. */
struct plan_op *plan_patch_target(struct plan *p, const struct client_target *target,
				  const char *json);
struct plan_delete_options {
	const char *propagation; /* NULL for the default of the kind. */
	int64_t grace_s;         /* -1 for the object's own grace period. */
	int64_t revision;        /* Additional precondition; 0 for none. */
};
/* NOT_FOUND is tolerated. o may be NULL. */
struct plan_op *plan_delete(struct plan *p, const struct cache_row *row,
			    const struct plan_delete_options *o);
/* The same without a precondition, for an object of a kind that is in no cache. */
struct plan_op *plan_delete_target(struct plan *p, const struct client_target *target);
struct plan_op *plan_check(struct plan *p, const struct cache_row *row);
struct plan_op *plan_get(struct plan *p, const struct client_target *target);
/*
 * Lists a collection; the target has no name. The result is a list object. Set op->query to limit
 * it.
 */
struct plan_op *plan_list(struct plan *p, const struct client_target *target);
/* The result is an APIResourceList as JSON. */
struct plan_op *plan_discover(struct plan *p, const char *group, const char *version);
struct plan_op *plan_delete_collection(struct plan *p, const struct client_target *target);
/*
 * A POST to the agent of a node, repeated until there is an answer. The result is the answer's body
 * if the operation has a tag.
 */
struct plan_op *plan_node_call(struct plan *p, const char *node, const char *path,
			       const char *query);

/* Records an event that does not depend on an operation. message is borrowed (arena or literal). */
void plan_event(struct plan *p, const struct event_about *about, const char *type,
		const char *reason, const char *message);
void plan_again(struct plan *p, uint64_t delay_ms); /* The earliest of several calls counts. */
/* Requests a back-off; the reason is logged. Together with plan_again, the earlier time counts. */
void plan_retry(struct plan *p, const char *why);
/* The same after a failed operation, unless a retry would be useless. */
void plan_retry_failed(struct plan *p, const struct plan_op *failure);
/* True if a retry would be useless, because the namespace is being deleted. failure may be NULL. */
bool plan_failed_for_good(const struct plan_op *failure);

/* The first operation with this tag; NULL if there is none or no plan. */
const struct plan_op *plan_result(const struct plan *results, const char *tag);
/* The first operation that failed, or NULL. */
const struct plan_op *plan_failure(const struct plan *results);

#endif
