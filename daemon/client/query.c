/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: queries all masters at once (tripod.v1.State/Status) and merges the responses. Each master
 * reports its own state; one that does not respond is down. A witness serves no API, so masters
 * report it; on its own machine it reports the masters.
 */
#include "daemon/client/query.h"

#include "base/address.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"

#define ASK_TIMEOUT_MS 2000
#define LAST_SECOND    INT64_C(253402300799) /* Of the year 9999. */
#define LAST_MS        (LAST_SECOND * 1000 + 999)

static void limit_time(int64_t *time, int64_t last)
{
	*time = max(min(*time, last), (int64_t)0);
}

static void limit_times_of_member(Tripod__V1__MemberStatus *m)
{
	limit_time(&m->certificates_expire_s, LAST_SECOND);
	if (m->backup == NULL)
		return;
	limit_time(&m->backup->full_ms, LAST_MS);
	limit_time(&m->backup->local_ms, LAST_MS);
	limit_time(&m->backup->s3_ms, LAST_MS);
}

void query_limit_times(Tripod__V1__ClusterStatus *c)
{
	limit_time(&c->time_ms, LAST_MS);
	if (c->self != NULL)
		limit_times_of_member(c->self);
	for (size_t i = 0; i < c->n_member; i++)
		limit_times_of_member(c->member[i]);
	for (size_t i = 0; i < c->n_agent; i++)
		limit_time(&c->agent[i]->certificate_expires_s, LAST_SECOND);
	for (size_t i = 0; i < c->n_old_certificate; i++)
		limit_time(&c->old_certificate[i]->seen_s, LAST_SECOND);
}

static struct err *on_answer(struct rpc *r, struct bytes packed)
{
	struct master_status *a = container_of(r, struct master_status, rpc);

	if (a->answer == NULL)
		a->answer =
			tripod__v1__cluster_status__unpack(&a->allocator, packed.len, packed.data);
	if (a->answer != NULL)
		query_limit_times(a->answer);
	a->half_trip_ms = (system_wall_ms() - a->queried_ms) / 2;
	a->queried_ms += a->half_trip_ms;
	return NULL;
}

static struct err *start_query(struct query *q, struct loop *loop, struct master_status *a)
{
	struct request_target to = { 0 };
	Tripod__V1__StatusRequest request = TRIPOD__V1__STATUS_REQUEST__INIT;

	if (a->address == NULL) {
		a->why = "it has not told the cluster its address yet";
		return NULL;
	}
	TRY(q->socket != NULL ? address_parse(q->socket, &to.address)
			      : masters_target(q->of, MASTERS_GRPC, a->address, &to));
	to.connect_ms = ASK_TIMEOUT_MS;
	a->allocator = (ProtobufCAllocator){ arena_protobuf_alloc, arena_protobuf_free, &q->arena };
	a->rpc.on_response = on_answer;
	TRY(rpc_open(&a->rpc, loop, &to));
	a->queried_ms = system_wall_ms();
	rpc_send(&a->rpc, "/tripod.v1.State/Status", ASK_TIMEOUT_MS, &request.base);
	return NULL;
}

const Tripod__V1__ClusterStatus *query_newest(const struct query *q)
{
	const Tripod__V1__ClusterStatus *found = NULL;

	for (size_t i = 0; i < q->count; i++) {
		const Tripod__V1__ClusterStatus *c = q->masters[i].answer;

		if (c != NULL && (found == NULL || c->revision > found->revision))
			found = c;
	}
	return found;
}

static struct err *query_from(struct query *q, size_t first)
{
	struct loop *loop = loop_new("status");
	struct err *e = NULL;

	for (size_t i = first; i < q->count && e == NULL; i++)
		e = start_query(q, loop, &q->masters[i]);
	for (size_t i = first; i < q->count; i++) {
		scoped_err struct err *failure = rpc_wait(&q->masters[i].rpc);

		if (failure == NULL)
			continue;
		q->masters[i].cause = failure->cause;
		q->masters[i].code = failure->code;
		q->masters[i].has_refused = !request_is_unanswered(failure);
		q->masters[i].why = failure->code == ERR_TIMEOUT
					    ? arena_printf(&q->arena, "no response within %d s",
							   ASK_TIMEOUT_MS / 1000)
					    : arena_strdup(&q->arena, failure->message);
	}
	loop_free(loop);
	return e;
}

