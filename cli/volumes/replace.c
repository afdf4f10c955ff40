/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: gives a claim another volume, for moves and restores. [fields: unchecked]
 *
 *   preparing  a temporary claim gets an empty volume, which a holder mounts
 *   filling    a task copies or restores the data
 *   filled     when all claims of the command are, their pods are stopped
 *   switching  both volumes are retained, both claims deleted, and the claim is created again
 *   finishing  pods are admitted again
 *   canceling  after an error or `volumes cancel` in the first three phases
 *
 * The state is an annotation of the admission policy of users.c, and each phase can be repeated. A
 * write of the state names its revision, so of two commands only one reaches the next phase. The old
 * volume is never written to or deleted.
 */
#include <stdio.h>

#include "api/machinery/tripod/volumes/default_class.h"
#include "cli/volumes/volumes.h"

struct replacer {
	const struct claim_call *c;
	struct arena *a;
	const char *name; /* Of the policy, the temporary claim and the holder. */
	struct value policy, state;
};

/* The claims that one command replaces together. */
struct replacers {
	struct replacer all[VOLUME_GROUP_MAX];
	size_t count;
	bool is_partial; /* Some have no state: they are not begun, canceled or finished. */
};
#define REPLACER_FOR(r, set)                                                                       \
	for (struct replacer *r = (set)->all; (r) < (set)->all + (set)->count; (r)++)

static const char *get_text(const struct replacer *r, const char *key)
{
	return value_get_cstr(r->a, &r->state, key);
}

static bool is_in(const struct replacer *r, const char *phase)
{
	return value_is(value_get(&r->state, "phase"), phase);
}

static const char *make_policy_path(const struct replacer *r)
{
	return arena_printf(r->a, POLICIES "/%s", r->name);
}

static const char *make_volume_path(const struct replacer *r, const char *key)
{
	return arena_printf(r->a, "/api/v1/persistentvolumes/%s", get_text(r, key));
}

static struct err *load_state(const struct claim_call *c, struct replacer *r)
{
	*r = (struct replacer){ c, c->a, claim_derived_name(c, "new") };
	TRY(object_get(c, make_policy_path(r), &r->policy));
	r->state = volume_document_get(r->a, &r->policy, VOLUME_REPLACEMENT_NOTE);
	return NULL;
}

static const struct claim_call *call_for(const struct claim_call *c, const char *claim)
{
	struct claim_call *other = ARENA_NEW(c->a, struct claim_call);

	*other = *c;
	other->name = claim;
	return other;
}

static struct err *load_states(const struct claim_call *c, struct replacers *set)
{
	const struct value *names;
	struct replacer own, r;

	*set = (struct replacers){ 0 };
	TRY(load_state(c, &own));
	if (value_empty(&own.policy))
		return NULL;
	set->all[set->count++] = own;
	names = value_get(&own.state, "together");
	VALUE_FOR(name, names) {
		if (value_is(name, c->name))
			continue;
		TRY(claim_check_name(value_cstr(c->a, name)));
		TRY(load_state(call_for(c, value_cstr(c->a, name)), &r));
		if (value_same_text(&r.state, &own.state, "command") &&
		    set->count < VOLUME_GROUP_MAX)
			set->all[set->count++] = r;
		else
			set->is_partial = true;
	}
	return NULL;
}

/* The masters write the status of the policy, so its revision alone does not show a second command. */
static struct err *enter_phase(struct replacer *r, const char *phase)
{
	struct value next = value_copy(r->a, &r->state), stored;
	struct wait w = claim_wait(r->c, "the API");
	struct err *e;

	value_set_str(r->a, &next, "phase", phase);
	value_set_str(r->a, &next, "after", metadata_resource_version(r->a, &r->policy));
	do {
		TRY(users_reload_policy(r->c, &r->policy, &stored));
		volume_document_set(r->a, &stored, VOLUME_REPLACEMENT_NOTE, &next);
		e = object_request(r->c, "PUT", make_policy_path(r), &stored, &r->policy);
	} while (e != NULL && e->code == ERR_CONFLICT && wait_retry(&w, e));
	if (e == NULL)
		r->state = next;
	return e;
}

static struct value make_claim(const struct replacer *r, const char *name)
{
	struct value claim = value_copy(r->a, value_get(&r->state, "template"));

	value_set_str(r->a, value_need_object(r->a, &claim, "metadata"), "name", name);
	return claim;
}

