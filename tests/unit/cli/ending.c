/* SPDX-License-Identifier: Apache-2.0 */
/* ending_step.c and disk_keys.c */
#include "cli/access/ending.h"

#include "api/machinery/codec/json.h"
#include "cli/access/account.h"
#include "cli/access/disk_keys.h"
#include "tests/lib/test.h"

#define LOGIN ACCOUNT_DASHBOARD_USER "view"

/* The first is the stolen one. A credential may come before its issuer's. */
static const struct {
	const char *id, *user, *issuer, *secret;
	Tripod__V1__Credential__Kind kind;
	int64_t recorded_s, used_s;
	Tripod__V1__Credential__State state;
} credentials[] = {
	{ "own", "alice", "root", "", CREDENTIAL_KIND(CERTIFICATE), 1000, 5000 },
	{ "grandchild", "eve", "mallory", "", CREDENTIAL_KIND(CERTIFICATE), 4500, 0 },
	{ "expired", "mallory", "alice", "", CREDENTIAL_KIND(CERTIFICATE), 4000, 4500,
	  CREDENTIAL_STATE(EXPIRED) },
	{ "colleague", "anna", "alice", "", CREDENTIAL_KIND(CERTIFICATE), 2000, 9000 },
	{ "other", "bob", "root", "", CREDENTIAL_KIND(CERTIFICATE), 4000, 9000 },
	{ "by-account", "robot3", "system:serviceaccount:web:a", "", CREDENTIAL_KIND(TOKEN), 4000,
	  0 },
	{ "login", LOGIN, "alice", "", CREDENTIAL_KIND(DASHBOARD), 1500, 1500 },
	{ "other-login", LOGIN, "bob", "", CREDENTIAL_KIND(DASHBOARD), 4000, 9000 },
	{ "join", "system:bootstrap:a", "", "kube-system/a", CREDENTIAL_KIND(JOIN), 0, 9000 },
	{ "web-secret", "robot", "", "web/ci", CREDENTIAL_KIND(SECRET), 0, 9000 },
	{ "shop-secret", "robot2", "", "webshop/ci", CREDENTIAL_KIND(SECRET), 0, 9000 },
};

static Tripod__V1__CredentialList make_list(struct arena *a)
{
	Tripod__V1__CredentialList list = TRIPOD__V1__CREDENTIAL_LIST__INIT;

	list.credential = arena_alloc(a, ARRAY_SIZE(credentials) * sizeof(void *));
	for (size_t i = 0; i < ARRAY_SIZE(credentials); i++) {
		Tripod__V1__Credential *c = ARENA_NEW(a, Tripod__V1__Credential);

		tripod__v1__credential__init(c);
		c->id = (char *)credentials[i].id;
		c->user = (char *)credentials[i].user;
		c->issuer = (char *)credentials[i].issuer;
		c->secret = (char *)credentials[i].secret;
		c->kind = credentials[i].kind;
		c->recorded_s = credentials[i].recorded_s;
		c->used_s = credentials[i].used_s;
		c->state = credentials[i].state;
		list.credential[list.n_credential++] = c;
	}
	return list;
}

/* In the order of the table. */
static const char *join_ids(struct arena *a, const Tripod__V1__CredentialList *list)
{
	const char *text = "";

	for (size_t i = 0; i < ARRAY_SIZE(credentials); i++)
		for (size_t k = 0; k < list->n_credential; k++)
			if (strcmp(list->credential[k]->id, credentials[i].id) == 0)
				text = arena_printf(a, "%s%s ", text, credentials[i].id);
	return text;
}