static bool is_queried(const struct query *q, const char *name)
{
	for (size_t i = 0; i < q->count; i++) {
		if (strcmp(q->masters[i].name, name) == 0)
			return true;
	}
	return false;
}

/* Adds members of the cluster that the configuration does not name. */
static void add_members(struct query *q, struct masters *m, const Tripod__V1__ClusterStatus *c)
{
	for (size_t i = 0; c != NULL && i < c->n_member; i++) {
		const char *address = address_of_url(c->member[i]->api);

		if (q->count == ARRAY_SIZE(q->masters) || c->member[i]->witness ||
		    is_queried(q, c->member[i]->name))
			continue;
		q->masters[q->count++] = (struct master_status){
			.name = arena_strdup(&m->arena, c->member[i]->name),
			.address = address != NULL ? arena_host(&m->arena, address) : NULL
		};
	}
}

static bool is_up(const Tripod__V1__MemberStatus *m)
{
	return strcmp(m->role, "down") != 0;
}

/*
 * Drops configured masters that have left the cluster. The user of a kubeconfig may reach only a load
 * balancer. Then a silent master that its peers see is dropped too, and add_others reports it.
 */
static void drop_removed(struct query *q)
{
	const Tripod__V1__ClusterStatus *c = query_newest(q);
	bool is_outside = q->of->pki == NULL && query_count_up(q) == 1;
	size_t kept = 0;

	for (size_t i = 0; i < q->count; i++) {
		bool known = q->masters[i].answer != NULL || c == NULL || c->n_member == 0;

		for (size_t k = 0; !known && k < c->n_member; k++)
			known = !c->member[k]->witness && !(is_outside && is_up(c->member[k])) &&
				strcmp(c->member[k]->name, q->masters[i].name) == 0;
		if (known)
			q->masters[kept++] = q->masters[i];
	}
	q->count = kept;
}

/* From a master that is connected to that member, if there is one. */
static const Tripod__V1__MemberStatus *find_best_report(const struct query *q,
							const Tripod__V1__MemberStatus *best)
{
	for (size_t i = 0; i < q->count; i++) {
		const Tripod__V1__ClusterStatus *c = q->masters[i].answer;

		for (size_t k = 0; c != NULL && k < c->n_member; k++) {
			const Tripod__V1__MemberStatus *m = c->member[k];

			if (m->id != best->id)
				continue;
			if (m->diverged)
				return m;
			if (is_up(m) && (!is_up(best) || m->applied > best->applied))
				best = m;
		}
	}
	return best;
}

static void add_others(struct query *q)
{
	const Tripod__V1__ClusterStatus *c = query_newest(q);

	for (size_t i = 0; c != NULL && i < min(c->n_member, ARRAY_SIZE(q->others)); i++) {
		if (c->member[i]->witness == (q->socket == NULL) ||
		    (q->of->pki == NULL && !is_queried(q, c->member[i]->name)))
			q->others[q->other_count++] = find_best_report(q, c->member[i]);
	}
}

/* The server of a kubeconfig tells which master it is. */
static struct err *identify_server(struct masters *m, struct master_status *s)
{
	if (s->has_refused)
		return err_new(ERR_UNAVAILABLE,
			       "cannot get the status of a Tripod master from %s: %s", s->address,
			       s->why);
	if (s->answer != NULL && s->answer->self != NULL) {
		s->name = arena_strdup(&m->arena, s->answer->self->name);
		masters_learn(m, s->answer);
	}
	return NULL;
}

struct err *query_masters(struct masters *m, struct query *ret)
{
	struct query *q = ret;

	*q = (struct query){ .of = m, .count = m->count };
	for (size_t i = 0; i < q->count; i++)
		q->masters[i] = (struct master_status){ .name = m->names[i],
							.address = m->addresses[i],
							.dir = m->dirs[i] };
	if (m->on_witness)
		q->socket = arena_printf(&m->arena, "unix:%s/api.sock", m->local);
	TRY(masters_reload(m));
	TRY(query_from(q, 0));
	if (m->pki == NULL)
		TRY(identify_server(m, &q->masters[0]));
	if (!m->on_witness) {
		for (size_t i = 0; i < m->count; i++)
			add_members(q, m, q->masters[i].answer);
		TRY(query_from(q, m->count));
		drop_removed(q);
	}
	add_others(q);
	return NULL;
}

