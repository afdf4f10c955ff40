/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The next actions for a pod: a table of containers and expected actions, both as text.
 *
 * A container is written as "name:phase": none, pull, start, run, stop, or exit3 for exit code 3;
 * "+" after it: started.
 */
#include <stdio.h>

#include "agent/pod/status.h"
#include "agent/pod/step.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

#define NOW 1000000

static struct pod_record record_of(struct arena *a, struct value *pod, const char *spec,
				   const char *known)
{
	struct pod_record r = { .volumes_ready = true, .sandbox = SANDBOX_READY, .start_ms = NOW };
	char *text = arena_printf(a, "{\"spec\":%s}", spec), *save = NULL;

	CHECK_OK(json_parse(a, BYTES_STR(text), pod));
	json_numbers(pod);
	pod_record_update(&r, pod);
	for (char *word = strtok_r(arena_strdup(a, known), " ", &save); word != NULL;
	     word = strtok_r(NULL, " ", &save)) {
		static const char *const phases[] = {
			"none", "pull", "start", "run", "stop", "exit"
		};
		char *phase = strchr(word, ':');
		struct pod_container *c;

		*phase++ = '\0';
		c = pod_record_find(&r, word);
		CHECK(c != NULL);
		for (size_t i = 0; i < ARRAY_SIZE(phases); i++)
			if (strncmp(phase, phases[i], strlen(phases[i])) == 0)
				c->phase = (enum container_phase)i;
		if (c->phase == CONTAINER_EXITED) {
			c->end.exists = true;
			c->end.exit_code = atoi(phase + 4);
			c->end.finished_ms = NOW;
		}
		c->started = strchr(phase, '+') != NULL;
	}
	return r;
}

static const char *actions_of(struct arena *a, const struct value *pod, const struct pod_record *r)
{
	static const char *const names[] = {
		[POD_SET_UP_VOLUMES] = "volumes",
		[POD_CREATE_SANDBOX] = "sandbox",
		[POD_START] = "start",
		[POD_STOP] = "stop",
		[POD_STOP_NOW] = "now",
		[POD_WAIT_CRASH] = "crash",
		[POD_WAIT_PULL] = "backoff",
		[POD_REMOVE_SANDBOX] = "drop",
		[POD_TEAR_DOWN_VOLUMES] = "teardown",
		[POD_REMOVE] = "remove",
		[POD_FAIL] = "fail",
		[POD_RESTART_ALL] = "restart all",
	};
	struct pod_actions actions;
	char *out = arena_strdup(a, "");

	pod_step(pod, r, NOW, &actions);
	for (size_t i = 0; i < actions.count; i++)
		out = arena_printf(
			a, "%s%s%s%s%s", out, i > 0 ? " " : "", names[actions.items[i].type],
			actions.items[i].container != NULL ? " " : "",
			actions.items[i].container != NULL ? actions.items[i].container->name : "");
	if (actions.wake_ms != 0)
		out = arena_printf(a, "%s @%lld", out, (long long)(actions.wake_ms - NOW));
	return out;
}

#define ONE           "\"containers\":[{\"name\":\"c\"}]"
#define TWO           "\"containers\":[{\"name\":\"c\"},{\"name\":\"d\"}]"
#define SIX           TWO_AND("{\"name\":\"e\"},{\"name\":\"f\"},{\"name\":\"g\"},{\"name\":\"h\"}")
#define HOOKED        TWO_AND("{\"name\":\"p\",\"lifecycle\":{\"postStart\":{}}},{\"name\":\"q\"}")
#define TWO_AND(more) "\"containers\":[{\"name\":\"c\"},{\"name\":\"d\"}," more "]"
#define SIDECAR       "{\"name\":\"s\",\"restartPolicy\":\"Always\"}"
#define INITS         "\"initContainers\":[{\"name\":\"i\"}," SIDECAR ",{\"name\":\"j\"}]," ONE
#define NEVER         ",\"restartPolicy\":\"Never\""
#define FAILURE       ",\"restartPolicy\":\"OnFailure\""
#define RULES(op, action)                                                                          \
	"\"containers\":[{\"name\":\"c\",\"restartPolicy\":\"Never\",\"restartPolicyRules\":[{"    \
	"\"action\":\"" action "\",\"exitCodes\":{\"operator\":\"" op "\",\"values\":[42]}}]}]"

