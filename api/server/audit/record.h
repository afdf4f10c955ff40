/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The audit log: who requested what, and what the result was, as far as the policy requires it.
 *
 *   pipeline.c -> record.c: a request -> policy.c: level -> event.c: JSON -> log.c -> file.c
 */
#ifndef API_SERVER_AUDIT_RECORD_H
#define API_SERVER_AUDIT_RECORD_H

#include "api/server/audit/policy.h"

/* All calls on the request's loop. After audit_request_begin they do nothing for a request that is not
 * recorded (r->audit is NULL). */

/* After authentication, also when it has failed; before impersonation. */
void audit_request_begin(struct api_request *r, bool authenticated);
/* Before the request has any effect. TOO_MANY_REQUESTS: the log is behind, and would lose its events. */
struct err *audit_request_admit(const struct api_request *r) MUST_CHECK;
/* After authorization; the reason is in r->authorization. */
void audit_request_authorize(struct api_request *r, bool allowed);
/* r->body is complete. */
void audit_request_read(struct api_request *r);
/* The level at which the request is recorded; callers skip work for annotations below it. */
enum audit_level audit_request_level(const struct api_request *r);
/*
 * Adds an annotation to the remaining events; both strings are copied. As in Kubernetes, the first value
 * of a key stays, and a key that is no qualified name with a prefix is ignored.
 */
void audit_annotate(struct api_request *r, const char *key, const char *value);
/* Removes those of admission: the write starts over. */
void audit_request_repeat(struct api_request *r);
/* The result of a gRPC call, whose HTTP status is always 200. e is borrowed. */
void audit_request_fail(struct api_request *r, const struct err *e);
/* The exchange has ended; r->x is still valid. */
void audit_request_end(struct api_request *r);
/*
 * Before the request is freed. An upgraded connection outlives its exchange, so its last event is
 * written here: the user of the connection holds a reference to the request.
 */
void audit_request_release(struct api_request *r);

#endif
