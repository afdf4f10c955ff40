/* SPDX-License-Identifier: Apache-2.0 */
/* Tests of the table of clients with certificates of an earlier CA. */
#include "api/server/auth/old_certificates.h"

#include "base/limits.h"
#include "tests/lib/test.h"

static void note_user(struct old_certificates *o, const char *user, uint64_t authority,
		      int64_t now_s)
{
	const struct tls_peer peer = { .verified = true,
				       .common_name = user,
				       .authority_id = authority };

	old_certificates_note(o, &peer, now_s);
}

TEST(old_certificates, only_clients_of_an_earlier_ca_are_listed)
{
	struct old_certificates *o = old_certificates_new();
	const struct old_certificate *list;
	scoped_arena a = { 0 };
	size_t n;

	note_user(o, "too-early", 7, 10); /* The present CA is not known yet. */
	old_certificates_set_authority(o, 8);
	note_user(o, "new", 8, 11);
	note_user(o, "old", 7, 12);
	note_user(o, "old", 7, 13);
	list = old_certificates_list(o, &a, &n);
	CHECK_INT(n, 1);
	CHECK_STR(list[0].user, "old");
	CHECK_INT(list[0].seen_s, 13);
	old_certificates_set_authority(o, 9);
	old_certificates_list(o, &a, &n);
	CHECK_INT(n, 0);
	old_certificates_free(o);
}

TEST(old_certificates, those_seen_longest_ago_give_way)
{
	struct old_certificates *o = old_certificates_new();
	const struct old_certificate *list;
	scoped_arena a = { 0 };
	size_t n;

	old_certificates_set_authority(o, 8);
	for (int i = 0; i < LIMIT_OLD_CERTIFICATES + 5; i++)
		note_user(o, arena_printf(&a, "user-%d", i), 7, 100 + i);
	list = old_certificates_list(o, &a, &n);
	CHECK_INT(n, LIMIT_OLD_CERTIFICATES);
	for (size_t i = 0; i < n; i++)
		CHECK(list[i].seen_s >= 105);
	old_certificates_free(o);
}
