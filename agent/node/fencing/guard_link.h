/* SPDX-License-Identifier: Apache-2.0 */
/* The agent's side of the table that it shares with its guard (guard_table.h), in <dir>/fencing. */
#ifndef AGENT_NODE_FENCING_GUARD_LINK_H
#define AGENT_NODE_FENCING_GUARD_LINK_H

#include "agent/node/fencing/guard_table.h"
#include "base/mem.h"

struct guard_link {
	struct guard_table *table;
	int fd;
	char *dir;
	char *cgroup;    /* Of the guard: beside that of the pods, whose limits must not apply. */
	char *hierarchy; /* Mount point of the cgroups by which pods are killed. */
};

enum guard_state {
	GUARD_ABSENT,
	GUARD_CHANGING, /* It starts or ends. */
	GUARD_READY,
};

/* dir and cgroup are those of the agent's configuration. NOT_FOUND: there is no table, and `create` is false. */
struct err *guard_link_open(const char *dir, const char *cgroup, bool create,
			    struct guard_link **ret) MUST_CHECK;
void guard_link_free(struct guard_link *g); /* Table and guard stay. Accepts NULL. */
enum guard_state guard_link_state(const struct guard_link *g);
/* Creates the guard's cgroup, and returns the command that starts it. */
struct err *guard_link_command(const struct guard_link *g, struct arena *a, const char *program,
			       const char *device, unsigned timeout_s,
			       const char ***ret) MUST_CHECK;

/* Gives a pod a slot. TOO_MANY_REQUESTS: all are in use. */
struct err *guard_link_add(struct guard_link *g, const char *uid, const char *cgroup,
			   uint64_t deadline_ms, struct guard_slot **ret) MUST_CHECK;
/* Tells the guard where volumes of the pod will be mounted. `paths` ends with NULL. */
struct err *guard_link_add_paths(const struct guard_link *g, const struct guard_slot *slot,
				 const char *const *paths) MUST_CHECK;
/* False: the deadline is final. */
bool guard_slot_set_deadline(struct guard_slot *slot, uint64_t deadline_ms);
/* False: the guard is unmounting them. */
bool guard_slot_set_volumes(struct guard_slot *slot, enum guard_volumes volumes);

/* Asks the guard to exit. */
void guard_link_dismiss(struct guard_link *g);
/* Removes the table and the cgroup of a guard that has exited. */
struct err *guard_link_remove(const struct guard_link *g) MUST_CHECK;
/* For commands that have killed all pods of a stopped agent: the guard unmounts their volumes and ends. Blocks. */
struct err *guard_link_end(struct guard_link *g) MUST_CHECK;

#endif
