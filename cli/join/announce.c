/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: see announce.h.
 *
 *   masters, one after the other (Join.Move) -> list of Nodes -> agents, many at once (POST /masters)
 *
 * The client is the administrator of the pki directory; a server must have a certificate for its name.
 * A witness needs no request: it learns the addresses of the masters that connect to it.
 */
#include "cli/join/announce.h"

#include <ctype.h>
#include <stdio.h>

#include "api/machinery/metadata.h"
#include "base/array.h"
#include "base/ip.h"
#include "daemon/address/identify.h"
#include "proto/out/tripod/join.pb-c.h"
#include "daemon/client/terminal.h"

#define AGENT_PORT 10250
#define LIST_MS    10000

struct moved_machine *moved_machines_add(struct arena *a, struct moved_machines *list,
					 struct moved_machine machine)
{
	machine.port = AGENT_PORT;
	ARENA_GROW(a, list->items, list->count, list->cap);
	list->items[list->count] = machine;
	return &list->items[list->count++];
}

struct moved_machine *moved_machines_find(const struct moved_machines *list, const char *name)
{
	for (size_t i = 0; i < list->count; i++) {
		if (strcmp(list->items[i].name, name) == 0)
			return &list->items[i];
	}
	return NULL;
}

/* Recorded addresses may be outdated, so other masters do not get them. */
static bool is_named_master(const struct moved_machine *m)
{
	return m->role == MOVED_MASTER && !m->recorded;
}

/* ---- machines that were not named ---- */

static struct err *add_recorded_members(struct announcement *an, bool *ret_has_leader)
{
	struct arena *a = &an->machine->arena;
	Tripod__V1__ClusterStatus *status;
	struct request_target own;

	TRY(installation_master(an->machine, &own));
	TRY(request_status(&own, a, &status));
	/* The machines of the original cluster would obey a held one. */
	if (status->self != NULL && status->self->hold[0] != '\0')
		return err_new(ERR_CONFLICT,
			       "the cluster is held, so only this machine has changed: to tell the "
			       "others, repeat the command after 'tripod cluster release'");
	*ret_has_leader = status->ready;
	for (size_t i = 0; i < status->n_member; i++) {
		const Tripod__V1__MemberStatus *member = status->member[i];
		const char *address = address_of_url(member->witness ? member->peer : member->api);

		if (address != NULL && moved_machines_find(&an->members, member->name) == NULL)
			moved_machines_add(
				a, &an->members,
				(struct moved_machine){ .name = arena_strdup(a, member->name),
							.address = arena_host(a, address),
							.role = member->witness ? MOVED_WITNESS
										: MOVED_MASTER,
							.recorded = true });
	}
	return NULL;
}

static const char *find_internal_ip(struct arena *a, const struct value *node)
{
	const struct value *addresses = value_path(node, "status.addresses"), *item;

	for (size_t i = 0; (item = value_at(addresses, i)) != NULL; i++) {
		const char *text = value_get_cstr(a, item, "address");
		struct ip ip;

		if (value_is(value_get(item, "type"), "InternalIP") &&
		    ip_parse(BYTES_STR(text), &ip))
			return text;
	}
	return "";
}

static void add_recorded_node(struct announcement *an, const struct value *node)
{
	struct arena *a = &an->machine->arena;
	const char *name = metadata_name(a, node);
	const struct value *number =
		value_path(node, "status.daemonEndpoints.kubeletEndpoint.Port");
	int64_t port = strtol(arena_text(a, value_bytes(number)), NULL, 10);
	const struct moved_machine *master = moved_machines_find(&an->members, name);
	struct moved_machine *m = moved_machines_find(&an->nodes, name);

	/* Hollow nodes have no port. The command for a master also repairs its agent. */
	if (port == 0 || strcmp(name, an->config->name) == 0 ||
	    (master != NULL && master->failure != NULL))
		return;
	if (m == NULL)
		m = moved_machines_add(
			a, &an->nodes,
			(struct moved_machine){ .name = name,
						.address = master != NULL
								   ? master->address
								   : find_internal_ip(a, node),
						.role = MOVED_NODE,
						.recorded = master == NULL || master->recorded });
	m->port = port;
}

