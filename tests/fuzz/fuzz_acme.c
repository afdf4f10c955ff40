/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: the section `acme`, and the output of lego. Each accepted domain is the most specific one
 * for its own name, and no credential stays in a line.
 */
#include "api/machinery/tripod/acme.h"
#include "tests/fuzz/fuzz.h"
#include "workers/acme/lego_adapter.h"

static void read_settings(struct arena *a, struct bytes in)
{
	struct acme_settings s;
	scoped_err struct err *e = acme_settings_parse(a, in, &s);

	if (e != NULL)
		return;
	VALUE_FOR(domain, value_get(&s.document, "domains")) {
		const char *name = value_get_cstr(a, domain, "name");

		ASSERT(acme_find_domain(&s, name) == domain);
		if (acme_find_refusing_domain(&s, "*", "a") == NULL)
			ASSERT(acme_find_refusing_domain(&s, name, "a") == NULL);
	}
}

static void read_log(struct arena *a, char *lines)
{
	struct value request = value_object();
	struct lego_log log = { 0 };

	value_set_str(a, value_need_object(a, &request, "environment"), "TOKEN", "sesame");
	lego_major_version(lines);
	while (lines != NULL)
		lego_log_read(&log, lego_hide_secrets(a, &request,
						      lego_log_convert(a, strsep(&lines, "\n"))));
	ASSERT(log.wait_s >= 0 && strstr(log.errors, "sesame") == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_arena a = { 0 };

	read_settings(&a, BYTES(data, size));
	read_log(&a, arena_text(&a, BYTES(data, size)));
	return 0;
}
