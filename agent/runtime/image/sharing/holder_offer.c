/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: tells a master whether this node can deliver an image, and for which credentials.
 *
 *   find the name -> read the settings -> are all blobs there? (pool) -> answer
 *                                           '-> read them from the archive again, once
 */
#include "agent/runtime/image/images_impl.h"
#include "agent/runtime/image/sharing/holder.h"
#include "agent/runtime/image/sharing/parts.h"
#include "api/machinery/codec/json.h"
#include "base/limits.h"

struct offer {
	struct images *images;
	struct http_exchange *x; /* NULL: the master has left. */
	struct arena a;
	struct image_ref ref;
	const char *digest;
	struct image_sources_request settings;
	struct loop_job job;
	bool complete;
	struct images_file_import restore;
};

static void end_offer(struct offer *o, int status, struct bytes body)
{
	struct images *m = o->images;

	if (o->x != NULL) {
		o->x->data = NULL;
		http_reply(o->x, status, status == 200 ? "application/json" : "text/plain", body);
	}
	arena_deinit(&o->settings.arena);
	arena_deinit(&o->a);
	free(o);
	m->offers--;
	closing_release(&m->closing);
	images_try_close(m);
}

static void decline_offer(struct offer *o, const char *why)
{
	end_offer(o, 409, BYTES_STR(why));
}

static void check_part(void *data, const char *digest)
{
	struct offer *o = data;

	o->complete &= image_blob_has(o->images->config.dir, digest);
}

static void check_parts(struct loop_job *job)
{
	struct offer *o = container_of(job, struct offer, job);
	struct image_select s = { .dir = o->images->config.dir, .visit = check_part, .data = o };
	struct err *e;

	o->complete = true;
	e = image_parts_walk(&s, o->digest);
	o->complete &= e == NULL;
	err_free(e);
}

static void on_checked(struct loop_job *job);

static void on_restored(struct images_file_import *r, const struct found *found, size_t count,
			struct err *e)
{
	struct offer *o = container_of(r, struct offer, restore);

	if (e != NULL)
		decline_offer(o, "cannot read its archive again");
	else
		loop_job_submit(o->images->config.loop, &o->job, check_parts, on_checked);
	err_free(e);
}

static void restore_layers(struct offer *o, const char *archive)
{
	struct images *m = o->images;

	if (!list_empty(&m->imports) || m->closing.has_begun) {
		end_offer(o, 429, BYTES_STR("is reading an archive"));
		return;
	}
	o->restore.path = arena_printf(&o->a, "%s/%s", m->config.archives_dir, archive);
	o->restore.done = on_restored;
	images_import_blobs(m, &o->restore);
}

static void on_checked(struct loop_job *job)
{
	struct offer *o = container_of(job, struct offer, job);
	const struct image_index *index = &o->images->index;
	const struct image *i = image_index_find(index, &o->ref);
	scoped_buf text = { 0 };
	struct value v;

	if (i == NULL || strcmp(image_offered_digest(i, &o->ref), o->digest) != 0) {
		decline_offer(o, "no longer has it");
	} else if (!image_make_offer(&o->a, i, &o->ref, &v)) {
		decline_offer(o, "pulled it while sharing was off");
	} else if (o->complete) {
		json_write(&text, &v);
		end_offer(o, 200, buf_bytes(&text));
	} else if (image_is_pinned(index, i) && o->restore.path == NULL) {
		restore_layers(o, image_pinning_archive(index, i));
	} else {
		decline_offer(o, "has not kept its packed layers");
	}
}

static void on_settings(struct image_sources_request *r, struct err *e)
{
	struct offer *o = container_of(r, struct offer, settings);

	if (e == NULL)
		images_set_sharing(o->images, r->sharing);
	if (e == NULL && o->images->index.shares)
		loop_job_submit(o->images->config.loop, &o->job, check_parts, on_checked);
	else
		decline_offer(o, "does not share images");
	err_free(e);
}

static void on_master_gone(struct http_exchange *x, const struct err *e)
{
	struct offer *o = x->data;

	if (o != NULL)
		o->x = NULL;
}

struct err *images_send_offer(struct pod_images *base, struct http_exchange *x, const char *image)
{
	static const struct http_ops ops = { .on_done = on_master_gone };
	struct images *m = images_of(base);
	scoped_err struct err *e = NULL;
	const struct image *i;
	struct offer *o;

	if (m->offers >= LIMIT_IMAGE_OFFERS)
		return err_new(ERR_TOO_MANY_REQUESTS, "is busy");
	o = NEW(struct offer);
	*o = (struct offer){ .images = m, .x = x, .settings = { .done = on_settings } };
	x->ops = &ops;
	x->data = o;
	m->offers++;
	closing_hold(&m->closing);
	e = image_ref_parse(&o->a, image, &o->ref);
	i = e == NULL ? image_index_find(&m->index, &o->ref) : NULL;
	if (i == NULL) {
		end_offer(o, 404, BYTES_STR("no such image"));
		return NULL;
	}
	o->digest = arena_strdup(&o->a, image_offered_digest(i, &o->ref));
	image_sources_find(m->sources, &o->settings);
	return NULL;
}
