/* SPDX-License-Identifier: Apache-2.0 */
/* step: haproxy has one exit status for all failures. */
#include "agent/network/ingress/haproxy_adapter.h"

#define QUOTE_BYTES 2000

struct err *haproxy_output_error(enum err_code code, struct bytes output)
{
	scoped_free char *all = mem_text(output);
	const char *alert = strstr(all, "[ALERT]"),
		   *text = alert == NULL ? NULL : strstr(alert, " : ");

	text = text == NULL ? all : text + strlen(" : ");
	return err_new(code, "haproxy: %.*s",
		       (int)min(strcspn(text, alert == NULL ? "" : "\n"), QUOTE_BYTES), text);
}

bool haproxy_output_lacks_sockets(struct bytes output)
{
	scoped_free char *text = mem_text(output);

	return strstr(text, "Failed to get the sockets") != NULL;
}
