/* SPDX-License-Identifier: Apache-2.0 */
/* The controller of HelmCharts: helm's record of an interrupted revision, what it watches, and what it plans. */
#include "ctrl/helm/helm.h"

#include <zlib.h>

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/condition.h"
#include "base/encoding.h"
#include "base/limits.h"
#include "tests/lib/test.h"

#define PENDING                                                                                    \
	"{\"info\":{\"status\":\"pending-install\"},\"config\":{\"n\":12345678901234567890}}"

static const char *pack_release(struct arena *a, const char *json, size_t spaces)
{
	const size_t len = strlen(json) + spaces, room = 256 * 1024;
	uint8_t *plain = memset(arena_alloc(a, len), ' ', len), *packed = arena_alloc(a, room);
	z_stream z = {
		.next_in = plain, .avail_in = (uInt)len, .next_out = packed, .avail_out = (uInt)room
	};
	scoped_buf text = { 0 };

	memcpy(plain, json, len - spaces);
	CHECK_INT(deflateInit2(&z, 1, Z_DEFLATED, MAX_WBITS + 16, 8, Z_RLE), Z_OK);
	CHECK_INT(deflate(&z, Z_FINISH), Z_STREAM_END);
	deflateEnd(&z);
	buf_add_base64(&text, BYTES(packed, z.total_out));
	return arena_text(a, buf_bytes(&text));
}

/* The JSON of the changed release; NULL if the record is refused. */
static const char *mark_failed(struct arena *a, const char *text)
{
	struct value record = value_object();
	uint8_t packed[512], json[512];
	z_stream z = { .next_in = packed, .next_out = json, .avail_out = sizeof(json) };
	size_t len;

	value_need_object(a, value_need_object(a, &record, "metadata"), "labels");
	value_set_nonempty(a, value_need_object(a, &record, "data"), "release", text);
	if (!helm_record_mark_failed(a, &record))
		return NULL;
	CHECK(value_is(metadata_label(&record, "status"), "failed"));
	CHECK(base64_decode(value_bytes(value_path(&record, "data.release")), packed, &len));
	z.avail_in = (uInt)len;
	CHECK_INT(inflateInit2(&z, MAX_WBITS + 16), Z_OK);
	CHECK_INT(inflate(&z, Z_FINISH), Z_STREAM_END);
	inflateEnd(&z);
	return arena_text(a, BYTES(json, z.total_out));
}

TEST(helm, a_failed_record_keeps_its_content)
{
	scoped_arena a = { 0 };

	CHECK_STR(mark_failed(&a, pack_release(&a, PENDING, 1)),
		  "{\"info\":{\"status\":\"failed\",\"description\":\"" HELM_INTERRUPTED
		  "\"},\"config\":{\"n\":12345678901234567890}}");
}

TEST(helm, a_malformed_or_huge_record_is_refused)
{
	static const char *const texts[] = { "", "AAAA", "H4sI", "{", "[]", "7", "{\"info\":[]}" };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		CHECK(mark_failed(&a, texts[i]) == NULL);
		CHECK(mark_failed(&a, pack_release(&a, texts[i], 1)) == NULL);
	}
	CHECK(mark_failed(&a, pack_release(&a, PENDING, LIMIT_HELM_RELEASE_BYTES)) == NULL);
}

static void skip_watch(struct client *c, struct client_watch *watch)
{
}

static void skip_owner(struct client *c, void *owner)
{
}

static const struct client_ops ops = { NULL, skip_watch, skip_watch, skip_owner, skip_owner };

/* NULL deletes the object. The cache borrows it from the arena. */
static void send_event(struct arena *a, struct cache_kind *const *kinds, enum controller_kind kind,
		       const char *ns, const char *name, const char *json)
{
	struct client_event event = { json != NULL ? CLIENT_PUT : CLIENT_DELETE,
				      ns,
				      name,
				      BYTES_STR(json ?: ""),
				      NULL,
				      kinds[kind]->revision + 1 };
	scoped_buf stored = { 0 };
	struct value v;

	if (json != NULL && kind_message(kind).message != NULL) {
		CHECK_OK(codec_json_read(a, kind_message(kind), event.object, NULL, &v));
		codec_storage_write(kind_message(kind), NULL, &v, &stored);
		event.object = BYTES(arena_dup(a, stored.data, stored.len), stored.len);
	}
	kinds[kind]->watch.on_event(&kinds[kind]->watch, &event);
}

