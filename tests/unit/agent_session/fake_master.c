/* SPDX-License-Identifier: Apache-2.0 */
/* Simulated masters. See the header. */
#include "tests/unit/agent_session/fake_master.h"

#include <stdio.h>

#include "api/machinery/codec/codec.h"
#include "net/loop/loop.h"
#include "tests/lib/test.h"

struct link {
	struct fake *fake;
	const struct link_ops *ops;
	void *data;
	struct loop_later down, lively;
	bool greeted;
	uint64_t beat;
	bool closing;
};

void fake_record(struct fake *f, const char *fmt, ...)
{
	char line[512];
	va_list args;

	va_start(args, fmt);
	vsnprintf(line, sizeof(line), fmt, args);
	va_end(args);
	buf_add_str(&f->said, line);
	buf_add_byte(&f->said, '|');
}

const char *fake_recorded(struct fake *f)
{
	buf_add_byte(&f->said, '\0');
	f->said.len = 0;
	return (const char *)f->said.data;
}

void fake_run(struct fake *f, uint64_t ms)
{
	world_run_until(f->world, world_now_ms(f->world) + ms);
}

/* ---- Actions of the master ---- */

static void fill_view(Tripod__V1__ClusterView *view, bool contact)
{
	tripod__v1__cluster_view__init(view);
	view->cluster = (char *)"c";
	view->leader_contact = contact;
}

static void welcome(struct fake *f, bool contact)
{
	Tripod__V1__MasterMessage m = TRIPOD__V1__MASTER_MESSAGE__INIT;
	Tripod__V1__Welcome welcome = TRIPOD__V1__WELCOME__INIT;
	Tripod__V1__ClusterView view;

	fill_view(&view, contact);
	welcome.master = (char *)"m";
	welcome.version = (char *)"0.3.0";
	welcome.view = &view;
	welcome.heartbeat_ms = f->heartbeat_ms;
	m.welcome = &welcome;
	f->link->ops->on_message(f->link->data, &m);
}

void fake_welcome(struct fake *f, bool contact)
{
	welcome(f, contact);
	fake_run(f, 1);
}

void fake_beat(struct fake *f, uint64_t sequence, bool contact)
{
	Tripod__V1__MasterMessage m = TRIPOD__V1__MASTER_MESSAGE__INIT;
	Tripod__V1__HeartbeatAnswer beat = TRIPOD__V1__HEARTBEAT_ANSWER__INIT;
	Tripod__V1__ClusterView view;

	fill_view(&view, contact);
	beat.sequence = sequence;
	beat.view = &view;
	m.heartbeat = &beat;
	f->link->ops->on_message(f->link->data, &m);
}

void fake_ask_to_move(struct fake *f, const char *master)
{
	Tripod__V1__MasterMessage m = TRIPOD__V1__MASTER_MESSAGE__INIT;
	Tripod__V1__HeartbeatAnswer beat = TRIPOD__V1__HEARTBEAT_ANSWER__INIT;
	Tripod__V1__Master masters[3], *list[3];
	char names[3][8], urls[3][32];
	Tripod__V1__ClusterView view;

	fill_view(&view, true);
	for (int i = 0; i < 3; i++) {
		snprintf(names[i], sizeof(names[i]), "m%d", i + 1);
		snprintf(urls[i], sizeof(urls[i]), "https://10.0.0.%d:6443", i + 1);
		tripod__v1__master__init(&masters[i]);
		masters[i].name = names[i];
		masters[i].api = urls[i];
		list[i] = &masters[i];
	}
	view.master = list;
	view.n_master = 3;
	beat.view = &view;
	beat.move_to = (char *)master;
	m.heartbeat = &beat;
	f->link->ops->on_message(f->link->data, &m);
	fake_run(f, 300);
}

void fake_answer(struct fake *f, uint64_t id, unsigned status, struct bytes body, bool end)
{
	Tripod__V1__MasterMessage m = TRIPOD__V1__MASTER_MESSAGE__INIT;
	Tripod__V1__Answer a = TRIPOD__V1__ANSWER__INIT;

	a.id = id;
	a.status = status;
	a.body = (ProtobufCBinaryData){ .len = body.len, .data = (uint8_t *)body.data };
	a.end = end;
	m.answer = &a;
	f->link->ops->on_message(f->link->data, &m);
	fake_run(f, 1);
}

static void on_lively(struct loop_later *later)
{
	struct link *l = container_of(later, struct link, lively);

	if (l->closing)
		return;
	if (l->greeted)
		welcome(l->fake, true);
	else
		fake_beat(l->fake, l->beat, true);
}

/* ---- Link ---- */

static struct err *fake_link_open(const struct link_maker *maker, struct loop *loop,
				  const struct address *to, const struct link_ops *ops, void *data,
				  struct link **ret)
{
	struct fake *f = container_of(maker, struct fake, maker);
	struct link *l;

	CHECK(f->link == NULL);
	f->links++;
	if (f->refuse)
		return err_new(ERR_IO, "no socket");
	l = NEW(struct link);
	l->fake = f;
	l->ops = ops;
	l->data = data;
	f->link = *ret = l;
	fake_record(f, "link %c", to->text[strlen("10.0.0.")]);
	return NULL;
}

