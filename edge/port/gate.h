/* SPDX-License-Identifier: Apache-2.0 */
/* What is read of a client without a certificate, before the agent admits it. Pure; accepts arbitrary bytes. */
#ifndef EDGE_PORT_GATE_H
#define EDGE_PORT_GATE_H

#include "edge/link/messages.h"

/* The token of the header "Authorization: Bearer ..."; empty = none. */
struct bytes gate_find_token(struct bytes authorization);
/* False: the request has no token that could be valid. Texts are in the arena. */
bool gate_read_request(struct arena *a, const char *method, struct bytes path,
		       struct bytes authorization, struct edge_request *ret);

/*
 * Some clients of HTTP/2 send no request before the server's SETTINGS, but which server answers is not
 * known before the request. So they are greeted with a first SETTINGS frame, and its acknowledgement
 * is removed from their input. Zeroed: nothing is removed.
 */
struct gate_ack_filter {
	bool is_due;
	size_t to_pass; /* Bytes of the preface, or of a frame's payload. */
	uint8_t header[9];
	size_t header_len;
};
/* Returns the frame to send. */
struct bytes gate_greet_h2(struct gate_ack_filter *f);
/* Returns the input that remains: `in`, or the content of `scratch`, which must be empty. */
struct bytes gate_filter_ack(struct gate_ack_filter *f, struct bytes in, struct buf *scratch);

#endif
