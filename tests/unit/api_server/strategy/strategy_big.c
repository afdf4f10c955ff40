/* SPDX-License-Identifier: Apache-2.0 */
/* Validation is fast for the largest requests: long lists, long strings, keys that contain NUL. */
#include "tests/lib/test.h"
#include "tests/unit/api_server/strategy/strategy_case.h"

#define C "name: c, image: i, terminationMessagePolicy: File"

#define NAME_TEXT                                                                                  \
	"name part must consist of alphanumeric characters, '-', '_' or '.', and must start and "  \
	"end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex "  \
	"used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"

/* Appends copies of `item`, in which # is replaced by the index. */
static const struct {
	const char *gvk, *before, *item, *after;
	size_t count;
	bool update; /* In the same object. */
} lists[] = {
	{ "v1 ConfigMap", "{metadata: {finalizers: [", "a.b/f#,", "]}}", 30000, true },
	{ "v1 ConfigMap", "{metadata: {ownerReferences: [",
	  "{apiVersion: v1, kind: Secret, name: s, uid: u#},", "]}}", 10000, true },
	{ "v1 Pod", "{spec: {containers: [{" C "}], tolerations: [", "{key: k#, operator: Exists},",
	  "]}}", 10000, true },
	{ "v1 Pod", "{spec: {containers: [{" C ", resources: {limits: {", "a.b/r#: 1,", "}}}]}}",
	  10000, true },
	{ "v1 ResourceQuota", "{spec: {hard: {", "requests.a.b/r#: 1,", "}}}", 10000, true },
	{ "apps/v1 StatefulSet",
	  "{spec: {serviceName: s, selector: {matchLabels: {a: b}}, template: {metadata: {labels: "
	  "{a: b}}, spec: {containers: [{" C "}], volumes: [",
	  "{name: v#, emptyDir: {}},", "]}}}}", 5000, true },
};

static const char *list_text(struct arena *a, size_t which)
{
	scoped_buf out = { 0 };

	buf_add_str(&out, lists[which].before);
	for (size_t i = 0; i < lists[which].count; i++) {
		const char *at = strchr(lists[which].item, '#');

		buf_printf(&out, "%.*s%zu%s", (int)(at - lists[which].item), lists[which].item, i,
			   at + 1);
	}
	buf_add_str(&out, lists[which].after);
	return arena_dup(a, out.data, out.len);
}

TEST(strategy_big, long_lists_are_validated_fast)
{
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		struct strategy_case c = { .gvk = lists[i].gvk, .want = "" };
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		c.object = list_text(&a, i);
		c.old = lists[i].update ? c.object : NULL;
		strategy_check(&c);
	}
}

TEST(strategy_big, long_schedules_are_validated_fast)
{
	enum { WORDS = 100000 };
	struct strategy_case c = { .gvk = "batch/v1 CronJob" };
	scoped_arena a = { 0 };
	char *words;

	words = arena_alloc(&a, 2 * WORDS);
	for (size_t i = 0; i < WORDS; i++)
		memcpy(words + 2 * i, "1 ", 2);
	words[2 * WORDS - 1] = '\0';
	c.object = arena_printf(&a,
				"{spec: {schedule: '%s', jobTemplate: {spec: {template: {spec: "
				"{restartPolicy: Never, containers: [{" C "}]}}}}}}",
				words);
	c.want = arena_printf(&a,
			      "spec.schedule: Invalid value: \"%s\": expected exactly 5 fields, "
			      "found %d: [%s]",
			      words, WORDS, words);
	strategy_check(&c);
}

TEST(strategy_big, keys_can_contain_nul)
{
	static const struct strategy_case cases[] = {
		{ "v1 ConfigMap", NULL, "{metadata: {annotations: {\"A\\0b\": c}}}",
		  "metadata.annotations: Invalid value: \"A\\x00b\": " NAME_TEXT, NULL },
		{ "v1 Pod", NULL,
		  "{spec: {containers: [{" C ", env: [{name: A, valueFrom: {fieldRef: {fieldPath: "
		  "\"metadata.annotations['A\\0b']\"}}}]}]}}",
		  "spec.containers[0].env[0].valueFrom.fieldRef: Invalid value: "
		  "\"a\\x00b\": " NAME_TEXT,
		  NULL },
		{ "v1 Pod", NULL,
		  "{spec: {containers: [{" C "}], tolerations: [{key: \"a\\0b\", operator: "
		  "Exists}]}}",
		  "spec.tolerations[0].key: Invalid value: \"a\\x00b\": " NAME_TEXT, NULL },
	};

	STRATEGY_CHECK_ALL(cases);
}
