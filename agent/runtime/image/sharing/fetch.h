/* SPDX-License-Identifier: Apache-2.0 */
/* Gets an image from other nodes, through a master. Blocks; one pull for each thread. */
#ifndef AGENT_RUNTIME_IMAGE_SHARING_FETCH_H
#define AGENT_RUNTIME_IMAGE_SHARING_FETCH_H

#include "agent/runtime/image/image_pull.h"

struct image_fetch {
	/* Input; borrowed. */
	const char *master;           /* "host:port" */
	const char *pki, *node;       /* Directory and name of the node's certificate. */
	const char *ns, *pod, *image; /* As the pod has them. */
	const char *digest;           /* "" = the holders decide. */
	/* Output. */
	char holder[256];
	int64_t confirmed_ms;
	unsigned pauses;
};
/* Continues a pull whose endpoints have failed, with the results of image_pull_run. */
struct err *image_fetch_run(struct image_fetch *f, struct image_pull *pull) MUST_CHECK;

#endif