TEST(helm, only_a_chart_or_the_rest_of_its_job_needs_secrets)
{
	const struct controller *c = &helm_chart_controller;
	struct cache_kind *kinds[KIND_COUNT] = { NULL };
	struct client client = { .ops = &ops };
	struct cache *cache = cache_open(&client);
	scoped_arena a = { 0 };

	for (const struct controller_watch *w = c->watches; w->kind != KIND_NONE; w++)
		kinds[w->kind] = cache_watch(cache, kind_resource(w->kind), NULL);
	CHECK(!c->needs(kinds, KIND_HELM_CHART));
	send_event(&a, kinds, KIND_CUSTOM_RESOURCE_DEFINITION, "", HELM_CHARTS "." HELM_GROUP,
		   "{\"metadata\":{\"annotations\":{\"" HELM_DEFINITION "\":\"999\"}},"
		   "\"status\":{\"conditions\":[{\"type\":\"Established\",\"status\":\"True\"}]}}");
	CHECK(c->needs(kinds, KIND_HELM_CHART));
	for (const struct controller_watch *w = c->watches; w->kind != KIND_NONE; w++) {
		CHECK(!c->needs(kinds, KIND_SECRET) && !c->needs(kinds, KIND_CONFIG_MAP));
		send_event(&a, kinds, w->kind, HELM_JOB_NAMESPACE, "a",
			   "{\"metadata\":{\"uid\":\"a\",\"labels\":{\"" HELM_NAMESPACE_LABEL
			   "\":\"a\"}}}");
		CHECK_INT(c->needs(kinds, KIND_SECRET), w->affects_needs);
		send_event(&a, kinds, w->kind, HELM_JOB_NAMESPACE, "a", NULL);
	}
	cache_close(cache);
}

TEST(helm, an_undecodable_chart_does_not_count_as_deleted)
{
	static const char *const charts[] = { "{\"metadata\":{\"uid\":\"a\"},\"spec\":{", "[]",
					      "\xff" };
	const struct controller *c = &helm_chart_controller;
	struct cache_kind *kinds[KIND_COUNT] = { NULL };
	struct client client = { .ops = &ops };
	struct cache *cache = cache_open(&client);
	scoped_arena a = { 0 };
	struct plan plan = { .arena = &a };
	struct reconcile rc = { "shop", "a", &a, kinds, &plan };

	for (const struct controller_watch *w = c->watches; w->kind != KIND_NONE; w++)
		kinds[w->kind] = cache_watch(cache, kind_resource(w->kind), NULL);
	CHECK(kinds[KIND_HELM_CHART] != NULL);
	for (size_t i = 0; i < ARRAY_SIZE(charts); i++) {
		send_event(&a, kinds, KIND_HELM_CHART, "shop", "a", charts[i]);
		CHECK(cache_get(kinds[KIND_HELM_CHART], "shop", "a") != NULL);
		CHECK_ERR(c->reconcile(&rc), ERR_CORRUPT);
		CHECK_INT(plan.op_count, 0);
	}
	cache_close(cache);
}

static struct plan plan_job(struct arena *a, struct cache_kind *const *kinds, const char *ns,
			    const char *name)
{
	const struct helm_input input = { value_object(), value_list(), NULL, "c", "i" };
	const struct value chart = value_object();
	struct plan plan;
	struct reconcile rc = { ns, name, a, kinds, &plan };

	plan_init(&plan, a, 1);
	CHECK_OK(helm_job_create(&rc, &chart, &input));
	return plan;
}

static const char *describe_target(struct arena *a, const struct plan_op *op)
{
	return arena_printf(a, "%s %s/%s", op->target.resource, op->target.ns, op->target.name);
}

/* One team would otherwise get the values and the role of another. */
TEST(helm, charts_of_different_namespaces_share_no_object)
{
	static const char *const charts[][2] = {
		{ "shop", "db" }, { "blog", "db" }, { HELM_JOB_NAMESPACE, "db" },
		{ "a-b", "c" },   { "a", "b-c" },
	};
	struct cache_kind *kinds[KIND_COUNT] = { NULL };
	struct client client = { .ops = &ops };
	struct cache *cache = cache_open(&client);
	struct plan plans[ARRAY_SIZE(charts)];
	scoped_arena a = { 0 };

	kinds[KIND_SECRET] = cache_watch(cache, kind_resource(KIND_SECRET), NULL);
	for (size_t i = 0; i < ARRAY_SIZE(charts); i++) {
		plans[i] = plan_job(&a, kinds, charts[i][0], charts[i][1]);
		CHECK_INT(plans[i].op_count, 7); /* Three deletions of former rights come first. */
		for (size_t other = 0; other < i; other++) {
			for (size_t n = 0; n < plans[i].op_count; n++)
				CHECK(strcmp(describe_target(&a, &plans[i].ops[n]),
					     describe_target(&a, &plans[other].ops[n])) != 0);
		}
	}
	cache_close(cache);
}

