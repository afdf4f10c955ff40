/* SPDX-License-Identifier: Apache-2.0 */
/* How far a rule reaches (Kubernetes: rbac/validation), and how long a token lasts (pkg/serviceaccount). */
#include "api/server/auth/rbac.h"
#include "api/server/auth/token.h"
#include "tests/unit/tables.h"

#define CORE(resource) "apiGroups: [''], resources: ['" resource "']"
#define NAMED(names)   CORE("pods") ", resourceNames: [" names "]"
#define URL(path)      "nonResourceURLs: ['" path "']"

TEST(rbac_rule, covers_only_what_it_allows)
{
	static const struct {
		const char *held, *wanted;
		size_t missing;
	} rows[] = {
		{ CORE("*"), CORE("pods/log"), 0 },
		{ CORE("*/log"), CORE("pods/log"), 0 },
		{ CORE("*/log"), CORE("pods/exec"), 1 },
		{ CORE("*/log"), CORE("pods"), 1 },
		{ CORE("x/log"), CORE("pods/log"), 1 },
		{ CORE("pods"), CORE("pods/log"), 1 },
		{ CORE("pods/*"), CORE("pods/log"), 1 },
		{ CORE("pods"), CORE("*"), 1 },
		{ CORE("*"), "apiGroups: [a, b], resources: [c, d]", 4 },
		{ CORE("pods"), NAMED("a"), 0 },
		{ NAMED("a"), NAMED("a, b, c"), 2 },
		{ NAMED("'*'"), NAMED("a"), 1 },
		{ NAMED("a"), CORE("pods"), 1 },
		{ URL("*"), URL("/a"), 0 },
		{ URL("/a*"), URL("/a/*"), 0 },
		{ URL("/a/*"), URL("/a"), 1 },
		{ URL("/a"), URL("/ab"), 1 },
		{ URL(""), URL("/"), 1 },
		{ CORE("*"), URL("/a"), 1 },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct rbac_rules held =
			rbac_rules_read(&a, YAML(&a, "[{verbs: [get], %s}]", rows[i].held));
		const struct rbac_rules wanted =
			rbac_rules_read(&a, YAML(&a, "[{verbs: [get], %s}]", rows[i].wanted));

		if (rbac_rules_missing(&a, &held, &wanted, NULL).count != rows[i].missing)
			test_fail(__FILE__, __LINE__, "row %zu", i);
	}
}

TEST(token_claims, times_have_a_minute_of_leeway)
{
	static const struct {
		int64_t expires_s, not_before_s, issued_s;
		const char *refusal;
	} rows[] = {
		{ 40, 160, 160 },
		{ 40, TOKEN_NO_TIME, TOKEN_NO_TIME },
		{ TOKEN_NO_TIME, 0, 0, "no expiry" },
		{ 39, 0, 0, "has expired" },
		{ 200, 161, 0, "not valid yet" },
		{ 200, 0, 161, "could not be validated" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct token_claims c = { .expires_s = rows[i].expires_s,
						.not_before_s = rows[i].not_before_s,
						.issued_s = rows[i].issued_s };

		CHECK_REFUSAL(i, token_check_times(&c, 100), rows[i].refusal);
	}
}

static const struct token_object alive = { true, "u", TOKEN_NO_TIME };

static bool is_accepted(struct err *e)
{
	const bool accepted = e == NULL;

	err_free(e);
	return accepted;
}

TEST(token_claims, a_token_ends_with_each_object_that_it_is_bound_to)
{
	static const struct {
		struct token_object object;
		bool valid, legacy_valid;
	} rows[] = {
		{ { true, "u", TOKEN_NO_TIME }, true, true },
		{ { true, "u", 40 }, true },
		{ { true, "u", 39 } },
		{ { false, "u", TOKEN_NO_TIME } },
		{ { true, "new", TOKEN_NO_TIME } },
	};
	const struct token_ref ref = { true, "x", "u" };
	const struct token_secret secret = { alive, BYTES_STR("t") };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct token_claims c = { .ns = "a",
					  .service_account = ref,
					  .secret = ref,
					  .node = ref,
					  .subject = "system:serviceaccount:a:x" };
		const struct token_object *o = &rows[i].object;
		const bool valid = rows[i].valid;

		CHECK_INT(is_accepted(token_check_legacy(&c, secret.token, o, &secret)),
			  rows[i].legacy_valid);
		CHECK_INT(is_accepted(token_check_bound(&c, o, &alive, &alive, &alive, 100)),
			  valid);
		CHECK_INT(is_accepted(token_check_bound(&c, &alive, &alive, o, &alive, 100)),
			  valid);
		CHECK_INT(is_accepted(token_check_bound(&c, &alive, &alive, &alive, o, 100)),
			  valid);
		/* The token of a pod only mentions its node. */
		c.pod = ref;
		CHECK_INT(is_accepted(token_check_bound(&c, &alive, o, &alive, &alive, 100)),
			  valid);
		CHECK_OK(token_check_bound(&c, &alive, &alive, &alive, o, 100));
	}
}

TEST(token_claims, a_legacy_token_names_its_account_and_its_secret)
{
	const struct token_claims whole = { .ns = "a",
					    .service_account = { true, "x", "u" },
					    .secret = { true, "s", "" },
					    .subject = "system:serviceaccount:a:x" };
	struct token_claims rows[] = { whole, whole, whole, whole, whole };
	const struct token_secret secret = { alive, BYTES_STR("t") };

	rows[0].subject = "system:serviceaccount:b:x";
	rows[1].ns = "";
	rows[2].secret.given = false;
	rows[3].service_account.given = false;
	rows[4].service_account.uid = "";
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_REFUSAL(i, token_check_legacy(&rows[i], secret.token, &alive, &secret),
			      i == 0 ? "sub claim" : "name no service account or secret");
}
