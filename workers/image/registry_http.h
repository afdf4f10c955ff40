/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests to one endpoint. Finds the right credentials, renews expired tokens, and can continue after
 * a lost connection. Blocks; one thread for each client.
 */
#ifndef WORKERS_IMAGE_REGISTRY_HTTP_H
#define WORKERS_IMAGE_REGISTRY_HTTP_H

#include "agent/runtime/image/jobs/channel.h"
#include "agent/runtime/image/jobs/messages.h"
#include "net/curl_library.h"

struct registry_http;
/* Both arguments are borrowed. Content is sent to the channel. */
struct err *registry_http_new(const struct registry_setup *setup, struct channel *channel,
			      struct registry_http **ret) MUST_CHECK;
void registry_http_free(struct registry_http *r); /* After those that have inherited from it. */
/* Takes the place of curl_easy_perform. `message` is the handle's buffer for errors. */
struct registry_performer {
	CURLcode (*perform)(void *data, CURL *curl, const char *url, char message[CURL_ERROR_SIZE]);
	void *data;
};
void registry_http_set_performer(struct registry_http *r, struct registry_performer performer);
/* Gives a new client the logins of another one. */
void registry_http_inherit(struct registry_http *r, const struct registry_http *from);
/* The caller frees the outcome's error. */
struct registry_outcome registry_http_call(struct registry_http *r,
					   const struct registry_call *call);

#endif
