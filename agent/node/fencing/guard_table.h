/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The memory that the agent shares with its guard, the process tripod-fence: a file in a tmpfs, which outlives
 * the agent but not the boot. Neither side ever waits for the other. A guard keeps running during an upgrade, so
 * the layout changes only together with GUARD_FORMAT.
 *
 * The guard holds a write lock on the file (fcntl(2)) for as long as it lives.
 */
#ifndef AGENT_NODE_FENCING_GUARD_TABLE_H
#define AGENT_NODE_FENCING_GUARD_TABLE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define GUARD_FORMAT    2
#define GUARD_SLOTS     128
#define GUARD_NO_DEVICE "none"
/* Files of the tmpfs. For each slot: the paths at or below which its volumes are, each with a NUL. */
#define GUARD_TABLE_FILE "table"
#define GUARD_PATHS_FILE "paths-%d"
/* A bit of a deadline, set by either side: it is never moved again. */
#define GUARD_FINAL (UINT64_C(1) << 63)

/* The volumes of a pod that other nodes may reach. Either side leaves MOUNTED only by compare-and-swap. */
enum guard_volumes {
	GUARD_UNMOUNTED,
	GUARD_MOUNTED,
	GUARD_WITH_AGENT, /* It mounts or unmounts one. */
	GUARD_UNMOUNTING, /* A thread of the guard does, and the slot must stay. */
};

struct guard_pod {
	char uid[64];
	char cgroup[436]; /* Directory. */
};

/* `pod` changes only while the slot is free. */
struct guard_slot {
	_Atomic uint64_t deadline_ms; /* By system_boot_ms; 0 = the slot is free. */
	_Atomic enum guard_volumes volumes;
	struct guard_pod pod;
};

struct guard_table {
	uint32_t format;
	/* The guard writes these two, and then its pid. */
	uint32_t watchdog_s;   /* The timeout that the device has accepted. */
	_Atomic bool is_armed; /* From before a device is opened until it is stopped. */
	_Atomic int32_t ready_pid;
	/* This guard kills all pods and exits. Written by either side. */
	_Atomic int32_t ending_pid;
	struct guard_slot slots[GUARD_SLOTS];
};

#endif
