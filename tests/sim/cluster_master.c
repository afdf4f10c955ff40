/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: a simulated master: the components of master/master.c with the simulated disk, SQLite VFS
 * and network.
 *
 * The machine's disk outlives its processes. There is no orderly shutdown here: a master is killed,
 * or its machine loses power.
 */
#include <stdio.h>

#include "api/server/auth/auth.h"
#include "api/server/auth/bootstrap.h"
#include "api/server/session/session_table.h"
#include "store/store_internal.h"
#include "tests/sim/cluster.h"

#define DISK_BYTES (INT64_C(768) * 1024 * 1024)
#define KUBERNETES "v1.36.0"
#define EVENTS_MAX 256

static const char *const names[CLUSTER_MASTERS] = { "master-1", "master-2", "master-3" };
static const char *const peers[CLUSTER_MASTERS] = { "10.0.0.1:2380", "10.0.0.2:2380",
						    "10.0.0.3:2380" };
static const char *const ips[CLUSTER_MASTERS] = { "10.0.0.1", "10.0.0.2", "10.0.0.3" };

static void on_fatal(void *data, struct err *e)
{
	struct cluster_master *m = data;

	cluster_fail(m->cluster, "%s ended unexpectedly: %s", m->process.name, e->message);
	err_free(e);
}

void master_init(struct cluster *c, int index)
{
	struct cluster_master *m = &c->masters[index];

	m->cluster = c;
	m->index = index;
	process_init(&m->process, names[index], ips[index]);
	m->tls = stream_identity(names[index], "tripod", "h2");
	snprintf(m->vfs, sizeof(m->vfs), "cluster-%d", index);
	snprintf(m->dir, sizeof(m->dir), "/m%d", index);
	snprintf(m->address, sizeof(m->address), "%s:6443", ips[index]);
	snprintf(m->api_url, sizeof(m->api_url), "https://%s:6443", ips[index]);
	m->fs = sim_fs_new(rng_u64(&c->rng), DISK_BYTES);
	sim_vfs_register(m->fs, m->vfs);
}

/* ---- notifications of the store ---- */

static void on_status(void *data)
{
	struct cluster_master *m = data;

	if (m->bootstrapped || !api_bootstrap_done(m->bootstrap))
		return;
	m->bootstrapped = true;
	session_table_admit(m->sessions);
	control_ready(m->control);
}

/* ---- starting ---- */

static struct err *open_store(struct cluster_master *m)
{
	static const char *const no_urls[] = { NULL };
	struct store_peer_config members[CLUSTER_MASTERS];
	struct store_config config = {
		.name = m->process.name,
		.cluster = "sim",
		.dir = m->dir,
		.peers = members,
		.peer_count = CLUSTER_MASTERS,
		.client_urls = no_urls,
		.peer_urls = no_urls,
		.api_url = m->api_url,
		.compact_age_ms = m->cluster->small ? 3000 : 0,
		.loop = m->store_loop,
	};
	struct store_environment environment = {
		.disk = sim_disk_new(m->fs, m->dir),
		.transport =
			sim_net_transport(m->cluster->net, (size_t)m->index, m->store_loop, m->fs),
		.sqlite_vfs = m->vfs,
		/* Half a segment must hold the command with all bootstrap objects. */
		.wal_segment_bytes = m->cluster->small ? 384 * 1024 : 0,
		.log_entries_max = m->cluster->small ? 20 : 0,
		.watch_window_bytes = m->cluster->small ? 4000 : 0,
		.on_fatal = on_fatal,
		.data = m,
	};

	for (int i = 0; i < CLUSTER_MASTERS; i++)
		members[i] = (struct store_peer_config){ names[i], peers[i] };
	return store_open_with(&config, &environment, &m->store);
}

static struct err *open_api(struct cluster_master *m)
{
	struct api_server_config api = { .store = m->store,
					 .auth = m->auth,
					 .sessions = m->sessions,
					 .tls = m->tls,
					 .cluster = "sim",
					 .version = PACKAGE_VERSION,
					 .kubernetes_version = KUBERNETES };

	TRY(address_parse(m->address, &api.address));
	m->api_loop = loop_new("api-0");
	return api_server_open(m->api_loop, &api, &m->api);
}

static void on_broadcast(void *data, struct bytes payload)
{
	struct cluster_master *m = data;
	scoped_err struct err *e =
		session_table_receive(m->sessions, payload, loop_now_ms(m->store_loop));

	if (e != NULL)
		cluster_fail(m->cluster, "%s cannot read a broadcast: %s", m->process.name,
			     e->message);
}

static struct err *open_all(struct cluster_master *m)
{
	struct api_auth_config auth = { .external_address = m->address };
	struct control_config control = { .name = m->process.name,
					  .cluster = "sim",
					  .version = PACKAGE_VERSION,
					  .kubernetes_version = KUBERNETES,
					  .api_port = 6443,
					  .keys = &m->keys,
					  .root_ca = "no certificate\n" };

	m->keys = (struct config){ .node_grace_ms = m->cluster->shape.node_grace_ms,
				   .fast_failover = m->cluster->shape.has_machines };
	m->store_loop = loop_new("store");
	m->sessions = session_table_new(m->cluster->shape.node_grace_ms);
	TRY(open_store(m));
	store_broadcast_watch(m->store, on_broadcast, m);
	auth.store = control.store = m->store;
	auth.loop = m->store_loop;
	control.sessions = m->sessions;
	TRY(auth_open(&auth, &m->auth));
	control.auth = m->auth;
	m->bootstrap = api_bootstrap_start(m->store_loop, m->store, on_status, m);
	m->control = control_new(&control);
	store_status_watch(m->store, m->store_loop, on_status, m);
	TRY(open_api(m));
	control_start(m->control);
	return NULL;
}

