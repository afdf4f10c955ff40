/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: resolves a name with the C library and connects to it, as an application would.
 *
 * A new node gets its rules, routes and DNS records within seconds, so a failure is retried. The last
 * error is the only output, and becomes the container's termination message.
 */
#include "workers/diagnosis/test_container.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>

#include "api/machinery/tripod/test_pod.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "daemon/client/request.h"

#define PORT         "443"
#define CONNECT_S    3
#define PAUSE_MS     250
#define RETRIES_MS   10000
#define ATTEMPTS_MIN 3

static struct err *connect_to(const struct addrinfo *to)
{
	const struct timeval limit = { .tv_sec = CONNECT_S };
	char address[NI_MAXHOST] = "";
	scoped_fd fd = -1;

	(void)getnameinfo(to->ai_addr, to->ai_addrlen, address, sizeof(address), NULL, 0,
			  NI_NUMERICHOST);
	fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0 &&
	    connect(fd, to->ai_addr, to->ai_addrlen) == 0)
		return NULL;
	return err_errno(errno == EINPROGRESS ? ETIMEDOUT : errno,
			 "cannot connect to port " PORT " of %s", address);
}

static struct err *reach_service(const char *host)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV };
	struct addrinfo *found;
	const int code = getaddrinfo(host, PORT, &hints, &found);
	struct err *e;

	if (code != 0)
		return err_new(ERR_UNAVAILABLE, "cannot resolve '%s': %s", host,
			       code == EAI_SYSTEM ? strerrordesc_np(errno) : gai_strerror(code));
	e = connect_to(found);
	freeaddrinfo(found);
	return e;
}

int test_container_main(char **args)
{
	const uint64_t end_ms = system_monotonic_ms() + RETRIES_MS;

	if (args[0] == NULL)
		return 0;
	for (int attempts = 1;; attempts++) {
		scoped_err struct err *e = reach_service(args[0]);

		if (e == NULL)
			return 0;
		if (attempts >= ATTEMPTS_MIN && system_monotonic_ms() >= end_ms) {
			puts(e->message);
			return TEST_POD_EXIT_NO_SERVICE;
		}
		request_pause(PAUSE_MS);
	}
}
