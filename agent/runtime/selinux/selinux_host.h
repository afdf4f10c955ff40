/* SPDX-License-Identifier: Apache-2.0 */
/* SELinux on the node. Blocks; any thread. */
#ifndef AGENT_RUNTIME_SELINUX_SELINUX_HOST_H
#define AGENT_RUNTIME_SELINUX_SELINUX_HOST_H

#include "agent/runtime/selinux/selinux_label.h"

/* Both labels are "" where SELinux is off. */
struct selinux_policy selinux_host_policy(struct arena *a);
/* SELinux is on, but the policy names no labels for containers, or the kernel does not know them. */
bool selinux_host_lacks_container_types(struct arena *a);
/* Debian's policy is enforced, and this program lacks the label of dist/tripod.cil. */
bool selinux_host_needs_module(struct arena *a);

/*
 * Gives the label to everything at and below the path. Follows no links and enters no mounts. The top is
 * labelled last: if it has the label, everything below had it. File systems without labels stay as
 * they are.
 */
struct err *selinux_tree_label(const char *path, const char *label) MUST_CHECK;

#endif
