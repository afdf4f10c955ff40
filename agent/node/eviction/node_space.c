/* SPDX-License-Identifier: Apache-2.0 */
/* io: finds which directories share a file system, and fills in its accounts. */
#include "agent/node/eviction/node_space.h"

#include <sys/stat.h>

#include "base/array.h"

static const struct disk_signal {
	enum eviction_signal signal;
	enum space_use use;
	enum space_unit unit;
} signals[] = {
	{ EVICTION_NODEFS, SPACE_FOR_NODE, SPACE_BYTES },
	{ EVICTION_NODEFS_INODES, SPACE_FOR_NODE, SPACE_INODES },
	{ EVICTION_IMAGEFS, SPACE_FOR_IMAGES, SPACE_BYTES },
	{ EVICTION_IMAGEFS_INODES, SPACE_FOR_IMAGES, SPACE_INODES },
};

/* A directory that cannot be measured gets an account without a capacity. */
static struct space_disk *add_disk(struct space_disks *all, enum space_use use,
				   struct space_storage s)
{
	struct space_disk *d = &all->items[use];
	struct stat st;

	if (s.device == 0 && s.path != NULL && stat(s.path, &st) == 0 &&
	    disk_space_read(s.path, &s.disk))
		s.device = st.st_dev;
	for (enum space_use first = 0; first < use && s.device != 0; first++) {
		if (all->items[first].device == s.device) {
			all->index[use] = first;
			return &all->items[first];
		}
	}
	all->index[use] = use;
	*d = (struct space_disk){ s.device != 0 ? s.path : NULL, s.device };
	for (enum space_unit unit = 0; unit < SPACE_UNITS; unit++)
		d->accounts[unit] = space_account_of(&s.disk, unit);
	return d;
}

static void add_use(struct space_account *s, const struct node_space_facts *facts,
		    enum space_use use)
{
	const struct space_storage *storage = &facts->of[use];

	s->uses[use] = true;
	s->keeps_images = facts->keys->images_high_percent == 100;
	s->awaits_images = facts->has_unused_images;
	s->stores_backups |= use == SPACE_FOR_NODE && facts->stores_backups;
	s->is_erasing |= storage->is_erasing;
	for (size_t i = 0; i < storage->kept_count; i++)
		s->kept += storage->kept[i].amounts[s->unit];
	if (s->unit == SPACE_BYTES) {
		s->wanted += storage->wanted_bytes;
		s->available -= min(s->available, storage->promised_bytes);
	}
}

void node_space_measure(struct node_space *n, const struct node_space_facts *facts)
{
	n->disks = (struct space_disks){ 0 };
	for (enum space_use use = 0; use < SPACE_USES; use++) {
		struct space_disk *d = add_disk(&n->disks, use, facts->of[use]);

		d->directories[use] = facts->of[use].path;
		for (enum space_unit unit = 0; unit < SPACE_UNITS; unit++)
			add_use(&d->accounts[unit], facts, use);
	}
	node_space_follow_pressure(n, &facts->keys->eviction, facts->now_ms);
}

void node_space_observe(const struct node_space *n,
			struct eviction_observation ret[EVICTION_SIGNALS])
{
	for (const struct disk_signal *d = signals; d < signals + ARRAY_SIZE(signals); d++) {
		const struct space_account *s =
			&space_disk_of(&n->disks, d->use)->accounts[d->unit];

		ret[d->signal] = (struct eviction_observation){ s->available, s->capacity };
	}
}

static bool applies_to(const struct disk_signal *d, const struct space_account *s)
{
	return s->uses[d->use] && s->unit == d->unit && s->capacity > 0;
}

static void apply_thresholds(struct space_account *s, const struct eviction_thresholds *t,
			     const struct eviction_state *pressure)
{
	s->target = 0;
	for (const struct disk_signal *d = signals; d < signals + ARRAY_SIZE(signals); d++) {
		const uint64_t hard = eviction_threshold_amount(&t->of[d->signal], s->capacity),
			       soft = eviction_threshold_amount(&t->soft[d->signal], s->capacity),
			       reclaim = eviction_threshold_amount(&t->reclaim[d->signal],
								   s->capacity);

		if (!applies_to(d, s))
			continue;
		s->threshold = max(s->threshold, hard);
		s->threshold = max(s->threshold, soft);
		if (pressure->hard[d->signal])
			s->target = max(s->target, hard + reclaim);
		if (pressure->soft[d->signal])
			s->target = max(s->target, soft + reclaim);
	}
}