static bool fake_send(struct link *l, const Tripod__V1__AgentMessage *m)
{
	struct fake *f = l->fake;

	CHECK(!l->closing);
	if (m->hello != NULL)
		fake_record(f, "hello %s", m->hello->node);
	if (m->request != NULL) {
		f->last_id = m->request->id;
		fake_record(f, "%llu %s %s", (unsigned long long)m->request->id, m->request->method,
			    m->request->path);
	}
	if (m->cancel != NULL)
		fake_record(f, "cancel %llu", (unsigned long long)m->cancel->id);
	if (m->heartbeat != NULL) {
		fake_record(f, "beat %llu", (unsigned long long)m->heartbeat->sequence);
		f->last_beat = m->heartbeat->sequence;
		f->is_stalled = m->heartbeat->stalled;
	}
	if (m->usage != NULL)
		fake_record(f, "usage of %zu, %zu named", m->usage->n_container_cpu_nano,
			    m->usage->n_container);
	if (f->lively && (m->hello != NULL || m->heartbeat != NULL)) {
		l->greeted = m->hello != NULL;
		l->beat = m->heartbeat != NULL ? m->heartbeat->sequence : 0;
		loop_later(f->loop, &l->lively, on_lively);
	}
	return !f->full;
}

static void end_link(struct link *l, const struct err *e)
{
	l->fake->link = NULL;
	loop_later_cancel(l->fake->loop, &l->lively);
	l->ops->on_down(l->data, e);
	free(l);
}

static void on_later(struct loop_later *later)
{
	end_link(container_of(later, struct link, down), NULL);
}

static void fake_link_close(struct link *l, bool orderly)
{
	if (l->closing)
		return;
	l->closing = true;
	fake_record(l->fake, orderly ? "close" : "abort");
	loop_later(l->fake->loop, &l->down, on_later);
}

static struct tcp_silence fake_silence(const struct link *l)
{
	const struct fake *f = l->fake;
	uint64_t for_ms = f->silent_since_ms == 0 ? 0 : loop_now_ms(f->loop) - f->silent_since_ms;

	return (struct tcp_silence){ (uint32_t)for_ms, f->round_trip_ms, f->without_data_ms };
}

void fake_down(struct fake *f)
{
	static struct err lost = ERR_STATIC(ERR_UNAVAILABLE, "connection lost");

	end_link(f->link, &lost);
}

/* ---- Frames ---- */

static void field(struct buf *out, uint8_t tag, struct bytes payload)
{
	CHECK(payload.len < 128 * 128);
	buf_add_byte(out, tag);
	buf_add_byte(out, (uint8_t)(payload.len | 0x80));
	buf_add_byte(out,
		     (uint8_t)(payload.len >> 7)); /* Longer than necessary, but a valid varint. */
	buf_add(out, payload.data, payload.len);
}

static void frame(struct buf *out, const char *type, struct bytes object)
{
	scoped_buf raw = { 0 };
	scoped_buf body = { 0 };

	field(&raw, 0x0a, object);
	field(&body, 0x0a, BYTES_STR(type));
	field(&body, 0x12, buf_bytes(&raw));
	buf_add_byte(out, 0);
	buf_add_byte(out, 0);
	buf_add_byte(out, (uint8_t)(body.len >> 8));
	buf_add_byte(out, (uint8_t)body.len);
	buf_add(out, body.data, body.len);
}

static void add_pod(struct buf *out, const char *type, const char *name, int64_t revision, bool end)
{
	struct type t = type_builtin(K8S_CORE_V1_POD);
	struct value v = value_object(), *meta;
	scoped_arena a = { 0 };
	scoped_buf object = { 0 };

	meta = value_need_object(&a, &v, "metadata");
	if (name != NULL)
		value_set(&a, meta, "name", value_str(name));
	value_set(&a, meta, "resourceVersion",
		  value_str(arena_printf(&a, "%lld", (long long)revision)));
	if (end)
		value_set(&a, value_need_object(&a, meta, "annotations"),
			  "k8s.io/initial-events-end", value_str("true"));
	codec_storage_write(t, "v1", &v, &object);
	frame(out, type, buf_bytes(&object));
}

void fake_event(struct buf *out, const char *type, const char *name, int64_t revision)
{
	struct value v = value_object();
	scoped_arena a = { 0 };
	scoped_buf object = { 0 };

	if (strcmp(type, "ERROR") != 0) {
		add_pod(out, type, name, revision, false);
		return;
	}
	value_set(&a, &v, "reason", value_str(name));
	value_set(&a, &v, "code", value_int(revision));
	codec_storage_write(type_builtin(K8S_META_V1_STATUS), "v1", &v, &object);
	frame(out, type, buf_bytes(&object));
}

void fake_initial_end(struct buf *out, int64_t revision)
{
	add_pod(out, "BOOKMARK", NULL, revision, true);
}

/* ---- Open and close ---- */

void fake_open(struct fake *f, size_t masters)
{
	fake_open_limited(f, masters, NULL);
}

void fake_open_limited(struct fake *f, size_t masters, struct connect_limit *connects)
{
	struct address addresses[SESSION_MASTERS_MAX];
	struct session_config config = { .node = "n",
					 .version = "0",
					 .user_agent = "kubelet/v1.36.0",
					 .masters = addresses,
					 .master_count = masters,
					 .connects = connects,
					 .links = &f->maker };

	*f = (struct fake){ .maker = { .open = fake_link_open,
				       .send = fake_send,
				       .close = fake_link_close,
				       .silence = fake_silence } };
	f->world = world_new(test_seed());
	f->loop = world_loop_new(f->world, "agent");
	config.loop = f->loop;
	for (size_t i = 0; i < masters; i++)
		snprintf(addresses[i].text, sizeof(addresses[i].text), "10.0.0.%zu:6443", i + 1);
	CHECK_OK(session_open(&config, &f->session));
	f->client = session_client(f->session);
	fake_run(f, 1);
}

static void on_closed(void *data)
{
	((struct fake *)data)->closed = true;
}

void fake_close(struct fake *f)
{
	session_close(f->session, on_closed, f);
	fake_run(f, 10);
	CHECK(f->closed);
	CHECK(f->link == NULL);
	loop_free(f->loop);
	world_free(f->world);
	buf_deinit(&f->said);
}
