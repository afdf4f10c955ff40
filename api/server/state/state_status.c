/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: tripod.v1.State/Status and WatchStatus, which report the store's published status.
 *
 * A stream polls that status, since the store does not announce that another member is down. A client
 * that does not read skips states, so nothing piles up.
 */
#include <stdatomic.h>

#include "api/server/auth/auth.h"
#include "api/server/auth/lasting_rights.h"
#include "api/server/credentials/check.h"
#include "api/server/auth/old_certificates.h"
#include "api/server/flow.h"
#include "api/server/hold.h"
#include "api/server/request_wait.h"
#include "api/server/server_impl.h"
#include "api/server/session/session_table.h"
#include "api/server/state/backup_report.h"
#include "api/server/state/member_status.h"
#include "api/server/state/state_call.h"
#include "base/crash/journal.h"
#include "base/limits.h"
#include "base/os/system_clock.h"

#define POLL_MS    250
#define REFRESH_MS 5000

static void fill_agents(struct arena *a, struct session_table *t, Tripod__V1__ClusterStatus *reply)
{
	struct session_entry *entries;
	Tripod__V1__AgentStatus *agents, **list;
	size_t n;

	if (t == NULL)
		return;
	entries = session_table_copy(t, a, &n);
	agents = arena_alloc(a, (n + 1) * sizeof(*agents));
	list = arena_alloc(a, (n + 1) * sizeof(Tripod__V1__AgentStatus *));
	for (size_t i = 0; i < n; i++) {
		tripod__v1__agent_status__init(&agents[i]);
		agents[i].name = (char *)entries[i].name;
		agents[i].address = (char *)entries[i].address;
		agents[i].version = (char *)entries[i].version;
		agents[i].ready = entries[i].ready;
		agents[i].pods = entries[i].pods;
		agents[i].certificate_expires_s = entries[i].certificate_expires_s;
		agents[i].ca = entries[i].ca;
		list[i] = &agents[i];
	}
	reply->agent = list;
	reply->n_agent = n;
}

static void add_old_certificates(struct arena *a, struct old_certificates *o, bool etcd,
				 Tripod__V1__ClusterStatus *reply)
{
	const struct old_certificate *users;
	size_t n;

	if (o == NULL)
		return;
	users = old_certificates_list(o, a, &n);
	for (size_t i = 0; i < n; i++) {
		Tripod__V1__OldCertificate *item = ARENA_NEW(a, Tripod__V1__OldCertificate);

		tripod__v1__old_certificate__init(item);
		item->user = (char *)users[i].user;
		item->seen_s = users[i].seen_s;
		item->etcd = etcd;
		reply->old_certificate[reply->n_old_certificate++] = item;
	}
}

static void fill_old_certificates(struct arena *a, const struct api_server_config *c,
				  Tripod__V1__ClusterStatus *reply)
{
	reply->old_certificate = arena_alloc(a, 2 * (size_t)LIMIT_OLD_CERTIFICATES *
							sizeof(Tripod__V1__OldCertificate *));
	add_old_certificates(a, c->old_certificates, false, reply);
	add_old_certificates(a, c->old_etcd_certificates, true, reply);
}

static Tripod__V1__BackupStatus *describe_backups(struct arena *a)
{
	Tripod__V1__BackupStatus *b = ARENA_NEW(a, Tripod__V1__BackupStatus);
	struct backup_report r = backup_report_get(system_wall_ms());

	tripod__v1__backup_status__init(b);
	b->on = r.on;
	b->has_s3 = r.has_s3;
	b->full_ms = r.full_ms;
	b->local_ms = r.local_ms;
	b->s3_ms = r.s3_ms;
	b->out_of_date = r.out_of_date;
	b->problem = arena_strdup(a, r.problem);
	b->settings_revision = r.settings_revision;
	b->full_revision = r.full_revision;
	b->request = r.request;
	b->full_request = r.full_request;
	b->directory = arena_strdup(a, r.directory);
	b->node = arena_strdup(a, r.node);
	b->node_address = arena_strdup(a, r.node_address);
	b->node_ms = r.node_ms;
	b->node_needs_help = r.node_needs_help;
	b->node_problem = arena_strdup(a, r.node_problem);
	return b;
}

static void describe_crashes(struct arena *a, Tripod__V1__MemberStatus *self)
{
	const struct set_aside *items = set_aside_copy(a, &self->n_set_aside);

	self->set_aside = arena_alloc(a, self->n_set_aside * sizeof(char *));
	for (size_t i = 0; i < self->n_set_aside; i++)
		self->set_aside[i] = (char *)set_aside_text(a, &items[i]);
	self->safe_mode = (char *)(safe_mode_cause(a) ?: "");
}

