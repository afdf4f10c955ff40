/* SPDX-License-Identifier: Apache-2.0 */
/* Decoded objects from this member's memory, for code without a cache. Any thread with RCU. */
#ifndef API_SERVER_STATE_STORED_OBJECTS_H
#define API_SERVER_STATE_STORED_OBJECTS_H

#include "api/machinery/value.h"
#include "store/store.h"

#define KEYS_REPLICATED_VOLUMES KEYS_ROOT "replicatedvolumes/"

/* A copy with its resourceVersion; null if `kv` is NULL or damaged. */
struct value stored_object_decode(struct arena *a, const struct store_kv *kv);
/* Both decode only the objects whose bytes contain `text`. A visited object lasts for the call. */
void stored_objects_visit(struct store *s, const char *prefix, const char *text,
			  void (*visit)(void *data, const struct value *object), void *data);
struct value stored_objects_list(struct store *s, struct arena *a, const char *prefix,
				 const char *text);
/* The pods that are bound to a node, and were created up to a revision. None for NULL or "". */
struct value stored_pods_of_node(struct store *s, struct arena *a, const char *node,
				 int64_t until_revision);

#endif
