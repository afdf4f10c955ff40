/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: parses the fields of a stored pod that the scheduler needs, in one pass. The first block of
 * the pod's arena contains the struct itself, so a pod is one allocation. watches.c lists fields
 * that are not decoded for it.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/object_work.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/value_size.h"
#include "sched/parse.h"

#define POD_BLOCK 896 /* Enough for a simple pod. */
#define POD_SLACK 96  /* About what a pod gains when it is bound. */

static int64_t parse_time(const struct value *v, int64_t absent)
{
	scoped_err struct err *e = NULL;
	struct timestamp t;

	if (value_bytes(v).len == 0)
		return absent;
	e = timestamp_parse(value_bytes(v), false, &t);
	return e == NULL ? t.seconds : absent;
}

static void parse_tolerations(struct parser *p, const struct value *list, struct pod *pod)
{
	pod->toleration_count = (uint32_t)value_count(list);
	pod->tolerations =
		arena_zalloc(p->arena, pod->toleration_count * sizeof(*pod->tolerations));
	for (uint32_t i = 0; i < pod->toleration_count; i++) {
		const struct value *v = value_at(list, i);
		const struct value *op = value_get(v, "operator");
		struct toleration *t = &pod->tolerations[i];

		t->key = sched_parse_symbol_or_null(p, value_get(v, "key"));
		t->value = sched_parse_symbol(p, value_get(v, "value"));
		t->effect = sched_parse_taint_effect(value_get(v, "effect"));
		if (value_is(op, "Exists"))
			t->op = TOLERATION_EXISTS;
		else
			t->op = value_bytes(op).len == 0 || value_is(op, "Equal")
					? TOLERATION_EQUAL
					: TOLERATION_OTHER;
	}
	sched_tolerations_sort(pod->tolerations, pod->toleration_count);
}

static void parse_container_ports(struct parser *p, const struct value *container, struct pod *pod,
				  bool store)
{
	VALUE_FOR(v, value_get(container, "ports")) {
		struct bytes ip = value_get_bytes(v, "hostIP");
		struct bytes protocol = value_get_bytes(v, "protocol");
		int64_t port = value_integer(value_get(v, "hostPort"));

		if (port <= 0)
			continue;
		if (store)
			pod->ports[pod->port_count] = (struct host_port){
				.ip = ip.len == 0 || bytes_eq_str(ip, "0.0.0.0")
					      ? NULL
					      : sched_parse_symbol(p, value_get(v, "hostIP")),
				.port = (int32_t)port,
				.protocol = protocol.len == 0 ? 'T' : protocol.data[0],
			};
		pod->port_count++;
	}
}

static int compare_port_numbers(const void *a, const void *b)
{
	const struct host_port *x = a, *y = b;

	return x->port != y->port ? (x->port < y->port ? -1 : 1) : x->protocol - y->protocol;
}

static int compare_ports(const void *a, const void *b)
{
	uintptr_t x = (uintptr_t)((const struct host_port *)a)->ip;
	uintptr_t y = (uintptr_t)((const struct host_port *)b)->ip;
	int order = compare_port_numbers(a, b);

	return order != 0 ? order : (x > y) - (x < y);
}

static bool has_port(const struct pod *pod, const struct host_port *port,
		     int (*compare)(const void *, const void *))
{
	return pod->port_count > 0 &&
	       bsearch(port, pod->ports, pod->port_count, sizeof(*port), compare) != NULL;
}

bool sched_pod_uses_port(const struct pod *pod, const struct host_port *port)
{
	const struct host_port everywhere = { .port = port->port, .protocol = port->protocol };

	if (port->ip == NULL)
		return has_port(pod, port, compare_port_numbers);
	return has_port(pod, port, compare_ports) || has_port(pod, &everywhere, compare_ports);
}

