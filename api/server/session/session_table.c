/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the table of sessions. Its lock is held for a few pointer operations or to copy short
 * strings.
 */
#include "api/server/session/session_table.h"

#include <openssl/sha.h>
#include <pthread.h>
#include <stdio.h>

#include "api/server/fitness/fitness_table.h"
#include "api/server/session/probe_reports.h"
#include "api/server/session/tunnels.h"
#include "api/server/usage/usage.h"
#include "base/map.h"
#include "store/store.h"

#define STALLED_MAX 16
#define STALLED_MS  60000 /* Their sessions are short, and move from master to master. */

struct stalled_node {
	char *name; /* NULL = an unused place. */
	uint64_t until_ms;
};

struct session_table {
	pthread_mutex_t lock;
	struct list entries;
	size_t count;
	bool admits;
	struct session_pace pace;
	const char *settings;
	uint64_t settings_digest;
	uint64_t masters_digest;
	uint64_t alone_ms; /* When contact with the leader was first missing; 0 = it is not. */
	struct usage_table *usage;
	struct probe_reports *probe_reports;
	struct tunnels *tunnels;
	struct session_balance balance;
	struct presence_table presence;
	struct fitness_table *fitness;
	uint64_t trial_rank; /* The highest. */
	struct stalled_node stalled[STALLED_MAX];
	struct barrier barrier;
	bool barrier_changed; /* Since session_table_advance_barrier. */
	bool is_stopping;     /* This master. */
	/* Called after first heartbeats. */
	struct loop *loop;
	void (*on_first)(void *data);
	void *data;
	struct loop_post post;
	bool posted;
};

#define NODE_GRACE_MS 50000
#define STOPPING_MS   30000 /* A master sends no reports while it completes its requests. */
#define ALONE_MS_MAX  5000  /* Far longer than an election, whatever the grace period. */
#define NOTE_MAX      500
#define OBSERVERS     2   /* Agents of other nodes that each master asks. */
#define OVERDUE_MS    500 /* After the interval of heartbeats. */

#define NEW_SILENCE_MS 5000

#define QUICK_SESSIONS 32
#define QUICK_BEAT_MS  1000

void session_table_set_grace(struct session_table *t, uint32_t grace_ms)
{
	pthread_mutex_lock(&t->lock);
	t->pace = (struct session_pace){ .beat_ms = grace_ms / 10,
					 .renew_ms = grace_ms / 5,
					 .lease_s = max(grace_ms / 1000 * 4 / 5, (uint32_t)1) };
	pthread_mutex_unlock(&t->lock);
}

struct session_table *session_table_new(uint32_t node_grace_ms)
{
	struct session_table *t = NEW(struct session_table);

	pthread_mutex_init(&t->lock, NULL);
	session_table_set_grace(t, node_grace_ms ?: NODE_GRACE_MS);
	list_init(&t->entries);
	t->usage = usage_table_new();
	t->probe_reports = probe_reports_new();
	t->tunnels = tunnels_new();
	t->fitness = fitness_table_new();
	return t;
}

void session_table_free(struct session_table *t)
{
	if (t == NULL)
		return;
	ASSERT(list_empty(&t->entries));
	pthread_mutex_destroy(&t->lock);
	usage_table_free(t->usage);
	probe_reports_free(t->probe_reports);
	tunnels_free(t->tunnels);
	fitness_table_free(t->fitness);
	for (size_t i = 0; i < STALLED_MAX; i++)
		free(t->stalled[i].name);
	free(t);
}

void session_table_admit(struct session_table *t)
{
	pthread_mutex_lock(&t->lock);
	t->admits = true;
	pthread_mutex_unlock(&t->lock);
}

bool session_table_admits(struct session_table *t)
{
	bool admits;

	pthread_mutex_lock(&t->lock);
	admits = t->admits;
	pthread_mutex_unlock(&t->lock);
	return admits;
}

void session_table_add(struct session_table *t, struct session_entry *e)
{
	pthread_mutex_lock(&t->lock);
	list_push_back(&t->entries, &e->link);
	t->count++;
	e->trial_rank = ++t->trial_rank;
	barrier_add_node(&t->barrier);
	pthread_mutex_unlock(&t->lock);
	fitness_table_hint(t->fitness); /* The agent may have fled from another master. */
}

