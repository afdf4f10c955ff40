/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: parses the documents of an image.
 *
 * Keeps digests, sizes and the few fields that containers need. Documents from registries and
 * archives are not trusted: every field is checked. [fields: unchecked]
 */
#include "agent/runtime/image/image_manifest.h"

#include <limits.h>
#include <stdio.h>
#include <strings.h>

#include "agent/runtime/image/image_ref.h"
#include "api/machinery/codec/json.h"
#include "base/cause/cause.h"

static struct err *invalid_field(const char *what)
{
	return err_new(ERR_BAD_REQUEST, "%s is missing or not valid", what);
}

const struct value *image_member(const struct value *object, const char *key)
{
	const struct value *found = value_get(object, key);

	if (found != NULL || object == NULL || object->type != VALUE_OBJECT)
		return found;
	for (size_t i = 0; i < value_member_count(object); i++)
		if (value_member_at(object, i)->key_len == strlen(key) &&
		    strncasecmp(value_member_at(object, i)->key, key, strlen(key)) == 0)
			return &value_member_at(object, i)->value;
	return NULL;
}

static const char *const *read_texts(struct arena *a, const struct value *list)
{
	size_t count = value_count(list);
	const char **texts = arena_zalloc(a, (count + 1) * sizeof(*texts));

	for (size_t i = 0; i < count; i++)
		texts[i] = value_cstr(a, value_at(list, i));
	return texts;
}

static struct err *read_descriptor(struct arena *a, const struct value *v, const char *what,
				   struct image_blob *ret)
{
	struct bytes digest = value_get_bytes(v, "digest");
	struct value size;

	if (digest.len >= sizeof(ret->digest))
		return invalid_field(what);
	snprintf(ret->digest, sizeof(ret->digest), "%.*s", BYTES_ARGS(digest));
	if (!image_digest_valid(ret->digest))
		return invalid_field(what);
	size = json_number(value_get_bytes(v, "size"));
	ret->size = value_get(v, "size") != NULL && size.type == VALUE_INT ? size.integer : -1;
	if (ret->size < 0 || ret->size > IMAGE_BLOB_MAX)
		return invalid_field(what);
	ret->urls = read_texts(a, value_get(v, "urls"));
	return NULL;
}

static const char *read_name_annotation(struct arena *a, const struct value *entry)
{
	static const char *const keys[] = { "io.containerd.image.name",
					    "org.opencontainers.image.ref.name" };
	const struct value *annotations = value_get(entry, "annotations");

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		const struct value *v = value_get(annotations, keys[i]);

		if (value_bytes(v).len > 0)
			return value_cstr(a, v);
	}
	return "";
}

static struct image_platform read_platform(struct arena *a, const struct value *v)
{
	return (struct image_platform){ .os = value_get_cstr(a, v, "os"),
					.architecture = value_get_cstr(a, v, "architecture"),
					.variant = value_get_cstr(a, v, "variant") };
}

static struct err *read_index(struct arena *a, const struct value *list, struct image_document *d)
{
	d->is_index = true;
	d->entry_count = value_count(list);
	if (d->entry_count > IMAGE_ENTRIES_MAX)
		return err_new(ERR_TOO_LARGE, "the index has more than %d entries",
			       IMAGE_ENTRIES_MAX);
	d->entries = arena_zalloc(a, max(d->entry_count, 1) * sizeof(*d->entries));
	for (size_t i = 0; i < d->entry_count; i++) {
		const struct value *v = value_at(list, i);
		struct image_entry *e = &d->entries[i];

		TRY(read_descriptor(a, v, "an entry of the index", &e->blob));
		e->platform = read_platform(a, value_get(v, "platform"));
		e->name = read_name_annotation(a, v);
	}
	return NULL;
}

struct err *image_document_parse(struct arena *a, struct bytes json, struct image_document *ret)
{
	struct image_document d = { 0 };
	const struct value *list;
	struct value root;

	if (json.len > IMAGE_DOCUMENT_MAX)
		return err_new(ERR_TOO_LARGE, "the manifest is longer than %zu bytes",
			       IMAGE_DOCUMENT_MAX);
	TRY(json_parse(a, json, &root));
	if (root.type != VALUE_OBJECT)
		return invalid_field("the manifest");
	list = value_get(&root, "manifests");
	if (list != NULL) {
		TRY(read_index(a, list, &d));
		*ret = d;
		return NULL;
	}
	if (value_get(&root, "fsLayers") != NULL)
		return err_because(
			CAUSE(ImageFormatObsolete),
			err_new(ERR_BAD_REQUEST,
				"the manifest has Docker's schema 1, which is not supported: push "
				"the image again with a current tool"));
	TRY(read_descriptor(a, value_get(&root, "config"), "the manifest's config", &d.config));
	list = value_get(&root, "layers");
	d.layer_count = value_count(list);
	if (d.layer_count > IMAGE_LAYERS_MAX)
		return err_new(ERR_TOO_LARGE, "the image has more than %d layers",
			       IMAGE_LAYERS_MAX);
	d.layers = arena_zalloc(a, max(d.layer_count, 1) * sizeof(*d.layers));
	for (size_t i = 0; i < d.layer_count; i++)
		TRY(read_descriptor(a, value_at(list, i), "a layer of the manifest", &d.layers[i]));
	*ret = d;
	return NULL;
}

#define RANK_UNSPECIFIED INT_MAX
#define RANK_NONE        (-1)

