/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: gates, the devices between an array and its copies.
 *
 * A gate is a multipath device with one path and queue_if_no_path. After the first error of the path it
 * holds all requests, flushes too, until it gets the message fail_if_no_path. The path is never
 * reinstated. A gate has no UUID, so multipathd leaves it alone.
 */
#include <inttypes.h>
#include <stdio.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "agent/storage/replicated/kernel/mapper.h"

/* "2 0 0 0 1 1 A 0 1 0 7:0 A 0": the path is Active or Failed. g->path stays NULL without a table. */
static struct err *read_gate(const struct kernel_volume *k, struct gate *g)
{
	struct mapper_device d;
	const char *status = "";
	char path[32], state;

	TRY(mapper_read(k->a, g->name, &d));
	TRY(mapper_status(k->a, g->name, &status));
	if (d.table.bytes == 0 || status[0] == '\0')
		return NULL;
	if (sscanf(status, "2 %*u %*u 0 1 %*u %*c 0 1 0 %31s %c", path, &state) != 2)
		return err_new(ERR_PROTOCOL, "%s has the unknown state '%s'", g->name, status);
	g->path = arena_strdup(k->a, path);
	g->bytes = d.table.bytes;
	g->number = d.number;
	g->device = arena_printf(k->a, "dm-%u", minor(g->number));
	/* A gate without requests does not notice that its path is gone. */
	if (state == 'A')
		g->facts.state = access(arena_printf(k->a, "/sys/dev/block/%s", path), F_OK) == 0
					 ? GATE_OPEN
					 : GATE_HOLDING;
	else
		g->facts.state = strstr(d.table.parameters, "queue_if_no_path") != NULL
					 ? GATE_HOLDING
					 : GATE_FAILING;
	return NULL;
}

/* with_drafts: also those that have no table, because their creation has not ended. */
static struct err *list_gates(const struct kernel_volume *k, bool with_drafts, struct gates *ret)
{
	const char *prefix = arena_printf(k->a, "tripod-%s-", k->id);
	const char **names;

	ret->count = 0;
	TRY(mapper_list(k->a, prefix, &names));
	for (; *names != NULL; names++) {
		struct gate g = { .name = *names };
		char *end;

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
	f->is_loop = fabric_is_loop(k, g->path);
}

const char *gate_disk(const struct kernel_volume *k, const struct gate *g)
{
	scoped_free char *disk = realpath(arena_printf(k->a, "/sys/dev/block/%s", g->path), NULL);

	if (g->facts.state != GATE_OPEN || disk == NULL)
		return NULL;
	return arena_printf(k->a, "/dev%s", strrchr(disk, '/'));
}

struct err *gate_hold(const struct kernel_volume *k, const struct gate *g)
{
	return mapper_message(g->name, arena_printf(k->a, "fail_path %s", g->path));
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
			TRY(mapper_message(g->name, "fail_if_no_path"));
	return NULL;
}

/* Requests that are under way continue with the new table. */
static struct err *set_table(const struct kernel_volume *k, const char *name, const char *path,
			     int64_t bytes)
{
	const char *parameters = arena_printf(
		k->a, "3 queue_if_no_path queue_mode bio 0 1 1 round-robin 0 1 1 %s 1", path);

	TRY(mapper_load(name, (struct mapper_table){ "multipath", parameters, bytes }));
	return mapper_resume(name);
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
	TRY(mapper_create(name));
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
	GATES_FOR(g, &all)
		if (!session_set_has(kept, g->facts.session))
			TRY(mapper_remove(g->name));
	return fabric_disconnect_others(k, kept);
}