/* Host ports of containers and sidecars, sorted. */
static void parse_ports(struct parser *p, const struct value *spec, struct pod *pod)
{
	const struct value *containers = value_get(spec, "containers");
	const struct value *init = value_get(spec, "initContainers");

	for (int store = 0; store < 2; store++) {
		if (store == 1 && pod->port_count == 0)
			return;
		if (store == 1)
			pod->ports = arena_alloc(p->arena, pod->port_count * sizeof(*pod->ports));
		pod->port_count = 0;
		VALUE_FOR(container, containers)
			parse_container_ports(p, container, pod, store == 1);
		VALUE_FOR(item, init) {
			if (value_is(value_get(item, "restartPolicy"), "Always"))
				parse_container_ports(p, item, pod, store == 1);
		}
	}
	qsort(pod->ports, pod->port_count, sizeof(*pod->ports), compare_ports);
}

/* An image without tag and digest means ":latest", as nodes report it. */
static struct symbol *parse_image(struct parser *p, const struct value *image)
{
	struct bytes name = value_bytes(image);
	const char *colon = name.len == 0 ? NULL : memrchr(name.data, ':', name.len);
	const char *slash = name.len == 0 ? NULL : memrchr(name.data, '/', name.len);
	scoped_buf full = { 0 };

	if (colon != NULL && (slash == NULL || colon > slash))
		return sched_parse_symbol(p, image);
	buf_add(&full, name.data, name.len);
	buf_add_str(&full, ":latest");
	return sched_symbol_refs_get(p->symbol_refs, p->symbols, p->arena, buf_bytes(&full));
}

static void parse_images(struct parser *p, const struct value *spec, struct pod *pod)
{
	static const char *const lists[] = { "initContainers", "containers" };
	const struct value *volumes = value_get(spec, "volumes");
	size_t most = value_count(value_get(spec, lists[0])) +
		      value_count(value_get(spec, lists[1])) + value_count(volumes);

	pod->images = arena_alloc(p->arena, most * sizeof(struct symbol *));
	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *list = value_get(spec, lists[l]);

		VALUE_FOR(item, list)
			pod->images[pod->image_count++] = parse_image(p, value_get(item, "image"));
	}
	pod->container_count = pod->image_count;
	VALUE_FOR(volume, volumes) {
		const struct value *image = value_path(volume, "image.reference");

		if (image != NULL)
			pod->images[pod->image_count++] = parse_image(p, image);
	}
}

static int compare_claims(const void *a, const void *b)
{
	const struct claim_ref *x = a, *y = b;

	return bytes_cmp(x->name, y->name);
}

bool sched_pod_has_claim(const struct pod *pod, struct bytes name)
{
	const struct claim_ref ref = { .name = name };

	return pod->claim_count > 0 && bsearch(&ref, pod->sorted_claims, pod->claim_count,
					       sizeof(ref), compare_claims) != NULL;
}

static void parse_claims(struct parser *p, const struct value *spec, struct pod *pod)
{
	const struct value *volumes = value_get(spec, "volumes");
	struct value named = value_object(); /* Several volumes may name one claim. */
	scoped_arena scratch = { 0 };

	for (size_t i = 0; i < value_count(volumes); i++) {
		const struct value *v = value_at(volumes, i);
		const struct value *claim = value_get(v, "persistentVolumeClaim");
		bool ephemeral = value_get(v, "ephemeral") != NULL;
		struct claim_ref ref = { .ephemeral = ephemeral };

		if (claim == NULL && !ephemeral)
			continue;
		if (claim != NULL) {
			const struct bytes name = value_get_bytes(claim, "claimName");

			if (value_get_key(&named, name) != NULL)
				continue;
			value_set_key(&scratch, &named, name, value_null());
		}
		if (pod->claims == NULL)
			pod->claims = arena_alloc(p->arena, (value_count(volumes) - i) *
								    sizeof(*pod->claims));
		if (ephemeral) {
			char *name = arena_printf(p->arena, "%s-%.*s", pod->name,
						  (int)value_get_bytes(v, "name").len,
						  (const char *)value_get_bytes(v, "name").data);

			ref.name = BYTES_STR(name);
		} else {
			ref.name = sched_parse_text(p, value_get(claim, "claimName"));
		}
		pod->claims[pod->claim_count++] = ref;
	}
	if (pod->claim_count == 0)
		return;
	pod->sorted_claims =
		arena_dup(p->arena, pod->claims, pod->claim_count * sizeof(*pod->claims));
	qsort(pod->sorted_claims, pod->claim_count, sizeof(*pod->claims), compare_claims);
}

