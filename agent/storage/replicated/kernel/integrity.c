/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the layer between a gate and its copy that keeps and verifies the checksums: dm-integrity in
 * bitmap mode. See docs/internals/agent/checksums.md.
 *
 * It runs on the writer, because NVMe would turn its error into one that fails the whole copy. EILSEQ
 * passes the gate, and md then reads the block from another copy and rewrites it.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/prctl.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "agent/storage/replicated/kernel/mapper.h"
#include "base/os/kernel_module.h"

#define MODULE      "dm-integrity"
#define TARGET      "integrity"
#define META_DEVICE "meta_device:"

static const char *name_layer(const struct kernel_volume *k, int64_t session)
{
	return arena_printf(k->a, INTEGRITY_PREFIX "%s-%lld", k->id, (long long)session);
}

static const char *first_word(struct arena *a, const char *text)
{
	return arena_text(a, BYTES(text, strcspn(text, " ")));
}

/* The status is "MISMATCHES SECTORS POSITION", with the position "-" if nothing was recalculated. */
struct err *integrity_observe(const struct kernel_volume *k, struct gate *g)
{
	const char *name = name_layer(k, g->facts.session), *status = "", *meta;
	int64_t sectors = 0, position = INT64_MAX;
	struct mapper_device d;

	g->disks[PART_DATA] = g->path;
	g->disks[PART_CHECKSUMS] = NULL;
	TRY(mapper_read(k->a, name, &d));
	if (d.table.bytes == 0 || strcmp(device_number_text(k->a, d.number), g->path) != 0)
		return NULL;
	g->disks[PART_DATA] = first_word(k->a, d.table.parameters);
	if (strcmp(d.table.type, TARGET) != 0)
		return NULL;
	TRY(mapper_status(k->a, name, &status));
	if (status[0] == '\0') /* It has just been removed. */
		return NULL;
	meta = strstr(d.table.parameters, META_DEVICE);
	if (meta == NULL || sscanf(status, "%" SCNd64 " %" SCNd64 " %" SCNd64, &g->facts.bad_reads,
				   &sectors, &position) < 2)
		return err_new(ERR_PROTOCOL, "%s has the unknown state '%s'", name, status);
	g->disks[PART_CHECKSUMS] = first_word(k->a, meta + strlen(META_DEVICE));
	g->facts.has_checksums = true;
	g->facts.is_recalculating = position < sectors;
	return NULL;
}

/* ---- tables ---- */

static struct err *read_state(const char *checksums, struct checksum_state *ret)
{
	uint8_t block[LAYOUT_BLOCK];

	TRY(device_transfer(checksums, false, CHECKSUM_SUPERBLOCK_AT, block, sizeof(block)));
	*ret = checksum_read_superblock(block);
	return NULL;
}

/*
 * The kernel always finds the state after a crash, in which it reads only the bitmap. Otherwise it
 * would replay the same place as a journal, in which one wrong bit fails the device.
 */
static struct err *load_table(const struct kernel_volume *k, const char *name,
			      const char *const disks[COPY_PARTS], struct checksum_state state)
{
	uint8_t *bitmap = arena_alloc(k->a, CHECKSUM_BITMAP_BYTES), block[LAYOUT_BLOCK];
	struct mapper_table table = { TARGET };
	dev_t data = 0, checksums = 0;
	int64_t checksums_bytes = 0;

	TRY(device_measure(disks[PART_DATA], &data, &table.bytes));
	TRY(device_measure(disks[PART_CHECKSUMS], &checksums, &checksums_bytes));
	if (checksums_bytes < checksum_file_bytes(table.bytes))
		return err_errno(EINVAL, "the checksums do not cover the copy");
	if (state.state != CHECKSUMS_OPEN) {
		checksum_write_bitmap(bitmap, state.outdated_from, table.bytes);
		TRY(device_transfer(disks[PART_CHECKSUMS], true, CHECKSUM_BITMAP_AT, bitmap,
				    CHECKSUM_BITMAP_BYTES));
	}
	checksum_write_superblock(block, table.bytes, true);
	TRY(device_transfer(disks[PART_CHECKSUMS], true, CHECKSUM_SUPERBLOCK_AT, block,
			    sizeof(block)));
	table.parameters = arena_printf(
		k->a,
		"%s %d %d B 5 " META_DEVICE
		"%s internal_hash:crc32c block_size:%d buffer_sectors:%d sectors_per_bit:%d",
		device_number_text(k->a, data), CHECKSUM_SUPERBLOCK_AT / 512, CHECKSUM_BYTES,
		device_number_text(k->a, checksums), LAYOUT_BLOCK, LAYOUT_BLOCK / 512,
		(int)(LAYOUT_CHUNK / 512));
	return mapper_load(name, table);
}

static struct err *pass_through(const struct kernel_volume *k, const char *name,
				const struct gate *g)
{
	TRY(mapper_load(name, (struct mapper_table){
				      "linear", arena_printf(k->a, "%s 0", g->disks[PART_DATA]),
				      device_bytes(k->a, g->disks[PART_DATA]) }));
	return mapper_resume(name);
}

/* ---- connecting ---- */

/* Leaves *ret_device as it is if the copy has no checksums that can be used. */
static struct err *open_layer(const struct kernel_volume *k, copy_attach_fn *attach,
			      const char **ret_device)
{
	const char *name = name_layer(k, k->request->job.session);
	const char *disks[COPY_PARTS] = { *ret_device };
	struct checksum_state state;
	struct mapper_device d;

	TRY(kernel_load_module(MODULE));
	TRY(attach(k, PART_CHECKSUMS, &disks[PART_CHECKSUMS]));
	TRY(read_state(disks[PART_CHECKSUMS], &state));
	if (state.state == CHECKSUMS_UNUSED)
		return NULL;
	TRY(mapper_create(name));
	TRY(load_table(k, name, disks, state));
	TRY(mapper_resume(name));
	TRY(mapper_read(k->a, name, &d));
	*ret_device = mapper_path(k->a, d.number);
	return NULL;
}

