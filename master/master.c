/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the daemon of a master.
 *
 * Threads: the store's loop; the loop of the authorizer; those of the API and etcd servers
 * (servers.h), and of controllers and scheduler (control.h); the main thread, which waits
 * for signals. SIGTERM and SIGINT start an orderly shutdown: transfer leadership and with it the
 * virtual IP, leave the Service `kubernetes`, stop accepting, drain,
 * close the store. SIGHUP reloads certificates; this master's
 * own are renewed before they expire. A disk error (in the store) or a hanging thread (watchdog)
 * ends the process with exit status 70, and the service manager restarts it.
 */
#define LOG_COMPONENT "master"
#include "master/master.h"

#include <errno.h>
#include <semaphore.h>
#include <time.h>
#include <unistd.h>

#include "api/machinery/api_features.h"
#include "api/server/aggregate/documents.h"
#include "api/server/audit/log.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/bootstrap.h"
#include "api/server/auth/old_certificates.h"
#include "api/server/custom_kinds.h"
#include "api/server/fairness/keeper.h"
#include "api/server/fitness/fitness_table.h"
#include "api/server/hold.h"
#include "api/server/prefix_watch.h"
#include "api/server/session/session_table.h"
#include "api/server/history/object_key.h"
#include "base/crash/journal.h"
#include "base/os/broker.h"
#include "base/os/file.h"
#include "base/log.h"
#include "base/progress.h"
#include "base/os/system_clock.h"
#include "daemon/config/config_reader.h"
#include "daemon/crash/handler.h"
#include "daemon/daemon.h"
#include "daemon/data_dir.h"
#include "daemon/host.h"
#include "daemon/memory_trim.h"
#include "daemon/order_restart.h"
#include "daemon/version.h"
#include "master/alerts/notifier.h"
#include "master/backup/bucket_store.h"
#include "master/backup/schedule.h"
#include "master/certificates.h"
#include "master/cloud/component.h"
#include "master/control/control.h"
#include "master/credentials/keeper.h"
#include "master/encryption/keeper.h"
#include "master/join_authority.h"
#include "master/keys/key_files.h"
#include "master/keys/key_reload.h"
#include "master/keys/key_sync.h"
#include "master/names.h"
#include "master/orders/relay.h"
#include "master/peer_addresses.h"
#include "master/renewals.h"
#include "master/servers.h"
#include "master/settings/defaults.h"
#include "master/settings/follower.h"
#include "master/settings/migration.h"
#include "master/store_start.h"
#include "master/vip.h"
#include "master/watchdog.h"
#include "api/machinery/codec/json.h"
#include "master/withdrawal.h"
#include "master/witness/witness_daemon.h"
#include "store/deferral.h"

#define HAND_OVER_MS 1000
/* Every request waits for the store's thread, heartbeats too. */
#define STORE_NICE (-10)

/* A change below these keys of the store wakes the main thread, which reads them in on_wake. */
static const char *const watched_keys[] = { (CLUSTER_SETTINGS_KEY), (KEY_SYNC_STORED_KEY),
					    (MASTER_NAMES_KEY), (ORDERS_PREFIX) };

/* STARTING -> BOOTSTRAPPED -> READY, and from each of them to STOPPING. */
enum master_stage {
	MASTER_STARTING,
	MASTER_BOOTSTRAPPED, /* The initial objects exist and RBAC has loaded the roles. */
	MASTER_READY,        /* READY=1 was sent. */
	MASTER_STOPPING, /* The authorizer may be freed, but the store still reports its status. */
};

