/* SPDX-License-Identifier: Apache-2.0 */
/* For users with few rights: what a master tells everybody. Blocks. */
#ifndef CLI_CLIENT_RIGHTS_H
#define CLI_CLIENT_RIGHTS_H

#include "cli/grammar/call.h"
#include "daemon/client/masters.h"

/* Whether it is certain that the user has no right to any object in the namespace `default`. */
bool rights_exclude_default(const struct call *call);
/* By discovery, a list of CustomResourceDefinitions with only names, scope and preferred version. */
struct err *rights_discover_definitions(struct masters *m, struct arena *a,
					struct value *ret) MUST_CHECK;

#endif
