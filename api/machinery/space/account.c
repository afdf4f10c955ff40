/* SPDX-License-Identifier: Apache-2.0 */
/* step: the levels of a file system, and the order in which its content is given up. */
#include "api/machinery/space/account.h"

#include <stdlib.h>

#define MIB (UINT64_C(1) << 20)

#define COPIES_MARGIN_PERCENT 2  /* Above the warning. */
#define CLAIMS_PERCENT        10 /* The reserve of a large system disk could exceed another disk. */
#define CRITICAL_PERCENT      2
#define FULL_PERCENT          1
#define SNAPSHOT_SHARES       4
#define HELPFUL_PERCENT       2     /* Of what is lacking, where a part of it helps too. */
#define PURGE_MS              60000 /* For the masters to decide, and the node to erase. */

static const struct {
	/* The warning lies so far above the threshold of eviction, or above kubelet's default. */
	unsigned margin_percent, default_percent;
	uint64_t critical_max, full_max; /* A percentage of a huge disk lasts long. */
	uint64_t negligible;
} units[SPACE_UNITS] = {
	[SPACE_BYTES] = { 3, 15, 8192 * MIB, 512 * MIB, MIB },
	[SPACE_INODES] = { 5, 5, 200000, 100000, 100 },
};

/* In two parts, since some network file systems report exabytes. */
static uint64_t take_percent(uint64_t amount, unsigned percent)
{
	return amount / 100 * percent + amount % 100 * percent / 100;
}

/* ---- levels ---- */

static uint64_t find_critical(const struct space_account *s)
{
	return min(take_percent(s->capacity, CRITICAL_PERCENT), units[s->unit].critical_max);
}

/* Far enough from the critical level that the next write does not reach it. */
static uint64_t find_safe(const struct space_account *s)
{
	return 2 * find_critical(s);
}

struct space_levels space_find_levels(const struct space_account *s)
{
	const uint64_t warning =
		max(s->threshold, take_percent(s->capacity, units[s->unit].default_percent)) +
		take_percent(s->capacity, units[s->unit].margin_percent);

	return (struct space_levels){
		.copies = warning + take_percent(s->capacity, COPIES_MARGIN_PERCENT),
		.claims = s->uses[SPACE_FOR_NODE]
				  ? s->reserved
				  : min(s->reserved, take_percent(s->capacity, CLAIMS_PERCENT)),
		.snapshots = max(s->threshold, find_safe(s)),
		.warning = warning,
		.critical = find_critical(s),
		.full = min(take_percent(s->capacity, FULL_PERCENT), units[s->unit].full_max),
	};
}

static uint64_t measure_above(const struct space_account *s, uint64_t level)
{
	return s->available - min(s->available, level);
}

static uint64_t measure_below(const struct space_account *s, uint64_t level)
{
	return level - min(s->available, level);
}

uint64_t space_for_snapshot(const struct space_account *s)
{
	return measure_above(s, space_find_levels(s).snapshots) / SNAPSHOT_SHARES;
}

/* As for kubelet, the blocks that are reserved for root count as used. */
uint64_t space_images_target(const struct space_account *s, int high_percent, int low_percent)
{
	if (s->available >= s->capacity - take_percent(s->capacity, (unsigned)high_percent))
		return 0;
	return s->capacity - take_percent(s->capacity, (unsigned)low_percent);
}

/* ---- shortage ---- */

bool space_is_critical(const struct space_account *s)
{
	return s->available < find_critical(s);
}

bool space_is_negligible(enum space_unit unit, uint64_t amount)
{
	return amount < units[unit].negligible;
}

bool space_would_help(struct space_need need, uint64_t freed)
{
	if (need.amount == 0)
		return false;
	return need.is_urgent ? freed > take_percent(need.amount, HELPFUL_PERCENT)
			      : freed >= need.amount;
}

static struct space_need need_for_writes(const struct space_account *s)
{
	return (struct space_need){ space_is_critical(s) ? measure_below(s, find_safe(s)) : 0,
				    true };
}

static struct space_need need_for_pods(const struct space_account *s)
{
	return (struct space_need){ measure_below(s, s->target) };
}

/* The node has offered the space of its kept volumes, and no more. */
static struct space_need need_for_copy(const struct space_account *s)
{
	return (struct space_need){ s->wanted <= s->kept ? s->wanted : 0 };
}

uint64_t space_lacking(const struct space_account *s)
{
	const uint64_t for_node = max(need_for_writes(s).amount, need_for_pods(s).amount);

	return max(for_node, need_for_copy(s).amount);
}

static bool would_purge_help(const struct space_account *s, struct space_need need)
{
	return !space_is_negligible(s->unit, s->kept) && space_would_help(need, s->kept);
}

/* The wait is bounded: the masters may be away, or the volumes held. */
static bool awaits_purge(const struct space_account *s)
{
	return would_purge_help(s, need_for_writes(s)) && s->critical_ms < PURGE_MS;
}

