/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the steps of the migration that end access which earlier commands have left open.
 *
 *   keys were replaced     -> tokens for joining that are older go, as after `certs rotate-ca`
 *   a colleague's binding  -> its namespace gets the level baseline, as after `user create`
 *
 * If the store cannot be read, the error makes the migration begin again. [fields: unchecked]
 */
#define LOG_COMPONENT "master"
#include "api/machinery/codec/codec.h"
#include "api/machinery/metadata.h"
#include "api/server/admission/colleagues.h"
#include "api/server/admission/setup.h"
#include "api/server/admission_settings.h"
#include "api/server/auth/auth.h"
#include "api/server/request.h"
#include "api/server/state/stored_objects.h"
#include "api/server/verbs/prefix_state.h"
#include "base/log.h"
#include "master/keys/key_sync.h"
#include "master/settings/migration.h"

/* By revisions, since the time in a CA's certificate depends on the clock of its machine. */
static struct err *revoke_tokens(struct store *store, struct arena *a, struct commit *commit)
{
	struct store_kv *keys = store_get_now(store, BYTES_STR(KEY_SYNC_STORED_KEY), NULL);
	const int64_t replaced_revision = keys != NULL ? keys->mod_revision : 0;
	struct store_range_result tokens = { 0 };

	store_kv_unref(keys);
	prefix_range(store, a, KEYS_SECRETS BOOTSTRAP_TOKEN_NAMESPACE "/" BOOTSTRAP_TOKEN_NAME,
		     &tokens);
	if (tokens.err != NULL)
		return err_new(ERR_UNAVAILABLE, "cannot read the tokens: %s", tokens.err->message);
	for (size_t i = 0; i < tokens.kv_count; i++) {
		if (tokens.kvs[i]->create_revision < replaced_revision)
			commit_delete(a, commit, arena_text(a, store_kv_key(tokens.kvs[i])));
		store_kv_unref(tokens.kvs[i]);
	}
	return NULL;
}

/* A label would override such a choice, and weaken the level restricted. */
static bool has_chosen_level(void)
{
	scoped_setup *setup = admission_setup_get();

	return admission_settings->enforce != NULL || (setup != NULL && setup->unusable) ||
	       admission_configuration(setup, "PodSecurity") != NULL;
}

struct search {
	const struct colleague_workload *kind;
	bool found;
};

static void visit_workload(void *data, const struct value *object)
{
	struct search *s = data;
	scoped_arena a = { 0 };

	s->found |= colleague_find_privileges(&a, s->kind, object)[0] != '\0';
}

static bool has_privileged_workload(struct store *store, const char *ns)
{
	struct search s = { 0 };

	for (size_t i = 0; i < colleague_workload_count && !s.found; i++) {
		scoped_buf prefix = { 0 };
		scoped_arena a = { 0 };

		s.kind = &colleague_workloads[i];
		kind_storage_key(&schema_builtin,
				 schema_resource(s.kind->group, "v1", s.kind->resource), ns, NULL,
				 &prefix);
		stored_objects_visit(store, arena_text(&a, buf_bytes(&prefix)), "", visit_workload,
				     &s);
	}
	return s.found;
}

static struct err *restrict_namespace(struct store *store, struct arena *a, struct commit *commit,
				      const char *ns)
{
	const char *key = arena_printf(a, KEYS_NAMESPACES "%s", ns);
	struct store_kv *kv = store_get_now(store, BYTES_STR(key), NULL);
	scoped_buf encoded = { 0 };
	struct value object, *labels;
	struct bytes stored;
	int64_t revision;
	struct type t;

	if (kv == NULL)
		return NULL;
	stored = BYTES(arena_dup(a, store_kv_value(kv).data, kv->value_len), kv->value_len);
	revision = kv->mod_revision;
	store_kv_unref(kv);
	TRY(codec_storage_read(a, stored, &t, &object));
	if (metadata_label(&object, COLLEAGUE_LEVEL_LABEL) != NULL ||
	    has_privileged_workload(store, ns))
		return NULL;
	labels = value_need_object(a, value_need_object(a, &object, "metadata"), "labels");
	value_set_str(a, labels, COLLEAGUE_LEVEL_LABEL, "baseline");
	codec_storage_write(t, "v1", &object, &encoded);
	commit_expect_revision(a, commit, key, revision);
	commit_put(a, commit, key, BYTES(arena_dup(a, encoded.data, encoded.len), encoded.len));
	log_info("giving a namespace of colleagues the level baseline", LOG_STR("namespace", ns));
	return NULL;
}

struct err *migration_end_access(struct store *store, struct arena *a, struct commit *commit)
{
	struct value bindings, seen = value_object();

	TRY(revoke_tokens(store, a, commit));
	if (has_chosen_level())
		return NULL;
	bindings = stored_objects_list(store, a, KEYS_ROLE_BINDINGS, COLLEAGUE_LABEL);
	VALUE_FOR(binding, &bindings) {
		const char *ns = metadata_namespace(a, binding);

		if (!colleague_may_start_pods(binding) || value_get(&seen, ns) != NULL)
			continue;
		value_set(a, &seen, ns, value_bool(true));
		TRY(restrict_namespace(store, a, commit, ns));
	}
	return NULL;
}
