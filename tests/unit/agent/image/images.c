/* SPDX-License-Identifier: Apache-2.0 */
/* agent/runtime/image: import of archives, mounts, removal, and restarts. Needs root. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "agent/storage/disk/remove.h"
#include "agent/runtime/image/collect_step.h"
#include "agent/runtime/image/image.h"
#include "agent/runtime/image/image_archive.h"
#include "agent/runtime/image/image_index.h"
#include "agent/runtime/image/image_library.h"
#include "agent/runtime/image/image_unpack.h"
#include "base/architecture.h"
#include "base/os/file.h"
#include "net/loop/loop.h"
#include "tests/lib/fake_client.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/image/layer_file.h"
#include "tests/unit/root.h"

static const char *const names[] = { "registry.example/hello:1", "hello", NULL };
static const struct image_file files[] = {
	{ .path = "etc", .mode = 0755 },
	{ .path = "etc/hello", .text = "hello\n", .mode = 0644 },
	{ .path = "hi", .link = "etc/hello" },
};
static const char *const command[] = { "/hello", NULL };
static const struct image_build hello = {
	.names = names, .files = files, .file_count = ARRAY_SIZE(files), .command = command
};

static uint64_t file_hash(const char *path)
{
	scoped_fd fd = open(path, O_RDONLY);
	uint64_t hash = 0;
	uint8_t c[4096];
	ssize_t n;

	while ((n = read(fd, c, sizeof(c))) > 0) {
		for (ssize_t i = 0; i < n; i++)
			hash = hash * 31 + c[i];
	}
	return hash;
}

TEST(image_archive, the_same_files_give_the_same_archive)
{
	scoped_free char *one = path_in_test_dir("one.tar");
	scoped_free char *two = path_in_test_dir("two.tar");

	CHECK_OK(image_archive_write(one, &hello));
	CHECK_OK(image_archive_write(two, &hello));
	CHECK(file_hash(one) == file_hash(two));
}

static const struct config_agent default_keys = { .images_high_percent = 85,
						  .images_low_percent = 80,
						  .image_age_min_ms = 120000 };

struct run {
	struct world *w;
	struct loop *loop;
	struct fake_clock clock;
	struct fake_client client;
	struct pod_images *images;
	bool ready, done, closed;
	size_t images_when_ready; /* At the first call. */
	struct err *error;
	char image_id[256], reason[64];
	struct pod_image_request request;
	struct pod_rootfs_request rootfs;
	char rootfs_path[4096];
	char *dir, *archives;
};

static void on_ready(void *data)
{
	struct run *r = data;
	struct image_view views[4];

	if (!r->ready)
		r->images_when_ready = images_list(r->images, views, ARRAY_SIZE(views));
	r->ready = true;
}

static void on_closed(void *data)
{
	((struct run *)data)->closed = true;
}

static void settle(struct run *r)
{
	for (int i = 0; i < 50; i++) {
		world_run_until(r->w, world_now_ms(r->w) + 20);
		while (fake_client_step(&r->client))
			;
	}
}

static void begin(struct run *r)
{
	struct images_config config;

	test_need_root();
	/* If an import fails, the pull that follows must not reach a real registry. */
	CHECK(setenv("https_proxy", "http://127.0.0.1:1", 1) == 0);
	CHECK(setenv("no_proxy", "127.0.0.1", 1) == 0);
	memset(r, 0, sizeof(*r));
	r->dir = path_in_test_dir("images");
	r->archives = path_in_test_dir("archives");
	r->w = world_new(test_seed());
	r->loop = world_loop_new(r->w, "test");
	fake_clock_init(&r->clock, test_seed());
	fake_client_init(&r->client, &r->clock);
	config = (struct images_config){ .loop = r->loop,
					 .keys = &default_keys,
					 .client = &r->client.client,
					 .dir = r->dir,
					 .archives_dir = r->archives };
	CHECK_OK(images_open(&config, on_ready, r, &r->images));
}

static void end(struct run *r)
{
	images_close(r->images, on_closed, r);
	settle(r);
	CHECK(r->closed);
	free(r->dir);
	free(r->archives);
	fake_client_deinit(&r->client);
	fake_clock_deinit(&r->clock);
	world_free(r->w);
}

static void on_ensured(struct pod_image_request *q, struct err *e)
{
	struct run *r = container_of(q, struct run, request);

	r->done = true;
	r->error = e;
	snprintf(r->image_id, sizeof(r->image_id), "%s", q->image_id != NULL ? q->image_id : "");
	snprintf(r->reason, sizeof(r->reason), "%s", q->reason != NULL ? q->reason : "");
}

