/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: request lines and continue tokens. Input: method, a NUL, path and query. All strings
 * of the attributes must be set, and options must be within their limits. How to build and run:
 * docs/internals/tests/fuzzing.md.
 */
#include "api/server/verbs/continue_token.h"
#include "api/server/query.h"
#include "api/server/request.h"
#include "tests/fuzz/fuzz.h"

static void check_attributes(struct arena *a, const char *method, const char *path,
			     const struct query *q)
{
	struct attributes at;
	const char *const *strings[] = {
		(const char *const *)&at.verb,          (const char *const *)&at.path,
		(const char *const *)&at.prefix,        (const char *const *)&at.group,
		(const char *const *)&at.version,       (const char *const *)&at.ns,
		(const char *const *)&at.resource,      (const char *const *)&at.subresource,
		(const char *const *)&at.name,          (const char *const *)&at.field_selector,
		(const char *const *)&at.label_selector
	};

	attributes_parse(a, method, path, q, &at);
	for (size_t i = 0; i < ARRAY_SIZE(strings); i++)
		ASSERT(*strings[i] != NULL);
	ASSERT(!at.is_resource || at.resource[0] != '\0');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *end = size == 0 ? NULL : memchr(data, 0, size);
	struct bytes line;
	struct query q;
	const char *path, *start;
	int64_t revision;
	struct err *e;
	scoped_arena a = { 0 };

	if (end == NULL)
		return 0;
	line = BYTES(end + 1, size - (size_t)(end - data) - 1);
	query_split(&a, line, &path, &q);
	check_attributes(&a, (const char *)data, path, &q);
	ASSERT(path != NULL && q.count <= line.len);
	for (size_t i = 0; i < q.count; i++)
		ASSERT(q.items[i].name != NULL && q.items[i].value != NULL);
	e = continue_token_read(&a, query_get(&q, "continue"), "/registry/pods/", &revision,
				&start);
	if (e == NULL)
		ASSERT(strncmp(start, "/registry/pods/", 15) == 0);
	err_free(e);
	return 0;
}
