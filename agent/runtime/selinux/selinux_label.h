/* SPDX-License-Identifier: Apache-2.0 */
/*
 * SELinux labels of containers and their volumes. Pure.
 *
 * Only containers with seLinuxOptions get a label; the others run with the agent's. A label is
 * "user:role:type:level". Without a level in the options it has two categories of the pod's own
 * ("s0:c3,c790"), which keep pods apart.
 */
#ifndef AGENT_RUNTIME_SELINUX_SELINUX_LABEL_H
#define AGENT_RUNTIME_SELINUX_SELINUX_LABEL_H

#include "api/machinery/value.h"

/* The node's default labels for containers. "" = SELinux is off, or has no policy for containers. */
struct selinux_policy {
	const char *process, *file;
	bool mounts_all; /* The default of seLinuxChangePolicy is MountOption (SELinuxMount). */
};
/* Reads the policy's file lxc_contexts. Strings are in the arena. */
struct selinux_policy selinux_policy_read(struct arena *a, struct bytes text);

struct selinux_labels {
	const char *process; /* "" = none, also for a privileged container. */
	const char *file;    /* Of its root file system and volumes; "" = none. */
};
struct selinux_labels selinux_container_labels(struct arena *a, const struct selinux_policy *policy,
					       const struct value *pod,
					       const struct value *container);

/* How a volume gets the label of the containers that mount it. At most one is not "". */
struct selinux_volume {
	const char *context; /* Mounted with the option context=, which labels all files at once. */
	const char *recursive; /* The label of each file is changed. */
};
/*
 * can_mount: the volume's driver supports the option. modes: access modes of its PersistentVolume. Unless
 * the policy is MountOption, only ReadWriteOncePod volumes are mounted with it. INVALID: such a
 * volume has containers with different labels.
 */
struct err *selinux_volume_decide(struct arena *a, const struct selinux_policy *policy,
				  const struct value *pod, const char *volume,
				  const struct value *modes, bool can_mount,
				  struct selinux_volume *ret) MUST_CHECK;
/* The mount option, in quotes since levels contain commas. */
const char *selinux_mount_option(struct arena *a, const char *context);

#endif