/* Up to the warning, or the next write would make an eviction due again. */
struct space_need space_need_of_backups(const struct space_account *s)
{
	if (!s->stores_backups || (need_for_pods(s).amount == 0 && !space_is_critical(s)))
		return (struct space_need){ 0 };
	return (struct space_need){ measure_below(s, max(s->target, space_find_levels(s).warning)),
				    true };
}

/* Bounded too: the backups may be the last data of their claims. */
static bool awaits_backups(const struct space_account *s)
{
	return space_would_help(space_need_of_backups(s), s->backups) && s->offering_ms < PURGE_MS;
}

static bool may_remove_images(const struct space_account *s)
{
	return s->uses[SPACE_FOR_IMAGES] && (!s->keeps_images || need_for_pods(s).amount > 0);
}

/* A separate disk for claims has no threshold by which an eviction could be due. */
static bool enforces_claims(const struct space_account *s)
{
	return s->unit == SPACE_BYTES && space_is_critical(s) && !s->awaits_victim &&
	       (s->uses[SPACE_FOR_NODE] ? need_for_pods(s).amount > 0 : s->uses[SPACE_FOR_CLAIMS]);
}

enum space_action space_next_action(const struct space_account *s, enum space_action from)
{
	if (space_lacking(s) == 0)
		return SPACE_NO_ACTION;
	if (from <= SPACE_REMOVE_IMAGES && may_remove_images(s))
		return SPACE_REMOVE_IMAGES;
	if (from <= SPACE_REMOVE_LOGS && s->uses[SPACE_FOR_LOGS])
		return SPACE_REMOVE_LOGS;
	if (s->is_erasing && s->erasing_ms < PURGE_MS)
		return SPACE_NO_ACTION;
	if (from <= SPACE_OFFER_BACKUPS && space_need_of_backups(s).amount > 0)
		return SPACE_OFFER_BACKUPS;
	if (from <= SPACE_EVICT_EXCEEDING && enforces_claims(s))
		return SPACE_EVICT_EXCEEDING;
	if (need_for_pods(s).amount == 0 || awaits_backups(s))
		return SPACE_NO_ACTION;
	if (from <= SPACE_EVICT_HOLDER)
		return SPACE_EVICT_HOLDER;
	if (from <= SPACE_EVICT_ANY && space_is_critical(s) && !s->awaits_victim &&
	    !awaits_purge(s))
		return SPACE_EVICT_ANY;
	return SPACE_NO_ACTION;
}

struct space_need space_find_need(const struct space_account *s, enum space_action from)
{
	const struct space_need none = { 0 };

	/* A pod can be created again, and data cannot. */
	if (s->is_erasing || s->awaits_victim || awaits_backups(s) ||
	    space_next_action(s, from) <= SPACE_EVICT_HOLDER)
		return none;
	if (would_purge_help(s, need_for_writes(s)))
		return need_for_writes(s);
	if (s->awaits_images && may_remove_images(s) && s->short_ms < SPACE_KEPT_MIN_MS)
		return none;
	return need_for_copy(s);
}

/* ---- choosing ---- */

size_t space_choose(struct space_item *items, size_t count, uint64_t lacking)
{
	uint64_t total = 0, surplus;
	size_t first = count;

	for (size_t i = 0; i < count; i++) {
		ASSERT(items[i].amount <= UINT64_MAX - total);
		total += items[i].amount;
	}
	surplus = total >= lacking ? total - lacking : take_percent(total, 1);
	/* From the dearest on, each stays if the others suffice. */
	for (size_t i = count; i-- > 0;) {
		if (items[i].amount <= surplus)
			surplus -= items[i].amount;
		else
			items[--first] = items[i];
	}
	for (size_t i = first; i < count; i++) {
		ASSERT(items[i].amount > surplus);
		items[i - first] = items[i];
	}
	return count - first;
}

/* Where kept volumes alone make a disk short, pods go only if that ends the shortage. */
static struct space_need need_of_holders(const struct space_account *s)
{
	const struct space_need all = { space_is_critical(s) ? need_for_writes(s).amount
							     : need_for_pods(s).amount };

	return (struct space_need){ all.amount, !would_purge_help(s, all) };
}

size_t space_find_holders(const struct space_account *s, struct space_item *items, size_t count)
{
	uint64_t total = 0;
	size_t found = 0;

	for (size_t i = 0; i < count; i++) {
		if (space_is_negligible(s->unit, items[i].amount))
			continue;
		total += items[i].amount;
		items[found++] = items[i];
	}
	return space_would_help(need_of_holders(s), total) ? found : 0;
}

static int compare_amounts(const void *a, const void *b)
{
	const struct space_item *x = a, *y = b;

	return (x->amount < y->amount) - (x->amount > y->amount);
}

void space_sort_largest_first(struct space_item *items, size_t count)
{
	if (count > 1)
		qsort(items, count, sizeof(*items), compare_amounts);
}
