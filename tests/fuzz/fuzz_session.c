/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: what masters send to an agent that has a watch, a call and tunnels. The first part of the input
 * has the messages of the session; an empty one lets time pass. Further parts answer the requests for
 * tunnels. The call ends exactly once, and the session can be closed.
 */
#include "agent/node/session/link.h"
#include "agent/node/session/session.h"
#include "net/conn/tcp_probe.h"
#include "tests/fuzz/fuzz_net.h"

#define PAUSE_MS 1000

static struct link {
	const struct link_ops *ops; /* NULL: down. */
	void *data;
	bool closing;
	struct loop_later down;
} master;
static size_t answers;

static struct err *open_link(const struct link_maker *maker, struct loop *loop,
			     const struct address *to, const struct link_ops *ops, void *data,
			     struct link **ret)
{
	ASSERT(master.ops == NULL);
	master = (struct link){ ops, data };
	*ret = &master;
	return NULL;
}

static bool send_message(struct link *l, const Tripod__V1__AgentMessage *message)
{
	ASSERT(l->ops != NULL && tripod__v1__agent_message__get_packed_size(message) > 0);
	return true;
}

static void on_down(struct loop_later *later)
{
	const struct link_ops *ops = master.ops;

	master.ops = NULL;
	ops->on_down(master.data, NULL);
}

static void close_link(struct link *l, bool orderly)
{
	l->closing = true;
	loop_later(fuzz_net_loop(), &l->down, on_down);
}

static struct tcp_silence get_silence(const struct link *l)
{
	return (struct tcp_silence){ 0 };
}

/* Probes would use real sockets, with addresses from the input. */
__typeof__(tcp_probes_send) __wrap_tcp_probes_send;

struct err *__wrap_tcp_probes_send(struct tcp_probes *p, const char *name, const struct address *to)
{
	return err_new(ERR_UNAVAILABLE, "no network");
}

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	scoped_arena a = { 0 };
	struct value object;

	if (event->type == CLIENT_PUT && client_event_read(&a, event, &object))
		fuzz_show(BYTES_STR(event->name));
}

static void on_answer(struct client_call *call, const struct client_answer *answer)
{
	scoped_arena a = { 0 };
	struct value object;

	answers++;
	if (fuzz_succeeds(client_answer_read(&a, answer, &object)))
		ASSERT(answer->status >= 200 && answer->status < 300);
}

static void on_closed(void *session)
{
	*(struct session **)session = NULL;
}

static void deliver_message(struct bytes packed)
{
	Tripod__V1__MasterMessage *m =
		tripod__v1__master_message__unpack(NULL, packed.len, packed.data);

	fuzz_net_run(packed.len == 0 ? PAUSE_MS : 1);
	if (m != NULL && master.ops != NULL && !master.closing)
		master.ops->on_message(master.data, m);
	tripod__v1__master_message__free_unpacked(m, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct link_maker links = { open_link, send_message, close_link, get_silence };
	static const struct address server = { FUZZ_SERVER };
	static struct session_config config = { .node = "n",
						.version = "1",
						.user_agent = "kubelet",
						.masters = &server,
						.master_count = 1,
						.tunnel_server = &server,
						.links = &links };
	struct client_watch watch = { { "", "v1", "pods", "", "", "" }, .on_event = on_event };
	struct client_call call = { "get", { "", "v1", "pods", "d", "p", "" }, .done = on_answer };
	struct bytes rest = BYTES(data, size), messages = take_until(&rest, FUZZ_SEPARATOR);
	struct session *s;

	if (config.loop == NULL) {
		config.loop = fuzz_net_loop();
		config.tunnel_tls = stream_identity("n", "", "http/1.1");
	}
	answers = 0;
	fuzz_net_set_answers(rest);
	ASSERT(session_open(&config, &s) == NULL);
	client_watch(session_client(s), &watch);
	client_call(session_client(s), &call);
	while (messages.len > 0)
		deliver_message(take_message(&messages));
	fuzz_net_run(PAUSE_MS);
	client_unwatch(session_client(s), &watch);
	session_close(s, on_closed, &s);
	fuzz_net_run(PAUSE_MS);
	ASSERT(s == NULL && answers == 1);
	return 0;
}
