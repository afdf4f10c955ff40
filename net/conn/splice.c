/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a connection is paused while the other one cannot accept its data. When one closes, the
 * other is closed after its queued output was sent; then the pair is freed.
 */
#include "net/conn/splice.h"

#include "base/limits.h"
#include "net/conn/conn_forward.h"

struct splice {
	struct splices *owner;
	void *data;
	struct list link;
	struct splice_end {
		struct splice *splice;
		struct splice_end *other;
		struct conn *conn; /* NULL: ended. */
		bool paused;
	} ends[2];
};

static void on_data(struct conn *conn, struct bytes data)
{
	struct splice_end *from = conn_data(conn), *to = from->other;

	if (to->conn == NULL)
		return;
	if (!conn_forward(to->conn, data) && !from->paused) {
		from->paused = true;
		conn_pause(conn);
	}
}

static void on_writable(struct conn *conn)
{
	struct splice_end *to = conn_data(conn), *from = to->other;

	if (!from->paused)
		return;
	from->paused = false;
	if (from->conn != NULL)
		conn_resume(from->conn);
}

static void on_eof(struct conn *conn)
{
	struct splice_end *end = conn_data(conn);

	if (end->other->conn != NULL)
		conn_close(end->other->conn);
	conn_close(conn);
}

static void on_close(struct conn *conn, const struct err *e)
{
	struct splice_end *end = conn_data(conn);
	struct splice *p = end->splice;
	struct splices *owner = p->owner;
	void *data = p->data;

	end->conn = NULL;
	if (end->other->conn != NULL) {
		conn_close(end->other->conn);
		return;
	}
	list_remove(&p->link);
	free(p);
	owner->ended(owner, data);
}

void splice_begin(struct splices *s, struct conn *a, struct conn *b, struct bytes rest_a,
		  struct bytes rest_b, void *data)
{
	static const struct conn_ops ops = { .on_data = on_data,
					     .on_eof = on_eof,
					     .on_writable = on_writable,
					     .on_close = on_close };
	struct splice *p = NEW(struct splice);
	struct conn *const conns[] = { a, b };

	p->owner = s;
	p->data = data;
	list_push_back(&s->all, &p->link);
	for (size_t i = 0; i < 2; i++) {
		p->ends[i] = (struct splice_end){ .splice = p,
						  .other = &p->ends[1 - i],
						  .conn = conns[i] };
		if (conns[i] != NULL)
			conn_set(conns[i], &ops, &p->ends[i]);
	}
	if (a == NULL) {
		conn_close(b);
		return;
	}
	conn_set_liveness(a, CONN_LIVENESS_OF_STREAMS);
	conn_set_liveness(b, CONN_LIVENESS_OF_STREAMS);
	conn_set_long_linger(a);
	/* A command in a pod may read its input long after the client that sent it has gone. */
	conn_set_close_within(b, (uint64_t)LIMIT_STREAM_CLOSE_MS);
	if (rest_a.len > 0)
		conn_write(b, rest_a);
	if (rest_b.len > 0)
		conn_write(a, rest_b);
}

static void abort_pair(const struct splice *p)
{
	for (size_t i = 0; i < 2; i++) {
		if (p->ends[i].conn != NULL)
			conn_abort(p->ends[i].conn);
	}
}

void splice_abort_all(struct splices *s)
{
	LIST_FOR(l, &s->all)
		abort_pair(container_of(l, struct splice, link));
}

void splice_abort(struct splices *s, const void *data)
{
	LIST_FOR(l, &s->all) {
		const struct splice *p = container_of(l, struct splice, link);

		if (p->data == data)
			abort_pair(p);
	}
}
