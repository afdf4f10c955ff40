/* SPDX-License-Identifier: Apache-2.0 */
/* io: loads configurations, and holds the rules that involve several keys. [fields: unchecked] */
#include "daemon/config/config.h"

#include "api/machinery/text_format.h"
#include "base/cause/cause.h"
#include "daemon/config/config_reader.h"
#include "net/conn/conn.h"

#define STALL_MS_MIN   1000 /* The watchdog checks idle threads at this interval. */
#define REFUSE(r, ...) config_note(r, &(r)->errors, __VA_ARGS__)

/* Takes ownership of e, which may be NULL. */
static void note_error(struct config_reader *r, struct err *e)
{
	if (e != NULL)
		REFUSE(r, "%s", e->message);
	err_free(e);
}

bool config_is_existing(const struct config *c)
{
	return strcmp(c->initial_cluster_state, "existing") == 0;
}

bool config_is_external(const char *name)
{
	return name != NULL && strcmp(name, "external") == 0;
}

bool config_witness_has_key(const char *key)
{
	const struct config_key *k = config_key_find(BYTES_STR(key));

	return k != NULL && (k->flags & KEY_WITNESS) != 0;
}

static void choose_pod_network(struct config_reader *r, const struct value *values,
			       const char **pod_network)
{
	if (!value_is(value_get(values, "cni"), "external"))
		return;
	if (value_get(values, "podNetwork") != NULL && strcmp(*pod_network, "none") != 0)
		REFUSE(r,
		       "cni: \"external\" leaves routes to the provider, so the pod network cannot "
		       "be \"%s\"",
		       *pod_network);
	*pod_network = "none";
}

/* ---- masters ---- */

static void complete_members(struct config_reader *r, struct config *c)
{
	size_t witnesses = 0;

	for (size_t i = 0; i < c->master_count; i++) {
		struct config_master *m = &c->masters[i];

		witnesses += m->witness;
		m->listen_given = m->listen != NULL;
		m->listen = m->listen ?: m->address;
		for (const struct config_master *other = c->masters; other < m; other++) {
			if (strcmp(other->name, m->name) == 0 ||
			    strcmp(other->address, m->address) == 0)
				REFUSE(r, "masters[%zu]: duplicate name or address", i);
		}
		if (strcmp(m->name, c->name) == 0)
			c->self = m;
	}
	if (c->master_count % 2 == 0 && !config_is_existing(c))
		REFUSE(r, "masters: must be an odd number: an even one tolerates no more failures "
			  "than one less");
	if (c->self == NULL)
		REFUSE(r, "masters: no entry is named '%s'", c->name);
	if (witnesses > 1)
		REFUSE(r, "masters: at most one can be a witness");
	else if (witnesses == c->master_count)
		REFUSE(r, "masters: must name a master besides the witness");
	for (size_t i = 0;
	     c->self != NULL && c->self->witness && i < value_member_count(&c->values); i++) {
		const char *key = arena_text(r->a, member_key(value_member_at(&c->values, i)));

		if (!config_witness_has_key(key))
			REFUSE(r, "%s: a witness has no such setting", key);
	}
}

static void complete_network(struct config_reader *r, struct config *c)
{
	struct cluster_network *n = &c->network;
	const struct ip_range *services = &n->services.items[0];
	scoped_err struct err *reported = ip_ranges_parse(r->a, c->service_cidr, &n->services)
						  ?: ip_ranges_parse(r->a, c->pod_cidr, &n->pods);

	n->node_bits = (unsigned)c->node_mask_size;
	n->node_bits_v6 = (unsigned)c->node_mask_size_v6;
	if (reported == NULL)
		note_error(r, cluster_network_check(n));
	choose_pod_network(r, &c->values, &c->pod_network);
	/* The masters are the endpoints of the Service `kubernetes`. */
	for (size_t i = 0; r->errors == NULL && i < c->master_count; i++) {
		if (!c->store_only && !c->self->witness &&
		    host_is_v6(c->masters[i].address) != ip_range_is_v6(services))
			REFUSE(r,
			       "masters[%zu]: address: must be an %s address, because serviceCIDR "
			       "begins with %s",
			       i, ip_range_is_v6(services) ? "IPv6" : "IPv4", services->text);
	}
}

static void read_master(struct config_reader *r, const struct value *tree, struct config *c)
{
	c->values = config_read(r, config_keys, tree, c);
	if (c->master_count > 0 && c->name != NULL)
		complete_members(r, c);
	if (c->api_port == c->etcd_port || c->api_port == c->peer_port ||
	    c->etcd_port == c->peer_port)
		REFUSE(r,
		       "apiPort, etcdPort, peerPort: must be three different ports, not %d, %d, %d",
		       (int)c->api_port, (int)c->etcd_port, (int)c->peer_port);
	if (c->stall_ms != 0 && c->stall_ms < STALL_MS_MIN)
		REFUSE(r, "stallMs: must be 0 or at least %d", STALL_MS_MIN);
	if ((c->audit.policy == NULL) !=
	    (c->audit.file.path == NULL && c->audit.webhook.kubeconfig == NULL))
		REFUSE(r, "auditPolicyFile: must be given together with auditLogPath or "
			  "auditWebhookConfigFile");
	complete_network(r, c);
}

