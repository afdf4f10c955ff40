/* SPDX-License-Identifier: Apache-2.0 */
/* step: what a node and its containers used between two samples. */
#include "agent/node/usage/node_usage.h"

#include "base/limits.h"

static int by_name(const void *x, const void *y)
{
	const struct node_usage_point *a = x, *b = y;

	return strcmp(a->name, b->name);
}

void node_usage_sort(struct node_usage_sample *s)
{
	if (s->count > 1)
		qsort(s->points, s->count, sizeof(*s->points), by_name);
}

static uint64_t average_nano(uint64_t before_ns, uint64_t now_ns, uint64_t passed_ns)
{
	return now_ns <= before_ns
		       ? 0
		       : (uint64_t)((__int128)(now_ns - before_ns) * 1000000000 / passed_ns);
}

/* The same instance of the container in the earlier sample; NULL: there is none. *at moves on,
 * since both samples are sorted. */
static const struct node_usage_point *find_before(const struct node_usage_sample *before,
						  const struct node_usage_point *now, size_t *at)
{
	const struct node_usage_point *p;

	while (*at < before->count && strcmp(before->points[*at].name, now->name) < 0)
		(*at)++;
	if (*at == before->count)
		return NULL;
	p = &before->points[*at];
	return strcmp(p->name, now->name) == 0 && strcmp(p->id, now->id) == 0 && p->measured &&
			       now->measured && now->cpu_ns >= p->cpu_ns
		       ? p
		       : NULL;
}

static bool same_pod(const char *a, const char *b)
{
	size_t len = (size_t)(strrchr(a, '/') - a) + 1;

	return strncmp(a, b, len) == 0;
}

/* Appends the containers of the pod that begins at points[first]; returns the end of the pod. */
static size_t add_pod(const struct node_usage_sample *before, const struct node_usage_sample *now,
		      size_t first, size_t *at, Tripod__V1__Usage *ret)
{
	size_t end = first, n = ret->n_container;
	bool complete = true;

	for (; end < now->count && same_pod(now->points[first].name, now->points[end].name);
	     end++) {
		const struct node_usage_point *p = &now->points[end];
		const struct node_usage_point *was = find_before(before, p, at);

		/* After a forced deletion two pods may have the same name for a moment. */
		if (was == NULL || (end > first && strcmp(p[-1].name, p->name) == 0)) {
			complete = false;
			continue;
		}
		ret->container[n] = (char *)p->name;
		ret->container_cpu_nano[n] =
			average_nano(was->cpu_ns, p->cpu_ns, now->at_ns - before->at_ns);
		ret->container_memory_kib[n] = p->memory_bytes / 1024;
		n++;
	}
	if (complete && n <= LIMIT_USAGE_CONTAINERS)
		ret->n_container = n;
	return end;
}

bool node_usage_between(struct arena *a, const struct node_usage_sample *before,
			const struct node_usage_sample *now, Tripod__V1__Usage *ret)
{
	size_t at = 0;

	tripod__v1__usage__init(ret);
	if (now->at_ns <= before->at_ns)
		return false;
	ret->time_ms = now->wall_ms;
	ret->window_ms = (uint32_t)((now->at_ns - before->at_ns) / 1000000);
	ret->cpu_nano = average_nano(before->cpu_ns, now->cpu_ns, now->at_ns - before->at_ns);
	ret->memory_kib = now->memory_bytes / 1024;
	ret->container = arena_alloc(a, (now->count + 1) * sizeof(*ret->container));
	ret->container_cpu_nano =
		arena_alloc(a, (now->count + 1) * sizeof(*ret->container_cpu_nano));
	ret->container_memory_kib =
		arena_alloc(a, (now->count + 1) * sizeof(*ret->container_memory_kib));
	for (size_t i = 0; i < now->count;)
		i = add_pod(before, now, i, &at, ret);
	ret->n_container_cpu_nano = ret->n_container_memory_kib = ret->n_container;
	return true;
}
