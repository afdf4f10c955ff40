/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: finds nodes whose machines have failed, within seconds (docs/internals/ctrl/failover.md).
 *
 *   Nodes -> machines -> each tick: liveness.c -> probes; questions to observers (observer.c)
 *                                              -> the condition Unreachable (verdict.c) -> controllers
 *
 * Every master runs it. Only the leader concludes, and its writes are fenced by its term.
 */
#define LOG_COMPONENT "failover"
#include "base/log.h"
#include "api/client/events.h"
#include "api/machinery/metadata.h"
#include "api/server/session/probe_reports.h"
#include "api/server/session/session_table.h"
#include "api/server/session/tunnels.h"
#include "base/limits.h"
#include "base/map.h"
#include "master/failover/verdict.h"
#include "master/failover/observer.h"
#include "net/conn/tcp_probe.h"
#include "store/store.h"

#define ACCOUNT          "node-controller"
#define FOLLOWER_TICK_MS 1000
#define TICK_PROBES      ((size_t)LIMIT_NODE_PROBES * 2 * LIVENESS_TICK_MS / 1000)
#define WRITES_MAX       16
#define PROOF_RETRY_MS   30000

struct machine {
	struct list link; /* In the order of their last probes, so that each gets its turn. */
	char *name, *uid;
	struct address address; /* Empty: it has a tunnel. */
	struct liveness liveness;
	char *observers[VERDICT_OBSERVERS]; /* Those that had no answer either. */
	/* Of the Node. */
	enum liveness_state written;
	int64_t revision;
	int64_t patched; /* The revision for which a patch runs, or has succeeded. */
	bool has_proof;
	uint64_t proof_due_ms; /* No patch of the proof before this time. */
	bool listed;
};

struct write {
	struct client_call call;
	struct detector *detector;
	char *node;
	int64_t revision; /* 0: the patch applies to any. */
	struct buf body;
};

struct detector {
	struct control_lane *lane;
	struct client *client, *watcher; /* The role of the node controller allows no watch. */
	struct events *events;
	struct client_watch watch;
	struct map by_name;
	struct list machines;
	struct tcp_probes *probes; /* NULL until one is needed. */
	struct observer *observer;
	struct loop_timer tick;
	uint64_t term;  /* 0: this master does not lead. */
	bool held_back; /* Too many nodes are missing, and the log has said so. */
	size_t writes;
	struct loop_later later;
};

static uint64_t now_ms(const struct detector *d)
{
	return max(loop_now_ms(d->lane->loop), UINT64_C(1));
}

static void forget_observers(struct machine *m)
{
	for (size_t i = 0; i < VERDICT_OBSERVERS; i++) {
		free(m->observers[i]);
		m->observers[i] = NULL;
	}
}

static struct verdict get_verdict(const struct detector *d, const struct machine *m,
				  enum liveness_state state)
{
	return (struct verdict){ verdict_of_state(state), d->lane->config->name, m->observers,
				 m->address.text };
}

/* ---- Nodes ---- */

static void remove_machine(struct detector *d, struct machine *m)
{
	if (m == NULL)
		return;
	map_remove(&d->by_name, BYTES_STR(m->name));
	list_remove(&m->link);
	forget_observers(m);
	free(m->name);
	free(m->uid);
	free(m);
}

static struct machine *add_machine(struct detector *d, const char *name, const char *uid,
				   const struct address *address)
{
	struct machine *m = NEW(struct machine);

	*m = (struct machine){ .name = mem_strdup(name),
			       .uid = mem_strdup(uid),
			       .address = *address,
			       .written = LIVENESS_ANSWERING };
	map_set(&d->by_name, BYTES_STR(m->name), m);
	list_push_back(&d->machines, &m->link);
	return m;
}