struct master {
	struct config config;
	struct store *store;
	struct loop *store_loop;
	struct loop *auth_loop;
	struct api_auth *auth;
	struct session_table *sessions; /* Sessions of agents, on all API loops. */
	struct custom_kinds *kinds;
	struct aggregate_documents *aggregated;
	struct old_certificates *old_certificates, *old_etcd_certificates;
	struct audit_log *audit;
	/* NULL with storeOnly (a separate kube-apiserver is used). */
	struct fairness_keeper *fairness;
	struct bootstrap *bootstrap;
	struct control *control; /* NULL with storeOnly. */
	/* PEM, NUL-terminated. The second is empty when there is no front-proxy CA. */
	struct buf root_ca, front_proxy_ca;
	struct control_signer signer;
	struct cluster_authority authority;
	struct master_certificates certificates;
	struct master_keys keys;
	struct prefix_watch watches[ARRAY_SIZE(watched_keys)];
	struct loop_post watch_post;
	struct master_settings settings;
	struct vault vault;
	struct encryption_keeper encryption;
	struct master_peers peers;
	struct orders_keeper orders;
	struct credentials_keeper credentials;
	struct backup_schedule *backups;
	struct health_monitor *health;
	struct notifier *notifier;
	struct master_servers *servers;
	struct loop_post close_post;
	struct store_transfer transfer;
	sem_t transferred;
	struct memory_trim memory_trim;
	struct vip *vip;
	struct loop_post roles_post, settled_post, hold_post;
	atomic_bool is_held, is_hold_posted;
	bool serves_nodes;       /* Also: the controllers may act. Store's loop. */
	enum master_stage stage; /* Store's loop. */
	bool settings_differ;    /* The message was logged. Store's loop. */
	sem_t closed;            /* Posted when a part has closed. */
};

/* ---- callbacks of the store's state ---- */

/* Another member with other ranges would give addresses that this one refuses, so the difference is logged
 * until it is gone. */
static void check_settings(struct master *m, const struct store_status *st)
{
	const struct store_member *self = NULL, *other = NULL;

	for (size_t i = 0; i < st->member_count; i++) {
		if (st->members[i].id == st->member_id)
			self = &st->members[i];
	}
	for (size_t i = 0; i < st->member_count && self != NULL; i++) {
		const struct store_member *x = &st->members[i];

		/* A witness has none, nor has a member that has yet to describe itself. */
		if (self->settings[0] != '\0' && x->settings[0] != '\0' &&
		    strcmp(x->settings, self->settings) != 0)
			other = x;
	}
	if (other != NULL && !m->settings_differ)
		log_error("settings that must be equal on all masters differ",
			  LOG_STR("here", self->settings), LOG_STR("master", other->name),
			  LOG_STR("there", other->settings));
	m->settings_differ = other != NULL;
}

static void follow_hold(struct master *m, enum hold hold)
{
	if (atomic_exchange(&m->is_held, hold != HOLD_NONE) != (hold != HOLD_NONE))
		log_info("the hold of the cluster has changed", LOG_STR("hold", hold_name(hold)));
	if (hold != HOLD_NONE || m->serves_nodes)
		return;
	m->serves_nodes = true;
	session_table_admit(m->sessions);
	if (m->control != NULL)
		control_ready(m->control);
}

static void on_status(void *data)
{
	struct master *m = data;
	const enum hold hold = m->serves_nodes ? HOLD_NONE : hold_read(m->store);
	struct store_status st;

	store_status_get(m->store, &st);
	check_settings(m, &st);
	session_table_note_masters(m->sessions, st.api_urls_digest);
	if (st.ready)
		daemon_wake();
	if (m->vip != NULL)
		vip_hold(m->vip, st.ready && st.role == STORE_LEADER && hold != HOLD_RESTORE);
	if (m->stage != MASTER_STOPPING)
		master_servers_review(m->servers);
	/* A new cluster is not ready before its namespaces and roles exist. */
	if (m->stage == MASTER_STARTING && auth_has_roles(m->auth) && m->settings.settled &&
	    (m->bootstrap != NULL ? api_bootstrap_done(m->bootstrap) : m->config.store_only)) {
		m->stage = MASTER_BOOTSTRAPPED;
		if (!m->config.store_only)
			m->fairness = fairness_keeper_new(m->store_loop, m->store);
	}
	if (m->stage == MASTER_BOOTSTRAPPED || m->stage == MASTER_READY)
		follow_hold(m, hold);
	if (st.ready && m->stage == MASTER_BOOTSTRAPPED) {
		m->stage = MASTER_READY;
		host_notify_send(m->config.name, "READY=1");
		log_info("ready", LOG_STR("member", m->config.name),
			 LOG_HEX("raft_id", st.member_id), LOG_UINT("term", st.term));
	}
}

