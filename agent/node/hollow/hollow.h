/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pods of a hollow node, which are reported as running without being run. For tests of scheduler,
 * controllers and API at a large scale (like Kubernetes' kubemark). One thread.
 */
#ifndef AGENT_NODE_HOLLOW_HOLLOW_H
#define AGENT_NODE_HOLLOW_HOLLOW_H

#include "api/client/client.h"
#include "api/client/clock.h"
#include "api/machinery/value.h"

struct hollow;
struct hollow_config {
	struct client *client;
	struct clock *clock;
	const char *node, *address; /* Copied. */
	/* Called every HOLLOW_USAGE_MS with the sorted names "namespace/pod/container", which are
	 * borrowed. NULL: the node reports no resource metrics. */
	void (*send_usage)(void *data, char **containers, size_t count);
	void *data;
};
#define HOLLOW_USAGE_MS 10000
struct hollow *hollow_open(const struct hollow_config *config);
/* Calls closed(data) when no API call is in progress. */
void hollow_close(struct hollow *h, void (*closed)(void *data), void *data);
/* Sets the range of pod addresses: Node.spec.podCIDR. Pods wait until it is known. */
void hollow_set_cidr(struct hollow *h, const char *cidr);
/* An event of the watch of this node's pods. */
void hollow_event(struct hollow *h, const struct client_event *event);
size_t hollow_count(const struct hollow *h);

/* ---- Status (hollow_status.c, pure) ---- */

/* Writes a strategic merge patch that makes the pod Running and Ready. A pod that runs already
 * keeps its addresses and containers. */
void hollow_status_patch(struct arena *a, const struct value *pod, const char *pod_ip,
			 const char *host_ip, int64_t now_ms, struct buf *out);
/* Whether the pod has this status already, or has finished. */
bool hollow_status_done(const struct value *pod);
/* The n-th pod address of an IPv4 range such as "10.0.1.0/24", from .2 on; "" if the range is
 * exhausted. */
const char *hollow_address(struct arena *a, const char *cidr, uint32_t n);

#endif
