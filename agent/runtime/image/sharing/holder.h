/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The holder's side of api/machinery/tripod/image_sharing.h, for requests of masters. Each function
 * takes over the exchange, unless it returns an error. The loop's thread.
 */
#ifndef AGENT_RUNTIME_IMAGE_SHARING_HOLDER_H
#define AGENT_RUNTIME_IMAGE_SHARING_HOLDER_H

#include "net/http/http.h"

struct pod_images;
struct err *images_send_offer(struct pod_images *i, struct http_exchange *x,
			      const char *image) MUST_CHECK;
struct err *images_send_blob(struct pod_images *i, struct http_exchange *x, const char *digest,
			     const char *blob) MUST_CHECK;

#endif
