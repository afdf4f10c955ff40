/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: facts of this master (+ answers of agents) -> a judgement in a child process -> findings. [fields: unchecked]
 *
 * One thread has three jobs, in this order: an examination for a rollout, the periodic probes, and a
 * new report for readers. A reader gets the last report at once, and causes the next one. Agents are
 * reached through this master's own local socket, like any client's request, so also behind NAT.
 *
 * A full examination may take minutes, so it has a second thread.
 *
 * Nothing is stored. If the socket or an agent does not answer, that is a finding.
 */
#include "master/health/monitor.h"

#include <pthread.h>
#include <urcu/urcu-memb.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/server/state/health_report.h"
#include "base/crash/journal.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "daemon/daemon.h"
#include "health/examine/examination.h"
#include "health/process/coverage.h"
#include "master/health/full_step.h"
#include "master/health/metric.h"
#include "master/health/peers.h"
#include "master/health/reader_step.h"
#include "master/health/watch_step.h"

/* Connecting a probe pod writes to the node's disk, so it stays from one time to the next. */
#define KEEP_POD_MS   ((int64_t)WATCH_CURRENT_MS)
#define PEERS_MAX     4
#define REPORT_MIN_MS UINT64_C(2000)   /* A report is used for at least so long, */
#define REPORT_SHARE  50               /* and for so many times as long as it has computed, */
#define REPORT_USE_MS UINT64_C(60000)  /* up to this, since one namespace can make it costly. */
#define REPORT_MAX_MS UINT64_C(600000) /* An older one is not shown. */
#define PROBE_GAP_MS  UINT64_C(60000)  /* Before an examination that any user may ask for. */
#define POLL_PAUSE_MS 10000            /* After that, the next request is of another dashboard. */
#define SHOWN_MAX     200              /* Items of each list of a report. */
#define NAMED_MAX     20               /* Places of each item. */

enum thread_state { THREAD_UNUSED, THREAD_RUNNING, THREAD_ENDED, THREAD_CLOSED };

struct worker {
	struct health_monitor *monitor;
	/* With the lock, which it releases meanwhile. Returns whether there was a job. */
	bool (*run_job)(struct health_monitor *m);
	pthread_t thread;
	enum thread_state state;
};

struct health_monitor {
	struct health_source source;
	struct health_sources from;
	uint64_t started_ms;
	atomic_bool is_stopping;
	struct {
		struct arena arena;
		struct findings found;
	} last;               /* Of the last report; only its thread uses it. */
	pthread_mutex_t lock; /* For the rest. */
	struct {
		struct arena arena;
		struct value value;
	} unjudged[HEALTH_FOR_DOCTOR + 1]; /* Of the last judgement with each need. */
	struct worker quick_worker, full_worker;
	char *alert_problem;
	struct {
		uint64_t requested, begun, done; /* Tickets. */
		char *machine;
		struct arena arena;
		struct findings result;
	} examination;
	struct {
		uint64_t ticket, last_ms;
	} poller; /* The dashboard that has asked for a full examination. */
	struct {
		uint64_t requested, done; /* Tickets. */
		struct watch_schedule schedule;
		struct arena arena;
		struct full_result result;
	} full;
	struct {
		bool is_wanted; /* Until it has ended. */
		struct watch_schedule schedule;
		char *facts; /* JSON: `machines` and `leftOut`. */
	} watch;
	struct {
		bool is_wanted;
		uint64_t made_ms, renew_at_ms;
		uint64_t full_ticket; /* Of the last full examination that it includes. */
		char *json, *metrics;
		struct arena arena;
		struct findings shown;
	} report;
};

/* 0: this master does not lead. */
static uint64_t read_led_term(const struct health_monitor *m)
{
	struct store_status st;

	store_status_get(m->from.store, &st);
	return st.ready && st.role == STORE_LEADER ? st.term : 0;
}

