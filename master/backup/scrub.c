/* SPDX-License-Identifier: Apache-2.0 */
/* io: see scrub.h. A file is read as a whole, and the pause after it keeps the average rate. */
#include "master/backup/scrub.h"

#define BYTES_PER_MS   256
#define SLICE_BYTES    (INT64_C(4) << 20)
#define FILE_BYTES_MIN (INT64_C(32) << 10) /* What a small file counts as. */
#define PAUSE_MS       300000              /* Between passes. */

static struct err *read_slice(struct backup_scrub *scrub, const struct series *s,
			      const struct backup_place *place, const struct catalog *c)
{
	int64_t bytes = 0;

	if (c->count != 1 || c->series->unbroken <= s->head.number)
		return err_new(ERR_NOT_FOUND, "its files were removed");
	while (scrub->next.number <= s->head.number && bytes < SLICE_BYTES) {
		const struct backup_file *f = &c->files[scrub->next.number++];

		TRY(backup_place_verify(place, f, &s->key));
		bytes += max(f->bytes, FILE_BYTES_MIN);
	}
	scrub->due_ms += bytes / BYTES_PER_MS;
	if (scrub->next.number > s->head.number) {
		scrub->next.number = 0;
		scrub->due_ms += PAUSE_MS;
	}
	return NULL;
}

struct err *backup_scrub_run(struct backup_scrub *scrub, const struct series *s, int64_t now_ms)
{
	scoped_free char *dir = mem_printf("%s/" BACKUP_DIRECTORY, s->files.config->dir);
	const struct backup_place place = { .dir = dir };
	struct catalog c = { 0 };
	struct err *e;

	if (!backup_is_same_series(&scrub->next, &s->head)) {
		scrub->next = s->head;
		scrub->next.number = 0;
		scrub->due_ms = s->head.start_ms + PAUSE_MS; /* New files were read back. */
	}
	if (now_ms < scrub->due_ms)
		return NULL;
	scrub->due_ms = now_ms;
	e = backup_place_list(&place, backup_series_name(&s->head).text, &c)
		    ?: read_slice(scrub, s, &place, &c);
	catalog_deinit(&c);
	return e;
}
