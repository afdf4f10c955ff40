/* SPDX-License-Identifier: Apache-2.0 */
/* step: verdicts on clocks, majority, store, backups and versions. [fields: unchecked] */
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "cli/doctor/judge.h"
#include "daemon/client/terminal.h"
#include "store/store.h"

#define CLOCK_WARN_MS  1000
#define CLOCK_ERROR_MS 5000
#define EXPIRY_MS      (INT64_C(30) * 86400 * 1000)
#define LAG_MAX        10000
#define SYNC_WARN_MS   100
#define FREE_WARN_MIB  512
#define FREE_ERROR_MIB 72 /* The store refuses writes below 64 MiB, until it has this much. */
#define QUOTA_PERCENT  80

/* ---- clocks ---- */

/* How far one clock is at least ahead of the other; each is known only within bounds. */
static long long measure_offset(const struct value *of, const struct value *to)
{
	return max(judge_number(of, "clock.leastMs") - judge_number(to, "clock.mostMs"), 0LL) +
	       min(judge_number(of, "clock.mostMs") - judge_number(to, "clock.leastMs"), 0LL);
}

static long long measure_doubt(const struct value *machine)
{
	return judge_number(machine, "clock.mostMs") - judge_number(machine, "clock.leastMs");
}

/* Of the precisely known clocks, that with which most others agree. */
static const struct value *find_reference(const struct value *clocks)
{
	const struct value *best = NULL;
	size_t most = 0;

	VALUE_FOR(candidate, clocks) {
		size_t agreeing = 0;

		VALUE_FOR(other, clocks)
			agreeing += llabs(measure_offset(other, candidate)) < CLOCK_WARN_MS;
		if (agreeing > most && measure_doubt(candidate) < CLOCK_WARN_MS) {
			most = agreeing;
			best = candidate;
		}
	}
	return best;
}

void judge_clocks(struct judge *j)
{
	struct value clocks = value_list();
	const struct value *reference;

	value_append(j->a, &clocks, OBJECT_OF(j->a, { "name", value_str("this machine") }));
	for (int i = 0; i < 2; i++)
		VALUE_FOR(m, value_path(j->facts, i == 0 ? "status.members" : "machines"))
			if (value_get(m, "clock") != NULL &&
			    judge_find_named(&clocks, judge_text(j, m, "name")) == NULL)
				value_append(j->a, &clocks, *m);
	reference = find_reference(&clocks);
	j->now_ms += judge_number(reference, "clock.mostMs");
	VALUE_FOR(m, &clocks) {
		const long long offset = measure_offset(m, reference);
		char amount[TIMESTAMP_TEXT_MAX];

		if (llabs(offset) < CLOCK_WARN_MS)
			continue;
		duration_human((llabs(offset) + 500) / 1000, amount);
		judge_add(j, (struct verdict){
				     llabs(offset) >= CLOCK_ERROR_MS && m != value_items(&clocks)
					     ? VERDICT_ERROR
					     : VERDICT_WARNING,
				     "clock", judge_text(j, m, "name"),
				     arena_printf(j->a, "the clock is %s %s the others", amount,
						  offset < 0 ? "behind" : "ahead of"),
				     "install chrony, or run 'timedatectl set-ntp true' there" });
	}
}

void judge_certificate(struct judge *j, const char *machine, const char *last_day)
{
	if (last_day[0] != '\0' &&
	    strcmp(last_day, arena_time_text(j->a, j->now_ms + EXPIRY_MS)) < 0)
		JUDGE(j, WARNING, "certificate", machine,
		      arena_printf(j->a, "a certificate ends on %s, and has not been renewed",
				   last_day),
		      "'tripod check' there names the file, and the log says why it is not "
		      "renewed");
}

/* ---- members ---- */

static bool is_down(const struct value *member)
{
	return value_is(value_get(member, "role"), "down");
}