static void on_roles_post(struct loop_post *post)
{
	on_status(container_of(post, struct master, roles_post));
}

static void on_hold_post(struct loop_post *post)
{
	struct master *m = container_of(post, struct master, hold_post);

	m->is_hold_posted = false;
	on_status(m);
}

static void on_settled_post(struct loop_post *post)
{
	on_status(container_of(post, struct master, settled_post));
}

static void on_broadcast(void *data, struct bytes payload)
{
	struct master *m = data;
	struct err *e;

	if (relay_serve(&m->orders, payload) ||
	    credentials_keeper_receive(&m->credentials, payload))
		return;
	e = session_table_receive(m->sessions, payload, loop_now_ms(m->store_loop));
	if (e != NULL)
		log_warn("a broadcast cannot be read", LOG_ERR(e));
	err_free(e);
	session_table_advance_barrier(m->sessions, m->store, loop_now_ms(m->store_loop));
}

/* On the loop of the authorizer. */
static void on_roles(void *data)
{
	struct master *m = data;

	loop_post(m->store_loop, &m->roles_post, on_roles_post);
}

static void on_watched_change(void *data)
{
	daemon_wake();
}

/* ---- opening ---- */

static void start_watches(struct loop_post *post)
{
	static const struct prefix_watch_ops ops = { .changed = on_watched_change };
	struct master *m = container_of(post, struct master, watch_post);

	for (size_t i = 0; i < ARRAY_SIZE(watched_keys); i++)
		prefix_watch_start(&m->watches[i], m->store, m->auth_loop, watched_keys[i],
				   (struct store_watch_value){ 0 }, &ops, NULL);
}

static int64_t largest_value(const char *key)
{
	return config_key_find(BYTES_STR(key))->max;
}

static struct err *open_store(struct master *m)
{
	const struct config *c = &m->config;
	struct store_peer_config peers[CONFIG_MASTERS_MAX];
	char *addresses[CONFIG_MASTERS_MAX];
	scoped_free char *peer_ca = mem_printf("%s/peer-ca.crt", c->pki);
	scoped_free char *peer_ca_key = mem_printf("%s/peer-ca.key", c->pki);
	scoped_free char *peer_ca_cross = mem_printf("%s/peer-ca-cross.crt", c->pki);
	scoped_free char *listen = mem_address(c->self->listen, c->peer_port);
	scoped_free char *client_url = mem_url(c->self->address, c->etcd_port);
	scoped_free char *peer_url = mem_url(c->self->address, c->peer_port);
	scoped_free char *api_url = mem_url(c->self->address, c->api_port);
	const char *const client_urls[] = { client_url, NULL };
	const char *const peer_urls[] = { peer_url, NULL };
	struct store_config config = {
		.name = c->name,
		.cluster = c->cluster,
		.dir = c->dir,
		.peers = peers,
		.peer_count = c->master_count,
		.join_only = config_is_existing(c),
		.peer_listen = listen,
		.peer_ca_cert = peer_ca,
		.peer_ca_key = peer_ca_key,
		.peer_ca_cross = peer_ca_cross,
		.client_urls = client_urls,
		.peer_urls = peer_urls,
		.api_url = api_url,
		.version = tripod_version,
		.heartbeat_ms = (uint32_t)c->heartbeat_ms,
		.election_ms = (uint32_t)c->election_ms,
		.quota_bytes = c->quota_bytes,
		.compact_age_ms = c->revisions_ms,
		/* The log is replayed before the cluster's settings are known. */
		.timeline = { .age_ms = c->store_only ? 0 : largest_value("historyRetention"),
			      .bytes_max = largest_value("historyBytes"),
			      .keeps = object_key_has_history },
		.vault = &m->vault,
		.mark_encrypted = data_dir_mark_encrypted,
		.loop = m->store_loop,
	};
	scoped_arena a = { 0 };
	const size_t count = c->master_count;
	struct err *e;

