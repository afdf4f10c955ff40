/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: finds the holders of an image for a node, and relays its blobs.
 *
 *   check the pod -> ask nodes for their offers -> list of holders
 *   check the pod -> ask one holder for its offer -> stream the blob
 *
 * Nothing is remembered between requests. Nothing of a holder reaches the node but the blob, the
 * checked fields of an offer and a short reason.
 */
#include "api/server/proxy/image_relay.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/image_sharing.h"
#include "api/server/auth/auth.h"
#include "api/server/proxy/image_offers.h"
#include "api/server/proxy/node_proxy.h"
#include "api/server/request_wait.h"
#include "api/server/server_impl.h"
#include "api/server/session/tunnel_service.h"
#include "api/server/verbs/prefix_state.h"
#include "api/server/verbs/verbs.h"
#include "base/limits.h"
#include "base/rand.h"
#include "net/http/http_client.h"

#define CALLS_MAX        16
#define OFFERS_ENOUGH    8
#define OFFER_MS         5000
#define SEARCH_MS        10000 /* No further node is asked after this time. */
#define SILENCE_MS       30000 /* Of a transfer. */
#define ANSWER_BYTES_MAX ((size_t)16384)
#define REASON_BYTES_MAX ((size_t)160)
#define NOTES_BYTES_MAX  512

struct relay {
	struct api_request *r;
	enum { RELAY_SEARCHING, RELAY_CHECKING, RELAY_STREAMING } state;
	struct value asking; /* The Node. */
	const char **nodes;  /* In the order in which they are asked. */
	size_t node_count, next_node;
	uint64_t search_end_ms;
	struct list calls;
	size_t call_count;
	struct image_offers offers;
	const char *notes; /* Why nodes are of no use, each after "; ". */
	bool met_busy_node;
};

struct agent_call {
	struct relay *relay;
	struct list link;
	const char *node;
	struct http_request http;
	struct request_timer deadline;
	int status;
	struct buf answer;
	bool paused;
};

static void relay_tick(struct relay *y);

static const char *get_parameter(const struct relay *y, const char *name)
{
	return query_get(&y->r->query, name);
}

static void note_failure(struct relay *y, const char *node, struct bytes reason)
{
	char *text;

	if (strlen(y->notes) > NOTES_BYTES_MAX)
		return;
	text = arena_text(y->r->a, BYTES(reason.data, min(reason.len, REASON_BYTES_MAX)));
	for (char *c = text; *c != '\0'; c++)
		if (*c < ' ' || *c > '~')
			*c = ' ';
	y->notes = arena_printf(y->r->a, "%s; %s: %s", y->notes, node, text);
}

/* ---- a request to an agent ---- */

static bool is_streaming(const struct agent_call *c)
{
	return c->relay->state == RELAY_STREAMING && c->status == 200 && c->relay->r->x != NULL;
}

static void on_header(struct http_request *http, int status, const struct http_header *headers,
		      size_t n)
{
	struct agent_call *c = container_of(http, struct agent_call, http);

	c->status = status;
	if (is_streaming(c))
		respond_begin(c->relay->r, "application/octet-stream", false);
}

static void on_body(struct http_request *http, struct bytes part)
{
	struct agent_call *c = container_of(http, struct agent_call, http);

	if (!is_streaming(c)) {
		buf_add(&c->answer, part.data, min(part.len, ANSWER_BYTES_MAX - c->answer.len));
		return;
	}
	loop_timer_start(&c->deadline.plain, SILENCE_MS);
	if (!http_write(c->relay->r->x, part) && !c->paused) {
		c->paused = true;
		http_request_pause(http);
	}
}

static void take_answer(struct agent_call *c, const struct err *e)
{
	struct relay *y = c->relay;
	const char *why = NULL;

	y->met_busy_node |= c->status == 429;
	if (e != NULL)
		why = e->code == ERR_CANCELED ? "did not answer in time" : e->message;
	else if (c->status == 200)
		why = image_offers_add(y->r->a, &y->offers, c->node, buf_bytes(&c->answer),
				       loop_wall_ms(y->r->loop));
	else if (c->status != 404)
		note_failure(y, c->node, buf_bytes(&c->answer));
	if (why != NULL)
		note_failure(y, c->node, BYTES_STR(why));
}

