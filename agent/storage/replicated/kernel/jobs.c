/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a job process. It prints a number of bytes, and then its error or warning.
 *
 * Jobs are not threads of the agent. One that waits for a gate cannot be killed, and would keep a dying
 * agent from being replaced by the one that could end the wait.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "agent/storage/disk/device.h"
#include "agent/storage/replicated/kernel/kernel.h"
#include "agent/storage/replicated/replicated.h"

static struct err *add_gate(const struct kernel_volume *k, copy_attach_fn *attach)
{
	struct session_set whole = { 0 };
	const char *device = "";
	struct gates all;

	TRY(gates_list(k, &all));
	GATES_FOR(g, &all)
		whole.items[whole.count++] = g->facts.session;
	TRY(gates_remove_others(k, &whole)); /* What a failed attempt has left. */
	TRY(attach(k, PART_DATA, &device));
	TRY(integrity_open(k, attach, &device));
	return gate_create(k, device);
}

static struct err *connect_copy(const struct kernel_volume *k)
{
	if (k->request->job.address.len > 0)
		return add_gate(k, fabric_connect);
	if (fabric_has_own(k)) {
		struct err *e = add_gate(k, fabric_connect);

		/* A loop device works even if multipathd takes NVMe devices, but hangs in a stall. */
		if (e == NULL || e->code == ERR_TIMEOUT)
			return e;
		buf_printf(k->warning, LOOP_WARNING "%s", e->message);
		err_free(e);
	}
	return add_gate(k, storage_attach);
}

static struct err *expand_file_system(const struct kernel_volume *k)
{
	TRY(top_update(k));
	return k->request->fs_type[0] == '\0' ? NULL : disk_grow_mounted(k->request->staging);
}

static struct err *run_job(const struct job_request *request, struct buf *warning,
			   int64_t *ret_bytes)
{
	static struct err *(*const runs[JOB_TYPES])(const struct kernel_volume *k) = {
		[JOB_DELETE] = storage_delete,
		[JOB_EXPORT] = fabric_export,
		[JOB_CONNECT] = connect_copy,
		[JOB_ASSEMBLE] = array_assemble,
		[JOB_ARRANGE] = array_arrange,
		[JOB_FLUSH] = array_flush,
		[JOB_ADD_CHECKSUMS] = integrity_add,
		[JOB_STOP] = array_stop,
		[JOB_EJECT] = array_eject,
		[JOB_PUBLISH] = mounts_publish,
		[JOB_UNMOUNT] = mounts_remove,
		[JOB_EXPAND] = expand_file_system,
		[JOB_ABORT] = fabric_abort,
		[JOB_REPAIR] = repair_volume,
		[JOB_MAP] = data_map_write,
		[JOB_UPDATE_TOP] = top_update,
		[JOB_STAGE] = mounts_stage,
		[JOB_EXPORT_CHECKSUMS] = fabric_export_checksums,
	};
	const enum job_type type = request->job.type;
	scoped_arena a = { 0 };
	struct kernel_volume k = kernel_volume_of(&a, request->volume);

	k.request = request;
	k.warning = warning;
	if (type == JOB_PREPARE || type == JOB_CONNECT ||
	    (type == JOB_EXPORT && request->job.session != 0))
		TRY(kernel_load_modules());
	if (type == JOB_FILL || type == JOB_MAP ||
	    type == JOB_COMPARE) /* The next agent would not learn the result. */
		prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (type == JOB_FILL)
		return fill_volume(&k, ret_bytes);
	if (type == JOB_COMPARE)
		return compare_copies(&k, ret_bytes);
	if (type == JOB_MEASURE)
		return storage_measure_group(&k, ret_bytes);
	if (type == JOB_STAMP)
		return storage_read_stamp(&k, ret_bytes);
	if (type == JOB_SCAN)
		return blocks_scan(&k, ret_bytes);
	return type == JOB_PREPARE ? storage_prepare(&k, ret_bytes) : runs[type](&k);
}

int replicated_job_main(char **args)
{
	struct job_request *request = NEW(struct job_request);
	struct buf warning = { 0 };
	int64_t bytes = 0;
	struct err *e;

	prctl(PR_SET_NAME, "tripod-volume");
	setenv("LVM_SUPPRESS_FD_WARNINGS", "1", 1); /* For the lock of the lane. */
	if (pread(STDIN_FILENO, request, sizeof(*request), 0) != sizeof(*request) ||
	    request->job.type <= JOB_NONE || request->job.type >= JOB_TYPES)
		e = err_new(ERR_BAD_REQUEST, "only an agent runs this command");
	else
		e = run_job(request, &warning, &bytes);
	dprintf(STDOUT_FILENO, "%lld %s\n", (long long)bytes,
		e != NULL ? e->message : mem_text(buf_bytes(&warning)));
	_exit(e != NULL);
}
