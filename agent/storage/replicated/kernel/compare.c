/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads all blocks of all copies through their gates, rewrites those that one copy cannot read,
 * and counts those in which the copies differ.
 *
 * md's own check gives up if each copy has a bad block within the same 64 KiB, and counts what it has
 * repaired as a difference.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"

struct comparison {
	const struct kernel_volume *k;
	struct gates members;
	/* Of the members. The descriptors last as long as the process. */
	int fds[REPLICATED_COPIES_MAX];
	uint8_t *pieces[REPLICATED_COPIES_MAX];
	bool is_readable[REPLICATED_COPIES_MAX];
	/* The blocks of one piece that are bad or different, or that a pod was just writing. */
	int64_t suspects[PIECE_BYTES / LAYOUT_BLOCK];
	size_t suspect_count;
	int64_t rewritten, differing;
};

/* Returns the data on which all members that can read it agree; NULL = there is none. */
static uint8_t *read_members(struct comparison *c, int64_t at, int64_t bytes)
{
	uint8_t *first = NULL;
	bool is_equal = true;

	for (size_t i = 0; i < c->members.count; i++) {
		c->is_readable[i] =
			pread(c->fds[i], c->pieces[i], (size_t)bytes, LAYOUT_DATA_AT + at) == bytes;
		if (!c->is_readable[i])
			continue;
		first = first ?: c->pieces[i];
		is_equal &= memcmp(first, c->pieces[i], (size_t)bytes) == 0;
	}
	return is_equal ? first : NULL;
}

static void find_suspects(struct comparison *c, int64_t at, int64_t bytes)
{
	bool is_sound = read_members(c, at, bytes) != NULL;

	for (size_t i = 0; i < c->members.count; i++)
		is_sound &= c->is_readable[i];
	if (is_sound)
		return;
	if (bytes == LAYOUT_BLOCK) {
		c->suspects[c->suspect_count++] = at;
		return;
	}
	find_suspects(c, at, bytes / 2);
	find_suspects(c, at + bytes / 2, bytes / 2);
}

/* No pod may write meanwhile. */
static struct err *settle_suspects(struct comparison *c)
{
	for (size_t s = 0; s < c->suspect_count; s++) {
		uint8_t *block = read_members(c, c->suspects[s], LAYOUT_BLOCK);

		c->differing += block == NULL;
		for (size_t i = 0; block != NULL && i < c->members.count; i++) {
			if (c->is_readable[i])
				continue;
			TRY(gate_transfer(c->k, &c->members.items[i], true,
					  LAYOUT_DATA_AT + c->suspects[s], block, LAYOUT_BLOCK));
			c->rewritten++;
		}
	}
	return NULL;
}

static struct err *compare_piece(struct comparison *c, int64_t at)
{
	scoped_arena a = { 0 }; /* A large volume may need many pauses. */
	struct kernel_volume k = *c->k;
	scoped_fd lock = -1;

	c->suspect_count = 0;
	find_suspects(c, at, PIECE_BYTES);
	if (c->suspect_count == 0)
		return NULL;
	k.a = &a;
	TRY(top_pause(&k, &lock));
	TRY(settle_suspects(c));
	return top_update_locked(&k);
}

struct err *compare_copies(const struct kernel_volume *k, int64_t *ret_differing_bytes)
{
	const struct volume_job *job = &k->request->job;
	struct comparison c = { k };
	uint64_t due_us = 0;

	TRY(array_list_wanted(k, &c.members));
	for (size_t i = 0; i < c.members.count; i++) {
		const char *device = arena_printf(k->a, "/dev/%s", c.members.items[i].device);

		c.pieces[i] = device_new_piece(k->a);
		c.fds[i] = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);
		if (c.fds[i] < 0)
			return err_errno(errno, "cannot open %s", device);
	}
	for (int64_t at = 0; at < job->bytes; at += PIECE_BYTES) {
		device_limit_rate(job->bytes_per_s, &due_us);
		TRY(compare_piece(&c, at));
	}
	if (c.rewritten > 0)
		buf_printf(k->warning, "bad blocks rewritten from another copy: %lld",
			   (long long)c.rewritten);
	*ret_differing_bytes = c.differing * LAYOUT_BLOCK;
	return NULL;
}
