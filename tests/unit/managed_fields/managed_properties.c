/* SPDX-License-Identifier: Apache-2.0 */
/* Properties of server-side apply that hold for random objects of every kind. */
#include "api/machinery/patch/apply.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/patch/managed_fields.h"
#include "tests/lib/test.h"
#include "tests/unit/api_machinery/sample.h"

#define ROUNDS 400

static const enum k8s_message types[] = {
	K8S_CORE_V1_POD,           K8S_CORE_V1_SERVICE,      K8S_CORE_V1_NODE,
	K8S_CORE_V1_CONFIG_MAP,    K8S_CORE_V1_SECRET,       K8S_CORE_V1_PERSISTENT_VOLUME,
	K8S_APPS_V1_DEPLOYMENT,    K8S_APPS_V1_STATEFUL_SET, K8S_BATCH_V1_CRON_JOB,
	K8S_NETWORKING_V1_INGRESS, K8S_RBAC_V1_CLUSTER_ROLE, K8S_APPS_V1_CONTROLLER_REVISION,
};

struct round {
	struct arena a;
	struct rng rng;
	struct type t;
};

static void open_random(struct round *r, uint64_t n)
{
	rng_seed(&r->rng, test_seed() + n);
	arena_init(&r->a, 0);
	r->t = type_builtin(types[n % ARRAY_SIZE(types)]);
}

/* Removes members that tracking treats specially. */
static void remove_special(struct round *r, struct value *v)
{
	struct value *meta = value_need_object(&r->a, v, "metadata");

	value_remove(meta, "managedFields");
	value_remove(v, "kind");
	value_remove(v, "apiVersion");
}

/* Removes duplicate items of lists with keys, which validation rejects. */
static void drop_repeated(struct round *r, struct apply_schema p, struct value *v)
{
	struct apply_schema inner;
	struct apply_items items;
	struct value kept = value_list();
	bool named;

	for (uint32_t i = 0; v->type == VALUE_OBJECT && i < v->len; i++) {
		if (p.form != APPLY_LEAF && p.form != APPLY_LIST &&
		    apply_schema_of_member(&p, value_member_at(v, i), &inner, &named))
			drop_repeated(r, inner, &value_member_at(v, i)->value);
	}
	if (v->type != VALUE_LIST || p.form != APPLY_LIST)
		return;
	inner = apply_schema_of_element(&p);
	for (uint32_t i = 0; i < v->len; i++)
		drop_repeated(r, inner, value_item(v, i));
	if (p.atomic)
		return;
	apply_index(&r->a, &p, v, &items);
	for (uint32_t i = 0; i < items.count; i++) {
		if (apply_find(&items, &items.items[i].element) == &items.items[i])
			value_append(&r->a, &kept, *items.items[i].value);
	}
	*v = kept;
}

static void random_object(struct round *r, int fill, struct value *ret)
{
	size_t longest;

	*ret = sample_object(&r->a, &r->rng, r->t, fill, 6);
	remove_special(r, ret);
	drop_repeated(r, apply_schema_of_object(r->t), ret);
	CHECK(apply_check(&r->a, r->t, ret, &longest) == NULL);
}

static struct managed_update make_update(const char *manager, const char *operation)
{
	return (struct managed_update){ .manager = manager,
					.operation = operation,
					.subresource = "",
					.time = "2026-01-01T00:00:00Z" };
}

static const struct field_set *owned_fields(struct round *r, const struct value *object,
					    const char *manager)
{
	const struct value *list = value_path(object, "metadata.managedFields");
	const struct field_set *out = NULL;

	for (size_t i = 0; i < value_count(list); i++) {
		const struct value *e = value_at(list, i);
		const struct field_set *s;

		if (manager != NULL && !value_is(value_get(e, "manager"), manager))
			continue;
		CHECK_OK(field_set_read(&r->a, value_get(e, "fieldsV1"), &s));
		out = field_set_union(&r->a, out, s);
	}
	return out;
}

static const char *print_set(struct round *r, const struct field_set *s)
{
	scoped_buf out = { 0 };

	field_set_write(s, &out);
	return arena_strndup(&r->a, (const char *)out.data, out.len);
}

