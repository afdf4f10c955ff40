/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When the holder of a Lease sends which request, and when it gives up. It follows the package leaderelection of
 * client-go with the usual durations, and the timeout of resourcelock.NewFromKubeconfig. Pure; times are monotonic.
 */
#ifndef LAB_DRILL_RENEWAL_H
#define LAB_DRILL_RENEWAL_H

#include "base/mem.h"

#define RENEWAL_LEASE_S 15

struct renewal {
	/* OPTIMISTIC: an update of the version that was last seen. */
	enum { RENEWAL_OPTIMISTIC, RENEWAL_READ, RENEWAL_UPDATE, RENEWAL_LOST } next;
	uint64_t send_ms, timeout_ms; /* Of that request. */
	uint64_t attempt_ms;          /* When the present attempt began. */
	uint64_t deadline_ms;
};

enum renewal_outcome { RENEWAL_SUCCEEDED, RENEWAL_FAILED, RENEWAL_DISCONNECTED };

struct renewal renewal_begin(uint64_t renewed_ms);
void renewal_step(struct renewal *r, enum renewal_outcome outcome, uint64_t now_ms);

#endif