static uint64_t count_time(uint64_t *since_ms, bool lasts, uint64_t now_ms)
{
	if (!lasts) {
		*since_ms = 0;
		return 0;
	}
	*since_ms = *since_ms ?: now_ms;
	return now_ms - *since_ms;
}

static void follow_shortage(struct shortage *h, struct space_account *s, uint64_t now_ms)
{
	const bool is_critical = space_is_critical(s) && !s->awaits_victim;

	/* What has just filled the disk may be cheap to remove, so earlier attempts do not count. */
	if (is_critical && h->critical_since_ms == 0)
		h->reached = h->next = SPACE_REMOVE_IMAGES;
	if (space_lacking(s) == 0)
		h->reached = SPACE_REMOVE_IMAGES;
	s->short_ms = count_time(&h->since_ms, space_lacking(s) > 0, now_ms);
	s->critical_ms = count_time(&h->critical_since_ms, is_critical, now_ms);
	s->erasing_ms = count_time(&h->erasing_since_ms, s->is_erasing, now_ms);
	s->offering_ms =
		count_time(&h->offering_since_ms, space_need_of_backups(s).amount > 0, now_ms);
}

void node_space_follow_pressure(struct node_space *n, const struct eviction_thresholds *t,
				uint64_t now_ms)
{
	for (size_t i = 0; i < SPACE_USES; i++) {
		for (size_t unit = 0; unit < SPACE_UNITS; unit++) {
			struct space_account *s = &n->disks.items[i].accounts[unit];

			apply_thresholds(s, t, &n->pressure);
			s->backups = 0;
			for (size_t k = 0; s->stores_backups && k < n->backups.count; k++)
				s->backups += n->backups.repositories[k].amounts[unit];
			s->awaits_victim = s->target > 0 && now_ms < n->cleanup_end_ms;
			follow_shortage(&n->shortages[i][unit], s, now_ms);
		}
	}
}

enum eviction_signal node_space_signal(const struct node_space *n, const struct space_account *s)
{
	enum eviction_signal soft = EVICTION_SIGNALS;

	for (const struct disk_signal *d = signals; d < signals + ARRAY_SIZE(signals); d++) {
		if (applies_to(d, s) && n->pressure.hard[d->signal])
			return d->signal;
		if (applies_to(d, s) && n->pressure.soft[d->signal])
			soft = d->signal;
	}
	ASSERT(soft != EVICTION_SIGNALS);
	return soft;
}

/* Volumes of both classes may share the file system. */
static const char *format_request(struct arena *a, const struct node_space_facts *facts,
				  const struct space_account *s, struct space_need need)
{
	struct space_item *items = NULL;
	size_t count = 0;

	for (size_t use = 0; use < SPACE_USES; use++) {
		for (size_t i = 0; s->uses[use] && i < facts->of[use].kept_count; i++) {
			const struct space_volume *v = &facts->of[use].kept[i];

			ARENA_GROW_BY_COUNT(a, items, count);
			items[count++] = (struct space_item){ v->amounts[s->unit], v->name };
		}
	}
	return space_request_format(a, need, items, count);
}

const char *node_space_request(const struct node_space *n, struct arena *a,
			       const struct node_space_facts *facts, enum space_use use)
{
	const struct space_account *accounts = space_disk_of(&n->disks, use)->accounts;
	const char *request = NULL;

	if (facts->of[use].kept_count == 0)
		return NULL;
	for (size_t unit = 0; unit < SPACE_UNITS; unit++) {
		const struct space_need need = space_find_need(
			&accounts[unit], n->shortages[n->disks.index[use]][unit].reached);

		if (need.amount > 0 && (request == NULL || need.is_urgent))
			request = format_request(a, facts, &accounts[unit], need);
	}
	if (request == NULL && facts->of[use].lacks_ports && !facts->of[use].is_erasing)
		return SPACE_REQUEST_ANY;
	return request;
}

const char *node_space_request_for_backups(const struct node_space *n, struct arena *a)
{
	const struct stored_backups *b = &n->backups;

	for (size_t unit = 0; unit < SPACE_UNITS; unit++) {
		const struct space_account *s = &n->disks.items[SPACE_FOR_NODE].accounts[unit];
		const struct space_need need = space_need_of_backups(s);
		struct space_item *items;

		if (n->shortages[SPACE_FOR_NODE][unit].reached <= SPACE_OFFER_BACKUPS ||
		    !space_would_help(need, s->backups))
			continue;
		items = arena_alloc(a, b->count * sizeof(*items));
		for (size_t i = 0; i < b->count; i++)
			items[i] = (struct space_item){ b->repositories[i].amounts[unit],
							b->repositories[i].name };
		return space_request_format(a, need, items, b->count);
	}
	return NULL;
}
