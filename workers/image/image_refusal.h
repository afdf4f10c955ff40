/* SPDX-License-Identifier: Apache-2.0 */
/* The reason that a registry or its token server gives for an error. Pure; accepts untrusted input. */
#ifndef WORKERS_IMAGE_IMAGE_REFUSAL_H
#define WORKERS_IMAGE_IMAGE_REFUSAL_H

#include "base/mem.h"

#define IMAGE_REFUSAL_MAX 512

/* Converts the body of a response to one line of printable ASCII; "" = it names no reason. */
void image_refusal_parse(struct bytes body, char ret[IMAGE_REFUSAL_MAX]);

#endif