static const struct disk_type {
	const char *source, *id; /* Members of a volume, and of its source. */
	bool sharable;
} disk_types[] = {
	{ "iscsi", "iqn", true },
	{ "rbd", "image", true },
	{ "gcePersistentDisk", "pdName", true },
	{ "awsElasticBlockStore", "volumeID", false },
};

/* An image of Ceph gets an id for each monitor: one common monitor means the same cluster. */
static void parse_disk(const struct disk_type *type, const struct value *source, struct buf *disks)
{
	const struct value *monitors = value_get(source, "monitors");
	bool shared = type->sharable && value_true(value_get(source, "readOnly"));
	uint64_t id = hash_bytes(BYTES_STR(type->source));

	id = id * 31 + hash_bytes(value_get_bytes(source, type->id));
	id = id * 31 + hash_bytes(value_get_bytes(source, "pool"));
	for (size_t i = 0; i < max(value_count(monitors), (size_t)1); i++) {
		const struct disk disk = { id * 31 + hash_bytes(value_bytes(value_at(monitors, i))),
					   shared };

		buf_add(disks, &disk, sizeof(disk));
	}
}

static int compare_disks(const void *a, const void *b)
{
	const struct disk *x = a, *y = b;

	return x->id != y->id ? (x->id < y->id ? -1 : 1) : x->shared - y->shared;
}

static void parse_disks(struct parser *p, const struct value *volumes, struct pod *pod)
{
	scoped_buf disks = { 0 };

	VALUE_FOR(volume, volumes) {
		for (size_t k = 0; k < ARRAY_SIZE(disk_types); k++) {
			const struct value *source = value_get(volume, disk_types[k].source);

			if (source != NULL)
				parse_disk(&disk_types[k], source, &disks);
		}
	}
	if (disks.len == 0)
		return;
	pod->disks = arena_dup(p->arena, disks.data, disks.len);
	pod->disk_count = (uint32_t)(disks.len / sizeof(struct disk));
	qsort(pod->disks, pod->disk_count, sizeof(struct disk), compare_disks);
}

static struct pod_term parse_term(struct parser *p, const struct value *v, const struct pod *pod)
{
	const struct value *names = value_get(v, "namespaces");
	struct pod_term t = {
		.selector = sched_parse_label_selector(p, value_get(v, "labelSelector")),
		.ns_selector = sched_parse_label_selector(p, value_get(v, "namespaceSelector")),
		.namespace_count = (uint32_t)value_count(names),
		.topology_key = sched_parse_symbol(p, value_get(v, "topologyKey")),
		.weight = 1,
	};

	/* Without namespaces and namespaceSelector, the term applies to the pod's own namespace. */
	if (t.namespace_count == 0 && t.ns_selector.nothing) {
		t.namespaces = arena_alloc(p->arena, sizeof(struct symbol *));
		t.namespaces[0] = pod->ns;
		t.namespace_count = 1;
		return t;
	}
	t.namespaces = arena_alloc(p->arena, t.namespace_count * sizeof(struct symbol *));
	for (uint32_t i = 0; i < t.namespace_count; i++)
		t.namespaces[i] = sched_parse_symbol(p, value_at(names, i));
	return t;
}

static struct pod_terms parse_terms(struct parser *p, const struct value *list,
				    const struct pod *pod)
{
	struct pod_terms t = { .count = (uint32_t)value_count(list) };

	if (t.count == 0)
		return t;
	t.items = arena_alloc(p->arena, t.count * sizeof(*t.items));
	for (uint32_t i = 0; i < t.count; i++) {
		const struct value *v = value_at(list, i);
		const struct value *weighted = value_get(v, "podAffinityTerm");

		t.items[i] = parse_term(p, weighted != NULL ? weighted : v, pod);
		if (weighted != NULL)
			t.items[i].weight = (int32_t)value_integer(value_get(v, "weight"));
	}
	return t;
}

