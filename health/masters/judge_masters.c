/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about the majority, each member, versions and stopped rollouts. [fields: unchecked]
 *
 * Damage explains a missing leader, and that explains what else fails on the masters.
 */
#include "api/machinery/timestamp.h"
#include "base/cause/cause.h"
#include "health/judge.h"
#include "health/nodes/judge_connections.h"
#include "health/nodes/machine_adapter.h"
#include "store/store.h"

/* With a wrong MTU, connections open, stall and end in turn, so a missing one proves no closed port. */
#define MTU_ADVICE                                                                                 \
	"check that the network carries the MTU of the masters' interfaces ('ping -M do -s "       \
	"SIZE', with the MTU less 28, or 48 for IPv6)"
#define PEER_ADVICE "test the peer port (2380/TCP) between the masters; if it is open, " MTU_ADVICE

void judge_certificate(struct judge *j, enum check_id check, const char *machine,
		       const char *last_day)
{
	const int64_t notice_ms = HEALTH_CERTIFICATE_DAYS * INT64_C(86400000);

	if (last_day[0] == '\0' ||
	    strcmp(last_day, arena_time_text(j->a, j->now_ms + notice_ms)) >= 0)
		return;
	judge_add(j,
		  (struct finding){
			  check, FINDING_WARNING, machine,
			  arena_printf(j->a, "a certificate ends on %s, and has not been renewed",
				       last_day),
			  "'tripod check' there names the file, and the log says why it is not "
			  "renewed",
			  .is_effect = judge_is_blamed(j, "certificate", machine) });
}

/* ---- contact ---- */

static bool has_role(const struct value *member, const char *role)
{
	return value_is(value_get(member, "role"), role);
}

static bool is_down(const struct value *member)
{
	return has_role(member, "down");
}

/* It runs, but neither votes nor serves. */
static bool is_excluded(const struct value *member)
{
	return has_role(member, "removed") || has_role(member, "diverged");
}

static bool has_no_data(const struct value *member)
{
	return (has_role(member, "joining") || has_role(member, "unformed")) &&
	       judge_number(member, "applied") == 0;
}

static void report_certificates(struct judge *j, const char *why, const struct cause *cause)
{
	const struct finding f = {
		CHECK_CertificateInvalid,
		FINDING_ERROR,
		NULL,
		"this machine and the masters do not accept each other's certificates",
		"copy admin.conf from a master again, and run 'tripod check' there",
		why
	};

	judge_add(j, judge_because(j, f, judge_explain_connection(COMMAND_TO_MASTER, cause)));
}

static void judge_silence(struct judge *j, const struct value *m)
{
	const struct value *server = value_get(j->facts, "deadServer");
	const struct value *asked = server != NULL ? server : m;
	const char *why = judge_text(j, asked, "why");
	const struct cause *cause = cause_find(value_get_bytes(asked, "cause"));

	/* A master renews its certificate by its own clock, so at that time it is valid. */
	if (cause == CAUSE(TLSExpired) || cause == CAUSE(TLSNotYetValid))
		JUDGE(j, ClockOff, ERROR, judge_text(j, asked, "name"),
		      "its clock and that of this machine differ so much that its certificate is "
		      "refused",
		      "compare 'date' on both, correct the clock, and restart the master", why);
	else if (judge_is_about_certificates(cause))
		report_certificates(j, why, cause);
	else
		JUDGE(j, NoMajority, ERROR, judge_text(j, asked, "name"), "no master answers",
		      "start the masters, and check the way to them. A virtual IP needs a "
		      "majority, so also run 'tripod doctor' on a master",
		      why);
}

/* Only a member with a clock has been asked for its connections. */
static bool are_all_connected(const struct value *members)
{
	VALUE_FOR(m, members)
		if (value_get(m, "clock") == NULL || !value_empty(value_get(m, "unseen")))
			return false;
	return true;
}

