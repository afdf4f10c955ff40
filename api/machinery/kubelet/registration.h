/* SPDX-License-Identifier: Apache-2.0 */
/* The labels and taints with which a node registers. */
#ifndef API_MACHINERY_KUBELET_REGISTRATION_H
#define API_MACHINERY_KUBELET_REGISTRATION_H

struct node_label {
	const char *key, *value; /* value NULL: the label is removed. */
};

struct node_taint {
	const char *key, *value, *effect; /* value "": none. */
};

#endif
