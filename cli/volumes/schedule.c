/* SPDX-License-Identifier: Apache-2.0 */
/* io: keeps the scheduled backups of a claim that gets another StorageClass. */
#include "cli/volumes/volumes.h"

static struct err *get_class(const struct claim_call *c, const struct value *claim,
			     struct value *ret)
{
	scoped_buf path = { 0 };

	*ret = value_null();
	if (volume_class_name(claim).len == 0)
		return NULL;
	buf_add_str(&path, CLASSES "/");
	buf_add_escaped(&path, volume_class_name(claim), "");
	return object_get(c, arena_text(c->a, buf_bytes(&path)), ret);
}

struct err *schedule_carry_over(const struct claim_call *c, const struct value *old,
				struct value *claim)
{
	static const char *const keys[] = { VOLUME_BACKUP_NOTE, VOLUME_BACKUP_KEEP_NOTE,
					    VOLUME_BACKUP_FREEZE_NOTE, VOLUME_BACKUP_RETAIN_NOTE };
	struct value from, to;

	TRY(get_class(c, old, &from));
	TRY(get_class(c, claim, &to));
	if (volume_backup_is_default(old, &from) && !volume_backup_is_default(claim, &to) &&
	    volume_backup_schedule(c->a, claim, &to) == NULL)
		progress("warning: the new class has no daily backups; for those, give the claim "
			 "the "
			 "annotation " VOLUME_BACKUP_NOTE "=" VOLUME_BACKUP_DEFAULT);
	if (volume_backup_schedule(c->a, old, &from) == NULL)
		return NULL;
	if (volume_backup_is_forbidden(&to)) {
		progress("warning: the new class allows no backups");
		return NULL;
	}
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		const struct value *note = metadata_annotation(&from, keys[i]);

		if (note == NULL || volume_backup_setting(claim, &to, keys[i]) != NULL)
			continue;
		value_set(c->a, metadata_annotations(claim), keys[i], *note);
		progress("the claim takes over the annotation %s of its old class", keys[i]);
	}
	if (volume_backup_schedule(c->a, claim, &to) == NULL &&
	    !volume_backup_is_default(claim, &to))
		progress("warning: the new class turns the claim's backups off");
	return NULL;
}