TEST(ending, follows_what_was_issued_since_the_theft_and_what_could_be_read)
{
	static const struct {
		int64_t since_s;
		const char *reads; /* A namespace; "" = all. */
		const char *ended, *staying;
	} cases[] = {
		{ 0, "none", "own grandchild colleague login ", "" },
		{ 3000, "none", "own grandchild login ", "colleague " },
		{ 0, "",
		  "own grandchild colleague by-account login other-login join web-secret "
		  "shop-secret ",
		  "" },
		{ 3000, "web", "own grandchild by-account login web-secret ", "colleague " },
		{ 3000, "",
		  "own grandchild other by-account login other-login join web-secret shop-secret ",
		  "colleague " },
		{ 5600, "web", "own login web-secret ", "colleague " },
		{ 5601, "", "own login other-login join ", "colleague " },
		{ ENDING_NEVER, "", "own login join ", "colleague " },
		{ ENDING_NEVER, "web", "own login ", "colleague " },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const Tripod__V1__CredentialList all = make_list(&a);
		const Tripod__V1__CredentialList own = { .n_credential = 1,
							 .credential = all.credential };
		struct ending_facts facts = { &own, &all, .since_s = cases[i].since_s,
					      .reads_all = cases[i].reads[0] == '\0',
					      .namespaces = value_object() };
		struct ending_plan plan;

		value_set(&a, &facts.namespaces, cases[i].reads, value_null());
		plan = ending_decide(&a, &facts);
		CHECK_STR(join_ids(&a, &plan.ended), cases[i].ended);
		CHECK_STR(join_ids(&a, &plan.staying), cases[i].staying);
	}
}

TEST(ending, a_disk_has_the_keys_of_its_highest_role)
{
	static const struct {
		const char *member, *node; /* The Node as JSON. */
		bool witness;
		enum disk_role role;
		unsigned keys;
	} cases[] = {
		{ "m", "null", false, DISK_MASTER, DISK_KEYS },
		{ "",
		  "{\"metadata\":{\"labels\":{\"node-role.kubernetes.io/control-plane\":\"\"}}}",
		  false, DISK_MASTER, DISK_KEYS },
		{ "w", "{}", true, DISK_WITNESS, 1 },
		{ "", "{}", false, DISK_NODE, 0 },
		{ "", "null", false, DISK_UNKNOWN, DISK_KEYS },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const Tripod__V1__Machine m = { .member = (char *)cases[i].member,
						.witness = cases[i].witness };
		scoped_arena a = { 0 };
		unsigned keys = 0;
		struct value node;

		CHECK_OK(json_parse(&a, BYTES_STR(cases[i].node), &node));
		CHECK_INT(disk_find_role(&m, &node), cases[i].role);
		for (enum disk_key key = 0; key < DISK_KEYS; key++)
			keys += disk_has_key(cases[i].role, key);
		CHECK_INT(keys, cases[i].keys);
	}
}

TEST(ending, a_binding_names_a_suspect)
{
	static const struct {
		const char *user, *kind, *name, *ns;
		bool is_bound;
	} cases[] = {
		{ "anna", "User", "anna", "", true },
		{ "anna", "User", "web", "", false },
		{ "anna", "Group", "web", "", true },
		{ "anna", "Group", "anna", "", false },
		{ "anna", "ServiceAccount", "anna", "", false },
		{ "system:serviceaccount:shop:ci", "ServiceAccount", "ci", "", true },
		{ "system:serviceaccount:shop:ci", "ServiceAccount", "ci", "blog", false },
		{ "system:serviceaccount:blog:ci", "ServiceAccount", "ci", "", false },
		{ "system:serviceaccount:blog:ci", "ServiceAccount", "ci", "blog", true },
		{ "system:serviceaccount:blog:ci", "User", "system:serviceaccount:blog:ci", "",
		  true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const char *text =
			arena_printf(&a,
				     "{\"metadata\":{\"namespace\":\"shop\"},\"subjects\":"
				     "[{\"kind\":\"%s\",\"name\":\"%s\",\"namespace\":\"%s\"}]}",
				     cases[i].kind, cases[i].name, cases[i].ns);
		struct value binding, groups = value_list();

		value_append(&a, &groups, value_str("web"));
		CHECK_OK(json_parse(&a, BYTES_STR(text), &binding));
		CHECK_INT(ending_is_bound(&binding, cases[i].user, &groups), cases[i].is_bound);
	}
}
