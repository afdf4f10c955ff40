/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod init` makes this machine the first one of a cluster.
 *
 *   checks -> keys -> master.json and agent.json -> master -> kubeconfig -> agent -> recovery key -> tokens
 *
 * Each step keeps what exists, so that a second call continues after a failure and starts daemons
 * that do not run.
 */
#include <stdio.h>

#include "api/machinery/tripod/cluster_network.h"
#include "base/rand.h"
#include "cli/backups/own.h"
#include "cli/certs/names.h"
#include "cli/client/held.h"
#include "cli/host/options.h"
#include "cli/join/members.h"
#include "cli/join/setup.h"
#include "cli/join/token_secret.h"
#include "daemon/address/follow.h"
#include "daemon/config/config.h"
#include "daemon/config/config_file.h"
#include "daemon/identity.h"
#include "daemon/own_address.h"
#include "cli/grammar/call.h"
#include "cli/settings/seed.h"
#include "daemon/config/layers.h"
#include "daemon/client/terminal.h"

#define API_PORT    6443
#define TOKEN_TTL_S (24 * 3600)

struct init_options {
	const char *service_cidr, *pod_cidr, *pod_network, *cni, *service_proxy;
	const char *role, *virtual_ip, *cluster, *tls_sans;
	bool no_backups, no_encryption;
	struct value seed; /* The document of --settings. */
	struct setup setup;
};

/* Without an address, that of the first range of Services decides the IP family, and without that IPv4 is tried
 * first. */
static struct err *choose_address(struct arena *a, struct init_options *o)
{
	const char **address = &o->setup.address;
	struct ip_ranges services;
	struct err *e;

	if (*address != NULL)
		return own_address_check(a, address);
	if (o->service_cidr != NULL) {
		TRY(err_wrap(ip_ranges_parse(a, o->service_cidr, &services),
			     "option '--service-cidr'"));
		return own_address_find(a, ip_range_is_v6(&services.items[0]), address);
	}
	e = own_address_find(a, false, address);
	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	e = own_address_find(a, true, address);
	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	return err_new(ERR_NOT_FOUND,
		       "this machine has neither an IPv4 address nor a lasting global "
		       "IPv6 address: other machines cannot reach it");
}

static struct err *choose_names(struct installation *m, struct init_options *o)
{
	char virtual_ips[2][MACHINE_ADDRESS_MAX];
	bool found = o->setup.address == NULL;

	if (o->setup.name == NULL)
		o->setup.name = own_host_name(&m->arena);
	TRY(setup_name_check(o->setup.name));
	TRY(choose_address(&m->arena, o));
	o->setup.source.mode = ADDRESS_FIXED;
	if (found)
		o->setup.source = address_source_of(&m->arena, o->setup.address);
	if (o->virtual_ip != NULL) {
		TRY(err_wrap(machine_addresses_parse(o->virtual_ip, virtual_ips),
			     "option '--virtual-ip'"));
		for (size_t i = 0; i < 2 && virtual_ips[i][0] != '\0'; i++)
			TRY(err_wrap(own_network_check_host(o->setup.address, virtual_ips[i]),
				     "option '--virtual-ip'"));
		o->virtual_ip = arena_printf(&m->arena, "%s%s%s", virtual_ips[0],
					     virtual_ips[1][0] != '\0' ? "," : "", virtual_ips[1]);
	}
	if (host_is_v6(o->setup.address) && o->service_cidr == NULL)
		o->service_cidr = CLUSTER_SERVICES_V6;
	if (host_is_v6(o->setup.address) && o->pod_cidr == NULL)
		o->pod_cidr = CLUSTER_PODS_V6;
	return NULL;
}

/* An option replaces the value of the document. If it is not given, it gets that value. [fields: unchecked] */
static void merge_options(struct arena *a, struct init_options *o)
{
	const struct {
		const char *key, **text;
	} options[] = { { "virtualIP", &o->virtual_ip },
			{ "serviceCIDR", &o->service_cidr },
			{ "podCIDR", &o->pod_cidr },
			{ "podNetwork", &o->pod_network },
			{ "cni", &o->cni },
			{ "serviceProxy", &o->service_proxy } };

	for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
		if (*options[i].text != NULL)
			value_set_str(a, &o->seed, options[i].key, *options[i].text);
		else if (value_get(&o->seed, options[i].key) != NULL)
			*options[i].text = value_get_cstr(a, &o->seed, options[i].key);
	}
	if (o->no_encryption)
		value_set(a, &o->seed, "encryptSecrets", value_bool(false));
	if (o->no_backups)
		value_remove(&o->seed, "backup");
}

/* [fields: unchecked] */
static struct setup_cluster plan_cluster(struct installation *m, const struct init_options *o)
{
	struct setup_cluster c = { .name = o->cluster,
				   .masters = { { o->setup.name, o->setup.address } },
				   .master_count = 1,
				   .settings = settings_seed_for_files(&m->arena, &o->seed),
				   .api_port = (int)value_integer(value_get(&o->seed, "apiPort"))
						       ?: API_PORT };

	if (c.name == NULL)
		c.name = arena_printf(&m->arena, "tripod-%016llx",
				      (unsigned long long)rand_secure_u64());
	if (o->no_backups)
		value_set(&m->arena, &c.settings, "initialBackups", value_bool(false));
	return c;
}

/* [fields: unchecked] */
static struct err *check_options_again(struct installation *m, const struct init_options *o,
				       const struct config *c)
{
	const char *const options[][3] = {
		{ "cni", o->cni, c->cni },
		{ "service-proxy", o->service_proxy, c->service_proxy },
		{ "pod-network", o->pod_network, c->pod_network },
		{ "name", o->setup.name, c->name },
		{ "address", o->setup.address, c->self->address },
		{ "cluster-name", o->cluster, c->cluster },
		{ "virtual-ip", o->virtual_ip, value_get_cstr(&m->arena, &c->values, "virtualIP") },
		{ "service-cidr", o->service_cidr, c->network.services.text },
		{ "pod-cidr", o->pod_cidr, c->network.pods.text },
		{ "role", o->role, installation_has(m, INSTALLATION_AGENT) ? "both" : o->role },
		{ "no-encryption", o->no_encryption ? "given" : NULL,
		  c->encrypt_secrets ? NULL : "given" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(options); i++)
		TRY(setup_check_same(options[i][0], options[i][1], options[i][2]));
	return NULL;
}

/* Only the running master knows whether it takes backups. */
static struct err *check_backups_are_off(struct installation *m)
{
	struct own_backups o = { 0 };
	struct err *e = masters_open_master(installation_config(m, "master.json"), &o.masters) ?: masters_open_api(&o.masters, &o.master) ?: own_backups_read(&o);

	if (e == NULL && o.configured && !o.settings.off)
		e = setup_check_same("no-backups", "given", NULL);
	masters_deinit(&o.masters);
	return e;
}

/* Reads the cluster from the configuration of a machine that was set up before. */
static struct err *read_cluster(struct installation *m, struct init_options *o,
				struct setup_cluster *c)
{
	struct setup *s = &o->setup;
	struct config config;
	struct err *e;

	TRY(config_load_master(installation_config(m, "master.json"), &config));
	*c = (struct setup_cluster){ .name = arena_strdup(&m->arena, config.cluster),
				     .settings = value_object(),
				     .api_port = (int)config.api_port };
	for (size_t i = 0; i < config.master_count; i++) {
		if (!config.masters[i].witness)
			c->masters[c->master_count++] = (struct setup_master){
				arena_strdup(&m->arena, config.masters[i].name),
				arena_strdup(&m->arena, config.masters[i].address)
			};
	}
	c->settings = value_copy_deep(&m->arena, &config.values);
	e = check_options_again(m, o, &config);
	s->name = arena_strdup(&m->arena, config.name);
	s->address = arena_strdup(&m->arena, config.self->address);
	config_deinit(&config);
	return e;
}

/* Of the roles that the machine lacks. */
static struct err *write_files(struct installation *m, const struct init_options *o,
			       const struct setup_cluster *c)
{
	const struct setup *s = &o->setup;
	const char *pki = installation_config(m, "pki");
	struct setup lacking = *s;

	lacking.master = !installation_has(m, INSTALLATION_MASTER);
	lacking.node = s->node && !installation_has(m, INSTALLATION_AGENT);
	if (lacking.master || lacking.node)
		TRY(setup_check_machine(m, &lacking, c));
	if (lacking.master)
		TRY(identity_make(pki));
	if (lacking.node)
		TRY(identity_issue_node(pki, s->name, s->address, installation_config(m, "agent")));
	return setup_write_configs(m, &lacking, c);
}

/*
 * A new cluster may be formed only once: afterwards a master that lost its data must not found
 * another one. [fields: unchecked]
 */
static struct err *start_master(struct installation *m)
{
	const char *path = installation_config(m, "master.json");
	struct request_target own;
	struct wait w = { (uint64_t)m->ready_s * 1000, 100, "the first objects" };
	struct value config, answer;
	struct members_count count;
	struct err *e;

	TRY(installation_start(m, INSTALLATION_MASTER));
	TRY(installation_master(m, &own));
	TRY(members_wait_voter(&own, "the master", m->ready_s, &count));
	TRY(config_file_read(&m->arena, path, &config));
	if (!value_is(value_get(&config, "initialClusterState"), "new"))
		return NULL;
	do /* A master that an interrupted call has started may still be creating it. */
		e = request_api(&own, "GET", "/api/v1/namespaces/kube-system", NULL, &m->arena,
				&answer);
	while (wait_retry(&w, e));
	TRY(e);
	value_remove(&config, "initialBackups"); /* It has had its only effect. */
	value_set_str(&m->arena, &config, "initialClusterState", "existing");
	return config_file_write(path, &config);
}

static struct err *apply_seed(struct installation *m, const struct init_options *o)
{
	const char *path = installation_config(m, "master.json");
	bool pending;

	TRY(err_wrap(settings_seed_apply(path, &o->seed, &pending), "option '--settings'"));
	if (!pending)
		return NULL;
	progress("restarting the master for these settings");
	return installation_stop(m, INSTALLATION_MASTER) ?: start_master(m);
}

static struct err *print_token(struct installation *m, const struct setup *s, bool master)
{
	const struct token_properties properties = { .role = master ? TOKEN_MASTER : TOKEN_NODE,
						     .ttl_s = TOKEN_TTL_S,
						     .note = "created by tripod init" };
	struct request_target to;
	char text[JOIN_TOKEN_TEXT_MAX];
	struct join_token token;

	TRY(installation_master(m, &to));
	TRY(token_secret_create(&to, &properties, &token));
	TRY(pki_key_hash(installation_config(m, "pki/ca.crt"), token.hash));
	join_token_format(&token, text);
	printf("  tripod join %s --token %s\n", s->address, text);
	return NULL;
}

static struct err *print_next_steps(struct installation *m, const struct setup *s)
{
	printf("This machine is a cluster now.\n\n  export KUBECONFIG=%s\n  kubectl get nodes\n"
	       "  tripod dashboard login     # its URL and a token\n\n"
	       "To add a master, run there within 24 hours (two more masters make the cluster "
	       "highly available):\n\n",
	       installation_config(m, "admin.conf"));
	TRY(print_token(m, s, true));
	printf("\nTo add a node:\n\n");
	TRY(print_token(m, s, false));
	printf("\n'tripod token create' makes further tokens. With '--role witness' it makes one "
	       "for a\n"
	       "small machine that only votes, in place of the third master.\n");
	return NULL;
}

/* The virtual IP of a restored cluster is the original's until the release. [fields: unchecked] */
static struct err *write_kubeconfig(struct installation *m, const struct setup *s,
				    struct setup_cluster c, enum hold hold)
{
	c.settings = value_copy_shallow(&m->arena, &c.settings);
	if (hold == HOLD_RESTORE)
		value_remove(&c.settings, "virtualIP");
	return setup_write_kubeconfig(m, s, &c);
}

/* The agent of a held cluster would never become ready. `tripod cluster release` starts it. */
static struct err *start_node(struct installation *m, const struct setup *s, enum hold hold)
{
	const char *state;

	if (hold != HOLD_NONE) {
		progress("node %s waits for 'tripod cluster release'", s->name);
		return NULL;
	}
	TRY(installation_start(m, INSTALLATION_AGENT));
	TRY(setup_label_node(m));
	TRY(setup_node_state(m, s, &state));
	progress("node %s is %s", s->name, state);
	return NULL;
}

static struct err *init_machine(struct installation *m, struct init_options *o)
{
	bool again = installation_has(m, INSTALLATION_MASTER);
	const bool has_seed = o->seed.len > 0;
	struct value names = value_list();
	struct setup_cluster c;
	enum hold hold;

	TRY(installation_check_whole(m));
	TRY(setup_node_options_check(m, &o->setup));
	if (o->tls_sans != NULL)
		TRY(err_wrap(names_parse(&m->arena, BYTES_STR(o->tls_sans), &names),
			     "option '--tls-san'"));
	if (!again && installation_has(m, INSTALLATION_AGENT))
		return err_new(ERR_CONFLICT,
			       "this machine is a node of a cluster: 'tripod leave' removes it");
	if (again) {
		/* Before the address is read for the kubeconfig. */
		TRY(follow_master_address(installation_config(m, "master.json"), m->ready_s));
		TRY(read_cluster(m, o, &c));
		merge_options(&m->arena, o);
		progress("this machine is a master of cluster %s: starting what does not run",
			 c.name);
		o->setup.node &= o->role != NULL; /* A master becomes a node only on request. */
	} else {
		merge_options(&m->arena, o);
		TRY(choose_names(m, o));
		merge_options(&m->arena, o);
		TRY(config_settings_check(&m->arena, &o->seed));
		c = plan_cluster(m, o);
		setup_prefer_crun(&o->setup);
	}
	TRY(write_files(m, o, &c));
	TRY(start_master(m));
	if (again && o->no_backups)
		TRY(check_backups_are_off(m));
	if (has_seed)
		TRY(apply_seed(m, o));
	TRY(names_add(installation_config(m, "master.json"), &names));
	progress("master %s is ready at %s", o->setup.name, o->setup.address);
	TRY(held_ask_installed(m, &hold));
	TRY(write_kubeconfig(m, &o->setup, c, hold));
	if (installation_has(m, INSTALLATION_AGENT))
		TRY(start_node(m, &o->setup, hold));
	TRY(own_backups_introduce(installation_config(m, "master.json")));
	return print_next_steps(m, &o->setup);
}

struct err *run_init(struct call *call)
{
	struct init_options o = { .service_cidr = call_text(call, "service-cidr"),
				  .pod_cidr = call_text(call, "pod-cidr"),
				  .pod_network = call_text(call, "pod-network"),
				  .cni = call_text(call, "cni"),
				  .service_proxy = call_text(call, "service-proxy"),
				  .role = call_text(call, "role"),
				  .virtual_ip = call_text(call, "virtual-ip"),
				  .cluster = call_text(call, "cluster-name"),
				  .tls_sans = call_text(call, "tls-san"),
				  .no_backups = call_has(call, "no-backups"),
				  .no_encryption = call_has(call, "no-encryption"),
				  .setup = setup_of_call(call) };
	struct installation m;
	struct err *e;

	TRY(settings_seed_read(call, &o.seed));
	TRY(setup_role_parse(o.role, &o.setup));
	TRY(installation_of_call(&m, call));
	m.ready_s = call_seconds(call, "timeout");
	e = init_machine(&m, &o);
	installation_close(&m);
	return e;
}
