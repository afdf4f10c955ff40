/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads the stored plans of upgrades and reboots for those that have stopped. [fields: unchecked] */
#include "master/health/facts.h"
#include "master/reboots/plan.h"

struct value health_stopped_rollouts(struct store *store, struct arena *a)
{
	const Tripod__V1__RebootPlan *reboots = reboot_plan_read(store, a, NULL);
	const Tripod__V1__UpgradePlan *upgrade = upgrade_status_read(store, a, false);
	struct value stopped = value_object();

	if (reboots->state == REBOOT_STATE(STOPPED))
		value_set_str(a, &stopped, "reboots", reboots->message);
	if (upgrade->state == TRIPOD__V1__UPGRADE_PLAN__STATE__STOPPED)
		value_set_str(a, &stopped, "upgrade", upgrade->message);
	return stopped;
}
