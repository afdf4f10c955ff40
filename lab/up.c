/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod lab up` builds a whole cluster on this machine and returns when it is ready.
 *
 * Every step is idempotent. A second call starts what is missing, restarts daemons of an older
 * build (one master after the other, each ready before the next), and keeps the rest. After a
 * failure the next call continues.
 */
#include <stdio.h>
#include <unistd.h>

#include "agent/node/preflight/preflight.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/cluster_network.h"
#include "api/machinery/input/human_time.h"
#include "daemon/config/config_reader.h"
#include "base/address.h"
#include "base/os/file.h"
#include "base/rand.h"
#include "cli/client/find.h"
#include "cli/lab_directory/cluster.h"
#include "lab/images.h"
#include "lab/network.h"
#include "daemon/config/config_file.h"
#include "daemon/identity.h"
#include "store/witness/witness_identity.h"
#include "cli/settings/seed.h"
#include "daemon/client/terminal.h"

/* Options for the masters' configuration; 0 = their default. */
struct up_tuning {
	long history_ms, quota_bytes, node_grace_ms, event_ttl_ms;
	bool store_only, no_encryption;
	const char *pod_network;
	struct value seed; /* The document of --settings. */
};

#define READY_TIMEOUT_MS 180000
#define STOP_GRACE_MS    10000
#define API_PORT         6443
#define ETCD_PORT        2379

/* Sizes from the command line; -1 = not given. */
struct up_size {
	long masters, agents, hollow;
	const char *family; /* NULL = not given. */
	bool witness, masters_run_pods, open_network;
};

#define HOLLOW_PROGRESS     1000 /* Certificates between two messages. */
#define DEFAULT_RANGE_NODES 256  /* So many nodes have a part of the default range of pods. */
#define AGENTS_DEFAULT      2

static struct err *write_cluster_file(struct cluster *c, const char *name, bool open_network)
{
	const struct topology *t = &c->topology;
	scoped_buf text = { 0 };

	buf_printf(&text,
		   "{\"cluster\":\"%s\",\"tag\":\"%s\",\"network\":%u,\"masters\":%zu,"
		   "\"agents\":%zu,\"hollow\":%zu",
		   name, t->tag, t->network, t->master_count,
		   t->agent_count - (t->masters_run_pods ? t->master_count : 0), t->hollow_count);
	/* Versions that do not know the key accept clusters with IPv4. */
	if (t->family != TOPOLOGY_IPV4)
		buf_printf(&text, ",\"ipFamily\":\"%s\"", topology_family_name(t->family));
	if (t->has_witness)
		buf_add_str(&text, ",\"witness\":true");
	if (t->masters_run_pods)
		buf_add_str(&text, ",\"mastersRunPods\":true");
	if (open_network)
		buf_add_str(&text, ",\"openNetwork\":true");
	buf_add_str(&text, "}\n");
	TRY(file_replace_durably(cluster_path(c, "cluster.json"), buf_bytes(&text), 0644));
	if (c->built)
		arena_deinit(&c->file.arena);
	c->built = false;
	TRY(cluster_file_load(cluster_path(c, "cluster.json"), &c->file));
	c->built = true;
	return NULL;
}

/* An existing cluster can get more agents; the number of masters is fixed. */
static struct err *change_size(struct cluster *c, const struct up_size *requested)
{
	struct topology_size size = cluster_file_size(&c->file);
	const char *name = arena_strdup(&c->arena, c->file.cluster);
	const bool open_network = c->file.open_network || requested->open_network;

	if (requested->masters >= 0 && requested->masters != c->file.masters)
		return err_new(ERR_CONFLICT,
			       "'%s' contains a cluster of %lld masters; 'tripod lab down --purge' "
			       "removes it",
			       c->dir, (long long)c->file.masters);
	if (requested->family != NULL &&
	    strcmp(requested->family, topology_family_name(size.family)) != 0)
		return err_new(
			ERR_CONFLICT,
			"'%s' contains a cluster with --ip-family %s; 'tripod lab down --purge' "
			"removes it",
			c->dir, topology_family_name(size.family));
	if (requested->agents > c->file.agents)
		size.agents = (size_t)requested->agents;
	if (requested->hollow > c->file.hollow)
		size.hollow = (size_t)requested->hollow;
	size.masters_run_pods |= requested->masters_run_pods;
	if (size.agents == (size_t)c->file.agents && size.hollow == (size_t)c->file.hollow &&
	    size.masters_run_pods == c->file.masters_run_pods &&
	    open_network == c->file.open_network)
		return NULL;
	topology_fill(&c->topology, c->dir, (unsigned)c->file.network, size);
	return write_cluster_file(c, name, open_network);
}

/* Determines size and addresses of the cluster and saves them in cluster.json. */
static struct err *plan_cluster(struct cluster *c, const struct up_size *requested)
{
	const size_t agents_default = requested->masters_run_pods ? 0 : AGENTS_DEFAULT;
	struct topology_size size = {
		requested->masters < 0 ? 3 : (size_t)requested->masters,
		requested->agents < 0 ? agents_default : (size_t)requested->agents,
		requested->hollow < 0 ? 0 : (size_t)requested->hollow,
		TOPOLOGY_IPV4,
		requested->witness,
		requested->masters_run_pods,
	};

	if (requested->family != NULL && !topology_family_parse(requested->family, &size.family))
		return err_new(ERR_BAD_REQUEST,
			       "option '--ip-family' must be ipv4, ipv6 or dual, not '%s'",
			       requested->family);
	if (c->built)
		return change_size(c, requested);
	TRY(lab_network_choose(&c->topology, c->dir, size));
	return write_cluster_file(c,
				  arena_printf(&c->arena, "%s-%016llx", c->topology.tag,
					       (unsigned long long)rand_secure_u64()),
				  requested->open_network);
}

/* A network counts as used once this machine has an address in it, so one lock covers both. */
static struct err *plan_and_build_fabric(struct cluster *c, const struct up_size *size)
{
	scoped_fd lock = -1;

	TRY(host_networks_lock(&lock));
	TRY(plan_cluster(c, size));
	return lab_network_build_fabric(&c->topology);
}

/*
 * The default range of pod addresses has room for 256 nodes. A cluster that begins with more gets a
 * larger one, and keeps it, since the masters must have the same. Returns NULL for the default.
 */
static const char *choose_pod_range(struct cluster *c)
{
	static const char large[] = "10.128.0.0/9";
	const struct topology *t = &c->topology;
	scoped_buf config = { 0 };
	struct err *e =
		file_read(cluster_path(c, "conf/%s.json", t->nodes[0].name), 64 << 10, &config);
	bool needs_large = t->agent_count + t->hollow_count > DEFAULT_RANGE_NODES;
	bool is_large = e != NULL ? needs_large
				  : memmem(config.data, config.len, large, strlen(large)) != NULL;

	err_free(e);
	if (t->family == TOPOLOGY_IPV6)
		return CLUSTER_PODS_V6;
	if (needs_large && !is_large)
		progress("warning: only %d nodes of this cluster get pod addresses; for more, run "
			 "'tripod lab down --purge' and start with all nodes",
			 DEFAULT_RANGE_NODES);
	if (t->family == TOPOLOGY_DUAL)
		return arena_printf(&c->arena, "%s," CLUSTER_PODS_V6,
				    is_large ? large : cluster_network.pods.text);
	return is_large ? large : NULL;
}

/* NULL for the default. */
static const char *choose_service_range(struct cluster *c)
{
	if (c->topology.family == TOPOLOGY_DUAL)
		return arena_printf(&c->arena, "%s," CLUSTER_SERVICES_V6,
				    cluster_network.services.text);
	return c->topology.family == TOPOLOGY_IPV6 ? CLUSTER_SERVICES_V6 : NULL;
}

/* Keys that follow from the directory and the size of the cluster. */
static bool is_own_key(struct bytes key, bool moved)
{
	static const char *const keys[] = { "cluster",    "name",    "dir",       "pki",
					    "kubeconfig", "masters", "virtualIP", "address",
					    "cgroup",     "hollow" };

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		if (bytes_eq_str(key, keys[i]))
			return true;
	}
	return moved && (bytes_eq_str(key, "images") || bytes_eq_str(key, "kubeletDir"));
}

/*
 * Writes the file of a daemon: `config`, then what a user has put into the present file, then `options`.
 * *ret_restart: the options change the file. [fields: unchecked]
 */
static struct err *update_config(struct cluster *c, const struct topology_node *n,
				 struct value config, const struct value *options,
				 bool *ret_restart)
{
	const char *path = cluster_path(c, "conf/%s.json", n->name);
	struct arena *a = &c->arena;
	struct value present = value_object();
	struct err *e = config_file_read(a, path, &present);
	bool moved;

	if (e != NULL && e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	json_numbers(&present);
	moved = !value_is(value_get(&present, "dir"), cluster_path(c, "%s", n->name));
	for (size_t i = 0; i < value_member_count(&present); i++) {
		const struct member *m = value_member_at(&present, i);
		const struct value *own = value_get_key(&config, member_key(m));
		const struct config_key *k = config_key_find(member_key(m));

		if (k != NULL && value_get(options, k->name) != NULL)
			continue; /* The file may have it under a former name. */
		if (!is_own_key(member_key(m), moved))
			value_set_key(a, &config, member_key(m), m->value);
		else if (!moved && !bytes_eq_str(member_key(m), "hollow") &&
			 (own == NULL || !value_equal(a, own, &m->value)))
			progress("warning: %s: the key '%s' is set by 'tripod lab up'", path,
				 arena_text(a, member_key(m)));
	}
	for (size_t i = 0; i < value_member_count(options); i++) {
		const struct member *m = value_member_at(options, i);
		const struct value *old = value_get_key(&present, member_key(m));

		*ret_restart |= present.len > 0 && (old == NULL || !value_equal(a, old, &m->value));
		value_set_key(a, &config, member_key(m), m->value);
	}
	return value_equal(a, &config, &present) ? NULL : config_file_write(path, &config);
}

/* NULL: the default applies. */
static void set_text(struct cluster *c, struct value *object, const char *key, const char *text)
{
	if (text != NULL)
		value_set_str(&c->arena, object, key, text);
}

/* 0: the default applies. */
static void set_number(struct cluster *c, struct value *object, const char *key, int64_t number)
{
	if (number != 0)
		value_set(&c->arena, object, key, value_int(number));
}

/* 0: the default applies. */
static void set_duration(struct cluster *c, struct value *object, const char *key, int64_t ms)
{
	if (ms != 0)
		value_set_str(&c->arena, object, key, human_duration_text(&c->arena, ms));
}

static const char *join_addresses(struct cluster *c, const char *address, const char *other)
{
	return other[0] == '\0' ? address : arena_printf(&c->arena, "%s,%s", address, other);
}

/* The key `masters`. [fields: unchecked] */
static struct value list_members(struct cluster *c)
{
	const struct topology *t = &c->topology;
	struct value members = value_list();

	for (size_t i = 0; i < t->node_count; i++) {
		struct value member = value_object();

		if (!t->nodes[i].master)
			continue;
		set_text(c, &member, "name", t->nodes[i].name);
		set_text(c, &member, "address", t->nodes[i].address);
		if (i >= t->master_count)
			value_set(&c->arena, &member, "witness", value_bool(true));
		value_append(&c->arena, &members, member);
	}
	return members;
}

/* What the options ask of the keys that only a new master's file gets. [fields: unchecked] */
static struct value list_fixed_keys(struct cluster *c, const struct up_tuning *tuning)
{
	struct value fixed = settings_seed_for_files(&c->arena, &tuning->seed);

	if (tuning->no_encryption)
		value_set(&c->arena, &fixed, "encryptSecrets", value_bool(false));
	return fixed;
}

static struct err *check_fixed_keys(struct cluster *c, const struct up_tuning *tuning)
{
	const char *path = cluster_path(c, "conf/master-1.json");
	const struct value fixed = list_fixed_keys(c, tuning);
	struct value file;

	if (value_member_count(&fixed) == 0 || !config_file_exists(path))
		return NULL;
	TRY(config_file_read(&c->arena, path, &file));
	json_numbers(&file);
	for (size_t i = 0; i < value_member_count(&fixed); i++) {
		const struct member *m = value_member_at(&fixed, i);
		const struct config_key *k = config_key_find(member_key(m));
		const struct value usual = config_key_default(k);

		if (!value_equal(&c->arena, &m->value, value_get(&file, k->name) ?: &usual))
			return err_new(ERR_CONFLICT,
				       "this cluster was created with another value of '%s', which "
				       "'--no-encryption' and '--settings' set only for a new one",
				       k->name);
	}
	return NULL;
}

/* [fields: unchecked] */
static struct err *write_master_config(struct cluster *c, const struct topology_node *n,
				       const char *pod_range, const struct up_tuning *tuning,
				       bool *ret_restart)
{
	const struct topology *t = &c->topology;
	struct value config = value_object(), options = value_object();

	set_text(c, &config, "cluster", c->file.cluster);
	set_text(c, &config, "name", n->name);
	set_text(c, &config, "dir", cluster_path(c, "%s", n->name));
	set_text(c, &config, "pki", cluster_path(c, "pki"));
	set_text(c, &config, "kubeconfig", cluster_path(c, "admin.conf"));
	value_set(&c->arena, &config, "masters", list_members(c));
	set_text(c, &config, "virtualIP", join_addresses(c, t->virtual_ip, t->other_virtual_ip));
	set_text(c, &config, "podCIDR", pod_range);
	set_text(c, &config, "serviceCIDR", choose_service_range(c));
	set_text(c, &options, "podNetwork", tuning->pod_network);
	set_duration(c, &options, "revisionRetention", tuning->history_ms);
	set_duration(c, &options, "nodeGrace", tuning->node_grace_ms);
	set_duration(c, &options, "eventTTL", tuning->event_ttl_ms);
	set_number(c, &options, "quotaBytes", tuning->quota_bytes);
	if (!config_file_exists(cluster_path(c, "conf/%s.json", n->name))) {
		const struct value fixed = list_fixed_keys(c, tuning);

		for (size_t i = 0; i < value_member_count(&fixed); i++)
			value_set_key(&c->arena, &config, member_key(value_member_at(&fixed, i)),
				      value_member_at(&fixed, i)->value);
	}
	if (tuning->store_only)
		value_set(&c->arena, &options, "storeOnly", value_bool(true));
	return update_config(c, n, config, &options, ret_restart);
}

/* [fields: unchecked] */
static struct err *write_witness_config(struct cluster *c, const struct topology_node *n,
					bool *ret_restart)
{
	struct value config = value_object(), options = value_object();
	const char *pki = cluster_path(c, "%s/pki", n->name);
	const struct witness_issuer issuer =
		witness_issuer_in(&c->arena, c->file.cluster, cluster_path(c, "pki"));

	TRY(witness_issue(&issuer, n->name, pki));
	set_text(c, &config, "cluster", c->file.cluster);
	set_text(c, &config, "name", n->name);
	set_text(c, &config, "dir", cluster_path(c, "%s", n->name));
	set_text(c, &config, "pki", pki);
	value_set(&c->arena, &config, "masters", list_members(c));
	return update_config(c, n, config, &options, ret_restart);
}

/* Issues the certificate of a node, or of each hollow node, in the agent's directory. */
static struct err *issue_agent(struct cluster *c, const struct topology_node *n, size_t hollow)
{
	const char *pki = cluster_path(c, "pki"), *out = cluster_path(c, "%s/pki", n->name);

	if (hollow == 0)
		return identity_issue_node(pki, n->machine, n->address, out);
	for (size_t done = 0; done < hollow; done += HOLLOW_PROGRESS) {
		if (done > 0)
			progress("%zu of %zu hollow nodes have certificates", done, hollow);
		TRY(identity_issue_hollow_nodes(pki, n->name, done + 1,
						min(done + HOLLOW_PROGRESS, hollow), n->address,
						out));
	}
	return NULL;
}

/* Whether start_daemons will leave their process as it is. `count`: their number before this
 * command. */
static bool hollow_nodes_keep_running(struct cluster *c, const struct topology_node *n,
				      size_t count)
{
	const struct host_daemon daemon = cluster_daemon(c, n, cluster_path(c, "run/notify.sock"));
	bool old = false;
	pid_t pid = 0;

	if (count != c->topology.hollow_count)
		return false;
	err_free(host_daemon_find(&daemon, STOP_GRACE_MS, &pid, &old));
	return pid != 0 && !old;
}

/* The nodes share the disk with the machine, and should work when it is nearly full. */
static struct value choose_thresholds(struct cluster *c)
{
	struct value thresholds = value_object();

	set_text(c, &thresholds, "nodefs.available", "2%");
	set_text(c, &thresholds, "imagefs.available", "2%");
	set_text(c, &thresholds, "nodefs.inodesFree", "1%");
	set_text(c, &thresholds, "imagefs.inodesFree", "1%");
	return thresholds;
}

/* Agents follow the first master, also those that are added later. [fields: unchecked] */
static struct err *follow_first_master(struct cluster *c, struct value *config,
				       struct value *options)
{
	struct value master;

	TRY(config_file_read(&c->arena, cluster_path(c, "conf/%s.json", c->topology.nodes[0].name),
			     &master));
	if (!bytes_eq(value_get_bytes(config, "serviceCIDR"),
		      value_get_bytes(&master, "serviceCIDR")))
		value_remove(config, "clusterDNS"); /* The default follows the range. */
	value_take(&c->arena, options, &master, "appArmorDefault");
	value_take(&c->arena, options, &master, "podNetwork");
	if (value_is(value_get(&master, "podNetwork"), "wireguard"))
		value_take(&c->arena, options, &master, "podCIDR");
	return NULL;
}

/* [fields: unchecked] */
static struct err *write_agent_config(struct cluster *c, const struct topology_node *n,
				      size_t hollow_before, bool *ret_restart)
{
	const struct topology *t = &c->topology;
	size_t hollow = n == &t->nodes[t->master_count + t->agent_count] ? t->hollow_count : 0;
	struct value config = value_object(), options = value_object(), masters = value_list();

	TRY(dir_make(cluster_path(c, "%s", n->name), 0755));
	/* Checking thousands of certificates would delay the start of a master that has ended. */
	if (hollow == 0 || !hollow_nodes_keep_running(c, n, hollow_before))
		TRY(issue_agent(c, n, hollow));
	for (size_t i = 0; i < t->master_count; i++)
		value_append(&c->arena, &masters,
			     value_str(arena_address(&c->arena, t->nodes[i].address, API_PORT)));
	value_set_str(&c->arena, &config, "name", n->machine);
	set_text(c, &config, "dir", cluster_path(c, "%s", n->name));
	set_text(c, &config, "pki", cluster_path(c, "%s/pki", n->name));
	set_text(c, &config, "address", join_addresses(c, n->address, n->other_address));
	value_set(&c->arena, &config, "masters", masters);
	set_text(c, &config, "clusterDNS",
		 t->family == TOPOLOGY_IPV6 ? "fd00:10:96::a" : "10.96.0.10");
	set_text(c, &config, "cgroup", cluster_cgroup(c, n));
	set_text(c, &config, "serviceCIDR", choose_service_range(c));
	set_number(c, &options, "hollow", (int64_t)hollow);
	if (hollow == 0) {
		TRY(follow_first_master(c, &config, &options));
		set_text(c, &config, "images", cluster_path(c, "images"));
		value_set(&c->arena, &config, "evictionHard", choose_thresholds(c));
		set_text(c, &config, "kubeletDir", cluster_path(c, "%s/kubelet", n->name));
		/* The nodes share the kernel of this machine, which none may reset. */
		set_text(c, &config, "fencingWatchdog", "none");
	}
	return update_config(c, n, config, &options, ret_restart);
}

/* Images that agents can run without a registry. */
static struct err *provide_images(struct cluster *c)
{
	const char *programs, *missing;

	if (c->topology.agent_count == 0)
		return NULL;
	TRY(host_programs(&c->arena, &programs));
	TRY(images_provide(&c->arena, cluster_path(c, "images"), programs, &missing));
	if (missing != NULL)
		progress("%s", missing);
	return NULL;
}

static void on_ready(const char *name)
{
	progress("%s is ready", name);
}

/* Appends the end of the daemons' logs to the error. */
static struct err *add_logs(struct cluster *c, struct err *e, const char *const *logs,
			    const pid_t *pids, size_t n)
{
	if (e == NULL)
		return NULL;
	for (size_t i = 0; i < n; i++) {
		if (pids[i] != 0)
			fprintf(stderr, "--- log/%s ends with:\n%s\n", basename(logs[i]),
				host_tail(&c->arena, logs[i], 1500));
	}
	return e;
}

/* Starts the daemons in `which` at the same time and waits until they are ready. */
static struct err *start_and_wait(struct cluster *c, int notify_fd, struct host_daemon *daemons,
				  const size_t *which, size_t n)
{
	const char *names[TOPOLOGY_NODES_MAX] = { NULL }, *logs[TOPOLOGY_NODES_MAX] = { NULL };
	pid_t pids[TOPOLOGY_NODES_MAX] = { 0 };

	for (size_t i = 0; i < n; i++) {
		names[i] = daemons[which[i]].name;
		logs[i] = daemons[which[i]].log_file;
		TRY(host_daemon_start(&daemons[which[i]], &pids[i]));
	}
	return add_logs(c, host_notify_wait(notify_fd, names, pids, n, READY_TIMEOUT_MS, on_ready),
			logs, pids, n);
}

/* `changed`: for each daemon, whether options have changed its configuration. */
static struct err *start_daemons(struct cluster *c, const bool *changed)
{
	struct host_daemon daemons[TOPOLOGY_NODES_MAX];
	size_t missing[TOPOLOGY_NODES_MAX], older[TOPOLOGY_NODES_MAX];
	size_t missing_count = 0, older_count = 0, n = c->topology.node_count;
	const char *socket_path = cluster_path(c, "run/notify.sock");
	int notify_fd = -1;
	struct err *e = NULL;

	for (size_t i = 0; i < n; i++) {
		bool old = false;
		pid_t pid;

		daemons[i] = cluster_daemon(c, &c->topology.nodes[i], socket_path);
		TRY(host_daemon_find(&daemons[i], STOP_GRACE_MS, &pid, &old));
		if (pid == 0)
			missing[missing_count++] = i;
		else if (old || changed[i])
			older[older_count++] = i;
	}
	if (missing_count + older_count == 0)
		return NULL;
	TRY(host_notify_open(socket_path, &notify_fd));
	if (missing_count > 0) {
		progress("starting %zu of %zu daemons", missing_count, n);
		e = start_and_wait(c, notify_fd, daemons, missing, missing_count);
	}
	for (size_t i = 0; i < older_count && e == NULL; i++) {
		progress("%s runs %s: restarting it", c->topology.nodes[older[i]].name,
			 changed[older[i]] ? "with other options" : "an older build");
		e = host_daemons_stop(&daemons[older[i]], 1, STOP_GRACE_MS);
		if (e == NULL)
			e = start_and_wait(c, notify_fd, daemons, &older[i], 1);
	}
	close(notify_fd);
	unlink(socket_path);
	return e;
}

struct err *cluster_start_nodes(struct cluster *c, const struct topology_node *nodes, size_t count,
				bool waits)
{
	const char *socket_path = cluster_path(c, "run/notify.sock");
	struct host_daemon daemons[TOPOLOGY_NODES_MAX];
	size_t missing[TOPOLOGY_NODES_MAX], missing_count = 0;
	scoped_fd notify_fd = -1;
	struct err *e;

	for (size_t i = 0; i < count; i++) {
		bool older;
		pid_t pid;

		daemons[i] = cluster_daemon(c, &nodes[i], waits ? socket_path : NULL);
		TRY(host_daemon_find(&daemons[i], STOP_GRACE_MS, &pid, &older));
		if (pid == 0 && waits)
			missing[missing_count++] = i;
		else if (pid == 0)
			TRY(host_daemon_start(&daemons[i], &pid));
	}
	if (missing_count == 0)
		return NULL;
	TRY(host_notify_open(socket_path, &notify_fd));
	e = start_and_wait(c, notify_fd, daemons, missing, missing_count);
	unlink(socket_path);
	return e;
}

static struct err *write_client_files(struct cluster *c)
{
	scoped_buf env = { 0 };
	struct identity_endpoint endpoints[TOPOLOGY_MASTERS_MAX + 1] = {
		{ "tripod", c->topology.virtual_ip }
	};

	buf_add_str(&env, "ETCDCTL_API=3\nETCDCTL_ENDPOINTS=");
	for (size_t i = 0; i < c->topology.master_count; i++) {
		scoped_free char *url = mem_url(c->topology.nodes[i].address, ETCD_PORT);

		buf_printf(&env, "%s%s", i > 0 ? "," : "", url);
		endpoints[i + 1] = (struct identity_endpoint){ c->topology.nodes[i].name,
							       c->topology.nodes[i].address };
	}
	buf_printf(&env, "\nETCDCTL_CACERT=%s\nETCDCTL_CERT=%s\nETCDCTL_KEY=%s\n",
		   cluster_path(c, "pki/etcd-ca.crt"), cluster_path(c, "pki/etcd-client.crt"),
		   cluster_path(c, "pki/etcd-client.key"));
	TRY(file_replace_durably(cluster_path(c, "etcdctl.env"), buf_bytes(&env), 0600));
	return identity_write_kubeconfig(cluster_path(c, "pki"), cluster_path(c, "admin.conf"),
					 API_PORT, endpoints, c->topology.master_count + 1);
}

/*
 * The option --store-only stays in the configuration, like the others. [fields: unchecked]
 */
static bool was_store_only(struct cluster *c)
{
	struct value config = value_object();

	err_free(config_file_read(&c->arena, cluster_path(c, "conf/master-1.json"), &config));
	return value_true(value_get(&config, "storeOnly"));
}

/* Whether packets between nodes may have the addresses of pods. [fields: unchecked] */
static bool sends_pod_addresses(struct cluster *c)
{
	struct value config = value_object();
	const struct value *mode;

	err_free(config_file_read(&c->arena, cluster_path(c, "conf/master-1.json"), &config));
	mode = value_get(&config, "podNetwork");
	return value_is(mode, "host-gw") || value_is(mode, "none") ||
	       value_is(value_get(&config, "cni"), "external");
}

/* A test cluster has its own address and ports, and options replace values of the document. [fields: unchecked] */
static struct err *read_seed(const struct call *call, struct value *ret)
{
	static const char *const replaced[][2] = { { "virtualIP" },
						   { "apiPort" },
						   { "etcdPort" },
						   { "peerPort" },
						   { "podNetwork", "pod-network" },
						   { "encryptSecrets", "no-encryption" },
						   { "quotaBytes", "quota-bytes" },
						   { "nodeGrace", "node-grace" },
						   { "eventTTL", "event-ttl" },
						   { "revisionRetention", "revision-retention" } };

	TRY(settings_seed_read(call, ret));
	for (size_t i = 0; i < ARRAY_SIZE(replaced); i++) {
		if ((replaced[i][1] == NULL || call_has(call, replaced[i][1])) &&
		    value_remove(ret, replaced[i][0]))
			progress("this cluster has its own %s, not that of the document",
				 replaced[i][0]);
	}
	return NULL;
}

/* Before the agents start, so that they begin with the settings. */
static struct err *apply_seed(struct cluster *c, const struct value *seed, bool *changed)
{
	const struct topology *t = &c->topology;
	bool pending;

	if (t->has_witness)
		TRY(cluster_start_nodes(c, &t->nodes[t->node_count - 1], 1, false));
	TRY(cluster_start_nodes(c, t->nodes, t->master_count, true));
	TRY(settings_seed_apply(cluster_path(c, "conf/master-1.json"), seed, &pending));
	for (size_t i = 0; i < t->master_count; i++)
		changed[i] |= pending;
	return NULL;
}

static struct err *start_cluster(struct cluster *c, const struct up_size *size,
				 const struct up_tuning *tuning)
{
	size_t hollow = c->built ? (size_t)c->file.hollow : 0;
	bool changed[TOPOLOGY_NODES_MAX] = { false };
	const char *pod_range;

	TRY(check_fixed_keys(c, tuning));
	TRY(plan_and_build_fabric(c, size));
	TRY(dir_make(cluster_path(c, "run"), 0755));
	TRY(dir_make(cluster_path(c, "log"), 0755));
	TRY(dir_make(cluster_path(c, "conf"), 0700));
	TRY(identity_make(cluster_path(c, "pki")));
	TRY(provide_images(c));
	pod_range = choose_pod_range(c);
	for (size_t i = 0; i < c->topology.master_count; i++)
		TRY(write_master_config(c, &c->topology.nodes[i], pod_range, tuning, &changed[i]));
	for (size_t i = c->topology.master_count; i < c->topology.node_count; i++) {
		const struct topology_node *n = &c->topology.nodes[i];

		TRY(n->master ? write_witness_config(c, n, &changed[i])
			      : write_agent_config(c, n, hollow, &changed[i]));
	}
	TRY(write_client_files(c));
	for (size_t i = 0; i < c->topology.node_count; i++)
		TRY(lab_network_build_machine(&c->topology, &c->topology.nodes[i]));
	if (c->file.open_network || sends_pod_addresses(c))
		TRY(lab_network_open(&c->topology));
	if (tuning->seed.len > 0)
		TRY(apply_seed(c, &tuning->seed, changed));
	return start_daemons(c, changed);
}

/* As one word of a shell command. */
static const char *quote_word(struct arena *a, const char *word)
{
	scoped_buf quoted = { 0 };

	if (word[strcspn(word, " \t\n'\"\\$`&|;<>()*?[]{}#~!")] == '\0')
		return word;
	for (const char *p = word; *p != '\0'; p++)
		buf_add(&quoted, *p == '\'' ? "'\\''" : p, *p == '\'' ? 4 : 1);
	return arena_printf(a, "'%s'", arena_text(a, buf_bytes(&quoted)));
}

