/* SPDX-License-Identifier: Apache-2.0 */
/* How archives get from the master that has them to a machine. Calls block, and continue earlier ones. */
#ifndef WORKERS_ORDER_DOWNLOAD_H
#define WORKERS_ORDER_DOWNLOAD_H

#include "workers/order/worker.h"

/* Gives this machine's master all archives of the order, so that it can serve them. */
struct err *download_for_master(struct order_worker *w) MUST_CHECK;
/* Stores the archive at archives_path of `dir`, if it has the right checksum. */
struct err *download_archive(struct order_worker *w, const Tripod__V1__Archive *archive,
			     const char *dir) MUST_CHECK;

#endif
