/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Step: calculates the requests of a pod like k8s.io/component-helpers/resource.PodRequests.
 *
 * Requests of containers are added. A sidecar (init container with restartPolicy Always) is added
 * to them and to every later init container; of the init containers the maximum counts. Values in
 * spec.resources (pod level) replace the sums of CPU, memory and huge pages. Overhead is added at
 * the end.
 *
 * During an in-place resize the maximum of desired, allocated and actual requests counts. If the
 * resize is infeasible (PodResizePending, Infeasible), the desired ones are ignored (KEP-1287).
 *
 * For scoring, the same is calculated with 100m CPU and 200 MiB for containers without requests.
 */
#include "sched/parse.h"

#define NONZERO_MILLI_CPU INT64_C(100)
#define NONZERO_MEMORY    (INT64_C(200) * 1024 * 1024)

/*
 * Returns the amount of a scalar resource, adding it with 0 if necessary. Valid until the next one
 * is added.
 */
static int64_t *find_or_add_scalar(struct parser *p, struct resources *r, struct symbol *name)
{
	struct scalar *grown;

	for (uint32_t i = 0; i < r->scalar_count; i++) {
		if (r->scalars[i].name == name)
			return &r->scalars[i].value;
	}
	grown = arena_alloc(p->arena, (r->scalar_count + 1) * sizeof(*grown));
	if (r->scalar_count > 0)
		memcpy(grown, r->scalars, r->scalar_count * sizeof(*grown));
	grown[r->scalar_count] = (struct scalar){ .name = name };
	r->scalars = grown;
	return &grown[r->scalar_count++].value;
}

static void add_amount(int64_t *sum, int64_t more)
{
	*sum = min(*sum + more, AMOUNT_MAX);
}

static void add_resources(struct parser *p, struct resources *a, const struct resources *b)
{
	add_amount(&a->milli_cpu, b->milli_cpu);
	add_amount(&a->memory, b->memory);
	add_amount(&a->ephemeral_storage, b->ephemeral_storage);
	for (uint32_t i = 0; i < b->scalar_count; i++)
		add_amount(find_or_add_scalar(p, a, b->scalars[i].name), b->scalars[i].value);
}

static void raise_resources(struct parser *p, struct resources *a, const struct resources *b)
{
	a->milli_cpu = max(a->milli_cpu, b->milli_cpu);
	a->memory = max(a->memory, b->memory);
	a->ephemeral_storage = max(a->ephemeral_storage, b->ephemeral_storage);
	for (uint32_t i = 0; i < b->scalar_count; i++) {
		int64_t *v = find_or_add_scalar(p, a, b->scalars[i].name);

		*v = max(*v, b->scalars[i].value);
	}
}

static struct resources copy_resources(struct parser *p, const struct resources *r)
{
	struct resources c = *r;

	c.scalars = NULL;
	if (r->scalar_count > 0)
		c.scalars = arena_dup(p->arena, r->scalars, r->scalar_count * sizeof(*r->scalars));
	return c;
}

static const struct value *find_by_name(const struct value *list, const struct value *name)
{
	for (size_t i = 0; i < value_count(list); i++) {
		const struct value *item = value_at(list, i);

		if (bytes_eq(value_bytes(value_get(item, "name")), value_bytes(name)))
			return item;
	}
	return NULL;
}

static bool resize_infeasible(const struct value *status)
{
	const struct value *conditions = value_get(status, "conditions");

	for (size_t i = 0; i < value_count(conditions); i++) {
		const struct value *c = value_at(conditions, i);

		if (value_is(value_get(c, "type"), "PodResizePending"))
			return value_is(value_get(c, "reason"), "Infeasible");
	}
	return false;
}

/* state: the status of the container or pod whose spec has `requests`. */
static void consider_resize(struct parser *p, const struct value *object, const struct value *state,
			    struct resources *requests)
{
	const struct value *const lists[] = { value_path(state, "resources.requests"),
					      value_get(state, "allocatedResources") };