/* The API of such a cluster is still of use, so this is no error. */
static void warn_of_obstacles(struct cluster *c)
{
	const struct preflight_node node = {
		.dir = cluster_path(c, "%s", c->topology.nodes[c->topology.master_count].name),
		.cgroup = arena_printf(&c->arena, "/%s", c->topology.tag),
		.own_bridge = true
	};
	const char *obstacles =
		preflight_find_obstacles(&c->arena, &node, &(struct preflight_progress){ 0 });

	if (obstacles != NULL)
		progress("warning: %s", obstacles);
}

static void print_next_steps(struct cluster *c, bool store_only)
{
	const char *dir = quote_word(&c->arena, c->dir),
		   *program = quote_word(&c->arena, c->program);
	scoped_free char *url = mem_url(c->topology.virtual_ip, API_PORT);

	printf("cluster %s is up: %zu masters%s, virtual IP %s\n"
	       "  etcdctl    set -a; . %s/etcdctl.env; set +a; etcdctl endpoint status -w table\n"
	       "  status     %s status --cluster %s\n"
	       "  stop       %s lab down --cluster %s\n",
	       c->file.cluster, c->topology.master_count,
	       c->topology.has_witness ? " and a witness" : "", c->topology.virtual_ip, dir,
	       program, dir, program, dir);
	if (!store_only)
		printf("  dashboard  %s/ui/ with a token of: %s dashboard login -c %s\n"
		       "  kubectl    export KUBECONFIG=%s/admin.conf\n",
		       url, program, dir, dir);
}

