/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the part of a pod that agents of other nodes may read. Copies fields of the encoded
 * message, because each change of a pod is sent to every agent while there are NetworkPolicies.
 */
#include "api/machinery/codec/wire.h"
#include "api/server/auth/authz_node.h"
#include "base/encoding.h"
#include "proto/out/k8s_numbers.h"

/* Fields to copy; the list ends with 0. */
struct outline {
	uint32_t number;
	const struct outline *inner; /* NULL: the whole field. */
};

static const struct outline metadata[] = {
	{ NUMBER_OF(ObjectMeta, name), NULL },
	{ NUMBER_OF(ObjectMeta, namespace), NULL },
	{ NUMBER_OF(ObjectMeta, uid), NULL },
	{ NUMBER_OF(ObjectMeta, resourceVersion), NULL },
	{ NUMBER_OF(ObjectMeta, deletionTimestamp), NULL },
	{ NUMBER_OF(ObjectMeta, labels), NULL },
	{ 0 },
};
static const struct outline container[] = {
	{ NUMBER_OF(Container, name), NULL },
	{ NUMBER_OF(Container, ports), NULL },
	{ NUMBER_OF(Container, restartPolicy), NULL },
	{ 0 },
};
static const struct outline spec[] = {
	{ NUMBER_OF(PodSpec, containers), container },
	{ NUMBER_OF(PodSpec, nodeName), NULL },
	{ NUMBER_OF(PodSpec, hostNetwork), NULL },
	{ NUMBER_OF(PodSpec, initContainers), container },
	{ 0 },
};
static const struct outline status[] = {
	{ NUMBER_OF(PodStatus, phase), NULL },
	{ NUMBER_OF(PodStatus, podIP), NULL },
	{ NUMBER_OF(PodStatus, podIPs), NULL },
	{ 0 },
};
static const struct outline pod_fields[] = {
	{ NUMBER_OF(Pod, metadata), metadata },
	{ NUMBER_OF(Pod, spec), spec },
	{ NUMBER_OF(Pod, status), status },
	{ 0 },
};

static void copy_fields(struct bytes message, const struct outline *fields, struct buf *out)
{
	struct wire w = wire_open(message);
	const uint8_t *start = w.p;
	struct wire_field f;

	for (; wire_next(&w, &f); start = w.p) {
		const struct outline *o = fields;
		scoped_buf inner = { 0 };

		while (o->number != 0 && o->number != f.number)
			o++;
		if (o->number == 0)
			continue;
		if (o->inner == NULL) {
			buf_add(out, start, (size_t)(w.p - start));
			continue;
		}
		if (f.type != WIRE_BYTES)
			continue;
		copy_fields(f.payload, o->inner, &inner);
		buf_add_varint(out, (uint64_t)f.number << 3 | WIRE_BYTES);
		buf_add_varint(out, inner.len);
		buf_add(out, inner.data, inner.len);
	}
}

void node_pod_outline(struct bytes pod, struct buf *out)
{
	copy_fields(pod, pod_fields, out);
}
