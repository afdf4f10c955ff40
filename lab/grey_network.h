/* SPDX-License-Identifier: Apache-2.0 */
/* Faults of a machine's link that leave it half working. They are rules in the switch of a cluster of `up`. */
#ifndef LAB_GREY_NETWORK_H
#define LAB_GREY_NETWORK_H

#include "cli/lab_directory/topology.h"

#define GREY_LOSS_PERCENT 30
#define GREY_HOLE_BYTES   1400

/* Which frames the switch drops. */
struct grey_loss {
	bool to_machine, from_machine;
	unsigned percent;     /* 0 = all */
	unsigned above_bytes; /* Only packets that are larger; 0 = any. */
	const char *ports;    /* Only between it and these: "m2, host". NULL = any. */
};

/* Adds to the earlier losses of the machine. Blocking; as root. */
struct err *grey_network_add(const struct topology *t, const struct topology_node *n,
			     const struct grey_loss *loss) MUST_CHECK;
/* Also if the machine has no such fault. */
struct err *grey_network_end(const struct topology *t, const struct topology_node *n) MUST_CHECK;

#endif
