/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller's part of a replicated volume: where its copies are, and which node is to write.
 * Only the writer makes a copy of a used volume current or stale, except after a restore of the
 * masters. Pure.
 */
#ifndef CTRL_VOLUME_REPLICATED_REPLICATED_DECIDE_H
#define CTRL_VOLUME_REPLICATED_REPLICATED_DECIDE_H

#include "api/machinery/tripod/replicated.h"

struct replicated_node {
	const char *name, *zone;
	bool is_lost;       /* Its agent does not report, or cannot replicate. */
	bool is_evacuating; /* Its copies are to move. */
	int64_t free_bytes; /* For new copies. */
	bool is_closed; /* It keeps and renews its copies, but gets no further one at present. */
	int64_t kept_bytes;  /* The part of free_bytes that spare copies of kept volumes take. */
	int64_t purge_bytes; /* What purging the data of deleted claims would add to free_bytes. */
};

struct replicated_situation {
	const struct replicated_node *nodes; /* At least those that the record names. */
	size_t node_count;
	const char *user;      /* The node of a pod that needs the volume; "" = none. */
	const char *preferred; /* A node that should get a copy; "" = none. */
	const char *replaced;  /* A node whose copy an administrator distrusts; "" = none. */
	/* A node whose replaced copy may be overwritten in place; NULL or "" = none. */
	const char *overwritten;
	bool writer_has_pods;
	bool is_new;  /* It has no PersistentVolume yet. */
	bool is_kept; /* Its claim was deleted, so it gets no new copies and no comparison. */
	bool is_snapshot;
	bool is_deleted;
	const struct replicated_record *source; /* The record of spec.source; NULL = none. */
	bool has_targets;                       /* It is the source of other volumes, */
	bool is_read;                           /* and one of them can take the data now. */
	bool wants_comparison;
	int64_t now_s;
	bool lacks_room_to_grow; /* Not set by the caller: too few nodes can have the requested size. */
};

/* The copies that are current and present. */
int64_t replicated_count_readable(const struct replicated_record *r);
/* Its copies exist, and still lack the data of spec.source. */
bool replicated_awaits_data(const struct replicated_record *r);
/* Of a kept volume: its data outlasts the removal of this copy. */
bool replicated_is_spare(const struct replicated_record *r, const struct volume_copy *c);
/* Its copies are complete and sound, but two of them share a zone. */
bool replicated_lacks_spread(const struct replicated_record *r,
			     const struct replicated_situation *s);
/* The zone has a name, and none of the copies that stay. */
bool replicated_is_new_zone(const struct replicated_record *r, const struct replicated_situation *s,
			    const char *zone);
/* For a copy that the volume does not need: the node can take it at nobody's expense. */
bool replicated_welcomes_copy(const struct replicated_record *r,
			      const struct replicated_situation *s,
			      const struct replicated_node *n);

/* Changes the record. Returns the time at which to decide again if nothing happens, or INT64_MAX. */
int64_t replicated_decide(struct replicated_record *r, const struct replicated_situation *s);
/* Sets phase and message. */
void replicated_describe(struct arena *a, struct replicated_record *r,
			 const struct replicated_situation *given);

#endif