	if (lists[0] != NULL && resize_infeasible(value_get(object, "status")))
		*requests = (struct resources){ 0 };
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		struct resources r = sched_parse_resources(p, lists[i], NULL);

		raise_resources(p, requests, &r);
	}
}

static struct resources container_request(struct parser *p, const struct value *object,
					  const struct value *container, const char *statuses,
					  bool defaults)
{
	const struct value *requests = value_path(container, "resources.requests");
	const struct value *state = find_by_name(value_get(value_get(object, "status"), statuses),
						 value_get(container, "name"));
	struct resources result = sched_parse_resources(p, requests, NULL);

	if (defaults) {
		if (value_get(requests, "cpu") == NULL)
			result.milli_cpu = NONZERO_MILLI_CPU;
		if (value_get(requests, "memory") == NULL)
			result.memory = NONZERO_MEMORY;
	}
	if (state != NULL)
		consider_resize(p, object, state, &result);
	return result;
}

static struct resources pod_request(struct parser *p, const struct value *object, bool defaults)
{
	const struct value *spec = value_get(object, "spec");
	const struct value *containers = value_get(spec, "containers");
	const struct value *init = value_get(spec, "initContainers");
	struct resources total = { 0 };
	struct resources sidecars = { 0 };
	struct resources init_max = { 0 };

	for (size_t i = 0; i < value_count(containers); i++) {
		struct resources c = container_request(p, object, value_at(containers, i),
						       "containerStatuses", defaults);

		add_resources(p, &total, &c);
	}
	for (size_t i = 0; i < value_count(init); i++) {
		const struct value *container = value_at(init, i);
		struct resources c =
			container_request(p, object, container, "initContainerStatuses", defaults);

		if (value_is(value_get(container, "restartPolicy"), "Always")) {
			add_resources(p, &total, &c);
			add_resources(p, &sidecars, &c);
			c = copy_resources(p, &sidecars);
		} else {
			add_resources(p, &c, &sidecars);
		}
		raise_resources(p, &init_max, &c);
	}
	raise_resources(p, &total, &init_max);
	return total;
}

/* KEP-2837: spec.resources.requests replaces the sums of the containers. It can be resized like them. */
static void replace_by_pod_level(struct parser *p, const struct value *object,
				 struct resources *sum)
{
	const struct value *list = value_path(object, "spec.resources.requests");
	struct resources r = sched_parse_resources(p, list, NULL);

	consider_resize(p, object, value_get(object, "status"), &r);
	if (value_get(list, "cpu") != NULL)
		sum->milli_cpu = r.milli_cpu;
	if (value_get(list, "memory") != NULL)
		sum->memory = r.memory;
	for (uint32_t i = 0; i < r.scalar_count; i++) {
		if (bytes_has_prefix(sched_symbol_bytes(r.scalars[i].name),
				     BYTES_STR("hugepages-")))
			*find_or_add_scalar(p, sum, r.scalars[i].name) = r.scalars[i].value;
	}
}

void sched_parse_pod_requests(struct parser *p, const struct value *object, struct pod *pod)
{
	const struct value *pod_level = value_path(object, "spec.resources.requests");
	struct resources overhead =
		sched_parse_resources(p, value_path(object, "spec.overhead"), NULL);
	struct resources nonzero;

	pod->requests = pod_request(p, object, false);
	nonzero = pod_request(p, object, true);
	if (pod_level != NULL) {
		replace_by_pod_level(p, object, &pod->requests);
		replace_by_pod_level(p, object, &nonzero);
	}
	add_resources(p, &pod->requests, &overhead);
	add_resources(p, &nonzero, &overhead);
	pod->best_effort = pod->requests.milli_cpu == 0 && pod->requests.memory == 0;
	pod->nonzero_milli_cpu = nonzero.milli_cpu;
	pod->nonzero_memory = nonzero.memory;
}
