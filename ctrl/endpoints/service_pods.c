/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: relations between Services and Pods.
 *
 * Every change of a Pod requires finding the Services that select it. Therefore selectors and
 * labels are compared in the stored protobuf: both are maps of strings, with entries of a key (1)
 * and a value (2).
 */
#include "ctrl/endpoints/service_pods.h"

#include "api/machinery/codec/wire.h"
#include "api/machinery/metadata.h"
#include "base/limits.h"
#include "ctrl/pods.h"
#include "proto/out/k8s_numbers.h"

#define LABEL_SCANS_MAX 32

/* For a long selector, which would otherwise pass all labels for each of its entries. */
static bool selects_by_tree(const struct cache_row *service, const struct cache_row *pod)
{
	scoped_arena a = { 0 };
	const struct value *labels = value_path(cache_read(&a, service), "spec.selector");

	return pod_is_selected(selector_from_map(&a, labels), cache_read(&a, pod));
}

bool service_selects(const struct cache_row *service, const struct cache_row *pod)
{
	struct wire w = wire_open(wire_payload(cache_message(service), NUMBER_OF(Service, spec)));
	struct bytes meta = wire_payload(cache_message(pod), NUMBER_OF_METADATA);
	struct bytes value;
	struct wire_field f;
	size_t scans = 0;

	while (wire_next(&w, &f)) {
		if (f.number != NUMBER_OF(ServiceSpec, selector) || f.type != WIRE_BYTES)
			continue;
		if (!metadata_find_label(meta, wire_payload(f.payload, NUMBER_OF_KEY), &value) ||
		    !bytes_eq(value, wire_payload(f.payload, NUMBER_OF_VALUE)))
			return false;
		if (++scans == LABEL_SCANS_MAX)
			return selects_by_tree(service, pod);
	}
	return scans > 0;
}

const struct cache_row *service_pods_first(const struct cache_kind *pods,
					   const struct cache_row *service, struct cache_cursor *at)
{
	struct wire w = wire_open(wire_payload(cache_message(service), NUMBER_OF(Service, spec)));
	struct selector_key keys[CACHE_KEYS_MAX];
	struct wire_field f;
	size_t n = 0;

	while (n < CACHE_KEYS_MAX && wire_next(&w, &f))
		if (f.number == NUMBER_OF(ServiceSpec, selector) && f.type == WIRE_BYTES)
			keys[n++] = selector_label_key(wire_payload(f.payload, NUMBER_OF_KEY),
						       wire_payload(f.payload, NUMBER_OF_VALUE));
	return n == 0 ? NULL : cache_with_values(pods, service->ns, keys, n, at);
}

/*
 * True if nothing changed that matters for endpoints (podEndpointsChanged). Most updates change
 * containers and other conditions, and each would require reading all Pods of the Service.
 */
static bool same_endpoint(const struct cache_row *old, const struct cache_row *row)
{
	struct bytes was = wire_payload(cache_message(old), NUMBER_OF(Pod, status));
	struct bytes is = wire_payload(cache_message(row), NUMBER_OF(Pod, status));

	return strcmp(old->uid, row->uid) == 0 && old->ready == row->ready &&
	       old->deleting == row->deleting && pod_is_ended(old) == pod_is_ended(row) &&
	       bytes_eq(wire_payload(was, NUMBER_OF(PodStatus, podIP)),
			wire_payload(is, NUMBER_OF(PodStatus, podIP))) &&
	       bytes_eq(wire_payload(was, NUMBER_OF(PodStatus, podIPs)),
			wire_payload(is, NUMBER_OF(PodStatus, podIPs))) &&
	       cache_same_labels_and_spec(old, row);
}

/* For pod_enqueue_selecting: the first label of the selector. */
static struct bytes read_label(struct bytes service, struct bytes unused)
{
	struct wire w =
		wire_open(wire_payload(codec_envelope_message(service), NUMBER_OF(Service, spec)));
	struct wire_field f;

	(void)unused;
	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF(ServiceSpec, selector) && f.type == WIRE_BYTES)
			return f.payload;
	return BYTES("", 0);
}

void service_enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	if (e->all || (old != NULL && row != NULL && same_endpoint(old, row)))
		return;
	pod_enqueue_selecting(e, e->kinds[KIND_SERVICE], old, row, read_label, service_selects);
}

bool service_lacks_address(const struct value *service)
{
	const struct value *ip = value_path(service, "spec.clusterIP");

	return value_empty(ip) || value_is(ip, "None");
}

bool service_takes_pod(const struct cache_row *row, const struct value *pod, bool terminating_too)
{
	if (pod_is_ended(row) || (row->deleting && !terminating_too))
		return false;
	return !value_empty(value_path(pod, "status.podIP")) ||
	       value_count(value_path(pod, "status.podIPs")) > 0;
}

static bool is_of_family(struct bytes address, const char *family)
{
	bool six = memchr(address.data, ':', address.len) != NULL;

	return address.len > 0 && six == (strcmp(family, "IPv6") == 0);
}

struct bytes service_pod_address(const struct value *pod, const char *family)
{
	struct bytes first = value_bytes(value_path(pod, "status.podIP"));

	VALUE_FOR(item, value_path(pod, "status.podIPs")) {
		struct bytes ip = value_get_bytes(item, "ip");

		if (is_of_family(ip, family))
			return ip;
	}
	return is_of_family(first, family) ? first : BYTES(NULL, 0);
}

