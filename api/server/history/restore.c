/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: which deleted objects are created again, in what order, and without which fields.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/volumes/default_class.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "api/server/history/content.h"

int restore_rank(const struct object_name *n)
{
	/* What pods need, or are restricted by, precedes them. */
	static const char *const first[] = {
		RESOURCE_CRDS,
		"namespaces",
		"limitranges",
		"networkpolicies.networking.k8s.io",
		"persistentvolumes",
		"persistentvolumeclaims",
		"serviceaccounts",
		"clusterroles.rbac.authorization.k8s.io",
		"roles.rbac.authorization.k8s.io",
		"clusterrolebindings.rbac.authorization.k8s.io",
		"rolebindings.rbac.authorization.k8s.io",
		"secrets",
		"configmaps",
		"services",
	};
	const int others = (int)ARRAY_SIZE(first);

	for (int i = 0; i < others; i++)
		if (object_name_is(n, first[i]))
			return i;
	/* A new quota refuses everything until its usage is known. */
	if (object_name_is(n, "resourcequotas"))
		return others + 2;
	/* An operator should find its Secrets and claims, and not generate new ones. */
	return object_key_kind(n) == NULL ? others + 1 : others;
}

/* ---- what stays deleted ---- */

static bool is_derived(const struct object_name *n, const struct value *old)
{
	static const char *const controlled[] = { "pods", "replicasets.apps",
						  "controllerrevisions.apps", "jobs.batch",
						  "endpointslices.discovery.k8s.io" };
	const struct value *controller = metadata_controller(old);

	if (object_name_is(n, "ipaddresses.networking.k8s.io"))
		return metadata_label(old, "ipaddress.kubernetes.io/managed-by") != NULL;
	if (object_name_is(n, "endpoints"))
		return metadata_label(old, "endpoints.kubernetes.io/managed-by") != NULL;
	if (object_name_is(n, "configmaps") && strcmp(n->name, "kube-root-ca.crt") == 0)
		return true;
	for (size_t i = 0; i < ARRAY_SIZE(controlled); i++)
		if (object_name_is(n, controlled[i]))
			return controller != NULL;
	return value_is(value_get(controller, "kind"), "Pod");
}

static bool has_finished(const struct object_name *n, const struct value *old)
{
	const struct value *phase = value_path(old, "status.phase");
	const struct value *conditions = value_path(old, "status.conditions");

	if (object_name_is(n, "pods"))
		return value_is(phase, "Succeeded") || value_is(phase, "Failed");
	for (size_t i = 0; object_name_is(n, "jobs.batch") && i < value_count(conditions); i++) {
		const struct value *c = value_at(conditions, i), *type = value_get(c, "type");

		if (value_is(value_get(c, "status"), "True") &&
		    (value_is(type, "Complete") || value_is(type, "Failed") ||
		     value_is(type, "SuccessCriteriaMet") || value_is(type, "FailureTarget")))
			return true;
	}
	return false;
}

const char *restore_skip_reason(const struct object_name *n, const struct value *old)
{
	if (is_derived(n, old))
		return "it is left to its controller";
	/* [fields: unchecked] */
	if (object_name_is(n, "volumesnapshots.snapshot.storage.k8s.io") &&
	    value_path(old, "spec.source.persistentVolumeClaimName") != NULL)
		return "it would be a snapshot of the present data under the old name";
	if (object_name_is(n, "replicatedvolumes.tripod.io"))
		return "its copies were deleted with it";
	if (object_name_is(n, "keptvolumes.tripod.io"))
		return "its data was erased, or has returned to its claim";
	return has_finished(n, old) ? "it had finished and would run again" : NULL;
}

/* ---- volumes ---- */

static bool is_reclaimed(const struct value *volume)
{
	return !value_is(value_path(volume, "spec.persistentVolumeReclaimPolicy"), "Retain");
}

static bool is_bound_to(const struct value *claim, const struct value *volume)
{
	return bytes_eq(value_bytes(value_path(volume, "spec.claimRef.uid")),
			metadata_uid_bytes(claim));
}

