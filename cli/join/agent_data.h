/* SPDX-License-Identifier: Apache-2.0 */
/* The end of an agent's data directory, which may contain volumes. Blocks. */
#ifndef CLI_JOIN_AGENT_DATA_H
#define CLI_JOIN_AGENT_DATA_H

#include "daemon/installation/installation.h"

/* Names the volumes and other files that `delete_volumes` would erase. */
void agent_data_warn_of_volumes(struct installation *m);
/* The pods must have ended. CONFLICT: something else has a volume mounted that is to be deleted. */
struct err *agent_data_remove(struct installation *m, bool delete_volumes) MUST_CHECK;

#endif