static void ensure(struct run *r, const char *image, const char *policy)
{
	static struct value pod;

	pod = value_object();
	err_free(r->error);
	r->error = NULL;
	r->done = false;
	r->request = (struct pod_image_request){
		.done = on_ensured, .pod = &pod, .image = image, .policy = policy
	};
	r->images->ops->ensure(r->images, &r->request);
	CHECK(!r->done);
	settle(r);
	CHECK(r->done);
}

static void on_mounted(struct pod_rootfs_request *q, struct err *e)
{
	struct run *r = container_of(q, struct run, rootfs);

	r->done = true;
	CHECK_OK(e);
	if (q->rootfs != NULL) {
		snprintf(r->rootfs_path, sizeof(r->rootfs_path), "%s", q->rootfs);
		CHECK_STR(q->config.command[0], "/hello");
	}
}

static void rootfs(struct run *r, bool mount)
{
	r->done = false;
	r->rootfs = (struct pod_rootfs_request){ .done = on_mounted,
						 .image_id = r->image_id,
						 .container_id = "c1" };
	if (mount)
		r->images->ops->mount(r->images, &r->rootfs);
	else
		r->images->ops->unmount(r->images, &r->rootfs);
	settle(r);
	CHECK(r->done);
}

TEST(images, a_provided_image_is_mounted_and_survives_a_restart)
{
	scoped_free char *archives = path_in_test_dir("archives");
	scoped_free char *archive = path_in_test_dir("archives/hello.tar");
	char path[4200];
	struct run r;

	CHECK(mkdir(archives, 0755) == 0);
	CHECK_OK(image_archive_write(archive, &hello));
	begin(&r);
	settle(&r);
	CHECK(r.ready);
	ensure(&r, "hello", "Always");
	CHECK_OK(r.error);
	CHECK(!r.request.pulled);
	CHECK(strncmp(r.image_id, "docker.io/library/hello@sha256:", 31) == 0);
	rootfs(&r, true);
	snprintf(path, sizeof(path), "%s/hi", r.rootfs_path);
	CHECK(access(path, R_OK) == 0);
	end(&r);

	begin(&r); /* The archive is known, so nothing is unpacked again. */
	settle(&r);
	ensure(&r, "registry.example/hello:1", "Never");
	CHECK_OK(r.error);
	rootfs(&r, true);
	CHECK(access(path, R_OK) == 0);
	rootfs(&r, false);
	CHECK(access(r.rootfs_path, F_OK) != 0);
	rootfs(&r, false); /* Removing an absent root file system succeeds. */
	end(&r);
}

static void on_reclaimed(void *data)
{
	*(bool *)data = true;
}

static void reclaim(struct run *r)
{
	bool done = false;

	images_reclaim(r->images, on_reclaimed, &done);
	CHECK(!done);
	settle(r);
	CHECK(done);
}

/* Replaces texts of the same length. */
static void edit_index(const char *was, const char *is)
{
	scoped_free char *file = path_in_test_dir("images/images.json");
	char text[65536];
	int fd = open(file, O_RDWR);
	ssize_t n = read(fd, text, sizeof(text));

	CHECK(n > 0);
	for (char *at; (at = memmem(text, (size_t)n, was, strlen(was))) != NULL;)
		memcpy(at, is, strlen(is));
	CHECK(pwrite(fd, text, (size_t)n, 0) == n);
	close(fd);
}

/* Rewrites the index so that the images appear to be pulled, not provided. */
static void forget_archives(void)
{
	edit_index("\"provided\":true", "\"provided\":null");
}

static void check_removal_of_an_archive(bool by_earlier_version)
{
	scoped_free char *archives = path_in_test_dir("archives");
	scoped_free char *kept = path_in_test_dir("archives/kept.tar");
	scoped_free char *removed = path_in_test_dir("archives/removed.tar");
	struct image_build other = hello;
	struct run r;

	other.names = (const char *const[]){ "other:1", NULL };
	other.file_count = 2;
	CHECK(mkdir(archives, 0755) == 0);
	CHECK_OK(image_archive_write(kept, &hello));
	CHECK_OK(image_archive_write(removed, &other));
	begin(&r);
	settle(&r);
	end(&r);
	if (by_earlier_version)
		edit_index("\"digests\"", "\"unknown\"");

	CHECK(unlink(removed) == 0 && symlink("on-a-disk-that-is-not-mounted", removed) == 0);
	begin(&r);
	settle(&r);
	reclaim(&r);
	ensure(&r, "other:1", "Never");
	CHECK_OK(r.error);
	end(&r);

	CHECK(unlink(removed) == 0);
	begin(&r);
	settle(&r);
	ensure(&r, "other:1", "Always"); /* No registry may have it. */
	CHECK_OK(r.error);
	end(&r);

	begin(&r);
	settle(&r);
	reclaim(&r);
	ensure(&r, "other:1", "Never");
	CHECK_STR(r.reason, "ErrImageNeverPull");
	ensure(&r, "hello", "Never");
	CHECK_OK(r.error);
	end(&r);
}

