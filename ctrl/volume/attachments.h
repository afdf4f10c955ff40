/* SPDX-License-Identifier: Apache-2.0 */
/* Fields of VolumeAttachments, read without decoding the object. Pure. */
#ifndef CTRL_VOLUME_ATTACHMENTS_H
#define CTRL_VOLUME_ATTACHMENTS_H

#include "api/machinery/codec/wire.h"
#include "ctrl/core/controller.h"
#include "proto/out/k8s_numbers.h"

static inline struct bytes attachment_volume(const struct cache_row *row)
{
	return wire_payload(
		wire_payload(wire_payload(cache_message(row), NUMBER_OF(VolumeAttachment, spec)),
			     NUMBER_OF(VolumeAttachmentSpec, source)),
		NUMBER_OF(VolumeAttachmentSource, persistentVolumeName));
}

static inline struct bytes attachment_node(const struct cache_row *row)
{
	return wire_payload(wire_payload(cache_message(row), NUMBER_OF(VolumeAttachment, spec)),
			    NUMBER_OF(VolumeAttachmentSpec, nodeName));
}

#endif
