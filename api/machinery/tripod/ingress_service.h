/* SPDX-License-Identifier: Apache-2.0 */
/* The annotations by which other Ingress controllers configure a Service as a backend. Pure. */
#ifndef API_MACHINERY_TRIPOD_INGRESS_SERVICE_H
#define API_MACHINERY_TRIPOD_INGRESS_SERVICE_H

#include "api/machinery/tripod/ingress_options.h"

struct ingress_service {
	enum ingress_protocol protocol;
	bool has_protocol, sticky;
	const char *guard;   /* An annotation that may restrict access; NULL = none. */
	const char *ignored; /* The first annotation without effect; NULL = none. */
};

/* The result is in the arena, or constant for a Service without such annotations. */
const struct ingress_service *ingress_service_read(struct arena *a, const struct value *service);

#endif