bool restore_is_retained(const struct value *claim, const struct value *volume)
{
	return is_bound_to(claim, volume) && !is_reclaimed(volume) && !metadata_is_deleting(volume);
}

/* NULL: the claim can have the volume again. */
static const char *explain_lost_volume(const struct value *claim, const struct value *volume)
{
	const struct value *ref = value_path(volume, "spec.claimRef");

	if (volume->type == VALUE_NULL)
		return "was deleted";
	if (metadata_is_deleting(volume) || (is_bound_to(claim, volume) && is_reclaimed(volume)))
		return "is being deleted";
	if (ref != NULL &&
	    (!bytes_eq(value_get_bytes(ref, "name"), metadata_name_bytes(claim)) ||
	     !bytes_eq(value_get_bytes(ref, "namespace"), metadata_namespace_bytes(claim))))
		return "belongs to another claim";
	return NULL;
}

/* Without its finalizers a PersistentVolume goes at once, and nobody erases or keeps its directory. */
static const char *locate_leftovers(struct arena *a, const struct value *claim, const char *volume)
{
	const struct value *node = metadata_annotation(claim, "volume.kubernetes.io/selected-node");

	if (!bytes_eq_str(volume_class_name(claim), LOCAL_PATH_CLASS) &&
	    metadata_annotation(claim, DEFAULT_CLASS_LOCAL_NOTE) == NULL)
		return "";
	return arena_printf(a,
			    "; if the volume's finalizers were removed, the files are still in the "
			    "local-path directory %s_* of %s%s",
			    volume, node != NULL ? "node " : "its node", value_cstr(a, node));
}

static const char *restore_claim(struct arena *a, struct value *claim, const struct value *old,
				 const struct value *volume)
{
	static const char *const notes[] = {
		"pv.kubernetes.io/bind-completed",
		"pv.kubernetes.io/bound-by-controller",
		"volume.kubernetes.io/storage-provisioner",
		"volume.beta.kubernetes.io/storage-provisioner",
		"volume.kubernetes.io/selected-node",
	};
	const char *name = value_cstr(a, value_path(old, "spec.volumeName"));
	const char *lost = explain_lost_volume(old, volume);
	bool was_bound = metadata_annotation(old, notes[0]) != NULL;

	for (size_t i = 0; i < ARRAY_SIZE(notes); i++)
		content_remove(claim, "metadata.annotations", notes[i]);
	if (!was_bound)
		return NULL;
	if (lost == NULL)
		return is_reclaimed(volume)
			       ? arena_printf(a, "the volume %s was not retained and may be empty",
					      name)
			       : NULL;
	if (volume->type == VALUE_NULL && value_is(value_path(old, "status.phase"), "Lost"))
		return arena_printf(a,
				    "it waits for its volume, which was deleted before it: run "
				    "'tripod undo pv/%s'%s",
				    name, locate_leftovers(a, old, name));
	content_remove(claim, "spec", "volumeName");
	return arena_printf(
		a, "its data does not return: the volume %s %s, and the claim needs a new one%s",
		name, lost, volume->type == VALUE_NULL ? locate_leftovers(a, old, name) : "");
}

bool restore_is_kept(const struct value *claim, const struct value *kept)
{
	const struct value *ref = value_path(kept, "spec.volume.spec.claimRef");
	const struct bytes uid = value_get_bytes(ref, "uid");

	return ref != NULL && !metadata_is_deleting(kept) &&
	       bytes_eq(value_get_bytes(ref, "namespace"), metadata_namespace_bytes(claim)) &&
	       bytes_eq(value_get_bytes(ref, "name"), metadata_name_bytes(claim)) &&
	       (uid.len == 0 || volume_claim_continues(claim, uid));
}

void restore_request_kept(struct arena *a, struct value *claim, const struct value *old)
{
	const char *earlier = value_cstr(a, metadata_annotation(old, VOLUME_FILLED_NOTE));
	const char *all = arena_printf(a, "%s%s%s", metadata_uid(a, old),
				       earlier[0] != '\0' ? "," : "", earlier);

	value_take(a, value_need_object(a, claim, "spec"), value_get(old, "spec"), "volumeName");
	value_set_str(a, value_need_object(a, value_get(claim, "metadata"), "annotations"),
		      VOLUME_FILLED_NOTE, arena_printf(a, "%.*s", VOLUME_FILLED_LEN, all));
}

