/* SPDX-License-Identifier: Apache-2.0 */
/* Runs transfers of libcurl with addresses that are looked up outside the jail. Blocks; one thread. */
#ifndef WORKERS_IMAGE_REGISTRY_NAMES_H
#define WORKERS_IMAGE_REGISTRY_NAMES_H

#include "agent/runtime/image/jobs/channel.h"
#include "net/curl_library.h"

struct registry_names {
	const struct curl_library *lib;
	struct channel *channel;
	const char *proxy; /* NULL: the environment decides. */
	/* Private. Kept until a transfer fails. */
	struct curl_slist *found, *missing; /* "host:port:addresses" */
	size_t count;
};

/* As curl_easy_perform for a handle with this URL and this buffer for errors. */
CURLcode registry_names_perform(struct registry_names *n, CURL *curl, const char *url,
				char message[CURL_ERROR_SIZE]);

#endif
