/* SPDX-License-Identifier: Apache-2.0 */
/* Which credentials a revocation covers, their states, and the table of their uses. */
#include "api/server/credentials/records.h"
#include "api/server/credentials/uses.h"
#include "base/limits.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

#define ID    "0123456789abcdef0123456789abcdef"
#define UUID  "01234567-89ab-cdef-0123-456789abcdef"
#define NOW_S 1000000
#define DAY_S 86400

static Tripod__V1__Credential make_record(const char *id)
{
	Tripod__V1__Credential c = TRIPOD__V1__CREDENTIAL__INIT;

	c.id = (char *)id;
	c.user = (char *)"anna";
	return c;
}

/* Stored revocations name credentials by these ids, so no release may compute others. */
TEST(credentials, ids_never_change)
{
	static const char pem[] =
		"-----BEGIN CERTIFICATE-----\n"
		"MIIBNDCB2wIUDqPN8JwCxuBWHg8vLXTY9oN7AmIwCgYIKoZIzj0EAwIwHTEMMAoG\n"
		"A1UECgwDd2ViMQ0wCwYDVQQDDARhbm5hMB4XDTI3MDEwOTE1NTU1MloXDTI3MDEx\n"
		"MDE1NTU1MlowHTEMMAoGA1UECgwDd2ViMQ0wCwYDVQQDDARhbm5hMFkwEwYHKoZI\n"
		"zj0CAQYIKoZIzj0DAQcDQgAEcNBUbeesxr1rFcNLA3mTOOUYuBa1bp8CVw3UFNBO\n"
		"UaO08sj6RT5zIYT0+TncZ5aLaMdVmnLl9159/kO3QE+TmzAKBggqhkjOPQQDAgNI\n"
		"ADBFAiEAi+1eBuGJd/dD6osgqfi/vPCR92i+mQYaIiLPbKZFS4sCIAVca8u6xciB\n"
		"mLukcp6WfT3ZfluJG209XoIfxaSF7sZW\n"
		"-----END CERTIFICATE-----\n";
	const struct token_claims legacy = { .legacy = true };
	scoped_arena a = { 0 };
	struct tls_peer_id id;
	struct tls_peer peer;
	struct credential c;

	CHECK_OK(tls_peer_parse(BYTES_STR(pem), &a, &peer, &id));
	CHECK_STR(id.text, "bfd1ebb1c36329501d4f91a05de6c4d5");
	c = credential_of_join_token(BYTES_STR("abcdef.0123456789abcdef"), "");
	CHECK_STR(c.id, "a4b8b245ab28bc4f72dcaa0d9ba9f73d");
	c = credential_of_claims(
		&legacy, BYTES_STR("a.b.sssssssssssssssssssssssssssssssssssssssssssss"), "");
	CHECK_STR(c.id, "d64b93c9f1b60eb338e5cb415d6a36bd");
}

/* Keys and values as the first release with revocations has stored them. */
TEST(credentials, stored_revocations_hold)
{
	const struct credential by_id = { ID, "bob", 200 }, earlier = { "", "anna", 100 },
				later = { "", "anna", 101 }, recorded = { "a", "anna", 100 };
	struct fixture f;

	fixture_open(&f);
	fake_put_bytes(&f, "/tripod-credentials/revoked/ids/" ID,
		       BYTES_STR("\x0a\x20" ID "\x70\x64"));
	fake_put_bytes(&f, "/tripod-credentials/revoked/users/anna", BYTES_STR("\x70\x64"));
	fake_put_bytes(&f, "/tripod-credentials/known/a", BYTES_STR("\x68\x65"));
	CHECK(credential_is_revoked(f.store, &by_id));
	CHECK(credential_is_revoked(f.store, &earlier));
	CHECK(!credential_is_revoked(f.store, &later));
	CHECK(!credential_is_revoked(f.store, &recorded));
	fixture_close(&f);
}

