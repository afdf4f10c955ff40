/* SPDX-License-Identifier: Apache-2.0 */
/* The fields of messages about images, beside those of base/fields.h. */
#ifndef AGENT_RUNTIME_IMAGE_JOBS_FIELDS_H
#define AGENT_RUNTIME_IMAGE_JOBS_FIELDS_H

#include "agent/runtime/image/image_manifest.h"
#include "base/fields.h"

void fields_digest(struct fields *f, char digest[IMAGE_DIGEST_MAX]);
void fields_digest_or_empty(struct fields *f, char digest[IMAGE_DIGEST_MAX]);

#endif
