/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Cgroups of version 1 (one hierarchy for each controller, possibly beside a unified one) and
 * version 2. The mount points are read from the system.
 *
 * A path such as "/tripod/agent-1/pod1234" names the cgroup in every hierarchy. The functions only
 * access kernel files and do not block on a disk; cgroup_remove may wait for processes to exit. Any
 * thread.
 */
#ifndef AGENT_RUNTIME_CGROUP_H
#define AGENT_RUNTIME_CGROUP_H

#include "agent/runtime/runtime.h"

#define CGROUP_MOUNTS_MAX  24
#define CGROUP_OPTIONS_MAX 8

struct cgroup_mount {
	char path[256];
	/* Mount options, which name the controllers: "rw,relatime,cpu,cpuacct". */
	char options[256];
};

struct cgroup_layout {
	struct cgroup_mount v1[CGROUP_MOUNTS_MAX];
	size_t v1_count;
	char unified[256]; /* "" = none. */
	/* Options of the unified hierarchy, such as "nsdelegate": static strings, NULL-terminated. */
	const char *options[CGROUP_OPTIONS_MAX];
	bool v2; /* Version 2: cpu, memory and pids are in the unified hierarchy. */
};

/* Parses /proc/self/mounts. UNIMPLEMENTED: a required controller is missing. */
struct err *cgroup_layout_parse(const char *mounts, struct cgroup_layout *ret) MUST_CHECK;
struct err *cgroup_layout_read(struct cgroup_layout *ret) MUST_CHECK;
/* Mount point of a version 1 controller; NULL = not mounted. */
const char *cgroup_v1_mount(const struct cgroup_layout *l, const char *controller);

/* UNIMPLEMENTED: version 2 lacks cpu, memory or pids. cgroup_layout_parse checks version 1. */
struct err *cgroup_check_controllers(const struct cgroup_layout *l) MUST_CHECK;
/* Whether the hugetlb controller is available for containers. */
bool cgroup_bounds_huge_pages(const struct cgroup_layout *l);

bool cgroup_exists(const struct cgroup_layout *l, const char *path);
/* Creates the cgroup if necessary and sets its limits. */
struct err *cgroup_set(const struct cgroup_layout *l, const char *path,
		       const struct runtime_limits *limits) MUST_CHECK;
/* For a cgroup above pods, on which an administrator may have put limits: creates it if necessary
 * and changes only its CPU weight and, unless memory_bytes is NULL, its memory limit (0 = none). */
struct err *cgroup_set_share(const struct cgroup_layout *l, const char *path, uint64_t cpu_shares,
			     const int64_t *memory_bytes) MUST_CHECK;
/* Version 2: changes only memory.min and memory.low of an existing cgroup. */
struct err *cgroup_protect(const struct cgroup_layout *l, const char *path,
			   const struct memory_qos *qos) MUST_CHECK;
/* NOT_FOUND: the cgroup does not exist. */
struct err *cgroup_stats(const struct cgroup_layout *l, const char *path,
			 struct runtime_stats *ret) MUST_CHECK;
/* cgroup_disks.c: returns the number of devices, at most `max`; 0 also if the kernel does not count. */
size_t cgroup_disks(const struct cgroup_layout *l, const char *path, struct runtime_disk *ret,
		    size_t max);
/* cgroup_pressure.c: reads <dir>/cpu<suffix>, and likewise memory and io. */
void cgroup_pressure_read(const char *dir, const char *suffix, struct runtime_stats *ret);
/* Moves all processes of a cgroup except the caller to an existing one, in the unified hierarchy. */
struct err *cgroup_move_others(const struct cgroup_layout *l, const char *from,
			       const char *to) MUST_CHECK;
/* Kills all processes in the cgroup and removes it with its children. Idempotent. */
struct err *cgroup_remove(const struct cgroup_layout *l, const char *path) MUST_CHECK;

#endif