	config.settings = cluster_network_text(&a, &c->network);
	for (size_t i = 0; i < count; i++) {
		addresses[i] = mem_address(c->masters[i].address, c->peer_port);
		peers[i] = (struct store_peer_config){ .name = c->masters[i].name,
						       .address = addresses[i] };
	}
	m->vault.pki = c->pki;
	e = master_store_open(config, c->pki, &m->store);
	for (size_t i = 0; i < count; i++)
		free(addresses[i]);
	return e;
}

/*
 * The authorizer builds its snapshots of roles and bindings on a loop of its own: 16,000 bindings
 * take 30 ms, in which the store's loop could not commit. The API loops read the snapshots.
 */
static struct err *open_auth(struct master *m)
{
	scoped_free char *sa_key = mem_printf("%s/sa.key", m->config.pki);
	scoped_free char *sa_pub = mem_printf("%s/sa.pub", m->config.pki);
	scoped_free char *address = mem_address(
		m->config.virtual_ip != NULL ? m->config.virtual_ip : m->config.self->address,
		m->config.api_port);
	const char *const public_keys[] = { sa_pub, NULL };
	const struct api_auth_config config = { .store = m->store,
						.loop = m->auth_loop,
						.sa_key_file = sa_key,
						.sa_public_files = public_keys,
						.token_file = m->config.token_file,
						.external_address = address,
						.on_roles = m->config.store_only ? NULL : on_roles,
						.on_roles_data = m };

	TRY(auth_open(&config, &m->auth));
	if (!m->config.store_only)
		m->bootstrap = api_bootstrap_start(m->store_loop, m->store, on_status, m);
	return NULL;
}

static void choose_safe_mode(void)
{
	size_t count;
	const struct crash *crashes = crash_journal_list(&count);
	const struct crash *last = verdict_safe_mode(crashes, count, system_wall_ms());
	scoped_arena a = { 0 };

	if (last == NULL)
		return;
	safe_mode_set(crash_text(&a, &last->record));
	log_error("starting in safe mode, without controllers and scheduler",
		  LOG_STR("cause", safe_mode_cause(&a)));
}

/* Opens controllers and scheduler. They publish the cluster's CA to pods. */
static struct err *open_control(struct master *m)
{
	scoped_free char *ca_file = mem_printf("%s/ca.crt", m->config.pki);
	scoped_free char *front_proxy_file = mem_printf("%s/front-proxy-ca.crt", m->config.pki);

	struct control_config config = { .store = m->store,
					 .backups = &bucket_store,
					 .keys = &m->config,
					 .manifests = m->config.manifests,
					 .auth = m->auth,
					 .sessions = m->sessions,
					 .health = m->health,
					 .kinds = m->kinds,
					 .agents = m->certificates.tls[CERTIFICATE_AGENT],
					 .front_proxy_cert = m->certificates.front_proxy_cert,
					 .front_proxy_key = m->certificates.front_proxy_key,
					 .aggregated = m->aggregated,
					 .audit = m->audit,
					 .name = m->config.name,
					 .cluster = m->config.cluster,
					 .version = tripod_version,
					 .kubernetes_version = KUBERNETES_VERSION,
					 .endpoint = m->config.virtual_ip,
					 .api_port = m->config.api_port };

