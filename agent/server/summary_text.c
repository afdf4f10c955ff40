/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: a summary as JSON with the field names of kubelet's stats/v1alpha1. [fields: unchecked]
 */
#include "agent/server/summary.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"

static void set_number(struct arena *a, struct value *o, const char *key, uint64_t n)
{
	value_set(a, o, key, value_int((int64_t)n));
}

static struct value stall_value(struct arena *a, const struct runtime_stall *stall)
{
	struct value v = value_object();

	set_number(a, &v, "total", stall->total_us);
	value_set(a, &v, "avg10", value_double(stall->avg10));
	value_set(a, &v, "avg60", value_double(stall->avg60));
	value_set(a, &v, "avg300", value_double(stall->avg300));
	return v;
}

static void set_pressure(struct arena *a, struct value *o, const struct runtime_pressure *p)
{
	struct value *psi;

	if (!p->known)
		return;
	psi = value_set(a, o, "psi", value_object());
	value_set(a, psi, "full", stall_value(a, &p->full));
	value_set(a, psi, "some", stall_value(a, &p->some));
}

static void set_io_and_swap(struct arena *a, struct value *o, const struct summary_use *use)
{
	const struct runtime_stats *st = &use->stats;
	struct value *part;

	if (st->io_pressure.known) {
		part = value_set(a, o, "io", value_object());
		value_set_str(a, part, "time", arena_time_text(a, use->at_ms));
		set_pressure(a, part, &st->io_pressure);
	}
	part = value_set(a, o, "swap", value_object());
	value_set_str(a, part, "time", arena_time_text(a, use->at_ms));
	if (st->swap == RUNTIME_SWAP_HAS_LIMIT)
		set_number(a, part, "swapAvailableBytes",
			   st->swap_limit_bytes - min(st->swap_limit_bytes, st->memory_swap_bytes));
	set_number(a, part, "swapUsageBytes", st->memory_swap_bytes);
}

/* Sets "cpu", "memory", "io" and "swap". */
static void set_usage(struct arena *a, struct value *o, const struct summary_use *use)
{
	const struct runtime_stats *st = &use->stats;
	struct value *part;

	if (use->at_ms == 0)
		return;
	part = value_set(a, o, "cpu", value_object());
	value_set_str(a, part, "time", arena_time_text(a, use->at_ms));
	if (use->nano_cores >= 0)
		value_set(a, part, "usageNanoCores", value_int(use->nano_cores));
	set_number(a, part, "usageCoreNanoSeconds", st->cpu_usage_ns);
	set_pressure(a, part, &st->cpu_pressure);
	part = value_set(a, o, "memory", value_object());
	value_set_str(a, part, "time", arena_time_text(a, use->at_ms));
	if (st->memory_limit_bytes != 0)
		set_number(a, part, "availableBytes",
			   st->memory_limit_bytes -
				   min(st->memory_limit_bytes, st->memory_working_set_bytes));
	set_number(a, part, "usageBytes", st->memory_usage_bytes);
	set_number(a, part, "workingSetBytes", st->memory_working_set_bytes);
	set_number(a, part, "rssBytes", st->memory_rss_bytes);
	set_number(a, part, "pageFaults", st->page_faults);
	set_number(a, part, "majorPageFaults", st->major_page_faults);
	set_pressure(a, part, &st->memory_pressure);
	set_io_and_swap(a, o, use);
}

/* Usage of trees and the capacity of their file system. NULL: usage of the whole file system. */
static struct value disk_value(struct arena *a, int64_t at_ms, const struct disk_space *d,
			       const struct disk_usage *usage)
{
	struct value v = value_object();

	value_set_str(a, &v, "time", arena_time_text(a, at_ms));
	set_number(a, &v, "availableBytes", d->available);
	set_number(a, &v, "capacityBytes", d->capacity);
	set_number(a, &v, "usedBytes", usage != NULL ? usage->bytes : d->capacity - d->available);
	set_number(a, &v, "inodesFree", d->inodes_free);
	set_number(a, &v, "inodes", d->inodes);
	set_number(a, &v, "inodesUsed", usage != NULL ? usage->inodes : d->inodes - d->inodes_free);
	return v;
}

static void add_claim(struct arena *a, struct value *list, const struct summary *s,
		      const struct summary_pod *p, const struct summary_claim *c)
{
	const struct disk_usage used = { .bytes = c->space.used, .inodes = c->space.inodes_used };
	struct value *v = value_append(a, list, disk_value(a, s->now_ms, &c->space, &used)), *part;

	value_set_str(a, v, "name", c->volume);
	if (c->claim[0] != '\0') {
		part = value_set(a, v, "pvcRef", value_object());
		value_set_str(a, part, "name", c->claim);
		value_set_str(a, part, "namespace", p->ns);
	}
	if (c->has_health)
		value_set(a, value_set(a, v, "volumeHealthStats", value_object()), "abnormal",
			  value_bool(c->is_abnormal));
}

static void set_interface(struct arena *a, struct value *o, const struct summary_interface *i)
{
	value_set_str(a, o, "name", i->name);
	set_number(a, o, "rxBytes", i->rx_bytes);
	set_number(a, o, "rxErrors", i->rx_errors);
	set_number(a, o, "txBytes", i->tx_bytes);
	set_number(a, o, "txErrors", i->tx_errors);
}

