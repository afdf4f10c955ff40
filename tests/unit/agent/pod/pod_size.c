/* SPDX-License-Identifier: Apache-2.0 */
/* What a pod costs the agent is a small multiple of its size, or the pod is refused. */
#include "agent/pod/admit.h"
#include "agent/pod/env.h"
#include "agent/pod/status.h"
#include "agent/pod/step.h"
#include "api/machinery/codec/json.h"
#include "base/limits.h"
#include "tests/lib/test.h"

#define MIB ((size_t)1024 * 1024)

/* `item` count times, separated by commas, with "#" as its number from 1 and "@" as the one before. */
static const char *repeat(struct arena *a, const char *item, int count)
{
	scoped_buf text = { 0 };

	for (int i = 1; i <= count; i++) {
		if (i > 1)
			buf_add_byte(&text, ',');
		for (const char *c = item; *c != '\0'; c++) {
			if (*c == '#' || *c == '@')
				buf_printf(&text, "%d", i - (*c == '@'));
			else
				buf_add_byte(&text, (uint8_t)*c);
		}
	}
	return arena_text(a, buf_bytes(&text));
}

/* JSON with ' for ", and `items` in the place of "*". */
static struct value *parse(struct arena *a, const char *frame, const char *items)
{
	struct value *v = ARENA_NEW(a, struct value);
	size_t head = strcspn(frame, "*");
	char *text = arena_printf(a, "%.*s%s%s", (int)head, frame, items, frame + head + 1);

	for (char *c = text; *c != '\0'; c++)
		*c = *c == '\'' ? '"' : *c;
	CHECK_OK(json_parse(a, BYTES_STR(text), v));
	json_numbers(v);
	return v;
}