	if (m->config.store_only) {
		m->control = control_new(&config);
		return NULL;
	}
	if (m->config.cloud.provider != NULL) {
		config.cloud = &cloud_component;
		config.cloud_settings = &m->config.cloud;
	}
	TRY(file_read(ca_file, ROOT_CA_BYTES_MAX, &m->root_ca));
	buf_add_byte(&m->root_ca, 0);
	config.root_ca = (const char *)m->root_ca.data;
	if (broker_exists(front_proxy_file)) {
		TRY(file_read(front_proxy_file, ROOT_CA_BYTES_MAX, &m->front_proxy_ca));
		buf_add_byte(&m->front_proxy_ca, 0);
		config.front_proxy_ca = (const char *)m->front_proxy_ca.data;
	}
	m->signer = control_signer(m->config.pki, m->auth);
	config.signer = &m->signer.signer;
	choose_safe_mode();
	m->control = control_new(&config);
	return NULL;
}

static void on_own_fitness(void *data)
{
	struct master *m = data;

	master_servers_review(m->servers);
}

static struct err *open_servers(struct master *m)
{
	const struct master_servers_config config = { .config = &m->config,
						      .certificates = &m->certificates,
						      .store = m->store,
						      .vault = &m->vault,
						      .auth = m->auth,
						      .sessions = m->sessions,
						      .kinds = m->kinds,
						      .aggregated = m->aggregated,
						      .audit = m->audit,
						      .login = &m->settings.login,
						      .old_certificates = m->old_certificates,
						      .old_etcd_certificates =
							      m->old_etcd_certificates,
						      .join = &m->authority.join,
						      .orders = &m->orders.handler,
						      .keys = &m->keys.in_use,
						      .vip = m->vip };

	fitness_table_watch(session_table_fitness(m->sessions), on_own_fitness, m);
	return master_servers_open(&config, &m->servers);
}

static void follow_keys(struct master *m)
{
	const struct master_keys_config config = { .pki = m->config.pki,
						   .store = m->store,
						   .auth = m->auth,
						   .certificates = &m->certificates,
						   .old_certificates = m->old_certificates,
						   .old_etcd_certificates =
							   m->old_etcd_certificates,
						   .control = m->control };

	m->keys.config = config;
}

static struct err *follow_settings(struct master *m)
{
	struct arena *a = &m->config.arena;
	const struct value defaults = defaults_record(a, &m->config, NULL);
	struct value objects = value_list();

	m->settings.tuning = (struct master_tuning){ &m->config, m->store, m->store_loop,
						     m->sessions, m->control };
	master_settings_start(&m->settings, m->store, m->auth_loop, &m->config, m->audit);
	if (m->bootstrap == NULL || !m->settings.login.unknown)
		return NULL;
	defaults_add_ingress_class(a, &objects);
	TRY(defaults_add_backups(a, &m->config, &objects));
	api_bootstrap_set_defaults(m->bootstrap, arena_json_text(a, &defaults), objects);
	return NULL;
}

static struct err *keep_encryption(struct master *m)
{
	/* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): follow_settings has set it. */
	const bool by_default = m->settings.tuning.current->encrypt_secrets;

	m->encryption = (struct encryption_keeper){ .store = m->store,
						    .vault = &m->vault,
						    .loop = m->auth_loop,
						    .login = &m->settings.login,
						    .by_default = by_default };
	return encryption_keeper_start(&m->encryption);
}

static void on_revocation(void *data)
{
	struct master *m = data;

	master_servers_expel(m->servers);
}

static void keep_credentials(struct master *m)
{
	m->credentials = (struct credentials_keeper){ m->store,   m->auth,       m->auth_loop,
						      &m->config, on_revocation, m };
	credentials_keeper_start(&m->credentials);
}

static void keep_orders(struct master *m)
{
	m->orders = (struct orders_keeper){ .store = m->store,
					    .loop = m->auth_loop,
					    .sessions = m->sessions,
					    .credentials = &m->credentials,
					    .name = m->config.name,
					    .dir = m->config.dir };
	orders_keeper_init(&m->orders);
}

static void open_health(struct master *m)
{
	const struct health_sources sources = { &m->config, m->store, m->sessions, &m->certificates,
						&m->settings.login };

	m->health = health_monitor_new(&sources);
}

