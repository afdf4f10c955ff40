/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: findings -> alert_step -> webhook -> record, for two groups of alerts.
 *
 * All masters time the faults of the cluster, but only the leader sends them. Their record is in the
 * store, so the next leader continues from it. Each master sends its own faults, among them the loss
 * of the majority, and keeps that record in a file.
 *
 * A record is saved after its message was delivered, so a crash repeats a message and loses none. A
 * record that cannot be saved, as on a full disk, is used from memory. [fields: unchecked]
 */
#define LOG_COMPONENT "alerts"
#include "master/alerts/notifier.h"

#include <semaphore.h>
#include <urcu/urcu-memb.h>

#include "api/machinery/codec/json.h"
#include "api/server/hold.h"
#include "api/server/request.h"
#include "base/backoff.h"
#include "base/log.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "master/alerts/findings.h"
#include "master/alerts/webhook.h"
#include "master/blocking_write.h"

#define RECORD_KEY       CLUSTER_SETTINGS_KEY "-alerts"
#define RECORD_FILE      "%s/alerts.json"
#define RECORD_BYTES_MAX (1 << 20)
#define ROUND_MS_MAX     INT64_C(30000)
#define RETRY_ROUNDS_MAX 10
#define JUDGING_SHARE    50 /* A pause is at least so many times as long as the judging before it, */
#define PAUSE_MS_MAX                                                                               \
	UINT64_C(60000) /* but objects that are hard to judge put off no alert for longer. */

struct group {
	char *record, *pending; /* JSON; NULL: empty. */
	bool is_unsaved;
};

struct notifier {
	const struct config *config;
	struct store *store;
	struct health_monitor *health;
	struct loop *loop;
	pthread_t thread;
	bool has_thread;
	int64_t settings_revision; /* Main thread. */
	sem_t wake;
	atomic_bool stopping;
	_Atomic int64_t tests_requested;
	pthread_mutex_t lock;
	char *report; /* JSON; under the lock. */
	/* The rest belongs to the thread. */
	struct group cluster, own;
	uint64_t led_term; /* In the previous round; 0: it did not lead. */
	uint64_t retry_at_ms, retry_ms;
	int64_t tests_done;
	struct err *failure, *test_failure;
};

struct round {
	struct notifier *n;
	struct arena *a;
	struct alert_settings settings;
	struct health_round health;
	struct findings findings;
	uint64_t pause_ms;
	struct value alerts; /* For the report. */
	bool has_news;
};

/* A damaged record counts as empty, which repeats its alerts. */
static struct value parse_object(struct arena *a, const char *json)
{
	struct value v;
	scoped_err struct err *e = json_parse(a, BYTES_STR(json ?: "{}"), &v);

	if (e != NULL || v.type != VALUE_OBJECT)
		return value_object();
	json_numbers(&v);
	return v;
}

static void replace_text(char **place, const char *text)
{
	free(*place);
	*place = mem_strdup(text);
}

static const char *read_stored(struct notifier *n, struct arena *a, const char *key)
{
	struct store_kv *kv = store_get_now(n->store, BYTES_STR(key), NULL);
	const char *text = kv != NULL ? arena_text(a, store_kv_value(kv)) : "{}";

	store_kv_unref(kv);
	return text;
}

/* ---- messages ---- */

static struct err *post_message(struct round *r, const struct alert_decision *d)
{
	const char *cluster = r->n->config->cluster;

	return alert_webhook_post(&r->settings,
				  alert_message_make(r->a, r->settings.format, cluster, d),
				  &r->n->stopping);
}

static bool deliver_news(struct round *r, const struct alert_decision *d)
{
	struct notifier *n = r->n;

	r->has_news = true;
	if (system_monotonic_ms() < n->retry_at_ms)
		return false;
	err_free(n->failure);
	n->failure = post_message(r, d);
	if (n->failure == NULL) {
		log_info("sent a message", LOG_UINT("firing", d->firing.len),
			 LOG_UINT("resolved", d->resolved.len));
		return true;
	}
	log_warn("cannot send a message", LOG_ERR(n->failure));
	n->retry_ms = backoff_next(n->retry_ms, r->pause_ms, RETRY_ROUNDS_MAX * r->pause_ms);
	n->retry_at_ms = system_monotonic_ms() + n->retry_ms;
	return false;
}

