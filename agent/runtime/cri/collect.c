/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: lists the runtime's images, and removes unused ones, the least recently used first.
 *
 *   list containers, also those of other clients -> list images -> remove ... -> list images
 */
#define LOG_COMPONENT "cri"
#include "agent/runtime/cri/cri_impl.h"
#include "agent/runtime/image/collect_step.h"
#include "api/machinery/space/disks.h"
#include "base/log.h"

#define NAMES_MAX 5 /* Of an image in a Node's status. */

struct use {
	uint64_t at_ms;
	char id[];
};

struct collection {
	const Cri__Containers *containers;
	Cri__Images *images;
	uint64_t excess_bytes;
};

void cri_note_use(struct cri *c, const char *image_id)
{
	struct use *u = map_get(&c->image_uses, BYTES_STR(image_id));

	if (u == NULL) {
		u = mem_alloc(sizeof(*u) + strlen(image_id) + 1);
		memcpy(u->id, image_id, strlen(image_id) + 1);
		map_set(&c->image_uses, BYTES_STR(u->id), u);
	}
	u->at_ms = loop_now_ms(c->config.loop);
}

/* ---- The list ---- */

static int compare_sizes(const void *left, const void *right)
{
	const Cri__Image *a = *(Cri__Image *const *)left, *b = *(Cri__Image *const *)right;

	if (a->size != b->size)
		return a->size > b->size ? -1 : 1;
	return strcmp(a->id, b->id);
}

/* The minimum age of an image begins when the agent first sees it. */
static void note_new_images(struct cri *c, const Cri__Images *list)
{
	for (size_t i = 0; i < list->n_items; i++)
		if (map_get(&c->image_uses, BYTES_STR(list->items[i]->id)) == NULL)
			cri_note_use(c, list->items[i]->id);
}

static void on_list(struct cri_task *t, void *response, struct err *e)
{
	struct cri *c = t->cri;

	if (e == NULL) {
		note_new_images(c, response);
		arena_reset(&c->image_arena);
		c->image_list = cri_message_copy(&c->image_arena, response);
		if (c->image_list->n_items > 1)
			qsort(c->image_list->items, c->image_list->n_items, sizeof(Cri__Image *),
			      compare_sizes);
		c->config.on_change(c->config.data);
	}
	cri_task_end(t, NULL, e);
}

void cri_refresh_images(struct cri *c)
{
	cri_ask(cri_task_new(c, NULL, NULL), CRI_LIST_IMAGES, NULL, on_list);
}

size_t cri_list_images(struct cri *c, struct arena *a, struct image_view *ret, size_t max)
{
	const size_t count = c->image_list != NULL ? min(c->image_list->n_items, max) : 0;

	for (size_t i = 0; i < count; i++) {
		const Cri__Image *image = c->image_list->items[i];
		const char **names = arena_zalloc(a, (NAMES_MAX + 1) * sizeof(char *));
		size_t n = 0;

		for (size_t k = 0; k < image->n_repo_digests && n < NAMES_MAX; k++)
			names[n++] = image->repo_digests[k];
		for (size_t k = 0; k < image->n_repo_tags && n < NAMES_MAX; k++)
			names[n++] = image->repo_tags[k];
		ret[i] = (struct image_view){ names, (int64_t)image->size };
	}
	return count;
}

/* ---- Removal ---- */

static bool has_name(const Cri__Image *image, const char *name)
{
	for (size_t i = 0; i < image->n_repo_tags; i++)
		if (strcmp(image->repo_tags[i], name) == 0)
			return true;
	for (size_t i = 0; i < image->n_repo_digests; i++)
		if (strcmp(image->repo_digests[i], name) == 0)
			return true;
	return strcmp(image->id, name) == 0;
}

static bool is_needed(const struct cri *c, const Cri__Containers *list, const Cri__Image *image)
{
	for (size_t i = 0; i < list->n_items; i++)
		if (has_name(image, list->items[i]->image_ref) ||
		    has_name(image, list->items[i]->image_id))
			return true;
	return image->pinned || has_name(image, c->sandbox_image);
}

