/* SPDX-License-Identifier: Apache-2.0 */
/* managedFields and server-side apply as seen by kubectl: recorded sessions as table rows, without
 * a server. */
#include "api/machinery/defaults.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/patch/managed_entries.h"
#include "api/machinery/patch/managed_fields.h"
#include "api/machinery/patch/managed_scale.h"
#include "api/machinery/status.h"
#include "base/limits.h"
#include "tests/lib/test.h"
#include "tests/unit/api_machinery/sample.h"

/* An object in a store. */
struct world {
	struct arena a;
	struct type t;
	struct value live;
	bool exists;
	const char *subresource;
	const char *time;
};

static void open_store(struct world *w, enum k8s_message type)
{
	*w = (struct world){ .t = type_builtin(type),
			     .subresource = "",
			     .time = "2026-01-01T00:00:00Z" };
	arena_init(&w->a, 0);
}

static void close_store(struct world *w)
{
	arena_deinit(&w->a);
}

static struct value parse_json(struct world *w, const char *json)
{
	struct value v;

	CHECK_OK(codec_json_read(&w->a, w->t, BYTES_STR(json), NULL, &v));
	return v;
}

static void store_object(struct world *w, struct value v)
{
	const struct defaults d = { .arena = &w->a };

	defaults_apply(&d, w->t, &v);
	value_set(&w->a, value_need_object(&w->a, &v, "metadata"), "uid", value_str("u"));
	w->live = v;
	w->exists = true;
}

static struct managed_update make_update(struct world *w, const char *manager,
					 const char *operation)
{
	return (struct managed_update){ .manager = manager,
					.operation = operation,
					.subresource = w->subresource,
					.time = w->time };
}

/* Returns the message of the conflict, or NULL. */
static const char *apply_object(struct world *w, const char *manager, const char *json, bool force)
{
	struct managed_update u = make_update(w, manager, "Apply");
	struct value applied;
	struct value raw = sample_json(&w->a, json);
	struct value out;
	const char *message;
	struct err *e = managed_fields_check(&w->a, w->t, &raw);

	CHECK_OK(json_parse(&w->a, BYTES_STR(json), &applied));
	CHECK_OK(codec_normalize_applied(&w->a, w->t, &applied));
	if (e == NULL)
		e = managed_fields_apply(&w->a, w->t, w->exists ? &w->live : NULL, &applied, &u,
					 force, &out);

	if (e == NULL) {
		store_object(w, out);
		return NULL;
	}
	message = arena_strdup(&w->a, e->message);
	err_free(e);
	return message;
}

static void update_object(struct world *w, const char *manager, const char *json)
{
	struct managed_update u = make_update(w, manager, "Update");
	struct value v = parse_json(w, json);
	const struct defaults d = { .arena = &w->a };

	defaults_apply(&d, w->t, &v);
	managed_fields_track(&w->a, w->t, w->exists ? &w->live : NULL, &v, &u);
	store_object(w, v);
}

/* Sets a member of the live object, like a patch. */
static void set_member(struct world *w, const char *manager, const char *parent, const char *key,
		       struct value value)
{
	struct managed_update u = make_update(w, manager, "Update");
	struct value v = value_copy(&w->a, &w->live);
	struct value *at = value_path(&v, parent);

	CHECK(at != NULL);
	value_set(&w->a, at, key, value);
	managed_fields_track(&w->a, w->t, &w->live, &v, &u);
	store_object(w, v);
}

static const char *print_value(struct world *w, const struct value *v)
{
	scoped_buf out = { 0 };

	if (v == NULL)
		return "absent";
	json_write(&out, v);
	return arena_strndup(&w->a, (const char *)out.data, out.len);
}

static const struct value *find_entry(struct world *w, const char *manager)
{
	const struct value *list = value_path(&w->live, "metadata.managedFields");

	for (size_t i = 0; i < value_count(list); i++) {
		if (value_is(value_get(value_at(list, i), "manager"), manager))
			return value_at(list, i);
	}
	return NULL;
}

static const char *print_fields(struct world *w, const char *manager)
{
	return print_value(w, value_get(find_entry(w, manager), "fieldsV1"));
}

/* "app/Apply/,labeller/Update/" in list order. */
static const char *print_managers(struct world *w)
{
	const struct value *list = value_path(&w->live, "metadata.managedFields");
	scoped_buf out = { 0 };

	for (size_t i = 0; i < value_count(list); i++) {
		const struct value *e = value_at(list, i);

		buf_printf(&out, "%s%s/%s/%s", i == 0 ? "" : ",",
			   value_cstr(&w->a, value_get(e, "manager")),
			   value_cstr(&w->a, value_get(e, "operation")),
			   value_cstr(&w->a, value_get(e, "subresource")));
	}
	return out.len == 0 ? "" : arena_strndup(&w->a, (const char *)out.data, out.len);
}

#define DEPLOYMENT                                                                                 \
	"{\"apiVersion\":\"apps/"                                                                  \
	"v1\",\"kind\":\"Deployment\",\"metadata\":{\"name\":\"d\"},\"spec\":{\"replicas\":0,"     \
	"\"selector\":{\"matchLabels\":{\"app\":\"d\"}},\"template\":{\"metadata\":{\"labels\":{"  \
	"\"app\":\"d\"}},\"spec\":{"                                                               \
	"\"containers\":[{\"name\":\"c\",\"image\":\"registry.k8s.io/pause:3.10\"}]}}}}"
#define CONFIG_MAP(value)                                                                          \
	"{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"c\"},\"data\":{"   \
	"\"k\":\"" value "\"}}"

