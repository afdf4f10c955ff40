/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the status for other threads: a copy under a lock, updated at the end of an iteration in
 * which something changed.
 *
 * Changes of role, leader, readiness and alarm are published at once and reported to watchers;
 * indexes and sizes are published at most every 20 ms. Changes of the members' API URLs are
 * reported with that delay.
 */
#include "base/map.h"
#include "base/metrics.h"
#include "store/state_machine.h"
#include "store/store_private.h"

#define EVERY_MS         20
#define SILENT_TICKS_MAX 5

METRIC_WITH(leader_changes, .name = "etcd_server_leader_changes_seen_total",
	    .help = "The number of leader changes seen.", .on_use = true);
METRIC_GAUGE(disputed, "tripod_store_disputed",
	     "Whether masters have different states, and no majority decides");
METRIC_GAUGE(repairs, "tripod_store_repairs",
	     "Repairs whose damaged files are still in the data directory");

static enum store_role role_of(const struct store *s)
{
	const struct conf_member *me = conf_find(&s->applied_conf, s->meta.raft_id);

	if (s->core == NULL)
		return STORE_UNFORMED;
	switch (raft_core_role(s->core)) {
	case RAFT_ROLE_LEADER:
		return STORE_LEADER;
	case RAFT_ROLE_CANDIDATE:
		return STORE_CANDIDATE;
	default:
		return me != NULL && me->role == CONF_VOTER ? STORE_FOLLOWER : STORE_LEARNER;
	}
}

static const struct store_peer *reachable_peer(const struct store *s, uint64_t id)
{
	for (size_t i = 0; i < s->peer_count; i++) {
		if (s->peers[i].up && s->peers[i].raft_id == id &&
		    !standing_contradicts(&s->peers[i]) &&
		    s->peers[i].silent_ticks <= SILENT_TICKS_MAX)
			return &s->peers[i];
	}
	return NULL;
}

static bool has_contradicting_peer(const struct store *s, uint64_t id)
{
	for (size_t i = 0; i < s->peer_count; i++) {
		if (s->peers[i].up && s->peers[i].raft_id == id)
			return standing_contradicts(&s->peers[i]);
	}
	return false;
}

/* For each member at each commit: snprintf would take several times as long. */
static void copy_text(char *out, size_t size, const char *text)
{
	size_t len = strnlen(text, size - 1);

	memcpy(out, text, len);
	out[len] = '\0';
}

static void copy_first(char *out, size_t size, size_t n, char *const *list)
{
	copy_text(out, size, n > 0 ? list[0] : "");
}

static void fill_member(const struct store *s, const struct conf_member *from,
			struct store_member *to)
{
	const Tripod__Log__MemberInfo *info = state_member_info(s->state, from->id);
	const struct store_peer *peer = reachable_peer(s, from->id);

	*to = (struct store_member){ .id = from->id, .voter = from->role == CONF_VOTER };
	copy_text(to->name, sizeof(to->name), from->name);
	to->reachable = from->id == s->meta.raft_id || peer != NULL;
	to->has_diverged = !to->reachable && store_leads(s) && has_contradicting_peer(s, from->id);
	to->witness = witness_is(s, from->id);
	if (from->id == s->meta.raft_id)
		to->disk_full = s->space.capacity == 0;
	else
		to->disk_full = peer != NULL && store_leads(s) && space_peer_is_full(peer);
	if (peer != NULL)
		to->reported = peer->reported;
	else if (to->reachable)
		to->reported.certificate_expires_s = s->witness.files.expires_s;
	if (info == NULL)
		return;
	to->rewritten_generation = info->rewritten_generation;
	copy_first(to->peer_url, sizeof(to->peer_url), info->n_peer_url, info->peer_url);
	copy_first(to->client_url, sizeof(to->client_url), info->n_client_url, info->client_url);
	copy_text(to->api_url, sizeof(to->api_url), info->api_url);
	copy_text(to->version, sizeof(to->version), info->version);
	copy_text(to->settings, sizeof(to->settings), info->settings);
}

/* A sum, since the order of the members does not matter. */
static uint64_t digest_api_urls(const struct store_status *st)
{
	uint64_t digest = 0;

	for (size_t i = 0; i < st->member_count; i++) {
		if (st->members[i].api_url[0] != '\0')
			digest += hash_bytes(BYTES_STR(st->members[i].api_url));
	}
	return digest;
}

