/* SPDX-License-Identifier: Apache-2.0 */
/* step: findings about the store's quota, and about the disks of the masters. [fields: unchecked] */
#include "api/machinery/tripod/volume_tasks.h"
#include "health/judge.h"

/* The store refuses writes below 64 MiB, until it has this much again. */
#define STORE_RESUMES_BYTES (72 << 20)
#define QUOTA_ADVICE        "delete objects, or run 'tripod settings set quotaBytes BYTES'"

/* The metric also counts, since only a leader knows of the full disks of other members. */
static bool has_full_disk(const struct value *m)
{
	const struct value *free_bytes = value_path(m, "metrics.tripod_store_disk_free_bytes");

	return value_true(value_get(m, "diskFull")) ||
	       (free_bytes != NULL && value_integer(free_bytes) < STORE_RESUMES_BYTES);
}

static void judge_latency(struct judge *j, const struct value *m)
{
	const long long sync_ms = judge_number(m, "metrics.tripod_wal_recent_sync_milliseconds");

	/* The cluster works with any delay for as long as it has a leader. */
	if (sync_ms >= HEALTH_SYNC_LASTING_MS)
		JUDGE(j, MasterDiskSlow, WARNING, judge_text(j, m, "name"),
		      arena_printf(j->a,
				   "the disk is slow: each of the last writes took %lld ms or more",
				   sync_ms),
		      "stop what keeps the disk busy, or move the data directory to a faster one");
}

static void judge_space(struct judge *j, const struct value *m, bool has_alarm)
{
	const char *name = judge_text(j, m, "name"), *text = "the store's disk is full";
	const bool is_full = has_full_disk(m);

	if (is_full)
		judge_blame(j, "full disk", name);
	if (is_full && has_alarm)
		JUDGE(j, StoreFull, ERROR, name, "the disk is full, so the cluster refuses writes",
		      "free some space there; the alarm then ends by itself", .instance = "store");
	if (judge_rate_disk(j, value_get(m, "disk"), &text) == FINDING_OK && !is_full)
		return;
	JUDGE(j, MasterDiskFilling, WARNING, name, text, "free some space there",
	      .is_effect = is_full && has_alarm);
	judge_blame(j, "disk", name);
}

void judge_store(struct judge *j)
{
	const struct value *status = value_get(j->facts, "status"),
			   *alarm = value_at(value_get(status, "alarms"), 0);
	const long long quota = judge_number(status, "quotaBytes");
	const long long percent = quota > 0 ? judge_number(status, "storeBytes") * 100 / quota : 0;
	const bool is_filling = percent >= HEALTH_STORE_USED_PERCENT;

	VALUE_FOR(m, value_get(status, "members")) {
		judge_latency(j, m);
		judge_space(j, m, alarm != NULL);
	}
	if (alarm != NULL && !judge_has_error(j, "store"))
		JUDGE(j, StoreFull, ERROR, NULL,
		      arena_printf(j->a,
				   "writes are refused with the alarm %s; the store has %lld%% of "
				   "its quota",
				   value_cstr(j->a, alarm), percent),
		      is_filling ? QUOTA_ADVICE : "check the disks and logs of the masters",
		      .instance = "store");
	if (is_filling)
		JUDGE(j, StoreFilling, WARNING, NULL,
		      arena_printf(j->a,
				   "the store has %lld%% of the quota at which writes are refused",
				   percent),
		      QUOTA_ADVICE, .instance = "store", .is_effect = alarm != NULL);
	if (judge_number(status, "unverifiedClaims") > 0)
		JUDGE(j, VolumesUnverified, WARNING, NULL,
		      "since a restore, the data of some claims may be lost",
		      VOLUME_UNVERIFIED_ADVICE);
}
