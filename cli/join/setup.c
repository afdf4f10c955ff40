/* SPDX-License-Identifier: Apache-2.0 */
/* io: writes the configuration files of a machine. */
#include "cli/join/setup.h"

#include "agent/runtime/choice.h"
#include "agent/runtime/cri/cri.h"
#include "api/machinery/text_format.h"
#include "base/os/program.h"
#include "daemon/config/config.h"
#include "daemon/identity.h"
#include "daemon/own_address.h"
#include "cli/grammar/call.h"
#include "daemon/config/layers.h"
#include "daemon/client/terminal.h"

struct setup setup_of_call(const struct call *call)
{
	return (struct setup){ .name = call_text(call, "name"),
			       .address = call_text(call, "address"),
			       .external_ip = call_text(call, "external-ip"),
			       .runtime = call_text(call, "runtime"),
			       .tunnel = call_has(call, "tunnel"),
			       .ignore_checks = call_has(call, "ignore-checks") };
}

struct err *setup_role_parse(const char *text, struct setup *ret)
{
	ret->witness = text != NULL && strcmp(text, "witness") == 0;
	if (ret->witness)
		return NULL;
	ret->master = text == NULL || strcmp(text, "node") != 0;
	ret->node = text == NULL || strcmp(text, "master") != 0;
	if (text == NULL || !ret->master || !ret->node || strcmp(text, "both") == 0)
		return NULL;
	return err_new(ERR_BAD_REQUEST,
		       "option '--role' must be master, node, both or witness, not '%s'", text);
}

struct err *setup_name_check(const char *name)
{
	return strlen(name) <= 63 && format_ok(FORMAT_DNS1123_SUBDOMAIN, BYTES_STR(name))
		       ? NULL
		       : err_new(ERR_BAD_REQUEST,
				 "'%s' is not a valid name: lower-case letters, digits, '-' and "
				 "'.', at most 63 characters; choose one with --name",
				 name);
}

/* [fields: unchecked] */
static struct err *check_runtime(struct installation *m, const struct setup *s)
{
	scoped_free char *program = NULL;
	const char *found = NULL;

	if (!s->node)
		return err_new(ERR_BAD_REQUEST, "it is only for nodes");
	if (installation_has(m, INSTALLATION_AGENT)) {
		TRY(installation_text(m, INSTALLATION_AGENT, "runtime", &found));
		return setup_check_same("runtime", s->runtime, found);
	}
	if (cri_socket_of(s->runtime) != NULL)
		return cri_read_version(&m->arena, cri_socket_of(s->runtime), &found);
	program = program_find(s->runtime);
	return program != NULL ? NULL
			       : err_new(ERR_NOT_FOUND,
					 "'%s' is neither an installed program nor unix://SOCKET",
					 s->runtime);
}

/* [fields: unchecked] */
struct err *setup_node_options_check(struct installation *m, const struct setup *s)
{
	char addresses[2][MACHINE_ADDRESS_MAX];
	const char *present = NULL;

	if (s->runtime != NULL)
		TRY(err_wrap(check_runtime(m, s), "option '--runtime'"));
	if (s->external_ip == NULL)
		return NULL;
	if (!s->node)
		return err_new(ERR_BAD_REQUEST, "option '--external-ip' is only for nodes");
	if (installation_has(m, INSTALLATION_AGENT)) {
		TRY(installation_text(m, INSTALLATION_AGENT, "externalIP", &present));
		TRY(setup_check_same("external-ip", s->external_ip, present));
	}
	return err_wrap(machine_addresses_parse(s->external_ip, addresses),
			"option '--external-ip'");
}

void setup_prefer_crun(struct setup *s)
{
	if (s->node && s->runtime == NULL && crun_suits_machine())
		s->runtime = "crun";
}

