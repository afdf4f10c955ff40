/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: gates, by the ioctls of the device mapper.
 *
 * A gate is a multipath device with one path and queue_if_no_path. After the first error of the path it
 * holds all requests, flushes too, until it gets the message fail_if_no_path. The path is never
 * reinstated. A gate has no UUID, so multipathd leaves it alone.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"

#define CONTROL      "/dev/mapper/control"
#define ANSWER_BYTES 4096
/* libdevmapper's flags for udev: a primary event, for which no rule reads the device. */
#define UDEV_COOKIE (0x004eu << 16)

static struct dm_ioctl *new_request(struct arena *a, const char *name, size_t bytes)
{
	struct dm_ioctl *io = arena_zalloc(a, sizeof(*io) + bytes + 1);

	io->version[0] = DM_VERSION_MAJOR;
	io->data_start = sizeof(*io);
	io->data_size = (uint32_t)(sizeof(*io) + bytes);
	io->flags = DM_NOFLUSH_FLAG | DM_SKIP_LOCKFS_FLAG;
	io->event_nr = UDEV_COOKIE;
	snprintf(io->name, sizeof(io->name), "%s", name);
	return io;
}

static void *data_of(struct dm_ioctl *io)
{
	return (char *)io + io->data_start;
}

/* Returns errno. */
static int call_mapper(unsigned long command, struct dm_ioctl *io)
{
	scoped_fd fd = open(CONTROL, O_RDWR | O_CLOEXEC);

	return fd >= 0 && ioctl(fd, command, io) == 0 ? 0 : errno;
}

static struct err *need_mapper(unsigned long command, struct dm_ioctl *io, const char *verb)
{
	const int error = call_mapper(command, io);

	return error == 0 ? NULL : err_errno(error, "cannot %s the device %s", verb, io->name);
}

/* "2 0 0 0 1 1 A 0 1 0 7:0 A 0": the path is Active or Failed. g->path stays NULL without a table. */
static struct err *read_gate(const struct kernel_volume *k, struct gate *g)
{
	struct dm_ioctl *table = new_request(k->a, g->name, ANSWER_BYTES),
			*status = new_request(k->a, g->name, ANSWER_BYTES);
	const struct dm_target_spec *target;
	char path[32], state;
	int error;

	table->flags |= DM_STATUS_TABLE_FLAG;
	error = call_mapper(DM_TABLE_STATUS, table) ?: call_mapper(DM_TABLE_STATUS, status);
	if (error == ENXIO ||
	    (error == 0 && (table->target_count == 0 || status->target_count == 0)))
		return NULL;
	if (error != 0)
		return err_errno(error, "cannot read the state of %s", g->name);
	target = data_of(status);
	if (sscanf((const char *)(target + 1), "2 %*u %*u 0 1 %*u %*c 0 1 0 %31s %c", path,
		   &state) != 2)
		return err_new(ERR_PROTOCOL, "%s has the unknown state '%s'", g->name,
			       (const char *)(target + 1));
	g->path = arena_strdup(k->a, path);
	g->bytes = (int64_t)target->length * 512;
	g->number = status->dev;
	g->device = arena_printf(k->a, "dm-%u", minor(g->number));
	target = data_of(table);
	/* A gate without requests does not notice that its path is gone. */
	if (state == 'A')
		g->facts.state = access(arena_printf(k->a, "/sys/dev/block/%s", path), F_OK) == 0
					 ? GATE_OPEN
					 : GATE_HOLDING;
	else
		g->facts.state = strstr((const char *)(target + 1), "queue_if_no_path") != NULL
					 ? GATE_HOLDING
					 : GATE_FAILING;
	return NULL;
}

/* with_drafts: also those that have no table, because their creation has not ended. */
static struct err *list_gates(const struct kernel_volume *k, bool with_drafts, struct gates *ret)
{
	const char *prefix = arena_printf(k->a, "tripod-%s-", k->id);
	const struct dm_name_list *n;
	struct dm_ioctl *io = NULL;

	ret->count = 0;
	if (access("/sys/class/misc/device-mapper", F_OK) != 0)
		return NULL;
	for (size_t bytes = ANSWER_BYTES; io == NULL || (io->flags & DM_BUFFER_FULL_FLAG) != 0;
	     bytes *= 4) {
		io = new_request(k->a, "", bytes);
		TRY(need_mapper(DM_LIST_DEVICES, io, "list"));
	}
	for (n = data_of(io); n != NULL && n->dev != 0;
	     n = n->next != 0 ? (const void *)((const char *)n + n->next) : NULL) {
		struct gate g = { .name = n->name };
		char *end;

		if (strncmp(g.name, prefix, strlen(prefix)) != 0)
			continue;
		if (ret->count == ARRAY_SIZE(ret->items))
			return err_new(ERR_TOO_LARGE, "too many devices are named %s*", prefix);
		g.facts.epoch = strtoll(g.name + strlen(prefix), &end, 10);
		g.facts.session = *end == '-' ? strtoll(end + 1, NULL, 10) : 0;
		TRY(read_gate(k, &g));
		if (g.path != NULL || with_drafts)
			ret->items[ret->count++] = g;
	}
	return NULL;
}

