/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An agent's way back from a restart that has applied settings (docs/internals/master/rollouts.md). It keeps only
 * keys of SCOPE_RESTART: a live key may have changed since, and its earlier value may delete data.
 * `path` is the agent's configuration file, and `dir` its directory. All functions block.
 */
#ifndef DAEMON_CONFIG_EARLIER_SETTINGS_H
#define DAEMON_CONFIG_EARLIER_SETTINGS_H

#include "daemon/config/config.h"

/* ---- for the agent; errors are logged ---- */

/* Before an ordered restart, with the keys of this process's start. */
void earlier_settings_save(const struct config_agent *started);
/* At each start. Changes the keys that were loaded from `path` if that was requested, once. */
void earlier_settings_apply(const char *path, struct config_agent *keys);
/* When the agent works after all, so that a start weeks later does not go back. */
void earlier_settings_withdraw(const char *dir);

/* ---- for the worker ---- */

/* Requests them for the next start. Can be repeated. NOT_FOUND: none are saved. */
struct err *earlier_settings_request(const char *path) MUST_CHECK;
void earlier_settings_forget(const char *dir);

#endif
