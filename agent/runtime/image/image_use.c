/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads which layers containers have mounted. Garbage collection uses this and not the index,
 * because a container may still run after its image was removed from the index.
 *
 *   c/<id>/layers  the directories in l/, one for each line
 *   c/<id>/image   digest of the manifest, used for containers without that file
 */
#include <errno.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "agent/runtime/image/image_blobs.h"
#include "agent/runtime/image/image_documents.h"
#include "agent/runtime/image/image_manifest.h"
#include "base/os/directory.h"
#include "base/os/file.h"

#define LAYERS_BYTES_MAX ((size_t)1 << 20)

static void add_name(struct arena *a, struct map *names, const char *name, size_t len)
{
	char *copy = arena_strndup(a, name, len);

	map_set(names, BYTES_STR(copy), copy);
}

static void add_digest(struct arena *a, struct map *names, const char *digest)
{
	const char *hex = strchr(digest, ':');

	if (hex != NULL)
		add_name(a, names, hex + 1, strlen(hex + 1));
}

static bool read_layers(const char *base, struct arena *a, struct map *names)
{
	scoped_free char *path = mem_printf("%s/layers", base);
	scoped_buf text = { 0 };
	struct err *e = file_read(path, LAYERS_BYTES_MAX, &text);
	bool known = e == NULL && text.len > 0 && text.data[text.len - 1] == '\n';
	size_t from = 0;

	err_free(e);
	for (size_t i = 0; known && i < text.len; i++) {
		if (text.data[i] != '\n')
			continue;
		add_name(a, names, (const char *)text.data + from, i - from);
		from = i + 1;
	}
	return known;
}

/* The manifest and configuration of the image, which the next start needs even if the layers are
 * known. */
static struct err *read_documents(const char *dir, const char *manifest, bool layers_known,
				  struct arena *a, struct image_names *names)
{
	struct image_document d;
	struct image_config c;

	add_digest(a, &names->blobs, manifest);
	TRY(image_document_read(a, dir, manifest, &d));
	add_digest(a, &names->blobs, d.config.digest);
	TRY(image_config_read(a, dir, d.config.digest, &c));
	/* Without the file, an earlier version mounted it, which named layers by their diff ids. */
	for (size_t i = 0; !layers_known && i < c.diff_count; i++)
		add_digest(a, &names->layers, c.diff_ids[i]);
	return NULL;
}

static bool add_container(const char *dir, const char *id, struct arena *a,
			  struct image_names *names)
{
	scoped_free char *base = mem_printf("%s/c/%s", dir, id);
	scoped_free char *link = mem_printf("%s/image", base);
	scoped_free char *rootfs = mem_printf("%s/rootfs", base);
	char digest[IMAGE_DIGEST_MAX];
	ssize_t n = readlink(link, digest, sizeof(digest) - 1);
	bool known = read_layers(base, a, &names->layers);

	if (n > 0) {
		struct err *e;

		digest[n] = '\0';
		e = read_documents(dir, digest, known, a, names);
		known |= e == NULL;
		err_free(e);
	}
	return known || !disk_is_mount(rootfs);
}

bool image_use_read(const char *dir, struct arena *a, struct image_names *names)
{
	scoped_free char *path = mem_printf("%s/c", dir);
	scoped_dir *d = opendir(path);
	bool known = d != NULL || errno == ENOENT;

	DIR_FOR(e, d) {
		if (e->d_name[0] != '.')
			known &= add_container(dir, e->d_name, a, names);
	}
	return known;
}
