/* SPDX-License-Identifier: Apache-2.0 */
/* Fields of a stored pod, read without decoding it. Pure. */
#ifndef API_MACHINERY_STORED_POD_H
#define API_MACHINERY_STORED_POD_H

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/wire_scan.h"
#include "proto/out/k8s_numbers.h"

/* A view of spec.nodeName. Empty if the pod is not bound, or not stored as protobuf. */
static inline struct bytes stored_pod_node_name(struct bytes stored)
{
	return wire_first_payload(
		wire_first_payload(codec_envelope_message(stored), NUMBER_OF(Pod, spec)),
		NUMBER_OF(PodSpec, nodeName));
}

/* A view of status.podIP. Empty if the pod has none, or is not stored as protobuf. */
static inline struct bytes stored_pod_address(struct bytes stored)
{
	return wire_payload(wire_payload(codec_envelope_message(stored), NUMBER_OF(Pod, status)),
			    NUMBER_OF(PodStatus, podIP));
}

#endif