static void report_verdict(const struct detector *d, const struct machine *m)
{
	const struct event_about about = {
		.api_version = "v1", .kind = "Node", .name = m->name, .uid = m->uid
	};
	const struct verdict v = get_verdict(d, m, m->written);
	scoped_arena a = { 0 };
	const char *message;

	message = verdict_message(&a, &v);
	log_info("the state of a machine has changed", LOG_STR("node", m->name),
		 LOG_STR("reason", verdict_reason(&v)), LOG_STR("message", message));
	events_emit(d->events, &about, v.state == LIVENESS_ANSWERING ? EVENT_NORMAL : EVENT_WARNING,
		    verdict_reason(&v), message);
}

static void set_written(struct detector *d, struct machine *m, enum liveness_state written)
{
	if (written == m->written)
		return;
	m->written = written;
	if (d->term == 0)
		return;
	if (written == LIVENESS_ANSWERING) /* If this master has not removed it, the agent has. */
		liveness_add_observer(&m->liveness, true, now_ms(d));
	else if (m->patched != m->revision) /* A former leader wrote it. */
		liveness_adopt(&m->liveness, written);
	report_verdict(d, m);
}

static void put_node(struct detector *d, const struct client_event *event)
{
	struct machine *m = map_get(&d->by_name, BYTES_STR(event->name));
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	struct address address = { "" };
	const char *text, *uid;
	struct value node;
	bool has_proof;

	text = client_event_read(&a, event, &node) ? verdict_address(&a, &node) : NULL;
	if (text != NULL && text[0] != '\0')
		e = address_parse(text, &address);
	if (text == NULL || e != NULL) {
		remove_machine(d, m);
		return;
	}
	uid = metadata_uid(&a, &node);
	has_proof = verdict_has_proof(&node, address.text);
	if (m == NULL || strcmp(m->uid, uid) != 0 || strcmp(m->address.text, address.text) != 0) {
		remove_machine(d, m);
		m = add_machine(d, event->name, uid, &address);
		m->patched = -1;
		m->liveness.recalled = has_proof;
	}
	if (has_proof != m->has_proof)
		m->proof_due_ms = 0;
	m->has_proof = has_proof;
	set_written(d, m, verdict_of_node(&node));
	m->revision = event->revision;
	m->listed = true;
}

static void on_node(struct client_watch *watch, const struct client_event *event)
{
	struct detector *d = container_of(watch, struct detector, watch);

	if (event->type == CLIENT_PUT)
		put_node(d, event);
	if (event->type == CLIENT_DELETE)
		remove_machine(d, map_get(&d->by_name, BYTES_STR(event->name)));
	if (event->type != CLIENT_RESET && event->type != CLIENT_SYNCED)
		return;
	LIST_FOR_SAFE(link, &d->machines) {
		struct machine *m = container_of(link, struct machine, link);

		if (event->type == CLIENT_RESET)
			m->listed = false;
		else if (!m->listed)
			remove_machine(d, m);
	}
}

/* ---- writes ---- */

static void on_closed(struct loop_later *later)
{
	struct detector *d = container_of(later, struct detector, later);

	d->lane->closed(d->lane);
	free(d);
}

/* After a failure a later tick writes again, if that is still needed. */
static void on_written(struct client_call *call, const struct client_answer *answer)
{
	struct write *w = container_of(call, struct write, call);
	struct detector *d = w->detector;
	struct machine *m = map_get(&d->by_name, BYTES_STR(w->node));

	if (answer->err != NULL && m != NULL && m->patched == w->revision)
		m->patched = -1;
	if (answer->err != NULL && answer->err->code != ERR_CONFLICT && d->lane->closed == NULL)
		log_warn("cannot write the state of a machine", LOG_STR("node", w->node),
			 LOG_ERR(answer->err));
	buf_deinit(&w->body);
	free(w->node);
	free(w);
	if (--d->writes == 0 && d->lane->closed != NULL)
		loop_later(d->lane->loop, &d->later, on_closed);
}