/*
 * EIO: the holder does not export checksums, or cannot read them. EINVAL: the kernel refuses them.
 * After any other error the next attempt may succeed, and should still find them valid.
 */
static bool is_lasting(const struct err *e)
{
	return e->eno == EIO || e->eno == ENOENT || e->eno == EINVAL;
}

struct err *integrity_open(const struct kernel_volume *k, copy_attach_fn *attach,
			   const char **device)
{
	const char *disk = *device;
	uint8_t stamp[LAYOUT_BLOCK];
	scoped_err struct err *unreadable =
		device_transfer(disk, false, LAYOUT_STAMP_AT, stamp, sizeof(stamp));

	/* A copy with a bad block in its stamp is about to be rewritten. */
	if (unreadable != NULL || !layout_is_checksummed(stamp))
		return NULL;
	if (!k->request->job.skips_checksums && kernel_module_is_available(MODULE)) {
		struct err *e = open_layer(k, attach, device);

		if (e != NULL && !is_lasting(e))
			return e;
		if (e != NULL)
			buf_printf(k->warning, "a copy is used without its checksums: %s. ",
				   e->message);
		err_free(e);
	}
	if (*device != disk)
		return NULL;
	layout_write_stamp(stamp, layout_read_stamp(stamp)); /* Without the mark. */
	return device_transfer(disk, true, LAYOUT_STAMP_AT, stamp, sizeof(stamp));
}

/*
 * No write may reach the disk past dm-integrity once that runs. So the gate first gets a layer that
 * only passes requests on, whose table the kernel then exchanges between two requests.
 */
struct err *integrity_add(const struct kernel_volume *k)
{
	const char *name = name_layer(k, k->request->job.session), *disks[COPY_PARTS];
	struct mapper_device d;
	struct gate g;

	TRY(kernel_load_module(MODULE));
	TRY(gate_find(k, k->request->job.session, &g));
	if (g.facts.has_checksums)
		return NULL;
	TRY(err_wrap(fabric_connect(k, PART_CHECKSUMS, &disks[PART_CHECKSUMS]),
		     "a copy gets no checksums yet, since its node does not offer room for them"));
	TRY(device_find(k->a, g.disks[PART_DATA], &disks[PART_DATA]));
	TRY(array_tune(k));
	TRY(mapper_read(k->a, name, &d));
	if (!d.exists)
		TRY(mapper_create(name));
	TRY(pass_through(k, name, &g));
	TRY(mapper_read(k->a, name, &d));
	TRY(gate_redirect(k, &g, device_number_text(k->a, d.number), g.bytes));
	TRY(load_table(k, name, disks, (struct checksum_state){ CHECKSUMS_UNUSED, 0 }));
	return mapper_resume(name);
}

/* ---- changes ---- */

static struct err *reload_table(const struct kernel_volume *k, const char *name,
				const char *const disks[COPY_PARTS])
{
	struct checksum_state state;

	TRY(read_state(disks[PART_CHECKSUMS], &state));
	return load_table(k, name, disks, state);
}

/*
 * The holder has added the checksums of the new space. The kernel would compute them again, by reading
 * all that space, unless it finds the new size in the superblock, which a running table still owns.
 */
struct err *integrity_grow(const struct kernel_volume *k, const struct gate *g)
{
	const char *name = name_layer(k, g->facts.session), *disks[COPY_PARTS];
	struct err *e, *unresumed;

	if (!g->facts.has_checksums)
		return strcmp(g->path, g->disks[PART_DATA]) == 0 ? NULL : pass_through(k, name, g);
	TRY(err_wrap(
		device_await_bytes(k->a, g->disks[PART_CHECKSUMS],
				   checksum_file_bytes(device_bytes(k->a, g->disks[PART_DATA]))),
		"if the checksums of a copy were deleted while in use, stop the pods once"));
	for (enum copy_part part = 0; part < COPY_PARTS; part++)
		TRY(device_find(k->a, g->disks[part], &disks[part]));
	/* To get memory, this process must not wait for a write to the device that it has suspended. */
	prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
	e = mapper_suspend(name) ?: reload_table(k, name, disks);
	unresumed = mapper_resume(name);
	if (e == NULL)
		return unresumed;
	err_free(unresumed);
	return e;
}

struct err *integrity_remove(const struct kernel_volume *k, int64_t session)
{
	return mapper_remove(name_layer(k, session));
}

struct err *integrity_remove_others(const struct kernel_volume *k, const struct session_set *kept)
{
	const char *prefix = arena_printf(k->a, INTEGRITY_PREFIX "%s-", k->id);
	const char **names;

	TRY(mapper_list(k->a, prefix, &names));
	for (; *names != NULL; names++)
		if (!session_set_has(kept, strtoll(*names + strlen(prefix), NULL, 10)))
			TRY(mapper_remove(*names));
	return NULL;
}

struct err *integrity_read_checksum(const struct kernel_volume *k, const struct gate *g, int64_t at,
				    uint8_t ret[CHECKSUM_BYTES])
{
	const int64_t place = checksum_place_of(at);
	uint8_t block[LAYOUT_BLOCK];
	const char *checksums = "";

	TRY(device_find(k->a, g->disks[PART_CHECKSUMS], &checksums));
	TRY(device_transfer(checksums, false, place - place % LAYOUT_BLOCK, block, sizeof(block)));
	memcpy(ret, block + place % LAYOUT_BLOCK, CHECKSUM_BYTES);
	return NULL;
}
