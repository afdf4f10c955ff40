/* SPDX-License-Identifier: Apache-2.0 */
/* Empties a node before it is removed. */
#ifndef CLI_JOIN_DRAIN_H
#define CLI_JOIN_DRAIN_H

#include "daemon/client/request.h"

struct drain_options {
	const char *node;
	bool force; /* Also pods that no controller replaces. */
	int64_t timeout_s;
};
/*
 * Marks the node as unschedulable, evicts its pods (PodDisruptionBudgets are respected) and waits
 * until they are gone. Pods of DaemonSets stay. CONFLICT: a pod would be lost. TIMEOUT: pods are left;
 * the node stays unschedulable.
 */
struct err *drain_node(const struct request_target *to,
		       const struct drain_options *options) MUST_CHECK;

#endif
