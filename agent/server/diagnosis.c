/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: POST /diagnosis, for `tripod doctor` (docs/internals/master/doctor.md). [fields: unchecked]
 *
 *   check the addresses -> WAITING for the probe pod and the test pod -> RUNNING a process -> its output
 *
 * The process (workers/diagnosis/) may hang on a disk without harm to the agent.
 */
#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include "agent/network/network.h"
#include "agent/pod/test_pod/test_pod.h"
#include "agent/server/probe_pod.h"
#include "agent/server/kubelet_config.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/space/disks.h"
#include "api/machinery/status.h"
#include "api/machinery/tripod/diagnosis.h"
#include "base/cause/cause.h"
#include "base/limits.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "net/loop/loop_process.h"

#define POLL_MS      20
#define POD_MS       10000
#define TEST_POD_MS  4000 /* A later examination gets the report of a longer run. */
#define PROCESS_MS   15000
#define OUTPUT_BYTES ((size_t)4 << 20)

struct diagnosis {
	struct server_stream stream;
	struct agent_server *server;
	struct http_exchange *x; /* NULL: the client is gone. */
	enum { WAITING, RUNNING } state;
	struct value input; /* In the arena of x. */
	uint64_t begun_ms;
	struct loop_timer timer;
	struct loop_process process;
};

/* As a Status, which has the cause. Takes the error. */
static void send_failure(struct http_exchange *x, struct err *e)
{
	scoped_arena a = { 0 };
	const struct value status = status_value(&a, e);
	const char *body = arena_json_text(&a, &status);

	http_reply(x, err_code_http(e->code), "application/json", BYTES_STR(body));
	err_free(e);
}

static void finish_diagnosis(struct diagnosis *d, struct err *e, struct bytes output)
{
	if (d->x == NULL) {
		err_free(e);
	} else {
		d->x->ops = NULL;
		if (e != NULL)
			send_failure(d->x, e);
		else
			http_reply(d->x, 200, "application/json", output);
	}
	d->server->diagnoses--;
	server_stream_end(d->server, &d->stream);
	free(d);
}

static void on_ended(struct loop_process *p, const struct loop_process_end *end)
{
	struct err *e = NULL;

	if (end->timed_out)
		e = err_new(ERR_TIMEOUT, "the examination hangs, perhaps on a disk");
	else if (end->exit_code != 0)
		e = err_new(ERR_INTERNAL, "the examination failed: %.*s", BYTES_ARGS(end->output));
	finish_diagnosis(container_of(p, struct diagnosis, process),
			 err_because(CAUSE(ExaminationFailed), e), end->output);
}

static struct err *start_process(struct diagnosis *d, int netns)
{
	static const char *const argv[] = { "/proc/self/exe", DIAGNOSIS_COMMAND, NULL };
	scoped_fd fd = memfd_create("diagnosis", MFD_CLOEXEC);

	if (fd < 0)
		return err_errno(errno, "cannot create a file in memory");
	TRY(fd_write(fd, BYTES_STR(arena_json_text(&d->x->arena, &d->input))));
	d->process = (struct loop_process){ .argv = argv,
					    .fds = { fd, -1, STDERR_FILENO },
					    .extra_fds = { netns, -1 },
					    .output_max = OUTPUT_BYTES,
					    .timeout_ms = PROCESS_MS,
					    .done = on_ended };
	TRY(loop_process_start(d->server->config.loop, &d->process));
	d->state = RUNNING;
	return NULL;
}

/* Returns false while the examination waits for the report. */
static bool add_test_report(struct diagnosis *d)
{
	scoped_arena a = { 0 };
	struct value report;

	if (!value_true(value_path(&d->input, "request.testPod")))
		return true;
	if (!test_pod_poll(d->server->config.test_pod, &a, &report) &&
	    loop_now_ms(d->server->config.loop) < d->begun_ms + TEST_POD_MS)
		return false;
	value_set(&d->x->arena, &d->input, "testPod", value_copy_deep(&d->x->arena, &report));
	return true;
}

static struct err *await_pod(struct diagnosis *d)
{
	struct value pod = value_object();
	int netns;

