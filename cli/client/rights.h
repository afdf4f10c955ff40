/* SPDX-License-Identifier: Apache-2.0 */
/* For users with few rights: what a master tells everybody. Blocks. */
#ifndef CLI_CLIENT_RIGHTS_H
#define CLI_CLIENT_RIGHTS_H

#include "daemon/client/masters.h"

/* By discovery, a list of CustomResourceDefinitions with only names, scope and preferred version. */
struct err *rights_discover_definitions(struct masters *m, struct arena *a,
					struct value *ret) MUST_CHECK;

#endif