static void open_notifier(struct master *m)
{
	m->notifier = notifier_new(&m->config, m->store, m->health, m->auth_loop);
	m->settings.authority.notifier = m->notifier;
	m->settings.authority.describe_alerts = notifier_describe;
}

static void check_secrets(const struct config *c)
{
	secret_keys_check(c->pki);
	if (c->token_file != NULL)
		secret_file_check(c->token_file);
}

static struct err *open_all(struct master *m, const char *config_path)
{
	const struct config *c = &m->config;
	const struct vip_config vip = { .address = c->virtual_ip,
					.other_address = c->other_virtual_ip,
					.interface = c->interface,
					.own_address = c->self->address };

	TRY(dir_make(c->dir, 0700));
	TRY(data_dir_check(c->dir, "master"));
	TRY(data_dir_make_private(c->dir));
	check_secrets(c);
	TRY(key_files_verify(c->pki));
	TRY(master_certificates_open(&m->certificates, c));
	if (c->virtual_ip != NULL)
		TRY(vip_open(&vip, &m->vip));
	m->store_loop = loop_new("store");
	loop_set_nice(m->store_loop, STORE_NICE);
	m->auth_loop = loop_new("auth");
	m->sessions = session_table_new((uint32_t)c->node_grace_ms);
	m->kinds = custom_kinds_new();
	m->old_certificates = old_certificates_new();
	m->old_etcd_certificates = old_certificates_new();
	m->aggregated = aggregate_documents_new();
	TRY(audit_log_open(&c->audit, &m->audit));
	TRY(open_store(m));
	TRY(master_peers_start(&m->peers, m->store, c, config_path));
	store_renewals_set(m->store, master_renewals(c->renewals_in_memory));
	store_deferral_set(m->store, STORE_DEFERRAL_MS);
	store_broadcast_watch(m->store, on_broadcast, m);
	TRY(open_auth(m));
	open_health(m);
	keep_credentials(m);
	keep_orders(m);
	TRY(open_control(m));
	TRY(follow_settings(m));
	TRY(keep_encryption(m));
	follow_keys(m);
	open_notifier(m);
	master_names_update(m->store, &m->certificates);
	loop_post(m->auth_loop, &m->watch_post, start_watches);
	m->backups = backup_schedule_start(m->store, &m->vault, m->auth_loop, c, config_path,
					   m->certificates.tls[CERTIFICATE_AGENT]);
	store_status_watch(m->store, m->store_loop, on_status, m);
	/* Not on the loop of the store, whose pause would delay Raft's heartbeats. */
	memory_trim_start(&m->memory_trim, m->auth_loop);
	return open_servers(m);
}

/* ---- closing ---- */

static void on_part_closed(void *data)
{
	struct master *m = data;

	sem_post(&m->closed);
}

static void on_bootstrap_closed(void *data)
{
	struct master *m = data;

	fairness_keeper_free(m->fairness);
	sem_post(&m->closed);
}

static void on_close_auth(struct loop_post *post)
{
	struct master *m = container_of(post, struct master, close_post);

	memory_trim_stop(&m->memory_trim);
	for (size_t i = 0; i < ARRAY_SIZE(watched_keys); i++)
		prefix_watch_stop(&m->watches[i]);
	master_settings_stop(&m->settings);
	credentials_keeper_stop(&m->credentials);
	auth_close(m->auth);
	sem_post(&m->closed);
}

static void on_close_fetcher(struct loop_post *post)
{
	struct master *m = container_of(post, struct master, close_post);

	fetcher_close(&m->settings.login.fetcher, on_part_closed, m);
}

static void on_close_control(struct loop_post *post)
{
	struct master *m = container_of(post, struct master, close_post);

	m->stage = MASTER_STOPPING;
	if (m->bootstrap != NULL)
		api_bootstrap_close(m->bootstrap, on_bootstrap_closed, m);
	else
		on_bootstrap_closed(m);
}