/* ---- agents ---- */

static void complete_runtime(struct config_reader *r, struct config_agent *c)
{
	const struct value *handlers = value_get(&c->values, "runtimeHandlers");
	const struct cpu_settings *cpus = &c->devices.cpus;
	const size_t count = value_count(handlers);

	if (CPU_COUNT(&cpus->reserved) > 0)
		c->reserved_cpu_milli = (uint64_t)CPU_COUNT(&cpus->reserved) * 1000;
	if (cpus->is_static && c->reserved_cpu_milli == 0)
		REFUSE(r, "cpuManagerPolicy: static needs reservedSystemCPUs, or cpu in "
			  "kubeReserved or systemReserved");
	if (!cpus->is_static && !value_empty(value_get(&c->values, "cpuManagerPolicyOptions")))
		REFUSE(r, "cpuManagerPolicyOptions: needs the cpuManagerPolicy static");
	if (strncmp(c->runtime, "unix://", 7) == 0 && (count > 0 || c->confine.own_devices))
		REFUSE(r, "%s: a CRI runtime has this setting in its own configuration",
		       count > 0 ? "runtimeHandlers" : "deviceOwnershipFromSecurityContext");
	c->confine.handlers = arena_zalloc(r->a, (2 * count + 1) * sizeof(char *));
	for (size_t i = 0; i < count; i++) {
		c->confine.handlers[2 * i] =
			arena_text(r->a, member_key(value_member_at(handlers, i)));
		c->confine.handlers[2 * i + 1] =
			value_cstr(r->a, &value_member_at(handlers, i)->value);
	}
}

static void complete_shutdown(struct config_reader *r, struct config_agent *c)
{
	const int64_t total_s = c->shutdown_ms / 1000, critical_s = c->shutdown_critical_ms / 1000;

	c->graceful_shutdown &= value_get(&c->values, "shutdownGracePeriod") == NULL;
	if ((total_s == 0 && c->shutdown_ms != 0) ||
	    (critical_s == 0 && c->shutdown_critical_ms != 0))
		REFUSE(r, "shutdownGracePeriod: both periods must be 0 or at least 1s");
	else if (critical_s > total_s)
		REFUSE(r, "shutdownGracePeriodCriticalPods: is a part of shutdownGracePeriod and "
			  "cannot be longer");
	else if (total_s != 0 && c->shutdown.count > 0)
		REFUSE(r, "shutdownGracePeriodByPodPriority: cannot be combined with "
			  "shutdownGracePeriod");
	else if (total_s != 0)
		shutdown_plan_set(&c->shutdown, total_s, critical_s);
}

static void check_image_collection(struct config_reader *r, const struct config_agent *c)
{
	if (c->images_low_percent >= c->images_high_percent)
		REFUSE(r,
		       "imageGCLowThresholdPercent: %d must be less than "
		       "imageGCHighThresholdPercent, %d",
		       (int)c->images_low_percent, (int)c->images_high_percent);
	if (c->image_age_max_ms > 0 && c->image_age_max_ms <= c->image_age_min_ms)
		REFUSE(r, "imageMaximumGCAge: must be 0, or longer than imageMinimumGCAge");
}

static void read_agent(struct config_reader *r, const struct value *tree, struct config_agent *c)
{
	struct ip_ranges services;

	c->eviction = eviction_defaults;
	c->values = config_read(r, config_keys, tree, c);
	if (c->name != NULL && !format_ok(FORMAT_DNS1123_SUBDOMAIN, BYTES_STR(c->name)))
		REFUSE(r, "name: must consist of lower case letters, digits, '-' and '.'");
	if (c->cluster_dns != NULL && c->cluster_dns[0] != '\0' &&
	    !ip_parse(BYTES_STR(c->cluster_dns), &(struct ip){ 0 }))
		REFUSE(r, "clusterDNS: must be an IP address");
	if (c->ingress_proxy_protocol && c->ingress_proxy_count == 0)
		REFUSE(r, "ingressProxyProtocol: needs ingressProxies, the proxies that send this "
			  "header");
	if (c->external_ip != NULL && c->cloud_provider != NULL)
		REFUSE(r, "externalIP: with cloudProvider, the cloud sets the addresses");
	if (c->tunnel && c->hollow > 0)
		REFUSE(r, "tunnel: hollow nodes have no server");
	if (c->fencing_watchdog[0] != '/' && strcmp(c->fencing_watchdog, "none") != 0)
		REFUSE(r, "fencingWatchdog: must be the absolute path of a device, or \"none\"");
	note_error(r, err_wrap(eviction_thresholds_check(&c->eviction), "evictionSoft"));
	choose_pod_network(r, &c->values, &c->pod_network);
	complete_runtime(r, c);
	complete_shutdown(r, c);
	check_image_collection(r, c);
	if (r->errors != NULL)
		return;
	ASSERT(ip_ranges_parse(r->a, c->service_cidr, &services) == NULL);
	c->cluster_dns = c->cluster_dns ?: ip_range_address(r->a, &services.items[0], 10);
	c->cgroup = c->cgroup ?: arena_printf(r->a, "/tripod/%s", c->name);
	c->images = c->images ?: arena_printf(r->a, "%s/archives", c->dir);
}

