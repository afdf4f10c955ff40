/* SPDX-License-Identifier: Apache-2.0 */
/* Directories of the class local-path: creation, accounting, removal, names. */
#include "agent/storage/volume/local_path.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/os/file.h"
#include "tests/lib/test.h"
#include "tests/unit/root.h"

struct run {
	struct world *w;
	struct loop *loop;
	struct worker *counter, *remover;
	struct local_paths *l;
	char *root;
	bool closed;
};

static void on_change(void *data)
{
}

static void on_closed(void *data)
{
	((struct run *)data)->closed = true;
}

static void settle(struct run *r)
{
	world_run_until(r->w, world_now_ms(r->w) + 1000);
}

static void open_paths(struct run *r)
{
	r->l = local_paths_open(&(struct local_paths_config){ .loop = r->loop,
							      .counter = r->counter,
							      .remover = r->remover,
							      .root = r->root,
							      .make_root = true,
							      .on_change = on_change });
	settle(r);
}

static void close_paths(struct run *r)
{
	r->closed = false;
	local_paths_close(r->l, on_closed, r);
	settle(r);
	CHECK(r->closed);
}

static void begin(struct run *r)
{
	memset(r, 0, sizeof(*r));
	r->root = mem_printf("%s/local", test_dir());
	r->w = world_new(test_seed());
	r->loop = world_loop_new(r->w, "test");
	r->counter = worker_new(r->loop, "count");
	r->remover = worker_new(r->loop, "remove");
	open_paths(r);
}

static void end(struct run *r)
{
	close_paths(r);
	worker_free(r->counter);
	worker_free(r->remover);
	world_free(r->w);
	free(r->root);
}

struct answer {
	struct local_path_call call;
	enum err_code code; /* ERR_OK */
	bool done;
};

static void on_done(struct local_path_call *call, struct err *e)
{
	struct answer *a = container_of(call, struct answer, call);

	a->done = true;
	a->code = e == NULL ? ERR_OK : e->code;
	err_free(e);
	local_path_call_deinit(call);
}

static void on_listed(struct local_path_call *call, struct err *e)
{
	buf_add_byte(&call->empty, '\0');
	CHECK_STR((const char *)call->empty.data, "pvc-1\n");
	on_done(call, e);
}

static enum err_code call(struct run *r, enum local_path_action action, const char *name,
			  int64_t bytes)
{
	struct answer a = {
		.call = { .action = action, .name = name, .bytes = bytes, .done = on_done }
	};

	local_paths_call(r->l, &a.call);
	CHECK(!a.done);
	settle(r);
	CHECK(a.done);
	return a.code;
}

static bool exists(struct run *r, const char *name)
{
	scoped_free char *path = mem_printf("%s/%s", r->root, name);

	return access(path, F_OK) == 0;
}

TEST(local_path, a_volume_lives_from_create_to_remove)
{
	scoped_free char *file = NULL;
	struct run r;

	begin(&r);
	file = mem_printf("%s/pvc-1/file", r.root);
	CHECK_INT(call(&r, LOCAL_PATH_GROW, "pvc-1", 1), ERR_NOT_FOUND);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "pvc-1", 1000), ERR_OK);
	CHECK_OK(file_write(file, BYTES_STR("data"), 0600));
	/* A repeated request keeps the content. */
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "pvc-1", 1000), ERR_OK);
	CHECK_INT(call(&r, LOCAL_PATH_GROW, "pvc-1", 2000), ERR_OK);
	CHECK(access(file, F_OK) == 0);
	CHECK_INT(call(&r, LOCAL_PATH_REMOVE, "pvc-1", 0), ERR_OK);
	CHECK(!exists(&r, "pvc-1"));
	CHECK(!exists(&r, ".volumes/pvc-1"));
	CHECK(!exists(&r, ".removed/pvc-1"));
	CHECK_INT(call(&r, LOCAL_PATH_REMOVE, "pvc-1", 0), ERR_OK);
	end(&r);
}

/* Writes as a user without privileges, whom quotas concern. Returns the size of the file. */
static off_t fill_file(const char *path, size_t bytes)
{
	scoped_free char *data = mem_zalloc(bytes);
	pid_t pid = fork();
	struct stat st;
	int status;

	if (pid == 0) {
		int fd = setgid(1000) != 0 || setuid(1000) != 0
				 ? -1
				 : open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

		err_free(fd_write(fd, BYTES(data, bytes)));
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && stat(path, &st) == 0);
	return st.st_size;
}

/* A file system with project quotas. False: this kernel or user cannot have one. */
static bool mount_with_quotas(const char *path)
{
	scoped_free char *command = mem_printf(
		"exec >/dev/null 2>&1; mkdir -m 755 '%s' && truncate -s 64M '%s.disk' && "
		"mkfs.ext4 -q -O project,quota '%s.disk' && "
		"mount -o loop,prjquota '%s.disk' '%s'",
		path, path, path, path, path);

	test_need_root();
	return unshare(CLONE_NEWNS) == 0 &&
	       mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 && system(command) == 0;
}

