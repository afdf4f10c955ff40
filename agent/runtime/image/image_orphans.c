/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: removes blobs and layers that no image uses: those of removed images and failed pulls.
 *
 *   names used by images (loop) -> plus those used by containers
 *       -> read the directories and remove all other files (any thread)
 *
 * Only files with names as written by this version are removed.
 *
 * No pull may run at the same time. A failed pull is usually retried soon and continues with what
 * it has, so recent files may be kept.
 */
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "agent/storage/disk/remove.h"
#include "agent/runtime/image/image_blobs.h"
#include "agent/runtime/image/image_layers.h"
#include "agent/runtime/image/images_impl.h"
#include "agent/runtime/image/sharing/parts.h"
#define LOG_COMPONENT "image"
#include "base/log.h"
#include "base/os/directory.h"

struct image_orphans {
	struct arena arena;
	struct image_names needed;    /* Files in blobs/ and directories in l/ that are in use. */
	struct image_config *configs; /* Of the images; only the diff ids. */
	size_t config_count;
	struct value shared; /* Digests of the images whose packed layers stay. */
	char *dir;
	int64_t before_s; /* Removes only older files. Unix time; 0 = all. */
	bool layers;
};

static void mark_used(struct image_orphans *o, struct map *names, char *path)
{
	char *name = arena_strdup(&o->arena, strrchr(path, '/') + 1);

	map_set(names, BYTES_STR(name), name);
	free(path);
}

static void mark_part(void *data, const char *digest)
{
	struct image_orphans *o = data;

	mark_used(o, &o->needed.blobs, image_blob_path(o->dir, digest));
}

struct image_orphans *image_orphans_new(struct images *m, int64_t before_s)
{
	struct image_orphans *o = NEW(struct image_orphans);
	const char *dir = m->config.dir;

	arena_init(&o->arena, 4096);
	o->dir = arena_strdup(&o->arena, dir);
	o->before_s = before_s;
	o->layers = true;
	o->shared = value_list();
	o->configs = arena_zalloc(&o->arena, (m->index.count + 1) * sizeof(*o->configs));
	for (size_t n = 0; n < m->index.count; n++) {
		struct image *i = m->index.items[n];
		const struct image_config *c = images_config_of(m, i);

		mark_used(o, &o->needed.blobs, image_blob_path(dir, i->digest));
		mark_used(o, &o->needed.blobs, image_blob_path(dir, i->manifest));
		mark_used(o, &o->needed.blobs, image_blob_path(dir, i->config));
		/* No pod is evicted for the sake of those copies. */
		if ((m->index.shares || m->sharing_lookups > 0) && m->reclaimed == NULL)
			value_append(&o->arena, &o->shared,
				     value_str(arena_strdup(&o->arena, i->digest)));
		/* The layers of this image are unknown, so none may be removed. */
		o->layers &= c != NULL;
		if (c != NULL)
			o->configs[o->config_count++] = (struct image_config){
				.diff_ids = arena_dup(&o->arena, c->diff_ids,
						      c->diff_count * IMAGE_DIGEST_MAX),
				.diff_count = c->diff_count,
			};
	}
	return o;
}

/* True for the hexadecimal digits of a SHA-256. */
static bool is_digest_name(const char *name)
{
	return strlen(name) == 64 && strspn(name, "0123456789abcdef") == 64;
}

/* Half of a layer must not keep the name of a complete one. A full disk may refuse the new name. */
static struct err *remove_entry(const struct image_orphans *o, int directory, const char *name)
{
	scoped_free char *tmp = mem_printf("%s/tmp/%s", o->dir, name);

	return renameat(directory, name, AT_FDCWD, tmp) == 0 ? disk_remove(tmp)
							     : disk_remove_at(directory, name);
}

static void remove_unused(const struct image_orphans *o, const char *directory,
			  const struct map *needed)
{
	scoped_free char *path = mem_printf("%s/%s", o->dir, directory);
	scoped_dir *d = opendir(path);
	struct stat st;

	DIR_FOR(e, d) {
		struct err *failure;

		if (!is_digest_name(e->d_name) || map_get(needed, BYTES_STR(e->d_name)) != NULL ||
		    fstatat(dirfd(d), e->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
		    (o->before_s != 0 && st.st_ctim.tv_sec >= o->before_s))
			continue;
		failure = remove_entry(o, dirfd(d), e->d_name);
		if (failure != NULL)
			log_warn("cannot remove an unused blob or layer", LOG_ERR(failure));
		err_free(failure);
	}
}

void image_orphans_remove(struct image_orphans *o)
{
	for (size_t i = 0; i < o->config_count; i++) {
		struct image_layers layers;

		image_layers_find(o->dir, &o->configs[i], &layers);
		for (size_t l = 0; l < layers.count; l++)
			mark_used(o, &o->needed.layers, image_layer_path(o->dir, layers.ids[l]));
	}
	for (size_t i = 0; i < value_count(&o->shared); i++) {
		struct image_select s = { .dir = o->dir, .visit = mark_part, .data = o };

		err_free(image_parts_walk(&s, value_cstr(&o->arena, value_at(&o->shared, i))));
	}
	o->layers &= image_use_read(o->dir, &o->arena, &o->needed);
	remove_unused(o, "blobs", &o->needed.blobs);
	remove_unused(o, "parsed", &o->needed.blobs);
	if (o->layers)
		remove_unused(o, "l", &o->needed.layers);
	map_deinit(&o->needed.blobs);
	map_deinit(&o->needed.layers);
	arena_deinit(&o->arena);
	free(o);
}