/* tests/golden/open/ssa_managed_fields_entries */
TEST(managed_fields, entries_of_apply_label_patch_and_clearing)
{
	struct world w;
	struct value labels = value_object();

	open_store(&w, K8S_APPS_V1_DEPLOYMENT);
	CHECK(apply_object(&w, "app", DEPLOYMENT, false) == NULL);
	value_set(&w.a, &labels, "x", value_str("y"));
	w.time = "2026-01-01T00:00:01Z";
	set_member(&w, "labeller", "metadata", "labels", labels);
	set_member(&w, "patcher", "spec", "paused", value_bool(true));
	CHECK_STR(print_value(&w, find_entry(&w, "app")),
		  "{\"manager\":\"app\",\"operation\":\"Apply\",\"apiVersion\":\"apps/"
		  "v1\",\"time\":\"2026-01-01T00:00:00Z\",\"fieldsType\":\"FieldsV1\","
		  "\"fieldsV1\":{\"f:spec\":{\"f:replicas\":{},\"f:selector\":{},\"f:template\":{"
		  "\"f:metadata\":{\"f:labels\":{\"f:app\":{}}},"
		  "\"f:spec\":{\"f:containers\":{\"k:{\\\"name\\\":\\\"c\\\"}\":{\".\":{},\"f:"
		  "image\":{},\"f:name\":{}}}}}}}}");
	CHECK_STR(print_fields(&w, "labeller"),
		  "{\"f:metadata\":{\"f:labels\":{\".\":{},\"f:x\":{}}}}");
	CHECK_STR(print_fields(&w, "patcher"), "{\"f:spec\":{\"f:paused\":{}}}");
	CHECK_STR(print_managers(&w), "app/Apply/,labeller/Update/,patcher/Update/");
	/* One empty entry clears the list, and the object is no longer tracked ... */
	labels = value_list();
	value_append(&w.a, &labels, value_object());
	set_member(&w, "kubectl-patch", "metadata", "managedFields", labels);
	CHECK_STR(print_managers(&w), "");
	set_member(&w, "patcher", "spec", "paused", value_bool(false));
	CHECK_STR(print_managers(&w), "");
	/* ... until it is applied. */
	CHECK_STR(
		apply_object(&w, "app",
			     "{\"apiVersion\":\"apps/"
			     "v1\",\"kind\":\"Deployment\",\"metadata\":{\"name\":\"d\"},\"spec\":{"
			     "\"replicas\":3}}",
			     false),
		"Apply failed with 1 conflict: conflict with \"before-first-apply\" using "
		"apps/v1: .spec.replicas");
	CHECK(apply_object(&w, "app", "{\"metadata\":{\"name\":\"d\"},\"spec\":{\"replicas\":3}}",
			   true) == NULL);
	CHECK_STR(print_managers(&w), "app/Apply/,before-first-apply/Update/");
	CHECK_STR(print_fields(&w, "app"), "{\"f:spec\":{\"f:replicas\":{}}}");
	close_store(&w);
}

/* Result of kubectl create deployment on a real cluster. */
TEST(managed_fields, entry_of_a_created_deployment)
{
	struct world w;

	open_store(&w, K8S_APPS_V1_DEPLOYMENT);
	update_object(&w, "kubectl-create", DEPLOYMENT);
	CHECK_STR(print_fields(&w, "kubectl-create"),
		  "{\"f:spec\":{\"f:progressDeadlineSeconds\":{},\"f:replicas\":{},\"f:"
		  "revisionHistoryLimit\":{},\"f:selector\":{},"
		  "\"f:strategy\":{\"f:rollingUpdate\":{\".\":{},\"f:maxSurge\":{},\"f:"
		  "maxUnavailable\":{}},\"f:type\":{}},"
		  "\"f:template\":{\"f:metadata\":{\"f:labels\":{\".\":{},\"f:app\":{}}},\"f:"
		  "spec\":{\"f:containers\":{\"k:{\\\"name\\\":\\\"c\\\"}\":{"
		  "\".\":{},\"f:image\":{},\"f:imagePullPolicy\":{},\"f:name\":{},\"f:resources\":{"
		  "},\"f:terminationMessagePath\":{},"
		  "\"f:terminationMessagePolicy\":{}}},\"f:dnsPolicy\":{},\"f:restartPolicy\":{},"
		  "\"f:schedulerName\":{},\"f:securityContext\":{},"
		  "\"f:terminationGracePeriodSeconds\":{}}}}}");
	CHECK_STR(print_managers(&w), "kubectl-create/Update/");
	close_store(&w);
}

/* tests/golden/open/ssa_conflict_and_force */
TEST(managed_fields, conflicts_and_force)
{
	struct world w;

	open_store(&w, K8S_CORE_V1_CONFIG_MAP);
	CHECK(apply_object(&w, "alice", CONFIG_MAP("1"), false) == NULL);
	CHECK(apply_object(&w, "bob", CONFIG_MAP("1"), false) == NULL);
	CHECK_STR(print_managers(&w),
		  /* The object did not change, so bob's entry has no time yet. */
		  "bob/Apply/,alice/Apply/");
	CHECK_STR(apply_object(&w, "bob", CONFIG_MAP("2"), false),
		  "Apply failed with 1 conflict: conflict with \"alice\": .data.k");
	CHECK(apply_object(&w, "bob", CONFIG_MAP("2"), true) == NULL);
	CHECK_STR(print_managers(&w), "bob/Apply/");
	CHECK_STR(print_fields(&w, "bob"), "{\"f:data\":{\"f:k\":{}}}");
	CHECK_STR(apply_object(&w, "alice", CONFIG_MAP("3"), false),
		  "Apply failed with 1 conflict: conflict with \"bob\": .data.k");
	set_member(&w, "kubectl-patch", "data", "k", value_str("hand"));
	CHECK_STR(print_managers(&w), "kubectl-patch/Update/");
	CHECK_STR(
		apply_object(&w, "bob", CONFIG_MAP("2"), false),
		"Apply failed with 1 conflict: conflict with \"kubectl-patch\" using v1: .data.k");
	close_store(&w);
}