TEST(local_path, a_quota_limits_a_volume_to_its_size)
{
	const size_t mib = 1024 * 1024;
	scoped_free char *root = mem_printf("%s/local", test_dir());
	scoped_free char *volume = mem_printf("%s/pvc-1", root);
	scoped_free char *file = mem_printf("%s/file", volume);
	struct statvfs st;
	struct run r;

	if (!mount_with_quotas(root))
		return;
	CHECK(chmod(test_dir(), 0755) == 0);
	begin(&r);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "pvc-1", (int64_t)mib), ERR_OK);
	CHECK(fill_file(file, 2 * mib) <= (off_t)mib);
	CHECK_INT(call(&r, LOCAL_PATH_GROW, "pvc-1", 4 * (int64_t)mib), ERR_OK);
	CHECK_INT(fill_file(file, 2 * mib), 2 * mib);
	CHECK(statvfs(volume, &st) == 0); /* What df shows in the container. */
	CHECK_INT(st.f_blocks * st.f_frsize, 4 * mib);
	CHECK_INT(call(&r, LOCAL_PATH_REMOVE, "pvc-1", 0), ERR_OK);
	CHECK(!exists(&r, "pvc-1"));
	end(&r);
	CHECK(umount(root) == 0);
}

TEST(local_path, only_empty_volumes_are_listed_and_removed_as_such)
{
	struct answer a = { .call = { .action = LOCAL_PATH_LIST, .done = on_listed } };
	scoped_free char *file = NULL;
	struct run r;

	begin(&r);
	file = mem_printf("%s/pvc-2/file", r.root);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "pvc-1", 1), ERR_OK);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "pvc-2", 1), ERR_OK);
	CHECK_OK(file_write(file, BYTES_STR("data"), 0600));
	local_paths_call(r.l, &a.call);
	settle(&r);
	CHECK(a.done);
	CHECK_INT(call(&r, LOCAL_PATH_REMOVE_EMPTY, "pvc-1", 0), ERR_OK);
	CHECK_INT(call(&r, LOCAL_PATH_REMOVE_EMPTY, "pvc-2", 0), ERR_OK);
	CHECK(!exists(&r, "pvc-1") && !exists(&r, ".volumes/pvc-1"));
	CHECK(access(file, F_OK) == 0 && exists(&r, ".volumes/pvc-2"));
	end(&r);
}

TEST(local_path, requested_space_is_not_offered_again)
{
	int64_t before, size;
	struct run r;

	begin(&r);
	before = local_paths_free_bytes(r.l);
	size = before / 2;
	CHECK(before > 0);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "a", size), ERR_OK);
	/* Others use this disk too, so the numbers are compared roughly. */
	CHECK(local_paths_free_bytes(r.l) < before - size / 2);
	close_paths(&r);
	open_paths(&r);
	CHECK(local_paths_free_bytes(r.l) < before - size / 2);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "b", before), ERR_NO_SPACE);
	CHECK(!exists(&r, "b"));
	CHECK_INT(call(&r, LOCAL_PATH_REMOVE, "a", 0), ERR_OK);
	settle(&r);
	CHECK(local_paths_free_bytes(r.l) > before - size / 2);
	end(&r);
}

TEST(local_path, names_never_leave_the_directory)
{
	static const char *const names[] = { "",         "..",       "../x",   "a/b",
					     ".volumes", ".removed", "/etc/x", "a\nb" };
	struct run r;

	begin(&r);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		for (int action = LOCAL_PATH_CREATE; action <= LOCAL_PATH_REMOVE_EMPTY; action++)
			CHECK_INT(call(&r, (enum local_path_action)action, names[i], 1),
				  ERR_INVALID);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "a", -1), ERR_INVALID);
	end(&r);
}

/* Its disk may not be mounted. */
TEST(local_path, a_missing_root_offers_nothing_and_loses_nothing)
{
	struct run r;

	begin(&r);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "a", 1), ERR_OK);
	close_paths(&r);
	free(r.root);
	r.root = mem_printf("%s/unmounted", test_dir());
	r.l = local_paths_open(&(struct local_paths_config){ .loop = r.loop,
							     .counter = r.counter,
							     .remover = r.remover,
							     .root = r.root,
							     .on_change = on_change });
	settle(&r);
	CHECK_INT(local_paths_free_bytes(r.l), -1);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "b", 1), ERR_UNAVAILABLE);
	CHECK(call(&r, LOCAL_PATH_REMOVE, "a", 0) != ERR_OK);
	CHECK(access(r.root, F_OK) != 0);
	end(&r);
}

