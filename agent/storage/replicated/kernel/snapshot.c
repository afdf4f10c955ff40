/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: transient snapshots of Linux' Documentation/admin-guide/device-mapper/snapshot.rst.
 *
 *   prepare: file without a name -> loop device -> snapshot with a loaded table -> snapshot-origin
 *   take:    suspend all top devices -> resume the snapshots -> resume the top devices
 */
#include "agent/storage/replicated/snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "agent/storage/replicated/kernel/mapper.h"
#include "base/os/disk_space.h"
#include "base/os/file.h"
#include "base/os/kernel_module.h"
#include "base/os/system_clock.h"

#define CHUNK_BYTES      (64 << 10)
#define COW_BYTES_MAX    (INT64_C(64) << 30) /* The kernel needs 32 bytes for each chunk. */
#define SUSPEND_MS       800
#define INTERRUPT_US     20000
#define ATTEMPTS         10
#define SHORT_ATTEMPTS   5
#define ATTEMPT_PAUSE_MS 2000
#define MESSAGE_BYTES    400

/* ---- preparing ---- */

/* NULL: the path is not on a top device. */
static const char *find_volume_id(struct arena *a, const char *path, struct stat *ret)
{
	const char *name;
	dev_t number;

	if (stat(path, ret) != 0)
		return NULL;
	number = S_ISBLK(ret->st_mode) ? ret->st_rdev : ret->st_dev;
	name = sysfs_read(a, arena_printf(a, "/sys/dev/block/%u:%u", major(number), minor(number)),
			  "dm/name");
	return strncmp(name, TOP_PREFIX, strlen(TOP_PREFIX)) == 0 ? name + strlen(TOP_PREFIX)
								  : NULL;
}

static struct err *examine_volume(struct arena *a, const char *path, struct block_snapshot *ret)
{
	struct statfs fs;
	struct stat st;

	*ret = (struct block_snapshot){ find_volume_id(a, path, &st), .fd = -1 };
	if (ret->id == NULL)
		return err_new(ERR_PRECONDITION, MOUNTED_WITHOUT_TOP);
	if (!kernel_module_is_available("dm-snapshot"))
		return err_new(ERR_UNIMPLEMENTED, "the kernel lacks the module dm-snapshot");
	if (S_ISBLK(st.st_mode))
		return NULL;
	if (statfs(path, &fs) != 0)
		return err_errno(errno, "cannot examine %s", path);
	if (fs.f_type != XFS_SUPER_MAGIC && fs.f_type != EXT4_SUPER_MAGIC)
		return err_new(ERR_UNIMPLEMENTED, "the volume has neither ext4 nor XFS");
	ret->fs_type = fs.f_type == XFS_SUPER_MAGIC ? "xfs" : "ext4";
	return NULL;
}

bool block_snapshot_is_possible(const char *path)
{
	scoped_arena a = { 0 };
	struct block_snapshot unused;
	scoped_err struct err *e = examine_volume(&a, path, &unused);

	return e == NULL;
}

/* 0: too little. */
static int64_t measure_room(const struct space_place *place)
{
	struct disk_space disk = { 0 };
	struct space_account account;
	int64_t share;

	(void)disk_space_read(place->path, &disk);
	account = space_account_of(&disk, SPACE_BYTES);
	account.threshold = place->threshold_bytes;
	share = min((int64_t)space_for_snapshot(&account), COW_BYTES_MAX);
	return share < REPLICATED_BYTES_MIN || disk.is_read_only ? 0 : share - share % CHUNK_BYTES;
}

const char *block_snapshot_choose_place(const struct space_place places[2], int64_t volume_bytes,
					int64_t *ret_bytes)
{
	const int64_t first = min(measure_room(&places[0]), volume_bytes),
		      second = min(measure_room(&places[1]), volume_bytes);

	*ret_bytes = max(first, second);
	return places[second > first].path;
}

static struct err *allocate_cow_file(const struct space_place places[2], int64_t volume_bytes,
				     struct block_snapshot *s, int *ret_fd)
{
	scoped_fd turn = open(REPLICATED_RUN_DIR, O_RDONLY | O_CLOEXEC);
	const char *dir;

	if (turn < 0 || flock(turn, LOCK_EX) != 0) /* Or several would count the same free space. */
		return err_errno(errno, "cannot lock " REPLICATED_RUN_DIR);
	dir = block_snapshot_choose_place(places, volume_bytes, &s->cow_bytes);
	if (s->cow_bytes == 0)
		return err_new(ERR_NO_SPACE, "the disk of %s is too full for a snapshot", dir);
	*ret_fd = open(dir, O_TMPFILE | O_RDWR | O_DIRECT | O_CLOEXEC, 0600);
	if (*ret_fd < 0)
		return err_errno(errno, "cannot create a file in %s", dir);
	if (fallocate(*ret_fd, 0, 0, s->cow_bytes) != 0)
		return err_errno(errno, "cannot allocate space in %s", dir);
	return NULL;
}

