/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: names an exchange with its credentials and address, so that nobody gets those of others refused. */
#include "net/http/http_work.h"

#include "base/crash/record.h"
#include "base/stable_hash.h"

/* The query may hold secrets, so it is not a part of the text. */
void http_work_describe(const struct work *w, struct work_name *ret)
{
	const struct http_exchange *x = w->subject;
	const struct bytes *message = w->context;
	const struct tls_peer *peer = x->conn != NULL ? conn_peer(x->conn) : NULL;
	const struct bytes token = http_header_get(x, "authorization");

	for (size_t i = 0; i < min(x->path.len, sizeof(ret->name) - 1) && x->path.data[i] != '?';
	     i++)
		ret->name[i] = (char)x->path.data[i];
	WORK_TEXT_SET(ret->verb, x->method);
	ret->variant = stable_hash(x->path);
	if (message != NULL)
		ret->variant += stable_hash(*message);
	if (peer != NULL && peer->verified) {
		WORK_TEXT_SET(ret->user, peer->common_name);
		ret->family = stable_hash(BYTES_STR(ret->name));
	} else if (token.len > 0) {
		ret->variant += stable_hash(token);
	} else if (x->conn != NULL) {
		ret->variant += conn_source(x->conn);
	}
}

static __attribute__((noinline)) struct err *refuse_work(const struct work *w)
{
	scoped_arena a = { 0 };
	struct work_name name;

	work_describe(w, &name);
	return err_new(ERR_INTERNAL,
		       "%s is set aside after repeated crashes of a master; see 'tripod doctor'",
		       work_text(&a, &name, WORK_ITSELF));
}

struct err *http_check_work(const struct work *w)
{
	return work_is_set_aside(w) ? refuse_work(w) : NULL;
}
