/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A local cache of the objects of selected kinds, kept up to date by watches (client-go's
 * informers).
 *
 * The cache shares an object's bytes with the store and adds a compact row with the fields that are
 * needed for counting and selecting. Other fields are decoded on demand (cache_read). Rows are
 * immutable: a changed object gets a new row. They are found by name, by uid, by the indexes for
 * namespace, owner and node, or by a value that a selector requires.
 *
 * Everything runs on the event loop of the component. The cache changes only in watch events, so a
 * row is valid until the caller returns to the event loop.
 */
#ifndef API_CLIENT_CACHE_H
#define API_CLIENT_CACHE_H

#include "api/client/client.h"
#include "api/machinery/value.h"
#include "base/crash/work.h"
#include "base/list.h"
#include "base/map.h"

/*
 * "apps" "v1" "deployments". Compared by content; the strings must stay valid for the life of the
 * process.
 */
struct cache_resource {
	const char *group, *version, *resource;
};

enum pod_phase { POD_PENDING, POD_RUNNING, POD_SUCCEEDED, POD_FAILED, POD_UNKNOWN };

struct cache_owner {
	struct list link; /* In the index by owner; iterate with cache_owned. */
	struct cache_row *row;
	const char *api_version, *kind, *name, *uid;
	bool controller, block_deletion;
};

/* All pointers are valid as long as the row. Strings are never NULL. */
struct cache_row {
	struct cache_kind *kind;
	const char *ns, *name, *uid; /* ns is "" for cluster-scoped objects. */
	struct bytes object;         /* In storage encoding, without resourceVersion. */
	int64_t revision;            /* The resourceVersion. */
	int64_t generation;
	int64_t created_s; /* Unix time. */
	int64_t deleted_s; /* metadata.deletionTimestamp; 0 if it is not being deleted. */
	bool deleting;
	bool has_finalizers;
	uint32_t owner_count;
	struct cache_owner *owners;
	const struct cache_owner *controller; /* The owner with controller set, or NULL. */

	/* Pods only. */
	const char *node; /* spec.nodeName; "" if not bound. */
	enum pod_phase phase;
	bool unreachable; /* Nodes only: the condition Unreachable is True. */
	/*
	 * Pods and Nodes: the condition Ready. PersistentVolumes: phase Available.
	 * PersistentVolumeClaims: phase Bound.
	 */
	bool ready;            /* The condition is True ... */
	int64_t ready_since_s; /* ... since this time; 0 if unknown. */

	/* Private to the cache. */
	void *owner_handle;
	struct list ns_link, node_link, orphan_link;
	bool stale;
};

struct cache;
struct cache_indexes;
struct selector;
struct selector_key;
struct cache_kind {
	struct cache_resource resource;
	bool synced;      /* The first list is complete. */
	int64_t revision; /* All changes up to this revision are known. */
	size_t count;
	/* Private to the cache. */
	struct cache *cache;
	struct client_watch watch;
	bool listing;
	struct map by_name; /* "ns/name" -> row */
	struct map by_uid;
	struct map by_ns, by_owner, by_node, orphans; /* -> bucket */
	struct cache_indexes *by_value;
	struct list handlers;
	struct list link;
};

/*
 * Called for every change, after the maps and indexes were updated. old is NULL for a new object,
 * row is NULL for a deleted one; both are borrowed for the call. Both are NULL when only the kind's
 * revision or `synced` changed.
 */
struct cache_handler {
	struct list link;
	void (*fn)(struct cache_handler *h, struct cache_kind *k, const struct cache_row *old,
		   const struct cache_row *row);
};

/* The client is borrowed until cache_close. */
struct cache *cache_open(struct client *client);
/* Ends the watches and frees everything immediately. Not allowed inside a handler. */
void cache_close(struct cache *c);
/*
 * Returns the kind; the first call starts its watch. `fields` is a field selector for the watch
 * (NULL for all objects), which must stay valid for the life of the process. A resource has one kind
 * for each selector.
 */
