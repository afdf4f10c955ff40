/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: requests service account tokens that are missing or due for renewal, with one
 * TokenRequest for each.
 *
 * Tokens are secret: their memory is cleared before it is freed, and they are never logged.
 */
#include "agent/storage/volume/volume_token.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"

#define RETRY_MS    10000 /* Delay after a failed renewal; the old token is still valid then. */
#define SET_BACK_MS 60000 /* If the clock goes back further, a token may not be valid yet. */
#define JITTER_MS   10000
#define AGE_MAX_MS  ((uint64_t)24 * 60 * 60 * 1000)

struct token {
	struct volume_tokens *all;
	char *volume, *audience, *service_account;
	size_t source;
	int64_t expiration_s;
	uint8_t *text;
	size_t len;
	/* By both clocks: the monotonic one stands still during a suspend, the other may be set back. */
	uint64_t due_ms;
	int64_t due_wall_ms;
	/* State of the call. */
	bool busy;
	struct client_call call;
	char *ns;
	struct buf body;
};

struct volume_tokens {
	struct client *client;
	struct loop *loop;
	void (*done)(void *data, struct err *e);
	void *data;
	const struct value *pod;
	struct token **items;
	size_t count;
	size_t busy;
};

static void token_free(struct token *t)
{
	if (t->text != NULL)
		explicit_bzero(t->text, t->len);
	free(t->text);
	free(t->volume);
	free(t->audience);
	free(t->service_account);
	free(t->ns);
	buf_deinit(&t->body);
	free(t);
}

struct volume_tokens *volume_tokens_new(struct client *client, struct loop *loop,
					void (*done)(void *data, struct err *e), void *data)
{
	struct volume_tokens *t = NEW(struct volume_tokens);

	*t = (struct volume_tokens){ .client = client, .loop = loop, .done = done, .data = data };
	return t;
}

static void free_tokens(struct token **items, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (items[i] != NULL)
			token_free(items[i]);
	}
	free(items);
}

void volume_tokens_free(struct volume_tokens *t)
{
	if (t == NULL)
		return;
	free_tokens(t->items, t->count);
	free(t);
}

/* ---- Plan ---- */

static bool is_for_source(const struct token *t, const char *volume, size_t source)
{
	return t != NULL && t->source == source && strcmp(t->volume, volume) == 0;
}

static struct token *token_new(struct volume_tokens *all, const char *volume, size_t source,
			       const struct value *projection, const char *account)
{
	struct token *t = NEW(struct token);
	const struct value *seconds = value_get(projection, "expirationSeconds");
	struct bytes audience = value_get_bytes(projection, "audience");

	t->all = all;
	t->volume = mem_strdup(volume);
	t->source = source;
	t->audience = mem_text(audience);
	t->service_account = mem_strdup(account);
	t->expiration_s = seconds != NULL ? value_integer(seconds) : 3600;
	return t;
}

/* Returns the existing token if it was requested with the same parameters. */
static struct token *take_existing(struct volume_tokens *all, const struct token *wanted)
{
	for (size_t i = 0; i < all->count; i++) {
		struct token *old = all->items[i];

		if (!is_for_source(old, wanted->volume, wanted->source) ||
		    strcmp(old->audience, wanted->audience) != 0 ||
		    strcmp(old->service_account, wanted->service_account) != 0 ||
		    old->expiration_s != wanted->expiration_s)
			continue;
		all->items[i] = NULL;
		return old;
	}
	return NULL;
}

void volume_tokens_plan(struct volume_tokens *t, const struct value *pod,
			const struct volume_plan *plan)
{
	struct bytes name = value_bytes(value_path(pod, "spec.serviceAccountName"));
	scoped_free char *account = name.len > 0 ? mem_text(name) : mem_strdup("default");
	struct token **items = mem_alloc(plan->token_count * sizeof(struct token *));
	size_t count = 0;

	for (size_t i = 0; i < plan->count; i++) {
		const struct volume *v = &plan->volumes[i];
		const struct value *sources = value_get(v->value, "sources");

		for (size_t j = 0; v->kind == VOLUME_PROJECTED && j < value_count(sources); j++) {
			const struct value *projection =
				value_get(value_at(sources, j), "serviceAccountToken");
			struct token *wanted, *old;

			if (projection == NULL)
				continue;
			wanted = token_new(t, v->name, j, projection, account);
			old = take_existing(t, wanted);
			if (old != NULL) {
				token_free(wanted);
				wanted = old;
			}
			items[count++] = wanted;
		}
	}
	free_tokens(t->items, t->count);
	t->items = items;
	t->count = count;
	t->pod = pod;
}

/* ---- Calls ---- */

static void renew_after(struct token *t, uint64_t ms)
{
	t->due_ms = loop_now_ms(t->all->loop) + ms;
	t->due_wall_ms = loop_wall_ms(t->all->loop) + (int64_t)ms;
}

