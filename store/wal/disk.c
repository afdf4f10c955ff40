/* SPDX-License-Identifier: Apache-2.0 */
/* io: what works the same on every disk. */
#include "store/wal/disk.h"

struct err *disk_find_file(struct disk *d, const char *name, bool create, bool *ret_found)
{
	struct disk_file *f = NULL;
	struct err *e = d->ops->open(d, name, create, &f);

	*ret_found = e == NULL;
	if (e == NULL)
		f->ops->close(f);
	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	return NULL;
}

struct err *disk_check_name(struct disk *d, const char *name, struct disk_file *f)
{
	if (d->ops->has_lost_name == NULL || !d->ops->has_lost_name(d, name, f))
		return NULL;
	return err_new(ERR_CORRUPT, "the file '%s' was removed or replaced", name);
}