static const struct field_set *without_managed(struct round *r, const struct field_set *s)
{
	static const char *const names[] = { "metadata.name",
					     "metadata.namespace",
					     "metadata.creationTimestamp",
					     "metadata.selfLink",
					     "metadata.uid",
					     "metadata.generation",
					     "metadata.managedFields",
					     "metadata.resourceVersion",
					     "status" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		s = field_set_without(&r->a, s, names[i]);
	return field_set_difference(&r->a, s, field_set_path(&r->a, "metadata"));
}

/* Fails with the content of the set if it is not empty. */
static void check_none(struct round *r, const struct field_set *s, const char *what)
{
	if (s != NULL)
		test_fail(__FILE__, __LINE__, "%s: %s: %s", type_name(r->t), what, print_set(r, s));
}

/* After any number of updates, the entries together own every field that differs from an empty
 * object. */
TEST(managed_properties, entries_cover_every_field)
{
	for (uint64_t n = 0; n < ROUNDS; n++) {
		struct round r;
		struct value live, v;
		struct managed_update u = make_update("first", "Update");
		struct apply_difference d;
		const struct field_set *want, *missing;

		open_random(&r, n);
		random_object(&r, 300, &live);
		value_remove(value_get(&live, "metadata"), "uid");
		managed_fields_track(&r.a, r.t, NULL, &live, &u);
		for (int i = 0; i < 4 && value_path(&live, "metadata.managedFields") != NULL; i++) {
			random_object(&r, 300, &v);
			u.manager = arena_printf(&r.a, "m%d", (int)rng_below(&r.rng, 3));
			managed_fields_track(&r.a, r.t, &live, &v, &u);
			live = v;
		}
		apply_compare(&r.a, r.t, NULL, &live, &d);
		want = without_managed(&r, field_set_union(&r.a, d.added, d.modified));
		missing = value_path(&live, "metadata.managedFields") == NULL
				  ? NULL
				  : field_set_difference(&r.a, want, owned_fields(&r, &live, NULL));
		check_none(&r, missing, "nobody owns");
		arena_deinit(&r.a);
	}
}

/* No difference between both as Go types. */
static void check_same(struct round *r, const struct value *x, const struct value *y)
{
	struct apply_difference d;

	apply_compare(&r->a, r->t, x, y, &d);
	check_none(r, d.added, "added");
	check_none(r, d.removed, "removed");
	check_none(r, d.modified, "modified");
}

TEST(managed_properties, applying_twice_is_applying_once)
{
	for (uint64_t n = 0; n < ROUNDS; n++) {
		struct round r;
		struct value live, applied, once, twice;
		struct managed_update u = make_update("m", "Update");

		open_random(&r, n);
		random_object(&r, 200, &live);
		random_object(&r, 200, &applied);
		value_remove(value_get(&live, "metadata"), "uid");
		managed_fields_track(&r.a, r.t, NULL, &live, &u);
		u = make_update("a", "Apply");
		CHECK_OK(managed_fields_apply(&r.a, r.t, &live, &applied, &u, true, &once));
		CHECK_OK(managed_fields_apply(&r.a, r.t, &once, &applied, &u, false, &twice));
		check_none(&r,
			   field_set_difference(&r.a, owned_fields(&r, &once, NULL),
						owned_fields(&r, &twice, NULL)),
			   "owned once");
		check_none(&r,
			   field_set_difference(&r.a, owned_fields(&r, &twice, NULL),
						owned_fields(&r, &once, NULL)),
			   "owned twice");
		check_none(&r,
			   field_set_difference(&r.a, owned_fields(&r, &once, "m"),
						owned_fields(&r, &twice, "m")),
			   "lost by m");
		check_same(&r, &once, &twice);
		CHECK(value_equal(&r.a, &once, &twice));
		/* The merged object contains the applied fields, owned by the applier. */
		check_none(&r,
			   field_set_difference(
				   &r.a, without_managed(&r, apply_field_set(&r.a, r.t, &applied)),
				   owned_fields(&r, &once, "a")),
			   "not the applier's");
		live = apply_merge(&r.a, r.t, &once, &applied);
		check_same(&r, &once, &live);
		arena_deinit(&r.a);
	}
}

/* Applying something and then nothing restores the object. */
TEST(managed_properties, applying_nothing_removes_all_applied_fields)
{
	for (uint64_t n = 0; n < ROUNDS; n++) {
		struct round r;
		struct value applied, nothing, once, twice;
		struct managed_update u = make_update("a", "Apply");

		open_random(&r, n);
		random_object(&r, 200, &applied);
		nothing = value_object();
		value_need_object(&r.a, &nothing, "metadata");
		CHECK_OK(managed_fields_apply(&r.a, r.t, NULL, &applied, &u, false, &once));
		CHECK_OK(managed_fields_apply(&r.a, r.t, &once, &nothing, &u, false, &twice));
		check_none(&r, owned_fields(&r, &twice, NULL), "still owned");
		check_none(&r, without_managed(&r, apply_field_set(&r.a, r.t, &twice)),
			   "still there");
		arena_deinit(&r.a);
	}
}

/* Two appliers of different fields never conflict, in either order. */
TEST(managed_properties, appliers_of_different_fields_commute)
{
	for (uint64_t n = 0; n < ROUNDS; n++) {
		struct round r;
		struct value x, y, first, both, back;
		struct managed_update u = make_update("x", "Apply");
		struct managed_update v = make_update("y", "Apply");

		open_random(&r, n);
		random_object(&r, 150, &x);
		random_object(&r, 150, &y);
		y = apply_prune(&r.a, r.t, &y,
				apply_with_parents(&r.a, r.t, apply_field_set(&r.a, r.t, &x)),
				NULL);
		CHECK_OK(managed_fields_apply(&r.a, r.t, NULL, &x, &u, false, &first));
		CHECK_OK(managed_fields_apply(&r.a, r.t, &first, &y, &v, false, &both));
		CHECK_OK(managed_fields_apply(&r.a, r.t, &both, &x, &u, false, &back));
		check_same(&r, &both, &back);
		check_none(&r,
			   field_set_difference(&r.a,
						without_managed(&r, apply_field_set(&r.a, r.t, &x)),
						owned_fields(&r, &back, "x")),
			   "lost by x");
		arena_deinit(&r.a);
	}
}

/* Merging an object with itself and removing nothing change nothing. */
TEST(managed_properties, merging_with_itself_and_removing_nothing_change_nothing)
{
	for (uint64_t n = 0; n < ROUNDS; n++) {
		struct round r;
		struct value v, got;

		open_random(&r, n);
		random_object(&r, 300, &v);
		got = apply_merge(&r.a, r.t, &v, &v);
		CHECK(value_equal(&r.a, &v, &got));
		got = apply_prune(&r.a, r.t, &v, NULL, NULL);
		CHECK(value_equal(&r.a, &v, &got));
		got = apply_prune(&r.a, r.t, &v,
				  apply_with_parents(&r.a, r.t, apply_field_set(&r.a, r.t, &v)),
				  NULL);
		CHECK(value_count(&got) == 0);
		arena_deinit(&r.a);
	}
}

/* Reading an object from the store is no change, however zero values are encoded. */
TEST(managed_properties, reading_from_the_store_changes_nothing)
{
	for (uint64_t n = 0; n < ROUNDS; n++) {
		struct round r;
		struct value v, stored;
		scoped_buf bytes = { 0 };

		open_random(&r, n);
		v = sample_object(&r.a, &r.rng, r.t, 300, 6);
		stored = value_copy(&r.a, &v);
		codec_protobuf_write(r.t, &stored, &bytes);
		CHECK_OK(codec_protobuf_read(&r.a, r.t, buf_bytes(&bytes), true, &stored));
		check_same(&r, &stored, &v);
		check_same(&r, &v, &stored);
		arena_deinit(&r.a);
	}
}

/* An apply that gives up no field does not prune. Giving up one that no object has makes it prune. */
TEST(managed_properties, pruning_nothing_changes_nothing)
{
	const struct managed_update apply = make_update("m", "Apply");

	for (uint64_t n = 0; n < ROUNDS; n++) {
		struct value start, applied, live, skipped, pruned, *entries;
		const struct field_set *own;
		struct round r;

		open_random(&r, n);
		random_object(&r, 300, &start);
		random_object(&r, 300, &applied);
		CHECK_OK(managed_fields_apply(&r.a, r.t, &start, &applied, &apply, true, &live));
		own = owned_fields(&r, &live, "m");
		if (own != NULL) {
			entries = value_path(&live, "metadata.managedFields");
			entries->len = 1; /* The fields of `start` have no owner, like defaults. */
			CHECK_OK(managed_fields_apply(&r.a, r.t, &live, &applied, &apply, true,
						      &skipped));
			own = field_set_union(&r.a, own, field_set_path(&r.a, "absent"));
			value_set(&r.a, value_items(entries), "fieldsV1",
				  sample_json(&r.a, print_set(&r, own)));
			CHECK_OK(managed_fields_apply(&r.a, r.t, &live, &applied, &apply, true,
						      &pruned));
			CHECK(value_equal(&r.a, &skipped, &pruned));
		}
		arena_deinit(&r.a);
	}
}
