/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: opening and closing the store, its periodic tick, and the functions of store/store.h.
 *
 * Opening, in this order: metadata (identity; increments the session), state (live rows), log, and
 * a check that the three agree (reconcile); then the committed log is replayed, and Raft and the transport start. A member without a
 * formed cluster starts without Raft; form_loop.c starts it later.
 *
 * Closing: new requests are rejected, pending ones get CLOSED; an idle period ends and a leader transfers
 * leadership (each within 1 s); the state stops; the log is written completely and its end recorded
 * in the metadata; the transport stops.
 *
 *   CLOSE_IDLE -> CLOSE_TRANSFER -> CLOSE_STATE -> CLOSE_LOG -> CLOSE_TRANSPORT -> CLOSE_DONE
 *
 * Failure modes: damage found at start is ERR_CORRUPT (store_open.c). Later every error
 * of disk, log or state ends the process (store_fail): continuing after a failed write would
 * violate Raft's assumptions.
 */
#include "store/store.h"

#include <stdio.h>

#include <openssl/evp.h>

#include "base/limits.h"
#include "base/log.h"
#include "store/quota.h"
#include "store/repair/repair.h"
#include "store/tuning.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

#define HEARTBEAT_MS   50
#define COMPACT_AGE_MS (5 * 60 * 1000)
#define TICK_MS        50
#define IDLE_TICK_MS   500
/* Heartbeats in an election timeout, of which half still make up for a lost one. */
#define SPARE_HEARTBEATS  5
#define TIMEOUT_MS        7000
#define REVISION_WAIT_MS  3000
#define CLOSE_IDLE_MS     1000
#define CLOSE_TRANSFER_MS 1000
#define WATCHES_MS        3000
#define STALL_MS          2000
#define STALL_AGAIN_MS    5000
/* A witness seldom reads its log, and has an index in memory for each entry of its segments. */
#define WITNESS_CACHE_BYTES   ((size_t)64 * 1024)
#define WITNESS_SEGMENT_BYTES (4u * 1024 * 1024)

void store_fail(struct store *s, struct err *e)
{
	if (s->failed) {
		err_free(e);
		return;
	}
	s->failed = true;
	log_error("fatal error of the store", LOG_STR("member", s->config.name), LOG_ERR(e));
	if (e->code == ERR_CORRUPT && s->config.on_damage != NULL)
		s->config.on_damage();
	if (s->environment.on_fatal == NULL)
		fatal(e);
	s->environment.on_fatal(s->environment.data, e);
}

/* ---- configuration ---- */

static const char *const *copy_list(struct arena *a, const char *const *list)
{
	size_t n = 0;
	const char **copy;

	while (list != NULL && list[n] != NULL)
		n++;
	copy = arena_zalloc(a, (n + 1) * sizeof(*copy));
	for (size_t i = 0; i < n; i++)
		copy[i] = arena_strdup(a, list[i]);
	return copy;
}

static const char *copy_text(struct arena *a, const char *text)
{
	return text != NULL ? arena_strdup(a, text) : NULL;
}

struct err *store_config_check(const struct store_config *c)
{
	bool found = false;

	if (c->peer_count == 0 || c->peer_count > 7)
		return err_new(ERR_INVALID, "a cluster has 1 to 7 members, not %zu", c->peer_count);
	for (size_t i = 0; i < c->peer_count; i++) {
		if (!conf_name_valid(c->peers[i].name))
			return err_new(ERR_INVALID, "'%s' is not a valid member name",
				       c->peers[i].name);
		found |= strcmp(c->peers[i].name, c->name) == 0;
		for (size_t k = 0; k < i; k++) {
			if (strcmp(c->peers[i].name, c->peers[k].name) == 0)
				return err_new(ERR_INVALID, "member '%s' is configured twice",
					       c->peers[i].name);
		}
	}
	if (!found)
		return err_new(ERR_INVALID, "'%s' is not among the configured members", c->name);
	return NULL;
}