/* 0: this master has no leader. */
static uint64_t read_term(const struct health_monitor *m)
{
	struct store_status st;

	store_status_get(m->from.store, &st);
	return st.ready ? st.term : 0;
}

static void replace_text(char **place, const char *text)
{
	free(*place);
	*place = text != NULL ? mem_strdup(text) : NULL;
}

/* ---- facts ---- */

static struct value describe_master(struct health_monitor *m, struct arena *a)
{
	struct value own = health_facts_of_master(a, &m->from);

	pthread_mutex_lock(&m->lock);
	if (m->alert_problem != NULL)
		value_set_str(a, value_get(&own, "member"), "alertProblem",
			      arena_strdup(a, m->alert_problem));
	pthread_mutex_unlock(&m->lock);
	return own;
}

/* conclude_judgement must follow. */
static struct health_input *begin_judgement(struct health_monitor *m, struct arena *a,
					    enum health_need need)
{
	const struct value own = describe_master(m, a);
	const uint64_t now_ms = system_monotonic_ms();
	struct health_input *in = ARENA_NEW(a, struct health_input);
	struct value earlier;

	in->judgement = (struct judgement){ a, value_object(), &m->is_stopping };
	in->facts = health_facts_of_cluster(a, &m->from, &own, now_ms - m->started_ms);
	in->need = need;
	pthread_mutex_lock(&m->lock);
	earlier = value_copy_deep(a, &m->unjudged[need].value);
	pthread_mutex_unlock(&m->lock);
	for (size_t i = 0; i < value_member_count(&earlier); i++) {
		const struct member *item = value_member_at(&earlier, i);

		if ((uint64_t)value_integer(value_get(&item->value, "retryAtMs")) > now_ms)
			value_set_key(a, &in->judgement.unjudged, member_key(item), item->value);
	}
	health_input_read(in, m->from.store);
	return in;
}

static struct findings conclude_judgement(struct health_monitor *m, struct health_input *in)
{
	const struct findings found = judgement_find(&in->judgement, &in->facts);
	struct arena *kept = &m->unjudged[in->need].arena;

	pthread_mutex_lock(&m->lock);
	arena_deinit(kept);
	*kept = (struct arena){ 0 };
	m->unjudged[in->need].value = value_copy_deep(kept, &in->judgement.unjudged);
	pthread_mutex_unlock(&m->lock);
	health_input_end(in);
	return found;
}

static bool is_ready(const struct value *node)
{
	return condition_is(value_get(node, "status"), "Ready", "True");
}

/* Returns whether there are current ones. Those of a node that has failed since are dropped. */
static bool add_last_probes(struct health_monitor *m, struct arena *a, struct value *facts)
{
	const uint64_t term = read_led_term(m);
	struct value last, machines = value_list();
	scoped_err struct err *e = NULL;
	const char *json = NULL;

	pthread_mutex_lock(&m->lock);
	if (m->watch.facts != NULL &&
	    watch_is_current(&m->watch.schedule, term, system_monotonic_ms()))
		json = arena_strdup(a, m->watch.facts);
	pthread_mutex_unlock(&m->lock);
	if (json == NULL)
		return false;
	e = json_parse(a, BYTES_STR(json), &last);
	if (e != NULL)
		return false;
	json_numbers(&last);
	VALUE_FOR(machine, value_get(&last, "machines"))
		if (is_ready(health_find_object(value_path(facts, "objects.nodes"), "",
						value_get_cstr(a, machine, "name"))))
			value_append(a, &machines, *machine);
	value_set(a, facts, "machines", machines);
	value_take(a, facts, &last, "leftOut");
	return true;
}

/* From memory and the last periodic probes. */
static struct findings judge_memory(struct health_monitor *m, struct arena *a,
				    struct health_round *round)
{
	struct health_input *in = begin_judgement(
		m, a, round->with_workloads ? HEALTH_FOR_WORKLOADS : HEALTH_FOR_ALERTS);
	struct findings found;

	round->has_probes = add_last_probes(m, a, &in->facts);
	found = conclude_judgement(m, in);
	round->cpu_us = in->judgement.cpu_us;
	return found;
}

