/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: disk space.
 *
 * Every member checks its file system once a second and reports the free space above its reserve to
 * the leader, with each answer to an AppendEntries. When no majority has any left, or the data exceed
 * the quota, the leader raises the alarm NOSPACE through the log. Puts are refused then; deletes,
 * compaction and leases continue to work, using the reserve. The leader clears the alarm when a
 * majority has enough space again. The two thresholds differ, so that the alarm does not flap.
 *
 * While a majority has space, a member without space gives up leadership and follows as long as its
 * reserve lasts. After that it serves no client until it has caught up again. So does a member whose
 * disk stalls, which follows as long as its backlog fits into memory.
 *
 * Pods may fill the same disk at any speed. So the database and SQLite's log hold blocks beyond their
 * ends, which count as free space, and the Raft log reuses its segments. A separate file that is
 * deleted on demand would not do: its blocks would go to the pod, or to ext4's reserve for root.
 *
 * Free pages of the database count as free space, since new rows use them. They are also returned
 * to the file system when it runs short.
 *
 * A copy of the database needs as much space as the database. It is not started without that space,
 * because it would use up the space of the log and block all puts.
 */
#include "base/log.h"
#include "base/metrics.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

#define MIB             (1024 * 1024)
#define RESERVE_BYTES   (64 * (int64_t)MIB)
#define RECOVERED_MIB   8
#define HELD_RESERVES   3 /* The database holds so many times the reserve, */
#define HELD_DISK_PART  5 /* and at most this part of its disk. */
#define HELD_STEP_BYTES (8 * (int64_t)MIB)
/* SQLite shortens a larger log to the second size (journal_size_limit). */
#define HELD_LOG_BYTES     (32 * (int64_t)MIB)
#define HELD_LOG_BYTES_MIN (16 * (int64_t)MIB)
/* Disks often fill together. After this time the leader has heard of the others. */
#define HAND_OVER_AFTER_MS 1500
/* For the log, while a snapshot is installed. */
#define INSTALL_SPARE_BYTES (8 * (int64_t)MIB)

METRIC_GAUGE(used_bytes, "tripod_store_used_bytes",
	     "Bytes of live and superseded key-values, which count against the quota");
METRIC_GAUGE(quota_bytes, "tripod_store_quota_bytes", "Used bytes at which puts are refused");
METRIC_GAUGE(db_bytes, "tripod_store_db_bytes", "Size of the database file");
METRIC_GAUGE(db_used_bytes, "tripod_store_db_used_bytes",
	     "Size of the database file without free pages");
METRIC_GAUGE(disk_free_bytes, "tripod_store_disk_free_bytes",
	     "Free space of the data directory's file system");
METRIC_GAUGE(alarm_nospace, "tripod_store_alarm_nospace",
	     "1 while puts are refused for lack of space");

static void set_metrics(const struct store *s)
{
	int64_t used;
	uint64_t member;

	metric_set(&db_bytes, state_db_bytes(s->state, &used));
	metric_set(&db_used_bytes, used);
	metric_set(&used_bytes, state_used_bytes(s->state));
	metric_set(&quota_bytes, s->config.quota_bytes);
	metric_set(&disk_free_bytes, s->space.disk_free);
	metric_set(&alarm_nospace, state_alarm_nospace(s->state, &member));
}

/* The room of the database is of no use unless SQLite's log has room too. */
static bool hold_log_blocks(struct store *s, bool may_allocate)
{
	struct disk_file *f;
	scoped_err struct err *e = s->disk->ops->open(s->disk, "state.db-wal", false, &f);
	int64_t held, more;

	if (e != NULL)
		return false;
	held = f->ops->hold_blocks(f, 0);
	more = min(HELD_LOG_BYTES - held, s->space.disk_free);
	if (may_allocate && more >= HELD_STEP_BYTES)
		held = f->ops->hold_blocks(f, more);
	f->ops->close(f);
	return held >= HELD_LOG_BYTES_MIN;
}