TEST(local_path, a_kept_volume_has_its_files_but_no_promised_space)
{
	scoped_free char *file = NULL;
	int64_t most;
	struct run r;

	begin(&r);
	most = local_paths_free_bytes(r.l) / 4 * 3;
	file = mem_printf("%s/pvc-1/file", r.root);
	CHECK_INT(call(&r, LOCAL_PATH_KEEP, "pvc-1", 0), ERR_NOT_FOUND);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "pvc-1", most), ERR_OK);
	CHECK_OK(file_write(file, BYTES_STR("data"), 0600));
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "pvc-2", most), ERR_NO_SPACE);
	CHECK_INT(call(&r, LOCAL_PATH_KEEP, "pvc-1", most), ERR_OK);
	CHECK_INT(local_paths_storage(r.l).kept_count, 1);
	CHECK_INT(local_paths_storage(r.l).kept->amounts[SPACE_INODES], 2);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "pvc-2", most), ERR_OK);
	CHECK_INT(call(&r, LOCAL_PATH_RESUME, "pvc-1", most), ERR_OK);
	CHECK_INT(local_paths_storage(r.l).kept_count, 0);
	CHECK_INT(local_paths_free_bytes(r.l), 0);
	CHECK(exists(&r, "pvc-1/file"));
	end(&r);
}

/* Begins on a small file system with a volume that has a file. */
static void begin_on_small_disk(struct run *r)
{
	test_need_root();
	CHECK(chdir(test_dir()) == 0 && mkdir("local", 0700) == 0);
	CHECK(unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	CHECK(mount("none", "local", "tmpfs", 0, "size=1m,nr_inodes=16") == 0);
	begin(r);
	CHECK_INT(call(r, LOCAL_PATH_CREATE, "a", 1), ERR_OK);
	CHECK_OK(file_write("local/a/file", BYTES_STR("data"), 0600));
}

static void end_on_small_disk(struct run *r)
{
	end(r);
	CHECK(umount2("local", MNT_DETACH) == 0);
}

TEST(local_path, kept_data_is_not_offered_to_new_volumes)
{
	struct disk_space disk;
	struct run r;

	begin_on_small_disk(&r);
	CHECK_INT(call(&r, LOCAL_PATH_KEEP, "a", 1), ERR_OK);
	CHECK(disk_space_read(r.root, &disk));
	CHECK(local_paths_storage(r.l).kept->amounts[SPACE_BYTES] > 0);
	CHECK_INT(local_paths_free_bytes(r.l), disk.available);
	end_on_small_disk(&r);
}

TEST(local_path, a_full_disk_gets_the_room_of_a_purged_volume)
{
	char name[] = "local/a/a";
	struct run r;

	begin_on_small_disk(&r);
	while (mkdir(name, 0700) == 0)
		name[strlen(name) - 1]++;
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "b", 1), ERR_NO_SPACE);
	CHECK_INT(call(&r, LOCAL_PATH_KEEP, "a", 1), ERR_OK);
	CHECK(exists(&r, "a/file"));
	CHECK_INT(call(&r, LOCAL_PATH_REMOVE, "a", 0), ERR_OK);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "b", 1), ERR_OK);
	end_on_small_disk(&r);
}

TEST(local_path, a_volume_stays_while_any_part_of_it_is_mounted)
{
	static const char *const sources[] = { "local/ab", "local/ab/sub path" };
	struct run r;

	begin_on_small_disk(&r);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "ab", 1), ERR_OK);
	CHECK(mkdir(sources[1], 0700) == 0 && mkdir("target", 0700) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
		CHECK(mount(sources[i], "target", NULL, MS_BIND, NULL) == 0);
		CHECK_INT(call(&r, LOCAL_PATH_REMOVE, "ab", 0), ERR_CONFLICT);
		CHECK_INT(call(&r, LOCAL_PATH_REMOVE, "a", 0), ERR_OK);
		CHECK(exists(&r, "ab/sub path") && umount("target") == 0);
	}
	CHECK_INT(call(&r, LOCAL_PATH_REMOVE, "ab", 0), ERR_OK);
	end_on_small_disk(&r);
}

TEST(local_path, a_disk_that_became_read_only_confirms_no_change)
{
	static const enum local_path_action actions[] = { LOCAL_PATH_GROW, LOCAL_PATH_KEEP,
							  LOCAL_PATH_RESUME, LOCAL_PATH_REMOVE,
							  LOCAL_PATH_REMOVE_EMPTY };
	struct run r;

	begin_on_small_disk(&r);
	CHECK(mount(NULL, "local", NULL, MS_REMOUNT | MS_RDONLY, NULL) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(actions); i++) {
		const enum err_code code = call(&r, actions[i], "a", 2);

		CHECK(code != ERR_OK && code != ERR_NOT_FOUND);
	}
	end_on_small_disk(&r);
}

TEST(local_path, a_removal_spares_what_is_mounted_or_linked_in_the_volume)
{
	struct run r;

	begin_on_small_disk(&r);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "b", 1), ERR_OK);
	CHECK_INT(call(&r, LOCAL_PATH_CREATE, "c", 1), ERR_OK);
	CHECK(mkdir("local/b/m", 0700) == 0 &&
	      mount("local/a", "local/b/m", NULL, MS_BIND, NULL) == 0);
	CHECK(symlink(r.root, "local/c/link") == 0);
	CHECK_INT(call(&r, LOCAL_PATH_REMOVE, "b", 0), ERR_OK);
	CHECK_INT(call(&r, LOCAL_PATH_REMOVE, "c", 0), ERR_OK);
	CHECK(exists(&r, "a/file") && exists(&r, ".removed/b") && !exists(&r, ".removed/c"));
	end_on_small_disk(&r);
}