static void report_awaited(struct judge *j, const struct value *m)
{
	if (is_down(m))
		JUDGE(j, NoMajority, ERROR, judge_text(j, m, "name"),
		      "is down, and too few of the others vote, so nothing can be changed",
		      "start or reconnect it", judge_text(j, m, "why"));
}

static void judge_no_leader(struct judge *j, const struct value *members)
{
	const size_t all = value_count(members);
	size_t up = 0, empty = 0, doubting = 0, excluded = 0;

	VALUE_FOR(m, members) {
		up += !is_down(m);
		empty += has_no_data(m);
		excluded += is_excluded(m);
		doubting +=
			!has_no_data(m) && !is_excluded(m) && value_true(value_get(m, "doubtsLog"));
	}
	VALUE_FOR(m, members) {
		const char *name = judge_text(j, m, "name");

		if (is_down(m) && judge_ended_daemon(j, CHECK_NoMajority, "master", name))
			continue;
		if (up == 0)
			judge_silence(j, m);
		else if (has_no_data(m))
			JUDGE(j, MasterWithoutData, ERROR, name,
			      "its data directory was empty when it started, so it waits to join a "
			      "cluster",
			      "stop it, mount the disk that has its data, and start it again; if "
			      "that is lost, run 'tripod cluster recover' on a master with data, "
			      "or without one 'tripod backup restore'. A new cluster needs all its "
			      "masters once");
		else if ((excluded > 0 || (doubting > 0 && empty > 0)) &&
			 (up - empty - excluded - doubting) * 2 <= all)
			report_awaited(j, m);
		else if (empty == 0 && all > 1 && are_all_connected(members))
			JUDGE(j, NoMajority, ERROR, name,
			      "the masters are connected, but have no leader, so nothing can be "
			      "changed",
			      MTU_ADVICE ", and run 'tripod check' on each");
		else if (up < all && (up - empty) * 2 > all && (up - empty - doubting) * 2 <= all)
			report_awaited(j, m);
		else if ((up - empty) * 2 > all)
			JUDGE(j, NoMajority, ERROR, name,
			      "the masters run, but have no leader, so nothing can be changed",
			      PEER_ADVICE ", and run 'tripod check' on each");
		else if (is_down(m))
			JUDGE(j, NoMajority, ERROR, name,
			      arena_printf(
				      j->a,
				      "down, so %zu of %zu members are left, which is no "
				      "majority; pods keep running, but nothing can be changed",
				      up - empty, all),
			      "start or reconnect them; if their disks are lost, see 'tripod "
			      "cluster recover'",
			      judge_text(j, m, "why"));
	}
}

static bool is_seen_by_leader(const struct value *members, const char *name)
{
	VALUE_FOR(m, members)
		if (has_role(m, "leader") && value_get(m, "clock") != NULL)
			return !value_list_has(value_get(m, "unseen"), BYTES_STR(name));
	return false;
}

static bool is_missed_by_leader(const struct value *members, const char *name)
{
	VALUE_FOR(m, members)
		if (has_role(m, "leader") &&
		    value_list_has(value_get(m, "unseen"), BYTES_STR(name)))
			return true;
	return false;
}

static struct explanation explain_certificates(const struct judge *j, const struct cause *cause)
{
	struct finding f = { .text = "it and this machine do not accept each other's certificates",
			     .advice = "'tripod check' there names the file and the remedy" };

	f = judge_because(j, f, judge_explain_connection(COMMAND_TO_MASTER, cause));
	return (struct explanation){ f.text, f.advice };
}

