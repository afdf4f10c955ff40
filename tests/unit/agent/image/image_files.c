/* SPDX-License-Identifier: Apache-2.0 */
/* agent/runtime/image: layers, archives and root file systems on a real file system. Needs root. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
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
#include "agent/storage/disk/usage.h"
#include "base/os/file.h"
#include "agent/runtime/image/image.h"
#include "agent/runtime/image/image_archive.h"
#include "agent/runtime/image/image_index.h"
#include "agent/runtime/image/image_library.h"
#include "agent/runtime/image/image_unpack.h"
#include "base/os/file.h"
#include "base/os/processes.h"
#include "net/loop/loop.h"
#include "tests/lib/fake_client.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/image/layer_file.h"
#include "tests/unit/root.h"

static const bool go_on = false;

static struct err *give_below(void *below, struct image_below *ret)
{
	*ret = *(const struct image_below *)below;
	return NULL;
}

static struct err *unpack_file(const char *file, const char *dir, const struct image_below *below,
			       const char *diff_id, const bool *cancel)
{
	scoped_fd blob = open(file, O_RDONLY), directory = open(dir, O_RDONLY | O_DIRECTORY);

	return image_unpack(&(struct image_unpack){ blob, directory, diff_id, cancel,
						    below != NULL ? give_below : NULL,
						    (void *)below });
}

static struct err *unpack_entries(const struct layer_entry *entries, size_t count, const char *dir)
{
	scoped_free char *file = path_in_test_dir("layer.tar");

	layer_file_write(file, entries, count);
	CHECK(mkdir(dir, 0755) == 0);
	return unpack_file(file, dir, NULL, NULL, &go_on);
}

TEST(image_unpack, converts_files_links_and_whiteouts_for_overlayfs)
{
	static const struct layer_entry entries[] = {
		{ "etc", AE_IFDIR, NULL, NULL },
		{ "etc/motd", AE_IFREG, NULL, "hello" },
		{ "bin", AE_IFLNK, "usr/bin", NULL },
		{ "usr/bin/tool", AE_IFREG, NULL, "tool" },
		{ "bin/other", AE_IFREG, NULL, "through the link" },
		{ "etc/.wh.passwd", AE_IFREG, NULL, NULL },
		{ "var/.wh..wh..opq", AE_IFREG, NULL, NULL },
		{ "etc/motd", AE_IFREG, NULL, "again" },
	};
	scoped_free char *dir = path_in_test_dir("layer");
	char text[32] = { 0 }, path[4096];
	struct stat st;
	int fd;

	test_need_root();
	CHECK_OK(unpack_entries(entries, ARRAY_SIZE(entries), dir));
	snprintf(path, sizeof(path), "%s/etc/motd", dir);
	fd = open(path, O_RDONLY);
	CHECK(read(fd, text, sizeof(text)) == 5);
	close(fd);
	CHECK_STR(text, "again");
	CHECK(stat(path, &st) == 0 && (st.st_mode & 07777) == 0640);
	snprintf(path, sizeof(path), "%s/usr/bin/other", dir);
	CHECK(access(path, F_OK) == 0);
	snprintf(path, sizeof(path), "%s/etc/passwd", dir);
	CHECK(lstat(path, &st) == 0 && S_ISCHR(st.st_mode) && st.st_rdev == makedev(0, 0));
	snprintf(path, sizeof(path), "%s/var", dir);
	CHECK(getxattr(path, "trusted.overlay.opaque", text, sizeof(text)) == 1 && text[0] == 'y');
}

/* Some builders write entries without their parent directories. */
TEST(image_unpack, an_unlisted_directory_keeps_its_lower_attributes)
{
	static const struct layer_entry entries[] = {
		{ "tmp/x", AE_IFREG, NULL, "x" },         { "bin/tool", AE_IFREG, NULL, "tool" },
		{ "bin/more/tool", AE_IFREG, NULL, "t" }, { "gone/x", AE_IFREG, NULL, "x" },
		{ "hidden/in/x", AE_IFREG, NULL, "x" },   { "loop/x", AE_IFREG, NULL, "x" },
	};
	scoped_free char *file = path_in_test_dir("layer.tar"), *dir = path_in_test_dir("layer"),
			 *lower = path_in_test_dir("lower"), *middle = path_in_test_dir("middle");
	char path[4096];
	struct stat st;
	int fds[2];
	const struct image_below below = { fds, 2 };
	const struct {
		const char *path;
		mode_t mode;
	} wanted[] = {
		{ "tmp", S_IFDIR | 01777 },
		{ "tmp/x", S_IFREG | 0640 },
		{ "usr/bin", S_IFDIR | 0711 },
		{ "usr/bin/tool", S_IFREG | 0640 },
		{ "usr/bin/more/tool", S_IFREG | 0640 },
		{ "gone", S_IFDIR | 0755 },
		{ "hidden/in", S_IFDIR | 0755 },
	};

	test_need_root();
	CHECK(mkdir(dir, 0755) == 0 && mkdir(lower, 0755) == 0 && mkdir(middle, 0755) == 0);
	fds[0] = open(middle, O_RDONLY | O_DIRECTORY);
	fds[1] = open(lower, O_RDONLY | O_DIRECTORY);
	CHECK(mkdirat(fds[1], "tmp", 0755) == 0 && fchmodat(fds[1], "tmp", 01777, 0) == 0);
	CHECK(fchownat(fds[1], "tmp", 7, 8, 0) == 0);
	CHECK(mkdirat(fds[1], "usr", 0755) == 0 && mkdirat(fds[1], "usr/bin", 0711) == 0);
	CHECK(symlinkat("/usr/bin", fds[1], "bin") == 0);
	/* A layer in between removes or recreates the directory. */
	CHECK(mkdirat(fds[1], "gone", 0700) == 0);
	CHECK(mknodat(fds[0], "gone", S_IFCHR, makedev(0, 0)) == 0);
	CHECK(mkdirat(fds[1], "hidden", 0700) == 0 && mkdirat(fds[1], "hidden/in", 0700) == 0);
	CHECK(mkdirat(fds[0], "hidden", 0755) == 0);
	snprintf(path, sizeof(path), "%s/hidden", middle);
	CHECK(setxattr(path, "trusted.overlay.opaque", "y", 1, 0) == 0);
	layer_file_write(file, entries, ARRAY_SIZE(entries) - 1);
	CHECK_OK(unpack_file(file, dir, &below, NULL, &go_on));
	for (size_t i = 0; i < ARRAY_SIZE(wanted); i++) {
		snprintf(path, sizeof(path), "%s/%s", dir, wanted[i].path);
		CHECK(lstat(path, &st) == 0);
		CHECK_INT(st.st_mode, wanted[i].mode);
	}
	snprintf(path, sizeof(path), "%s/tmp", dir);
	CHECK(lstat(path, &st) == 0 && st.st_uid == 7 && st.st_gid == 8);
	snprintf(path, sizeof(path), "%s/bin", dir);
	/* Such a directory would hide the link, and with it /bin/sh. */
	CHECK(lstat(path, &st) != 0);

	CHECK(symlinkat("loop", fds[1], "loop") == 0);
	CHECK_OK(disk_remove(dir));
	CHECK(mkdir(dir, 0755) == 0);
	layer_file_write(file, entries, ARRAY_SIZE(entries));
	CHECK_ERR(unpack_file(file, dir, &below, NULL, &go_on), ERR_BAD_REQUEST);
	close(fds[0]);
	close(fds[1]);
}

