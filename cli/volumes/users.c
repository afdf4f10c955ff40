/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: keeps pods away from a claim while it gets another volume.
 *
 * Workloads are not scaled down: an operator would scale them up again, and a StatefulSet may delete
 * its claims then. Admission refuses their new pods instead, and the empty claim that a StatefulSet
 * would create in place of the deleted one.
 */
#include "api/machinery/cause/refusal_adapter.h"
#include "cli/volumes/volumes.h"

#define BINDINGS "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings"

#define WAKE_NOTE "tripod.io/volume-replaced"
#define POLICY_MS 30000

struct err *users_list(const struct claim_call *c, struct value *ret)
{
	const char *holder = claim_derived_name(c, "new");
	scoped_arena a = { 0 };
	const struct claim_call turn = claim_call_in(c, &a);
	struct value pods;

	TRY(object_list(&turn, claim_path(c, "pods", NULL), &pods));
	*ret = value_list();
	VALUE_FOR(pod, &pods)
		if (volume_name_of_claim(&a, pod, c->name) != NULL &&
		    !bytes_eq_str(metadata_name_bytes(pod), holder))
			value_append(c->a, ret, value_copy_deep(c->a, pod));
	return NULL;
}

/* NULL for a kind that Tripod's controllers do not serve. */
static const char *find_owner_path(const struct claim_call *c, const struct value *owner)
{
	static const char *const kinds[][3] = {
		{ "ReplicaSet", "apis/apps", "replicasets" },
		{ "StatefulSet", "apis/apps", "statefulsets" },
		{ "DaemonSet", "apis/apps", "daemonsets" },
		{ "Job", "apis/batch", "jobs" },
		{ "ReplicationController", "api", "replicationcontrollers" },
	};
	const char *name = value_get_cstr(c->a, owner, "name");
	scoped_err struct err *e = claim_check_name(name);

	for (size_t i = 0; i < ARRAY_SIZE(kinds) && e == NULL; i++)
		if (value_is(value_get(owner, "kind"), kinds[i][0]))
			return arena_printf(c->a, "/%s/v1/namespaces/%s/%s/%s", kinds[i][1], c->ns,
					    kinds[i][2], name);
	return NULL;
}

struct err *users_check(const struct claim_call *c, const struct value *pods, struct value *owners)
{
	VALUE_FOR(pod, pods) {
		const struct value *owner = metadata_controller(pod),
				   *phase = value_path(pod, "status.phase");
		const char *path = find_owner_path(c, owner);

		if (path != NULL && !value_list_has(owners, BYTES_STR(path)))
			value_append(c->a, owners, value_str(path));
		if (owner == NULL && !metadata_is_deleting(pod) && !volume_pod_is_holder(pod) &&
		    !value_is(phase, "Succeeded") && !value_is(phase, "Failed"))
			return err_new(ERR_CONFLICT,
				       "pod %s uses the claim and has no controller that replaces "
				       "it: delete it first",
				       metadata_name(c->a, pod));
	}
	return NULL;
}

struct err *users_reload_policy(const struct claim_call *c, const struct value *policy,
				struct value *ret)
{
	TRY(object_get(c, arena_printf(c->a, POLICIES "/%s", metadata_name(c->a, policy)), ret));
	if (!value_same_text(metadata_annotations(ret), metadata_annotations(policy),
			     VOLUME_REPLACEMENT_NOTE))
		return err_new(ERR_CANCELED, "another command has taken over the claim");
	return NULL;
}

struct value users_policy(const struct claim_call *c)
{
	const char *name = claim_derived_name(c, "new");
	const char *json = arena_printf(
		c->a,
		"{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"matchConstraints\":{"
		"\"namespaceSelector\":{\"matchLabels\":{\"kubernetes.io/metadata.name\":\"%s\"}},"
		"\"resourceRules\":[{\"apiGroups\":[\"\"],\"apiVersions\":[\"v1\"],"
		"\"operations\":[\"CREATE\"],\"resources\":[\"pods\",\"" CLAIMS "\"]}]},"
		"\"validations\":[{\"reason\":\"Forbidden\",\"message\":\"claim %s is getting "
		"another volume from 'tripod volumes'\","
		"\"expression\":\"request.resource.resource == 'pods' ? "
		"object.metadata.name == '%s' || !has(dyn(object).spec.volumes) || "
		"!dyn(object).spec.volumes.exists(v, has(v.persistentVolumeClaim) && "
		"v.persistentVolumeClaim.claimName == '%s') : "
		"object.metadata.name != '%s' || has(dyn(object).spec.volumeName) && "
		"has(object.metadata.annotations) && '" VOLUME_FILLED_NOTE
		"' in object.metadata.annotations\"}]}}",
		name, c->ns, c->name, name, c->name, c->name);

	return volume_document_parse(c->a, BYTES_STR(json));
}

struct err *users_block(const struct claim_call *c, const struct value *claim)
{
	const char *name = claim_derived_name(c, "new");
	const char *json = arena_printf(c->a,
					"{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"policyName\":"
					"\"%s\",\"validationActions\":[\"Deny\"]}}",
					name, name);
	const char *trial = arena_printf(c->a, "%s?dryRun=All", claim_path(c, CLAIMS, NULL));
	struct value binding = volume_document_parse(c->a, BYTES_STR(json)), stored;
	struct wait w = { POLICY_MS, VOLUMES_POLL_MS, "the admission policy" };

	TRY(object_ensure(c, BINDINGS, &binding, &stored));
	do {
		scoped_err struct err *e = object_request(c, "POST", trial, claim, NULL);

		if (e != NULL && refusal_names_policy(e->message, name))
			return NULL;
	} while (wait_again(&w));
	return err_new(ERR_TIMEOUT, "pods cannot be kept from the claim: is the admission plugin "
				    "ValidatingAdmissionPolicy off?");
}

struct err *users_give_grace(const struct claim_call *c, const struct value *pods)
{
	VALUE_FOR(pod, pods) {
		const char *path = claim_path(c, "pods", metadata_name(c->a, pod));
		const struct value uid = value_str(metadata_uid(c->a, pod));
		const struct value options =
			OBJECT_OF(c->a, { "gracePeriodSeconds", value_int(1) },
				  { "preconditions", OBJECT_OF(c->a, { "uid", uid }) });

		if (value_integer(value_path(pod, "spec.terminationGracePeriodSeconds")) == 0)
			TRY(error_unless(object_request(c, "DELETE", path, &options, NULL),
					 ERR_NOT_FOUND));
	}
	return NULL;
}

struct err *users_stop(const struct claim_call *c, const struct value *pods)
{
	VALUE_FOR(pod, pods) {
		progress("stopping pod %s", metadata_name(c->a, pod));
		TRY(object_remove(c, claim_path(c, "pods", metadata_name(c->a, pod)),
				  metadata_uid(c->a, pod)));
	}
	return NULL;
}

/* A change of a workload ends the back-off that the refusals have caused. */
struct err *users_unblock(const struct claim_call *c, const struct value *owners)
{
	const char *const notes[] = { c->name, NULL };

	TRY(object_remove(c, arena_printf(c->a, BINDINGS "/%s", claim_derived_name(c, "new")),
			  NULL));
	for (size_t i = 0; i < ARRAY_SIZE(notes) && value_count(owners) > 0; i++) {
		request_pause(VOLUMES_POLL_MS); /* For the leader to drop the policy. */
		VALUE_FOR(path, owners)
			err_free(object_annotate(c, value_cstr(c->a, path), WAKE_NOTE, notes[i]));
	}
	return NULL;
}
