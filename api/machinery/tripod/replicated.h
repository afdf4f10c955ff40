/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The record of a replicated volume, as controller, agents and admission read it from a
 * ReplicatedVolume. proto/k8s/tripod_v1.proto explains the fields, docs/internals/agent/replication.md the
 * protocol. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_REPLICATED_H
#define API_MACHINERY_TRIPOD_REPLICATED_H

#include "api/machinery/value.h"

#define REPLICATED_CLASS     "replicated"
#define REPLICATED_DRIVER    "replicated.tripod.io"
#define REPLICATED_FINALIZER "tripod.io/volume-copies"
/* Of a Node: it can use such volumes; its bytes for new copies; it wants to get rid of its copies. */
#define REPLICATED_NODE_LABEL    "tripod.io/replicated-volumes"
#define REPLICATED_FREE_NOTE     "tripod.io/replicated-available"
#define REPLICATED_EVACUATE_NOTE "tripod.io/evacuate-copies"
/* Of a PersistentVolume, for the scheduler: the nodes with a current copy, separated by commas. */
#define REPLICATED_NODES_NOTE "tripod.io/current-copies"
/* Requests of an administrator on a ReplicatedVolume, which the controller removes. */
#define REPLICATED_COMPARE_NOTE   "tripod.io/compare"
#define REPLICATED_REPLACE_NOTE   "tripod.io/replace-copy"
#define REPLICATED_OVERWRITE_NOTE "tripod.io/overwrite-copy"
/* A ReplicatedVolume has such a label for each node that it names, so that agents can select it. */
#define REPLICATED_SELECTOR_PREFIX "nodes.replicated.tripod.io/"

#define REPLICATED_COPIES_MAX  8 /* With those that are being made or removed. */
#define REPLICATED_BYTES_STEP  (INT64_C(1) << 20)
#define REPLICATED_BYTES_MIN   (INT64_C(16) << 20)
#define REPLICATED_BYTES_MAX   (INT64_C(15) << 40) /* A file of ext4 has less than 16 TiB. */
#define REPLICATED_PORT_FIRST  10600
#define REPLICATED_PORTS       256 /* One for each copy on a node. */
#define REPLICATED_PROBLEM_MAX 400
#define COPY_BYTES_LOST        (-1)
#define COPY_STAMP_WAIVED      (-1)
#define COPY_ERRORS_MAX        2 /* The second one shows that rewriting has not helped. */
#define COPY_STALLS_MAX        3
#define COPY_FAULTS_COUNTED    1000
#define COPY_SHUTS_DOWN        "the machine shuts down" /* As its problem. */
/* A repair of a volume without a file system, and the beginnings of results. */
#define REPAIR_BLOCK     "block"
#define REPAIR_SUCCEEDED "Succeeded: "
#define REPAIR_FAILED    "Failed: "

enum copy_state { COPY_STALE, COPY_SYNCING, COPY_CURRENT, COPY_REMOVED };
extern const char *const replicated_copy_states[]; /* NULL-terminated. */
enum own_connection { CONNECTION_USUAL, CONNECTION_LOOP, CONNECTION_BLOCKED };
extern const char *const replicated_connections[]; /* The same. */

/* Strings are borrowed and never NULL. */
struct volume_copy {
	/* Written by the controller. */
	const char *node;
	int64_t number, unhealthy_s;
	bool is_away, is_retiring;
	int64_t predecessor; /* The holder resets it to 0 when it has deleted that data. */
	/* By the writer, except for COPY_REMOVED. */
	enum copy_state state;
	int64_t percent, session, errors, stalls, stale_s;
	bool needs_rewrite; /* The controller sets it too. */
	bool is_empty;      /* The controller sets it, and the writer resets it. */
	/* By the writer, only for people. An agent of an earlier release drops them. */
	bool has_checksums;
	int64_t damaged_s;
	/* By the holder. */
	const char *address, *problem;
	int64_t served_session, port, bytes, map_answer;
	int64_t stamp; /* The number of its stamp plus one; 0 = not reported. The controller resets it. */
};

