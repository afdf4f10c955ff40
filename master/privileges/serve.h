/* SPDX-License-Identifier: Apache-2.0 */
/* The broker: does for a master the few things that need root, as far as they are granted. */
#ifndef MASTER_PRIVILEGES_SERVE_H
#define MASTER_PRIVILEGES_SERVE_H

#include "master/privileges/grants.h"

/* Returns when the process of `master_pidfd` has ended. The grants are borrowed. */
void privileges_serve(const struct grants *g, int socket, int master_pidfd);

#endif
