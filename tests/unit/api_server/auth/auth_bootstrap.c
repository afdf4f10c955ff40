/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Bootstrap objects: the store contains what the data defines; the leader writes them once; objects
 * changed by others are only extended.
 */
#include "api/server/auth/bootstrap.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

static void note_closed(void *data)
{
	*(bool *)data = true;
}

static void close_bootstrap(struct fixture *f, struct bootstrap *b)
{
	bool closed = false;

	api_bootstrap_close(b, note_closed, &closed);
	CHECK(!closed);
	fixture_settle(f);
	CHECK(closed);
}

static void run_for_s(struct fixture *f, unsigned seconds)
{
	world_run_until(f->world, world_now_ms(f->world) + seconds * 1000ull);
}

/* The stored object without fields that a server adds, as a tree. */
static struct value get_without_system_fields(struct fixture *f, struct type t, const char *key)
{
	struct value *stored = fake_get(f, key), *meta, *conditions;
	scoped_buf json = { 0 };
	struct value v;

	if (stored == NULL)
		test_fail(__FILE__, __LINE__, "%s is not there", key);
	codec_json_write(t, stored, NULL, &json);
	buf_add_byte(&json, '\0');
	v = parse_json(&f->arena, (const char *)json.data);
	meta = value_get(&v, "metadata");
	CHECK(value_bytes(value_get(meta, "uid")).len == 36);
	CHECK(value_bytes(value_get(meta, "creationTimestamp")).len == 20);
	value_remove(meta, "uid");
	value_remove(meta, "creationTimestamp");
	value_remove(meta, "generation");
	conditions = value_path(&v, "status.conditions");
	for (size_t i = 0; i < value_count(conditions); i++) {
		CHECK(value_bytes(value_get(value_at(conditions, i), "lastTransitionTime")).len ==
		      20);
		value_remove(value_at(conditions, i), "lastTransitionTime");
	}
	if (conditions == NULL)
		value_remove(&v, "status");
	return v;
}

TEST(bootstrap, creates_all_objects_of_the_data)
{
	struct fixture f;
	struct bootstrap *b;
	struct bootstrap_object o;
	size_t n;

	fixture_open(&f);
	fake_set_role(&f, true, true, 7);
	b = api_bootstrap_start(f.loop, f.store, NULL, NULL);
	run_for_s(&f, 5);
	CHECK(api_bootstrap_done(b));
	CHECK_INT(fake_writes(&f), 1);
	for (n = 0; bootstrap_object(&f.arena, n, &o); n++) {
		const struct value want = parse_json(
			&f.arena, arena_strndup(&f.arena, (const char *)o.json.data, o.json.len));
		const struct value got = get_without_system_fields(&f, o.type, o.key);

		if (!value_equal(&f.arena, &got, &want))
			test_fail(__FILE__, __LINE__, "%s: %s, want %s", o.key,
				  print_json(&f.arena, &got), print_json(&f.arena, &want));
	}
	CHECK_INT(n, bootstrap_count());
	CHECK_INT(n, fake_count(&f));
	CHECK_STR(print_json(&f.arena,
			     value_get(fake_get(&f, "/registry/namespaces/default"), "status")),
		  "{\"phase\":\"Active\"}");
	close_bootstrap(&f, b);
	/* A second start finds all objects. */
	b = api_bootstrap_start(f.loop, f.store, NULL, NULL);
	run_for_s(&f, 5);
	CHECK(api_bootstrap_done(b));
	CHECK_INT(fake_writes(&f), 1);
	close_bootstrap(&f, b);
	fixture_close(&f);
}

TEST(bootstrap, only_the_leader_writes_fenced_by_its_term)
{
	struct fixture f;
	struct bootstrap *b;

	fixture_open(&f);
	b = api_bootstrap_start(f.loop, f.store, NULL, NULL);
	run_for_s(&f, 5);
	CHECK_INT(fake_writes(&f), 0); /* This member is not ready yet. */
	fake_set_role(&f, true, false, 7);
	run_for_s(&f, 1);
	CHECK_INT(fake_writes(&f), 0);
	CHECK(!api_bootstrap_done(b));
	fake_set_role(&f, true, true, 8);
	run_for_s(&f, 5);
	CHECK(api_bootstrap_done(b));
	CHECK_INT(fake_writes(&f), 1);
	close_bootstrap(&f, b);
	fixture_close(&f);
}

