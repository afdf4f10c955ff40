/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the session of an agent: the link to one master, its heartbeats, and failover to the next
 * master.
 *
 * session_impl.h has the states. The link is closed and the next master tried (choice.c) if there is no connection or Welcome in
 * time, if its machine is silent, if a heartbeat is not answered, if the master has no contact with the leader, or if it
 * names one with fewer sessions. calls.c and watches.c handle the loss for their requests.
 *
 *   timer      runs while            when it fires
 *   connect    waiting or greeting   opens the next link, or gives up on the Welcome
 *   beat       connected             sends a heartbeat, or gives up on its answer
 *   listen     connected             looks whether the master's machine has missed a TCP keepalive
 *   doubt      after such a miss     closes the link if the machine is still silent
 */
#define LOG_COMPONENT "session"
#include <stdatomic.h>

#include "base/cause/cause.h"
#include "base/log.h"
#include "agent/node/session/masters_file.h"
#include "agent/node/session/session_impl.h"
#include "agent/node/session/tunnel_client.h"
#include "net/conn/tcp_probe.h"
#include "net/http/http_trials.h"

/* Maximum time for the answer to a heartbeat. A machine that is gone is noticed earlier (QUIET_MS); a
 * process that hangs is ended by its watchdog. */
#define ANSWER_MS    10000
#define BEAT_MS      5000 /* At most, since only a heartbeat shows that a master is paused. */
#define CA_REPORT_MS 500
#define CA_RETRY_MS  15000
#define SENT_CALLS   256
#define LINK_MIN_MS  1000 /* A newer link is not the cause of a timeout. */
/* Each plus a round trip: until a keepalive is missed, and then until TCP has sent a heartbeat three times. */
#define QUIET_MS 1150
#define DOUBT_MS 750
/* Plus a round trip, and at least one and a half intervals: no data from a master that has our heartbeat. */
#define PAUSED_MS 1500
/* After a master was left as paused. If all are that slow, further moves would only add to their load. */
#define PATIENT_MS 30000
/* After a move that failed. Masters do not know that a node cannot reach one of them, and keep
 * asking. */
#define MOVE_PAUSE_MS (10 * 60 * 1000)
/* Longer than it takes to leave one paused master. */
#define STALLED_MS 20000

static const struct sm_state session_states[] = {
	[SESSION_NEW] = { "new", SM_TO(SESSION_GREETING) | SM_TO(SESSION_CLOSING) },
	[SESSION_WAITING] = { "waiting", SM_TO(SESSION_GREETING) | SM_TO(SESSION_CLOSING) },
	[SESSION_GREETING] = { "greeting", SM_TO(SESSION_CONNECTED) | SM_TO(SESSION_WAITING) |
						   SM_TO(SESSION_CLOSING) },
	[SESSION_CONNECTED] = { "connected", SM_TO(SESSION_WAITING) | SM_TO(SESSION_CLOSING) },
	[SESSION_CLOSING] = { "closing", 0, .final = true },
};
static const struct sm_conf session_conf = { "session", session_states,
					     ARRAY_SIZE(session_states) };

static void run_queue(struct loop_later *later);

void session_work_soon(struct session *s)
{
	loop_later(s->loop, &s->work, run_queue);
}

static void notify_change(struct session *s)
{
	if (s->on_change != NULL && !session_is(s, SESSION_CLOSING))
		s->on_change(s->data);
}

static void set_text(char **text, const char *to)
{
	free(*text);
	*text = mem_strdup(to);
}

/* ---- Sending ---- */

/* During a move to another master, requests wait for the next link. */
static bool may_send(const struct session *s)
{
	return session_is(s, SESSION_CONNECTED) && !s->blocked && !s->moving;
}

static void send_message(struct session *s, const Tripod__V1__AgentMessage *m)
{
	if (!s->links->send(s->link, m))
		s->blocked = true;
}

void session_send_now(struct session *s, const Tripod__V1__AgentMessage *m)
{
	if (may_send(s))
		send_message(s, m);
}

void session_send_request(struct session *s, struct outgoing *o, Tripod__V1__Request *request)
{
	Tripod__V1__AgentMessage m = TRIPOD__V1__AGENT_MESSAGE__INIT;

	o->id = request->id = ++s->last_id;
	list_remove(&o->link);
	list_push_back(&s->sent, &o->link);
	map_set_u64(&s->requests, o->id, o);
	m.request = request;
	send_message(s, &m);
}

