/* SPDX-License-Identifier: Apache-2.0 */
/* Records the credentials that the API issues. */
#ifndef API_SERVER_CREDENTIALS_ISSUING_H
#define API_SERVER_CREDENTIALS_ISSUING_H

#include "api/server/request.h"

/* For a valid update of a status, which may be a CertificateSigningRequest's. The record is part of its transaction. */
void credential_record_signed(struct api_request *r);
/*
 * For a TokenRequest that has its status. Calls `done`, perhaps at once. A token that cannot be recorded is
 * issued all the same, so that a full store keeps nobody out. It is then listed from its first use on.
 */
void credential_record_token(struct api_request *r, void (*done)(struct api_request *r));

#endif