static struct err *create_snapshot(const struct kernel_volume *k,
				   const struct space_place places[2], struct block_snapshot *s)
{
	const char *array_path = arena_printf(k->a, "/dev/%s", k->array);
	struct mapper_table table = { "snapshot" };
	scoped_fd lock = -1;
	scoped_fd cow_file = -1;
	scoped_fd loop = -1;
	const char *loop_path = "";
	struct mapper_device d;
	dev_t array = 0;

	/* Before the lock, so that a slow disk does not keep the volume from stopping. */
	TRY(device_measure(array_path, &array, &table.bytes));
	TRY(allocate_cow_file(places, table.bytes, s, &cow_file));
	TRY(device_attach_loop(k->a, cow_file, &loop_path, &loop));
	TRY(top_lock(k, &lock));
	TRY(mapper_read(k->a, top_name(k), &d));
	if (!d.exists)
		return err_new(ERR_NOT_FOUND, "the volume has stopped on this node");
	TRY(device_measure(array_path, &array, &table.bytes)); /* It may have grown meanwhile. */
	table.parameters = arena_printf(k->a, "%u:%u %s N %d", major(array), minor(array),
					loop_path, CHUNK_BYTES / 512);
	s->name = arena_printf(k->a, SNAPSHOT_PREFIX "%s-%llu", k->id,
			       (unsigned long long)system_monotonic_us());
	TRY(mapper_create(s->name));
	TRY(mapper_load(s->name, table));
	TRY(mapper_read(k->a, s->name, &d));
	s->device = mapper_path(k->a, d.number);
	s->fd = open(s->device, O_RDONLY | O_CLOEXEC);
	if (s->fd < 0)
		return err_errno(errno, "cannot open %s", s->device);
	TRY(mapper_remove_when_closed(s->name));
	return top_update_locked(k);
}

/* A former writer completes no flush, so the snapshot cannot lack what its successor has written. */
static struct err *flush_volume(const struct kernel_volume *k)
{
	const char *device = "";
	scoped_fd fd = -1;

	TRY(top_find(k, &device));
	fd = open(device, O_RDONLY | O_CLOEXEC);
	return fd >= 0 && fsync(fd) == 0 ? NULL : err_errno(errno, "cannot flush the volume");
}

struct err *block_snapshot_prepare(struct arena *a, const char *path,
				   const struct space_place places[2], struct block_snapshot *ret)
{
	struct kernel_volume k;
	struct err *e;

	TRY(examine_volume(a, path, ret));
	k = kernel_volume_with_id(a, ret->id);
	TRY(flush_volume(&k));
	e = create_snapshot(&k, places, ret);
	if (e != NULL) {
		fd_cleanup(&ret->fd);
		ret->fd = -1;
	}
	return e;
}

struct err *snapshot_prepare_in_job(const struct kernel_volume *k, const char *device,
				    struct block_snapshot *ret)
{
	const struct job_request *r = k->request;
	const bool has_directory = storage_kind_of(r->storage) == STORAGE_DIRECTORY;
	const struct space_place places[] = { { r->node_dir, r->node_threshold },
					      { has_directory ? r->storage : "",
						r->storage_threshold } };

	return block_snapshot_prepare(k->a, device, places, ret);
}

/* ---- taking ---- */

static void on_alarm(int signal)
{
}

/* A request that waits for a failed copy must not hold up the other volumes. */
static struct err *suspend_volumes(const struct kernel_volume *volumes, size_t count, long limit_ms)
{
	const struct itimerval limit = { { 0, INTERRUPT_US },
					 { limit_ms / 1000, limit_ms % 1000 * 1000 } },
			       none = { 0 };
	struct err *e = NULL;

	sigaction(SIGALRM, &(struct sigaction){ .sa_handler = on_alarm }, NULL);
	setitimer(ITIMER_REAL, &limit, NULL);
	for (size_t i = 0; i < count && e == NULL; i++)
		e = mapper_suspend(top_name(&volumes[i]));
	setitimer(ITIMER_REAL, &none, NULL);
	return e;
}

static int compare_ids(const void *x, const void *y)
{
	return strcmp(((const struct kernel_volume *)x)->id, ((const struct kernel_volume *)y)->id);
}

