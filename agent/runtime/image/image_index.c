/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the list of a node's images.
 *
 * A node has tens of images, so lists are searched linearly. [fields: unchecked]
 */
#include "agent/runtime/image/image_index.h"

#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "base/array.h"

void image_forget_names(struct image *i)
{
	while (i->name_count > 0)
		free(i->names[--i->name_count]);
	while (i->pulled_count > 0)
		free(i->pulled[--i->pulled_count]);
}

static void image_free(struct image *i)
{
	image_forget_names(i);
	free(i->names);
	free(i->pulled);
	image_allow(i, NULL);
	image_clear_grants(i);
	arena_deinit(&i->arena);
	free(i);
}

void image_index_deinit(struct image_index *x)
{
	for (size_t i = 0; i < x->count; i++)
		image_free(x->items[i]);
	while (x->archive_count > 0)
		image_index_drop_archive(x, 0);
	free(x->items);
	free(x->archives);
	*x = (struct image_index){ 0 };
}

static struct image *add_image(struct image_index *x, const struct image *like)
{
	struct image *i = NEW(struct image);

	*i = *like;
	i->names = i->pulled = i->keys = NULL;
	i->name_count = i->pulled_count = i->key_count = 0;
	i->grants = NULL;
	i->grant_count = 0;
	i->is_parsed = false;
	i->containers = 0;
	arena_init(&i->arena, 1024);
	ARRAY_GROW(x->items, x->count, x->cap);
	x->items[x->count++] = i;
	return i;
}

void image_index_remove(struct image_index *x, struct image *image)
{
	for (size_t i = 0; i < x->count; i++) {
		if (x->items[i] != image)
			continue;
		x->items[i] = x->items[--x->count];
		image_free(image);
		return;
	}
}

void image_allow(struct image *i, const char *key)
{
	if (key != NULL) {
		/* Replaces the oldest key. Pods with it will need the registry again. */
		if (i->key_count == IMAGE_KEYS_MAX) {
			free(i->keys[0]);
			memmove(i->keys, i->keys + 1, --i->key_count * sizeof(*i->keys));
		}
		ARRAY_RESIZE(i->keys, i->key_count + 1);
		i->keys[i->key_count++] = mem_strdup(key);
		return;
	}
	for (size_t n = 0; n < i->key_count; n++)
		free(i->keys[n]);
	free(i->keys);
	i->keys = NULL;
	i->key_count = 0;
}

static bool has_text(char *const *texts, size_t count, const char *text)
{
	for (size_t n = 0; n < count; n++) {
		if (strcmp(texts[n], text) == 0)
			return true;
	}
	return false;
}

static void add_text(char ***texts, size_t *count, const char *text)
{
	if (has_text(*texts, *count, text))
		return;
	ARRAY_RESIZE(*texts, *count + 1);
	(*texts)[(*count)++] = mem_strdup(text);
}

static bool remove_text(char **texts, size_t *count, const char *text)
{
	for (size_t n = 0; n < *count; n++) {
		if (strcmp(texts[n], text) != 0)
			continue;
		free(texts[n]);
		texts[n] = texts[--*count];
		return true;
	}
	return false;
}

bool image_is_open_as(const struct image *i, const struct image_ref *name)
{
	scoped_arena a = { 0 };

	return i->key_count == 0 ||
	       has_text(i->keys, i->key_count, image_ref_with_digest(&a, name, ""));
}

/* Each repository has a name with a digest. The key is what precedes that digest. */
void image_open_repository(struct image *i, const struct image_ref *name)
{
	scoped_arena a = { 0 };

	if (!image_is_open_as(i, name))
		image_allow(i, image_ref_with_digest(&a, name, ""));
	for (size_t n = 0; n < i->name_count; n++) {
		const char *other = i->names[n];
		const size_t at = strcspn(other, "@");

		if (other[at] == '@' &&
		    !has_text(i->keys, i->key_count, arena_strndup(&a, other, at + 1)))
			return;
	}
	image_allow(i, NULL);
}

bool image_is_provided_as(const struct image *i, const char *name)
{
	return i->provided && !has_text(i->pulled, i->pulled_count, name);
}

/* An image whose last tag a newer archive takes over can be collected like any other. */
static void remove_name(struct image *i, const char *name)
{
	bool was_provided = image_is_provided_as(i, name), has_tag = false;

	remove_text(i->pulled, &i->pulled_count, name);
	if (!remove_text(i->names, &i->name_count, name) || !was_provided)
		return;
	for (size_t n = 0; n < i->name_count; n++)
		has_tag |= strchr(i->names[n], '@') == NULL && image_is_provided_as(i, i->names[n]);
	i->provided = has_tag;
}

static void add_name(struct image *i, const char *name, bool provided)
{
	if (provided)
		remove_text(i->pulled, &i->pulled_count, name);
	else if (i->provided && !has_text(i->names, i->name_count, name))
		add_text(&i->pulled, &i->pulled_count, name);
	add_text(&i->names, &i->name_count, name);
}

