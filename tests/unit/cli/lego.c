/* SPDX-License-Identifier: Apache-2.0 */
/* What the worker of an order reads in the output of lego. */
#include "api/machinery/codec/yaml.h"
#include "tests/lib/test.h"
#include "workers/acme/lego_adapter.h"

#define AT "2027/01/31 14:05:30 "

TEST(lego, errors_are_messages_without_a_level)
{
	static const char *const lines[] = { AT "[INFO] a", "of a", AT "one:",    "\ttwo",   "",
					     AT "[WARN] b", "of b", AT "[ERR] c", AT "three" };
	struct lego_log log = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(lines); i++)
		lego_log_read(&log, lines[i]);
	CHECK_STR(log.errors, "one: two three");
	CHECK_STR(log.warning, "b");
	for (int i = 0; i < 1000; i++)
		lego_log_read(&log, "more");
	CHECK_INT(strlen(log.errors), LEGO_MESSAGE_BYTES - 1);
}

TEST(lego, only_its_own_retries_are_waits)
{
	static const struct {
		const char *line;
		int64_t wait_s;
	} rows[] = {
		{ AT "[DEBUG] POST https://ca.test/ (status: 429): retrying in 34h0m1.5s (5 left)",
		  122401 },
		{ AT "[DEBUG] GET https://ca.test/: retrying in soon", 0 },
		{ AT "[DEBUG] GET https://ca.test/: retrying in -1s", 0 },
		{ AT "the page said: [DEBUG] x: retrying in 9h0m0s", 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct lego_log log = { 0 };

		lego_log_read(&log, rows[i].line);
		CHECK_INT(log.wait_s, rows[i].wait_s);
	}
}

TEST(lego, credentials_are_replaced_by_their_names)
{
	scoped_arena a = { 0 };
	struct value request;

	CHECK_OK(yaml_parse(&a,
			    BYTES_STR("{environment: {TOKEN: sesame, TTL: '40', NONE: ''}, "
				      "externalAccount: {secret: abcdefg}}"),
			    &request));
	CHECK_STR(lego_hide_secrets(&a, &request, "403 ?t=sesame, sesame abcdefg"),
		  "403 ?t=$TOKEN, $TOKEN $secret");
}

TEST(lego, other_versions_are_refused)
{
	CHECK_INT(lego_major_version("lego version 4.35.2 linux/amd64"), 4);
	CHECK_INT(lego_major_version("lego version v4.36.0 linux/arm64"), 4);
	CHECK_INT(lego_major_version("lego version 5.3.1 linux/amd64"), 5);
	CHECK_INT(lego_major_version("lego version 4.9.1 linux/amd64"), 0);
	CHECK_INT(lego_major_version("lego version 6.40.0 linux/amd64"), 0);
	CHECK_INT(lego_major_version("lego version dev linux/amd64"), 0);
	CHECK_INT(lego_major_version(""), 0);
}

TEST(lego, failures_are_recognized_in_both_versions)
{
#define RECORD(level, text, rest)                                                                  \
	"{\"time\":\"2027-01-31T14:05:30.5Z\",\"level\":\"" level "\",\"msg\":\"" text "\"," rest  \
	"}"
#define FATAL(text) RECORD("ERROR", "Error", "\"error\":\"" text "\"")
	static const struct {
		const char *lines[2];
		enum lego_failure failure;
		int64_t wait_s;
	} rows[] = {
		{ { "", AT "unrecognized DNS provider: p" }, LEGO_UNKNOWN_PROVIDER },
		{ { "", AT "error presenting token" }, LEGO_OTHER_FAILURE },
		{ { AT "[INFO] Found CNAME entry for a", AT "error presenting token" },
		  LEGO_FOREIGN_CNAME },
		{ { AT "[INFO] Found CNAME entry for a", AT "unauthorized" }, LEGO_OTHER_FAILURE },
		{ { RECORD("INFO", "dns01: Found CNAME entry.", "\"fqdn\":\"a\""),
		    FATAL("error presenting token") },
		  LEGO_FOREIGN_CNAME },
		{ { "[]",
		    FATAL("registration: resolve account by key: error:accountDoesNotExist") },
		  LEGO_UNKNOWN_ACCOUNT },
		{ { "{}", RECORD("DEBUG", "retrying request", "\"timeout\":90000000000") },
		  LEGO_OTHER_FAILURE,
		  90 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct lego_log log = { 0 };
		scoped_arena a = { 0 };

		lego_log_read(&log, lego_log_convert(&a, rows[i].lines[0]));
		lego_log_read(&log, lego_log_convert(&a, rows[i].lines[1]));
		CHECK_INT(lego_log_classify(&log), rows[i].failure);
		CHECK_INT(log.wait_s, rows[i].wait_s);
	}
}