static struct err *add_recorded_nodes(struct announcement *an)
{
	struct request_target own;
	const struct value *node;
	struct value list;

	TRY(installation_master(an->machine, &own));
	own.timeout_ms = LIST_MS;
	TRY(request_api(&own, "GET", "/api/v1/nodes?resourceVersion=0", NULL, &an->machine->arena,
			&list));
	for (size_t i = 0; (node = value_at(value_get(&list, "items"), i)) != NULL; i++)
		add_recorded_node(an, node);
	return NULL;
}

/* ---- masters ---- */

static struct err *call_move(struct announcement *an, const struct request_target *to,
			     Tripod__V1__MoveReply *ret)
{
	Tripod__V1__MovedMaster items[CONFIG_MASTERS_MAX], *pointers[CONFIG_MASTERS_MAX];
	Tripod__V1__MoveRequest request = TRIPOD__V1__MOVE_REQUEST__INIT;
	Tripod__V1__MoveReply *reply;

	for (size_t i = 0; i < an->members.count; i++) {
		Tripod__V1__MovedMaster *item = &items[request.n_master];

		if (!is_named_master(&an->members.items[i]))
			continue;
		ASSERT(request.n_master <
		       CONFIG_MASTERS_MAX); /* This master's file has them all. */
		tripod__v1__moved_master__init(item);
		item->name = (char *)an->members.items[i].name;
		item->address = (char *)an->members.items[i].address;
		pointers[request.n_master++] = item;
	}
	request.master = pointers;
	request.force = an->force;
	if (an->virtual_ip != NULL)
		request.virtual_ip = (char *)an->virtual_ip;
	TRY(request_grpc(to, "/tripod.v1.Join/Move", &request.base,
			 &tripod__v1__move_reply__descriptor, &an->machine->arena, &reply));
	*ret = *reply;
	return NULL;
}

/* In a cluster with a leader, a master must be ready again before the next one restarts.
 * *ret_is_down: it has taken the addresses, and has not returned. */
static struct err *tell_master(struct announcement *an, const struct moved_machine *m,
			       struct tls *tls, bool has_leader, bool *ret_is_down)
{
	struct wait w = { (uint64_t)an->machine->ready_s * 1000, ANNOUNCE_PAUSE_MS, m->name };
	struct request_target to = { .server_name = m->name, .tls = tls };
	Tripod__V1__MoveReply reply = TRIPOD__V1__MOVE_REPLY__INIT;

	TRY(address_from_host(m->address, an->config->api_port, &to.address));
	TRY(call_move(an, &to, &reply));
	while (reply.restarts || (has_leader && !reply.ready)) {
		*ret_is_down = !wait_again(&w);
		if (*ret_is_down)
			return err_new(ERR_TIMEOUT,
				       "it has the addresses, but is not ready after %ld s",
				       an->machine->ready_s);
		err_free(call_move(an, &to, &reply)); /* Fails while it restarts. */
	}
	progress("master %s has the addresses", m->name);
	return NULL;
}

static struct err *find_witness(struct announcement *an, const struct moved_machine *m)
{
	struct arena *a = &an->machine->arena;
	const char *name;

	TRY(identify_machine(a, identify_peer_port(a, an->config), m->address, &name));
	return strcmp(name, m->name) == 0 ? NULL
					  : err_new(ERR_CONFLICT, "'%s' answers there", name);
}

static struct err *tell_members(struct announcement *an)
{
	bool has_leader = false, one_is_down = false;
	struct tls *tls;

