/* SPDX-License-Identifier: Apache-2.0 */
/* What a machine does with an order REBOOT; master/rollout/arguments.h has its arguments. */
#ifndef WORKERS_ORDER_REBOOT_H
#define WORKERS_ORDER_REBOOT_H

#include "workers/order/worker.h"

order_action reboot_action;

#endif
