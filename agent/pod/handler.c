/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: runs the action of a hook or probe once.
 *
 * The first of the following determines the result: the process exits, the connection is made or
 * fails, the timer fires. The run is freed when everything that it started has ended.
 *
 * If the host is a name, its addresses are tried in turn until one accepts the connection.
 *
 * The answers to httpGet and grpc need parsers, so these actions go to a confined process
 * (agent/edge/prober.h). It also keeps their time limit, so that its own delays fail no probe.
 */
#include "agent/pod/handler.h"

#include "agent/edge/prober.h"
#include "agent/pod/env.h"
#include "api/machinery/status.h"
#include "base/address.h"
#include "base/cause/cause.h"
#include "base/crash/owner.h"
#include "edge/probes/probe_text.h"
#include "net/conn/conn.h"
#include "net/conn/name_lookup.h"

#define CONNECT_MS    30000 /* For a hook, which has no time limit. */
#define ADDRESSES_MAX 8     /* That are tried for a name. */

/* Outlives the run, since a name lookup cannot be canceled. */
struct handler_lookup {
	struct handler_run *run; /* NULL when the run has ended. */
	uint64_t began_ms;
};

struct handler_run {
	struct handler *h;
	uint64_t work_owner;
	/* The time limit, the end of a sleep, or a result that is reported later. */
	struct loop_timer timer;
	bool settled;
	enum handler_result result;
	char *message;
	/* State of the action; only one kind is used. */
	struct runtime_exec exec;
	bool exec_running;
	struct conn *conn;             /* tcpSocket */
	struct prober_request request; /* httpGet, grpc */
	/* For the last three. */
	struct probe_peer peer;
	struct handler_lookup *lookup;
	/* For a host that is a name. */
	struct address first, last;
	size_t addresses_tried;
	const char *first_failure;
	uint64_t lookup_ms;
	struct arena a;
};

static void finish_if_idle(struct handler_run *run)
{
	struct handler *h = run->h;
	enum handler_result result = run->result;
	char *message = run->message;

	if (!run->settled || run->exec_running || run->conn != NULL)
		return;
	loop_timer_stop(&run->timer);
	arena_deinit(&run->a);
	free(run);
	h->run = NULL;
	h->done(h, result, message != NULL ? message : "");
	free(message);
}

static void set_result(struct handler_run *run, enum handler_result result, char *message)
{
	if (run->settled) {
		free(message);
		return;
	}
	run->settled = true;
	run->result = result;
	run->message = message;
	if (run->lookup != NULL)
		run->lookup->run = NULL;
	run->lookup = NULL;
	if (run->exec_running)
		run->h->runtime->ops->exec_cancel(run->h->runtime, &run->exec);
	/* Closes cleanly, so that servers do not log a connection reset for every probe. */
	if (run->conn != NULL && result == HANDLER_OK)
		conn_close(run->conn);
	else if (run->conn != NULL)
		conn_abort(run->conn);
	prober_cancel(&run->request);
}

/* Reports a result that is known during handler_run; done is not called inside that call. */
static void set_result_later(struct handler_run *run, enum handler_result result, char *message)
{
	set_result(run, result, message);
	loop_timer_start(&run->timer, 0);
}

static char *format_command_timeout(const struct value *command)
{
	scoped_arena a = { 0 };
	scoped_buf words = { 0 };

	for (size_t i = 0; i < value_count(command); i++) {
		struct bytes word = value_bytes(value_at(command, i));

		if (i > 0)
			buf_add_byte(&words, ' ');
		buf_add(&words, word.data, word.len);
	}
	return mem_printf("command %s timed out", go_quoted(&a, buf_bytes(&words)));
}

static void time_out(struct handler_run *run)
{
	const struct value *exec = value_get(run->h->action, "exec");

	run->h->cause = CAUSE(ProbeTimedOut);
	if (exec != NULL)
		set_result(run, HANDLER_FAILED, format_command_timeout(value_get(exec, "command")));
	else if (value_get(run->h->action, "sleep") != NULL)
		set_result(run, HANDLER_OK, NULL);
	else
		set_result(run, HANDLER_FAILED,
			   mem_strdup(probe_text_timeout(&run->a, &run->peer)));
}

