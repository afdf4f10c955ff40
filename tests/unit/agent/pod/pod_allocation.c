/* SPDX-License-Identifier: Apache-2.0 */
/* Allocated and desired resources of a pod. */
#include "agent/pod/pods_impl.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

static struct value parse(struct arena *a, const char *text)
{
	struct value v;

	CHECK_OK(json_parse(a, BYTES_STR(arena_strdup(a, text)), &v));
	return v;
}

#define CPU(n) "\"resources\":{\"requests\":{\"cpu\":\"" n "\"}}"
#define POD(whole, init, app)                                                                      \
	"{\"spec\":{" whole "\"initContainers\":[{\"name\":\"i\"" init "}],\"containers\":[{"      \
	"\"name\":\"c\"" app "},{\"name\":\"d\"}]}}"

TEST(pod_allocation, a_pod_keeps_its_allocation_until_a_new_one)
{
	static const struct {
		const char *granted, *wished;
	} table[] = {
		{ POD("", "", "," CPU("1")), POD("", "", "," CPU("2")) },
		{ POD("", "", ""), POD(CPU("3") ",", "," CPU("1"), "," CPU("2")) },
		{ POD(CPU("3") ",", "," CPU("1"), ""), POD(CPU("4") ",", "," CPU("2"), "") },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value granted, pod;
		const char *text;

		arena_init(&a, 0);
		granted = parse(&a, table[i].granted);
		pod = parse(&a, table[i].wished);
		text = pod_allocation_text(&a, &granted);
		CHECK(strcmp(text, pod_allocation_text(&a, &pod)) != 0);
		pod_allocation_put(&a, &pod, text);
		CHECK_STR(pod_allocation_text(&a, &pod), text);
		CHECK(value_equal(&a, &pod, &granted));
	}
}

/* A record of an older agent, without allocated resources. */
TEST(pod_allocation, older_records_use_the_resources_of_containers)
{
	scoped_arena a = { 0 };
	struct value pod, has;
	struct pod_record r = { 0 };

	pod = parse(&a, POD("", "", "," CPU("2")));
	has = parse(&a, POD("", "", "," CPU("1")));
	pod_record_update(&r, &pod);
	record_set(&pod_record_find(&r, "c")->resources, "{\"requests\":{\"cpu\":\"1\"}}");
	CHECK_STR(pod_allocation_of_record(&a, &pod, &r), pod_allocation_text(&a, &has));
	/* The next instance gets the desired resources. */
	pod_record_find(&r, "c")->end.exists = true;
	CHECK_STR(pod_allocation_of_record(&a, &pod, &r), pod_allocation_text(&a, &pod));
	pod_record_deinit(&r);
}

TEST(pod_allocation, the_pod_is_limited_if_all_containers_are)
{
#define LIMITS(n)                                                                                  \
	"\"resources\":{\"limits\":{\"memory\":\"" n "\"},\"requests\":{\"memory\":\"1Mi\"}}"
	static const struct {
		const char *spec, *want;
	} table[] = {
		{ "{\"containers\":[{\"name\":\"c\"}]}", "{}" },
		{ "{\"containers\":[{\"name\":\"c\"," LIMITS("8Mi") "},{\"name\":\"d\"}]}",
		  "{\"requests\":{\"memory\":\"1Mi\"}}" },
		{ "{\"containers\":[{\"name\":\"c\"," LIMITS("8Mi") "},{\"name\":\"d\"," LIMITS(
			  "4Mi") "}]}",
		  "{\"limits\":{\"memory\":\"12Mi\"},\"requests\":{\"memory\":\"2Mi\"}}" },
		/* A large init container, which runs alone. */
		{ "{\"initContainers\":[{\"name\":\"i\"," LIMITS("64Mi") "}],\"containers\":[{"
									 "\"name\":\"c\"," LIMITS(
										 "8Mi") "}]}",
		  "{\"limits\":{\"memory\":\"64Mi\"},\"requests\":{\"memory\":\"1Mi\"}}" },
		{ "{" LIMITS("32Mi") ",\"containers\":[{\"name\":\"c\"}]}",
		  "{\"limits\":{\"memory\":\"32Mi\"},\"requests\":{\"memory\":\"1Mi\"}}" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod;

		arena_init(&a, 0);
		pod = parse(&a, arena_printf(&a, "{\"spec\":%s}", table[i].spec));
		CHECK_STR(pod_effective_resources_text(&a, &pod), table[i].want);
	}
}