static void copy_config(struct store *s, const struct store_config *from)
{
	struct store_config *c = &s->config;
	struct arena *a = &s->arena;
	struct store_peer_config *peers = arena_alloc(a, from->peer_count * sizeof(*peers));

	*c = *from;
	for (size_t i = 0; i < from->peer_count; i++) {
		peers[i].name = arena_strdup(a, from->peers[i].name);
		peers[i].address = copy_text(a, from->peers[i].address);
	}
	c->peers = peers;
	c->name = arena_strdup(a, from->name);
	c->cluster = arena_strdup(a, from->cluster);
	c->dir = arena_strdup(a, from->dir);
	c->client_urls = copy_list(a, from->client_urls);
	c->peer_urls = copy_list(a, from->peer_urls);
	c->api_url = copy_text(a, from->api_url);
	c->version = copy_text(a, from->version != NULL ? from->version : PACKAGE_VERSION);
	c->settings = copy_text(a, from->settings != NULL ? from->settings : "");
	c->peer_ca_cert = copy_text(a, from->peer_ca_cert);
	c->peer_ca_key = copy_text(a, from->peer_ca_key);
	c->peer_ca_cross = copy_text(a, from->peer_ca_cross);
	c->witness_cert = copy_text(a, from->witness_cert);
	c->witness_key = copy_text(a, from->witness_key);
	c->heartbeat_ms = from->heartbeat_ms != 0 ? from->heartbeat_ms : HEARTBEAT_MS;
	c->election_ms = from->election_ms != 0 ? from->election_ms : STORE_ELECTION_MS;
	c->quota_bytes = quota_effective_bytes(from->quota_bytes);
	c->compact_age_ms = from->compact_age_ms != 0 ? from->compact_age_ms : COMPACT_AGE_MS;
}

static uint64_t cluster_id_of(const char *cluster)
{
	uint8_t md[EVP_MAX_MD_SIZE];
	unsigned len = 0;
	uint64_t id = 0;
	int rv = EVP_Digest(cluster, strlen(cluster), md, &len, EVP_sha256(), NULL);

	ASSERT(rv == 1 && len >= 8);
	for (int i = 0; i < 8; i++)
		id = id << 8 | md[i];
	return id;
}

/* ---- opening ---- */

static void on_written(void *data, uint64_t index)
{
	struct store *s = data;

	if (s->failed)
		return;
	form_loop_written(s, index);
	raft_loop_written(s, index);
}

static void on_fatal(void *data, struct err *e)
{
	store_fail(data, e);
}

static void on_database_fatal(void *data, struct err *e)
{
	rebuild_and_fail(data, e);
}

static void on_database(void *data)
{
	struct store *s = data;

	if (s->failed)
		return;
	if (s->core != NULL && !s->stopping)
		raft_loop_compact(s);
	raft_loop_turn(s);
}

static void continue_closing(struct store *s);

static void on_idle(void *data)
{
	struct store *s = data;

	if (s->close_step == CLOSE_LOG)
		continue_closing(s);
}

/* Files of transfers that an earlier process did not finish, and space that an earlier release kept. */
static struct err *remove_leftovers(struct store *s)
{
	const char **names;
	size_t n;

	arena_reset(&s->scratch);
	TRY(s->disk->ops->list(s->disk, &s->scratch, &names, &n));
	for (size_t i = 0; i < n; i++) {
		if (bytes_has_prefix(BYTES_STR(names[i]), BYTES_STR(STORE_TEMPORARY_PREFIX)) ||
		    strcmp(names[i], "spare-shm") == 0)
			TRY(s->disk->ops->unlink(s->disk, names[i]));
	}
	return NULL;
}

static struct err *open_meta(struct store *s, struct wal_config *wal)
{
	TRY(damage_check_note(s->disk));
	TRY(damage_count_repairs(s->disk, &s->maintenance.repairs));
	TRY(remove_leftovers(s));
	TRY(wal_meta_open(s->disk, s->config.cluster, rng_u64(loop_rng(s->loop)) | 1, &s->meta));
	TRY(witness_dir_check(s));
	wal->raft_id = s->meta.raft_id;
	wal->clean = s->meta.clean;
	wal->clean_segment = s->meta.clean_segment;
	wal->clean_offset = s->meta.clean_offset;
	s->meta.session++;
	/* Numbers of requests to the leader start at random, so that late answers to an earlier
	 * process of this member match none of them. */
	s->read.sequence = s->meta.session << 32;
	s->lease.sequence = s->read.sequence;
	return NULL;
}