TEST(pod_size, long_lists_are_rejected)
{
	static const struct {
		const char *frame, *item;
		int most;
		const char *message;
	} table[] = {
		{ "{'spec':{'initContainers':[{}],'containers':[*]}}", "{'name':'c#'}", 255,
		  "the pod has 257 containers, and a node accepts at most 256" },
		{ "{'spec':{'volumes':[*]}}", "{'name':'v#'}", 512,
		  "the pod has 513 volumes, and a node accepts at most 512" },
		{ "{'spec':{'readinessGates':[*]}}", "{'conditionType':'g#'}", 256,
		  "the pod has 257 readiness gates, and a node accepts at most 256" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct admit_refusal refusal = { 0 };
		scoped_arena a = { 0 };

		CHECK(pod_admit(&a,
				parse(&a, table[i].frame, repeat(&a, table[i].item, table[i].most)),
				NULL, NULL, 0, &refusal));
		CHECK(!pod_admit(
			&a, parse(&a, table[i].frame, repeat(&a, table[i].item, table[i].most + 1)),
			NULL, NULL, 0, &refusal));
		CHECK_STR(refusal.reason, "PodTooLarge");
		CHECK_STR(refusal.message, table[i].message);
	}
}

TEST(pod_size, many_host_ports_are_compared)
{
	static const char frame[] = "{'spec':{'containers':[{'ports':[*]}]}}";
	scoped_arena a = { 0 }, work = { 0 };
	const struct value *pod =
		parse(&a, frame, repeat(&a, "{'hostPort':#,'hostIP':'10.0.0.1'}", 40000));
	const struct value *others[] = {
		parse(&a, frame, repeat(&a, "{'hostPort':#,'hostIP':'10.0.0.2'}", 40000)),
		parse(&a, frame, repeat(&a, "{'hostPort':#,'protocol':'UDP'}", 40000)),
		parse(&a, frame, "{'hostPort':40000}"),
	};
	struct admit_refusal refusal = { 0 };

	CHECK(pod_admit(&work, pod, NULL, others, 2, &refusal));
	CHECK(work.used < 8 * MIB);
	CHECK(!pod_admit(&work, pod, NULL, others, 3, &refusal));
	CHECK_STR(refusal.reason, "NodePorts");
	CHECK(!pod_admit(&work, others[2], NULL, &pod, 1, &refusal));
}

TEST(pod_size, the_status_of_many_containers_is_small)
{
	scoped_arena a = { 0 }, work = { 0 };
	const struct value *pod = parse(&a, "{'spec':{'containers':[*]}}",
					repeat(&a, "{'name':'container-#'}", 20000));
	struct pod_record r = { 0 };
	struct value status;

	pod_record_update(&r, pod);
	r.containers[19999].restart_count = 3;
	pod_record_update(&r, pod);
	CHECK_INT(pod_record_find(&r, "container-20000")->restart_count, 3);
	status = pod_status(&work, &(struct pod_status_input){ .pod = pod, .record = &r });
	CHECK_INT(value_count(value_get(&status, "containerStatuses")), 20000);
	CHECK(work.used < 32 * MIB);
	pod_record_deinit(&r);
}

TEST(pod_size, containers_that_wait_do_not_keep_others_from_starting)
{
	scoped_arena a = { 0 };
	const char *lists = arena_printf(&a, "'containers':[%s],'ephemeralContainers':[%s]",
					 repeat(&a, "{'name':'c#'}", (int)LIMIT_POD_CONTAINERS),
					 repeat(&a, "{'name':'e#'}", 1000));
	const struct value *pod = parse(&a, "{'spec':{*}}", lists);
	struct pod_record r = { .volumes_ready = true, .sandbox = SANDBOX_READY };
	struct pod_actions actions;

	pod_record_update(&r, pod);
	CHECK_INT(r.count, LIMIT_POD_CONTAINERS + LIMIT_POD_EPHEMERAL_CONTAINERS);
	for (size_t i = 0; i + 1 < r.count; i++)
		pull_failed(&r.containers[i], 1000);
	pod_step(pod, &r, 1000, &actions);
	CHECK_INT(actions.count, r.count);
	CHECK_INT(actions.items[r.count - 1].type, POD_START);
	pod_record_deinit(&r);
}

static const struct value *get_object(void *data, const char *resource, const char *name)
{
	return data;
}

TEST(pod_size, an_environment_cannot_multiply_itself)
{
	static const struct {
		const char *frame, *item;
		int count;
	} table[] = {
		{ "{'env':[{'name':'V0','value':'x'},*]}", "{'name':'V#','value':'$(V@)$(V@)'}",
		  64 },
		{ "{'envFrom':[*]}", "{'prefix':'P#','configMapRef':{'name':'m'}}", 20000 },
		{ "{'envFrom':[*]}", "{'configMapRef':{'name':'m'}}", 20000 },
		{ "{'env':[*]}",
		  "{'name':'V','valueFrom':{'configMapKeyRef':{'name':'m','key':'k'}}}", 20000 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 }, work = { 0 };
		const struct env_input in = {
			.container = parse(&a, table[i].frame,
					   repeat(&a, table[i].item, table[i].count)),
			.object = get_object,
			.data = parse(&a, "{'data':{'k':'*'}}", repeat(&a, "x", 100000)),
		};
		struct env_list env, seen;

		CHECK_ERR(env_build(&work, &in, &env, &seen), ERR_TOO_LARGE);
		CHECK(work.used < 32 * MIB);
	}
}

TEST(pod_size, a_command_cannot_multiply_a_variable)
{
	static const char *const items[] = { "'$(V)'", "$(V)" };
	static const char *const frames[] = { "{'args':[*]}", "{'args':['*']}" };

	for (size_t i = 0; i < ARRAY_SIZE(items); i++) {
		scoped_arena a = { 0 }, work = { 0 };
		const struct value *container = parse(&a, frames[i], repeat(&a, items[i], 100000));
		const char *value = repeat(&a, "x", 50000);
		const struct pod_image_config image = { 0 };
		struct env_list env = { 0 };
		const char *const *argv;

		env_set(&a, &env, "V", value);
		CHECK_ERR(command_build(&work, container, &image, &env, &argv), ERR_TOO_LARGE);
		CHECK_ERR(handler_command_build(
				  &work, parse(&a, "{'env':[{'name':'V','value':'*'}]}", value),
				  value_get(container, "args"), &argv),
			  ERR_TOO_LARGE);
		CHECK(work.used < 32 * MIB);
	}
}

TEST(pod_size, variables_from_files_are_limited)
{
	static const char in_one[] = "{'valueFrom':{'fileKeyRef':{'path':'f','key':'K#'}}}";
	static const char in_many[] = "{'valueFrom':{'fileKeyRef':{'path':'f#','key':'K'}}}";
	struct env_need needs[ENV_NEEDS_MAX];
	scoped_arena a = { 0 };
	size_t count;

	CHECK_OK(env_needs(&a, parse(&a, "{'env':[*]}", repeat(&a, in_one, 256)), needs, &count));
	CHECK_ERR(env_needs(&a, parse(&a, "{'env':[*]}", repeat(&a, in_one, 257)), needs, &count),
		  ERR_TOO_LARGE);
	CHECK_OK(env_needs(&a, parse(&a, "{'env':[*]}", repeat(&a, in_many, 8)), needs, &count));
	CHECK_ERR(env_needs(&a, parse(&a, "{'env':[*]}", repeat(&a, in_many, 9)), needs, &count),
		  ERR_TOO_LARGE);
}