void session_table_remove(struct session_table *t, struct session_entry *e)
{
	pthread_mutex_lock(&t->lock);
	list_remove(&e->link);
	free(e->settings_note);
	e->settings_note = NULL;
	t->count--;
	barrier_remove_node(&t->barrier, &e->barrier, e->loop != NULL ? loop_now_ms(e->loop) : 0);
	t->barrier_changed = true;
	pthread_mutex_unlock(&t->lock);
}

bool session_table_keeps(struct session_table *t, bool ready, uint64_t now_ms)
{
	bool keeps;

	pthread_mutex_lock(&t->lock);
	if (ready)
		t->alone_ms = 0;
	else if (t->alone_ms == 0)
		t->alone_ms = max(now_ms, (uint64_t)1);
	keeps = ready || now_ms < t->alone_ms + min(t->pace.beat_ms, (uint32_t)ALONE_MS_MAX);
	pthread_mutex_unlock(&t->lock);
	return keeps;
}

struct session_pace session_table_pace(const struct session_table *t)
{
	return t->pace;
}

uint32_t session_table_choose_beat_ms(struct session_table *t, size_t members)
{
	uint32_t beat_ms;

	pthread_mutex_lock(&t->lock);
	beat_ms = t->pace.beat_ms;
	if (members > 1 && t->count <= QUICK_SESSIONS)
		beat_ms = min(beat_ms, (uint32_t)QUICK_BEAT_MS);
	pthread_mutex_unlock(&t->lock);
	return beat_ms;
}

struct usage_table *session_table_usage(const struct session_table *t)
{
	return t->usage;
}

struct tunnels *session_table_tunnels(const struct session_table *t)
{
	return t->tunnels;
}

void session_table_set_stopping(struct session_table *t)
{
	pthread_mutex_lock(&t->lock);
	t->is_stopping = true;
	pthread_mutex_unlock(&t->lock);
}

bool session_table_is_stopping(struct session_table *t)
{
	bool is_stopping;

	pthread_mutex_lock(&t->lock);
	is_stopping = t->is_stopping;
	pthread_mutex_unlock(&t->lock);
	return is_stopping;
}

struct master_presence session_table_presence(struct session_table *t, const char *master,
					      uint64_t now_ms)
{
	struct master_presence found;

	pthread_mutex_lock(&t->lock);
	found = presence_find(&t->presence, master, now_ms);
	if (found.state == PRESENCE_UNKNOWN)
		found.valid_ms = PRESENCE_REPORTS * t->pace.beat_ms;
	pthread_mutex_unlock(&t->lock);
	return found;
}

void session_table_pack_load(struct session_table *t, const char *master, uint32_t masters,
			     bool is_interim, struct buf *out)
{
	Tripod__V1__MasterReport m = TRIPOD__V1__MASTER_REPORT__INIT;
	Tripod__V1__MasterLoad load = TRIPOD__V1__MASTER_LOAD__INIT;
	scoped_arena a = { 0 };
	size_t len;

	pthread_mutex_lock(&t->lock);
	load.sessions = (uint32_t)t->count;
	load.stopping = t->is_stopping;
	pthread_mutex_unlock(&t->lock);
	load.master = (char *)master;
	load.masters = masters;
	load.interim = is_interim;
	load.valid_ms = load.stopping ? STOPPING_MS : PRESENCE_REPORTS * PRESENCE_REPORT_MS;
	fitness_table_report(t->fitness, &a, &load);
	m.load = &load;
	len = tripod__v1__master_report__get_packed_size(&m);
	tripod__v1__master_report__pack(&m, buf_reserve(out, len));
	out->len += len;
}

static void note_load(struct session_table *t, const Tripod__V1__MasterLoad *m, uint64_t now_ms)
{
	const struct session_load load = { .master = m->master,
					   .sessions = m->sessions,
					   .masters = m->masters };
	struct master_presence reported = { m->stopping ? PRESENCE_STOPPING : PRESENCE_READY };
	const bool is_fit = fitness_table_state(t->fitness, m->master) == FITNESS_FIT;

	fitness_table_receive(t->fitness, m, now_ms);
	pthread_mutex_lock(&t->lock);
	reported.valid_ms = m->valid_ms ?: PRESENCE_REPORTS * t->pace.beat_ms;
	presence_note(&t->presence, m->master, reported, now_ms);
	if (!m->stopping && !m->interim && is_fit)
		session_balance_note(&t->balance, t->count, &load, now_ms, t->pace.beat_ms);
	pthread_mutex_unlock(&t->lock);
}