static void judge_no_leader(struct judge *j, const struct value *members)
{
	const struct value *server = value_get(j->facts, "deadServer");
	const size_t all = value_count(members);
	size_t up = 0;

	VALUE_FOR(m, members)
		up += !is_down(m);
	VALUE_FOR(m, members) {
		const char *name = judge_text(j, m, "name"),
			   *why = judge_text(j, server ?: m, "why");

		if (up == 0 && strstr(why, "certificate") != NULL)
			JUDGE(j, ERROR, "certificate", NULL,
			      "this machine and the masters do not accept each other's "
			      "certificates",
			      "check the clocks, and copy admin.conf from a master again", why);
		else if (up == 0)
			JUDGE(j, ERROR, "quorum", judge_text(j, server ?: m, "name"),
			      "no master answers",
			      "start the masters, and check the way to them. A virtual IP needs a "
			      "majority, so also run 'tripod doctor' on a master",
			      why);
		else if (up * 2 > all)
			JUDGE(j, ERROR, "quorum", name,
			      "the masters run, but have no leader, so nothing can be changed",
			      "open the peer port (2380/TCP) between them, and run 'tripod check' "
			      "on each");
		else if (is_down(m))
			JUDGE(j, ERROR, "quorum", name,
			      arena_printf(
				      j->a,
				      "down, so %zu of %zu members are left, which is no majority; "
				      "pods keep running, but nothing can be changed",
				      up, all),
			      "start or reconnect them; if their disks are lost, see 'tripod "
			      "cluster recover'",
			      judge_text(j, m, "why"));
	}
}

static bool is_seen_by_leader(const struct value *members, const char *name)
{
	VALUE_FOR(m, members)
		if (value_is(value_get(m, "role"), "leader") && value_get(m, "isolated") != NULL)
			return !value_list_has(value_get(m, "unseen"), BYTES_STR(name));
	return false;
}

static bool has_full_disk(const struct value *m)
{
	const struct value *free_bytes = value_path(m, "metrics.tripod_store_disk_free_bytes");

	return free_bytes != NULL && value_integer(free_bytes) >> 20 < FREE_ERROR_MIB;
}

/* Returns whether the member takes part. */
static bool judge_contact(struct judge *j, const struct value *members, const struct value *m)
{
	const char *name = judge_text(j, m, "name"),
		   *subject = value_true(value_get(m, "witness")) ? "witness" : "master";

	if (is_down(m) && strstr(judge_text(j, m, "why"), "certificate") != NULL)
		JUDGE(j, ERROR, subject, name,
		      "it and this machine do not accept each other's certificates",
		      "check its clock; 'tripod check' there names the file and the remedy",
		      judge_text(j, m, "why"));
	else if (is_down(m) && value_true(value_get(m, "listens")))
		JUDGE(j, ERROR, subject, name, "its port is open, but the master hangs",
		      "look at the machine's load, memory and dmesg, and restart the master",
		      judge_text(j, m, "why"));
	else if (is_down(m) && is_seen_by_leader(members, name))
		JUDGE(j, ERROR, subject, name,
		      "is connected to the leader, but its API does not answer",
		      "open the API's port (6443/TCP)", judge_text(j, m, "why"));
	else if (is_down(m))
		JUDGE(j, ERROR, subject, name,
		      "is down or cut off; the others still have a majority",
		      "start the machine and its master; 'tripod check' there finds what prevents "
		      "that; if it is gone for good, run 'tripod machines remove'",
		      judge_text(j, m, "why"));
	else if (value_is(value_get(m, "role"), "removed"))
		JUDGE(j, ERROR, subject, name, "was removed from the cluster, but runs",
		      "switch it off, or run 'tripod reset' there");
	else if (value_true(value_get(m, "isolated")) && has_full_disk(m))
		JUDGE(j, ERROR, subject, name, "cannot follow the leader with its full disk",
		      "free some space there; it then catches up by itself");
	else if (value_true(value_get(m, "isolated")))
		JUDGE(j, ERROR, subject, name, "runs, but has no contact with the leader",
		      "open the peer port (2380/TCP) between the masters, and read its log");
	else
		return true;
	judge_blame(j, "master", name);
	return false;
}

/* A master that has just started is out of date until its first backup. */
static bool lacks_backups(const struct value *backup)
{
	return !value_empty(value_get(backup, "problem")) ||
	       (value_true(value_get(backup, "outOfDate")) && judge_number(backup, "localMs") > 0);
}

