/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see withdrawal.h.
 *
 *   tell the other masters -> the leader marks the endpoint as terminating -> nodes change their rules
 *
 * kube-apiserver removes its endpoint itself. Here only the leader writes the endpoints, and would put it back.
 * If the leader does not react, the stop continues.
 */
#define LOG_COMPONENT "master"
#include "master/withdrawal.h"

#include <urcu/urcu-memb.h>

#include "api/machinery/storage_keys.h"
#include "api/server/verbs/prefix_state.h"
#include "base/log.h"
#include "base/os/system_clock.h"
#include "daemon/daemon.h"
#include "master/control/control.h"

#define POLL_MS   50
#define LEADER_MS 2000
#define NODES_MS  1000

static bool has_nodes(struct store *store)
{
	struct store_range_result nodes = { 0 };
	scoped_arena a = { 0 };

	prefix_range(store, &a, KEYS_NODES, &nodes);
	for (size_t i = 0; i < nodes.kv_count; i++)
		store_kv_unref(nodes.kvs[i]);
	return nodes.kv_count > 0;
}

/* Tells the others, and returns whether one of them will go on serving. A broadcast may be lost. */
static bool announce_stop(const struct config *c, struct store *store,
			  struct session_table *sessions)
{
	scoped_buf report = { 0 };
	struct store_status st;

	store_status_get(store, &st);
	session_table_pack_load(sessions, c->name, (uint32_t)store_master_count(&st), true,
				&report);
	store_broadcast(store, buf_bytes(&report));
	for (size_t i = 0; i < st.member_count; i++) {
		const struct store_member *m = &st.members[i];

		if (m->reachable && !m->witness && m->id != st.member_id &&
		    session_table_presence(sessions, m->name, system_monotonic_ms()).state !=
			    PRESENCE_STOPPING)
			return store_has_majority_without(&st, st.member_id);
	}
	return false;
}

static void withdraw_endpoint(const struct config *c, struct store *store,
			      struct session_table *sessions)
{
	session_table_set_stopping(sessions);
	for (int waited_ms = 0; control_is_ready_endpoint(store, c->self->address);
	     waited_ms += POLL_MS) {
		if (!announce_stop(c, store, sessions))
			return;
		if (waited_ms >= LEADER_MS) {
			log_warn("stopping while still an endpoint of the Service kubernetes");
			return;
		}
		daemon_pause(POLL_MS);
	}
	for (int ms = 0; ms < NODES_MS && announce_stop(c, store, sessions); ms += POLL_MS)
		daemon_pause(POLL_MS);
}

void master_withdraw(const struct config *c, struct store *store, struct session_table *sessions)
{
	urcu_memb_register_thread();
	if (!c->store_only && has_nodes(store) &&
	    control_is_ready_endpoint(store, c->self->address))
		withdraw_endpoint(c, store, sessions);
	urcu_memb_unregister_thread();
}
