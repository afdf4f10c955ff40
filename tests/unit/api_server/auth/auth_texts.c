/* SPDX-License-Identifier: Apache-2.0 */
/* The syntax of names and tokens, at its limits. */
#include "api/server/auth/authn_token.h"
#include "api/server/auth/token.h"
#include "tests/unit/tables.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

static struct arena a;

TEST(authn_user, service_accounts_and_nodes_have_dns_names)
{
	const struct {
		const char *name;
		bool is_subdomain, is_label;
	} rows[] = {
		{ "az-09", true, true },
		{ "a.b", true },
		{ "" },
		{ "A" },
		{ "a:b" },
		{ "-a" },
		{ "a-" },
		{ ".a" },
		{ "a." },
		{ "a..b" },
		{ "a-.b" },
		{ "a.-b" },
		{ arena_printf(&a, "%063d", 0), true, true },
		{ arena_printf(&a, "%064d", 0), true },
		{ arena_printf(&a, "%0253d", 0), true },
		{ arena_printf(&a, "%0254d", 0) },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *node = arena_printf(&a, "system:node:%s", rows[i].name), *ns, *name;
		const char *account = arena_printf(&a, "system:serviceaccount:a:%s", rows[i].name);
		const char *in_ns = arena_printf(&a, "system:serviceaccount:%s:a", rows[i].name);

		if ((user_names_node(node) != NULL) != rows[i].is_subdomain ||
		    user_is_service_account(&a, account, &ns, &name) != rows[i].is_subdomain ||
		    user_is_service_account(&a, in_ns, &ns, &name) != rows[i].is_label)
			test_fail(__FILE__, __LINE__, "'%s'", rows[i].name);
	}
}

/* Kubernetes' pattern for the part after the prefix is [a-z0-9:-]{0,255}[a-z0-9]. */
TEST(authn_bootstrap, extra_groups_are_names_below_the_prefix)
{
	const struct {
		const char *name;
		bool valid;
	} rows[] = {
		{ "a", true },
		{ "-az:09", true },
		{ "" },
		{ "a-" },
		{ "a:" },
		{ "A" },
		{ "a,system:authenticated:a" },
		{ arena_printf(&a, "%0256d", 0), true },
		{ arena_printf(&a, "%0257d", 0) },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct value *secret =
			YAML(&a,
			     "{type: bootstrap.kubernetes.io/token, data: {token-id: i, "
			     "token-secret: s, usage-bootstrap-authentication: 'true', "
			     "auth-extra-groups: 'system:bootstrappers:%s'}}",
			     rows[i].name);
		struct user u;

		if (bootstrap_token_check(&a, secret, BYTES_STR("i"), BYTES_STR("s"), 0, &u) !=
		    rows[i].valid)
			test_fail(__FILE__, __LINE__, "'%s'", rows[i].name);
	}
}

TEST(token_jwt, no_position_of_a_token_takes_a_foreign_character)
{
	static const char good[] = "eyAgIH0.eyAgIH0.AAAAAA"; /* Two empty objects. */
	struct token t;

	CHECK_OK(token_parse(&a, BYTES_STR(good), &t));
	for (size_t i = 0; good[i] != '\0'; i++) {
		char *text = arena_strdup(&a, good);

		text[i] = '+';
		CHECK_ERR(token_parse(&a, BYTES_STR(text), &t), ERR_UNAUTHORIZED);
	}
}

/* RFC 7519, section 2: NumericDate. */
TEST(token_jwt, a_time_is_a_number_that_may_have_a_fraction)
{
	static const struct {
		const char *text;
		int64_t seconds;
	} rows[] = {
		{ "17", 17 },
		{ "17.9", 17 },
		{ "1.7e9", 1700000000 },
		{ "\"17\"", TOKEN_NO_TIME },
		{ "1e15", TOKEN_NO_TIME },
		{ "-1e15", TOKEN_NO_TIME },
		{ "1e300", TOKEN_NO_TIME },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *claims = arena_printf(&a, "{\"exp\":%s}", rows[i].text);
		scoped_buf text = { 0 };
		struct token t;

		buf_add_str(&text, "e30.");
		base64url_encode(BYTES_STR(claims), &text);
		buf_add_str(&text, ".");
		CHECK_OK(token_parse(&a, buf_bytes(&text), &t));
		CHECK_INT(t.claims.expires_s, rows[i].seconds);
	}
}

TEST(flow_client, a_sender_without_a_name_counts_by_its_address)
{
	/* The user, the client that it counts as, and the group of that client. */
	static const char *const rows[][3] = {
		{ "jo", "jo", "" },
		{ "system:serviceaccount:a:b", "system:serviceaccount:a:b",
		  "system:serviceaccount:a" },
		{ "system:anonymous", "system:anonymous:7", "system:anonymous" },
		{ "", "system:anonymous:7", "system:anonymous" },
		{ NULL, "system:anonymous:7", "system:anonymous" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct api_request r = { .a = &a, .user.name = rows[i][0], .flow.source = 7 };
		const struct flow_client c = flow_client_of_sender(&r);

		CHECK_STR(c.name, rows[i][1]);
		CHECK_STR(arena_strndup(&a, c.name, c.group_len), rows[i][2]);
		r.impersonator.name = "boss";
		CHECK_STR(flow_client_of_sender(&r).name, "boss");
	}
}
