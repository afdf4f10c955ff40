/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: tripod.v1.Agent/Session, the stream between an agent and this master.
 *
 *   Hello (must match the certificate) -> Welcome -> requests, heartbeats -> end of the stream
 *
 * Requires a verified identity system:node:<name> in the group system:nodes, and that the bootstrap
 * roles exist. A message out of order ends the stream with FAILED_PRECONDITION or INTERNAL; the
 * agent then reconnects. At the end of the stream, requests in flight are cancelled; the session is
 * freed with the last of them.
 */
#define LOG_COMPONENT "api"
#include <stdatomic.h>

#include "api/server/session/session.h"

#include "api/server/auth/auth.h"
#include "api/server/auth/removed.h"
#include "api/server/fitness/fitness_table.h"
#include "api/server/hold.h"
#include "api/server/orders/orders.h"
#include "api/server/server_impl.h"
#include "api/server/session/probe_reports.h"
#include "api/server/usage/usage.h"
#include "base/cause/cause.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/progress.h"
#include "base/versions.h"
#include "proto/out/tripod/agent.desc.h"

METRIC_GAUGE(sessions, "tripod_agent_sessions", "Sessions of agents");

#define USER_AGENT_MAX 256
#define HINT_PAUSE_MS  1000
#define VERSION_MAX    64
#define NODE_NAME_MAX  253
#define DAY_S          INT64_C(86400)
#define RENEWED_S      (60 * DAY_S) /* So long before its end, a certificate should have a successor. */
#define MASTERS_MAX    ARRAY_SIZE(((struct store_status *)NULL)->members)

#define TRIALS_MAX (3 * MASTERS_MAX) /* Rounds overlap. */

static char *text_or_empty(const char *text)
{
	return (char *)(text != NULL ? text : "");
}

/* A store that waits for its disk publishes no status, and so still looks ready. */
static bool hangs_beside_others(const struct store_status *st)
{
	return progress_is_stalled() && store_master_count(st) > 1;
}

static Tripod__V1__Master *describe_master(const struct store_member *from, Tripod__V1__Master *to)
{
	tripod__v1__master__init(to);
	to->name = (char *)from->name;
	to->api = (char *)from->api_url;
	return to;
}

/* Describes the cluster as this master sees it. Strings are borrowed from st. */
static void fill_view(const struct session *s, const struct store_status *st,
		      Tripod__V1__Master masters[MASTERS_MAX],
		      Tripod__V1__Master *list[MASTERS_MAX], Tripod__V1__ClusterView *view)
{
	tripod__v1__cluster_view__init(view);
	view->cluster = (char *)s->server->config.cluster;
	view->virtual_ip = text_or_empty(s->server->config.virtual_ip);
	view->other_virtual_ip = text_or_empty(s->server->config.other_virtual_ip);
	view->leader_contact = st->caught_up && !hangs_beside_others(st) &&
			       session_table_keeps(s->server->config.sessions, st->ready,
						   loop_now_ms(s->call->loop));
	if (s->server->config.keys != NULL) {
		view->ca = atomic_load(&s->server->config.keys->ca);
		view->token_keys = atomic_load(&s->server->config.keys->token_keys);
	}
	view->master = list;
	for (size_t i = 0; i < st->member_count; i++)
		if (!st->members[i].witness)
			list[view->n_master++] = describe_master(&st->members[i], &masters[i]);
}

void session_send(struct session *s, const Tripod__V1__MasterMessage *m)
{
	if (s->call == NULL || grpc_send(s->call, &m->base) || s->blocked)
		return;
	s->blocked = true;
	session_request_hold(s);
}

const char *session_master_name(const struct store_status *st)
{
	for (size_t i = 0; i < st->member_count; i++) {
		if (st->members[i].id == st->member_id)
			return st->members[i].name;
	}
	return "";
}

