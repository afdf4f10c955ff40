/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the agent's side of job_registry.
 *
 * That process speaks TLS and HTTP and can write no file. Content arrives here as plain bytes, which
 * are bounded, written and verified by their digest. A partly received blob is kept during a pause.
 */
#include "agent/runtime/image/image_registry.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/runtime/image/jobs/messages.h"
#include "agent/runtime/image/image_child.h"
#include "base/array.h"
#define LOG_COMPONENT "image"
#include "base/log.h"

struct partial {
	char digest[IMAGE_DIGEST_MAX];
	struct image_writer *writer;
};

struct registry {
	struct image_pull *pull;
	struct image_child child;
	struct channel others[IMAGE_LANES - 1]; /* Lane 0 has the child's channel. */
	size_t other_count;
	size_t pause_ms[IMAGE_LANES];
	bool is_split;
	pthread_mutex_t lock; /* For what follows, and the output of the pull. */
	bool is_broken;       /* A call was abandoned, so its channel is out of step. */
	struct partial *partials;
	size_t partial_count, partial_cap;
};

/* ---- one call ---- */

/* Only a few pulls run at once, so a silent request may delay others. */
static void log_silence(const struct image_pull *p, const struct channel *c)
{
	struct fields f = { .in = buf_bytes(&c->body) };
	int64_t received = 0;

	FIELDS_NUMBER(&f, &received);
	log_warn("waiting for a registry that sends no data", LOG_STR("image", p->ref->name),
		 LOG_STR("endpoint", p->route->endpoints[p->endpoint].url),
		 LOG_INT("received", received));
}

static struct err *answer_lookup(struct channel *c)
{
	scoped_image_child resolver = { .channel.cancel = c->cancel };

	TRY(image_child_start(&resolver, "resolve", NULL, 0));
	TRY(channel_send(&resolver.channel, CHANNEL_REQUEST, buf_bytes(&c->body)));
	TRY(channel_expect(&resolver.channel, CHANNEL_DONE));
	return channel_send(c, CHANNEL_DONE, buf_bytes(&resolver.channel.body));
}

static struct err *receive_content(const struct registry *r, struct channel *c,
				   struct image_writer *w)
{
	for (;;) {
		TRY(channel_receive(c));
		if (c->type == CHANNEL_DATA && w != NULL)
			TRY(image_writer_add(w, c->body.data, c->body.len));
		else if (c->type == CHANNEL_RESTART && w != NULL)
			TRY(image_writer_restart(w));
		else if (c->type == CHANNEL_REQUEST)
			TRY(answer_lookup(c));
		else if (c->type == CHANNEL_SILENCE)
			log_silence(r->pull, c);
		else
			return channel_check(c, CHANNEL_DONE);
	}
}

static struct err *exchange_call(struct registry *r, size_t lane, struct registry_call *call,
				 struct image_writer *w, struct registry_outcome *ret)
{
	struct channel *c = lane == 0 ? &r->child.channel : &r->others[lane - 1];
	scoped_buf request = { 0 };
	scoped_arena a = { 0 };
	struct fields f = { .a = &a };

	message_call(&(struct fields){ .out = &request }, call);
	TRY(channel_send(c, CHANNEL_REQUEST, buf_bytes(&request)));
	TRY(receive_content(r, c, w));
	f.in = buf_bytes(&c->body);
	message_outcome(&f, ret, r->pull->auths->count);
	return fields_end(&f);
}

/* The image is private if any request needed credentials of the pod. */
static void record_access(struct image_pull *p, const struct registry_outcome *o)
{
	p->refused |= o->refused;
	if (o->used > 0)
		p->used = &p->auths->items[o->used - 1];
	if (p->used != NULL)
		image_auth_key(p->used, p->key);
	else if (o->key[0] != '\0')
		strcpy(p->key, o->key);
}

static struct err *run_call(struct registry *r, size_t lane, struct registry_call call,
			    struct image_writer *w, char ret_digest[IMAGE_DIGEST_MAX])
{
	struct registry_outcome o = { 0 };
	struct err *e = exchange_call(r, lane, &call, w, &o);

	if (e != NULL) {
		err_free(o.error);
		o = (struct registry_outcome){ .error = e };
	}
	pthread_mutex_lock(&r->lock);
	r->is_broken |= e != NULL;
	record_access(r->pull, &o);
	pthread_mutex_unlock(&r->lock);
	r->pause_ms[lane] = o.error != NULL ? o.pause_ms : 0;
	if (ret_digest != NULL)
		strcpy(ret_digest, o.digest);
	return o.error;
}

int64_t registry_take_pause_ms(struct registry *r, size_t lane)
{
	const bool continues = r->pause_ms[lane] > 0 && !r->is_broken;
	size_t longest = 0;

	for (size_t i = 0; i < ARRAY_SIZE(r->pause_ms); i++) {
		longest = max(longest, r->pause_ms[i]);
		r->pause_ms[i] = 0;
	}
	return continues ? (int64_t)longest : 0;
}

/* ---- content ---- */

static struct image_writer *take_partial(struct registry *r, const char *digest)
{
	struct image_writer *w = NULL;

	pthread_mutex_lock(&r->lock);
	for (size_t i = 0; w == NULL && i < r->partial_count; i++) {
		if (strcmp(r->partials[i].digest, digest) != 0)
			continue;
		w = r->partials[i].writer;
		r->partials[i] = r->partials[--r->partial_count];
	}
	pthread_mutex_unlock(&r->lock);
	return w;
}