	if (d->x == NULL || d->server->closing.has_begun)
		return err_new(ERR_UNAVAILABLE, "the agent stops");
	if (!probe_pod_use(d->server, &d->x->arena,
			   value_integer(value_path(&d->input, "request.keepMs")), &pod, &netns)) {
		if (loop_now_ms(d->server->config.loop) < d->begun_ms + POD_MS) {
			loop_timer_start(&d->timer, POLL_MS);
			return NULL;
		}
		value_set_str(&d->x->arena, &pod, "problem", "the CNI plugins take too long");
	}
	if (!add_test_report(d)) {
		loop_timer_start(&d->timer, POLL_MS);
		return NULL;
	}
	value_set(&d->x->arena, &d->input, "pod", pod);
	return start_process(d, netns);
}

static void on_timer(struct loop_timer *timer)
{
	struct diagnosis *d = container_of(timer, struct diagnosis, timer);
	struct err *e = await_pod(d);

	if (e != NULL)
		finish_diagnosis(d, e, BYTES(NULL, 0));
}

static void abort_diagnosis(struct server_stream *stream)
{
	struct diagnosis *d = container_of(stream, struct diagnosis, stream);

	if (d->state == RUNNING)
		loop_process_kill(&d->process, SIGKILL);
}

/* The process continues, so that it removes what its tests have created. */
static void on_client_gone(struct http_exchange *x, const struct err *e)
{
	struct diagnosis *d = x->data;

	d->x = NULL;
}

/* The process sends only to the addresses in `allowed`, which has an item for each probe. */
static struct err *make_input(struct agent_server *s, struct arena *a, struct bytes body,
			      struct value *ret)
{
	const struct config_agent *keys = s->config.keys;
	struct value request, allowed = value_list();

	if (s->config.network == NULL)
		return err_new(ERR_NOT_FOUND, "404 page not found");
	if (s->diagnoses >= LIMIT_DIAGNOSES)
		return err_new(ERR_TOO_MANY_REQUESTS, "too many examinations run on this node");
	TRY(json_parse(a, BYTES(arena_dup(a, body.data, body.len), body.len), &request));
	json_numbers(&request);
	if (value_count(value_get(&request, "probes")) > LIMIT_DIAGNOSIS_PROBES)
		return err_new(ERR_TOO_LARGE, "the request has too many probes");
	VALUE_FOR(probe, value_get(&request, "probes")) {
		struct ip ip;
		const bool is_ours = ip_parse(value_get_bytes(probe, "address"), &ip) &&
				     network_is_in_cluster(s->config.network, &ip);

		value_append(a, &allowed, value_str(is_ours ? arena_ip_text(a, &ip) : ""));
	}
	*ret = value_object();
	value_set(a, ret, "request", request);
	value_set(a, ret, "allowed", allowed);
	value_set(a, ret, "space", space_describe(a, s->config.disks));
	value_set(a, ret, "kubelet", value_raw(BYTES_STR(kubelet_config_format(a, keys))));
	value_set(a, ret, "begunMs", value_int(system_wall_ms()));
	value_set(a, ret, "ingressPort",
		  value_int(keys->ingress_http != 0 ? keys->ingress_http : keys->ingress_https));
	value_set_str(a, ret, "file", s->config.file);
	return NULL;
}

void server_diagnosis(struct agent_server *s, struct http_exchange *x,
		      const struct server_target *t)
{
	static const struct http_ops ops = { .on_done = on_client_gone };
	struct value input = value_null();
	struct err *e = make_input(s, &x->arena, t->body, &input);
	struct diagnosis *d;

	if (e != NULL) {
		server_fail(x, e);
		return;
	}
	x->ops = &ops;
	x->data = d = NEW(struct diagnosis);
	*d = (struct diagnosis){ .stream.abort = abort_diagnosis,
				 .server = s,
				 .x = x,
				 .input = input,
				 .begun_ms = loop_now_ms(s->config.loop) };
	s->diagnoses++;
	server_stream_begin(s, &d->stream);
	loop_timer_init(&d->timer, s->config.loop, on_timer);
	loop_timer_start(&d->timer, 0);
}
