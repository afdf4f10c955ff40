/* SPDX-License-Identifier: Apache-2.0 */
/* The permissions for ResourceClaims that depend on their content. */
#ifndef API_SERVER_ADMISSION_DEVICE_ACCESS_H
#define API_SERVER_ADMISSION_DEVICE_ACCESS_H

#include "api/server/admission.h"

struct err *device_access_validate(struct admission *ad) MUST_CHECK;

#endif
