/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What `up` and `down` do to this machine: namespaces by iproute2, and what agents leave.
 * Blocking; one thread.
 */
#ifndef CLI_HOST_HOST_H
#define CLI_HOST_HOST_H

#include "daemon/installation/host_daemon.h"

bool host_netns_exists(const char *netns);
/* Moves this thread into the namespace, until host_netns_leave takes the descriptor back. */
struct err *host_netns_enter(const char *netns, int *ret_home) MUST_CHECK;
void host_netns_leave(int home);
/* One transaction of nftables. It sees only the tables whose names begin with "tripod". */
struct err *host_nft(const char *netns, const struct buf *commands) MUST_CHECK;
/* Is an address with this prefix ("198.18.7", "2001:2:0:1007") on an interface of this machine, other than
 * `except`? */
bool host_network_used(const char *prefix, const char *except);
/* Waits until no other process chooses a network. The lock ends with the descriptor. */
struct err *host_networks_lock(int *ret_fd) MUST_CHECK;
/* Deletes every network namespace whose name begins with the prefix. */
struct err *host_netns_delete_all(const char *prefix) MUST_CHECK;

/* Ends containers and monitors that an agent with this directory and parent cgroup left behind.
 * (leftover.c) */
struct err *host_pods_end(const char *directory, const char *cgroup) MUST_CHECK;
/* The same, and unmounts its volumes. */
struct err *host_leftovers_remove(const char *directory, const char *cgroup) MUST_CHECK;

/* Removes the parents of a cgroup as far as they are empty. (leftover.c) */
void host_cgroup_parents_remove(const char *cgroup);
/* Unmounts everything below a directory. (leftover.c) */
struct err *host_unmount_below(const char *directory) MUST_CHECK;

#endif
