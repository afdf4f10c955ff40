/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Bootstrap objects of a new cluster: namespaces, default RBAC roles and bindings, priority
 * classes, flow schemas, priority levels, APIServices. They are data (api/server/bootstrap: one
 * JSON object on each line, as clients see it), built into the program.
 */
#ifndef API_SERVER_AUTH_BOOTSTRAP_H
#define API_SERVER_AUTH_BOOTSTRAP_H

#include "api/server/auth/rbac.h"

/*
 * Reads the n-th object of the data, as a canonical tree with defaults, its stored type and its
 * key. False: there are no more. Everything is in the arena. (bootstrap_objects.c)
 */
struct bootstrap_object {
	struct type type; /* Type in the store. */
	struct value value;
	const char *key;
	struct bytes json; /* As in the data; valid forever. */
};
bool bootstrap_object(struct arena *a, size_t n, struct bootstrap_object *ret);
/* The same for a line that the program has made, which must be valid. */
void bootstrap_object_parse(struct arena *a, struct bytes line, struct bootstrap_object *ret);
size_t bootstrap_count(void);
struct bootstrap_object *bootstrap_objects_of(struct arena *a, const char *group,
					      size_t *ret_count);
/* Rules of a default ClusterRole, which must exist. */
struct rbac_rules bootstrap_role_rules(struct arena *a, const char *name);

/*
 * Computes what the stored object (NULL = none) must become; false: it is up to date. A new object
 * gets the uid and time. Existing objects are only extended by missing rules, subjects, labels and
 * annotations, and only if their annotation allows it; the spec of a flow schema is replaced. Pure.
 */
bool bootstrap_reconcile(struct arena *a, const struct bootstrap_object *wanted,
			 const struct value *stored, const char *uid, const char *now,
			 struct value *ret);

/* Adds the creation of objects, which are lines of JSON, to a transaction. */
struct commit;
void bootstrap_create_objects(struct arena *a, struct commit *commit, const struct value *lines,
			      int64_t now_ms);
/* Submits independent transactions in the server's own name. `w` has its loop and callback. */
void bootstrap_submit(struct store *store, struct store_write *w, Tripod__Log__Txn **txns,
		      size_t count, uint64_t term);

/*
 * Creates the objects once after the start of the process. Every member checks until nothing is
 * missing. The leader writes the objects under its term, each in its own transaction that fails if
 * the object has been changed meanwhile. If the leader does not write them within 2 s, another
 * member does.
 */
struct bootstrap;
/* Calls done(data) (may be NULL) once on the loop, when this member has all objects and can serve
 * requests. */
struct bootstrap *api_bootstrap_start(struct loop *loop, struct store *store,
				      void (*done)(void *data), void *data);
/* If this member writes the first objects of the cluster, CLUSTER_DEFAULTS_KEY gets this text in the same
 * command, and `objects`, a list of lines, are created. They are not created again, so users may delete
 * them. Borrows both. Before the loop runs. */
void api_bootstrap_set_defaults(struct bootstrap *b, const char *json, struct value objects);
/* Are all objects there? The loop's thread. */
bool api_bootstrap_done(const struct bootstrap *b);
/* Waits for a write in flight and calls closed(data) last. The loop's thread. */
void api_bootstrap_close(struct bootstrap *b, void (*closed)(void *data), void *data);

#endif
