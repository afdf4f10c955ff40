/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The decisions of history and undo: keys, diffs, merges, and what is restored.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/server/history/content.h"
#include "base/limits.h"
#include "master/backup/settings.h"
#include "master/keys/cluster_keys.h"
#include "tests/lib/test.h"

static struct value *read_yaml(struct arena *a, const char *text)
{
	struct value *v = ARENA_NEW(a, struct value);

	CHECK_OK(yaml_parse(a, BYTES_STR(text), v));
	json_numbers(v);
	return v;
}

static const char *show_json(struct arena *a, const struct value *v)
{
	scoped_buf text = { 0 };

	json_write(&text, v);
	return arena_text(a, buf_bytes(&text));
}

TEST(history, people_are_told_from_programs)
{
	static const struct {
		const char *user;
		bool is_person;
	} rows[] = {
		{ "kubernetes-admin", true },
		{ "oidc:system:x", true },
		{ "system:local-socket", true },
		{ "system:admin", true },
		{ "system:anonymous", true },
		{ "system:serviceaccount:kube-system:tripod-dashboard-view", true },
		{ "system:serviceaccount:shop:tripod-dashboard-view", false },
		{ "system:serviceaccount:tripod-users:anna", true },
		{ "system:serviceaccount:tripod-users-2:anna", false },
		{ "system:serviceaccount:kube-system:operator", false },
		{ "system:node:one", false },
		{ "system:kube-scheduler", false },
		{ "", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK(content_user_is_person(rows[i].user) == rows[i].is_person);
}

TEST(history, keys_and_names_correspond)
{
	static const char *const rows[][2] = {
		{ "/registry/pods/shop/a", "|pods|shop|a" },
		{ "/registry/podtemplates/shop/a", "|podtemplates|shop|a" },
		{ "/registry/minions/a", "|nodes||a" },
		{ "/registry/services/endpoints/shop/a", "|endpoints|shop|a" },
		{ "/registry/deployments/shop/a", "apps|deployments|shop|a" },
		{ "/registry/example.test/pods/shop/a", "example.test|pods|shop|a" },
		{ "/registry/example.test/kites/a", "example.test|kites||a" },
		{ "/registry/ranges/servicenodeports/30000", NULL },
		{ "/registry/example.test", NULL },
		{ "/registry/pods/a/b/c", NULL },
		{ "/registry/", NULL },
		{ "/other/pods/a", NULL },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct object_name n;

		CHECK_INT(object_key_parse(&a, BYTES_STR(rows[i][0]), &n), rows[i][1] != NULL);
		if (rows[i][1] == NULL)
			continue;
		CHECK_STR(arena_printf(&a, "%s|%s|%s|%s", n.group, n.resource, n.ns, n.name),
			  rows[i][1]);
		CHECK_STR(object_key_make(&a, &n), rows[i][0]);
	}
}

TEST(history, the_secrets_with_own_keys_have_none)
{
	static const struct {
		const char *key;
		bool kept;
	} rows[] = {
		{ "/registry/secrets/kube-system/" BACKUP_SECRET, false },
		{ "/registry/secrets/kube-system/" CLUSTER_KEYS_SECRET, false },
		{ "/registry/secrets/kube-system/" BACKUP_SECRET "-2", true },
		{ "/registry/secrets/shop/" BACKUP_SECRET, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(object_key_has_history(BYTES_STR(rows[i].key)), rows[i].kept);
}

TEST(history, revert_keeps_later_changes_and_finds_conflicts)
{
	static const struct {
		const char *before, *after, *live, *result, *conflict;
	} rows[] = {
		{ "{a: 1}", "{a: 2}", "{a: 2, b: 1}", "{a: 1, b: 1}", "" },
		{ "{a: 1}", "{a: 2}", "{a: 1, b: 1}", "{a: 1, b: 1}", "" },
		{ "{a: 1}", "{a: 2}", "{a: 3}", "{a: 1}", ".a" },
		{ "{a: 1}", "{a: 2}", "{}", "{a: 1}", ".a" },
		{ "{a: 1, b: 1}", "{a: 2, b: 1}", "{a: 2}", "{a: 1}", "" },
		{ "{}", "{m: {a: 1}}", "{m: {a: 1, b: 1}}", "{m: {b: 1}}", "" },
		{ "{m: {a: 1}}", "{}", "{m: {b: 1}}", "{m: {b: 1, a: 1}}", "" },
		{ "{l: [1]}", "{l: [1, 2]}", "{l: [1, 2, 3]}", "{l: [1]}", ".l" },
		{ "{l: [{name: a, v: 1}]}", "{l: [{name: a, v: 2}]}",
		  "{l: [{name: b}, {name: a, v: 2}]}", "{l: [{name: b}, {name: a, v: 1}]}", "" },
		{ "{l: [{name: a}, {name: b}]}", "{l: [{name: b}]}", "{l: [{name: b}, {name: c}]}",
		  "{l: [{name: a}, {name: b}, {name: c}]}", "" },
		{ "{}", "{l: [{name: a}]}", "{l: [{name: a, v: 1}]}", "{}", ".l.a" },
		{ "{l: [{name: a}, {name: b}]}", "{l: [{name: b}, {name: a}]}",
		  "{l: [{name: b}, {name: a, v: 1}]}", "{l: [{name: a}, {name: b}]}", ".l" },
		{ "{" LAST_APPLIED ": a}", "{" LAST_APPLIED ": b}", "{" LAST_APPLIED ": c}",
		  "{" LAST_APPLIED ": c}", "" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *conflict;
		struct value got = revert_change(&a, read_yaml(&a, rows[i].before),
						 read_yaml(&a, rows[i].after),
						 read_yaml(&a, rows[i].live), &conflict);

		CHECK_STR(show_json(&a, &got), show_json(&a, read_yaml(&a, rows[i].result)));
		CHECK_STR(conflict != NULL ? conflict : "", rows[i].conflict);
	}
}

TEST(history, diffs_hide_secrets_and_are_bounded)
{
	scoped_arena a = { 0 };
	struct value *old = read_yaml(&a, "{data: {k: one}, metadata: {annotations: {copy: one}}}");
	struct value *new = read_yaml(&a, "{data: {k: two}, metadata: {annotations: {copy: two}}}");
	const struct value none = value_null();

	CHECK(strstr(content_diff(&a, old, new, false), "-  k: one\n+  k: two\n") != NULL);
	CHECK(strstr(content_diff(&a, old, new, true), "+  k: (hidden, changed)\n") != NULL);
	CHECK(strstr(content_diff(&a, old, &none, true), "one") == NULL);
	CHECK(strstr(content_diff(&a, &none, new, true), "two") == NULL);
	CHECK_STR(content_diff(&a, old, old, true), "");
	new = read_yaml(&a, arena_printf(&a, "{a: 1, b: x%0*d}", (int)LIMIT_DIFF_BYTES, 0));
	CHECK_STR(content_diff(&a, &none, new, false), "+a: 1\n(the rest is too long to show)\n");
}

TEST(history, a_heartbeat_changes_only_its_time)
{
	scoped_arena a = { 0 };
	struct value *old =
		read_yaml(&a, "status: {conditions: [{status: a, lastHeartbeatTime: a}]}");

	CHECK(content_is_heartbeat(
		&a, old,
		read_yaml(&a, "status: {conditions: [{status: a, lastHeartbeatTime: b}]}")));
	CHECK(!content_is_heartbeat(
		&a, old,
		read_yaml(&a, "status: {conditions: [{status: b, lastHeartbeatTime: b}]}")));
}

TEST(history, derived_and_finished_objects_stay_deleted)
{
	static const struct {
		const char *group, *resource, *object;
		bool skipped;
	} rows[] = {
		{ "", "pods", "status: {phase: Running}", false },
		{ "", "pods", "status: {phase: Failed}", true },
		{ "", "pods", "metadata: {ownerReferences: [{controller: true}]}", true },
		{ "", "secrets", "metadata: {ownerReferences: [{controller: true}]}", false },
		{ "", "persistentvolumeclaims",
		  "metadata: {ownerReferences: [{controller: true, kind: Pod}]}", true },
		{ "", "endpoints", "{}", false },
		{ "batch", "jobs", "status: {conditions: [{type: Suspended, status: 'True'}]}",
		  false },
		{ "batch", "jobs", "status: {conditions: [{type: Complete, status: 'True'}]}",
		  true },
		{ "tripod.io", "replicatedvolumes", "spec: {}", true },
		{ "example.test", "pods", "status: {phase: Failed}", false },
		{ "snapshot.storage.k8s.io", "volumesnapshots",
		  "spec: {source: {persistentVolumeClaimName: a}}", true },
		{ "snapshot.storage.k8s.io", "volumesnapshots",
		  "spec: {source: {volumeSnapshotContentName: a}}", false },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct object_name n = { rows[i].group, rows[i].resource, "shop", "a" };

		CHECK_INT(restore_skip_reason(&n, read_yaml(&a, rows[i].object)) != NULL,
			  rows[i].skipped);
	}
}

#define VOLUME(policy, ref) "spec: {persistentVolumeReclaimPolicy: " policy ", claimRef: {" ref "}}"

TEST(history, a_claim_says_what_became_of_its_data)
{
	static const struct {
		const char *volume, *warning;
		bool keeps_volume, releases;
	} rows[] = {
		{ "null", "was deleted", false, false },
		{ VOLUME("Delete", "name: a, uid: u"), "is being deleted", false, false },
		{ VOLUME("Retain", "name: b, uid: w"), "another claim", false, false },
		{ VOLUME("Retain", "name: a, uid: u"), NULL, true, true },
		{ VOLUME("Retain", "name: a"), NULL, true, false },
		{ "spec: {persistentVolumeReclaimPolicy: Recycle}", "may be empty", true, false },
	};
	const struct object_name n = { "", "persistentvolumeclaims", "", "a" };
	scoped_arena a = { 0 };
	struct value *claim =
		read_yaml(&a, "{metadata: {name: a, uid: u, annotations: "
			      "{pv.kubernetes.io/bind-completed: 'yes'}}, spec: {volumeName: v}}");

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct value *volume = read_yaml(&a, rows[i].volume);
		const char *warning;
		struct value got = restore_object(&a, &n, claim, volume, &warning);

		CHECK_INT(warning != NULL, rows[i].warning != NULL);
		CHECK(warning == NULL || strstr(warning, rows[i].warning) != NULL);
		CHECK_INT(value_path(&got, "spec.volumeName") != NULL, rows[i].keeps_volume);
		CHECK_INT(restore_is_retained(claim, volume), rows[i].releases);
	}
}

#define KEPT(ref) "spec: {volume: {spec: {claimRef: {" ref "}}}}"

TEST(history, a_claim_asks_only_for_its_own_kept_volume)
{
	static const struct {
		const char *kept;
		bool is_own;
	} rows[] = {
		{ "null", false },
		{ KEPT("namespace: s, name: a, uid: u"), true },
		{ KEPT("namespace: s, name: a"), true },
		{ KEPT("namespace: s, name: a, uid: w"), false },
		{ KEPT("namespace: t, name: a"), false },
		{ KEPT("namespace: s, name: b"), false },
		{ KEPT("namespace: s, name: a") "\nmetadata: {deletionTimestamp: x}", false },
	};
	scoped_arena a = { 0 };
	const struct value *claim = read_yaml(&a, "metadata: {namespace: s, name: a, uid: u}");

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(restore_is_kept(claim, read_yaml(&a, rows[i].kept)), rows[i].is_own);
}

#define POLICY(policy) "{metadata: {name: v}, spec: {persistentVolumeReclaimPolicy: " policy "}}"

TEST(history, the_advice_for_a_terminating_object_saves_its_data)
{
	static const struct {
		const char *key, *live, *volume, *advice;
	} rows[] = {
		{ "/registry/persistentvolumeclaims/n/a", "{}", POLICY("Delete"), "patch pv v " },
		{ "/registry/persistentvolumeclaims/n/a", "{}", POLICY("Recycle"), "patch pv v " },
		{ "/registry/persistentvolumeclaims/n/a", "{}", POLICY("Retain"),
		  "deleted; repeat" },
		{ "/registry/persistentvolumeclaims/n/a", "{}", "null", "deleted; repeat" },
		{ "/registry/persistentvolumes/v", POLICY("Delete"), "null", "patch pv v " },
		{ "/registry/namespaces/n", "{}", "null", "patch pv NAME " },
		{ "/registry/statefulsets/n/a", "{}", "null", "patch pv NAME " },
		{ "/registry/example.test/databases/n/a", "{}", "null", "patch pv NAME " },
		{ "/registry/configmaps/n/a", "{}", "null", "deleted; repeat" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct object_name n;
		const char *advice;

		CHECK(object_key_parse(&a, BYTES_STR(rows[i].key), &n));
		advice = restore_advise_terminating(&a, &n, read_yaml(&a, rows[i].live),
						    read_yaml(&a, rows[i].volume));
		CHECK(strstr(advice, rows[i].advice) != NULL);
	}
}

#define SET(replicas, policy)                                                                      \
	"{spec: {replicas: " replicas ", persistentVolumeClaimRetentionPolicy: {" policy "}}}"

TEST(history, writes_that_delete_data_are_recognized)
{
	static const char set[] = "statefulsets/n/a", volume[] = "persistentvolumes/v";
	static const char content[] = "snapshot.storage.k8s.io/volumesnapshotcontents/a";
	static const struct {
		const char *key, *live, *wanted;
		bool loses;
	} rows[] = {
		{ volume, POLICY("Retain"), POLICY("Delete"), true },
		{ volume, POLICY("Delete"), POLICY("Retain"), false },
		{ volume, POLICY("Delete"), POLICY("Delete"), false },
		{ volume, POLICY("Delete"), "{spec: {claimRef: {uid: old}}}", true },
		{ set, SET("3", "whenScaled: Delete"), SET("2", "whenScaled: Delete"), true },
		{ set, SET("3", "whenScaled: Delete"), SET("3", "whenScaled: Delete"), false },
		{ set, SET("3", ""), SET("3", "whenScaled: Delete"), true },
		{ set, SET("3", ""), SET("2", ""), false },
		{ set, SET("3", "whenDeleted: Delete"), NULL, true },
		{ set, SET("3", "whenScaled: Delete"), NULL, false },
		{ content, "{}", "{spec: {deletionPolicy: Delete}}", true },
		{ content, "{}", "{spec: {deletionPolicy: Retain}}", false },
		{ content, "{spec: {}}", NULL, true },
		{ "tripod.io/replicatedvolumes/v", "{}", NULL, true },
		{ "namespaces/n", "{}", NULL, true },
		{ "persistentvolumeclaims/n/a", "{}", NULL, true },
		{ "configmaps/n/a", "{}", NULL, false },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *key = arena_printf(&a, "/registry/%s", rows[i].key);
		struct value *wanted =
			rows[i].wanted != NULL ? read_yaml(&a, rows[i].wanted) : NULL;
		struct object_name n;

		CHECK(object_key_parse(&a, BYTES_STR(key), &n));
		CHECK_INT(restore_explain_loss(&n, read_yaml(&a, rows[i].live), wanted) != NULL,
			  rows[i].loses);
	}
}