static void parse_affinity(struct parser *p, const struct value *affinity, struct pod *pod)
{
	static const char required[] = "requiredDuringSchedulingIgnoredDuringExecution";
	static const char preferred[] = "preferredDuringSchedulingIgnoredDuringExecution";
	const struct value *nodes = value_get(affinity, "nodeAffinity");
	const struct value *together = value_get(affinity, "podAffinity");
	const struct value *apart = value_get(affinity, "podAntiAffinity");
	const struct value *list = value_get(nodes, preferred);

	if (affinity == NULL)
		return;
	if (value_get(nodes, required) != NULL) {
		pod->has_required_nodes = true;
		pod->required_nodes = sched_parse_node_selector(p, value_get(nodes, required));
	}
	pod->preferred_node_count = (uint32_t)value_count(list);
	pod->preferred_nodes =
		arena_alloc(p->arena, pod->preferred_node_count * sizeof(*pod->preferred_nodes));
	for (uint32_t i = 0; i < pod->preferred_node_count; i++) {
		const struct value *v = value_at(list, i);

		pod->preferred_nodes[i] = (struct preferred_node_term){
			.term = sched_parse_node_term(p, value_get(v, "preference")),
			.weight = (int32_t)value_integer(value_get(v, "weight")),
		};
	}
	pod->required_affinity = parse_terms(p, value_get(together, required), pod);
	pod->preferred_affinity = parse_terms(p, value_get(together, preferred), pod);
	pod->required_anti_affinity = parse_terms(p, value_get(apart, required), pod);
	pod->preferred_anti_affinity = parse_terms(p, value_get(apart, preferred), pod);
}

/* KEP-3243: the pod's values of matchLabelKeys are additional requirements. */
static void add_match_label_keys(struct parser *p, const struct value *keys, const struct pod *pod,
				 struct label_selector *s)
{
	struct requirement *all =
		arena_alloc(p->arena, (s->count + value_count(keys)) * sizeof(*all));

	if (s->count > 0)
		memcpy(all, s->items, s->count * sizeof(*all));
	s->items = all;
	for (size_t i = 0; i < value_count(keys); i++) {
		struct symbol *key = sched_parse_symbol(p, value_at(keys, i));
		struct symbol *value = sched_labels_get(&pod->labels, key);

		if (value == NULL)
			continue;
		all[s->count] =
			(struct requirement){ .key = key, .op = REQUIREMENT_IN, .value_count = 1 };
		all[s->count].values = arena_dup(p->arena, &value, sizeof(struct symbol *));
		s->count++;
	}
}

static void parse_spread(struct parser *p, const struct value *list, struct pod *pod)
{
	pod->spread_count = (uint32_t)value_count(list);
	if (pod->spread_count == 0)
		return;
	pod->spread = arena_zalloc(p->arena, pod->spread_count * sizeof(*pod->spread));
	for (uint32_t i = 0; i < pod->spread_count; i++) {
		const struct value *v = value_at(list, i);
		const struct value *keys = value_get(v, "matchLabelKeys");
		struct spread_constraint *c = &pod->spread[i];

		c->selector = sched_parse_label_selector(p, value_get(v, "labelSelector"));
		if (value_count(keys) > 0 && !c->selector.nothing)
			add_match_label_keys(p, keys, pod, &c->selector);
		c->topology_key = sched_parse_symbol(p, value_get(v, "topologyKey"));
		c->max_skew = (int32_t)value_integer(value_get(v, "maxSkew"));
		c->min_domains = (int32_t)value_integer(value_get(v, "minDomains"));
		if (c->min_domains == 0)
			c->min_domains = 1;
		c->hard = value_is(value_get(v, "whenUnsatisfiable"), "DoNotSchedule");
		c->ignore_affinity = value_is(value_get(v, "nodeAffinityPolicy"), "Ignore");
		c->honor_taints = value_is(value_get(v, "nodeTaintsPolicy"), "Honor");
	}
}