TEST(managed_fields, emptying_a_list_of_another_manager_is_a_conflict)
{
	struct world w;

	open_store(&w, K8S_CORE_V1_SERVICE);
	CHECK(apply_object(&w, "alice", "{\"spec\":{\"externalIPs\":[\"1.2.3.4\"]}}", false) ==
	      NULL);
	CHECK_STR(apply_object(&w, "bob", "{\"spec\":{\"externalIPs\":[]}}", false),
		  "Apply failed with 1 conflict: conflict with \"alice\": .spec.externalIPs");
	CHECK(apply_object(&w, "bob", "{\"spec\":{\"externalIPs\":[]}}", true) == NULL);
	CHECK_STR(print_managers(&w), "bob/Apply/");
	close_store(&w);
}

TEST(managed_fields, each_conflict_has_a_cause)
{
	struct world w;
	struct managed_update u;
	struct value applied, out, status;
	struct err *e;

	open_store(&w, K8S_APPS_V1_DEPLOYMENT);
	CHECK(apply_object(&w, "one", DEPLOYMENT, false) == NULL);
	w.subresource = "scale";
	set_member(&w, "two", "spec", "replicas", value_int(5));
	w.subresource = "";
	u = make_update(&w, "three", "Apply");
	applied = parse_json(
		&w, "{\"apiVersion\":\"apps/"
		    "v1\",\"kind\":\"Deployment\",\"metadata\":{\"name\":\"d\"},\"spec\":{"
		    "\"replicas\":1,"
		    "\"selector\":{\"matchLabels\":{\"app\":\"e\"}},\"template\":{\"spec\":"
		    "{\"containers\":[{\"name\":\"c\",\"image\":\"x\"}]}}}}");
	e = managed_fields_apply(&w.a, w.t, &w.live, &applied, &u, false, &out);
	CHECK(e != NULL);
	CHECK_STR(e->message, "Apply failed with 3 conflicts: conflicts with \"one\":\n- "
			      ".spec.selector\n- .spec.template.spec.containers[name=\"c\"].image\n"
			      "conflicts with \"two\" with subresource \"scale\" using apps/v1:\n- "
			      ".spec.replicas");
	status = status_value(&w.a, e);
	CHECK_INT(value_integer(value_get(&status, "code")), 409);
	CHECK_STR(print_value(&w, value_get(&status, "reason")), "\"Conflict\"");
	CHECK_STR(
		print_value(&w, value_path(&status, "details.causes")),
		"[{\"reason\":\"FieldManagerConflict\",\"message\":\"conflict with "
		"\\\"one\\\"\",\"field\":\".spec.selector\"},"
		"{\"reason\":\"FieldManagerConflict\",\"message\":\"conflict with "
		"\\\"one\\\"\",\"field\":\".spec.template.spec.containers[name=\\\"c\\\"].image\"},"
		"{\"reason\":\"FieldManagerConflict\",\"message\":\"conflict with \\\"two\\\" with "
		"subresource \\\"scale\\\" using apps/v1\",\"field\":\".spec.replicas\"}]");
	err_free(e);
	close_store(&w);
}

/* tests/golden/open/ssa_list_map_merge */
TEST(managed_fields, lists_with_keys_are_shared)
{
#define WITH(rest)                                                                                 \
	"{\"apiVersion\":\"apps/"                                                                  \
	"v1\",\"kind\":\"Deployment\",\"metadata\":{\"name\":\"d\"},\"spec\":{\"template\":{"      \
	"\"spec\":{"                                                                               \
	"\"containers\":[{\"name\":\"c\"," rest "}]}}}}"
	struct world w;
	const struct value *c;

	open_store(&w, K8S_APPS_V1_DEPLOYMENT);
	CHECK(apply_object(&w, "base", DEPLOYMENT, false) == NULL);
	CHECK(apply_object(&w, "net", WITH("\"ports\":[{\"containerPort\":80}]"), false) == NULL);
	CHECK(apply_object(&w, "env",
			   WITH("\"ports\":[{\"containerPort\":80,\"protocol\":\"UDP\"}],\"env\":[{"
				"\"name\":\"A\",\"value\":\"a\"}]"),
			   false) == NULL);
	c = value_at(value_path(&w.live, "spec.template.spec.containers"), 0);
	CHECK_STR(print_value(&w, value_get(c, "ports")),
		  "[{\"containerPort\":80,\"protocol\":\"TCP\"},{"
		  "\"containerPort\":80,\"protocol\":\"UDP\"}]");
	CHECK_STR(
		apply_object(&w, "net", WITH("\"env\":[{\"name\":\"A\",\"value\":\"b\"}]"), false),
		"Apply failed with 1 conflict: conflict with \"env\": "
		".spec.template.spec.containers[name=\"c\"].env[name=\"A\"].value");
	CHECK(apply_object(&w, "env", WITH("\"ports\":[]"), false) == NULL);
	c = value_at(value_path(&w.live, "spec.template.spec.containers"), 0);
	CHECK_STR(print_value(&w, value_get(c, "ports")),
		  "[{\"containerPort\":80,\"protocol\":\"TCP\"}]");
	CHECK(value_get(c, "env") == NULL);
	/* A key with a default may be omitted; validation reports the container without a name. */
	CHECK(apply_object(&w, "bad",
			   "{\"metadata\":{\"name\":\"d\"},\"spec\":{\"template\":{\"spec\":{"
			   "\"containers\":[{\"image\":\"x\"}]}}}}",
			   false) == NULL);
	CHECK_INT(value_count(value_path(&w.live, "spec.template.spec.containers")), 2);
	close_store(&w);
}

