/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the requests for the backups of volumes in the bucket (docs/internals/agent/backup-store.md).
 * They bypass the pipeline: a grant takes the place of authorization, and has credentials that no audit
 * log may get.
 */
#include "api/machinery/tripod/volume_tasks.h"
#include "api/server/local.h"
#include "api/server/server_impl.h"

bool api_backups_are_meant(const struct api_server *s, const struct http_exchange *x)
{
	return s->config.backups != NULL &&
	       bytes_has_prefix(x->path, BYTES_STR("/" BACKUP_STORE_PATH "/"));
}

static void on_transfer_end(void *data)
{
	struct api_server *s = data;

	if (--s->requests == 0 && s->stopping)
		api_server_end(s);
}

void api_backups_serve(struct api_server *s, struct http_exchange *x)
{
	s->requests += s->config.backups->serve(x, on_transfer_end, s);
}

bool api_backups_take_grant(struct api_server *s, struct http_exchange *x)
{
	const struct api_local *l = x->identity;

	if (s->config.backups == NULL || l->relayed || l->remote != NULL ||
	    strcmp(l->user->name, BACKUP_ACCOUNT) != 0 ||
	    !bytes_has_prefix(x->path, BYTES_STR("/api/v1/" BACKUP_GRANT_RESOURCE "/")))
		return false;
	s->config.backups->grant(x, l->body);
	return true;
}
