/* SPDX-License-Identifier: Apache-2.0 */
/* step: see etcd_guard.h. */
#include "store/etcd/etcd_guard.h"

#include "store/etcd/etcd_error.h"

#define OBJECTS_PREFIX "/registry/"

static const char *const own_prefixes[] = { OBJECTS_PREFIX, "/tripod/", "/tripod-" };
/* `tripod upgrade` takes this lock over the etcd API. Its holder can only delay upgrades. */
static const char upgrade_lock[] = "/tripod/upgrade";
/* The keys of the CAs and of backups are in Secrets. The settings have tokens and passwords. */
static const char *const secret_prefixes[] = { "/registry/secrets/", "/registry/tripod-settings" };

static bool overlaps_prefix(struct bytes key, struct bytes range_end, struct bytes prefix)
{
	if (bytes_has_prefix(key, prefix))
		return true;
	if (range_end.len == 0 || bytes_cmp(key, prefix) > 0)
		return false;
	return bytes_eq(range_end, BYTES("\0", 1)) || bytes_cmp(range_end, prefix) > 0;
}

static bool overlaps_secrets(struct bytes key, struct bytes range_end)
{
	for (size_t i = 0; i < ARRAY_SIZE(secret_prefixes); i++)
		if (overlaps_prefix(key, range_end, BYTES_STR(secret_prefixes[i])))
			return true;
	return false;
}

bool etcd_guard_hides(const struct keyring *ring, struct bytes key)
{
	return overlaps_secrets(key, BYTES(NULL, 0)) || keyring_covers(ring, key);
}

bool etcd_guard_is_erased(const struct etcd_guard *g, struct bytes key, struct bytes range_end,
			  int64_t revision)
{
	return revision > 0 && revision < g->last_erasure &&
	       overlaps_prefix(key, range_end, BYTES_STR(OBJECTS_PREFIX));
}

struct err *etcd_guard_check_write(struct bytes key, struct bytes range_end)
{
	if (range_end.len == 0 && bytes_eq_str(key, upgrade_lock))
		return NULL;
	for (size_t i = 0; i < ARRAY_SIZE(own_prefixes); i++)
		if (overlaps_prefix(key, range_end, BYTES_STR(own_prefixes[i])))
			return &etcd_err_own_keys;
	return NULL;
}

static struct err *check_use_of_values(const struct keyring *ring, struct bytes key,
				       struct bytes range_end)
{
	bool hides = overlaps_secrets(key, range_end);

	for (size_t i = 0; ring != NULL && i < ring->content->n_rule; i++)
		hides |= ring->content->rule[i]->encrypt &&
			 overlaps_prefix(key, range_end,
					 binary_bytes(ring->content->rule[i]->prefix));
	return hides ? &etcd_err_hidden_values : NULL;
}

struct err *etcd_guard_check_range(const struct etcd_guard *g, const Tripod__Log__Range *range)
{
	const struct bytes key = binary_bytes(range->key), end = binary_bytes(range->range_end);

	if (etcd_guard_is_erased(g, key, end, range->revision))
		return &etcd_err_compacted;
	return range->target == TRIPOD__LOG__RANGE__TARGET__VALUE
		       ? check_use_of_values(g->ring, key, end)
		       : NULL;
}

static struct err *check_op(const struct etcd_guard *g, const Tripod__Log__Op *op)
{
	switch (op->op_case) {
	case TRIPOD__LOG__OP__OP_RANGE:
		return etcd_guard_check_range(g, op->range);
	case TRIPOD__LOG__OP__OP_PUT:
		return etcd_guard_check_write(binary_bytes(op->put->key), BYTES(NULL, 0));
	case TRIPOD__LOG__OP__OP_DELETE_RANGE:
		return etcd_guard_check_write(binary_bytes(op->delete_range->key),
					      binary_bytes(op->delete_range->range_end));
	case TRIPOD__LOG__OP__OP_TXN:
		return etcd_guard_check_txn(g, op->txn);
	default:
		return &etcd_err_key_not_found;
	}
}

struct err *etcd_guard_check_txn(const struct etcd_guard *g, const Tripod__Log__Txn *txn)
{
	for (size_t i = 0; i < txn->n_compare; i++) {
		const Tripod__Log__Compare *c = txn->compare[i];

		if (c->target == TRIPOD__LOG__COMPARE__TARGET__VALUE)
			TRY(check_use_of_values(g->ring, binary_bytes(c->key),
						binary_bytes(c->range_end)));
	}
	for (size_t i = 0; i < txn->n_success; i++)
		TRY(check_op(g, txn->success[i]));
	for (size_t i = 0; i < txn->n_failure; i++)
		TRY(check_op(g, txn->failure[i]));
	return NULL;
}

bool etcd_guard_is_sealed(const struct keyring *ring, const struct store_status *member)
{
	for (size_t i = 0; i < ARRAY_SIZE(secret_prefixes); i++)
		if (!keyring_covers(ring, BYTES_STR(secret_prefixes[i])))
			return false;
	for (size_t i = 0; i < member->member_count; i++)
		if (member->members[i].id == member->member_id)
			return member->members[i].rewritten_generation == ring->generation;
	return false;
}