TEST(managed_fields, fields_no_longer_applied_are_removed_unless_another_manager_owns_them)
{
	struct world w;

	open_store(&w, K8S_CORE_V1_CONFIG_MAP);
	CHECK(apply_object(&w, "a",
			   "{\"metadata\":{\"name\":\"c\",\"labels\":{\"l\":\"1\"}},\"data\":{"
			   "\"x\":\"1\","
			   "\"y\":\"1\",\"z\":\"1\"}}",
			   false) == NULL);
	CHECK(apply_object(&w, "b", "{\"metadata\":{\"name\":\"c\"},\"data\":{\"y\":\"1\"}}",
			   false) == NULL);
	set_member(&w, "hand", "data", "z", value_str("2"));
	set_member(&w, "hand", "data", "n", value_str("2"));
	CHECK_STR(
		print_fields(&w, "a"),
		"{\"f:data\":{\"f:x\":{},\"f:y\":{}},\"f:metadata\":{\"f:labels\":{\"f:l\":{}}}}");
	CHECK(apply_object(&w, "a", "{\"metadata\":{\"name\":\"c\"}}", false) == NULL);
	CHECK_STR(print_value(&w, value_get(&w.live, "data")),
		  "{\"n\":\"2\",\"y\":\"1\",\"z\":\"2\"}");
	CHECK(value_path(&w.live, "metadata.labels") == NULL);
	CHECK_STR(print_managers(&w), "b/Apply/,hand/Update/"); /* a owns nothing. */
	CHECK(apply_object(&w, "b", "{\"metadata\":{\"name\":\"c\"}}", false) == NULL);
	CHECK_STR(print_value(&w, value_get(&w.live, "data")), "{\"n\":\"2\",\"z\":\"2\"}");
	close_store(&w);
}

/* The owner of an empty struct does not own fields that others add. */
TEST(managed_fields, owning_an_empty_struct_does_not_own_its_fields)
{
	struct world w;

	open_store(&w, K8S_APPS_V1_DEPLOYMENT);
	update_object(&w, "other", DEPLOYMENT);
	CHECK(apply_object(&w, "a", "{\"metadata\":{\"name\":\"d\"},\"spec\":{}}", false) == NULL);
	CHECK_STR(print_fields(&w, "a"), "{\"f:spec\":{}}");
	CHECK(apply_object(&w, "a", "{\"metadata\":{\"name\":\"d\"},\"spec\":{}}", false) == NULL);
	CHECK_INT(value_count(value_path(&w.live, "spec.template.spec.containers")), 1);
	CHECK(apply_object(&w, "a", "{\"metadata\":{\"name\":\"d\"}}", false) == NULL);
	CHECK_INT(value_count(value_path(&w.live, "spec.template.spec.containers")), 1);
	CHECK_STR(print_managers(&w), "other/Update/");
	close_store(&w);
}

TEST(managed_fields, an_update_takes_fields_and_drops_removed_ones)
{
	struct world w;

	open_store(&w, K8S_CORE_V1_CONFIG_MAP);
	update_object(&w, "a",
		      "{\"metadata\":{\"name\":\"c\",\"generateName\":\"c-\"},\"data\":{\"x\":"
		      "\"1\",\"y\":"
		      "\"1\"}}");
	CHECK_STR(print_fields(&w, "a"),
		  "{\"f:data\":{\".\":{},\"f:x\":{},\"f:y\":{}},\"f:metadata\":{"
		  "\"f:generateName\":{}}}");
	w.time = "2026-01-01T00:00:05Z";
	update_object(
		&w, "b",
		"{\"metadata\":{\"name\":\"c\",\"generateName\":\"c-\"},\"data\":{\"x\":\"2\"}}");
	CHECK_STR(print_fields(&w, "a"), "{\"f:data\":{},\"f:metadata\":{\"f:generateName\":{}}}");
	CHECK_STR(print_fields(&w, "b"), "{\"f:data\":{\"f:x\":{}}}");
	CHECK_STR(print_value(&w, value_get(find_entry(&w, "a"), "time")),
		  "\"2026-01-01T00:00:00Z\"");
	/* No change, so the time stays. */
	w.time = "2026-01-01T00:00:09Z";
	update_object(
		&w, "b",
		"{\"metadata\":{\"name\":\"c\",\"generateName\":\"c-\"},\"data\":{\"x\":\"2\"}}");
	CHECK_STR(print_value(&w, value_get(find_entry(&w, "b"), "time")),
		  "\"2026-01-01T00:00:05Z\"");
	/* A client without a name. */
	update_object(
		&w, "",
		"{\"metadata\":{\"name\":\"c\",\"generateName\":\"c-\"},\"data\":{\"x\":\"3\"}}");
	CHECK_STR(print_managers(&w), "a/Update/,unknown/Update/");
	close_store(&w);
}

TEST(managed_fields, status_has_its_own_entries)
{
	struct world w;
	struct value map = value_object();

	open_store(&w, K8S_APPS_V1_DEPLOYMENT);
	CHECK(apply_object(&w, "app",
			   "{\"metadata\":{\"name\":\"d\"},\"spec\":{\"replicas\":1},\"status\":{"
			   "\"replicas\":7}}",
			   false) == NULL);
	CHECK_STR(print_fields(&w, "app"), "{\"f:spec\":{\"f:replicas\":{}}}");
	w.subresource = "status";
	set_member(&w, "controller", "status", "replicas", value_int(1));
	CHECK_STR(print_fields(&w, "controller"), "{\"f:status\":{\"f:replicas\":{}}}");
	CHECK_STR(print_managers(&w), "app/Apply/,controller/Update/status");
	/* Conflicts are possible in the status only. */
	CHECK_STR(
		apply_object(&w, "other",
			     "{\"metadata\":{\"name\":\"d\"},\"spec\":{\"replicas\":9},\"status\":{"
			     "\"replicas\":2}}",
			     false),
		"Apply failed with 1 conflict: conflict with \"controller\" with subresource "
		"\"status\" using apps/v1: .status.replicas");
	/* Annotations can be changed through status, labels of a Deployment cannot. */
	w.subresource = "status";
	value_set(&w.a, &map, "r", value_str("1"));
	set_member(&w, "revisions", "metadata", "annotations", map);
	set_member(&w, "revisions", "metadata", "labels", map);
	CHECK_STR(print_fields(&w, "revisions"),
		  "{\"f:metadata\":{\"f:annotations\":{\".\":{},\"f:r\":{}}}}");
	/* Entries cannot be changed through status. */
	set_member(&w, "controller", "metadata", "managedFields", value_list());
	CHECK_STR(print_managers(&w),
		  "app/Apply/,controller/Update/status,revisions/Update/status");
	close_store(&w);
}