static void send_test(struct round *r)
{
	const char *name = r->n->config->name;
	struct alert_decision d = { .record = value_object(),
				    .firing = value_object(),
				    .group = "test" };
	struct value *alert =
		value_need_object(r->a, &d.firing, arena_printf(r->a, "Test %s", name));

	value_set_str(r->a, alert, "summary", arena_printf(r->a, "%s reaches this webhook", name));
	value_set(r->a, alert, "since", value_int(system_wall_ms()));
	value_set(r->a, &d.record, "alerts", d.firing);
	r->n->tests_done = r->n->tests_requested;
	err_free(r->n->test_failure);
	r->n->test_failure = post_message(r, &d);
	if (r->n->test_failure != NULL)
		return;
	/* A receiver may keep an incident open until its alert is resolved. */
	d.resolved = d.firing;
	d.firing = d.record = value_object();
	value_set(r->a, &d.record, "sent", value_int(system_wall_ms()));
	r->n->test_failure = post_message(r, &d);
}

/* ---- groups ---- */

/* `name` NULL: another master sends this group. */
static void run_group(struct round *r, struct group *g, struct value findings, const char *name)
{
	const struct value record = parse_object(r->a, g->record);
	const struct value pending = parse_object(r->a, g->pending);
	const struct value *alerts;
	struct alert_decision d;

	alert_findings_hold(r->a, &record, &r->findings, &findings);
	d = alert_step(r->a,
		       &(struct alert_input){ &r->settings, &findings, &record, &pending,
					      (int64_t)system_monotonic_ms(), system_wall_ms() });
	alerts = value_get(&d.record, "alerts");
	d.group = name;
	replace_text(&g->pending, arena_json_text(r->a, &d.pending));
	for (size_t i = 0; i < value_member_count(alerts); i++)
		value_set_key(r->a, &r->alerts, member_key(value_member_at(alerts, i)),
			      value_member_at(alerts, i)->value);
	if (name != NULL && d.firing.len + d.resolved.len > 0 && deliver_news(r, &d)) {
		replace_text(&g->record, arena_json_text(r->a, &d.record));
		g->is_unsaved = true;
	}
}

static void store_record(struct notifier *n, struct arena *a)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	scoped_err struct err *e = NULL;
	struct commit commit = { .txn = TRIPOD__LOG__TXN__INIT };

	commit_put(a, &commit, RECORD_KEY, BYTES_STR(n->cluster.record));
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &commit.txn;
	command.leader_term = n->led_term;
	e = blocking_write(n->store, n->loop, &command);
	n->cluster.is_unsaved = e != NULL;
}

/* A new leader lets one round pass, in which it applies the last record of its predecessor. */
static void run_cluster_group(struct round *r)
{
	struct notifier *n = r->n;
	struct value findings = alert_findings_select(r->a, &r->findings, false, &r->settings);
	struct store_status st;
	bool sends;

	store_status_get(n->store, &st);
	sends = st.ready && st.role == STORE_LEADER && st.term == n->led_term;
	n->led_term = st.role == STORE_LEADER ? st.term : 0;
	n->cluster.is_unsaved &= sends;
	if (!n->cluster.is_unsaved)
		replace_text(&n->cluster.record, read_stored(n, r->a, RECORD_KEY));
	if (!r->health.has_probes) {
		const struct value record =
			parse_object(r->a, arena_strdup(r->a, n->cluster.record));

		alert_findings_assume(r->a, &record, &findings);
	}
	run_group(r, &n->cluster, findings, sends ? "cluster" : NULL);
	if (n->cluster.is_unsaved)
		store_record(n, r->a);
}

static void run_own_group(struct round *r)
{
	struct notifier *n = r->n;
	const char *path = arena_printf(r->a, RECORD_FILE, n->config->dir);
	scoped_err struct err *e = NULL;

	if (n->own.record == NULL)
		n->own.record = mem_strdup(file_read_text(r->a, path, RECORD_BYTES_MAX));
	run_group(r, &n->own, alert_findings_select(r->a, &r->findings, true, &r->settings),
		  arena_printf(r->a, "masters/%s", n->config->name));
	if (n->own.is_unsaved)
		e = file_replace_durably(path, BYTES_STR(n->own.record), 0600);
	n->own.is_unsaved = e != NULL;
}

/* ---- the thread ---- */

static void publish_report(struct round *r)
{
	struct value report = value_object();
	struct notifier *n = r->n;
	const char *problem = n->failure != NULL && r->has_news ? n->failure->message : NULL;

	value_set(r->a, &report, "alerts", r->alerts);
	value_set(r->a, &report, "tested", value_int(n->tests_done));
	value_set_nonempty(r->a, &report, "problem", problem);
	health_monitor_set_alert_problem(n->health, problem);
	if (n->test_failure != NULL)
		value_set_str(r->a, &report, "testProblem", n->test_failure->message);
	pthread_mutex_lock(&n->lock);
	replace_text(&n->report, arena_json_text(r->a, &report));
	pthread_mutex_unlock(&n->lock);
}