static const char *restore_volume(struct value *volume)
{
	content_remove(volume, "spec.claimRef", "uid");
	content_remove(volume, "spec.claimRef", "resourceVersion");
	return is_reclaimed(volume)
		       ? "only the object returns, not storage that was deleted with it"
		       : NULL;
}

/* Its deletion can take claims with it that are not yet marked as terminating. */
static bool may_have_claims(const struct object_name *n)
{
	return object_name_is(n, "namespaces") || object_name_is(n, "statefulsets.apps") ||
	       object_name_is(n, RESOURCE_CRDS) || object_key_kind(n) == NULL;
}

const char *restore_advise_terminating(struct arena *a, const struct object_name *n,
				       const struct value *live, const struct value *volume)
{
	static const char retain[] =
		"-p '{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Retain\"}}'";

	if (object_name_is(n, "persistentvolumes"))
		volume = live;
	if (volume->type != VALUE_NULL && is_reclaimed(volume))
		return arena_printf(
			a,
			"it is still being deleted, and its data will be lost with it. To keep the "
			"data, run this now, before any pod that uses it ends: kubectl patch pv %s "
			"%s; then repeat the undo when the object is gone",
			metadata_name(a, volume), retain);
	if (may_have_claims(n))
		return arena_printf(a,
				    "it is still being deleted, and the data of claims that are "
				    "deleted with it will be lost, unless a built-in class keeps "
				    "it. To keep the data, run this now "
				    "for each of their volumes in 'kubectl get pv': kubectl patch "
				    "pv NAME %s; then repeat the undo when the object is gone",
				    retain);
	return "it is still being deleted; repeat the undo when it is gone";
}

/* ---- writes that delete data ---- */

static bool has_snapshot_group(const struct object_name *n)
{
	return strcmp(n->group, "snapshot.storage.k8s.io") == 0 ||
	       strcmp(n->group, "groupsnapshot.storage.k8s.io") == 0;
}

static bool differs_at(const struct value *live, const struct value *wanted, const char *path)
{
	return !bytes_eq(value_bytes(value_path(live, path)),
			 value_bytes(value_path(wanted, path)));
}

static const char *explain_set_loss(const struct value *live, const struct value *wanted)
{
	static const char scaled[] = "spec.persistentVolumeClaimRetentionPolicy.whenScaled";
	static const char deleted[] = "spec.persistentVolumeClaimRetentionPolicy.whenDeleted";

	if (wanted == NULL)
		return value_is(value_path(live, deleted), "Delete")
			       ? "its claims and their data would be deleted"
			       : NULL;
	if (value_is(value_path(wanted, scaled), "Delete") &&
	    (differs_at(live, wanted, scaled) ||
	     value_integer(value_path(wanted, "spec.replicas")) <
		     value_integer(value_path(live, "spec.replicas")) ||
	     value_integer(value_path(wanted, "spec.ordinals.start")) !=
		     value_integer(value_path(live, "spec.ordinals.start"))))
		return "the claims of removed replicas and their data would be deleted";
	return NULL;
}

/* [fields: unchecked] */
const char *restore_explain_loss(const struct object_name *n, const struct value *live,
				 const struct value *wanted)
{
	bool is_volume = object_name_is(n, "persistentvolumes");

	if (object_name_is(n, "statefulsets.apps"))
		return explain_set_loss(live, wanted);
	if (wanted == NULL)
		return is_volume || object_name_is(n, "persistentvolumeclaims") ||
				       object_name_is(n, "replicatedvolumes.tripod.io") ||
				       object_name_is(n, "keptvolumes.tripod.io") ||
				       object_name_is(n, "namespaces") ||
				       object_name_is(n, RESOURCE_CRDS) ||
				       (has_snapshot_group(n) && value_get(live, "spec") != NULL)
			       ? "all that it contains would be deleted"
			       : NULL;
	if (is_volume && is_reclaimed(wanted) &&
	    (!is_reclaimed(live) || differs_at(live, wanted, "spec.claimRef.uid")))
		return "its data would be deleted as soon as it has no claim";
	if (has_snapshot_group(n) &&
	    value_is(value_path(wanted, "spec.deletionPolicy"), "Delete") &&
	    differs_at(live, wanted, "spec.deletionPolicy"))
		return "its data would be deleted together with its snapshot";
	return NULL;
}