TEST(images, only_an_archive_that_exists_pins_its_images)
{
	check_removal_of_an_archive(false);
}

TEST(images, an_archive_that_an_earlier_version_has_read_can_be_removed)
{
	check_removal_of_an_archive(true);
}

TEST(images, a_full_disk_removes_unused_images)
{
	scoped_free char *archives = path_in_test_dir("archives");
	scoped_free char *archive = path_in_test_dir("archives/hello.tar");
	struct run r;

	CHECK(mkdir(archives, 0755) == 0);
	CHECK_OK(image_archive_write(archive, &hello));
	begin(&r);
	settle(&r);
	ensure(&r, "hello", "Never");
	rootfs(&r, true);
	reclaim(&r);
	ensure(&r, "hello", "Never");
	CHECK_OK(r.error);
	end(&r);
	forget_archives();

	begin(&r);
	settle(&r);
	reclaim(&r);
	ensure(&r, "hello", "Never");
	CHECK_OK(r.error); /* Its container still exists. */
	rootfs(&r, false);
	end(&r);

	begin(&r);
	settle(&r);
	reclaim(&r);
	ensure(&r, "hello", "Never");
	CHECK_STR(r.reason, "ErrImageNeverPull");
	images_reclaim(r.images, on_reclaimed, NULL); /* No caller waits any more. */
	images_reclaim(r.images, NULL, NULL);
	err_free(r.error);
	end(&r);
}

