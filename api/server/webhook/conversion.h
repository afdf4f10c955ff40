/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Conversion of custom resources between versions by the webhook of their definition
 * (apiextensions-apiserver/pkg/apiserver/conversion).
 *
 *   key-values --conversion_begin--> ConversionReview (conversion_review.c) -> webhook
 *              --> validated response -> the same key-values with converted objects
 *
 * Reads and writes of such kinds wait for the conversion first; the code after it sees objects as
 * if they had been stored in the requested version.
 */
#ifndef API_SERVER_WEBHOOK_CONVERSION_H
#define API_SERVER_WEBHOOK_CONVERSION_H

#include "api/server/request_wait.h"
#include "api/server/webhook/webhook.h"
#include "base/fair_queue.h"

struct converter;
struct conversion {
	/* Set by the caller. */
	struct api_request *r;
	const char *api_version; /* "example.com/v2" */
	/* References, replaced by those to converted objects. NULL and objects in the
	 * requested version are unchanged. */
	struct store_kv **kvs;
	size_t count;
	/* Called once, not inside conversion_begin. Takes ownership of e. */
	void (*done)(struct conversion *c, struct err *e);
	bool is_refused; /* A result: the error is in the webhook's answer, not in the call. */
	/* Private to conversion_calls.c. */
	struct converter *converter;
	struct fair_item place;
	struct request_later later;
	struct flow_hold waiting;
	struct arena arena;      /* Holds the objects of the current call. */
	struct value *originals; /* Their kind, apiVersion and metadata. */
	size_t *places;          /* Indexes in kvs. */
	size_t batch_count, at;
	uint64_t until_ms;
	char uid[37];
};
/* r->custom must not change until `done` is called. */
void conversion_begin(struct conversion *c);
/* Returns true if the key-value must be converted to be read as the requested kind. */
bool conversion_is_due(const struct api_request *r, const struct store_kv *kv);
/* Whether a custom object is stored in another version than the storage version. */
bool conversion_is_outdated(const struct api_request *r, const struct store_kv *kv);

/* ---- for steps that cannot wait (conversion_retry.c) ---- */

/* Converts the object using a result known from the webhook. If there is none, returns an error
 * for which conversion_is_first() is true: the caller calls conversion_of_first() and repeats the
 * step. */
struct err *conversion_find(struct api_request *r, struct type from, struct type to,
			    struct value *object) MUST_CHECK;
bool conversion_is_first(const struct err *e);
/* Must be called before any other step. Calls done(data, e) once, not inside the call; done takes
 * ownership of e. */
void conversion_of_first(struct api_request *r, void (*done)(void *data, struct err *e),
			 void *data);

/* ---- ConversionReview (conversion.c, pure) ---- */

/* Returns the apiVersion of an object in JSON, such as "example.com/v1", or "". */
const char *conversion_version_of(struct arena *a, struct bytes json);

struct conversion_review {
	const char *review; /* Version of the ConversionReview, such as "v1". */
	const char *uid;
	const char *api_version;       /* The requested version. */
	const struct value *originals; /* apiVersion, kind and metadata of each object. */
	size_t count;
};
/* objects: the objects as JSON, separated by commas. */
void conversion_review_write(const struct conversion_review *q, struct bytes objects,
			     struct buf *out);
/* Returns the converted objects, as many as originals. Their metadata is that of the originals,
 * except for labels and annotations. Errors are those of Kubernetes and contain the kind. */
struct err *conversion_review_read(struct arena *a, const struct conversion_review *q,
				   struct bytes json, struct value *ret) MUST_CHECK;
/* The error for a failed call. Takes ownership of why. */
struct err *conversion_failed(struct arena *a, const struct conversion_review *q,
			      struct err *why) MUST_CHECK;

#endif
