/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reason of an authorization has a line for each authorizer that gave one, or failed. Refusals show
 * all lines; access reviews and CEL keep the failures apart.
 */
#ifndef API_MACHINERY_AUTHORIZER_REASON_H
#define API_MACHINERY_AUTHORIZER_REASON_H

#include "base/mem.h"

#define AUTHORIZER_FAILURE "an authorization webhook has failed: "

/* Each may be "". */
struct authorizer_reason {
	const char *reason, *error;
};

static inline struct authorizer_reason authorizer_reason_split(struct arena *a, const char *text)
{
	scoped_buf reason = { 0 }, error = { 0 };

	for (char *rest = arena_strdup(a, text); rest != NULL;) {
		const char *line = strsep(&rest, "\n");
		struct buf *to = bytes_has_prefix(BYTES_STR(line), BYTES_STR(AUTHORIZER_FAILURE))
					 ? &error
					 : &reason;

		buf_printf(to, "%s%s", to->len > 0 ? "\n" : "", line);
	}
	return (struct authorizer_reason){ arena_text(a, buf_bytes(&reason)),
					   arena_text(a, buf_bytes(&error)) };
}

#endif