TEST(pod_step, starts_and_restarts_containers)
{
	static const struct {
		const char *spec, *known, *want;
	} table[] = {
		{ "{" TWO "}", "", "start c start d" },
		{ "{" TWO "}", "c:pull d:start", "" },
		{ "{" TWO "}", "c:run d:stop", "" },
		{ "{" SIX "}", "", "start c start d start e start f" },
		{ "{" SIX "}", "c:run d:pull e:start h:pull", "start f" },
		/* A postStart hook holds back the containers behind it. */
		{ "{" HOOKED "}", "", "start c start d start p" },
		{ "{" HOOKED "}", "c:run d:exit1 p:start", "start d" },
		{ "{" HOOKED "}", "c:run d:run p:run", "start q" },
		{ "{" HOOKED ",\"ephemeralContainers\":[{\"name\":\"e\"}]}", "c:run d:run p:start",
		  "start e" },
		/* restartPolicy. */
		{ "{" ONE "}", "c:exit0", "start c" },
		{ "{" TWO FAILURE "}", "c:exit0 d:exit1", "start d" },
		{ "{" TWO NEVER "}", "c:exit1 d:run", "" },
		{ "{" ONE NEVER "}", "c:exit1", "drop" },
		{ "{" ONE FAILURE "}", "c:exit0", "drop" },
		{ "{" TWO NEVER "}", "c:exit0 d:exit1", "drop" },
		/* Rules of a container take precedence (KEP-5307). */
		{ "{" RULES("In", "Restart") "}", "c:exit42", "start c" },
		{ "{" RULES("In", "Restart") "}", "c:exit1", "drop" },
		{ "{" RULES("NotIn", "Restart") "}", "c:exit1", "start c" },
		{ "{" RULES("NotIn", "Restart") "}", "c:exit42", "drop" },
		/* Init containers run one after the other; a sidecar must have started. */
		{ "{" INITS "}", "", "start i" },
		{ "{" INITS "}", "i:run", "" },
		{ "{" INITS "}", "i:exit0", "start s" },
		{ "{" INITS "}", "i:exit1", "start i" },
		{ "{" INITS NEVER "}", "i:exit1", "drop" },
		{ "{" INITS "}", "i:exit0 s:run", "" },
		{ "{" INITS "}", "i:exit0 s:run+", "start j" },
		{ "{" INITS "}", "i:exit0 s:run+ j:exit0", "start c" },
		{ "{" INITS "}", "i:exit0 s:exit1 j:exit0 c:run", "start s" },
		{ "{" INITS "}", "i:exit0 s:exit1", "start s" },
		/* After its turn, a sidecar holds up nothing. */
		{ "{" INITS "}", "i:exit0 s:exit1 j:exit1", "start s start j" },
		{ "{" INITS "}", "i:exit0 s:run j:exit0", "start c" },
		/* When the app containers are complete, sidecars are stopped in reverse order. */
		{ "{" INITS NEVER "}", "i:exit0 s:run+ j:exit0 c:exit0", "stop s now s" },
		{ "{" INITS NEVER "}", "i:exit0 s:stop j:exit0 c:exit0", "now s" },
		{ "{" INITS NEVER "}", "i:exit0 s:exit0 j:exit0 c:exit0", "drop" },
		/* Ephemeral containers run once and do not count. */
		{ "{" ONE ",\"ephemeralContainers\":[{\"name\":\"e\"}]}", "c:run", "start e" },
		{ "{" ONE ",\"ephemeralContainers\":[{\"name\":\"e\"}]}", "c:run e:exit1", "" },
		{ "{" ONE ",\"activeDeadlineSeconds\":60}", "c:run", " @60000" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod;
		struct pod_record r = record_of(&a, &pod, table[i].spec, table[i].known);

		CHECK_STR(actions_of(&a, &pod, &r), table[i].want);
		pod_record_deinit(&r);
	}
}

TEST(pod_step, volumes_then_sandbox_then_containers)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r = record_of(&a, &pod, "{" ONE "}", "");

	r.volumes_ready = false;
	r.sandbox = SANDBOX_NONE;
	CHECK_STR(actions_of(&a, &pod, &r), "volumes");
	r.busy = true;
	CHECK_STR(actions_of(&a, &pod, &r), "");
	r.busy = false;
	r.retry_ms = NOW + 500;
	CHECK_STR(actions_of(&a, &pod, &r), " @500");
	r.retry_ms = 0;
	r.volumes_ready = true;
	CHECK_STR(actions_of(&a, &pod, &r), "sandbox");
	r.sandbox = SANDBOX_READY;
	CHECK_STR(actions_of(&a, &pod, &r), "start c");
	pod_record_deinit(&r);
}

