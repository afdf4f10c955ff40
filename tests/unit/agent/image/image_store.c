/* SPDX-License-Identifier: Apache-2.0 */
/* agent/runtime/image: images in the store, from their documents to their root file systems. Needs root. */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/image/image_install.h"
#include "agent/runtime/image/image_layers.h"
#include "agent/runtime/image/image_library.h"
#include "agent/runtime/image/image_select.h"
#include "agent/runtime/image/image_volume.h"
#include "base/architecture.h"
#include "base/os/file.h"
#include "base/limits.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/image/layer_file.h"
#include "tests/unit/root.h"

#define HERE  ",\"platform\":{\"os\":\"linux\",\"architecture\":\"" ARCHITECTURE "\"}"
#define OTHER ",\"platform\":{\"os\":\"linux\",\"architecture\":\"vax\"}"

static const char *open_store(struct arena *a)
{
	const char *dir = arena_printf(a, "%s/images", test_dir());

	CHECK_OK(image_blobs_open(dir));
	return dir;
}

static struct image_blob put_blob(const char *dir, struct bytes content)
{
	struct image_blob blob = { .size = (int64_t)content.len };
	struct image_writer *w;

	CHECK_OK(image_writer_open(dir, &w));
	CHECK_OK(image_writer_add(w, content.data, content.len));
	CHECK_OK(image_writer_commit(w, NULL, -1, blob.digest));
	return blob;
}

static const char *describe(struct arena *a, struct image_blob blob, const char *more)
{
	return arena_printf(a, "{\"digest\":\"%s\",\"size\":%lld%s}", blob.digest,
			    (long long)blob.size, more);
}

/* Layers are not compressed, so their digests are their diff ids. */
static struct image_blob put_manifest(struct arena *a, const char *dir, const char *architecture,
				      const struct image_blob *layers, size_t count)
{
	const char *ids = "", *list = "", *text;

	for (size_t i = 0; i < count; i++) {
		ids = arena_printf(a, "%s%s\"%s\"", ids, i > 0 ? "," : "", layers[i].digest);
		list = arena_printf(a, "%s%s%s", list, i > 0 ? "," : "",
				    describe(a, layers[i], ""));
	}
	text = arena_printf(
		a, "{\"os\":\"linux\",\"architecture\":\"%s\",\"rootfs\":{\"diff_ids\":[%s]}}",
		architecture, ids);
	text = arena_printf(a, "{\"config\":%s,\"layers\":[%s]}",
			    describe(a, put_blob(dir, BYTES_STR(text)), ""), list);
	return put_blob(dir, BYTES_STR(text));
}

static struct image_blob put_index(struct arena *a, const char *dir, const char *first,
				   const char *second)
{
	const char *text = arena_printf(a, "{\"manifests\":[%s%s%s]}", first,
					second != NULL ? "," : "", second != NULL ? second : "");

	return put_blob(dir, BYTES_STR(text));
}

TEST(image_select, finds_the_platform_in_nested_indexes)
{
	scoped_arena a = { 0 };
	const char *dir = open_store(&a);
	struct image_select s = { .dir = dir };
	struct image_blob ours = put_manifest(&a, dir, ARCHITECTURE, NULL, 0);
	struct image_blob theirs = put_manifest(&a, dir, "vax", NULL, 0);
	struct image_blob our_index = put_index(&a, dir, describe(&a, ours, HERE), NULL);
	struct image_blob their_index = put_index(&a, dir, describe(&a, theirs, OTHER), NULL);
	const struct image_blob tops[] = {
		ours,
		put_index(&a, dir, describe(&a, their_index, OTHER), describe(&a, our_index, HERE)),
		put_index(&a, dir, describe(&a, their_index, ""), describe(&a, our_index, "")),
		put_index(&a, dir, describe(&a, theirs, ""), describe(&a, ours, "")),
	};
	scoped_err struct err *e = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(tops); i++) {
		CHECK_OK(image_select_run(&s, tops[i].digest));
		CHECK_STR(s.manifest, ours.digest);
		CHECK(s.fits);
	}
	CHECK_OK(image_select_run(&s, theirs.digest));
	CHECK(!s.fits);
	e = image_select_run(&s, their_index.digest);
	CHECK(e != NULL);
	CHECK_STR(e->message, "no match for platform in manifest: not found: linux/" ARCHITECTURE
			      "; the index lists linux/vax");
}

