/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the commands of `tripod images`. A client that leaves cancels its pull; an import or a
 * removal is completed. [fields: unchecked]
 */
#include "agent/runtime/image/images_socket.h"

#include "agent/runtime/image/images_impl.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/status.h"
#include "base/encoding.h"
#include "net/http/http_guard.h"
#define LOG_COMPONENT "image"
#include "base/log.h"

#define SHORT_DIGEST_DIGITS 12

struct image_command {
	struct images *images;
	struct http_exchange *x; /* NULL: the client has left. */
	struct arena a;
	char *argument;
	struct value listed; /* The images of the reply. */
	struct pod_image_request pull;
	struct images_file_import import;
};

static void list_image(struct image_command *c, const struct image *i)
{
	const char *archive = image_pinning_archive(&c->images->index, i);
	struct value v = value_object(), names = value_list();
	struct arena *a = &c->a;

	for (size_t n = 0; n < value_item_count(&c->listed); n++)
		if (value_is(value_get(value_item(&c->listed, n), "digest"), i->digest))
			return;
	for (size_t n = 0; n < i->name_count; n++)
		value_append(a, &names, value_str(i->names[n]));
	value_set_str(a, &v, "digest", i->digest);
	value_set(a, &v, "names", names);
	value_set(a, &v, "sizeBytes", value_int(i->size));
	value_set(a, &v, "containers", value_int(i->containers));
	value_set_str(a, &v, "source",
		      archive != NULL ? archive
		      : i->provided   ? "import"
		      : i->from_node  ? "node"
				      : "registry");
	value_set(a, &v, "needsPullSecret", value_bool(i->key_count > 0));
	value_append(a, &c->listed, value_copy_deep(a, &v));
}

/* Replies, and frees c and e. */
static void finish_command(struct image_command *c, struct err *e)
{
	struct value reply = value_object();
	scoped_buf text = { 0 };

	if (e != NULL) {
		reply = status_value(&c->a, e);
	} else {
		value_set(&c->a, &reply, "images", c->listed);
		value_set(&c->a, &reply, "warnings",
			  image_sources_problems(c->images->sources, &c->a));
	}
	json_write(&text, &reply);
	if (c->x != NULL) {
		c->x->data = NULL;
		http_write(c->x, buf_bytes(&text));
		http_end(c->x, NULL, 0);
	}
	err_free(e);
	arena_deinit(&c->a);
	free(c);
}

static void run_list(struct image_command *c)
{
	for (size_t i = 0; i < c->images->index.count; i++)
		list_image(c, c->images->index.items[i]);
	finish_command(c, NULL);
}

/* By its name, or by the beginning of its digest. */
static struct err *find_image(struct image_command *c, const char *text, struct image **ret)
{
	const char *digits = strncmp(text, "sha256:", 7) == 0 ? text + 7 : text;
	const struct image_index *x = &c->images->index;
	struct image_ref ref;
	scoped_err struct err *e = image_ref_parse(&c->a, text, &ref);

	*ret = e == NULL ? image_index_find(x, &ref) : NULL;
	if (*ret != NULL)
		return NULL;
	for (size_t i = 0; i < x->count && strlen(digits) >= SHORT_DIGEST_DIGITS; i++) {
		if (strncmp(x->items[i]->digest + 7, digits, strlen(digits)) != 0)
			continue;
		if (*ret != NULL)
			return err_new(ERR_CONFLICT, "several digests begin like this");
		*ret = x->items[i];
	}
	return *ret != NULL ? NULL : err_new(ERR_NOT_FOUND, "no such image");
}

static void on_pulled(struct pod_image_request *r, struct err *e)
{
	struct image_command *c = container_of(r, struct image_command, pull);
	struct image *image = NULL;

	if (e == NULL)
		e = find_image(c, r->image_ref, &image);
	if (image != NULL) {
		list_image(c, image);
		images_announce(c->images);
	}
	finish_command(c, e);
}

static void run_pull(struct image_command *c)
{
	c->pull = (struct pod_image_request){ .done = on_pulled,
					      .image = c->argument,
					      .policy = "Always" };
	images_ensure(&c->images->base, &c->pull);
}

static void on_removal_saved(struct change *change)
{
	images_sweep(change->images);
	images_announce(change->images);
	finish_command(change->data, change->error);
	free(change);
}

static struct err *find_removable(struct image_command *c, struct image **ret)
{
	const struct images *m = c->images;
	const char *archive;