TEST(pod_step, terminates_apps_then_sidecars_then_everything_else)
{
	static const struct {
		const char *known, *want;
		bool no_sandbox, no_volumes, gone;
	} table[] = {
		/* All preStop hooks run at once; sidecars get their signal after the app containers
		 * have exited. */
		{ "i:exit0 s:run+ j:exit0 c:run", "stop s stop c" },
		{ "i:exit0 s:stop j:exit0 c:stop", "" },
		{ "i:exit0 s:stop j:exit0 c:exit0", "now s" },
		{ "i:run", "stop i" },
		{ "i:exit0 s:pull", "stop s now s" },
		{ "i:exit0 s:exit0 j:exit0 c:exit0", "drop" },
		{ "c:exit0", "teardown", .no_sandbox = true },
		{ "c:exit0", "remove", .no_sandbox = true, .no_volumes = true },
		{ "c:exit0", "", .no_sandbox = true, .no_volumes = true, .gone = true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod;
		struct pod_record r = record_of(&a, &pod, "{" INITS "}", table[i].known);

		r.stage = table[i].gone ? POD_STAGE_CLEARED : POD_STAGE_TERMINATING;
		if (table[i].no_sandbox)
			r.sandbox = SANDBOX_NONE;
		if (table[i].no_volumes)
			r.volumes_ready = false;
		CHECK_STR(actions_of(&a, &pod, &r), table[i].want);
		pod_record_deinit(&r);
	}
}

TEST(pod_step, sidecars_do_not_wait_for_ephemeral_containers)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r =
		record_of(&a, &pod, "{" INITS ",\"ephemeralContainers\":[{\"name\":\"e\"}]}",
			  "i:exit0 s:stop j:exit0 c:exit0 e:stop");

	r.stage = POD_STAGE_TERMINATING;
	CHECK_STR(actions_of(&a, &pod, &r), "now s");
	pod_record_find(&r, "s")->phase = CONTAINER_EXITED;
	CHECK_STR(actions_of(&a, &pod, &r), "");
	pod_record_deinit(&r);
}

TEST(pod_step, stops_sidecars_in_reverse_order)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r =
		record_of(&a, &pod,
			  "{\"initContainers\":[{\"name\":\"a\",\"restartPolicy\":\"Always\"},"
			  "{\"name\":\"b\",\"restartPolicy\":\"Always\"}]," ONE "}",
			  "a:stop b:stop c:exit0");

	r.stage = POD_STAGE_TERMINATING;
	CHECK_STR(actions_of(&a, &pod, &r), "now b");
	pod_record_find(&r, "b")->phase = CONTAINER_EXITED;
	CHECK_STR(actions_of(&a, &pod, &r), "now a");
	pod_record_deinit(&r);
}

/* KEP-5532 */
TEST(pod_step, an_exit_can_restart_all_containers)
{
	static const char spec[] =
		"{\"initContainers\":[{\"name\":\"i\"}," SIDECAR
		"],\"containers\":[{\"name\":\"c\","
		"\"restartPolicy\":\"Never\",\"restartPolicyRules\":[{\"action\":"
		"\"RestartAllContainers\",\"exitCodes\":{\"operator\":\"In\",\"values\":[42]}}]},{"
		"\"name\":\"d\"}]" NEVER "}";
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r = record_of(&a, &pod, spec, "i:exit0 s:run+ c:exit42 d:exit0");
	struct pod_container *c = pod_record_find(&r, "c");

	CHECK(pod_may_restart_all(&pod));
	CHECK(pod_restart_all_source(&r) == c);
	CHECK(!pod_is_finished(&pod, &r));
	r.restart_all = true;
	CHECK_STR(actions_of(&a, &pod, &r), "stop s");
	pod_record_find(&r, "s")->phase = CONTAINER_STOPPING;
	CHECK_STR(actions_of(&a, &pod, &r), "");
	pod_record_find(&r, "s")->phase = CONTAINER_EXITED;
	CHECK_STR(actions_of(&a, &pod, &r), "restart all");
	/* The crash back-off applies if the container exits at once each time. */
	c->end.started_ms = NOW - 1000;
	c->crash_delay_ms = 10000;
	c->crash_updated_ms = NOW - 1000;
	CHECK_STR(actions_of(&a, &pod, &r), " @10000");
	c->end.started_ms = NOW - 60000;
	CHECK_STR(actions_of(&a, &pod, &r), "restart all");
	for (size_t i = 0; i < r.count; i++)
		pod_container_reset(&r.containers[i]);
	r.restart_all = false;
	/* The containers of this test have no ids; only c gets one. */
	CHECK_INT(c->restart_count, 0);
	strcpy(c->id, "1");
	pod_container_reset(c);
	CHECK_INT(c->restart_count, 1);
	CHECK_STR(c->last.reason, "RestartingAllContainers");
	CHECK(pod_restart_all_source(&r) == NULL);
	pod_record_deinit(&r);
	r = record_of(&a, &pod, spec, "i:exit0 s:run+ c:exit1 d:run");
	CHECK(pod_restart_all_source(&r) == NULL);
	pod_record_deinit(&r);
}

