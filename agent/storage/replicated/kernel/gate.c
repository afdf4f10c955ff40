/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: gates, the devices between an array and its copies.
 *
 * A gate is a multipath device with one path and queue_if_no_path. After the first error of the path it
 * holds all requests, flushes too, until it gets the message fail_if_no_path. The path is never
 * reinstated. A gate has no UUID, so multipathd leaves it alone.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "agent/storage/replicated/kernel/mapper.h"

static bool has_disks(const struct kernel_volume *k, const struct gate *g)
{
	for (enum copy_part part = 0; part < COPY_PARTS && g->disks[part] != NULL; part++)
		if (access(arena_printf(k->a, "/sys/dev/block/%s", g->disks[part]), F_OK) != 0)
			return false;
	return true;
}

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
	TRY(integrity_observe(k, g));
	/* A gate without requests does not notice that its path is gone. */
	if (state == 'A')
		g->facts.state = has_disks(k, g) ? GATE_OPEN : GATE_HOLDING;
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

struct err *gate_find(const struct kernel_volume *k, int64_t session, struct gate *ret)
{
	struct gates all;

	TRY(gates_list(k, &all));
	GATES_FOR(g, &all) {
		*ret = *g;
		if (g->facts.session == session)
			return NULL;
	}
	return err_new(ERR_NOT_FOUND, "a device of %s has disappeared", k->array);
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
	f->is_connected = fabric_is_connected(k, g->disks[PART_DATA]);
	if (g->disks[PART_CHECKSUMS] != NULL) {
		f->is_half_connected =
			f->is_connected != fabric_is_connected(k, g->disks[PART_CHECKSUMS]);
		f->is_connected &= !f->is_half_connected;
	}
	f->is_loop = fabric_is_loop(k, g->disks[PART_DATA]);
}

static const char *find_below(const struct kernel_volume *k, const struct gate *g,
			      const char *number)
{
	const char *path = NULL;

	if (g->facts.state == GATE_OPEN)
		err_free(device_find(k->a, number, &path));
	return path;
}

const char *gate_disk(const struct kernel_volume *k, const struct gate *g)
{
	return find_below(k, g, g->path);
}

const char *gate_raw_disk(const struct kernel_volume *k, const struct gate *g)
{
	return find_below(k, g, g->disks[PART_DATA]);
}

struct err *gate_hold(const struct kernel_volume *k, const struct gate *g)
{
	return mapper_message(g->name, arena_printf(k->a, "fail_path %s", g->path));
}

struct err *gate_transfer(const struct kernel_volume *k, const struct gate *g, bool writes,
			  int64_t at, void *data, size_t len)
{
	char device[32];
	struct err *e;

	snprintf(device, sizeof(device), "/dev/%s", g->device);
	e = device_transfer(device, writes, at, data, len);
	if (e == NULL || (e->eno == EILSEQ && !writes))
		return e;
	err_free(e);
	/* An error of the medium passes the gate. The request now waits there like after any other. */
	TRY(gate_hold(k, g));
	return device_transfer(device, writes, at, data, len);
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
	return set_table(k, name, device_number_text(k->a, number), bytes);
}

static struct err *require_open(const struct kernel_volume *k, const struct gate *g)
{
	struct gate now = *g;

	TRY(read_gate(k, &now));
	return now.facts.state == GATE_OPEN ? NULL
					    : err_new(ERR_IO, "the disk of %s has failed", g->name);
}

struct err *gate_redirect(const struct kernel_volume *k, const struct gate *g, const char *path,
			  int64_t bytes)
{
	TRY(require_open(k, g)); /* A new table would reinstate the path. */
	return set_table(k, g->name, path, bytes);
}

struct err *gate_grow(const struct kernel_volume *k, const struct gate *g, int64_t bytes)
{
	if (g->bytes >= bytes)
		return NULL;
	TRY(fabric_rescan(k));
	TRY(device_await_bytes(k->a, g->disks[PART_DATA], bytes));
	TRY(require_open(k, g));
	TRY(integrity_grow(k, g));
	return gate_redirect(k, g, g->path, bytes);
}

/*
 * A checksum layer that ends declares all its checksums as right, even after a failure to store some.
 * So that of a failed gate loses its connection first.
 */
struct err *gates_remove_others(const struct kernel_volume *k, const struct session_set *kept)
{
	struct gates all;

	TRY(list_gates(k, true, &all));
	GATES_FOR(g, &all) {
		if (session_set_has(kept, g->facts.session))
			continue;
		TRY(mapper_remove(g->name));
		if (g->facts.state == GATE_OPEN)
			TRY(integrity_remove(k, g->facts.session));
	}
	TRY(fabric_disconnect_others(k, kept));
	return integrity_remove_others(k, kept);
}
