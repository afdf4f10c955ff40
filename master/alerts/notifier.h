/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the webhook of the setting `alerts` about faults, from a thread that begins with the setting. */
#ifndef MASTER_ALERTS_NOTIFIER_H
#define MASTER_ALERTS_NOTIFIER_H

#include "master/health/monitor.h"

struct notifier;
/* `loop` gets the answers of the store. These three belong to the main thread. */
struct notifier *notifier_new(const struct config *config, struct store *store,
			      struct health_monitor *health, struct loop *loop);
void notifier_update(struct notifier *n, const struct store_kv *settings); /* NULL: none. */
void notifier_free(struct notifier *n); /* After the API has closed, and before the store. */
/*
 * {alerts, problem, requested, tested, testProblem}. `alerts` is as in a record, with undelivered ones.
 * `test` asks for a test message, which was tried once `tested` has reached `requested`. Any thread.
 */
struct value notifier_describe(struct notifier *n, struct arena *a, bool test);

#endif