static void on_done(struct http_request *http, const struct err *e)
{
	struct agent_call *c = container_of(http, struct agent_call, http);
	struct relay *y = c->relay;

	if (!is_streaming(c))
		take_answer(c, e);
	else if (e == NULL)
		http_end(y->r->x, NULL, 0);
	else
		http_abort(y->r->x);
	loop_timer_stop(&c->deadline.plain);
	list_remove(&c->link);
	y->call_count--;
	buf_deinit(&c->answer);
	free(c);
	relay_tick(y);
}

static void on_deadline(struct request_timer *timer)
{
	http_request_cancel(&container_of(timer, struct agent_call, deadline)->http);
}

static const char *format_path(struct arena *a, const struct relay *y)
{
	scoped_buf path = { 0 };

	if (y->state == RELAY_STREAMING) {
		buf_printf(&path, "/images/blob?digest=%s&blob=", y->offers.items[0].digest);
		buf_add_escaped(&path, BYTES_STR(get_parameter(y, "blob")), "");
	} else {
		buf_add_str(&path, "/images/offer?image=");
		buf_add_escaped(&path, BYTES_STR(get_parameter(y, "image")), "");
	}
	return arena_text(a, buf_bytes(&path));
}

static struct err *send_request(struct arena *a, struct agent_call *c, const struct value *node)
{
	static const struct http_request_ops ops = { .on_header = on_header,
						     .on_body = on_body,
						     .on_done = on_done };
	const struct http_header mark = { BYTES_STR(IMAGE_RELAY_HEADER), BYTES_STR("1") };
	struct api_request *r = c->relay->r;
	struct proxy_target t = { 0 };

	TRY(proxy_target_of_node(a, node, &t));
	c->http = (struct http_request){ .tls = r->server->config.agents,
					 .server_name = t.host,
					 .method = "GET",
					 .path = format_path(a, c->relay),
					 .headers = &mark,
					 .header_count = 1,
					 .ops = &ops };
	if (t.tunnel_of != NULL)
		TRY(tunnel_service_dial(r->server, t.tunnel_of, &c->http.connected));
	else
		TRY(address_from_host(t.host, t.port, &c->http.to));
	return http_request_start(r->loop, &c->http);
}

/* Not in the request's arena, which hundreds of Nodes would fill. */
static struct err *read_node(struct api_request *r, struct arena *a, const char *name,
			     struct value *ret)
{
	struct arena *own = r->a;
	struct err *e;

	r->a = a;
	e = api_look_up(r, "nodes", NULL, name, ret);
	r->a = own;
	return e;
}

static void call_agent(struct relay *y, const char *name)
{
	scoped_arena a = { 0 };
	struct value node;
	scoped_err struct err *e = read_node(y->r, &a, name, &node);
	struct agent_call *c;

	if (e != NULL || !image_node_may_hold(&node, &y->asking))
		return;
	c = NEW(struct agent_call);
	c->relay = y;
	c->node = name;
	e = send_request(&a, c, &node);
	if (e != NULL) {
		note_failure(y, name, BYTES_STR(e->message));
		free(c);
		return;
	}
	list_push_back(&y->calls, &c->link);
	y->call_count++;
	request_timer_init(&c->deadline, y->r, on_deadline);
	loop_timer_start(&c->deadline.plain, y->state == RELAY_STREAMING ? SILENCE_MS : OFFER_MS);
}

/* ---- the request of the node ---- */

static void respond_result(struct relay *y)
{
	scoped_buf text = { 0 };
	struct value v;

	if (y->state != RELAY_SEARCHING || y->offers.count == 0) {
		respond_error(y->r,
			      err_new(y->met_busy_node ? ERR_TOO_MANY_REQUESTS : ERR_NOT_FOUND,
				      "%s%s",
				      y->state == RELAY_SEARCHING ? "none offers the image"
								  : "the blob is not offered",
				      y->notes));
		return;
	}
	v = image_offers_choose(y->r->a, &y->offers);
	json_write(&text, &v);
	respond_bytes(y->r, 200, "application/json", buf_bytes(&text));
}

static void relay_tick(struct relay *y)
{
	struct api_request *r = y->r;

	while (r->x != NULL && y->next_node < y->node_count && y->call_count < CALLS_MAX &&
	       y->offers.count < OFFERS_ENOUGH && loop_now_ms(r->loop) < y->search_end_ms)
		call_agent(y, y->nodes[y->next_node++]);
	if (r->x != NULL && y->state == RELAY_CHECKING && y->offers.count > 0) {
		y->state = RELAY_STREAMING;
		call_agent(y, y->offers.items[0].node);
	}
	if (y->call_count > 0)
		return;
	if (!r->answered)
		respond_result(y);
	r->stream = NULL;
	request_unref(r);
}

