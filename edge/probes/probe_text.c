/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: error messages of hooks and probes. They are those of Go's HTTP client, gRPC and kubelet
 * (pkg/probe), so that users recognize and find them.
 */
#include "edge/probes/probe_text.h"

#include "base/cause/cause.h"

const char *probe_text_cause(struct arena *a, const struct probe_peer *peer, const char *cause)
{
	const struct probe_url *url = &peer->url;

	if (peer->protocol != PROBE_BY_HTTP)
		return arena_strdup(a, cause);
	return arena_printf(a, "Get \"%s://%s%s%s\": %s", url->tls ? "https" : "http",
			    probe_url_authority(a, url), url->path[0] == '/' ? "" : "/", url->path,
			    cause);
}

const char *probe_text_timeout(struct arena *a, const struct probe_peer *peer)
{
	if (peer->protocol == PROBE_BY_HTTP)
		return probe_text_cause(a, peer,
					"context deadline exceeded (Client.Timeout exceeded while "
					"awaiting headers)");
	if (peer->protocol == PROBE_BY_GRPC)
		return arena_printf(a, "timeout: health rpc did not complete within %llus",
				    (unsigned long long)peer->timeout_ms / 1000);
	return arena_printf(a, "dial tcp %s: i/o timeout", peer->address);
}

static const char *name_error(bool connected, const struct err *e)
{
	if (e == NULL || (connected && e->code == ERR_UNAVAILABLE))
		return "EOF";
	if (e->code == ERR_CLOSED && !connected)
		return "connect: connection refused";
	if (e->code == ERR_TIMEOUT)
		return "i/o timeout";
	return e->message;
}

const struct cause *probe_broken_cause(bool connected, const struct err *e)
{
	if (e == NULL)
		return NULL;
	if (e->code == ERR_TIMEOUT)
		return CAUSE(ProbeTimedOut);
	return !connected && e->cause == CAUSE(ConnectionRefused) ? CAUSE(ProbeRefused) : NULL;
}

const char *probe_text_broken(struct arena *a, const struct probe_peer *peer, bool connected,
			      const struct err *e)
{
	const char *why = name_error(connected, e);

	if (connected)
		return probe_text_cause(a, peer, why);
	/* kubelet retries the connection until the timeout. */
	if (peer->protocol == PROBE_BY_GRPC)
		return arena_printf(a,
				    "timeout: failed to connect service \"%s\" within %llus: "
				    "context deadline exceeded",
				    peer->address, (unsigned long long)peer->timeout_ms / 1000);
	return probe_text_cause(a, peer, arena_printf(a, "dial tcp %s: %s", peer->address, why));
}

const char *probe_text_grpc(struct arena *a, const struct probe_peer *peer, int status,
			    const char *message)
{
	static const char *const names[] = {
		"OK",
		"Canceled",
		"Unknown",
		"InvalidArgument",
		"DeadlineExceeded",
		"NotFound",
		"AlreadyExists",
		"PermissionDenied",
		"ResourceExhausted",
		"FailedPrecondition",
		"Aborted",
		"OutOfRange",
		"Unimplemented",
		"Internal",
		"Unavailable",
		"DataLoss",
		"Unauthenticated",
	};
	enum { DEADLINE_EXCEEDED = 4, UNIMPLEMENTED = 12, UNAVAILABLE = 14 };

	if (status == DEADLINE_EXCEEDED)
		return probe_text_timeout(a, peer);
	if (status == UNAVAILABLE) /* Nothing listens on the port. */
		return probe_text_broken(a, peer, false, NULL);
	if (status == UNIMPLEMENTED)
		return arena_printf(
			a,
			"error: this server does not implement the grpc health protocol "
			"(grpc.health.v1.Health): %s",
			message);
	return arena_printf(a, "error: health rpc probe failed: rpc error: code = %s desc = %s",
			    status >= 0 && status < (int)ARRAY_SIZE(names) ? names[status]
									   : "Unknown",
			    message);
}
