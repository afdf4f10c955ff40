/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gRPC's framing and small encodings (gRPC "PROTOCOL-HTTP2"), shared by server and client. Pure.
 */
#ifndef NET_GRPC_GRPC_FRAME_H
#define NET_GRPC_GRPC_FRAME_H

#include <protobuf-c/protobuf-c.h>

#include "base/mem.h"

#define GRPC_PREFIX_LEN 5

/* Splits a stream into messages: 1 byte "compressed", 4 bytes length, message. A zeroed struct
 * is valid. */
struct grpc_deframer {
	uint8_t prefix[GRPC_PREFIX_LEN];
	uint8_t prefix_len;
	struct buf partial; /* A fragmented message. */
};
enum grpc_frame {
	GRPC_FRAME_MORE,
	GRPC_FRAME_MESSAGE,
	GRPC_FRAME_COMPRESSED,
	GRPC_FRAME_TOO_LARGE
};
/*
 * Consumes *in up to the end of one message. MESSAGE: *ret_message is valid until the next call,
 * and not longer than the bytes of *in. MORE: all input was consumed. COMPRESSED, TOO_LARGE
 * (*ret_message.len = the announced length): the rest of the stream cannot be parsed.
 */
enum grpc_frame grpc_deframe(struct grpc_deframer *d, size_t message_max, struct bytes *in,
			     struct bytes *ret_message);
bool grpc_deframer_is_between(const struct grpc_deframer *d); /* No message is incomplete. */
void grpc_deframer_deinit(struct grpc_deframer *d);
void grpc_put_prefix(uint8_t *at, size_t message_len);

/* "5S" -> 5000 ms, rounded up. False: malformed. */
bool grpc_timeout_parse(struct bytes text, uint64_t *ret_ms);
/* At most 8 digits and a unit. `out` has room for 12 bytes. */
void grpc_timeout_format(uint64_t ms, char *out);

/* Beside grpc-message: the name of the error's cause (base/cause/cause.h). */
#define GRPC_CAUSE_TRAILER "tripod-cause"

/* grpc-message: bytes outside printable ASCII, and '%', as %XX. */
struct bytes grpc_message_encode(struct arena *arena, const char *text);
/* The reverse, as percent_decode(). NUL-terminated; free() by the caller. */
char *grpc_message_decode(struct bytes text);

/* Returns whether a message can contain one of its own type, at any depth. */
bool grpc_type_is_recursive(const ProtobufCMessageDescriptor *type);
/*
 * Unpacks into the arena. protobuf-c limits neither recursion nor allocation; a malicious message
 * could exhaust stack or memory. It also ends a string at a NUL, so that a name would address
 * another object. With `checks`, which a recursive type needs, depth and strings are checked first.
 * Memory is limited to LIMIT_GRPC_UNPACKED_BYTES. Errors: ERR_INTERNAL with grpc-go's wording for a
 * message that is not protobuf or too deep; ERR_BAD_REQUEST for a NUL; ERR_TOO_MANY_REQUESTS beyond
 * the bound.
 */
struct err *grpc_unpack(struct arena *arena, const ProtobufCMessageDescriptor *type, bool checks,
			struct bytes packed, ProtobufCMessage **ret) MUST_CHECK;

#endif