struct err *run_lab_up(struct call *call)
{
	struct up_size size = { .masters = call_number(call, "masters") ?: -1,
				.agents =
					call_has(call, "agents") ? call_number(call, "agents") : -1,
				.hollow =
					call_has(call, "hollow") ? call_number(call, "hollow") : -1,
				.family = call_text(call, "ip-family"),
				.witness = call_has(call, "witness"),
				.masters_run_pods = call_has(call, "masters-run-pods"),
				.open_network = call_has(call, "open-network") };
	struct up_tuning tuning = { .history_ms = call_number(call, "revision-retention"),
				    .quota_bytes = call_number(call, "quota-bytes"),
				    .node_grace_ms = call_number(call, "node-grace"),
				    .event_ttl_ms = call_number(call, "event-ttl"),
				    .store_only = call_has(call, "store-only"),
				    .no_encryption = call_has(call, "no-encryption"),
				    .pod_network = call_text(call, "pod-network") };
	struct cluster c;
	struct err *e;

	if (size.witness && size.masters < 0)
		size.masters = 2;
	if (size.witness && size.masters % 2 != 0)
		return err_new(ERR_BAD_REQUEST, "option '--witness' needs 2 or 4 masters");
	if (!size.witness && size.masters > 0 && size.masters % 2 == 0)
		return err_new(ERR_BAD_REQUEST, "option '--masters' must be an odd number: an even "
						"one tolerates no more failures than one less, "
						"unless '--witness' is given");
	if (tuning.store_only && (size.agents > 0 || size.hollow > 0))
		return err_new(ERR_BAD_REQUEST,
			       "option '--store-only' excludes '--agents' and '--hollow'");
	if (tuning.store_only)
		size.agents = 0;
	TRY(read_seed(call, &tuning.seed));
	if (geteuid() != 0)
		return err_new(ERR_FORBIDDEN,
			       "must run as root, because it creates network namespaces");
	TRY(cluster_open(&c, masters_lab_dir(call), true));
	tuning.store_only |= was_store_only(&c);
	if (tuning.store_only && (size.agents > 0 || size.hollow > 0 || size.masters_run_pods))
		e = err_new(
			ERR_CONFLICT,
			"this cluster was started with '--store-only', so it cannot have nodes");
	else
		e = start_cluster(&c, &size, &tuning);
	if (e == NULL && c.topology.agent_count > 0)
		warn_of_obstacles(&c);
	if (e == NULL)
		print_next_steps(&c, tuning.store_only);
	cluster_close(&c);
	return e;
}
