/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts resource requests and limits to cgroup limits and OOM scores, like kubelet's
 * cm.ResourceConfigForPod, generateLinuxContainerResources and qos.
 */
#include <stdio.h>

#include "agent/runtime/oci_spec.h"

int64_t oci_resource(const struct value *container, const char *kind, const char *name)
{
	const struct value *v = value_get(value_get(value_get(container, "resources"), kind), name);
	struct quantity q;
	scoped_err struct err *e = NULL;

	if (v == NULL)
		return 0;
	e = quantity_parse(value_bytes(v), &q);
	if (e != NULL)
		return 0;
	return strcmp(name, "cpu") == 0 ? quantity_milli(&q) : quantity_value(&q);
}

uint64_t oci_cpu_shares(int64_t milli)
{
	int64_t shares = milli * 1024 / 1000;

	/* The kernel's range. */
	return (uint64_t)min(max(shares, 2), 262144);
}

int64_t oci_cpu_quota_us(int64_t milli)
{
	if (milli <= 0)
		return 0;
	return max(milli * OCI_CPU_PERIOD_US / 1000, 1000);
}

static struct quantity get_amount(const struct value *container, const char *part,
				  struct bytes name)
{
	const struct value *v =
		value_get_key(value_get(value_get(container, "resources"), part), name);
	struct quantity q = { 0 };

	if (v != NULL)
		err_free(quantity_parse(value_bytes(v), &q));
	return q;
}

/* Requests or limits of the containers, without pod-level resources. */
static struct quantity sum_containers(const struct value *pod, const char *part, struct bytes name)
{
	const struct value *spec = value_get(pod, "spec");
	const struct value *apps = value_get(spec, "containers");
	struct quantity sum = { 0 }, sidecars = { 0 }, largest = { 0 }, q;

	VALUE_FOR(c, value_get(spec, "initContainers")) {
		q = get_amount(c, part, name);
		if (value_is(value_get(c, "restartPolicy"), "Always")) {
			quantity_add(&sidecars, &q);
			q = sidecars;
		} else
			quantity_add(&q, &sidecars);
		if (quantity_cmp(&q, &largest) > 0)
			largest = q;
	}
	sum = sidecars;
	VALUE_FOR(app, apps) {
		q = get_amount(app, part, name);
		quantity_add(&sum, &q);
	}
	return quantity_cmp(&largest, &sum) > 0 ? largest : sum;
}

struct quantity oci_pod_resource(const struct value *pod, const char *part, struct bytes name)
{
	const struct value *spec = value_get(pod, "spec");
	const struct value *overhead = value_get_key(value_get(spec, "overhead"), name);
	/* KEP-2837: pod-level resources take precedence. */
	struct quantity sum = get_amount(spec, part, name), q = { 0 };

	if (bytes_eq_str(name, "pods"))
		return quantity_from_int(1, QUANTITY_DECIMAL_SI);
	if (sum.nano == 0)
		sum = sum_containers(pod, part, name);
	if (overhead != NULL) {
		err_free(quantity_parse(value_bytes(overhead), &q));
		quantity_add(&sum, &q);
	}
	return sum;
}

/* ---- Cgroup limits ---- */

static int64_t get_limit(const struct value *pod, const struct value *container, const char *name)
{
	int64_t own = oci_resource(container, "limits", name);

	return own != 0 ? own : oci_resource(value_get(pod, "spec"), "limits", name);
}

struct runtime_limits oci_container_limits(const struct value *pod, const struct value *container)
{
	int64_t cpu = get_limit(pod, container, "cpu");
	int64_t request = cpu;

	if (value_get(value_path(container, "resources.requests"), "cpu") != NULL)
		request = oci_resource(container, "requests", "cpu");
	return (struct runtime_limits){
		.cpu_shares = oci_cpu_shares(request),
		.cpu_quota_us = oci_cpu_quota_us(cpu),
		.memory_bytes = get_limit(pod, container, "memory"),
		.no_swap = true,
	};
}

/* The pod is unlimited if any of its containers is. */
static bool is_limited(const struct value *pod, const char *name)
{
	static const char *const lists[] = { "containers", "initContainers" };
	const struct value *spec = value_get(pod, "spec");

	if (oci_resource(spec, "limits", name) != 0)
		return true;
	for (size_t l = 0; l < ARRAY_SIZE(lists); l++)
		for (size_t i = 0; i < value_count(value_get(spec, lists[l])); i++)
			if (oci_resource(value_at(value_get(spec, lists[l]), i), "limits", name) ==
			    0)
				return false;
	return true;
}

struct runtime_limits oci_pod_limits(const struct value *pod)
{
	const struct bytes cpu = BYTES_STR("cpu"), memory = BYTES_STR("memory");
	struct quantity request = oci_pod_resource(pod, "requests", cpu);
	struct quantity limit = oci_pod_resource(pod, "limits", cpu);
	struct runtime_limits limits = { 0 };

	limits.cpu_shares = oci_cpu_shares(quantity_milli(&request));
	if (is_limited(pod, "cpu"))
		limits.cpu_quota_us = oci_cpu_quota_us(quantity_milli(&limit));
	if (is_limited(pod, "memory")) {
		limit = oci_pod_resource(pod, "limits", memory);
		limits.memory_bytes = quantity_value(&limit);
	}
	return limits;
}

