/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads docker-archives.
 *
 *   manifest.json: [{"Config": "<hex>.json", "RepoTags": ["a:1"], "Layers": ["<hex>/layer.tar"]}]
 *     -> a manifest with Docker's schema 2 for each image, whose digest identifies the image
 *
 * manifest.json is at the end of the archive. Files that it does not name, such as "json" and
 * "VERSION" of the old format, are therefore stored too, and removed as garbage at the next start. [fields: unchecked]
 */
#include "workers/image/image_docker.h"

#include "agent/runtime/image/image_ref.h"
#include "api/machinery/codec/json.h"
#include "base/array.h"

#define FILES_MAX 4096

static const struct docker_file *find_file(const struct docker_archive *d, const char *name)
{
	for (int hops = 0; hops < 4; hops++) {
		const struct docker_file *found = NULL;

		for (size_t i = 0; i < d->count; i++)
			if (strcmp(d->files[i].name, name) == 0)
				found = &d->files[i];
		if (found == NULL || found->link == NULL)
			return found;
		name = found->link;
	}
	return NULL;
}

static struct err *add_file(struct docker_archive *d, const struct docker_file *file)
{
	if (d->count == FILES_MAX)
		return err_new(ERR_TOO_LARGE, "the archive has more than %d files", FILES_MAX);
	ARRAY_GROW(d->files, d->count, d->cap);
	d->files[d->count++] = *file;
	return NULL;
}

struct err *docker_archive_add(struct docker_archive *d, const char *name, const char *digest,
			       int64_t size)
{
	struct docker_file file = { .name = mem_strdup(name), .size = size };
	struct err *e;

	strcpy(file.digest, digest);
	e = add_file(d, &file);
	if (e != NULL)
		free(file.name);
	return e;
}

/* Resolves the link "<one>/layer.tar" -> "../<other>/layer.tar" to the other file's name. */
struct err *docker_archive_add_link(struct docker_archive *d, const char *name, const char *target)
{
	struct docker_file file = { 0 };
	struct err *e;

	if (target == NULL)
		return NULL;
	if (strncmp(target, "../", 3) == 0)
		target += 3;
	file.name = mem_strdup(name);
	file.link = mem_strdup(target);
	e = add_file(d, &file);
	if (e != NULL) {
		free(file.name);
		free(file.link);
	}
	return e;
}

static struct err *add_descriptor(struct arena *a, const struct docker_archive *d,
				  const struct value *name, const char *type, struct buf *out)
{
	const char *text = value_cstr(a, name);
	const struct docker_file *f = find_file(d, text);

	if (f == NULL)
		return err_new(ERR_BAD_REQUEST, "the archive lacks '%.200s'", text);
	buf_printf(out,
		   "{\"mediaType\":\"application/vnd.docker.%s\",\"size\":%lld,\"digest\":\"%s\"}",
		   type, (long long)f->size, f->digest);
	return NULL;
}

static struct err *make_manifest(struct arena *a, const struct docker_archive *d,
				 const struct value *image, char ret_digest[IMAGE_DIGEST_MAX])
{
	const struct value *layers = value_get(image, "Layers");
	scoped_buf text = { 0 };

	if (value_count(layers) > IMAGE_LAYERS_MAX)
		return err_new(ERR_TOO_LARGE, "the image has more than %d layers",
			       IMAGE_LAYERS_MAX);
	buf_add_str(&text, "{\"schemaVersion\":2,\"mediaType\":"
			   "\"application/vnd.docker.distribution.manifest.v2+json\",\"config\":");
	TRY(add_descriptor(a, d, value_get(image, "Config"), "container.image.v1+json", &text));
	buf_add_str(&text, ",\"layers\":[");
	for (size_t i = 0; i < value_count(layers); i++) {
		if (i > 0)
			buf_add_byte(&text, ',');
		TRY(add_descriptor(a, d, value_at(layers, i), "image.rootfs.diff.tar", &text));
	}
	buf_add_str(&text, "]}");
	return d->store(d->data, buf_bytes(&text), ret_digest);
}

struct err *docker_archive_list(struct arena *a, const struct docker_archive *d,
				struct image_archive_entry **ret, size_t *ret_count)
{
	struct image_archive_entry *list;
	size_t count = 0, max = 0;
	struct value v;

	if (d->manifest.len == 0)
		return err_new(ERR_BAD_REQUEST,
			       "the archive has neither index.json nor manifest.json");
	TRY(json_parse(a, buf_bytes(&d->manifest), &v));
	for (size_t i = 0; i < value_count(&v); i++)
		max += value_count(value_get(value_at(&v, i), "RepoTags"));
	if (max > IMAGE_ENTRIES_MAX)
		return err_new(ERR_TOO_LARGE, "the archive has more than %d names",
			       IMAGE_ENTRIES_MAX);
	list = arena_zalloc(a, max(max, 1) * sizeof(*list));
	VALUE_FOR(image, &v) {
		const struct value *tags = value_get(image, "RepoTags");
		char digest[IMAGE_DIGEST_MAX];

		if (value_count(tags) == 0)
			continue;
		TRY(make_manifest(a, d, image, digest));
		VALUE_FOR(tag, tags) {
			list[count].name = value_cstr(a, tag);
			strcpy(list[count].digest, digest);
			strcpy(list[count++].manifest, digest);
		}
	}
	*ret = list;
	*ret_count = count;
	return NULL;
}

void docker_archive_deinit(struct docker_archive *d)
{
	for (size_t i = 0; i < d->count; i++) {
		free(d->files[i].name);
		free(d->files[i].link);
	}
	free(d->files);
	buf_deinit(&d->manifest);
	*d = (struct docker_archive){ 0 };
}
