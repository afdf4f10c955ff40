/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: checks one copy alone. All writes of the check go to a temporary snapshot.
 *
 *   the copy that serves all reads:  a snapshot of the array, while pods continue
 *   any other:  its disk, past the gate -> read-only loop device -> snapshot
 *
 * The second way sees what pods write meanwhile. It holds their requests for a short time, and damage
 * counts only if the volume has had no write.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "agent/storage/replicated/kernel/mapper.h"
#include "agent/storage/replicated/snapshot.h"

#define PAUSE_MS    3000
#define CHUNK_BYTES (64 << 10)

struct judgement {
	enum copy_verdict verdict;
	struct buf findings;
};

static struct err *find_disk(const struct kernel_volume *k, const char **ret)
{
	uint8_t label[LAYOUT_BLOCK];
	struct gates all;

	TRY(gates_list(k, &all));
	GATES_FOR(g, &all)
		if (g->facts.session == k->request->job.session && (*ret = gate_disk(k, g)) != NULL)
			return device_transfer(*ret, false, 0, label, sizeof(label));
	return err_new(ERR_NOT_FOUND, "the copy is no longer connected");
}

static struct err *judge_array(const struct kernel_volume *k, struct judgement *j)
{
	struct block_snapshot snapshot;
	const char *device = "";

	TRY(top_need(k, &device));
	TRY(snapshot_prepare_in_job(k, device, &snapshot));
	TRY(block_snapshots_take(&snapshot, 1));
	TRY(file_system_judge(snapshot.device, k->request->fs_type, &j->findings, &j->verdict));
	return block_snapshot_check(&snapshot);
}

/* ---- past the gate ---- */

static const char *overlay_name(const struct kernel_volume *k)
{
	return arena_printf(k->a, SNAPSHOT_PREFIX "check-%s", k->id);
}

struct err *check_remove_device(const struct kernel_volume *k)
{
	return mapper_remove_when_closed(overlay_name(k));
}

/* It lasts as long as *ret_fd. Its file is sparse, and gets little more than the journal. */
static struct err *create_overlay(const struct kernel_volume *k, const char *disk,
				  const char **ret_device, int *ret_fd)
{
	const char *name = overlay_name(k), *dir = k->request->node_dir, *data = "", *cow = "";
	scoped_fd copy = open(disk, O_RDONLY | O_DIRECT | O_CLOEXEC);
	struct mapper_table table = { "snapshot" };
	scoped_fd data_loop = -1;
	scoped_fd cow_loop = -1;
	scoped_fd file = -1;
	struct mapper_device d;
	dev_t unused;

	if (copy < 0)
		return err_errno(errno, "cannot open %s", disk);
	TRY(device_attach_data(k->a, copy, &data, &data_loop));
	TRY(device_measure(data, &unused, &table.bytes));
	file = open(dir, O_TMPFILE | O_RDWR | O_DIRECT | O_CLOEXEC, 0600);
	if (file < 0 || ftruncate(file, table.bytes) != 0)
		return err_errno(errno, "cannot create a file in %s", dir);
	TRY(device_attach_loop(k->a, file, &cow, &cow_loop));
	table.parameters = arena_printf(k->a, "%s %s N %d", data, cow, CHUNK_BYTES / 512);
	TRY(mapper_remove(name));
	TRY(mapper_create(name));
	TRY(mapper_load(name, table));
	TRY(mapper_resume(name));
	TRY(mapper_read(k->a, name, &d));
	*ret_device = mapper_path(k->a, d.number);
	*ret_fd = open(*ret_device, O_RDONLY | O_CLOEXEC);
	return *ret_fd >= 0 ? check_remove_device(k) : err_errno(errno, "cannot open %s", name);
}

static struct err *hold_requests(const struct kernel_volume *k, int parent)
{
	scoped_fd lock = -1;

	TRY(top_lock(k, &lock));
	TRY(mapper_suspend(top_name(k)));
	shutdown(parent, SHUT_WR);
	poll(&(struct pollfd){ parent, POLLIN }, 1, PAUSE_MS);
	return mapper_resume(top_name(k));
}

/* Until *ret_fd is closed, if there is a top device. A child ends the pause, even if this job is killed. */
static struct err *pause_volume(const struct kernel_volume *k, int *ret_fd)
{
	int ends[2];
	char none;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
		return err_errno(errno, "cannot create sockets");
	if (fork() == 0) {
		setsid();
		close(ends[0]);
		_exit(hold_requests(k, ends[1]) != NULL);
	}
	close(ends[1]);
	*ret_fd = ends[0];
	return read(ends[0], &none, 1) == 0 ? NULL : err_errno(errno, "cannot pause the volume");
}

/* Those that the array has completed, and with_pending also those under way. 0 without an array. */
static int64_t count_writes(const struct kernel_volume *k, bool with_pending)
{
	const char *dir = arena_printf(k->a, "/sys/block/%s", k->array);
	int64_t pending = 0, completed = 0;

	if (sscanf(sysfs_read(k->a, dir, "inflight"), "%*s %" SCNd64, &pending) != 1 ||
	    sscanf(sysfs_read(k->a, dir, "stat"), "%*s %*s %*s %*s %" SCNd64, &completed) != 1)
		return 0;
	return with_pending ? completed + pending : completed;
}

static struct err *judge_disk(const struct kernel_volume *k, struct judgement *j)
{
	const char *disk = "", *device = "", *status = "";
	scoped_fd overlay = -1;
	scoped_fd pause = -1;
	int64_t writes;

	TRY(find_disk(k, &disk));
	TRY(create_overlay(k, disk, &device, &overlay));
	TRY(pause_volume(k, &pause));
	writes = count_writes(k, false);
	TRY(file_system_judge(device, k->request->fs_type, &j->findings, &j->verdict));
	if (j->verdict == VERDICT_DAMAGED && count_writes(k, true) != writes)
		return err_new(ERR_CONFLICT, "pods have written to it meanwhile");
	TRY(mapper_status(k->a, overlay_name(k), &status));
	if (strchr(status, '/') == NULL) /* "Invalid" instead of "USED/TOTAL METADATA" */
		return err_new(ERR_IO, "its snapshot has failed, perhaps for lack of space");
	return NULL;
}

/* Its snapshot lasts until the process exits. */
struct err *check_copy(const struct kernel_volume *k, int64_t *ret_verdict)
{
	struct judgement j = { 0 };
	const char *disk = "";
	struct err *e;

	/* If a large file system exhausts the memory, the check should end and no pod. */
	err_free(sysfs_write("/proc/self", "oom_score_adj", "1000"));
	e = k->request->job.reads_array ? judge_array(k, &j) : judge_disk(k, &j);
	if (e == NULL) /* A lost connection looks like damage. */
		e = find_disk(k, &disk);
	if (j.verdict == VERDICT_DAMAGED)
		buf_printf(k->warning, "a copy is damaged: %.*s", BYTES_ARGS(j.findings));
	*ret_verdict = j.verdict;
	buf_deinit(&j.findings);
	return err_wrap(e, "cannot check a copy");
}
