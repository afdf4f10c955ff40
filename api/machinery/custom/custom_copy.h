/* SPDX-License-Identifier: Apache-2.0 */
/* Serves a stored custom object without decoding it. */
#ifndef API_MACHINERY_CUSTOM_CUSTOM_COPY_H
#define API_MACHINERY_CUSTOM_CUSTOM_COPY_H

#include "api/machinery/custom/custom.h"

/* Appends what custom_write would make of custom_read_stored, if that is the stored text with the
 * revision inserted. False: it may differ, and nothing was appended. */
bool custom_copy_stored(const struct custom *c, struct bytes json, uint64_t revision,
			struct buf *out);

#endif