	TRY(find_image(c, c->argument, ret));
	archive = image_pinning_archive(&m->index, *ret);
	if ((*ret)->containers > 0)
		return err_new(ERR_CONFLICT, "a container uses the image; delete its pod first");
	if (archive != NULL)
		return err_new(ERR_CONFLICT, "the image is in %s/%s; remove that file first",
			       m->config.archives_dir, archive);
	return NULL;
}

static void run_remove(struct image_command *c)
{
	struct image *image;
	struct err *e = find_removable(c, &image);

	if (e != NULL) {
		finish_command(c, e);
		return;
	}
	log_info("removing an image on request", LOG_STR("image", image->digest));
	list_image(c, image);
	image_index_remove(&c->images->index, image);
	images_save(c->images, on_removal_saved, c);
}

static void on_imported(struct images_file_import *r, const struct found *found, size_t count,
			struct err *e)
{
	struct image_command *c = container_of(r, struct image_command, import);

	for (size_t i = 0; i < count; i++) {
		const struct image *image =
			image_index_find_digest(&c->images->index, found[i].like.digest);

		if (image != NULL)
			list_image(c, image);
	}
	finish_command(c, e);
}

struct sharing_lookup {
	struct images *images;
	struct image_sources_request settings;
};

static void on_sharing_known(struct image_sources_request *r, struct err *e)
{
	struct sharing_lookup *l = container_of(r, struct sharing_lookup, settings);
	struct images *m = l->images;

	if (e == NULL)
		images_set_sharing(m, r->sharing);
	err_free(e);
	arena_deinit(&r->arena);
	free(l);
	m->sharing_lookups--;
	closing_release(&m->closing);
	m->sweep_due |= !m->index.shares;
	images_resume_sweep(m);
	images_try_close(m);
}

/* Sharing may just have been turned on, and the archive cannot be read again. Instead of waiting for
 * a master, the import keeps the packed layers until the settings are known. */
static void run_import(struct image_command *c)
{
	struct sharing_lookup *l = NEW(struct sharing_lookup);
	struct images *m = c->images;

	*l = (struct sharing_lookup){ .images = m, .settings = { .done = on_sharing_known } };
	m->sharing_lookups++;
	closing_hold(&m->closing);
	image_sources_find(m->sources, &l->settings);
	c->import = (struct images_file_import){ .path = c->argument, .done = on_imported };
	images_import_file(m, &c->import);
}

static void on_client_gone(struct http_exchange *x, const struct err *e)
{
	struct image_command *c = x->data;

	if (c == NULL)
		return;
	c->x = NULL;
	images_cancel(&c->images->base, &c->pull);
}

static void on_request(void *data, struct http_exchange *x)
{
	static const struct http_ops ops = { .on_done = on_client_gone };
	static const struct {
		const char *prefix;
		void (*run)(struct image_command *c);
	} routes[] = { { "/list/", run_list },
		       { "/pull/", run_pull },
		       { "/remove/", run_remove },
		       { "/import/", run_import } };
	struct image_command *c = NEW(struct image_command);
	char *path = arena_alloc(&c->a, x->path.len + 1);
	bool valid = strcmp(x->method, "POST") == 0 && percent_decode(x->path, false, path);

	c->images = data;
	c->x = x;
	c->listed = value_list();
	x->ops = &ops;
	x->data = c;
	http_claim(x, HTTP_READER_PATIENT);
	/* Only a response that has begun ends when the client closes its connection. */
	http_add_header(x, "content-type", BYTES_STR("application/json"));
	http_respond(x, 200, NULL, 0, false);
	for (size_t i = 0; valid && i < ARRAY_SIZE(routes); i++) {
		if (bytes_has_prefix(x->path, BYTES_STR(routes[i].prefix))) {
			c->argument = path + strlen(routes[i].prefix);
			routes[i].run(c);
			return;
		}
	}
	finish_command(c, err_new(ERR_NOT_FOUND, "the agent does not know this command"));
}

struct http_server *images_socket_open(struct pod_images *i, const char *dir)
{
	scoped_free char *address = mem_printf("unix:%s/" IMAGES_SOCKET, dir);
	struct images *m = images_of(i);
	struct http_server_config http = {
		.on_request = on_request, .data = m, .claims = true, .name = "images"
	};
	scoped_err struct err *e = address_parse(address, &http.listener.address);
	struct http_server *server;

	if (e == NULL)
		e = http_server_open(m->config.loop, &http, &server);
	if (e == NULL)
		return server;
	log_warn("'tripod images' cannot reach this agent", LOG_ERR(e));
	return NULL;
}

void images_socket_close(struct http_server *s, void (*closed)(void *data), void *data)
{
	http_server_close(s, 0, closed, data);
}