struct err *gates_list(const struct kernel_volume *k, struct gates *ret)
{
	return list_gates(k, false, ret);
}

/* Linux' Documentation/block/stat.rst has the columns. */
void gate_observe_requests(const struct kernel_volume *k, struct gate *g)
{
	const char *dir = arena_printf(k->a, "/sys/block/%s", g->device);
	struct gate_facts *f = &g->facts;

	if (sscanf(sysfs_read(k->a, dir, "stat"), "%" SCNd64 " %*s %*s %*s %" SCNd64,
		   &f->completed[READS], &f->completed[WRITES]) != 2 ||
	    sscanf(sysfs_read(k->a, dir, "inflight"), "%" SCNd64 " %" SCNd64, &f->pending[READS],
		   &f->pending[WRITES]) != 2)
		return;
	f->is_connected = fabric_is_connected(k, g->path);
}

static struct err *send_message(const struct kernel_volume *k, const struct gate *g,
				const char *text)
{
	struct dm_ioctl *io = new_request(k->a, g->name, ANSWER_BYTES);

	memcpy((struct dm_target_msg *)data_of(io) + 1, text, strlen(text) + 1);
	return need_mapper(DM_TARGET_MSG, io, "change");
}

struct err *gate_hold(const struct kernel_volume *k, const struct gate *g)
{
	return send_message(k, g, arena_printf(k->a, "fail_path %s", g->path));
}

struct err *gates_fail(const struct kernel_volume *k, const struct session_set *sessions)
{
	struct gates all;

	TRY(gates_list(k, &all));
	GATES_FOR(g, &all)
		if (session_set_has(sessions, g->facts.session))
			TRY(gate_hold(k, g));
	GATES_FOR(g, &all)
		if (session_set_has(sessions, g->facts.session))
			TRY(send_message(k, g, "fail_if_no_path"));
	return NULL;
}

/* Requests that are under way continue with the new table. */
static struct err *set_table(const struct kernel_volume *k, const char *name, const char *path,
			     int64_t bytes)
{
	struct dm_ioctl *io = new_request(k->a, name, ANSWER_BYTES);
	struct dm_target_spec *target = data_of(io);

	io->target_count = 1;
	*target = (struct dm_target_spec){ .length = (uint64_t)bytes / 512,
					   .target_type = "multipath" };
	snprintf((char *)(target + 1), ANSWER_BYTES - sizeof(*target),
		 "3 queue_if_no_path queue_mode bio 0 1 1 round-robin 0 1 1 %s 1", path);
	TRY(need_mapper(DM_TABLE_LOAD, io, "configure"));
	return need_mapper(DM_DEV_SUSPEND, new_request(k->a, name, 0), "start");
}

struct err *gate_create(const struct kernel_volume *k, const char *device)
{
	const struct volume_job *job = &k->request->job;
	const char *name = arena_printf(k->a, "tripod-%s-%lld-%lld", k->id, (long long)job->epoch,
					(long long)job->session);
	int64_t bytes = 0;
	dev_t number = 0;

	if (sysfs_number(k->a, "/sys/module/dm_multipath/parameters",
			 "queue_if_no_path_timeout_secs") != 0)
		return err_new(ERR_PRECONDITION, "the parameter queue_if_no_path_timeout_secs of "
						 "the module dm-multipath must be 0");
	TRY(device_measure(device, &number, &bytes));
	TRY(need_mapper(DM_DEV_CREATE, new_request(k->a, name, 0), "create"));
	return set_table(k, name, arena_printf(k->a, "%u:%u", major(number), minor(number)), bytes);
}

struct err *gate_grow(const struct kernel_volume *k, const struct gate *g, int64_t bytes)
{
	const char *disk = arena_printf(k->a, "/sys/dev/block/%s", g->path);
	struct gate now = *g;
	unsigned rounds = 0;

	if (g->bytes >= bytes)
		return NULL;
	TRY(fabric_rescan(k));
	while (sysfs_number(k->a, disk, "size") * 512 < bytes)
		if (!kernel_wait(&rounds))
			return err_new(ERR_TIMEOUT, "the disk of %s has not grown", g->name);
	TRY(read_gate(k, &now));
	if (now.facts.state != GATE_OPEN) /* A new table would reinstate the path. */
		return err_new(ERR_IO, "the disk of %s has failed", g->name);
	return set_table(k, g->name, g->path, bytes);
}

struct err *gates_remove_others(const struct kernel_volume *k, const struct session_set *kept)
{
	struct gates all;

	TRY(list_gates(k, true, &all));
	GATES_FOR(g, &all) {
		unsigned rounds = 0;
		int error;

		if (session_set_has(kept, g->facts.session))
			continue;
		do
			error = call_mapper(DM_DEV_REMOVE, new_request(k->a, g->name, 0));
		while (error == EBUSY && kernel_wait(&rounds));
		if (error != 0)
			return err_errno(error, "cannot remove the device %s", g->name);
	}
	return fabric_disconnect_others(k, kept);
}