static struct err *open_state(struct store *s)
{
	struct state_config config = {
		.dir = s->config.dir,
		.loop = s->loop,
		.sqlite_vfs = s->environment.sqlite_vfs,
		.self = s->meta.raft_id,
		.session = s->meta.session,
		.quota_bytes = s->config.quota_bytes,
		.timeline = s->config.timeline,
		.without_keys = s->config.witness,
		.vault = s->config.vault,
		.watch_window_bytes = s->environment.watch_window_bytes,
		.on_result = forward_result,
		.on_database = on_database,
		.on_fatal = on_database_fatal,
		.data = s,
	};

	return state_open(&config, &s->state);
}

/*
 * Log and state are written independently. The log may end before the state: entries can be applied
 * that others committed and our disk does not have yet, and after a snapshot the log may be an old
 * one altogether. It is then reset to continue after the state, and the leader sends what is
 * missing; this member has acknowledged none of that. But if the log begins after the state,
 * acknowledged entries are lost.
 */
static struct err *reconcile_states(struct store *s)
{
	const struct state_meta *meta = state_meta(s->state);
	uint64_t applied = meta->applied_index;
	uint64_t first = wal_first(s->wal);
	uint64_t last = wal_last(s->wal);
	bool empty = first > last;
	enum wal_place place;

	if (s->meta.formed == WAL_NEW) {
		if (applied > 0)
			return err_new(ERR_CORRUPT,
				       "the data directory has a state but belongs to no cluster");
		if (!empty || first > 1)
			wal_reset(s->wal, 0);
		return NULL;
	}
	/* Its first entries were written before the cluster counted as formed. */
	if (s->meta.conf_len > 0 && wal_is_new(s->wal))
		return err_new(
			ERR_CORRUPT,
			"the data directory has no log: entries that this member acknowledged are "
			"lost");
	place = wal_place(s->wal, applied, meta->applied_term);
	if (place == WAL_GAP)
		return err_new(ERR_CORRUPT,
			       "the state ends at entry %llu, the log begins at %llu: applied "
			       "entries were lost",
			       (unsigned long long)applied, (unsigned long long)first);
	if (place == WAL_OLDER) {
		log_info("the log ends before the state, resetting it",
			 LOG_STR("member", s->config.name), LOG_UINT("applied", applied),
			 LOG_UINT("log_first", first), LOG_UINT("log_last", last));
		if (last != applied || !empty)
			wal_reset(s->wal, applied);
	}
	if (max(wal_term(s->wal, wal_last(s->wal)), meta->applied_term) > s->meta.term)
		return err_new(ERR_CORRUPT, "the log is of a later term than the metadata: term "
					    "and vote are lost");
	return NULL;
}

bool store_disk_stalls(const struct store *s)
{
	return wal_stalled_ms(s->wal) > max(STALL_MS, 4 * s->raft.election_ms);
}

/* A leader whose disk hangs stays leader, because the others still commit; but it could neither
 * vote nor accept anything new. */
static void give_up_leadership(struct store *s, uint64_t now)
{
	log_warn("the disk does not respond, giving up leadership",
		 LOG_STR("member", s->config.name), LOG_UINT("ms", wal_stalled_ms(s->wal)));
	s->stall_ms = now + STALL_AGAIN_MS;
	membership_hand_over(s);
}

/* Without a leader this member is not ready and refuses reads. Its watches outlast an election, and
 * end only when their clients are better off with another member. */