/* During a rolling update an older build leads, which lacks these objects. */
TEST(bootstrap, writes_itself_if_the_leader_does_not)
{
	struct fixture f;
	struct bootstrap *b;

	fixture_open(&f);
	fake_set_role(&f, true, false, 7);
	b = api_bootstrap_start(f.loop, f.store, NULL, NULL);
	run_for_s(&f, 1);
	CHECK_INT(fake_writes(&f), 0);
	run_for_s(&f, 2);
	CHECK_INT(fake_writes(&f), 1);
	close_bootstrap(&f, b);
	fixture_close(&f);
}

TEST(bootstrap, reports_when_default_roles_exist)
{
	static const char *const authenticated[] = { "system:authenticated", NULL },
				 *const unauthenticated[] = { "system:unauthenticated", NULL };
	const struct {
		const char *user;
		const char *const *groups;
		const char *verb, *group, *resource;
		bool allowed;
	} cases[] = {
		{ "jo", authenticated, "create", "authentication.k8s.io", "selfsubjectreviews",
		  true },
		{ "jo", authenticated, "get", "", "/version", true },
		{ "jo", authenticated, "get", "", "/metrics", false },
		{ "jo", authenticated, "list", "", "pods", false },
		{ "system:anonymous", unauthenticated, "get", "", "/version", true },
		{ "system:anonymous", unauthenticated, "get", "", "/api", false },
		{ "system:anonymous", unauthenticated, "create", "authentication.k8s.io",
		  "selfsubjectreviews", false },
		{ "system:kube-scheduler", authenticated, "list", "", "pods", true },
		{ "system:kube-controller-manager", authenticated, "create", "",
		  "serviceaccounts/token", true },
		{ "system:serviceaccount:kube-system:deployment-controller", authenticated,
		  "create", "apps", "replicasets", true },
		{ "system:serviceaccount:kube-system:deployment-controller", authenticated,
		  "create", "", "secrets", false },
	};
	struct fixture f;
	struct bootstrap *b;

	fixture_open(&f);
	fixture_open_auth(&f, NULL);
	fake_set_role(&f, true, true, 7);
	CHECK(!auth_has_roles(f.auth));
	b = api_bootstrap_start(f.loop, f.store, NULL, NULL);
	run_for_s(&f, 5);
	CHECK(auth_has_roles(f.auth));
	CHECK_INT(f.roles_known, 1);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct api_request *r = request_of(&f, cases[i].user, cases[i].groups);
		const struct attributes at = attributes_of(&f.arena, cases[i].verb, cases[i].group,
							   cases[i].resource, "", "");

		if ((api_authorize(&f.server, &r->user, &at, &f.arena, NULL) == DECISION_ALLOW) !=
		    cases[i].allowed)
			test_fail(__FILE__, __LINE__, "case %zu: %s %s %s", i, cases[i].user,
				  cases[i].verb, cases[i].resource);
	}
	close_bootstrap(&f, b);
	fixture_close(&f);
}

/* ---- reconciliation ---- */

static struct bootstrap_object find_object(struct arena *a, const char *key)
{
	struct bootstrap_object o;

	for (size_t n = 0; bootstrap_object(a, n, &o); n++) {
		if (strcmp(o.key, key) == 0)
			return o;
	}
	test_fail(__FILE__, __LINE__, "no %s in the data", key);
}

static struct value create_object(struct arena *a, const struct bootstrap_object *o)
{
	struct value v;

	CHECK(bootstrap_reconcile(a, o, NULL, "uid", "2026-01-01T00:00:00Z", &v));
	return v;
}

static bool reconcile_again(struct arena *a, const struct bootstrap_object *o,
			    const struct value *stored, struct value *ret)
{
	return bootstrap_reconcile(a, o, stored, "new-uid", "2027-01-01T00:00:00Z", ret);
}

