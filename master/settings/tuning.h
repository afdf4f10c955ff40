/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the configuration keys among the cluster's settings to the parts of a master. Main thread. */
#ifndef MASTER_SETTINGS_TUNING_H
#define MASTER_SETTINGS_TUNING_H

#include "daemon/config/config.h"

/* The caller sets the first members and zeroes the rest. */
struct master_tuning {
	const struct config *file;
	struct store *store;
	struct loop *store_loop;
	struct session_table *sessions;
	struct control *control; /* NULL with storeOnly. */
	/* The keys in effect now. Any thread may read them; they stay until master_tuning_deinit. */
	const struct config *_Atomic current;
	/* Those when controllers and sessions began; NULL before that. */
	const struct config *started;
	struct generation *generations;
};

/*
 * The first call comes before the store's loop runs. `defaults` is from defaults_layer.
 * `settled`: the arguments are those of a store that has caught up. Adds to the report.
 */
void master_tuning_update(struct master_tuning *t, struct arena *a, const struct value *settings,
			  const struct value *defaults, bool settled, struct value *report);
void master_tuning_deinit(struct master_tuning *t); /* After all threads have ended. */

#endif