struct cache_kind *cache_watch(struct cache *c, const struct cache_resource *r, const char *fields);
/* Ends the watch and frees the kind with its rows. Not allowed inside a handler. */
void cache_unwatch(struct cache_kind *k);
/* NULL if the kind is not watched. */
struct cache_kind *cache_find_kind(const struct cache *c, const struct cache_resource *r);
/* The next kind of the same resource, with another selector; NULL = none. */
struct cache_kind *cache_next_kind(const struct cache_kind *k);
/* The handler is called for later changes, not for existing objects. It is owned by the caller. */
void cache_handle(struct cache_kind *k, struct cache_handler *h);
/* Lists the kind again, to reach the current revision when its watch reports no progress. */
void cache_relist(struct cache_kind *k);

/* NULL if there is no such object. */
const struct cache_row *cache_get(const struct cache_kind *k, const char *ns, const char *name);
const struct cache_row *cache_get_uid(const struct cache_kind *k, const char *uid);

/*
 * Iteration, in no particular order:
 *
 *   for (r = cache_first(k, &at); r != NULL; r = cache_next(&at))
 *
 * cache_in_ns: objects of a namespace. cache_owned: objects with an owner of this uid, controller
 * or not. cache_orphans: objects of a namespace without a controller. cache_on_node: Pods of a
 * node.
 */
struct cache_cursor {
	const struct list *head, *at;
	int by; /* Which index. */
	const struct map *map;
	size_t pos;
	struct cache *cache;
};
const struct cache_row *cache_first(const struct cache_kind *k, struct cache_cursor *at);
const struct cache_row *cache_in_ns(const struct cache_kind *k, const char *ns,
				    struct cache_cursor *at);
const struct cache_row *cache_owned(const struct cache_kind *k, const char *uid,
				    struct cache_cursor *at);
const struct cache_row *cache_orphans(const struct cache_kind *k, const char *ns,
				      struct cache_cursor *at);
const struct cache_row *cache_on_node(const struct cache_kind *k, const char *node,
				      struct cache_cursor *at);
/*
 * The objects of a namespace that a selector may match: those with one of the labels that it requires,
 * or all if it requires none. The caller matches them. Costs only what it returns, except for the
 * first search by a label.
 */
const struct cache_row *cache_selected(const struct cache_kind *k, const char *ns,
				       const struct selector *s, struct cache_cursor *at);
/* The same for several values that the objects must have: iterates over those with the rarest. */
const struct cache_row *cache_with_values(const struct cache_kind *k, const char *ns,
					  const struct selector_key *keys, size_t count,
					  struct cache_cursor *at);
#define CACHE_KEYS_MAX 4 /* More labels rarely exclude more objects. */
const struct cache_row *cache_next(struct cache_cursor *at);
/* How many rows the iterations of this cache have returned. */
uint64_t cache_visited(const struct cache *c);

/*
 * The object's protobuf message (api/machinery/codec/wire.h), to read single fields without
 * decoding it. Empty if the object is stored as JSON; then the next two functions find nothing
 * either.
 */
struct bytes cache_message(const struct cache_row *row);
/* Looks for a label. ret_value may be NULL. Not for kinds that are stored as JSON, such as APIServices:
 * use cache_read. */
bool cache_has_label(const struct cache_row *row, const char *key, struct bytes *ret_value);
/* The value of a label; empty if there is none. */
struct bytes cache_label(const struct cache_row *row, const char *key);
/*
 * True if two rows of an object have identical labels and spec, so that only annotations, status
 * and the like changed.
 */
bool cache_same_labels_and_spec(const struct cache_row *a, const struct cache_row *b);
/*
 * Decodes the object into the arena, with metadata.resourceVersion set. Strings are borrowed from
 * the row. Returns NULL if the object is malformed or has crashed the codec. Callers may take that
 * for an absent object, so the manager discards the plan of such a reconcile.
 */
struct value *cache_read(struct arena *a, const struct cache_row *row);
/* How often cache_read has returned NULL. */
uint64_t cache_failed_reads(const struct cache *c);

/*
 * For keys that several namespaces share, such as a node. ROW_WORK declares `work`, so that a crash
 * sets this object aside and not the key. cache_read_work is cache_read for the object of such work,
 * and also returns NULL if the work is set aside. The plan is not discarded then, so the caller must
 * do what is safe whatever the object contains.
 */
#define ROW_WORK(actor, row) WORK(work, actor, cache_row_describe, row, NULL)
void cache_row_describe(const struct work *w, struct work_name *ret);
struct value *cache_read_work(struct arena *a, const struct work *w);

#endif
