/* SPDX-License-Identifier: Apache-2.0 */
/* step: decides what the migration does now. */
#include "master/settings/migration.h"

/* Until then a machine may return to the earlier release, and must find the store as it was. */
static bool upgrade_has_ended(const struct migration_facts *f)
{
	const struct store_status *st = f->status;

	for (size_t i = 0; i < st->member_count; i++) {
		if (strcmp(st->members[i].version, f->version) != 0)
			return false;
	}
	/* A node that is off for months must not hold the migration up. */
	return f->upgrade == ROLLOUT_NONE || f->upgrade == ROLLOUT_WAITING ||
	       f->upgrade == ROLLOUT_CANCELED || f->upgrade == ROLLOUT_COMPLETE;
}

struct migration_plan migration_step(const struct migration_facts *f)
{
	if (!f->status->ready || f->status->role != STORE_LEADER || !upgrade_has_ended(f))
		return (struct migration_plan){ 0 };
	return (struct migration_plan){
		.writes_record = !f->is_current,
		/* A cluster with a record began with these objects, so their absence is a choice. */
		.creates_ingress_class = !f->has_record && !f->has_ingress_class,
		.creates_backups = !f->has_record && !f->has_backup_settings,
		.deletes_autopilot_binding = !f->is_current,
		/* After a way back, the previous release has created it again. */
		.deletes_network_binding = f->has_network_binding,
	};
}
