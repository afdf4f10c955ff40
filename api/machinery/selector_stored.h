/* SPDX-License-Identifier: Apache-2.0 */
/* Selectors for lists and watches, which must not take a malformed object for an absent one. */
#ifndef API_MACHINERY_SELECTOR_STORED_H
#define API_MACHINERY_SELECTOR_STORED_H

#include "api/machinery/selector.h"

/* Like selector_match_stored, but fails and leaves *matches unchanged if the result depends on a part
 * of the object that cannot be decoded. `key` is the object's key in the store. */
struct err *selector_test_stored(const struct selector *sel, const struct schema *s,
				 const struct schema_kind *k, struct bytes key, struct bytes stored,
				 struct arena *scratch, bool *matches) MUST_CHECK;
/* Whether the search for a field of a stored message ends at malformed bytes. Each byte of `numbers`
 * is a field number; the last is 0 to search a whole message. */
bool selector_path_is_malformed(struct bytes message, struct bytes numbers);

#endif
