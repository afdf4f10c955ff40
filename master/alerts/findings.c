/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads memory and the size of one file system, so it ends no idle period. [fields: unchecked] */
#include "master/alerts/findings.h"

#include "api/machinery/storage_keys.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/replicated.h"
#include "api/server/login/login.h"
#include "api/server/session/session_table.h"
#include "api/server/state/backup_report.h"
#include "api/server/state/machine_report.h"
#include "api/server/state/stored_objects.h"
#include "api/server/state/volume_report.h"
#include "base/crash/journal.h"
#include "base/os/disk_space.h"
#include "base/os/system_clock.h"
#include "master/reboots/plan.h"

#define CERTIFICATE_WARN_S (INT64_C(30) * 24 * 3600)
#define DISK_FREE_PERCENT  10
#define STORE_USED_PERCENT 80

struct survey {
	struct arena *a;
	const struct alert_sources *from;
	struct value found;
	struct store_status status;
};

/* The sentence begins with the subject. */
static void add_finding(struct survey *s, const char *name, const char *subject, const char *rest)
{
	value_set_str(s->a, &s->found, arena_printf(s->a, "%s %s", name, subject),
		      arena_printf(s->a, "%s %.300s", subject, rest));
}
#define FOUND(s, name, subject, ...)                                                               \
	add_finding(s, name, subject, arena_printf((s)->a, __VA_ARGS__))

static void check_certificate(struct survey *s, const char *machine, int64_t expires_s)
{
	if (expires_s != 0 && expires_s < system_wall_s() + CERTIFICATE_WARN_S)
		FOUND(s, "CertificateExpires", machine, "has a certificate that ends at %s",
		      arena_time_text(s->a, expires_s * 1000));
}

static void check_repairs(struct survey *s, const char *machine, uint32_t repairs)
{
	if (repairs > 0)
		FOUND(s, "StoreRepaired", machine, "had damaged files: see 'tripod doctor'");
}

/* ---- the cluster ---- */

static void check_store(struct survey *s)
{
	const struct store_status *st = &s->status;

	for (const struct store_member *m = st->members; m < st->members + st->member_count; m++) {
		if (m->id != st->member_id && !m->reachable)
			FOUND(s, "MemberLost", m->name, "is a %s and does not answer",
			      m->witness ? "witness" : "master");
		if (m->witness)
			check_certificate(s, m->name, m->reported.certificate_expires_s);
		check_repairs(s, m->name, m->reported.repairs);
	}
	if (st->alarm_nospace)
		FOUND(s, "StoreFull", "store", "refuses writes for lack of space");
	if (st->used_bytes > st->quota_bytes / 100 * STORE_USED_PERCENT)
		FOUND(s, "StoreFilling", "store", "uses %lld of %lld MiB (quotaBytes)",
		      (long long)st->used_bytes >> 20, (long long)st->quota_bytes >> 20);
}

static void check_nodes(struct survey *s)
{
	const struct value lost = machine_report_nodes(s->from->store, s->a, "Ready", false);
	const struct value full = machine_report_nodes(s->from->store, s->a, "DiskPressure", true);

	for (size_t i = 0; i < value_member_count(&lost); i++)
		FOUND(s, "NodeNotReady", arena_text(s->a, member_key(value_member_at(&lost, i))),
		      "is not ready: %s",
		      value_empty(&value_member_at(&lost, i)->value)
			      ? "it gives no reason"
			      : value_cstr(s->a, &value_member_at(&lost, i)->value));
	for (size_t i = 0; i < value_member_count(&full); i++)
		FOUND(s, "NodeDiskFilling", arena_text(s->a, member_key(value_member_at(&full, i))),
		      "has little disk space left, and evicts pods");
}

static void check_set_aside(struct survey *s)
{
	const struct value nodes = machine_report_nodes(s->from->store, s->a, "PodsSetAside", true);
	size_t count;
	const struct set_aside *items = set_aside_copy(s->a, &count);

	for (size_t i = 0; i < count; i++)
		FOUND(s, "WorkSetAside", work_text(s->a, &items[i].name, items[i].extent),
		      "is set aside after repeated crashes: see 'tripod doctor'");
	for (size_t i = 0; i < value_member_count(&nodes); i++) {
		const struct member *node = value_member_at(&nodes, i);

		FOUND(s, "PodsSetAside", arena_text(s->a, member_key(node)), "reports: %s",
		      value_cstr(s->a, &node->value));
	}
}