void session_forget(struct session *s, struct outgoing *o)
{
	if (o->id != 0)
		map_remove_u64(&s->requests, o->id);
	o->id = 0;
	list_remove(&o->link);
}

void session_send_cancel(struct session *s, uint64_t id)
{
	Tripod__V1__AgentMessage m = TRIPOD__V1__AGENT_MESSAGE__INIT;
	Tripod__V1__Cancel cancel = TRIPOD__V1__CANCEL__INIT;

	if (id == 0 || !session_is(s, SESSION_CONNECTED))
		return;
	cancel.id = id;
	m.cancel = &cancel;
	send_message(s, &m);
}

/*
 * Where large packets are lost, each link carries a Hello and a heartbeat, and then stalls. The node
 * would stay Ready without getting a pod. Time without a link does not count.
 */
static uint64_t count_unserved_ms(const struct session *s)
{
	return s->unserved_ms +
	       (session_is(s, SESSION_CONNECTED) ? loop_now_ms(s->loop) - s->unserved_from_ms : 0);
}

static void send_heartbeat(struct session *s)
{
	Tripod__V1__AgentMessage m = TRIPOD__V1__AGENT_MESSAGE__INIT;
	Tripod__V1__Heartbeat beat = TRIPOD__V1__HEARTBEAT__INIT;

	beat.sequence = ++s->beat_sequence;
	beat.ready = s->ready;
	beat.pods = s->pods;
	beat.stalled = count_unserved_ms(s) >= STALLED_MS;
	beat.ca = s->ca == NULL ? 0 : atomic_load(s->ca);
	beat.settings_digest = s->settings_digest;
	beat.settings_note = s->settings_note ?: beat.settings_note;
	m.heartbeat = &beat;
	s->heartbeat = HEARTBEAT_SENT;
	s->heartbeat_sent_ms = loop_now_ms(s->loop);
	send_message(s, &m);
}

/* Sends queued requests while there is room, then completes refused calls. */
static void run_queue(struct loop_later *later)
{
	struct session *s = container_of(later, struct session, work);
	struct list *next;

	/* Calls beyond SENT_CALLS keep their place in the queue, and watches pass them. */
	for (struct list *l = s->queue.next; l != &s->queue && may_send(s); l = next) {
		struct outgoing *o = container_of(l, struct outgoing, link);

		next = l->next;
		if (!o->is_watch && s->sent_calls >= SENT_CALLS)
			continue;
		list_remove(l);
		if (o->is_watch)
			session_watch_send(s, o);
		else
			session_call_send(s, o);
	}
	session_call_run_due(s);
}

/* ---- Link ---- */

static void connect_next(struct session *s);

static bool uses_fallback(const struct session *s)
{
	return s->grpc.server_name != NULL;
}

/* After a failure. Returns the delay. An attempt at the fallback server costs no master its turn. */
static uint64_t choose_next(struct session *s, bool was_connected)
{
	uint64_t wait_ms = 0;

	if (uses_fallback(s) && !was_connected)
		return 0;
	choice_failed(&s->choice, rng_u64(loop_rng(s->loop)), &wait_ms);
	if (!was_connected && s->choice.failed % s->choice.count == 0)
		fallback_prepare(s->fallback);
	return wait_ms;
}

static void close_link(struct session *s, const char *why)
{
	log_info("disconnecting from the master", LOG_STR("node", s->node),
		 LOG_STR("master", s->master), LOG_STR("why", why));
	s->links->close(s->link, false);
}

static bool is_same_choice(const struct choice *a, const struct choice *b)
{
	for (size_t i = 0; i < a->count && i < b->count; i++) {
		if (strcmp(a->masters[i].address.text, b->masters[i].address.text) != 0)
			return false;
	}
	return a->count == b->count;
}