static struct explanation explain_absence(const struct judge *j, const struct value *members,
					  const struct value *m)
{
	const struct cause *cause = cause_find(value_get_bytes(m, "cause"));

	if (judge_is_about_certificates(cause))
		return explain_certificates(j, cause);
	if (value_true(value_get(m, "listens")))
		return (struct explanation){
			"its port is open, but the master hangs",
			"look at the machine's load, memory and dmesg, and restart the master"
		};
	if (is_seen_by_leader(members, judge_text(j, m, "name")))
		return (struct explanation){
			"is connected to the leader, but its API does not answer",
			"open the API's port (6443/TCP)"
		};
	if (cause == CAUSE(ConnectionRefused))
		return (struct explanation){
			"the machine is up, but its master does not run",
			"start it; if it ends again, 'tripod doctor' there names the cause"
		};
	return (struct explanation){
		"is down or cut off; the others still have a majority",
		"start the machine and its master; if it has got another address, run 'tripod "
		"address update' there; if it is gone for good, run 'tripod machines remove'"
	};
}

static void report_absence(struct judge *j, const struct value *members, const struct value *m,
			   const char *subject)
{
	const struct explanation absence = explain_absence(j, members, m);
	const char *name = judge_text(j, m, "name");

	if (!judge_ended_daemon(j, CHECK_MemberLost, "master", name))
		JUDGE(j, MemberLost, ERROR, name, absence.text, absence.advice,
		      judge_text(j, m, "why"), .subject = subject);
}

/* The leader's verdict decides on the Service. A former leader that hangs still names itself. */
static const struct value *find_verdict(const struct value *members, const char *name)
{
	const struct value *leader = NULL;

	VALUE_FOR(m, members)
		if (has_role(m, "leader") &&
		    (leader == NULL || judge_number(m, "term") > judge_number(leader, "term")))
			leader = m;
	return judge_find_named(value_get(leader, "unfit"), name);
}

static struct explanation explain_unfitness(const struct judge *j, const struct value *verdict)
{
	const struct value *fault = value_get(verdict, "fault");

	if (value_is(fault, "starved"))
		return (struct explanation){
			"its process seldom gets a CPU, so the other masters take its clients",
			"look at the machine's load, swap and CPU limits; it returns by itself"
		};
	if (value_is(fault, "flapping"))
		return (struct explanation){
			"keeps losing contact with the leader, so the other masters take its "
			"clients",
			"check its link for lost packets, and read its log; it returns by itself"
		};
	return (struct explanation){
		arena_printf(j->a,
			     "requests to it from %s fail or are slow, so the other masters take "
			     "its clients",
			     judge_text(j, verdict, "observers")),
		"check its link for lost packets, and the way to its port 6443/TCP; "
		"also " MTU_ADVICE
	};
}

/* Returns whether it is unfit. */
static bool judge_fitness(struct judge *j, const struct value *members, const struct value *m)
{
	const char *name = judge_text(j, m, "name");
	const struct value *verdict = find_verdict(members, name);
	struct explanation why;

	if (verdict == NULL)
		return false;
	why = explain_unfitness(j, verdict);
	JUDGE(j, MasterUnfit, ERROR, name, why.text, why.advice);
	return true;
}

/* Returns whether the member takes part. */
static bool judge_contact(struct judge *j, const struct value *members, const struct value *m)
{
	const char *name = judge_text(j, m, "name");
	const char *subject = value_true(value_get(m, "witness")) ? "witness" : "master";

	if (is_excluded(m))
		return false;
	if (value_true(value_get(m, "storeHangs")))
		JUDGE(j, MasterStalled, ERROR, name,
		      "its store stands still, probably because its disk does not respond",
		      "check its disk and dmesg; it then catches up by itself");
	else if (is_down(m) && !is_seen_by_leader(members, name))
		report_absence(j, members, m, subject);
	else if (!value_true(value_get(m, "isolated")) && judge_fitness(j, members, m))
		return false;
	else if (is_down(m))
		report_absence(j, members, m, subject);
	else if (!value_true(value_get(m, "isolated")))
		return true;
	else if (judge_is_blamed(j, "full disk", name))
		JUDGE(j, MasterStalled, ERROR, name, "cannot follow the leader with its full disk",
		      "free some space there; it then catches up by itself");
	else if (value_true(value_get(m, "fellBehind")))
		JUDGE(j, MasterStalled, ERROR, name,
		      "has fallen behind the leader, since its disk was full or stalled",
		      "check its disk; it then catches up by itself");
	else if (is_missed_by_leader(members, name))
		JUDGE(j, MasterIsolated, ERROR, name,
		      "runs, but has no contact with the leader, because their connection at the "
		      "peer port fails",
		      PEER_ADVICE ", and read its log");
	else if (is_seen_by_leader(members, name))
		JUDGE(j, MasterIsolated, ERROR, name,
		      "is connected to the leader, but does not follow it and cannot write; large "
		      "packets between them may be lost",
		      "if this lasts, " MTU_ADVICE ", and read its log");
	else
		JUDGE(j, MasterIsolated, ERROR, name,
		      "runs, but has no contact with a leader, and cannot write",
		      "if the other masters run, " PEER_ADVICE ", and read its log");
	judge_blame(j, "master", name);
	return false;
}