static struct value make_list(struct arena *a, struct value item)
{
	struct value list = value_list();

	value_append(a, &list, item);
	return list;
}

static struct value make_node_term(struct arena *a, const char *node)
{
	const struct value match =
		OBJECT_OF(a, { "key", value_str("metadata.name") }, { "operator", value_str("In") },
			  { "values", make_list(a, value_str(node)) });

	return OBJECT_OF(a, { "matchFields", make_list(a, match) });
}

static void prefer_node(struct arena *a, struct value *placement, const char *node)
{
	const struct value term = OBJECT_OF(a, { "weight", value_int(100) },
					    { "preference", make_node_term(a, node) });
	struct value *affinity = value_need_object(a, placement, "affinity");

	if (node[0] != '\0')
		value_set(a, value_need_object(a, affinity, "nodeAffinity"),
			  "preferredDuringSchedulingIgnoredDuringExecution", make_list(a, term));
}

/* ---- phases ---- */

static bool is_move(const struct replacer *r)
{
	return value_get(&r->state, "backup") == NULL;
}

/* Pods that wait for a claim which does not exist yet can stay. */
static struct err *stop_users(struct replacer *r)
{
	struct value claim = make_claim(r, r->c->name), pods;

	TRY(users_block(r->c, &claim));
	TRY(object_get(r->c, claim_path(r->c, CLAIMS, r->c->name), &claim));
	if (!bytes_eq_str(metadata_uid_bytes(&claim), get_text(r, "oldUid")) ||
	    !bytes_eq_str(value_bytes(value_path(&claim, "spec.volumeName")),
			  get_text(r, "oldVolume")))
		return err_new(ERR_CONFLICT, "the claim was created, bound or deleted meanwhile");
	while (!value_empty(&claim)) {
		TRY(users_list(r->c, &pods));
		if (value_count(&pods) == 0)
			break;
		TRY(users_check(r->c, &pods, value_need_list(r->a, &r->state, "owners")));
		if (is_move(r))
			TRY(users_give_grace(r->c, &pods));
		TRY(users_stop(r->c, &pods));
	}
	return NULL;
}

/* A restore keeps the pods running until its data is complete. */
static struct err *mount_volumes(struct replacer *r, struct value *ret_claim)
{
	struct value claim = make_claim(r, r->name), old, *meta = value_get(&claim, "metadata");

	value_remove(meta, "ownerReferences");
	value_set_str(r->a, value_need_object(r->a, meta, "annotations"), VOLUME_BACKUP_NOTE,
		      "off");
	TRY(object_ensure(r->c, claim_path(r->c, CLAIMS, NULL), &claim, ret_claim));
	if (is_move(r) || get_text(r, "oldUid")[0] == '\0')
		TRY(stop_users(r));
	TRY(object_get(r->c, claim_path(r->c, CLAIMS, r->c->name), &old));
	return holder_create(r->c, r->name,
			     (const struct value *[]){ ret_claim, is_move(r) ? &old : NULL, NULL },
			     value_get(&r->state, "placement"));
}

/* The masters tell the temporary claim why its volume is local. The final claim gets that volume. */
static void keep_reason(struct replacer *r, const struct value *temporary)
{
	const struct value *why = metadata_annotation(temporary, DEFAULT_CLASS_LOCAL_NOTE);

	if (why != NULL)
		value_set(r->a, metadata_annotations(value_get(&r->state, "template")),
			  DEFAULT_CLASS_LOCAL_NOTE, *why);
}

/* A volume that was made by hand may have data of its own. */
static struct err *prepare_volume(struct replacer *r)
{
	struct value claim, volume;
	bool is_empty;

	TRY(mount_volumes(r, &claim));
	TRY(holder_inspect(r->c, r->name, r->name, claim_wait(r->c, "the new volume"), &is_empty));
	TRY(object_request(r->c, "GET", claim_path(r->c, CLAIMS, r->name), NULL, &claim));
	value_set_str(r->a, &r->state, "newVolume",
		      value_cstr(r->a, value_path(&claim, "spec.volumeName")));
	TRY(object_request(r->c, "GET", make_volume_path(r, "newVolume"), NULL, &volume));
	if (!is_empty && metadata_annotation(&volume, "pv.kubernetes.io/provisioned-by") == NULL)
		return err_new(ERR_CONFLICT, "the new volume %s is not empty",
			       get_text(r, "newVolume"));
	keep_reason(r, &claim);
	value_set_str(r->a, &r->state, "newUid", metadata_uid(r->a, &claim));
	value_set_str(r->a, &r->state, "reclaimPolicy",
		      value_cstr(r->a, value_path(&volume, "spec.persistentVolumeReclaimPolicy")));
	return enter_phase(r, "filling");
}