static void judge_crashes(struct judge *j, const char *name, const struct value *m)
{
	if (value_get(m, "safeMode") != NULL)
		JUDGE(j, ERROR, "crash", name,
		      "kept crashing, and runs in safe mode without controllers and scheduler",
		      "delete the object that is named, or undo the last changes ('tripod "
		      "history'); the master leaves safe mode by itself",
		      judge_text(j, m, "safeMode"));
	VALUE_FOR(text, value_get(m, "setAside"))
		JUDGE(j, ERROR, "crash", name, value_cstr(j->a, text), JUDGE_SET_ASIDE_ADVICE);
}

static void judge_member(struct judge *j, const struct value *members, const struct value *m)
{
	const char *name = judge_text(j, m, "name");
	const struct value *problems = value_get(m, "problems");

	VALUE_FOR(unseen, value_get(m, "unseen")) {
		const char *peer = value_cstr(j->a, unseen);
		const struct value *other = judge_find_named(members, peer);

		for (int i = 0;
		     i < 2 && !is_down(other) && !value_true(value_get(other, "isolated")); i++)
			JUDGE(j, WARNING, "master", i == 0 ? name : peer,
			      "are not connected to each other, so the loss of the leader may stop "
			      "the cluster",
			      "open the peer port (2380/TCP) between them");
	}
	if (judge_number(m, "lag") > LAG_MAX || value_is(value_get(m, "role"), "learner"))
		JUDGE(j, WARNING, "master", name, "has not caught up with the leader",
		      "if this lasts, check its disk and network");
	if (value_true(value_get(m, "virtualIPMissing")))
		JUDGE(j, ERROR, "virtual IP", name, "cannot hold the virtual IP",
		      "correct 'virtualIP' or 'interface' in its file; its log has the reason");
	if (!judge_has_error(j, "store") && lacks_backups(value_get(m, "backup")))
		JUDGE(j, WARNING, "backups", name, "backups fail or are out of date",
		      "repair the directory or bucket; 'tripod backup now' tries again",
		      judge_text(j, m, "backup.problem"));
	for (size_t i = 0; i < value_member_count(problems) && problems->type == VALUE_OBJECT; i++)
		JUDGE(j, WARNING, "settings", name,
		      arena_printf(j->a, "the setting %.*s cannot be used",
				   BYTES_ARGS(member_key(value_member_at(problems, i)))),
		      "correct it with 'tripod settings set'",
		      value_cstr(j->a, &value_member_at(problems, i)->value));
	if (!value_empty(value_get(m, "pending")))
		JUDGE(j, WARNING, "settings", name, "changed settings wait for a restart",
		      "restart the masters one at a time", judge_text(j, m, "pending"));
	judge_crashes(j, name, m);
	judge_certificate(j, name, judge_text(j, m, "certificatesUntil"));
}

/* ---- the store ---- */

static void judge_disk(struct judge *j, const struct value *m, bool has_alarm)
{
	const struct value *free_bytes = value_path(m, "metrics.tripod_store_disk_free_bytes");
	const long long free_mib = value_integer(free_bytes) >> 20,
			sync_ms = judge_number(m, "metrics.tripod_wal_recent_sync_milliseconds");
	const char *name = judge_text(j, m, "name");

	if (sync_ms >= SYNC_WARN_MS)
		JUDGE(j, WARNING, "disk latency", name,
		      arena_printf(j->a,
				   "the disk is slow: each of the last writes took %lld ms or more",
				   sync_ms),
		      "stop what keeps the disk busy, or move the data directory to a faster one");
	if (has_full_disk(m) && has_alarm)
		JUDGE(j, ERROR, "store", name, "the disk is full, so the cluster refuses writes",
		      "free some space there; the alarm then ends by itself");
	else if (free_bytes != NULL && free_mib < FREE_WARN_MIB)
		JUDGE(j, WARNING, "disk space", name,
		      arena_printf(j->a, "the store's disk has only %lld MiB left", free_mib),
		      "free some space there");
	else
		return;
	judge_blame(j, "disk", name);
}

