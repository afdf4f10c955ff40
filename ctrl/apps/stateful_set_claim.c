/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the PersistentVolumeClaims of a StatefulSet's Pods, and their owners.
 *
 * The garbage collector implements persistentVolumeClaimRetentionPolicy: with whenDeleted: Delete
 * the set owns its claims; with whenScaled: Delete a Pod that will be removed owns its claims. An
 * owner with the same name but another uid is an earlier one; its claims are not changed, since
 * they will be deleted.
 */
#include "api/machinery/metadata.h"
#include "ctrl/apps/stateful_set.h"
#include "ctrl/label_copies.h"

static const char *claim_name(struct stateful *s, const struct value *claim_template,
			      int64_t ordinal)
{
	return arena_printf(s->rc->arena, "%s-%s", metadata_name(s->rc->arena, claim_template),
			    stateful_pod_name(s, ordinal));
}

static const struct cache_row *find_claim(struct stateful *s, const struct value *claim_template,
					  int64_t ordinal)
{
	return cache_get(reconcile_kind(s->rc, KIND_PERSISTENT_VOLUME_CLAIM), s->row->ns,
			 claim_name(s, claim_template, ordinal));
}

static void create_claim(struct stateful *s, const struct value *claim_template, int64_t ordinal)
{
	struct arena *a = s->rc->arena;
	const char *name = claim_name(s, claim_template, ordinal);
	const struct value *labels = value_path(s->spec, "selector.matchLabels");
	struct value claim = value_copy(a, claim_template);
	struct value *meta = value_need_object(a, &claim, "metadata");
	struct plan_op *op;

	value_remove(&claim, "status");
	value_remove(&claim, "kind");
	value_remove(&claim, "apiVersion");
	value_set_str(a, meta, "name", name);
	value_set_str(a, meta, "namespace", s->row->ns);
	for (size_t i = 0; i < value_member_count(labels); i++) {
		struct value *to = value_need_object(a, meta, "labels");

		value_set_key(a, to, member_key(value_member_at(labels, i)),
			      value_member_at(labels, i)->value);
	}
	if (s->delete_with_set)
		owner_refs_add(a, meta, s->row, KIND_STATEFUL_SET);
	op = plan_create(s->rc->plan, kind_resource(KIND_PERSISTENT_VOLUME_CLAIM),
			 kind_message(KIND_PERSISTENT_VOLUME_CLAIM), &claim);
	op->tolerate = ERR_ALREADY_EXISTS;
	op->on_success = (struct plan_op_event){
		s->about, EVENT_NORMAL, "SuccessfulCreate",
		arena_printf(a, "create Claim %s Pod %s in StatefulSet %s success", name,
			     stateful_pod_name(s, ordinal), s->row->name)
	};
	op->on_failure = (struct plan_op_event){
		s->about, EVENT_WARNING, "FailedCreate",
		arena_printf(a, "create Claim %s for Pod %s in StatefulSet %s failed error: %%s",
			     name, stateful_pod_name(s, ordinal), s->row->name)
	};
}

bool stateful_claims_fit(const struct stateful *s)
{
	return label_copies_fit(value_path(s->spec, "selector.matchLabels"),
				value_count(value_get(s->spec, "volumeClaimTemplates")));
}

const char *stateful_create_claims(struct stateful *s, int64_t ordinal)
{
	bool fit = stateful_claims_fit(s);
	const char *wrong = NULL;

	VALUE_FOR(template, value_get(s->spec, "volumeClaimTemplates")) {
		const struct cache_row *claim = find_claim(s, template, ordinal);

		if (claim == NULL && !fit)
			return "the selector has too many labels to copy them to each claim";
		if (claim == NULL)
			create_claim(s, template, ordinal);
		else if (claim->deleting)
			wrong = arena_printf(s->rc->arena, "pvc %s is being deleted", claim->name);
	}
	return wrong;
}

/*
 * updateStorage: adds a volume for each claim and replaces volumes of the template with the same
 * name.
 */
void stateful_add_volumes(struct stateful *s, struct value *pod_spec, int64_t ordinal)
{
	struct value *old = value_get(pod_spec, "volumes"), volumes = value_list();
	struct value names = value_object();
	struct arena *a = s->rc->arena;

	VALUE_FOR(t, value_get(s->spec, "volumeClaimTemplates")) {
		struct value v = value_object(), *source;

		value_set(a, &v, "name", value_text(metadata_name_bytes(t)));
		source = value_need_object(a, &v, "persistentVolumeClaim");
		value_set_str(a, source, "claimName", claim_name(s, t, ordinal));
		value_append(a, &volumes, v);
		value_set_key(a, &names, metadata_name_bytes(t), value_bool(true));
	}
	for (size_t i = 0; i < value_count(old); i++) {
		const struct value *name = value_get(value_at(old, i), "name");

		if (value_get_key(&names, value_bytes(name)) == NULL)
			value_append(a, &volumes, *value_at(old, i));
	}
	if (value_count(&volumes) > 0)
		value_set(a, pod_spec, "volumes", volumes);
}

/* ---- owners ---- */

