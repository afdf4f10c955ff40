/* SPDX-License-Identifier: Apache-2.0 */
/* agent/image: images in the store, from their documents to their root file systems. Needs root. */
#include <sys/stat.h>
#include <unistd.h>

#include "agent/image/image_library.h"
#include "agent/image/image_select.h"
#include "base/architecture.h"
#include "base/file.h"
#include "base/limits.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/layer_file.h"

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