TEST(bootstrap, adds_missing_rules_and_removes_none)
{
	struct bootstrap_object o;
	struct value stored, next;
	scoped_arena a = { 0 };

	o = find_object(&a, "/registry/clusterroles/system:basic-user");
	stored = create_object(&a, &o);
	CHECK(!reconcile_again(&a, &o, &stored, &next));
	value_set(&a, &stored, "rules",
		  parse_json(
			  &a,
			  "[{\"verbs\":[\"fly\"],\"apiGroups\":[\"\"],\"resources\":[\"pods\"]}]"));
	value_remove(value_get(&stored, "metadata"), "labels");
	CHECK(reconcile_again(&a, &o, &stored, &next));
	CHECK_INT(value_count(value_get(&next, "rules")), 4);
	CHECK_STR(
		value_cstr(&a,
			   value_at(value_get(value_at(value_get(&next, "rules"), 0), "verbs"), 0)),
		"fly");
	CHECK_STR(print_json(&a, value_path(&next, "metadata.labels")),
		  "{\"kubernetes.io/bootstrapping\":\"rbac-defaults\"}");
	CHECK_STR(value_cstr(&a, value_path(&next, "metadata.uid")), "uid");
	stored = next;
	CHECK(!reconcile_again(&a, &o, &stored, &next));
	/* The administrator disabled updates. */
	value_set(&a, &stored, "rules", value_list());
	value_set(&a, value_path(&stored, "metadata.annotations"),
		  "rbac.authorization.kubernetes.io/autoupdate", value_str("false"));
	CHECK(!reconcile_again(&a, &o, &stored, &next));
}

TEST(bootstrap, repairs_roles_and_bindings_that_have_lost_their_annotations)
{
	static const char *const rows[][2] = {
		{ "/registry/clusterroles/cluster-admin", "rules" },
		{ "/registry/clusterrolebindings/cluster-admin", "subjects" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct bootstrap_object o = find_object(&a, rows[i][0]);
		struct value stored = create_object(&a, &o), next;

		value_remove(&stored, rows[i][1]);
		value_remove(value_get(&stored, "metadata"), "annotations");
		CHECK(reconcile_again(&a, &o, &stored, &next));
		CHECK(value_count(value_get(&next, rows[i][1])) > 0);
	}
}

TEST(bootstrap, keeps_aggregated_rules)
{
	struct bootstrap_object o;
	struct value stored, next;
	scoped_arena a = { 0 };

	o = find_object(&a, "/registry/clusterroles/view");
	stored = create_object(&a, &o);
	value_set(&a, &stored, "rules", value_list());
	CHECK(!reconcile_again(&a, &o, &stored, &next));
	value_remove(&stored, "aggregationRule");
	CHECK(reconcile_again(&a, &o, &stored, &next));
	CHECK_INT(value_count(value_path(&next, "aggregationRule.clusterRoleSelectors")), 1);
}

TEST(bootstrap, adds_subjects_and_replaces_a_changed_role_ref)
{
	struct bootstrap_object o;
	struct value stored, next;
	scoped_arena a = { 0 };

	o = find_object(&a, "/registry/clusterrolebindings/cluster-admin");
	stored = create_object(&a, &o);
	value_set(&a, &stored, "subjects",
		  parse_json(&a, "[{\"kind\":\"User\",\"apiGroup\":\"rbac.authorization.k8s.io\","
				 "\"name\":\"ann\"}]"));
	CHECK(reconcile_again(&a, &o, &stored, &next));
	CHECK_INT(value_count(value_get(&next, "subjects")), 2);
	CHECK_STR(value_cstr(&a, value_path(&next, "metadata.uid")), "uid");
	value_set(&a, value_get(&stored, "roleRef"), "name", value_str("view"));
	CHECK(reconcile_again(&a, &o, &stored, &next));
	CHECK_INT(value_count(value_get(&next, "subjects")), 1);
	CHECK_STR(value_cstr(&a, value_path(&next, "metadata.uid")), "new-uid");
}

TEST(bootstrap, replaces_the_spec_of_a_flow_schema_if_allowed)
{
	struct bootstrap_object o;
	struct value stored, next;
	scoped_arena a = { 0 };

	o = find_object(&a, "/registry/flowschemas/global-default");
	stored = create_object(&a, &o);
	CHECK_INT(value_integer(value_path(&stored, "metadata.generation")), 1);
	CHECK(!reconcile_again(&a, &o, &stored, &next));
	value_set(&a, value_get(&stored, "spec"), "matchingPrecedence", value_int(1));
	CHECK(reconcile_again(&a, &o, &stored, &next));
	CHECK_INT(value_integer(value_path(&next, "spec.matchingPrecedence")), 9900);
	CHECK_INT(value_integer(value_path(&next, "metadata.generation")), 2);
	value_set(&a, value_path(&stored, "metadata.annotations"),
		  "apf.kubernetes.io/autoupdate-spec", value_str("false"));
	CHECK(!reconcile_again(&a, &o, &stored, &next));
}
