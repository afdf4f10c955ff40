/* SPDX-License-Identifier: Apache-2.0 */
/* How far a right reaches: not beyond its revocation, and not back before its namespace. */
#ifndef API_SERVER_AUTH_LASTING_RIGHTS_H
#define API_SERVER_AUTH_LASTING_RIGHTS_H

#include "api/server/request.h"

void lasting_rights_init(struct api_server *s);
/* For a stream that has just been authorized with r->at. It is ended when that would be refused. */
void lasting_rights_begin(struct api_request *r);
void lasting_rights_end(struct api_request *r);
/* For a watch that is about to send. After false, either `resume` or r->on_revoked is called. Cheap. */
bool lasting_rights_may_send(struct api_request *r, void (*resume)(struct api_request *r));

/*
 * Whether the user's right for `at` reaches this revision. The name of a namespace may have been another
 * team's, so the time before its creation needs the right in all namespaces. Any thread.
 */
bool rights_reach_revision(const struct api_request *r, struct attributes at, int64_t revision);
/*
 * For a list or watch that has found objects at this revision. COMPACTED if its right does not reach
 * there, upon which a client lists again.
 */
struct err *rights_check_revision(const struct api_request *r, int64_t revision) MUST_CHECK;

#endif