	TRY(add_recorded_members(an, &has_leader));
	TRY(request_open_tls(an->config->pki, "ca", "admin", "h2", &tls));
	for (size_t i = 0; i < an->members.count; i++) {
		struct moved_machine *m = &an->members.items[i];
		scoped_err struct err *e = NULL;

		if (m->failure != NULL || strcmp(m->name, an->config->name) == 0)
			continue;
		if (m->role == MOVED_WITNESS)
			e = find_witness(an, m);
		else if (has_leader && one_is_down)
			e = err_new(ERR_UNAVAILABLE,
				    "not asked, since another master must be ready again first");
		else
			e = tell_master(an, m, tls, has_leader, &one_is_down);
		if (e != NULL)
			m->failure = arena_strdup(&an->machine->arena, e->message);
	}
	tls_unref(tls);
	return NULL;
}

/* ---- nodes ---- */

static struct err *tell_nodes(struct announcement *an)
{
	scoped_err struct err *e = add_recorded_nodes(an);
	struct arena *a = &an->machine->arena;
	const char *path = "/masters", *separator = "?";
	struct tls *tls;

	if (e != NULL && !an->force)
		return err_new(e->code, "cannot list the nodes, repeat the command: %s",
			       e->message);
	if (e != NULL)
		progress("cannot list the nodes, so only those of --node are repaired: %s",
			 e->message);
	for (size_t i = 0; i < an->members.count; i++) {
		const struct moved_machine *m = &an->members.items[i];

		/* The list replaces that of the node, so it has all masters that have answered. */
		if (m->role != MOVED_MASTER || (m->recorded && m->failure != NULL))
			continue;
		path = arena_printf(a, "%s%saddress=%s", path, separator,
				    arena_address(a, m->address, an->config->api_port));
		separator = "&";
	}
	TRY(request_open_tls(an->config->pki, "ca", "admin", "http/1.1", &tls));
	announce_to_nodes(an, tls, path);
	tls_unref(tls);
	return NULL;
}

/* ---- what is left ---- */

/* For a shell. A master that was installed by hand may have any name. */
static void print_argument(const struct moved_machine *m)
{
	fputs(m->role == MOVED_WITNESS ? " --witness " : " ", stdout);
	for (const char *c = m->name; *c != '\0'; c++)
		printf("%s%c",
		       *c == ' ' || (ispunct((unsigned char)*c) && strchr("-._", *c) == NULL) ? "\\"
											      : "",
		       *c);
	printf("=%s", m->address);
}

static void print_command(const struct announcement *an, const struct moved_machine *on)
{
	printf("  tripod address update%s",
	       moved_machines_find(&an->members, on->name) != NULL ? " --local" : "");
	for (size_t i = 0; i < an->members.count; i++) {
		const struct moved_machine *m = &an->members.items[i];

		if (is_named_master(m) || (!m->recorded && on->role != MOVED_NODE))
			print_argument(m);
	}
	if (an->virtual_ip != NULL && on->role == MOVED_MASTER)
		printf(" --virtual-ip %s", an->virtual_ip);
	printf("%s\n", an->force ? " --force" : "");
}

/* Returns their number. */
static size_t print_failures(const struct announcement *an, const struct moved_machines *list)
{
	size_t count = 0;

	for (size_t i = 0; i < list->count; i++) {
		const struct moved_machine *m = &list->items[i];

		if (m->failure == NULL)
			continue;
		printf("%s was not repaired at %s%s (%s). Run there:\n", m->name,
		       m->recorded ? "its last known address " : "", m->address, m->failure);
		print_command(an, m);
		count++;
	}
	return count;
}

struct err *announce_addresses(struct announcement *an)
{
	size_t left;

	TRY(tell_members(an));
	left = print_failures(an, &an->members);
	TRY(tell_nodes(an));
	left += print_failures(an, &an->nodes);
	fflush(stdout);
	if (left == 0 || an->force)
		return NULL;
	return err_new(ERR_UNAVAILABLE,
		       "%zu %s left: see above, or repeat this command with the present addresses",
		       left, left == 1 ? "machine is" : "machines are");
}
