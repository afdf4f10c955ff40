/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: watches what ends credentials, and tells the other masters about uses.
 *
 * A message may be lost, and a master that restarts has forgotten them. So credentials_save repeats the uses
 * that the store lacks.
 */
#include "master/credentials/keeper.h"

#include <stdatomic.h>

#include "api/machinery/storage_keys.h"
#include "api/server/auth/auth.h"
#include "api/server/orders/orders.h"
#include "base/os/system_clock.h"
#include "daemon/daemon.h"
#include "daemon/version.h"

#define NEWS_MS      250
#define NEWS_AT_ONCE 128
/* The first byte of a message. A MasterReport has no field 0, and master/orders/relay.c uses 0. */
#define NEWS_MARK 1

/* ---- uses ---- */

/* Other versions may not know the message. */
static void send_news(struct credentials_keeper *k, const Tripod__V1__CredentialList *news)
{
	const size_t len = 1 + tripod__v1__credential_list__get_packed_size(news);
	scoped_free uint8_t *packed = mem_alloc(len);
	struct store_status st;

	packed[0] = NEWS_MARK;
	tripod__v1__credential_list__pack(news, packed + 1);
	store_status_get(k->store, &st);
	for (const struct store_member *m = st.members; m < st.members + st.member_count; m++) {
		if (m->id != st.member_id && !m->witness && strcmp(m->version, tripod_version) == 0)
			store_send(k->store, m->id, BYTES(packed, len));
	}
}

static void on_news_timer(struct loop_timer *timer)
{
	struct credentials_keeper *k = container_of(timer, struct credentials_keeper, news_timer);
	scoped_arena a = { 0 };
	const Tripod__V1__CredentialList all = credential_uses_take_news(k->uses, &a);

	for (size_t i = 0; i < all.n_credential; i += NEWS_AT_ONCE) {
		Tripod__V1__CredentialList part = all;

		part.credential += i;
		part.n_credential = min(all.n_credential - i, NEWS_AT_ONCE);
		send_news(k, &part);
	}
}

static void on_news_post(struct loop_post *post)
{
	struct credentials_keeper *k = container_of(post, struct credentials_keeper, news_post);

	if (!k->is_stopped)
		loop_timer_start(&k->news_timer, NEWS_MS);
}

static void on_news(void *data)
{
	struct credentials_keeper *k = data;

	loop_post(k->loop, &k->news_post, on_news_post);
}

bool credentials_keeper_receive(struct credentials_keeper *k, struct bytes payload)
{
	const Tripod__V1__CredentialList *news;
	scoped_arena a = { 0 };

	if (payload.len == 0 || payload.data[0] != NEWS_MARK)
		return false;
	news = orders_unpack(&a, &tripod__v1__credential_list__descriptor,
			     BYTES(payload.data + 1, payload.len - 1));
	for (size_t i = 0; news != NULL && i < news->n_credential; i++)
		credential_uses_add(k->uses, news->credential[i], false);
	return true;
}

/* ---- revocations ---- */

static void on_revoked(void *data)
{
	struct credentials_keeper *k = data;

	k->on_revocation(k->data);
	daemon_wake(); /* For credentials_keep_own. */
}

static void ignore_put(void *data, struct bytes key, struct bytes value)
{
}

static void ignore_change(void *data)
{
}

static void on_holder_deleted(void *data, struct bytes key)
{
	struct credentials_keeper *k = data;

	k->on_revocation(k->data);
}

static void on_start(struct loop_post *post)
{
	static const struct prefix_watch_ops revocations = { .changed = on_revoked };
	/* A new list may lack objects too. */
	static const struct prefix_watch_ops holders = { on_holder_deleted, ignore_put,
							 on_holder_deleted, ignore_change };
	static const struct {
		const char *prefix;
		const struct prefix_watch_ops *ops;
	} watches[CREDENTIALS_WATCHES] = {
		{ REVOCATIONS_PREFIX, &revocations },
		{ KEYS_SERVICE_ACCOUNTS, &holders },
		{ KEYS_SECRETS BOOTSTRAP_TOKEN_NAMESPACE "/" BOOTSTRAP_TOKEN_NAME, &holders },
	};
	struct credentials_keeper *k = container_of(post, struct credentials_keeper, start_post);

	for (size_t i = 0; i < ARRAY_SIZE(watches); i++)
		prefix_watch_start(&k->watches[i], k->store, k->loop, watches[i].prefix,
				   (struct store_watch_value){ 0 }, watches[i].ops, k);
}

void credentials_keeper_start(struct credentials_keeper *k)
{
	struct credential_check *check = auth_credentials(k->auth);

	check->uses = k->uses = credential_uses_new();
	k->saved_ms = system_monotonic_ms();
	atomic_store(&check->uninformed_since_ms, (int64_t)k->saved_ms);
	loop_timer_init(&k->news_timer, k->loop, on_news_timer);
	credential_uses_watch(k->uses, on_news, k);
	loop_post(k->loop, &k->start_post, on_start);
}

void credentials_keeper_stop(struct credentials_keeper *k)
{
	k->is_stopped = true;
	credential_uses_watch(k->uses, NULL, NULL);
	loop_timer_stop(&k->news_timer);
	for (size_t i = 0; i < ARRAY_SIZE(k->watches); i++)
		prefix_watch_stop(&k->watches[i]);
}

void credentials_keeper_deinit(struct credentials_keeper *k)
{
	credential_uses_free(k->uses);
}
