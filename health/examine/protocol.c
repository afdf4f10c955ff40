/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the first question is invalid both as TLS and as HTTP, so a server refuses it in its own
 * protocol, and no application gets a request. Only a server that speaks TLS is then asked in plain
 * HTTP, since some take both on one port. Answers are only compared with constants.
 */
#include "health/examine/protocol.h"

/* RFC 8446, section 5.1: a record with a ClientHello that ends after its version and two line ends. */
static const char short_hello[] = "\x16\x03\x01\x00\x0a\x01\x00\x00\x06\x03\x03\r\n\r\n";
#define TLS_ALERT "\x15\x03"

struct bytes protocol_question(enum protocol_stage stage)
{
	if (stage == PROTOCOL_TRYING_TLS)
		return BYTES(short_hello, sizeof(short_hello) - 1);
	return BYTES_STR("OPTIONS / HTTP/1.0\r\nUser-Agent: tripod-doctor\r\n\r\n");
}

const char *protocol_step(enum protocol_stage *stage, struct bytes answer)
{
	const bool is_alert = bytes_has_prefix(answer, BYTES_STR(TLS_ALERT));
	const bool is_bad_request = bytes_has_prefix(answer, BYTES_STR("HTTP/1.0 400")) ||
				    bytes_has_prefix(answer, BYTES_STR("HTTP/1.1 400"));

	if (*stage == PROTOCOL_TRYING_HTTP)
		return answer.len == 0 || is_alert || is_bad_request ? "tls" : "ok";
	if (!is_alert)
		return answer.len >= strlen(TLS_ALERT) ? "plain" : "ok";
	*stage = PROTOCOL_TRYING_HTTP;
	return NULL;
}
