/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether the connection to a copy uses WireGuard, where the pod network does not. The holder decides,
 * by the address that it reports: its wg_copy_address, or that of its node. Pure.
 */
#ifndef AGENT_STORAGE_REPLICATED_TRANSPORT_H
#define AGENT_STORAGE_REPLICATED_TRANSPORT_H

#include "agent/network/wireguard/wg_mesh.h"
#include "api/machinery/tripod/replicated.h"

struct transport_view {
	const struct replicated_record *record;
	const char *node, *address;
	struct wg_contact writer, holders[REPLICATED_COPIES_MAX]; /* In the order of the record. */
	bool may_write;    /* No call for the record is in progress. */
	bool has_own_gate; /* This node's array has connected its copy. */
	uint64_t now_ms;
};

/* Zeroed at first. */
struct transport_memory {
	int64_t session; /* In clear text, although WireGuard works; 0 = none. */
	uint64_t since_ms;
};

/* By the address in the record. */
bool transport_is_tunnel(const struct volume_copy *c);
/* For a holder that has WireGuard. */
bool transport_chooses_tunnel(const struct transport_view *v);
/* For a writer that has WireGuard: a session to end, so that its holder chooses anew; 0 = none. */
int64_t transport_find_outdated(const struct transport_view *v, struct transport_memory *m);

#endif
