/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inside api/server/history: an undo.
 *
 *   undo_target.c: which change -> undo_plan.c: which objects -> undo.c: a request for each, as
 *   undo_action.c decides from the present state
 */
#ifndef API_SERVER_HISTORY_UNDO_H
#define API_SERVER_HISTORY_UNDO_H

#include "api/server/history/search.h"
#include "base/map.h"

#define UNDO_EARLIER_MAX  5
#define UNDO_RESULT(name) TRIPOD__V1__UNDO_STEP__RESULT__##name

struct undo_item {
	const char *key;
	struct object_name name;
	int rank;
	const char *skip_reason; /* NULL: it is restored. */
	struct store_kv *before; /* A reference; NULL if it is skipped, or the change created it. */
	/* By this undo, now or in an earlier run. */
	enum undo_progress { UNDO_PENDING, UNDO_RESTORED, UNDO_DELETED_AGAIN } progress;
};

struct undo_plan {
	struct past_search search; /* Its arena owns what follows. */
	bool dry_run, force, show_secrets;
	struct undo_item root;
	int64_t revision; /* As requested, then as found. */
	enum { UNDO_CREATION, UNDO_CHANGE, UNDO_DELETION } type;
	struct store_kv *after; /* A reference to the root after the change; may be NULL. */
	/* Deletions of earlier objects with the root's name and other data, the latest first. */
	int64_t earlier_deletions[UNDO_EARLIER_MAX];
	size_t earlier_count;
	bool changed_later; /* The root, by a client. */
	bool owns_data;     /* Deleting the root would delete claims or other objects with data. */
	bool may_lack_dependents; /* Some namespaces have lost their history of the deletion. */
	struct undo_item **items; /* In order, with the root. */
	size_t count;
	struct map returning; /* Old uid -> item that is not skipped. */
	size_t unreadable;    /* Objects that are left out for lack of rights. */
	size_t bytes;
};
/* A Namespace or a definition, without which the other objects cannot exist. */
static inline bool undo_is_container(const struct object_name *n)
{
	return object_name_is(n, "namespaces") || object_name_is(n, RESOURCE_CRDS);
}
/* Both on a pool thread. The first sets root.before, and the fields from revision to changed_later. */
struct err *undo_find_target(struct undo_plan *p, struct timeline *t) MUST_CHECK;
struct err *undo_plan_make(struct undo_plan *p, struct timeline *t) MUST_CHECK;

/* undo_owners.c; any thread. */
struct metadata_owner;
/* A reference to the present object that has the kind and name of an owner; NULL: there is none. */
struct store_kv *undo_read_owner(struct api_server *server, const char *ns,
				 const struct metadata_owner *owner);
/* Whether an object with data belongs to this uid, directly or through other owners. `ns` may be "". */
bool undo_owns_data(struct api_server *server, const char *ns, struct bytes uid);

/* Each pass visits all items. */
enum undo_pass {
	UNDO_OBJECTS,
	UNDO_VOLUMES,  /* Retained and kept volumes are released for their restored claims. */
	UNDO_METADATA, /* Owners that were created after their dependents; field managers. */
	UNDO_PASSES,
};

struct undo_action {
	/* In. */
	struct arena *a;
	const struct undo_plan *plan;
	const struct undo_item *item;
	unsigned service_loss;
	/* Out. */
	struct object_name name;
	const char *method; /* NULL: no request is needed. */
	const char *api_version;
	struct value body;
	Tripod__V1__UndoStep step; /* If the request succeeds. */
	bool is_quiet;             /* Reported only if it fails. */
	bool is_transient;         /* A controller is about to end the conflict. */
};
/* On the request's loop. */
struct err *undo_decide(struct undo_action *x, enum undo_pass pass) MUST_CHECK;

#endif