static struct err *copy_volume(struct replacer *r, const struct value *holder)
{
	struct value answer, task = OBJECT_OF(r->a, { "id", value_str(metadata_uid(r->a, holder)) },
					      { "action", value_str("copy") },
					      { "source", value_str(r->c->name) },
					      { "target", value_str(r->name) });

	TRY(holder_run(r->c, r->name, task, &r->policy, claim_wait(r->c, "the volumes"), &answer));
	return value_true(value_get(&answer, "consistent"))
		       ? NULL
		       : err_new(ERR_CONFLICT, "a pod has used the claim during the copy");
}

static struct err *check_new_claim(const struct replacer *r)
{
	struct value claim;

	TRY(object_get(r->c, claim_path(r->c, CLAIMS, r->name), &claim));
	if (!bytes_eq_str(metadata_uid_bytes(&claim), get_text(r, "newUid")))
		return err_new(ERR_CONFLICT, "the temporary claim %s was deleted", r->name);
	return NULL;
}

static struct err *fill_volume(struct replacer *r)
{
	struct value claim, holder;

	TRY(mount_volumes(r, &claim));
	TRY(check_new_claim(r));
	TRY(object_request(r->c, "GET", claim_path(r->c, "pods", r->name), NULL, &holder));
	value_set_str(r->a, &r->state, "node",
		      value_cstr(r->a, value_path(&holder, "spec.nodeName")));
	progress("writing the data to the volume %s", get_text(r, "newVolume"));
	TRY(is_move(r) ? copy_volume(r, &holder)
		       : backups_restore(r->c, get_text(r, "repository"), get_text(r, "backup"),
					 &holder, &r->policy));
	return enter_phase(r, "filled");
}

static struct err *patch_volume(const struct replacer *r, const char *key, const char *field,
				struct value v)
{
	const struct value patch = OBJECT_OF(r->a, { "spec", OBJECT_OF(r->a, { field, v }) });

	return object_request(r->c, "PATCH", make_volume_path(r, key), &patch, NULL);
}

static struct err *set_policy(const struct replacer *r, const char *key, const char *policy)
{
	return patch_volume(r, key, "persistentVolumeReclaimPolicy", value_str(policy));
}

/* Without a uid in its claimRef, the volume is reserved for the next claim of that name. */
static struct err *bind_claim(struct replacer *r)
{
	struct value claim = make_claim(r, r->c->name), volume, stored;
	struct value *spec = value_need_object(r->a, &claim, "spec");
	struct wait w = claim_wait(r->c, "the claim to be bound");

	TRY(object_request(r->c, "GET", make_volume_path(r, "newVolume"), NULL, &volume));
	if (value_is(value_path(&volume, "spec.claimRef.name"), r->name))
		TRY(patch_volume(r, "newVolume", "claimRef",
				 OBJECT_OF(r->a, { "name", value_str(r->c->name) },
					   { "uid", value_null() },
					   { "resourceVersion", value_null() })));
	value_set_str(r->a, spec, "volumeName", get_text(r, "newVolume"));
	value_set_str(r->a, spec, "storageClassName",
		      value_cstr(r->a, value_path(&volume, "spec.storageClassName")));
	for (;;) {
		/* A quota may still count the deleted claims. */
		struct err *e =
			object_ensure(r->c, claim_path(r->c, CLAIMS, NULL), &claim, &stored);

		if (e == NULL && !value_same_text(value_get(&stored, "spec"), spec, "volumeName"))
			return err_new(ERR_CONFLICT, "another claim has taken the name: delete it");
		if (e == NULL && !value_is(value_path(&stored, "status.phase"), "Bound"))
			e = err_new(ERR_TIMEOUT, "the claim is not bound to its new volume");
		if (!wait_retry(&w, e))
			return e;
	}
}

static struct err *remove_temporaries(const struct replacer *r)
{
	return object_remove(r->c, claim_path(r->c, "pods", r->name), NULL)
		       ?: object_remove(r->c, claim_path(r->c, CLAIMS, r->name), NULL);
}

