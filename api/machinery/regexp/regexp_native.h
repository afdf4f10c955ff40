/* SPDX-License-Identifier: Apache-2.0 */
/* Regular expressions in PCRE2's own syntax, for other programs that match with it. Pure. */
#ifndef API_MACHINERY_REGEXP_REGEXP_NATIVE_H
#define API_MACHINERY_REGEXP_REGEXP_NATIVE_H

#include "base/mem.h"

/* Returns why PCRE2 does not compile the pattern, in the arena; NULL: it does. */
const char *regexp_native_check(struct arena *a, struct bytes pattern);

#endif
