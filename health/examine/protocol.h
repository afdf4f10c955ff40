/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether a web server expects TLS. Each stage has a connection of its own. Pure. */
#ifndef HEALTH_EXAMINE_PROTOCOL_H
#define HEALTH_EXAMINE_PROTOCOL_H

#include "base/mem.h"

#define PROTOCOL_ANSWER_BYTES 12 /* "HTTP/1.1 400" */

enum protocol_stage { PROTOCOL_TRYING_TLS, PROTOCOL_TRYING_HTTP };

struct bytes protocol_question(enum protocol_stage stage);
/*
 * `answer`: the first bytes; empty if the server has hung up. Returns "tls", "plain", or "ok" if the
 * server takes both or has not shown which. NULL: ask the question of the new stage.
 */
const char *protocol_step(enum protocol_stage *stage, struct bytes answer);

#endif