static struct err *switch_volumes(struct replacer *r)
{
	progress("binding the claim to the new volume");
	TRY(set_policy(r, "newVolume", "Retain"));
	if (get_text(r, "oldVolume")[0] != '\0')
		TRY(error_unless(set_policy(r, "oldVolume", "Retain"), ERR_NOT_FOUND));
	TRY(remove_temporaries(r));
	TRY(object_remove(r->c, claim_path(r->c, CLAIMS, r->c->name), get_text(r, "oldUid")));
	TRY(bind_claim(r));
	return enter_phase(r, "finishing");
}

static struct err *finish_replacement(struct replacer *r)
{
	TRY(set_policy(r, "newVolume", get_text(r, "reclaimPolicy")));
	TRY(users_unblock(r->c, value_get(&r->state, "owners")));
	printf("The claim %s/%s now has the volume %s.\n", r->c->ns, r->c->name,
	       get_text(r, "newVolume"));
	if (get_text(r, "oldVolume")[0] != '\0')
		printf("Its old volume is kept. To have its provisioner delete it, run:\n\n  "
		       "kubectl patch pv %s -p "
		       "'{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Delete\"}}'\n\n",
		       get_text(r, "oldVolume"));
	return object_remove(r->c, make_policy_path(r), NULL);
}

static bool is_any_in(struct replacers *set, const char *phase)
{
	REPLACER_FOR(r, set)
		if (is_in(r, phase))
			return true;
	return false;
}

static bool is_reversible(struct replacers *set)
{
	return !is_any_in(set, "switching") && !is_any_in(set, "finishing");
}

/* The state of the first claim goes last, so that the same command finds what is left. */
static struct err *cancel_replacements(struct replacers *set)
{
	for (size_t i = set->count; i-- > 0;) {
		struct replacer *r = &set->all[i];

		TRY(enter_phase(r, "canceling"));
		TRY(users_unblock(r->c, value_get(&r->state, "owners")));
		TRY(remove_temporaries(r));
		TRY(object_remove(r->c, make_policy_path(r), NULL));
	}
	return NULL;
}

static struct err *run_phases(struct replacers *set)
{
	REPLACER_FOR(r, set) {
		/* The volumes of one pod must be on one node. */
		if (r != set->all)
			prefer_node(r->a, value_need_object(r->a, &r->state, "placement"),
				    get_text(set->all, "node"));
		if (is_in(r, "preparing"))
			TRY(prepare_volume(r));
		if (is_in(r, "filling"))
			TRY(fill_volume(r));
	}
	REPLACER_FOR(r, set)
		if (is_in(r, "filled"))
			TRY(check_new_claim(r) ?: stop_users(r));
	REPLACER_FOR(r, set) {
		if (is_in(r, "filled"))
			TRY(enter_phase(r, "switching"));
		if (is_in(r, "switching"))
			TRY(switch_volumes(r));
		if (!is_in(r, "finishing"))
			return err_new(ERR_CORRUPT, "the phase '%s' is unknown",
				       get_text(r, "phase"));
	}
	for (size_t i = set->count; i-- > 0;)
		TRY(finish_replacement(&set->all[i]));
	return NULL;
}

static struct err *run_replacements(struct replacers *set)
{
	const struct claim_call *c = set->all[0].c;
	struct err *e = run_phases(set);
	scoped_err struct err *left = NULL;

	if (e == NULL || e->code == ERR_CANCELED)
		return e;
	if (!is_reversible(set))
		return err_wrap(e, "the new volume is complete, but the command must be repeated");
	left = cancel_replacements(set);
	/* The other command may have caused the error, and may have changed the claim. */
	if (left != NULL && left->code == ERR_CANCELED)
		return err_wrap(e, "%s", left->message);
	if (left != NULL)
		progress("warning: run 'tripod volumes cancel %s -n %s': %s", c->name, c->ns,
			 left->message);
	return err_wrap(e, "the %s unchanged", set->count > 1 ? "claims are" : "claim is");
}

/* ---- the beginning ---- */

