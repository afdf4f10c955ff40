/* SPDX-License-Identifier: Apache-2.0 */
/* Request paths and redirects of hooks and probes. Pure. */
#ifndef EDGE_PROBES_PROBE_URL_H
#define EDGE_PROBES_PROBE_URL_H

#include "base/mem.h"

struct probe_url {
	bool tls, has_port;
	const char *host;
	int port;
	const char *path; /* With the query. */
	/* Results of redirects. After one with a scheme, the pod's Host header no longer applies. */
	bool was_absolute;
	const char *referer, *authorization; /* Values of these headers; NULL = none. */
};
const char *probe_url_authority(struct arena *a, const struct probe_url *url);
/* Path and query for the field `path` of an action, which may be a whole URL. */
const char *probe_url_first_path(struct arena *a, const char *field);
/* Whether clients follow the Location of this status (not for 304, for example). */
bool probe_url_is_redirect(int status);
/* Resolves a Location against the URL that returned it; path in the arena. Returns false if it is
 * not a valid HTTP URL. */
bool probe_url_follow(struct arena *a, const struct probe_url *from, struct bytes location,
		      struct probe_url *ret);
/* Appends the path as it is written in a request line, escaped as by Go. No byte can end that line. */
void probe_url_escape_path(struct bytes path, struct buf *out);

#endif
