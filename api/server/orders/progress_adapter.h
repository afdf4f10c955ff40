/* SPDX-License-Identifier: Apache-2.0 */
/* The progress of an order, whichever releases have reported and stored it. Pure. */
#ifndef API_SERVER_ORDERS_PROGRESS_ADAPTER_H
#define API_SERVER_ORDERS_PROGRESS_ADAPTER_H

#include "proto/out/tripod/orders.pb-c.h"

#define ORDER_STEP(name) TRIPOD__V1__ORDER_PROGRESS__STEP__##name

/* Earlier releases decide by these messages, and by a bare boot id, so workers still send them. */
#define TRIAL_MESSAGE     "on trial " /* With its number. */
#define REBOOT_REQUESTED  "rebooting"
#define RESTART_REQUESTED "restarting"
#define RESTART_REVERTED  "reverted"

/* Borrows from the order. */
Tripod__V1__OrderProgress order_progress(const Tripod__V1__Order *o);

#endif
