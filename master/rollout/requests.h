/* SPDX-License-Identifier: Apache-2.0 */
/* Starts, resumes and cancels rollouts. Any master does, and the leader carries them out. */
#ifndef MASTER_ROLLOUT_REQUESTS_H
#define MASTER_ROLLOUT_REQUESTS_H

#include "master/orders/keeper.h"
#include "master/rollout/store.h"

/* On the keeper's thread: the methods Upgrade and Reboot. */
struct err *rollout_answer_upgrade(struct orders_keeper *k, struct orders_call *c) MUST_CHECK;
struct err *rollout_answer_reboot(struct orders_keeper *k, struct orders_call *c) MUST_CHECK;

/* While the window is open: starts reboots if they are due and allowed. The caller stores them. */
void rollout_start_window(struct store *s, struct arena *a, int64_t now_s,
			  struct stored_rollout *stored);

#endif