TEST(managed_fields, updates_are_limited_to_ten_entries)
{
	struct world w;
	struct value data = value_object();

	open_store(&w, K8S_CORE_V1_CONFIG_MAP);
	update_object(&w, "m00", CONFIG_MAP("0"));
	for (int i = 1; i < 14; i++) {
		w.time = arena_printf(&w.a, "2026-01-01T00:00:%02dZ", i);
		set_member(&w, arena_printf(&w.a, "m%02d", i), "data",
			   arena_printf(&w.a, "k%02d", i), value_str("1"));
	}
	CHECK_INT(value_count(value_path(&w.live, "metadata.managedFields")), 10);
	CHECK_STR(print_fields(&w, "ancient-changes"),
		  "{\"f:data\":{\".\":{},\"f:k\":{},\"f:k01\":{},"
		  "\"f:k02\":{},\"f:k03\":{},\"f:k04\":{}}}");
	CHECK_STR(print_value(&w, value_get(find_entry(&w, "ancient-changes"), "time")),
		  "\"2026-01-01T00:00:04Z\"");
	CHECK(find_entry(&w, "m05") != NULL && find_entry(&w, "m04") == NULL);
	(void)data;
	close_store(&w);
}

TEST(managed_fields, clients_may_write_managed_fields)
{
#define ENTRY(manager, operation, version)                                                         \
	"{\"manager\":\"" manager "\",\"operation\":\"" operation "\",\"apiVersion\":\"" version   \
	"\",\"time\":\"2026-01-01T00:00:00Z\","                                                    \
	"\"fieldsType\":\"FieldsV1\",\"fieldsV1\":{\"f:data\":{\"f:k\":{}}}}"
#define WITH_LIST(list)                                                                            \
	"{\"metadata\":{\"name\":\"c\",\"managedFields\":[" list "]},\"data\":{\"k\":\"1\"}}"
	struct world w;

	open_store(&w, K8S_CORE_V1_CONFIG_MAP);
	update_object(&w, "kubectl-client-side-apply", CONFIG_MAP("1"));
	/* How kubectl migrates its entries to server-side apply. */
	update_object(&w, "kubectl", WITH_LIST(ENTRY("kubectl", "Apply", "v1")));
	CHECK_STR(print_managers(&w), "kubectl/Apply/");
	/* An invalid list is ignored. */
	update_object(&w, "x", WITH_LIST(ENTRY("k", "Patch", "v1")));
	CHECK_STR(print_managers(&w), "kubectl/Apply/");
	update_object(&w, "x",
		      WITH_LIST("{\"manager\":\"k\",\"operation\":\"Apply\",\"apiVersion\":\"v1\","
				"\"fieldsType\":\"FieldsV2\"}"));
	CHECK_STR(print_managers(&w), "kubectl/Apply/");
	update_object(
		&w, "x",
		"{\"metadata\":{\"name\":\"c\",\"managedFields\":[]},\"data\":{\"k\":\"1\"}}");
	CHECK_STR(print_managers(&w), "kubectl/Apply/");
	/* The entry of a version that no longer exists is dropped. */
	update_object(&w, "x",
		      WITH_LIST(ENTRY("a", "Update", "v1") "," ENTRY("b", "Update", "v1beta1")));
	CHECK_STR(print_managers(&w), "a/Update/");
	close_store(&w);
}

TEST(managed_fields, entries_of_other_versions_are_converted)
{
	struct world w;

	open_store(&w, K8S_AUTOSCALING_V2_HORIZONTAL_POD_AUTOSCALER);
	update_object(
		&w, "a",
		"{\"metadata\":{\"name\":\"h\"},\"spec\":{\"minReplicas\":1,\"maxReplicas\":3,"
		"\"scaleTargetRef\":{\"kind\":\"D\",\"name\":\"d\"},"
		"\"metrics\":[{\"type\":\"Resource\",\"resource\":{\"name\":\"cpu\",\"target\":{"
		"\"type\":\"Utilization\",\"averageUtilization\":50}}}]}}");
	CHECK_STR(print_value(&w, value_get(find_entry(&w, "a"), "apiVersion")),
		  "\"autoscaling/v2\"");
	w.t = type_builtin(K8S_AUTOSCALING_V1_HORIZONTAL_POD_AUTOSCALER);
	w.live = parse_json(&w,
			    "{\"metadata\":{\"name\":\"h\",\"managedFields\":[{\"manager\":\"a\","
			    "\"operation\":\"Update\",\"apiVersion\":\"autoscaling/v2\","
			    "\"fieldsType\":\"FieldsV1\",\"fieldsV1\":{\"f:spec\":{\"f:"
			    "maxReplicas\":{},\"f:metrics\":{}}}}]},\"spec\":{\"maxReplicas\":3,"
			    "\"scaleTargetRef\":{\"kind\":\"D\",\"name\":\"d\"},"
			    "\"targetCPUUtilizationPercentage\":50}}");
	set_member(&w, "b", "spec", "targetCPUUtilizationPercentage", value_int(60));
	CHECK_STR(print_fields(&w, "a"), "{\"f:spec\":{\"f:maxReplicas\":{}}}");
	CHECK_STR(print_fields(&w, "b"), "{\"f:spec\":{\"f:targetCPUUtilizationPercentage\":{}}}");
	close_store(&w);
}

#define LAST_APPLIED "kubectl.kubernetes.io/last-applied-configuration"