static void keep_partial(struct registry *r, const char *digest, struct image_writer *w)
{
	struct partial p = { .writer = w };

	snprintf(p.digest, sizeof(p.digest), "%s", digest);
	pthread_mutex_lock(&r->lock);
	ARRAY_GROW(r->partials, r->partial_count, r->partial_cap);
	r->partials[r->partial_count++] = p;
	pthread_mutex_unlock(&r->lock);
}

static struct err *fetch_content(struct registry *r, size_t lane, struct registry_call call,
				 const char *digest, struct image_writer **ret)
{
	struct image_writer *w = digest != NULL ? take_partial(r, digest) : NULL;
	struct err *e;

	if (w == NULL)
		TRY(image_writer_open(r->pull->dir, &w));
	image_writer_bound(w, call.size >= 0 ? call.size : (int64_t)IMAGE_DOCUMENT_MAX);
	call.offset = image_writer_size(w);
	e = run_call(r, lane, call, w, NULL) ?: image_writer_verify(w, digest, call.size);
	if (e == NULL)
		*ret = w;
	else if (digest != NULL && r->pause_ms[lane] > 0)
		keep_partial(r, digest, w);
	else
		image_writer_abort(w);
	return e;
}

struct err *registry_fetch(struct registry *r, const char *kind, const char *what,
			   const char *digest, char ret_digest[IMAGE_DIGEST_MAX])
{
	const struct registry_call call = { .kind = kind, .what = what, .size = -1 };
	struct image_writer *w = NULL;

	TRY(fetch_content(r, 0, call, digest, &w));
	return image_writer_commit(w, digest, -1, ret_digest);
}

struct err *registry_fetch_layer(struct registry *r, size_t lane, const struct image_blob *blob,
				 const char *url, struct image_writer **ret)
{
	const struct registry_call call = { .kind = url != NULL ? NULL : "blobs",
					    .what = url != NULL ? url : blob->digest,
					    .size = blob->size };

	return fetch_content(r, lane, call, blob->digest, ret);
}

struct err *registry_resolve(struct registry *r, const char *what,
			     char ret_digest[IMAGE_DIGEST_MAX])
{
	const struct registry_call call = { .kind = "manifests", .what = what, .head = true };

	return run_call(r, 0, call, NULL, ret_digest);
}

/* ---- open, close ---- */

static struct err *start_child(struct registry *r)
{
	int theirs[ARRAY_SIZE(r->others)] = { 0 }, ends[2];
	struct err *e = NULL;

	for (; r->other_count < ARRAY_SIZE(r->others); r->other_count++) {
		if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
			e = err_new(ERR_IO, "cannot make a socket: %s", strerror(errno));
			break;
		}
		r->others[r->other_count] =
			(struct channel){ .fd = ends[0], .cancel = r->pull->cancel };
		theirs[r->other_count] = ends[1];
	}
	r->child.channel.cancel = r->pull->cancel;
	if (e == NULL)
		e = image_child_start(&r->child, "registry", theirs, r->other_count);
	for (size_t i = 0; i < r->other_count; i++)
		close(theirs[i]);
	return e;
}

/* Of other endpoints the process learns only the URLs. */
static struct err *send_setup(struct registry *r)
{
	const struct image_pull *p = r->pull;
	scoped_free const char **urls = mem_zalloc((p->route->count + 1) * sizeof(*urls));
	struct registry_setup setup = { .image = p->ref->name,
					.endpoint = p->route->endpoints[p->endpoint],
					.route_urls = urls,
					.is_last = p->endpoint + 1 == p->route->count,
					.pod_auths = *p->auths,
					.route_auths = p->route->auths,
					.proxy = p->route->proxy };
	scoped_buf body = { 0 };
	struct err *e;

	for (size_t i = 0; i < p->route->count; i++)
		urls[i] = p->route->endpoints[i].url;
	message_setup(&(struct fields){ .out = &body }, &setup);
	e = channel_send(&r->child.channel, CHANNEL_REQUEST, buf_bytes(&body));
	explicit_bzero(body.data, body.len);
	return e ?: channel_expect(&r->child.channel, CHANNEL_DONE);
}

struct err *registry_open(struct image_pull *pull, struct registry **ret)
{
	struct registry *r = NEW(struct registry);
	struct err *e;

	r->pull = pull;
	pthread_mutex_init(&r->lock, NULL);
	e = start_child(r) ?: send_setup(r);
	if (e == NULL)
		*ret = r;
	else
		registry_close(r);
	return e;
}

struct err *registry_split(struct registry *r)
{
	if (r->is_split)
		return NULL;
	r->is_split = true;
	return channel_send(&r->child.channel, CHANNEL_SPLIT, BYTES("", 0));
}

void registry_close(struct registry *r)
{
	if (r == NULL)
		return;
	image_child_end(&r->child);
	for (size_t i = 0; i < r->other_count; i++) {
		close(r->others[i].fd);
		buf_deinit(&r->others[i].body);
	}
	for (size_t i = 0; i < r->partial_count; i++)
		image_writer_abort(r->partials[i].writer);
	free(r->partials);
	pthread_mutex_destroy(&r->lock);
	free(r);
}
