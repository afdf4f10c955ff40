/* SPDX-License-Identifier: Apache-2.0 */
/* NodeBalancers of Linode for Services: bodies of requests to its API v4. Pure. */
#ifndef CTRL_CLOUD_LINODE_BALANCER_H
#define CTRL_CLOUD_LINODE_BALANCER_H

#include "ctrl/cloud/cloud.h"

#define LINODE_ANNOTATIONS "service.beta.kubernetes.io/linode-loadbalancer-"

/* The label by which the NodeBalancer of a Service is found. */
const char *linode_balancer_label(struct arena *a, const struct cloud_balancer *b);
/* The config of a port with its nodes (POST configs, POST configs/ID/rebuild). */
struct value linode_config_make(struct arena *a, const struct cloud_balancer *b,
				const struct cloud_port *port, const struct cloud_target *targets,
				size_t target_count);
/* A NodeBalancer with all its configs (POST nodebalancers). */
struct value linode_balancer_make(struct arena *a, const struct cloud_balancer *b,
				  const char *region, const struct cloud_target *targets,
				  size_t target_count);
/* Whether the NodeBalancer remains when the Service is deleted. */
bool linode_balancer_is_preserved(struct arena *a, const struct cloud_balancer *b);
/* Names the annotations and fields that have no effect or an invalid value; NULL = none.
 * *ret_unsafe: one of them restricts access or ends TLS. */
const char *linode_balancer_ignored(struct arena *a, const struct cloud_balancer *b,
				    bool *ret_unsafe);
/* Returns whether an existing config with these nodes is as linode_config_make wants it. Adds their
 * ids to `wanted`, without which a rebuild replaces the nodes and reloads the NodeBalancer. */
bool linode_config_compare(struct arena *a, struct value *wanted, const struct value *config,
			   const struct value *const *nodes, size_t node_count);
/* Applies the annotations to what the Service's status shows. */
void linode_front_adjust(struct arena *a, const struct cloud_balancer *b,
			 struct cloud_front *front);

#endif
