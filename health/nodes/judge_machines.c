/* SPDX-License-Identifier: Apache-2.0 */
/* step: findings about what an examination has seen on a machine: disks, kernel, files. [fields: unchecked] */
#include "health/nodes/judge_local.h"
#include "health/nodes/machine_adapter.h"

/* ---- disks ---- */

static enum finding_level rate_amounts(enum space_unit unit, int64_t capacity, int64_t left,
				       int64_t threshold)
{
	return health_rate_space(&(struct space_account){ unit, (uint64_t)max(capacity, 0),
							  (uint64_t)max(left, 0),
							  (uint64_t)max(threshold, 0) });
}

static enum finding_level rate_bytes(const struct value *disk)
{
	return rate_amounts(SPACE_BYTES, judge_number(disk, "bytes"),
			    judge_number(disk, "freeBytes"), judge_number(disk, "evictionBytes"));
}

static enum finding_level rate_inodes(const struct value *disk)
{
	return rate_amounts(SPACE_INODES, judge_number(disk, "inodes"),
			    judge_number(disk, "freeInodes"), judge_number(disk, "evictionInodes"));
}

enum finding_level judge_rate_disk(const struct judge *j, const struct value *disk,
				   const char **ret_text)
{
	const long long bytes = judge_number(disk, "bytes"), left = judge_number(disk, "freeBytes"),
			inodes_left = judge_number(disk, "freeInodes");
	const enum finding_level space = rate_bytes(disk), inodes = rate_inodes(disk);
	const char *path = judge_text(j, disk, "path");

	if (inodes > space)
		*ret_text = arena_printf(j->a, "the disk of %s has only %lld inodes left", path,
					 inodes_left);
	else if (space != FINDING_OK)
		*ret_text =
			arena_printf(j->a, "the disk of %s is %lld%% full, with %lld MiB left",
				     path, 100 - left / max(bytes / 100, 1LL), left / (1 << 20));
	return max(space, inodes);
}

static bool has_kept_volumes(const struct value *disk)
{
	return !space_is_negligible(SPACE_BYTES, (uint64_t)judge_number(disk, "keptBytes")) ||
	       !space_is_negligible(SPACE_INODES, (uint64_t)judge_number(disk, "keptInodes"));
}

/* Decides between equally full disks, which are mostly one disk under several paths. */
static bool has_better_advice(const struct value *disk, const struct value *other)
{
	return has_kept_volumes(disk) ||
	       (value_get(disk, "holders") != NULL && !has_kept_volumes(other));
}

/* NULL: all are well. */
static const struct value *find_worst_disk(const struct judge *j, const struct value *m)
{
	enum finding_level worst_level = FINDING_OK;
	const struct value *worst = NULL;

	VALUE_FOR(disk, value_get(m, "disks")) {
		const char *text;
		const enum finding_level level = judge_rate_disk(j, disk, &text);

		if (value_true(value_get(disk, "readOnly")))
			return disk;
		if (level > worst_level ||
		    (worst != NULL && level == worst_level && has_better_advice(disk, worst))) {
			worst = disk;
			worst_level = level;
		}
	}
	return worst;
}

/* Names the directories that have over 1 % of what is used. NULL: they were not measured. */
static const char *describe_holders(const struct judge *j, const struct value *disk)
{
	const bool lacks_inodes = rate_inodes(disk) > rate_bytes(disk);
	const char *key = lacks_inodes ? "usedInodes" : "usedBytes";
	const char *unit = lacks_inodes ? "inodes" : "MiB";
	const long long scale = lacks_inodes ? 1 : 1 << 20, used = judge_number(disk, key);
	const char *place_of_rest = "elsewhere";
	scoped_buf text = { 0 };
	long long rest = used;

	if (value_get(disk, "holders") == NULL)
		return NULL;
	VALUE_FOR(holder, value_get(disk, "holders")) {
		const long long amount = max(judge_number(holder, key), 0LL);
		const bool is_partial = value_true(value_get(holder, "partial"));

		if (is_partial)
			place_of_rest = "not measured";
		else if (amount <= used / 100)
			continue;
		buf_printf(&text, "%s%lld %s in %s, ", is_partial ? "at least " : "",
			   amount / scale, unit, judge_text(j, holder, "path"));
		rest = max(rest - amount, 0LL);
	}
	if (text.len == 0)
		return "nearly all of it is outside Tripod's pods, images, logs and volumes";
	buf_printf(&text, "%lld %s %s", rest / scale, unit, place_of_rest);
	return arena_text(j->a, buf_bytes(&text));
}