TEST(image_unpack, nothing_is_written_outside_the_directory)
{
	static const struct {
		struct layer_entry entries[3];
		size_t count;
		const char *at; /* Where the file is in the directory. */
	} cases[] = {
		{ { { "../escaped", AE_IFREG, NULL, "x" } }, 1, "escaped" },
		{ { { "a/../../escaped", AE_IFREG, NULL, "x" } }, 1, "escaped" },
		{ { { "a/b/../c", AE_IFREG, NULL, "x" } }, 1, "a/c" },
		{ { { "/escaped", AE_IFREG, NULL, "x" } }, 1, "escaped" },
		{ { { "out", AE_IFLNK, "..", NULL }, { "out/escaped", AE_IFREG, NULL, "x" } },
		  2,
		  "escaped" },
		{ { { "out", AE_IFLNK, "../../../../../..", NULL },
		    { "out/escaped", AE_IFREG, NULL, "x" } },
		  2,
		  "escaped" },
		{ { { "a", AE_IFLNK, "..", NULL },
		    { "a/b", AE_IFLNK, "..", NULL },
		    { "a/b/escaped", AE_IFREG, NULL, "x" } },
		  3,
		  "escaped" },
		{ { { "out", AE_IFLNK, "../escaped", NULL }, { "out", AE_IFREG, NULL, "x" } },
		  2,
		  "out" },
		{ { { "out", AE_IFLNK, "/proc/self/root", NULL },
		    { "out/escaped", AE_IFREG, NULL, "x" } },
		  2,
		  "proc/self/root/escaped" },
	};
	scoped_free char *outside = path_in_test_dir("escaped");

	test_need_root();
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_free char *dir = mem_printf("%s/%zu", test_dir(), i);
		scoped_free char *inside = mem_printf("%s/%s", dir, cases[i].at);
		struct stat st;

		CHECK_OK(unpack_entries(cases[i].entries, cases[i].count, dir));
		CHECK(lstat(inside, &st) == 0 && S_ISREG(st.st_mode));
		CHECK(access(outside, F_OK) != 0);
		CHECK(access("/escaped", F_OK) != 0);
	}
}