/* ---- other kinds ---- */

/* A binding has no manager. [fields: unchecked] */
static bool has_chosen_node(const struct value *pod)
{
	VALUE_FOR(entry, value_path(pod, "metadata.managedFields"))
		if (value_path(value_get(entry, "fieldsV1"), "f:spec.f:nodeName") != NULL)
			return true;
	return false;
}

static void restore_pod(struct value *pod, const struct value *old)
{
	if (!has_chosen_node(old))
		content_remove(pod, "spec", "nodeName");
	content_remove(pod, "spec", "priority");
	content_remove(pod, "spec", "ephemeralContainers");
}

static const char *restore_job(struct value *job)
{
	static const char *const labels[] = { "controller-uid",
					      "batch.kubernetes.io/controller-uid" };
	bool generated = !value_true(value_path(job, "spec.manualSelector"));

	for (size_t i = 0; generated && i < ARRAY_SIZE(labels); i++) {
		content_remove(job, "metadata.labels", labels[i]);
		content_remove(job, "spec.selector.matchLabels", labels[i]);
		content_remove(job, "spec.template.metadata.labels", labels[i]);
	}
	return "it runs again from its beginning";
}

static const char *restore_secret(struct value *secret)
{
	if (!value_is(value_get(secret, "type"), "kubernetes.io/service-account-token"))
		return NULL;
	content_remove(secret, "data", "token");
	content_remove(secret, "metadata.annotations", "kubernetes.io/service-account.uid");
	return "its token is issued again";
}

struct value restore_object(struct arena *a, const struct object_name *n, const struct value *old,
			    const struct value *volume, const char **ret_warning)
{
	struct value object = content_written(a, old);

	*ret_warning = NULL;
	if (object_name_is(n, "persistentvolumeclaims"))
		*ret_warning = restore_claim(a, &object, old, volume);
	else if (object_name_is(n, "persistentvolumes"))
		*ret_warning = restore_volume(&object);
	else if (object_name_is(n, "jobs.batch"))
		*ret_warning = restore_job(&object);
	else if (object_name_is(n, "secrets"))
		*ret_warning = restore_secret(&object);
	else if (object_name_is(n, "pods"))
		restore_pod(&object, old);
	else if (object_name_is(n, "nodes")) { /* Another node may have its range by now. */
		content_remove(&object, "spec", "podCIDR");
		content_remove(&object, "spec", "podCIDRs");
	} else if (object_key_kind(n) == NULL) /* The server drops it if it is a subresource. */
		value_take(a, &object, old, "status");
	if (value_empty(metadata_annotations(&object)))
		content_remove(&object, "metadata", "annotations");
	return object;
}

const char *restore_service_without(struct value *service, unsigned loss)
{
	static const char *const warnings[] = {
		[SERVICE_LOSES_ADDRESS] = "its cluster IP is not available, so it gets a new one",
		[SERVICE_LOSES_PORTS] = "a node port is not available, so it gets new ones",
		[SERVICE_LOSES_BOTH] =
			"its cluster IP and a node port are not available, so it gets new ones",
	};
	const struct value *ports = value_path(service, "spec.ports");

	if ((loss & SERVICE_LOSES_ADDRESS) != 0 &&
	    !value_is(value_path(service, "spec.clusterIP"), "None")) {
		content_remove(service, "spec", "clusterIP");
		content_remove(service, "spec", "clusterIPs");
	}
	if ((loss & SERVICE_LOSES_PORTS) != 0) {
		for (size_t i = 0; i < value_count(ports); i++)
			value_remove(value_at(ports, i), "nodePort");
		content_remove(service, "spec", "healthCheckNodePort");
	}
	return warnings[loss];
}
