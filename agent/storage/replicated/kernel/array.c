/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the RAID 1 of a volume, through sysfs (Linux' Documentation/admin-guide/md.rst).
 *
 * Its metadata is external: the kernel keeps only the bitmap, and the record says which members are in
 * sync. Two copies differ at most in the chunks that the bitmap of either has set, so a copy that joins
 * brings its own bits along.
 *
 *   md --+-- gate -- copy    each copy: label | stamp | bitmap | data map | data (layout.h)
 *        '-- gate -- copy
 *
 * md would drop a failed copy by itself and acknowledge further writes, while the record still calls
 * that copy current. A *gate* prevents that: it holds the requests of a failed copy until the record
 * says that the copy is stale, and only then lets them fail.
 *
 * The record can go back in time, with a restored store. So the copies in sync get a *stamp* with a new
 * number whenever their set changes. Say A and B have 7, B fails, and A gets 8. If an old record then
 * calls both current, check_stamps refuses B. When B returns as a stale copy, it needs only the chunks
 * in the bitmaps, as long as the `oldest` of A's stamp is at most 7.
 *
 * The states of members and arrays (step.h) are compared by their order: a member below MEMBER_BLOCKED
 * has not failed, and an array from ARRAY_IDLE on runs.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/major.h>
#include <linux/raid/md_u.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "agent/storage/replicated/kernel/mapper.h"

#define PARAMETERS      "/sys/module/md_mod/parameters"
#define LEGACY_DELETION "legacy_async_del_gendisk"
/* mdadm takes this for a part of a container that it does not know, and looks for no spares. */
#define METADATA "external:/tripod/0"

static const char *disk_dir(const struct kernel_volume *k)
{
	return arena_printf(k->a, "/sys/block/%s", k->array);
}

static const char *md_dir(const struct kernel_volume *k)
{
	return arena_printf(k->a, "/sys/block/%s/md", k->array);
}

static const char *member_dir(const struct kernel_volume *k, const struct gate *g)
{
	return arena_printf(k->a, "%s/dev-%s", md_dir(k), g->device);
}

static bool reads_as(const struct kernel_volume *k, const char *file, const char *text)
{
	return strcmp(sysfs_read(k->a, md_dir(k), file), text) == 0;
}

/* ---- the state; none of these files takes the array's lock ---- */

static int64_t read_bytes(const struct kernel_volume *k)
{
	return sysfs_number(k->a, disk_dir(k), "size") * 512;
}

static enum member_state read_member(const struct kernel_volume *k, const struct gate *g)
{
	/* In this order: a member that is being added has the flag in_sync until it has a slot. */
	const char *slot = sysfs_read(k->a, member_dir(k, g), "slot");
	const char *state = sysfs_read(k->a, member_dir(k, g), "state");

	if (slot[0] == '\0' || state[0] == '\0')
		return MEMBER_NONE;
	if (strstr(state, "faulty") != NULL)
		return strstr(state, "blocked") != NULL ? MEMBER_BLOCKED : MEMBER_FAULTY;
	if (strcmp(slot, "none") == 0)
		return MEMBER_SPARE;
	return strstr(state, "in_sync") != NULL ? MEMBER_IN_SYNC : MEMBER_SYNCING;
}

struct err *array_list_members(const struct kernel_volume *k, struct gates *ret)
{
	TRY(gates_list(k, ret));
	GATES_FOR(g, ret)
		g->facts.member = read_member(k, g);
	return NULL;
}

static enum array_state read_state(const struct kernel_volume *k)
{
	const char *state = sysfs_read(k->a, md_dir(k), "array_state"), *action;

	if (state[0] == '\0')
		return ARRAY_ABSENT;
	action = sysfs_read(k->a, md_dir(k), "sync_action");
	if (strcmp(state, "clear") == 0 || strcmp(state, "inactive") == 0 || action[0] == '\0' ||
	    !reads_as(k, "safe_mode_delay", "0.000"))
		return ARRAY_INACTIVE;
	if (strcmp(action, "frozen") == 0)
		return ARRAY_FROZEN;
	if (!reads_as(k, "resync_start", "none"))
		return ARRAY_RESYNCING;
	return strcmp(action, "idle") == 0 ? ARRAY_IDLE : ARRAY_RECOVERING;
}

struct err *array_observe(const struct kernel_volume *k, struct volume_facts *ret)
{
	struct gates all;

	*ret = (struct volume_facts){ .array = read_state(k) };
	TRY(array_list_members(k, &all));
	GATES_FOR(g, &all) {
		gate_observe_requests(k, g);
		g->facts.bad_reads += sysfs_number(k->a, member_dir(k, g), "errors");
		ret->gates[ret->gate_count++] = g->facts;
		ret->slots += g->facts.member == MEMBER_IN_SYNC;
	}
	if (ret->array < ARRAY_IDLE)
		return NULL;
	ret->is_write_pending = reads_as(k, "array_state", "write-pending");
	ret->slots += sysfs_number(k->a, md_dir(k), "degraded");
	ret->bytes = read_bytes(k);
	ret->awaits_scan = !reads_as(k, "sync_max", "max");
	if (ret->awaits_scan)
		ret->scanned_ahead_bytes = (sysfs_number(k->a, md_dir(k), "sync_max") -
					    sysfs_number(k->a, md_dir(k), "sync_completed")) *
					   512;
	if (ret->array != ARRAY_IDLE && ret->bytes > 0)
		ret->percent = min(sysfs_number(k->a, md_dir(k), "sync_completed") * 512 * 100 /
					   ret->bytes,
				   100);
	return top_observe(k, ret);
}

struct err *array_mark_active(const struct kernel_volume *k)
{
	return sysfs_write(md_dir(k), "array_state", "active");
}

/* ---- stamps and bitmaps ---- */

struct err *array_list_wanted(const struct kernel_volume *k, struct gates *ret)
{
	const struct session_set *wanted = &k->request->job.members;
	struct gates all;

	ret->count = 0;
	TRY(array_list_members(k, &all));
	GATES_FOR(g, &all)
		if (session_set_has(wanted, g->facts.session))
			ret->items[ret->count++] = *g;
	return ret->count == wanted->count
		       ? NULL
		       : err_new(ERR_NOT_FOUND, "a device of %s has disappeared", k->array);
}

static struct err *read_stamp(const struct kernel_volume *k, const struct gate *g,
			      struct layout_stamp *ret)
{
	uint8_t block[LAYOUT_BLOCK];
	struct err *e = gate_transfer(k, g, false, LAYOUT_STAMP_AT, block, sizeof(block));
	const char *disk = gate_raw_disk(k, g);

	/* The numbers take so little of the block that a wrong bit is almost always elsewhere. */
	if (e != NULL && e->eno == EILSEQ && disk != NULL) {
		err_free(e);
		e = device_transfer(disk, false, LAYOUT_STAMP_AT, block, sizeof(block));
	}
	TRY(e);
	*ret = layout_read_stamp(block);
	return NULL;
}

static struct err *read_highest_stamp(const struct kernel_volume *k, const struct gates *members,
				      struct layout_stamp *ret)
{
	struct layout_stamp one = { 0 };

	*ret = one;
	GATES_FOR(g, members) {
		TRY(read_stamp(k, g, &one));
		*ret = (struct layout_stamp){ max(ret->number, one.number),
					      max(ret->oldest, one.oldest) };
	}
	return NULL;
}

static struct err *write_stamps(const struct kernel_volume *k, const struct gates *members,
				struct layout_stamp stamp)
{
	uint8_t block[LAYOUT_BLOCK];

	GATES_FOR(g, members) {
		layout_write_stamp(block, stamp);
		if (g->facts.has_checksums)
			layout_mark_checksummed(block);
		TRY(gate_transfer(k, g, true, LAYOUT_STAMP_AT, block, sizeof(block)));
	}
	return NULL;
}

/* In two rounds, so that an interruption makes no member look too old for the bitmap. */
struct err *array_flush(const struct kernel_volume *k)
{
	struct layout_stamp stamp;
	struct gates members;

	TRY(array_list_wanted(k, &members));
	TRY(read_highest_stamp(k, &members, &stamp));
	stamp.number++;
	TRY(write_stamps(k, &members, stamp));
	stamp.oldest = stamp.number;
	return (int64_t)members.count < k->request->job.slots ? NULL
							      : write_stamps(k, &members, stamp);
}

/* A store that was restored from a backup may call a copy current that no longer is. */
static struct err *check_stamps(const struct kernel_volume *k, const struct gates *members)
{
	struct layout_stamp one = { 0 }, highest;

	TRY(read_highest_stamp(k, members, &highest));
	GATES_FOR(g, members) {
		TRY(read_stamp(k, g, &one));
		if (one.number == highest.number)
			continue;
		TRY(gate_hold(k, g));
		return err_new(ERR_CONFLICT, "a copy is older than another one");
	}
	return NULL;
}

/* A block with a wrong checksum counts as having all bits set. */
static struct err *read_bitmap(const struct kernel_volume *k, const struct gate *g, uint8_t *bitmap)
{
	size_t step = LAYOUT_BITMAP_BYTES;

	for (size_t at = 0; at < LAYOUT_BITMAP_BYTES;) {
		struct err *e = gate_transfer(k, g, false, LAYOUT_BITMAP_AT + (int64_t)at,
					      bitmap + at, step);

		if (e != NULL && e->eno != EILSEQ)
			return e;
		if (e != NULL)
			memset(bitmap + at, 0xff, step);
		if (e == NULL || step == LAYOUT_BLOCK)
			at += step;
		step = LAYOUT_BLOCK;
		err_free(e);
	}
	return NULL;
}

/* Adds their bits to `merged`. */
static struct err *read_bitmaps(const struct kernel_volume *k, const struct gates *members,
				uint8_t *merged)
{
	uint8_t *one = arena_alloc(k->a, LAYOUT_BITMAP_BYTES);

	GATES_FOR(g, members) {
		TRY(read_bitmap(k, g, one));
		layout_merge_bits(merged, one);
	}
	return NULL;
}

/* The kernel reads the bitmap of only one member. */
static struct err *merge_bitmaps(const struct kernel_volume *k, const struct gates *members,
				 int64_t bytes)
{
	uint8_t *merged = arena_zalloc(k->a, LAYOUT_BITMAP_BYTES);

	TRY(read_bitmaps(k, members, merged));
	layout_clear_bits_beyond(merged, bytes);
	layout_write_bitmap_superblock(merged, bytes);
	GATES_FOR(g, members)
		TRY(gate_transfer(k, g, true, LAYOUT_BITMAP_AT, merged, LAYOUT_BITMAP_BYTES));
	return NULL;
}

/* The kernel stores them on all members at once, also those that were set already. */
static struct err *set_bits(const struct kernel_volume *k, const uint8_t *bitmap)
{
	const char *resync_start = sysfs_read(k->a, md_dir(k), "resync_start");
	const int64_t chunks = layout_chunks(k->request->job.bytes);

	for (int64_t chunk = 0; chunk < chunks;) {
		scoped_buf list = { 0 };

		layout_list_bits(bitmap, &chunk, chunks, &list);
		if (list.len > 0)
			TRY(sysfs_write(md_dir(k), "bitmap_set_bits", "%.*s", BYTES_ARGS(list)));
	}
	/* The kernel now assumes that the members in sync differ there too. */
	return sysfs_write(md_dir(k), "resync_start", "%s", resync_start);
}

/*
 * Turns an empty copy into a stale one that lacks the chunks of a data map, or all chunks. Its mark must
 * be gone before the array writes to it.
 */
static struct err *apply_data_map(const struct kernel_volume *k, const struct gates *sources,
				  const struct gate *g, struct layout_stamp current)
{
	uint8_t *bitmap = arena_alloc(k->a, LAYOUT_BITMAP_BYTES), *map = NULL;

	TRY(read_bitmap(k, g, bitmap));
	if (!layout_is_marked_empty(bitmap))
		return NULL;
	memset(bitmap, 0xff, LAYOUT_BITMAP_BYTES);
	if (session_set_has(&k->request->job.mapped, g->facts.session))
		map = data_map_read(k, sources, current);
	layout_clear_bits_beyond(map ?: bitmap, k->request->job.bytes);
	TRY(gate_transfer(k, g, true, LAYOUT_BITMAP_AT, map ?: bitmap, LAYOUT_BITMAP_BYTES));
	return write_stamps(k, &(struct gates){ 1, { *g } },
			    (struct layout_stamp){ current.oldest, current.oldest });
}

static struct err *import_bits(const struct kernel_volume *k, const struct gates *sources,
			       const struct gate *g)
{
	uint8_t *bitmap = arena_alloc(k->a, LAYOUT_BITMAP_BYTES);
	struct layout_stamp current, own = { 0 };

	TRY(read_highest_stamp(k, sources, &current));
	TRY(apply_data_map(k, sources, g, current));
	TRY(read_stamp(k, g, &own));
	memset(bitmap, 0xff, LAYOUT_BITMAP_BYTES);
	if (layout_bitmaps_suffice(current, own))
		TRY(read_bitmap(k, g, bitmap));
	return set_bits(k, bitmap);
}

/* Makes it lack all chunks. Nothing is read, since the bad block may be in its stamp or bitmap. */
static struct err *reset_bits(const struct kernel_volume *k, const struct gate *g)
{
	uint8_t *bitmap = arena_alloc(k->a, LAYOUT_BITMAP_BYTES);

	memset(bitmap, 0xff, LAYOUT_BITMAP_BYTES);
	TRY(gate_transfer(k, g, true, LAYOUT_BITMAP_AT, bitmap, LAYOUT_BITMAP_BYTES));
	TRY(write_stamps(k, &(struct gates){ 1, { *g } }, (struct layout_stamp){ 0 }));
	return set_bits(k, bitmap);
}

/*
 * The kernel would give a new member the array's bits only some seconds into the recovery. It forgets
 * a chunk once that is copied, although the member may still lose it with its disk's cache.
 */
static struct err *share_bits(const struct kernel_volume *k, const struct gates *sources)
{
	uint8_t *bitmap = arena_zalloc(k->a, LAYOUT_BITMAP_BYTES);

	TRY(read_bitmaps(k, sources, bitmap));
	return set_bits(k, bitmap);
}

/* ---- start and stop ---- */

/* An array that runs takes a member with the flag in_sync for one that needs only the set chunks. */
static struct err *add_member(const struct kernel_volume *k, const struct gate *g, int64_t slot)
{
	const char *dir = member_dir(k, g);

	TRY(gate_grow(k, g, LAYOUT_DATA_AT + k->request->job.bytes));
	TRY(sysfs_write(md_dir(k), "new_dev", "%u:%u", major(g->number), minor(g->number)));
	TRY(sysfs_write(dir, "offset", "%lld", (long long)(LAYOUT_DATA_AT / 512)));
	TRY(sysfs_write(dir, "size", "%lld", (long long)(k->request->job.bytes / 1024)));
	TRY(sysfs_write(dir, "state", "insync"));
	TRY(sysfs_write(dir, "slot", "%lld", (long long)slot));
	return g->facts.session == k->request->job.local_session
		       ? NULL
		       : sysfs_write(dir, "state", "writemostly");
}

static struct err *set_rate(const struct kernel_volume *k)
{
	const long long kib = k->request->job.bytes_per_s / 1024;

	TRY(sysfs_write(md_dir(k), "sync_speed_max", "%lld", kib));
	return sysfs_write(md_dir(k), "sync_speed_min", "%lld",
			   kib / 4); /* While pods use the disks. */
}

/* The kernel passes a member's limits on to the array whenever one is added. */
struct err *array_tune(const struct kernel_volume *k)
{
	/* After 20 repairs md would drop the copy, whose good blocks the others may need. */
	TRY(sysfs_write(md_dir(k), "max_read_errors", "%d", INT_MAX));
	/* A discard would give the allocated space of the copies back. */
	if (sysfs_number(k->a, disk_dir(k), "queue/discard_max_bytes") != 0)
		TRY(sysfs_write(disk_dir(k), "queue/discard_max_bytes", "0"));
	/* A page that changes during its write would make the copies differ. */
	if (sysfs_number(k->a, disk_dir(k), "queue/stable_writes") == 0)
		TRY(sysfs_write(disk_dir(k), "queue/stable_writes", "1"));
	return set_rate(k);
}

/*
 * With LEGACY_DELETION the device of a named array stays, and with it the flag of a broken one, which
 * would fail all writes of the next array. So this turns it off and stops by ioctl, as mdadm 4.5 does.
 */
static struct err *clear_array(const struct kernel_volume *k)
{
	scoped_fd fd = -1;

	if (access(PARAMETERS "/" LEGACY_DELETION, F_OK) != 0)
		return sysfs_write(md_dir(k), "array_state", "clear");
	TRY(sysfs_write(PARAMETERS, LEGACY_DELETION, "N"));
	fd = open(arena_printf(k->a, "/dev/%s", k->array), O_RDONLY | O_EXCL | O_CLOEXEC);
	return fd >= 0 && ioctl(fd, STOP_ARRAY, NULL) == 0
		       ? NULL
		       : err_errno(errno, "cannot stop %s", k->array);
}

static struct err *remove_array(const struct kernel_volume *k)
{
	unsigned rounds = 0;

	while (access(disk_dir(k), F_OK) == 0) {
		struct err *e = clear_array(k);

		if (!kernel_wait(&rounds))
			return e ?: err_new(ERR_TIMEOUT, "%s is still open", k->array);
		err_free(e);
	}
	return NULL;
}

/* External metadata counts as version 0.90, whose bitmap has a fixed place, unless an ioctl says otherwise. */
static struct err *create_array(const struct kernel_volume *k)
{
	const mdu_array_info_t version = { .major_version = 1, .not_persistent = 1 };
	scoped_fd fd = -1;

	TRY(sysfs_write(PARAMETERS, "new_array", "%s", k->array));
	TRY(sysfs_write(md_dir(k), "metadata_version", METADATA));
	fd = open(arena_printf(k->a, "/dev/%s", k->array), O_RDONLY | O_CLOEXEC);
	if (fd < 0 || ioctl(fd, SET_ARRAY_INFO, &version) != 0)
		return err_errno(errno, "cannot configure %s", k->array);
	return sysfs_write(md_dir(k), "level", "raid1");
}

static const char *bitmap_location(const struct kernel_volume *k)
{
	return arena_printf(k->a, "+%lld", (long long)(LAYOUT_BITMAP_AT / 512));
}

/* Since Linux 6.7 only a running array takes a bitmap, and only when its thread is idle. */
static struct err *set_bitmap_location(const struct kernel_volume *k, const char *location)
{
	if (sysfs_read(k->a, md_dir(k), "bitmap/location")[0] == '\0')
		return err_new(ERR_UNIMPLEMENTED,
			       "the kernel cannot add a bitmap to an array, like Linux 6.18 to 7.0 "
			       "without the updates of 2026: update it");
	for (unsigned rounds = 0;;) {
		struct err *e = sysfs_write(md_dir(k), "bitmap/location", "%s", location);

		if (e == NULL || !kernel_wait(&rounds))
			return e;
		err_free(e);
	}
}

/*
 * A resync copies from the member without the flag writemostly. In newer kernels, reads ahead of it use
 * the first member whatever its flags, and would return data that the resync then replaces.
 */
static void put_own_copy_first(const struct volume_job *job, struct gates *members)
{
	GATES_FOR(g, members) {
		const struct gate first = members->items[0];

		if (g->facts.session != job->local_session)
			continue;
		members->items[0] = *g;
		*g = first;
	}
}

/*
 * The array starts with one slot too many, since only a degraded one keeps the bits that it loads. It is
 * left frozen, for array_arrange.
 */
struct err *array_assemble(const struct kernel_volume *k)
{
	const struct volume_job *job = &k->request->job;
	const char *md = md_dir(k);
	struct gates members;

	TRY(remove_array(k));
	TRY(array_list_wanted(k, &members));
	TRY(check_stamps(k, &members));
	TRY(merge_bitmaps(k, &members, job->bytes));
	TRY(create_array(k));
	TRY(sysfs_write(md, "raid_disks", "%lld", (long long)job->slots + 1));
	TRY(sysfs_write(md, "component_size", "%lld", (long long)(job->bytes / 1024)));
	TRY(sysfs_write(md, "resync_start", "none"));
	put_own_copy_first(job, &members);
	GATES_FOR(g, &members)
		TRY(add_member(k, g, g - members.items));
	TRY(sysfs_write(md, "array_state", "active"));
	TRY(set_bitmap_location(k, bitmap_location(k)));
	TRY(sysfs_write(md, "sync_action", "frozen"));
	TRY(sysfs_write(md, "resync_start", "0"));
	return sysfs_write(md, "safe_mode_delay", "0"); /* Last, see read_state. */
}

struct err *array_stop(const struct kernel_volume *k)
{
	TRY(top_remove(k));
	TRY(remove_array(k));
	return gates_remove_others(k, &(struct session_set){ 0 });
}

/* ---- changes ---- */

struct err *array_eject(const struct kernel_volume *k)
{
	struct gates members;

	TRY(array_list_wanted(k, &members));
	GATES_FOR(g, &members) {
		/* The kernel answers EBUSY for ever once its last member has had an error. */
		struct err *e = sysfs_write(member_dir(k, g), "state", "faulty");

		if (read_member(k, g) < MEMBER_BLOCKED)
			return e ?: err_new(ERR_CONFLICT, "%s is the last member", g->name);
		err_free(e);
		TRY(sysfs_write(member_dir(k, g), "state", "-blocked"));
	}
	return NULL;
}

/* Spares too, which an interrupted job may have left with the flag in_sync. */
static struct err *remove_members(const struct kernel_volume *k)
{
	const struct session_set *kept = &k->request->job.members;
	struct gates all;

	TRY(array_list_members(k, &all));
	GATES_FOR(g, &all)
		if (g->facts.member == MEMBER_SPARE ||
		    (g->facts.member != MEMBER_NONE && !session_set_has(kept, g->facts.session)))
			TRY(sysfs_write(member_dir(k, g), "state", "remove"));
	return gates_remove_others(k, kept);
}

static struct err *list_in_sync(const struct kernel_volume *k, struct gates *ret)
{
	struct gates all;

	ret->count = 0;
	TRY(array_list_members(k, &all));
	GATES_FOR(g, &all)
		if (g->facts.member == MEMBER_IN_SYNC)
			ret->items[ret->count++] = *g;
	return NULL;
}

static struct err *grow_members(const struct kernel_volume *k, const struct gates *members)
{
	const long long bytes = k->request->job.bytes;

	GATES_FOR(g, members) {
		if (g->facts.member == MEMBER_NONE)
			continue;
		TRY(gate_grow(k, g, LAYOUT_DATA_AT + bytes));
		TRY(sysfs_write(member_dir(k, g), "size", "%lld", bytes / 1024));
	}
	return NULL;
}

/* Requests stay within the old size until array_size is reset. */
static struct err *grow_components(const struct kernel_volume *k)
{
	TRY(sysfs_write(md_dir(k), "array_size", "%lld", (long long)(read_bytes(k) / 1024)));
	return sysfs_write(md_dir(k), "component_size", "%lld",
			   (long long)(k->request->job.bytes / 1024));
}

static bool lacks_bitmap(const struct kernel_volume *k)
{
	return reads_as(k, "bitmap/location", "none") && read_state(k) >= ARRAY_IDLE;
}

/* Nothing was written since the bitmap was removed, so the members still have its bits. */
struct err *array_restore_bitmap(const struct kernel_volume *k)
{
	struct gates members;

	if (!lacks_bitmap(k))
		return NULL;
	TRY(list_in_sync(k, &members));
	TRY(merge_bitmaps(k, &members, read_bytes(k)));
	TRY(sysfs_write(md_dir(k), "sync_action", "frozen"));
	TRY(sysfs_write(md_dir(k), "resync_start", "none"));
	TRY(sysfs_write(md_dir(k), "sync_action", "idle"));
	TRY(set_bitmap_location(k, bitmap_location(k)));
	return sysfs_write(md_dir(k), "array_size", "default");
}

/*
 * Added space is zeros on all copies, but md_bitmap_resize marks it for a resync, and nothing else clears
 * such marks. So an idle array grows without its bitmap, while the top device holds all requests.
 */
static struct err *grow_without_resync(const struct kernel_volume *k)
{
	struct mapper_device top;
	struct gates members;
	scoped_fd lock = -1;

	if (read_bytes(k) >= k->request->job.bytes || read_state(k) != ARRAY_IDLE)
		return NULL;
	TRY(top_lock(k, &lock));
	TRY(mapper_read(k->a, top_name(k), &top));
	if (!top.exists)
		return NULL;
	TRY(array_list_members(k, &members));
	GATES_FOR(g, &members)
		if (g->facts.member != MEMBER_NONE && g->facts.member != MEMBER_IN_SYNC)
			return NULL;
	TRY(grow_members(k, &members));
	TRY(mapper_suspend(top_name(k)));
	TRY(set_bitmap_location(k, "none"));
	TRY(sysfs_write(md_dir(k), "sync_action", "frozen"));
	TRY(grow_components(k));
	TRY(array_restore_bitmap(k));
	return top_update_locked(k);
}

/* The kernel marks new chunks only in memory, so no write may reach them before their bits are stored. */
static struct err *grow_with_resync(const struct kernel_volume *k, const struct gates *members)
{
	const long long old = read_bytes(k), bytes = k->request->job.bytes;

	if (old >= bytes)
		return NULL;
	TRY(grow_members(k, members));
	TRY(grow_components(k));
	TRY(sysfs_write(md_dir(k), "bitmap_set_bits", "%lld-%lld", old / LAYOUT_CHUNK,
			(long long)layout_chunks(bytes) - 1));
	return sysfs_write(md_dir(k), "array_size", "default");
}

/* Before the array copies, JOB_SCAN reads a sole source, and a resync waits while copies differ. */
static struct err *limit_copying(const struct kernel_volume *k, const struct gates *sources,
				 size_t members)
{
	bool waits = sources->count == 1 && members > 1;

	if (sources->count > 1 && !reads_as(k, "resync_start", "none")) {
		uint8_t *bitmap = arena_zalloc(k->a, LAYOUT_BITMAP_BYTES);

		TRY(read_bitmaps(k, sources, bitmap));
		for (int64_t chunk = 0; chunk < layout_chunks(k->request->job.bytes); chunk++)
			waits |= layout_has_bit(bitmap, chunk);
	}
	TRY(sysfs_write(md_dir(k), "sync_min", "0"));
	return sysfs_write(md_dir(k), "sync_max", "%s", waits ? "0" : "max");
}

static int64_t find_empty_slot(const struct kernel_volume *k)
{
	int64_t slot = 0;

	while (access(arena_printf(k->a, "%s/rd%lld", md_dir(k), (long long)slot), F_OK) == 0)
		slot++;
	return slot;
}

static struct err *add_stale_members(const struct kernel_volume *k, const struct gates *members)
{
	struct gates sources = { 0 };

	GATES_FOR(g, members)
		if (g->facts.member == MEMBER_IN_SYNC)
			sources.items[sources.count++] = *g;
	TRY(limit_copying(k, &sources, members->count));
	GATES_FOR(g, members) {
		if (g->facts.member != MEMBER_NONE)
			continue;
		if (session_set_has(&k->request->job.rewritten, g->facts.session))
			TRY(reset_bits(k, g));
		else
			TRY(import_bits(k, &sources, g));
		TRY(add_member(k, g, find_empty_slot(k)));
	}
	return sources.count == members->count ? NULL : share_bits(k, &sources);
}

/* After a failure the array stays frozen: it serves requests, but copies nothing. */
struct err *array_arrange(const struct kernel_volume *k)
{
	const struct volume_job *job = &k->request->job;
	const char *md = md_dir(k);
	struct gates members;
	int64_t slots;

	if (read_state(k) < ARRAY_IDLE) {
		TRY(remove_array(k));
		return gates_remove_others(k, &job->members);
	}
	if (lacks_bitmap(k))
		TRY(top_update(k));
	TRY(grow_without_resync(k));
	TRY(sysfs_write(md, "sync_action", "frozen"));
	TRY(remove_members(k));
	slots = sysfs_number(k->a, md, "raid_disks");
	if (slots != job->slots)
		TRY(sysfs_write(md, "raid_disks", "%lld", (long long)job->slots));
	/* Only a resync clears the bits that were kept for the empty slot. */
	if (slots > job->slots)
		TRY(sysfs_write(md, "resync_start", "0"));
	TRY(array_list_wanted(k, &members));
	TRY(grow_with_resync(k, &members));
	TRY(add_stale_members(k, &members));
	TRY(array_tune(k));
	return sysfs_write(md, "sync_action", "idle");
}

int64_t array_copy_limit(const struct kernel_volume *k)
{
	return max(sysfs_number(k->a, md_dir(k), "sync_max"),
		   sysfs_number(k->a, md_dir(k), "sync_completed")) *
	       512 / LAYOUT_CHUNK;
}

struct err *array_raise_copy_limit(const struct kernel_volume *k, int64_t chunk)
{
	if (chunk >= layout_chunks(k->request->job.bytes) || reads_as(k, "sync_max", "max"))
		return sysfs_write(md_dir(k), "sync_max", "max");
	return sysfs_write(md_dir(k), "sync_max", "%lld", (long long)(chunk * LAYOUT_CHUNK / 512));
}