TEST(credentials, the_id_of_a_token_is_its_whole_uuid)
{
	static const char *const cases[][2] = {
		{ UUID, ID },     { ID, ID }, { UUID "0", "" }, { "01234567-89ab", "" },
		{ "x" UUID, "" }, { "", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct credential c = { 0 };

		credential_set_token_id(&c, cases[i][0]);
		CHECK_STR(c.id, cases[i][1]);
	}
}

TEST(credentials, tokens_of_pods_and_short_ones_are_routine)
{
	static const struct {
		const char *ns, *account;
		int64_t lasts_s;
		bool of_pod, is_routine, ends_with_its_user;
	} cases[] = {
		{ "web", "ci", 3600, false, true, true },
		{ "web", "ci", 3601, false, false, true },
		{ "web", "ci", DAY_S, true, true, false },
		{ "web", "tripod-dashboard-view", 600, false, true, true },
		{ "kube-system", "tripod-dashboard-view", 600, false, false, true },
		{ "tripod-users", "anna", 600, false, false, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct token_claims claims = { .id = UUID,
						     .issued_s = NOW_S,
						     .expires_s = NOW_S + cases[i].lasts_s,
						     .ns = cases[i].ns,
						     .service_account = { true, cases[i].account,
									  "u" },
						     .pod = { cases[i].of_pod, "p", "u" } };
		const struct credential c = credential_of_claims(&claims, BYTES_STR("a.b.c"), "u");

		CHECK_INT(c.is_routine, cases[i].is_routine);
		CHECK_INT(credential_precedes(c.issued_s, NULL, NOW_S),
			  cases[i].ends_with_its_user);
	}
}

TEST(credentials, a_revoked_user_keeps_only_what_is_later_or_was_recorded)
{
	enum record { NONE, SEEN, ISSUED };
	static const struct {
		int64_t issued_s;
		enum record record;
		bool is_revoked;
	} cases[] = {
		{ NOW_S - 1, NONE, true },    { NOW_S, NONE, true },
		{ NOW_S + 1, NONE, false },   { NOW_S - 1, SEEN, true },
		{ NOW_S - 1, ISSUED, false }, { CREDENTIAL_NO_TIME, NONE, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct credential c = { ID, "anna", cases[i].issued_s },
					other = { ID, "ann", cases[i].issued_s };
		Tripod__V1__Credential record = make_record(ID), user = make_record("");
		struct fixture f;

		fixture_open(&f);
		record.recorded_s = cases[i].record == ISSUED ? NOW_S : 0;
		if (cases[i].record != NONE)
			fake_put_bytes(&f, KNOWN_CREDENTIALS_PREFIX ID,
				       credential_pack(&f.arena, &record));
		CHECK(!credential_is_revoked(f.store, &c));
		user.revoked_s = NOW_S;
		fake_put_bytes(&f, REVOKED_USERS_PREFIX "anna", credential_pack(&f.arena, &user));
		CHECK_INT(credential_is_revoked(f.store, &c), cases[i].is_revoked);
		CHECK(!credential_is_revoked(f.store, &other));
		fake_put_bytes(&f, REVOKED_CREDENTIALS_PREFIX ID, BYTES_STR("damaged"));
		CHECK(credential_is_revoked(f.store, &c));
		fixture_close(&f);
	}
}

TEST(credentials, a_damaged_revocation_of_a_long_name_still_holds)
{
	struct credential c = { ID, NULL, NOW_S };
	struct fixture f;

	fixture_open(&f);
	c.user = arena_printf(&f.arena, "%0300d", 1);
	fake_put_bytes(&f, arena_printf(&f.arena, REVOKED_USERS_PREFIX "%s", c.user),
		       BYTES_STR("\xff"));
	CHECK(credential_is_revoked(f.store, &c));
	fixture_close(&f);
}

TEST(credentials, states_and_the_end_of_records)
{
	static const struct {
		int64_t revoked_s, expires_s;
		bool has_signer, has_holder;
		Tripod__V1__Credential__State state;
		bool is_obsolete;
	} cases[] = {
		{ 0, 0, true, true, CREDENTIAL_STATE(VALID), false },
		{ 0, NOW_S, true, true, CREDENTIAL_STATE(VALID), false },
		{ 0, NOW_S - DAY_S, true, true, CREDENTIAL_STATE(EXPIRED), false },
		{ 0, NOW_S - DAY_S - 1, true, true, CREDENTIAL_STATE(EXPIRED), true },
		{ 0, 0, false, true, CREDENTIAL_STATE(VOID), false },
		{ 0, 0, true, false, CREDENTIAL_STATE(VOID), true },
		{ 1, NOW_S - 1, false, true, CREDENTIAL_STATE(REVOKED), false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct credential_facts facts = { NOW_S, cases[i].has_signer,
							cases[i].has_holder };
		Tripod__V1__Credential c = make_record(ID);

		c.revoked_s = cases[i].revoked_s;
		c.expires_s = cases[i].expires_s;
		CHECK_INT(credential_judge(&c, &facts), cases[i].state);
		CHECK_INT(credential_is_obsolete(&c, &facts), cases[i].is_obsolete);
	}
}

TEST(credentials, a_renewal_brings_its_signer_and_loses_nothing)
{
	Tripod__V1__Credential first = make_record(ID), renewed = make_record(ID), merged;

	first.issued_s = first.recorded_s = 10;
	first.expires_s = 900;
	first.signer = (char *)"old";
	first.machine = (char *)"m1";
	renewed.issued_s = renewed.used_s = 20;
	renewed.expires_s = 500;
	renewed.signer = (char *)"new";
	merged = first;
	CHECK(credential_merge(&merged, &renewed));
	CHECK(!credential_merge(&merged, &renewed));
	CHECK(!credential_merge(&merged, &first));
	CHECK_STR(merged.signer, "new");
	CHECK_STR(merged.machine, "m1");
	CHECK_INT(merged.expires_s, 900);
	CHECK_INT(merged.recorded_s, 10);
	CHECK_INT(merged.used_s, 20);
}

TEST(credentials, every_kind_has_a_name)
{
	for (unsigned i = 0; i < tripod__v1__credential__kind__descriptor.n_values; i++)
		CHECK(strcmp(credential_kind_name(i), "unknown") != 0);
}

static void count_call(void *data)
{
	++*(unsigned *)data;
}

TEST(credentials, constant_use_is_news_every_ten_seconds)
{
	const struct credential c = { ID, "anna", 0 }, renewed = { ID, "anna", 1 };
	struct credential_uses *u = credential_uses_new();
	Tripod__V1__Credential record = make_record(ID);
	scoped_arena a = { 0 };
	unsigned calls = 0;

	credential_uses_watch(u, count_call, &calls);
	CHECK(!credential_uses_touch(u, &c, 7, NOW_S));
	record.used_s = NOW_S;
	credential_uses_add(u, &record, true);
	for (int64_t s = 0; s <= 30; s++) {
		CHECK(credential_uses_touch(u, &c, 7, NOW_S + s));
		CHECK_INT(credential_uses_take_news(u, &a).n_credential, s % 10 == 0);
	}
	CHECK_INT(calls, 4);
	CHECK(!credential_uses_touch(u, &renewed, 7, NOW_S));
	CHECK(credential_uses_repeat(u, &c, 7, NOW_S));
	CHECK(!credential_uses_repeat(u, &c, 8, NOW_S));
	CHECK(!credential_uses_repeat(u, &renewed, 7, NOW_S));
	credential_uses_forget(u, ID, NOW_S + 29);
	CHECK_INT(credential_uses_list(u, &a).credential[0]->used_s, NOW_S + 30);
	credential_uses_forget(u, ID, NOW_S + 30);
	CHECK_INT(credential_uses_list(u, &a).n_credential, 0);
	credential_uses_free(u);
}

TEST(credentials, a_full_table_forgets_the_oldest_use)
{
	struct credential_uses *u = credential_uses_new();
	Tripod__V1__CredentialList list;
	scoped_arena a = { 0 };

	for (int i = 0; i <= LIMIT_CREDENTIAL_USES; i++) {
		Tripod__V1__Credential record = make_record(arena_printf(&a, "%032x", i));

		record.used_s = NOW_S + i;
		credential_uses_add(u, &record, false);
	}
	list = credential_uses_list(u, &a);
	CHECK_INT(list.n_credential, LIMIT_CREDENTIAL_USES);
	for (size_t i = 0; i < list.n_credential; i++)
		CHECK(list.credential[i]->used_s > NOW_S);
	CHECK_INT(credential_uses_take_news(u, &a).n_credential, 0);
	credential_uses_free(u);
}
