/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watch windows: the newest changes in memory, in order. There is one window for each resource
 * ("/registry/<resource>/", or "/registry/<group>/<resource>/" if the group has a dot), and one for
 * all other keys. A key always belongs to the same window.
 *
 *   ids   17 18 21 30 | 31 34       ids increase with each change, across all windows
 *             ^floor  ^committed    all changes from the floor on are here; only committed
 *                                   ones are dropped
 *
 * Step. The caller serializes access (store/watch.c holds its lock).
 */
#ifndef STORE_WINDOW_H
#define STORE_WINDOW_H

#include "store/state_machine.h"
#include "store/range.h"

#define WINDOW_KINDS_MAX 512 /* Capacity of an iterator; the limit is LIMIT_WATCH_WINDOWS. */

struct window {
	struct bytes prefix; /* Owned; empty for the window of all other keys. */
	struct change *ring;
	size_t cap; /* A power of two, or 0. */
	size_t first;
	size_t count;
	int64_t bytes;          /* Memory that only this window keeps. */
	uint64_t floor_id;      /* Every change of its keys from this id on is in the window, */
	int64_t floor_revision; /* and from this revision on. */
};
struct windows {
	struct window rest;
	struct map by_prefix;
	struct window **kinds;
	size_t count;
	size_t cap;
	int64_t bytes;
	int64_t window_bytes_max;
	uint64_t start_id;
	int64_t start_revision;
};

/* `next_id` and `revision + 1` are id and revision of the next change. */
void windows_init(struct windows *ws, uint64_t next_id, int64_t revision, int64_t window_bytes_max);
void windows_deinit(struct windows *ws);
void windows_add(struct windows *ws, const struct change *c); /* Takes references of its own. */
/* Drops the oldest committed changes above the limits, and those at which no watch may start any
 * more. */
void windows_trim(struct windows *ws, uint64_t committed_id, int64_t compact_revision);

/* The windows that have changes of a range. */
struct window_set {
	struct window *one; /* NULL: `many` */
	/* All windows. If neither is set, no change of this kind was seen yet. */
	bool many;
};
struct window_set windows_of(struct windows *ws, const struct key_range *range);
/* Whether the range is a part of the keys of one window. */
bool window_has_more(const struct key_range *range);
/* Whether these windows have everything from an id (or revision) on. */
bool window_set_has_id(const struct windows *ws, struct window_set set, uint64_t id);
bool window_set_has_revision(const struct windows *ws, struct window_set set, int64_t revision);
/* The first id, and the first revision, from which on they have everything. */
uint64_t window_set_floor_id(const struct windows *ws, struct window_set set);
int64_t window_set_floor_revision(const struct windows *ws, struct window_set set);

/*
 * Iterates over the changes of a set in order of id, from the first with id >= `id`. The windows
 * must not change meanwhile.
 */
struct window_iter {
	const struct windows *windows;
	struct window_set set;
	/* For each window of the set the number of changes already passed; the last element is
	 * that of `rest`. */
	size_t at[WINDOW_KINDS_MAX + 1];
};
void window_seek(struct window_iter *it, const struct windows *ws, struct window_set set,
		 uint64_t id);
void window_seek_revision(struct window_iter *it, const struct windows *ws, struct window_set set,
			  int64_t revision);
const struct change *window_next(struct window_iter *it); /* Borrowed; NULL at the end. */

#endif