/* In a process of its own, whose exit releases the locks. TIMEOUT: no snapshot has started. */
static struct err *start_snapshots(const struct block_snapshot *snapshots, size_t count,
				   long limit_ms)
{
	scoped_arena a = { 0 };
	struct kernel_volume *volumes = arena_alloc(&a, count * sizeof(*volumes));
	struct err *e;
	int lock;

	for (size_t i = 0; i < count; i++)
		volumes[i] = kernel_volume_with_id(&a, snapshots[i].id);
	qsort(volumes, count, sizeof(*volumes), compare_ids); /* The order of locks. */
	for (size_t i = 0; i < count; i++)
		if (i == 0 || compare_ids(&volumes[i - 1], &volumes[i]) != 0)
			TRY(top_lock(&volumes[i], &lock));
	e = suspend_volumes(volumes, count, limit_ms);
	for (size_t i = 0; i < count && e == NULL; i++)
		e = mapper_resume(snapshots[i].name);
	for (size_t i = 0; i < count; i++)
		err_free(mapper_resume(top_name(&volumes[i]))); /* The agent tries again. */
	return e;
}

/* The caller may be killed with its agent. Its child still resumes the volumes. */
static struct err *start_in_child(const struct block_snapshot *snapshots, size_t count,
				  long limit_ms)
{
	char message[MESSAGE_BYTES] = { 0 };
	int ends[2], status = 0, pid;
	scoped_fd reader = -1;
	scoped_fd writer = -1;

	if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0)
		return err_errno(errno, "cannot create a pipe");
	reader = ends[0];
	writer = ends[1];
	pid = fork();
	if (pid == 0) {
		struct err *e;

		setsid();
		/* Pods wait for this process, so a busy processor must not delay it. */
		sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){ 1 });
		e = start_snapshots(snapshots, count, limit_ms);
		if (e != NULL)
			err_free(fd_write(writer, BYTES_STR(e->message)));
		_exit(e != NULL ? (int)e->code : ERR_OK);
	}
	if (pid < 0 || TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) != pid)
		return err_errno(errno, "cannot run a process");
	if (status == 0)
		return NULL;
	if (!WIFEXITED(status) || read(reader, message, sizeof(message) - 1) <= 0)
		return err_new(ERR_IO, "its process was killed");
	return err_new(WEXITSTATUS(status), "%s", message);
}

/* A volume whose queue is always long must get its snapshot too. Its requests wait as long anyway. */
struct err *block_snapshots_take(const struct block_snapshot *snapshots, size_t count)
{
	for (int attempt = 1; count > 0; attempt++) {
		const long limit_ms = SUSPEND_MS << max(attempt - SHORT_ATTEMPTS, 0);
		struct err *e = start_in_child(snapshots, count, limit_ms);

		if (e == NULL || e->code != ERR_TIMEOUT)
			return err_wrap(e, "cannot take a snapshot");
		if (attempt == ATTEMPTS)
			return err_wrap(e,
					"cannot take a snapshot, since the requests of the volume "
					"take too long");
		err_free(e);
		poll(NULL, 0, ATTEMPT_PAUSE_MS);
	}
	return NULL;
}

/* ---- using ---- */

struct err *block_snapshot_mount(const struct block_snapshot *s, const char *dir)
{
	const char *options = strcmp(s->fs_type, "xfs") == 0 ? "nouuid" : "errors=remount-ro";

	if (mount(s->device, dir, s->fs_type,
		  MS_RDONLY | MS_NODEV | MS_NOSUID | MS_NOEXEC | MS_NOSYMFOLLOW, options) != 0)
		return err_errno(errno, "cannot mount the snapshot");
	return NULL;
}

struct err *block_snapshot_check(const struct block_snapshot *s)
{
	scoped_arena a = { 0 };
	const struct kernel_volume k = kernel_volume_with_id(&a, s->id);
	struct mapper_device top;
	const char *status = "";

	TRY(mapper_read(&a, top_name(&k), &top));
	TRY(mapper_status(&a, s->name, &status));
	if (status[0] == '\0' || strcmp(top.table.type, SNAPSHOT_ORIGIN) != 0)
		return err_new(ERR_UNAVAILABLE, "the volume has stopped on this node");
	if (strchr(status, '/') == NULL) /* "Invalid" instead of "USED/TOTAL METADATA" */
		return err_new(ERR_NO_SPACE,
			       "the snapshot is lost: pods have changed more than the %lld MiB "
			       "that it had on the node's disk, or a disk has failed",
			       (long long)(s->cow_bytes >> 20));
	return NULL;
}