void stateful_read_retention(struct stateful *s)
{
	const struct value *policy = value_get(s->spec, "persistentVolumeClaimRetentionPolicy");

	s->delete_with_set = value_is(value_get(policy, "whenDeleted"), "Delete");
	s->delete_when_scaled = value_is(value_get(policy, "whenScaled"), "Delete");
}

static bool is_owner(const struct cache_owner *o, enum controller_kind kind, const char *name)
{
	return strcmp(o->kind, kind_name(kind)) == 0 &&
	       strcmp(o->api_version, kind_api_version(kind)) == 0 && strcmp(o->name, name) == 0;
}

/*
 * True if a claim belongs to an earlier Pod with this name. It will be deleted and cannot be
 * reused.
 */
bool stateful_claims_are_stale(struct stateful *s, int64_t ordinal)
{
	const struct value *templates = value_get(s->spec, "volumeClaimTemplates");
	const char *name = stateful_pod_name(s, ordinal);

	for (size_t i = 0; i < value_count(templates) && s->delete_when_scaled; i++) {
		const struct cache_row *claim = find_claim(s, value_at(templates, i), ordinal);

		for (uint32_t k = 0; claim != NULL && k < claim->owner_count; k++)
			if (is_owner(&claim->owners[k], KIND_POD, name))
				return true;
	}
	return false;
}

struct owned {
	bool by_set, by_pod; /* Owned by the present set or Pod. */
	bool stale;          /* Owned by an earlier set or Pod. */
	bool no_controller;  /* Owned by us, but not as controller. */
	bool by_another;     /* Has another controller. */
};

static struct owned read_owners(struct stateful *s, const struct cache_row *claim,
				const struct cache_row *pod)
{
	struct owned x = { 0 };

	for (uint32_t i = 0; i < claim->owner_count; i++) {
		const struct cache_owner *o = &claim->owners[i];
		bool set = is_owner(o, KIND_STATEFUL_SET, s->row->name);
		bool member = is_owner(o, KIND_POD, pod->name);

		if (set || member) {
			bool same = strcmp(o->uid, set ? s->row->uid : pod->uid) == 0;

			x.by_set |= set && same;
			x.by_pod |= member && same;
			x.stale |= !same;
			x.no_controller |= same && !o->controller;
		} else {
			x.by_another |= o->controller;
		}
	}
	/* Without deletion the owners do not matter. */
	x.by_another &= s->delete_with_set || s->delete_when_scaled;
	return x;
}

/*
 * Replaces our owner references by one to `owner` (the set or the Pod), or removes them if it is
 * NULL.
 */
static struct plan_op *change_owner(struct stateful *s, const struct cache_row *claim,
				    const struct cache_row *pod, const struct cache_row *owner)
{
	struct arena *a = s->rc->arena;
	struct value *object = cache_read(a, claim), *meta, refs = value_list();
	const struct value *old;

	if (object == NULL)
		return NULL;
	meta = value_need_object(a, object, "metadata");
	old = value_get(meta, "ownerReferences");
	for (size_t i = 0; i < value_count(old); i++) {
		const struct cache_owner *o = &claim->owners[i];

		if (!is_owner(o, KIND_STATEFUL_SET, s->row->name) &&
		    !is_owner(o, KIND_POD, pod->name))
			value_append(a, &refs, *value_at(old, i));
	}
	if (owner != NULL)
		value_append(
			a, &refs,
			owner_refs_value(a, owner, owner == pod ? KIND_POD : KIND_STATEFUL_SET));
	value_set(a, meta, "ownerReferences", refs);
	return plan_update(s->rc->plan, kind_resource(KIND_PERSISTENT_VOLUME_CLAIM),
			   kind_message(KIND_PERSISTENT_VOLUME_CLAIM), object);
}

struct plan_op *stateful_fix_claims(struct stateful *s, const struct cache_row *pod)
{
	int64_t ordinal = stateful_ordinal(s->row->name, pod->name);
	bool goes = ordinal < s->start || ordinal >= s->start + s->replicas;
	bool owned_by_pod = s->delete_when_scaled && goes;
	bool owned_by_set = s->delete_with_set && !owned_by_pod;
	struct plan_op *op = NULL;

	VALUE_FOR(template, value_get(s->spec, "volumeClaimTemplates")) {
		const struct cache_row *claim = find_claim(s, template, ordinal);
		struct owned x;

		if (claim == NULL)
			continue;
		x = read_owners(s, claim, pod);
		if (x.by_another)
			plan_event(s->rc->plan, s->about, EVENT_WARNING, "ConflictingController",
				   arena_printf(s->rc->arena,
						"PersistentVolumeClaim %s has another controller, "
						"so the retention policy does not apply to it",
						claim->name));
		if (x.stale || (x.by_another && !x.by_set && !x.by_pod))
			continue;
		if (x.by_another)
			op = change_owner(s, claim, pod, NULL);
		else if (x.no_controller || x.by_set != owned_by_set || x.by_pod != owned_by_pod)
			op = change_owner(s, claim, pod,
					  owned_by_pod   ? pod
					  : owned_by_set ? s->row
							 : NULL);
	}
	return op;
}