/* False: the stream is full. */
static bool send_status(struct grpc_call *call)
{
	const struct api_server *s = call->user;
	Tripod__V1__ClusterStatus reply = TRIPOD__V1__CLUSTER_STATUS__INIT;
	scoped_arena a = { 0 };
	struct store_status st;
	int64_t expires_s = s->config.certificates_expire_s == NULL
				    ? 0
				    : atomic_load(s->config.certificates_expire_s);

	store_status_get(s->config.store, &st);
	member_status_fill(&a, &st, &reply);
	if (reply.self != NULL) {
		reply.self->certificates_expire_s = expires_s;
		reply.self->backup = describe_backups(&a);
		reply.self->disputed = st.is_disputed;
		reply.self->doubts_log = st.doubts_log;
		reply.self->last_log_term = st.last_log_term;
		reply.self->last_log_index = st.last_log_index;
		if (st.removed)
			reply.self->role = (char *)"removed";
		reply.self->hold = (char *)hold_name(hold_read(s->config.store));
		describe_crashes(&a, reply.self);
		reply.self->virtual_ip_missing = s->config.virtual_ip_missing != NULL &&
						 atomic_load(s->config.virtual_ip_missing);
		if (s->config.keys != NULL) {
			reply.self->keys = atomic_load(&s->config.keys->generation);
			reply.self->cas = atomic_load(&s->config.keys->cas);
		}
	}
	reply.cluster = (char *)s->config.cluster;
	reply.revision = st.revision;
	reply.store_bytes = st.used_bytes;
	reply.time_ms = (int64_t)system_wall_ms();
	reply.quota_bytes = st.quota_bytes;
	fill_agents(&a, s->config.sessions, &reply);
	fill_old_certificates(&a, &s->config, &reply);
	return grpc_send(call, &reply.base);
}

static bool has_administrators_certificate(const struct grpc_call *call)
{
	struct api_auth *auth = auth_of(call->user);
	scoped_err struct err *e = NULL;

	if (!api_peer_is_master(call->peer))
		return false;
	if (auth != NULL)
		e = credential_check_certificate(auth_credentials(auth), call->exchange->conn,
						 false, loop_wall_ms(call->loop) / 1000);
	return e == NULL;
}

void state_status(struct grpc_call *call, const ProtobufCMessage *message)
{
	const struct api_server *s = call->user;

	/* `tripod status` asks with an administrator's certificate while keys are replaced, and must not count as a user
	 * of the old ones. */
	if (!s->config.unlimited && !has_administrators_certificate(call) &&
	    state_call_begin_path(call) == NULL)
		return;
	send_status(call);
	grpc_finish(call, NULL);
}

/* ---- WatchStatus ---- */

struct status_stream {
	struct state_call *c;
	struct request_timer poll; /* Stopped while the stream is full. */
	uint64_t sent_hash, refresh_ms;
};

/* Of the part whose changes are sent at once. */
static uint64_t hash_members(const struct store *store)
{
	Tripod__V1__ClusterStatus part = TRIPOD__V1__CLUSTER_STATUS__INIT;
	scoped_arena a = { 0 };
	struct store_status st;
	uint8_t *packed;

	store_status_get(store, &st);
	member_status_fill(&a, &st, &part);
	for (size_t i = 0; i < part.n_member; i++)
		part.member[i]->applied = 0;
	packed = arena_alloc(&a, protobuf_c_message_get_packed_size(&part.base));
	return hash_bytes(BYTES(packed, protobuf_c_message_pack(&part.base, packed)));
}

static void on_poll(struct request_timer *timer)
{
	struct status_stream *w = container_of(timer, struct status_stream, poll);
	const uint64_t hash = hash_members(api_store(w->c->r.server));
	const uint64_t now_ms = loop_now_ms(w->c->r.loop);

	if (hash != w->sent_hash || now_ms >= w->refresh_ms) {
		w->sent_hash = hash;
		w->refresh_ms = now_ms + REFRESH_MS;
		if (!send_status(w->c->call))
			return;
	}
	loop_timer_start(&timer->plain, POLL_MS);
}

void state_watch_status_writable(struct grpc_call *call)
{
	const struct state_call *c = call->data;
	struct status_stream *w = c->own;

	loop_timer_start(&w->poll.plain, 0);
}

static void stop_polling(struct state_call *c)
{
	struct status_stream *w = c->own;

	loop_timer_stop(&w->poll.plain);
}

/* The right is `get`, as for every path, but a stream must not keep the place of a short request. */
static struct err *count_as_watch(struct api_request *r)
{
	struct err *e;

	flow_release(r);
	r->at.verb = "watch";
	e = flow_enter(r);
	r->at.verb = "get";
	return e;
}

void state_watch_status(struct grpc_call *call, const ProtobufCMessage *message)
{
	struct state_call *c = state_call_begin_path(call);
	struct status_stream *w;
	struct err *e;

	if (c == NULL)
		return;
	e = count_as_watch(&c->r);
	if (e != NULL) {
		state_call_fail(c, e);
		return;
	}
	lasting_rights_begin(&c->r);
	w = ARENA_NEW(c->r.a, struct status_stream);
	w->c = c;
	c->own = w;
	c->cleanup = stop_polling;
	request_timer_init(&w->poll, &c->r, on_poll);
	on_poll(&w->poll);
}