/* Returns whether there is a current one. Only the leader's counts for alerts and metrics. */
static bool add_last_full(struct health_monitor *m, struct arena *a, bool is_for_dashboard,
			  struct findings *found)
{
	const uint64_t term = is_for_dashboard ? read_term(m) : read_led_term(m);
	struct full_result last = { 0 };
	bool is_current;

	pthread_mutex_lock(&m->lock);
	is_current = watch_is_current(&m->full.schedule, term, system_monotonic_ms());
	if (is_current) {
		last.further = health_findings_copy(a, &m->full.result.further);
		last.explained = health_findings_copy(a, &m->full.result.explained);
	}
	pthread_mutex_unlock(&m->lock);
	if (is_current)
		*found = full_join(a, found, &last, is_for_dashboard);
	return is_current;
}

/* ---- the jobs of the threads ---- */

static void ask_agents(struct health_monitor *m, struct examination x, struct health_input *in)
{
	const char *path = arena_printf(x.a, "unix:%s/api.sock", m->from.config->dir);

	/* The server listens at this address, so it is valid. */
	ASSERT(address_parse(path, &x.api.address) == NULL);
	x.judgement = &in->judgement;
	examination_run(&x, &in->facts);
	if (x.depth == HEALTH_DOCTOR)
		examination_follow_up(&x, &in->facts);
}

/* The same peers for as long as they are ready, so that two results can be compared. */
static struct value choose_nodes(struct arena *a, const struct value *facts, const char *machine)
{
	struct value names = value_list();

	if (machine == NULL)
		return names;
	value_append(a, &names, value_str(machine));
	VALUE_FOR(node, value_path(facts, "objects.nodes"))
		if (names.len <= PEERS_MAX && is_ready(node) && !examination_is_hollow(node) &&
		    !bytes_eq_str(metadata_name_bytes(node), machine))
			value_append(a, &names, value_str(metadata_name(a, node)));
	return names;
}

static void run_examination(struct health_monitor *m, uint64_t ticket, const char *machine)
{
	scoped_arena a = { 0 };
	struct health_input *in = begin_judgement(m, &a, HEALTH_FOR_WORKLOADS);
	const struct value wanted = choose_nodes(&a, &in->facts, machine);
	struct findings found;

	ask_agents(m,
		   (struct examination){ &a, .depth = HEALTH_ROLLOUT, .wanted = &wanted,
					 .tested = machine },
		   in);
	found = conclude_judgement(m, in);
	pthread_mutex_lock(&m->lock);
	arena_deinit(&m->examination.arena);
	m->examination.arena = (struct arena){ 0 };
	m->examination.result = health_findings_copy(&m->examination.arena, &found);
	m->examination.done = ticket;
	pthread_mutex_unlock(&m->lock);
	daemon_wake();
}

static size_t count_probed_faults(const struct findings *found)
{
	size_t count = 0;

	for (size_t i = 0; i < found->count; i++)
		if (check_rows[found->items[i].check].sender == SENDER_PROBES &&
		    !found->items[i].is_effect)
			count++;
	return count;
}

static void run_watch(struct health_monitor *m)
{
	const uint64_t term = read_led_term(m);
	scoped_arena a = { 0 };
	struct health_input *in = begin_judgement(m, &a, HEALTH_FOR_ALERTS);
	struct value kept = value_object();
	struct findings found;

	ask_agents(m, (struct examination){ &a, .depth = HEALTH_WATCH, .keep_ms = KEEP_POD_MS },
		   in);
	found = conclude_judgement(m, in);
	value_take(&a, &kept, &in->facts, "machines");
	value_take(&a, &kept, &in->facts, "leftOut");
	pthread_mutex_lock(&m->lock);
	replace_text(&m->watch.facts,
		     in->judgement.failure == NULL ? arena_json_text(&a, &kept) : NULL);
	watch_record(&m->watch.schedule, term, count_probed_faults(&found), system_monotonic_ms());
	m->watch.is_wanted = false;
	pthread_mutex_unlock(&m->lock);
}

