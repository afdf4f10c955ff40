/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: requests of `tripod address update` to agents, see announce.h.
 *
 * Many run at once, since each node that is off takes seconds. A request is repeated until the agent
 * answers that it runs with the addresses.
 */
#include "cli/join/announce.h"

#include "daemon/address/follow_step.h"
#include "net/http/http_client.h"
#include "daemon/client/terminal.h"

#define AT_ONCE          64
#define CONNECT_MS       5000
#define ANSWER_MS        15000
#define ANSWER_BYTES_MAX 300
/* How long a port may be closed at first: after a boot, the agent waits for its address to settle. */
#define CLOSED_MS (FOLLOW_SETTLE_MS + 5000)

struct round {
	struct announcement *announcement;
	struct loop *loop;
	struct tls *tls;
	const char *path;
	uint64_t timeout_ms;
	size_t next, busy;
};

/* Takes one node after the other. */
struct caller {
	struct round *round;
	struct moved_machine *node;
	struct http_request http;
	struct loop_timer pause, deadline;
	uint64_t begun_ms;
	bool restarts; /* The node has said so. Its connections may then break in any way. */
	int status;
	struct buf answer;
};

static void take_node(struct caller *c)
{
	struct round *r = c->round;

	if (r->next == r->announcement->nodes.count) {
		if (--r->busy == 0)
			loop_stop(r->loop);
		return;
	}
	c->node = &r->announcement->nodes.items[r->next++];
	c->restarts = false;
	c->begun_ms = loop_now_ms(r->loop);
	loop_timer_start(&c->pause, 0);
}

static void fail_node(struct caller *c, const char *why)
{
	c->node->failure = arena_strdup(&c->round->announcement->machine->arena, why);
	take_node(c);
}

static void repeat_request(struct caller *c, const char *why)
{
	const uint64_t waited_ms = loop_now_ms(c->round->loop) - c->begun_ms;

	if (waited_ms < c->round->timeout_ms && (c->restarts || waited_ms < CLOSED_MS))
		loop_timer_start(&c->pause, ANNOUNCE_PAUSE_MS);
	else
		fail_node(c, why);
}

static void on_header(struct http_request *http, int status, const struct http_header *headers,
		      size_t n)
{
	container_of(http, struct caller, http)->status = status;
}

/* It is shown on a terminal, above a command to copy. */
static void on_body(struct http_request *http, struct bytes part)
{
	struct caller *c = container_of(http, struct caller, http);

	for (size_t i = 0; i < part.len && c->answer.len < ANSWER_BYTES_MAX; i++)
		buf_add_byte(&c->answer,
			     part.data[i] >= ' ' && part.data[i] <= '~' ? part.data[i] : ' ');
}

static void on_done(struct http_request *http, const struct err *e)
{
	struct caller *c = container_of(http, struct caller, http);
	scoped_arena a = { 0 };

	loop_timer_stop(&c->deadline);
	if (e != NULL) {
		const char *why = e->code == ERR_CANCELED ? "no answer" : e->message;

		if (e->code == ERR_CLOSED || c->restarts)
			repeat_request(c, why);
		else
			fail_node(c, why);
	} else if (c->status == 202) {
		c->restarts = true;
		repeat_request(c, "it has the addresses, but has not restarted yet");
	} else if (c->status != 200) {
		fail_node(c, arena_printf(&a, "status %d: %s", c->status,
					  arena_text(&a, buf_bytes(&c->answer))));
	} else {
		progress("node %s has the addresses", c->node->name);
		take_node(c);
	}
}

static void on_deadline(struct loop_timer *timer)
{
	http_request_cancel(&container_of(timer, struct caller, deadline)->http);
}

static void send_request(struct loop_timer *timer)
{
	static const struct http_request_ops ops = { .on_header = on_header,
						     .on_body = on_body,
						     .on_done = on_done };
	struct caller *c = container_of(timer, struct caller, pause);
	scoped_err struct err *e = NULL;

	buf_reset(&c->answer);
	c->http = (struct http_request){ .tls = c->round->tls,
					 .server_name = c->node->name,
					 .method = "POST",
					 .path = c->round->path,
					 .connect_timeout_ms = CONNECT_MS,
					 .ops = &ops };
	e = address_from_host(c->node->address, c->node->port, &c->http.to);
	if (e == NULL)
		e = http_request_start(c->round->loop, &c->http);
	if (e == NULL)
		loop_timer_start(&c->deadline, ANSWER_MS);
	else
		fail_node(c, e->message);
}

void announce_to_nodes(struct announcement *an, struct tls *tls, const char *path)
{
	const size_t count = min(an->nodes.count, (size_t)AT_ONCE);
	struct round r = { .announcement = an,
			   .tls = tls,
			   .path = path,
			   .timeout_ms = (uint64_t)an->machine->ready_s * 1000,
			   .busy = count };
	struct caller *callers;

	if (count == 0)
		return;
	callers = arena_zalloc(&an->machine->arena, count * sizeof(*callers));
	r.loop = loop_new("announce");
	for (size_t i = 0; i < count; i++) {
		callers[i].round = &r;
		loop_timer_init(&callers[i].pause, r.loop, send_request);
		loop_timer_init(&callers[i].deadline, r.loop, on_deadline);
		take_node(&callers[i]);
	}
	loop_run(r.loop);
	loop_free(r.loop);
	for (size_t i = 0; i < count; i++)
		buf_deinit(&callers[i].answer);
}
