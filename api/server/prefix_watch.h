/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Follows all keys under a prefix: a list, then every change. For state that is computed from
 * stored objects.
 */
#ifndef API_SERVER_PREFIX_WATCH_H
#define API_SERVER_PREFIX_WATCH_H

#include "store/store.h"

/* A user that reads the store itself may leave `clear` NULL, and `put` together with `remove`. */
struct prefix_watch_ops {
	/* A new list follows: forget all keys with the prefix. */
	void (*clear)(void *data, struct bytes prefix);
	void (*put)(void *data, struct bytes key, struct bytes value);
	void (*remove)(void *data, struct bytes key);
	void (*changed)(void *data); /* Called after one or more of the above. */
};
/* Embedded; all functions on the loop's thread. */
struct prefix_watch {
	struct store *store;
	struct loop *loop;
	const char *prefix; /* Borrowed. */
	struct store_watch_value only;
	const struct prefix_watch_ops *ops;
	void *data;
	struct store_watch *watch;
	struct loop_timer retry;
	int64_t revision; /* In `changed`: all changes up to it are applied. */
};
/* `only` selects changes, as in struct store_watch_config; its bytes are borrowed.
 * Lists at once, then watches. When the store ends the watch, lists again after a short delay. */
void prefix_watch_start(struct prefix_watch *w, struct store *store, struct loop *loop,
			const char *prefix, struct store_watch_value only,
			const struct prefix_watch_ops *ops, void *data);
/* Applies pending changes at once. Returns the revision up to which all are applied; 0: the watch
 * has ended. */
int64_t prefix_watch_update(struct prefix_watch *w);
void prefix_watch_stop(struct prefix_watch *w);

#endif
