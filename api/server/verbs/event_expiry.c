/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: which Events have expired (contract in event_expiry.h).
 *
 *   written before a revision that is older than the TTL:    expired
 *   written after the first revision that this process saw:  not expired
 *   older than this process:                                 decided by its timestamps
 */
#include "api/server/verbs/event_expiry.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/wire.h"
#include "api/server/request.h"
#include "proto/out/k8s_numbers.h"

const char *event_expiry_prefix(struct arena *a)
{
	const struct type t = type_builtin(K8S_CORE_V1_EVENT);
	scoped_buf key = { 0 };

	kind_storage_key(t.schema, type_kind(t), NULL, NULL, &key);
	return arena_text(a, buf_bytes(&key));
}

void event_clock_add(struct event_clock *c, uint64_t now_ms, int64_t revision)
{
	if (c->count == EVENT_SAMPLES_MAX) {
		c->count--;
		memmove(c->samples, c->samples + 1, c->count * sizeof(c->samples[0]));
	}
	c->samples[c->count++] = (struct event_sample){ now_ms, revision };
}

/* Seconds of a metav1.Time in protobuf; 0: none. */
static int64_t read_time(struct bytes message)
{
	struct wire w = wire_open(message);
	struct wire_field f;
	int64_t seconds = 0;

	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF(Time, seconds) && f.type == WIRE_VARINT)
			seconds = (int64_t)f.varint;
	return seconds;
}

/*
 * When the API server last wrote the object, in seconds; 0: unknown. The Event's own timestamps
 * come from the sender, whose clock may be wrong.
 */
static int64_t last_written_s(struct bytes object)
{
	struct wire w = wire_open(wire_payload(codec_envelope_message(object), NUMBER_OF_METADATA));
	struct wire_field f;
	int64_t latest = 0;

	while (wire_next(&w, &f)) {
		if (f.type == WIRE_BYTES && f.number == NUMBER_OF(ObjectMeta, creationTimestamp))
			latest = max(latest, read_time(f.payload));
		else if (f.type == WIRE_BYTES && f.number == NUMBER_OF(ObjectMeta, managedFields))
			latest = max(latest,
				     read_time(wire_payload(f.payload,
							    NUMBER_OF(ManagedFieldsEntry, time))));
	}
	return latest;
}

/* The newest revision that is older than the TTL; 0: none is known. */
static int64_t expired_revision(const struct event_clock *c, uint64_t now_ms)
{
	int64_t revision = 0;

	for (size_t i = 0; i < c->count && c->samples[i].time_ms + c->ttl_ms <= now_ms; i++)
		revision = c->samples[i].revision;
	return revision;
}

bool event_expired(const struct event_clock *c, const struct store_kv *kv, uint64_t now_ms,
		   int64_t wall_ms)
{
	int64_t expired = expired_revision(c, now_ms);
	int64_t written_s;

	/* Objects with an etcd lease expire with it. */
	if (kv->lease != 0 || c->count == 0)
		return false;
	if (expired != 0 || kv->mod_revision > c->samples[0].revision)
		return kv->mod_revision <= expired;
	written_s = last_written_s(store_kv_value(kv));
	return written_s > 0 && written_s < (wall_ms - (int64_t)c->ttl_ms) / 1000;
}

Tripod__Log__Txn *event_expiry_delete(struct arena *a, const struct store_kv *kv)
{
	struct bytes name = store_kv_key(kv);
	const char *key = arena_text(a, name);
	struct commit *commit = ARENA_NEW(a, struct commit);

	commit_init(commit);
	commit_expect_revision(a, commit, key, kv->mod_revision);
	commit_delete(a, commit, key);
	return &commit->txn;
}