/*
 * The platforms that nodes run, with their other spellings, from best to worst (as containerd's
 * platforms.Only). Higher variants such as amd64/v3 need instructions that a CPU may lack.
 */
static const struct {
	const char *nodes, *architectures, *variants; /* Lists of words; "-" = none. */
} platforms[] = {
	{ "amd64", "amd64 x86_64 x86-64", "- v1" },
	{ "amd64 386", "386 i386", "-" },
	{ "arm64", "arm64 aarch64", "- 8 v8 v8.0" },
	{ "arm64", "arm", "8 v8" },
	{ "arm64 arm", "arm armhf", "- 7 v7" },
	{ "arm64 arm", "arm", "6 v6" },
	{ "arm64 arm", "armel", "-" },
	{ "arm64 arm", "arm", "5 v5" },
	{ "ppc64le", "ppc64le", "-" },
	{ "riscv64", "riscv64", "-" },
	{ "s390x", "s390x", "-" },
};

static bool has_word(const char *list, const char *word)
{
	while (*list != '\0') {
		size_t len = strcspn(list, " ");

		if (len == strlen(word) && strncasecmp(list, word, len) == 0)
			return true;
		list += len + (list[len] == ' ');
	}
	return false;
}

/* Lower is better. */
static int rank_platform(const struct image_platform *p, const char *architecture)
{
	if (p->os[0] != '\0' && strcasecmp(p->os, "linux") != 0)
		return RANK_NONE;
	if (p->architecture[0] == '\0')
		return RANK_UNSPECIFIED;
	for (size_t i = 0; i < ARRAY_SIZE(platforms); i++)
		if (has_word(platforms[i].nodes, architecture) &&
		    has_word(platforms[i].architectures, p->architecture) &&
		    has_word(platforms[i].variants, p->variant[0] != '\0' ? p->variant : "-"))
			return (int)i;
	return RANK_NONE;
}

bool image_platform_fits(const struct image_platform *p, const char *architecture)
{
	return rank_platform(p, architecture) != RANK_NONE;
}

const struct image_entry *image_document_choose(const struct image_document *d,
						const char *architecture,
						const struct image_entry *after)
{
	int least = after != NULL ? rank_platform(&after->platform, architecture) : 0;
	const struct image_entry *best = NULL;
	int best_rank = 0;

	for (size_t i = 0; i < d->entry_count; i++) {
		const struct image_entry *e = &d->entries[i];
		int rank = rank_platform(&e->platform, architecture);

		if (rank < least || (after != NULL && rank == least && e <= after))
			continue;
		if (best == NULL || rank < best_rank) {
			best = e;
			best_rank = rank;
		}
	}
	return best;
}

static const char *const *read_keys(struct arena *a, const struct value *object)
{
	size_t count = object != NULL && object->type == VALUE_OBJECT ? value_count(object) : 0;
	const char **keys = arena_zalloc(a, (count + 1) * sizeof(*keys));

	for (size_t i = 0; i < count; i++)
		keys[i] = arena_strndup(a, value_member_at(object, i)->key,
					value_member_at(object, i)->key_len);
	return keys;
}

struct err *image_config_parse(struct arena *a, struct bytes json, struct image_config *ret)
{
	struct image_config c = { 0 };
	const struct value *config, *ids;
	struct value root;

	if (json.len > IMAGE_DOCUMENT_MAX)
		return err_new(ERR_TOO_LARGE, "the configuration is longer than %zu bytes",
			       IMAGE_DOCUMENT_MAX);
	TRY(json_parse(a, json, &root));
	if (root.type != VALUE_OBJECT)
		return invalid_field("the configuration");
	config = image_member(&root, "config");
	c.entrypoint = read_texts(a, image_member(config, "Entrypoint"));
	/* ENTRYPOINT [""] removes the entry point of a base image. */
	if (c.entrypoint[0] != NULL && c.entrypoint[0][0] == '\0' && c.entrypoint[1] == NULL)
		c.entrypoint++;
	c.command = read_texts(a, image_member(config, "Cmd"));
	c.env = read_texts(a, image_member(config, "Env"));
	c.volumes = read_keys(a, image_member(config, "Volumes"));
	c.user = value_cstr(a, image_member(config, "User"));
	c.working_dir = value_cstr(a, image_member(config, "WorkingDir"));
	c.stop_signal = value_cstr(a, image_member(config, "StopSignal"));
	c.platform = read_platform(a, &root);
	ids = value_path(&root, "rootfs.diff_ids");
	c.diff_count = value_count(ids);
	if (c.diff_count > IMAGE_LAYERS_MAX)
		return err_new(ERR_TOO_LARGE, "the image has more than %d layers",
			       IMAGE_LAYERS_MAX);
	c.diff_ids = arena_zalloc(a, max(c.diff_count, 1) * sizeof(*c.diff_ids));
	for (size_t i = 0; i < c.diff_count; i++) {
		struct bytes id = value_bytes(value_at(ids, i));

		if (id.len >= IMAGE_DIGEST_MAX)
			return invalid_field("a diff_id of the configuration");
		snprintf(c.diff_ids[i], IMAGE_DIGEST_MAX, "%.*s", BYTES_ARGS(id));
		if (!image_digest_valid(c.diff_ids[i]))
			return invalid_field("a diff_id of the configuration");
	}
	*ret = c;
	return NULL;
}