static void note_barrier(struct session_table *t, const Tripod__V1__Barrier *m, uint64_t now_ms)
{
	pthread_mutex_lock(&t->lock);
	barrier_from_master(&t->barrier, m->master,
			    (struct barrier_message){ m->wanted, m->applied }, now_ms);
	t->barrier_changed = true;
	pthread_mutex_unlock(&t->lock);
}

struct err *session_table_receive(struct session_table *t, struct bytes report, uint64_t now_ms)
{
	Tripod__V1__MasterReport *m =
		tripod__v1__master_report__unpack(NULL, report.len, report.data);
	struct err *e = NULL;

	if (m == NULL)
		return err_new(ERR_PROTOCOL, "malformed report");
	if (m->load != NULL)
		note_load(t, m->load, now_ms);
	else if (m->barrier != NULL)
		note_barrier(t, m->barrier, now_ms);
	else if (m->probe != NULL || m->probe_result != NULL || m->n_overdue > 0)
		probe_reports_add(t->probe_reports, report);
	else
		e = usage_table_receive(t->usage, m, now_ms);
	tripod__v1__master_report__free_unpacked(m, NULL);
	return e;
}

void session_table_take_move(struct session_table *t, uint64_t now_ms,
			     char ret_master[SESSION_BALANCE_NAME_MAX])
{
	const char *master;

	pthread_mutex_lock(&t->lock);
	master = session_balance_take(&t->balance, now_ms);
	snprintf(ret_master, SESSION_BALANCE_NAME_MAX, "%s", master == NULL ? "" : master);
	pthread_mutex_unlock(&t->lock);
}

static void on_post(struct loop_post *post)
{
	struct session_table *t = container_of(post, struct session_table, post);
	void (*on_first)(void *data);
	void *data;

	pthread_mutex_lock(&t->lock);
	t->posted = false;
	on_first = t->on_first;
	data = t->data;
	pthread_mutex_unlock(&t->lock);
	if (on_first != NULL)
		on_first(data);
}

void session_table_report(struct session_table *t, struct session_entry *e, bool ready,
			  uint32_t pods, uint64_t ca, uint64_t now_ms)
{
	pthread_mutex_lock(&t->lock);
	e->ready = ready;
	e->pods = pods;
	e->ca = ca;
	e->beaten |= !e->is_stalled;
	e->heard_ms = now_ms;
	e->overdue = false;
	if (!e->heard && t->loop != NULL && !t->posted) {
		t->posted = true;
		loop_post(t->loop, &t->post, on_post);
	}
	e->heard = true;
	pthread_mutex_unlock(&t->lock);
}

/* The node's place, or else the one that ends first. */
static struct stalled_node *find_stalled(struct session_table *t, const char *name)
{
	struct stalled_node *oldest = t->stalled;

	for (struct stalled_node *n = t->stalled; n < t->stalled + STALLED_MAX; n++) {
		if (n->name != NULL && strcmp(n->name, name) == 0)
			return n;
		if (n->until_ms < oldest->until_ms)
			oldest = n;
	}
	return oldest;
}

void session_table_note_stalled(struct session_table *t, struct session_entry *e, bool is_stalled,
				uint64_t now_ms)
{
	pthread_mutex_lock(&t->lock);
	e->is_stalled = is_stalled;
	if (is_stalled) {
		struct stalled_node *n = find_stalled(t, e->name);

		free(n->name);
		*n = (struct stalled_node){ mem_strdup(e->name), now_ms + STALLED_MS };
	}
	pthread_mutex_unlock(&t->lock);
}

const char **session_table_stalled(struct session_table *t, uint64_t now_ms, struct arena *a,
				   size_t *ret_count)
{
	const char **names = arena_alloc(a, STALLED_MAX * sizeof(*names));

	*ret_count = 0;
	pthread_mutex_lock(&t->lock);
	for (size_t i = 0; i < STALLED_MAX; i++)
		if (now_ms < t->stalled[i].until_ms)
			names[(*ret_count)++] = arena_strdup(a, t->stalled[i].name);
	pthread_mutex_unlock(&t->lock);
	return names;
}

