/* SPDX-License-Identifier: Apache-2.0 */
/* Pods as users of ResourceClaims. Pure. */
#ifndef CTRL_DEVICES_CLAIM_USERS_H
#define CTRL_DEVICES_CLAIM_USERS_H

#include "api/machinery/device_claims.h"
#include "ctrl/pods.h"

/* Has it spec.resourceClaims? Does not decode the Pod. */
bool claim_user_has_entries(const struct cache_row *pod);
/* None of its containers runs, or ever will. */
bool claim_user_is_done(const struct cache_row *pod);
/* Enqueues the claims that the Pod names or owns. */
void claim_user_enqueue_claims(struct enqueue *e, const struct cache_row *pod);
/* For an item of status.reservedFor. Other controllers may reserve claims for their own kinds. */
bool claim_user_is_pod(const struct value *consumer);
/* The Pod of such an item; NULL if the cache has none with its uid. */
const struct cache_row *claim_user_find(const struct reconcile *rc, const struct value *consumer);

#endif
