/* SPDX-License-Identifier: Apache-2.0 */
/* io: prints the accounts that the nodes have reported. [fields: unchecked] */
#include "cli/doctor/space.h"

#include <stdio.h>
#include <stdlib.h>

#include "cli/output/listing.h"

#define DISKS_MAX 10

static double get_number(const struct value *disk, const char *key)
{
	return (double)value_integer(value_get(disk, key));
}

/* A file system without a limit has all of it left. */
static double find_share(const struct value *disk, const char *part, const char *whole)
{
	return get_number(disk, whole) > 0 ? get_number(disk, part) / get_number(disk, whole) : 1;
}

static double find_share_left(const struct value *disk)
{
	return min(find_share(disk, "freeBytes", "bytes"),
		   find_share(disk, "freeInodes", "inodes"));
}

static int compare_disks(const void *x, const void *y)
{
	return (find_share_left(x) > find_share_left(y)) -
	       (find_share_left(x) < find_share_left(y));
}

struct value doctor_list_space(struct arena *a, const struct value *facts)
{
	struct value list = value_list();

	VALUE_FOR(machine, value_get(facts, "machines")) {
		VALUE_FOR(disk, value_get(machine, "disks")) {
			if (value_get(disk, "uses") != NULL)
				value_set_str(a, value_append(a, &list, value_copy_deep(a, disk)),
					      "node", value_get_cstr(a, machine, "name"));
		}
	}
	if (list.len > 1)
		qsort(value_at(&list, 0), list.len, sizeof(struct value), compare_disks);
	return list;
}

static const char *format_size(struct arena *a, const struct value *disk, const char *key)
{
	double size = get_number(disk, key) / 1024;
	const char *unit = "KMGT";

	for (; size >= 1024 && unit[1] != '\0'; unit++)
		size /= 1024;
	return size > 0 ? arena_printf(a, "%.1f%ci", size, *unit) : "0";
}

static void add_disk(struct listing *l, const struct value *disk)
{
	struct arena *a = l->a;
	scoped_buf uses = { 0 };

	VALUE_FOR(use, value_get(disk, "uses"))
		buf_printf(&uses, "%s%s", uses.len > 0 ? "," : "", value_cstr(a, use));
	LISTING_ROW(l, value_get_cstr(a, disk, "node"), format_size(a, disk, "bytes"),
		    format_size(a, disk, "freeBytes"), format_size(a, disk, "keptBytes"),
		    format_size(a, disk, "warningBytes"), format_size(a, disk, "evictionBytes"),
		    format_size(a, disk, "criticalBytes"),
		    arena_printf(a, "%.0f%%", 100 * find_share(disk, "freeInodes", "inodes")),
		    arena_text(a, buf_bytes(&uses)));
}

void doctor_print_space(struct arena *a, const struct value *list)
{
	struct listing l = { .a = a, .styles = ".>>>>>>>." };
	scoped_buf text = { 0 };

	if (list->len == 0)
		return;
	LISTING_ROW(&l, "NODE", "DISK", "FREE", "KEPT", "WARNING", "EVICTION", "CRITICAL", "IFREE",
		    "USES");
	for (size_t i = 0; i < list->len && i < DISKS_MAX; i++)
		add_disk(&l, value_at(list, i));
	if (list->len > DISKS_MAX)
		listing_note(&l, "'-o json' also shows the emptier disks");
	listing_write(&l, 0, &text);
	fprintf(stderr, "%.*s\n", BYTES_ARGS(buf_bytes(&text)));
}