TEST(image_unpack, accepts_what_go_reads)
{
	static const struct layer_entry entry = { "a", AE_IFREG, NULL, "text" };
	/* Without end marks, without padding, empty. */
	static const off_t lengths[] = { 1024, 512 + 4, 0 };
	scoped_free char *file = path_in_test_dir("layer.tar");

	test_need_root();
	layer_file_write(file, &entry, 1);
	for (size_t i = 0; i < ARRAY_SIZE(lengths); i++) {
		scoped_free char *dir = mem_printf("%s/%zu", test_dir(), i);
		scoped_free char *path = mem_printf("%s/a", dir);
		struct stat st = { 0 };

		CHECK(truncate(file, lengths[i]) == 0 && mkdir(dir, 0755) == 0);
		CHECK_OK(unpack_file(file, dir, NULL, NULL, &go_on));
		CHECK_INT(stat(path, &st) == 0 ? st.st_size : -1, lengths[i] > 0 ? 4 : -1);
	}
}

/* Appends a pax header with these records, and the empty entry of this type that they describe. */
static void add_pax_entry(struct buf *tar, char type, const char *const *records)
{
	scoped_buf text = { 0 };

	for (; *records != NULL; records++)
		buf_printf(&text, "%zu %s\n", strlen(*records) + 4, *records);
	for (int part = 0; part < 2; part++) {
		char block[512] = "entry", data[512] = { 0 };
		unsigned sum = 0;

		strcpy(block + 100, "0000750");
		snprintf(block + 124, 12, "%011o", part == 0 ? (unsigned)text.len : 0);
		memset(block + 148, ' ', 8);
		block[156] = part == 0 ? 'x' : type;
		memcpy(block + 257,
		       "ustar\0"
		       "00",
		       8);
		for (size_t i = 0; i < sizeof(block); i++)
			sum += (uint8_t)block[i];
		snprintf(block + 148, 8, "%06o", sum);
		buf_add(tar, block, sizeof(block));
		memcpy(data, text.data, text.len);
		buf_add(tar, data, part == 0 ? sizeof(data) : 0);
	}
}

