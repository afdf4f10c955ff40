/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: runs the test pod, which the pods' manager treats like a static pod without a mirror.
 *
 *   IDLE -> CLEARING (an earlier pod) -> RUNNING -> REMOVING -> IDLE
 *
 * There is one run at a time, and all who ask share it. The uid is constant, so the next process finds
 * the pod of an agent that was killed. An earlier release removes it as a static pod without a file.
 */
#define LOG_COMPONENT "pods"
#include "agent/pod/test_pod/test_pod.h"

#include "agent/network/network.h"
#include "agent/pod/pods_impl.h"
#include "agent/pod/static/static_pods.h"
#include "agent/pod/test_pod/test_pod_step.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "base/cause/cause.h"
#include "base/log.h"
#include "net/http/http.h"

/* No real namespace has a dot, so no NetworkPolicy selects the pod. */
#define NAMESPACE "tripod.check"

#define TICK_MS    100
#define REMOVAL_MS 10000
/* A slow machine rests between runs, since it has to answer examinations too. */
#define REST_FACTOR 3
#define REST_MAX_MS UINT64_C(30000)
#define CURRENT_MS  60000 /* A run that begins later does not show the report of the last one. */

enum { IDLE, CLEARING, RUNNING, REMOVING };
static const struct sm_state states[] = {
	[IDLE] = { "idle", SM_TO(CLEARING) },
	[CLEARING] = { "clearing", SM_TO(RUNNING) | SM_TO(REMOVING) },
	[RUNNING] = { "running", SM_TO(REMOVING) },
	[REMOVING] = { "removing", SM_TO(IDLE) },
};
static const struct sm_conf conf = { "test pod", states, ARRAY_SIZE(states) };

struct test_pod {
	struct pods *pods;
	const struct network *network;
	struct http_server *http; /* NULL: the socket could not be opened. */
	struct sm sm;
	struct loop_timer timer;
	uint64_t begun_ms, ended_ms;
	struct arena plan_arena, report_arena;
	struct test_pod_plan plan;
	struct value report; /* Of the last run; null = none. */
	struct loop_later later;
	struct closing closing;
};

static uint64_t read_clock(const struct test_pod *t)
{
	return loop_now_ms(t->pods->config.loop);
}

/* ---- a run ---- */

/* [fields: unchecked] */
static struct value describe_report(struct arena *a, struct test_pod_report report)
{
	const bool has_passed = strcmp(report.outcome, TEST_POD_PASSED) == 0;
	const char *advice = has_passed ? "" : "'tripod check' tries again";
	struct value v = value_object();

	value_set_str(a, &v, "outcome", report.outcome);
	value_set_str(a, &v, "text", arena_strdup(a, report.text));
	value_set_str(a, &v, "advice", report.cause != NULL ? report.cause->remedy : advice);
	value_set_nonempty(a, &v, "cause", cause_name(report.cause));
	return v;
}

static struct test_pod_report judge_run(const struct test_pod *t, struct arena *a)
{
	const struct pod_worker *w = map_get(&t->pods->workers, BYTES_STR(TEST_POD_UID));
	struct test_pod_facts facts = { .elapsed_ms = read_clock(t) - t->begun_ms };

	if (sm_state(&t->sm) == RUNNING) {
		if (w == NULL || w->is_placeholder)
			return (struct test_pod_report){ TEST_POD_FAILED,
							 "the agent has set it aside",
							 CAUSE(DaemonCrashed) };
		facts.record = &w->record;
		facts.sandbox_error = w->flow_error;
	}
	return test_pod_step(a, &t->plan, &facts);
}

static struct err *add_pod(struct test_pod *t, struct arena *a)
{
	scoped_buf renamed = { 0 };
	struct bytes stored;
	struct value pod;
	struct type type;

	TRY(static_pod_read(a, BYTES_STR(test_pod_manifest(a, &t->plan)), "", "pod", &stored));
	TRY(codec_storage_read(a, stored, &type, &pod));
	value_set_str(a, value_get(&pod, "metadata"), "uid", TEST_POD_UID);
	value_set_str(a, value_get(&pod, "metadata"), "namespace", NAMESPACE);
	codec_storage_write(type, NULL, &pod, &renamed);
	agent_pods_set(t->pods, buf_bytes(&renamed));
	sm_move(&t->sm, RUNNING);
	return NULL;
}

static void advance_run(struct test_pod *t)
{
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	struct test_pod_report report;

	if (sm_state(&t->sm) == CLEARING && !agent_pods_has(t->pods, TEST_POD_UID))
		e = add_pod(t, &a);
	report = e == NULL ? judge_run(t, &a)
			   : (struct test_pod_report){
				     TEST_POD_FAILED,
				     arena_printf(&a, "%s; check the key clusterDomain", e->message)
			     };
	if (strcmp(report.outcome, TEST_POD_RUNNING) == 0)
		return;
	log_info("the test pod has ended", LOG_STR("outcome", report.outcome),
		 LOG_STR("text", report.text));
	arena_reset(&t->report_arena);
	t->report = describe_report(&t->report_arena, report);
	t->ended_ms = read_clock(t);
	agent_pods_remove(t->pods, TEST_POD_UID);
	sm_move(&t->sm, REMOVING);
}