void session_table_set_settings(struct session_table *t, const char *json)
{
	uint64_t hash[SHA256_DIGEST_LENGTH / sizeof(uint64_t)];

	SHA256((const uint8_t *)json, strlen(json), (uint8_t *)hash);
	pthread_mutex_lock(&t->lock);
	t->settings = json;
	t->settings_digest = hash[0] | 1;
	pthread_mutex_unlock(&t->lock);
}

uint64_t session_table_settings(struct session_table *t, const char **ret_json)
{
	uint64_t digest;

	pthread_mutex_lock(&t->lock);
	*ret_json = t->settings;
	digest = t->settings_digest;
	pthread_mutex_unlock(&t->lock);
	return digest;
}

void session_table_report_settings(struct session_table *t, struct session_entry *e,
				   uint64_t digest, const char *note)
{
	pthread_mutex_lock(&t->lock);
	free(e->settings_note);
	e->settings_note = note[0] != '\0' ? mem_printf("%.*s", NOTE_MAX, note) : NULL;
	e->settings_digest = digest;
	pthread_mutex_unlock(&t->lock);
}

void session_table_watch(struct session_table *t, struct loop *loop, void (*on_first)(void *data),
			 void *data)
{
	pthread_mutex_lock(&t->lock);
	t->loop = loop;
	t->on_first = loop == NULL ? NULL : on_first;
	t->data = data;
	pthread_mutex_unlock(&t->lock);
}

const char **session_table_take_beaten(struct session_table *t, struct arena *a, size_t *ret_count)
{
	const char **names;
	size_t n = 0;

	pthread_mutex_lock(&t->lock);
	names = arena_alloc(a, (t->count + 1) * sizeof(*names));
	LIST_FOR(l, &t->entries) {
		struct session_entry *e = container_of(l, struct session_entry, link);

		if (e->beaten)
			names[n++] = arena_strdup(a, e->name);
		e->beaten = false;
	}
	pthread_mutex_unlock(&t->lock);
	*ret_count = n;
	return names;
}

struct session_entry *session_table_copy(struct session_table *t, struct arena *a,
					 size_t *ret_count)
{
	struct session_entry *copy;
	size_t n = 0;

	pthread_mutex_lock(&t->lock);
	copy = arena_alloc(a, (t->count + 1) * sizeof(*copy));
	LIST_FOR(l, &t->entries) {
		const struct session_entry *e = container_of(l, struct session_entry, link);

		copy[n] = *e;
		copy[n].name = arena_strdup(a, e->name);
		copy[n].address = arena_strdup(a, e->address);
		copy[n].version = arena_strdup(a, e->version);
		if (e->settings_note != NULL)
			copy[n].settings_note = arena_strdup(a, e->settings_note);
		n++;
	}
	pthread_mutex_unlock(&t->lock);
	*ret_count = n;
	return copy;
}

/* ---- messages to all agents ---- */

/* One for all sessions of a loop. */
struct notice {
	struct loop_post post;
	struct session_table *table;
	struct loop *loop;
	void (*send)(struct session_table *t, struct session_entry *e);
};

static void on_notice(struct loop_post *post)
{
	scoped_free struct notice *notice = container_of(post, struct notice, post);
	struct session_table *t = notice->table;
	struct session_entry **found;
	scoped_arena a = { 0 };
	size_t n = 0;

	pthread_mutex_lock(&t->lock);
	found = arena_alloc(&a, (t->count + 1) * sizeof(struct session_entry *));
	LIST_FOR(l, &t->entries) {
		struct session_entry *e = container_of(l, struct session_entry, link);

		if (e->loop == notice->loop)
			found[n++] = e;
	}
	pthread_mutex_unlock(&t->lock);
	for (size_t i = 0; i < n; i++) /* Only this thread removes them, and not while it sends. */
		notice->send(t, found[i]);
}

/* With the lock, so that the loops of the sessions still run. */
static void post_notices(struct session_table *t,
			 void (*send)(struct session_table *t, struct session_entry *e))
{
	struct map notified = { 0 };

	LIST_FOR(l, &t->entries) {
		struct loop *loop = container_of(l, struct session_entry, link)->loop;
		struct notice *notice;

		if (loop == NULL || map_get_u64(&notified, (uintptr_t)loop) != NULL)
			continue;
		map_set_u64(&notified, (uintptr_t)loop, loop);
		notice = NEW(struct notice);
		*notice = (struct notice){ .table = t, .loop = loop, .send = send };
		loop_post(loop, &notice->post, on_notice);
	}
	map_deinit(&notified);
}