/* The first one, if there is one of each IP family. [fields: unchecked] */
static const char *virtual_ip_of(struct arena *a, const struct setup_cluster *c)
{
	const struct value *ip = value_get(&c->settings, "virtualIP");
	const char *text = value_empty(ip) ? NULL : value_cstr(a, ip);

	return text == NULL ? NULL : arena_strndup(a, text, strcspn(text, ","));
}

/* [fields: unchecked] */
struct value setup_describe_master(struct installation *m, const struct setup *s,
				   const struct setup_cluster *c)
{
	struct arena *a = &m->arena;
	struct value config = value_object(), *masters;

	value_set_str(a, &config, "cluster", c->name);
	value_set_str(a, &config, "name", s->name);
	value_set_str(a, &config, "dir", installation_data(m, "master"));
	value_set_str(a, &config, "pki", installation_config(m, "pki"));
	if (!s->witness)
		value_set_str(a, &config, "kubeconfig", installation_config(m, "admin.conf"));
	value_set_str(a, &config, "initialClusterState", c->existing ? "existing" : "new");
	masters = value_need_list(a, &config, "masters");
	for (size_t i = 0; i < c->master_count; i++) {
		struct value item = value_object();

		value_set_str(a, &item, "name", c->masters[i].name);
		value_set_str(a, &item, "address", c->masters[i].address);
		if (s->witness && strcmp(c->masters[i].name, s->name) == 0)
			value_set(a, &item, "witness", value_bool(true));
		value_append(a, masters, item);
	}
	for (size_t i = 0; i < value_member_count(&c->settings); i++) {
		const struct member *member = value_member_at(&c->settings, i);

		if (!s->witness || config_witness_has_key(arena_text(a, member_key(member))))
			value_set_key(a, &config, member_key(member), member->value);
	}
	return config;
}

/*
 * In a dual-stack cluster both addresses: "192.168.1.11,fd00:1::11". [fields: unchecked]
 */
static const char *node_address(struct arena *a, const struct setup *s,
				const struct setup_cluster *c)
{
	struct bytes services = value_get_bytes(&c->settings, "serviceCIDR");
	const char *other = services.len > 0 && memchr(services.data, ',', services.len) != NULL
				    ? own_address_other(a, s->address)
				    : NULL;

	return other == NULL ? s->address : arena_printf(a, "%s,%s", s->address, other);
}

/* Has the machine joined by something else than a master or the virtual IP? */
static bool has_fallback(struct arena *a, const struct setup *s, const struct setup_cluster *c)
{
	const char *host = s->server.host, *virtual_ip = virtual_ip_of(a, c);

	if (host == NULL)
		return false;
	if (s->server.port != c->api_port)
		return true;
	for (size_t i = 0; i < c->master_count; i++) {
		if (strcmp(host, c->masters[i].address) == 0 ||
		    strcmp(host, c->masters[i].name) == 0)
			return false;
	}
	return virtual_ip == NULL || strcmp(host, virtual_ip) != 0;
}

/* [fields: unchecked] */
struct value setup_describe_agent(struct installation *m, const struct setup *s,
				  const struct setup_cluster *c)
{
	struct arena *a = &m->arena;
	struct value config = value_object(), *masters;

	value_set_str(a, &config, "name", s->name);
	value_set_str(a, &config, "dir", installation_data(m, "agent"));
	value_set_str(a, &config, "pki", installation_config(m, "agent"));
	value_set_str(a, &config, "address", node_address(a, s, c));
	if (s->external_ip != NULL)
		value_set_str(a, &config, "externalIP", s->external_ip);
	if (s->runtime != NULL)
		value_set_str(a, &config, "runtime", s->runtime);
	if (s->tunnel)
		value_set(a, &config, "tunnel", value_bool(true));
	if (has_fallback(a, s, c))
		value_set_str(a, &config, "fallbackServer",
			      arena_address(a, s->server.host, s->server.port));
	/* Where log collectors look for them. */
	if (strcmp(m->data_dir, INSTALLATION_DATA_DIR) == 0)
		value_set_str(a, &config, "podLogs", "/var/log");
	/* These must be equal on all machines. */
	for (EACH_CONFIG_KEY(k)) {
		if (k->scope >= SCOPE_FIXED && k->master != 0 && k->agent != 0)
			value_take(a, &config, &c->settings, k->name);
	}
	if (!value_is(value_get(&config, "podNetwork"), "wireguard"))
		value_remove(&config, "podCIDR");
	masters = value_need_list(a, &config, "masters");
	for (size_t i = 0; i < c->master_count; i++)
		value_append(a, masters,
			     value_str(arena_address(a, c->masters[i].address, c->api_port)));
	return config;
}