/* Returns the bytes that the database holds beyond its end. It takes none of the reserve for that. */
static int64_t hold_blocks(struct store *s)
{
	const int64_t wanted =
		min(HELD_RESERVES * s->space.reserve_bytes, s->space.disk_total / HELD_DISK_PART);
	/* Not a descriptor of its own: to close one would end SQLite's locks. */
	struct disk_file *f = s->scrub.database_file;
	const bool may_allocate = s->wal != NULL && !store_disk_stalls(s);
	int64_t used, held, more, bytes;

	if (f == NULL || f->ops->hold_blocks == NULL || s->config.witness ||
	    wanted < s->space.reserve_bytes + HELD_STEP_BYTES)
		return 0;
	bytes = state_db_bytes(s->state, &used);
	held = f->ops->hold_blocks(f, 0);
	if (held == 0)
		return 0;
	more = min(bytes + wanted - held, s->space.disk_free - s->space.reserve_bytes);
	if (may_allocate && more >= HELD_STEP_BYTES) {
		const int64_t before = held;

		held = f->ops->hold_blocks(f, more);
		s->space.disk_free -= held - before;
	}
	return held > bytes && hold_log_blocks(s, may_allocate) ? held - bytes : 0;
}

/* Half of the reserve must be really free or held, for logs and for what deletes need. */
static int64_t unused_bytes(const struct store *s)
{
	int64_t used;
	int64_t bytes = state_db_bytes(s->state, &used);

	return s->space.disk_free + s->space.held_bytes >= s->space.reserve_bytes / 2 ? bytes - used
										      : 0;
}

/* The capacity at which the alarm ends. */
static uint16_t recovered_capacity(const struct store *s)
{
	return (uint16_t)max(min(s->space.reserve_bytes / MIB / 8, RECOVERED_MIB), 1);
}

bool space_is_only_held(const struct store *s)
{
	return s->space.held_bytes > 0 && s->space.disk_free < s->space.reserve_bytes;
}

/* It lacks a spare segment only until the database, which has room, has taken the oldest one's entries. */
static bool log_reuses_segments(const struct store *s)
{
	return space_is_only_held(s) && wal_fits(s->wal, wal_entry_bytes_max(s->wal), 1);
}

void space_check(struct store *s)
{
	struct err *e = s->disk->ops->space(s->disk, &s->space.disk_free, &s->space.disk_total);
	const bool was_full = s->space.capacity == 0;
	int64_t spare;

	if (e != NULL) {
		store_fail(s, err_wrap(e, "cannot get the free disk space"));
		return;
	}
	s->space.reserve_bytes = s->config.disk_reserve_bytes != 0
					 ? s->config.disk_reserve_bytes
					 : min(RESERVE_BYTES, s->space.disk_total / 4);
	s->space.held_bytes = s->state != NULL ? hold_blocks(s) : 0;
	spare = s->space.disk_free + s->space.held_bytes - s->space.reserve_bytes;
	if (s->state != NULL) { /* Not before it is open. */
		if (spare < 0)
			state_shrink(s->state, false);
		spare += unused_bytes(s);
		set_metrics(s);
	}
	s->space.capacity = spare <= 0 ? 0 : (uint16_t)min(spare / MIB + 1, UINT16_MAX);
	if (s->wal != NULL && wal_short(s->wal) && !log_reuses_segments(s)) {
		s->space.capacity = 0;
		wal_space_check(s->wal);
	}
	/* Appends prepare the next segment, but after a start the last one may have no room for any. */
	if (s->wal != NULL && !wal_fits(s->wal, wal_entry_bytes_max(s->wal), 1))
		wal_space_check(s->wal);
	if (was_full != (s->space.capacity == 0)) {
		s->space.changed_ms = loop_now_ms(s->loop);
		s->publication.dirty = true;
	}
	if (s->state != NULL)
		state_timeline_suspend(s->state, s->space.capacity < recovered_capacity(s));
	if (s->core != NULL)
		raft_core_capacity(s->core, s->space.capacity);
}

bool space_is_short(const struct store *s)
{
	uint64_t member;

	return s->space.capacity == 0 || state_over_quota(s->state) ||
	       state_alarm_nospace(s->state, &member);
}

bool space_for_copy(const struct store *s)
{
	int64_t used;

	return s->space.disk_free - s->space.reserve_bytes >= state_db_bytes(s->state, &used);
}