static void judge_disk(struct judge *j, const char *name, const struct value *disk)
{
	const char *advice = has_kept_volumes(disk) ? "delete files there, enlarge it, or purge "
						      "what nobody needs of 'tripod volumes kept'"
						    : "delete files there, or enlarge it";
	const struct value *status = value_get(judge_find(j, "nodes", "", name), "status");
	const char *text = NULL;
	const enum finding_level level = judge_rate_disk(j, disk, &text);

	if (value_true(value_get(disk, "readOnly"))) {
		JUDGE(j, NodeDiskReadOnly, ERROR, name,
		      arena_printf(j->a, "the file system of %s is read-only",
				   judge_text(j, disk, "path")),
		      "look for disk errors in dmesg, then repair and mount it again");
	} else if (level == FINDING_ERROR || condition_is(status, "DiskPressure", "True")) {
		JUDGE(j, NodeDiskPressure, ERROR, name, text, advice, describe_holders(j, disk));
	} else {
		JUDGE(j, NodeDiskFilling, WARNING, name, text, advice, describe_holders(j, disk),
		      .is_effect = judge_is_blamed(j, "disk", name));
		return;
	}
	judge_blame(j, "node", name);
}

/* ---- the tests of `tripod check` ---- */

/* Other subjects may quote files or programs, and their warnings also apply to machines that work. */
static const struct test_rule {
	const char *subject;
	bool warns, stops_pods;
} test_rules[] = {
	{ "certificate", .warns = true },
	{ "address ranges", .warns = true, .stops_pods = true },
	{ "kernel" },
	{ "kernel feature", .stops_pods = true },
	{ "program", .stops_pods = true },
	{ "port" },
};

static const struct test_rule *find_rule(const char *subject)
{
	for (size_t i = 0; i < ARRAY_SIZE(test_rules); i++)
		if (strcmp(subject, test_rules[i].subject) == 0)
			return &test_rules[i];
	return NULL;
}

static void judge_test(struct judge *j, const char *name, const struct value *test)
{
	const char *subject = judge_text(j, test, "subject"), *text = judge_text(j, test, "text"),
		   *advice = judge_text(j, test, "advice");
	const bool is_error = value_is(value_get(test, "level"), "error");
	const struct test_rule *rule = find_rule(subject);

	if (value_is(value_get(test, "level"), "ok"))
		return;
	if (rule != NULL && (is_error || rule->warns)) {
		JUDGE_AS(j, MachineTest, is_error ? FINDING_ERROR : FINDING_WARNING, name, text,
			 advice, .subject = subject, .part = subject,
			 .is_effect = strcmp(subject, "certificate") == 0 &&
				      judge_has_error(j, "clock"));
		judge_blame(j, is_error && rule->stops_pods ? "node" : subject, name);
	} else if (is_error && strcmp(subject, "configuration") == 0) {
		JUDGE(j, ConfigurationInvalid, ERROR, name,
		      "a configuration file is invalid, so the daemon will not start again", advice,
		      text, text);
		judge_blame(j, "configuration", name);
	} else if (is_error) {
		JUDGE(j, MachineTest, ERROR, name, "'tripod check' fails there", advice, text,
		      .subject = subject, .part = subject);
		judge_blame(j, "node", name);
	}
}

/* ---- the kernel ---- */

static void judge_kernel_table(struct judge *j, const char *name, const struct value *table)
{
	const long long limit = judge_number(table, "limit");
	const char *sysctl = judge_text(j, table, "name");

	if (limit <= 0 || judge_number(table, "used") * 100 <= limit * HEALTH_KERNEL_USED_PERCENT)
		return;
	JUDGE(j, NodeKernelLimit, ERROR, name,
	      arena_printf(j->a, "the limit %s (%lld) is nearly or fully used", sysctl, limit),
	      arena_printf(j->a,
			   "raise it with 'sysctl -w %s=%lld' and in /etc/sysctl.d, or stop the "
			   "program that uses it up",
			   sysctl, limit * 4),
	      judge_text(j, table, "user"), .part = sysctl);
	judge_blame(j, "node", name);
}