static void judge_cluster(struct round *r)
{
	const uint64_t begun_us = system_thread_cpu_us(pthread_self());

	/* Some notices need the same lists as workloads, such as the events of elections. */
	r->health = (struct health_round){ (uint64_t)r->settings.for_ms,
					   r->settings.workloads || r->settings.notices };
	r->findings = health_monitor_round(r->n->health, r->a, &r->health);
	r->health.cpu_us += system_thread_cpu_us(pthread_self()) - begun_us;
	r->pause_ms = max((uint64_t)min(r->settings.for_ms / 5, ROUND_MS_MAX),
			  JUDGING_SHARE * r->health.cpu_us / 1000);
	r->pause_ms = min(r->pause_ms, PAUSE_MS_MAX);
}

/* Returns the time until the next round; 0: there is no valid setting. */
static uint64_t run_round(struct notifier *n)
{
	scoped_arena a = { 0 };
	struct round r = { n, &a, .alerts = value_object() };
	const struct value all = parse_object(&a, read_stored(n, &a, CLUSTER_SETTINGS_KEY));
	scoped_err struct err *e =
		alert_settings_read(&a, value_get(&all, ALERTS_SETTING), &r.settings);
	bool is_rehearsal;

	if (e != NULL) {
		replace_text(&n->own.pending, "{}");
		replace_text(&n->cluster.pending, "{}");
		health_monitor_set_alert_problem(n->health, NULL);
		return 0;
	}
	/* A rehearsal must neither probe the real nodes nor report them as lost. */
	is_rehearsal = hold_read(n->store) == HOLD_RESTORE;
	if (is_rehearsal)
		r.pause_ms = ROUND_MS_MAX;
	else
		judge_cluster(&r);
	if (n->stopping) /* The judgement may have been abandoned. */
		return 0;
	if (n->tests_done != n->tests_requested)
		send_test(&r);
	if (!is_rehearsal) {
		run_own_group(&r);
		run_cluster_group(&r);
	}
	if (!r.has_news)
		n->retry_ms = 0;
	publish_report(&r);
	return r.pause_ms;
}

static void *run_thread(void *data)
{
	struct notifier *n = data;

	pthread_setname_np(pthread_self(), "alerts");
	urcu_memb_register_thread();
	while (!n->stopping) {
		const uint64_t pause_ms = run_round(n);
		const struct timespec until = system_deadline(pause_ms);

		if ((pause_ms == 0 ? sem_wait(&n->wake)
				   : sem_clockwait(&n->wake, CLOCK_MONOTONIC, &until)) == 0)
			n->retry_at_ms = 0; /* The URL may have been corrected. */
	}
	urcu_memb_unregister_thread();
	return NULL;
}

struct notifier *notifier_new(const struct config *config, struct store *store,
			      struct health_monitor *health, struct loop *loop)
{
	struct notifier *n = NEW(struct notifier);

	n->config = config;
	n->store = store;
	n->health = health;
	n->loop = loop;
	sem_init(&n->wake, 0, 0);
	pthread_mutex_init(&n->lock, NULL);
	return n;
}

void notifier_update(struct notifier *n, const struct store_kv *settings)
{
	scoped_arena a = { 0 };
	struct value all;

	if (settings == NULL || settings->mod_revision == n->settings_revision)
		return;
	n->settings_revision = settings->mod_revision;
	err_free(cluster_settings_parse(&a, settings, &all));
	if (n->has_thread) {
		sem_post(&n->wake);
	} else if (value_get(&all, ALERTS_SETTING) != NULL) {
		ASSERT(pthread_create(&n->thread, NULL, run_thread, n) == 0);
		n->has_thread = true;
	}
}

struct value notifier_describe(struct notifier *n, struct arena *a, bool test)
{
	struct value report;

	pthread_mutex_lock(&n->lock);
	report = parse_object(a, n->report);
	pthread_mutex_unlock(&n->lock);
	if (test) {
		value_set(a, &report, "requested", value_int(++n->tests_requested));
		sem_post(&n->wake);
	}
	return report;
}

void notifier_free(struct notifier *n)
{
	n->stopping = true;
	health_monitor_stop(n->health);
	sem_post(&n->wake);
	if (n->has_thread)
		pthread_join(n->thread, NULL);
	free(n->cluster.record);
	free(n->cluster.pending);
	free(n->own.record);
	free(n->own.pending);
	free(n->report);
	err_free(n->failure);
	err_free(n->test_failure);
	sem_destroy(&n->wake);
	pthread_mutex_destroy(&n->lock);
	free(n);
}