static struct full_result examine_all(struct health_monitor *m, struct arena *kept,
				      bool is_for_person)
{
	scoped_arena a = { 0 };
	const struct findings quick =
		judge_memory(m, &a, &(struct health_round){ .with_workloads = true });
	struct health_input *in = begin_judgement(m, &a, HEALTH_FOR_DOCTOR);
	const struct value digest = judgement_run(&in->judgement, JUDGEMENT_DIGEST, &in->facts);
	/* Only this thread changes it. */
	const struct full_result *last = &m->full.result;
	struct full_result result;
	struct findings found;

	if (!is_for_person)
		full_spare_services(&a, last, (uint64_t)value_integer(&digest), &in->facts);
	health_peers_add_facts(&a, &m->from, &in->facts);
	ask_agents(m,
		   (struct examination){ &a, .depth = HEALTH_DOCTOR, .keep_ms = KEEP_POD_MS,
					 .is_passive = !is_for_person },
		   in);
	found = conclude_judgement(m, in);
	coverage_keep_findings(&a, &last->further, &found);
	result = full_compare(kept, &quick, &found);
	result.digest = (uint64_t)value_integer(&digest);
	return result;
}

static void run_full(struct health_monitor *m, uint64_t ticket, bool is_for_person)
{
	const uint64_t term = read_term(m);
	scoped_arena a = { 0 };
	struct arena kept = { 0 };
	struct full_result result = { 0 };
	size_t faults;

	if (term != 0 && safe_mode_cause(&a) == NULL)
		result = examine_all(m, &kept, is_for_person);
	faults = findings_count(&result.further, FINDING_WARNING) +
		 findings_count(&result.further, FINDING_ERROR);
	pthread_mutex_lock(&m->lock);
	arena_deinit(&m->full.arena);
	m->full.arena = kept;
	m->full.result = result;
	m->full.done = ticket;
	watch_record(&m->full.schedule, term, faults, system_monotonic_ms());
	m->report.renew_at_ms = 0;
	pthread_mutex_unlock(&m->lock);
}

/* A browser asks every few seconds, so the lists are cut. `places` has the full length of `where`. */
static struct value describe_findings(struct arena *a, const struct findings *found,
				      size_t named_max)
{
	struct value report = findings_report(a, found);

	for (size_t i = 0; i < value_member_count(&report); i++) {
		struct value *items = &value_member_at(&report, i)->value;

		while (items->len > SHOWN_MAX)
			value_remove_at(items, items->len - 1);
		for (size_t k = 0; k < value_item_count(items); k++) {
			struct value *item = value_item(items, k),
				     *where = value_get(item, "where");
			const int64_t places = where->len;

			while (where->len > named_max) {
				value_remove_at(value_get(item, "resources"), where->len - 1);
				value_remove_at(where, where->len - 1);
			}
			value_set(a, item, "places", value_int(places));
		}
	}
	value_set(a, &report, "judgedMs", value_int(system_wall_ms()));
	return report;
}

/* What is no longer judged keeps its findings, so that their series do not end. */
static void carry_findings(struct health_monitor *m, struct arena *a, struct findings *found)
{
	const struct findings earlier = health_findings_copy(a, &m->last.found);

	coverage_keep_findings(a, &earlier, found);
	arena_deinit(&m->last.arena);
	m->last.arena = (struct arena){ 0 };
	m->last.found = health_findings_copy(&m->last.arena, found);
}