static void send_view(struct session *s, bool welcome, uint64_t sequence, const char *move_to)
{
	Tripod__V1__MasterMessage m = TRIPOD__V1__MASTER_MESSAGE__INIT;
	Tripod__V1__HeartbeatAnswer beat = TRIPOD__V1__HEARTBEAT_ANSWER__INIT;
	Tripod__V1__Welcome hello = TRIPOD__V1__WELCOME__INIT;
	Tripod__V1__Master masters[MASTERS_MAX], *list[MASTERS_MAX];
	Tripod__V1__ClusterView view;
	const uint64_t known = s->entry.settings_digest;
	const char *settings;
	struct store_status st;

	store_status_get(s->server->config.store, &st);
	fill_view(s, &st, masters, list, &view);
	view.settings_digest = session_table_settings(s->server->config.sessions, &settings);
	if (welcome || (known != 0 && known != view.settings_digest))
		view.settings = text_or_empty(settings);
	beat.sequence = sequence;
	beat.move_to = (char *)move_to;
	beat.order = orders_open_id(s->server->config.store, s->node, false);
	beat.view = hello.view = &view;
	hello.master = (char *)session_master_name(&st);
	if (welcome) {
		hello.version = text_or_empty(s->server->config.version);
		hello.heartbeat_ms =
			session_table_choose_beat_ms(s->server->config.sessions, st.member_count);
		m.welcome = &hello;
	} else {
		m.heartbeat = &beat;
	}
	session_send(s, &m);
}

/* As the answer to no heartbeat, which agents of every version understand. */
static void send_masters(struct session_entry *e)
{
	send_view(container_of(e, struct session, entry), false, 0, "");
}

/* ---- the agent as an observer ---- */

static void send_probe(struct session_entry *e, const Tripod__V1__Probe *probe)
{
	struct session *s = container_of(e, struct session, entry);
	Tripod__V1__MasterMessage m = TRIPOD__V1__MASTER_MESSAGE__INIT;

	if (s->blocked)
		return;
	m.probe = (Tripod__V1__Probe *)probe;
	s->probes++;
	session_send(s, &m);
}

/* An agent cannot send more results than it was asked for, or speak under another name. */
static void handle_probe_result(struct session *s, const Tripod__V1__ProbeResult *m)
{
	Tripod__V1__MasterReport report = TRIPOD__V1__MASTER_REPORT__INIT;
	Tripod__V1__ProbeResult result = TRIPOD__V1__PROBE_RESULT__INIT;
	scoped_free char *observer = mem_printf("node %s", s->node);

	if (s->probes == 0 || strlen(m->node) > NODE_NAME_MAX)
		return;
	s->probes--;
	result.node = m->node;
	result.answered = m->answered;
	result.observer = observer;
	report.probe_result = &result;
	probe_reports_publish(session_table_probe_reports(s->server->config.sessions),
			      s->server->config.store, &report);
}

/* The hint only hastens a probe, so a wrong one costs nothing else. */
static void handle_silent_node(struct session *s, char *node)
{
	Tripod__V1__MasterReport report = TRIPOD__V1__MASTER_REPORT__INIT;
	const uint64_t now_ms = loop_now_ms(s->call->loop);

	if (now_ms < s->next_hint_ms || strlen(node) > NODE_NAME_MAX)
		return;
	s->next_hint_ms = now_ms + HINT_PAUSE_MS;
	report.overdue = &node;
	report.n_overdue = 1;
	probe_reports_publish(session_table_probe_reports(s->server->config.sessions),
			      s->server->config.store, &report);
}

static void ask_for_trials(struct session_entry *e)
{
	struct session *s = container_of(e, struct session, entry);
	Tripod__V1__MasterMessage m = TRIPOD__V1__MASTER_MESSAGE__INIT;
	Tripod__V1__TrialRequest request = TRIPOD__V1__TRIAL_REQUEST__INIT;
	Tripod__V1__Master masters[MASTERS_MAX], *list[MASTERS_MAX];
	struct store_status st;

	if (s->blocked)
		return;
	store_status_get(s->server->config.store, &st);
	request.master = list;
	for (size_t i = 0; i < st.member_count; i++)
		if (!st.members[i].witness && st.members[i].reachable)
			list[request.n_master++] = describe_master(&st.members[i], &masters[i]);
	s->trials = min(s->trials + request.n_master, TRIALS_MAX);
	m.trial = &request;
	session_send(s, &m);
}

/* With the same limits as the results of probes. */
static void handle_trial(struct session *s, const Tripod__V1__Trial *m)
{
	scoped_arena a = { 0 };

	if (s->trials == 0)
		return;
	s->trials--;
	fitness_table_add_trial(session_table_fitness(s->server->config.sessions),
				&(struct fitness_trial){ s->node, arena_host(&a, s->entry.address),
							 false, m->master, m->ms },
				loop_now_ms(s->call->loop));
}

/* ---- the barrier ---- */

static void send_barrier(struct session_entry *e, const Tripod__V1__Barrier *barrier)
{
	struct session *s = container_of(e, struct session, entry);
	Tripod__V1__MasterMessage m = TRIPOD__V1__MASTER_MESSAGE__INIT;

	m.barrier = (Tripod__V1__Barrier *)barrier;
	if (!s->blocked)
		session_send(s, &m);
}

