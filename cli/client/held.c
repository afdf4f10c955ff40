/* SPDX-License-Identifier: Apache-2.0 */
/* io: see held.h. */
#include "cli/client/held.h"

static struct err *ask_master(const struct request_target *own, enum hold *ret)
{
	Tripod__V1__ClusterStatus *status;
	scoped_arena a = { 0 };

	TRY(request_status(own, &a, &status));
	*ret = hold_parse(BYTES_STR(status->self != NULL ? status->self->hold : ""));
	return NULL;
}

struct err *held_ask_installed(struct installation *m, enum hold *ret)
{
	struct request_target own;

	return installation_master(m, &own) ?: ask_master(&own, ret);
}

struct err *held_open_api(struct masters *m, struct request_target *ret)
{
	enum hold hold = HOLD_NONE;

	TRY(masters_open_api(m, ret));
	if (m->pki != NULL)
		TRY(ask_master(ret, &hold));
	if (hold == HOLD_RESTORE)
		m->server.host = m->own_address;
	return NULL;
}