static void on_timer(struct loop_timer *timer)
{
	struct handler_run *run = container_of(timer, struct handler_run, timer);

	if (!run->settled)
		time_out(run);
	finish_if_idle(run);
}

/* ---- exec ---- */

static void on_exec_done(struct loop_process *p, const struct loop_process_end *end)
{
	struct handler_run *run = container_of(p, struct handler_run, exec.process);
	struct bytes out = end->output;

	run->exec_running = false;
	while (out.len > 0 && out.data[out.len - 1] == '\n')
		out.len--;
	/* kubelet's message for errors of the runtime. */
	if (run->exec.refused)
		set_result(run, HANDLER_ERROR,
			   mem_printf("rpc error: code = Unknown desc = %.*s", BYTES_ARGS(out)));
	else
		set_result(run, end->exit_code == 0 ? HANDLER_OK : HANDLER_FAILED, mem_text(out));
	finish_if_idle(run);
}

static void run_exec(struct handler_run *run, const struct value *exec)
{
	const struct value *command = value_get(exec, "command");
	const char *const *argv = NULL;
	scoped_arena a = { 0 };
	struct err *e;

	e = handler_command_build(&a, run->h->probe ? run->h->container : NULL, command, &argv);
	run->exec = (struct runtime_exec){
		.process = { .fds = { -1, -1, -1 },
			     .extra_fds = { -1, -1 },
			     .output_max = 10 * 1024, /* kubelet's maxReadLength. */
			     .done = on_exec_done },
		.id = run->h->id,
		.bundle = run->h->bundle,
		.command = argv,
		.cancel_ms = run->h->timeout_ms,
	};
	if (e == NULL)
		e = run->h->runtime->ops->exec(run->h->runtime, &run->exec);
	if (e != NULL) {
		set_result_later(run, HANDLER_ERROR, mem_strdup(e->message));
		err_free(e);
		return;
	}
	run->exec_running = true;
}

/* ---- Target address ---- */

/* Resolves a port number or the name of a container port; 0 = invalid. */
static int resolve_port(const struct handler *h, const struct value *port)
{
	const struct value *ports = value_get(h->container, "ports");
	struct bytes text = value_bytes(port);
	int n = 0;

	if (port == NULL)
		return 0;
	if (port->type == VALUE_INT)
		return (int)value_integer(port);
	VALUE_FOR(p, ports) {
		if (text.len > 0 && bytes_eq(value_get_bytes(p, "name"), text))
			return (int)value_integer(value_get(p, "containerPort"));
	}
	for (size_t i = 0; i < text.len && n < 65536; i++) {
		if (text.data[i] < '0' || text.data[i] > '9')
			return 0;
		n = n * 10 + text.data[i] - '0';
	}
	return n;
}

/* Host and port of the action. */
static struct err *resolve_host_port(struct handler_run *run, const struct value *action,
				     struct probe_url *ret)
{
	struct bytes host = value_get_bytes(action, "host");

	ret->port = resolve_port(run->h, value_get(action, "port"));
	if (ret->port <= 0 || ret->port > 65535)
		return err_new(ERR_INVALID, "couldn't find the port to probe");
	ret->host = arena_text(&run->a, host.len > 0 ? host : BYTES_STR(run->h->host));
	return NULL;
}

static void try_next_address(struct handler_run *run, const struct cause *cause,
			     const char *failure);

/* ---- tcpSocket ---- */

static void on_conn_open(struct conn *conn)
{
	set_result(conn_data(conn), HANDLER_OK, NULL);
}

static void on_conn_data(struct conn *conn, struct bytes data)
{
}

static void on_conn_close(struct conn *conn, const struct err *e)
{
	struct handler_run *run = conn_data(conn);
	INHERITED_WORK(run->work_owner);

	run->conn = NULL;
	if (!run->settled)
		try_next_address(run, probe_broken_cause(false, e),
				 probe_text_broken(&run->a, &run->peer, false, e));
	finish_if_idle(run);
}