TEST(images, the_ages_decide_which_unused_image_may_go)
{
	static const struct {
		int64_t min_ms, max_ms;
		struct unused_image image;
		bool needs_space, is_removable;
	} rows[] = {
		{ 100, 0, { 1000000, true }, false, false },
		{ 100, 0, { 99, true }, true, false },
		{ 100, 0, { 100, true }, true, true },
		{ 100, 0, { 0, false }, true, true },
		{ 100, 500, { 500, true }, false, false },
		{ 100, 500, { 501, true }, false, true },
		{ 100, 500, { 499, false }, false, false },
		{ 100, 500, { 501, false }, false, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct config_agent keys = { .image_age_min_ms = rows[i].min_ms,
						   .image_age_max_ms = rows[i].max_ms };

		CHECK_INT(image_is_removable(&keys, rows[i].image, rows[i].needs_space),
			  rows[i].is_removable);
	}
}

static size_t collect_after(struct run *r, uint64_t ms)
{
	struct image_view views[4];

	world_run_until(r->w, world_now_ms(r->w) + ms);
	images_collect(r->images);
	settle(r);
	return images_list(r->images, views, ARRAY_SIZE(views));
}

TEST(images, an_image_goes_after_the_maximum_age_since_its_last_use)
{
	const uint64_t hour_ms = 3600000;
	const struct config_agent without_age = { .images_high_percent = 100 };
	const struct config_agent with_age = { .images_high_percent = 100,
					       .image_age_max_ms = (int64_t)hour_ms };
	scoped_free char *archives = path_in_test_dir("archives");
	scoped_free char *archive = path_in_test_dir("archives/hello.tar");
	struct run r;

	CHECK(mkdir(archives, 0755) == 0);
	CHECK_OK(image_archive_write(archive, &hello));
	begin(&r);
	settle(&r);
	images_reconfigure(r.images, &with_age);
	CHECK_INT(collect_after(&r, 2 * hour_ms), 1); /* Its archive is still provided. */
	end(&r);
	forget_archives();

	begin(&r);
	settle(&r);
	images_reconfigure(r.images, &with_age);
	CHECK_INT(collect_after(&r, hour_ms / 2), 1); /* The age began with this start. */
	ensure(&r, "hello", "Never");
	rootfs(&r, true);
	CHECK_INT(collect_after(&r, 2 * hour_ms), 1);
	rootfs(&r, false);
	CHECK_INT(collect_after(&r, hour_ms / 2), 1);
	images_reconfigure(r.images, &without_age);
	CHECK_INT(collect_after(&r, hour_ms), 1);
	images_reconfigure(r.images, &with_age);
	CHECK_INT(collect_after(&r, 0), 0);
	end(&r);
}

static size_t count_blobs(void)
{
	scoped_free char *pattern = path_in_test_dir("images/blobs/*");
	glob_t found;
	size_t count;

	CHECK(glob(pattern, 0, NULL, &found) == 0);
	count = found.gl_pathc;
	globfree(&found);
	return count;
}

TEST(images, shared_layers_outlast_a_restart_but_not_a_full_disk)
{
	scoped_free char *archives = path_in_test_dir("archives");
	scoped_free char *archive = path_in_test_dir("archives/hello.tar");
	scoped_free char *dir = path_in_test_dir("images");
	scoped_free char *index = path_in_test_dir("images/images.json");
	struct run r;

	CHECK(mkdir(archives, 0755) == 0 && mkdir(dir, 0700) == 0);
	CHECK_OK(file_write(index, BYTES_STR("{\"shares\":true}"), 0600));
	CHECK_OK(image_archive_write(archive, &hello));
	begin(&r);
	settle(&r);
	end(&r);

	begin(&r);
	settle(&r);
	CHECK(count_blobs() == 3);
	reclaim(&r);
	CHECK(count_blobs() == 2);
	ensure(&r, "hello", "Never");
	CHECK_OK(r.error);
	end(&r);
}

/* Adds another image with the manifest of the first one: its index has another digest, as after
 * a tag was pushed again for other platforms. */
static void add_index_of_same_manifest(void)
{
	scoped_free char *file = path_in_test_dir("images/images.json");
	scoped_arena a = { 0 };
	scoped_buf text = { 0 }, more = { 0 };
	struct image_index x = { 0 };
	struct image like;
	struct image_ref ref;
	int fd = open(file, O_RDWR);
	ssize_t n = read(fd, buf_reserve(&text, 65536), 65536);

	CHECK(n > 0);
	text.len = (size_t)n;
	CHECK_OK(image_index_parse(&x, buf_bytes(&text)));
	like = *x.items[0];
	memset(like.digest + strlen("sha256:"), '1', 64);
	CHECK_OK(image_ref_parse(&a, "other:1", &ref));
	image_index_put(&x, &ref, &like);
	CHECK_INT(x.count, 2);
	image_index_format(&x, &more);
	CHECK(pwrite(fd, more.data, more.len, 0) == (ssize_t)more.len);
	close(fd);
	image_index_deinit(&x);
}

TEST(images, removal_keeps_shared_layers)
{
	scoped_free char *archives = path_in_test_dir("archives");
	scoped_free char *archive = path_in_test_dir("archives/hello.tar");
	struct run r;

	CHECK(mkdir(archives, 0755) == 0);
	CHECK_OK(image_archive_write(archive, &hello));
	begin(&r);
	settle(&r);
	ensure(&r, "hello", "Never");
	rootfs(&r, true);
	end(&r);
	forget_archives();
	add_index_of_same_manifest();

	begin(&r);
	settle(&r);
	reclaim(&r);
	ensure(&r, "other:1", "Never");
	CHECK_STR(r.reason, "ErrImageNeverPull");
	err_free(r.error);
	r.error = NULL;
	end(&r);

	begin(&r);
	settle(&r);
	ensure(&r, "hello", "Never");
	CHECK_OK(r.error);
	rootfs(&r, false);
	end(&r);
}

/* Named like the layers of this version. */
#define LAYER "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

TEST(images, remains_of_failed_pulls_are_removed)
{
	scoped_free char *archives = path_in_test_dir("archives");
	scoped_free char *blob = path_in_test_dir("images/blobs/" LAYER);
	scoped_free char *layer = path_in_test_dir("images/l/" LAYER);
	struct run r;

	CHECK(mkdir(archives, 0755) == 0);
	begin(&r);
	settle(&r);
	CHECK(mkdir(layer, 0755) == 0);
	CHECK(mkdir(blob, 0755) == 0);
	reclaim(&r);
	CHECK(access(blob, F_OK) != 0);
	CHECK(access(layer, F_OK) != 0);
	end(&r);
}

static void restart(struct run *r)
{
	end(r);
	begin(r);
	settle(r);
}

static void rename_layer(const char *to)
{
	scoped_free char *layers = path_in_test_dir("images/l");
	DIR *d = opendir(layers);
	struct dirent *e;

	CHECK(d != NULL);
	while ((e = readdir(d)) != NULL && e->d_name[0] == '.')
		;
	CHECK(e != NULL && renameat(dirfd(d), e->d_name, dirfd(d), to) == 0);
	closedir(d);
}

/* Simulates an earlier version of the agent with other names for layers. Its images are
 * incomplete and are imported again, while its containers keep running on their mounts. */
TEST(images, mounted_layers_are_kept_whatever_their_names)
{
	static const char *const directories[] = { LAYER, "0123456789" };
	scoped_free char *archives = path_in_test_dir("archives");
	scoped_free char *archive = path_in_test_dir("archives/hello.tar");
	scoped_free char *noted = path_in_test_dir("images/c/c1/layers");
	char path[4200];
	struct run r;

	CHECK(mkdir(archives, 0755) == 0);
	CHECK_OK(image_archive_write(archive, &hello));
	begin(&r);
	settle(&r);
	for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
		scoped_free char *layer = mem_printf("%s/l/%s", r.dir, directories[i]);
		scoped_free char *line = mem_printf("%s\n", directories[i]);

		ensure(&r, "hello", "Never");
		CHECK_OK(r.error);
		rootfs(&r, true);
		snprintf(path, sizeof(path), "%s/hi", r.rootfs_path);
		rename_layer(directories[i]);
		if (strcmp(directories[i], LAYER) == 0)
			CHECK_OK(file_write(noted, BYTES_STR(line), 0600));
		for (int n = 0; n < 3; n++) {
			restart(&r);
			CHECK(access(layer, F_OK) == 0);
			CHECK(access(path, R_OK) == 0);
			ensure(&r, "hello", "Never");
			CHECK_OK(r.error);
		}
		reclaim(&r); /* The disk is full, so another unused image would be removed. */
		CHECK(access(path, R_OK) == 0);
		rootfs(&r, false);
		restart(&r);
		/* Files with unknown names are not removed. */
		CHECK((access(layer, F_OK) == 0) == (strcmp(directories[i], LAYER) != 0));
	}
	end(&r);
}

