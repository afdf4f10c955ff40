/* SPDX-License-Identifier: Apache-2.0 */
/* See fuzz_net.h. */
#include "tests/fuzz/fuzz_net.h"

#include "base/log.h"

#define PAUSE_MS 1000

static struct world *world;
static struct loop *loop;
static struct bytes unsent;
static struct conn *client; /* NULL: closed. */
static struct buf response;

static void on_open(struct conn *conn)
{
}

static void on_data(struct conn *conn, struct bytes data)
{
	fuzz_show(data);
	if (conn == client)
		buf_add(&response, data.data, data.len);
	else if (unsent.len > 0)
		conn_write(conn, take_until(&unsent, FUZZ_SEPARATOR));
	else
		conn_close(conn);
}

static void on_close(struct conn *conn, const struct err *e)
{
	if (conn == client)
		client = NULL;
}

static const struct conn_ops ops = { .on_open = on_open, .on_data = on_data, .on_close = on_close };

static bool on_accept(void *data, struct conn *conn)
{
	conn_set(conn, &ops, NULL);
	return true;
}

struct loop *fuzz_net_loop(void)
{
	const struct listener_config config = { .address = { FUZZ_SERVER },
						.on_accept = on_accept };
	struct listener *listener;

	if (loop != NULL)
		return loop;
	log_level_min = LOG_ERROR;
	world = world_new(1);
	loop = world_loop_new(world, "fuzz");
	stream_init(world);
	stream_host_adopt(stream_host_new(FUZZ_HOST), loop);
	ASSERT(listener_open(loop, &config, &listener) == NULL);
	return loop;
}

void fuzz_net_run(uint64_t ms)
{
	world_run_until(world, world_now_ms(world) + ms);
}

void fuzz_net_set_answers(struct bytes answers)
{
	unsent = answers;
}

struct bytes fuzz_net_send(struct tls *as, struct bytes parts)
{
	buf_reset(&response);
	ASSERT(conn_connect(loop, &(struct address){ FUZZ_OWN }, as, NULL, 0, &ops, NULL,
			    &client) == NULL);
	while (client != NULL && parts.len > 0) {
		conn_write(client, take_until(&parts, FUZZ_SEPARATOR));
		fuzz_net_run(PAUSE_MS);
	}
	if (client != NULL)
		conn_abort(client);
	fuzz_net_run(PAUSE_MS);
	return buf_bytes(&response);
}
