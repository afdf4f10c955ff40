/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The certificates of Ingresses, and the CAs of their clients. Each Secret is watched only while a served Ingress names it,
 * because the node authorizer permits no others. One thread.
 */
#ifndef AGENT_NETWORK_INGRESS_CERTIFICATES_H
#define AGENT_NETWORK_INGRESS_CERTIFICATES_H

#include "agent/network/ingress/routes.h"
#include "agent/storage/volume/sources.h"
#include "net/loop/loop.h"

struct ingress_certificates {
	struct loop *loop;
	struct sources sources;
	struct map watched; /* Key "ns/name" -> struct secret. */
	struct map kept;    /* Key of secrets.last_valid -> struct kept. */
	struct ingress_secrets secrets;
	uint64_t wait_end_ms;
	void (*on_change)(void *data);
	void *data;
};
/* on_change: `secrets` may have changed. Not called inside other functions. */
void ingress_certificates_init(struct ingress_certificates *c, struct loop *loop,
			       struct client *client, void (*on_change)(void *data), void *data);
void ingress_certificates_deinit(struct ingress_certificates *c);
/* Sets the served Ingresses. Watches the Secrets they name and no others. */
void ingress_certificates_update(struct ingress_certificates *c,
				 const struct ingress_row *const *rows, size_t count);
/* Adds why the Secrets of a served Ingress are not used. */
void ingress_certificates_problems(const struct ingress_certificates *c, const struct map *issued,
				   const struct ingress_row *row,
				   struct ingress_problems *problems);
/* Returns the time (loop_now_ms) until which loading should wait for Secrets that have not been
 * received yet; 0 = do not wait. */
uint64_t ingress_certificates_wait(const struct ingress_certificates *c);

#endif