/* The app containers are stopped for the restart, and would not be restarted by their own
 * policy. */
TEST(pod_step, an_exit_of_a_sidecar_can_restart_all_containers)
{
	static const char spec[] =
		"{\"initContainers\":[{\"name\":\"s\",\"restartPolicy\":\"Always\","
		"\"restartPolicyRules\":[{\"action\":\"RestartAllContainers\",\"exitCodes\":{"
		"\"operator\":\"In\",\"values\":[42]}}]}],\"containers\":[{\"name\":\"c\"}]" NEVER
		"}";
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r = record_of(&a, &pod, spec, "s:exit42 c:run");

	r.restart_all = true;
	CHECK_STR(actions_of(&a, &pod, &r), "stop c");
	pod_record_deinit(&r);
	r = record_of(&a, &pod, spec, "s:exit42 c:exit137");
	r.restart_all = true;
	CHECK(!pod_is_finished(&pod, &r));
	CHECK_STR(actions_of(&a, &pod, &r), "restart all");
	pod_record_deinit(&r);
}

TEST(pod_step, an_exceeded_deadline_fails_the_pod)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r =
		record_of(&a, &pod, "{" ONE ",\"activeDeadlineSeconds\":60}", "c:run");

	r.start_ms = NOW - 60 * 1000;
	CHECK_STR(actions_of(&a, &pod, &r), "fail");
	record_set(&r.fail_reason, "DeadlineExceeded");
	CHECK_STR(actions_of(&a, &pod, &r), "stop c");
	pod_record_deinit(&r);
}

TEST(pod_step, a_pod_that_fails_releases_the_volumes_that_it_got)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r = record_of(&a, &pod, "{" ONE "}", "");

	r.volumes_ready = false;
	r.sandbox = SANDBOX_NONE;
	record_set(&r.fail_reason, "DeadlineExceeded");
	CHECK_STR(actions_of(&a, &pod, &r), "");
	r.volumes_begun = true;
	CHECK_STR(actions_of(&a, &pod, &r), "teardown");
	pod_record_deinit(&r);
}

TEST(pod_step, a_pod_declared_as_finished_is_stopped)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r = record_of(&a, &pod, "{" ONE "}", "c:run");

	record_set(&r.declared_phase, "Succeeded");
	CHECK_STR(actions_of(&a, &pod, &r), "stop c");
	CHECK_STR(pod_phase(&pod, &r), "Succeeded");
	pod_record_deinit(&r);
}

TEST(pod_step, a_failed_probe_or_a_new_image_stops_a_container)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r = record_of(
		&a, &pod, "{\"containers\":[{\"name\":\"c\",\"image\":\"two\"}]}", "c:run");
	struct pod_container *c = pod_record_find(&r, "c");

	record_set(&c->spec_image, "two");
	CHECK_STR(actions_of(&a, &pod, &r), "");
	record_set(&c->spec_image, "one");
	CHECK_STR(actions_of(&a, &pod, &r), "stop c");
	record_set(&c->spec_image, "two");
	c->stop_reason = STOP_FOR_LIVENESS_PROBE;
	CHECK_STR(actions_of(&a, &pod, &r), "stop c");
	pod_record_deinit(&r);
}

#define PROBED(kind) "\"containers\":[{\"name\":\"c\",\"" kind "Probe\":{}}]"