static void judge_store(struct judge *j, const struct value *status)
{
	static const char advice[] =
		"delete objects, or run 'tripod settings set quotaBytes BYTES'";
	const long long quota = judge_number(status, "quotaBytes"),
			percent = quota > 0 ? judge_number(status, "storeBytes") * 100 / quota : 0;
	const struct value *alarm = value_at(value_get(status, "alarms"), 0);

	VALUE_FOR(m, value_get(status, "members"))
		judge_disk(j, m, alarm != NULL);
	if (alarm != NULL && !judge_has_error(j, "store"))
		JUDGE(j, ERROR, "store", NULL,
		      arena_printf(j->a,
				   "writes are refused with the alarm %s; the store has %lld%% of "
				   "its quota",
				   value_cstr(j->a, alarm), percent),
		      percent >= QUOTA_PERCENT ? advice
					       : "check the disks and logs of the masters");
	else if (percent >= QUOTA_PERCENT)
		JUDGE(j, WARNING, "store", NULL,
		      arena_printf(j->a,
				   "the store has %lld%% of the quota at which writes are refused",
				   percent),
		      advice);
	if (judge_number(status, "unverifiedClaims") > 0)
		JUDGE(j, WARNING, "volume", NULL,
		      "since a restore, the data of some claims may be lost",
		      VOLUME_UNVERIFIED_ADVICE);
}

static void judge_versions(struct judge *j, const struct value *status)
{
	const char *wanted = "";

	VALUE_FOR(m, value_get(status, "members"))
		if (value_is(value_get(m, "role"), "leader"))
			wanted = judge_text(j, m, "version");
	for (int i = 0; i < 2 && wanted[0] != '\0'; i++)
		VALUE_FOR(m, value_get(status, i == 0 ? "members" : "agents"))
			if (!value_empty(value_get(m, "version")) &&
			    !value_is(value_get(m, "version"), wanted))
				JUDGE(j, WARNING, "version", judge_text(j, m, "name"),
				      arena_printf(
					      j->a,
					      "the version is %s, and that of the leader is %s",
					      judge_text(j, m, "version"), wanted),
				      "complete the upgrade with 'tripod upgrade'");
}

/* Returns whether masters have different states, which explains that they are not ready. */
static bool judge_damage(struct judge *j, const struct value *members, bool has_leader)
{
	bool is_disputed = false;

	VALUE_FOR(m, members) {
		const char *name = judge_text(j, m, "name");

		is_disputed |= value_true(value_get(m, "disputed"));
		if (value_true(value_get(m, "disputed")))
			JUDGE(j, ERROR, "master", name, STORE_DISPUTE, STORE_DISPUTE_REMEDY);
		if (value_true(value_get(m, "doubtsLog")) && !has_leader)
			JUDGE(j, ERROR, "master", name,
			      "does not vote, since the end of its log may be missing",
			      "start all other members; if one is gone for good, run 'tripod "
			      "cluster recover' on another master");
		if (judge_number(m, "repairs") > 0)
			JUDGE(j, WARNING, "master", name,
			      "had damaged files, and was repaired from the other masters",
			      "check its disk and memory, then remove the files damaged-* from its "
			      "data directory");
	}
	return is_disputed;
}

void judge_masters(struct judge *j)
{
	const struct value *status = value_get(j->facts, "status"),
			   *members = value_get(status, "members");

	judge_store(j, status);
	if (judge_damage(j, members, value_true(value_get(status, "hasLeader"))))
		return;
	if (!value_true(value_get(status, "hasLeader"))) {
		judge_no_leader(j, members);
		return;
	}
	VALUE_FOR(m, members)
		if (judge_contact(j, members, m))
			judge_member(j, members, m);
	if (value_get(j->facts, "deadServer") != NULL && !judge_has_error(j, "virtual IP") &&
	    !judge_has_error(j, "master"))
		JUDGE(j, ERROR, "virtual IP", judge_text(j, j->facts, "deadServer.name"),
		      "the API does not answer at this address, but at those of the masters",
		      "look for another machine with this address, a firewall, or a network that "
		      "drops gratuitous ARP",
		      judge_text(j, j->facts, "deadServer.why"));
	VALUE_FOR(sentence, value_get(status, "differences")) {
		const char *text = value_cstr(j->a, sentence);

		JUDGE(j, WARNING, "settings", NULL, "the configuration files differ",
		      "make the files equal and restart, or see 'tripod settings set'", text, text);
	}
	judge_versions(j, status);
}
