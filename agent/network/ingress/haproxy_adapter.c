/* SPDX-License-Identifier: Apache-2.0 */
/* step: haproxy has one exit status for all failures. */
#include "agent/network/ingress/haproxy_adapter.h"

#define QUOTE_BYTES 2000

/* HAProxy 3 continues an alert on indented lines, which have the cause. Adds them as one line, and a NUL. */
static void add_alert(struct buf *out, const char *text)
{
	for (;;) {
		const size_t len = strcspn(text, "\n");

		buf_printf(out, "%.*s", (int)len, text);
		if (text[len] == '\0' || text[len + 1] != ' ')
			break;
		if (len > 0 && text[len - 1] != ' ')
			buf_add_byte(out, ' ');
		text += len + 1 + strspn(text + len + 1, " ");
	}
	buf_add_byte(out, '\0');
}

struct err *haproxy_output_error(enum err_code code, struct bytes output)
{
	scoped_free char *all = mem_text(output);
	const char *alert = strstr(all, "[ALERT]"),
		   *text = alert == NULL ? NULL : strstr(alert, " : ");
	scoped_buf quote = { 0 };

	if (text == NULL)
		return err_new(code, "haproxy: %.*s", QUOTE_BYTES, all);
	add_alert(&quote, text + strlen(" : "));
	return err_new(code, "haproxy: %.*s", QUOTE_BYTES, (const char *)quote.data);
}

bool haproxy_output_lacks_sockets(struct bytes output)
{
	scoped_free char *text = mem_text(output);

	return strstr(text, "Failed to get the sockets") != NULL;
}