size_t query_count_up(const struct query *q)
{
	size_t up = 0;

	for (size_t i = 0; i < q->count; i++)
		up += q->masters[i].answer != NULL;
	for (size_t i = 0; i < q->other_count; i++)
		up += is_up(q->others[i]);
	return up;
}

static bool is_led_by_witness(const Tripod__V1__ClusterStatus *c)
{
	for (size_t i = 0; i < c->n_member; i++) {
		if (c->member[i]->witness && strcmp(c->member[i]->role, "leader") == 0)
			return true;
	}
	return false;
}

/* A witness does not count, since it accepts no writes. */
bool query_has_leader(const struct query *q)
{
	for (size_t i = 0; i < q->count; i++) {
		const Tripod__V1__ClusterStatus *c = q->masters[i].answer;

		if (c != NULL && c->ready && !is_led_by_witness(c))
			return true;
	}
	return false;
}

void query_free(struct query *q)
{
	arena_deinit(&q->arena);
}

/* ---- merging the responses ---- */

/* What the other masters know about one that does not respond. */
static const Tripod__V1__MemberStatus *find_reported_state(const struct query *q, const char *name)
{
	const Tripod__V1__ClusterStatus *c = query_newest(q);

	for (size_t i = 0; c != NULL && i < c->n_member; i++) {
		if (strcmp(c->member[i]->name, name) == 0)
			return c->member[i];
	}
	return NULL;
}

static uint64_t applied_max(const struct query *q)
{
	uint64_t max = 0;

	for (size_t i = 0; i < q->count; i++) {
		const Tripod__V1__ClusterStatus *c = q->masters[i].answer;

		if (c != NULL && c->self != NULL)
			max = max(max, c->self->applied);
	}
	for (size_t i = 0; i < q->other_count; i++)
		max = max(max, q->others[i]->applied);
	return max;
}

size_t query_count_rows(const struct query *q)
{
	return q->count + q->other_count;
}

/* Sets name, `up` and a role for a member that is not up. Returns its description, if there is one. */
static const Tripod__V1__MemberStatus *begin_row(const struct query *q, size_t i,
						 struct member_row *r)
{
	const Tripod__V1__ClusterStatus *c;

	if (i >= q->count) {
		r->name = q->others[i - q->count]->name;
		r->up = is_up(q->others[i - q->count]);
		return q->others[i - q->count];
	}
	c = q->masters[i].answer;
	r->name = q->masters[i].name;
	r->up = c != NULL && c->self != NULL;
	if (r->up)
		return c->self;
	if (c != NULL) /* It runs, but its own log does not name it. */
		r->role = "joining";
	return find_reported_state(q, r->name);
}

/* A master that was removed while it was down still reports itself as a member. */
static bool was_removed(const struct query *q, size_t i)
{
	const Tripod__V1__ClusterStatus *newest = query_newest(q), *own = q->masters[i].answer;

	return !own->ready && newest->ready && newest->self != NULL &&
	       newest->self->applied > own->self->applied &&
	       find_reported_state(q, q->masters[i].name) == NULL;
}

/* Of a witness, only the leader knows it. */
static bool has_full_disk(const struct query *q, uint64_t id)
{
	for (size_t i = 0; i < q->count; i++) {
		const Tripod__V1__ClusterStatus *s = q->masters[i].answer;

		for (size_t k = 0; s != NULL && k < s->n_member; k++) {
			if (s->member[k]->id == id && s->member[k]->disk_full)
				return true;
		}
	}
	return false;
}

struct member_row query_row(const struct query *q, size_t i)
{
	struct member_row r = { .role = "down", .api = "", .etcd = "", .peer = "", .version = "" };
	const Tripod__V1__MemberStatus *m = begin_row(q, i, &r);

