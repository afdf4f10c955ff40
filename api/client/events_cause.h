/* SPDX-License-Identifier: Apache-2.0 */
/* Events that name the cause of a failure, for cause_of_event. */
#ifndef API_CLIENT_EVENTS_CAUSE_H
#define API_CLIENT_EVENTS_CAUSE_H

#include "api/client/events.h"

/* Like events_emit. cause may be NULL. */
void events_emit_because(struct events *e, const struct event_about *about, const char *type,
			 const char *reason, const char *message, const struct cause *cause);

#endif
