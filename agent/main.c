/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod agent`, the daemon of a node, or of many hollow nodes.
 *
 * One loop runs the whole agent; the main thread waits for signals. SIGTERM and SIGINT close the
 * session and end the process; containers keep running. SIGHUP reloads the certificates. The
 * service manager is notified (sd_notify) when the cluster reports every node of this process as
 * ready.
 */
#include "agent/main.h"

#include <semaphore.h>
#include <stdatomic.h>
#include <unistd.h>

#define LOG_COMPONENT "agent"
#include "base/backoff.h"
#include "base/log.h"
#include "base/parallel.h"
#include "base/metrics.h"
#include "agent/agent.h"
#include "agent/edge/inherited.h"
#include "agent/server/masters.h"
#include "agent/node/session/connect_limit.h"
#include "agent/node/session/masters_file.h"
#include "api/server/strategy/core/pod_rules.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "daemon/address/follow.h"
#include "daemon/address/rewrite.h"
#include "daemon/config/config.h"
#include "daemon/config/earlier_settings.h"
#include "daemon/control_clock.h"
#include "daemon/crash/agent_report.h"
#include "daemon/crash/agent_watchdog.h"
#include "daemon/crash/handler.h"
#include "daemon/daemon.h"
#include "daemon/data_dir.h"
#include "daemon/expiry.h"
#include "daemon/memory_trim.h"
#include "daemon/host.h"
#include "daemon/identity.h"
#include "daemon/order_keys.h"
#include "daemon/order_launch.h"
#include "daemon/client/renew.h"
#include "daemon/order_restart.h"
#include "daemon/version.h"
#include "daemon/ownership.h"
#include "net/tls/pki.h"
#include "daemon/config/agent_settings.h"

/* Interval at which a node checks whether the CA has changed. */
#define CA_CHECK_MINUTES 10
/* A certificate for a new address is requested after pauses that double, and then every minute. */
#define ADDRESS_RETRY_FIRST_MS 1000
#define ADDRESS_RETRY_LAST_MS  32000

/* Capacity of a hollow node, as in Kubernetes' scheduler_perf. */
#define HOLLOW_CPUS   4
#define HOLLOW_MEMORY (UINT64_C(32) << 30)
/* Hollow nodes that connect at the same time. */
#define HOLLOW_CONNECTS 64
/* Keys of hollow nodes that are read between two reports of progress. */
#define KEYS_AT_ONCE 250

struct daemon {
	struct config_agent config;
	const char *config_path;
	struct loop *loop;
	struct control_clock clock;
	struct memory_trim memory_trim;
	struct loop_timer address_timer;
	uint64_t address_retry_ms;
	struct arena arena;
	const char *programs; /* Directory of the helper programs. */
	struct node_facts facts;
	struct agent_settings settings;
	struct address masters[CONFIG_AGENT_MASTERS_MAX];
	size_t master_count;
	const char *masters_file; /* NULL for hollow nodes. */
	_Atomic uint64_t ca;      /* The CA file that all nodes use (Heartbeat). */
	/* Why the main thread was woken. */
	atomic_bool wants_renewal;
	_Atomic uint64_t open_order; /* Its id; 0 = none. */
	atomic_bool has_become_ready;
	struct connect_limit connects;
	unsigned minutes;
	struct agent_node {
		struct daemon *daemon;
		const char *name;
		struct tls *tls, *server_tls, *tunnel_tls;
		struct agent *agent;
		bool ready; /* The cluster has reported it as ready. */
	} * nodes;
	size_t node_count, ready_count, open_count;
	int64_t progress_ms; /* When progress was last reported. */
	struct loop_post open_post, close_post;
	struct err *error; /* Of opening. */
	sem_t opened, closed;
};

/* The node has one certificate, as client and as server. */
METRIC_WITH(
	client_ttl, .name = "kubelet_certificate_manager_client_ttl_seconds",
	.help = "[ALPHA] Gauge of the TTL (time-to-live) of the Kubelet's client certificate in "
		"seconds",
	.type = METRIC_GAUGE_TYPE, .on_use = true);
METRIC_WITH(server_ttl, .name = "kubelet_certificate_manager_server_ttl_seconds",
	    .help = "[ALPHA] Gauge of the shortest TTL (time-to-live) of the Kubelet's serving "
		    "certificate in seconds",
	    .type = METRIC_GAUGE_TYPE, .on_use = true);
METRIC_WITH(renewal_errors, .name = "kubelet_certificate_manager_client_expiration_renew_errors",
	    .help = "[ALPHA] Counter of certificate renewal errors.", .on_use = true);
METRIC_WITH(server_renewal_errors, .name = "kubelet_server_expiration_renew_errors",
	    .help = "[ALPHA] Counter of certificate renewal errors.", .on_use = true);

/* Progress of many hollow nodes: interval of its messages, and the longest time for the next step. */
#define PROGRESS_MS  2000
#define PROGRESS_MAX "60000000" /* Microseconds. */

static void report_progress(struct daemon *d, const char *what, size_t done)
{
	scoped_free char *state = NULL;
	int64_t now_ms = (int64_t)system_monotonic_ms();

	if (d->config.hollow == 0 || now_ms < d->progress_ms + PROGRESS_MS)
		return;
	d->progress_ms = now_ms;
	state = mem_printf("STATUS=%zu of %zu nodes %s\nEXTEND_TIMEOUT_USEC=" PROGRESS_MAX, done,
			   d->node_count, what);
	host_notify_send(d->config.name, state);
}

/* ---- nodes ---- */

static void on_ready(void *data, bool ready)
{
	struct agent_node *n = data;
	struct daemon *d = n->daemon;

	/* A network provider is installed after the node has registered, and only that makes it Ready. */
	if ((!ready && !config_is_external(d->config.cni)) || n->ready)
		return;
	n->ready = true;
	if (++d->ready_count < d->node_count) {
		report_progress(d, "are ready", d->ready_count);
		return;
	}
	atomic_store(&d->has_become_ready, true);
	host_notify_send(d->config.name, "READY=1");
	log_info("ready", LOG_STR("node", d->config.name), LOG_UINT("nodes", d->node_count));
}

static void on_order(void *data, uint64_t id)
{
	struct agent_node *n = data;

	atomic_store(&n->daemon->open_order, id);
	daemon_wake();
}

static void on_ca(void *data)
{
	struct agent_node *n = data;

	atomic_store(&n->daemon->wants_renewal, true);
	daemon_wake();
}

static void reconfigure_node(void *data, const struct config_agent *keys)
{
	struct agent_node *n = data;

	n->daemon->facts.pods = (uint64_t)keys->max_pods;
	agent_reconfigure(n->agent, keys);
}

static char *on_settings(void *data, const char *json)
{
	struct agent_node *n = data;

	return agent_settings_update(&n->daemon->settings, json, reconfigure_node, n);
}

static bool lacks_address(const struct daemon *d)
{
	return node_certificate_lacks(d->config.pki, d->config.name,
				      node_certificate_address(&d->config));
}

static void on_address_timer(struct loop_timer *timer)
{
	struct daemon *d = container_of(timer, struct daemon, address_timer);

	atomic_store(&d->wants_renewal, true);
	daemon_wake();
	d->address_retry_ms = backoff_next(d->address_retry_ms, ADDRESS_RETRY_FIRST_MS, UINT64_MAX);
	if (d->address_retry_ms <= ADDRESS_RETRY_LAST_MS)
		loop_timer_start(timer, d->address_retry_ms);
}

/* Masters refuse a certificate outside of its validity period. */
static void warn_of_times(const char *cert)
{
	struct err *e = identity_check_certificate(cert);

	if (e != NULL)
		log_error("masters will refuse this node: correct the clock, or issue its "
			  "certificate again",
			  LOG_ERR(e));
	err_free(e);
}

/* Any thread, after the first node has been opened. */
static struct err *open_tls(void *data, size_t node)
{
	struct daemon *d = data;
	struct agent_node *n = &d->nodes[node];
	const char *pki = d->config.pki;
	scoped_free char *cert = mem_printf("%s/%s.crt", pki, n->name);
	scoped_free char *key = mem_printf("%s/%s.key", pki, n->name);
	scoped_free char *ca = mem_printf("%s/ca.crt", pki);
	static const char *const alpn[] = { "h2", NULL };
	static const char *const tunnel_alpn[] = { "http/1.1", NULL };
	static const char *const server_alpn[] = { "h2", "http/1.1", NULL };
	struct tls_config config = {
		.cert_file = cert, .key_file = key, .ca_file = ca, .resumes = true, .alpn = alpn
	};

	/* Hollow nodes have the same CA, and certificates of the same age. */
	if (n != d->nodes) {
		config.ca_file = NULL;
		config.ca_of = d->nodes->tls;
	} else {
		warn_of_times(cert);
		warn_of_times(ca);
	}
	TRY(tls_open(&config, &n->tls));
	if (d->config.hollow > 0)
		return NULL;
	config.alpn = tunnel_alpn;
	if (d->config.tunnel)
		TRY(tls_open(&config, &n->tunnel_tls));
	config.server = true;
	config.resumes = false;
	config.client_cert_optional = true; /* A missing identity is reported by name. */
	config.alpn = server_alpn;
	return tls_open(&config, &n->server_tls);
}

static struct err *open_tls_of_nodes(struct daemon *d)
{
	d->progress_ms = (int64_t)system_monotonic_ms(); /* A quick start reports nothing. */
	TRY(open_tls(d, 0));
	for (size_t done = 1; done < d->node_count; done += KEYS_AT_ONCE) {
		report_progress(d, "are prepared", done);
		TRY(parallel_range_run(done, min(done + KEYS_AT_ONCE, d->node_count), open_tls, d));
	}
	return NULL;
}

static struct err *open_node(struct daemon *d, struct agent_node *n)
{
	const struct agent_config config = {
		.loop = d->loop,
		.clock = &d->clock.clock,
		.keys = &d->config,
		.name = n->name,
		.version = tripod_version,
		.kubernetes_version = KUBERNETES_VERSION,
		.tls = n->tls,
		.masters = d->masters,
		.master_count = d->master_count,
		.masters_file = d->masters_file,
		.connects = d->config.hollow > 0 ? &d->connects : NULL,
		.facts = &d->facts,
		.tunnel_tls = n->tunnel_tls,
		.ca = &d->ca,
		.machine = { .file = d->config_path,
			     .programs = d->programs,
			     .validate_pod = check_pod,
			     .server_tls = n->server_tls },
		.on_ca = on_ca,
		.on_order = d->config.hollow == 0 ? on_order : NULL,
		.on_settings = on_settings,
		.on_ready = on_ready,
		.data = n,
	};
	struct err *e;

	e = agent_open(&config, &n->agent);
	d->open_count += n->agent != NULL; /* Also called after a partly failed open. */
	return e;
}

static void on_open(struct loop_post *post)
{
	struct daemon *d = container_of(post, struct daemon, open_post);

	for (size_t i = 0; i < d->node_count && d->error == NULL; i++)
		d->error = open_node(d, &d->nodes[i]);
	sem_post(&d->opened);
}

static void on_node_closed(void *data)
{
	struct daemon *d = data;

	if (--d->open_count == 0)
		sem_post(&d->closed);
}

static void on_close(struct loop_post *post)
{
	struct daemon *d = container_of(post, struct daemon, close_post);

	memory_trim_stop(&d->memory_trim);
	loop_timer_stop(&d->address_timer);
	if (d->open_count == 0)
		sem_post(&d->closed);
	for (size_t i = 0; i < d->node_count; i++) {
		if (d->nodes[i].agent != NULL)
			agent_close(d->nodes[i].agent, on_node_closed, d);
	}
}

/* ---- the process ---- */

static struct err *prepare_process(struct daemon *d)
{
	const struct config_agent *c = &d->config;

	edge_inherited_end();
	TRY(ownership_check_outside(c->dir));
	TRY(dir_make(c->dir, 0755));
	TRY(data_dir_check(c->dir, "agent"));
	secret_keys_check(c->pki);
	TRY(host_programs(&d->arena, &d->programs));
	node_facts_read(&d->arena, c->dir, &d->facts);
	if (c->hollow > 0) {
		d->facts.cpus = HOLLOW_CPUS;
		d->facts.memory_bytes = HOLLOW_MEMORY;
	}
	d->facts.pods = (uint64_t)c->max_pods;
	d->facts.reserved_cpu_milli = c->reserved_cpu_milli;
	d->facts.reserved_memory_bytes =
		c->reserved_memory_bytes +
		eviction_threshold_amount(&c->eviction.of[EVICTION_MEMORY], d->facts.memory_bytes);
	d->facts.reserved_storage_bytes =
		c->reserved_storage_bytes +
		eviction_threshold_amount(&c->eviction.of[EVICTION_NODEFS], d->facts.storage_bytes);
	TRY(agent_settings_init(&d->settings, d->config_path, c));
	for (size_t i = 0; i < c->master_count; i++)
		TRY(err_wrap(address_parse(c->masters[i], &d->masters[i]), "masters[%zu]", i));
	d->master_count = c->master_count;
	if (c->hollow == 0) {
		d->masters_file = arena_printf(&d->arena, "%s/masters", c->dir);
		d->master_count = masters_file_read(d->masters_file, d->masters, d->master_count,
						    ARRAY_SIZE(d->masters));
	}
	agent_report_crashes(c, d->masters, d->master_count);
	connect_limit_init(&d->connects, HOLLOW_CONNECTS);
	d->node_count = c->hollow > 0 ? (size_t)c->hollow : 1;
	d->nodes = arena_zalloc(&d->arena, d->node_count * sizeof(*d->nodes));
	for (size_t i = 0; i < d->node_count; i++) {
		d->nodes[i].daemon = d;
		d->nodes[i].name =
			c->hollow > 0 ? arena_printf(&d->arena, "%s-%zu", c->name, i + 1) : c->name;
	}
	return open_tls_of_nodes(d);
}

static void stop_agent(struct daemon *d)
{
	for (size_t i = 0; i < d->node_count; i++) {
		tls_unref(d->nodes[i].tls);
		tls_unref(d->nodes[i].server_tls);
		tls_unref(d->nodes[i].tunnel_tls);
	}
	arena_deinit(&d->arena);
	agent_settings_deinit(&d->settings);
	config_agent_deinit(&d->config);
	sem_destroy(&d->opened);
	sem_destroy(&d->closed);
	free(d);
}

static void wait_until(sem_t *sem)
{
	while (sem_wait(sem) != 0)
		;
}

static void reload_certificates(struct daemon *d)
{
	bool all = true;

	for (size_t i = 0; i < d->node_count; i++) {
		struct tls *const contexts[] = { d->nodes[i].tls, d->nodes[i].server_tls,
						 d->nodes[i].tunnel_tls };

		all = daemon_certificates_reload(contexts, ARRAY_SIZE(contexts)) && all;
	}
	if (all)
		log_info("certificates reloaded");
}

static struct renewal get_renewal(struct daemon *d, size_t node)
{
	return (struct renewal){ .pki = d->config.pki,
				 .node = d->nodes[node].name,
				 .address = node_certificate_address(&d->config),
				 .fallback_server = d->config.fallback_server };
}

/* The certificate of the first node is renewed last, so it stands for all. */
static void note_ca(struct daemon *d)
{
	const struct renewal renewal = get_renewal(d, 0);

	atomic_store(&d->ca, node_certificate_ca(&renewal));
}

/* Those of hollow nodes are replaced only when the CA changes; otherwise `tripod lab up` renews them. */
static void renew_certificates(struct daemon *d)
{
	struct address masters[SESSION_MASTERS_MAX];
	struct err *e = NULL;
	size_t count = 0;
	bool any = false;

	/* First those that the session has saved, since masters move and leave. */
	if (d->masters_file != NULL)
		count = masters_file_read(d->masters_file, masters, 0, ARRAY_SIZE(masters));
	count = masters_file_merge(masters, count, ARRAY_SIZE(masters), d->masters,
				   d->master_count);
	for (size_t i = d->node_count; i > 0 && e == NULL; i--) {
		struct renewal renewal = get_renewal(d, i - 1);
		bool changed;

		renewal.masters = masters;
		renewal.master_count = count;
		e = node_certificate_renew(&renewal, &changed);
		any = any || changed;
	}
	metric_add(&renewal_errors, e != NULL);
	metric_add(&server_renewal_errors, e != NULL);
	if (e != NULL)
		log_warn("cannot renew the certificate of the node", LOG_ERR(e));
	err_free(e);
	if (any)
		reload_certificates(d);
	note_ca(d);
}

static void on_wake(void *data)
{
	struct daemon *d = data;
	const uint64_t order = atomic_exchange(&d->open_order, 0);

	if (order != 0) {
		order_keys_save(d->config_path, &d->config);
		order_launch_for(order);
	}
	if (atomic_exchange(&d->wants_renewal, false))
		renew_certificates(d);
}

static void on_reload(void *data)
{
	struct daemon *d = data;

	reload_certificates(d);
	/* Hollow nodes have the certificates that `tripod lab up` issues. */
	if (d->config.hollow == 0)
		renew_certificates(d);
}

static void measure_certificate(const struct daemon *d)
{
	scoped_free char *cert = mem_printf("%s/%s.crt", d->config.pki, d->config.name);
	struct pki_names names;
	scoped_arena a = { 0 };
	struct err *e;

	e = pki_read_certificate(cert, &a, &names);
	if (e == NULL) {
		int64_t left_s = names.not_after_s - system_wall_s();

		metric_set(&client_ttl, left_s);
		metric_set(&server_ttl, left_s);
	}
	err_free(e); /* Its user reports the error. */
}

/* A worker cannot tell an agent that is late from one that cannot start. */
static void keep_working_settings(struct daemon *d)
{
	if (atomic_load(&d->has_become_ready) && !order_restart_is_due())
		earlier_settings_withdraw(d->config.dir);
}

static void on_minute(void *data)
{
	struct daemon *d = data;
	const char *const paths[] = { d->config.pki };
	scoped_free char *cert = mem_printf("%s/%s.crt", d->config.pki, d->config.name);

	if (d->config.hollow > 0)
		return;
	keep_working_settings(d);
	expiry_check(paths, ARRAY_SIZE(paths));
	if (d->minutes++ % CA_CHECK_MINUTES == 0 || pki_is_due(cert, system_wall_s()) ||
	    lacks_address(d))
		renew_certificates(d);
	measure_certificate(d);
}

static struct err *on_masters(void *data, const struct value *masters, bool *ret_restarts)
{
	const struct daemon *d = data;

	TRY(rewrite_agent_masters(d->config_path, masters));
	*ret_restarts = value_count(masters) != d->config.master_count;
	for (size_t i = 0; i < d->config.master_count; i++)
		*ret_restarts |= !value_is(value_at(masters, i), d->config.masters[i]);
	if (*ret_restarts)
		daemon_restart_request();
	return NULL;
}

static struct err *run_until_signal(struct daemon *d, enum daemon_end *ret_end)
{
	const struct daemon_events events = {
		.on_reload = on_reload, .on_minute = on_minute, .on_wake = on_wake, .data = d
	};

	d->loop = loop_new("agent");
	control_clock_init(&d->clock, d->loop);
	note_ca(d);
	if (d->config.hollow == 0)
		measure_certificate(d);
	memory_trim_start(&d->memory_trim, d->loop);
	loop_timer_init(&d->address_timer, d->loop, on_address_timer);
	if (lacks_address(d))
		loop_timer_start(&d->address_timer, 0);
	server_masters_set_handler(on_masters, d);
	loop_thread_start(d->loop);
	agent_watchdog_start("agent");
	loop_post(d->loop, &d->open_post, on_open);
	wait_until(&d->opened);
	if (d->error == NULL)
		*ret_end = daemon_wait(&events);
	else
		log_error("cannot start", LOG_ERR(d->error));
	log_info("stopping");
	if (*ret_end == DAEMON_EXITS)
		host_notify_send(d->config.name, "STOPPING=1");
	loop_post(d->loop, &d->close_post, on_close);
	wait_until(&d->closed);
	agent_watchdog_stop();
	daemon_loop_end(d->loop);
	if (*ret_end == DAEMON_RESTARTS && !order_restart_is_due())
		unlink(d->masters_file); /* Those of the old network. */
	keep_working_settings(d);
	if (order_restart_is_due() && order_restart_has_pending())
		earlier_settings_save(&d->config);
	return d->error;
}

struct err *agent_main(const struct daemon_options *options)
{
	enum daemon_end end = DAEMON_EXITS;
	struct daemon *d;
	struct err *e;

	TRY(daemon_log_end(follow_agent_address(options->config)));
	d = NEW(struct daemon);
	e = config_agent_load(options->config, &d->config);
	if (e != NULL) {
		free(d);
		return daemon_log_end(e);
	}
	d->config_path = options->config;
	sem_init(&d->opened, 0, 0);
	sem_init(&d->closed, 0, 0);
	host_notify_status(
		"waiting for a master, and for the node to be Ready; see 'tripod check'");
	order_launch_init("agent", options->config);
	order_restart_init(d->config.dir);
	daemon_process_init(options, d->config.log_format, d->config.log_level);
	log_info("starting", LOG_STR("node", d->config.name), LOG_STR("version", tripod_version),
		 LOG_STR("dir", d->config.dir));
	earlier_settings_apply(options->config, &d->config);
	crash_handler_open(d->config.dir, "agent", getenv(AGENT_RESTART_VARIABLE) != NULL);
	host_notify_take(); /* Only now: an agent that restarts itself needs the socket again. */
	e = prepare_process(d);
	if (e == NULL)
		e = run_until_signal(d, &end);
	stop_agent(d);
	return end == DAEMON_RESTARTS ? daemon_restart("agent", options) : daemon_log_end(e);
}
