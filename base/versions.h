/* SPDX-License-Identifier: Apache-2.0 */
/* Which versions of Tripod this program works with. Pure. */
#ifndef BASE_VERSIONS_H
#define BASE_VERSIONS_H

#include "base/err.h"

/* Of a text such as "0.3.0-g01f32c38a1b2": major, minor and patch. */
bool version_parse(const char *text, unsigned ret[3]) MUST_CHECK;
/* False also for a text that is no version. */
bool version_is_too_old(const char *text);
/* PRECONDITION if the daemon of this name has a version that is too old. The message has the remedy. */
struct err *version_check_peer(const char *name, const char *version) MUST_CHECK;

#endif
