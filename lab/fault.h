/* SPDX-License-Identifier: Apache-2.0 */
/* Faults of the machines of a cluster that `up` created. Blocking; as root. */
#ifndef LAB_FAULT_H
#define LAB_FAULT_H

#include "cli/lab_directory/cluster.h"

enum fault {
	FAULT_KILL,
	FAULT_PAUSE,
	FAULT_PARTITION,
	FAULT_DEAF,
	FAULT_MUTE,
	FAULT_LOSSY,
	FAULT_MTU_HOLE,
	FAULT_SLOW,
	FAULT_POWER_OFF,
	FAULT_SLOW_DISK,
	FAULT_FULL_DISK,
	FAULT_DAMAGED_DISK,
	FAULT_HEAL,
	FAULT_COUNT
};
const char *fault_name(enum fault fault);

/* Zero means the default. */
struct fault_options {
	long delay_ms;         /* FAULT_SLOW_DISK */
	unsigned loss_percent; /* FAULT_LOSSY */
	/* A fault of the network is only towards these, each followed by a comma: machines, "masters", "nodes" or "clients". */
	const char *peers;
};

/* Opens a cluster that is up, as root. */
struct err *fault_open_cluster(struct cluster *c, const char *dir) MUST_CHECK;
/* "master-2", "agent-1", "hollow" or "leader". */
struct err *fault_find_node(struct cluster *c, const char *name,
			    const struct topology_node **ret) MUST_CHECK;
/* The machine to which this one has last sent packets for an address of the cluster's network. */
struct err *fault_find_neighbour(struct cluster *c, const char *address,
				 const struct topology_node **ret) MUST_CHECK;
/* FAULT_HEAL undoes all others, and returns when the daemon is ready if it had to be started and has a majority.
 * UNIMPLEMENTED: this machine cannot cause the fault. */
struct err *fault_cause(struct cluster *c, enum fault fault,
			const struct topology_node *n) MUST_CHECK;
struct err *fault_cause_with(struct cluster *c, enum fault fault, const struct topology_node *n,
			     const struct fault_options *options) MUST_CHECK;
struct err *fault_heal_all(struct cluster *c) MUST_CHECK;

#endif
