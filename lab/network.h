/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the network of a cluster of `up`, which cli/lab_directory/topology.h shows. Blocking; as root. */
#ifndef LAB_NETWORK_H
#define LAB_NETWORK_H

#include "cli/lab_directory/topology.h"

/* Fills the topology with a network that this machine does not use. Under host_networks_lock, like the next. */
struct err *lab_network_choose(struct topology *t, const char *dir,
			       struct topology_size size) MUST_CHECK;
/* These two create a namespace, unless it exists. */
struct err *lab_network_build_fabric(const struct topology *t) MUST_CHECK;
struct err *lab_network_build_machine(const struct topology *t,
				      const struct topology_node *n) MUST_CHECK;
/* The switch passes packets with any source address, until the cluster is down. */
struct err *lab_network_open(const struct topology *t) MUST_CHECK;

#endif