/* "TCP/http", for a port of a Service or of a container. */
static const char *make_port_key(struct arena *a, const struct value *protocol,
				 const struct value *name)
{
	return arena_printf(a, "%s/%s", value_cstr(a, protocol), value_cstr(a, name));
}

/* NULL: the target is a number. */
static const char *make_target_key(struct arena *a, const struct value *port)
{
	const struct value *target = value_get(port, "targetPort");

	if (target == NULL || target->type != VALUE_STRING)
		return NULL;
	return make_port_key(a, value_get(port, "protocol"), target);
}

void service_ports_init(struct service_ports *p, struct arena *a, const struct value *service)
{
	*p = (struct service_ports){ .arena = a,
				     .of_service = value_path(service, "spec.ports"),
				     .names = value_object(),
				     .lists = value_object() };
	for (size_t i = 0; i < value_count(p->of_service); i++) {
		const char *key = make_target_key(a, value_at(p->of_service, i));

		if (key != NULL && value_get(&p->names, key) == NULL)
			value_set(a, &p->names, key, value_int(p->names.len));
	}
}

/* podutil.FindPort: the first port with a name counts. */
static void find_named_ports(const struct service_ports *p, const struct value *containers,
			     bool sidecars_only, uint16_t *numbers)
{
	for (size_t i = 0; i < value_count(containers) && p->names.len > 0; i++) {
		const struct value *c = value_at(containers, i), *ports = value_get(c, "ports");

		if (sidecars_only && !value_is(value_get(c, "restartPolicy"), "Always"))
			continue;
		VALUE_FOR(port, ports) {
			const char *key = make_port_key(p->arena, value_get(port, "protocol"),
							value_get(port, "name"));
			const struct value *at = value_get(&p->names, key);

			if (at != NULL && numbers[at->integer] == 0)
				numbers[at->integer] =
					(uint16_t)value_integer(value_get(port, "containerPort"));
		}
	}
}

static struct value make_ports(const struct service_ports *p, const uint16_t *numbers)
{
	struct value list = value_list();
	struct arena *a = p->arena;

	VALUE_FOR(port, p->of_service) {
		const char *key = make_target_key(a, port);
		int64_t number = key == NULL ? value_integer(value_get(port, "targetPort"))
					     : numbers[value_integer(value_get(&p->names, key))];
		struct value v = value_object();

		if (key != NULL && number == 0)
			continue;
		if (!value_empty(value_get(port, "name")))
			value_set(a, &v, "name", *value_get(port, "name"));
		value_set(a, &v, "port", value_int(number));
		value_set(a, &v, "protocol", *value_get(port, "protocol"));
		if (value_get(port, "appProtocol") != NULL)
			value_set(a, &v, "appProtocol", *value_get(port, "appProtocol"));
		value_append(a, &list, v);
	}
	return list;
}

bool service_ports_of(struct service_ports *p, const struct value *pod, struct value *ret)
{
	size_t bytes = (p->names.len + 1) * sizeof(uint16_t);
	scoped_free uint16_t *numbers = mem_zalloc(bytes);
	const struct value *known;

	find_named_ports(p, value_path(pod, "spec.containers"), false, numbers);
	find_named_ports(p, value_path(pod, "spec.initContainers"), true, numbers);
	known = value_get_key(&p->lists, BYTES(numbers, bytes));
	if (known != NULL) {
		*ret = *known;
		return true;
	}
	if (p->lists.len * value_count(p->of_service) >= (size_t)LIMIT_SERVICE_TARGET_PORTS) {
		p->refused++;
		return false;
	}
	*ret = make_ports(p, numbers);
	value_set_key(p->arena, &p->lists, BYTES(arena_dup(p->arena, numbers, bytes), bytes), *ret);
	return true;
}

const struct value *service_pod_hostname(const struct value *service, const struct value *pod)
{
	const struct value *hostname = value_path(pod, "spec.hostname");

	if (value_empty(hostname) ||
	    !bytes_eq(value_bytes(value_path(pod, "spec.subdomain")), metadata_name_bytes(service)))
		return NULL;
	return hostname;
}

struct value service_target_ref(struct arena *a, const struct cache_row *pod)
{
	struct value v = value_object();

	value_set_str(a, &v, "kind", "Pod");
	value_set_str(a, &v, "namespace", arena_strdup(a, pod->ns));
	value_set_str(a, &v, "name", arena_strdup(a, pod->name));
	value_set_str(a, &v, "uid", arena_strdup(a, pod->uid));
	return v;
}

void service_trigger_begin(struct service_trigger *t, const struct service_memory *memory)
{
	*t = (struct service_trigger){ .known_s = memory->latest_s,
				       .known_count = memory->latest_count };
}

void service_trigger_pod(struct service_trigger *t, const struct cache_row *pod)
{
	int64_t at_s = pod->ready_since_s;

	if (at_s == 0)
		return;
	if (at_s > t->latest_s) {
		t->latest_s = at_s;
		t->latest_count = 0;
	}
	t->latest_count += at_s == t->latest_s;
	if (at_s > t->known_s && (t->first_s == 0 || at_s < t->first_s))
		t->first_s = at_s;
}

int64_t service_trigger_end(const struct service_trigger *t, const struct cache_row *service,
			    struct service_memory *memory)
{
	bool was_known = memory->known != 0;

	memory->known = 1;
	memory->latest_s = t->latest_s;
	memory->latest_count = t->latest_count;
	if (!was_known)
		return service->created_s;
	if (t->first_s == 0 && t->latest_s == t->known_s && t->latest_count > t->known_count)
		return t->latest_s;
	return t->first_s;
}
