/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: decides on the request for one object of an undo, from its past and from this member's
 * memory. Each request names the version that it was decided on, so a stale one fails.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/kept_volume.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "api/server/history/undo.h"
#include "api/server/verbs/verbs.h"

static struct err *read_live(const struct undo_action *x, const char *key, struct value *ret)
{
	struct store_kv *kv =
		store_get_now(api_store(x->plan->search.r->server), BYTES_STR(key), NULL);
	struct err *e = search_decode(x->a, kv, ret);

	store_kv_unref(kv);
	return e;
}

/* prefix: that of PersistentVolumes or of KeptVolumes. */
static struct err *read_volume(const struct undo_action *x, const char *prefix,
			       const struct value *claim, struct value *ret)
{
	*ret = value_null();
	if (!object_name_is(&x->item->name, "persistentvolumeclaims"))
		return NULL;
	return read_live(x,
			 arena_printf(x->a, "%s%s", prefix,
				      value_cstr(x->a, value_path(claim, "spec.volumeName"))),
			 ret);
}

/* Returns no error, for use in a return statement. */
static struct err *set_result(struct undo_action *x, Tripod__V1__UndoStep__Result result,
			      const char *reason)
{
	x->step.result = result;
	x->step.reason = (char *)reason;
	return NULL;
}

static void add_warning(struct undo_action *x, const char *text)
{
	if (text != NULL)
		x->step.warning = arena_printf(x->a, "%s%s%s", x->step.warning,
					       x->step.warning[0] == '\0' ? "" : "; ", text);
}

/* Sends x->body, provided that the object still is `live`. */
static void request_update(struct undo_action *x, const char *method, const struct value *live)
{
	x->method = method;
	value_take(x->a, value_need_object(x->a, &x->body, "metadata"), value_get(live, "metadata"),
		   "resourceVersion");
}

static void set_diff(struct undo_action *x, const struct value *from, const struct value *to)
{
	x->step.diff = (char *)content_diff(
		x->a, from, to, object_name_is(&x->name, "secrets") && !x->plan->show_secrets);
}

/* Comes before other conflicts, so that no advice to use force hides the loss. */
static bool refuses_loss(struct undo_action *x, const struct value *live,
			 const struct value *wanted)
{
	const char *loss = restore_explain_loss(&x->name, live, wanted);

	if (loss == NULL && x->plan->owns_data)
		loss = "the claims or other objects with data that it owns would be deleted";
	if (loss == NULL || x->plan->force) {
		add_warning(x, loss);
		return false;
	}
	set_result(x, UNDO_RESULT(CONFLICT), arena_printf(x->a, "%s; force does that", loss));
	return true;
}

/* ---- owners ---- */

/* "": there is no such owner now, or it is being deleted. */
static const char *find_owner_uid(const struct undo_action *x, const struct value *ref)
{
	const struct metadata_owner named = { .api_version = value_get_bytes(ref, "apiVersion"),
					      .kind = value_get_bytes(ref, "kind"),
					      .name = value_get_bytes(ref, "name") };
	struct store_kv *kv = undo_read_owner(x->plan->search.r->server, x->name.ns, &named);
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	struct metadata owner;
	const char *uid;

	if (kv == NULL)
		return "";
	e = metadata_read(&a, store_kv_value(kv), &owner);
	uid = e != NULL || owner.deleting ? "" : arena_text(x->a, owner.uid);
	store_kv_unref(kv);
	return uid;
}

static bool has_owner(const struct value *refs, const char *uid)
{
	VALUE_FOR(ref, refs)
		if (value_is(value_get(ref, "uid"), uid))
			return true;
	return false;
}

/* Adds the object's owners with their present uids. With an old one it would be garbage at once. */
static struct err *add_owners(struct undo_action *x, const struct value *object, struct value *refs)
{
	const struct value *old = value_path(object, "metadata.ownerReferences");

	if (value_count(old) > METADATA_OWNERS_MAX)
		return err_new(ERR_TOO_LARGE, "it has more than %d owners", METADATA_OWNERS_MAX);
	VALUE_FOR(item, old) {
		struct value ref = value_copy(x->a, item);
		const char *uid = find_owner_uid(x, &ref);

		if (uid[0] == '\0' &&
		    map_get(&x->plan->returning, value_get_bytes(&ref, "uid")) == NULL)
			add_warning(
				x,
				arena_printf(x->a,
					     "it no longer belongs to %.63s %.253s, which is gone",
					     value_get_cstr(x->a, &ref, "kind"),
					     value_get_cstr(x->a, &ref, "name")));
		if (uid[0] == '\0' || has_owner(refs, uid))
			continue;
		value_set_str(x->a, &ref, "uid", uid);
		value_append(x->a, refs, ref);
	}
	return NULL;
}

static struct err *renew_owners(struct undo_action *x)
{
	struct value refs = value_list();

