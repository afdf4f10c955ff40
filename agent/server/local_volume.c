/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: directories of the class local-path, created and removed for the controllers.
 *
 *   POST /localVolumes/create?name=N&bytes=B -> {"path": "/..."}
 *   POST /localVolumes/list                  -> {"empty": ["N", ...]}
 *
 * Errors are returned as a Status, whose message becomes an event. A request can be repeated.
 */
#include <stdlib.h>

#include "agent/server/server_impl.h"
#include "agent/storage/volume/local_path.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/status.h"

struct request {
	struct server_stream stream;
	struct agent_server *server;
	struct http_exchange *x; /* NULL: disconnected. */
	char *name;
	struct local_path_call call;
};

static void reply_error(struct http_exchange *x, struct err *e)
{
	struct value status = status_value(&x->arena, e);
	scoped_buf text = { 0 };

	json_write(&text, &status);
	http_reply(x, status_http(e), "application/json", buf_bytes(&text));
	err_free(e);
}

static void reply_path(struct http_exchange *x, const char *path)
{
	struct value v = value_object();
	scoped_buf text = { 0 };

	value_set_str(&x->arena, &v, "path", path);
	json_write(&text, &v);
	http_reply(x, 200, "application/json", buf_bytes(&text));
}

static void reply_names(struct http_exchange *x, const struct buf *names)
{
	struct value v = value_object(), *list = value_need_list(&x->arena, &v, "empty");
	scoped_buf text = { 0 };

	for (size_t at = 0; at < names->len;) {
		const uint8_t *end = memchr(names->data + at, '\n', names->len - at);
		size_t len = (size_t)(end - names->data) - at;

		value_append(&x->arena, list, value_text(BYTES(names->data + at, len)));
		at += len + 1;
	}
	json_write(&text, &v);
	http_reply(x, 200, "application/json", buf_bytes(&text));
}

static void on_called(struct local_path_call *call, struct err *e)
{
	struct request *r = container_of(call, struct request, call);
	struct http_exchange *x = r->x;

	if (x != NULL) {
		x->data = NULL;
		x->ops = NULL;
		if (e != NULL)
			reply_error(x, e);
		else if (call->action == LOCAL_PATH_LIST)
			reply_names(x, &call->empty);
		else
			reply_path(x, call->path);
	} else {
		err_free(e);
	}
	local_path_call_deinit(call);
	server_stream_end(r->server, &r->stream);
	free(r->name);
	free(r);
}

static void on_client_gone(struct http_exchange *x, const struct err *e)
{
	struct request *r = x->data;

	if (r != NULL)
		r->x = NULL;
}

/* The server closes when the job in progress has ended. */
static void on_abort(struct server_stream *stream)
{
}

static bool read_action(const char *name, enum local_path_action *ret)
{
	static const char *const names[] = {
		[LOCAL_PATH_CREATE] = "create", [LOCAL_PATH_GROW] = "grow",
		[LOCAL_PATH_REMOVE] = "remove", [LOCAL_PATH_REMOVE_EMPTY] = "removeEmpty",
		[LOCAL_PATH_LIST] = "list",     [LOCAL_PATH_KEEP] = "keep",
		[LOCAL_PATH_RESUME] = "resume"
	};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (strcmp(names[i], name) == 0) {
			*ret = (enum local_path_action)i;
			return true;
		}
	}
	return false;
}

void server_local_volume(struct agent_server *s, struct http_exchange *x,
			 const struct server_target *t)
{
	static const struct http_ops ops = { .on_done = on_client_gone };
	enum local_path_action action;
	struct request *r;

	if (s->config.local_paths == NULL || !read_action(t->parts[1], &action)) {
		reply_error(x, err_new(ERR_NOT_FOUND, "this node has no local volumes"));
		return;
	}
	r = NEW(struct request);
	r->server = s;
	r->x = x;
	r->name = mem_strdup(server_target_get(t, "name"));
	r->stream.abort = on_abort;
	r->call = (struct local_path_call){
		.action = action,
		.name = r->name,
		.bytes = strtoll(server_target_get(t, "bytes"), NULL, 10),
		.done = on_called,
	};
	x->ops = &ops;
	x->data = r;
	server_stream_begin(s, &r->stream);
	local_paths_call(s->config.local_paths, &r->call);
}