static void check_contact(struct store *s, uint64_t now)
{
	if (s->core != NULL && s->leader != 0)
		s->contact_ms = store_leads(s) ? now : raft_core_heard(s->core);
	if (!s->contact_lost && now - s->contact_ms > 2 * (uint64_t)s->raft.election_ms) {
		s->contact_lost = true;
		s->watches_end_ms = now + max(WATCHES_MS, 2 * s->raft.election_ms);
		s->publication.dirty = s->publication.urgent = true;
		log_warn("no contact with a leader", LOG_STR("member", s->config.name));
	}
	if (s->contact_lost && s->watches_end_ms != 0 && now >= s->watches_end_ms) {
		s->watches_end_ms = 0;
		state_watches_cancel(s->state, &store_err_no_leader);
	}
}

static bool is_idle(const struct store *s)
{
	return s->idle.index != 0 && s->leader != 0 && !s->stopping;
}

/* Most of a tick's work is to repeat messages for requests and steps. */
static uint64_t pick_tick_ms(const struct store *s)
{
	return is_idle(s) && idle_of(s)->held == NULL && list_empty(&s->requests.all) ? IDLE_TICK_MS
										      : TICK_MS;
}

void store_pace(struct store *s)
{
	uint64_t now = loop_now_ms(s->loop), tick_ms = pick_tick_ms(s);
	bool halves =
		is_idle(s) && s->config.election_ms >= SPARE_HEARTBEATS * s->config.heartbeat_ms;

	raft_core_heartbeat_ms(s->core, s->config.heartbeat_ms * (halves ? 2 : 1));
	if (s->tick_due_ms <= now + tick_ms)
		return;
	s->tick_due_ms = now + tick_ms;
	loop_timer_start(&s->tick, tick_ms);
}

static void on_tick(struct loop_timer *timer)
{
	struct store *s = container_of(timer, struct store, tick);
	uint64_t now = loop_now_ms(s->loop);

	if (s->failed)
		return;
	if (s->tick_due_ms != 0 && now > s->tick_due_ms)
		election_pace_delay(&s->raft.pace, now, now - s->tick_due_ms);
	raft_loop_pace(s);
	/* After a stall, the leader's messages are still to be read; the next tick decides. */
	s->tick_skipped = now > s->tick_due_ms + TICK_MS && !s->tick_skipped;
	if (!s->tick_skipped)
		check_contact(s, now);
	s->tick_due_ms = now + pick_tick_ms(s);
	/* While the store closes there is no Raft core any more, but the tick continues. */
	if (s->core != NULL && s->raft.hurried_until_ms != 0 && now > s->raft.hurried_until_ms) {
		s->raft.hurried_until_ms = 0;
		raft_core_election_normal(s->core);
	}
	if (store_leads(s) && store_disk_stalls(s) && now >= s->stall_ms)
		give_up_leadership(s, now);
	form_loop_tick(s);
	if (!s->failed && s->core != NULL) {
		forward_tick(s);
		read_tick(s);
		lease_tick(s);
		idle_tick(s);
	}
	if (!s->failed && s->core != NULL)
		reports_tick(s);
	if (!s->failed)
		store_maintenance_tick(s);
	if (s->failed)
		return;
	if (s->publication.dirty)
		raft_loop_turn(s);
	if (s->close_step != CLOSE_NOT) /* Jobs and transfers are dropped without a callback. */
		continue_closing(s);
	if (s->close_step < CLOSE_TRANSPORT)
		loop_timer_start(&s->tick, s->tick_due_ms - now);
}

static void init_lists(struct store *s)
{
	list_init(&s->forward.queue);
	list_init(&s->forward.forwarded);
	list_init(&s->forward.proposed);
	list_init(&s->forward.proposals);
	list_init(&s->read.waiting);
	list_init(&s->read.in_round);
	list_init(&s->read.sent);
	list_init(&s->maintenance.transfers);
	list_init(&s->maintenance.defragments);
	list_init(&s->idle.reads);
	list_init(&s->idle.writes);
	forward_window_init(&s->forward.window);
	lease_init(s);
	pending_init(s);
	raft_loop_init(s);
	loop_timer_init(&s->tick, s->loop, on_tick);
}

