/* SPDX-License-Identifier: Apache-2.0 */
/* The levels of a file system, and single decisions. */
#include "api/machinery/space/disks.h"
#include "tests/lib/test.h"

#define GIB (UINT64_C(1) << 30)

TEST(space_account, levels_follow_the_size_and_the_threshold)
{
	static const struct {
		uint64_t capacity, threshold, copies, warning, snapshots, critical; /* GiB */
	} cases[] = {
		{ 100, 15, 20, 18, 15, 2 },
		{ 100, 0, 20, 18, 4, 2 },
		{ 100, 30, 35, 33, 30, 2 },
		{ 20000, 0, 4000, 3600, 16, 8 },
		{ 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct space_account s = { .capacity = cases[i].capacity * GIB,
						 .threshold = cases[i].threshold * GIB };
		const struct space_levels levels = space_find_levels(&s);

		CHECK_INT(levels.copies, cases[i].copies * GIB);
		CHECK_INT(levels.warning, cases[i].warning * GIB);
		CHECK_INT(levels.snapshots, cases[i].snapshots * GIB);
		CHECK_INT(levels.critical, cases[i].critical * GIB);
	}
}

TEST(space_account, images_are_collected_from_the_high_threshold_to_the_low_one)
{
	static const struct {
		uint64_t capacity, available;
		int high, low;
		uint64_t target;
	} cases[] = {
		{ 1000, 150, 85, 80, 0 },
		{ 1000, 149, 85, 80, 200 },
		{ 1050, 0, 60, 50, 525 },
		{ 1000, 0, 100, 80, 0 },
		{ 0, 0, 85, 80, 0 },
		{ 1000, 2000, 85, 80, 0 },
		{ UINT64_C(1) << 63, 0, 85, 50, UINT64_C(1) << 62 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct space_account s = { SPACE_BYTES, cases[i].capacity,
						 cases[i].available };

		CHECK_INT(space_images_target(&s, cases[i].high, cases[i].low), cases[i].target);
	}
}

TEST(space_account, kept_volumes_go_after_holders_and_before_other_pods)
{
	static const struct {
		struct space_account s;   /* GiB, of 100. */
		enum space_action action; /* If no pod holds enough. */
		uint64_t need;
	} cases[] = {
		{ { .available = 14, .kept = 5 }, SPACE_NO_ACTION, 0 },
		{ { .available = 2, .kept = 50, .short_ms = 9000000 }, SPACE_NO_ACTION, 0 },
		{ { .available = 1 }, SPACE_EVICT_ANY, 0 },
		{ { .available = 1, .awaits_victim = true }, SPACE_NO_ACTION, 0 },
		{ { .available = 1, .is_erasing = true }, SPACE_NO_ACTION, 0 },
		{ { .available = 1, .is_erasing = true, .erasing_ms = 60000 }, SPACE_EVICT_ANY, 0 },
		{ { .available = 1, .kept = 5, .short_ms = 9000000 }, SPACE_NO_ACTION, 3 },
		{ { .available = 1, .kept = 5, .awaits_victim = true }, SPACE_NO_ACTION, 0 },
		{ { .available = 1, .kept = 5, .is_erasing = true }, SPACE_NO_ACTION, 0 },
		{ { .available = 1, .kept = 5, .critical_ms = 60000 }, SPACE_EVICT_ANY, 3 },
		{ { .available = 20, .kept = 5, .wanted = 5, .awaits_images = true },
		  SPACE_NO_ACTION,
		  0 },
		{ { .available = 20, .kept = 5, .wanted = 5 }, SPACE_NO_ACTION, 5 },
		{ { .available = 20, .kept = 5, .wanted = 6 }, SPACE_NO_ACTION, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct space_account s = cases[i].s;

		s.capacity = 100 * GIB;
		s.target = 15 * GIB;
		s.available *= GIB;
		s.kept *= GIB;
		s.wanted *= GIB;
		s.uses[SPACE_FOR_IMAGES] = true;
		CHECK_INT(space_find_need(&s, SPACE_REMOVE_IMAGES).amount, 0);
		CHECK_INT(space_next_action(&s, SPACE_EVICT_ANY), cases[i].action);
		CHECK(!space_find_need(&s, SPACE_EVICT_HOLDER).is_urgent);
		CHECK_INT(space_find_need(&s, SPACE_EVICT_ANY).amount, cases[i].need * GIB);
	}
}

TEST(space_account, stored_backups_go_before_pods_and_kept_volumes)
{
	static const struct {
		struct space_account s; /* GiB, of 100. */
		uint64_t need;
		enum space_action then; /* When they are measured. */
	} cases[] = {
		{ { .available = 16, .backups = 9 }, 0, SPACE_NO_ACTION },
		{ { .available = 16, .backups = 9, .kept = 5, .wanted = 5 }, 0, SPACE_NO_ACTION },
		{ { .available = 14, .target = 15, .backups = 9 }, 4, SPACE_NO_ACTION },
		{ { .available = 14, .target = 30, .backups = 9 }, 16, SPACE_NO_ACTION },
		{ { .available = 14, .target = 15 }, 4, SPACE_EVICT_HOLDER },
		{ { .available = 14, .target = 15, .backups = 9, .offering_ms = 60000 },
		  4,
		  SPACE_EVICT_HOLDER },
		{ { .available = 1, .target = 15, .backups = 9, .kept = 5 }, 17, SPACE_NO_ACTION },
		{ { .available = 1, .backups = 9, .kept = 5 }, 17, SPACE_NO_ACTION },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct space_account s = cases[i].s;
		uint64_t *const amounts[] = { &s.available, &s.target, &s.backups, &s.kept,
					      &s.wanted };

		for (size_t k = 0; k < ARRAY_SIZE(amounts); k++)
			*amounts[k] *= GIB;
		s.capacity = 100 * GIB;
		s.stores_backups = true;
		CHECK_INT(space_need_of_backups(&s).amount, cases[i].need * GIB);
		CHECK_INT(space_next_action(&s, SPACE_REMOVE_IMAGES),
			  cases[i].need > 0 ? SPACE_OFFER_BACKUPS : SPACE_NO_ACTION);
		CHECK_INT(space_next_action(&s, SPACE_EVICT_HOLDER), cases[i].then);
		CHECK(!space_find_need(&s, SPACE_NO_ACTION).is_urgent);
	}
}

TEST(space_account, claims_may_exceed_their_size_until_the_disk_is_critical)
{
	static const struct {
		struct space_account s; /* GiB, of 100. */
		enum space_action action;
	} cases[] = {
		{ { .available = 2, .target = 10, .uses[SPACE_FOR_NODE] = true },
		  SPACE_EVICT_HOLDER },
		{ { .available = 1, .target = 10, .uses[SPACE_FOR_NODE] = true },
		  SPACE_EVICT_EXCEEDING },
		{ { .available = 1,
		    .target = 10,
		    .uses[SPACE_FOR_NODE] = true,
		    .awaits_victim = true },
		  SPACE_EVICT_HOLDER },
		/* Eviction is turned off. */
		{ { .available = 1, .uses[SPACE_FOR_NODE] = true }, SPACE_NO_ACTION },
		/* A disk only for claims. */
		{ { .available = 2 }, SPACE_NO_ACTION },
		{ { .available = 1 }, SPACE_EVICT_EXCEEDING },
		{ { .available = 1, .is_erasing = true }, SPACE_NO_ACTION },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct space_account s = cases[i].s;

		s.capacity = 100 * GIB;
		s.available *= GIB;
		s.target *= GIB;
		s.kept = 5 * GIB;
		s.uses[SPACE_FOR_CLAIMS] = true;
		CHECK_INT(space_next_action(&s, SPACE_REMOVE_IMAGES), cases[i].action);
		if (cases[i].action == SPACE_EVICT_EXCEEDING) /* Kept volumes go after that. */
			CHECK_INT(space_find_need(&s, SPACE_EVICT_EXCEEDING).amount, 0);
	}
}

TEST(space_account, pods_that_hold_little_of_what_is_lacking_stay)
{
	static const struct {
		uint64_t lacking, first, second; /* Inodes. */
		size_t holders;
		uint64_t kept;
	} cases[] = {
		{ 10, 99, 99, 0 },
		{ 10, 99, 100, 1 },
		{ 50000, 500, 500, 0 },
		{ 50000, 500, 501, 2 },
		{ 50000, 500, 501, 2, 49999 },
		{ 50000, 500, 49499, 0, 50000 },
		{ 50000, 500, 49500, 2, 50000 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct space_account s = { SPACE_INODES, .target = cases[i].lacking,
						 .kept = cases[i].kept };
		struct space_item pods[] = { { cases[i].first }, { cases[i].second } };
		const size_t count = space_find_holders(&s, pods, ARRAY_SIZE(pods));

		CHECK_INT(count, cases[i].holders);
		CHECK(count == 0 || pods[count - 1].amount == cases[i].second);
	}
}

TEST(space_account, a_request_names_the_largest_volumes)
{
	struct space_item items[SPACE_REQUEST_VOLUMES + 3];
	scoped_arena a = { 0 };
	struct space_request r;
	const char *text;

	for (size_t i = 0; i < ARRAY_SIZE(items); i++)
		items[i] = (struct space_item){ i + 1, arena_printf(&a, "v%zu", i + 1) };
	text = space_request_format(&a, (struct space_need){ 9, true }, items, ARRAY_SIZE(items));
	r = space_request_parse(&a, BYTES_STR(text));
	CHECK(r.need.amount == 9 && r.need.is_urgent);
	CHECK_INT(r.others, 1 + 2 + 3);
	CHECK_INT(space_request_amount(&r, "v3"), 0);
	CHECK_INT(space_request_amount(&r, "v4"), 4);
}