TEST(images, a_node_with_images_is_ready_during_an_import)
{
	scoped_free char *archives = path_in_test_dir("archives");
	scoped_free char *first = path_in_test_dir("archives/hello.tar");
	scoped_free char *second = path_in_test_dir("archives/more.TAR.GZ");
	struct image_build more = hello;
	struct run r;

	CHECK(mkdir(archives, 0755) == 0);
	CHECK_OK(image_archive_write(first, &hello));
	begin(&r);
	settle(&r);
	CHECK_INT(r.images_when_ready, 1);
	end(&r);
	more.names = (const char *const[]){ "more:1", NULL };
	more.file_count = 1;
	CHECK_OK(image_archive_write(second, &more));
	begin(&r);
	ensure(&r, "more:1", "Never");
	CHECK_OK(r.error);
	CHECK_INT(r.images_when_ready, 1);
	end(&r);
}

TEST(images, a_damaged_provided_image_is_imported_again)
{
	scoped_free char *archives = path_in_test_dir("archives");
	scoped_free char *archive = path_in_test_dir("archives/hello.tar");
	scoped_free char *layers = path_in_test_dir("images/l");
	struct run r;

	CHECK(mkdir(archives, 0755) == 0);
	CHECK_OK(image_archive_write(archive, &hello));
	begin(&r);
	settle(&r);
	end(&r);
	CHECK_OK(disk_remove(layers));
	begin(&r);
	settle(&r);
	ensure(&r, "hello", "Never");
	CHECK_OK(r.error);
	end(&r);
}

/* Writes an archive like `docker save` before Docker 25: two images that share a layer through a
 * link. */