static struct err *open_all(struct store *s)
{
	struct wal_config wal = {
		.disk = s->disk,
		.loop = s->loop,
		.segment_bytes = s->environment.wal_segment_bytes,
		.on_written = on_written,
		.on_fatal = on_fatal,
		.on_idle = on_idle,
		.data = s,
	};

	TRY(open_meta(s, &wal));
	if (s->config.witness) {
		wal.cache_bytes = WITNESS_CACHE_BYTES;
		if (wal.segment_bytes == 0)
			wal.segment_bytes = WITNESS_SEGMENT_BYTES;
		TRY(witness_snapshot_open(s));
	}
	space_check(s);
	TRY(open_state(s));
	TRY(scrub_open(s));
	if (!s->config.witness) /* Its applied entries may be the only copy for a master. */
		wal.applied = state_meta(s->state)->applied_index;
	TRY(wal_open(&wal, &s->wal));
	if (s->config.witness) /* It reads large entries back when they are committed. */
		wal_release(s->wal, UINT64_MAX);
	TRY(reconcile_states(s));
	TRY(reports_open(s));
	TRY(raft_loop_replay(s));
	TRY(standing_check_own_id(s));
	TRY(rebuild_check_unneeded(s));
	/* Only after the log was found complete: if not, the next start needs the recorded end
	 * too. */
	s->meta.clean = false;
	TRY(wal_meta_write(&s->meta));
	form_loop_init(s);
	form_loop_configuration(s, &s->applied_conf);
	form_loop_hello(s);
	if (s->meta.formed != WAL_NEW)
		TRY(raft_loop_start(s));
	peer_set_tick(s);
	return NULL;
}

static void free_all(struct store *s)
{
	raft_core_free(s->core);
	raft_snapshot_free(s);
	blob_unref(s->witness.snapshot.conf);
	forward_free(s);
	idle_leader_deinit(&s->idle.leader);
	pending_free_all(s);
	wal_meta_close(&s->meta);
	scrub_free(s);
	pthread_mutex_destroy(&s->publication.lock);
	identity_close(&s->identity);
	buf_deinit(&s->packed);
	arena_deinit(&s->scratch);
	arena_deinit(&s->arena);
}

struct err *store_open_with(const struct store_config *config,
			    const struct store_environment *environment, struct store **ret)
{
	struct store *s;
	struct err *e;

	TRY(store_config_check(config));
	s = NEW(struct store);
	arena_init(&s->scratch, 64 * 1024);
	copy_config(s, config);
	s->loop = config->loop;
	s->environment = *environment;
	s->disk = environment->disk;
	s->transport = environment->transport;
	s->cluster_id = cluster_id_of(config->cluster);
	peer_set_init(s);
	init_lists(s);
	e = open_all(s);
	if (e == NULL) {
		s->transport->ops->set_bulk(s->transport, s->config.dir, raft_snapshot_received, s);
		e = s->transport->ops->start(s->transport, &store_transport_events, s);
	}
	if (e != NULL) {
		if (s->wal != NULL)
			wal_kill(s->wal);
		if (s->state != NULL)
			state_close(s->state);
		pthread_mutex_init(&s->publication.lock, NULL);
		free_all(s);
		free(s);
		return err_wrap(e, "cannot open the store in '%s'", config->dir);
	}
	status_init(s);
	idle_after_apply(s);
	loop_timer_start(&s->tick, 0);
	raft_loop_turn(s);
	log_info("store opened", LOG_STR("member", s->config.name),
		 LOG_HEX("raft_id", s->meta.raft_id), LOG_UINT("session", s->meta.session),
		 LOG_UINT("applied", s->applied), LOG_UINT("log_last", wal_last(s->wal)));
	*ret = s;
	return NULL;
}

/* ---- closing ---- */

static void call_closed(struct loop_post *post)
{
	struct store *s = container_of(post, struct store, close_post);
	const struct closing closing = s->closing;

	s->transport->ops->free(s->transport);
	s->disk->ops->free(s->disk);
	free_all(s);
	free(s);
	closing_end(closing);
}

