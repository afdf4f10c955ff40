/* SPDX-License-Identifier: Apache-2.0 */
/* step: whether something may be removed. The first rule that applies decides. */
#include "api/machinery/tripod/loss.h"

static bool is_expendable(enum loss_content content, enum loss_cause cause)
{
	switch (content) {
	case LOSS_OF_DATA:
		break;
	case LOSS_OF_DELETED_DATA:
		return cause != LOSS_INFERRED;
	case LOSS_OF_OBJECTS:
		return cause == LOSS_IMPLIED;
	case LOSS_OF_NOTHING:
		return true;
	}
	return false;
}

enum loss_verdict loss_judge(const struct loss *l)
{
	if (l->is_in_use)
		return LOSS_IN_USE;
	if (l->cause == LOSS_REQUESTED)
		return LOSS_ALLOWED;
	if (l->is_held)
		return LOSS_HELD;
	if (is_expendable(l->content, l->cause))
		return LOSS_ALLOWED;
	if (l->is_disputed)
		return LOSS_DISPUTED;
	return l->other_copies > 0 ? LOSS_ALLOWED : LOSS_UNWANTED;
}