TEST(image_select, limits_depth_and_documents)
{
	scoped_arena a = { 0 };
	const char *dir = open_store(&a);
	struct image_select s = { .dir = dir };
	struct image_blob top = put_manifest(&a, dir, ARCHITECTURE, NULL, 0);
	const char *entry = describe(&a, put_manifest(&a, dir, "vax", NULL, 0), ""), *many = entry;

	for (int i = 0; i <= LIMIT_IMAGE_INDEX_DEPTH; i++) {
		CHECK_OK(image_select_run(&s, top.digest));
		top = put_index(&a, dir, describe(&a, top, ""), NULL);
	}
	CHECK_ERR(image_select_run(&s, top.digest), ERR_TOO_LARGE);
	for (int i = 0; i < LIMIT_IMAGE_INDEX_DOCUMENTS; i++)
		many = arena_printf(&a, "%s,%s", many, entry);
	top = put_index(&a, dir, many, NULL);
	CHECK_ERR(image_select_run(&s, top.digest), ERR_TOO_LARGE);
}

static struct image_blob put_layer(const char *dir, const struct layer_entry *entries, size_t count)
{
	scoped_free char *file = path_in_test_dir("layer.tar");
	scoped_buf content = { 0 };

	layer_file_write(file, entries, count);
	CHECK_OK(file_read(file, 1 << 20, &content));
	return put_blob(dir, buf_bytes(&content));
}

static struct image_config install(struct arena *a, const char *dir,
				   const struct image_blob *layers, size_t count)
{
	static const bool go_on = false;
	const struct image_blob manifest = put_manifest(a, dir, ARCHITECTURE, layers, count);
	struct image_install in = { .dir = dir, .manifest = manifest.digest, .cancel = &go_on };
	struct image_config c;
	struct bytes text;

	CHECK_OK(image_install(&in));
	CHECK_OK(image_blob_read(a, dir, in.config, IMAGE_DOCUMENT_MAX, &text));
	CHECK_OK(image_config_parse(a, text, &c));
	return c;
}

/* Looks at a path in a container of the image. st_mode 0: it does not exist. */
static struct stat look_at(const char *dir, const struct image_config *c, const char *name)
{
	scoped_free char *rootfs = NULL, *path = NULL;
	struct stat st = { 0 };

	CHECK_OK(image_rootfs_mount(dir, c, "c1", "", NULL, true, &rootfs));
	path = mem_printf("%s/%s", rootfs, name);
	if (lstat(path, &st) != 0)
		st.st_mode = 0;
	CHECK_OK(image_rootfs_remove(dir, "c1"));
	return st;
}

TEST(image_layers, a_shared_layer_takes_its_directories_from_each_base)
{
	static const struct layer_entry bases[] = {
		{ "srv", AE_IFDIR, .owner = 11 },
		{ "srv", AE_IFDIR, .owner = 22 },
		{ "srv", AE_IFLNK, "/" },
	};
	static const struct layer_entry shared = { "srv/file", AE_IFREG, .text = "x" };
	scoped_arena a = { 0 };
	const char *dir = open_store(&a);
	struct image_config images[ARRAY_SIZE(bases)];

	test_need_root();
	for (size_t i = 0; i < ARRAY_SIZE(bases); i++) {
		const struct image_blob layers[] = { put_layer(dir, &bases[i], 1),
						     put_layer(dir, &shared, 1) };

		images[i] = install(&a, dir, layers, 2);
	}
	CHECK_INT(look_at(dir, &images[0], "srv").st_uid, 11);
	CHECK_INT(look_at(dir, &images[1], "srv").st_uid, 22);
	CHECK(S_ISLNK(look_at(dir, &images[2], "srv").st_mode));
	CHECK(S_ISREG(look_at(dir, &images[2], "file").st_mode));
}

