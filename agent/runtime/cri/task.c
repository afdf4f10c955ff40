/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: calls to the runtime. Each has its own connection, so a restarted runtime needs no care. */
#include <unistd.h>

#include "agent/runtime/cri/cri_impl.h"

#define RESUMED_MS        UINT64_C(5000)
#define QUERY_MS          UINT64_C(30000)
#define CHANGE_MS         UINT64_C(120000) /* kubelet's runtimeRequestTimeout. */
#define UNTIL_CANCELED_MS UINT64_C(86400000)

static const struct {
	const char *path;
	const ProtobufCMessageDescriptor *response;
	uint64_t timeout_ms;
} methods[] = {
#define METHOD(name, path, response, timeout_ms)                                                   \
	{ "/runtime.v1." path, &cri__##response##__descriptor, timeout_ms },
#include "agent/runtime/cri/methods.tbl"
#undef METHOD
};

static void *unpack_message(struct arena *a, const ProtobufCMessageDescriptor *type,
			    struct bytes packed)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, a };

	return protobuf_c_message_unpack(type, &allocator, packed.len, packed.data);
}

void *cri_message_copy(struct arena *a, const void *message)
{
	const ProtobufCMessage *m = message;
	scoped_free uint8_t *packed = mem_alloc(protobuf_c_message_get_packed_size(m) + 1);

	return unpack_message(a, m->descriptor, BYTES(packed, protobuf_c_message_pack(m, packed)));
}

static struct err *read_response(struct arena *a, enum cri_method method, struct bytes packed,
				 const struct err *e, void **ret)
{
	if (e != NULL)
		return cri_read_error(e);
	*ret = unpack_message(a, methods[method].response, packed);
	return *ret != NULL ? NULL
			    : err_new(ERR_PROTOCOL, "invalid response to %s", methods[method].path);
}

static void start_call(struct loop *loop, struct list *calls, struct csi_call *call,
		       enum cri_method method, const void *request)
{
	static const Cri__Empty empty = CRI__EMPTY__INIT;

	call->method = methods[method].path;
	if (call->timeout_ms == 0)
		call->timeout_ms = methods[method].timeout_ms;
	csi_call_start(loop, calls, call, request != NULL ? request : &empty);
}

/* ---- Tasks ---- */

static void run_step(struct cri_task *t, void *response, struct err *e)
{
	if (t->cri->closing.has_begun)
		cri_task_end(t, NULL, e);
	else
		t->next(t, response, e);
}

static void on_answer(struct csi_call *call, struct bytes packed, const struct err *failure)
{
	struct cri_task *t = container_of(call, struct cri_task, call);
	scoped_arena a = { 0 };
	void *response = NULL;
	struct err *e = read_response(&a, t->method, packed, failure, &response);

	/* A missing socket must not be taken for a missing container. */
	if (e != NULL && call->client == NULL)
		e->code = ERR_UNAVAILABLE;
	call->client = NULL;
	if (t->mark != NULL)
		unlink(t->mark);
	t->mark = NULL;
	run_step(t, response, e);
}

static void on_pause_end(struct loop_timer *timer)
{
	struct cri_task *t = container_of(timer, struct cri_task, pause);

	run_step(t, NULL, t->error);
}

struct cri_task *cri_task_new(struct cri *c, void *data, const char *id)
{
	struct cri_task *t = NEW(struct cri_task);

	t->cri = c;
	t->data = data;
	t->id = id != NULL ? arena_strdup(&t->a, id) : NULL;
	loop_timer_init(&t->pause, c->config.loop, on_pause_end);
	list_push_back(&c->tasks, &t->link);
	return t;
}

void cri_ask(struct cri_task *t, enum cri_method method, const void *request, cri_step *next)
{
	t->method = method;
	t->next = next;
	t->call = (struct csi_call){ .socket = t->cri->config.socket,
				     .timeout_ms = t->timeout_ms,
				     .done = on_answer };
	t->timeout_ms = 0;
	start_call(t->cri->config.loop, &t->cri->calls, &t->call, method, request);
}