TEST(image_unpack, keeps_names_times_and_attributes)
{
	scoped_free char *file = path_in_test_dir("layer.tar"), *dir = path_in_test_dir("layer");
	scoped_free char *decomposed = path_in_test_dir("layer/cafe\xcc\x81");
	scoped_buf tar = { 0 };
	struct stat st;
	char value[8];

	test_need_root();
	add_pax_entry(&tar, '5',
		      (const char *[]){ "path=cafe\xcc\x81", "mtime=1234", "SCHILY.xattr.user.a=b",
					"SCHILY.xattr.trusted.overlay.opaque=y", NULL });
	/* A FIFO cannot have this attribute. */
	add_pax_entry(&tar, '6',
		      (const char *[]){ "path=cafe\xcc\x81/fifo", "SCHILY.xattr.user.a=b", NULL });
	add_pax_entry(&tar, '0', (const char *[]){ "path=cafe\xcc\x81/unlisted/file", NULL });
	CHECK_OK(file_write(file, buf_bytes(&tar), 0600));
	CHECK(mkdir(dir, 0755) == 0);
	CHECK_OK(unpack_file(file, dir, NULL, NULL, &go_on));
	CHECK(stat(decomposed, &st) == 0);
	CHECK_INT(st.st_mtim.tv_sec, 1234);
	CHECK_INT(getxattr(decomposed, "user.a", value, sizeof(value)), 1);
	CHECK_INT(getxattr(decomposed, "trusted.overlay.opaque", value, sizeof(value)), -1);
}

/* An archive of one kilobyte in the old GNU format that describes a sparse file of 64 GB. It is
 * rejected before anything is written. */
TEST(image_unpack, rejects_huge_sparse_files)
{
	scoped_free char *file = path_in_test_dir("layer.tar");
	scoped_free char *dir = path_in_test_dir("layer");
	char block[512] = { 0 };
	static const char end[1024];
	unsigned sum = 0;
	FILE *f = fopen(file, "w");

	test_need_root();
	strcpy(block, "big");
	strcpy(block + 100, "0000644"); /* mode, uid, gid, size, mtime */
	strcpy(block + 108, "0000000");
	strcpy(block + 116, "0000000");
	strcpy(block + 124, "00000000000");
	strcpy(block + 136, "00000000000");
	memset(block + 148, ' ', 8);
	block[156] = 'S';
	memcpy(block + 257, "ustar  ", 8);
	/* The only data segment: empty, at the end of the file. */
	memcpy(block + 386, "777777777777", 12);
	strcpy(block + 398, "00000000000");
	memcpy(block + 483, "777777777777", 12);
	for (size_t i = 0; i < sizeof(block); i++)
		sum += (uint8_t)block[i];
	snprintf(block + 148, 8, "%06o", sum);
	CHECK(fwrite(block, sizeof(block), 1, f) == 1 && fwrite(end, sizeof(end), 1, f) == 1);
	fclose(f);
	CHECK(mkdir(dir, 0755) == 0);
	CHECK_ERR(unpack_file(file, dir, NULL, NULL, &go_on), ERR_TOO_LARGE);
}

/* ".." in a whiteout must not affect files beside the layer's directory. */
TEST(image_unpack, rejects_a_whiteout_without_name)
{
	static const char *const names[] = { ".wh...", "a/.wh...", ".wh..", ".wh." };
	scoped_free char *beside = path_in_test_dir("beside");

	test_need_root();
	CHECK(mkdir(beside, 0755) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		const struct layer_entry entries[] = { { "a/b", AE_IFREG, NULL, "x" },
						       { names[i], AE_IFREG, NULL, NULL } };
		scoped_free char *dir = mem_printf("%s/%zu", test_dir(), i);

		CHECK_ERR(unpack_entries(entries, 2, dir), ERR_BAD_REQUEST);
		CHECK(access(beside, F_OK) == 0);
	}
}