static void make_report(struct health_monitor *m, uint64_t full_ticket)
{
	const uint64_t begun_us = system_thread_cpu_us(pthread_self());
	struct health_round round = { .with_workloads = true };
	scoped_arena a = { 0 };
	scoped_buf metrics = { 0 };
	struct findings found = judge_memory(m, &a, &round), shown;
	struct value report;
	struct store_status st;
	uint64_t now_ms;

	carry_findings(m, &a, &found);
	shown = found;
	(void)add_last_full(m, &a, false, &found);
	(void)add_last_full(m, &a, true, &shown);
	report = describe_findings(&a, &shown, NAMED_MAX);
	store_status_get(m->from.store, &st);
	health_metric_write(&found, st.ready, &metrics);
	round.cpu_us += system_thread_cpu_us(pthread_self()) - begun_us;
	now_ms = system_monotonic_ms();
	pthread_mutex_lock(&m->lock);
	replace_text(&m->report.json, arena_json_text(&a, &report));
	replace_text(&m->report.metrics, arena_text(&a, buf_bytes(&metrics)));
	arena_deinit(&m->report.arena);
	m->report.arena = (struct arena){ 0 };
	m->report.shown = health_findings_copy(&m->report.arena, &shown);
	m->report.made_ms = now_ms;
	m->report.full_ticket = full_ticket;
	m->report.renew_at_ms =
		now_ms + min(max(REPORT_MIN_MS, REPORT_SHARE * round.cpu_us / 1000), REPORT_USE_MS);
	m->report.is_wanted = false;
	pthread_mutex_unlock(&m->lock);
}

static bool run_quick_job(struct health_monitor *m)
{
	const uint64_t ticket = m->examination.requested, full_ticket = m->full.done;
	const bool examines = m->examination.begun != ticket, watches = m->watch.is_wanted;
	scoped_free char *machine = NULL;

	if (!(examines || watches || m->report.is_wanted))
		return false;
	m->examination.begun = ticket;
	replace_text(&machine, m->examination.machine);
	pthread_mutex_unlock(&m->lock);
	if (examines)
		run_examination(m, ticket, machine);
	else if (watches)
		run_watch(m);
	else
		make_report(m, full_ticket);
	pthread_mutex_lock(&m->lock);
	return true;
}

static bool run_full_job(struct health_monitor *m)
{
	const uint64_t ticket = m->full.requested;
	const bool is_for_person = ticket == m->poller.ticket;

	if (ticket == m->full.done)
		return false;
	pthread_mutex_unlock(&m->lock);
	run_full(m, ticket, is_for_person);
	pthread_mutex_lock(&m->lock);
	return true;
}

static void *run_thread(void *data)
{
	struct worker *w = data;

	pthread_setname_np(pthread_self(), "health");
	urcu_memb_register_thread();
	pthread_mutex_lock(&w->monitor->lock);
	while (w->state != THREAD_CLOSED && w->run_job(w->monitor))
		;
	if (w->state == THREAD_RUNNING)
		w->state = THREAD_ENDED;
	pthread_mutex_unlock(&w->monitor->lock);
	urcu_memb_unregister_thread();
	return NULL;
}

/* With the lock. If no thread can be made, the next call tries again. */
static void wake_worker(struct worker *w)
{
	if (w->state == THREAD_ENDED) {
		pthread_join(w->thread, NULL);
		w->state = THREAD_UNUSED;
	}
	if (w->state == THREAD_UNUSED && pthread_create(&w->thread, NULL, run_thread, w) == 0)
		w->state = THREAD_RUNNING;
}

static void close_worker(struct worker *w)
{
	bool has_thread;

	pthread_mutex_lock(&w->monitor->lock);
	has_thread = w->state != THREAD_UNUSED;
	w->state = THREAD_CLOSED;
	pthread_mutex_unlock(&w->monitor->lock);
	if (has_thread) /* Its requests have failed with the servers. */
		pthread_join(w->thread, NULL);
}

/* ---- demands ---- */

/* With the lock. */
static void request_full(struct health_monitor *m)
{
	if (m->full.requested == m->full.done)
		m->full.requested++;
	wake_worker(&m->full_worker);
}

/* With the lock. */
static void want_full(struct health_monitor *m, uint64_t interval_ms)
{
	const uint64_t term = read_term(m);

	if (term == 0 || !watch_is_due(&m->full.schedule, term, FULL_INTERVALS * interval_ms,
				       system_monotonic_ms()))
		return;
	request_full(m);
}