static void fill_status(const struct store *s, struct store_status *st)
{
	const bool is_disputed = store_is_disputed(s);

	*st = (struct store_status){
		.cluster_id = s->cluster_id,
		.member_id = s->meta.raft_id,
		.leader_id = s->leader,
		.role = role_of(s),
		.ready = s->core != NULL && s->leader != 0 && !s->contact_lost && s->caught_up &&
			 !s->stopping && !s->witness.removed && !store_hides_state(s),
		.removed = s->witness.removed || s->checks.standing == STANDING_RETIRED,
		.has_diverged = s->checks.standing == STANDING_CONTESTED ||
				s->checks.standing == STANDING_DIVERGED,
		.caught_up = s->caught_up,
		.is_disputed = is_disputed,
		.doubts_log = store_doubts_log(s),
		.repairs = s->maintenance.repairs,
		.fell_behind = s->space.fell_behind,
		.term = s->meta.term,
		.commit_index = s->core != NULL ? raft_core_commit(s->core) : 0,
		.applied_index = s->applied,
		.revision = state_revision(s->state),
		.compact_revision = state_meta(s->state)->compact_revision,
		.live_bytes = state_live_bytes(s->state),
		.used_bytes = state_used_bytes(s->state),
		.quota_bytes = s->config.quota_bytes,
		.keys = state_keys(s->state),
		.key_generation = state_key_state(s->state)->generation,
	};
	if (s->core != NULL && s->leader == 0) {
		st->last_log_index = raft_core_last(s->core);
		st->last_log_term = raft_log_term(s, st->last_log_index);
	}
	st->db_bytes = state_db_bytes(s->state, &st->db_bytes_used);
	st->alarm_nospace = state_alarm_nospace(s->state, &st->alarm_member);
	for (size_t i = 0; i < s->applied_conf.count && i < ARRAY_SIZE(st->members); i++)
		fill_member(s, &s->applied_conf.members[i], &st->members[st->member_count++]);
	st->api_urls_digest = digest_api_urls(st);
}

static bool has_same_versions(const struct store_status *a, const struct store_status *b)
{
	for (size_t i = 0; i < a->member_count && i < b->member_count; i++) {
		if (strcmp(a->members[i].version, b->members[i].version) != 0)
			return false;
	}
	return true;
}

static bool must_notify(const struct store_status *a, const struct store_status *b)
{
	/* Components that are active while this member leads work in one term. */
	return a->leader_id != b->leader_id || a->role != b->role || a->ready != b->ready ||
	       (a->role == STORE_LEADER && a->term != b->term) ||
	       a->alarm_nospace != b->alarm_nospace || a->key_generation != b->key_generation ||
	       a->api_urls_digest != b->api_urls_digest || !has_same_versions(a, b);
}

static void call_watcher(struct loop_post *post)
{
	struct status_watcher *w = container_of(post, struct status_watcher, post);
	struct store *s = w->s;
	void (*changed)(void *data) = w->changed;
	void *data = w->data;

	pthread_mutex_lock(&s->publication.lock);
	w->posted = false;
	pthread_mutex_unlock(&s->publication.lock);
	changed(data); /* A closing store may be freed by now. */
}

bool status_is_delivered(struct store *s)
{
	bool delivered = true;

	pthread_mutex_lock(&s->publication.lock);
	for (size_t i = 0; i < s->publication.watcher_count; i++)
		delivered = delivered && !s->publication.watchers[i].posted;
	pthread_mutex_unlock(&s->publication.lock);
	return delivered;
}

static void publish_reliability(struct store *s)
{
	__atomic_store_n(&s->publication.is_unreliable,
			 store_refuses_requests(s) || (!s->caught_up && !s->has_replayed),
			 __ATOMIC_RELAXED);
	metric_set(&disputed, store_is_disputed(s));
	metric_set(&repairs, s->maintenance.repairs);
}

void status_end_watches(struct store *s)
{
	publish_reliability(s); /* First, or their owners might open them again. */
	state_watches_cancel(s->state, &store_err_no_leader);
}

bool store_is_unreliable(const struct store *s)
{
	return __atomic_load_n(&s->publication.is_unreliable, __ATOMIC_RELAXED);
}

void status_publish(struct store *s)
{
	uint64_t now = loop_now_ms(s->loop);
	struct store_status st;
	bool changed;

	/* Only this thread writes s->publication.status, so comparing needs no lock. */
	changed = s->publication.status.leader_id != s->leader ||
		  s->publication.status.role != role_of(s) || s->publication.urgent;
	if (!changed && now - s->publication.published_ms < EVERY_MS)
		return; /* The next tick publishes it. */
	if (s->leader != 0 && s->publication.status.leader_id != s->leader)
		metric_add(&leader_changes, 1);
	publish_reliability(s);
	fill_status(s, &st);
	s->publication.dirty = false;
	s->publication.urgent = false;
	s->publication.published_ms = now;
	pthread_mutex_lock(&s->publication.lock);
	changed = must_notify(&s->publication.status, &st);
	s->publication.status = st;
	for (size_t i = 0; changed && i < s->publication.watcher_count; i++) {
		struct status_watcher *w = &s->publication.watchers[i];

		if (w->posted)
			continue;
		w->posted = true;
		loop_post(w->loop, &w->post, call_watcher);
	}
	pthread_mutex_unlock(&s->publication.lock);
}

void status_init(struct store *s)
{
	pthread_mutex_init(&s->publication.lock, NULL);
	publish_reliability(s);
	fill_status(s, &s->publication.status);
}

void store_status_get(const struct store *s, struct store_status *ret)
{
	struct store *writable = (struct store *)s; /* The lock is not part of the store's state. */

	pthread_mutex_lock(&writable->publication.lock);
	*ret = s->publication.status;
	pthread_mutex_unlock(&writable->publication.lock);
}

void store_status_watch(struct store *s, struct loop *loop, void (*changed)(void *data), void *data)
{
	pthread_mutex_lock(&s->publication.lock);
	ASSERT(s->publication.watcher_count < STORE_WATCHERS_MAX);
	s->publication.watchers[s->publication.watcher_count++] =
		(struct status_watcher){ .s = s, .loop = loop, .changed = changed, .data = data };
	pthread_mutex_unlock(&s->publication.lock);
}