	TRY(add_owners(x, &x->body, &refs));
	content_remove(&x->body, "metadata", "ownerReferences");
	if (refs.len > 0)
		value_set(x->a, value_get(&x->body, "metadata"), "ownerReferences", refs);
	return NULL;
}

/* ---- a creation and a change ---- */

static struct err *decide_removal(struct undo_action *x, const struct value *after,
				  const struct value *live)
{
	if (live->type == VALUE_NULL || metadata_is_deleting(live))
		return set_result(x, UNDO_RESULT(UNCHANGED), "it is deleted already");
	if (!bytes_eq(metadata_uid_bytes(after), metadata_uid_bytes(live)))
		return set_result(x, UNDO_RESULT(CONFLICT), "another object has its name now");
	if (refuses_loss(x, live, NULL))
		return NULL;
	if (!x->plan->force && x->plan->changed_later)
		return set_result(x, UNDO_RESULT(CONFLICT),
				  "it was changed later; force deletes it");
	x->method = "DELETE";
	value_set_str(x->a, &x->body, "propagationPolicy", "Background");
	value_take(x->a, value_need_object(x->a, &x->body, "preconditions"),
		   value_get(live, "metadata"), "uid");
	if (x->plan->dry_run) /* Options in the body replace those of the query. */
		value_append(x->a, value_need_list(x->a, &x->body, "dryRun"), value_str("All"));
	return set_result(x, UNDO_RESULT(DELETED), "");
}

/* The status of a custom resource may be a field like any other. */
static struct value select_revertible(const struct undo_action *x, const struct value *object)
{
	struct value content = content_written(x->a, object);

	if (object_key_kind(&x->name) == NULL)
		value_take(x->a, &content, object, "status");
	return content;
}

static struct err *decide_revert(struct undo_action *x, const struct value *before,
				 const struct value *after, const struct value *live)
{
	const struct value *owners, *live_owners = value_path(live, "metadata.ownerReferences");
	struct value from, to, now;
	const char *conflict;

	if (live->type == VALUE_NULL || metadata_is_deleting(live))
		return set_result(x, UNDO_RESULT(CONFLICT),
				  "it was deleted later; undo that first");
	if (!value_is(value_get(before, "apiVersion"), x->api_version) ||
	    !value_is(value_get(after, "apiVersion"), x->api_version))
		return set_result(x, UNDO_RESULT(CONFLICT),
				  "it was stored in another version then");
	from = select_revertible(x, before);
	to = select_revertible(x, after);
	now = select_revertible(x, live);
	x->body = revert_change(x->a, &from, &to, &now, &conflict);
	owners = value_path(&x->body, "metadata.ownerReferences");
	if (owners != NULL && (live_owners == NULL || !value_equal(x->a, owners, live_owners)))
		TRY(renew_owners(x));
	if (value_equal(x->a, &x->body, &now))
		return set_result(x, UNDO_RESULT(UNCHANGED), "the change is undone already");
	set_diff(x, &now, &x->body);
	if (refuses_loss(x, live, &x->body))
		return NULL;
	if (conflict != NULL && !x->plan->force)
		return set_result(x, UNDO_RESULT(CONFLICT),
				  arena_printf(x->a,
					       "%s was changed again later; force overwrites it",
					       conflict));
	if (object_name_is(&x->name, "deployments.apps") &&
	    value_true(value_path(&x->body, "spec.paused")))
		add_warning(x, "it is paused, so its pods are not replaced");
	request_update(x, "PUT", live);
	return set_result(x, UNDO_RESULT(CHANGED), "");
}

/* ---- a deletion ---- */

/* A controller creates it as soon as the namespace exists. */
static bool is_blank_default_account(const struct undo_action *x, const struct value *live)
{
	return object_name_is(&x->name, "serviceaccounts") &&
	       strcmp(x->name.name, "default") == 0 && metadata_labels(live) == NULL &&
	       metadata_annotations(live) == NULL && value_get(live, "secrets") == NULL &&
	       value_get(live, "imagePullSecrets") == NULL &&
	       value_get(live, "automountServiceAccountToken") == NULL;
}

static struct err *decide_replacement(struct undo_action *x, const struct value *live)
{
	struct value now = content_written(x->a, live), wanted = content_written(x->a, &x->body);

	if (value_equal(x->a, &now, &wanted))
		return set_result(x, UNDO_RESULT(UNCHANGED), "it exists again");
	if (!is_blank_default_account(x, live)) {
		set_diff(x, &now, &wanted);
		if (refuses_loss(x, live, &wanted))
			return NULL;
		if (!x->plan->force)
			return set_result(x, UNDO_RESULT(CONFLICT),
					  "another object has its name now; force overwrites it");
	}
	request_update(x, "PUT", live);
	return set_result(x, UNDO_RESULT(RESTORED), "");
}