static void judge_links(struct judge *j, const struct value *members, const struct value *m)
{
	const char *name = judge_text(j, m, "name");

	VALUE_FOR(unseen, value_get(m, "unseen")) {
		const char *const pair[] = { name, value_cstr(j->a, unseen) };
		const struct value *other = judge_find_named(members, pair[1]);

		if (is_down(other) || is_excluded(other) ||
		    value_true(value_get(other, "isolated")))
			continue;
		for (size_t i = 0; i < ARRAY_SIZE(pair); i++)
			JUDGE(j, MastersUnconnected, WARNING, pair[i],
			      "are not connected to each other, so the loss of the leader may stop "
			      "the cluster",
			      PEER_ADVICE);
	}
	if (judge_number(m, "lag") > HEALTH_LAG_ENTRIES || has_role(m, "learner"))
		JUDGE(j, MasterBehind, WARNING, name, "has not caught up with the leader",
		      "if this lasts, check its disk, its network and the MTU");
}

/* ---- what a member reports about itself ---- */

static void judge_backups(struct judge *j, const char *name, const struct value *m)
{
	/* A master that has just started is out of date until its first backup. */
	const bool is_late =
		value_true(value_path(m, "backup.outOfDate")) &&
		!value_true(value_get(m, "isolated")) &&
		(judge_number(m, "backup.localMs") > 0 || value_true(value_get(m, "hasRunLong")));

	if (is_late || !value_empty(value_path(m, "backup.problem")))
		JUDGE(j, BackupOld, WARNING, name, "backups fail or are out of date",
		      "repair the directory, bucket or node; 'tripod backup now' tries again",
		      judge_text(j, m, "backup.problem"), .is_effect = judge_has_error(j, "store"));
}

static void report_pending(struct judge *j, const char *machine, const char *keys)
{
	JUDGE(j, SettingsPending, WARNING, machine, "changed settings wait for a restart",
	      "run 'tripod machines restart'", keys);
}

static void judge_note(struct judge *j, const char *node, const char *note)
{
	bool has_problems;
	const char *pending = agent_note_read(note, &has_problems);

	if (has_problems)
		JUDGE(j, SettingsUnused, WARNING, node,
		      "the agent does not use all settings of the cluster",
		      "correct them with 'tripod settings set', or correct its file", note);
	if (pending != NULL)
		report_pending(j, node, pending);
}

static void judge_settings(struct judge *j, const char *name, const struct value *m)
{
	const struct value *problems = value_get(m, "problems"), *notes = value_get(m, "notes");

	for (size_t i = 0; i < value_member_count(problems); i++) {
		const struct member *problem = value_member_at(problems, i);

		JUDGE(j, SettingsUnused, WARNING, name,
		      arena_printf(j->a, "the setting %.*s cannot be used",
				   BYTES_ARGS(member_key(problem))),
		      "correct it with 'tripod settings set'", value_cstr(j->a, &problem->value));
	}
	if (!value_empty(value_get(m, "pending")))
		report_pending(j, name, judge_text(j, m, "pending"));
	for (size_t i = 0; i < value_member_count(notes); i++) {
		const struct member *note = value_member_at(notes, i);

		judge_note(j, arena_text(j->a, member_key(note)), value_cstr(j->a, &note->value));
	}
}