struct image *image_index_find_digest(const struct image_index *x, const char *digest)
{
	for (size_t i = 0; i < x->count; i++) {
		if (strcmp(x->items[i]->digest, digest) == 0 ||
		    strcmp(x->items[i]->manifest, digest) == 0)
			return x->items[i];
	}
	return NULL;
}

struct image *image_index_find(const struct image_index *x, const struct image_ref *ref)
{
	for (size_t i = 0; i < x->count; i++) {
		if (has_text(x->items[i]->names, x->items[i]->name_count, ref->name))
			return x->items[i];
	}
	return NULL;
}

struct image *image_index_put(struct image_index *x, const struct image_ref *name,
			      const struct image *image)
{
	struct image *there = image_index_find_digest(x, image->digest);
	scoped_arena a = { 0 };

	arena_init(&a, 512);
	for (size_t i = 0; i < x->count; i++) {
		if (x->items[i] != there)
			remove_name(x->items[i], name->name);
	}
	if (there == NULL)
		there = add_image(x, image);
	for (size_t n = 0; image->provided && !there->provided && n < there->name_count; n++)
		add_text(&there->pulled, &there->pulled_count, there->names[n]);
	there->provided |= image->provided;
	add_name(there, image_ref_with_digest(&a, name, image->digest), image->provided);
	add_name(there, name->name, image->provided);
	return there;
}

/* ---- archives ---- */

static struct image_archive_seen *find_archive(const struct image_index *x, const char *file)
{
	for (size_t i = 0; i < x->archive_count; i++) {
		if (strcmp(x->archives[i].file, file) == 0)
			return &x->archives[i];
	}
	return NULL;
}

void image_index_drop_archive(struct image_index *x, size_t place)
{
	struct image_archive_seen *s = &x->archives[place];

	for (size_t n = 0; n < s->digest_count; n++)
		free(s->digests[n]);
	free(s->digests);
	free(s->file);
	memmove(s, &x->archives[--x->archive_count], sizeof(*s));
}

void image_index_outdate_archives(struct image_index *x)
{
	for (size_t i = 0; i < x->archive_count; i++)
		x->archives[i].mtime_ns = x->archives[i].size = 0;
}

const char *image_pinning_archive(const struct image_index *x, const struct image *i)
{
	for (size_t n = 0; i->provided && n < x->archive_count; n++) {
		const struct image_archive_seen *s = &x->archives[n];

		if (!s->has_digests || has_text(s->digests, s->digest_count, i->digest) ||
		    has_text(s->digests, s->digest_count, i->manifest))
			return s->file;
	}
	return NULL;
}

bool image_is_pinned(const struct image_index *x, const struct image *i)
{
	return image_pinning_archive(x, i) != NULL;
}

bool image_index_knows_archive(const struct image_index *x, const char *file, int64_t mtime_ns,
			       int64_t size)
{
	const struct image_archive_seen *s = find_archive(x, file);

	return s != NULL && s->mtime_ns == mtime_ns && s->size == size;
}

void image_index_note_archive(struct image_index *x, const struct image_archive_seen *archive)
{
	struct image_archive_seen *s = find_archive(x, archive->file);

	if (s != NULL)
		image_index_drop_archive(x, (size_t)(s - x->archives));
	ARRAY_GROW(x->archives, x->archive_count, x->archive_cap);
	s = &x->archives[x->archive_count++];
	*s = (struct image_archive_seen){ .file = mem_strdup(archive->file),
					  .mtime_ns = archive->mtime_ns,
					  .size = archive->size,
					  .has_digests = archive->has_digests };
	for (size_t n = 0; n < archive->digest_count; n++)
		add_text(&s->digests, &s->digest_count, archive->digests[n]);
}

/* ---- JSON ---- */

static bool read_digest(const struct value *v, const char *member, char ret[IMAGE_DIGEST_MAX])
{
	struct bytes text = value_get_bytes(v, member);

	if (text.len >= IMAGE_DIGEST_MAX)
		return false;
	snprintf(ret, IMAGE_DIGEST_MAX, "%.*s", BYTES_ARGS(text));
	return image_digest_valid(ret);
}

static int64_t read_number(const struct value *v, const char *member)
{
	struct value n = json_number(value_get_bytes(v, member));

	return n.type == VALUE_INT ? n.integer : 0;
}

/* Earlier versions saved "docker.io/nginx:1" without "library/". */
static void read_name(struct arena *a, struct image *i, const char *name)
{
	struct image_ref ref;
	scoped_err struct err *e = image_ref_parse(a, name, &ref);

	add_text(&i->names, &i->name_count, e == NULL ? ref.name : name);
}