static void send_masters(struct session_table *t, struct session_entry *e)
{
	e->send_masters(e);
}

void session_table_note_masters(struct session_table *t, uint64_t digest)
{
	pthread_mutex_lock(&t->lock);
	if (digest != t->masters_digest)
		post_notices(t, send_masters);
	t->masters_digest = digest;
	pthread_mutex_unlock(&t->lock);
}

/* ---- the barrier ---- */

static void send_barrier(struct session_table *t, struct session_entry *e)
{
	Tripod__V1__Barrier m = TRIPOD__V1__BARRIER__INIT;
	struct barrier_message due;

	pthread_mutex_lock(&t->lock);
	due = barrier_take_for_node(&t->barrier, &e->barrier);
	pthread_mutex_unlock(&t->lock);
	m.wanted = due.wanted;
	m.applied = due.applied;
	if (m.wanted != 0 || m.applied != 0)
		e->send_barrier(e, &m);
}

void session_table_report_barrier(struct session_table *t, struct session_entry *e,
				  const Tripod__V1__Barrier *m)
{
	pthread_mutex_lock(&t->lock);
	barrier_from_node(&t->barrier, &e->barrier,
			  (struct barrier_message){ m->wanted, m->applied }, loop_now_ms(e->loop));
	t->barrier_changed = true;
	pthread_mutex_unlock(&t->lock);
	send_barrier(t, e);
}

static void broadcast_barrier(struct store *store, const char *master, struct barrier_message due)
{
	Tripod__V1__MasterReport report = TRIPOD__V1__MASTER_REPORT__INIT;
	Tripod__V1__Barrier m = TRIPOD__V1__BARRIER__INIT;
	scoped_free uint8_t *packed = NULL;

	m.wanted = due.wanted;
	m.applied = due.applied;
	m.master = (char *)master;
	report.barrier = &m;
	packed = mem_alloc(tripod__v1__master_report__get_packed_size(&report));
	store_broadcast(store, BYTES(packed, tripod__v1__master_report__pack(&report, packed)));
}

static bool take_barrier_change(struct session_table *t)
{
	bool changed;

	pthread_mutex_lock(&t->lock);
	changed = t->barrier_changed;
	t->barrier_changed = false;
	pthread_mutex_unlock(&t->lock);
	return changed;
}

/* A silent master does not count, since its agents have moved to the others. */
void session_table_advance_barrier(struct session_table *t, struct store *store, uint64_t now_ms)
{
	struct store_status st;
	const char *own = "", *others[ARRAY_SIZE(st.members)];
	struct barrier_message due;
	size_t count = 0;

	if (!take_barrier_change(t))
		return;
	store_status_get(store, &st);
	pthread_mutex_lock(&t->lock);
	for (size_t i = 0; i < st.member_count; i++) {
		const char *name = st.members[i].name;

		if (st.members[i].id == st.member_id)
			own = name;
		else if (!st.members[i].witness &&
			 presence_find(&t->presence, name, now_ms).state != PRESENCE_SILENT)
			others[count++] = name;
	}
	if (barrier_conclude(&t->barrier, others, count))
		post_notices(t, send_barrier);
	due = barrier_take_for_masters(&t->barrier);
	pthread_mutex_unlock(&t->lock);
	if (due.wanted != 0 || due.applied != 0)
		broadcast_barrier(store, own, due);
}

/* ---- trials ---- */

struct fitness_table *session_table_fitness(const struct session_table *t)
{
	return t->fitness;
}

static void ask_for_trials(struct session_table *t, struct session_entry *e)
{
	bool is_due;

	pthread_mutex_lock(&t->lock);
	is_due = e->is_trial_due;
	e->is_trial_due = false;
	pthread_mutex_unlock(&t->lock);
	if (is_due)
		e->ask_for_trials(e);
}

/* Of the sessions below a rank, that with the highest or the lowest; NULL: there is none. */
static struct session_entry *find_by_rank(struct session_table *t, uint64_t below, bool lowest)
{
	struct session_entry *found = NULL;

