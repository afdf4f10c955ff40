/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: kubelet's pod resources API, from which exporters and Multus learn the devices and CPUs
 * of containers. [fields: unchecked]
 */
#include "agent/pod/devices/devices_impl.h"
#include "agent/pod/pod.h"
#include "api/machinery/metadata.h"
#include "base/array.h"
#include "proto/out/kubelet/pod_resources.pb-c.h"

/* Appends to a repeated field. */
#define ADD(a, message, field, item)                                                               \
	do {                                                                                       \
		ARENA_GROW_BY_COUNT(a, (message)->field, (message)->n_##field);                    \
		(message)->field[(message)->n_##field++] = (item);                                 \
	} while (0)

static int64_t *list_cpus(struct arena *a, cpu_set_t set, size_t *ret_count)
{
	int64_t *cpus = arena_alloc(a, ((size_t)CPU_COUNT(&set) + 1) * sizeof(*cpus));

	*ret_count = 0;
	for (size_t cpu = 0; cpu < CPU_SETSIZE; cpu++)
		if (CPU_ISSET(cpu, &set))
			cpus[(*ret_count)++] = (int64_t)cpu;
	return cpus;
}

static Lister__Devices *describe_device(const struct devices *d, struct arena *a, char *resource,
					char *id)
{
	const struct resource *r = resource_find(d, BYTES_STR(resource));
	const Plugin__Device *device = r != NULL ? map_get(&r->by_id, BYTES_STR(id)) : NULL;
	Lister__Devices *m = message_new(a, &lister__devices__descriptor);

	m->resource = resource;
	m->ids = arena_dup(a, &id, sizeof(id));
	m->n_ids = 1;
	m->topology = device != NULL ? device->topology : NULL;
	return m;
}

static void add_devices(const struct holder *h, struct arena *a, Lister__Container *c)
{
	VALUE_FOR(item, value_get(&h->record, "devices")) {
		const struct value *ids = value_get(item, "ids");
		char *resource = value_get_cstr(a, item, "resource");

		if (!value_is(value_get(item, "container"), c->name))
			continue;
		for (size_t k = 0; k < value_count(ids); k++)
			ADD(a, c, devices,
			    describe_device(h->d, a, resource, value_cstr(a, value_at(ids, k))));
	}
}

static Lister__ClaimDevice *describe_claimed(struct arena *a, const struct value *device)
{
	Lister__ClaimDevice *m = message_new(a, &lister__claim_device__descriptor);
	const struct value *names = value_get(device, "cdi");

	m->driver = value_get_cstr(a, device, "driver");
	m->pool = value_get_cstr(a, device, "pool");
	m->name = value_get_cstr(a, device, "name");
	m->share_id = value_get_cstr(a, device, "share");
	VALUE_FOR(name, names) {
		Plugin__CdiDevice *cdi = message_new(a, &plugin__cdi_device__descriptor);

		cdi->name = value_cstr(a, name);
		ADD(a, m, cdi_devices, cdi);
	}
	return m;
}

/* Like kubelet, with all devices of the claim, whichever requests the container names. */
static void add_claim(const struct holder *h, struct arena *a, const char *name,
		      Lister__Container *c)
{
	const struct value devices = claims_devices(h, a, &(struct claim_use){ name, "" });
	Lister__Claim *claim = message_new(a, &lister__claim__descriptor);

	for (size_t i = 0; i < c->n_claims; i++)
		if (strcmp(c->claims[i]->name, name) == 0)
			return;
	claim->name = arena_strdup(a, name);
	claim->ns = value_get_cstr(a, &h->record, "namespace");
	for (size_t i = 0; i < value_count(&devices); i++)
		ADD(a, claim, devices, describe_claimed(a, value_at(&devices, i)));
	ADD(a, c, claims, claim);
}

static Lister__Container *describe_container(const struct devices *d, struct arena *a,
					     const struct value *pod, const struct value *spec)
{
	const struct holder *h = holder_find(d, metadata_uid_bytes(pod));
	Lister__Container *c = message_new(a, &lister__container__descriptor);
	struct claim_use *uses;
	const size_t count = requests_claim_uses(a, pod, spec, &uses);

	c->name = value_get_cstr(a, spec, "name");
	if (h == NULL)
		return c;
	c->cpus = list_cpus(a, cpusets_held(h, c->name), &c->n_cpus);
	add_devices(h, a, c);
	for (size_t i = 0; i < count; i++)
		if (uses[i].claim[0] != '\0')
			add_claim(h, a, uses[i].claim, c);
	return c;
}

struct listing {
	struct devices *d;
	struct arena *a;
	const char *uid; /* NULL = all pods that have not finished. */
	Lister__Pods response;
};

static void add_pod(void *data, const struct value *pod, const struct value *status,
		    const char *cgroup)
{
	const struct value *phase = value_get(status ?: value_get(pod, "status"), "phase");
	struct listing *l = data;
	const struct value *spec;
	Lister__Pod *m;

	(void)cgroup;
	if (l->uid != NULL ? !bytes_eq_str(metadata_uid_bytes(pod), l->uid)
			   : value_is(phase, "Succeeded") || value_is(phase, "Failed"))
		return;
	m = message_new(l->a, &lister__pod__descriptor);
	m->name = metadata_name(l->a, pod);
	m->ns = metadata_namespace(l->a, pod);
	for (size_t i = 0; (spec = requests_container(pod, i)) != NULL; i++)
		if (!requests_container_ends(pod, i))
			ADD(l->a, m, containers, describe_container(l->d, l->a, pod, spec));
	ADD(l->a, &l->response, pods, m);
}

/* name NULL = all. */
static struct err *send_pods(struct grpc_call *call, const Lister__PodName *name)
{
	struct listing l = { .d = call->user, .a = call->arena, .response = LISTER__PODS__INIT };

	if (l.d->pods == NULL)
		return err_new(ERR_UNAVAILABLE, "the agent is stopping");
	if (name != NULL) {
		l.uid = agent_pods_uid(l.d->pods, name->ns, name->name);
		if (l.uid == NULL)
			return err_new(ERR_NOT_FOUND, "pod %.253s in namespace %.63s not found",
				       name->name, name->ns);
	}
	agent_pods_each_pod(l.d->pods, add_pod, &l);
	grpc_send(call, &l.response.base);
	return NULL;
}

static void on_list(struct grpc_call *call, const ProtobufCMessage *request)
{
	(void)request;
	grpc_finish(call, send_pods(call, NULL));
}

static void on_get(struct grpc_call *call, const ProtobufCMessage *request)
{
	grpc_finish(call, send_pods(call, (const Lister__PodName *)request));
}

static void on_allocatable(struct grpc_call *call, const ProtobufCMessage *request)
{
	Lister__Allocatable response = LISTER__ALLOCATABLE__INIT;
	const struct devices *d = call->user;
	struct arena *a = call->arena;

	(void)request;
	response.cpus = list_cpus(a, cpusets_allocatable(d), &response.n_cpus);
	LIST_FOR(l, &d->resources) {
		const struct resource *r = RESOURCE_OF(l);

		for (size_t i = 0; i < r->count; i++)
			if (resource_is_healthy(r, BYTES_STR(r->devices[i]->id)))
				ADD(a, &response, devices,
				    describe_device(d, a, r->name, r->devices[i]->id));
	}
	grpc_reply(call, &response.base);
}

static const struct grpc_method methods[] = {
	{ "/v1.PodResourcesLister/List", &plugin__empty__descriptor, &lister__pods__descriptor,
	  .on_message = on_list },
	{ "/v1alpha1.PodResourcesLister/List", &plugin__empty__descriptor,
	  &lister__pods__descriptor, .on_message = on_list },
	{ "/v1.PodResourcesLister/Get", &lister__pod_name__descriptor, &lister__pods__descriptor,
	  .on_message = on_get },
	{ "/v1.PodResourcesLister/GetAllocatableResources", &plugin__empty__descriptor,
	  &lister__allocatable__descriptor, .on_message = on_allocatable },
};
const struct grpc_service pod_resources_service = { .name = "v1.PodResourcesLister",
						    .methods = methods,
						    .method_count = ARRAY_SIZE(methods) };
