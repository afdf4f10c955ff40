/* SPDX-License-Identifier: Apache-2.0 */
/* How a Status and an Event carry a cause (base/cause/cause.h). Pure. */
#ifndef API_MACHINERY_CAUSE_CAUSES_H
#define API_MACHINERY_CAUSE_CAUSES_H

#include "api/machinery/value.h"

/* On an Event: the name of the cause of its message. */
#define CAUSE_ANNOTATION "tripod.io/cause"

/* Adds an entry to details.causes of a complete Status, unless clients would print it. */
void cause_add_to_status(struct arena *a, struct value *status, const struct cause *cause);

/* Takes the error for a failed webhook, and returns it with the cause of the failed call, if any. */
struct err *cause_add_of_webhook(struct err *e, const struct cause *cause) MUST_CHECK;

/* These return NULL if there is no cause that this release knows. The argument may be NULL. */
const struct cause *cause_of_status(const struct value *status);
const struct cause *cause_of_webhook(const struct value *status);
const struct cause *cause_of_event(const struct value *event);

#endif
