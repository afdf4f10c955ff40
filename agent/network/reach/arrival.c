/* SPDX-License-Identifier: Apache-2.0 */
/* step: see arrival.h. */
#include "agent/network/reach/arrival.h"

/* New pods may be ready before the last old one is gone. Less than the silence after which a peer is lost. */
#define STALE_MS  4000
#define SETTLE_MS 300 /* For other nodes to apply the slices. */

static bool serves_locally(const struct services *s)
{
	MAP_FOR(const struct slice, slice, &s->slices) {
		for (size_t i = 0; i < slice->endpoint_count; i++) {
			const struct endpoint *e = &slice->endpoints[i];

			if (e->local && e->serving && e->pod[0] != '\0')
				return true;
		}
	}
	return false;
}

void arrival_step(struct arrival *a, const struct services *s, uint64_t now_ms)
{
	if (a->state == ARRIVAL_BOOTED)
		*a = (struct arrival){ serves_locally(s) ? ARRIVAL_STALE : ARRIVAL_OVER,
				       now_ms + STALE_MS };
	else if (now_ms >= a->until_ms)
		a->state = ARRIVAL_OVER;
	else if (a->state == ARRIVAL_STALE && !serves_locally(s))
		*a = (struct arrival){ ARRIVAL_SETTLING, now_ms + SETTLE_MS };
}
