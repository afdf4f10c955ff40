/* SPDX-License-Identifier: Apache-2.0 */
/* Why a hook or probe over the network has failed. Pure; also runs in the agent. Results are in the arena. */
#ifndef EDGE_PROBES_PROBE_TEXT_H
#define EDGE_PROBES_PROBE_TEXT_H

#include "edge/probes/probe_url.h"

struct probe_peer {
	enum probe_protocol { PROBE_BY_TCP, PROBE_BY_HTTP, PROBE_BY_GRPC } protocol;
	struct probe_url url; /* For HTTP. */
	const char *address;  /* "10.244.0.5:80" */
	uint64_t timeout_ms;
};
/* There was no result within the time limit. */
const char *probe_text_timeout(struct arena *a, const struct probe_peer *peer);
/* The connection could not be established (connected false) or broke. e may be NULL. */
const char *probe_text_broken(struct arena *a, const struct probe_peer *peer, bool connected,
			      const struct err *e);
/* Any other cause, such as a failed name lookup. */
const char *probe_text_cause(struct arena *a, const struct probe_peer *peer, const char *cause);
/* An error returned by a gRPC server. */
const char *probe_text_grpc(struct arena *a, const struct probe_peer *peer, int status,
			    const char *message);

/* The cause that goes with probe_text_broken; NULL: it is not known. */
const struct cause *probe_broken_cause(bool connected, const struct err *e);

#endif