/* An apply by kubectl does not conflict with fields set by client-side apply. */
TEST(managed_fields, client_side_apply_can_be_migrated)
{
	struct world w;
	struct value *annotations;

	open_store(&w, K8S_CORE_V1_CONFIG_MAP);
	update_object(
		&w, "kubectl-client-side-apply",
		"{\"metadata\":{\"name\":\"c\",\"annotations\":{\"" LAST_APPLIED
		"\":\"{\\\"apiVersion\\\":\\\"v1\\\",\\\"kind\\\":\\\"ConfigMap\\\","
		"\\\"metadata\\\":{\\\"name\\\":\\\"c\\\"},\\\"data\\\":{\\\"k\\\":\\\"1\\\"}}\"}},"
		"\"data\":{\"k\":\"1\",\"m\":\"1\"}}");
	CHECK_STR(apply_object(&w, "other", CONFIG_MAP("2"), false),
		  "Apply failed with 1 conflict: conflict with \"kubectl-client-side-apply\" using "
		  "v1: .data.k");
	CHECK_STR(apply_object(&w, "kubectl",
			       "{\"metadata\":{\"name\":\"c\"},\"data\":{\"k\":\"2\",\"m\":\"2\"}}",
			       false),
		  "Apply failed with 1 conflict: conflict with \"kubectl-client-side-apply\" using "
		  "v1: .data.m");
	CHECK(apply_object(&w, "kubectl", CONFIG_MAP("2"), false) == NULL);
	annotations = value_path(&w.live, "metadata.annotations");
	CHECK_STR(value_cstr(&w.a, value_get(annotations, LAST_APPLIED)),
		  "{\"apiVersion\":\"v1\",\"data\":{\"k\":\"2\"},\"kind\":\"ConfigMap\","
		  "\"metadata\":{\"name\":\"c\"}}\n");
	CHECK_STR(print_fields(&w, "kubectl"), "{\"f:data\":{\"f:k\":{}}}");
	close_store(&w);
}

TEST(managed_fields, invalid_configurations_are_rejected)
{
	struct world w;
	struct value applied, out, live;
	struct managed_update u;
	struct err *e;

	open_store(&w, K8S_APPS_V1_DEPLOYMENT);
	CHECK_STR(apply_object(&w, "a",
			       WITH("\"ports\":[{\"containerPort\":80},{\"containerPort\":80}]"),
			       false),
		  "failed to create typed patch object (/d; apps/v1, Kind=Deployment): "
		  ".spec.template.spec.containers[name=\"c\"].ports: duplicate entries for"
		  " key [containerPort=80,protocol=\"TCP\"]");
	u = make_update(&w, "a", "Apply");
	applied = sample_json(
		&w.a,
		"{\"metadata\":{\"name\":\"d\",\"namespace\":\"n\",\"finalizers\":[\"a\",\"a\"]}}");
	e = managed_fields_check(&w.a, w.t, &applied);
	CHECK(e != NULL);
	CHECK_STR(e->message,
		  "failed to create typed patch object (n/d; apps/v1, Kind=Deployment): "
		  ".metadata.finalizers: duplicate entries for key [=\"a\"]");
	CHECK_INT(status_http(e), 500);
	err_free(e);
	live = parse_json(&w, "{\"metadata\":{\"name\":\"d\",\"managedFields\":[{\"manager\":\"a\","
			      "\"operation\":\"Other\"}]}}");
	applied = parse_json(&w, "{\"metadata\":{\"name\":\"d\"}}");
	e = managed_fields_apply(&w.a, w.t, &live, &applied, &u, false, &out);
	CHECK(e != NULL);
	CHECK_STR(e->message,
		  "failed to decode managed fields: operation must be `Apply` or `Update`");
	err_free(e);
	close_store(&w);
}