static void measure_rules(const struct value *spec, struct pod *pod)
{
	const struct value *affinity = value_get(spec, "affinity");
	size_t of_pods = value_measure(value_get(affinity, "podAffinity")).values +
			 value_measure(value_get(affinity, "podAntiAffinity")).values +
			 value_measure(value_get(spec, "topologySpreadConstraints")).values;
	size_t of_nodes = value_measure(value_get(affinity, "nodeAffinity")).values;

	pod->values_for_pod = (uint32_t)of_pods;
	/* Each spread constraint evaluates the rules for nodes again. */
	of_nodes = (of_nodes + pod->toleration_count) *
		   (1 + value_count(value_get(spec, "topologySpreadConstraints")));
	pod->values_for_node = (uint32_t)min(of_pods + of_nodes, (size_t)UINT32_MAX);
}

static void parse_conditions(struct parser *p, const struct value *list, struct pod *pod)
{
	VALUE_FOR(c, list) {
		if (value_is(value_get(c, "type"), "PodScheduled")) {
			pod->condition.status = sched_parse_text(p, value_get(c, "status"));
			pod->condition.reason = sched_parse_text(p, value_get(c, "reason"));
			pod->condition.message = sched_parse_text(p, value_get(c, "message"));
		} else if (value_is(value_get(c, "type"), "DisruptionTarget")) {
			pod->preempted = pod->deleting &&
					 value_is(value_get(c, "status"), "True") &&
					 value_is(value_get(c, "reason"), "PreemptionByScheduler");
		}
	}
}

static void parse_owner(struct parser *p, const struct value *owner, struct pod *pod)
{
	static const struct {
		const char *api_version, *name;
	} kinds[] = {
		{ "apps/v1", "ReplicaSet" },
		{ "apps/v1", "StatefulSet" },
		{ "v1", "ReplicationController" },
	};
	struct bytes name = value_get_bytes(owner, "name");

	pod->family = object_family_of_owner(value_get_bytes(owner, "uid"));
	for (size_t k = 0; owner != NULL && k < ARRAY_SIZE(kinds); k++) {
		if (!value_is(value_get(owner, "kind"), kinds[k].name) ||
		    !value_is(value_get(owner, "apiVersion"), kinds[k].api_version))
			continue;
		pod->owner_kind = kinds[k].name;
		pod->owner_key = BYTES_STR(
			arena_printf(p->arena, "%s/%.*s", pod->ns->text, BYTES_ARGS(name)));
	}
}

static void parse_meta(struct parser *p, const struct value *meta, struct pod *pod)
{
	struct bytes ns = value_get_bytes(meta, "namespace");
	struct bytes name = value_get_bytes(meta, "name");
	char *key = arena_alloc(p->arena, ns.len + name.len + 2);

	memcpy(key, ns.data, ns.len);
	key[ns.len] = '/';
	memcpy(key + ns.len + 1, name.data, name.len);
	key[ns.len + 1 + name.len] = '\0';
	pod->key = BYTES(key, ns.len + 1 + name.len);
	pod->name = key + ns.len + 1;
	pod->uid = sched_parse_text(p, value_get(meta, "uid"));
	pod->ns = sched_parse_symbol(p, value_get(meta, "namespace"));
	pod->generation = value_integer(value_get(meta, "generation"));
	pod->deleting = value_get(meta, "deletionTimestamp") != NULL;
	pod->labels = sched_parse_labels(p, value_get(meta, "labels"));
}

static void parse_spec(struct parser *p, const struct value *spec, const char *scheduler_name,
		       struct pod *pod)
{
	const struct value *scheduler = value_get(spec, "schedulerName");

	pod->node_name = sched_parse_symbol_or_null(p, value_get(spec, "nodeName"));
	pod->ours = value_bytes(scheduler).len == 0 || value_is(scheduler, scheduler_name);
	pod->priority = (int32_t)value_integer(value_get(spec, "priority"));
	pod->preempts_none = value_is(value_get(spec, "preemptionPolicy"), "Never");
	pod->gates = (uint32_t)value_count(value_get(spec, "schedulingGates"));
	pod->node_selector = sched_parse_labels(p, value_get(spec, "nodeSelector"));
	parse_tolerations(p, value_get(spec, "tolerations"), pod);
	parse_ports(p, spec, pod);
	parse_images(p, spec, pod);
	parse_claims(p, spec, pod);
	parse_disks(p, value_get(spec, "volumes"), pod);
	parse_affinity(p, value_get(spec, "affinity"), pod);
	parse_spread(p, value_get(spec, "topologySpreadConstraints"), pod);
	measure_rules(spec, pod);
}

