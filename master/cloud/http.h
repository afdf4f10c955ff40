/* SPDX-License-Identifier: Apache-2.0 */
/* JSON requests to the API of a cloud provider, by libcurl. Blocks; one thread. */
#ifndef MASTER_CLOUD_HTTP_H
#define MASTER_CLOUD_HTTP_H

#include "master/cloud/provider.h"
#include "net/curl_library.h"

struct cloud_http {
	const struct cloud_provider_config *config;
	const struct curl_library *lib; /* NULL: not loaded yet. */
	CURL *curl;
	struct buf answer;
	int64_t retry_after_s; /* Of the last answer; 0 = none. */
};
void cloud_http_deinit(struct cloud_http *h);

struct cloud_request {
	const char *method;       /* "GET" */
	const char *path;         /* "/nodebalancers?page=1" */
	const char *filter;       /* Value of the header X-Filter; NULL = none. */
	const struct value *body; /* NULL = none. */
};
/*
 * Sends one request; it is never repeated here. The answer may be NULL. Errors have the code of the
 * HTTP status and the reasons that the provider gave; the token is in none.
 */
struct err *cloud_http_send(struct cloud_http *h, struct arena *a, const struct cloud_request *q,
			    struct value *ret) MUST_CHECK;

#endif