/* The chart shop/db, and a run of the controller for it. */
struct scene {
	struct arena a;
	struct client client;
	struct cache *cache;
	struct cache_kind *kinds[KIND_COUNT];
	struct plan plan;
	struct reconcile rc;
	struct helm_input input;
};

static void open_scene(struct scene *s, enum helm_role role, const char *more_spec)
{
	static const char *const definitions[] = { HELM_CHARTS "." HELM_GROUP,
						   HELM_CONFIGS "." HELM_GROUP };
	const char *chart;

	*s = (struct scene){ .client.ops = &ops,
			     .rc = { "shop", "db", &s->a, s->kinds, &s->plan } };
	s->cache = cache_open(&s->client);
	plan_init(&s->plan, &s->a, 1);
	for (const struct controller_watch *w = helm_chart_controller.watches; w->kind != KIND_NONE;
	     w++)
		s->kinds[w->kind] = cache_watch(s->cache, kind_resource(w->kind), NULL);
	for (size_t i = 0; i < ARRAY_SIZE(definitions); i++)
		send_event(&s->a, s->kinds, KIND_CUSTOM_RESOURCE_DEFINITION, "", definitions[i],
			   "{\"metadata\":{\"annotations\":{\"" HELM_DEFINITION "\":\"999\"}},"
			   "\"status\":{\"conditions\":[{\"type\":\"Established\",\"status\":"
			   "\"True\"}]}}");
	chart = arena_printf(&s->a,
			     "{\"metadata\":{\"namespace\":\"shop\",\"name\":\"db\",\"uid\":\"a\","
			     "\"finalizers\":[\"%s\"],\"annotations\":{\"%s\":\"%s\"}},"
			     "\"spec\":{\"chart\":\"oci://charts.test/db\"%s}}",
			     "tripod.io/helm-release", HELM_ROLE, helm_role_name(role), more_spec);
	send_event(&s->a, s->kinds, KIND_HELM_CHART, "shop", "db", chart);
	CHECK_OK(helm_input_gather(&s->rc, helm_object_read(&s->a, BYTES_STR(chart)), NULL,
				   &s->input));
}

static void close_scene(struct scene *s)
{
	cache_close(s->cache);
	arena_deinit(&s->a);
}