/* Takes it out of the list; NULL: no image may go. */
static Cri__Image *take_oldest(struct cri *c, Cri__Images *list, bool needs_space)
{
	Cri__Image **oldest = NULL, *image;
	uint64_t longest_ms = 0;

	for (size_t i = 0; i < list->n_items; i++) {
		const struct use *u = map_get(&c->image_uses, BYTES_STR(list->items[i]->id));
		const uint64_t unused_ms = u != NULL ? loop_now_ms(c->config.loop) - u->at_ms : 0;
		const struct unused_image unused = { .unused_ms = unused_ms, .was_touched = true };

		if (unused_ms > longest_ms &&
		    image_is_removable(c->config.keys, unused, needs_space)) {
			longest_ms = unused_ms;
			oldest = &list->items[i];
		}
	}
	if (oldest == NULL)
		return NULL;
	image = *oldest;
	*oldest = list->items[--list->n_items];
	return image;
}

static void finish_collection(struct cri_task *t, struct err *e)
{
	struct cri *c = t->cri;
	void (*done)(void *data) = c->reclaimed;

	if (e != NULL)
		log_warn("cannot collect the runtime's images", LOG_ERR(e));
	cri_task_end(t, NULL, e);
	c->collecting = false;
	c->reclaimed = NULL;
	cri_refresh_images(c);
	if (done != NULL)
		done(c->reclaimed_data);
}

static void remove_next(struct cri_task *t, void *response, struct err *e)
{
	struct collection *run = t->data;
	const bool needs_space = run->excess_bytes > 0 || t->cri->reclaimed != NULL;
	const Cri__Image *image = take_oldest(t->cri, run->images, needs_space);
	Cri__ImageRequest request = CRI__IMAGE_REQUEST__INIT;

	if (e != NULL)
		log_warn("cannot remove an image", LOG_ERR(e));
	err_free(e);
	if (image == NULL) {
		finish_collection(t, NULL);
		return;
	}
	log_info("removing an unused image", LOG_STR("id", image->id));
	run->excess_bytes -= min(run->excess_bytes, image->size);
	free(map_remove(&t->cri->image_uses, BYTES_STR(image->id)));
	request.image = CRI_NEW(&t->a, image_spec);
	request.image->image = image->id;
	cri_ask(t, CRI_REMOVE_IMAGE, &request, remove_next);
}

static void on_images(struct cri_task *t, void *response, struct err *e)
{
	struct collection *run = t->data;

	if (e != NULL) {
		finish_collection(t, e);
		return;
	}
	note_new_images(t->cri, response);
	run->images = cri_message_copy(&t->a, response);
	for (size_t i = run->images->n_items; i-- > 0;) {
		if (!is_needed(t->cri, run->containers, run->images->items[i]))
			continue;
		cri_note_use(t->cri, run->images->items[i]->id);
		run->images->items[i] = run->images->items[--run->images->n_items];
	}
	remove_next(t, NULL, NULL);
}

static void on_containers(struct cri_task *t, void *response, struct err *e)
{
	struct collection *run = t->data;

	if (e != NULL) {
		finish_collection(t, e);
		return;
	}
	run->containers = cri_message_copy(&t->a, response);
	cri_ask(t, CRI_LIST_IMAGES, NULL, on_images);
}

static void begin_collection(struct cri *c, uint64_t excess_bytes)
{
	const struct collection run = { .excess_bytes = excess_bytes };
	struct cri_task *t;

	if (c->collecting)
		return;
	c->collecting = true;
	t = cri_task_new(c, NULL, NULL);
	t->data = arena_dup(&t->a, &run, sizeof(run));
	cri_ask(t, CRI_LIST_CONTAINERS, NULL, on_containers);
}

void cri_reconfigure(struct cri *c, const struct config_agent *keys)
{
	c->config.keys = keys;
}

void cri_collect_images(struct cri *c)
{
	const struct config_agent *keys = c->config.keys;
	struct disk_space disk = { 0 };
	struct space_account account;
	uint64_t target;

	(void)disk_space_read(c->base.image_dir, &disk);
	account = space_account_of(&disk, SPACE_BYTES);
	target = space_images_target(&account, keys->images_high_percent, keys->images_low_percent);
	begin_collection(c, target - min(target, disk.available));
}

void cri_reclaim_images(struct runtime *r, void (*done)(void *data), void *data)
{
	struct cri *c = cri_of(r);

	c->reclaimed = done;
	c->reclaimed_data = data;
	if (done != NULL)
		begin_collection(c, 0);
}