/* Adds new masters, and removes those that have left if this master has the newest list of members. */
static void update_masters(struct session *s, const Tripod__V1__ClusterView *view)
{
	const char *urls[SESSION_MASTERS_MAX];
	const struct choice before = s->choice;
	size_t n = min(view->n_master, (size_t)SESSION_MASTERS_MAX);
	struct err *e;

	for (size_t i = 0; i < n; i++) {
		urls[i] = view->master[i]->api;
		choice_learn(&s->choice, view->master[i]->name, urls[i]);
	}
	if (view->leader_contact && n > 0)
		choice_keep(&s->choice, urls, n);
	if (s->masters_file == NULL || (s->masters_saved && is_same_choice(&before, &s->choice)))
		return;
	e = masters_file_write(s->masters_file, &s->choice);
	s->masters_saved = e == NULL;
	if (e != NULL)
		log_warn("cannot save the masters", LOG_STR("node", s->node), LOG_ERR(e));
	err_free(e);
}

/* 0: the master has not read its files yet. */
static void follow_ca(struct session *s, uint64_t ca)
{
	if (s->ca == NULL || ca == 0 || ca == atomic_load(s->ca))
		return;
	/* The first time, the result is reported soon. A node that was deleted gets no certificate. */
	if (ca != s->wanted_ca)
		loop_timer_start(&s->beat, CA_REPORT_MS);
	else if (loop_now_ms(s->loop) - s->ca_asked_ms < CA_RETRY_MS)
		return;
	s->wanted_ca = ca;
	s->ca_asked_ms = loop_now_ms(s->loop);
	s->on_ca(s->data);
}

static void follow_token_keys(struct session *s, uint64_t keys)
{
	const uint64_t before = s->token_keys;

	if (keys == 0 || keys == before)
		return;
	s->token_keys = keys;
	if (before != 0 && s->on_token_keys != NULL)
		s->on_token_keys(s->data);
}

/* A master without a leader may have old settings. */
static void follow_settings(struct session *s, const Tripod__V1__ClusterView *view)
{
	if (!view->leader_contact || view->settings[0] == '\0' ||
	    view->settings_digest == s->settings_digest)
		return;
	s->settings_digest = view->settings_digest;
	free(s->settings_note);
	s->settings_note = s->on_settings != NULL ? s->on_settings(s->data, view->settings) : NULL;
	if (session_is(s, SESSION_CONNECTED)) /* `tripod settings` waits for the next heartbeat. */
		loop_timer_start(&s->beat, 0);
}

static bool update_view(struct session *s, const Tripod__V1__ClusterView *view)
{
	if (view == NULL)
		return false;
	update_masters(s, view);
	if (s->tunnels != NULL)
		tunnel_client_set_masters(s->tunnels, view);
	follow_ca(s, view->ca);
	follow_token_keys(s, view->token_keys);
	follow_settings(s, view);
	if (strcmp(s->cluster, view->cluster) != 0)
		set_text(&s->cluster, view->cluster);
	if (strcmp(s->virtual_ip, view->virtual_ip) != 0)
		set_text(&s->virtual_ip, view->virtual_ip);
	if (strcmp(s->other_virtual_ip, view->other_virtual_ip) != 0)
		set_text(&s->other_virtual_ip, view->other_virtual_ip);
	return view->leader_contact;
}

static void on_welcome(struct session *s, const Tripod__V1__Welcome *m)
{
	bool contact = update_view(s, m->view);

	set_text(&s->master, m->master);
	if (session_is(s, SESSION_CONNECTED))
		return;
	if (!contact) {
		close_link(s, "it has no contact with a leader");
		return;
	}
	loop_timer_stop(&s->connect);
	connect_limit_leave(s->connects, &s->connecting);
	/* The end of the previous link counts as one failure. */
	if (s->moving && s->choice.failed > 1)
		s->stay_until_ms = loop_now_ms(s->loop) + MOVE_PAUSE_MS;
	s->moving = false;
	choice_succeeded(&s->choice);
	fallback_cancel(s->fallback);
	if (uses_fallback(s))
		log_warn("no master has answered directly, using the fallback server",
			 LOG_STR("node", s->node), LOG_STR("server", s->grpc.server_name));
	sm_move(&s->sm, SESSION_CONNECTED);
	s->moves++;
	s->unserved_from_ms = loop_now_ms(s->loop);
	s->beat_ms = m->heartbeat_ms != 0 ? min(m->heartbeat_ms, (uint32_t)BEAT_MS) : BEAT_MS;
	/* The heartbeat of a node that is known to be ready followed the Hello; others send it when
	 * they become ready (session_report). After that, a random delay distributes the heartbeats
	 * of nodes that connected together. */
	if (s->ready && s->heartbeat == HEARTBEAT_ANSWERED)
		send_heartbeat(s);
	loop_timer_start(&s->beat, rng_range(loop_rng(s->loop), s->beat_ms / 2, s->beat_ms));
	loop_timer_start(&s->listen, QUIET_MS);
	log_info("connected", LOG_STR("node", s->node), LOG_STR("master", s->master));
	if (m->version[0] == '\0' && s->release_check == NULL && !uses_fallback(s))
		err_free(release_check_start(s->loop, s->master,
					     &s->choice.masters[s->choice.at].address,
					     &s->release_check));
	session_work_soon(s);
	notify_change(s);
}