TEST(helm, only_a_cluster_administrator_has_a_namespace_created)
{
	static const struct {
		enum helm_role role;
		const char *spec;
		bool creates;
	} cases[] = {
		{ HELM_CLUSTER_ADMIN, ",\"createNamespace\":true", true },
		{ HELM_CLUSTER_ADMIN, "", false },
		{ HELM_ADMIN, ",\"createNamespace\":true", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct scene s;

		open_scene(&s, cases[i].role, cases[i].spec);
		CHECK_INT(value_list_has(&s.input.args, BYTES_STR("--create-namespace")),
			  cases[i].creates);
		close_scene(&s);
	}
}

static bool awaits_end_of_job(bool has_same_content, const char *more_metadata)
{
	bool awaits = false;
	struct scene s;

	open_scene(&s, HELM_ADMIN, "");
	send_event(&s.a, s.kinds, KIND_JOB, HELM_JOB_NAMESPACE, helm_job_name(&s.rc, false),
		   arena_printf(&s.a,
				"{\"metadata\":{\"uid\":\"j\",\"labels\":{\"%s\":\"shop\","
				"\"%s\":\"%s\"}%s},\"status\":{\"conditions\":"
				"[{\"type\":\"Complete\",\"status\":\"True\"}]}}",
				HELM_NAMESPACE_LABEL, HELM_CONTENT_LABEL,
				has_same_content ? s.input.content_hash : "other", more_metadata));
	CHECK_OK(helm_chart_controller.reconcile(&s.rc));
	CHECK(s.plan.op_count > 0);
	for (size_t i = 0; i < s.plan.op_count; i++)
		awaits |= strstr(arena_text(&s.a, s.plan.ops[i].body), "JobOutdated") != NULL;
	close_scene(&s);
	return awaits;
}

TEST(helm, a_complete_job_counts_until_it_is_outdated_or_deleted)
{
	CHECK(!awaits_end_of_job(true, ""));
	CHECK(awaits_end_of_job(false, ""));
	CHECK(awaits_end_of_job(true, ",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\""));
}

/* ---- plans ---- */

#define ROLE(name)     "annotations: {" HELM_ROLE ": " name "}, "
#define FINALIZED      "finalizers: [tripod.io/helm-release], "
#define MANAGED        FINALIZED ROLE("admin")
#define DELETED        "deletionTimestamp: '1970-01-01T00:00:01Z', "
#define RECORD(status) "labels: {owner: helm, name: db, status: " status "}"

/* Parts of what run_scene returns. */
#define DROP_RIGHTS "-serviceaccounts -clusterrolebindings -rolebindings "
#define REVOKE      DROP_RIGHTS "-secrets "
#define START_JOB   DROP_RIGHTS "+secrets +serviceaccounts +rolebindings +jobs "

/* `metadata` and `rest` are members in YAML. */
static void put_object(struct scene *s, enum controller_kind kind, const char *ns, const char *name,
		       const char *metadata, const char *rest)
{
	const char *yaml =
		arena_printf(&s->a, "{metadata: {namespace: '%s', name: %s, uid: %s-%s, %s}, %s}",
			     ns, name, ns, name, metadata, rest);
	struct value object;

	CHECK_OK(yaml_parse(&s->a, BYTES_STR(yaml), &object));
	send_event(&s->a, s->kinds, kind, ns, name, arena_json_text(&s->a, &object));
}

static void open_chart(struct scene *s, const char *metadata, const char *spec)
{
	open_scene(s, HELM_ADMIN, "");
	put_object(s, KIND_NAMESPACE, "", "shop", "", "");
	put_object(s, KIND_HELM_CHART, "shop", "db", metadata,
		   arena_printf(&s->a, "spec: {chart: 'oci://charts.test/db', %s}", spec));
}

/* "+resource " for each creation, "-" for a deletion and "=" for an update; for a patch "finalizer ", or the reason of Ready. */
static const char *run_scene(struct scene *s)
{
	static const char signs[] = {
		[PLAN_CREATE] = '+', [PLAN_UPDATE] = '=', [PLAN_DELETE] = '-'
	};
	scoped_buf text = { 0 };

	plan_init(&s->plan, &s->a, 1);
	CHECK_OK(helm_chart_controller.reconcile(&s->rc));
	for (size_t i = 0; i < s->plan.op_count; i++) {
		const struct plan_op *op = &s->plan.ops[i];
		const struct value *ready;
		struct value patch;

		if (op->type != PLAN_PATCH) {
			buf_printf(&text, "%c%s ", signs[op->type], op->target.resource);
			continue;
		}
		CHECK_OK(json_parse(&s->a, op->body, &patch));
		ready = condition_find(value_get(&patch, "status"), "Ready");
		buf_add_str(&text,
			    ready != NULL ? value_get_cstr(&s->a, ready, "reason") : "finalizer ");
	}
	return arena_text(&s->a, buf_bytes(&text));
}

static const struct plan_op *find_creation(const struct scene *s, enum controller_kind kind)
{
	for (size_t i = 0; i < s->plan.op_count; i++) {
		const struct plan_op *op = &s->plan.ops[i];

		if (op->type == PLAN_CREATE &&
		    strcmp(op->target.resource, kind_resource(kind)->resource) == 0)
			return op;
	}
	test_fail(__FILE__, __LINE__, "no %s is created", kind_name(kind));
}

static struct value *store_creation(struct scene *s, enum controller_kind kind)
{
	const struct plan_op *op = find_creation(s, kind);
	struct cache_kind *k = s->kinds[kind];

	k->watch.on_event(&k->watch,
			  &(struct client_event){ CLIENT_PUT, op->target.ns, op->target.name,
						  op->body, NULL, k->revision + 1 });
	return cache_read(&s->a, cache_get(k, op->target.ns, op->target.name));
}

/* Lets the controller create its Job at 100 s, and gives that the condition. */
static void start_job(struct scene *s, const char *condition)
{
	const struct value *job;

	CHECK_STR(run_scene(s), START_JOB);
	store_creation(s, KIND_SECRET);
	job = store_creation(s, KIND_JOB);
	put_object(s, KIND_JOB, HELM_JOB_NAMESPACE, metadata_name(&s->a, job),
		   arena_printf(&s->a, "creationTimestamp: '1970-01-01T00:01:40Z', labels: %s",
				arena_json_text(&s->a, metadata_labels(job))),
		   arena_printf(&s->a, "status: {conditions: [{type: %s, status: 'True'}]}",
				condition));
}

TEST(helm, a_job_needs_approved_and_complete_input_and_gets_only_its_role)
{
	static const struct {
		const char *metadata, *spec, *config, *plan;
	} cases[] = {
		{ MANAGED, "", NULL, START_JOB },
		{ FINALIZED ROLE("cluster-admin"), "", NULL,
		  DROP_RIGHTS "+secrets +serviceaccounts +clusterrolebindings +jobs " },
		{ ROLE("admin"), "", NULL, "finalizer " },
		{ "", "", NULL, "NotApproved" },
		{ "annotations: {" HELM_MANAGED_BY ": k3s}", "", NULL, "" },
		{ MANAGED, "targetNamespace: kube-system", NULL, "InvalidInput" },
		{ MANAGED, "", ROLE("admin"), START_JOB },
		{ FINALIZED ROLE("cluster-admin"), "", ROLE("admin"), "InvalidInput" },
		{ MANAGED, "valuesSecrets: [{name: own, keys: [username]}]", NULL, START_JOB },
		{ MANAGED, "valuesSecrets: [{name: own, keys: [absent]}]", NULL, "InvalidInput" },
		{ MANAGED, "dockerRegistrySecret: {name: own}", NULL, START_JOB },
		{ MANAGED, "dockerRegistrySecret: {name: foreign}", NULL, "InvalidInput" },
	};
	static const char login[] = "data: {username: YQ==, .dockerconfigjson: Yg==}";

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct scene s;

		open_chart(&s, cases[i].metadata, cases[i].spec);
		put_object(&s, KIND_SECRET, "shop", "own", "", login);
		put_object(&s, KIND_SECRET, HELM_JOB_NAMESPACE, "foreign", "", login);
		if (cases[i].config != NULL)
			put_object(&s, KIND_HELM_CHART_CONFIG, "shop", "db", cases[i].config, "");
		CHECK_STR(run_scene(&s), cases[i].plan);
		close_scene(&s);
	}
}

