/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: resolves the fallback server of a session for each attempt, so that the name may move.
 * Its addresses take turns, since some may be down.
 * The session keeps trying masters meanwhile: a resolver that is down delays nothing.
 */
#define LOG_COMPONENT "session"
#include "agent/node/session/fallback.h"

#include "base/closing.h"
#include "base/ip.h"
#include "base/log.h"
#include "net/conn/name_lookup.h"

enum state { IDLE, RESOLVING, CANCELLED, RESOLVED };

struct fallback {
	struct loop *loop;
	char *host;
	uint16_t port;
	enum state state; /* CANCELLED: the lookup still runs. */
	struct address address;
	struct closing closing;
};

struct fallback *fallback_new(struct loop *loop, const char *server)
{
	struct bytes host, port;
	struct fallback *f;

	if (server == NULL || !address_split(server, &host, &port))
		return NULL;
	f = NEW(struct fallback);
	f->loop = loop;
	f->host = mem_text(host);
	f->port = (uint16_t)strtoul((const char *)port.data, NULL, 10);
	return f;
}

void fallback_close(struct fallback *f, void (*closed)(void *data), void *data)
{
	if (f != NULL && (f->state == RESOLVING || f->state == CANCELLED)) {
		closing_begin(&f->closing, closed, data);
		return;
	}
	if (f != NULL)
		free(f->host);
	free(f);
	closed(data);
}

static void take_result(struct fallback *f, const struct err *e)
{
	f->state = e == NULL && f->state == RESOLVING ? RESOLVED : IDLE;
	if (e != NULL)
		log_warn("cannot resolve the fallback server", LOG_ERR(e));
}

static void on_address(void *data, const struct address *to, const struct err *e)
{
	struct fallback *f = data;

	if (e == NULL)
		f->address = *to;
	take_result(f, e);
	if (f->closing.has_begun)
		fallback_close(f, f->closing.closed, f->closing.data);
}

void fallback_prepare(struct fallback *f)
{
	scoped_err struct err *e = NULL;
	struct ip ip;
	bool numeric;

	if (f == NULL || f->state != IDLE)
		return;
	f->state = RESOLVING;
	numeric = ip_parse(BYTES_STR(f->host), &ip);
	e = numeric ? address_from_host(f->host, f->port, &f->address)
		    : name_lookup_next(f->loop, f->host, f->port, &f->address, on_address, f);
	if (numeric || e != NULL)
		take_result(f, e);
}

void fallback_cancel(struct fallback *f)
{
	if (f != NULL && f->state != IDLE)
		f->state = f->state == RESOLVED ? IDLE : CANCELLED;
}

const char *fallback_take(struct fallback *f, struct address *ret)
{
	if (f == NULL || f->state != RESOLVED)
		return NULL;
	f->state = IDLE;
	*ret = f->address;
	return f->host;
}