static void wait_closed(struct master *m)
{
	while (sem_wait(&m->closed) != 0)
		;
}

static void on_transferred(struct store_transfer *t, const struct err *e)
{
	struct master *m = container_of(t, struct master, transfer);

	if (e != NULL && e->code != ERR_NOT_LEADER)
		log_warn("cannot transfer leadership", LOG_ERR(e));
	sem_post(&m->transferred);
}

/*
 * The first step of a shutdown, because draining may take seconds in which the virtual IP would be
 * unreachable. The next leader takes the address over; meanwhile this master completes its
 * requests. If no other member can lead, the shutdown continues.
 */
static void transfer_leadership(struct master *m)
{
	struct timespec until;

	m->transfer = (struct store_transfer){ .loop = m->store_loop, .done = on_transferred };
	store_transfer_submit(m->store, &m->transfer);
	until = system_deadline(HAND_OVER_MS);
	while (sem_clockwait(&m->transferred, CLOCK_MONOTONIC, &until) != 0 && errno == EINTR)
		;
}

static bool has_other_masters(const struct master *m)
{
	struct store_status st;

	store_status_get(m->store, &st);
	return store_master_count(&st) > 1;
}

static void close_all(struct master *m)
{
	log_info("stopping");
	watchdog_closing();
	progress_slow_begin(); /* The steps below have their own time limits. */
	if (has_other_masters(m)) {
		transfer_leadership(m);
		master_withdraw(&m->config, m->store, m->sessions);
	}
	/* First, since a write of a controller may wait for the image policy. */
	fetcher_stop(&m->settings.login.fetcher);
	control_close(m->control);
	master_servers_close(m->servers);
	bucket_store_end();
	orders_keeper_stop(&m->orders);
	notifier_free(m->notifier);
	health_monitor_free(m->health);
	backup_schedule_stop(m->backups);
	loop_post(m->store_loop, &m->close_post, on_close_control);
	wait_closed(m);
	loop_post(m->auth_loop, &m->close_post, on_close_auth);
	wait_closed(m);
	store_close(m->store, on_part_closed, m);
	wait_closed(m);
	backup_schedule_end(m->backups);
	master_servers_free(m->servers);
	/* After the store, whose files must not wait for a resolver. */
	loop_post(m->auth_loop, &m->close_post, on_close_fetcher);
	wait_closed(m);
	daemon_loop_end(m->auth_loop);
	daemon_loop_end(m->store_loop);
	watchdog_stop();
	/* Keeps the address until now, so that clients that missed the takeover get "connection
	 * refused" at once. */
	vip_close(m->vip);
	control_free(m->control);
	buf_deinit(&m->root_ca);
	buf_deinit(&m->front_proxy_ca);
	session_table_free(m->sessions);
	credentials_keeper_deinit(&m->credentials);
	custom_kinds_free(m->kinds);
	old_certificates_free(m->old_certificates);
	old_certificates_free(m->old_etcd_certificates);
	aggregate_documents_free(m->aggregated);
	master_settings_deinit(&m->settings);
	vault_deinit(&m->vault);
	audit_log_close(m->audit);
	master_certificates_deinit(&m->certificates);
}

/* ---- signals ---- */

static void on_reload(void *data)
{
	struct master *m = data;
	struct err *e = auth_reload(m->auth);
	bool all = e == NULL;

	check_secrets(&m->config);
	if (e != NULL)
		log_error("cannot reload keys and tokens", LOG_ERR(e));
	err_free(e);
	master_certificates_renew(&m->certificates, m->store);
	if (master_certificates_reload(&m->certificates) && all)
		log_info("certificates and keys reloaded");
}