static uint64_t time_to_renewal_ms(const struct token *t)
{
	int64_t left_ms = (int64_t)t->due_ms - (int64_t)loop_now_ms(t->all->loop);
	int64_t wall_left_ms = t->due_wall_ms - loop_wall_ms(t->all->loop);

	if (wall_left_ms > left_ms + SET_BACK_MS)
		return 0;
	left_ms = min(left_ms, wall_left_ms);
	return (uint64_t)max(left_ms, 0);
}

static struct err *read_token(struct token *t, struct bytes body)
{
	scoped_arena a = { 0 };
	struct value answer;
	struct type type;
	struct bytes text;
	struct timestamp expires;
	int64_t left_ms;

	arena_init(&a, 8192);
	TRY(codec_storage_read(&a, body, &type, &answer));
	text = value_bytes(value_path(&answer, "status.token"));
	if (text.len == 0)
		return err_new(ERR_INTERNAL, "the API server gave no token");
	TRY(timestamp_parse(value_bytes(value_path(&answer, "status.expirationTimestamp")), false,
			    &expires));
	left_ms = expires.seconds * 1000 - loop_wall_ms(t->all->loop);
	if (t->text != NULL)
		explicit_bzero(t->text, t->len);
	free(t->text);
	t->text = mem_alloc(text.len);
	memcpy(t->text, text.data, text.len);
	t->len = text.len;
	/* Like kubelet's token manager: after 80% of the lifetime, at most 24 hours. */
	renew_after(t, min((uint64_t)max(left_ms, 0) / 10 * 8, AGE_MAX_MS) +
			       rng_below(loop_rng(t->all->loop), JITTER_MS));
	return NULL;
}

static void on_answer(struct client_call *call, const struct client_answer *answer)
{
	struct token *t = container_of(call, struct token, call);
	struct volume_tokens *all = t->all;
	struct err *e;

	t->busy = false;
	all->busy--;
	buf_reset(&t->body);
	if (answer->err == NULL)
		e = read_token(t, answer->body);
	else
		e = err_new(answer->err->code, "failed to fetch token: %s", answer->err->message);
	if (e != NULL && t->text != NULL) {
		/* The existing token is still valid, so the volume does not fail. */
		renew_after(t, RETRY_MS);
		err_free(e);
		e = NULL;
	}
	all->done(all->data, e);
}

static void add_member(struct buf *out, const char *name, struct bytes text)
{
	json_write_string(out, BYTES_STR(name));
	buf_add_byte(out, ':');
	json_write_string(out, text);
}

static void request_token(struct token *t)
{
	const struct value *meta = value_get(t->all->pod, "metadata");
	struct bytes ns = value_get_bytes(meta, "namespace");
	struct buf *b = &t->body;

	buf_add_str(b, "{\"apiVersion\":\"authentication.k8s.io/v1\",\"kind\":\"TokenRequest\","
		       "\"spec\":{\"audiences\":[");
	if (t->audience[0] != '\0')
		json_write_string(b, BYTES_STR(t->audience));
	buf_printf(b,
		   "],\"expirationSeconds\":%lld,\"boundObjectRef\":{\"apiVersion\":\"v1\","
		   "\"kind\":\"Pod\",",
		   (long long)t->expiration_s);
	add_member(b, "name", value_get_bytes(meta, "name"));
	buf_add_byte(b, ',');
	add_member(b, "uid", value_get_bytes(meta, "uid"));
	buf_add_str(b, "}}}");
	free(t->ns);
	t->ns = mem_text(ns);
	t->call = (struct client_call){
		.verb = "create",
		.target = { .group = "",
			    .version = "v1",
			    .resource = "serviceaccounts",
			    .ns = t->ns,
			    .name = t->service_account,
			    .subresource = "token" },
		.content_type = CLIENT_JSON,
		.body = buf_bytes(b),
		.done = on_answer,
	};
	t->busy = true;
	t->all->busy++;
	client_call(t->all->client, &t->call);
}

void volume_tokens_make_due(struct volume_tokens *t)
{
	for (size_t i = 0; i < t->count; i++)
		renew_after(t->items[i], 0);
}

void volume_tokens_fetch(struct volume_tokens *t)
{
	for (size_t i = 0; i < t->count; i++) {
		struct token *k = t->items[i];

		if (!k->busy && (k->text == NULL || time_to_renewal_ms(k) == 0))
			request_token(k);
	}
}

bool volume_tokens_busy(const struct volume_tokens *t)
{
	return t->busy > 0;
}

bool volume_tokens_renew_ms(const struct volume_tokens *t, uint64_t *ret_ms)
{
	uint64_t first = UINT64_MAX;

	for (size_t i = 0; i < t->count; i++) {
		if (t->items[i]->text != NULL)
			first = min(first, time_to_renewal_ms(t->items[i]));
	}
	if (first == UINT64_MAX)
		return false;
	*ret_ms = first;
	return true;
}

struct bytes volume_tokens_get(const struct volume_tokens *t, const char *volume, size_t source)
{
	for (size_t i = 0; i < t->count; i++) {
		if (is_for_source(t->items[i], volume, source))
			return BYTES(t->items[i]->text, t->items[i]->len);
	}
	return BYTES(NULL, 0);
}