/* The words that decide what the command does. */
static const char *describe_command(const struct claim_call *c)
{
	static const char *const options[] = {
		"namespace", "as", "class", "size", "node", "backup"
	};
	static const char *const flags[] = { "together", "alone" };
	const char *text = arena_printf(c->a, "tripod volumes %s %s", call_verb(c->call),
					c->call->arguments[0] ?: "--lost");

	for (size_t i = 0; i < ARRAY_SIZE(options); i++)
		if (call_text(c->call, options[i]) != NULL)
			text = arena_printf(c->a, "%s --%s %s", text, options[i],
					    call_text(c->call, options[i]));
	for (size_t i = 0; i < ARRAY_SIZE(flags); i++)
		if (call_has(c->call, flags[i]))
			text = arena_printf(c->a, "%s --%s", text, flags[i]);
	return text;
}

/* The new volume must be where the claim's pods can run. `user` is one of them, or NULL. */
static struct value make_placement(const struct replacer *r, const struct value *user,
				   const char *preferred)
{
	const char *demanded = call_text(r->c->call, "node");
	const struct value *spec = value_get(user, "spec");
	struct arena *a = r->a;
	struct value placement = value_object(),
		     affinity = value_copy(a, value_path(spec, "affinity.nodeAffinity"));

	preferred = preferred ?: value_get_cstr(a, spec, "nodeName");
	if (demanded != NULL) {
		value_set(a, &affinity, "requiredDuringSchedulingIgnoredDuringExecution",
			  OBJECT_OF(a, { "nodeSelectorTerms",
					 make_list(a, make_node_term(a, demanded)) }));
	} else {
		value_take(a, &placement, spec, "nodeSelector");
	}
	value_take(a, &placement, spec, "tolerations");
	value_need_list(a, &placement, "tolerations");
	if (is_move(r) || demanded != NULL) /* The only possible node may be cordoned. */
		value_append(a, value_get(&placement, "tolerations"),
			     OBJECT_OF(a, { "operator", value_str("Exists") },
				       { "effect", value_str("NoSchedule") }));
	value_set(a, &placement, "affinity", OBJECT_OF(a, { "nodeAffinity", affinity }));
	prefer_node(a, &placement, preferred);
	return placement;
}

static const char *list_ancestors(struct arena *a, const struct replacement *wanted)
{
	const char *const parts[] = { metadata_uid(a, &wanted->old), wanted->backup_uid ?: "",
				      value_cstr(a, metadata_annotation(&wanted->template,
									VOLUME_FILLED_NOTE)) };
	const char *text = "";

	for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
		if (strstr(text, parts[i]) == NULL)
			text = arena_printf(a, "%s%s%s", text, text[0] != '\0' ? "," : "",
					    parts[i]);
	return arena_printf(a, "%.*s", VOLUME_FILLED_LEN, text);
}

static struct value make_template(const struct claim_call *c, const struct replacement *wanted)
{
	const char *class = call_text(c->call, "class"), *size = call_text(c->call, "size");
	struct value claim = value_copy(c->a, &wanted->template), *part;
	struct arena *a = c->a;

	part = value_need_object(a, &claim, "spec");
	if (class != NULL && !wanted->follows) {
		value_set_str(a, part, "storageClassName", class);
		value_remove(part, "volumeAttributesClassName");
		value_remove(metadata_annotations(&claim), DEFAULT_CLASS_LOCAL_NOTE);
	}
	if (size != NULL && !wanted->follows)
		value_set(
			a, part, "resources",
			OBJECT_OF(a, { "requests", OBJECT_OF(a, { "storage", value_str(size) }) }));
	part = value_need_object(a, &claim, "metadata");
	value_take(a, part, value_get(&wanted->old, "metadata"), "ownerReferences");
	value_set_str(a, value_need_object(a, part, "annotations"), VOLUME_FILLED_NOTE,
		      list_ancestors(a, wanted));
	return claim;
}

/* A misspelled name would stop the pods until the timeout. */
static struct err *check_option(const struct claim_call *c, const char *option,
				const char *collection)
{
	const char *name = call_text(c->call, option);

	if (name == NULL)
		return NULL;
	return claim_check_name(name)
		       ?: object_request(c, "GET", arena_printf(c->a, "%s/%s", collection, name),
					 NULL, NULL);
}

/* The phases use the temporary objects that they find, and erase the claim among them. */
static struct err *check_name_is_free(const struct replacer *r, const char *resource)
{
	struct value found;

	TRY(object_get(r->c, claim_path(r->c, resource, r->name), &found));
	return value_empty(&found)
		       ? NULL
		       : err_new(ERR_CONFLICT, "%s/%s has a name that this command needs", resource,
				 r->name);
}

