/* SPDX-License-Identifier: Apache-2.0 */
/* Since when a user has had a right, for several pasts of a role and its bindings. */
#include "api/server/auth/grants.h"

#include "tests/unit/api_server/auth/auth_fixture.h"

#define NOW GRANT_NEVER

/* A ClusterRole if `role` is NULL, with `content` as its resource; else a binding to that user or group. */
struct version {
	int64_t from, until;
	const char *name, *content, *role, *ns;
};

static struct store_kv *store_version(struct arena *a, const struct version *v)
{
	const char *kind = v->role == NULL ? "ClusterRole"
			   : v->ns == NULL ? "ClusterRoleBinding"
					   : "RoleBinding";
	const struct type t = schema_type_gvk(BYTES_STR(RBAC_GROUP "/v1"), BYTES_STR(kind));
	scoped_buf json = { 0 }, key = { 0 }, stored = { 0 };
	struct store_kv *kv;
	struct value object;

	buf_printf(&json, "{\"metadata\":{\"name\":\"%s\",\"namespace\":\"%s\"},", v->name,
		   v->ns ?: "");
	if (v->role == NULL)
		buf_printf(&json,
			   "\"rules\":[{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"%"
			   "s\"]}]}",
			   v->content);
	else
		buf_printf(&json,
			   "\"roleRef\":{\"kind\":\"ClusterRole\",\"name\":\"%s\"},"
			   "\"subjects\":[{\"kind\":\"%s\",\"name\":\"%s\"}]}",
			   v->role, strcmp(v->content, "devs") == 0 ? "Group" : "User", v->content);
	CHECK_OK(codec_json_read(a, t, buf_bytes(&json), NULL, &object));
	kind_storage_key(t.schema, type_kind(t), v->ns ?: "", v->name, &key);
	codec_storage_write(t, NULL, &object, &stored);
	buf_add(&key, stored.data, stored.len);
	kv = arena_alloc(a, sizeof(*kv) + key.len);
	*kv = (struct store_kv){ .key_len = (uint32_t)(key.len - stored.len),
				 .value_len = (uint32_t)stored.len,
				 .mod_revision = v->from };
	memcpy(kv->data, key.data, key.len);
	return kv;
}

static int64_t read_revision(void *present, const char *key)
{
	return ((const struct store_kv *)map_get(present, BYTES_STR(key)))->mod_revision;
}

/* For ann of the group devs, who gets Secrets in shop. The namespace began at 5. */
static int64_t find_start(const struct version *versions)
{
	const struct user ann = { "ann", "", (const char *[]){ "devs" }, 1 };
	struct rbac_index *index = rbac_index_new();
	struct former_grants former = { 0 };
	struct rbac_snapshot *snapshot;
	struct map present = { 0 };
	scoped_arena a = { 0 };
	const struct attributes at = attributes_of(&a, "get", "", "secrets", "shop", "key");
	int64_t start;

	for (const struct version *v = versions; v->name != NULL; v++) {
		struct store_kv *kv = store_version(&a, v);

		if (v->until != NOW) {
			former_grants_add(&former, &ann, kv, v->until);
			continue;
		}
		map_set(&present, store_kv_key(kv), kv);
		rbac_index_put(index, store_kv_key(kv), store_kv_value(kv));
	}
	snapshot = rbac_index_snapshot(index);
	start = grants_find_start(&(struct grant_question){
		&ann, &at, snapshot, &former, read_revision, &present, .namespace_since = 5 });
	rbac_snapshot_unref(snapshot);
	rbac_index_free(index);
	former_grants_deinit(&former);
	map_deinit(&present);
	return start;
}

TEST(grants, a_right_reaches_back_to_its_last_break)
{
	const struct version role = { 1, NOW, "r", "secrets" };
	const struct version bound = { 20, NOW, "b", "ann", "r", "shop" };
	const struct {
		const char *what;
		int64_t start;
		struct version versions[5];
	} rows[] = {
		{ "no binding", GRANT_NEVER, { role } },
		{ "no role", GRANT_NEVER, { bound } },
		{ "a binding", 20, { role, bound } },
		{ "a later role", 30, { { 30, NOW, "r", "secrets" }, bound } },
		{ "a deleted binding", GRANT_NEVER, { role, { 10, 20, "b", "ann", "r", "shop" } } },
		{ "a changed binding", 10, { role, bound, { 10, 20, "b", "ann", "r", "shop" } } },
		{ "a gap", 20, { role, bound, { 10, 19, "b", "ann", "r", "shop" } } },
		{ "an added subject", 20, { role, bound, { 10, 20, "b", "bob", "r", "shop" } } },
		{ "an overlap", 10, { role, bound, { 10, 25, "old", "ann", "r", "shop" } } },
		{ "two bindings", 10, { role, bound, { 10, NOW, "c", "ann", "r", "shop" } } },
		{ "another namespace", 20, { role, bound, { 10, 25, "b", "ann", "r", "yard" } } },
		{ "a changed role",
		  20,
		  { { 30, NOW, "r", "*" }, { 1, 30, "r", "secrets" }, bound } },
		{ "an added rule", 30, { { 30, NOW, "r", "*" }, { 1, 30, "r", "pods" }, bound } },
		{ "a weaker role before",
		  20,
		  { role,
		    bound,
		    { 1, NOW, "view", "pods" },
		    { 10, 20, "b", "ann", "view", "shop" } } },
		{ "an earlier namespace", 5, { role, { 2, NOW, "b", "ann", "r", "shop" } } },
		{ "all namespaces", 2, { role, bound, { 2, 21, "b", "ann", "r" } } },
		{ "a group", 2, { role, { 2, NOW, "b", "devs", "r" } } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_STR(find_start(rows[i].versions) == rows[i].start ? "" : rows[i].what, "");
}
