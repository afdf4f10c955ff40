/* SPDX-License-Identifier: Apache-2.0 */
/* The API server's part in keeping a host with its namespace. */
#ifndef API_SERVER_ADMISSION_HOST_OWNERSHIP_H
#define API_SERVER_ADMISSION_HOST_OWNERSHIP_H

#include "api/server/admission.h"

/* If r->object is an Ingress, gives it the dates of its hosts instead of any that the client has sent. */
void host_ownership_write_dates(struct api_request *r);
struct err *host_ownership_validate(struct admission *ad) MUST_CHECK;

#endif
