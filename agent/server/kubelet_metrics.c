/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: metrics of the agent's pods in Prometheus' text format, with kubelet's names. They are counted for
 * each request, from memory.
 */
#include <inttypes.h>

#include "agent/server/server_impl.h"
#include "agent/storage/volume/volume.h"
#include "base/array.h"
#include "base/metrics.h"

/* ---- pods and containers ---- */

struct pod_counts {
	uint64_t pods, created, running, exited;
};

static void count_pod(void *data, const struct value *pod, const struct value *status,
		      const char *cgroup)
{
	struct pod_counts *n = data;

	n->pods += value_is(value_get(status, "phase"), "Running");
}

static void count_container(void *data, const struct pod_container_view *view)
{
	struct pod_counts *n = data;

	if (view->exited)
		n->exited++;
	else if (view->running)
		n->running++;
	else if (view->id[0] != '\0')
		n->created++;
}

static void write_pods(const struct agent_server *s, struct buf *out)
{
	static const char containers[] = "kubelet_running_containers";
	struct pod_counts n = { 0 };

	agent_pods_each_pod(s->config.pods, count_pod, &n);
	agent_pods_each(s->config.pods, count_container, &n);
	metric_write_head(out, "kubelet_node_name",
			  "[ALPHA] The node's name. The count is always 1.", "gauge");
	buf_printf(out, "kubelet_node_name{node=\"%s\"} 1\n", s->config.node_name);
	metric_write_head(out, "kubelet_running_pods",
			  "[ALPHA] Number of pods that have a running pod sandbox", "gauge");
	buf_printf(out, "kubelet_running_pods %" PRIu64 "\n", n.pods);
	metric_write_head(out, containers, "[ALPHA] Number of containers currently running",
			  "gauge");
	buf_printf(out, "%s{container_state=\"created\"} %" PRIu64 "\n", containers, n.created);
	buf_printf(out, "%s{container_state=\"exited\"} %" PRIu64 "\n", containers, n.exited);
	buf_printf(out, "%s{container_state=\"running\"} %" PRIu64 "\n", containers, n.running);
}

/* ---- claims ---- */

struct claim_list {
	struct arena a;
	struct volume_usage *items;
	size_t count, cap;
};

/* A claim that several pods use has one sample. */
static void list_claim(void *data, const struct volume_usage *u)
{
	struct claim_list *l = data;

	if (u->claim[0] == '\0')
		return;
	for (size_t i = 0; i < l->count; i++)
		if (strcmp(l->items[i].claim, u->claim) == 0 && strcmp(l->items[i].ns, u->ns) == 0)
			return;
	ARENA_GROW(&l->a, l->items, l->count, l->cap);
	l->items[l->count++] = *u;
}

static void write_claim(struct buf *out, const char *name, size_t metric,
			const struct volume_usage *u)
{
	const struct disk_space *s = &u->space;
	const uint64_t values[] = { s->available, s->capacity,    s->used,       s->inodes_free,
				    s->inodes,    s->inodes_used, u->is_abnormal };

	if (metric < ARRAY_SIZE(values) - 1 || u->has_health)
		buf_printf(out, "%s{namespace=\"%s\",persistentvolumeclaim=\"%s\"} %llu\n", name,
			   u->ns, u->claim, (unsigned long long)values[metric]);
}

/* kubelet's volume_stats collector. */
static void write_claims(const struct agent_server *s, struct buf *out)
{
	static const struct {
		const char *name, *help;
	} table[] = {
		{ "kubelet_volume_stats_available_bytes",
		  "[ALPHA] Number of available bytes in the volume" },
		{ "kubelet_volume_stats_capacity_bytes",
		  "[ALPHA] Capacity in bytes of the volume" },
		{ "kubelet_volume_stats_used_bytes", "[ALPHA] Number of used bytes in the volume" },
		{ "kubelet_volume_stats_inodes_free",
		  "[ALPHA] Number of free inodes in the volume" },
		{ "kubelet_volume_stats_inodes", "[ALPHA] Maximum number of inodes in the volume" },
		{ "kubelet_volume_stats_inodes_used",
		  "[ALPHA] Number of used inodes in the volume" },
		{ "kubelet_volume_stats_health_status_abnormal",
		  "[ALPHA] Abnormal volume health status. The count is either 1 or 0. 1 indicates "
		  "the volume is unhealthy, 0 indicates volume is healthy" },
	};

	struct claim_list claims = { 0 };

	arena_init(&claims.a, 0);
	if (s->config.volumes != NULL)
		volumes_each_usage(s->config.volumes, list_claim, &claims);
	for (size_t i = 0; claims.count > 0 && i < ARRAY_SIZE(table); i++) {
		metric_write_head(out, table[i].name, table[i].help, "gauge");
		for (size_t k = 0; k < claims.count; k++)
			write_claim(out, table[i].name, i, &claims.items[k]);
	}
	arena_deinit(&claims.a);
}

void kubelet_write_metrics(const struct agent_server *s, struct buf *out)
{
	write_pods(s, out);
	agent_pods_write_exits(s->config.pods, out);
	write_claims(s, out);
	if (s->config.volumes != NULL)
		volumes_write_metrics(s->config.volumes, out);
}

/* ---- probes ---- */

static void write_probe(void *data, const struct pod_container_view *view)
{
	static const char *const kinds[POD_PROBE_KINDS] = { "Startup", "Liveness", "Readiness" };
	struct buf *out = data;

	for (size_t i = 0; i < POD_PROBE_KINDS; i++) {
		const struct pod_probe_counts *n = &view->probes[i];
		const struct {
			const char *name;
			uint32_t count;
		} results[] = { { "failed", n->failed },
				{ "successful", n->successful },
				{ "unknown", n->unknown } };

		for (size_t k = 0; k < ARRAY_SIZE(results); k++)
			if (results[k].count > 0)
				buf_printf(out,
					   "prober_probe_total{container=\"%s\",namespace=\"%s\","
					   "pod=\"%s\",pod_uid=\"%s\",probe_type=\"%s\","
					   "result=\"%s\"} %" PRIu32 "\n",
					   view->name, view->pod_ns, view->pod_name, view->pod_uid,
					   kinds[i], results[k].name, results[k].count);
	}
}

void kubelet_write_probes(const struct agent_server *s, struct buf *out)
{
	metric_write_head(out, "prober_probe_total",
			  "[BETA] Cumulative number of a liveness, readiness or startup probe for "
			  "a container by result.",
			  "counter");
	agent_pods_each(s->config.pods, write_probe, out);
}
