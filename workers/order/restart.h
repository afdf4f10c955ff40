/* SPDX-License-Identifier: Apache-2.0 */
/* What a machine does with an order RESTART; see daemon/order_restart.h and master/rollout/arguments.h. */
#ifndef WORKERS_ORDER_RESTART_H
#define WORKERS_ORDER_RESTART_H

#include "workers/order/worker.h"

order_action restart_action;

#endif