TEST(image_unpack, a_whiteout_keeps_entries_of_its_own_layer)
{
	static const struct layer_entry entries[] = {
		{ "before", AE_IFREG, NULL, "kept" },
		{ ".wh.before", AE_IFREG, NULL, NULL },
		{ ".wh.after", AE_IFREG, NULL, NULL },
		{ "after", AE_IFREG, NULL, "kept" },
		{ "directory/file", AE_IFREG, NULL, "kept" },
		{ ".wh.directory", AE_IFREG, NULL, NULL },
		{ ".wh.again", AE_IFREG, NULL, NULL },
		{ "again", AE_IFDIR, NULL, NULL },
		{ "again/file", AE_IFREG, NULL, "kept" },
	};
	static const char *const files[] = { "before", "after", "directory/file", "again/file" };
	static const char *const opaque[] = { "directory", "again" };
	scoped_free char *dir = path_in_test_dir("layer");
	struct stat st;
	char value[8];

	test_need_root();
	CHECK_OK(unpack_entries(entries, ARRAY_SIZE(entries), dir));
	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		scoped_free char *path = mem_printf("%s/%s", dir, files[i]);

		CHECK(lstat(path, &st) == 0 && S_ISREG(st.st_mode) && st.st_size == 4);
	}
	/* The content of lower layers in these directories is hidden. */
	for (size_t i = 0; i < ARRAY_SIZE(opaque); i++) {
		scoped_free char *path = mem_printf("%s/%s", dir, opaque[i]);

		CHECK_INT(getxattr(path, "trusted.overlay.opaque", value, sizeof(value)), 1);
	}
}

TEST(image_unpack, a_hard_link_refers_to_a_file_of_the_layer)
{
	static const struct {
		struct layer_entry entries[3];
		size_t count;
		bool refused;
	} cases[] = {
		{ { { "a", AE_IFREG, NULL, "x" }, { "b", 0, "a", NULL } }, 2, false },
		{ { { "a", AE_IFREG, NULL, "x" }, { "a", 0, "a", NULL } }, 2, false },
		{ { { "b", 0, "../../secret", NULL } }, 1, true },
		{ { { "b", 0, "/etc/passwd", NULL } }, 1, true },
		{ { { "l", AE_IFLNK, "/etc/passwd", NULL }, { "b", 0, "l", NULL } }, 2, false },
		{ { { "l", AE_IFLNK, "../..", NULL }, { "b", 0, "l/secret", NULL } }, 2, true },
		{ { { "d", AE_IFDIR, NULL, NULL }, { "b", 0, "d", NULL } }, 2, true },
		{ { { ".wh.w", AE_IFREG, NULL, NULL }, { "b", 0, "w", NULL } }, 2, true },
	};
	scoped_free char *secret = path_in_test_dir("secret");
	int fd = open(secret, O_WRONLY | O_CREAT, 0600);
	struct stat st;

	test_need_root();
	close(fd);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_free char *dir = mem_printf("%s/%zu", test_dir(), i);
		struct err *e = unpack_entries(cases[i].entries, cases[i].count, dir);

		if (cases[i].refused != (e != NULL))
			test_fail(__FILE__, __LINE__, "case %zu: %s", i,
				  e != NULL ? e->message : "not refused");
		err_free(e);
		CHECK(stat(secret, &st) == 0 && st.st_nlink == 1);
	}
}

/* Deeper than PATH_MAX, as a container may create it. */
TEST(disk_remove, removes_trees_deeper_than_path_max)
{
	scoped_free char *top = path_in_test_dir("top");
	int fd, below;

	CHECK(mkdir(top, 0755) == 0);
	fd = open(top, O_RDONLY | O_DIRECTORY);
	for (int i = 0; i < 3000; i++) {
		CHECK(mkdirat(fd, "deeper", 0755) == 0);
		CHECK(symlinkat("/", fd, "link") == 0);
		below = openat(fd, "deeper", O_RDONLY | O_DIRECTORY);
		close(fd);
		fd = below;
	}
	close(fd);
	CHECK_OK(disk_remove(top));
	CHECK(access(top, F_OK) != 0);
	CHECK_OK(disk_remove(top));
}

