/* SPDX-License-Identifier: Apache-2.0 */
/* The id of a container in its OCI bundle, by which a later agent finds its root file system. Blocks. */
#ifndef AGENT_RUNTIME_BUNDLE_ID_H
#define AGENT_RUNTIME_BUNDLE_ID_H

#include "base/mem.h"

struct err *bundle_id_write(const char *bundle, const char *id) MUST_CHECK;
/* In the arena; "" if the bundle has no valid id. */
const char *bundle_id_read(struct arena *a, const char *bundle);

#endif
