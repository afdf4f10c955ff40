/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod leave` removes this machine from its cluster.
 *
 *   question -> pods are evicted -> copies of volumes move -> Node deleted
 *     -> master removed from the Raft configuration -> reset
 *
 * The removal of a master is refused while the remaining ones have no majority, and leadership is
 * handed over first, so that the others never stop. Each step can be repeated. A removed master no longer
 * answers, so the file `removal` tells a second call whom to ask: "MEMBER-ID ADDRESS ADDRESS ...".
 */
#include <stdio.h>
#include <unistd.h>

#include "agent/node/session/masters_file.h"
#include "agent/storage/backups/files.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "cli/host/options.h"
#include "cli/join/drain.h"
#include "cli/join/reset.h"
#include "daemon/client/endpoint.h"
#include "cli/join/evacuate.h"
#include "cli/join/members.h"
#include "daemon/config/config.h"
#include "net/tls/tls.h"
#include "proto/out/etcd/rpc.pb-c.h"
#include "proto/out/tripod/join.pb-c.h"
#include "cli/grammar/confirm.h"
#include "daemon/client/terminal.h"

#define REMOVED_WITHIN_S 120
#define ELECTION_MS      10000
#define POLL_MS          200

struct leaving {
	struct installation machine;
	const struct call *call;
};

/* ---- the node ---- */

/* For a node that must not delete itself. A master has the rights of an administrator. */
static struct err *delete_restricted(struct installation *m, const char *node, const char *why)
{
	struct request_target to;
	struct value answer;

	if (!installation_has(m, INSTALLATION_MASTER)) {
		progress("warning: the Node object stays: %s", why);
		return NULL;
	}
	TRY(installation_master(m, &to));
	return request_api(&to, "DELETE", arena_printf(&m->arena, "/api/v1/nodes/%s", node), NULL,
			   &m->arena, &answer);
}

/* With the node's own identity, which may evict its pods and delete itself. */
static struct err *leave_by_master(struct leaving *l, const struct config_agent *c,
				   const char *address)
{
	const struct drain_options options = { .node = c->name,
					       .force = call_has(l->call, "force"),
					       .timeout_s = call_seconds(l->call, "timeout") };
	Tripod__V1__LeaveRequest request = TRIPOD__V1__LEAVE_REQUEST__INIT;
	struct request_target rest = { .server_name = arena_host(&l->machine.arena, address) };
	struct request_target rpc = { .server_name = rest.server_name };
	struct err *e;

	TRY(endpoint_resolve(address, &rest.address));
	rpc.address = rest.address;
	TRY(request_open_tls(c->pki, "ca", c->name, "http/1.1", &rest.tls));
	e = drain_node(&rest, &options) ?: evacuate_node(&rest, &options);
	tls_unref(rest.tls);
	if (e != NULL)
		return e;
	TRY(request_open_tls(c->pki, "ca", c->name, "h2", &rpc.tls));
	e = request_send(&rpc, "/tripod.v1.Join/Leave", &request.base);
	tls_unref(rpc.tls);
	if (e != NULL && e->code == ERR_PRECONDITION) {
		scoped_err struct err *refusal = e;

		e = delete_restricted(&l->machine, c->name, refusal->message);
	}
	return err_wrap(e, "cannot remove node %s", c->name);
}

/* Replicated volumes need no warning, since the node stays until their copies have moved. */
static struct err *warn_of_claims(struct leaving *l, const struct config_agent *c,
				  const char *address)
{
	Tripod__V1__LeaveRequest request = TRIPOD__V1__LEAVE_REQUEST__INIT;
	struct arena *a = &l->machine.arena;
	struct request_target to = { .server_name = arena_host(a, address) };
	Tripod__V1__CheckLeaveReply *reply;
	struct err *e;

	TRY(endpoint_resolve(address, &to.address));
	TRY(request_open_tls(c->pki, "ca", c->name, "h2", &to.tls));
	e = request_grpc(&to, "/tripod.v1.Join/CheckLeave", &request.base,
			 &tripod__v1__check_leave_reply__descriptor, a, &reply);
	tls_unref(to.tls);
	TRY(e);
	for (size_t i = 0; i < reply->n_local_claim; i++)
		progress("warning: this machine has the last copy of the claim %s",
			 terminal_printable(a, reply->local_claim[i]));
	if (reply->n_local_claim > 0)
		progress("the data stays on this disk, and its pods wait until the machine joins "
			 "again as %s; to avoid that, run 'tripod volumes move' first",
			 c->name);
	return NULL;
}

static void warn_of_backups(struct arena *a, const struct config_agent *c)
{
	struct stored_listing configs = { 0 };
	const char *root = arena_printf(a, "%s/" BACKUP_STORE_PATH, c->dir);
	scoped_err struct err *e = stored_files_list(a, root, BACKUP_STORE_VOLUMES, &configs);

	if (e != NULL || configs.count > 0)
		progress("warning: this machine stores backups of other machines' volumes; claims "
			 "with a "
			 "schedule are saved again elsewhere, and the earlier backups stay on this "
			 "disk");
}

typedef struct err *master_step(struct leaving *l, const struct config_agent *c,
				const char *address);

/* Tries the masters until one answers. */
static struct err *try_masters(struct leaving *l, const struct config_agent *c, master_step *step)
{
	struct address masters[CONFIG_AGENT_MASTERS_MAX];
	scoped_free char *file = mem_printf("%s/masters", c->dir);
	/* The present ones first. */
	size_t n = masters_file_read(file, masters, 0, ARRAY_SIZE(masters));
	struct err *e;

	for (size_t i = 0; i < c->master_count && n < ARRAY_SIZE(masters); i++)
		TRY(address_parse(c->masters[i], &masters[n++]));
	e = err_new(ERR_UNAVAILABLE, "no master is known");
	for (size_t i = 0; i < n && request_is_unanswered(e); i++) {
		err_free(e);
		e = step(l, c, masters[i].text);
		if (e == NULL)
			return NULL;
	}
	if (c->fallback_server == NULL || !request_is_unanswered(e))
		return e;
	err_free(e);
	return step(l, c, c->fallback_server);
}

static struct err *remove_node(struct leaving *l, const struct config_agent *c)
{
	struct wait w = { ELECTION_MS, POLL_MS, "a master" };
	struct err *e;

	do
		e = try_masters(l, c, warn_of_claims);
	while (request_is_unanswered(e) && wait_retry(&w, e));
	TRY(e);
	warn_of_backups(&l->machine.arena, c);
	TRY(confirm_destruction(l->call, NULL));
	progress("moving the pods of node %s to other nodes", c->name);
	return try_masters(l, c, leave_by_master);
}

static struct err *leave_as_node(struct leaving *l)
{
	struct config_agent c;
	struct err *e;

	TRY(config_agent_load(installation_config(&l->machine, "agent.json"), &c));
	e = remove_node(l, &c);
	if (e == NULL)
		progress("node %s has left the cluster", c.name);
	config_agent_deinit(&c);
	return e;
}

/* ---- the master ---- */

/* etcd's call: refuses what would leave the others without a majority. */
static struct err *call_remove(const struct config *c, const char *host, uint64_t id)
{
	Etcdserverpb__MemberRemoveRequest request = ETCDSERVERPB__MEMBER_REMOVE_REQUEST__INIT;
	struct request_target to = { .server_name = host };
	struct err *e;

	TRY(address_from_host(host, c->etcd_port, &to.address));
	TRY(request_open_tls(c->pki, "etcd-ca", "etcd-client", "h2", &to.tls));
	request.id = id;
	e = request_send(&to, "/etcdserverpb.Cluster/MemberRemove", &request.base);
	tls_unref(to.tls);
	return e;
}

/* An unknown outcome is no error; wait_removed finds it out. */
static struct err *request_removal(struct installation *m, const struct config *c,
				   const Tripod__V1__ClusterStatus *s)
{
	struct err *e = call_remove(c, c->self->address, s->self->id);

	if (!request_is_unanswered(e))
		return e;
	/* The request may not have reached the leader, or the commit not this master. */
	progress("the removal was not confirmed (%s), asking the other masters", e->message);
	for (size_t i = 0; i < s->n_member && request_is_unanswered(e); i++) {
		const char *address = address_of_url(s->member[i]->api);

		if (s->member[i]->id == s->self->id || address == NULL)
			continue;
		err_free(e);
		e = call_remove(c, arena_host(&m->arena, address), s->self->id);
	}
	err_free(e);
	return NULL;
}

/* A machine that has joined again has another id, and no address until it has published it. */
static bool is_this_machine(const Tripod__V1__MemberStatus *member, const struct config *c)
{
	scoped_free char *url = mem_url(c->self->address, c->peer_port);

	return strcmp(member->name, c->name) == 0 &&
	       (member->peer[0] == '\0' || strcmp(member->peer, url) == 0);
}

static bool has_member(const Tripod__V1__ClusterStatus *s, const struct config *c, uint64_t id)
{
	for (size_t i = 0; i < s->n_member; i++) {
		if (s->member[i]->id == id || is_this_machine(s->member[i], c))
			return true;
	}
	return false;
}

static struct err *note_removal(struct installation *m, const Tripod__V1__ClusterStatus *s)
{
	const char *text = arena_printf(&m->arena, "%llx", (unsigned long long)s->self->id);

	for (size_t i = 0; i < s->n_member; i++) {
		const char *address = address_of_url(s->member[i]->api);

		if (s->member[i]->id != s->self->id && address != NULL)
			text = arena_printf(&m->arena, "%s %s", text, address);
	}
	return installation_note_removal(m, text);
}

static bool lacks_member(struct arena *a, const char *address, struct tls *admin,
			 const struct config *c, uint64_t id)
{
	struct request_target to = { .tls = admin, .server_name = arena_host(a, address) };
	Tripod__V1__ClusterStatus *now = NULL;
	scoped_err struct err *e = address_parse(address, &to.address);

	if (e == NULL)
		e = request_status(&to, a, &now);
	return e == NULL && now->ready && !has_member(now, c, id);
}

/* Queries the other members, since the removed one may not receive the change. */
static struct err *ask_removed(struct installation *m, const struct config *c, bool *ret)
{
	char *rest = NULL, *address;
	const char *id = strtok_r(arena_strdup(&m->arena, installation_removal(m)), " ", &rest);
	struct tls *admin = NULL;

	*ret = false;
	if (id == NULL)
		return NULL;
	TRY(request_open_tls(c->pki, "ca", "admin", "h2", &admin));
	while (!*ret && (address = strtok_r(NULL, " ", &rest)) != NULL)
		*ret = lacks_member(&m->arena, address, admin, c, strtoull(id, NULL, 16));
	tls_unref(admin);
	return NULL;
}

static struct err *wait_removed(struct installation *m, const struct config *c)
{
	struct wait w = { REMOVED_WITHIN_S * UINT64_C(1000), POLL_MS, "the removal" };

	do {
		bool removed;

		TRY(ask_removed(m, c, &removed));
		if (removed)
			return NULL;
	} while (wait_again(&w));
	return err_new(ERR_TIMEOUT,
		       "the other masters have not removed this one after %d s: see "
		       "'tripod status', then call 'tripod leave' again",
		       REMOVED_WITHIN_S);
}

static struct err *remove_member(struct installation *m, const struct config *c,
				 const Tripod__V1__ClusterStatus *s)
{
	struct err *e;

	TRY(note_removal(m, s));
	e = request_removal(m, c, s);
	if (e == NULL)
		return wait_removed(m, c);
	unlink(installation_config(m, "removal")); /* The master stays, and may get another id. */
	return e;
}

/* Before anything is changed: the others have to agree to the removal, and to work without this master. */
static struct err *check_majority(const Tripod__V1__ClusterStatus *s)
{
	const struct members_count others = members_count(s, s->self->id);

	if (members_spare(others) >= 0)
		return NULL;
	return err_new(ERR_CONFLICT,
		       "only %zu of the other %zu %s work, which is no majority: "
		       "repair them first, see 'tripod status'",
		       others.working, others.voters, others.witness ? "members" : "masters");
}

static struct err *check_other_master(const Tripod__V1__ClusterStatus *s)
{
	if (s->self == NULL)
		return err_new(
			ERR_UNAVAILABLE,
			"this master has not joined yet: see 'tripod status', or run "
			"'tripod reset' here and then 'tripod machines remove' on another master");
	for (size_t i = 0; i < s->n_member; i++) {
		const Tripod__V1__MemberStatus *member = s->member[i];

		if (member->id != s->self->id && !member->witness &&
		    strcmp(member->role, "learner") != 0)
			return NULL;
	}
	return err_new(
		ERR_CONFLICT,
		members_count(s, s->self->id).masters > 0
			? "no other master votes yet: see 'tripod status'"
			: "this is the last master: 'tripod reset' deletes the cluster with it");
}

static struct err *remove_master(struct leaving *l, const struct config *c)
{
	struct installation *m = &l->machine;
	Tripod__V1__ClusterStatus *status = NULL;
	struct request_target to;
	bool removed = false;

	TRY(ask_removed(m, c, &removed));
	if (removed)
		return NULL;
	TRY(installation_master(m, &to));
	TRY(err_wrap(request_status(&to, &m->arena, &status),
		     "the master of this machine does not answer"));
	TRY(check_other_master(status));
	TRY(check_majority(status));
	if (installation_has(m, INSTALLATION_AGENT))
		TRY(leave_as_node(l));
	else
		TRY(confirm_destruction(l->call, NULL));
	TRY(remove_member(m, c, status));
	progress("master %s is removed, the cluster has %s", c->name,
		 members_describe(&m->arena, members_count(status, status->self->id)));
	return NULL;
}

/* ---- the witness: it has no keys for the masters' APIs, and asks through its own daemon ---- */

/* A witness whose log does not name it, as with a new directory, may still be a member. */
static bool is_removed(const Tripod__V1__ClusterStatus *s)
{
	return s->self != NULL && strcmp(s->self->role, "removed") == 0;
}

static struct err *mark_witness(const struct request_target *to, const Tripod__V1__ClusterStatus *s)
{
	Tripod__V1__LeaveRequest request = TRIPOD__V1__LEAVE_REQUEST__INIT;
	struct err *e;

	if (!s->ready || s->self == NULL || strcmp(s->self->role, "learner") == 0)
		return err_new(
			ERR_UNAVAILABLE,
			"the witness %s: see 'tripod status', or run 'tripod reset' here and then "
			"'tripod machines remove' on a master",
			s->ready ? "does not vote yet" : "has no contact with a leader");
	TRY(check_majority(s));
	e = request_send(to, "/tripod.v1.Join/Leave", &request.base);
	if (!request_is_unanswered(e))
		return e;
	err_free(e); /* The outcome is unknown; wait_witness_removed finds it out. */
	return NULL;
}

static struct err *wait_witness_removed(const struct request_target *to)
{
	struct wait w = { REMOVED_WITHIN_S * UINT64_C(1000), POLL_MS, "the removal" };

	do {
		Tripod__V1__ClusterStatus *s = NULL;
		scoped_arena a = { 0 };

		TRY(request_status(to, &a, &s));
		if (is_removed(s))
			return NULL;
	} while (wait_again(&w));
	return err_new(ERR_TIMEOUT,
		       "the masters have not removed the witness after %d s: see 'tripod status', "
		       "then call 'tripod leave' again",
		       REMOVED_WITHIN_S);
}

static struct err *remove_witness(struct leaving *l, const struct config *c)
{
	struct installation *m = &l->machine;
	Tripod__V1__ClusterStatus *status = NULL;
	struct request_target to;

	TRY(installation_master(m, &to));
	TRY(err_wrap(request_status(&to, &m->arena, &status),
		     "the witness of this machine does not answer"));
	if (is_removed(status))
		return NULL;
	TRY(confirm_destruction(l->call, NULL));
	TRY(mark_witness(&to, status));
	TRY(wait_witness_removed(&to));
	progress("witness %s is removed, the cluster has %s", c->name,
		 members_describe(&m->arena, members_count(status, status->self->id)));
	return NULL;
}

static struct err *leave_as_master(struct leaving *l)
{
	struct config c;
	struct err *e;

	TRY(config_load(installation_config(&l->machine, "master.json"), &c));
	e = c.self->witness ? remove_witness(l, &c) : remove_master(l, &c);
	config_deinit(&c);
	return e;
}

/* ---- the command ---- */

static struct err *leave_cluster(struct leaving *l)
{
	struct installation *m = &l->machine;

	if (strcmp(installation_removal(m), REMOVAL_LEFT) == 0)
		return reset_machine(m, false);
	TRY(installation_check_whole(m));
	if (installation_has(m, INSTALLATION_MASTER))
		TRY(leave_as_master(l));
	else if (installation_has(m, INSTALLATION_AGENT))
		TRY(leave_as_node(l));
	else
		return err_new(ERR_NOT_FOUND, "this machine belongs to no cluster");
	err_free(installation_note_removal(m, REMOVAL_LEFT)); /* The disk may be full. */
	return reset_machine(m, false);
}

struct err *run_leave(struct call *call)
{
	struct leaving l = { .call = call };
	struct err *e;

	TRY(installation_of_call(&l.machine, call));
	e = leave_cluster(&l);
	installation_close(&l.machine);
	if (e == NULL)
		printf("this machine has left the cluster\n");
	return e;
}
