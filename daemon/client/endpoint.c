/* SPDX-License-Identifier: Apache-2.0 */
/* io: resolves a name of the API by the system's resolver. It may have an address for each master, of which some are down. */
#include "daemon/client/endpoint.h"

#include <errno.h>
#include <netdb.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/address.h"
#include "base/cause/cause.h"
#include "base/ip.h"

#define CONNECT_S 5

struct err *endpoint_try(const struct api_endpoint *endpoint,
			 struct err *(*attempt)(void *data, const struct address *to), void *data)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	struct addrinfo *found = NULL;
	int rc = getaddrinfo(endpoint->host, NULL, &hints, &found);
	struct err *e = NULL;

	if (rc != 0)
		return err_because(CAUSE(HostUnresolved),
				   err_new(ERR_UNAVAILABLE, "cannot resolve '%s': %s",
					   endpoint->host, gai_strerror(rc)));
	for (const struct addrinfo *i = found; i != NULL; i = i->ai_next) {
		scoped_err struct err *earlier = e;
		char text[IP_TEXT_MAX];
		struct address to;
		struct ip ip;

		e = ip_from_socket(i->ai_addr, &ip)
			    ? address_from_host(ip_text(&ip, text), endpoint->port, &to)
			    : err_new(ERR_UNAVAILABLE, "'%s' has no IP address", endpoint->host);
		if (e == NULL)
			e = attempt(data, &to);
		if (e == NULL)
			break;
		/* An address that is down must not hide why another one has refused. */
		if (earlier != NULL)
			e = err_wrap(e, "%s; next address", earlier->message);
	}
	freeaddrinfo(found);
	return e;
}

static struct err *take_if_open(void *data, const struct address *to)
{
	const struct timeval timeout = { .tv_sec = CONNECT_S };
	struct sockaddr_storage at;
	struct bytes host, port;
	scoped_fd fd = -1;
	uint16_t number;
	socklen_t len;
	struct ip ip;

	if (!address_split(to->text, &host, &port) || !ip_parse(host, &ip))
		return err_new(ERR_BAD_REQUEST, "'%s' is no address", to->text);
	TRY(settings_port_parse(port, &number));
	len = ip_to_socket(&ip, number, &at);
	fd = socket(at.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) != 0 ||
	    TEMP_FAILURE_RETRY(connect(fd, (struct sockaddr *)&at, len)) != 0)
		return err_new(ERR_UNAVAILABLE, "cannot connect to %s: %s", to->text,
			       strerror(errno == EINPROGRESS ? ETIMEDOUT : errno));
	*(struct address *)data = *to;
	return NULL;
}

struct err *endpoint_resolve(const char *text, struct address *ret)
{
	struct api_endpoint endpoint;
	scoped_arena a = { 0 };
	scoped_err struct err *not_numeric = address_parse(text, ret);

	if (not_numeric == NULL)
		return NULL;
	TRY(api_endpoint_parse(&a, text, &endpoint));
	return endpoint_try(&endpoint, take_if_open, ret);
}