static void transport_stopped(void *data)
{
	struct store *s = data;

	s->close_step = CLOSE_DONE;
	loop_post(s->loop, &s->close_post, call_closed);
}

static void state_stopped(void *data)
{
	struct store *s = data;

	s->state_stopped = true;
	continue_closing(s);
}

static void stop_timers(struct store *s)
{
	loop_timer_stop(&s->tick);
	loop_timer_stop(&s->raft.timer);
	loop_timer_stop(&s->lease.timer);
	loop_timer_stop(&s->requests.deadline_timer);
	loop_later_cancel(s->loop, &s->raft.turn);
}

/* The log is complete: records its end and frees log and state. */
static void close_log(struct store *s)
{
	struct err *e;

	stop_timers(s);
	wal_close(s->wal, &s->meta.clean_segment, &s->meta.clean_offset);
	s->wal = NULL;
	s->meta.clean = true;
	e = wal_meta_write(&s->meta);
	if (e != NULL) {
		store_fail(s, e); /* The state remains: store_kill frees it with its watches. */
		return;
	}
	state_close(s->state);
	s->state = NULL;
	s->close_step = CLOSE_TRANSPORT;
	s->failed = true; /* Late messages must not find the freed core. */
	s->transport->ops->stop(s->transport, transport_stopped, s);
}

/* A transfer fails when its message is lost, or the other member does not catch up in time. */
static void repeat_transfer(struct store *s)
{
	if (s->close_step != CLOSE_TRANSFER || !store_leads(s) || raft_core_transferring(s->core))
		return;
	if (!membership_hand_over(s))
		s->closing_ms = 0;
}

static bool transfer_is_over(const struct store *s)
{
	return !store_leads(s) || s->peer_count == 0 || loop_now_ms(s->loop) >= s->closing_ms;
}

static void continue_closing(struct store *s)
{
	if (s->failed)
		return;
	if (s->close_step == CLOSE_IDLE &&
	    (idle_leave(s) || loop_now_ms(s->loop) >= s->closing_ms)) {
		s->close_step = CLOSE_TRANSFER;
		s->closing_ms = loop_now_ms(s->loop) + CLOSE_TRANSFER_MS;
	}
	if (s->failed)
		return;
	if (s->peer_count > 0)
		repeat_transfer(s);
	if (s->close_step == CLOSE_TRANSFER && transfer_is_over(s)) {
		pending_fail_all(s, &store_err_closed);
		s->close_step = CLOSE_STATE;
		loop_timer_stop(&s->raft.timer);
		raft_core_free(s->core);
		s->core = NULL;
		wal_stop(s->wal);
		wal_flush(s->wal);
		state_stop(s->state, state_stopped, s);
	}
	if (s->close_step == CLOSE_STATE && s->state_stopped)
		s->close_step = CLOSE_LOG;
	/* A snapshot being sent to a member ends with the transport. */
	if (s->close_step == CLOSE_LOG && wal_idle(s->wal) && s->maintenance.snapshots == 0 &&
	    status_is_delivered(s) && __atomic_load_n(&s->reads_delivering, __ATOMIC_ACQUIRE) == 0)
		close_log(s);
	else if (s->close_step == CLOSE_LOG || s->close_step == CLOSE_STATE)
		loop_timer_start(&s->tick, TICK_MS);
}

static void begin_close(struct loop_post *post)
{
	struct store *s = container_of(post, struct store, close_post);

	if (s->failed)
		return;
	s->stopping = true;
	s->close_step = CLOSE_IDLE;
	s->closing_ms = loop_now_ms(s->loop) + CLOSE_IDLE_MS;
	continue_closing(s);
}

void store_close(struct store *s, void (*closed)(void *data), void *data)
{
	closing_begin(&s->closing, closed, data);
	loop_post(s->loop, &s->close_post, begin_close);
}

void store_kill(struct store *s)
{
	s->failed = true;
	raft_core_free(s->core);
	s->core = NULL;
	if (s->wal != NULL)
		wal_kill(s->wal);
	if (s->state != NULL)
		state_kill(s->state);
	s->transport->ops->free(s->transport);
	free_all(s);
	s->disk->ops->free(s->disk);
	free(s);
}