TEST(disk_usage, counts_the_growth_of_marked_trees_and_a_linked_file_once)
{
	static uint8_t data[1 << 20];
	struct disk_usage usage = { 0 };

	for (size_t i = 0; i < sizeof(data); i++) /* A file system may compress. */
		data[i] = (uint8_t)hash_bytes(BYTES(&i, sizeof(i)));
	CHECK(chdir(test_dir()) == 0 && mkdir("marked", 0755) == 0 && mkdir("other", 0755) == 0);
	CHECK_OK(file_write("marked/old", BYTES(data, sizeof(data)), 0600));
	CHECK_OK(file_write("other/file", BYTES(data, sizeof(data)), 0600));
	CHECK_OK(disk_usage_mark("marked"));
	disk_usage_add_growth(".", &usage);
	CHECK_INT(usage.bytes, 0);

	CHECK_OK(file_write("marked/new", BYTES(data, sizeof(data)), 0600));
	CHECK(link("marked/new", "marked/again") == 0);
	disk_usage_add_growth(".", &usage);
	CHECK_INT(usage.inodes, 1);
	CHECK(usage.bytes >= sizeof(data) && usage.bytes < 2 * sizeof(data));

	CHECK(unlink("marked/old") == 0 && unlink("marked/new") == 0 &&
	      unlink("marked/again") == 0);
	usage = (struct disk_usage){ 0 };
	disk_usage_add_growth(".", &usage);
	CHECK_INT(usage.bytes, 0);
}

TEST(disk_usage, stops_at_its_deadline)
{
	struct disk_usage late = { 0 }, whole = { 0 };

	CHECK(chdir(test_dir()) == 0 && mkdir("inner", 0755) == 0);
	CHECK(!disk_usage_add_until(".", 0, &late) && late.inodes == 1);
	CHECK(disk_usage_add_until(".", UINT64_MAX, &whole) && whole.inodes == 2);
}