static void check_volume_backups(struct survey *s)
{
	const struct value report = volume_report_make(s->from->store, s->a, system_wall_s());

	VALUE_FOR(row, value_get(&report, "backups")) {
		if (value_true(value_get(row, "overdue")))
			FOUND(s, "VolumeBackupOld",
			      arena_printf(s->a, "%s/%s", value_get_cstr(s->a, row, "namespace"),
					   value_get_cstr(s->a, row, "claim")),
			      "has no recent backup: see 'tripod volumes list -A'");
	}
}

static void check_copies(struct survey *s)
{
	const struct value volumes =
		stored_objects_list(s->from->store, s->a, KEYS_REPLICATED_VOLUMES, "");

	VALUE_FOR(volume, &volumes) {
		const struct replicated_record r = replicated_read(s->a, volume);

		if (replicated_is_unhealthy(&r))
			FOUND(s, "VolumeDegraded", r.claim, "is %s: %s", r.phase, r.message);
	}
}

struct value alert_findings_of_cluster(struct arena *a, const struct alert_sources *from)
{
	const Tripod__V1__RebootPlan *reboots = reboot_plan_read(from->store, a, NULL);
	const Tripod__V1__UpgradePlan *upgrade = upgrade_status_read(from->store, a, false);
	struct survey s = { a, from, value_object() };

	store_status_get(from->store, &s.status);
	check_store(&s);
	check_nodes(&s);
	check_volume_backups(&s);
	check_copies(&s);
	check_set_aside(&s);
	if (reboots->state == REBOOT_STATE(STOPPED))
		FOUND(&s, "RebootsStopped", "reboots", "have stopped at %s", reboots->message);
	if (upgrade->state == TRIPOD__V1__UPGRADE_PLAN__STATE__STOPPED)
		FOUND(&s, "UpgradeStopped", "upgrade", "has stopped: %s", upgrade->message);
	return s.found;
}

/* ---- this master ---- */

static void check_disk(struct survey *s)
{
	const struct config *c = s->from->config;
	struct disk_space disk;

	if (disk_space_read(c->dir, &disk) &&
	    disk.available < disk.capacity / 100 * DISK_FREE_PERCENT)
		FOUND(s, "MasterDiskFilling", c->name, "has %llu MiB left for %s",
		      (unsigned long long)disk.available >> 20, c->dir);
}

static void check_backups(struct survey *s)
{
	const struct backup_report r = backup_report_get(system_wall_ms());
	const char *name = s->from->config->name;

	if (r.on && r.problem[0] != '\0')
		FOUND(s, "BackupOld", name, "has no complete backup: %s", r.problem);
	else if (r.out_of_date && s->status.ready)
		FOUND(s, "BackupOld", name, "has not backed up recent changes");
}

struct value alert_findings_of_master(struct arena *a, const struct alert_sources *from)
{
	const struct value report = login_copy(from->login, LOGIN_REPORT, a);
	const struct value *keys = value_path(&report, "encryption.problem");
	struct survey s = { a, from, value_object() };
	const char *name = from->config->name, *safe_mode = safe_mode_cause(a);
	size_t count;
	const struct session_entry *agents = session_table_copy(from->sessions, a, &count);

	store_status_get(from->store, &s.status);
	check_repairs(&s, name, s.status.repairs);
	if (s.status.is_disputed)
		FOUND(&s, "StoreDisputed", name, "reports: " STORE_DISPUTE_ADVICE);
	else if (!s.status.ready && (!s.status.fell_behind || s.status.leader_id == 0))
		FOUND(&s, "NoMajority", name,
		      "reaches no majority of the members, and cannot write");
	if (keys != NULL)
		FOUND(&s, "EncryptionFailing", name, "reports: %s", value_cstr(a, keys));
	if (safe_mode != NULL)
		FOUND(&s, "SafeMode", name, "kept crashing, and runs no controllers: %s",
		      safe_mode);
	check_disk(&s);
	check_backups(&s);
	for (size_t i = 0; i < count; i++)
		check_certificate(&s, agents[i].name, agents[i].certificate_expires_s);
	check_certificate(&s, name, from->certificates->expire_s);
	return s.found;
}
