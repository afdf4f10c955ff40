/* SPDX-License-Identifier: Apache-2.0 */
/*
 * v1.PodStatus: phases by a table, a complete status as text, and where fields of the record
 * appear.
 */
#include <stdio.h>

#include "agent/pod/status.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/condition.h"
#include "tests/lib/test.h"

#define NOW INT64_C(1767225600000) /* 2026-01-01T00:00:00Z */

static const char pod_text[] = "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\","
			       "\"generation\":2},\"spec\":{"
			       "\"restartPolicy\":\"%s\",\"initContainers\":[{\"name\":\"i\","
			       "\"image\":\"im\"},{\"name\":\"s\","
			       "\"restartPolicy\":\"Always\",\"image\":\"im\"}],\"containers\":[{"
			       "\"name\":\"c\",\"image\":\"im\"}"
			       ",{\"name\":\"d\",\"image\":\"im\",\"volumeMounts\":[{\"name\":"
			       "\"v\",\"mountPath\":\"/v\",\"readOnly\":true}]}]}}";

static void pod_of(struct arena *a, const char *policy, struct value *pod, struct pod_record *r)
{
	char text[1024];

	snprintf(text, sizeof(text), pod_text, policy);
	CHECK_OK(json_parse(a, BYTES_STR(arena_strdup(a, text)), pod));
	json_numbers(pod);
	pod_record_update(r, pod);
	r->sandbox = SANDBOX_READY;
	r->volumes_ready = true;
}

/* Sets the containers from text like "i0 sR cR d-": the name, then the phase: - none, P pulling, S
 * starting, R running, T stopping, a digit: exited with that code; W and a digit: waiting after
 * that exit; A and a digit: exited, and the next instance is being prepared. */
static void set_containers(struct pod_record *r, const char *known)
{
	for (const char *p = known; *p != '\0'; p += p[2] != '\0' && p[2] != ' ' ? 4 : 3) {
		char name[2] = { p[0] };
		struct pod_container *c = pod_record_find(r, name);

		CHECK(c != NULL);
		switch (p[1]) {
		case '-':
			break;
		case 'P':
			c->phase = CONTAINER_PULLING;
			break;
		case 'S':
			c->phase = CONTAINER_STARTING;
			break;
		case 'T':
			c->phase = CONTAINER_STOPPING;
			break;
		case 'R':
			c->phase = CONTAINER_RUNNING;
			c->started = c->ready = true;
			c->started_ms = NOW;
			break;
		case 'W':
			c->phase = CONTAINER_PULLING;
			c->last.exists = true;
			c->last.exit_code = p[2] - '0';
			break;
		case 'A':
			c->phase = CONTAINER_PULLING;
			c->end.exists = true;
			c->end.exit_code = p[2] - '0';
			break;
		default:
			c->phase = CONTAINER_EXITED;
			c->end.exists = true;
			c->end.exit_code = p[1] - '0';
		}
		if (p[2] == '\0' || (p[2] != ' ' && p[3] == '\0'))
			break;
	}
	r->initialized = pod_record_find(r, "i")->phase == CONTAINER_EXITED &&
			 pod_record_find(r, "i")->end.exit_code == 0 &&
			 (pod_record_find(r, "s")->phase == CONTAINER_RUNNING ||
			  pod_record_find(r, "s")->phase == CONTAINER_STOPPING);
}

