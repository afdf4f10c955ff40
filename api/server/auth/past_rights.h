/* SPDX-License-Identifier: Apache-2.0 */
/* How far a right reaches into the past: to its grant (docs/internals/store/timeline.md#rights). Any thread. */
#ifndef API_SERVER_AUTH_PAST_RIGHTS_H
#define API_SERVER_AUTH_PAST_RIGHTS_H

#include "api/server/request.h"

struct former_grants;

/*
 * api_has_all_rights without webhooks, for which a watch cannot wait. Such a user could take any identity, and
 * so sees all of the past.
 */
bool rights_are_unlimited(const struct api_request *r);
/*
 * Since when the user exists, as far as the cluster knows; else 0. A binding may be older: it may name a
 * group, or have been meant for an earlier user of that name.
 */
int64_t rights_find_user_start(const struct api_request *r);
/*
 * Since when the user's name and groups have had the right for `at`, which authorization has
 * confirmed. `former` may be NULL. Answers up to `oldest` are all the same to the caller.
 */
int64_t rights_find_start(const struct api_request *r, struct attributes at,
			  const struct former_grants *former, int64_t oldest);
/*
 * For a list or watch that is about to show the state of this revision. COMPACTED if its right or the last
 * erasure is younger, upon which a client lists again. It cannot wait for the timeline, so any change of the
 * role or binding counts as a new grant.
 */
struct err *rights_check_revision(const struct api_request *r, int64_t revision) MUST_CHECK;
/* The same for the first event of a watch, which may also show the state before it. */
static inline struct err *rights_check_event(const struct api_request *r,
					     const struct store_event *e)
{
	return rights_check_revision(r, e->kv->mod_revision - (e->prev != NULL));
}

#endif
