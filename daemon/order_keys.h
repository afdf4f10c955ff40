/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the worker of an order reach the masters, and report the error, while the agent's configuration
 * file `path` is invalid. All functions block.
 */
#ifndef DAEMON_ORDER_KEYS_H
#define DAEMON_ORDER_KEYS_H

#include "daemon/config/config.h"

/* For the agent, before it starts a worker. Does nothing if the file is valid, and logs errors. */
void order_keys_save(const char *path, const struct config_agent *running);
/* The keys of the file, or else the saved ones. */
struct err *order_keys_load(const char *path, struct config_agent *ret) MUST_CHECK;
void order_keys_remove(const char *path);

#endif