/* Messages of structured-merge-diff's validation. */
TEST(managed_fields, unknown_fields_cannot_be_applied)
{
	static const struct {
		const char *json, *problem;
	} cases[] = {
		{ "{\"kind\":\"Deployment\",\"apiVersion\":\"apps/"
		  "v1\",\"metadata\":{\"name\":\"d\","
		  "\"labels\":null},\"status\":{}}",
		  NULL },
		{ "{\"spec\":{\"extra\":1}}", ".spec.extra: field not declared in schema" },
		{ "{\"spec\":{\"replicas\":\"1\"},\"x\":{}}",
		  "errors:\n  .spec.replicas: expected numeric (int or float), got string\n"
		  "  .x: field not declared in schema" },
		{ "{\"metadata\":{\"labels\":{\"a\":true}}}",
		  ".metadata.labels.a: expected string, got "
		  "&value.valueUnstructured{Value:true}" },
		{ "{\"metadata\":{\"labels\":[\"a\",1]}}",
		  ".metadata.labels: expected map, got &{[a 1]}" },
		{ "{\"spec\":{\"paused\":{\"b\":1,\"a\":null}}}",
		  ".spec.paused: expected boolean, got &{map[a:<nil> b:1]}" },
		{ WITH("\"command\":\"x\""),
		  ".spec.template.spec.containers[name=\"c\"].command: expected list, got &{x}" },
		{ WITH("\"command\":[{\"a\":\"b\"}]"),
		  ".spec.template.spec.containers[name=\"c\"].command[0]: expected string, got "
		  "&value.valueUnstructured{Value:map[string]interface {}{\"a\":\"b\"}}" },
		{ WITH("\"resources\":{\"limits\":{\"cpu\":1,\"memory\":\"1Gi\"}}"), NULL },
		{ WITH("\"resources\":{\"limits\":{\"cpu\":[]}}"),
		  ".spec.template.spec.containers[name=\"c\"].resources.limits.cpu: expected any "
		  "scalar, got &{[]}" },
		{ WITH("\"livenessProbe\":{\"httpGet\":{\"port\":\"http\"}}"), NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;
		struct value v;
		struct err *e;
		const char *shown;

		open_store(&w, K8S_APPS_V1_DEPLOYMENT);
		v = sample_json(&w.a, cases[i].json);
		e = managed_fields_check(&w.a, w.t, &v);
		CHECK((e == NULL) == (cases[i].problem == NULL));
		shown = e == NULL ? NULL : strstr(e->message, "Kind=Deployment): ");
		CHECK(e == NULL || shown != NULL);
		if (e != NULL)
			CHECK_STR(shown + strlen("Kind=Deployment): "), cases[i].problem);
		err_free(e);
		close_store(&w);
	}
}

TEST(managed_fields, merged_lists_have_a_limit)
{
	struct world w;
	struct value applied = value_object();
	struct value *list;

	open_store(&w, K8S_CORE_V1_CONFIG_MAP);
	list = value_need_list(&w.a, value_need_object(&w.a, &applied, "metadata"), "finalizers");
	for (int i = 0; i < (int)LIMIT_PATCH_LIST_ITEMS; i++)
		value_append(&w.a, list, value_str(arena_printf(&w.a, "f%d", i)));
	CHECK_OK(managed_fields_check(&w.a, w.t, &applied));
	value_append(&w.a, list, value_str("x"));
	CHECK_ERR(managed_fields_check(&w.a, w.t, &applied), ERR_TOO_LARGE);
	close_store(&w);
}

TEST(managed_fields, times_can_be_excluded_from_comparisons)
{
	struct world w;
	struct value v;

	open_store(&w, K8S_CORE_V1_CONFIG_MAP);
	update_object(&w, "a", CONFIG_MAP("1"));
	v = value_copy(&w.a, &w.live);
	managed_fields_drop_times(&w.a, &v);
	CHECK(value_get(find_entry(&w, "a"), "time") != NULL);
	CHECK(value_get(value_at(value_path(&v, "metadata.managedFields"), 0), "time") == NULL);
	CHECK(value_get(value_at(value_path(&v, "metadata.managedFields"), 0), "fieldsV1") != NULL);
	v = value_object();
	managed_fields_drop_times(&w.a, &v);
	close_store(&w);
}

static struct value scale_to(struct world *w, int64_t replicas)
{
	struct value scale = value_object();

	value_set(&w->a, value_need_object(&w->a, &scale, "metadata"), "name", value_str("d"));
	value_set(&w->a, value_need_object(&w->a, &scale, "spec"), "replicas", value_int(replicas));
	return scale;
}

static void write_scale(struct world *w, const char *manager, int64_t from, int64_t to)
{
	struct managed_update u = make_update(w, manager, "Update");
	struct value before = scale_to(w, from), after = scale_to(w, to);
	struct value parent = value_copy(&w->a, &w->live);

	u.subresource = "scale";
	managed_scale_from(&w->a, w->t, &(struct replicas_paths){ .own = "spec.replicas" }, &parent,
			   value_get(&before, "metadata"));
	managed_fields_track(&w->a, type_builtin(K8S_AUTOSCALING_V1_SCALE), &before, &after, &u);
	managed_scale_to(&w->a, w->t, &(struct replicas_paths){ .own = "spec.replicas" }, &parent,
			 value_get(&after, "metadata"));
	value_set(&w->a, value_need_object(&w->a, &parent, "spec"), "replicas", value_int(to));
	w->live = parent;
}

/* Entries of the parent that own fields outside of the status, in order: "manager: fields". */
static const char *print_owners(struct world *w)
{
	const struct value *list = value_path(&w->live, "metadata.managedFields");
	scoped_buf out = { 0 };

	for (uint32_t i = 0; i < value_count(list); i++) {
		const struct value *e = value_at(list, i);
		struct bytes fields = value_bytes(value_get(e, "fieldsV1"));

		buf_printf(&out, "%s%s%s%s %.*s", i == 0 ? "" : "; ",
			   value_cstr(&w->a, value_get(e, "manager")),
			   value_empty(value_get(e, "subresource")) ? "" : "/",
			   value_cstr(&w->a, value_get(e, "subresource")), (int)fields.len,
			   (const char *)fields.data);
	}
	return arena_dup(&w->a, out.data, out.len);
}

TEST(managed_fields, writing_a_scale_moves_ownership_of_the_replicas)
{
	static const char both[] =
		"{\"metadata\":{\"name\":\"d\"},\"spec\":{\"replicas\":1,\"paused\":true}}";
	struct world w;

	open_store(&w, K8S_APPS_V1_DEPLOYMENT);
	CHECK(apply_object(&w, "a", both, false) == NULL);
	write_scale(&w, "hpa", 1, 1);
	CHECK_STR(print_owners(&w), "a {\"f:spec\":{\"f:paused\":{},\"f:replicas\":{}}}");
	write_scale(&w, "hpa", 1, 3);
	CHECK_STR(print_owners(&w), "a {\"f:spec\":{\"f:paused\":{}}}; hpa/scale "
				    "{\"f:spec\":{\"f:replicas\":{}}}");
	write_scale(&w, "hpa", 3, 4);
	write_scale(&w, "kubectl", 4, 5);
	CHECK_STR(print_owners(&w), "a {\"f:spec\":{\"f:paused\":{}}}; kubectl/scale "
				    "{\"f:spec\":{\"f:replicas\":{}}}");
	close_store(&w);
}

/* Recorded: patching the scale to its current value counts as a change. */
TEST(managed_fields, writing_an_unchanged_scale_splits_update_entries)
{
	static const char split[] =
		"create {\"f:spec\":{\"f:replicas\":{}}}; create {\"f:spec\":{\"f:paused\":{},";
	struct world w;

	open_store(&w, K8S_APPS_V1_DEPLOYMENT);
	update_object(&w, "create",
		      "{\"metadata\":{\"name\":\"d\"},\"spec\":{\"replicas\":1,\"paused\":true}}");
	write_scale(&w, "hpa", 1, 1);
	CHECK(strncmp(print_owners(&w), split, strlen(split)) == 0);
	close_store(&w);
}

/* In version v0, data.new is named data.old. */
struct renamed {
	struct managed_versions of;
	struct world *w;
};

static struct err *show_renamed(struct managed_versions *v, struct bytes api_version,
				struct type from, const struct value *object, struct type *ret_type,
				struct value *ret)
{
	struct world *w = container_of(v, struct renamed, of)->w;
	const char *data = value_cstr(&w->a, value_path(object, "data.new"));

	if (!bytes_eq_str(api_version, "v0"))
		return err_new(ERR_NOT_FOUND, "there is no such version");
	*ret_type = w->t;
	*ret = parse_json(w, arena_printf(&w->a, "{\"data\":{\"old\":\"%s\"}}", data));
	return NULL;
}

TEST(managed_fields, conflicts_are_detected_in_the_version_of_the_owner)
{
	static const char live[] =
		"{\"metadata\":{\"name\":\"a\",\"managedFields\":[{\"manager\":\"other\","
		"\"operation\":\"Update\",\"apiVersion\":\"v0\",\"fieldsType\":\"FieldsV1\","
		"\"fieldsV1\":{\"f:data\":{\"f:old\":{}}}}]},\"data\":{\"new\":\"1\"}}";
	struct world w;
	struct renamed versions = { { show_renamed }, &w };
	struct managed_update u;
	struct value applied, out;
	struct err *e;

	open_store(&w, K8S_CORE_V1_CONFIG_MAP);
	store_object(&w, parse_json(&w, live));
	applied = parse_json(&w, "{\"metadata\":{\"name\":\"a\"},\"data\":{\"new\":\"2\"}}");
	u = make_update(&w, "me", "Apply");
	u.versions = &versions.of;
	e = managed_fields_apply(&w.a, w.t, &w.live, &applied, &u, false, &out);
	CHECK(e != NULL);
	CHECK_STR(e->message,
		  "Apply failed with 1 conflict: conflict with \"other\" using v0: .data.old");
	err_free(e);
	CHECK_OK(managed_fields_apply(&w.a, w.t, &w.live, &applied, &u, true, &out));
	store_object(&w, out);
	CHECK(find_entry(&w, "other") == NULL);
	CHECK(find_entry(&w, "me") != NULL);
	close_store(&w);
}

TEST(managed_fields, null_is_set_and_owned_like_other_values)
{
	static const char with_null[] =
		"{\"spec\":{\"replicas\":null,\"selector\":{\"matchLabels\":{\"a\":\"b\"}}}}";
	struct world w;

	open_store(&w, K8S_APPS_V1_DEPLOYMENT);
	CHECK(apply_object(&w, "m", with_null, false) == NULL);
	CHECK_STR(print_fields(&w, "m"), "{\"f:spec\":{\"f:replicas\":{},\"f:selector\":{}}}");
	CHECK_STR(print_value(&w, value_path(&w.live, "spec.replicas")), "1");
	set_member(&w, "scale", "spec", "replicas", value_int(3));
	CHECK_STR(apply_object(&w, "m", with_null, false),
		  "Apply failed with 1 conflict: conflict with \"scale\" using apps/v1: "
		  ".spec.replicas");
	CHECK(apply_object(&w, "m", with_null, true) == NULL);
	CHECK_STR(print_value(&w, value_path(&w.live, "spec.replicas")), "1");
	close_store(&w);
}

/* A ConfigMap whose keys have one manager each. */
static const char *many_managers(struct world *w, const char *operation, int count)
{
	scoped_buf text = { 0 };

	buf_add_str(&text, "{\"metadata\":{\"name\":\"a\",\"managedFields\":");
	for (int i = 0; i < count; i++)
		buf_printf(&text,
			   "%c{\"manager\":\"m%d\",\"operation\":\"%s\",\"apiVersion\":\"v1\","
			   "\"fieldsType\":\"FieldsV1\",\"fieldsV1\":{\"f:data\":{\"f:k%d\":{}}}}",
			   i == 0 ? '[' : ',', i, operation, i);
	buf_add_str(&text, "]},\"data\":");
	for (int i = 0; i < count; i++)
		buf_printf(&text, "%c\"k%d\":\"old\"", i == 0 ? '{' : ',', i);
	buf_add_str(&text, "}}");
	return arena_text(&w->a, buf_bytes(&text));
}

TEST(managed_fields, thousands_of_entries_are_merged_in_linear_memory)
{
	enum { COUNT = 3000 };
	struct managed_entries entries;
	struct world w;
	struct value v;
	size_t before, fields = 0;

	open_store(&w, K8S_CORE_V1_CONFIG_MAP);
	v = parse_json(&w, many_managers(&w, "Update", COUNT));
	CHECK_OK(managed_entries_read(&w.a, value_path(&v, "metadata.managedFields"), &entries));
	before = w.a.used;
	managed_entries_cap(&w.a, &entries);
	CHECK(w.a.used - before < (size_t)COUNT * 400);
	CHECK_INT(entries.count, MANAGED_UPDATES_MAX);
	for (size_t i = 0; i < entries.count; i++)
		fields += field_set_count(entries.items[i].set);
	CHECK_INT(fields, COUNT);
	close_store(&w);
}

TEST(managed_fields, all_conflicts_are_counted_and_the_first_are_listed)
{
	const int count = (int)LIMIT_FIELD_ERRORS + 5;
	scoped_buf applied = { 0 };
	const char *message;
	struct world w;
	int listed = 0;

	open_store(&w, K8S_CORE_V1_CONFIG_MAP);
	store_object(&w, parse_json(&w, many_managers(&w, "Apply", count)));
	for (int i = 0; i < count; i++)
		buf_printf(&applied, "%s\"k%d\":\"new\"", i == 0 ? "{\"data\":{" : ",", i);
	buf_add(&applied, "}}", 3);
	message = apply_object(&w, "me", (const char *)applied.data, false);
	CHECK(strstr(message, arena_printf(&w.a, "with %d conflicts", count)) != NULL);
	for (const char *at = message; (at = strstr(at, "\n- ")) != NULL; at++)
		listed++;
	CHECK_INT(listed, LIMIT_FIELD_ERRORS);
	close_store(&w);
}