static void send_patch(struct detector *d, struct write *w, const char *subresource)
{
	w->call = (struct client_call){ .verb = "patch",
					.target = { "", "v1", "nodes", "", w->node, subresource },
					.content_type = CLIENT_STRATEGIC_PATCH,
					.body = buf_bytes(&w->body),
					.fence = d->term,
					.done = on_written };
	d->writes++;
	client_call(d->client, &w->call);
}

static void write_verdict(struct detector *d, struct machine *m)
{
	const struct verdict v = get_verdict(d, m, m->liveness.state);
	struct write *w;

	if (d->term == 0 || v.state == m->written || m->patched == m->revision ||
	    d->writes == WRITES_MAX)
		return;
	w = NEW(struct write);
	*w = (struct write){ .detector = d, .node = mem_strdup(m->name), .revision = m->revision };
	verdict_patch(&v, m->revision, loop_wall_ms(d->lane->loop) / 1000, &w->body);
	m->patched = m->revision;
	send_patch(d, w, "status");
}

/* For masters that start after the machine has failed. Half of the writes stay free for verdicts. */
static void write_proof(struct detector *d, struct machine *m)
{
	bool proven = m->address.text[0] != '\0' && liveness_is_proven(&m->liveness, m->has_proof);
	struct write *w;

	if (d->term == 0 || proven == m->has_proof || now_ms(d) < m->proof_due_ms ||
	    d->writes >= WRITES_MAX / 2)
		return;
	w = NEW(struct write);
	*w = (struct write){ .detector = d, .node = mem_strdup(m->name) };
	verdict_proof_patch(proven ? m->address.text : NULL, &w->body);
	m->proof_due_ms = now_ms(d) + PROOF_RETRY_MS;
	send_patch(d, w, "");
}

/* ---- probes and observers ---- */

static void on_own_result(void *data, const char *name, bool answered)
{
	struct detector *d = data;
	struct machine *m = map_get(&d->by_name, BYTES_STR(name));

	if (m != NULL)
		liveness_add_own(&m->liveness, answered, now_ms(d));
}

static bool is_only_master(const struct detector *d)
{
	struct store_status st;

	store_status_get(d->lane->config->store, &st);
	for (size_t i = 0; i < st.member_count; i++)
		if (st.members[i].id != st.member_id && st.members[i].reachable &&
		    !st.members[i].witness)
			return false;
	return true;
}

/* Only masters can observe such a machine, so one that is alone does not wait for an observer. */
static void read_tunnel(struct detector *d, struct machine *m)
{
	enum tunnel_state state =
		tunnels_state(session_table_tunnels(d->lane->config->sessions), m->name);

	if (state == TUNNEL_ABSENT)
		liveness_add_unknown(&m->liveness);
	else
		liveness_add_own(&m->liveness, state == TUNNEL_ANSWERING, now_ms(d));
	if (state == TUNNEL_SILENT && is_only_master(d))
		liveness_add_observer(&m->liveness, false, now_ms(d));
}

static struct err *send_probe(struct detector *d, struct machine *m)
{
	if (m->address.text[0] == '\0') {
		read_tunnel(d, m);
		return NULL;
	}
	if (d->probes == NULL)
		TRY(tcp_probes_open(d->lane->loop, on_own_result, d, &d->probes));
	return tcp_probes_send(d->probes, m->name, &m->address);
}

static void ask_observers(const struct detector *d, struct machine *m)
{
	const struct control_config *config = d->lane->config;
	Tripod__V1__MasterReport report = TRIPOD__V1__MASTER_REPORT__INIT;
	Tripod__V1__Probe probe = TRIPOD__V1__PROBE__INIT;
	uint64_t silent_ms = now_ms(d) - m->liveness.waiting_ms;

	probe.node = m->name;
	probe.address = m->address.text;
	/* Without the first tick, in which the last heartbeat of a failed machine may have been on its way. */
	probe.silent_ms = (uint32_t)min(silent_ms - min(silent_ms, (uint64_t)LIVENESS_TICK_MS),
					(uint64_t)UINT32_MAX);
	report.probe = &probe;
	probe_reports_publish(session_table_probe_reports(config->sessions), config->store,
			      &report);
}