static void on_timer(struct loop_timer *timer)
{
	struct test_pod *t = container_of(timer, struct test_pod, timer);

	if (sm_state(&t->sm) != REMOVING)
		advance_run(t);
	else if (!agent_pods_has(t->pods, TEST_POD_UID) ||
		 read_clock(t) >= t->ended_ms + REMOVAL_MS)
		sm_move(&t->sm, IDLE);
	if (sm_state(&t->sm) != IDLE)
		loop_timer_start(timer, TICK_MS);
}

static bool is_builtin(const char *choice)
{
	return strcmp(choice ?: "builtin", "builtin") == 0;
}

static void begin_run(struct test_pod *t)
{
	const struct config_agent *keys = t->pods->started;
	const struct test_pod_node node = {
		.has_cri = runtime_is_cri(t->pods->config.runtime),
		.has_other_cni = !is_builtin(keys->cni) || !network_has_own_bridge(t->network),
		.has_other_proxy = !is_builtin(keys->service_proxy),
		.is_network_ready = network_ready(t->network, NULL),
		.domain = keys->cluster_dns[0] != '\0' ? keys->cluster_domain : NULL,
	};

	sm_move(&t->sm, CLEARING);
	t->begun_ms = read_clock(t);
	if (t->begun_ms >= t->ended_ms + CURRENT_MS)
		t->report = value_null();
	arena_reset(&t->plan_arena);
	t->plan = test_pod_plan(&t->plan_arena, &node);
	loop_timer_start(&t->timer, 0);
}

/* ---- those who ask ---- */

static struct value describe_progress(const struct test_pod *t, struct arena *a)
{
	struct test_pod_report report = judge_run(t, a);

	report.outcome = TEST_POD_RUNNING; /* Only the timer ends a run. */
	return describe_report(a, report);
}

bool test_pod_poll(struct test_pod *t, struct arena *a, struct value *ret)
{
	if (sm_state(&t->sm) == IDLE &&
	    read_clock(t) >=
		    t->ended_ms + min(REST_FACTOR * (t->ended_ms - t->begun_ms), REST_MAX_MS))
		begin_run(t);
	if (t->report.type == VALUE_NULL) {
		*ret = describe_progress(t, a);
		return false;
	}
	*ret = value_copy_deep(a, &t->report);
	return true;
}

/* A command gets the outcome after the removal, so that it leaves no pod behind. */
static void on_request(void *data, struct http_exchange *x)
{
	struct test_pod *t = data;
	const bool is_post = strcmp(x->method, "POST") == 0;
	/* A GET follows a POST, which this process has then not seen. */
	const bool has_restarted =
		!is_post && sm_state(&t->sm) == IDLE && t->report.type == VALUE_NULL;
	struct value report;

	if (t->closing.has_begun || !bytes_eq_str(x->path, TEST_POD_PATH)) {
		http_reply(x, 404, "text/plain", BYTES_STR("404 page not found"));
		return;
	}
	/* The command asks again. A run would now leave the network out. */
	if (has_restarted && is_builtin(t->pods->started->cni) &&
	    !network_ready(t->network, NULL)) {
		http_reply(x, 503, "text/plain", BYTES_STR("the pod network is not ready"));
		return;
	}
	if (has_restarted || (is_post && sm_state(&t->sm) == IDLE))
		begin_run(t);
	report = sm_state(&t->sm) == IDLE ? t->report : describe_progress(t, &x->arena);
	http_reply(x, 200, "application/json", BYTES_STR(arena_json_text(&x->arena, &report)));
}

/* ---- open and close ---- */

struct test_pod *test_pod_open(struct pods *pods, const struct network *network)
{
	struct test_pod *t = NEW(struct test_pod);
	scoped_free char *address = mem_printf("unix:%s/" TEST_POD_SOCKET, pods->config.dir);
	struct http_server_config http = { .on_request = on_request, .data = t, .name = "check" };
	scoped_err struct err *e = address_parse(address, &http.listener.address);

	*t = (struct test_pod){ .pods = pods, .network = network, .report = value_null() };
	sm_init(&t->sm, &conf, IDLE);
	loop_timer_init(&t->timer, pods->config.loop, on_timer);
	agent_pods_remove(pods, TEST_POD_UID);
	if (e == NULL)
		e = http_server_open(pods->config.loop, &http, &t->http);
	if (e != NULL)
		log_warn("'tripod check' cannot reach this agent", LOG_ERR(e));
	return t;
}

static void on_closed(void *data)
{
	struct test_pod *t = data;
	const struct closing closing = t->closing;

	arena_deinit(&t->plan_arena);
	arena_deinit(&t->report_arena);
	free(t);
	closing_end(closing);
}

static void on_later(struct loop_later *later)
{
	on_closed(container_of(later, struct test_pod, later));
}

void test_pod_close(struct test_pod *t, void (*closed)(void *data), void *data)
{
	closing_begin(&t->closing, closed, data);
	loop_timer_stop(&t->timer);
	if (t->http != NULL)
		http_server_close(t->http, 0, on_closed, t);
	else
		loop_later(t->pods->config.loop, &t->later, on_later);
}
