/* SPDX-License-Identifier: Apache-2.0 */
/* step: the documents about a node's file systems. [fields: unchecked] */
#include "api/machinery/space/disks.h"

#include "api/machinery/codec/json.h"

#define AMOUNT_MAX (INT64_C(1) << 56) /* The sum of a request does not overflow. */

const struct space_disk *space_disk_of(const struct space_disks *all, enum space_use use)
{
	ASSERT(all->index[use] <= use);
	return &all->items[all->index[use]];
}

struct space_account space_account_of(const struct disk_space *disk, enum space_unit unit)
{
	if (unit == SPACE_INODES)
		return (struct space_account){ unit, disk->inodes, disk->inodes_free };
	return (struct space_account){ unit, disk->capacity, disk->available };
}

struct space_place space_place_of(const struct space_disks *all, enum space_use use)
{
	const struct space_disk *d = space_disk_of(all, use);

	return (struct space_place){ d->path ?: "", d->accounts[SPACE_BYTES].threshold };
}

static void set_amount(struct arena *a, struct value *object, const char *key, uint64_t amount)
{
	value_set(a, object, key, value_int((int64_t)min(amount, (uint64_t)AMOUNT_MAX)));
}

/* The node's directory contains those of other uses, so only that of its pods is listed. */
static struct value list_directories(struct arena *a, const struct space_disk *d)
{
	struct value list = value_list();

	for (size_t use = 0; use < SPACE_USES; use++) {
		const char *dir = d->directories[use], *part = use == SPACE_FOR_NODE ? "/pods" : "";

		if (dir != NULL)
			value_append(a, &list, value_str(arena_printf(a, "%s%s", dir, part)));
	}
	return list;
}

static struct value describe_disk(struct arena *a, const struct space_disk *d)
{
	static const char *const uses[SPACE_USES] = {
		[SPACE_FOR_NODE] = "pods",         [SPACE_FOR_COPIES] = "replicated",
		[SPACE_FOR_IMAGES] = "images",     [SPACE_FOR_LOGS] = "logs",
		[SPACE_FOR_CLAIMS] = "local-path",
	};
	static const char *const units[SPACE_UNITS] = { "Bytes", "Inodes" };
	struct value v = value_object();

	value_set_str(a, &v, "path", arena_strdup(a, d->path));
	value_set(a, &v, "directories", list_directories(a, d));
	for (size_t use = 0; use < SPACE_USES; use++)
		if (d->accounts[SPACE_BYTES].uses[use])
			value_append(a, value_need_list(a, &v, "uses"), value_str(uses[use]));
	for (size_t unit = 0; unit < SPACE_UNITS; unit++) {
		const struct space_account *s = &d->accounts[unit];
		const struct space_levels levels = space_find_levels(s);

		set_amount(a, &v, arena_printf(a, "kept%s", units[unit]), s->kept);
		set_amount(a, &v, arena_printf(a, "warning%s", units[unit]), levels.warning);
		set_amount(a, &v, arena_printf(a, "eviction%s", units[unit]), s->threshold);
		set_amount(a, &v, arena_printf(a, "critical%s", units[unit]), levels.critical);
	}
	return v;
}

struct value space_describe(struct arena *a, const struct space_disks *all)
{
	struct value list = value_list();

	for (size_t i = 0; i < SPACE_USES; i++)
		if (all->items[i].path != NULL)
			value_append(a, &list, describe_disk(a, &all->items[i]));
	return list;
}

/* ---- requests ---- */

const char *space_request_format(struct arena *a, struct space_need need,
				 struct space_item *volumes, size_t count)
{
	struct value request = value_object(), named = value_object();
	uint64_t others = 0;

	ASSERT(need.amount > 0 && count > 0);
	space_sort_largest_first(volumes, count);
	for (size_t i = 0; i < count; i++) {
		if (i < SPACE_REQUEST_VOLUMES)
			set_amount(a, &named, volumes[i].data, volumes[i].amount);
		else
			others += volumes[i].amount;
	}
	set_amount(a, &request, "lacking", need.amount);
	value_set(a, &request, "urgent", value_bool(need.is_urgent));
	value_set(a, &request, "volumes", named);
	set_amount(a, &request, "others", others);
	return arena_json_text(a, &request);
}

static uint64_t get_amount(const struct value *object, const char *key)
{
	const int64_t amount = value_integer(value_get(object, key));

	return amount > 0 && amount <= AMOUNT_MAX ? (uint64_t)amount : 0;
}

struct space_request space_request_parse(struct arena *a, struct bytes text)
{
	struct value *request = ARENA_NEW(a, struct value);
	scoped_err struct err *e = json_parse(a, text, request);
	const struct value *volumes = e == NULL ? value_get(request, "volumes") : NULL;

	if (bytes_eq_str(text, SPACE_REQUEST_ANY))
		return (struct space_request){ .need.amount = 1 };
	if (value_member_count(volumes) == 0 || value_member_count(volumes) > SPACE_REQUEST_VOLUMES)
		return (struct space_request){ 0 };
	json_numbers(request);
	return (struct space_request){
		{ get_amount(request, "lacking"), value_true(value_get(request, "urgent")) },
		volumes,
		get_amount(request, "others"),
	};
}

uint64_t space_request_amount(const struct space_request *r, const char *volume)
{
	return r->volumes != NULL ? get_amount(r->volumes, volume) : 1;
}
