/* SPDX-License-Identifier: Apache-2.0 */
/* How a node tells why it takes no new copies of replicated volumes. Those that it has keep working. */
#ifndef API_MACHINERY_TRIPOD_REPLICATED_CLOSED_H
#define API_MACHINERY_TRIPOD_REPLICATED_CLOSED_H

/* Annotation of a Node, which then offers 0 in REPLICATED_FREE_NOTE. */
#define REPLICATED_CLOSED_NOTE "tripod.io/replicated-closed"
/* Its values: the module that the kernel lacks, or that WireGuard reaches no other node. */
#define CLOSED_FOR_WIREGUARD "wireguard"
#define CLOSED_FOR_INTEGRITY "dm-integrity"
#define CLOSED_FOR_SILENCE   "unreachable"

/* For people, after the name of a module. */
#define CLOSED_MODULE_ADVICE                                                                       \
	"install the kernel's package of modules, or a kernel that has it, and restart the agent"

#endif