/* ---- loading ---- */

/* Reads the file if there is no tree. Returns whether *tree can be used. */
static bool begin_reading(struct config_reader *r, const struct value **tree)
{
	struct value *read = ARENA_NEW(r->a, struct value);

	if (*tree == NULL) {
		r->errors = config_tree_read(r, read);
		*tree = read;
	}
	return r->errors == NULL;
}

/* Frees the findings, and after an error the arena. */
static struct err *end_reading(struct config_reader *r)
{
	err_free(r->findings.lost);
	err_free(r->findings.doubtful);
	if (r->errors != NULL) {
		arena_deinit(r->a);
		*r->a = (struct arena){ 0 };
	}
	return r->file != NULL ? err_because(CAUSE(ConfigurationInvalid), r->errors) : r->errors;
}

struct err *config_parse(const char *path, const struct value *tree, struct config *ret)
{
	struct config_reader r = { &ret->arena, path, CONFIG_MASTER };

	*ret = (struct config){ 0 };
	if (begin_reading(&r, &tree))
		read_master(&r, tree, ret);
	return end_reading(&r);
}

struct err *config_load(const char *path, struct config *ret)
{
	return config_parse(path, NULL, ret);
}

struct err *config_load_master(const char *path, struct config *ret)
{
	TRY(config_load(path, ret));
	if (!ret->self->witness)
		return NULL;
	config_deinit(ret);
	return err_new(ERR_CONFLICT,
		       "'%s' is the configuration of a witness, which has neither the keys nor the "
		       "objects of the cluster: run this command on a master",
		       path);
}

void config_deinit(struct config *c)
{
	arena_deinit(&c->arena);
}

struct err *config_agent_parse(const char *path, const struct value *tree, struct config_agent *ret)
{
	struct config_reader r = { &ret->arena, path, CONFIG_AGENT };

	*ret = (struct config_agent){ 0 };
	if (begin_reading(&r, &tree))
		read_agent(&r, tree, ret);
	return end_reading(&r);
}

void config_agent_deinit(struct config_agent *c)
{
	arena_deinit(&c->arena);
}

/* Only the masters' list of an agent has strings, and only a master has `cluster`. */
static void read_either(struct config_reader *r, const struct value *tree)
{
	if (!begin_reading(r, &tree))
		return;
	if (value_get(tree, "cluster") == NULL &&
	    (value_get(tree, "address") != NULL ||
	     value_bytes(value_at(value_get(tree, "masters"), 0)).len > 0)) {
		r->daemon = CONFIG_AGENT;
		read_agent(r, tree, &(struct config_agent){ 0 });
	} else {
		read_master(r, tree, &(struct config){ 0 });
	}
}

struct err *config_check(const char *path, bool *ret_master)
{
	scoped_arena a = { 0 };
	struct config_reader r = { &a, path };

	read_either(&r, NULL);
	*ret_master = r.daemon == CONFIG_MASTER;
	return end_reading(&r);
}

struct err *config_check_tree(const struct value *tree)
{
	scoped_arena a = { 0 };
	struct config_reader r = { &a };

	read_either(&r, tree);
	return end_reading(&r);
}

struct config_findings config_file_review(const char *path)
{
	scoped_arena a = { 0 };
	struct config_reader r = { &a, path };

	read_either(&r, NULL);
	err_free(r.errors); /* Loading the file reports them. */
	return r.findings;
}

struct err *cluster_file_load(const char *path, struct cluster_file *ret)
{
#define FIELD(name) .master = offsetof(struct cluster_file, name)
	static const struct config_key keys[] = {
		{ "cluster", KEY_TEXT, FIELD(cluster), .flags = KEY_REQUIRED },
		{ "tag", KEY_TEXT, FIELD(tag), .flags = KEY_REQUIRED },
		{ "ipFamily", KEY_TEXT, FIELD(ip_family) },
		{ "network", KEY_NUMBER, FIELD(network), .max = 511 },
		{ "masters", KEY_NUMBER, FIELD(masters), .min = 1, .max = CLUSTER_FILE_MASTERS_MAX,
		  .flags = KEY_REQUIRED },
		{ "agents", KEY_NUMBER, FIELD(agents), .max = 100 },
		{ "hollow", KEY_NUMBER, FIELD(hollow), .max = 10000 },
		{ "witness", KEY_FLAG, FIELD(witness) },
		{ "mastersRunPods", KEY_FLAG, FIELD(masters_run_pods) },
		{ "openNetwork", KEY_FLAG, FIELD(open_network) },
		{ 0 },
	};
	struct config_reader r = { &ret->arena, path };
	const struct value *tree = NULL;

	*ret = (struct cluster_file){ 0 };
	if (begin_reading(&r, &tree))
		config_read(&r, keys, tree, ret);
	return end_reading(&r);
}
