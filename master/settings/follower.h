/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the cluster's settings (api/server/settings/table.h) to this master. */
#ifndef MASTER_SETTINGS_FOLLOWER_H
#define MASTER_SETTINGS_FOLLOWER_H

#include "api/server/login/login.h"
#include "api/server/settings/table.h"
#include "master/settings/tuning.h"
#include "store/store.h"

struct master_settings {
	struct login login;
	struct master_tuning tuning; /* Set up by the caller. */
	/* The store has caught up once, and its settings are in use. Any thread. */
	_Atomic bool settled;
	struct settings_authority authority;
	struct store_kv *applied; /* NULL: nothing is set. */
	/* Private. */
	int64_t defaults_revision;
	struct store *store;
	const struct config *config;
	struct audit_log *audit;
};

/* On the main thread, before the API listens. */
void master_settings_start(struct master_settings *s, struct store *store, struct loop *loop,
			   const struct config *config, struct audit_log *audit);
/* On the main thread: applies what has changed or has failed before. Logs errors. */
void master_settings_update(struct master_settings *s);
void master_settings_stop(struct master_settings *s);   /* On the loop. */
void master_settings_deinit(struct master_settings *s); /* After its end. */

struct settings_authority master_settings_authority(const char *pki);

#endif
