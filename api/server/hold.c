/* SPDX-License-Identifier: Apache-2.0 */
/* io: see hold.h. A value that this version does not know is the strictest hold. */
#include "api/server/hold.h"

enum hold hold_parse(struct bytes name)
{
	if (name.len == 0)
		return HOLD_NONE;
	return bytes_eq_str(name, HOLD_AFTER_IMPORT) ? HOLD_IMPORT : HOLD_RESTORE;
}

enum hold hold_read(struct store *store)
{
	struct store_kv *kv = store_get_now(store, BYTES_STR(HOLD_KEY), NULL);
	const enum hold hold = kv != NULL ? hold_parse(store_kv_value(kv)) : HOLD_NONE;

	store_kv_unref(kv);
	return hold;
}

const char *hold_name(enum hold hold)
{
	static const char *const names[] = { [HOLD_NONE] = "",
					     [HOLD_IMPORT] = HOLD_AFTER_IMPORT,
					     [HOLD_RESTORE] = HOLD_AFTER_RESTORE };

	return names[hold];
}
