/* SPDX-License-Identifier: Apache-2.0 */
/* The bodies of messages, for both directions (fields.h). Structs to be read must be zeroed. Pure. */
#ifndef AGENT_RUNTIME_IMAGE_JOBS_MESSAGES_H
#define AGENT_RUNTIME_IMAGE_JOBS_MESSAGES_H

#include "agent/runtime/image/jobs/fields.h"
#include "agent/runtime/image/image_archive.h"
#include "agent/runtime/image/image_below.h"
#include "agent/runtime/image/sources/registries.h"

/* Results of the next two functions are kept on disk. Raise this when they or their parsers change. */
#define MESSAGE_DOCUMENTS_VERSION 1
void message_document(struct fields *f, struct image_document *d);
void message_config(struct fields *f, struct image_config *c);

/* *e may be NULL. One that was read belongs to the caller. */
void message_error(struct fields *f, struct err **e);
void message_archive(struct fields *f, struct image_archive_entry **entries, size_t *count);
void message_lower(struct fields *f, struct image_lower *lower);

/* All that a process needs for the requests of a pull to one endpoint. */
struct registry_setup {
	const char *image;
	struct image_endpoint endpoint;
	const char *const *route_urls;
	bool is_last; /* No endpoint follows. */
	struct image_auths pod_auths, route_auths;
	struct registry_proxy proxy;
};
void message_setup(struct fields *f, struct registry_setup *s);

struct registry_call {
	const char *kind; /* "manifests" or "blobs"; NULL: `what` is a URL, which gets no login. */
	const char *what;
	bool head;
	int64_t size;   /* < 0: unknown. */
	int64_t offset; /* The agent has this many bytes already. */
};
void message_call(struct fields *f, struct registry_call *c);

#define REGISTRY_PAUSE_MS_MAX 30000 /* Longer delays requested by a registry end the pull. */
struct registry_outcome {
	struct err *error;
	size_t pause_ms; /* Repeat the call after this time; 0 = the error is final. */
	bool refused;
	size_t used;                   /* 1 + place of the accepted one of pod_auths; 0 = none. */
	char key[IMAGE_DIGEST_MAX];    /* As in struct image_pull. */
	char digest[IMAGE_DIGEST_MAX]; /* Of a HEAD request; "" = not reported. */
};
void message_outcome(struct fields *f, struct registry_outcome *o, size_t pod_auth_count);

#endif