const char *oci_huge_pages_name(const char *size, char name[OCI_HUGE_PAGES_NAME_MAX])
{
	snprintf(name, OCI_HUGE_PAGES_NAME_MAX, "hugepages-%.*si", (int)strlen(size) - 1, size);
	return name;
}

void oci_pod_huge_pages(const struct value *pod, const struct oci_host *host,
			struct runtime_limits *ret)
{
	for (size_t i = 0; i < host->huge_page_count; i++) {
		struct runtime_huge_pages *h = &ret->huge_pages[ret->huge_page_count++];
		char name[OCI_HUGE_PAGES_NAME_MAX];
		struct quantity limit = oci_pod_resource(
			pod, "limits", BYTES_STR(oci_huge_pages_name(host->huge_pages[i], name)));

		strcpy(h->size, host->huge_pages[i]);
		h->bytes = quantity_value(&limit);
	}
}

/* ---- QoS class and OOM score ---- */

/*
 * Kubernetes' pkg/apis/core/helper/qos: only cpu and memory count. Guaranteed: every container has
 * limits for both, and its requests are equal to them. Burstable: any request or limit.
 */
static void add_to_qos_class(const struct value *holder, bool *any, bool *guaranteed)
{
	int64_t cpu = oci_resource(holder, "limits", "cpu");
	int64_t memory = oci_resource(holder, "limits", "memory");
	int64_t cpu_request = oci_resource(holder, "requests", "cpu");
	int64_t memory_request = oci_resource(holder, "requests", "memory");

	*any |= (cpu | memory | cpu_request | memory_request) != 0;
	/* An unset request defaults to the limit (as in the API). */
	if (cpu == 0 || memory == 0 || (cpu_request != 0 && cpu_request != cpu) ||
	    (memory_request != 0 && memory_request != memory))
		*guaranteed = false;
}

const char *oci_qos_class(const struct value *pod)
{
	static const char *const lists[] = { "containers", "initContainers" };
	static const char *const names[] = { "Guaranteed", "Burstable", "BestEffort" };
	const struct value *stored = value_path(pod, "status.qosClass");
	bool any = false, guaranteed = true;

	/* The API server sets the class when it creates the pod and rejects a status with another
	 * one. */
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (value_is(stored, names[i]))
			return names[i];
	if (value_count(value_path(pod, "spec.resources.requests")) +
		    value_count(value_path(pod, "spec.resources.limits")) >
	    0) {
		add_to_qos_class(value_get(pod, "spec"), &any, &guaranteed);
		return !any ? "BestEffort" : guaranteed ? "Guaranteed" : "Burstable";
	}
	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *list = value_get(value_get(pod, "spec"), lists[l]);

		VALUE_FOR(item, list)
			add_to_qos_class(item, &any, &guaranteed);
	}
	return !any ? "BestEffort" : guaranteed ? "Guaranteed" : "Burstable";
}

/* Pod-level memory request that exceeds the sum of its containers, divided equally among them. */
static int64_t get_memory_share(const struct value *pod)
{
	const struct value *spec = value_get(pod, "spec");
	int64_t whole = oci_resource(spec, "requests", "memory");
	struct quantity sum = sum_containers(pod, "requests", BYTES_STR("memory"));
	size_t count = value_count(value_get(spec, "containers")) +
		       value_count(value_get(spec, "initContainers"));

	return whole == 0 || count == 0 ? 0 : (whole - quantity_value(&sum)) / (int64_t)count;
}

/* A sidecar should not be killed before the containers that depend on it. */
static int64_t get_smallest_app_request(const struct value *pod)
{
	int64_t least = INT64_MAX;

	VALUE_FOR(app, value_path(pod, "spec.containers"))
		least = min(least, oci_resource(app, "requests", "memory"));
	return least == INT64_MAX ? 0 : least;
}

/* App containers can have a restartPolicy too. */
static bool is_init_container(const struct value *pod, const struct value *container)
{
	VALUE_FOR(item, value_path(pod, "spec.initContainers"))
		if (bytes_eq(value_get_bytes(item, "name"), value_get_bytes(container, "name")))
			return true;
	return false;
}

int oci_oom_score_adj(const struct value *pod, const struct value *container,
		      const struct oci_host *host)
{
	const char *qos = oci_qos_class(pod);
	int64_t memory = oci_resource(container, "requests", "memory");
	int64_t adj;

	if (strcmp(qos, "Guaranteed") == 0 ||
	    value_is(value_path(pod, "spec.priorityClassName"), "system-node-critical"))
		adj = -997;
	else if (strcmp(qos, "BestEffort") == 0)
		adj = 1000;
	else {
		if (value_is(value_get(container, "restartPolicy"), "Always") &&
		    is_init_container(pod, container))
			memory = max(memory, get_smallest_app_request(pod));
		memory += get_memory_share(pod);
		adj = host->memory_bytes == 0 ? 1000
					      : 1000 - 1000 * memory / (int64_t)host->memory_bytes;
		/* Between Guaranteed and BestEffort. */
		adj = min(max(adj, 3), 999);
	}
	return (int)max(adj, host->oom_score_adj_min);
}