static void read_image(struct arena *a, struct image_index *x, const struct value *v)
{
	const struct value *names = value_get(v, "names"), *keys = value_get(v, "keys");
	const struct value *pulled = value_get(v, "pulled"), *grants = value_get(v, "grants");
	struct image like = { 0 };
	struct image *i;

	if (!read_digest(v, "digest", like.digest) || !read_digest(v, "manifest", like.manifest) ||
	    !read_digest(v, "config", like.config))
		return;
	like.size = read_number(v, "size");
	like.provided = value_true(value_get(v, "provided"));
	like.from_node = value_true(value_get(v, "fromNode"));
	i = add_image(x, &like);
	VALUE_FOR(name, names)
		read_name(a, i, value_cstr(a, name));
	VALUE_FOR(item, pulled)
		add_text(&i->pulled, &i->pulled_count, value_cstr(a, item));
	VALUE_FOR(key, keys)
		image_allow(i, value_cstr(a, key));
	VALUE_FOR(g, grants)
		image_add_grant(i, value_get_cstr(a, g, "name"), value_get_cstr(a, g, "key"),
				read_number(g, "confirmedMs"));
}

static void read_archive(struct arena *a, struct image_index *x, const struct value *v)
{
	const struct value *digests = value_get(v, "digests");
	struct image_archive_seen s = { .file = value_get_cstr(a, v, "file"),
					.mtime_ns = read_number(v, "mtimeNs"),
					.size = read_number(v, "size"),
					.digests = arena_alloc(a, (value_count(digests) + 1) *
									  sizeof(char *)),
					.has_digests = digests != NULL };

	VALUE_FOR(digest, digests)
		s.digests[s.digest_count++] = value_cstr(a, digest);
	image_index_note_archive(x, &s);
}

struct err *image_index_parse(struct image_index *x, struct bytes json)
{
	const struct value *images, *archives;
	scoped_arena a = { 0 };
	struct value root;

	arena_init(&a, 8192);
	TRY(json_parse(&a, json, &root));
	x->shares = value_true(value_get(&root, "shares"));
	images = value_get(&root, "images");
	archives = value_get(&root, "archives");
	for (size_t i = 0; i < value_count(images); i++)
		read_image(&a, x, value_at(images, i));
	VALUE_FOR(archive, archives)
		read_archive(&a, x, archive);
	return NULL;
}

static void write_texts(struct buf *out, char *const *texts, size_t count)
{
	for (size_t n = 0; n < count; n++) {
		if (n > 0)
			buf_add_byte(out, ',');
		json_write_string(out, BYTES_STR(texts[n]));
	}
}

static void write_grants(struct buf *out, const struct image *i)
{
	for (size_t n = 0; n < i->grant_count; n++) {
		buf_add_str(out, n > 0 ? ",{\"name\":" : ",\"grants\":[{\"name\":");
		json_write_string(out, BYTES_STR(i->grants[n].name));
		buf_add_str(out, ",\"key\":");
		json_write_string(out, BYTES_STR(i->grants[n].key));
		buf_printf(out, ",\"confirmedMs\":%lld}", (long long)i->grants[n].confirmed_ms);
	}
	if (i->grant_count > 0)
		buf_add_byte(out, ']');
}

void image_index_format(const struct image_index *x, struct buf *out)
{
	buf_add_str(out, "{\"images\":[");
	for (size_t i = 0; i < x->count; i++) {
		const struct image *m = x->items[i];

		buf_printf(out,
			   "%s\n{\"digest\":\"%s\",\"manifest\":\"%s\",\"config\":\"%s\","
			   "\"size\":%lld,\"provided\":%s,\"names\":[",
			   i > 0 ? "," : "", m->digest, m->manifest, m->config, (long long)m->size,
			   m->provided ? "true" : "false");
		write_texts(out, m->names, m->name_count);
		buf_add_str(out, "],\"pulled\":[");
		write_texts(out, m->pulled, m->pulled_count);
		buf_add_str(out, "],\"keys\":[");
		write_texts(out, m->keys, m->key_count);
		buf_add_byte(out, ']');
		write_grants(out, m);
		buf_add_str(out, m->from_node ? ",\"fromNode\":true}" : "}");
	}
	buf_add_str(out, "],\"archives\":[");
	for (size_t i = 0; i < x->archive_count; i++) {
		const struct image_archive_seen *s = &x->archives[i];

		buf_add_str(out, i > 0 ? ",\n{\"file\":" : "\n{\"file\":");
		json_write_string(out, BYTES_STR(s->file));
		buf_printf(out, ",\"mtimeNs\":%lld,\"size\":%lld", (long long)s->mtime_ns,
			   (long long)s->size);
		if (s->has_digests) {
			buf_add_str(out, ",\"digests\":[");
			write_texts(out, s->digests, s->digest_count);
			buf_add_byte(out, ']');
		}
		buf_add_byte(out, '}');
	}
	buf_add_str(out, x->shares ? "],\"shares\":true}\n" : "]}\n");
}