TEST(pod_step, the_status_waits_briefly_for_the_replacement_of_a_container)
{
	static const struct {
		const char *spec, *known, *waiting_reason;
		int64_t replaced_ms, want;
	} table[] = {
		{ "{" ONE "}", "c:exit0", NULL, NOW, 5000 },
		{ "{" ONE "}", "c:pull", "ContainerCreating", NOW - 1000, 4000 },
		{ "{" ONE "}", "c:start", NULL, NOW - 4999, 1 },
		{ "{" ONE "}", "c:start", NULL, NOW - 6000, 0 },
		{ "{" ONE "}", "c:start", NULL, NOW + 1000, 0 },
		{ "{" ONE "}", "c:run+", NULL, NOW, 0 },
		{ "{" ONE "}", "c:run", NULL, NOW, 0 },
		{ "{" ONE "}", "c:exit1", NULL, 0, 0 },
		{ "{" ONE "}", "c:exit0", "ErrImagePull", NOW, 0 },
		{ "{" PROBED("readiness") "}", "c:start", NULL, NOW, 0 },
		{ "{" PROBED("startup") "}", "c:start", NULL, NOW, 0 },
		{ "{" TWO "}", "c:start d:run+", NULL, NOW, 5000 },
		{ "{" TWO "}", "c:start d:exit1", NULL, NOW, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod;
		struct pod_record r = record_of(&a, &pod, table[i].spec, table[i].known);

		for (size_t k = 0; k < r.count; k++)
			r.containers[k].ready = r.containers[k].started;
		r.containers[0].replaced_ms = table[i].replaced_ms;
		record_set(&r.containers[0].waiting_reason, table[i].waiting_reason);
		CHECK_INT(pod_status_delay_ms(&r, NOW), table[i].want);
		r.sandbox = SANDBOX_LOST;
		CHECK_INT(pod_status_delay_ms(&r, NOW), 0);
		r.sandbox = SANDBOX_READY;
		r.stage = POD_STAGE_TERMINATING;
		CHECK_INT(pod_status_delay_ms(&r, NOW), 0);
		pod_record_deinit(&r);
	}
}

TEST(pod_step, the_first_status_waits_briefly_for_the_address)
{
	static const struct {
		struct pod_record record;
		int64_t want;
	} table[] = {
		{ { .busy = true, .start_ms = NOW }, 500 },
		{ { .busy = true, .start_ms = NOW - 499 }, 1 },
		{ { .busy = true, .start_ms = NOW - 600 }, 0 },
		{ { .busy = true, .start_ms = NOW + 1 }, 0 },
		{ { .busy = true, .start_ms = NOW, .ip_count = 1 }, 0 },
		{ { .busy = true, .start_ms = NOW, .stage = POD_STAGE_TERMINATING }, 0 },
		{ { .start_ms = NOW }, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++)
		CHECK_INT(pod_status_first_delay_ms(&table[i].record, NOW), table[i].want);
}

#define DELETING  ",\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}"
#define SUCCEEDED ",\"status\":{\"phase\":\"Succeeded\"}"

TEST(pod_step, files_are_kept_from_the_first_start_until_the_cluster_deletes_the_finished_pod)
{
	static const struct {
		const char *spec, *known;
		int64_t started_ms;
		bool deleted, dispensable;
	} table[] = {
		{ "{" TWO "}", "", 0, false, true },
		{ "{" TWO "}", "c:start", 0, false, true },
		{ "{" TWO "}", "c:start", NOW, false, false },
		{ "{" TWO "}", "d:exit1", 0, false, false },
		{ "{" TWO "}", "", 0, true, false },
		{ "{" ONE NEVER "}", "c:exit0", NOW, true, false },
		{ "{" ONE NEVER "}" SUCCEEDED, "c:exit0", NOW, false, false },
		{ "{" ONE NEVER "}" SUCCEEDED, "c:exit0", NOW, true, false },
		{ "{" ONE NEVER "}" SUCCEEDED DELETING, "c:exit0", NOW, true, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod;
		struct pod_record r = record_of(&a, &pod, table[i].spec, table[i].known);

		r.containers[0].started_ms = table[i].started_ms;
		r.stage = table[i].deleted ? POD_STAGE_TERMINATING : POD_STAGE_ACTIVE;
		CHECK_INT(pod_files_are_dispensable(&pod, &r), table[i].dispensable);
		pod_record_deinit(&r);
	}
}

TEST(pod_step, an_exit_is_final_unless_the_container_restarts)
{
	static const struct {
		const char *spec, *known;
		bool deleted, restart_all, is_final;
	} table[] = {
		{ "{" TWO "}", "c:exit0 d:run", false, false, false },
		{ "{" TWO "}", "c:exit0 d:run", true, false, true },
		{ "{" TWO NEVER "}", "c:run d:run", false, false, false },
		{ "{" TWO NEVER "}", "c:run d:exit1", false, false, true },
		{ "{" TWO NEVER "}", "c:run d:exit1", false, true, false },
		{ "{" ONE NEVER "}", "c:exit0", false, false, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod;
		struct pod_record r = record_of(&a, &pod, table[i].spec, table[i].known);

		r.stage = table[i].deleted ? POD_STAGE_TERMINATING : POD_STAGE_ACTIVE;
		r.restart_all = table[i].restart_all;
		CHECK_INT(pod_has_final_exit(&pod, &r), table[i].is_final);
		pod_record_deinit(&r);
	}
}

TEST(pod_step, a_volume_is_durable_unless_its_type_is_read_only_or_in_memory)
{
	static const struct {
		const char *source;
		bool is_durable;
	} table[] = {
		{ "\"configMap\":{}", false },
		{ "\"emptyDir\":{\"medium\":\"Memory\"}", false },
		{ "\"emptyDir\":{}", true },
		{ "\"hostPath\":{}", true },
		{ "\"persistentVolumeClaim\":{}", true },
		{ "\"ephemeral\":{}", true },
		{ "\"csi\":{}", true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		const char *text = arena_printf(
			&a, "{\"spec\":{\"volumes\":[{\"projected\":{}},{%s}]}}", table[i].source);
		struct value pod;

		CHECK_OK(json_parse(&a, BYTES_STR(text), &pod));
		CHECK_INT(pod_has_durable_volume(&pod), table[i].is_durable);
	}
}

TEST(pod_step, a_container_that_was_stopped_to_be_replaced_is_restarted)
{
	static const struct {
		const char *spec, *image;
		enum stop_reason reason;
		const char *want;
	} table[] = {
		{ "{" ONE NEVER "}", "old", STOP_NOT_WANTED, "start c" },
		{ "{" ONE FAILURE "}", "old", STOP_NOT_WANTED, "start c" },
		{ "{" ONE FAILURE "}", "", STOP_FOR_LIVENESS_PROBE, "start c" },
		{ "{" ONE NEVER "}", "", STOP_FOR_LIVENESS_PROBE, "drop" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod;
		struct pod_record r = record_of(&a, &pod, table[i].spec, "c:exit0");
		struct pod_container *c = &r.containers[0];

		record_set(&c->spec_image, table[i].image);
		c->stop_reason = table[i].reason;
		c->must_restart = pod_restarts_after_stop(&pod, c);
		CHECK_STR(actions_of(&a, &pod, &r), table[i].want);
		pod_record_deinit(&r);
	}
}

TEST(pod_step, a_running_init_container_keeps_its_image)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r = record_of(&a, &pod, "{" INITS NEVER "}", "i:run");

	record_set(&r.containers[0].spec_image, "old");
	CHECK_STR(actions_of(&a, &pod, &r), "");
	pod_record_deinit(&r);
}

TEST(pod_step, another_image_begins_without_back_off)
{
	scoped_arena a = { 0 };
	struct value pod, next;
	struct pod_record r = record_of(&a, &pod, "{" TWO "}", "c:exit1 d:exit1");

	for (size_t i = 0; i < r.count; i++) {
		crash_next(&r.containers[i], NOW);
		pull_failed(&r.containers[i], NOW);
	}
	next = value_copy(&a, &pod);
	value_set_str(&a, value_at(value_path(&next, "spec.containers"), 1), "image", "repaired");
	pod_back_offs_reset(&r, &next);
	pod_record_update(&r, &next);
	CHECK_STR(actions_of(&a, &next, &r), "crash c start d @10000");
	pod_record_deinit(&r);
}

/* Like client-go's Backoff: no delay at first, then 10 s doubling to 300 s; reset after ten minutes
 * without a crash. */
TEST(pod_step, crashes_back_off)
{
	static const int64_t delays_s[] = { 0, 10, 20, 40, 80, 160, 300, 300 };
	struct pod_container c = { .phase = CONTAINER_EXITED };
	int64_t now = NOW;

	for (size_t i = 0; i < ARRAY_SIZE(delays_s); i++) {
		c.end.finished_ms = now;
		CHECK_INT(crash_wait_ms(&c, now), delays_s[i] * 1000);
		if (delays_s[i] > 0)
			CHECK_INT(crash_wait_ms(&c, now + 1000), delays_s[i] * 1000 - 1000);
		now += delays_s[i] * 1000;
		CHECK_INT(crash_wait_ms(&c, now), 0);
		crash_next(&c, now);
		now += 100; /* How long the container ran. */
	}
	now += 2 * CRASH_DELAY_MAX_MS;
	c.end.finished_ms = now;
	CHECK_INT(crash_wait_ms(&c, now), 0);
	crash_next(&c, now);
	CHECK_INT(c.crash_delay_ms, CRASH_DELAY_MS);
}

TEST(pod_step, after_a_failed_probe_the_run_counts_as_waiting)
{
	static const struct {
		bool was_stopped;
		int64_t ran_ms, wait_ms;
	} table[] = { { true, 60000, 0 },
		      { true, 40000, 0 },
		      { true, 39000, 40000 },
		      { false, 60000, 40000 } };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const struct pod_container c = {
			.phase = CONTAINER_EXITED,
			.must_restart = table[i].was_stopped,
			.crash_delay_ms = 40000,
			.crash_updated_ms = NOW - table[i].ran_ms,
			.last = { .exists = true, .finished_ms = NOW - table[i].ran_ms },
			.end = { .exists = true, .finished_ms = NOW },
		};

		CHECK_INT(crash_wait_ms(&c, NOW), table[i].wait_ms);
	}
}

/* A time in the future, after the clock was set back, must not cause a long wait. */
TEST(pod_step, setting_the_clock_back_ends_all_waits)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r = record_of(&a, &pod, "{" ONE "}", "c:exit1");
	struct pod_container *c = pod_record_find(&r, "c");
	const int64_t hour = 3600 * 1000;

	c->crash_delay_ms = CRASH_DELAY_MAX_MS;
	c->crash_updated_ms = NOW + hour;
	c->end.finished_ms = NOW + hour;
	pull_failed(c, NOW + hour);
	c->retry_ms = NOW + hour;
	r.retry_ms = NOW + hour;
	CHECK_STR(actions_of(&a, &pod, &r), "start c");
	pod_record_deinit(&r);
}

TEST(pod_step, waits_for_the_crash_back_off)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r = record_of(&a, &pod, "{" ONE "}", "c:exit1");
	struct pod_container *c = pod_record_find(&r, "c");

	c->crash_delay_ms = 20000;
	c->crash_updated_ms = NOW - 1000;
	c->end.finished_ms = NOW - 500;
	CHECK_STR(actions_of(&a, &pod, &r), "crash c @19500");
	c->crash_delay_ms = 0;
	pull_failed(c, NOW - 4000);
	CHECK_STR(actions_of(&a, &pod, &r), "backoff c @6000");
	c->pull_delay_ms = CRASH_DELAY_MAX_MS;
	CHECK_STR(actions_of(&a, &pod, &r), "backoff c @10000");
	c->retry_ms = NOW + 70;
	CHECK_STR(actions_of(&a, &pod, &r), " @70");
	pod_record_deinit(&r);
}

TEST(pod_step, the_record_survives_saving_and_loading)
{
	scoped_arena a = { 0 };
	scoped_buf text = { 0 }, again = { 0 };
	struct value pod;
	struct pod_record r = record_of(&a, &pod, "{" INITS "}", "i:exit3 c:run");
	struct pod_record s = record_of(&a, &pod, "{" INITS "}", "");
	struct pod_container *c = pod_record_find(&r, "c");

	snprintf(c->id, sizeof(c->id), "abc");
	snprintf(pod_record_find(&r, "i")->id, sizeof(c->id), "def");
	c->restart_count = 4;
	c->last.exists = true;
	c->last.exit_code = 9;
	record_set(&c->last.reason, "Error");
	c->crash_delay_ms = 40000;
	r.initialized = true;
	r.stage = POD_STAGE_TERMINATING;
	r.ip_count = 1;
	snprintf(r.ips[0], sizeof(r.ips[0]), "10.1.2.3");
	record_set(&r.limits, "2 0 64 0 16 52");
	pod_record_save(&a, &r, &text);
	CHECK_OK(pod_record_load(&s, buf_bytes(&text)));
	c = pod_record_find(&s, "c");
	CHECK_INT(c->phase, CONTAINER_RUNNING);
	CHECK_INT(c->restart_count, 4);
	CHECK_INT(c->last.exit_code, 9);
	CHECK_STR(c->last.reason, "Error");
	CHECK_INT(pod_record_find(&s, "i")->end.exit_code, 3);
	CHECK_INT(pod_record_find(&s, "i")->phase, CONTAINER_EXITED);
	CHECK_INT(pod_record_find(&s, "j")->phase, CONTAINER_NONE);
	CHECK_STR(s.ips[0], "10.1.2.3");
	CHECK_STR(s.limits, "2 0 64 0 16 52");
	CHECK_INT(s.stage, POD_STAGE_TERMINATING);
	pod_record_save(&a, &s, &again);
	CHECK(bytes_eq(buf_bytes(&text), buf_bytes(&again)));
	CHECK_ERR(pod_record_load(&s, BYTES_STR("{\"a")), ERR_CORRUPT);
	CHECK_ERR(pod_record_load(&s, BYTES_STR("[]")), ERR_CORRUPT);
	pod_record_deinit(&r);
	pod_record_deinit(&s);
}

TEST(pod_step, the_last_exit_is_known_after_a_restart_between_instances)
{
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };
	struct value pod;
	struct pod_record r = record_of(&a, &pod, "{" INITS "}", "i:exit3 c:exit5");
	struct pod_record s = record_of(&a, &pod, "{" INITS "}", "");
	struct pod_container *c = pod_record_find(&r, "c");

	snprintf(c->id, sizeof(c->id), "abc");
	c->started_ms = NOW;
	c->phase = CONTAINER_PULLING; /* The next instance. */
	pod_record_save(&a, &r, &text);
	CHECK_OK(pod_record_load(&s, buf_bytes(&text)));
	c = pod_record_find(&s, "c");
	CHECK_INT(c->phase, CONTAINER_EXITED);
	CHECK_INT(c->end.exit_code, 5);
	pod_record_deinit(&r);
	pod_record_deinit(&s);
}

/* After a reboot, init containers have to run again, even if their next start fails at first. */
TEST(pod_step, an_init_container_that_runs_again_has_not_exited)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r = record_of(&a, &pod, "{" INITS "}", "i:exit0 j:exit0");
	struct pod_container *i = pod_record_find(&r, "i");

	snprintf(i->id, sizeof(i->id), "abc");
	pod_container_rerun(i);
	CHECK_INT(i->phase, CONTAINER_NONE);
	CHECK(!i->end.exists);
	CHECK(i->last.exists);
	CHECK_STR(actions_of(&a, &pod, &r), "start i");
	pod_record_deinit(&r);
}