static struct err *plan_replacement(const struct claim_call *c, struct replacement *wanted,
				    struct replacer *ret)
{
	struct replacer r = { c, c->a, claim_derived_name(c, "new"), users_policy(c) };
	struct value pods, owners = value_list();
	const struct value *user = NULL;
	struct arena *a = c->a;

	if (metadata_is_deleting(&wanted->old))
		return err_new(ERR_CONFLICT, "the claim is being deleted");
	VALUE_FOR(owner, value_path(&wanted->old, "metadata.ownerReferences"))
		if (value_is(value_get(owner, "kind"), "Pod"))
			return err_new(ERR_CONFLICT, "the claim would be deleted with its pod");
	TRY(check_option(c, "class", CLASSES));
	TRY(check_option(c, "node", "/api/v1/nodes"));
	TRY(check_name_is_free(&r, CLAIMS) ?: check_name_is_free(&r, "pods"));
	TRY(users_list(c, &pods));
	if (!value_empty(&wanted->old))
		TRY(users_check(c, &pods, &owners));
	VALUE_FOR(pod, &pods)
		user = volume_pod_is_holder(pod) ? user : pod;
	r.state = OBJECT_OF(
		a, { "phase", value_str("preparing") }, { "namespace", value_str(c->ns) },
		{ "claim", value_str(c->name) }, { "command", value_str(describe_command(c)) },
		{ "oldUid", value_str(metadata_uid(a, &wanted->old)) },
		{ "oldVolume",
		  value_str(value_cstr(a, value_path(&wanted->old, "spec.volumeName"))) },
		{ "template", make_template(c, wanted) }, { "owners", owners });
	if (!call_has(c->call, "as"))
		TRY(schedule_carry_over(c, &wanted->template, value_get(&r.state, "template")));
	value_set_nonempty(a, &r.state, "repository", wanted->repository);
	value_set_nonempty(a, &r.state, "backup", wanted->backup);
	value_set(a, &r.state, "placement", make_placement(&r, user, wanted->node));
	*ret = r;
	return NULL;
}

struct err *replace_volumes(const struct claim_call *c, struct replacement *all, size_t count)
{
	struct replacers set = { .count = count };
	struct value names = value_list();

	ASSERT(count >= 1 && count <= VOLUME_GROUP_MAX);
	for (size_t i = 0; i < count; i++) {
		TRY(plan_replacement(call_for(c, all[i].claim), &all[i], &set.all[i]));
		value_append(c->a, &names, value_str(all[i].claim));
	}
	REPLACER_FOR(r, &set) {
		value_set(c->a, &r->state, "together", names);
		volume_document_set(c->a, &r->policy, VOLUME_REPLACEMENT_NOTE, &r->state);
		TRY(object_request(c, "POST", POLICIES, &r->policy, &r->policy));
	}
	TRY(run_replacements(&set));
	for (size_t i = 0; i < count; i++)
		all[i].node = get_text(&set.all[i], "node");
	return NULL;
}

struct err *replace_resume(const struct claim_call *c, bool *ret_found)
{
	struct replacers set;

	*ret_found = false;
	TRY(load_states(c, &set));
	if (set.count == 0)
		return NULL;
	if (is_reversible(&set) && (set.is_partial || is_any_in(&set, "canceling")))
		return cancel_replacements(&set);
	*ret_found = true;
	if (strcmp(get_text(set.all, "command"), describe_command(c)) != 0)
		return err_new(ERR_CONFLICT,
			       "'%s' is unfinished: repeat it, or run 'tripod volumes cancel'",
			       get_text(set.all, "command"));
	progress("continuing the interrupted command");
	REPLACER_FOR(r, &set)
		TRY(enter_phase(r, get_text(r, "phase")));
	return run_replacements(&set);
}

struct err *run_volumes_cancel(struct call *call)
{
	scoped_masters masters = { 0 };
	struct replacers set;
	struct claim_call c;

	TRY(claim_call_open(call, &masters, &c));
	TRY(load_states(&c, &set));
	if (set.count == 0)
		return err_new(ERR_NOT_FOUND, "the claim has no unfinished move or restore");
	if (!is_reversible(&set))
		return err_new(ERR_CONFLICT, "the new volume is already complete: repeat '%s'",
			       get_text(set.all, "command"));
	TRY(cancel_replacements(&set));
	REPLACER_FOR(r, &set)
		printf("The claim %s/%s is unchanged.\n", c.ns, r->c->name);
	return NULL;
}
