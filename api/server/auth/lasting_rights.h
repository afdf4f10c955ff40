/* SPDX-License-Identifier: Apache-2.0 */
/* A right does not last beyond its revocation, also for an open stream. */
#ifndef API_SERVER_AUTH_LASTING_RIGHTS_H
#define API_SERVER_AUTH_LASTING_RIGHTS_H

#include "api/server/request.h"

void lasting_rights_init(struct api_server *s);
/* For a stream that has just been authorized with r->at. It is ended when that would be refused. */
void lasting_rights_begin(struct api_request *r);
void lasting_rights_end(struct api_request *r);
/* Checks all streams now, since a credential may have been revoked. */
void lasting_rights_review(struct api_server *s);
/* For a watch that is about to send. After false, either `resume` or r->on_revoked is called. Cheap. */
bool lasting_rights_may_send(struct api_request *r, void (*resume)(struct api_request *r));

#endif