struct err *setup_write_configs(struct installation *m, const struct setup *s,
				const struct setup_cluster *c)
{
	bool votes = s->master || s->witness;
	struct value master = votes ? setup_describe_master(m, s, c) : value_null();
	struct value agent = s->node ? setup_describe_agent(m, s, c) : value_null();

	if (s->source.mode != ADDRESS_UNMANAGED)
		TRY(address_source_write(installation_config(m, "master.json"), &s->source));
	return installation_configure(m, votes ? &master : NULL, s->node ? &agent : NULL);
}

/* The files have the canonical form of an IPv6 address. */
static bool means_the_same(const char *given, const char *present)
{
	char x[2][MACHINE_ADDRESS_MAX], y[2][MACHINE_ADDRESS_MAX];
	scoped_err struct err *e =
		machine_addresses_parse(given, x) ?: machine_addresses_parse(present, y);

	return e != NULL ? strcmp(given, present) == 0
			 : strcmp(x[0], y[0]) == 0 && strcmp(x[1], y[1]) == 0;
}

struct err *setup_check_same(const char *option, const char *given, const char *present)
{
	if (given == NULL || (present != NULL && means_the_same(given, present)))
		return NULL;
	return err_new(ERR_CONFLICT,
		       "option '--%s' has no effect on a machine that is set up otherwise; without "
		       "it, the command starts the machine as it is",
		       option);
}

struct err *setup_write_kubeconfig(struct installation *m, const struct setup *s,
				   const struct setup_cluster *c)
{
	struct identity_endpoint endpoints[SETUP_MASTERS_MAX + 1];
	const char *virtual_ip = virtual_ip_of(&m->arena, c);
	size_t n = 0;

	endpoints[n++] = (struct identity_endpoint){ "tripod",
						     virtual_ip != NULL ? virtual_ip : s->address };
	for (size_t i = 0; i < c->master_count; i++)
		endpoints[n++] =
			(struct identity_endpoint){ c->masters[i].name, c->masters[i].address };
	return identity_write_kubeconfig(installation_config(m, "pki"),
					 installation_config(m, "admin.conf"), c->api_port,
					 endpoints, n);
}

static struct err *patch_labels(struct installation *m)
{
	struct value patch = value_object(), *labels, answer;
	struct arena *a = &m->arena;
	struct request_target to;
	const char *name;

	TRY(installation_master(m, &to));
	TRY(installation_text(m, INSTALLATION_AGENT, "name", &name));
	labels = value_need_object(a, value_need_object(a, &patch, "metadata"), "labels");
	value_set_str(a, labels, "node-role.kubernetes.io/control-plane", "");
	return err_wrap(request_api(&to, "PATCH", arena_printf(a, "/api/v1/nodes/%s", name), &patch,
				    a, &answer),
			"cannot label the node");
}

struct err *setup_label_node(struct installation *m)
{
	struct err *e;

	if (!installation_has(m, INSTALLATION_MASTER) || !installation_has(m, INSTALLATION_AGENT))
		return NULL;
	e = patch_labels(m);
	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	/* Someone has deleted the Node object. The agent registers it again only when it starts. */
	err_free(e);
	TRY(installation_stop(m, INSTALLATION_AGENT));
	TRY(installation_start(m, INSTALLATION_AGENT));
	return patch_labels(m);
}
