/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod address update`.
 *
 * Everything is checked before the daemons stop. Then files are replaced one by one, with contents that
 * the arguments determine, so the same command completes an interrupted one. The data is not touched.
 * A master then repairs the other machines (announce.h). [fields: unchecked]
 */
#include <unistd.h>

#include "cli/client/held.h"
#include "cli/host/options.h"
#include "cli/join/announce.h"
#include "daemon/address/identify.h"
#include "daemon/address/rewrite.h"
#include "daemon/address/source.h"
#include "daemon/config/config_file.h"
#include "daemon/own_address.h"
#include "cli/grammar/call.h"
#include "daemon/client/terminal.h"

/* How long a daemon is watched that may be unable to get ready before other machines are repaired. */
#define BRIEF_WAIT_S 3

struct move {
	struct installation machine;
	const char *address, *virtual_ip, *witness; /* Options; NULL = not given. */
	const char *node_list;
	bool follow, force, local;
	struct moved_machines members, nodes; /* As named; the witness follows the masters. */
	size_t master_count;
	size_t silent_count; /* Members that did not answer. */
	/* The present configuration; `name` NULL: the machine does not have that daemon. */
	struct config master;
	struct config_agent agent;
	const char *name, *configured;
	int64_t api_port;
	/* The new one. */
	const char *master_path, *agent_path;
	struct value master_file, agent_file;
	struct address_source source;
};

/* ---- input ---- */

static bool is_given(const struct moved_machines *list, const char *name, const char *address)
{
	for (size_t i = 0; i < list->count; i++) {
		if (strcmp(list->items[i].name, name) == 0 ||
		    strcmp(list->items[i].address, address) == 0)
			return true;
	}
	return false;
}

static struct err *add_machine(struct move *m, const char *argument, enum moved_role role)
{
	struct arena *a = &m->machine.arena;
	const char *name = arena_strndup(a, argument, strcspn(argument, "="));
	char address[MACHINE_ADDRESS_MAX];

	if (name[0] == '\0' || argument[strlen(name)] != '=')
		return err_new(ERR_BAD_REQUEST, "must be NAME=ADDRESS");
	TRY(machine_address_parse(argument + strlen(name) + 1, address));
	if (is_given(&m->members, name, address) || is_given(&m->nodes, name, address))
		return err_new(ERR_BAD_REQUEST, "the name or address is given twice");
	moved_machines_add(a, role == MOVED_NODE ? &m->nodes : &m->members,
			   (struct moved_machine){ .name = name,
						   .address = arena_strdup(a, address),
						   .role = role });
	return NULL;
}

static struct err *add_machines(struct move *m, char **arguments)
{
	struct arena *a = &m->machine.arena;
	const char *rest = m->node_list ?: "";

	for (; *arguments != NULL; arguments++)
		TRY(err_wrap(add_machine(m, *arguments, MOVED_MASTER), "argument '%s'",
			     *arguments));
	m->master_count = m->members.count;
	if (m->master_count > CONFIG_MASTERS_MAX)
		return err_new(ERR_BAD_REQUEST, "a cluster has at most %d masters",
			       CONFIG_MASTERS_MAX);
	if (m->witness != NULL)
		TRY(err_wrap(add_machine(m, m->witness, MOVED_WITNESS), "option '--witness'"));
	while (rest[0] != '\0') {
		const char *node = arena_strndup(a, rest, strcspn(rest, ","));

		TRY(err_wrap(add_machine(m, node, MOVED_NODE), "option '--node %s'", node));
		rest += strlen(node) + 1;
	}
	return NULL;
}

static struct err *load_files(struct move *m)
{
	struct arena *a = &m->machine.arena;
	struct bytes host, port;
	struct err *e;

	m->master_path = installation_config(&m->machine, "master.json");
	m->agent_path = installation_config(&m->machine, "agent.json");
	if (installation_has(&m->machine, INSTALLATION_AGENT)) {
		TRY(config_agent_load(m->agent_path, &m->agent));
		TRY(config_file_read(a, m->agent_path, &m->agent_file));
		m->name = m->agent.name;
		m->configured = m->agent.address;
		if (address_split(m->agent.masters[0], &host, &port))
			m->api_port = strtol(arena_text(a, port), NULL, 10);
	}
	if (installation_has(&m->machine, INSTALLATION_MASTER)) {
		TRY(config_load(m->master_path, &m->master));
		TRY(config_file_read(a, m->master_path, &m->master_file));
		if (m->master.self->listen_given)
			return err_new(ERR_CONFLICT, "this master has 'listen': edit %s instead",
				       m->master_path);
		m->name = m->master.name;
		m->configured = m->master.self->address;
		m->api_port = m->master.api_port;
	}
	if (m->name == NULL)
		return err_new(ERR_NOT_FOUND,
			       "this machine is in no cluster: '%s' has no configuration",
			       m->machine.config_dir);
	e = address_source_read(a, m->master_path, &m->source);
	if (!m->follow && m->address == NULL)
		return e;
	err_free(e); /* These options determine the file, so they repair a damaged one. */
	return NULL;
}

/* ---- checks ---- */

static bool is_self(const struct move *m, const char *member)
{
	return m->master.name != NULL && strcmp(member, m->name) == 0;
}

static bool repairs_others(const struct move *m)
{
	return m->master.name != NULL && !m->master.self->witness && !m->local &&
	       (m->members.count > 0 || m->nodes.count > 0 || m->virtual_ip != NULL);
}

static struct err *check_options(const struct move *m)
{
	if (m->nodes.count > 0 && !repairs_others(m))
		return err_new(ERR_BAD_REQUEST,
			       "option '--node' works only on a master, and without --local");
	if (m->witness != NULL && m->master.name == NULL)
		return err_new(ERR_BAD_REQUEST, "option '--witness' has no effect on a node");
	if (m->virtual_ip != NULL && (m->master.name == NULL || m->master.self->witness))
		return err_new(ERR_BAD_REQUEST, "option '--virtual-ip' works only on a master");
	return NULL;
}

/* The host of another master; NULL: none is known. */
static const char *find_other_master(struct move *m)
{
	if (m->master_count > 0)
		return m->members.items[0].address;
	for (size_t i = 0; i < m->master.master_count; i++) {
		if (!is_self(m, m->master.masters[i].name))
			return m->master.masters[i].address;
	}
	return m->master.name == NULL ? arena_host(&m->machine.arena, m->agent.masters[0]) : NULL;
}

/* That of the followed interface, else the one that `join` would choose, else that of `init`. */
static struct err *find_address(struct move *m)
{
	struct arena *a = &m->machine.arena;
	const char *other = find_other_master(m);
	bool v6 = host_is_v6(m->configured);
	struct address to;

	if (m->source.mode == ADDRESS_FOLLOWS)
		m->address = own_interface_address(a, m->source.interface, v6);
	if (m->address == NULL && other != NULL) {
		TRY(address_from_host(other, m->api_port, &to));
		err_free(own_address_towards(a, &to, &m->address));
	}
	return m->address != NULL ? NULL : own_address_find(a, v6, &m->address);
}

static struct err *choose_address(struct move *m)
{
	struct arena *a = &m->machine.arena;
	char interface[IF_NAMESIZE];

	if (m->address != NULL)
		TRY(own_address_check(a, &m->address));
	for (size_t i = 0; i < m->members.count; i++) {
		if (!is_self(m, m->members.items[i].name))
			continue;
		if (m->address != NULL && strcmp(m->address, m->members.items[i].address) != 0)
			return err_new(ERR_BAD_REQUEST,
				       "option '--address' differs from the address given for '%s'",
				       m->name);
		m->address = m->members.items[i].address;
	}
	if (m->address == NULL && own_address_exists(m->configured))
		m->address = m->configured;
	if (m->address == NULL)
		TRY(find_address(m));
	TRY(own_address_interface(m->address, interface));
	if (strcmp(interface, "lo") == 0 && strcmp(m->address, m->configured) != 0)
		return err_new(ERR_BAD_REQUEST, "%s is on the loopback interface", m->address);
	if (host_is_v6(m->address) != host_is_v6(m->configured))
		return err_new(ERR_BAD_REQUEST, "%s is not of the IP family of %s", m->address,
			       m->configured);
	return identify_check_gone(m->master.name != NULL
					   ? identify_peer_port(a, &m->master)
					   : identify_api_port(a, m->agent.pki, m->agent.port),
				   m->configured, m->name);
}

static struct err *check_role(const struct moved_machine *member, bool is_witness)
{
	if (is_witness == (member->role == MOVED_WITNESS))
		return NULL;
	return err_new(ERR_CONFLICT,
		       is_witness
			       ? "'%s' serves no API: if it is the witness, name it with --witness"
			       : "'%s' is a master: name it without --witness",
		       member->name);
}

static bool serves_api(struct move *m, const struct moved_machine *member)
{
	struct arena *a = &m->machine.arena;
	const char *name;
	scoped_err struct err *e = identify_machine(
		a, identify_api_port(a, m->master.pki, m->api_port), member->address, &name);

	return e == NULL;
}

static struct err *check_member(struct move *m, struct moved_machine *other)
{
	struct arena *a = &m->machine.arena;
	scoped_err struct err *e = NULL;
	const char *found = "";

	if (is_self(m, other->name))
		return check_role(other, m->master.self->witness);
	if (strcmp(other->address, m->address) == 0)
		return err_new(ERR_CONFLICT, "%s is the address of this machine, '%s'", m->address,
			       m->name);
	e = identify_machine(a,
			     m->master.name != NULL
				     ? identify_peer_port(a, &m->master)
				     : identify_api_port(a, m->agent.pki, m->api_port),
			     other->address, &found);
	if (e == NULL && strcmp(found, other->name) != 0)
		return err_new(ERR_CONFLICT, "%s is the address of '%s', not of '%s'",
			       other->address, found, other->name);
	if (e != NULL && !m->force)
		return err_new(
			ERR_UNAVAILABLE,
			"'%s' does not answer at %s (%s); use --force if it does not run there yet",
			other->name, other->address, e->message);
	if (e == NULL)
		return repairs_others(m) ? check_role(other, !serves_api(m, other)) : NULL;
	other->failure = arena_strdup(a, e->message);
	m->silent_count++;
	return NULL;
}

static struct err *check_virtual_ip(struct move *m, const char *ip)
{
	struct arena *a = &m->machine.arena;
	scoped_err struct err *e = NULL;
	const char *holder;

	TRY(err_wrap(own_network_check_host(m->address, ip), "virtual IP"));
	if (is_given(&m->nodes, "", ip))
		return err_new(ERR_CONFLICT, "the virtual IP %s is the address of a node", ip);
	if (m->force)
		return NULL;
	if (m->master.interface == NULL && !own_network_has(m->address, ip))
		return err_new(ERR_CONFLICT,
			       "the virtual IP %s is not in the network of %s: give another one or "
			       "'none' with --virtual-ip, or use --force",
			       ip, m->address);
	/* A master that is already repaired may hold it. */
	if (!own_address_exists(ip))
		e = identify_machine(a, identify_api_port(a, m->master.pki, m->api_port), ip,
				     &holder);
	if (e == NULL || e->code == ERR_UNAVAILABLE || e->code == ERR_TIMEOUT)
		return NULL;
	return err_new(ERR_CONFLICT,
		       "another machine has the virtual IP %s (%s): choose an unused address, or "
		       "use --force",
		       ip, e->message);
}

/* ---- the new files ---- */

static struct err *plan_virtual_ip(struct move *m)
{
	struct arena *a = &m->machine.arena;
	const char *text = m->virtual_ip;
	char ips[2][MACHINE_ADDRESS_MAX];

	if (text == NULL && m->master.virtual_ip != NULL)
		text = value_get_cstr(a, &m->master_file, "virtualIP");
	TRY(err_wrap(rewrite_virtual_ip(a, &m->master_file, text != NULL ? text : "none", ips),
		     "virtual IP"));
	for (size_t i = 0; i < 2 && ips[i][0] != '\0'; i++)
		TRY(check_virtual_ip(m, ips[i]));
	return NULL;
}

static struct err *plan_master(struct move *m)
{
	struct arena *a = &m->machine.arena;

	rewrite_master_entry(a, &m->master_file, m->name, m->address);
	for (size_t i = 0; i < m->members.count; i++)
		rewrite_master_entry(a, &m->master_file, m->members.items[i].name,
				     m->members.items[i].address);
	if (m->witness != NULL)
		rewrite_witness_entry(a, &m->master_file, m->members.items[m->master_count].name);
	if (!m->master.self->witness)
		TRY(plan_virtual_ip(m));
	return rewrite_check(m->master_path, &m->master_file);
}

static struct err *plan_agent(struct move *m)
{
	struct arena *a = &m->machine.arena;
	struct value masters = value_list();

	rewrite_agent_address(a, &m->agent_file, m->address,
			      own_address_other_again(a, m->address, m->agent.other_address),
			      m->master.name != NULL);
	for (size_t i = 0; i < m->master_count; i++)
		value_append(a, &masters,
			     value_str(arena_address(a, m->members.items[i].address, m->api_port)));
	if (m->master_count > 0)
		value_set(a, &m->agent_file, "masters", masters);
	return rewrite_check(m->agent_path, &m->agent_file);
}

static struct err *plan_move(struct move *m, char **arguments)
{
	bool follows;

	TRY(installation_check_whole(&m->machine));
	TRY(add_machines(m, arguments));
	TRY(load_files(m));
	TRY(check_options(m));
	follows = m->follow || (m->address == NULL && m->source.mode == ADDRESS_FOLLOWS);
	TRY(choose_address(m));
	m->source = follows ? address_source_of(&m->machine.arena, m->address)
			    : (struct address_source){ .mode = ADDRESS_FIXED };
	if (m->follow && m->source.mode != ADDRESS_FOLLOWS)
		return err_new(ERR_CONFLICT,
			       "option '--follow': the interface of %s has several addresses or no "
			       "MAC address",
			       m->address);
	for (size_t i = 0; i < m->members.count; i++)
		TRY(check_member(m, &m->members.items[i]));
	if (m->master.name != NULL)
		TRY(plan_master(m));
	return m->agent.name != NULL ? plan_agent(m) : NULL;
}

/* ---- the change ---- */

static struct err *write_files(struct move *m)
{
	if (m->agent.name != NULL) {
		TRY(installation_pause(&m->machine, INSTALLATION_AGENT));
		TRY(config_file_write(m->agent_path, &m->agent_file));
		if (m->master_count > 0) /* Those that the agent learned in the old network. */
			unlink(arena_printf(&m->machine.arena, "%s/masters", m->agent.dir));
	}
	if (m->master.name != NULL) {
		TRY(installation_pause(&m->machine, INSTALLATION_MASTER));
		TRY(rewrite_master_files(m->master_path, &m->master_file));
	}
	return address_source_write(m->master_path, &m->source);
}

/* The agent of a held cluster would never become ready. `tripod cluster release` starts it. */
static bool shall_start(struct move *m, enum installation_daemon d)
{
	enum hold hold = HOLD_NONE;

	if (d == INSTALLATION_AGENT)
		err_free(held_ask_installed(&m->machine, &hold));
	return installation_has(&m->machine, d) && hold == HOLD_NONE;
}

/* Starts both, also if the first one does not get ready. */
static struct err *start_daemons(struct move *m)
{
	const long ready_s = m->machine.ready_s;
	struct err *first = NULL;

	if (m->silent_count > 0)
		m->machine.ready_s = BRIEF_WAIT_S;
	for (enum installation_daemon d = 0; d < INSTALLATION_DAEMONS; d++) {
		struct err *e = shall_start(m, d) ? installation_start(&m->machine, d) : NULL;

		first = err_keep_first(first, e);
	}
	m->machine.ready_s = ready_s;
	if (first == NULL)
		progress("%s is ready", m->name);
	if (first == NULL || first->code != ERR_TIMEOUT)
		return first;
	/* Its advice, `tripod reset`, is for a new machine. */
	err_free(first);
	if (m->silent_count == 0)
		return err_new(
			ERR_TIMEOUT,
			"'%s' is not ready after %ld s, and keeps trying. It needs a majority of "
			"the masters: name their addresses",
			m->name, m->machine.ready_s);
	progress("%s waits for the other masters", m->name);
	return NULL;
}

static struct err *repair_others(struct move *m)
{
	struct announcement an = { .machine = &m->machine,
				   .config = &m->master,
				   .members = m->members,
				   .nodes = m->nodes,
				   .virtual_ip = m->virtual_ip,
				   .force = m->force };

	if (moved_machines_find(&an.members, m->name) == NULL)
		moved_machines_add(
			&m->machine.arena, &an.members,
			(struct moved_machine){ .name = m->name, .address = m->address });
	return announce_addresses(&an);
}

static struct err *move_machine(struct move *m, char **arguments)
{
	TRY(err_wrap(plan_move(m, arguments), "nothing was changed"));
	TRY(err_wrap(write_files(m), "incomplete, repeat the command"));
	if (m->source.mode == ADDRESS_FOLLOWS)
		progress("%s has the address %s, and follows %s", m->name, m->address,
			 m->source.interface);
	else
		progress("%s has the fixed address %s", m->name, m->address);
	TRY(start_daemons(m));
	return repairs_others(m) ? repair_others(m) : NULL;
}

struct err *run_address_update(struct call *call)
{
	struct move m = { .address = call_text(call, "address"),
			  .virtual_ip = call_text(call, "virtual-ip"),
			  .witness = call_text(call, "witness"),
			  .node_list = call_text(call, "node"),
			  .follow = call_has(call, "follow"),
			  .local = call_has(call, "local"),
			  .force = call_has(call, "force") };
	struct err *e;

	TRY(installation_of_call(&m.machine, call));
	m.machine.ready_s = call_seconds(call, "timeout");
	e = move_machine(&m, call->arguments);
	config_deinit(&m.master);
	config_agent_deinit(&m.agent);
	installation_close(&m.machine);
	return e;
}
