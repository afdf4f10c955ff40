/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the Pods that use a claim.
 *
 * Each claim that waits or is being deleted checks all Pods of its namespace, so this reads the
 * stored protobuf without decoding it.
 */
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/wire.h"
#include "ctrl/volume/volumes.h"
#include "proto/out/k8s_numbers.h"

/* The claim of an ephemeral volume is named <pod>-<volume>. */
static bool is_made_for(const struct cache_row *pod, struct bytes volume, const char *claim)
{
	size_t len = strlen(pod->name);

	return strncmp(claim, pod->name, len) == 0 && claim[len] == '-' &&
	       bytes_eq_str(volume, claim + len + 1);
}

enum claim_use volume_use(const struct cache_row *pod, const char *claim)
{
	struct wire w = wire_open(wire_payload(cache_message(pod), NUMBER_OF(Pod, spec)));
	struct wire_field f;

	while (wire_next(&w, &f)) {
		struct bytes source;

		if (f.number != NUMBER_OF(PodSpec, volumes) || f.type != WIRE_BYTES)
			continue;
		source = wire_payload(f.payload, NUMBER_OF(Volume, volumeSource));
		if (bytes_eq_str(
			    wire_payload(wire_payload(source, NUMBER_OF(VolumeSource,
									persistentVolumeClaim)),
					 NUMBER_OF(PersistentVolumeClaimVolumeSource, claimName)),
			    claim))
			return CLAIM_NAMED;
		if (wire_payload(source, NUMBER_OF(VolumeSource, ephemeral)).len > 0 &&
		    is_made_for(pod, wire_payload(f.payload, NUMBER_OF(Volume, name)), claim))
			return CLAIM_EPHEMERAL;
	}
	return CLAIM_UNUSED;
}

static bool is_shut_down(struct bytes pod)
{
	struct wire w = wire_open(wire_payload(pod, NUMBER_OF_METADATA));
	bool deleting = false;
	struct wire_field f;

	while (wire_next(&w, &f)) {
		deleting |= f.number == NUMBER_OF(ObjectMeta, deletionTimestamp);
		if (f.number == NUMBER_OF(ObjectMeta, deletionGracePeriodSeconds) &&
		    f.type == WIRE_VARINT)
			return deleting && f.varint == 0;
	}
	return false;
}

bool volume_pod_is_shut_down(const struct cache_row *pod)
{
	return is_shut_down(cache_message(pod));
}

void volume_claims_named(struct arena *a, struct bytes pod, struct map *held)
{
	struct bytes spec = wire_payload(pod, NUMBER_OF(Pod, spec)),
		     name = wire_payload(wire_payload(pod, NUMBER_OF_METADATA),
					 NUMBER_OF(ObjectMeta, name));
	struct wire w = wire_open(spec);
	struct wire_field f;

	while (wire_next(&w, &f)) {
		struct bytes source, volume, claim;

		if (f.number != NUMBER_OF(PodSpec, volumes) || f.type != WIRE_BYTES)
			continue;
		source = wire_payload(f.payload, NUMBER_OF(Volume, volumeSource));
		volume = wire_payload(f.payload, NUMBER_OF(Volume, name));
		claim = wire_payload(
			wire_payload(source, NUMBER_OF(VolumeSource, persistentVolumeClaim)),
			NUMBER_OF(PersistentVolumeClaimVolumeSource, claimName));
		if (claim.len == 0 &&
		    wire_payload(source, NUMBER_OF(VolumeSource, ephemeral)).len > 0 &&
		    !is_shut_down(pod))
			claim = BYTES_STR(
				arena_printf(a, "%.*s-%.*s", BYTES_ARGS(name), BYTES_ARGS(volume)));
		if (claim.len > 0)
			map_set(held, claim, held);
	}
}

void volume_claims_held(struct arena *a, struct bytes pod, struct map *held)
{
	if (wire_payload(wire_payload(pod, NUMBER_OF(Pod, spec)), NUMBER_OF(PodSpec, nodeName))
		    .len > 0)
		volume_claims_named(a, pod, held);
}

struct err *volume_claims_held_in_list(struct arena *a, struct bytes list, struct map *held)
{
	struct wire w = wire_open(codec_envelope_message(list));
	struct wire_field f;

	if (!codec_is_envelope(list))
		return err_new(ERR_INTERNAL, "list of Pods is not in storage encoding");
	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF_ITEMS && f.type == WIRE_BYTES)
			volume_claims_held(a, f.payload, held);
	return NULL;
}