void master_start(struct cluster_master *m)
{
	struct err *e;

	sim_fs_restart(m->fs);
	m->bootstrapped = false;
	process_start(&m->process, m->cluster->w);
	e = open_all(m);
	process_started(&m->process);
	cluster_trace(m->cluster, "%s starts", m->process.name);
	if (e != NULL)
		cluster_fail(m->cluster, "%s cannot start: %s", m->process.name, e->message);
	err_free(e);
}

static void start_again(void *data)
{
	struct cluster_master *m = data;

	if (!m->process.up && cluster_ms(m->cluster) >= m->back_ms)
		master_start(m);
}

void master_crash(struct cluster_master *m, enum sim_crash how, uint64_t down_ms)
{
	struct cluster *c = m->cluster;
	bool power = how == SIM_CRASH_POWER;

	if (!m->process.up)
		return;
	cluster_trace(c, "%s crashes (%s), down for %llu ms", m->process.name,
		      power ? "power" : "process", (unsigned long long)down_ms);
	sim_fs_crash(m->fs, how);
	process_kill(&m->process, power);
	sim_net_crash(c->net, (size_t)m->index, power);
	m->watch = NULL;      /* Freed with the store. */
	store_kill(m->store); /* Closes its SQLite files, as the end of a process would. */
	m->store = NULL;
	m->back_ms = cluster_ms(c) + down_ms;
	world_at(c->w, m->back_ms, start_again, m);
}

void master_cut(struct cluster_master *m, bool all, bool cut)
{
	struct cluster *c = m->cluster;

	cluster_trace(c, "%s is %s %s", m->process.name,
		      cut ? "cut off from" : "connected again to",
		      all ? "all others" : "the other masters");
	for (int i = 0; i < CLUSTER_MASTERS; i++) {
		if (i == m->index)
			continue;
		sim_net_block(c->net, (size_t)m->index, (size_t)i, cut);
		sim_net_block(c->net, (size_t)i, (size_t)m->index, cut);
	}
	for (size_t i = 0; all && i < c->shape.nodes; i++)
		stream_cut(m->process.host, c->nodes[i].process.host, cut);
	if (all)
		stream_cut(m->process.host, c->user.process.host, cut);
}

void master_slow_disk(struct cluster_master *m, uint32_t ms)
{
	cluster_trace(m->cluster, "the disk of %s needs up to %u ms", m->process.name, ms);
	if (m->process.up)
		world_loop_set_job_delay(m->store_loop, ms);
}

bool master_leads(const struct cluster_master *m)
{
	struct store_status st;

	if (!m->process.up || m->store == NULL)
		return false;
	store_status_get(m->store, &st);
	return st.role == STORE_LEADER;
}

/* ---- applied changes ---- */

static void on_ready(struct store_watch *w)
{
	/* Its events are read after the step. */
}

static void on_cancel(struct store_watch *w, const struct err *e, int64_t compact_revision)
{
	struct cluster_master *m = store_watch_data(w);

	store_watch_close(w);
	m->watch = NULL;
	m->revision = 0;
	/* A member that was behind has installed a snapshot; the others deliver the changes in
	 * between. */
	if (e->code == ERR_COMPACTED && compact_revision > m->cluster->revision + 1)
		cluster_fail(m->cluster,
			     "changes were compacted before the rules could check them");
}

static void open_watch(struct cluster_master *m)
{
	static const struct store_watch_ops ops = { .on_ready = on_ready, .on_cancel = on_cancel };
	const struct store_watch_config config = { .key = BYTES_STR("/registry/"),
						   .range_end = BYTES_STR("/registry0"),
						   .start_revision = m->cluster->revision + 1,
						   .loop = m->api_loop,
						   .ops = &ops,
						   .data = m };

	m->watch = store_watch_open(m->store, &config);
}

void master_look(struct cluster_master *m)
{
	struct cluster *c = m->cluster;
	struct store_event events[EVENTS_MAX];
	int64_t revision, delivered = 0;
	bool fragment = false;
	size_t n;

	if (!m->process.up || m->store == NULL)
		return;
	revision = store_revision(m->store);
	if (revision == m->revision)
		return;
	m->revision = revision;
	if (revision <= c->revision)
		return;
	if (m->watch == NULL)
		open_watch(m);
	while ((n = store_watch_next(m->watch, events, EVENTS_MAX, &fragment, &delivered)) > 0) {
		ASSERT(!fragment);
		for (size_t i = 0; i < n; i++) {
			const struct store_kv *kv = events[i].kv;

			if (kv->mod_revision <= c->revision)
				continue; /* Another master was faster. */
			rules_change(&c->rules, store_kv_key(kv), kv->mod_revision,
				     events[i].deleted ? BYTES(NULL, 0) : store_kv_value(kv));
			if (i + 1 == n || events[i + 1].kv->mod_revision != kv->mod_revision) {
				c->revision = kv->mod_revision;
				rules_check(&c->rules);
			}
		}
	}
	/* Its history is still being read. */
	if (delivered < revision)
		m->revision = 0;
}