static void add_result(struct detector *d, const Tripod__V1__ProbeResult *result)
{
	struct machine *m = map_get(&d->by_name, BYTES_STR(result->node));
	size_t i = 0;

	if (m == NULL || !liveness_is_missing(&m->liveness))
		return;
	liveness_add_observer(&m->liveness, result->answered, now_ms(d));
	while (i < VERDICT_OBSERVERS && m->observers[i] != NULL &&
	       strcmp(m->observers[i], result->observer) != 0)
		i++;
	if (!result->answered && i < VERDICT_OBSERVERS && m->observers[i] == NULL)
		m->observers[i] = mem_strdup(result->observer);
}

static void probe_out_of_turn(struct detector *d, const char *name)
{
	struct machine *m = map_get(&d->by_name, BYTES_STR(name));

	if (m == NULL)
		return;
	m->liveness.probed_ms = 0;
	list_remove(&m->link);
	list_push_front(&d->machines, &m->link);
}

/* The node on such a machine may have had its session there, so that no master misses its heartbeat. */
static void probe_missing_masters(struct detector *d)
{
	struct store_status st;

	store_status_get(d->lane->config->store, &st);
	for (size_t i = 0; i < st.member_count; i++)
		if (!st.members[i].reachable && st.members[i].id != st.member_id)
			probe_out_of_turn(d, st.members[i].name);
}

/*
 * The leader had no answer from a machine that runs, so a firewall may have begun to drop probes.
 * This master must find out again whether its own arrive, before it leads and believes their silence.
 */
static void prove_again(struct detector *d, const char *name)
{
	struct machine *m = map_get(&d->by_name, BYTES_STR(name));

	if (m == NULL || m->liveness.state == LIVENESS_UNPROVEN)
		return;
	liveness_adopt(&m->liveness, LIVENESS_UNPROVEN);
	err_free(send_probe(d, m));
}

static void on_report(void *data, const Tripod__V1__MasterReport *report)
{
	struct detector *d = data;

	if (report->probe != NULL)
		observer_ask(d->observer, report->probe, d->term != 0);
	if (d->term == 0 && report->probe_result != NULL && report->probe_result->answered)
		prove_again(d, report->probe_result->node);
	if (d->term == 0)
		return;
	if (report->probe_result != NULL)
		add_result(d, report->probe_result);
	for (size_t i = 0; i < report->n_overdue; i++)
		probe_out_of_turn(d, report->overdue[i]);
}

/* ---- ticks ---- */

static struct liveness_view count_machines(const struct detector *d)
{
	struct liveness_view view = { .now_ms = now_ms(d),
				      .leads = d->term != 0,
				      .nodes = d->by_name.count };

	LIST_FOR(link, &d->machines) {
		const struct liveness *l = &container_of(link, struct machine, link)->liveness;

		view.missing += liveness_is_missing(l);
		view.lost += l->state == LIVENESS_LOST;
	}
	return view;
}

/* Returns whether a probe was due. */
static bool tick_machine(struct detector *d, struct machine *m, const struct liveness_view *view,
			 bool may_probe)
{
	struct liveness_actions actions = liveness_tick(&m->liveness, view, may_probe);
	scoped_err struct err *e = actions.probe ? send_probe(d, m) : NULL;

	if (e != NULL) /* It has no result, so nothing is concluded from it. */
		log_debug("cannot probe a node", LOG_STR("node", m->name), LOG_ERR(e));
	if (actions.ask_observers && liveness_is_missing(&m->liveness))
		ask_observers(d, m);
	if (!liveness_is_missing(&m->liveness) && m->written == LIVENESS_ANSWERING)
		forget_observers(m);
	write_verdict(d, m);
	write_proof(d, m);
	return actions.probe;
}

