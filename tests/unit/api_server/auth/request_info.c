/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Maps a request line to attributes for authorization. The name in a field selector matters: a user
 * who may read one object may list it, and nothing else.
 */
#include "api/server/request.h"
#include "tests/lib/test.h"

#define SECRETS "/api/v1/namespaces/a/secrets"

TEST(request_info, a_selector_names_an_object_if_it_requires_it)
{
	static const struct {
		const char *line, *verb, *name;
	} rows[] = {
		{ SECRETS, "list", "" },
		{ SECRETS "?fieldSelector=metadata.name%3Dx", "list", "x" },
		{ SECRETS "?fieldSelector=metadata.name%3D%3Dx&watch=1", "watch", "x" },
		{ SECRETS "?fieldSelector=type!%3Dt,metadata.name%3Dx", "list", "x" },
		{ SECRETS "?fieldSelector=metadata.name!%3Dx", "list", "" },
		/* One term, whose value contains ",metadata.name=x". */
		{ SECRETS "?fieldSelector=type!%3Dt%5C,metadata.name%5C%3Dx", "list", "" },
		{ SECRETS "?fieldSelector=type!%3Dt%5C,metadata.name%3Dx", "list", "" },
		{ "/api/v1/watch/namespaces/a/secrets/x", "watch", "x" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct attributes at;
		struct query query;
		const char *path;

		CHECK(query_split(&a, BYTES_STR(rows[i].line), &path, &query));
		attributes_parse(&a, "GET", path, &query, &at);
		if (strcmp(at.verb, rows[i].verb) != 0 || strcmp(at.name, rows[i].name) != 0 ||
		    strcmp(at.resource, "secrets") != 0 || strcmp(at.ns, "a") != 0)
			test_fail(__FILE__, __LINE__, "%s: %s %s/%s \"%s\"", rows[i].line, at.verb,
				  at.ns, at.resource, at.name);
	}
}
