/* SPDX-License-Identifier: Apache-2.0 */
/* I/O: getaddrinfo(3) on libuv's threads. */
#include "net/conn/name_lookup.h"

#include <netdb.h>
#include <stdio.h>

#include "net/conn/conn_impl.h"

struct lookup {
	uv_getaddrinfo_t request;
	void (*done)(void *data, const struct address *to, const struct err *e);
	void *data;
	char host[256];
};

static void on_answer(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
	struct lookup *l = container_of(request, struct lookup, request);
	struct address to;
	struct err *e = NULL;

	if (status != 0 || found == NULL)
		e = err_new(ERR_UNAVAILABLE, "lookup %s: %s", l->host,
			    status == UV_EAI_NONAME || found == NULL ? "no such host"
								     : uv_strerror(status));
	else
		address_from_socket(found->ai_addr, to.text, sizeof(to.text));
	uv_freeaddrinfo(found);
	l->done(l->data, e == NULL ? &to : NULL, e);
	err_free(e);
	free(l);
}

struct err *name_lookup(struct loop *loop, const char *host, uint16_t port,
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
	memcpy(l->host, host, strlen(host) + 1);
	snprintf(service, sizeof(service), "%u", (unsigned)port);
	rc = uv_getaddrinfo(loop_uv(loop), &l->request, on_answer, host, service, &hints);
	if (rc == 0)
		return NULL;
	free(l);
	return err_new(ERR_UNAVAILABLE, "lookup %s: %s", host, uv_strerror(rc));
}