bool space_to_install(struct store *s, int64_t bytes)
{
	int64_t used;
	int64_t growth = max(bytes - state_db_bytes(s->state, &used), 0);

	space_check(s);
	/* The snapshot is written to SQLite's WAL and then to the database. */
	return !s->failed && s->space.disk_free >= bytes + growth + INSTALL_SPARE_BYTES;
}

void space_check_lag(struct store *s)
{
	const bool lags = s->applied < s->space.checked_commit;

	s->space.checked_commit = raft_core_leader_commit(s->core);
	if (!lags || (s->space.capacity > 0 && !store_disk_stalls(s)) || !s->caught_up ||
	    s->config.witness)
		return;
	log_error("the disk is full or does not respond: this member serves no client until it has "
		  "caught up",
		  LOG_STR("member", s->config.name));
	s->space.fell_behind = true;
	s->caught_up = false;
	s->publication.dirty = s->publication.urgent = true;
	status_end_watches(s);
}

bool space_peer_is_full(const struct store_peer *p)
{
	return p->capacity_known && p->capacity == 0;
}

/* The voters that are connected, this member included. */
struct voter_space {
	bool majority_has_space; /* With at least one master. */
	uint64_t short_master;   /* One that lacks space; 0: none. */
};

static struct voter_space survey_voters(struct store *s, uint16_t needed)
{
	struct voter_space found = { 0 };
	size_t voters = 0, masters = 0;

	for (size_t i = 0; i < s->applied_conf.count; i++) {
		const struct conf_member *m = &s->applied_conf.members[i];
		const struct store_peer *p = store_peer_by_id(s, m->id);
		const bool is_master = !witness_is(s, m->id);
		uint16_t capacity = s->space.capacity;

		if (m->role != CONF_VOTER || (p == NULL && m->id != s->meta.raft_id))
			continue;
		if (p != NULL)
			capacity = p->capacity_known ? p->capacity : UINT16_MAX;
		if (capacity >= needed) {
			voters++;
			masters += is_master;
		} else if (is_master) {
			found.short_master = m->id;
		}
	}
	found.majority_has_space = masters > 0 && 2 * voters > conf_voters(&s->applied_conf);
	return found;
}

void space_hand_over(struct store *s)
{
	/* Held blocks allow no snapshot for a member that is behind. More than these shows free space. */
	const int64_t above_held = HELD_RESERVES * s->space.reserve_bytes / MIB + 2;
	const uint16_t needed = s->space.capacity > 0 && space_is_only_held(s)
					? (uint16_t)min(above_held, UINT16_MAX)
					: 1;

	if (s->space.capacity >= needed || raft_core_transferring(s->core) ||
	    loop_now_ms(s->loop) < s->space.changed_ms + HAND_OVER_AFTER_MS ||
	    !survey_voters(s, needed).majority_has_space)
		return;
	log_warn("the disk is full, giving up leadership", LOG_STR("member", s->config.name));
	membership_hand_over(s);
}

static void propose_alarm(struct store *s, bool raise, uint64_t member)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Alarm alarm = TRIPOD__LOG__ALARM__INIT;

	alarm.action = raise ? TRIPOD__LOG__ALARM__ACTION__ACTIVATE
			     : TRIPOD__LOG__ALARM__ACTION__DEACTIVATE;
	alarm.type = TRIPOD__LOG__ALARM__TYPE__NOSPACE;
	alarm.member = member;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_ALARM;
	command.alarm = &alarm;
	log_warn(raise ? "disk space is short, refusing puts"
		       : "disk space is available again, accepting puts",
		 LOG_HEX("raft_id", member));
	forward_internal(s, &command);
}

/* On the leader, after space_check. */
void space_alarm(struct store *s)
{
	uint64_t raised_by = 0;
	bool raised = state_alarm_nospace(s->state, &raised_by);
	bool over = state_over_quota(s->state);
	const struct voter_space voters = survey_voters(s, raised ? recovered_capacity(s) : 1);
	const bool lacks_space = voters.short_master != 0 && !voters.majority_has_space;

	if (!raised && (over || lacks_space))
		propose_alarm(s, true, lacks_space ? voters.short_master : s->meta.raft_id);
	else if (raised && !over && !lacks_space)
		propose_alarm(s, false, raised_by);
}
