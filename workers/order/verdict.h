/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the leader whether a release on trial is to be kept; master/rollout/arguments.h has the dialogue. */
#ifndef WORKERS_ORDER_VERDICT_H
#define WORKERS_ORDER_VERDICT_H

#include "workers/order/worker.h"

/* Blocks. An error says why the machine must return to its old release. */
struct err *verdict_await(struct order_worker *w, long trial) MUST_CHECK;

#endif