	if (m == NULL)
		return r;
	r.id = m->id;
	r.witness = m->witness;
	r.api = m->api;
	r.etcd = m->etcd;
	r.peer = address_of_url(m->peer) != NULL ? address_of_url(m->peer) : m->peer;
	r.version = m->version;
	if (m->diverged)
		r.role = "diverged";
	if (!r.up)
		return r;
	r.role = i < q->count && was_removed(q, i) ? "removed" : m->role;
	r.term = m->term;
	r.virtual_ip_missing = m->virtual_ip_missing;
	r.applied = m->applied;
	r.disputed = m->disputed;
	r.doubts_log = m->doubts_log;
	r.last_log_term = m->last_log_term;
	r.last_log_index = m->last_log_index;
	r.disk_full = has_full_disk(q, m->id);
	r.repairs = m->repairs;
	r.set_aside = m->set_aside;
	r.set_aside_count = m->n_set_aside;
	r.hold = m->hold[0] != '\0' ? m->hold : NULL;
	r.safe_mode = m->safe_mode[0] != '\0' ? m->safe_mode : NULL;
	r.expires_s = m->certificates_expire_s;
	/* Of another member it is unknown until its first report. */
	r.lag = i < q->count || m->applied > 0 ? applied_max(q) - m->applied : 0;
	return r;
}

#define LAG_MAX          1000  /* Log entries: some are always on their way. */
#define REPORTED_LAG_MAX 10000 /* A report is up to a second old. */

static struct err *check_asked(const struct master_status *m, const struct member_row *r)
{
	if (!r->up && m->answer != NULL)
		return err_new(ERR_UNAVAILABLE, "%s is not a member yet", m->name);
	if (!r->up)
		return err_new(ERR_UNAVAILABLE, "%s is down: %s", m->name,
			       m->why != NULL ? m->why : "no answer");
	if (strcmp(r->role, "removed") == 0)
		return err_new(ERR_UNAVAILABLE,
			       "%s was removed from the cluster, but runs: see 'tripod doctor'",
			       m->name);
	if (strcmp(r->role, "diverged") == 0)
		return err_new(ERR_UNAVAILABLE, "%s has another history: see 'tripod doctor'",
			       m->name);
	if (!m->answer->ready)
		return err_new(ERR_UNAVAILABLE, "%s is not ready", m->name);
	if (m->answer->n_alarm > 0)
		return err_new(ERR_UNAVAILABLE, "the store has the alarm %s", m->answer->alarm[0]);
	return NULL;
}

struct err *query_check_healthy(const struct query *q)
{
	size_t leaders = 0;

	for (size_t i = 0; i < query_count_rows(q); i++) {
		struct member_row r = query_row(q, i);

		if (i < q->count)
			TRY(check_asked(&q->masters[i], &r));
		else if (!r.up)
			return err_new(ERR_UNAVAILABLE, "%s is down", r.name);
		if (r.lag > (i < q->count ? LAG_MAX : REPORTED_LAG_MAX))
			return err_new(ERR_UNAVAILABLE, "%s is %llu log entries behind", r.name,
				       (unsigned long long)r.lag);
		if (strcmp(r.role, "learner") == 0 || strcmp(r.role, "unformed") == 0)
			return err_new(ERR_UNAVAILABLE, "%s is not a voter yet", r.name);
		leaders += !r.witness && strcmp(r.role, "leader") == 0;
	}
	return leaders == 1 ? NULL : err_new(ERR_UNAVAILABLE, "the masters elect a leader");
}

struct err *query_ready(struct masters *m, const char *subject, struct ready_masters *ret)
{
	scoped_query q = { 0 };

	*ret = (struct ready_masters){ .members = value_list() };
	TRY(query_masters(m, &q));
	for (size_t i = 0; i < query_count_rows(&q); i++) {
		struct member_row r = query_row(&q, i);

		if (r.witness)
			continue;
		value_append(&m->arena, &ret->members, value_str(arena_strdup(&m->arena, r.name)));
		if (i < q.count && q.masters[i].answer != NULL && q.masters[i].answer->ready) {
			TRY(masters_target(m, MASTERS_REST, q.masters[i].address,
					   &ret->targets[ret->count]));
			ret->names[ret->count++] = r.name;
		} else if (subject != NULL && query_newest(&q) != NULL) {
			progress(i < q.count
					 ? "warning: %s is not ready; it gets %s when it is"
					 : "warning: %s cannot be reached from here to confirm %s",
				 r.name, subject);
		}
	}
	return ret->count > 0 ? NULL
			      : err_new(ERR_UNAVAILABLE, "no master is ready, see 'tripod status'");
}