static void judge_crashes(struct judge *j, const char *name, const struct value *m)
{
	if (value_get(m, "safeMode") != NULL)
		JUDGE(j, SafeMode, ERROR, name,
		      "kept crashing, and runs in safe mode without controllers and scheduler",
		      "change the object that is named, or undo the last changes ('tripod "
		      "history'); the master leaves safe mode by itself",
		      judge_text(j, m, "safeMode"));
	VALUE_FOR(item, value_get(m, "setAside")) {
		const char *text = value_cstr(j->a, item);

		JUDGE(j, WorkSetAside, ERROR, name, text, JUDGE_SET_ASIDE_ADVICE,
		      .instance = set_aside_read_name(j->a, text));
	}
}

static void judge_member(struct judge *j, const struct value *m)
{
	const char *name = judge_text(j, m, "name");
	const bool is_witness = value_true(value_get(m, "witness"));

	if (value_true(value_get(m, "virtualIPMissing")))
		JUDGE(j, VirtualIPDown, ERROR, name, "cannot hold the virtual IP",
		      "correct 'virtualIP' or 'interface' in its file; its log has the reason");
	if (value_get(m, "encryptionProblem") != NULL)
		JUDGE(j, EncryptionFailing, ERROR, name,
		      "a key of the store's encryption fails, so it may be unable to restart",
		      "see 'tripod encryption status'", judge_text(j, m, "encryptionProblem"));
	if (value_get(m, "alertProblem") != NULL)
		JUDGE(j, AlertsUndelivered, WARNING, name,
		      "alerts cannot be delivered, so nobody is told of faults",
		      "repair the webhook or the setting 'alerts'; 'tripod alerts test' tries it",
		      judge_text(j, m, "alertProblem"));
	judge_backups(j, name, m);
	judge_settings(j, name, m);
	judge_crashes(j, name, m);
	judge_certificate(j, is_witness ? CHECK_WitnessCertificateEnds : CHECK_CertificateEnds,
			  name, judge_text(j, m, "certificatesUntil"));
}

/* Raft paper, 5.4.1. */
static bool has_newer_log(const struct value *m, const struct value *other)
{
	const char *key = judge_number(m, "lastLogTerm") != judge_number(other, "lastLogTerm")
				  ? "lastLogTerm"
				  : "lastLogIndex";

	return judge_number(m, key) > judge_number(other, key);
}

/* A log with a torn end may be ahead of the intact ones, or far behind. */
static const char *advise_on_doubt(struct judge *j, const struct value *members)
{
	const struct value *newest = NULL;
	bool knows_all = true;

	VALUE_FOR(m, members) {
		if (is_down(m) || has_no_data(m) || value_true(value_get(m, "witness")))
			continue;
		knows_all &= judge_number(m, "lastLogTerm") > 0;
		if (newest == NULL || has_newer_log(m, newest))
			newest = m;
	}
	return arena_printf(
		j->a,
		"start all other members; a majority continues without the rest after 10 s. "
		"If it does not, and they are gone for good, run 'tripod cluster recover' "
		"on %s; writes that only other members have are lost",
		knows_all && newest != NULL
			? arena_printf(j->a, "%s, the running master with the newest log",
				       judge_text(j, newest, "name"))
			: "the master that has applied most ('tripod status')");
}

static const char *describe_logs(struct judge *j, const struct value *members)
{
	const char *text = NULL;

	VALUE_FOR(m, members) {
		if (judge_number(m, "applied") > 0)
			text = arena_printf(
				j->a, "%s%s%s (%s) has %lld", text ?: "",
				text != NULL ? ", " : "log entries: ", judge_text(j, m, "name"),
				judge_text(j, m, "role"), (long long)judge_number(m, "applied"));
	}
	return text;
}

