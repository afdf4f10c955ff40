/* SPDX-License-Identifier: Apache-2.0 */
/* What the etcd API of a full cluster hides and refuses. */
#include "store/etcd/etcd_guard.h"

#include "store/etcd/etcd_error.h"
#include "tests/unit/store/etcd_server/etcd_fixture.h"

#define TO_THE_END "\\0"

static const struct etcd_guard plain = { .last_erasure = 10 };

static struct bytes read_end(const char *text)
{
	return strcmp(text, TO_THE_END) == 0 ? BYTES("\0", 1) : BYTES_STR(text);
}

/* A ring of generation 2 that encrypts the keys with these prefixes. */
static const struct keyring *make_ring(struct arena *a, const char *first, const char *second)
{
	Tripod__Encryption__Ring *content = ARENA_NEW(a, Tripod__Encryption__Ring);
	const struct keyring ring = { 2, content };

	content->n_rule = 2;
	content->rule = arena_alloc(a, 2 * sizeof(Tripod__Encryption__Rule *));
	for (size_t i = 0; i < 2; i++) {
		content->rule[i] = ARENA_NEW(a, Tripod__Encryption__Rule);
		content->rule[i]->prefix = binary_copy(a, BYTES_STR(i == 0 ? first : second));
		content->rule[i]->encrypt = true;
	}
	return arena_dup(a, &ring, sizeof(ring));
}

TEST(etcd_guard, refuses_writes_that_reach_the_keys_of_the_cluster)
{
	static const struct {
		const char *key, *end;
		bool is_refused;
	} rows[] = {
		{ "/registry/pods/a", "", true },
		{ "/registry/", "", true },
		{ "/registry", "", false },
		{ "/registrar", "", false },
		{ "/registry0", "", false },
		{ "/tripod/orders", "", true },
		{ "/tripod-hosts/1", "", true },
		{ "/tripods/a", "", false },
		{ "/tripod/upgrade", "", false },
		{ "/tripod/upgrade-plan", "", true },
		{ "/tripod/upgrade", "/tripod/upgradf", true },
		{ "a", "", false },
		{ "/", "0", true },
		{ "/registry", "/registry/", false },
		{ "/registry", "/registry/a", true },
		{ "/registry0", "/s", false },
		{ "/registry0", "/u", true },
		{ "/registry/zzz", "\xff", true },
		{ "a", TO_THE_END, false },
		{ "\x01", TO_THE_END, true },
		{ "/registry0", TO_THE_END, true },
		{ "/tripod0", TO_THE_END, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK(etcd_guard_check_write(BYTES_STR(rows[i].key), read_end(rows[i].end)) ==
		      (rows[i].is_refused ? &etcd_err_own_keys : NULL));
}

TEST(etcd_guard, hides_secrets_and_what_is_encrypted)
{
	static const struct {
		const char *key;
		bool without_ring, with_ring;
	} rows[] = {
		{ "/registry/secrets/kube-system/tripod-cluster-keys", true, true },
		{ "/registry/tripod-settings", true, true },
		{ "/registry/tripod-settings-history", true, true },
		{ "/registry/configmaps/a/b", false, true },
		{ "/registry/pods/a/secrets", false, false },
		{ "secrets", false, false },
	};
	scoped_arena a = { 0 };
	const struct keyring *ring = make_ring(&a, "/registry/configmaps/", "/registry/jobs/");

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		Tripod__Log__Range sorted = { .key = DATA(rows[i].key),
					      .target = TRIPOD__LOG__RANGE__TARGET__VALUE };

		CHECK_INT(etcd_guard_hides(NULL, BYTES_STR(rows[i].key)), rows[i].without_ring);
		CHECK_INT(etcd_guard_hides(ring, BYTES_STR(rows[i].key)), rows[i].with_ring);
		CHECK_INT(etcd_guard_check_range(&plain, &sorted) != NULL, rows[i].without_ring);
		CHECK_INT(etcd_guard_check_range(&(struct etcd_guard){ ring }, &sorted) != NULL,
			  rows[i].with_ring);
	}
}

TEST(etcd_guard, objects_from_before_an_erasure_count_as_compacted)
{
	static const struct {
		const char *key;
		int64_t revision;
		bool is_refused;
	} rows[] = {
		{ "/registry/pods/a/b", 9, true },
		{ "/registry/pods/a/b", 10, false },
		{ "/registry/pods/a/b", 0, false },
		{ "/elsewhere", 9, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const Tripod__Log__Range range = { .key = DATA(rows[i].key),
						   .revision = rows[i].revision };

		CHECK(etcd_guard_check_range(&plain, &range) ==
		      (rows[i].is_refused ? &etcd_err_compacted : NULL));
	}
}

TEST(etcd_guard, checks_the_nested_branch_of_a_transaction)
{
	Tripod__Log__Compare compare = { .key = DATA("/"), .range_end = DATA("0") };
	Tripod__Log__Put put = { .key = DATA("/elsewhere") };
	Tripod__Log__Op write = { .op_case = TRIPOD__LOG__OP__OP_PUT, .put = &put };
	Tripod__Log__Txn inner = { .n_compare = 1,
				   .compare = (Tripod__Log__Compare *[]){ &compare },
				   .n_success = 1,
				   .success = (Tripod__Log__Op *[]){ &write } };
	Tripod__Log__Op nested = { .op_case = TRIPOD__LOG__OP__OP_TXN, .txn = &inner };
	const Tripod__Log__Txn txn = { .n_failure = 1,
				       .failure = (Tripod__Log__Op *[]){ &nested } };

	CHECK_OK(etcd_guard_check_txn(&plain, &txn));
	put.key = DATA("/tripod/hold");
	CHECK(etcd_guard_check_txn(&plain, &txn) == &etcd_err_own_keys);
	compare.target = TRIPOD__LOG__COMPARE__TARGET__VALUE;
	CHECK(etcd_guard_check_txn(&plain, &txn) == &etcd_err_hidden_values);
}

TEST(etcd_guard, a_database_is_sealed_once_it_is_rewritten_for_secrets)
{
	scoped_arena a = { 0 };
	const struct keyring *ring =
		make_ring(&a, "/registry/tripod-settings", "/registry/secrets/");
	struct store_status status = { .member_id = 7,
				       .members = { { .id = 6, .rewritten_generation = 2 },
						    { .id = 7, .rewritten_generation = 1 } },
				       .member_count = 2 };

	CHECK(!etcd_guard_is_sealed(ring, &status));
	status.members[1].rewritten_generation = 2;
	CHECK(etcd_guard_is_sealed(ring, &status));
	CHECK(!etcd_guard_is_sealed(NULL, &status));
	CHECK(!etcd_guard_is_sealed(make_ring(&a, "/registry/tripod-settings", "/registry/jobs/"),
				    &status));
}