static void advance_barrier(struct session *s)
{
	session_table_advance_barrier(s->server->config.sessions, s->server->config.store,
				      loop_now_ms(s->entry.loop));
}

static void handle_barrier(struct session *s, const Tripod__V1__Barrier *m)
{
	session_table_report_barrier(s->server->config.sessions, &s->entry, m);
	advance_barrier(s);
}

/* ---- lifetime ---- */

void session_end(struct session *s)
{
	struct api_server *server = s->server;

	ASSERT(s->call == NULL && s->request_count == 0);
	usage_unref(s->usage);
	arena_deinit(&s->arena);
	free(s);
	if (--server->requests == 0 && server->stopping)
		api_server_end(server);
}

/*
 * A session must not outlive its certificate. It ends earlier, at most once a day, so that the status of
 * the cluster does not warn of a certificate that the node has replaced.
 */
static int64_t choose_end(int64_t expires_s, int64_t now_s)
{
	int64_t early_s = max(expires_s - RENEWED_S, now_s + DAY_S);

	return expires_s == 0 ? INT64_MAX : min(expires_s, early_s);
}

static struct err *refuse_old_agent(const char *node, const char *version)
{
	struct err *e = version_check_peer(node, version);

	log_warn("refused an agent", LOG_ERR(e));
	return e;
}

/* Authenticates the client and compares its identity with Hello. */
static struct err *handle_hello(struct session *s, const Tripod__V1__Hello *m)
{
	struct api_request r = {
		.server = s->server, .x = s->call->exchange, .loop = s->call->loop, .a = &s->arena
	};
	const char *node;

	if (s->node != NULL)
		return err_new(ERR_PRECONDITION, "Hello must be sent once");
	if (s->server->config.sessions == NULL)
		return err_new(ERR_UNIMPLEMENTED, "this server does not accept agents");
	if (strlen(m->version) > VERSION_MAX)
		return err_new(ERR_BAD_REQUEST, "version is too long");
	TRY(api_authenticate(&r));
	node = user_node_name(&r.user);
	if (node == NULL || node[0] == '\0')
		return err_because(CAUSE(NodeNameMismatch),
				   err_new(ERR_FORBIDDEN,
					   "a session requires the identity of a node, not \"%s\"",
					   r.user.name));
	if (strcmp(node, m->node) != 0)
		return err_because(CAUSE(NodeNameMismatch),
				   err_new(ERR_FORBIDDEN,
					   "the certificate does not belong to node \"%s\"",
					   m->node));
	if (strlen(m->user_agent) > USER_AGENT_MAX || !session_text_is_plain(m->user_agent, ' '))
		return err_new(ERR_BAD_REQUEST, "user_agent is not a valid header value");
	if (version_is_too_old(m->version))
		return refuse_old_agent(node, m->version);
	if (hold_read(s->server->config.store) != HOLD_NONE)
		return err_new(ERR_UNAVAILABLE,
			       "the cluster is held: see 'tripod cluster release'");
	if (!session_table_admits(s->server->config.sessions))
		return err_new(ERR_UNAVAILABLE,
			       "this master does not have the bootstrap roles yet");
	s->user = r.user;
	s->ends_s = choose_end(s->call->peer->not_after_s, loop_wall_ms(r.loop) / 1000);
	s->node = arena_strdup(&s->arena, node);
	s->user_agent =
		m->user_agent[0] == '\0' ? "tripod-agent" : arena_strdup(&s->arena, m->user_agent);
	s->entry = (struct session_entry){
		.name = s->node,
		.address = arena_strdup(&s->arena, conn_remote(s->call->exchange->conn)),
		.version = arena_strdup(&s->arena, m->version),
		.certificate_expires_s = s->call->peer->not_after_s,
		.loop = s->call->loop,
		.send_masters = send_masters,
		.send_probe = send_probe,
		.ask_for_trials = ask_for_trials,
		.send_barrier = send_barrier,
	};
	session_table_add(s->server->config.sessions, &s->entry);
	send_view(s, true, 0, "");
	/* The node joins a round that runs. */
	handle_barrier(s, &(Tripod__V1__Barrier)TRIPOD__V1__BARRIER__INIT);
	return NULL;
}

static struct session *create_session(struct grpc_call *call)
{
	struct session *s = NEW(struct session);

	s->server = call->user;
	s->server->requests++;
	s->call = call;
	arena_init(&s->arena, 1024);
	list_init(&s->requests);
	list_push_back(&s->server->sessions, &s->link);
	call->data = s;
	metric_add(&sessions, 1);
	return s;
}

