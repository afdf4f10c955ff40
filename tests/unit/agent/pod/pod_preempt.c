/* SPDX-License-Identifier: Apache-2.0 */
/* Which pods make room for a critical one. */
#include <stdio.h>

#include "agent/pod/preempt.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

#define PODS_MAX 4

static const struct value *parse(struct arena *a, const char *text)
{
	struct value *v = ARENA_NEW(a, struct value);

	CHECK_OK(json_parse(a, BYTES_STR(text), v));
	json_numbers(v);
	return v;
}

/* "CLASS MILLICORES MEMORY [PRIORITY]"; the class Static stands for a static Burstable pod. */
static const struct value *make_pod(struct arena *a, const char *text)
{
	char class[16], cpu[16], memory[16], priority[16] = "";
	bool is_static;

	CHECK(sscanf(text, "%15s %15s %15s %15s", class, cpu, memory, priority) >= 3);
	is_static = strcmp(class, "Static") == 0;
	return parse(
		a,
		arena_printf(
			a,
			"{\"metadata\":{\"uid\":\"%s\",\"annotations\":{\"kubernetes.io/"
			"config.source\":\"file\"}},"
			"\"spec\":{%s\"containers\":[{\"resources\":{\"requests\":{\"cpu\":\"%sm\","
			"\"memory\":\"%s\"}}}]},\"status\":{\"qosClass\":\"%s\"}}",
			is_static ? "0123456789abcdef0123456789abcdef"
				  : "01234567-89ab-cdef-0123-456789abcdef",
			priority[0] != '\0' ? arena_printf(a, "\"priority\":%s,", priority) : "",
			cpu, memory, is_static ? "Burstable" : class));
}

TEST(preempt, ends_few_pods_of_low_classes)
{
	static const struct {
		const char *pod, *others[PODS_MAX];
		const char *victims; /* Their places; NULL = there is no room. */
	} table[] = {
		/* The node has 1000 millicores, 1000 bytes and places for four pods. */
		{ "Static 500 0", { "Guaranteed 400 0", "Burstable 500 0" }, "1" },
		{ "Static 500 0",
		  { "Guaranteed 400 0", "Burstable 300 0", "Burstable 200 0" },
		  "12" },
		{ "Static 500 0", { "Guaranteed 800 0", "Burstable 100 0" }, "0" },
		{ "Static 950 0",
		  { "Guaranteed 800 0", "Burstable 100 0", "BestEffort 0 0" },
		  "01" },
		{ "Static 400 0",
		  { "Burstable 200 0", "Burstable 200 0", "Burstable 600 0" },
		  "2" },
		/* Of those that suffice, the smallest, by memory first. */
		{ "Static 200 0",
		  { "Burstable 500 10", "Burstable 300 10", "Burstable 200 20" },
		  "1" },
		{ "Static 300 300",
		  { "Burstable 600 100", "Burstable 100 600", "Burstable 300 300" },
		  "2" },
		{ "Static 500 500",
		  { "Burstable 900 0", "Burstable 0 900", "BestEffort 0 0" },
		  "01" },
		{ "Static 0 0",
		  { "Burstable 1 0", "Guaranteed 1 1", "BestEffort 0 0", "Burstable 1 0" },
		  "2" },
		/* A critical pod yields only to a higher priority. */
		{ "Burstable 500 0 2000001000", { "Burstable 900 0 2000000000" }, "0" },
		{ "Burstable 500 0 2000000000", { "Burstable 900 0 2000000000" }, NULL },
		{ "Burstable 500 0 2000001000", { "Static 900 0" }, NULL },
		{ "Static 500 0", { "Burstable 600 0 2000000000", "Burstable 400 0" }, NULL },
		{ "Static 1001 0", { "Burstable 900 0" }, NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		const struct value *node = parse(&a, "{\"status\":{\"allocatable\":{\"cpu\":\"1\","
						     "\"memory\":\"1000\",\"pods\":\"4\"}}}");
		const struct value *pod = make_pod(&a, table[i].pod), *others[PODS_MAX];
		struct admit_refusal refusal = { 0 };
		char places[PODS_MAX + 1] = "";
		const bool *victims;
		size_t count = 0;

		for (; count < PODS_MAX && table[i].others[count] != NULL; count++)
			others[count] = make_pod(&a, table[i].others[count]);
		CHECK(!pod_admit(&a, pod, node, others, count, &refusal));
		CHECK(refusal.shortage_count > 0);
		victims = preempt_choose(&a, pod, &refusal, others, count);
		for (size_t k = 0; victims != NULL && k < count; k++)
			if (victims[k])
				places[strlen(places)] = (char)('0' + k);
		if (table[i].victims == NULL ? victims != NULL
					     : strcmp(places, table[i].victims) != 0)
			test_fail(__FILE__, __LINE__, "case %zu: victims \"%s\"", i, places);
	}
}

TEST(preempt, not_for_a_pod_that_has_another_obstacle)
{
	scoped_arena a = { 0 };
	const struct value *node = parse(&a, "{\"status\":{\"allocatable\":{\"pods\":\"1\"}}}");
	const struct value *pod =
		parse(&a, "{\"spec\":{\"priority\":2000000000,\"nodeSelector\":{\"a\":\"b\"}}}");
	const struct value *other = make_pod(&a, "BestEffort 0 0");
	struct admit_refusal refusal = { 0 };

	CHECK(!pod_admit(&a, pod, node, &other, 1, &refusal));
	CHECK_STR(refusal.reason, "NodeAffinity");
	CHECK_INT(refusal.shortage_count, 0);
}