static struct err *decide_creation(struct undo_action *x)
{
	const struct undo_plan *p = x->plan;

	if (x->item->progress != UNDO_PENDING && !p->force)
		return set_result(x, UNDO_RESULT(CONFLICT),
				  "it was restored and deleted again; force restores it");
	/* Admission would refuse it only because the dry run has not created the root. */
	if (p->dry_run && x->item != &p->root && undo_is_container(&p->root.name) &&
	    !api_key_exists(p->search.r, p->root.key))
		return search_is_allowed(&p->search, "create", &x->name)
			       ? set_result(x, UNDO_RESULT(RESTORED), "admission not checked")
			       : set_result(x, UNDO_RESULT(FAILED), "you may not create it");
	x->method = "POST";
	return set_result(x, UNDO_RESULT(RESTORED), "");
}

/* What has become of the volume of a deleted claim. All is empty for other objects. */
struct claim_data {
	struct value volume, kept;
	bool will_be_kept; /* Once the volume is released. */
};

/* The PersistentVolume comes first, since it is deleted only after the KeptVolume exists. */
static struct err *read_claim_data(const struct undo_action *x, const struct value *claim,
				   struct claim_data *ret)
{
	struct value storage_class;

	TRY(read_volume(x, KEYS_VOLUMES, claim, &ret->volume));
	TRY(read_volume(x, KEYS_KEPT_VOLUMES, claim, &ret->kept));
	ret->will_be_kept = false;
	if (!bytes_eq(value_bytes(value_path(&ret->volume, "spec.claimRef.uid")),
		      metadata_uid_bytes(claim)))
		return NULL;
	TRY(read_live(x,
		      arena_printf(x->a, KEYS_STORAGE_CLASSES "%s",
				   arena_text(x->a, volume_class_name(&ret->volume))),
		      &storage_class));
	ret->will_be_kept = kept_volume_applies(&ret->volume, &storage_class);
	return NULL;
}

static void warn_of_earlier_deletions(struct undo_action *x)
{
	const struct undo_plan *p = x->plan;
	const char *options = "";

	if (x->item != &p->root || p->earlier_count == 0)
		return;
	for (size_t i = 0; i < p->earlier_count; i++)
		options = arena_printf(x->a, "%s%s'--revision %lld'", options, i > 0 ? " or " : "",
				       (long long)p->earlier_deletions[i]);
	add_warning(
		x,
		arena_printf(
			x->a,
			"it was deleted several times, and this is the last one, which may be "
			"empty; for the data of an earlier one, delete it again and undo with %s",
			options));
}

/* A claim that has outlived its volume binds again only to a volume that has its uid. */
static struct err *rejoin_claim(struct undo_action *x, const struct value *old,
				const char **warning)
{
	const struct value *ref = value_path(old, "spec.claimRef");
	struct value claim;

	if (!object_name_is(&x->name, "persistentvolumes") || value_empty(value_get(ref, "uid")))
		return NULL;
	TRY(read_live(x,
		      arena_printf(x->a, KEYS_CLAIMS "%s/%s",
				   value_get_cstr(x->a, ref, "namespace"),
				   value_get_cstr(x->a, ref, "name")),
		      &claim));
	if (bytes_eq(metadata_uid_bytes(&claim), value_get_bytes(ref, "uid")) &&
	    !metadata_is_deleting(&claim)) {
		value_take(x->a, value_path(&x->body, "spec.claimRef"), ref, "uid");
		*warning = NULL;
	}
	return NULL;
}

static struct err *decide_restoration(struct undo_action *x, const struct value *old,
				      const struct value *live)
{
	const char *warning;
	struct claim_data data;
	bool is_kept;

	TRY(read_claim_data(x, metadata_is_deleting(live) ? live : old, &data));
	is_kept = restore_is_kept(old, &data.kept);
	if (data.will_be_kept && !is_kept) {
		x->is_transient = !metadata_is_deleting(live);
		return set_result(x, UNDO_RESULT(CONFLICT),
				  "it is still being deleted, and its data will be kept; repeat "
				  "the undo when the claim and its volume are gone");
	}
	if (metadata_is_deleting(live))
		return set_result(x, UNDO_RESULT(CONFLICT),
				  restore_advise_terminating(x->a, &x->name, live, &data.volume));
	x->api_version = value_get_cstr(x->a, old, "apiVersion");
	x->body = restore_object(x->a, &x->name, old, &data.volume, &warning);
	TRY(rejoin_claim(x, old, &warning));
	if (is_kept)
		restore_request_kept(x->a, &x->body, old);
	if (is_kept || (data.volume.type != VALUE_NULL &&
			volume_claim_continues(live, metadata_uid_bytes(old))))
		warning = NULL;
	add_warning(x, warning); /* Also for a repetition, whose user may not have seen it. */
	warn_of_earlier_deletions(x);
	if (x->item == &x->plan->root && x->plan->may_lack_dependents)
		add_warning(x, "objects that it owned do not return if their namespace has lost "
			       "that part of its history");
	if (live->type != VALUE_NULL && x->item->progress == UNDO_RESTORED)
		return set_result(x, UNDO_RESULT(UNCHANGED), "it is restored already");
	if (is_kept && live->type != VALUE_NULL)
		return set_result(
			x, UNDO_RESULT(CONFLICT),
			arena_printf(x->a,
				     "another claim has its name now; the data is kept, so delete "
				     "that claim and repeat the undo with '--revision %lld'",
				     (long long)x->plan->revision));
	if (x->service_loss != 0)
		add_warning(x, restore_service_without(&x->body, x->service_loss));
	TRY(renew_owners(x));
	TRY(live->type == VALUE_NULL ? decide_creation(x) : decide_replacement(x, live));
	if (is_kept && x->method != NULL)
		x->step.reason = (char *)"its data was kept";
	return NULL;
}