static void on_client_writable(struct api_request *r)
{
	struct relay *y = r->stream;

	LIST_FOR(link, &y->calls) {
		struct agent_call *c = container_of(link, struct agent_call, link);

		if (c->paused)
			http_request_resume(&c->http);
		c->paused = false;
	}
}

static void on_client_gone(struct api_request *r)
{
	struct relay *y = r->stream;

	LIST_FOR(link, &y->calls) {
		http_request_cancel(&container_of(link, struct agent_call, link)->http);
	}
}

/*
 * First the Nodes that mention the name, then the others, since a status has only the largest images.
 * A random start spreads the load, and lets later searches reach the rest of a large cluster.
 */
static void list_nodes(struct relay *y)
{
	const char *name = get_parameter(y, "name");
	struct api_request *r = y->r;
	struct store_range_result all;
	scoped_arena a = { 0 };
	size_t start, most;

	prefix_range(api_store(r->server), &a, KEYS_NODES, &all);
	start = (size_t)rng_below(loop_rng(r->loop), all.kv_count + 1);
	most = min(all.kv_count, (size_t)LIMIT_IMAGE_SEARCH_NODES);
	y->nodes = arena_alloc(r->a, (most + 1) * sizeof(*y->nodes));
	for (size_t i = 0; i < 2 * all.kv_count && y->node_count < most; i++) {
		const struct store_kv *kv = all.kvs[(start + i) % all.kv_count];
		const struct bytes stored = store_kv_value(kv);
		bool mentions = memmem(stored.data, stored.len, name, strlen(name)) != NULL;

		if (mentions == (i < all.kv_count))
			y->nodes[y->node_count++] =
				arena_text(r->a, store_kv_key(kv)) + strlen(KEYS_NODES);
	}
	for (size_t i = 0; i < all.kv_count; i++)
		store_kv_unref(all.kvs[i]);
}

static struct err *admit_request(struct relay *y)
{
	struct api_request *r = y->r;
	const char *node = user_node_name(&r->user);
	const bool searches = y->state == RELAY_SEARCHING;
	const char *pool = searches ? "searches for images" : "transfers of images";
	struct value pod;
	scoped_err struct err *e = api_look_up(r, "pods", get_parameter(y, "namespace"),
					       get_parameter(y, "pod"), &pod);

	if (e != NULL || node == NULL ||
	    !image_is_due_to_node(&pod, node, get_parameter(y, "image")))
		return err_new(ERR_FORBIDDEN,
			       "a node gets only the images of pods that are bound to "
			       "it, and none for static pods");
	if (r->server->config.agents == NULL)
		return err_new(ERR_UNIMPLEMENTED, "this server has no connection to agents");
	if (!flow_take(r, pool, searches ? LIMIT_IMAGE_SEARCHES : LIMIT_IMAGE_RELAYS,
		       &r->flow.stream))
		return flow_error("Too many %s", pool);
	return api_look_up(r, "nodes", NULL, node, &y->asking);
}

void image_relay_run(struct api_request *r)
{
	struct relay *y = ARENA_NEW(r->a, struct relay);
	const char *holder = query_get(&r->query, "holder");
	struct err *e;

	*y = (struct relay){
		.r = r,
		.state = holder[0] == '\0' ? RELAY_SEARCHING : RELAY_CHECKING,
		.search_end_ms = loop_now_ms(r->loop) + SEARCH_MS,
		.offers = { .keys = arena_text(r->a, http_header_get(r->x, IMAGE_KEYS_HEADER)),
			    .digest = query_get(&r->query, "digest") },
		.notes = "",
	};
	list_init(&y->calls);
	e = admit_request(y);
	if (e != NULL) {
		respond_error(r, e);
		return;
	}
	if (y->state == RELAY_SEARCHING)
		list_nodes(y);
	else
		call_agent(y, holder);
	request_ref(r);
	r->finding = true; /* The end of the request must not start a verb. */
	r->stream = y;
	r->on_writable = on_client_writable;
	r->on_gone = on_client_gone;
	flow_leave(r);
	relay_tick(y);
}