void cri_ask_id(struct cri_task *t, enum cri_method method, cri_step *next)
{
	Cri__Id request = CRI__ID__INIT;

	request.id = (char *)t->id;
	cri_ask(t, method, &request, next);
}

/*
 * CRI-O goes on with a creation whose caller was killed. It holds a repeated request until the deadline,
 * and gives the result to the one after that. So a file marks each unanswered creation, and a request that
 * finds it has a short deadline. Without the file, the pod only starts later.
 */
void cri_mark_creation(struct cri_task *t, const struct runtime_sandbox *s, const char *name)
{
	if (!cri_is_crio(&t->cri->peer))
		return;
	t->mark = arena_printf(&t->a, "%s/creating-%s", s->dir, name);
	if (access(t->mark, F_OK) == 0)
		t->timeout_ms = RESUMED_MS;
	else
		err_free(file_write(t->mark, BYTES(NULL, 0), 0600));
}

void cri_pause(struct cri_task *t, uint64_t ms, struct err *e, cri_step *next)
{
	t->error = e;
	t->next = next;
	loop_timer_start(&t->pause, ms);
}

void cri_task_cancel(struct cri_task *t)
{
	if (loop_timer_active(&t->pause))
		loop_timer_start(&t->pause, 0);
	else
		csi_call_cancel(&t->call);
}

void cri_task_end(struct cri_task *t, void *response, struct err *e)
{
	struct cri *c = t->cri;

	err_free(e);
	list_remove(&t->link);
	arena_deinit(&t->a);
	free(t);
	if (c->closing.has_begun && list_empty(&c->tasks))
		loop_timer_start(&c->end, 0);
}

void cri_task_end_op(struct cri_task *t, void *response, struct err *e)
{
	runtime_op_end(t->data, e);
	cri_task_end(t, NULL, NULL);
}

void cri_tasks_cancel(struct cri *c)
{
	LIST_FOR(link, &c->tasks) {
		cri_task_cancel(container_of(link, struct cri_task, link));
	}
}

/* ---- Blocking calls, on a loop of their own ---- */

struct blocking_call {
	struct csi_call call;
	struct loop *loop;
	struct loop_timer start;
	struct list calls;
	struct arena *a;
	enum cri_method method;
	const void *request;
	void *response;
	struct err *error;
};

static void on_blocking_answer(struct csi_call *call, struct bytes packed, const struct err *e)
{
	struct blocking_call *b = container_of(call, struct blocking_call, call);

	b->error = read_response(b->a, b->method, packed, e, &b->response);
	loop_stop(b->loop);
}

static void on_blocking_start(struct loop_timer *timer)
{
	struct blocking_call *b = container_of(timer, struct blocking_call, start);

	start_call(b->loop, &b->calls, &b->call, b->method, b->request);
}

struct err *cri_ask_now(struct arena *a, const char *socket, enum cri_method method,
			const void *request, void *ret)
{
	struct blocking_call b = { .call = { .socket = socket, .done = on_blocking_answer },
				   .loop = loop_new("cri"),
				   .a = a,
				   .method = method,
				   .request = request };

	list_init(&b.calls);
	/* A post would wait for the end of the turn of the calling loop. */
	loop_timer_init(&b.start, b.loop, on_blocking_start);
	loop_timer_start(&b.start, 0);
	loop_thread_start(b.loop);
	loop_thread_join(b.loop);
	loop_free(b.loop);
	if (ret != NULL)
		memcpy(ret, &b.response, sizeof(b.response));
	return b.error;
}

Cri__ListSandboxesRequest *cri_select_sandboxes(struct arena *a, const char *node)
{
	Cri__ListSandboxesRequest *request = CRI_NEW(a, list_sandboxes_request);

	request->filter = CRI_NEW(a, sandbox_filter);
	CRI_PUT(a, request->filter, labels, CRI_LABEL_NODE, node);
	return request;
}

Cri__ListContainersRequest *cri_select_containers(struct arena *a, const char *label,
						  const char *text)
{
	Cri__ListContainersRequest *request = CRI_NEW(a, list_containers_request);

	request->filter = CRI_NEW(a, container_filter);
	CRI_PUT(a, request->filter, labels, label, text);
	return request;
}