TEST(helm, the_job_does_only_what_the_chart_asks_for)
{
	static const struct {
		const char *metadata, *spec, *verb, *user;
		bool takes_ownership;
	} cases[] = {
		{ MANAGED, "", "install", "", false },
		{ MANAGED, "takeOwnership: true", "install", "", true },
		{ MANAGED DELETED, "", "delete", "", false },
		{ FINALIZED "annotations: {" HELM_ROLE ": admin, " HELM_SERVICE_ACCOUNT ": x}", "",
		  "install", "system:serviceaccount:shop:x", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct value *job, *args, *data;
		struct scene s;

		open_chart(&s, cases[i].metadata, cases[i].spec);
		put_object(&s, KIND_SECRET, "shop", "v1", RECORD("deployed"), "");
		CHECK_STR(run_scene(&s), START_JOB);
		data = value_get(store_creation(&s, KIND_SECRET), "data");
		job = store_creation(&s, KIND_JOB);
		args = value_get(value_at(value_path(job, "spec.template.spec.containers"), 0),
				 "args");
		CHECK(strstr(metadata_name(&s.a, job), cases[i].verb) != NULL);
		CHECK_STR(value_cstr(&s.a, value_at(args, 0)), cases[i].verb);
		CHECK_INT(value_list_has(args, BYTES_STR("--take-ownership")),
			  cases[i].takes_ownership);
		CHECK(value_is(value_path(job, "spec.podReplacementPolicy"), "Failed"));
		CHECK_STR(value_get_cstr(&s.a, data, "env.NAME"), "db");
		CHECK_STR(value_get_cstr(&s.a, data, "env.HELM_KUBEASUSER"), cases[i].user);
		close_scene(&s);
	}
}

TEST(helm, values_of_the_config_follow_those_of_the_chart)
{
	const struct value *data;
	struct scene s;

	open_chart(&s, MANAGED, "valuesContent: first");
	put_object(&s, KIND_HELM_CHART_CONFIG, "shop", "db", ROLE("admin"),
		   "spec: {valuesContent: last}");
	CHECK_STR(run_scene(&s), START_JOB);
	data = value_get(store_creation(&s, KIND_SECRET), "data");
	CHECK_STR(value_get_cstr(&s.a, data, "config.values-00000.yaml"), "first");
	CHECK_STR(value_get_cstr(&s.a, data, "config.values-00002.yaml"), "last");
	close_scene(&s);
}

TEST(helm, rights_end_with_the_job)
{
	static const char *const cases[][3] = {
		{ MANAGED, "Running", "JobRunning" },
		{ MANAGED, "Complete", REVOKE "Installed" },
		{ MANAGED, "Failed", REVOKE "JobFailed" },
		{ MANAGED DELETED, "Running", "JobRunning" },
		{ MANAGED DELETED, "Complete", REVOKE "finalizer " },
		{ MANAGED DELETED, "Failed", REVOKE "JobFailed" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct scene s;

		open_chart(&s, cases[i][0], "");
		put_object(&s, KIND_SECRET, "shop", "v1", RECORD("deployed"), "");
		start_job(&s, cases[i][1]);
		CHECK_STR(run_scene(&s), cases[i][2]);
		close_scene(&s);
	}
}

TEST(helm, a_job_that_is_no_longer_wanted_ends_before_anything_else)
{
	/* The chart's new metadata and spec; the plans with that Job, and after it. */
	static const char *const cases[][4] = {
		{ MANAGED, "spec: {}", "-jobs InvalidInput", REVOKE "InvalidInput" },
		{ FINALIZED, "", "-jobs NotApproved", REVOKE "finalizer NotApproved" },
		{ MANAGED DELETED, "spec: {chart: 'oci://charts.test/db'}", "-jobs ",
		  REVOKE "+secrets +serviceaccounts +rolebindings +jobs " },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct scene s;

		open_chart(&s, MANAGED, "");
		put_object(&s, KIND_SECRET, "shop", "v1", RECORD("deployed"), "");
		start_job(&s, "Running");
		put_object(&s, KIND_HELM_CHART, "shop", "db", cases[i][0], cases[i][1]);
		CHECK_STR(run_scene(&s), cases[i][2]);
		send_event(&s.a, s.kinds, KIND_JOB, HELM_JOB_NAMESPACE, helm_job_name(&s.rc, false),
			   NULL);
		CHECK_STR(run_scene(&s), cases[i][3]);
		close_scene(&s);
	}
}

TEST(helm, a_job_of_somebody_else_is_not_deleted)
{
	struct scene s;

	open_chart(&s, MANAGED, "");
	put_object(&s, KIND_JOB, HELM_JOB_NAMESPACE, helm_job_name(&s.rc, true), "", "");
	CHECK_STR(run_scene(&s), START_JOB);
	close_scene(&s);
}

TEST(helm, only_a_deleted_chart_uninstalls_and_only_its_own_release)
{
	/* One object that is added to a deleted chart with a release, or replaces another. */
	static const struct {
		enum controller_kind kind;
		const char *ns, *name, *metadata, *rest, *plan;
	} cases[] = {
		{ KIND_NAMESPACE, "", "shop", "", "", START_JOB },
		{ KIND_NAMESPACE, "", "shop", DELETED, "", "finalizer " },
		{ KIND_SECRET, "shop", "v1", "labels: {owner: user, name: db}", "", "finalizer " },
		{ KIND_SECRET, "shop", "v1", "labels: {owner: helm, name: web}", "", "finalizer " },
		{ KIND_HELM_CHART, "shop", "db", ROLE("admin") DELETED, "", "" },
		{ KIND_HELM_CHART, "shop", "db", FINALIZED ROLE("cluster-admin") DELETED,
		  "spec: {chart: 'oci://charts.test/db'}",
		  DROP_RIGHTS "+secrets +serviceaccounts +clusterrolebindings +jobs " },
		{ KIND_HELM_CHART, "ops", "db", ROLE("cluster-admin"), "", START_JOB },
		{ KIND_HELM_CHART, "ops", "db", ROLE("cluster-admin"),
		  "spec: {targetNamespace: shop}", "finalizer " },
		{ KIND_CUSTOM_RESOURCE_DEFINITION, "", HELM_CHARTS "." HELM_GROUP,
		  DELETED "annotations: {" HELM_DEFINITION ": '999'}",
		  "status: {conditions: [{type: Established, status: 'True'}]}", "finalizer " },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct scene s;

		open_chart(&s, MANAGED DELETED, "");
		put_object(&s, KIND_SECRET, "shop", "v1", RECORD("deployed"), "");
		put_object(&s, cases[i].kind, cases[i].ns, cases[i].name, cases[i].metadata,
			   cases[i].rest);
		CHECK_STR(run_scene(&s), cases[i].plan);
		close_scene(&s);
	}
}

TEST(helm, a_release_stays_while_another_chart_names_it)
{
	static const struct {
		const char *metadata, *rest;
		bool uninstalls;
	} cases[] = {
		{ ROLE("cluster-admin"), "spec: {targetNamespace: shop}", false },
		{ ROLE("cluster-admin") DELETED, "spec: {targetNamespace: shop}", true },
		{ ROLE("cluster-admin"), "", true },
		{ ROLE("admin"), "spec: {targetNamespace: shop}", true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct scene s;

		open_chart(&s, FINALIZED ROLE("cluster-admin") DELETED, "");
		put_object(&s, KIND_SECRET, "shop", "v1", RECORD("deployed"), "");
		put_object(&s, KIND_HELM_CHART, "ops", "db", cases[i].metadata, cases[i].rest);
		CHECK_INT(strstr(run_scene(&s), "+jobs") != NULL, cases[i].uninstalls);
		close_scene(&s);
	}
}

TEST(helm, an_undecodable_chart_protects_the_releases_of_its_name)
{
	struct scene s;

	open_chart(&s, MANAGED DELETED, "");
	put_object(&s, KIND_SECRET, "shop", "v1", RECORD("deployed"), "");
	send_event(&s.a, s.kinds, KIND_HELM_CHART, "ops", "db", "[]");
	CHECK_STR(run_scene(&s), "finalizer ");
	close_scene(&s);
}

TEST(helm, an_import_runs_no_job_for_a_deployed_release)
{
	struct scene s;

	open_chart(&s, MANAGED, "");
	put_object(&s, KIND_HELM_CHART, "shop", "db", MANAGED,
		   "spec: {chart: 'oci://charts.test/db'}, status: {adoptedHash: imported}");
	put_object(&s, KIND_SECRET, "shop", "v1", RECORD("failed"), "");
	CHECK_STR(run_scene(&s), START_JOB);
	put_object(&s, KIND_SECRET, "shop", "v2", RECORD("deployed"), "");
	CHECK_STR(run_scene(&s), "Imported");
	close_scene(&s);
}

TEST(helm, only_abandoned_and_surplus_failed_records_are_touched)
{
	static const struct {
		const char *labels, *created;
		int count, now_s;
		const char *plan;
	} cases[] = {
		{ RECORD("failed"), "00:10", 10, 999, "JobRunning" },
		{ RECORD("failed"), "00:10", 11, 999, "-configmaps JobRunning" },
		{ RECORD("deployed"), "00:10", 11, 999, "JobRunning" },
		{ RECORD("pending-install"), "00:10", 1, 309, "JobRunning" },
		{ RECORD("pending-install"), "00:10", 1, 310, "=configmaps JobRunning" },
		{ RECORD("pending-install"), "01:40", 1, 999, "JobRunning" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *metadata, *data;
		struct scene s;

		open_chart(&s, MANAGED, "driver: configmap, timeout: 300s");
		start_job(&s, "Running");
		metadata = arena_printf(&s.a, "creationTimestamp: '1970-01-01T00:%sZ', %s",
					cases[i].created, cases[i].labels);
		data = arena_printf(&s.a, "data: {release: %s}", pack_release(&s.a, PENDING, 1));
		for (int n = 1; n <= cases[i].count; n++)
			put_object(&s, KIND_CONFIG_MAP, "shop", arena_printf(&s.a, "v%d", n),
				   metadata, data);
		s.rc.now_ms = cases[i].now_s * INT64_C(1000);
		CHECK_STR(run_scene(&s), cases[i].plan);
		if (s.plan.op_count > 1)
			CHECK_STR(s.plan.ops[0].target.name, "v1");
		close_scene(&s);
	}
}
