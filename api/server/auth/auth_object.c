/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads objects from this member's memory, to check tokens and nodes.
 */
#include "api/machinery/codec/wire.h"
#include "api/server/auth/auth.h"
#include "proto/out/k8s_numbers.h"

/* Returns a reference; NULL: absent. */
static struct store_kv *find_object(struct api_auth *auth, const char *group, const char *resource,
				    const char *ns, const char *name)
{
	const struct schema_kind *kind = schema_resource(group, "v1", resource);
	scoped_buf key = { 0 };

	ASSERT(kind != NULL);
	if (auth == NULL || name[0] == '\0' ||
	    ((kind->flags & KIND_NAMESPACED) != 0 && ns[0] == '\0'))
		return NULL;
	kind_storage_key(&schema_builtin, kind, ns, name, &key);
	return store_get_now(auth_store(auth), buf_bytes(&key), NULL);
}

struct err *auth_object_read(struct api_auth *auth, struct arena *a, const char *group,
			     const char *resource, const char *ns, const char *name,
			     struct value **ret)
{
	struct store_kv *kv = find_object(auth, group, resource, ns, name);
	struct bytes stored;
	struct value *v;
	struct type t;

	*ret = NULL;
	if (kv == NULL)
		return NULL;
	/* The tree borrows its strings from the stored bytes. */
	stored = BYTES(arena_dup(a, store_kv_value(kv).data, kv->value_len), kv->value_len);
	store_kv_unref(kv);
	v = ARENA_NEW(a, struct value);
	TRY(err_wrap(codec_storage_read(a, stored, &t, v), "cannot decode %s/%s", resource, name));
	*ret = v;
	return NULL;
}

struct value *auth_object(struct api_auth *auth, struct arena *a, const char *group,
			  const char *resource, const char *ns, const char *name)
{
	struct value *v;

	err_free(auth_object_read(auth, a, group, resource, ns, name, &v));
	return v;
}

struct value *auth_object_meta(struct api_auth *auth, struct arena *a, const char *resource,
			       const char *ns, const char *name)
{
	struct store_kv *kv = find_object(auth, "", resource, ns, name);
	struct bytes meta;
	struct value *v;
	struct err *e;

	if (kv == NULL)
		return NULL;
	v = ARENA_NEW(a, struct value);
	meta = wire_payload(codec_envelope_message(store_kv_value(kv)), NUMBER_OF_METADATA);
	e = codec_protobuf_read(a, type_builtin(K8S_META_V1_OBJECT_META),
				BYTES(arena_dup(a, meta.data, meta.len), meta.len), true, v);
	store_kv_unref(kv);
	if (e != NULL)
		v = NULL;
	err_free(e);
	return v;
}
