/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Service account tokens for projected volumes: requested from the TokenRequest API, bound to the
 * pod, kept in memory and renewed after 80% of their lifetime (KEP-1205). One thread.
 */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_TOKEN_H
#define AGENT_STORAGE_VOLUME_VOLUME_TOKEN_H

#include "agent/storage/volume/volume_plan.h"
#include "api/client/client.h"
#include "net/loop/loop.h"

struct volume_tokens;
/* done(data, e) is called after each request, which no longer counts as busy, and owns e (NULL =
 * success). */
struct volume_tokens *volume_tokens_new(struct client *client, struct loop *loop,
					void (*done)(void *data, struct err *e), void *data);
void volume_tokens_free(struct volume_tokens *t); /* Must not be busy. Accepts NULL. */
/* Sets the tokens of the pod; pod and plan are borrowed until the next plan. Tokens with unchanged
 * parameters are kept. Must not be busy. */
void volume_tokens_plan(struct volume_tokens *t, const struct value *pod,
			const struct volume_plan *plan);
void volume_tokens_make_due(struct volume_tokens *t);
/* Requests tokens that are missing or due for renewal. */
void volume_tokens_fetch(struct volume_tokens *t);
bool volume_tokens_busy(const struct volume_tokens *t);
/* Time until the next renewal; returns false if there are no tokens. */
bool volume_tokens_renew_ms(const struct volume_tokens *t, uint64_t *ret_ms);
/* The token for a source of a projected volume; empty = none yet. Borrowed until the next fetch. */
struct bytes volume_tokens_get(const struct volume_tokens *t, const char *volume, size_t source);

#endif