static struct err *connect_tcp(struct handler_run *run, const struct address *to)
{
	static const struct conn_ops ops = { .on_open = on_conn_open,
					     .on_data = on_conn_data,
					     .on_close = on_conn_close };
	const uint64_t timeout_ms = run->h->timeout_ms != 0 ? run->h->timeout_ms : CONNECT_MS;

	return conn_connect(run->h->loop, to, NULL, NULL, timeout_ms, &ops, run, &run->conn);
}

/* ---- httpGet, grpc ---- */

static void on_prober_done(struct prober_request *r, const struct edge_result *result)
{
	static const enum handler_result results[] = {
		[EDGE_SUCCESS] = HANDLER_OK,
		[EDGE_WARNING] = HANDLER_WARNING,
		[EDGE_FAILURE] = HANDLER_FAILED,
		[EDGE_UNKNOWN] = HANDLER_ERROR,
	};
	struct handler_run *run = container_of(r, struct handler_run, request);
	INHERITED_WORK(run->work_owner);

	if (result->verdict == EDGE_UNREACHED) {
		try_next_address(run, result->cause, arena_text(&run->a, result->reason));
	} else {
		run->h->cause = result->cause;
		set_result(run, results[result->verdict], mem_text(result->reason));
	}
	finish_if_idle(run);
}

static void describe_http(struct handler_run *run, struct edge_probe *ret)
{
	const struct value *headers = value_path(run->h->action, "httpGet.httpHeaders");

	ret->kind = run->h->probe ? EDGE_HTTP_PROBE : EDGE_HTTP_HOOK;
	ret->tls = run->peer.url.tls;
	ret->host = run->peer.url.host;
	ret->port = (uint16_t)run->peer.url.port;
	ret->path = run->peer.url.path;
	ret->header_count = 0;
	ret->headers = arena_alloc(&run->a, (value_count(headers) + 1) * sizeof(*ret->headers));
	VALUE_FOR(item, headers) {
		struct edge_header *header = &ret->headers[ret->header_count++];

		header->name = value_get_cstr(&run->a, item, "name");
		header->value = value_get_bytes(item, "value");
	}
}

static void ask_prober(struct handler_run *run)
{
	const struct handler *h = run->h;
	struct edge_probe *probe = &run->request.probe;

	if (run->peer.protocol == PROBE_BY_HTTP) {
		describe_http(run, probe);
	} else {
		probe->kind = EDGE_GRPC_PROBE;
		probe->service = value_get_cstr(&run->a, value_get(h->action, "grpc"), "service");
	}
	probe->user_agent = h->user_agent;
	probe->address = run->peer.address;
	if (h->timeout_ms != 0)
		probe->timeout_ms =
			h->timeout_ms > run->lookup_ms ? h->timeout_ms - run->lookup_ms : 1;
	loop_timer_stop(&run->timer);
	run->request.done = on_prober_done;
	prober_send(h->prober, &run->request);
}

/* ---- Actions with an address ---- */

static struct err *reach_address(struct handler_run *run, const struct address *to)
{
	run->peer.address = arena_strdup(&run->a, to->text);
	if (run->peer.protocol == PROBE_BY_TCP)
		return connect_tcp(run, to);
	ask_prober(run);
	return NULL;
}

static void on_address(void *data, const struct address *to, const struct err *e)
{
	scoped_free struct handler_lookup *lookup = data;
	struct handler_run *run = lookup->run;
	scoped_err struct err *error = NULL;

	if (run == NULL)
		return;
	run->lookup = NULL;
	if (e != NULL) {
		set_result_later(run, HANDLER_FAILED,
				 mem_strdup(probe_text_cause(&run->a, &run->peer, e->message)));
		return;
	}
	if (strcmp(to->text, run->first.text) == 0) {
		set_result_later(run, HANDLER_FAILED, mem_strdup(run->first_failure));
		return;
	}
	if (run->addresses_tried++ == 0)
		run->first = *to;
	run->last = *to;
	run->lookup_ms += loop_now_ms(run->h->loop) - lookup->began_ms;
	error = reach_address(run, to);
	if (error != NULL)
		set_result_later(run, HANDLER_ERROR, mem_strdup(error->message));
}