/* The volume stays reserved for the claim's name. */
static struct err *decide_release(struct undo_action *x, const struct value *claim)
{
	struct value ns, *ref, *spec = value_need_object(x->a, &x->body, "spec");
	const struct value *target;
	struct claim_data data;

	TRY(read_claim_data(x, claim, &data));
	TRY(read_live(x, arena_printf(x->a, KEYS_NAMESPACES "%s", x->name.ns), &ns));
	if (restore_is_retained(claim, &data.volume)) {
		target = &data.volume;
		x->name = (struct object_name){ "", "persistentvolumes", "",
						metadata_name(x->a, target) };
		x->api_version = "v1";
	} else if (restore_is_kept(claim, &data.kept) &&
		   kept_volume_obstacle(&data.kept, claim, &ns) != NULL) {
		target = &data.kept;
		x->name = (struct object_name){ "tripod.io", "keptvolumes", "",
						metadata_name(x->a, target) };
		x->api_version = "tripod.io/v1";
		spec = value_need_object(x->a, value_need_object(x->a, spec, "volume"), "spec");
	} else {
		return NULL;
	}
	x->is_quiet = false;
	ref = value_need_object(x->a, spec, "claimRef");
	value_set(x->a, ref, "uid", value_null());
	value_set(x->a, ref, "resourceVersion", value_null());
	request_update(x, "PATCH", target);
	return set_result(
		x, UNDO_RESULT(CHANGED),
		arena_printf(x->a, "the claim %s gets it back with its data", x->item->name.name));
}

static bool has_applier(const struct value *object)
{
	VALUE_FOR(entry, value_path(object, "metadata.managedFields"))
		if (value_is(value_get(entry, "operation"), "Apply") &&
		    value_empty(value_get(entry, "subresource")))
			return true;
	return false;
}

static struct err *decide_metadata(struct undo_action *x, const struct value *old,
				   const struct value *live)
{
	const struct value *present = value_path(live, "metadata.ownerReferences");
	struct value refs = present != NULL ? value_copy(x->a, present) : value_list();
	struct value *meta = value_need_object(x->a, &x->body, "metadata");

	if (live->type == VALUE_NULL || metadata_is_deleting(live))
		return NULL;
	TRY(add_owners(x, old, &refs));
	if (refs.len > value_count(present))
		value_set(x->a, meta, "ownerReferences", refs);
	/* Otherwise the next server-side apply would conflict with the undo. */
	if (has_applier(old) && !has_applier(live))
		value_take(x->a, meta, value_get(old, "metadata"), "managedFields");
	if (meta->len > 0)
		request_update(x, "PATCH", live);
	return NULL;
}

struct err *undo_decide(struct undo_action *x, enum undo_pass pass)
{
	struct value before, after, live;

	tripod__v1__undo_step__init(&x->step);
	x->name = x->item->name;
	x->body = value_object();
	x->is_quiet = pass != UNDO_OBJECTS;
	if (x->item->skip_reason != NULL)
		return set_result(x, UNDO_RESULT(SKIPPED), x->item->skip_reason);
	TRY(search_decode(x->a, x->item->before, &before));
	TRY(read_live(x, x->item->key, &live));
	x->api_version = value_get_cstr(x->a, &live, "apiVersion");
	if (pass == UNDO_VOLUMES)
		return decide_release(x, &before);
	if (pass == UNDO_METADATA)
		return decide_metadata(x, &before, &live);
	if (x->plan->type == UNDO_DELETION)
		return decide_restoration(x, &before, &live);
	TRY(search_decode(x->a, x->plan->after, &after));
	return x->plan->type == UNDO_CREATION ? decide_removal(x, &after, &live)
					      : decide_revert(x, &before, &after, &live);
}