TEST(disk_remove, does_not_cross_mounts)
{
	scoped_free char *top = path_in_test_dir("top");
	scoped_free char *inner = path_in_test_dir("top/a/mounted");
	scoped_free char *middle = path_in_test_dir("top/a");
	scoped_free char *outside = path_in_test_dir("outside");
	scoped_free char *file = path_in_test_dir("outside/file");

	test_need_root();
	CHECK(mkdir(top, 0755) == 0 && mkdir(middle, 0755) == 0 && mkdir(inner, 0755) == 0);
	CHECK(mkdir(outside, 0755) == 0 && close(creat(file, 0644)) == 0);
	CHECK(unshare(CLONE_NEWNS) == 0);
	CHECK(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	CHECK(mount(outside, inner, NULL, MS_BIND, NULL) == 0);
	CHECK(disk_is_mount(inner) && !disk_is_mount(middle) && !disk_is_mount("/nowhere"));
	CHECK_ERR(disk_remove(top), ERR_CONFLICT);
	CHECK(access(file, F_OK) == 0);
	CHECK(umount(inner) == 0);
	CHECK_OK(disk_remove(top));
	CHECK(access(file, F_OK) == 0);
}

/* Whether a mount that appears at `below` afterwards is visible in a copy of `point`, which has the
 * propagation `flags`. */
static bool reaches_copy(const char *point, const char *below, const char *copy,
			 unsigned long flags)
{
	scoped_free char *seen = mem_printf("%s/below", copy);
	bool reached;

	CHECK(mount(point, copy, NULL, MS_BIND, NULL) == 0);
	CHECK(mount(NULL, copy, NULL, flags, NULL) == 0);
	CHECK(mount("t", below, "tmpfs", 0, NULL) == 0);
	reached = disk_is_mount(seen);
	CHECK(umount(below) == 0 && umount(copy) == 0);
	return reached;
}

TEST(disk_mount, a_private_mount_is_shared_on_request)
{
	scoped_free char *point = mem_printf("%s/point", test_dir());
	scoped_free char *below = mem_printf("%s/point/below", test_dir());
	scoped_free char *copy = mem_printf("%s/copy", test_dir());

	test_need_root();
	CHECK(unshare(CLONE_NEWNS) == 0);
	CHECK(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	CHECK(mkdir(point, 0755) == 0 && mkdir(copy, 0755) == 0);
	CHECK(mount("t", point, "tmpfs", 0, NULL) == 0 && mkdir(below, 0755) == 0);
	CHECK(!reaches_copy(point, below, copy, MS_SLAVE));
	CHECK_OK(disk_share_mount(below, true)); /* A path inside of the mount. */
	CHECK(reaches_copy(point, below, copy, MS_SLAVE));
	CHECK(!reaches_copy(point, below, copy, MS_PRIVATE));
	CHECK_OK(disk_share_mount(point, false));
	CHECK_ERR(disk_share_mount("/nowhere", true), ERR_NOT_FOUND);
}

TEST(image_unpack, rejects_a_different_digest_and_invalid_archives)
{
	static const struct layer_entry entries[] = { { "a", AE_IFREG, NULL, "x" } };
	scoped_free char *file = path_in_test_dir("layer.tar");
	scoped_free char *dir = path_in_test_dir("layer");
	bool stop = true;
	int fd;

	test_need_root();
	layer_file_write(file, entries, 1);
	CHECK(mkdir(dir, 0755) == 0);
	CHECK_ERR(unpack_file(file, dir, NULL,
			      "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b"
			      "855",
			      &go_on),
		  ERR_CORRUPT);
	CHECK_ERR(unpack_file(file, dir, NULL, NULL, &stop), ERR_CANCELED);
	fd = open(file, O_WRONLY | O_TRUNC);
	CHECK(write(fd, "this is no archive at all", 25) == 25);
	close(fd);
	CHECK_ERR(unpack_file(file, dir, NULL, NULL, &go_on), ERR_BAD_REQUEST);
}

/* More layers than a page of mount options has room for by path, in a directory whose name
 * contains separators of overlayfs. The topmost layer is repeated at the bottom, as builds
 * produce it. */
TEST(image_blobs, mounts_many_and_repeated_layers)
{
	enum { LAYERS = 127 };
	scoped_free char *dir = path_in_test_dir("images,with:letters");
	scoped_free char *rootfs = NULL;
	char ids[LAYERS][IMAGE_DIGEST_MAX], text[32], top[32] = "";
	const struct image_config config = { .diff_ids = ids, .diff_count = LAYERS };

	test_need_root();
	CHECK_OK(image_blobs_open(dir));
	for (int i = 0; i < LAYERS; i++) {
		scoped_free char *layer = NULL;
		scoped_fd fd = -1;

		snprintf(ids[i], sizeof(ids[i]), "sha256:%064d", i % (LAYERS - 1));
		layer = image_layer_path(dir, ids[i]);
		if (i == LAYERS - 1)
			break;
		CHECK(mkdir(layer, 0755) == 0);
		fd = open(layer, O_RDONLY | O_DIRECTORY);
		snprintf(text, sizeof(text), "%d", i);
		CHECK(symlinkat(text, fd, text) == 0 && symlinkat(text, fd, "top") == 0);
	}
	CHECK_OK(image_rootfs_mount(dir, &config, "c1", "", NULL, true, &rootfs));
	for (int i = 0; i < LAYERS; i++) {
		scoped_free char *path = i < LAYERS - 1 ? mem_printf("%s/%d", rootfs, i)
							: mem_printf("%s/top", rootfs);

		memset(top, 0, sizeof(top));
		CHECK(readlink(path, top, sizeof(top) - 1) > 0);
	}
	CHECK_STR(top, "0");
	CHECK_OK(image_rootfs_remove(dir, "c1"));
}

TEST(image_blobs, an_image_without_layers_is_an_empty_directory)
{
	scoped_free char *dir = path_in_test_dir("images");
	scoped_free char *rootfs = NULL;
	struct stat st;

	test_need_root();
	CHECK_OK(image_blobs_open(dir));
	CHECK_OK(image_rootfs_mount(dir, &(struct image_config){ 0 }, "c1", "", NULL, true,
				    &rootfs));
	CHECK(disk_is_mount(rootfs));
	CHECK(stat(rootfs, &st) == 0 && st.st_mode == (S_IFDIR | 0755));
	CHECK_OK(image_rootfs_remove(dir, "c1"));
}

TEST(image_blobs, a_volatile_overlay_is_mounted_again_after_a_reboot)
{
	scoped_free char *dir = path_in_test_dir("images");
	scoped_free char *mark = mem_printf("%s/c/v/work/work/incompat/volatile/dirty", dir);

	test_need_root();
	CHECK_OK(image_blobs_open(dir));
	for (int boot = 0; boot < 3; boot++) {
		const bool is_volatile = boot < 2;
		scoped_arena a = { 0 };
		scoped_free char *rootfs = NULL;
		const char *line;

		CHECK_OK(image_rootfs_mount(dir, &(struct image_config){ 0 }, "v", "", NULL,
					    is_volatile, &rootfs));
		line = strstr(file_read_text(&a, "/proc/self/mounts", 16 << 20), rootfs);
		CHECK(umount(rootfs) == 0);
		CHECK(line != NULL);
		line += strlen(rootfs);
		CHECK_INT(memmem(line, strcspn(line, "\n"), "volatile", strlen("volatile")) != NULL,
			  is_volatile);
		CHECK(access(mark, F_OK) != 0);
		CHECK_OK(dir_make(mark, 0700)); /* Left by an agent that was killed. */
	}
	CHECK_OK(image_rootfs_remove(dir, "v"));
}

/* The kernel refuses these labels or ignores them, but only after the check of the length. */
static bool options_fit(const char *dir, int label_len)
{
	scoped_free char *label = mem_printf("%0*d", label_len, 0);
	scoped_free char *rootfs = NULL;
	scoped_err struct err *e = image_rootfs_mount(dir, &(struct image_config){ 0 }, "c1", label,
						      NULL, true, &rootfs);

	CHECK_OK(image_rootfs_remove(dir, "c1"));
	return e == NULL || e->code != ERR_TOO_LARGE;
}

TEST(image_blobs, options_may_fill_the_page_with_no_room_for_volatile)
{
	scoped_free char *dir = path_in_test_dir("images");
	/* Each of the three descriptors may have one or two digits more. */
	const int room = 4095 -
			 (int)strlen("lowerdir=/proc/self/fd/3,upperdir=/proc/self/fd/4/upper,"
				     "workdir=/proc/self/fd/4/work,context=\"\"") -
			 (processes_in_user_namespace() ? (int)strlen(",userxattr") : 0);

	CHECK_OK(image_blobs_open(dir));
	CHECK(options_fit(dir, room - 6));
	CHECK(!options_fit(dir, room + 1));
}

struct mounter {
	pthread_t thread;
	pthread_barrier_t *start;
	const char *dir;
	const struct image_config *config;
	struct err *e;
};

static void *mounter_main(void *data)
{
	struct mounter *m = data;
	scoped_free char *rootfs = NULL;

	pthread_barrier_wait(m->start);
	m->e = image_rootfs_mount(m->dir, m->config, "v", "", NULL, true, &rootfs);
	return NULL;
}

TEST(image_blobs, concurrent_mounts_of_a_volume)
{
	enum { ROUNDS = 20 };
	scoped_free char *dir = path_in_test_dir("images");
	scoped_free char *rootfs = path_in_test_dir("images/c/v/rootfs");
	scoped_free char *layer = NULL;
	char id[1][IMAGE_DIGEST_MAX];
	const struct image_config config = { .diff_ids = id, .diff_count = 1 };
	pthread_barrier_t start;

	test_need_root();
	CHECK_OK(image_blobs_open(dir));
	snprintf(id[0], sizeof(id[0]), "sha256:%064d", 1);
	layer = image_layer_path(dir, id[0]);
	CHECK(mkdir(layer, 0755) == 0);
	pthread_barrier_init(&start, NULL, 2);
	for (int round = 0; round < ROUNDS; round++) {
		struct mounter two[2];

		for (int i = 0; i < 2; i++) {
			two[i] = (struct mounter){ .start = &start, .dir = dir, .config = &config };
			CHECK_INT(pthread_create(&two[i].thread, NULL, mounter_main, &two[i]), 0);
		}
		for (int i = 0; i < 2; i++) {
			pthread_join(two[i].thread, NULL);
			CHECK_OK(two[i].e);
		}
		CHECK(umount(rootfs) == 0);
		CHECK(!disk_is_mount(rootfs));
		CHECK_OK(image_rootfs_remove(dir, "v"));
	}
	pthread_barrier_destroy(&start);
}