struct state *store_state(struct store *s)
{
	return s->state;
}

uint64_t store_raft_id(const struct store *s)
{
	return s->meta.raft_id;
}

/* ---- requests ---- */

static uint64_t timeout_of(uint64_t ms)
{
	return ms != 0 ? ms : TIMEOUT_MS;
}

void store_write_submit(struct store *s, struct store_write *w)
{
	struct pending *p = pending_new(s, PENDING_WRITE, w, w->loop);

	p->fence = w->command->leader_term;
	p->body_len = tripod__log__command__get_packed_size(w->command);
	p->body = mem_alloc(p->body_len);
	tripod__log__command__pack(w->command, p->body);
	pending_submit(p, timeout_of(w->timeout_ms));
}

void store_read_submit(struct store *s, struct store_read *r)
{
	pending_submit(pending_new(s, PENDING_READ, r, r->loop), timeout_of(r->timeout_ms));
}

void store_barrier_submit(struct store *s, struct store_barrier *b)
{
	pending_submit(pending_new(s, PENDING_BARRIER, b, b->loop), timeout_of(b->timeout_ms));
}

void store_wait_revision(struct store *s, int64_t revision, struct store_barrier *b)
{
	struct pending *p = pending_new(s, PENDING_REVISION, b, b->loop);

	p->revision = revision;
	pending_submit(p, b->timeout_ms != 0 ? b->timeout_ms : REVISION_WAIT_MS);
}

void store_lease_submit(struct store *s, struct store_lease_request *r)
{
	pending_submit(pending_new(s, PENDING_LEASE, r, r->loop), timeout_of(r->timeout_ms));
}

void store_hash_submit(struct store *s, struct store_hash *h)
{
	pending_submit(pending_new(s, PENDING_HASH, h, h->loop), 0);
}

void store_timeline_submit(struct store *s, struct store_timeline_read *r)
{
	pending_submit(pending_new(s, PENDING_TIMELINE, r, r->loop), 0);
}

bool store_has_timeline(const struct store *s)
{
	return __atomic_load_n(&s->config.timeline.age_ms, __ATOMIC_RELAXED) > 0;
}

void store_tune(struct store *s, const struct store_tuning *t)
{
	s->config.quota_bytes = quota_effective_bytes(t->quota_bytes);
	s->config.compact_age_ms = t->compact_age_ms ?: COMPACT_AGE_MS;
	s->config.timeline.bytes_max = t->timeline_bytes;
	__atomic_store_n(&s->config.timeline.age_ms, t->timeline_ms, __ATOMIC_RELAXED);
	s->idle.renewals.in_memory = t->renewals_in_memory;
	s->publication.dirty = true;
	state_set_limits(s->state, s->config.quota_bytes, t->exempt_prefixes, s->config.timeline);
}

void store_snapshot_submit(struct store *s, struct store_snapshot *sn)
{
	pending_submit(pending_new(s, PENDING_SNAPSHOT, sn, sn->loop), 0);
}

void store_defragment_submit(struct store *s, struct store_defragment *d)
{
	pending_submit(pending_new(s, PENDING_DEFRAGMENT, d, d->loop), 0);
}

void store_transfer_submit(struct store *s, struct store_transfer *t)
{
	pending_submit(pending_new(s, PENDING_TRANSFER, t, t->loop), timeout_of(0));
}

void store_range_now(struct store *s, const Tripod__Log__Range *range, struct arena *arena,
		     struct store_range_result *ret)
{
	state_range_now(s->state, range, arena, ret);
}

struct store_kv *store_get_now(struct store *s, struct bytes key, int64_t *ret_revision)
{
	return state_get_now(s->state, key, ret_revision);
}

int64_t store_revision(const struct store *s)
{
	return state_revision(s->state);
}

struct store_watch *store_watch_open(struct store *s, const struct store_watch_config *config)
{
	return state_watch_open(s->state, config);
}
