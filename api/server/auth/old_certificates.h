/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The clients that still use certificates of a CA that is being replaced: it can be dropped when there
 * are none. One for all API loops; any thread.
 */
#ifndef API_SERVER_AUTH_OLD_CERTIFICATES_H
#define API_SERVER_AUTH_OLD_CERTIFICATES_H

#include "net/tls/tls.h"

struct old_certificates;
struct old_certificates *old_certificates_new(void);
void old_certificates_free(struct old_certificates *o);
/* The CA that issues certificates (pki_authority_id); 0 = not known: nothing is noted. */
void old_certificates_set_authority(struct old_certificates *o, uint64_t id);
/* Called for each request with a verified certificate. */
void old_certificates_note(struct old_certificates *o, const struct tls_peer *peer, int64_t now_s);

struct old_certificate {
	const char *user; /* Common name. */
	int64_t seen_s;   /* Unix time of the last request. */
};
/* At most LIMIT_OLD_CERTIFICATES users, those seen last; in the arena. */
const struct old_certificate *old_certificates_list(struct old_certificates *o, struct arena *a,
						    size_t *ret_count);

#endif