struct replicated_record {
	int64_t bytes, former_bytes, wanted_copies, bytes_per_s, replace_after_s, compare_every_s;
	const char *source; /* Unless it is "", no pod may get the volume. */
	int64_t data_s;
	const char *phase, *message, *claim, *avoided_node;
	const char *repair, *repair_result; /* An administrator asks, and the writer answers. */
	const char *wanted_writer, *writer, *writer_address, *writer_problem;
	int64_t epoch, counter, map_request, filled_s;
	bool is_blank, is_comparing;
	bool is_restored; /* The states of the copies may be outdated. The controller resets it. */
	enum own_connection own_connection;
	int64_t compared_s, differing_bytes;
	size_t count;
	struct volume_copy copies[REPLICATED_COPIES_MAX]; /* At most one on a node. */
};
#define COPIES_FOR(c, r)                                                                           \
	for (__typeof__ (&(r)->copies[0])(c) = (r)->copies; (c) < (r)->copies + (r)->count; (c)++)

static inline bool replicated_is_size(int64_t bytes)
{
	return bytes >= REPLICATED_BYTES_MIN && bytes <= REPLICATED_BYTES_MAX &&
	       bytes % REPLICATED_BYTES_STEP == 0;
}

static inline bool replicated_is_unhealthy(const struct replicated_record *r)
{
	return strcmp(r->phase, "Degraded") == 0 || strcmp(r->phase, "Unavailable") == 0;
}

static inline bool replicated_keeps_failing(const struct volume_copy *c)
{
	return c->errors >= COPY_ERRORS_MAX || c->stalls >= COPY_STALLS_MAX;
}

/* It has never got any data, and stands for no predecessor. */
static inline bool replicated_is_unwritten(const struct volume_copy *c)
{
	return c->state != COPY_CURRENT && c->predecessor == 0 && (c->is_empty || c->bytes == 0);
}

/* Its node works, and has found the data. */
static inline bool replicated_is_present(const struct volume_copy *c)
{
	return !c->is_away && c->bytes > 0 && c->state != COPY_REMOVED;
}

/* A current copy may have wrong data. */
static inline bool replicated_is_disputed(const struct replicated_record *r)
{
	return r->differing_bytes > 0;
}

/* NULL gives the record of a volume that does not exist. Strings are in the arena. */
struct replicated_record replicated_read(struct arena *a, const struct value *object);
struct value replicated_status(struct arena *a, const struct replicated_record *r);
bool replicated_same_status(const struct replicated_record *x, const struct replicated_record *y);

/* NULL: the node has none. Like strchr, it returns a pointer into its argument. */
struct volume_copy *replicated_copy_on(const struct replicated_record *r, const char *node);
void replicated_erase_copy(struct replicated_record *r, struct volume_copy *c);
size_t replicated_count(const struct replicated_record *r, enum copy_state state);
/* Whether loss_judge lets the data of this copy be deleted or overwritten without a request. */
bool replicated_may_lose(const struct replicated_record *r, const struct volume_copy *c);
/* What the ReplicatedVolume of this PersistentVolume contains. */
const char *replicated_content_of(struct arena *a, const struct value *volume);
/* The size that all current copies have; 0 if none exists. */
int64_t replicated_usable_bytes(const struct replicated_record *r);
/*
 * The size with which a further copy can join the current ones. Nodes report those sizes, so it is
 * never more than was requested.
 */
int64_t replicated_joining_bytes(const struct replicated_record *r);
/*
 * Makes the data with this number on this node the only current copy, and has all others replaced.
 * False: the record has REPLICATED_COPIES_MAX copies, and none on this node.
 */
bool replicated_salvage(struct replicated_record *r, const char *node, int64_t number,
			int64_t now_s);
/* For the record of a store that has gone back in time. */
void replicated_mark_restored(struct replicated_record *r, int64_t now_s);
/* Whether the protocol lets this node make the change. */
bool replicated_node_may_change(const struct replicated_record *old,
				const struct replicated_record *next, const char *node);
/* The key of the label that selects the volumes of a node. */
const char *replicated_selector(struct arena *a, const char *node);

#endif