TEST(image_layers, a_blob_is_kept_until_its_last_use)
{
	static const struct layer_entry file = { "a", AE_IFREG }, gone = { ".wh.a", AE_IFREG };
	scoped_arena a = { 0 };
	const char *dir = open_store(&a);
	const struct image_blob layers[] = { put_layer(dir, &file, 1), put_layer(dir, &gone, 1),
					     put_layer(dir, &file, 1) };
	struct image_config c;

	test_need_root();
	c = install(&a, dir, layers, 3);
	CHECK(S_ISREG(look_at(dir, &c, "a").st_mode));
	CHECK(!image_blob_has(dir, layers[0].digest));
}

TEST(image_layers, layers_named_by_diff_id_serve_until_the_next_pull)
{
	static const struct layer_entry base = { "base", AE_IFREG }, top = { "top", AE_IFREG };
	scoped_arena a = { 0 };
	const char *dir = open_store(&a);
	const struct image_blob blobs[] = { put_layer(dir, &base, 1), put_layer(dir, &top, 1) };
	scoped_free char *now = NULL, *earlier = image_layer_path(dir, blobs[1].digest);
	struct image_layers chain, found;
	struct image_config c;

	test_need_root();
	c = install(&a, dir, blobs, 2);
	image_layers_chain(&c, &chain);
	now = image_layer_path(dir, chain.ids[1]);
	CHECK(rename(now, earlier) == 0);
	CHECK(image_layers_find(dir, &c, &found));
	CHECK_STR(found.ids[1], blobs[1].digest);
	CHECK(S_ISREG(look_at(dir, &c, "top").st_mode));
	put_layer(dir, &top, 1);
	install(&a, dir, blobs, 2);
	CHECK(image_layers_find(dir, &c, &found));
	CHECK_STR(found.ids[1], chain.ids[1]);
}

TEST(image_volume, is_a_copy_that_follows_no_link)
{
	static const struct layer_entry entries[] = {
		{ "srv/db", AE_IFDIR, .owner = 70 },
		{ "srv/db/a/file", AE_IFREG, .text = "text", .owner = 71 },
		{ "srv/db/again", 0, "srv/db/a/file", .owner = 71 },
		{ "srv/db/out", AE_IFLNK, "/etc" },
		{ "srv/db/pipe", AE_IFIFO },
	};
	scoped_arena a = { 0 };
	const char *dir = open_store(&a), *to = arena_printf(&a, "%s/copy", test_dir());
	const struct image_blob layer = put_layer(dir, entries, ARRAY_SIZE(entries));
	scoped_free char *root = image_layer_path(dir, layer.digest);
	struct stat st;

	test_need_root();
	install(&a, dir, &layer, 1);
	CHECK_OK(image_volume_create(arena_printf(&a, "%s/srv/db", root), to, ""));
	CHECK(lstat(to, &st) == 0 && st.st_uid == 70 && st.st_mode == (S_IFDIR | 0640));
	CHECK(lstat(arena_printf(&a, "%s/again", to), &st) == 0 && st.st_uid == 71 &&
	      st.st_nlink == 2);
	CHECK_STR(file_read_text(&a, arena_printf(&a, "%s/a/file", to), 10), "text");
	CHECK(lstat(arena_printf(&a, "%s/out", to), &st) == 0 && S_ISLNK(st.st_mode));
	CHECK(lstat(arena_printf(&a, "%s/pipe", to), &st) == 0 && S_ISFIFO(st.st_mode));
}
