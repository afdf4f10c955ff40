/* SPDX-License-Identifier: Apache-2.0 */
/* io: pairs the members of the store with Nodes, and adds the records of removed machines. */
#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/agent_node.h"
#include "api/machinery/tripod/node_unreachable.h"
#include "api/server/auth/removed.h"
#include "api/server/state/stored_objects.h"
#include "api/server/verbs/prefix_state.h"
#include "base/array.h"
#include "base/url.h"
#include "master/machines/machines.h"

struct inventory {
	struct arena *a;
	struct store *store;
	Tripod__V1__MachineList list;
	size_t cap, member_count;
};

static Tripod__V1__Machine *add_machine(struct inventory *v)
{
	const Tripod__V1__Machine m = TRIPOD__V1__MACHINE__INIT;

	ARENA_GROW(v->a, v->list.machine, v->list.n_machine, v->cap);
	v->list.machine[v->list.n_machine] = arena_dup(v->a, &m, sizeof(m));
	return v->list.machine[v->list.n_machine++];
}

/* A member that joins again has two ids for a while. */
static void add_member(struct inventory *v, const struct store_member *member, bool leads)
{
	Tripod__V1__Machine *m = machines_find(&v->list, member->name) ?: add_machine(v);

	m->member = arena_strdup(v->a, member->name);
	m->witness = member->witness;
	m->member_up |= member->reachable || leads;
	if (member->peer_url[0] != '\0')
		m->address = arena_text(v->a, url_split(BYTES_STR(member->peer_url)).host);
}

/* The leader is the last of them, so that reboots in this order move leadership once. */
static void add_members(struct inventory *v)
{
	struct store_status st;

	store_status_get(v->store, &st);
	for (int rank = 0; rank < 3; rank++) {
		for (size_t i = 0; i < st.member_count; i++) {
			const bool leads = st.members[i].id == st.leader_id;

			if (rank == (leads ? 2 : st.members[i].witness))
				add_member(v, &st.members[i], leads);
		}
	}
	v->member_count = v->list.n_machine;
}

static bool has_node(const struct inventory *v, const char *name)
{
	const char *key = arena_printf(v->a, KEYS_NODES "%s", name);
	struct store_kv *kv = store_get_now(v->store, BYTES_STR(key), NULL);
	const bool exists = kv != NULL;

	store_kv_unref(kv);
	return exists;
}

/* Names come first: a node reports its addresses itself, and behind NAT they need not be unique. */
static Tripod__V1__Machine *find_member_of(const struct inventory *v, const struct value *node)
{
	for (size_t i = 0; i < v->member_count; i++) {
		if (bytes_eq_str(metadata_name_bytes(node), v->list.machine[i]->member))
			return v->list.machine[i];
	}
	for (size_t i = 0; i < v->member_count; i++) {
		Tripod__V1__Machine *m = v->list.machine[i];

		VALUE_FOR(address, value_path(node, "status.addresses")) {
			if (m->node[0] == '\0' &&
			    value_is(value_get(address, "address"), m->address) &&
			    !has_node(v, m->member))
				return m;
		}
	}
	return NULL;
}

static void add_node(void *data, const struct value *node)
{
	const struct value *status = value_get(node, "status");
	const struct value *runtime = value_path(status, "nodeInfo.containerRuntimeVersion");
	struct inventory *v = data;
	Tripod__V1__Machine *m;

	if (bytes_has_prefix(value_bytes(runtime), BYTES_STR("hollow://"))) {
		m = add_machine(v);
		m->node_kind = MACHINE_KIND(HOLLOW);
	} else {
		m = find_member_of(v, node) ?: add_machine(v);
		m->node_kind = node_runs_agent(node) ? MACHINE_KIND(AGENT) : MACHINE_KIND(KUBELET);
	}
	m->node = metadata_name(v->a, node);
	m->node_up =
		(condition_is(status, "Ready", "True") || condition_is(status, "Ready", "False")) &&
		!condition_is(status, NODE_UNREACHABLE, "True");
	VALUE_FOR(address, value_get(status, "addresses")) {
		if (m->address[0] == '\0')
			m->address = arena_text(v->a, value_get_bytes(address, "address"));
	}
}

static Tripod__V1__Machine__State find_state(struct store *s, const Tripod__V1__Machine *m)
{
	if (removed_has(s, STORE_REMOVED_PREFIX, m->member) ||
	    removed_has(s, REMOVED_NODES_PREFIX, m->node))
		return MACHINE_STATE(REMOVING);
	if (!m->member_up && !m->node_up)
		return MACHINE_STATE(DOWN);
	if (m->member[0] != '\0' && m->node[0] != '\0' && m->member_up != m->node_up)
		return MACHINE_STATE(PARTLY_UP);
	return MACHINE_STATE(UP);
}

/* A machine that is half removed keeps both of its names, so that the same command finds it again. */
static void add_removed(struct inventory *v, const Tripod__V1__Machine *record)
{
	Tripod__V1__Machine *m =
		machines_find(&v->list, record->member) ?: machines_find(&v->list, record->node);

	if (m == NULL) {
		m = add_machine(v);
		*m = *record;
		m->state = MACHINE_STATE(REMOVED);
	} else if (m->state == MACHINE_STATE(REMOVING) && m->member[0] == '\0') {
		m->member = record->member;
		m->witness = record->witness;
	} else if (m->state == MACHINE_STATE(REMOVING) && m->node[0] == '\0' &&
		   !has_node(v, record->node)) {
		m->node = record->node;
	} else if (machines_find(&v->list, record->member) == NULL &&
		   removed_has(v->store, STORE_REMOVED_PREFIX, record->member)) {
		m = add_machine(v); /* Another machine has the name of its node by now. */
		m->member = record->member;
		m->witness = record->witness;
		m->state = MACHINE_STATE(REMOVED);
	}
}

Tripod__V1__MachineList machines_read(struct store *s, struct arena *a)
{
	struct inventory v = { a, s, TRIPOD__V1__MACHINE_LIST__INIT };
	struct store_range_result removed = { 0 };

	add_members(&v);
	stored_objects_visit(s, KEYS_NODES, "", add_node, &v);
	for (size_t i = 0; i < v.list.n_machine; i++)
		v.list.machine[i]->state = find_state(s, v.list.machine[i]);
	prefix_range(s, a, REMOVED_PREFIX, &removed);
	for (size_t i = 0; i < removed.kv_count; i++) {
		const Tripod__V1__Machine *record = orders_unpack(
			a, &tripod__v1__machine__descriptor, store_kv_value(removed.kvs[i]));

		if (record != NULL)
			add_removed(&v, record);
		store_kv_unref(removed.kvs[i]);
	}
	return v.list;
}