TEST(pod_step, a_lost_sandbox_is_removed_after_its_containers)
{
	static const struct {
		const char *spec, *known, *want;
		bool restarts; /* The container c, also if it exits with 0. */
	} table[] = {
		{ "{" TWO "}", "c:run d:exit1", "stop c", true },
		{ "{" TWO FAILURE "}", "c:stop d:exit1", "", true },
		{ "{" TWO NEVER "}", "c:run", "stop c", false },
		{ "{" TWO "}", "c:exit0 d:exit1", "drop", true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod;
		struct pod_record r = record_of(&a, &pod, table[i].spec, table[i].known);

		CHECK(!pod_restarts_in_new_sandbox(&pod, &r, &r.containers[0]));
		r.sandbox = SANDBOX_LOST;
		CHECK_STR(actions_of(&a, &pod, &r), table[i].want);
		CHECK_INT(pod_restarts_in_new_sandbox(&pod, &r, &r.containers[0]),
			  table[i].restarts);
		r.stage = POD_STAGE_TERMINATING;
		CHECK(!pod_restarts_in_new_sandbox(&pod, &r, &r.containers[0]));
		pod_record_deinit(&r);
	}
}

#define ID   "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define RUNS "\"containerID\":\"runc://" ID "\",\"state\":{\"running\":{}}"

TEST(pod_step, a_record_from_the_status_repeats_no_finished_work)
{
	static const struct {
		const char *spec, *status;
		int found; /* The attempt that the runtime has. */
		int restarts;
		const char *want;
	} table[] = {
		{ "{" ONE NEVER "}", "\"state\":{\"waiting\":{}}", -1, 0, "start c" },
		{ "{" ONE NEVER "}", RUNS, -1, 0, "drop" },
		{ "{" ONE NEVER "}", RUNS, 0, 0, "" },
		{ "{" ONE FAILURE "}", "\"state\":{\"terminated\":{}}", -1, 0, "drop" },
		{ "{" ONE FAILURE "}", "\"state\":{\"terminated\":{\"exitCode\":1}}", -1, 0,
		  "start c" },
		{ "{" ONE "}", RUNS ",\"restartCount\":3", 2, 3, "start c" },
		{ "{" ONE "}", "\"restartCount\":3", 4, 4, "" },
		{ "{" ONE "}", "\"restartCount\":2147483647", -1, 0, "start c" },
		{ "{" INITS "}", "\"state\":{}", 0, 0, "start s" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod, status;
		struct pod_record r = record_of(&a, &pod, table[i].spec, "");
		struct pod_container *c = pod_record_find(&r, "c");
		const char *text = arena_printf(&a, "{\"containerStatuses\":[{\"name\":\"c\",%s}]}",
						table[i].status);

		CHECK_OK(json_parse(&a, BYTES_STR(text), &status));
		json_numbers(&status);
		pod_record_from_status(&r, &status, NOW);
		pod_record_take_instance(&r, c, &(struct runtime_instance){ ID, table[i].found },
					 NOW);
		CHECK_STR(actions_of(&a, &pod, &r), table[i].want);
		CHECK_INT(c->restart_count, table[i].restarts);
		pod_record_deinit(&r);
	}
}