static void on_wake(void *data)
{
	struct master *m = data;
	const bool was_settled = m->settings.settled;

	master_settings_update(&m->settings);
	if (m->settings.settled && !m->config.store_only)
		migration_run(m->store, m->auth_loop, &m->config);
	notifier_update(m->notifier, m->settings.applied);
	if (m->settings.settled && !was_settled)
		loop_post(m->store_loop, &m->settled_post, on_settled_post);
	/* HOLD_KEY is below ORDERS_PREFIX. */
	if (m->is_held && !atomic_exchange(&m->is_hold_posted, true))
		loop_post(m->store_loop, &m->hold_post, on_hold_post);
	master_keys_update(&m->keys);
	credentials_keep_own(&m->credentials);
	master_names_update(m->store, &m->certificates);
	master_peers_save(&m->peers);
	orders_keeper_wake(&m->orders);
	/* An assumed default must not encrypt an existing cluster. */
	m->encryption.by_default = m->settings.tuning.current->encrypt_secrets;
	if (m->settings.settled)
		encryption_keeper_update(&m->encryption);
}

static void on_minute(void *data)
{
	struct master *m = data;

	on_wake(m); /* Again after an error. */
	master_certificates_renew(&m->certificates, m->store);
	master_certificates_check_expiry(&m->certificates);
	credentials_save(&m->credentials);
}

static enum daemon_end run_until_signal(struct master *m)
{
	const struct watchdog_config watchdog = { .limit_ms = (uint64_t)m->config.stall_ms,
						  .store = m->store,
						  .store_loop = m->store_loop,
						  .fitness = session_table_fitness(m->sessions),
						  .vip = m->vip };
	const struct daemon_events events = {
		.on_reload = on_reload, .on_minute = on_minute, .on_wake = on_wake, .data = m
	};

	loop_thread_start(m->store_loop);
	loop_thread_start(m->auth_loop);
	if (m->control != NULL)
		control_start(m->control);
	master_servers_start(m->servers);
	notifier_update(m->notifier, m->settings.applied); /* Also without a majority. */
	watchdog_start(&watchdog);
	return daemon_wait(&events);
}

/* The names were checked when the configuration was read. */
static void set_features(const struct value *names,
			 struct err *(*set)(const char *name, bool on, bool apply))
{
	scoped_arena a = { 0 };

	for (size_t i = 0; i < value_member_count(names); i++)
		err_free(set(arena_text(&a, member_key(value_member_at(names, i))),
			     value_member_at(names, i)->value.boolean, true));
}

/* Settings that modules read from their own headers. No other thread runs yet. [fields: unchecked] */
static void apply_settings(const struct config *c)
{
	cluster_network = c->network;

	set_features(value_get(&c->values, "runtimeConfig"), api_version_set);
	set_features(value_get(&c->values, "featureGates"), feature_gate_set);
}

struct err *master_run(const struct daemon_options *options)
{
	struct master *m = NEW(struct master);
	struct err *e = config_load(options->config, &m->config);
	enum daemon_end end;

	if (e != NULL) {
		free(m);
		return e;
	}
	order_restart_init(m->config.dir);
	if (m->config.self->witness) {
		e = witness_daemon_run(options, &m->config);
		config_deinit(&m->config);
		free(m);
		return e;
	}
	m->authority =
		cluster_authority(&m->config, options->config, &m->settings.tuning, &m->peers);
	sem_init(&m->closed, 0, 0);
	sem_init(&m->transferred, 0, 0);
	daemon_process_init(options, m->config.log_format, m->config.log_level);
	apply_settings(&m->config);
	log_info("starting", LOG_STR("member", m->config.name), LOG_STR("version", tripod_version),
		 LOG_STR("dir", m->config.dir));
	crash_handler_open(m->config.dir, "master", options->restart);
	e = open_all(m, options->config);
	if (e != NULL)
		return e; /* The process exits. */
	end = run_until_signal(m);
	if (end == DAEMON_EXITS)
		host_notify_send(m->config.name, "STOPPING=1");
	close_all(m);
	config_deinit(&m->config);
	sem_destroy(&m->closed);
	sem_destroy(&m->transferred);
	free(m);
	return end == DAEMON_RESTARTS ? daemon_restart("master", options) : NULL;
}