TEST(pod_status, computes_the_phase)
{
	static const struct {
		const char *policy, *known, *want;
	} table[] = {
		{ "Always", "i- s- c- d-", "Pending" },
		{ "Always", "iR s- c- d-", "Pending" },
		{ "Always", "i1 s- c- d-", "Pending" },
		{ "Never", "i1 s- c- d-", "Failed" },
		{ "Always", "i0 sP c- d-", "Pending" },
		{ "Always", "i0 sR cP d-", "Pending" },
		{ "Always", "i0 sR cR dS", "Pending" },
		{ "Always", "i0 sR cR dR", "Running" },
		{ "Always", "i0 sR cR d1", "Running" },
		{ "Always", "i0 sR c0 d0", "Running" },
		{ "Always", "i0 sR cR dW1", "Running" },
		{ "OnFailure", "i0 sR c0 d1", "Running" },
		{ "Always", "i0 sR cR dA1", "Running" },
		{ "Always", "iA1 s- c- d-", "Pending" },
		/* Not while a sidecar is running. */
		{ "OnFailure", "i0 sR c0 d0", "Running" },
		{ "OnFailure", "i0 s0 c0 d0", "Succeeded" },
		{ "Never", "i0 sT c0 d0", "Running" },
		{ "Never", "i0 s0 c0 d0", "Succeeded" },
		{ "Never", "i0 s0 c0 d1", "Failed" },
		{ "Never", "i0 sA0 c0 d0", "Succeeded" },
		{ "Never", "i0 sW0 c0 d0", "Succeeded" },
		{ "Never", "i0 sR c0 dR", "Running" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod;
		struct pod_record r = { 0 };

		pod_of(&a, table[i].policy, &pod, &r);
		set_containers(&r, table[i].known);
		CHECK_STR(pod_phase(&pod, &r), table[i].want);
		record_set(&r.fail_reason, "Evicted");
		/* Only after all containers have exited. */
		CHECK_STR(pod_phase(&pod, &r), strpbrk(table[i].known, "RST") == NULL ? "Failed"
					       : r.initialized                        ? "Running"
										      : "Pending");
		pod_record_deinit(&r);
	}
}

TEST(pod_status, an_exit_is_shown_until_the_next_instance_exists)
{
	static const struct {
		const char *known, *waiting, *state, *last;
	} table[] = {
		{ "i0 sR c1 dR", NULL, "terminated", NULL },
		{ "i0 sR c1 dR", "CrashLoopBackOff", "waiting", "terminated" },
		{ "i0 sR cA1 dR", NULL, "terminated", NULL },
		{ "i0 sR cA1 dR", "CrashLoopBackOff", "waiting", "terminated" },
		{ "i0 sR cW1 dR", NULL, "waiting", "terminated" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod, s;
		const struct value *c;
		struct pod_record r = { 0 };

		pod_of(&a, "Always", &pod, &r);
		set_containers(&r, table[i].known);
		record_set(&pod_record_find(&r, "c")->waiting_reason, table[i].waiting);
		s = pod_status(
			&a, &(struct pod_status_input){
				    .pod = &pod, .record = &r, .runtime = "runc", .now_ms = NOW });
		c = value_at(value_get(&s, "containerStatuses"), 0);
		CHECK(value_get(value_get(c, "state"), table[i].state) != NULL);
		CHECK_INT(value_count(value_get(c, "lastState")), table[i].last != NULL);
		/* `kubectl logs --previous` shows the instance of lastState. */
		CHECK_INT(pod_end_is_last_state(pod_record_find(&r, "c")),
			  table[i].last != NULL && table[i].known[7] != 'W');
		pod_record_deinit(&r);
	}
}

static const char *status_text(struct arena *a, const struct value *pod, const struct pod_record *r,
			       const struct value *previous)
{
	struct value s = pod_status(a, &(struct pod_status_input){ .pod = pod,
								   .record = r,
								   .previous = previous,
								   .host_ips = { "1.1.1.1" },
								   .runtime = "runc",
								   .now_ms = NOW });
	struct buf out = { 0 };
	const char *text;

	json_write(&out, &s);
	text = arena_strndup(a, (char *)out.data, out.len);
	buf_deinit(&out);
	return text;
}

TEST(pod_status, an_init_container_that_runs_again_is_not_ready)
{
	static const struct {
		const char *policy, *state;
	} table[] = { { "Always", "running" },
		      { "OnFailure", "terminated" },
		      { "Never", "terminated" } };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod, status;
		struct pod_record r = { 0 };
		const struct value *of_init;

		pod_of(&a, table[i].policy, &pod, &r);
		set_containers(&r, "i0 s- c- d-");
		pod_container_rerun(pod_record_find(&r, "i"));
		pod_record_find(&r, "i")->phase = CONTAINER_RUNNING;
		status = pod_status(
			&a, &(struct pod_status_input){ .pod = &pod, .record = &r, .now_ms = NOW });
		of_init = value_at(value_get(&status, "initContainerStatuses"), 0);
		CHECK(value_get(value_get(of_init, "state"), table[i].state) != NULL);
		CHECK(!value_true(value_get(of_init, "ready")));
		CHECK(value_is(value_get(&status, "phase"), "Pending"));
		pod_record_deinit(&r);
	}
}

TEST(pod_status, an_ephemeral_container_is_neither_ready_nor_started)
{
	scoped_arena a = { 0 };
	struct value pod, status;
	struct pod_record r = { 0 };
	const struct value *debugger;

	pod_of(&a, "Always", &pod, &r);
	set_containers(&r, "i0 sR cR dR");
	pod_record_find(&r, "d")->kind = CONTAINER_EPHEMERAL;
	status = pod_status(&a,
			    &(struct pod_status_input){ .pod = &pod, .record = &r, .now_ms = NOW });
	debugger = value_at(value_get(&status, "ephemeralContainerStatuses"), 0);
	CHECK(value_path(debugger, "state.running") != NULL);
	CHECK(!value_true(value_get(debugger, "ready")));
	CHECK(value_get(debugger, "started") == NULL);
	pod_record_deinit(&r);
}

TEST(pod_status, a_sidecar_that_fails_its_startup_probe_initializes_nothing)
{
	scoped_arena a = { 0 };
	struct value pod, status;
	struct pod_record r = { 0 };
	const struct value *sidecar;

	pod_of(&a, "Always", &pod, &r);
	set_containers(&r, "i0 sT c- d-");
	r.initialized = false;
	pod_record_find(&r, "s")->last.exists = true;
	pod_record_find(&r, "s")->stop_reason = STOP_FOR_STARTUP_PROBE;
	status = pod_status(&a,
			    &(struct pod_status_input){ .pod = &pod, .record = &r, .now_ms = NOW });
	sidecar = value_at(value_get(&status, "initContainerStatuses"), 1);
	CHECK(!value_true(value_get(sidecar, "started")));
	CHECK(condition_is(&status, "Initialized", "False"));
	pod_record_deinit(&r);
}

TEST(pod_status, a_pod_that_the_node_ends_is_not_ready_while_its_containers_run)
{
	scoped_arena a = { 0 };
	struct value pod, status;
	struct pod_record r = { 0 };
	const struct pod_status_input in = { .pod = &pod, .record = &r, .now_ms = NOW };

	pod_of(&a, "Always", &pod, &r);
	set_containers(&r, "i0 sR cR dR");
	status = pod_status(&a, &in);
	CHECK(pod_status_is_ready(&status));
	record_set(&r.fail_reason, "Evicted");
	status = pod_status(&a, &in);
	CHECK(value_is(value_get(&status, "phase"), "Running"));
	CHECK(!pod_status_is_ready(&status));
	pod_record_deinit(&r);
}

TEST(pod_status, a_mount_is_recursive_if_it_must_or_can_be)
{
	static const struct {
		const char *mode;
		bool is_possible, want;
	} table[] = {
		{ "Disabled", true, false },
		{ "IfPossible", false, false },
		{ "IfPossible", true, true },
		{ "Enabled", false, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value mount = value_object();

		value_set_str(&a, &mount, "recursiveReadOnly", table[i].mode);
		CHECK_INT(pod_mount_is_recursive(&mount, table[i].is_possible), table[i].want);
	}
}

TEST(pod_status, writes_a_complete_status)
{
	scoped_arena a = { 0 };
	struct value pod, previous;
	struct pod_record r = { 0 };
	struct pod_container *c;

	pod_of(&a, "Always", &pod, &r);
	set_containers(&r, "i0 sR cR d1");
	r.start_ms = NOW;
	r.ip_count = 1;
	snprintf(r.ips[0], sizeof(r.ips[0]), "10.0.0.1");
	c = pod_record_find(&r, "d");
	snprintf(c->id, sizeof(c->id), "abc");
	record_set(&c->end.reason, "Error");
	record_set(&c->waiting_reason, "CrashLoopBackOff");
	record_set(&c->waiting_message, "back-off 10s");
	c->restart_count = 2;
	c->end.finished_ms = NOW + 2000;
	CHECK_OK(json_parse(&a,
			    BYTES_STR("{\"conditions\":[{\"type\":\"Ready\",\"status\":\"False\","
				      "\"lastTransitionTime\":\"2025-01-01T00:00:00Z\"},{\"type\":"
				      "\"Initialized\",\"status\":\"False\",\"lastTransitionTime\":"
				      "\"2025-01-01T00:00:00Z\"}]}"),
			    &previous));
	CHECK_STR(
		status_text(&a, &pod, &r, &previous),
		"{\"observedGeneration\":2,\"phase\":\"Running\",\"startTime\":\"2026-01-01T00:00:"
		"00Z\","
		"\"qosClass\":\"BestEffort\",\"hostIP\":\"1.1.1.1\",\"hostIPs\":[{\"ip\":\"1.1.1."
		"1\"}],"
		"\"podIP\":\"10.0.0.1\",\"podIPs\":[{\"ip\":\"10.0.0.1\"}],\"conditions\":[{"
		"\"type\":"
		"\"PodReadyToStartContainers\",\"observedGeneration\":2,\"status\":\"True\","
		"\"lastProbeTime\":null,\"lastTransitionTime\":\"2026-01-01T00:00:00Z\"},{\"type\":"
		"\"Initialized\",\"observedGeneration\":2,\"status\":\"True\",\"lastProbeTime\":"
		"null,"
		"\"lastTransitionTime\":\"2026-01-01T00:00:00Z\"},{\"type\":\"Ready\","
		"\"observedGeneration\":2,\"status\":\"False\",\"lastProbeTime\":null,"
		"\"lastTransitionTime\":\"2025-01-01T00:00:00Z\",\"reason\":\"ContainersNotReady\","
		"\"message\":\"containers with unready status: "
		"[d]\"},{\"type\":\"ContainersReady\","
		"\"observedGeneration\":2,\"status\":\"False\",\"lastProbeTime\":null,"
		"\"lastTransitionTime\":\"2026-01-01T00:00:00Z\",\"reason\":\"ContainersNotReady\","
		"\"message\":\"containers with unready status: [d]\"},{\"type\":\"PodScheduled\","
		"\"observedGeneration\":2,\"status\":\"True\",\"lastProbeTime\":null,"
		"\"lastTransitionTime\":\"2026-01-01T00:00:00Z\"}],\"initContainerStatuses\":[{"
		"\"name\":"
		"\"i\",\"state\":{\"terminated\":{\"exitCode\":0}},\"lastState\":{},\"ready\":true,"
		"\"restartCount\":0,\"image\":\"im\",\"imageID\":\"\",\"started\":false},{\"name\":"
		"\"s\","
		"\"state\":{\"running\":{\"startedAt\":\"2026-01-01T00:00:00Z\"}},\"lastState\":{},"
		"\"ready\":true,\"restartCount\":0,\"image\":\"im\",\"imageID\":\"\",\"started\":"
		"true}],"
		"\"containerStatuses\":[{\"name\":\"c\",\"state\":{\"running\":{\"startedAt\":"
		"\"2026-01-01T00:00:00Z\"}},\"lastState\":{},\"ready\":true,\"restartCount\":0,"
		"\"image\":"
		"\"im\",\"imageID\":\"\",\"started\":true},{\"name\":\"d\",\"state\":{\"waiting\":{"
		"\"reason\":\"CrashLoopBackOff\",\"message\":\"back-off 10s\"}},\"lastState\":{"
		"\"terminated\":{\"exitCode\":1,\"reason\":\"Error\",\"finishedAt\":"
		"\"2026-01-01T00:00:02Z\"}},\"ready\":false,\"restartCount\":2,\"image\":\"im\","
		"\"imageID\":\"\",\"containerID\":\"runc://"
		"abc\",\"started\":false,\"resources\":{},\"volumeMounts\":[{\"name\":\"v\","
		"\"mountPath\":\"/v\",\"readOnly\":true,\"recursiveReadOnly\":\"Disabled\"}]}]}");
	pod_record_deinit(&r);
}

TEST(pod_status, conditions_name_unready_containers)
{
	static const struct {
		const char *policy, *known, *want;
	} table[] = {
		{ "Always", "iR s- c- d-",
		  "\"reason\":\"ContainersNotInitialized\",\"message\":\"containers with "
		  "incomplete "
		  "status: [i s]\"" },
		{ "Always", "iR s- c- d-", "containers with unready status: [s c d]" },
		{ "Always", "iR s- c- d-", "{\"waiting\":{\"reason\":\"PodInitializing\"}}" },
		{ "Never", "i0 s0 c0 d0", "\"reason\":\"PodCompleted\"" },
		{ "Never", "i0 s0 c0 d1", "\"reason\":\"PodFailed\"" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod;
		struct pod_record r = { 0 };

		pod_of(&a, table[i].policy, &pod, &r);
		set_containers(&r, table[i].known);
		CHECK(strstr(status_text(&a, &pod, &r, NULL), table[i].want) != NULL);
		pod_record_deinit(&r);
	}
}

TEST(pod_status, no_container_is_waiting_in_a_finished_pod)
{
	static const char unknown[] = "ContainerStatusUnknown";
	static const struct {
		const char *known;
		const char *reasons[4]; /* Terminated reasons of i, s, c, d; NULL = waiting. */
	} table[] = {
		/* The deadline is exceeded while images are being pulled. */
		{ "i0 s0 cP d-", { "", "", unknown, unknown } },
		{ "i0 s- c- d-", { "", NULL, NULL, NULL } },
		{ "iP s- c- d-", { unknown, NULL, NULL, NULL } },
		{ "i1 s- c- d-", { "", NULL, NULL, NULL } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod, s;
		struct pod_record r = { 0 };

		pod_of(&a, "Never", &pod, &r);
		set_containers(&r, table[i].known);
		r.initialized = i == 0;
		record_set(&r.fail_reason, "DeadlineExceeded");
		/* The exit of a crash loop is shown as the state again. */
		record_set(&r.containers[0].waiting_reason, "CrashLoopBackOff");
		s = pod_status(
			&a, &(struct pod_status_input){
				    .pod = &pod, .record = &r, .runtime = "runc", .now_ms = NOW });
		for (size_t k = 0; k < 4; k++) {
			const char *list = k < 2 ? "initContainerStatuses" : "containerStatuses";
			const struct value *end = value_path(value_at(value_get(&s, list), k % 2),
							     "state.terminated");

			CHECK_INT(end != NULL, table[i].reasons[k] != NULL);
			if (end != NULL)
				CHECK_STR(value_cstr(&a, value_get(end, "reason")),
					  table[i].reasons[k]);
		}
		pod_record_deinit(&r);
	}
}

/* KEP-5532 */
TEST(pod_status, restart_all_containers_has_a_condition_and_keeps_initialized)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r = { 0 };
	const char *text;

	CHECK_OK(json_parse(&a,
			    BYTES_STR("{\"spec\":{\"initContainers\":[{\"name\":\"i\"}],"
				      "\"containers\":[{\"name\":\"c\",\"restartPolicyRules\":[{"
				      "\"action\":\"RestartAllContainers\"}]}]}}"),
			    &pod));
	pod_record_update(&r, &pod);
	r.containers[0].phase = CONTAINER_EXITED;
	r.containers[0].end.exists = true;
	r.containers[1].phase = CONTAINER_RUNNING;
	strcpy(r.containers[1].id, "1");
	r.initialized = true;
	text = status_text(&a, &pod, &r, NULL);
	CHECK(strstr(text, "\"AllContainersRestarting\",\"status\":\"False\"") != NULL);
	r.restart_all = true;
	text = status_text(&a, &pod, &r, NULL);
	CHECK(strstr(text, "\"AllContainersRestarting\",\"status\":\"True\"") != NULL);
	r.initialized = r.restart_all = false;
	r.restarted_all = true;
	for (size_t i = 0; i < r.count; i++)
		pod_container_reset(&r.containers[i]);
	text = status_text(&a, &pod, &r, NULL);
	CHECK(strstr(text, "\"AllContainersRestarting\",\"status\":\"False\"") != NULL);
	CHECK(strstr(text, "\"Initialized\",\"status\":\"True\"") != NULL);
	CHECK(strstr(text, "{\"waiting\":{\"reason\":\"RestartingAllContainers\"") != NULL);
	CHECK(strstr(text, "\"restartCount\":1") != NULL);
	pod_record_deinit(&r);
}

TEST(pod_status, readiness_gates_delay_the_ready_condition)
{
	static const struct {
		const char *status, *want;
	} table[] = {
		{ "{}",
		  "\"reason\":\"ReadinessGatesNotReady\",\"message\":\"corresponding condition of "
		  "pod readiness gate \\\"x\\\" does not exist.\"" },
		{ "{\"conditions\":[{\"type\":\"x\",\"status\":\"False\"}]}",
		  "the status of pod readiness gate \\\"x\\\" is not \\\"True\\\", but False" },
		{ "{\"conditions\":[{\"type\":\"x\",\"status\":\"True\"}]}",
		  "\"type\":\"Ready\",\"status\":\"True\"" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value pod;
		struct pod_record r = { .sandbox = SANDBOX_READY };
		char *text =
			arena_printf(&a,
				     "{\"spec\":{\"readinessGates\":[{\"conditionType\":\"x\"}],"
				     "\"containers\":[{\"name\":\"c\"}]},\"status\":%s}",
				     table[i].status);

		CHECK_OK(json_parse(&a, BYTES_STR(text), &pod));
		pod_record_update(&r, &pod);
		r.containers[0].phase = CONTAINER_RUNNING;
		r.containers[0].ready = true;
		CHECK(strstr(status_text(&a, &pod, &r, NULL), table[i].want) != NULL);
		pod_record_deinit(&r);
	}
}

TEST(pod_status, a_rejected_pod_has_a_reason_and_no_containers)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct pod_record r = { 0 };

	pod_of(&a, "Always", &pod, &r);
	r.failure = POD_FAILURE_REJECTED;
	record_set(&r.fail_reason, "OutOfcpu");
	record_set(&r.fail_message, "Pod was rejected: x");
	CHECK_STR(status_text(&a, &pod, &r, NULL),
		  "{\"observedGeneration\":2,\"phase\":\"Failed\",\"reason\":\"OutOfcpu\","
		  "\"message\":"
		  "\"Pod was rejected: x\",\"qosClass\":\"BestEffort\"}");
	pod_record_deinit(&r);
}

/* KEP-1287, KEP-3619. */
TEST(pod_status, shows_resources_and_user_of_a_container)
{
	static const char has[] = "{\"requests\":{\"cpu\":\"1\"}}";
	static const struct {
		const char *reason;
		bool resizing, runs;
		const char *resources, *condition;
	} table[] = {
		{ NULL, false, true, "1", NULL },
		{ "Deferred", false, true, "1", "PodResizePending" },
		{ NULL, true, true, "1", "PodResizeInProgress" },
		/* A container that is not running will get the allocated resources. */
		{ NULL, true, false, "2", "PodResizeInProgress" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct pod_record r = { .sandbox = SANDBOX_READY, .initialized = true };
		struct value pod, status;
		const struct value *c, *conditions;

		CHECK_OK(json_parse(
			&a,
			BYTES_STR("{\"spec\":{\"containers\":[{\"name\":\"c\",\"resources\":{"
				  "\"requests\":{\"cpu\":\"2\"}}}]}}"),
			&pod));
		pod_record_update(&r, &pod);
		r.containers[0].phase = table[i].runs ? CONTAINER_RUNNING : CONTAINER_STARTING;
		strcpy(r.containers[0].id, "1");
		record_set(&r.containers[0].resources, has);
		record_set(&r.containers[0].user, "{\"linux\":{\"uid\":7}}");
		record_set(&r.resize_reason, table[i].reason);
		r.resizing = table[i].resizing;
		status = pod_status(
			&a, &(struct pod_status_input){
				    .pod = &pod, .record = &r, .runtime = "runc", .now_ms = NOW });
		c = value_at(value_get(&status, "containerStatuses"), 0);
		CHECK(value_is(value_path(c, "resources.requests.cpu"), table[i].resources));
		CHECK(value_is(value_path(c, "allocatedResources.cpu"), "2"));
		CHECK(value_is(value_path(&status, "allocatedResources.cpu"), "2"));
		CHECK(value_is(value_path(&status, "resources.requests.cpu"), "2"));
		CHECK_INT(value_integer(value_path(c, "user.linux.uid")), 7);
		conditions = value_get(&status, "conditions");
		if (table[i].condition != NULL)
			CHECK(value_is(value_get(value_at(conditions, value_count(conditions) - 1),
						 "type"),
				       table[i].condition));
		else
			CHECK_INT(value_count(conditions), 5);
		pod_record_deinit(&r);
	}
}

TEST(pod_status, the_patch_removes_outdated_fields)
{
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct value status, before;

	CHECK_OK(json_parse(&a,
			    BYTES_STR("{\"phase\":\"Running\",\"conditions\":[{\"type\":\"Ready\","
				      "\"reason\":\"R\"}]}"),
			    &status));
	CHECK_OK(json_parse(&a,
			    BYTES_STR("{\"conditions\":[{\"type\":\"PodResizePending\"},{\"type\":"
				      "\"of another\"}]}"),
			    &before));
	pod_status_patch(&a, "u", &before, &status, &out);
	buf_add_byte(&out, '\0');
	CHECK_STR(
		(char *)out.data,
		"{\"metadata\":{\"uid\":\"u\"},\"status\":{\"phase\":\"Running\",\"conditions\":[{"
		"\"type\":\"Ready\",\"reason\":\"R\",\"message\":null},{\"$patch\":\"delete\","
		"\"type\":\"PodResizePending\"}],\"reason\":null,"
		"\"message\":"
		"null}}");
}
