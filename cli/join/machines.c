/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod machines list`, `remove` and `allow`.
 *
 *   remove: dry run -> question -> a master refuses the machine and marks its member -> Node deleted -> wait
 *
 * All state is in the cluster, and each step can be repeated.
 */
#include "cli/join/machines.h"

#include <stdio.h>

#include "api/machinery/tripod/volume_tasks.h"
#include "api/server/orders/service.h"
#include "cli/access/disk_keys.h"
#include "cli/backups/age.h"
#include "cli/grammar/confirm.h"
#include "cli/join/members.h"
#include "cli/output/listing.h"
#include "daemon/client/query.h"
#include "daemon/client/terminal.h"
#include "master/machines/machines.h"

#define ELECTION_MS 10000
#define POLL_MS     250

static struct err *send_request(struct state_client *c, const Tripod__V1__MachinesRequest *r,
				struct arena *a, Tripod__V1__MachineList **ret)
{
	struct err *e = state_client_retry(c, MAINTENANCE_PATH "Machines", &r->base, ELECTION_MS,
					   &tripod__v1__machine_list__descriptor, a, ret);

	if (request_is_unanswered(e))
		return err_wrap(e, "no master with a majority answers (a kubeconfig must name a "
				   "working master, see 'tripod status'; only if the majority is "
				   "gone for good, run 'tripod cluster recover')");
	TRY(e);
	return (*ret)->n_machine > 0 ? NULL : state_client_bad_response();
}

/* ---- list ---- */

static const char *name_member_role(const Tripod__V1__Machine *m)
{
	return m->witness ? "witness" : "master";
}

static const char *name_roles(struct arena *a, const Tripod__V1__Machine *m)
{
	if (m->member[0] == '\0')
		return "node";
	return arena_printf(a, "%s%s", name_member_role(m), m->node[0] != '\0' ? ",node" : "");
}

static const char *name_state(struct arena *a, const Tripod__V1__Machine *m)
{
	switch (m->state) {
	case MACHINE_STATE(DOWN):
		return "down";
	case MACHINE_STATE(UP):
		return "up";
	case MACHINE_STATE(PARTLY_UP):
		return arena_printf(a, "%s down", m->member_up ? "node" : name_member_role(m));
	case MACHINE_STATE(NOT_READY):
		return "master not ready";
	case MACHINE_STATE(REMOVING):
		return "removing";
	case MACHINE_STATE(REMOVED):
		return "removed";
	default:
		return "unknown";
	}
}

static int compare_names(const void *a, const void *b)
{
	const Tripod__V1__Machine *const *x = a, *const *y = b;

	return strcmp(machine_name(*x), machine_name(*y));
}

struct err *run_machines_list(struct call *call)
{
	const Tripod__V1__MachinesRequest r = TRIPOD__V1__MACHINES_REQUEST__INIT;
	struct value rows = value_list();
	struct arena *a = call->a;
	struct listing l = { a };
	Tripod__V1__MachineList *all;
	scoped_client c = { 0 };

	TRY(state_client_init(&c, call));
	TRY(send_request(&c, &r, a, &all));
	qsort(all->machine, all->n_machine, sizeof(void *), compare_names);
	LISTING_ROW(&l, "NAME", "ROLES", "ADDRESS", "STATE");
	for (size_t i = 0; i < all->n_machine; i++) {
		const Tripod__V1__Machine *m = all->machine[i];

		if (m->state == MACHINE_STATE(REMOVED) && !call_has(call, "all"))
			continue;
		LISTING_ROW(&l, machine_name(m), name_roles(a, m),
			    m->address[0] != '\0' ? m->address : "-", name_state(a, m));
		value_append(a, &rows,
			     OBJECT_OF(a, { "name", value_str(machine_name(m)) },
				       { "member", value_str(m->member) },
				       { "roles", value_str(name_roles(a, m)) },
				       { "address", value_str(m->address) },
				       { "state", value_str(name_state(a, m)) }));
	}
	listing_print_as(&l, call_wants_json(call), rows);
	return NULL;
}

/* ---- remove ---- */

struct err *machines_request_node(struct state_client *c, struct arena *a, const char *method,
				  const Tripod__V1__Machine *m, struct value *ret)
{
	struct ready_masters ready;
	struct err *e;

	*ret = value_null();
	if (m->node[0] == '\0')
		return NULL;
	TRY(query_ready(&c->masters, NULL, &ready));
	e = request_api(&ready.targets[0], method, arena_printf(a, "/api/v1/nodes/%s", m->node),
			NULL, a, ret);
	if (e != NULL)
		*ret = value_null();
	if (e != NULL && e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	return NULL;
}

static struct err *wait_removed(struct state_client *c, const struct call *call)
{
	struct wait w = { (uint64_t)call_number(call, "timeout"), POLL_MS, "the removal" };
	Tripod__V1__MachinesRequest r = TRIPOD__V1__MACHINES_REQUEST__INIT;

	r.name = call->arguments[0];
	do {
		Tripod__V1__MachineList *now;
		scoped_arena a = { 0 };

		TRY(send_request(c, &r, &a, &now));
		if (now->machine[0]->state == MACHINE_STATE(REMOVED))
			return NULL;
	} while (wait_again(&w));
	return err_new(ERR_TIMEOUT,
		       "%s is not removed yet: see 'tripod status' and the finalizers of its Node, "
		       "then repeat the command",
		       r.name);
}

static void print_keys(const Tripod__V1__Machine *m, const struct value *node)
{
	const enum disk_role known = disk_find_role(m, node);
	const enum disk_role role = known != DISK_UNKNOWN ? known : DISK_MASTER;

	printf("\nIf somebody else may get its disk, run:\n  tripod stolen machine %s --role %s\n",
	       machine_name(m), disk_role_names[role]);
	if (known == DISK_UNKNOWN)
		puts("Its Node was deleted before. If it has never been a master, use '--role "
		     "node'.");
	if (role != DISK_NODE)
		printf("For a %s, the command replaces keys as these do:\n", disk_role_names[role]);
	for (enum disk_key key = 0; key < DISK_KEYS; key++) {
		if (disk_has_key(role, key))
			printf("  tripod %s\n", disk_key_commands[key]);
	}
}

static void print_remaining(struct state_client *c, struct arena *a)
{
	Tripod__V1__ClusterStatus *status;
	scoped_err struct err *e = request_status(&c->targets[c->current], a, &status);

	if (e == NULL)
		printf("the cluster has %s\n", members_describe(a, members_count(status, 0)));
}

static Tripod__V1__MachinesRequest make_removal(const struct call *call, bool abandons_volumes)
{
	Tripod__V1__MachinesRequest r = TRIPOD__V1__MACHINES_REQUEST__INIT;

	r.verb = MACHINES_VERB(REMOVE);
	r.name = call->arguments[0];
	r.abandon_volumes = abandons_volumes;
	r.even_if_running = call_has(call, "force");
	return r;
}

static const char *name_subject(struct arena *a, const Tripod__V1__Machine *m)
{
	return arena_printf(a, "%s (%s)", machine_name(m), name_roles(a, m));
}

/* [fields: unchecked] */
static struct err *warn_of_volume_backups(const struct request_target *to, struct arena *a,
					  const char *node)
{
	struct value secrets;

	TRY(request_api(to, "GET",
			"/api/v1/namespaces/" VOLUME_REPOSITORY_NAMESPACE
			"/secrets?fieldSelector=type%3D" VOLUME_REPOSITORY_TYPE,
			NULL, a, &secrets));
	VALUE_FOR(secret, value_get(&secrets, "items")) {
		const struct value state = volume_document_get(a, secret, VOLUME_REPOSITORY_NOTE);

		if (value_count(value_get(&state, "backups")) > 0 &&
		    strcmp(volume_repository_machine(a, &state), node) == 0)
			progress("warning: it stores backups of the claim %s",
				 terminal_printable(
					 a, arena_printf(a, "%s/%s",
							 value_get_cstr(a, &state, "namespace"),
							 value_get_cstr(a, &state, "claim"))));
	}
	return NULL;
}

static struct err *warn_of_backups(struct state_client *c, struct arena *a, const char *node)
{
	const Tripod__V1__BackupStatus *b;
	Tripod__V1__ClusterStatus *status;
	struct ready_masters ready;

	TRY(request_status(&c->targets[c->current], a, &status));
	b = backup_status_of(status);
	if (b != NULL && strcmp(b->node, node) == 0)
		progress("warning: it stores copies of the cluster's backups; another node gets "
			 "new ones");
	if (b != NULL &&
	    bytes_has_prefix(BYTES_STR(b->directory), BYTES_STR(arena_printf(a, "%s:", node))))
		progress("warning: it has the directory for all backups, which fail until you run "
			 "'tripod backup configure --directory'");
	TRY(query_ready(&c->masters, NULL, &ready));
	return warn_of_volume_backups(&ready.targets[0], a, node);
}

struct err *machines_check_removal(struct state_client *c, const struct call *call,
				   bool abandons_volumes, Tripod__V1__MachineList **ret)
{
	Tripod__V1__MachinesRequest r = make_removal(call, abandons_volumes);
	scoped_err struct err *e = NULL;
	const char *node;

	r.dry_run = true;
	TRY(send_request(c, &r, call->a, ret));
	for (size_t i = 0; i < (*ret)->n_last_copy; i++)
		progress("warning: it has the last copy of the claim %s",
			 terminal_printable(call->a, (*ret)->last_copy[i]));
	node = (*ret)->n_machine > 0 ? (*ret)->machine[0]->node : "";
	/* A removal must not depend on the right to read Secrets. */
	e = node[0] != '\0' ? warn_of_backups(c, call->a, node) : NULL;
	if (e != NULL)
		progress("warning: it may store backups: %s", e->message);
	return NULL;
}

struct err *machines_remove(struct state_client *c, const struct call *call, bool abandons_volumes,
			    const Tripod__V1__Machine *m)
{
	const Tripod__V1__MachinesRequest r = make_removal(call, abandons_volumes);
	struct arena *a = call->a;
	Tripod__V1__MachineList *found;
	struct value answer;

	TRY(send_request(c, &r, a, &found));
	TRY(err_wrap(machines_request_node(c, a, "DELETE", m, &answer),
		     "cannot delete the Node; repeat the command"));
	TRY(wait_removed(c, call));
	printf("%s is removed, and is refused if it returns\n", name_subject(a, m));
	print_remaining(c, a);
	return NULL;
}

struct err *run_machines_remove(struct call *call)
{
	const bool abandons_volumes = call_has(call, "abandon-volumes");
	struct arena *a = call->a;
	Tripod__V1__MachineList *found;
	const Tripod__V1__Machine *m;
	scoped_client c = { 0 };
	struct value node;

	TRY(state_client_init(&c, call));
	TRY(machines_check_removal(&c, call, abandons_volumes, &found));
	m = found->machine[0];
	if (call_has(call, "dry-run")) {
		printf("%s would be removed\n", name_subject(a, m));
		return NULL;
	}
	TRY(confirm_destruction(
		call,
		arena_printf(a, "this removes %s, which must be switched off and not just cut off",
			     name_subject(a, m))));
	TRY(machines_request_node(&c, a, "GET", m, &node));
	TRY(machines_remove(&c, call, abandons_volumes, m));
	print_keys(m, &node);
	return NULL;
}

/* ---- allow ---- */

struct err *run_machines_allow(struct call *call)
{
	Tripod__V1__MachinesRequest r = TRIPOD__V1__MACHINES_REQUEST__INIT;
	Tripod__V1__MachineList *found;
	scoped_client c = { 0 };

	r.verb = MACHINES_VERB(ALLOW);
	r.name = call->arguments[0];
	TRY(state_client_init(&c, call));
	TRY(send_request(&c, &r, call->a, &found));
	if (found->machine[0]->state == MACHINE_STATE(REMOVED) &&
	    found->machine[0]->member[0] != '\0')
		progress("warning: the removed %s can return too, unless its disk is erased or the "
			 "peer CA is rotated",
			 name_member_role(found->machine[0]));
	printf("the cluster accepts the name %s\n", r.name);
	return NULL;
}