static void keep_requests(struct arena *a, struct value *kept, const struct value *spec,
			  const char *list)
{
	const struct value *containers = value_get(spec, list);

	for (size_t i = 0; i < value_count(containers); i++) {
		struct value *one = value_append(a, value_need_list(a, kept, list), value_object());

		value_take(a, one, value_at(containers, i), "name");
		value_take(a, one, value_at(containers, i), "restartPolicy");
		value_take(a, one, value_at(containers, i), "resources");
	}
}

static void parse_devices(struct parser *p, const struct value *object, struct pod *pod)
{
	const struct value *spec = value_get(object, "spec");
	struct value part = value_object(), kept = value_object();
	scoped_arena a = { 0 };

	if (pod->node_name != NULL ||
	    pod->requests.scalar_count + value_count(value_get(spec, "resourceClaims")) == 0)
		return;
	value_take(&a, &kept, spec, "resourceClaims");
	if (pod->requests.scalar_count > 0) {
		keep_requests(&a, &kept, spec, "initContainers");
		keep_requests(&a, &kept, spec, "containers");
	}
	value_set(&a, &part, "spec", kept);
	value_take(&a, value_need_object(&a, &part, "status"), value_get(object, "status"),
		   "resourceClaimStatuses");
	value_take(&a, value_need_object(&a, &part, "status"), value_get(object, "status"),
		   "extendedResourceClaimStatus");
	part = value_copy_deep(p->arena, &part);
	pod->devices = arena_dup(p->arena, &part, sizeof(part));
}

static struct pod *parse_pod(const struct pod_parse *how, const struct value *object, size_t block)
{
	const struct value *status = value_get(object, "status");
	struct arena arena;
	struct pod *pod;
	struct parser p = { .symbols = how->symbols };

	arena_init(&arena, block);
	pod = ARENA_NEW(&arena, struct pod);
	pod->arena = arena;
	p.arena = &pod->arena;
	p.symbol_refs = &pod->symbol_refs;

	parse_meta(&p, value_get(object, "metadata"), pod);
	parse_owner(&p, metadata_controller(object), pod);
	parse_spec(&p, value_get(object, "spec"), how->scheduler_name, pod);
	sched_parse_pod_requests(&p, object, pod);
	parse_devices(&p, object, pod);
	pod->nominated_node =
		sched_parse_symbol_or_null(&p, value_get(status, "nominatedNodeName"));
	pod->start_s = parse_time(value_get(status, "startTime"), INT64_MAX);
	pod->terminal = value_is(value_get(status, "phase"), "Succeeded") ||
			value_is(value_get(status, "phase"), "Failed");
	parse_conditions(&p, value_get(status, "conditions"), pod);
	return pod;
}

struct pod *sched_pod_new(const struct pod_parse *how, const struct value *object, int64_t revision)
{
	size_t guess = max(how->block == NULL ? 0 : *how->block, POD_BLOCK);
	struct pod *pod = parse_pod(how, object, guess);
	size_t block = max(arena_fitting_block(&pod->arena), POD_BLOCK);

	/* A second block would triple the memory of most pods of workloads, for as long as they run. */
	if (block > guess || block + POD_SLACK < guess) {
		struct pod *first = pod;

		pod = parse_pod(how, object, block);
		sched_pod_free(first, how->symbols);
		if (how->block != NULL)
			*how->block = block;
	}
	pod->revision = revision;
	return pod;
}

void sched_pod_free(struct pod *pod, struct symbols *symbols)
{
	struct arena arena;

	if (pod == NULL)
		return;
	sched_symbol_refs_release(&pod->symbol_refs, symbols);
	arena = pod->arena;
	arena_deinit(&arena);
}