/* With the lock. A full examination follows the probes, so that it does not keep their findings. */
static void want_probes(struct health_monitor *m, uint64_t interval_ms)
{
	const uint64_t term = read_led_term(m);

	if (term == 0)
		return;
	if (watch_is_current(&m->watch.schedule, term, system_monotonic_ms()))
		want_full(m, interval_ms);
	if (watch_is_due(&m->watch.schedule, term, interval_ms, system_monotonic_ms())) {
		m->watch.is_wanted = true;
		wake_worker(&m->quick_worker);
	}
}

struct findings health_monitor_round(struct health_monitor *m, struct arena *a,
				     struct health_round *round)
{
	struct findings found;

	pthread_mutex_lock(&m->lock);
	want_probes(m, watch_interval(round->for_ms));
	pthread_mutex_unlock(&m->lock);
	found = judge_memory(m, a, round);
	round->has_probes &= add_last_full(m, a, false, &found);
	return found;
}

void health_monitor_set_alert_problem(struct health_monitor *m, const char *text)
{
	pthread_mutex_lock(&m->lock);
	replace_text(&m->alert_problem, text);
	pthread_mutex_unlock(&m->lock);
}

uint64_t health_monitor_examine(struct health_monitor *m, const char *machine)
{
	uint64_t ticket;

	pthread_mutex_lock(&m->lock);
	ticket = ++m->examination.requested;
	replace_text(&m->examination.machine, machine);
	wake_worker(&m->quick_worker);
	pthread_mutex_unlock(&m->lock);
	return ticket;
}

enum examination_state health_monitor_result(struct health_monitor *m, uint64_t ticket,
					     struct arena *a, struct findings *ret)
{
	enum examination_state state = EXAMINATION_UNKNOWN;

	pthread_mutex_lock(&m->lock);
	if (ticket != 0 && ticket == m->examination.done) {
		state = EXAMINATION_DONE;
		*ret = health_findings_copy(a, &m->examination.result);
	} else if (ticket != 0 && ticket == m->examination.requested) {
		state = EXAMINATION_RUNNING;
		wake_worker(&m->quick_worker);
	}
	pthread_mutex_unlock(&m->lock);
	return state;
}

/* With the lock. */
static void want_report(struct health_monitor *m, uint64_t now_ms)
{
	if (now_ms >= m->report.renew_at_ms) {
		m->report.is_wanted = true;
		wake_worker(&m->quick_worker);
	}
}

static void write_report(struct health_monitor *m, enum health_document document, struct buf *out)
{
	const uint64_t now_ms = system_monotonic_ms();

	pthread_mutex_lock(&m->lock);
	if (m->report.json != NULL && now_ms < m->report.made_ms + REPORT_MAX_MS)
		buf_add_str(out, document == HEALTH_METRICS ? m->report.metrics : m->report.json);
	else if (document == HEALTH_FINDINGS)
		buf_add_str(out, "{}");
	if (watch_note_reader(&m->watch.schedule, now_ms))
		want_probes(m, WATCH_INTERVAL_MS);
	if (document == HEALTH_FINDINGS)
		want_full(m, WATCH_INTERVAL_MS);
	want_report(m, now_ms);
	pthread_mutex_unlock(&m->lock);
}

/*
 * All users share one report. They can cause findings, after which an examination is soon due again,
 * so their requests start one only after a pause.
 */
