/* SPDX-License-Identifier: Apache-2.0 */
/* A warning for the deletion of a claim whose data may not be kept for long. */
#ifndef API_SERVER_ADMISSION_CLAIM_DELETION_H
#define API_SERVER_ADMISSION_CLAIM_DELETION_H

#include "api/server/admission.h"

/* Refuses nothing. */
struct err *claim_deletion_warn(struct admission *ad) MUST_CHECK;

#endif
