/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reviews: objects that are created for their response and never stored.
 */
#ifndef API_SERVER_AUTH_REVIEW_H
#define API_SERVER_AUTH_REVIEW_H

#include "api/server/request.h"

/*
 * Fills status of r->object from its spec: TokenReview, SelfSubjectReview, SubjectAccessReview,
 * SelfSubjectAccessReview, LocalSubjectAccessReview, SelfSubjectRulesReview. r->object is
 * canonical, with defaults; r->user is the requestor. INVALID, BAD_REQUEST. UNIMPLEMENTED for any
 * other kind.
 */
struct err *review_create(struct api_request *r) MUST_CHECK;
/* Handles the POST of such a kind: decodes the body, reviews, responds with 201. */
void review_run(struct api_request *r);

/*
 * serviceaccounts/token: fills metadata and status of r->object, a TokenRequest for the service
 * account in r->at. Admission comes before it: NodeRestriction compares an empty audience with
 * the projections of pods, where it is empty, too.
 */
struct err *token_request_create(struct api_request *r) MUST_CHECK;
void token_request_run(struct api_request *r);

/* By kind (review_access.c, review_rules.c, review_token.c). */
struct err *review_access(struct api_request *r, bool self, bool local) MUST_CHECK;
struct err *review_rules(struct api_request *r) MUST_CHECK;
struct err *review_token(struct api_request *r) MUST_CHECK;

#endif
