/* SPDX-License-Identifier: Apache-2.0 */
/* io: parses an index, a manifest or a configuration. */
#include "base/os/jail.h"
#include "workers/image/jobs.h"
#include "agent/runtime/image/jobs/messages.h"

struct err *job_document(struct channel *c, struct buf *result)
{
	scoped_arena a = { 0 };
	struct image_document d;

	TRY(channel_expect(c, CHANNEL_REQUEST));
	TRY(jail_enter(JAIL_STREAMS));
	TRY(image_document_parse(&a, buf_bytes(&c->body), &d));
	message_document(&(struct fields){ .out = result }, &d);
	return NULL;
}

struct err *job_config(struct channel *c, struct buf *result)
{
	scoped_arena a = { 0 };
	struct image_config config;

	TRY(channel_expect(c, CHANNEL_REQUEST));
	TRY(jail_enter(JAIL_STREAMS));
	TRY(image_config_parse(&a, buf_bytes(&c->body), &config));
	message_config(&(struct fields){ .out = result }, &config);
	return NULL;
}