/* Machines that are missing come first, with at most three quarters of the probes. */
static void tick_machines(struct detector *d, const struct liveness_view *view)
{
	struct list probed;
	size_t sent = 0;

	list_init(&probed);
	for (int missing = 1; missing >= 0; missing--) {
		size_t most = missing ? TICK_PROBES * 3 / 4 : TICK_PROBES;

		LIST_FOR_SAFE(link, &d->machines) {
			struct machine *m = container_of(link, struct machine, link);

			if (liveness_is_missing(&m->liveness) != missing ||
			    !tick_machine(d, m, view, sent < most))
				continue;
			sent++;
			list_remove(link);
			list_push_back(&probed, link);
		}
	}
	list_splice_back(&d->machines, &probed);
}

static void log_holding_back(struct detector *d, const struct liveness_view *view)
{
	bool holds = view->leads && liveness_too_many_missing(view);

	if (holds && !d->held_back)
		log_warn("too many nodes do not answer; no pods are replaced early",
			 LOG_UINT("missing", view->missing), LOG_UINT("nodes", view->nodes));
	d->held_back = holds;
}

static void on_tick(struct loop_timer *timer)
{
	struct detector *d = container_of(timer, struct detector, tick);
	const struct liveness_view view = count_machines(d);

	loop_timer_start(timer, view.leads ? LIVENESS_TICK_MS : FOLLOWER_TICK_MS);
	log_holding_back(d, &view);
	if (view.leads && view.nodes > (size_t)LIMIT_NODE_PROBES)
		probe_missing_masters(d);
	tick_machines(d, &view);
	if (view.nodes > (size_t)LIMIT_NODE_PROBES)
		observer_report_overdue(d->observer);
}

/* ---- the component ---- */

static void *open_detector(struct control_lane *l)
{
	static const char *const groups[] = { "system:serviceaccounts",
					      "system:serviceaccounts:kube-system", NULL };
	struct detector *d = NEW(struct detector);

	d->lane = l;
	d->client = control_lane_client(l, "system:serviceaccount:kube-system:" ACCOUNT, groups,
					"kube-controller-manager", ACCOUNT);
	d->watcher = control_lane_client(l, "system:kube-controller-manager", NULL,
					 "kube-controller-manager", "");
	d->events = events_open(d->client, &l->clock.clock, ACCOUNT, "");
	d->observer = observer_new(l);
	list_init(&d->machines);
	d->watch = (struct client_watch){ .target = { "", "v1", "nodes", "", "", "" },
					  .on_event = on_node };
	client_watch(d->watcher, &d->watch);
	probe_reports_watch(session_table_probe_reports(l->config->sessions), l->loop, on_report,
			    d);
	loop_timer_init(&d->tick, l->loop, on_tick);
	loop_timer_start(&d->tick, FOLLOWER_TICK_MS);
	return d;
}

static void start_leading(void *component, uint64_t term)
{
	struct detector *d = component;

	d->term = term;
	LIST_FOR(link, &d->machines) {
		struct machine *m = container_of(link, struct machine, link);

		liveness_adopt(&m->liveness, m->written);
	}
	loop_timer_start(&d->tick, 0);
}

static void stop_leading(void *component)
{
	((struct detector *)component)->term = 0;
}

static void close_detector(void *component)
{
	struct detector *d = component;

	loop_timer_stop(&d->tick);
	probe_reports_watch(session_table_probe_reports(d->lane->config->sessions), NULL, NULL,
			    NULL);
	client_unwatch(d->watcher, &d->watch);
	events_close(d->events);
	tcp_probes_close(d->probes);
	observer_free(d->observer);
	LIST_FOR_SAFE(link, &d->machines)
		remove_machine(d, container_of(link, struct machine, link));
	map_deinit(&d->by_name);
	if (d->writes == 0)
		loop_later(d->lane->loop, &d->later, on_closed);
}

const struct control_component control_failover = { .name = "failover",
						    .open = open_detector,
						    .lead = start_leading,
						    .stop = stop_leading,
						    .close = close_detector };
