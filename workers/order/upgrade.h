/* SPDX-License-Identifier: Apache-2.0 */
/* What a machine does for the orders of an upgrade. It trusts nothing in them but the signature. */
#ifndef WORKERS_ORDER_UPGRADE_H
#define WORKERS_ORDER_UPGRADE_H

#include "workers/order/worker.h"

struct installation;
/* Where this machine keeps the files of upgrades. */
const char *upgrade_directory(struct installation *m);

order_action upgrade_check, upgrade_prepare, upgrade_backup, upgrade_install;
/* Ends a trial whose worker was killed. Needs no master. */
void upgrade_recover(struct order_worker *w);

#endif
