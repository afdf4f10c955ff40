/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: changes never wait for a full backup, and the backlog waits for both. A former node
 * keeps its copies until the target has all.
 */
#include "master/backup/upload_step.h"

struct upload_plan upload_step(struct upload_view v)
{
	if (v.is_outdated)
		return (struct upload_plan){ .changes = true };
	if (v.stage == UPLOAD_STAGE_COMPLETE)
		return (struct upload_plan){ .changes = true, .leave = v.has_former };
	if (v.stage == UPLOAD_STAGE_NOTHING)
		return (struct upload_plan){ .changes = v.has_previous, .series = true };
	return (struct upload_plan){ .changes = true, .backlog = !v.has_previous };
}