static bool write_for_reader(struct health_source *source, struct health_reader *r, struct buf *out)
{
	struct health_monitor *m = container_of(source, struct health_monitor, source);
	const uint64_t now_ms = system_monotonic_ms();
	struct value report = value_object();
	scoped_arena a = { 0 };

	if (!reader_is_admitted(&a, r))
		return false;
	pthread_mutex_lock(&m->lock);
	if (r->wants_probes && now_ms >= m->full.schedule.ended_ms + PROBE_GAP_MS)
		request_full(m);
	else if (m->full.done == 0 || now_ms >= m->full.schedule.ended_ms + WATCH_INTERVAL_MS)
		want_full(m, WATCH_INTERVAL_MS);
	want_report(m, now_ms);
	if (m->report.json != NULL && now_ms < m->report.made_ms + REPORT_MAX_MS) {
		struct findings shown = reader_select(&a, r, &m->report.shown);

		if (read_term(m) == 0)
			reader_note_gap(&a, &shown);
		report = describe_findings(&a, &shown, READER_FINDINGS_MAX);
		value_set(&a, &report, "judgedMs",
			  value_int(system_wall_ms() - (int64_t)(now_ms - m->report.made_ms)));
		value_set(&a, &report, "isCurrent",
			  value_bool(!m->report.is_wanted &&
				     m->report.full_ticket == m->full.requested));
	}
	json_write(out, &report);
	pthread_mutex_unlock(&m->lock);
	return true;
}

/* Writes "{}" until a report includes a full examination that began after the first request. */
static void write_examination(struct health_monitor *m, struct buf *out)
{
	const uint64_t now_ms = system_monotonic_ms();
	const char *json = "{}";

	pthread_mutex_lock(&m->lock);
	if (m->poller.ticket == 0 || now_ms >= m->poller.last_ms + POLL_PAUSE_MS)
		m->poller.ticket = ++m->full.requested;
	m->poller.last_ms = now_ms;
	if (m->full.done < m->poller.ticket) {
		wake_worker(&m->full_worker);
	} else if (m->report.full_ticket < m->poller.ticket) {
		m->report.is_wanted = true;
		wake_worker(&m->quick_worker);
	} else {
		json = m->report.json;
		m->poller.ticket = 0;
	}
	buf_add_str(out, json);
	pthread_mutex_unlock(&m->lock);
}

static void write_facts(struct health_monitor *m, struct buf *out)
{
	scoped_arena a = { 0 };
	struct value own = describe_master(m, &a);
	const struct value all =
		health_facts_of_cluster(&a, &m->from, &own, system_monotonic_ms() - m->started_ms);

	value_take(&a, &own, &all, "status");
	json_write(out, &own);
}

static void write_document(struct health_source *source, enum health_document document,
			   struct buf *out)
{
	struct health_monitor *m = container_of(source, struct health_monitor, source);

	if (document == HEALTH_FACTS)
		write_facts(m, out);
	else if (document == HEALTH_EXAMINATION)
		write_examination(m, out);
	else
		write_report(m, document, out);
}

struct health_monitor *health_monitor_new(const struct health_sources *sources)
{
	struct health_monitor *m = NEW(struct health_monitor);

	m->source.write = write_document;
	m->source.write_for = write_for_reader;
	m->from = *sources;
	m->quick_worker = (struct worker){ m, run_quick_job };
	m->full_worker = (struct worker){ m, run_full_job };
	m->started_ms = system_monotonic_ms();
	pthread_mutex_init(&m->lock, NULL);
	health_report_set_source(&m->source);
	return m;
}

void health_monitor_stop(struct health_monitor *m)
{
	m->is_stopping = true;
}

void health_monitor_free(struct health_monitor *m)
{
	health_report_set_source(NULL);
	health_monitor_stop(m);
	close_worker(&m->quick_worker);
	close_worker(&m->full_worker);
	arena_deinit(&m->full.arena);
	arena_deinit(&m->last.arena);
	for (size_t i = 0; i < ARRAY_SIZE(m->unjudged); i++)
		arena_deinit(&m->unjudged[i].arena);
	free(m->alert_problem);
	free(m->examination.machine);
	arena_deinit(&m->examination.arena);
	free(m->watch.facts);
	arena_deinit(&m->report.arena);
	free(m->report.json);
	free(m->report.metrics);
	pthread_mutex_destroy(&m->lock);
	free(m);
}
