/* SPDX-License-Identifier: Apache-2.0 */
/* The controllers of VolumeSnapshots: what one run plans if a ready snapshot is changed in some way. */
#include "ctrl/volume/snapshot/snapshots.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "ctrl/controllers.h"
#include "tests/unit/ctrl/gateway_fixture.h"
#include "tests/unit/ctrl/rights.h"

#define TIME    "'1970-01-01T00:00:09Z'"
#define DELETED "metadata: {deletionTimestamp: " TIME "}"
#define RELEASED                                                                                   \
	"metadata: {deletionTimestamp: " TIME ", annotations: {" SNAPSHOT_RELEASED_NOTE ": "       \
	"'yes'}}"
#define UNFILLED "metadata: {labels: {" FILL_SOURCE_LABEL ": v}}"
#define RETAINS  "spec: {deletionPolicy: Retain}"
#define FOREIGN  "spec: {driver: other.example}"
#define ABSENT   "-"

enum role { SNAPSHOT, CONTENT, RECORD, DEFINITION, CLAIM, VOLUME, SOURCE, RESTORED, ROLES };

static const struct {
	enum controller_kind kind;
	const char *ns, *name, *yaml;
} usual[ROLES] = {
	[SNAPSHOT] = { KIND_VOLUME_SNAPSHOT, "a", "s",
		       "metadata: {namespace: a, annotations: "
		       "{tripod.io/snapshot-driver: " REPLICATED_DRIVER "}, "
		       "finalizers: [" SNAPSHOT_PREFIX
		       "volumesnapshot-as-source-protection, " SNAPSHOT_PREFIX
		       "volumesnapshot-bound-protection]}, "
		       "spec: {volumeSnapshotClassName: k, source: {persistentVolumeClaimName: "
		       "db}}, "
		       "status: {boundVolumeSnapshotContentName: snapcontent-a-s, readyToUse: "
		       "true, "
		       "creationTime: " TIME ", restoreSize: 16Mi}" },
	[CONTENT] = { KIND_SNAPSHOT_CONTENT, "", "snapcontent-a-s",
		      "metadata: {finalizers: [" SNAPSHOT_CONTENT_FINALIZER "]}, "
		      "spec: {driver: " REPLICATED_DRIVER ", deletionPolicy: Delete, "
		      "source: {volumeHandle: v}, volumeSnapshotRef: {namespace: a, name: s, uid: "
		      "a-s}}, "
		      "status: {snapshotHandle: r, readyToUse: true, creationTime: 9000000000, "
		      "restoreSize: 16777216}" },
	[RECORD] = { KIND_REPLICATED_VOLUME, "", "r",
		     "metadata: {labels: {" SNAPSHOT_NAMESPACE_LABEL ": a, " FILL_OWNER_LABEL
		     ": a-s}}, "
		     "spec: {bytes: 16777216, dataTime: " TIME "}, status: {epoch: 3}" },
	[DEFINITION] = { KIND_CUSTOM_RESOURCE_DEFINITION, "", "volumesnapshots." SNAPSHOT_GROUP,
			 "" },
	[CLAIM] = { KIND_PERSISTENT_VOLUME_CLAIM, "a", "db",
		    "metadata: {finalizers: [" SNAPSHOT_CLAIM_FINALIZER
		    "]}, spec: {volumeName: v}, status: {phase: Bound}" },
	[VOLUME] = { KIND_PERSISTENT_VOLUME, "", "v",
		     "spec: {csi: {driver: " REPLICATED_DRIVER ", volumeHandle: v}, "
		     "claimRef: {namespace: a, name: db, uid: a-db}}" },
	[SOURCE] = { KIND_REPLICATED_VOLUME, "", "v", "spec: {bytes: 16777216}" },
	[RESTORED] = { KIND_PERSISTENT_VOLUME_CLAIM, "a", "new",
		       "spec: {storageClassName: k, dataSource: {apiGroup: " SNAPSHOT_GROUP
		       ", kind: VolumeSnapshot, name: s}}" },
};

struct variant {
	const char *changes[ROLES]; /* Merge patches in YAML, or ABSENT. */
	const char *writes;
	const char *text; /* Occurs in a patch or event. May be NULL. */
};

static struct value parse_members(struct arena *a, const char *yaml)
{
	struct value v;

	CHECK_OK(yaml_parse(a, BYTES_STR(arena_printf(a, "{%s}", yaml)), &v));
	return v;
}