	LIST_FOR(l, &t->entries) {
		struct session_entry *e = container_of(l, struct session_entry, link);

		if (e->trial_rank < below &&
		    (found == NULL || (e->trial_rank < found->trial_rank) == lowest))
			found = e;
	}
	return found;
}

size_t session_table_ask_for_trials(struct session_table *t, bool is_calm)
{
	uint64_t below = UINT64_MAX;
	size_t count;

	pthread_mutex_lock(&t->lock);
	count = min(t->count, (size_t)(is_calm ? 1 : FITNESS_AGENTS));
	if (is_calm && count > 0)
		find_by_rank(t, below, true)->trial_rank = ++t->trial_rank;
	for (size_t i = 0; i < count; i++) {
		struct session_entry *e = find_by_rank(t, below, false);

		e->is_trial_due = true;
		below = e->trial_rank;
	}
	post_notices(t, ask_for_trials);
	pthread_mutex_unlock(&t->lock);
	return count;
}

/* ---- observers ---- */

struct probe_reports *session_table_probe_reports(const struct session_table *t)
{
	return t->probe_reports;
}

/* A probe on its way to the loop of a session, which may end meanwhile. */
struct delivery {
	struct loop_post post;
	struct session_table *table;
	struct loop *loop;
	const struct session_entry *entry; /* Only compared. */
	char *node, *address;
};

static void on_delivery(struct loop_post *post)
{
	struct delivery *d = container_of(post, struct delivery, post);
	Tripod__V1__Probe probe = TRIPOD__V1__PROBE__INIT;
	struct session_entry *found = NULL;

	pthread_mutex_lock(&d->table->lock);
	LIST_FOR(l, &d->table->entries) {
		struct session_entry *e = container_of(l, struct session_entry, link);

		if (e == d->entry && e->loop == d->loop)
			found = e;
	}
	pthread_mutex_unlock(&d->table->lock);
	probe.node = d->node;
	probe.address = d->address;
	if (found != NULL) /* Only this thread removes it. */
		found->send_probe(found, &probe);
	free(d->node);
	free(d->address);
	free(d);
}

/* With the lock, so that the session's loop still runs. */
static void deliver_probe(struct session_table *t, const struct session_entry *e,
			  const Tripod__V1__Probe *probe)
{
	struct delivery *d;

	if (e->loop == NULL)
		return;
	d = NEW(struct delivery);
	*d = (struct delivery){ .table = t,
				.loop = e->loop,
				.entry = e,
				.node = mem_strdup(probe->node),
				.address = mem_strdup(probe->address) };
	loop_post(e->loop, &d->post, on_delivery);
}

bool session_table_probe(struct session_table *t, const Tripod__V1__Probe *probe, uint64_t random,
			 uint64_t now_ms)
{
	bool heard = false;
	size_t place;

	if (probe->silent_ms < NEW_SILENCE_MS) /* It may be the leader that is cut off. */
		fitness_table_hint(t->fitness);
	pthread_mutex_lock(&t->lock);
	place = t->count == 0 ? 0 : random % t->count;
	LIST_FOR(l, &t->entries) {
		const struct session_entry *e = container_of(l, struct session_entry, link);
		bool own = strcmp(e->name, probe->node) == 0;

		heard |= own && e->heard && e->heard_ms + probe->silent_ms > now_ms;
		if (own || (place < OBSERVERS && probe->address[0] != '\0'))
			deliver_probe(t, e, probe);
		place = place + 1 == t->count ? 0 : place + 1;
	}
	pthread_mutex_unlock(&t->lock);
	return heard;
}

char **session_table_take_overdue(struct session_table *t, uint64_t now_ms, size_t max,
				  struct arena *a, size_t *ret_count)
{
	char **names = arena_alloc(a, max * sizeof(*names));
	size_t n = 0;

	pthread_mutex_lock(&t->lock);
	LIST_FOR(l, &t->entries) {
		struct session_entry *e = container_of(l, struct session_entry, link);

		if (n == max || !e->heard || e->overdue ||
		    now_ms < e->heard_ms + t->pace.beat_ms + OVERDUE_MS)
			continue;
		e->overdue = true;
		names[n++] = arena_strdup(a, e->name);
	}
	pthread_mutex_unlock(&t->lock);
	*ret_count = n;
	return names;
}
