/* SPDX-License-Identifier: Apache-2.0 */
/* Gives an agent the settings of the cluster that its session receives. On the agent's loop. */
#ifndef DAEMON_CONFIG_AGENT_SETTINGS_H
#define DAEMON_CONFIG_AGENT_SETTINGS_H

#include "daemon/config/config.h"

/* Gets the keys that are in effect from now on. Those of the last call are freed afterwards. */
typedef void agent_settings_fn(void *data, const struct config_agent *keys);

struct agent_settings {
	const char *path;
	const struct config_agent *started;
	struct config_agent file;     /* Without the settings. */
	struct config_agent *current; /* NULL before the first update. */
};
/* Borrows `path` and `started`. */
struct err *agent_settings_init(struct agent_settings *s, const char *path,
				const struct config_agent *started) MUST_CHECK;
/*
 * Calls `reconfigure`, and saves the settings for the next start. Returns a note for the administrator, on
 * the heap. An agent that gets its first settings restarts itself if they need that.
 */
char *agent_settings_update(struct agent_settings *s, const char *json,
			    agent_settings_fn *reconfigure, void *data);
void agent_settings_deinit(struct agent_settings *s);

#endif