/* Not during a call: the outcome of a write would be unknown. The master then asks other agents. */
static void move_to_master(struct session *s, const char *master)
{
	if (!session_is(s, SESSION_CONNECTED) || s->moving || s->calls > 0 ||
	    loop_now_ms(s->loop) < s->stay_until_ms || !choice_prefer(&s->choice, master))
		return;
	s->moving = true;
	close_link(s, "another master has fewer sessions");
}

static void on_answer(struct session *s, const Tripod__V1__Answer *a)
{
	struct outgoing *o = map_get_u64(&s->requests, a->id);

	if (o == NULL)
		return; /* The request was canceled meanwhile. */
	if (o->is_watch)
		session_watch_answer(s, o, a);
	else
		session_call_answer(s, o, a);
}

/* The answer has come through the same stream as the events before it. */
static void on_heartbeat_answered(struct session *s)
{
	s->heartbeat = HEARTBEAT_ANSWERED;
	if (!session_is(s, SESSION_CONNECTED) || !session_watch_has_pods(s))
		return;
	if (count_unserved_ms(s) >= STALLED_MS)
		loop_timer_start(&s->beat, 0);
	s->unserved_ms = 0;
	s->unserved_from_ms = loop_now_ms(s->loop);
}

static void on_message(void *data, const Tripod__V1__MasterMessage *m)
{
	struct session *s = data;

	if (session_is(s, SESSION_CLOSING))
		return;
	if (m->welcome != NULL)
		on_welcome(s, m->welcome);
	if (m->heartbeat != NULL) {
		if (m->heartbeat->sequence == s->beat_sequence)
			on_heartbeat_answered(s);
		if (m->heartbeat->order != 0 && s->on_order != NULL)
			s->on_order(s->data, m->heartbeat->order);
		if (!update_view(s, m->heartbeat->view))
			close_link(s, "it has no contact with a leader");
		else if (m->heartbeat->move_to[0] != '\0')
			move_to_master(s, m->heartbeat->move_to);
	}
	if (m->probe != NULL)
		session_answer_probe(s, m->probe);
	if (m->trial != NULL)
		session_try_masters(s, m->trial);
	if (m->barrier != NULL && s->on_barrier != NULL)
		s->on_barrier(s->data, m->barrier->wanted, m->barrier->applied);
	if (m->answer != NULL && session_is(s, SESSION_CONNECTED))
		on_answer(s, m->answer);
}

static void on_writable(void *data)
{
	struct session *s = data;

	s->blocked = false;
	session_work_soon(s);
}

static void stop_timers(struct session *s)
{
	loop_timer_stop(&s->connect);
	loop_timer_stop(&s->beat);
	loop_timer_stop(&s->listen);
	loop_timer_stop(&s->doubt);
}

static void free_session(void *session)
{
	struct session *s = session;
	const struct closing closing = s->closing;
	struct fallback *fallback = s->fallback;

	loop_later_cancel(s->loop, &s->work);
	tcp_probes_close(s->probes);
	map_deinit(&s->requests);
	free(s->node);
	free(s->version);
	free(s->masters_file);
	free(s->settings_note);
	free(s->user_agent);
	free(s->master);
	free(s->cluster);
	free(s->virtual_ip);
	free(s->other_virtual_ip);
	free(s);
	fallback_close(fallback, closing.closed, closing.data);
}

static void close_tunnels(void *session)
{
	struct session *s = session;

	if (s->tunnels != NULL)
		tunnel_client_close(s->tunnels, free_session, s);
	else
		free_session(s);
}