static struct err *look_up_host(struct handler_run *run)
{
	const struct probe_url *url = &run->peer.url;
	struct err *e;

	run->lookup = NEW(struct handler_lookup);
	*run->lookup = (struct handler_lookup){ run, loop_now_ms(run->h->loop) };
	e = name_lookup_next(run->h->loop, url->host, (uint16_t)url->port, &run->last, on_address,
			     run->lookup);
	if (e != NULL) {
		free(run->lookup);
		run->lookup = NULL;
	}
	return e;
}

/* If all addresses fail, the result is the failure of the first one. */
static void try_next_address(struct handler_run *run, const struct cause *cause,
			     const char *failure)
{
	scoped_err struct err *e = NULL;

	if (run->first_failure == NULL) {
		run->first_failure = failure;
		run->h->cause = cause;
	}
	if (run->addresses_tried == 0 || run->addresses_tried == ADDRESSES_MAX) {
		set_result(run, HANDLER_FAILED, mem_strdup(run->first_failure));
		return;
	}
	/* The prober has kept the time limit so far. */
	if (run->peer.protocol != PROBE_BY_TCP && run->h->timeout_ms != 0)
		loop_timer_start(&run->timer, run->request.probe.timeout_ms);
	e = look_up_host(run);
	if (e != NULL)
		set_result(run, HANDLER_ERROR, mem_strdup(e->message));
}

static struct err *reach_host(struct handler_run *run)
{
	const struct probe_url *url = &run->peer.url;
	struct address to;
	struct err *e;

	run->peer.address = arena_address(&run->a, url->host, url->port);
	e = address_parse(run->peer.address, &to);
	if (e == NULL)
		return reach_address(run, &to);
	err_free(e); /* The host is a name. */
	return look_up_host(run);
}

static void run_connection(struct handler_run *run, const struct value *action,
			   enum probe_protocol protocol)
{
	scoped_err struct err *e = NULL;

	run->peer = (struct probe_peer){
		.protocol = protocol,
		.url = { .tls = value_is(value_get(action, "scheme"), "HTTPS"),
			 .has_port = true,
			 .path = value_get_cstr(&run->a, action, "path") },
		.timeout_ms = run->h->timeout_ms,
	};
	e = resolve_host_port(run, action, &run->peer.url);
	if (e == NULL)
		e = reach_host(run);
	if (e != NULL)
		set_result_later(run, HANDLER_ERROR, mem_strdup(e->message));
}

/* ---- Run and cancel ---- */

void handler_run(struct handler *h)
{
	struct handler_run *run = NEW(struct handler_run);
	const struct value *action = h->action, *v;

	run->h = h;
	run->work_owner = work_owner_current();
	h->run = run;
	h->cause = NULL;
	loop_timer_init(&run->timer, h->loop, on_timer);
	if (h->timeout_ms != 0)
		loop_timer_start(&run->timer, h->timeout_ms);
	if ((v = value_get(action, "exec")) != NULL)
		run_exec(run, v);
	else if ((v = value_get(action, "httpGet")) != NULL)
		run_connection(run, v, PROBE_BY_HTTP);
	else if ((v = value_get(action, "tcpSocket")) != NULL)
		run_connection(run, v, PROBE_BY_TCP);
	else if ((v = value_get(action, "grpc")) != NULL)
		run_connection(run, v, PROBE_BY_GRPC);
	else if ((v = value_get(action, "sleep")) != NULL)
		loop_timer_start(&run->timer,
				 (uint64_t)value_integer(value_get(v, "seconds")) * 1000);
	else
		set_result_later(run, HANDLER_ERROR, mem_strdup("invalid handler"));
}

void handler_cancel(struct handler *h)
{
	if (h->run != NULL)
		set_result_later(h->run, HANDLER_ERROR, mem_strdup("canceled"));
}
