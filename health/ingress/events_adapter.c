/* SPDX-License-Identifier: Apache-2.0 */
/* step: see events_adapter.h. */
#include "health/ingress/events_adapter.h"

struct bytes ingress_event_missing_secret(const char *message)
{
	static const char head[] = "the certificate in ";
	const char *name, *end;

	if (!bytes_has_prefix(BYTES_STR(message), BYTES_STR(head)))
		return BYTES_STR("");
	name = message + strlen(head);
	end = strstr(name, " is not used: it does not exist") ?: name;
	return BYTES(name, (size_t)(end - name));
}
