/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz driver: a node's request for room. The chosen volumes cover it whenever all together do. */
#include "api/machinery/space/disks.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_arena a = { 0 };
	const struct space_request r = space_request_parse(&a, BYTES(data, size));
	struct space_item items[SPACE_REQUEST_VOLUMES];
	size_t count = value_member_count(r.volumes);
	uint64_t total = 0, freed = 0;

	ASSERT(count <= SPACE_REQUEST_VOLUMES);
	for (size_t i = 0; i < count; i++) {
		const char *name = arena_text(&a, member_key(value_member_at(r.volumes, i)));

		items[i] = (struct space_item){ space_request_amount(&r, name) };
		total += items[i].amount;
	}
	count = space_choose(items, count, r.need.amount);
	for (size_t i = 0; i < count; i++)
		freed += items[i].amount;
	ASSERT((freed >= r.need.amount) == (total >= r.need.amount));
	ASSERT((count > 0) == (total > 0 && r.need.amount > 0));
	return 0;
}
