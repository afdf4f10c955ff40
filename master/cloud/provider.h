/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The interface to cloud providers. Calls block; all calls for a provider come from one thread.
 */
#ifndef MASTER_CLOUD_PROVIDER_H
#define MASTER_CLOUD_PROVIDER_H

#include <stdatomic.h>

#include "ctrl/cloud/cloud.h"
#include "daemon/config/cloud_settings.h"

#define CLOUD_TOKEN_KEY "apiToken" /* As in the Secret of Linode's own controller. */

struct cloud_provider_config {
	const struct cloud_settings *settings; /* Borrowed. */
	const atomic_bool *canceled;           /* Ends calls early. Borrowed. */
	const struct buf *token; /* Of settings->token_secret; empty = it has none. Borrowed. */
};

struct cloud_provider_ops {
	const char *name;
	const char *prefix; /* Of spec.providerID. */
	void *(*open)(const struct cloud_provider_config *config);
	void (*close)(void *provider);
	struct err *(*machines)(void *provider, struct arena *a, struct cloud_machines *ret);
	/* Leads packets for pods to their nodes. NULL: the provider has no routes. */
	struct err *(*route)(void *provider, struct arena *a, const struct cloud_route *routes,
			     size_t count);
	/* NULL: the provider has no load balancers; those of Services are left to others. */
	struct err *(*balance)(void *provider, struct arena *a, const struct cloud_balancer *b,
			       const struct cloud_target *targets, size_t target_count,
			       struct cloud_front *ret);
	struct err *(*unbalance)(void *provider, struct arena *a, const struct cloud_balancer *b);
	/* After an error: seconds until the provider accepts requests again; 0 = unknown. */
	int64_t (*wait_s)(void *provider);
};
extern const struct cloud_provider_ops cloud_static, cloud_linode;
/* NULL: there is none with this name. */
const struct cloud_provider_ops *cloud_provider_find(const char *name);

#endif