static const char *advise_on_divergence(const struct value *m, bool has_leader)
{
	if (!has_leader)
		return "start the missing members. If none leads then, run 'tripod cluster "
		       "recover' on the master whose writes you need, and keep the data of the "
		       "others";
	if (value_true(value_get(m, "witness")))
		return "stop it, move its data directory away, and start it";
	return "choose one history. For the leader's, stop this master, move its data directory "
	       "away, keep that, and start it. For its own, first save the leader's with 'tripod "
	       "backup save'; then stop all members, run 'tripod cluster recover' on it, and start "
	       "the others with empty data directories";
}

static void judge_exclusion(struct judge *j, const struct value *members, const struct value *m,
			    bool has_leader)
{
	const char *name = judge_text(j, m, "name");
	const char *subject = value_true(value_get(m, "witness")) ? "witness" : "master";

	if (has_role(m, "diverged"))
		JUDGE(j, MemberDiverged, ERROR, name,
		      "serves nothing, since its log contradicts that of other members. The side "
		      "that was not rolled back has the writes from before the rollback, and the "
		      "other those since",
		      advise_on_divergence(m, has_leader), describe_logs(j, members),
		      .subject = subject);
	else
		JUDGE(j, MemberRemoved, ERROR, name,
		      "was removed from the cluster or replaced, but runs with its old data",
		      "to let it join again, stop it, move its data directory away, keep that, and "
		      "start it; after 'tripod machines remove', switch it off, or run 'tripod "
		      "reset' there",
		      .subject = subject);
	judge_blame(j, "master", name);
}

/* One master and the witness are a majority, so together they have every acknowledged write. */
static const char *advise_on_dispute(const struct value *members)
{
	VALUE_FOR(m, members) {
		if (value_count(members) == 3 && value_true(value_get(m, "witness")) && !is_down(m))
			return "stop the master that you do not trust, move its data directory "
			       "away, and start it";
	}
	return STORE_DISPUTE_REMEDY;
}

/* Returns whether masters have different states, which explains that they are not ready. */
static bool judge_damage(struct judge *j, const struct value *members, bool has_leader)
{
	bool is_disputed = false;

	VALUE_FOR(m, members) {
		const char *name = judge_text(j, m, "name");
		const bool is_witness = value_true(value_get(m, "witness"));

		is_disputed |= value_true(value_get(m, "disputed"));
		if (value_true(value_get(m, "disputed")))
			JUDGE(j, StoreDisputed, ERROR, name, STORE_DISPUTE,
			      advise_on_dispute(members),
			      "a diff of the files " STORE_KEY_LIST_FILE
			      " in their data directories shows the keys that differ");
		if (is_excluded(m))
			judge_exclusion(j, members, m, has_leader);
		if (value_true(value_get(m, "doubtsLog")) && !has_leader)
			JUDGE(j, MasterDoubtsLog, ERROR, name,
			      "does not vote, since the end of its log may be missing",
			      advise_on_doubt(j, members));
		if (judge_number(m, "repairs") > 0)
			judge_add(j,
				  (struct finding){
					  is_witness ? CHECK_WitnessRepaired : CHECK_StoreRepaired,
					  FINDING_WARNING, name,
					  "had damaged files, outdated ones or another state, and "
					  "was repaired",
					  "keep the files damaged-* of its data directory until "
					  "you miss no data. Read damaged-*.reason, check its disk "
					  "and memory, then move the files away" });
	}
	return is_disputed;
}

/* ---- the members together ---- */

static void judge_version(struct judge *j, const struct value *machine, const char *wanted)
{
	const char *version = judge_text(j, machine, "version");

	if (wanted[0] != '\0' && version[0] != '\0' && strcmp(version, wanted) != 0)
		JUDGE(j, VersionDiffers, WARNING, judge_text(j, machine, "name"),
		      arena_printf(j->a, "the version is %s, and that of the leader is %s", version,
				   wanted),
		      "complete the upgrade with 'tripod upgrade'",
		      .is_effect = value_path(j->facts, "stopped.upgrade") != NULL);
}