static void merge_members(struct arena *a, struct value *object, const struct value *patch)
{
	for (size_t i = 0; i < value_member_count(patch); i++) {
		const struct member *m = value_member_at(patch, i);
		const char *key = arena_text(a, member_key(m));

		if (m->value.type == VALUE_OBJECT)
			merge_members(a, value_need_object(a, object, key), &m->value);
		else if (m->value.type == VALUE_NULL)
			value_remove(object, key);
		else
			value_set(a, object, key, m->value);
	}
}

static void fill_cache(struct fixture *f, const struct variant *v)
{
	fixture_begin(f);
	for (enum controller_kind k = KIND_NONE + 1; k < KIND_COUNT; k++)
		f->kinds[k] = cache_watch(f->cache, kind_resource(k), NULL);
	fixture_put(f, KIND_CUSTOM_RESOURCE_DEFINITION, "",
		    "volumesnapshotcontents." SNAPSHOT_GROUP, "{}");
	fixture_put(f, KIND_STORAGE_CLASS, "", "k", "{provisioner: " REPLICATED_DRIVER "}");
	fixture_put(f, KIND_SNAPSHOT_CLASS, "", "k", "{driver: " REPLICATED_DRIVER "}");
	for (size_t i = 0; i < ROLES; i++) {
		struct value object = parse_members(&f->a, usual[i].yaml), patch;
		const char *change = v->changes[i] ?: "";

		if (strcmp(change, ABSENT) == 0)
			continue;
		patch = parse_members(&f->a, change);
		merge_members(&f->a, &object, &patch);
		fixture_put(f, usual[i].kind, usual[i].ns, usual[i].name,
			    arena_json_text(&f->a, &object));
	}
}

static void check_variants(const struct controller *c, enum role key,
			   const struct variant *variants, size_t count)
{
	static const char *const verbs[] = { "create", "update", "patch", "delete" };

	for (const struct variant *v = variants; v < variants + count; v++) {
		const char *writes = "", *text = "";
		struct fixture f;
		struct plan plan;

		fill_cache(&f, v);
		plan_init(&plan, &f.a, 1);
		CHECK_OK(c->reconcile(&(struct reconcile){ usual[key].ns, usual[key].name, &f.a,
							   f.kinds, &plan }));
		for (size_t i = 0; i < plan.op_count; i++) {
			const struct plan_op *op = &plan.ops[i];
			const struct client_target *t = &op->target;

			rights_check(c->account, verbs[op->type], t);
			writes = arena_printf(
				&f.a, "%s%s%s %s", writes, i > 0 ? ", " : "", verbs[op->type],
				t->subresource[0] != '\0' ? t->subresource : t->resource);
			text = arena_printf(&f.a, "%s%s", text, arena_text(&f.a, op->body));
		}
		for (size_t i = 0; i < plan.event_count; i++)
			text = arena_printf(&f.a, "%s%s", text, plan.events[i].message);
		if (strcmp(writes, v->writes) != 0 || strstr(text, v->text ?: "") == NULL)
			test_fail(__FILE__, __LINE__, "case %td: %s: %s", v - variants, writes,
				  text);
		fixture_end(&f);
	}
}

#define KEEPS  "patch volumesnapshotcontents"
#define ERASES "delete replicatedvolumes, " KEEPS

TEST(volume_snapshots, only_a_deleted_content_erases_complete_data)
{
	static const struct variant variants[] = {
		{ { NULL }, "" },
		{ { [CONTENT] = RELEASED }, ERASES },
		{ { [CONTENT] = DELETED, [SNAPSHOT] = ABSENT }, ERASES },
		{ { [CONTENT] = RELEASED ", status: null" }, ERASES },
		{ { [CONTENT] = DELETED }, "" },
		{ { [CONTENT] = ABSENT, [SNAPSHOT] = ABSENT }, "" },
		{ { [SNAPSHOT] = ABSENT }, "" },
		{ { [CONTENT] = RELEASED ", " FOREIGN }, "" },
		{ { [CONTENT] = RELEASED ", " RETAINS }, KEEPS },
		{ { [CONTENT] = RELEASED, [DEFINITION] = DELETED }, KEEPS },
		{ { [CONTENT] = RELEASED, [DEFINITION] = ABSENT }, KEEPS },
		{ { [CONTENT] = RELEASED ", status: {snapshotHandle: v}" }, KEEPS },
		{ { [CONTENT] = RELEASED ", status: null, " RETAINS, [RECORD] = UNFILLED },
		  ERASES },
		{ { [CONTENT] = ABSENT, [RECORD] = UNFILLED }, "delete replicatedvolumes" },
	};

	check_variants(&snapshot_content_controller, CONTENT, variants, ARRAY_SIZE(variants));
}

