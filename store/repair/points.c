/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: describes an entry of this member's log, so that another member can tell whether it has the same.
 *
 * In Raft, index and term identify an entry. That ends when a majority is rolled back, for example to
 * snapshots of its disks: it then writes other entries with the same index and term. So a *point*
 * (struct log_point) adds two checksums: one of the last commands up to the entry, and one of the first
 * entries of its term. history_compare judges two points of the same index.
 *
 * An entry that has left the log has no commands to sum up. A checksum or term of 0 therefore means
 * "unknown", which neither confirms nor contradicts anything. STORE_TERMS_FILE keeps the terms and their
 * checksums beyond the log. That file is not synced, and errors are ignored: without it, only fewer
 * entries can be compared.
 */
#include "base/crc32c.h"
#include "store/repair/repair.h"
#include "store/store_private.h"

/* A command of the leader itself has no request id, and may be equal in two histories. */
#define CHECKED_COMMANDS 2
#define SEARCHED_ENTRIES 64

/* An entry that cannot be read is the scrub's concern. */
static uint32_t checksum_commands(struct store *s, uint64_t last)
{
	unsigned commands = 0;
	uint32_t crc = 1;

	for (uint64_t i = last; i > 0 && last - i < SEARCHED_ENTRIES && commands < CHECKED_COMMANDS;
	     i--) {
		struct log_entry entry = { 0 };
		scoped_err struct err *e = NULL;

		if (wal_term(s->wal, i) == 0)
			return 0;
		if (wal_kind(s->wal, i) != WAL_COMMAND)
			continue;
		e = wal_get(s->wal, i, &entry);
		if (e != NULL)
			return 0;
		crc = crc32c(crc, blob_bytes(entry.data).data, blob_bytes(entry.data).len);
		blob_unref(entry.data);
		commands++;
	}
	return crc;
}

static void extend_terms(struct store *s)
{
	struct terms *t = &s->checks.terms;
	const uint64_t last = min(s->applied, wal_last(s->wal));

	if (terms_last(t) >= s->applied)
		return;
	for (uint64_t i = max(terms_last(t) + 1, wal_first(s->wal)); i <= last; i++) {
		struct log_entry entry = { 0 };
		scoped_err struct err *e = NULL;

		if (!terms_add(t, i, wal_term(s->wal, i)))
			continue;
		e = wal_get(s->wal, i, &entry);
		if (e == NULL)
			terms_add_data(t, blob_bytes(entry.data));
		blob_unref(entry.data);
	}
}

struct log_point points_find(struct store *s, uint64_t index)
{
	struct store_checks *c = &s->checks;
	struct log_point point = { .index = index };

	if (index == c->applied.index) /* So an idle store does not read its log. */
		return c->applied;
	extend_terms(s);
	point.term = raft_log_term(s, index);
	if (point.term == 0 && index <= s->applied)
		point.term = terms_at(&c->terms, index);
	point.checksum = checksum_commands(s, index);
	point.term_checksum = terms_checksum(&c->terms, point.term);
	if (index == s->applied) {
		point.term = state_meta(s->state)->applied_term;
		c->applied = point;
	}
	return point;
}

void points_load(struct store *s)
{
	uint8_t block[4096];
	struct disk_file *f;
	scoped_err struct err *e = s->disk->ops->open(s->disk, STORE_TERMS_FILE, false, &f);
	size_t len = 0;

	if (e != NULL)
		return;
	e = f->ops->read(f, 0, block, sizeof(block), &len);
	f->ops->close(f);
	if (e == NULL)
		terms_decode(BYTES(block, len), s->meta.raft_id, &s->checks.terms);
}

void points_save(struct store *s)
{
	scoped_buf encoded = { 0 };
	struct disk_file *f;
	scoped_err struct err *e = s->disk->ops->open(s->disk, STORE_TERMS_FILE, true, &f);

	extend_terms(s);
	if (e != NULL)
		return;
	terms_encode(&s->checks.terms, s->meta.raft_id, &encoded);
	e = f->ops->write(f, 0, encoded.data, encoded.len);
	f->ops->close(f);
}
