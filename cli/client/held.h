/* SPDX-License-Identifier: Apache-2.0 */
/* What commands must know of a held cluster (api/server/hold.h). Blocks. */
#ifndef CLI_CLIENT_HELD_H
#define CLI_CLIENT_HELD_H

#include "api/server/hold.h"
#include "daemon/client/masters.h"
#include "daemon/installation/installation.h"

/* Asks the master of this machine. */
struct err *held_ask_installed(struct installation *m, enum hold *ret) MUST_CHECK;
/*
 * As masters_open_api, for a command that hands out m->server. A restored cluster has the keys and
 * the virtual IP of the original, so its users would change the original without noticing. While it
 * is held, m->server is the address of this master instead.
 */
struct err *held_open_api(struct masters *m, struct request_target *ret) MUST_CHECK;

#endif
