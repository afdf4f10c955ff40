/* SPDX-License-Identifier: Apache-2.0 */
/* io: see identify.h. Neither a certificate nor data is sent. */
#include "daemon/address/identify.h"

#include "daemon/own_address.h"
#include "net/tls/tls.h"

#define HANDSHAKE_MS 4000

struct handshake {
	struct arena *arena;
	struct loop *loop;
	const char *name;
	struct err *error;
};

struct identify_port identify_peer_port(struct arena *a, const struct config *c)
{
	return (struct identify_port){ arena_printf(a, "%s/peer-ca.crt", c->pki), c->peer_port };
}

struct identify_port identify_api_port(struct arena *a, const char *pki, int64_t number)
{
	return (struct identify_port){ arena_printf(a, "%s/ca.crt", pki), number };
}

/* Certificates of the API and of nodes have it as their first DNS name; those of peers have none. */
static const char *find_name(const struct tls_peer *peer)
{
	for (size_t i = 0; i < peer->san_count; i++) {
		if (strncmp(peer->sans[i], "DNS:", 4) == 0)
			return peer->sans[i] + 4;
	}
	return peer->common_name;
}

static void on_open(struct conn *conn)
{
	struct handshake *h = conn_data(conn);

	h->name = arena_strdup(h->arena, find_name(conn_peer(conn)));
	conn_close(conn);
}

static void on_data(struct conn *conn, struct bytes data)
{
}

static void on_close(struct conn *conn, const struct err *e)
{
	struct handshake *h = conn_data(conn);

	if (h->name == NULL)
		h->error =
			e != NULL ? err_copy(e) : err_new(ERR_CLOSED, "the connection was closed");
	loop_stop(h->loop);
}

struct err *identify_machine(struct arena *a, struct identify_port port, const char *address,
			     const char **ret_name)
{
	static const struct conn_ops ops = { .on_open = on_open,
					     .on_data = on_data,
					     .on_close = on_close };
	struct handshake h = { .arena = a };
	struct address to;
	struct conn *conn;
	struct tls *tls;

	TRY(address_from_host(address, port.number, &to));
	TRY(tls_open(&(struct tls_config){ .ca_file = port.ca_file }, &tls));
	h.loop = loop_new("identify");
	h.error = conn_connect(h.loop, &to, tls, NULL, HANDSHAKE_MS, &ops, &h, &conn);
	if (h.error == NULL)
		loop_run(h.loop);
	loop_free(h.loop);
	tls_unref(tls);
	*ret_name = h.name;
	return h.error;
}

struct err *identify_check_gone(struct identify_port port, const char *address, const char *name)
{
	scoped_arena a = { 0 };
	const char *found = NULL;

	if (!own_address_exists(address))
		err_free(identify_machine(&a, port, address, &found));
	if (found == NULL || strcmp(found, name) != 0)
		return NULL;
	return err_new(ERR_CONFLICT,
		       "'%s' still runs at %s, so this machine has a copy of its disk: run 'tripod "
		       "reset' here, and join under another name",
		       name, address);
}