static void finish_close(struct session *s)
{
	if (s->trials != NULL)
		http_trials_close(s->trials, close_tunnels, s);
	else
		close_tunnels(s);
}

static void on_down(void *data, const struct err *e)
{
	struct session *s = data;
	bool was_connected = session_is(s, SESSION_CONNECTED);
	struct list lost;
	uint64_t wait;

	s->unserved_ms = count_unserved_ms(s);
	s->link = NULL;
	s->blocked = s->usage_sent = false;
	s->heartbeat = HEARTBEAT_ANSWERED;
	connect_limit_leave(s->connects, &s->connecting);
	stop_timers(s);
	if (session_is(s, SESSION_CLOSING)) {
		finish_close(s);
		return;
	}
	sm_move(&s->sm, SESSION_WAITING);
	wait = choose_next(s, was_connected);
	if (e != NULL && ((was_connected && !s->moving) || s->choice.failed == s->choice.count))
		log_warn("no connection to a master", LOG_STR("node", s->node),
			 LOG_STR("master", s->master), LOG_ERR(e),
			 LOG_STR("cause", cause_name(e->cause)));
	loop_timer_start(&s->connect, wait);
	list_init(&lost);
	list_splice_back(&lost, &s->sent);
	for (struct list *l; (l = list_pop_front(&lost)) != NULL;) {
		struct outgoing *o = container_of(l, struct outgoing, link);

		map_remove_u64(&s->requests, o->id);
		o->id = 0;
		if (o->is_watch)
			session_watch_lost(s, o);
		else
			session_call_lost(s, o);
	}
	if (was_connected)
		notify_change(s);
}

static void connect_next(struct session *s)
{
	static const struct link_ops ops = { .on_message = on_message,
					     .on_writable = on_writable,
					     .on_down = on_down };
	struct address to = s->choice.masters[s->choice.at].address;
	Tripod__V1__AgentMessage m = TRIPOD__V1__AGENT_MESSAGE__INIT;
	Tripod__V1__Hello hello = TRIPOD__V1__HELLO__INIT;
	uint64_t welcome_ms = choice_welcome_ms(&s->choice);
	struct err *e;

	if (session_is(s, SESSION_NEW))
		session_call_start_deadlines(s);
	sm_move(&s->sm, SESSION_GREETING);
	s->link_ms = loop_now_ms(s->loop);
	s->grpc.tcp_timeout_ms = choice_connect_ms(&s->choice);
	s->grpc.connect_timeout_ms = welcome_ms;
	s->grpc.server_name = fallback_take(s->fallback, &to);
	if (s->tunnels != NULL && uses_fallback(s))
		tunnel_client_set_fallback(s->tunnels, &to, s->grpc.server_name);
	e = s->links->open(s->links, s->loop, &to, &ops, s, &s->link);
	if (e != NULL) { /* Handled like a lost connection. */
		log_warn("cannot connect", LOG_STR("node", s->node), LOG_ERR(e));
		err_free(e);
		s->link = NULL;
		sm_move(&s->sm, SESSION_WAITING);
		connect_limit_leave(s->connects, &s->connecting);
		loop_timer_start(&s->connect, choose_next(s, false) + 1);
		return;
	}
	hello.node = s->node;
	hello.version = s->version;
	hello.user_agent = s->user_agent;
	m.hello = &hello;
	send_message(s, &m);
	/* The master renews the Lease before it does anything else for this node. */
	if (s->ready)
		send_heartbeat(s);
	loop_timer_start(&s->connect, welcome_ms);
}

static void on_may_connect(struct connect_place *p)
{
	loop_timer_start(&container_of(p, struct session, connecting)->connect, 0);
}

static void on_connect_timer(struct loop_timer *t)
{
	struct session *s = container_of(t, struct session, connect);

	s->connecting.urgent = s->ready;
	if (session_is(s, SESSION_GREETING))
		close_link(s, "the master did not answer the Hello");
	else if (connect_limit_enter(s->connects, &s->connecting))
		connect_next(s);
}

/*
 * Until it leaves a paused master, a node keeps that master in the Service `kubernetes`. Operators lose
 * their Leases if that takes 5 s. On a link that is only slow, data keeps moving.
 */
