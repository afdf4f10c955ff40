/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads the progress from the message if an earlier worker or master has handled the last report. */
#include "api/server/orders/progress_adapter.h"

#include "base/mem.h"

static Tripod__V1__OrderProgress read_message(const Tripod__V1__Order *o)
{
	Tripod__V1__OrderProgress p = TRIPOD__V1__ORDER_PROGRESS__INIT;

	switch (o->action) {
	case TRIPOD__V1__ORDER__ACTION__INSTALL:
		if (bytes_has_prefix(BYTES_STR(o->message), BYTES_STR(TRIAL_MESSAGE)))
			p.trial = (uint32_t)strtoul(o->message + strlen(TRIAL_MESSAGE), NULL, 10);
		break;
	case TRIPOD__V1__ORDER__ACTION__REBOOT:
		if (strcmp(o->message, REBOOT_REQUESTED) == 0)
			p.step = ORDER_STEP(REQUESTED);
		else if (o->state == TRIPOD__V1__ORDER__STATE__DONE)
			p.boot_id = o->message;
		break;
	case TRIPOD__V1__ORDER__ACTION__RESTART:
		if (strcmp(o->message, RESTART_REQUESTED) == 0)
			p.step = ORDER_STEP(REQUESTED);
		else if (strcmp(o->message, RESTART_REVERTED) == 0)
			p.step = ORDER_STEP(REVERTED);
		break;
	default:
		break;
	}
	return p;
}

Tripod__V1__OrderProgress order_progress(const Tripod__V1__Order *o)
{
	if (o->progress != NULL && o->progress->report == o->reports)
		return *o->progress;
	return read_message(o);
}
