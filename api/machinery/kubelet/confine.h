/* SPDX-License-Identifier: Apache-2.0 */
/* What the configuration of a node allows its pods. Zeroed, it has the defaults. */
#ifndef API_MACHINERY_KUBELET_CONFINE_H
#define API_MACHINERY_KUBELET_CONFINE_H

#include "base/mem.h"

struct confine_settings {
	bool apparmor_default; /* Containers that name no profile get RuntimeDefault. */
	bool selinux_mount;    /* See struct selinux_policy. */
	bool limited_swap;
	bool reserves_memory;            /* TieredReservation */
	double memory_throttling_factor; /* 0 = none. */
	uint32_t ids_per_pod;            /* Size of a user namespace; 0 = 65536. */
	const char **unsafe_sysctls;     /* Borrowed; each has passed sysctl_pattern_check. */
	size_t unsafe_sysctl_count;
	bool own_devices; /* Devices belong to the user and group of their container. */
	/* runtimeHandlers, borrowed: the name and the program of each in turn, then NULL. May be NULL. */
	const char **handlers;
};

#endif