static bool is_master_paused(const struct session *s)
{
	const struct tcp_silence silence = s->links->silence(s->link);
	const uint64_t now_ms = loop_now_ms(s->loop);
	const uint64_t limit_ms =
		max((uint64_t)PAUSED_MS, (uint64_t)s->beat_ms * 3 / 2) + silence.round_trip_ms;

	if (s->choice.count == 1 || now_ms < s->patient_until_ms)
		return false;
	return now_ms - s->heartbeat_sent_ms >= limit_ms && silence.without_data_ms >= limit_ms;
}

static void on_heartbeat_timer(struct loop_timer *t)
{
	struct session *s = container_of(t, struct session, beat);

	switch (s->heartbeat) {
	case HEARTBEAT_ANSWERED:
		send_heartbeat(s);
		break;
	case HEARTBEAT_SENT:
		if (loop_now_ms(s->loop) - s->heartbeat_sent_ms < ANSWER_MS && !is_master_paused(s))
			break;
		/* If this process was stopped or had no CPU, the answer may be there, but unread: the
		 * timer fires again after the next poll. */
		s->heartbeat = HEARTBEAT_OVERDUE;
		loop_timer_start(t, 0);
		return;
	case HEARTBEAT_OVERDUE:
		s->patient_until_ms = loop_now_ms(s->loop) + PATIENT_MS;
		close_link(s, "a heartbeat was not answered");
		return;
	}
	loop_timer_start(t, s->beat_ms);
}

/*
 * Until it leaves a dead master, a node does not learn that the pods of that machine are gone. TCP alone needs up to
 * 6 s, since its timeout starts again with the first data that is sent. It does not repeat a keepalive within a
 * second, but it does repeat a heartbeat, so that a single lost packet ends no session.
 */
static void on_listen_timer(struct loop_timer *t)
{
	struct session *s = container_of(t, struct session, listen);
	const struct tcp_silence silence = s->links->silence(s->link);
	uint64_t quiet_ms = (uint64_t)QUIET_MS + silence.round_trip_ms;

	if (s->choice.count == 1) { /* There is no other yet. */
		loop_timer_start(t, s->beat_ms);
	} else if (silence.for_ms < quiet_ms) {
		loop_timer_start(t, quiet_ms - silence.for_ms);
	} else {
		if (s->heartbeat == HEARTBEAT_ANSWERED)
			send_heartbeat(s);
		s->doubt_ms = loop_now_ms(s->loop);
		loop_timer_start(&s->doubt, (uint64_t)DOUBT_MS + silence.round_trip_ms);
	}
}

static void on_doubt_timer(struct loop_timer *t)
{
	struct session *s = container_of(t, struct session, doubt);

	/* The margin is for the kernel's coarser clock. */
	if (s->links->silence(s->link).for_ms > loop_now_ms(s->loop) - s->doubt_ms + QUIET_MS / 2)
		close_link(s, "its machine does not answer");
	else
		loop_timer_start(&s->listen, 0);
}

/* ---- Open and close ---- */

static const struct client_ops client_ops = {
	.call = session_call,
	.watch = session_watch,
	.unwatch = session_unwatch,
	.keep = session_keep,
	.release = session_release,
};

struct err *session_open(const struct session_config *config, struct session **ret)
{
	struct session *s;

