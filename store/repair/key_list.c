/* SPDX-License-Identifier: Apache-2.0 */
/* io: lists the keys of a disputed state in a file, so that diff shows where two masters differ. */
#include "store/repair/repair.h"
#include "store/state_impl.h"
#include "store/store_private.h"

#define WRITE_BYTES (64 * 1024)

static struct err *write_lines(struct disk_file *f, const struct machine *m)
{
	scoped_buf lines = { 0 };
	const struct store_kv *kv;
	struct tree_iter it;
	uint64_t offset = 0;

	tree_seek(&it, m->tree.node, BYTES_STR(""));
	while ((kv = tree_next(&it)) != NULL) {
		buf_add_escaped(&lines, store_kv_key(kv), "/:");
		/* Few bits, since the value may be encrypted in all other files. */
		buf_printf(&lines, " revision=%lld checksum=%04x\n", (long long)kv->mod_revision,
			   (uint16_t)kv_hash(kv));
		if (lines.len < WRITE_BYTES)
			continue;
		TRY(f->ops->write(f, offset, lines.data, lines.len));
		offset += lines.len;
		lines.len = 0;
	}
	return lines.len > 0 ? f->ops->write(f, offset, lines.data, lines.len) : NULL;
}

struct err *key_list_write(struct store *s)
{
	struct disk_file *f;
	struct err *e;

	TRY(s->disk->ops->unlink(s->disk, STORE_KEY_LIST_FILE));
	TRY(s->disk->ops->open(s->disk, STORE_KEY_LIST_FILE, true, &f));
	e = write_lines(f, state_machine(s->state)) ?: f->ops->sync(f);
	f->ops->close(f);
	return e;
}