static void judge_versions(struct judge *j, const struct value *status)
{
	const char *wanted = "";

	VALUE_FOR(m, value_get(status, "members"))
		if (has_role(m, "leader"))
			wanted = judge_text(j, m, "version");
	VALUE_FOR(m, value_get(status, "members"))
		judge_version(j, m, wanted);
	VALUE_FOR(m, value_get(status, "agents"))
		judge_version(j, m, wanted);
}

static void judge_rollouts(struct judge *j)
{
	static const struct {
		const char *kind;
		enum check_id check;
		const char *text, *advice;
	} rollouts[] = {
		{ "upgrade", CHECK_UpgradeStopped,
		  "the upgrade has stopped, and waits for a person",
		  "remove the cause and run 'tripod upgrade resume', or 'tripod upgrade cancel'" },
		{ "reboots", CHECK_RebootsStopped,
		  "the reboots have stopped, and wait for a person",
		  "remove the cause and run 'tripod reboot resume', or 'tripod reboot cancel'" },
		{ "restarts", CHECK_RebootsStopped,
		  "the restarts have stopped, and wait for a person",
		  "remove the cause, and run 'tripod machines restart resume' or 'cancel'" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rollouts); i++) {
		const char *kind = rollouts[i].kind;
		const struct value *message = value_get(value_get(j->facts, "stopped"), kind);

		if (message != NULL)
			judge_add(j, (struct finding){ rollouts[i].check, FINDING_WARNING, NULL,
						       rollouts[i].text, rollouts[i].advice,
						       value_cstr(j->a, message), .subject = kind,
						       .instance = kind });
	}
}

static void judge_cluster(struct judge *j, const struct value *status)
{
	if (value_get(j->facts, "deadServer") != NULL && !judge_has_error(j, "virtual IP") &&
	    !judge_has_error(j, "master"))
		JUDGE(j, VirtualIPDown, ERROR, judge_text(j, j->facts, "deadServer.name"),
		      "the API does not answer at this address, but at those of the masters",
		      "look for another machine with this address, a firewall, or a network that "
		      "drops gratuitous ARP",
		      judge_text(j, j->facts, "deadServer.why"));
	VALUE_FOR(sentence, value_get(status, "differences")) {
		const char *text = value_cstr(j->a, sentence);

		JUDGE(j, SettingsDiffer, WARNING, NULL, "the configuration files differ",
		      "make the files equal and restart, or see 'tripod settings set'", text, text);
	}
	judge_rollouts(j);
	judge_versions(j, status);
}

static void judge_hold(struct judge *j, const struct value *members)
{
	VALUE_FOR(m, members) {
		if (value_get(m, "hold") == NULL)
			continue;
		JUDGE(j, ClusterHeld, ERROR, NULL,
		      arena_printf(j->a,
				   "the cluster is held since its %s: it serves no node, and "
				   "starts no pod",
				   judge_text(j, m, "hold")),
		      "stop the cluster from which the objects came, and run 'tripod cluster "
		      "release' on a master");
		return;
	}
}

void judge_masters(struct judge *j)
{
	const struct value *status = value_get(j->facts, "status"),
			   *members = value_get(status, "members");
	const bool has_leader = value_true(value_get(status, "hasLeader"));
	const bool is_disputed = judge_damage(j, members, has_leader);

	judge_hold(j, members);
	if (!has_leader && !is_disputed)
		judge_no_leader(j, members);
	VALUE_FOR(m, members) {
		const bool takes_part = has_leader && !is_disputed && judge_contact(j, members, m);

		if (takes_part)
			judge_links(j, members, m);
		j->finds_effects = !takes_part;
		judge_member(j, m);
		j->finds_effects = false;
	}
	if (has_leader && !is_disputed)
		judge_cluster(j, status);
}