static void write_docker_archive(const char *file)
{
	static const struct layer_entry layer[] = { { "hi", AE_IFREG, NULL, "hi" } };
	static const char config[] = "{\"architecture\":\"%s\",\"os\":\"linux\",\"config\":{"
				     "\"Cmd\":[\"/hello\"]},\"rootfs\":{"
				     "\"type\":\"layers\",\"diff_ids\":[\"sha256:%s\"]}}";
	static const char manifest[] =
		"[{\"Config\":\"c.json\",\"RepoTags\":[\"hello:1\",\"registry.example/"
		"hello:2\"],\"Layers\":"
		"[\"aa/layer.tar\"]},{\"Config\":\"c.json\",\"RepoTags\":[\"hello:3\"],\"Layers\":"
		"[\"bb/layer.tar\"]}]";
	scoped_free char *layer_file = path_in_test_dir("docker-layer.tar");
	scoped_free char *text = NULL;
	uint8_t data[65536], hash[32];
	char hex[65];
	ssize_t n;
	int fd;

	layer_file_write(layer_file, layer, 1);
	fd = open(layer_file, O_RDONLY);
	n = read(fd, data, sizeof(data));
	close(fd);
	CHECK(n > 0 && n < (ssize_t)sizeof(data));
	EVP_Digest(data, (size_t)n, hash, NULL, EVP_sha256(), NULL);
	for (size_t i = 0; i < sizeof(hash); i++)
		snprintf(hex + 2 * i, 3, "%02x", hash[i]);
	text = mem_printf(config, ARCHITECTURE, hex);
	layer_file_write(file,
			 (const struct layer_entry[]){
				 { "aa/VERSION", AE_IFREG, NULL, "1.0" },
				 { "aa/layer.tar", AE_IFREG, NULL, (const char *)data, (size_t)n },
				 { "bb/layer.tar", AE_IFLNK, "../aa/layer.tar", NULL },
				 { "c.json", AE_IFREG, NULL, text },
				 { "manifest.json", AE_IFREG, NULL, manifest },
			 },
			 5);
}

static size_t entries_of(const char *path)
{
	DIR *d = opendir(path);
	struct dirent *e;
	size_t n = 0;

	CHECK(d != NULL);
	while ((e = readdir(d)) != NULL)
		n += e->d_name[0] != '.';
	closedir(d);
	return n;
}

TEST(images, imports_docker_archives_and_removes_unused_files)
{
	scoped_free char *archives = path_in_test_dir("archives");
	scoped_free char *archive = path_in_test_dir("archives/old.tar");
	scoped_free char *blobs = path_in_test_dir("images/blobs");
	scoped_free char *layers = path_in_test_dir("images/l");
	scoped_free char *orphan = path_in_test_dir("images/l/" LAYER);
	static const char *const tags[] = { "hello:1", "registry.example/hello:2", "hello:3" };
	char first[256];
	struct run r;

	CHECK(mkdir(archives, 0755) == 0);
	write_docker_archive(archive);
	begin(&r);
	settle(&r);
	for (size_t i = 0; i < ARRAY_SIZE(tags); i++) {
		ensure(&r, tags[i], "IfNotPresent");
		CHECK_OK(r.error);
		if (i == 0)
			snprintf(first, sizeof(first), "%s", strchr(r.image_id, '@'));
		CHECK_STR(strchr(r.image_id, '@'), first);
	}
	rootfs(&r, true);
	rootfs(&r, false);
	end(&r);
	/* Includes the unused file VERSION. */
	CHECK(entries_of(layers) == 1 && entries_of(blobs) == 3);
	CHECK(mkdir(orphan, 0755) == 0);
	begin(&r);
	settle(&r);
	CHECK(entries_of(layers) == 1 && entries_of(blobs) == 2);
	ensure(&r, "hello:3", "Never");
	CHECK_OK(r.error);
	end(&r);
}

TEST(images, failures_have_the_reasons_of_kubelet)
{
	struct run r;

	begin(&r);
	ensure(&r, "Not A Name", "Always");
	CHECK_STR(r.reason, "InvalidImageName");
	CHECK_STR(r.error->message,
		  "Failed to apply default image tag \"Not A Name\": couldn't parse image name "
		  "\"Not A Name\": invalid reference format: repository name (library/Not A Name) "
		  "must be lowercase");
	ensure(&r, "nothing:1", "Never");
	CHECK_STR(r.reason, "ErrImageNeverPull");
	CHECK_STR(r.error->message,
		  "Container image \"nothing:1\" is not present with pull policy of Never");
	/* The name server is missing or the connection is refused: UNAVAILABLE in either case. */
	ensure(&r, "127.0.0.1:1/nothing:1", "IfNotPresent");
	CHECK_STR(r.reason, "ErrImagePull");
	CHECK(strstr(r.error->message, "failed to pull and unpack image \"127.0.0.1:1/nothing:1\": "
				       "failed to resolve reference \"127.0.0.1:1/nothing:1\": ") ==
	      r.error->message);
	err_free(r.error);
	end(&r);
}
