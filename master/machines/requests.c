/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the method Machines of tripod.v1.Maintenance.
 *
 *   REMOVE: checks -> its names are refused -> its member is marked as leaving
 *
 * The refusal comes first, so that a machine that wakes up cannot undo a later step. The leader then changes
 * the Raft configuration, and the caller deletes the Node, with admission and audit as for any deletion.
 */
#define LOG_COMPONENT "machines"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/local_volume.h"
#include "api/server/auth/removed.h"
#include "api/server/session/session_table.h"
#include "api/server/state/stored_objects.h"
#include "base/array.h"
#include "base/log.h"
#include "base/os/system_clock.h"
#include "master/machines/machines.h"
#include "master/orders/keeper.h"

struct volume_search {
	struct arena *a;
	const Tripod__V1__MachineList *all;
	const char *node;
	Tripod__V1__MachineList *reply;
};

static void add_claim(struct volume_search *s, const char *claim)
{
	if (claim == NULL)
		return;
	ARENA_GROW_BY_COUNT(s->a, s->reply->last_copy, s->reply->n_last_copy);
	s->reply->last_copy[s->reply->n_last_copy++] = arena_strdup(s->a, claim);
}

static void visit_replicated(void *data, const struct value *volume)
{
	struct volume_search *s = data;

	add_claim(s, machine_find_last_copy(s->a, s->all, s->node, volume));
}

static void visit_persistent(void *data, const struct value *volume)
{
	struct volume_search *s = data;

	add_claim(s, local_volume_find_loss(s->a, s->node, volume));
}

/* A member's name is also refused as a node, since somebody may have deleted its Node before. */
static struct err *refuse_names(struct orders_keeper *k, struct arena *a, Tripod__V1__Machine *m)
{
	struct orders_change changes[] = {
		{ arena_printf(a, REVOKED_NODES_PREFIX "%s", machine_name(m)), 0, &m->base },
		{ arena_printf(a, REMOVED_NODES_PREFIX "%s", machine_name(m)), 0, &m->base },
		{ arena_printf(a, STORE_REMOVED_PREFIX "%s", m->member), 0, &m->base },
	};
	const size_t count = m->member[0] != '\0' ? 3 : 2;

	m->removed_s = max(system_wall_s(), removed_revocation_s(k->store, machine_name(m)));
	for (size_t i = 0; i < count; i++)
		orders_read_key(k->store, a, changes[i].key, m->base.descriptor,
				&changes[i].revision);
	return orders_write(k, changes, count);
}

static struct err *mark_leaving(struct orders_keeper *k, uint64_t id)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__MemberInfo info = TRIPOD__LOG__MEMBER_INFO__INIT;

	info.member = id;
	info.leaving = true;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_MEMBER_INFO;
	command.member_info = &info;
	return orders_submit(k, &command);
}

static struct err *remove_machine(struct orders_keeper *k, struct orders_call *c,
				  const Tripod__V1__MachineList *all,
				  Tripod__V1__MachineList *reply)
{
	const Tripod__V1__MachinesRequest *request = (const void *)c->request;
	Tripod__V1__Machine *m = reply->machine[0];
	struct volume_search search = { &c->arena, all, machine_name(m), reply };
	struct store_status st;

	store_status_get(k->store, &st);
	TRY(machine_check_removal(m, &st, request->even_if_running));
	stored_objects_visit(k->store, KEYS_REPLICATED_VOLUMES, search.node, visit_replicated,
			     &search);
	stored_objects_visit(k->store, KEYS_VOLUMES, search.node, visit_persistent, &search);
	if (reply->n_last_copy > 0 && !request->abandon_volumes &&
	    m->state != MACHINE_STATE(REMOVED))
		return err_new(ERR_CONFLICT,
			       "%s has the last copy of the claim %s (%zu in all): "
			       "'--abandon-volumes --dry-run' lists the claims, and "
			       "'--abandon-volumes' removes the machine anyway",
			       search.node, reply->last_copy[0], reply->n_last_copy);
	if (request->dry_run)
		return NULL;
	TRY(refuse_names(k, &c->arena, m));
	log_info("removing a machine", LOG_STR("name", search.node), LOG_STR("user", c->user));
	for (size_t i = 0; i < st.member_count; i++) {
		if (strcmp(st.members[i].name, m->member) == 0)
			TRY(mark_leaving(k, st.members[i].id));
	}
	return NULL;
}

static struct err *allow_machine(struct orders_keeper *k, struct arena *a,
				 const Tripod__V1__Machine *m)
{
	const Tripod__Log__Command *command = removed_allow(
		k->store, a, m->member[0] != '\0' ? m->member : m->node, machine_name(m));

	return command != NULL ? orders_submit(k, command) : NULL;
}

static void mark_unready(struct orders_keeper *k, const Tripod__V1__MachineList *all)
{
	for (size_t i = 0; i < all->n_machine; i++) {
		Tripod__V1__Machine *m = all->machine[i];

		if (m->state == MACHINE_STATE(UP) && m->member_up && !m->witness &&
		    session_table_presence(k->sessions, m->member, system_monotonic_ms()).state ==
			    PRESENCE_SILENT)
			m->state = MACHINE_STATE(NOT_READY);
	}
}

struct err *machines_answer(struct orders_keeper *k, struct orders_call *c)
{
	const Tripod__V1__MachinesRequest *request = (const void *)c->request;
	const Tripod__V1__MachineList all = machines_read(k->store, &c->arena);
	Tripod__V1__MachineList *reply = arena_dup(&c->arena, &all, sizeof(all));
	Tripod__V1__Machine *m = machines_find(&all, request->name);

	c->reply = &reply->base;
	mark_unready(k, &all);
	if (request->verb == MACHINES_VERB(LIST) && request->name[0] == '\0')
		return NULL;
	if (m == NULL)
		return err_new(ERR_NOT_FOUND,
			       "the cluster has no machine '%.253s': see 'tripod machines list'",
			       request->name);
	reply->machine = arena_dup(&c->arena, &m, sizeof(void *));
	reply->n_machine = 1;
	switch (request->verb) {
	case MACHINES_VERB(LIST):
		return NULL;
	case MACHINES_VERB(REMOVE):
		return remove_machine(k, c, &all, reply);
	case MACHINES_VERB(ALLOW):
		return request->dry_run ? NULL : allow_machine(k, &c->arena, m);
	default:
		return err_new(ERR_BAD_REQUEST, "this release does not know the request");
	}
}