/* Keeps the usage of the node and sends it to the other masters. */
static struct err *handle_usage(struct session *s, const Tripod__V1__Usage *m)
{
	struct usage *u;
	scoped_buf packed = { 0 };

	TRY(usage_read(m, s->usage, &u));
	usage_unref(s->usage);
	s->usage = u;
	usage_table_set(session_table_usage(s->server->config.sessions), s->node, usage_ref(u),
			loop_now_ms(s->call->loop));
	usage_pack(u, s->node, &packed);
	store_broadcast(s->server->config.store, buf_bytes(&packed));
	return NULL;
}

static void handle_heartbeat(struct session *s, const Tripod__V1__Heartbeat *m)
{
	struct session_table *table = s->server->config.sessions;
	char move_to[SESSION_BALANCE_NAME_MAX] = "";

	/* The first heartbeat comes with the Hello, before the agent has resumed its watches. */
	if (s->entry.heard)
		session_table_take_move(table, loop_now_ms(s->call->loop), move_to);
	session_table_note_stalled(table, &s->entry, m->stalled, loop_now_ms(s->call->loop));
	session_table_report(table, &s->entry, m->ready, m->pods, m->ca,
			     loop_now_ms(s->call->loop));
	session_table_report_settings(table, &s->entry, m->settings_digest,
				      session_text_is_plain(m->settings_note, ' ')
					      ? m->settings_note
					      : "see the log of the agent");
	session_request_check(s);
	send_view(s, false, m->sequence, move_to);
}

static struct err *handle_message(struct session *s, const Tripod__V1__AgentMessage *m)
{
	if (m->hello != NULL)
		return handle_hello(s, m->hello);
	if (s->node == NULL)
		return err_new(ERR_PRECONDITION, "Hello must be the first message");
	if (loop_wall_ms(s->call->loop) / 1000 > s->ends_s)
		return err_new(ERR_UNAVAILABLE, "connect again with the present certificate");
	TRY(removed_check_node(s->server->config.store, &s->user, s->call->peer->not_before_s));
	if (m->request != NULL)
		return session_request_begin(s, m->request);
	if (m->cancel != NULL)
		session_request_cancel(s, m->cancel->id);
	if (m->usage != NULL)
		return handle_usage(s, m->usage);
	if (m->heartbeat != NULL)
		handle_heartbeat(s, m->heartbeat);
	if (m->trial != NULL)
		handle_trial(s, m->trial);
	if (m->probe_result != NULL)
		handle_probe_result(s, m->probe_result);
	if (m->silent_node[0] != '\0')
		handle_silent_node(s, m->silent_node);
	if (m->barrier != NULL)
		handle_barrier(s, m->barrier);
	return NULL;
}

static void on_message(struct grpc_call *call, const ProtobufCMessage *message)
{
	struct session *s = call->data != NULL ? call->data : create_session(call);
	struct err *e = handle_message(s, (const Tripod__V1__AgentMessage *)message);

	if (e != NULL)
		grpc_finish(call, e);
}

static void on_writable(struct grpc_call *call)
{
	struct session *s = call->data;

	s->blocked = false;
	session_request_hold(s);
}

static void on_done(struct grpc_call *call)
{
	struct session *s = call->data;

	if (s == NULL)
		return;
	metric_add(&sessions, -1);
	s->call = NULL;
	if (s->node != NULL) {
		session_table_remove(s->server->config.sessions, &s->entry);
		advance_barrier(s);
	}
	list_remove(&s->link);
	if (s->request_count == 0)
		session_end(s);
	else
		session_request_cancel_all(s);
}

void session_end_all(struct api_server *s)
{
	LIST_FOR_SAFE(l, &s->sessions) {
		struct session *session = container_of(l, struct session, link);

		grpc_finish(session->call, err_new(ERR_UNAVAILABLE, "this master is stopping"));
	}
}

static const struct grpc_method methods[] = {
	{
		.path = "/tripod.v1.Agent/Session",
		.request = &tripod__v1__agent_message__descriptor,
		.response = &tripod__v1__master_message__descriptor,
		.client_streaming = true,
		.on_message = on_message,
		.on_writable = on_writable,
		.on_done = on_done,
	},
};

const struct grpc_service api_agent_service = {
	.name = "tripod.v1.Agent",
	.methods = methods,
	.method_count = ARRAY_SIZE(methods),
	.file_descriptor_set = tripod_agent_desc,
	.file_descriptor_set_len = TRIPOD_AGENT_DESC_LEN,
};
