/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The one rule of precedence: a setting of the cluster, else the daemon's file, else the default that
 * the masters give, else that of the table. `layers` is an object {settings, defaults}.
 * All trees have keys in canonical form, and results borrow from the arguments.
 */
#ifndef DAEMON_CONFIG_LAYERS_H
#define DAEMON_CONFIG_LAYERS_H

#include "daemon/config/config.h"
#include "daemon/config/config_reader.h"

#define CONFIG_LAYERS_FILE "settings.json" /* An agent's copy, in its data directory. */
/* Agents also get their master's `podNetwork` with the layers, unless it is the default. If theirs does not fit, their note
 * begins so. */
#define CONFIG_NETWORK_NOTE "has podNetwork "
/* Begins the last part of the note, before the keys. Other releases read both, so neither may change. */
#define CONFIG_PENDING_NOTE "pending until a restart: "

/* Whether pods of nodes with these values of `podNetwork` reach each other. */
bool config_networks_fit(const char *a, const char *b);

/* The result is valid if `file` is: a key that does not fit is left out and gets a member in `problems`. */
struct value config_layers_merge(struct arena *a, const struct value *file,
				 const struct value *layers, struct value *problems);
/* The keys of `values` that this daemon has, and whose scope is `least` or a later one. */
struct value config_select(struct arena *a, const struct value *values, enum config_daemon d,
			   enum config_scope least);
/* The value of a key in `values`, or else its default. */
struct value config_value_of(const struct value *values, const struct config_key *k);
/* The names of the keys that differ and need a restart, separated by commas. */
const char *config_list_pending(struct arena *a, const struct value *running,
				const struct value *wanted);
/* `running`, with the keys of this scope as `wanted` has them. */
struct value config_apply_scope(struct arena *a, const struct value *running,
				const struct value *wanted, enum config_scope scope);
/* The row of a key that describes the cluster, or NULL. */
const struct config_key *config_cluster_key(struct bytes name);
/* Checks those members of `settings` that are such keys, and makes them canonical. */
struct err *config_settings_check(struct arena *a, struct value *settings) MUST_CHECK;
/* Refuses settings that turn a retired switch off, unless it is off in `before`, which may be NULL. */
struct err *config_check_retired(const struct value *before,
				 const struct value *settings) MUST_CHECK;

#endif
