/* SPDX-License-Identifier: Apache-2.0 */
/* Inside api/server/history: what all searches of the timeline share. */
#ifndef API_SERVER_HISTORY_SEARCH_H
#define API_SERVER_HISTORY_SEARCH_H

#include "api/server/history/content.h"
#include "api/server/history/past.h"
#include "api/server/login/attempt.h"
#include "api/server/request_wait.h"

struct former_grants;
struct past_search {
	struct api_request *r;
	/* On a pool thread: may use `arena`, and of the request only server and user. */
	struct err *(*work)(struct past_search *s, struct timeline *t);
	/* Owns the error. Called exactly once, also without a client and inside search_begin. */
	void (*done)(struct past_search *s, struct err *e);
	/* Forgets what work() has found, so that it can run again when a webhook has answered. */
	void (*reset)(struct past_search *s);
	bool is_authorized; /* By a pipeline of the caller, which does not use search_admit. */
	struct login_attempt attempt;
	struct arena arena;
	struct flow_hold place;
	struct request_barrier barrier;
	struct store_timeline_read read;
	/* During work(): */
	int64_t start; /* As search_find_list_start, for the request. 0 if it names no resource. */
	int64_t user_start;
	const struct former_grants *former;
};
/* Authenticates, and checks the name. sent may be NULL; *ret is a copy. verb NULL: get or list. */
struct err *search_admit(struct api_request *r, const char *path, const char *verb,
			 const Tripod__V1__ResourceName *sent, struct object_name *ret) MUST_CHECK;
/* Demands the right to read what is named, and runs work() behind a read barrier.
 * The request lives until search_end. */
void search_begin(struct past_search *s);
void search_end(struct past_search *s);

/* The rest is for any thread. */

/* NOT_FOUND unless the resource is built in or defined. */
struct err *search_check_resource(struct past_search *s, const struct object_name *n) MUST_CHECK;
/* Whether the user has a right for all objects of this resource and namespace. */
bool search_is_allowed(const struct past_search *s, const char *verb, const struct object_name *n);
/*
 * The first revision whose state the user may list, by a right that search_is_allowed has confirmed. A change
 * shows the state before it, so it must be later than that.
 */
int64_t search_find_list_start(const struct past_search *s, const struct object_name *n);
/* FORBIDDEN, for what lies before s->start. */
struct err *search_refuse_earlier(const struct past_search *s) MUST_CHECK;
/* For a search that reads only this key: the timeline begins as early as it can. No effect for a prefix. */
struct err *search_focus_on_key(struct timeline *t, struct bytes key) MUST_CHECK;
/* One key, or all with this prefix if it ends with a slash. */
struct timeline_keys search_keys(struct arena *a, const char *key);
/* "2026-01-02T15:04:05Z (revision 7)" */
const char *search_span_text(struct arena *a, const struct timeline *t);
/* A stored object in JSON form, wholly in the arena; null for NULL. */
struct err *search_decode(struct arena *a, const struct store_kv *kv, struct value *ret) MUST_CHECK;
/* The same for timeline_value. */
struct err *search_object(struct arena *a, struct timeline *t, struct bytes key, int64_t id,
			  struct value *ret) MUST_CHECK;
/* The metadata of timeline_value, in the arena. Without an object the uid is empty. */
struct metadata;
struct err *search_metadata(struct arena *a, struct timeline *t, struct bytes key, int64_t id,
			    struct metadata *ret) MUST_CHECK;
Tripod__V1__ResourceName *search_name_message(struct arena *a, const struct object_name *n);

#endif
