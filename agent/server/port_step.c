/* SPDX-License-Identifier: Apache-2.0 */
/* step: the order of a connection's messages, as in the monitor of OpenSSH, and its limits. */
#include "agent/server/port_step.h"

#include "base/map.h"

static const struct sm_state states[] = {
	[PORT_NEW] = { "new", SM_TO(PORT_SIGNED), false },
	[PORT_SIGNED] = { "signed", SM_TO(PORT_ANONYMOUS) | SM_TO(PORT_ADMITTED), false },
	[PORT_ANONYMOUS] = { "anonymous", SM_TO(PORT_REVIEWING), false },
	[PORT_REVIEWING] = { "reviewing", SM_TO(PORT_REFUSED) | SM_TO(PORT_ADMITTED), false },
	[PORT_REFUSED] = { "refused", 0, true },
	[PORT_ADMITTED] = { "admitted", SM_TO(PORT_DRAINING), false },
	[PORT_DRAINING] = { "draining", 0, true },
};
const struct sm_conf port_states = { "admission", states, ARRAY_SIZE(states) };

uint64_t port_accepts(enum port_state state)
{
	switch (state) {
	case PORT_NEW:
		return EDGE_TYPE(EDGE_SIGN);
	case PORT_SIGNED:
		return EDGE_TYPE(EDGE_PROOF) | EDGE_TYPE(EDGE_ANONYMOUS);
	case PORT_ANONYMOUS:
		return EDGE_TYPE(EDGE_REQUEST);
	default:
		return 0;
	}
}

static bool is_stranger(const struct port_place *place)
{
	return place->state != PORT_ADMITTED && place->state != PORT_DRAINING;
}

size_t port_choose_victim(const struct port_place *places, size_t count)
{
	size_t strangers = 0, victim = count, most = 0;
	struct map counts = { 0 }; /* Source -> number of its places, as a pointer. */
	bool only_strangers;

	for (size_t i = 0; i < count; i++)
		strangers += is_stranger(&places[i]);
	only_strangers = strangers >= PORT_STRANGERS_MAX;
	if (!only_strangers && count < PORT_CONNECTIONS_MAX)
		return count;
	/* From the newest, so that each source has its whole count at its oldest place. */
	for (size_t i = count; i-- > 0;) {
		const uintptr_t own = (uintptr_t)map_get_u64(&counts, places[i].source) + 1;

		if (only_strangers && !is_stranger(&places[i]))
			continue;
		map_set_u64(&counts, places[i].source, (void *)own);
		if (own >= most) {
			most = own;
			victim = i;
		}
	}
	map_deinit(&counts);
	ASSERT(victim < count);
	return victim;
}