TEST(volume_snapshots, a_content_is_taken_once_and_is_ready_only_with_data)
{
	static const struct variant variants[] = {
		{ { [CONTENT] = "status: null", [RECORD] = ABSENT }, "create replicatedvolumes" },
		{ { [CONTENT] = "status: null" }, "patch status", "9000000000" },
		{ { [CONTENT] = "status: null", [RECORD] = UNFILLED },
		  "patch status",
		  "{\"readyToUse\":false,\"error\":null}" },
		{ { [CONTENT] = "status: null",
		    [RECORD] = UNFILLED
		    ", status: {message: gone, copies: [{node: a}, {node: b, away: true}]}" },
		  "patch status",
		  "gone (Retriable: true)" },
		{ { [RECORD] = ABSENT }, "patch status", "does not exist" },
		{ { [RECORD] = "status: null" }, "patch status", "never had data" },
		{ { [CONTENT] = "status: null", [RECORD] = ABSENT, [SNAPSHOT] = ABSENT },
		  "patch status",
		  "no VolumeSnapshot waits" },
		{ { [CONTENT] = "status: null",
		    [RECORD] = ABSENT,
		    [VOLUME] = "spec: {claimRef: {namespace: b}}" },
		  "patch status",
		  "has no replicated volume" },
	};

	check_variants(&snapshot_content_controller, CONTENT, variants, ARRAY_SIZE(variants));
}

TEST(volume_snapshots, a_snapshot_follows_only_its_own_content)
{
	static const struct variant variants[] = {
		{ { NULL }, "" },
		{ { [SNAPSHOT] = "status: {error: {message: of another controller}}" }, "" },
		{ { [SNAPSHOT] = "status: null" }, "patch status", "16Mi" },
		{ { [SNAPSHOT] = "status: null", [CONTENT] = FOREIGN }, "" },
		{ { [SNAPSHOT] = "status: null", [CONTENT] = ABSENT },
		  "create volumesnapshotcontents" },
		{ { [SNAPSHOT] = "status: null",
		    [CONTENT] = ABSENT,
		    [VOLUME] = "spec: {claimRef: {namespace: b}}" },
		  "patch status",
		  "is not bound" },
		{ { [SNAPSHOT] = "status: null, spec: {volumeSnapshotClassName: null}",
		    [CONTENT] = ABSENT,
		    [VOLUME] = "spec: {csi: null, storageClassName: local-path}" },
		  "patch status",
		  "only replicated volumes" },
		{ { [CONTENT] = ABSENT }, "patch status", "does not exist" },
		{ { [SNAPSHOT] = DELETED }, "", "is still to be restored" },
		{ { [SNAPSHOT] = DELETED, [RESTORED] = ABSENT }, KEEPS, SNAPSHOT_RELEASED_NOTE },
		{ { [SNAPSHOT] = DELETED, [RESTORED] = ABSENT, [CONTENT] = RELEASED }, "" },
		{ { [SNAPSHOT] = DELETED, [CONTENT] = "spec: {volumeSnapshotRef: {uid: x}}" },
		  "patch volumesnapshots",
		  "\"finalizers\":[]" },
	};

	check_variants(&snapshot_binder_controller, SNAPSHOT, variants, ARRAY_SIZE(variants));
}

TEST(volume_snapshots, a_restore_trusts_only_the_content)
{
	static const struct variant variants[] = {
		{ { NULL }, "create replicatedvolumes" },
		{ { [CONTENT] = "spec: {volumeSnapshotRef: {namespace: b}}" }, "", "is not ready" },
		{ { [CONTENT] = "spec: {volumeSnapshotRef: {uid: x}}" }, "", "is not ready" },
		{ { [CONTENT] = FOREIGN }, "", "of another driver" },
		{ { [CONTENT] = "status: {snapshotHandle: v}" }, "", "is not a snapshot" },
		{ { [RECORD] = UNFILLED }, "", "has no data yet" },
		{ { [RECORD] = DELETED }, "", "being deleted" },
	};

	check_variants(&snapshot_restore_controller, RESTORED, variants, ARRAY_SIZE(variants));
}

TEST(volume_snapshots, a_claim_is_protected_until_its_snapshot_is_taken)
{
	static const struct variant variants[] = {
		{ { NULL }, "update persistentvolumeclaims" },
		{ { [SNAPSHOT] = "status: null" }, "" },
		{ { [SNAPSHOT] = "status: null, " DELETED }, "update persistentvolumeclaims" },
		{ { [VOLUME] = "spec: {csi: {driver: other.example}}" }, "" },
	};

	check_variants(&snapshot_protection_controller, CLAIM, variants, ARRAY_SIZE(variants));
}