void judge_machine(struct judge *j, const char *name, const struct value *m)
{
	const struct value *disk = find_worst_disk(j, m);

	if (disk != NULL)
		judge_disk(j, name, disk);
	if (judge_is_blamed(j, "node", name))
		return;
	VALUE_FOR(test, value_get(m, "checks"))
		judge_test(j, name, test);
	VALUE_FOR(table, value_get(m, "kernelTables"))
		judge_kernel_table(j, name, table);
	if (value_path(m, "pod.problem") == NULL || judge_is_blamed(j, "node", name))
		return;
	JUDGE(j, PodsNotConnected, ERROR, name, "new pods cannot be connected to the network",
	      "check the CNI plugins, and whether the node's podCIDR has free addresses",
	      judge_text(j, m, "pod.problem"));
	judge_blame(j, "node", name);
}

/* ---- daemons that have ended ---- */

static const struct value *find_machine(const struct judge *j, const char *daemon, const char *name)
{
	static const char *const sources[] = { "local", "machines" };
	const char *name_key = strcmp(daemon, "master") == 0 ? "master" : "name";

	for (size_t i = 0; i < ARRAY_SIZE(sources); i++)
		VALUE_FOR(m, value_get(j->facts, sources[i]))
			if (value_is(value_get(m, name_key), name))
				return m;
	return NULL;
}

bool judge_ended_daemon(struct judge *j, enum check_id check, const char *daemon, const char *name)
{
	const struct value *m = find_machine(j, daemon, name);
	const struct value *cause = value_get(m, arena_printf(j->a, "%sLastWordsCause", daemon));
	const char *words = judge_text(j, m, arena_printf(j->a, "%sLastWords", daemon));
	const struct finding f = { check,
				   FINDING_ERROR,
				   name,
				   arena_printf(j->a, "the %s has ended with an error", daemon),
				   "remove the cause, and start it again",
				   words,
				   words };

	if (words[0] == '\0')
		return false;
	judge_add(j, judge_because(j, f, judge_explain_cause(cause_of_end(cause, words))));
	return true;
}

/* ---- files of the masters ---- */

static void compare_manifest(struct judge *j, const struct value *file, const struct value *other)
{
	const char *path = judge_text(j, file, "name");
	const struct value *files = value_get(other, "manifests"),
			   *copy = judge_find_named(files, path);

	if (files == NULL || (copy != NULL && value_same_text(file, copy, "hash")))
		return;
	JUDGE(j, ManifestsFaulty, WARNING, judge_text(j, other, "master"),
	      copy == NULL ? "a file of another master is missing"
			   : "a file differs, so its objects change with the leader",
	      "give all masters the same files in their directory of manifests", path, path);
}

static void judge_manifests(struct judge *j, const struct value *m, const struct value *all)
{
	VALUE_FOR(file, value_get(m, "manifests")) {
		const char *path = judge_text(j, file, "name"),
			   *error = judge_text(j, file, "error");

		if (error[0] != '\0')
			JUDGE(j, ManifestsFaulty, WARNING, judge_text(j, m, "master"),
			      "a file cannot be applied",
			      "correct it; removing it deletes its objects",
			      arena_printf(j->a, "%s: %s", path, error), path);
		VALUE_FOR(other, all)
			compare_manifest(j, file, other);
	}
}

static bool is_examined(const struct judge *j, const struct value *all, const char *name)
{
	VALUE_FOR(m, all)
		if (value_is(value_get(m, "master"), name) || value_is(value_get(m, "name"), name))
			return true;
	return !judge_is_missing(j, "nodes", "", name);
}

void judge_files(struct judge *j)
{
	struct value all = value_list();

	VALUE_FOR(m, value_get(j->facts, "machines"))
		value_append(j->a, &all, *m);
	VALUE_FOR(m, value_get(j->facts, "local")) {
		value_append(j->a, &all, *m);
		judge_machine(j, judge_text(j, m, "name"), m);
	}
	judge_local(j);
	VALUE_FOR(m, &all)
		judge_manifests(j, m, &all);
	if (value_get(j->facts, "machines") == NULL)
		return;
	VALUE_FOR(member, value_path(j->facts, "status.members"))
		if (!is_examined(j, &all, judge_text(j, member, "name")))
			JUDGE(j, FilesNotExamined, SKIPPED, judge_text(j, member, "name"),
			      "there is no agent to examine the files of the machine",
			      "run 'tripod check' there");
}
