/* SPDX-License-Identifier: Apache-2.0 */
/* io: getaddrinfo(3) on libuv's threads. */
#include "net/conn/name_lookup.h"

#include <netdb.h>
#include <stdio.h>

#include "base/cause/cause.h"
#include "net/conn/conn_impl.h"

struct lookup {
	uv_getaddrinfo_t request;
	void (*done)(void *data, const struct address *to, const struct err *e);
	void *data;
	char host[256];
	struct address previous;
};

/* The cycle is in the order of the texts. */
static struct address choose_address(const struct addrinfo *found, const char *previous)
{
	struct address lowest = { 0 }, next = { 0 }, one;

	for (; found != NULL; found = found->ai_next) {
		address_from_socket(found->ai_addr, one.text, sizeof(one.text));
		if (previous[0] == '\0')
			return one;
		if (lowest.text[0] == '\0' || strcmp(one.text, lowest.text) < 0)
			lowest = one;
		if (strcmp(one.text, previous) > 0 &&
		    (next.text[0] == '\0' || strcmp(one.text, next.text) < 0))
			next = one;
	}
	return next.text[0] != '\0' ? next : lowest;
}

static void on_answer(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
	struct lookup *l = container_of(request, struct lookup, request);
	struct address to;
	struct err *e = NULL;

	if (status != 0 || found == NULL)
		e = err_because(CAUSE(HostUnresolved),
				err_new(ERR_UNAVAILABLE, "lookup %s: %s", l->host,
					status == UV_EAI_NONAME || found == NULL
						? "no such host"
						: uv_strerror(status)));
	else
		to = choose_address(found, l->previous.text);
	uv_freeaddrinfo(found);
	l->done(l->data, e == NULL ? &to : NULL, e);
	err_free(e);
	free(l);
}

struct err *name_lookup(struct loop *loop, const char *host, uint16_t port,
			void (*done)(void *data, const struct address *to, const struct err *e),
			void *data)
{
	return name_lookup_next(loop, host, port, &(struct address){ 0 }, done, data);
}

struct err *
name_lookup_next(struct loop *loop, const char *host, uint16_t port, const struct address *previous,
		 void (*done)(void *data, const struct address *to, const struct err *e),
		 void *data)
{
	static const struct addrinfo hints = { .ai_socktype = SOCK_STREAM,
					       .ai_flags = AI_ADDRCONFIG | AI_NUMERICSERV };
	struct lookup *l;
	char service[8];
	int rc;

	if (loop_uv(loop) == NULL)
		return err_new(ERR_UNIMPLEMENTED, "a virtual loop cannot resolve names");
	if (strlen(host) >= sizeof(l->host))
		return err_new(ERR_INVALID, "the host name is too long");
	l = NEW(struct lookup);
	l->done = done;
	l->data = data;
	l->previous = *previous;
	memcpy(l->host, host, strlen(host) + 1);
	snprintf(service, sizeof(service), "%u", (unsigned)port);
	rc = uv_getaddrinfo(loop_uv(loop), &l->request, on_answer, host, service, &hints);
	if (rc == 0)
		return NULL;
	free(l);
	return err_new(ERR_UNAVAILABLE, "lookup %s: %s", host, uv_strerror(rc));
}