	if (config->master_count == 0 || config->master_count > SESSION_MASTERS_MAX)
		return err_new(ERR_BAD_REQUEST, "expected 1 to %d masters, got %zu",
			       SESSION_MASTERS_MAX, config->master_count);
	s = NEW(struct session);
	s->client.ops = &client_ops;
	sm_init(&s->sm, &session_conf, SESSION_NEW);
	s->loop = config->loop;
	s->node = mem_strdup(config->node);
	s->version = mem_strdup(config->version);
	s->user_agent = mem_strdup(config->user_agent);
	s->master = mem_strdup("");
	s->cluster = mem_strdup("");
	s->virtual_ip = mem_strdup("");
	s->other_virtual_ip = mem_strdup("");
	s->masters_file = config->masters_file != NULL ? mem_strdup(config->masters_file) : NULL;
	s->fallback = fallback_new(s->loop, config->fallback_server);
	if (config->tunnel_tls != NULL)
		s->tunnels = tunnel_client_open(s->loop, config->tunnel_tls, config->tunnel_server);
	s->on_change = config->on_change;
	s->ca = config->ca;
	s->on_ca = config->on_ca;
	s->on_order = config->on_order;
	s->on_barrier = config->on_barrier;
	s->on_settings = config->on_settings;
	s->on_token_keys = config->on_token_keys;
	s->data = config->data;
	link_grpc_init(&s->grpc, config->tls);
	s->links = config->links != NULL ? config->links : &s->grpc.maker;
	s->connects = config->connects;
	s->connecting.admit = on_may_connect;
	list_init(&s->connecting.link);
	list_init(&s->queue);
	list_init(&s->sent);
	list_init(&s->due);
	session_watches_init(s);
	loop_timer_init(&s->connect, s->loop, on_connect_timer);
	loop_timer_init(&s->beat, s->loop, on_heartbeat_timer);
	loop_timer_init(&s->listen, s->loop, on_listen_timer);
	loop_timer_init(&s->doubt, s->loop, on_doubt_timer);
	choice_init(&s->choice, config->masters, config->master_count, rng_u64(loop_rng(s->loop)));
	loop_timer_start(&s->connect, 0);
	*ret = s;
	return NULL;
}

static void on_closed(struct loop_later *later)
{
	finish_close(container_of(later, struct session, work));
}

void session_close(struct session *s, void (*closed)(void *data), void *data)
{
	ASSERT(list_empty(&s->watches));
	watch_shares_deinit(&s->shares);
	sm_move(&s->sm, SESSION_CLOSING);
	closing_begin(&s->closing, closed, data);
	stop_timers(s);
	connect_limit_leave(s->connects, &s->connecting);
	loop_later_cancel(s->loop, &s->work);
	release_check_cancel(s->release_check);
	session_call_close_all(s);
	if (s->link != NULL)
		s->links->close(s->link, true);
	else
		loop_later(s->loop, &s->work, on_closed);
}

struct client *session_client(struct session *s)
{
	return &s->client;
}

void session_status_get(const struct session *s, struct session_status *ret)
{
	bool connected = session_is(s, SESSION_CONNECTED);

	*ret = (struct session_status){ .connected = connected,
					.master = connected ? s->master : "",
					.cluster = s->cluster,
					.virtual_ip = s->virtual_ip,
					.other_virtual_ip = s->other_virtual_ip,
					.moves = s->moves };
}

const char *session_master_address(const struct session *s)
{
	return uses_fallback(s) ? NULL : s->choice.masters[s->choice.at].address.text;
}

void session_try_other(struct session *s)
{
	if ((session_is(s, SESSION_GREETING) || session_is(s, SESSION_CONNECTED)) &&
	    s->choice.count > 1 && loop_now_ms(s->loop) - s->link_ms >= LINK_MIN_MS)
		close_link(s, "an urgent request was not answered");
}

void session_report(struct session *s, bool ready, uint32_t pods)
{
	bool changed = s->ready != ready;

	s->ready = ready;
	s->pods = pods;
	if (changed && session_is(s, SESSION_CONNECTED) && s->heartbeat == HEARTBEAT_ANSWERED)
		send_heartbeat(s);
}

void session_send_barrier(struct session *s, int64_t wanted, int64_t applied)
{
	Tripod__V1__AgentMessage m = TRIPOD__V1__AGENT_MESSAGE__INIT;
	Tripod__V1__Barrier barrier = TRIPOD__V1__BARRIER__INIT;

	barrier.wanted = wanted;
	barrier.applied = applied;
	m.barrier = &barrier;
	session_send_now(s, &m);
}

static uint64_t hash_names(const Tripod__V1__Usage *usage)
{
	scoped_buf text = { 0 };

	for (size_t i = 0; i < usage->n_container; i++)
		buf_add(&text, usage->container[i], strlen(usage->container[i]) + 1);
	return hash_bytes(buf_bytes(&text));
}

void session_send_usage(struct session *s, Tripod__V1__Usage *usage)
{
	Tripod__V1__AgentMessage m = TRIPOD__V1__AGENT_MESSAGE__INIT;
	uint64_t names = hash_names(usage);

	if (!may_send(s))
		return;
	if (s->usage_sent && s->usage_names == names)
		usage->n_container = 0;
	s->usage_sent = true;
	s->usage_names = names;
	m.usage = usage;
	send_message(s, &m);
}
