/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives a store of an earlier release what a new cluster has, once. That store may have come by an
 * upgrade or from a backup. See "Migration" in docs/internals/master/settings.md.
 */
#ifndef MASTER_SETTINGS_MIGRATION_H
#define MASTER_SETTINGS_MIGRATION_H

#include "daemon/config/config.h"
#include "master/rollout/plan.h"
#include "store/store.h"

struct migration_facts {
	const struct store_status *status;
	const char *version; /* Of this master. */
	enum rollout_state upgrade;
	bool has_record;
	bool is_current; /* See defaults_are_current. */
	bool has_ingress_class, has_backup_settings;
	bool has_network_binding;
};

/* All of it happens in one transaction. */
struct migration_plan {
	bool writes_record;
	bool creates_ingress_class, creates_backups;
	bool deletes_autopilot_binding, deletes_network_binding;
};
struct migration_plan migration_step(const struct migration_facts *f);

struct commit;
/* With RCU, once the settings are applied. Adds the steps of migration_access.c to the transaction. */
struct err *migration_end_access(struct store *store, struct arena *a,
				 struct commit *commit) MUST_CHECK;

/* On the main thread, whenever it wakes. `loop` gets the store's answer. Logs errors. */
void migration_run(struct store *store, struct loop *loop, const struct config *file);

#endif
