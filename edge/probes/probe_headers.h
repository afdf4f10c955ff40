/* SPDX-License-Identifier: Apache-2.0 */
/* The request headers of HTTP hooks and probes. Pure. */
#ifndef EDGE_PROBES_PROBE_HEADERS_H
#define EDGE_PROBES_PROBE_HEADERS_H

#include "edge/link/messages.h"
#include "edge/probes/probe_url.h"
#include "net/http/http.h"

struct probe_headers {
	const char *host;
	struct http_header *list; /* All others. */
	size_t count;
};
/* `is_fallback`: an HTTPS hook is repeated without TLS. The result borrows from the arguments. */
struct probe_headers probe_headers_make(struct arena *a, const struct edge_probe *probe,
					const struct probe_url *url, bool is_fallback);

#endif
