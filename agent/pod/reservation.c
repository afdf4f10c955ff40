/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the protection of the cgroups above pods with TieredReservation. The kernel protects no more
 * in a cgroup than in its parent, so they get the sum of all admitted pods.
 *
 * One job writes at a time. After a failure, the next change of a pod tries again.
 */
#include <unistd.h>

#define LOG_COMPONENT "pods"
#include "agent/pod/pods_impl.h"
#include "base/log.h"
#include "base/metrics.h"

METRIC_WITH(min_bytes, .name = "kubelet_memory_qos_node_memory_min_bytes",
	    .help = "[ALPHA] Memory that is protected for Guaranteed pods",
	    .type = METRIC_GAUGE_TYPE, .on_use = true);
METRIC_WITH(low_bytes, .name = "kubelet_memory_qos_node_memory_low_bytes",
	    .help = "[ALPHA] Memory that is protected for Burstable pods",
	    .type = METRIC_GAUGE_TYPE, .on_use = true);

struct reservation {
	struct loop_job job;
	struct pods *pods;
	struct memory_qos sum;
	struct err *err;
};

static struct memory_qos sum_pods(struct pods *p)
{
	scoped_arena a = { 0 };
	struct memory_qos sum = { 0 };
	size_t count = 0;
	const struct value **pods = pods_admitted(p, NULL, &a, &count);

	for (size_t i = 0; i < count; i++) {
		const struct memory_qos qos = memory_qos_of_pod(&p->host.memory_qos, pods[i]);

		sum.min += min(qos.min, (int64_t)p->host.memory_bytes);
		sum.low += min(qos.low, (int64_t)p->host.memory_bytes);
	}
	return sum;
}

/* The file tells a protection that an earlier run has left from one that an administrator has set. */
static char *marker_path(const struct pods *p)
{
	return mem_printf("%s/memory-reserved", p->config.dir);
}

static void run_write(struct loop_job *job)
{
	struct reservation *v = container_of(job, struct reservation, job);
	/* As in kubelet, the rest of the machine cannot take what Burstable pods request either. */
	const struct memory_qos qos = { .min = v->sum.min + v->sum.low, .low = v->sum.low };
	struct runtime *r = v->pods->config.runtime;
	const char *cgroup = v->pods->config.cgroup;
	scoped_free char *marker = marker_path(v->pods);

	v->err = r->ops->cgroup_protect(r, cgroup, &qos);
	if (v->err == NULL && strncmp(cgroup, "/tripod/", strlen("/tripod/")) == 0)
		v->err = r->ops->cgroup_protect(r, "/tripod", &qos);
	if (v->err == NULL && !v->pods->host.memory_qos.reserves)
		unlink(marker);
}

static void on_written(struct loop_job *job)
{
	scoped_free struct reservation *v = container_of(job, struct reservation, job);
	scoped_err struct err *e = v->err;
	struct pods *p = v->pods;

	p->reservation = NULL;
	if (e != NULL) {
		log_warn("cannot protect the memory of all pods", LOG_ERR(e));
		p->reserved.min = -1; /* Differs from every sum. */
	} else {
		p->reserved = v->sum;
		metric_set(&min_bytes, v->sum.min);
		metric_set(&low_bytes, v->sum.low);
		reservation_update(p);
	}
	pods_worker_gone(p);
}

static void begin_write(struct pods *p, struct memory_qos sum)
{
	p->reservation = NEW(struct reservation);
	p->reservation->pods = p;
	p->reservation->sum = sum;
	loop_job_submit(p->config.loop, &p->reservation->job, run_write, on_written);
}

void reservation_update(struct pods *p)
{
	struct memory_qos sum;

	if (!p->host.memory_qos.reserves || p->reservation != NULL || p->closing.has_begun)
		return;
	sum = sum_pods(p);
	if (sum.min != p->reserved.min || sum.low != p->reserved.low)
		begin_write(p, sum);
}

void reservation_open(struct pods *p)
{
	scoped_free char *path = marker_path(p);
	const bool reserves = p->host.memory_qos.reserves;
	scoped_err struct err *e = reserves ? file_write(path, BYTES_STR(""), 0600) : NULL;

	if (e != NULL)
		log_warn("cannot record that memory is protected", LOG_ERR(e));
	if (p->host.cgroup_v2 && p->reservation == NULL && (reserves || access(path, F_OK) == 0))
		begin_write(p, sum_pods(p));
}
