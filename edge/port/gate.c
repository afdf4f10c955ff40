/* SPDX-License-Identifier: Apache-2.0 */
/* step: reduces a request to what its authorization needs, and follows the frames of HTTP/2 (RFC 9113, 4.1). */
#include "edge/port/gate.h"

#include <strings.h>

#include "edge/port/target.h"

#define PREFACE_BYTES 24
#define TYPE_SETTINGS 4
#define NO_PRIORITIES 9
#define FLAG_ACK      1

struct bytes gate_find_token(struct bytes authorization)
{
	static const char scheme[] = "bearer ";
	const size_t len = strlen(scheme);

	if (authorization.len <= len ||
	    strncasecmp((const char *)authorization.data, scheme, len) != 0)
		return BYTES(NULL, 0);
	return BYTES(authorization.data + len, authorization.len - len);
}

/* No method and no route has another name, so "" gets the same treatment as the text would. */
static const char *keep_word(const char *text)
{
	return edge_is_word(BYTES_STR(text), EDGE_WORD_BYTES) ? text : "";
}

bool gate_read_request(struct arena *a, const char *method, struct bytes path,
		       struct bytes authorization, struct edge_request *ret)
{
	const struct bytes token = gate_find_token(authorization);
	struct server_target target;

	if (token.len == 0 || !edge_is_word(token, EDGE_TOKEN_BYTES))
		return false;
	*ret = (struct edge_request){ .method = keep_word(method),
				      .route = "",
				      .token = arena_text(a, token) };
	if (server_target_parse(a, path, &target) && target.part_count > 0) {
		ret->route = keep_word(target.parts[0]);
		ret->part_count = target.part_count;
	}
	return true;
}

struct bytes gate_greet_h2(struct gate_ack_filter *f)
{
	/* NO_RFC7540_PRIORITIES, which net/http/h2.c sets, cannot change after the first frame (RFC 9218, 2.1). */
	static const uint8_t frame[] = { 0, 0, 6, TYPE_SETTINGS, 0, 0, 0, 0, 0, 0, NO_PRIORITIES, 0,
					 0, 0, 1 };

	*f = (struct gate_ack_filter){ .is_due = true, .to_pass = PREFACE_BYTES };
	return BYTES(frame, sizeof(frame));
}

static void take_header(struct gate_ack_filter *f, struct buf *out)
{
	const uint8_t *h = f->header;

	f->header_len = 0;
	f->to_pass = (size_t)h[0] << 16 | (size_t)h[1] << 8 | h[2];
	if (f->to_pass == 0 && h[3] == TYPE_SETTINGS && (h[4] & FLAG_ACK) != 0)
		f->is_due = false;
	else
		buf_add(out, h, sizeof(f->header));
}

struct bytes gate_filter_ack(struct gate_ack_filter *f, struct bytes in, struct buf *scratch)
{
	size_t at = 0;

	if (!f->is_due)
		return in;
	while (at < in.len && f->is_due) {
		const size_t passing = min(f->to_pass, in.len - at);

		if (passing > 0) {
			buf_add(scratch, in.data + at, passing);
			f->to_pass -= passing;
			at += passing;
			continue;
		}
		f->header[f->header_len++] = in.data[at++];
		if (f->header_len == sizeof(f->header))
			take_header(f, scratch);
	}
	if (at < in.len)
		buf_add(scratch, in.data + at, in.len - at);
	return buf_bytes(scratch);
}
