/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: looks up a host name. This job has no jail, since NSS modules need Unix sockets and private
 * files. It is a process so that a canceled pull need not wait for a name server.
 */
#include <netdb.h>
#include <signal.h>
#include <sys/prctl.h>

#include "workers/image/jobs.h"
#include "base/ip.h"

#define NAME_BYTES_MAX  254
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

bool job_resolve_accepts(const char *name)
{
	const size_t len = strspn(name, NAME_CHARACTERS);

	return len > 0 && len <= NAME_BYTES_MAX && name[len] == '\0';
}

static void add_address(struct buf *list, const struct sockaddr *address)
{
	char text[IP_TEXT_MAX];
	struct ip ip;

	/* libcurl's list has no place for the interface of a link-local address. */
	if (!ip_from_socket(address, &ip) || (ip_is_v6(&ip) && ip_is_link_local(&ip)))
		return;
	buf_printf(list, ip_is_v6(&ip) ? "%s[%s]" : "%s%s", list->len > 0 ? "," : "",
		   ip_text(&ip, text));
}

struct err *job_resolve(struct channel *c, struct buf *result)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	scoped_free char *name = NULL;
	struct addrinfo *found;

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	TRY(channel_expect(c, CHANNEL_REQUEST));
	name = mem_text(buf_bytes(&c->body));
	if (!job_resolve_accepts(name) || getaddrinfo(name, NULL, &hints, &found) != 0)
		return NULL;
	for (const struct addrinfo *i = found; i != NULL; i = i->ai_next)
		add_address(result, i->ai_addr);
	freeaddrinfo(found);
	return NULL;
}