static void set_network(struct arena *a, struct value *o, const struct summary_network *n,
			int64_t at_ms)
{
	struct value *v, *list;

	if (n->count == 0)
		return;
	v = value_set(a, o, "network", value_object());
	value_set_str(a, v, "time", arena_time_text(a, at_ms));
	for (size_t i = 0; i < n->count; i++)
		if (strcmp(n->items[i].name, n->main) == 0)
			set_interface(a, v, &n->items[i]);
	list = value_set(a, v, "interfaces", value_list());
	for (size_t i = 0; i < n->count; i++)
		set_interface(a, value_append(a, list, value_object()), &n->items[i]);
}

static struct value container_value(struct arena *a, const struct summary *s, bool only,
				    const struct summary_container *c)
{
	struct value v = value_object();

	value_set_str(a, &v, "name", c->name);
	value_set_str(a, &v, "startTime", arena_time_text(a, c->started_ms));
	set_usage(a, &v, &c->use);
	if (only)
		return v;
	if (c->layer.at_ms != 0)
		value_set(a, &v, "rootfs",
			  disk_value(a, c->layer.at_ms, &s->image_disk, &c->layer.usage));
	if (c->logs.at_ms != 0)
		value_set(a, &v, "logs",
			  disk_value(a, c->logs.at_ms, &s->node_disk, &c->logs.usage));
	return v;
}

static void add_tree(struct disk_usage *sum, const struct disk_usage *more)
{
	sum->bytes += more->bytes;
	sum->inodes += more->inodes;
}

static void set_disks(struct arena *a, struct value *o, const struct summary *s,
		      const struct summary_pod *p)
{
	struct disk_usage all = { 0 };
	struct value *list = p->volume_count + p->claim_count > 0
				     ? value_set(a, o, "volume", value_list())
				     : NULL;

	for (size_t i = 0; i < p->volume_count; i++) {
		const struct summary_volume *v = &p->volumes[i];
		struct value *one = value_append(
			a, list, disk_value(a, v->tree.at_ms, &s->node_disk, &v->tree.usage));

		value_set_str(a, one, "name", v->name);
		if (!v->memory)
			add_tree(&all, &v->tree.usage);
	}
	for (size_t i = 0; i < p->claim_count; i++)
		add_claim(a, list, s, p, &p->claims[i]);
	for (size_t i = 0; i < p->container_count; i++) {
		add_tree(&all, &p->containers[i].layer.usage);
		add_tree(&all, &p->containers[i].logs.usage);
	}
	value_set(a, o, "ephemeral-storage", disk_value(a, s->now_ms, &s->node_disk, &all));
}

static struct value pod_value(struct arena *a, const struct summary *s, bool only,
			      const struct summary_pod *p)
{
	struct value v = value_object();
	struct value *ref = value_set(a, &v, "podRef", value_object()), *list;

	value_set_str(a, ref, "name", p->name);
	value_set_str(a, ref, "namespace", p->ns);
	value_set_str(a, ref, "uid", p->uid);
	value_set_str(a, &v, "startTime", p->started);
	list = value_set(a, &v, "containers", value_list());
	for (size_t i = 0; i < p->container_count; i++)
		value_append(a, list, container_value(a, s, only, &p->containers[i]));
	set_usage(a, &v, &p->use);
	if (only)
		return v;
	set_network(a, &v, &p->network, s->now_ms);
	set_disks(a, &v, s, p);
	if (p->use.at_ms != 0)
		set_number(a, value_set(a, &v, "process_stats", value_object()), "process_count",
			   p->use.stats.pids);
	return v;
}

static void add_system_container(struct arena *a, struct value *node, const struct summary *s,
				 const char *name, const struct summary_use *use)
{
	const struct summary_container c = { .name = name,
					     .started_ms = s->system.started_ms,
					     .use = *use };

	if (use->at_ms != 0)
		value_append(a, value_need_list(a, node, "systemContainers"),
			     container_value(a, s, true, &c));
}

void summary_write(const struct summary *s, bool only, struct buf *out)
{
	struct value v = value_object(), *node, *list;
	scoped_arena a = { 0 };

	arena_init(&a, 65536);
	node = value_set(&a, &v, "node", value_object());
	value_set_str(&a, node, "nodeName", s->node_name);
	add_system_container(&a, node, s, "kubelet", &s->system.agent);
	add_system_container(&a, node, s, "runtime", &s->system.monitors);
	add_system_container(&a, node, s, "pods", &s->system.pods);
	value_set_str(&a, node, "startTime", arena_time_text(&a, s->boot_ms));
	set_usage(&a, node, &s->node);
	if (!only) {
		struct value *limit;

		set_network(&a, node, &s->network, s->now_ms);
		value_set(&a, node, "fs", disk_value(&a, s->now_ms, &s->node_disk, NULL));
		value_set(&a, value_set(&a, node, "runtime", value_object()), "imageFs",
			  disk_value(&a, s->now_ms, &s->image_disk, NULL));
		limit = value_set(&a, node, "rlimit", value_object());
		value_set_str(&a, limit, "time", arena_time_text(&a, s->now_ms));
		value_set(&a, limit, "maxpid", value_int(s->processes_max));
		value_set(&a, limit, "curproc", value_int(s->processes));
	}
	list = value_set(&a, &v, "pods", value_list());
	for (size_t i = 0; i < s->pod_count; i++)
		value_append(&a, list, pod_value(&a, s, only, &s->pods[i]));
	json_write(out, &v);
	buf_add_byte(out, '\n');
}
