/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: NodeRestriction (Kubernetes: plugin/pkg/admission/noderestriction): restricts a node's
 * writes by the content of the object.
 *
 * The node authorizer allows a node to write pods, nodes, leases and other kinds; this plugin
 * restricts it to its own ones. Objects that are not in the request (the pod that a token is bound
 * to, the pod that is evicted) are read from this member's memory.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/fencing.h"
#include "api/machinery/tripod/replicated.h"
#include "api/machinery/tripod/wireguard_key.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/authz_node.h"
#include "base/cause/cause.h"
#include "net/tls/pki.h"

#define MIRROR "kubernetes.io/config.mirror"

struct node_write {
	struct admission *ad;
	struct api_request *r;
	const char *node;
};

static struct err *restriction_error(const struct node_write *run, const char *why_fmt, ...)
	PRINTF_LIKE(2, 3);

static struct err *restriction_error(const struct node_write *run, const char *why_fmt, ...)
{
	struct api_request *r = run->r;
	const char *name = r->at.name;
	struct err *why, *e;
	va_list args;

	if (name[0] == '\0')
		name = metadata_name(r->a, &r->object);
	if (name[0] == '\0')
		name = value_cstr(r->a, value_path(&r->object, "metadata.generateName"));
	va_start(args, why_fmt);
	why = err_newv(ERR_FORBIDDEN, why_fmt, args);
	va_end(args);
	e = status_forbidden(r->at.group, r->at.resource, name[0] == '\0' ? "Unknown" : name, "%s",
			     why->message);
	err_free(why);
	return e;
}

static const char *operation_name(const struct node_write *run)
{
	static const char *const names[] = { "CREATE", "UPDATE", "DELETE", "CONNECT" };

	return names[run->ad->operation];
}

static bool path_is(const struct value *v, const char *path, const char *text)
{
	return bytes_eq_str(value_bytes(value_path(v, path)), text);
}

/* ---- pods ---- */

struct found_refs {
	bool secret, config_map;
};

static void record_ref(void *data, enum node_object type, struct bytes name)
{
	struct found_refs *found = data;

	found->secret = found->secret || type == NODE_SECRET;
	found->config_map = found->config_map || type == NODE_CONFIG_MAP;
}

static struct err *check_owner(const struct node_write *run, const struct value *pod)
{
	const struct value *owners = value_path(pod, "metadata.ownerReferences"),
			   *owner = value_at(owners, 0);
	const struct value *node;
	const char *expected, *got;

	if (value_count(owners) > 1)
		return restriction_error(
			run,
			"node \"%s\" can only create pods with a single owner reference set "
			"to itself",
			run->node);
	if (owner == NULL || !path_is(owner, "apiVersion", "v1") ||
	    !path_is(owner, "kind", "Node") || !path_is(owner, "name", run->node))
		return restriction_error(
			run,
			"node \"%s\" can only create pods with an owner reference set to itself",
			run->node);
	if (!value_true(value_get(owner, "controller")))
		return restriction_error(
			run,
			"node \"%s\" can only create pods with a controller owner reference "
			"set to itself",
			run->node);
	if (value_true(value_get(owner, "blockOwnerDeletion")))
		return restriction_error(
			run, "node \"%s\" must not set blockOwnerDeletion on an owner reference",
			run->node);
	node = auth_object(auth_of(run->r->server), run->r->a, "", "nodes", "", run->node);
	if (node == NULL)
		return status_not_found("", "nodes", run->node);
	expected = value_get_cstr(run->r->a, owner, "uid");
	got = metadata_uid(run->r->a, node);
	if (strcmp(expected, got) != 0)
		return restriction_error(run, "node %s UID mismatch: expected %s got %s", run->node,
					 expected, got);
	return NULL;
}

/* For a volume, or for a source of a projected one. */
static const char *find_source_reference(const struct value *source)
{
	static const char *const references[][2] = {
		{ "csi", "csidrivers (via CSI volumes)" },
		{ "glusterfs", "endpoints (via glusterFS volumes)" },
		{ "persistentVolumeClaim", "persistentvolumeclaims" },
		{ "ephemeral", "persistentvolumeclaims (via ephemeral volumes)" },
		{ "serviceAccountToken", "serviceaccounts (via projected volumes)" },
		{ "clusterTrustBundle", "clustertrustbundles" },
		{ "podCertificate", "podcertificates" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(references); i++) {
		if (value_get(source, references[i][0]) != NULL)
			return references[i][1];
	}
	return NULL;
}

/* The first resource that the pod refers to, or NULL (Kubernetes: HasAPIObjectReference). */
static const char *find_reference(const struct value *pod)
{
	const struct value *volumes = value_path(pod, "spec.volumes");
	struct found_refs found = { 0 };
	const char *resource = NULL;

	if (!value_empty(value_path(pod, "spec.serviceAccountName")))
		return "serviceaccounts";
	node_refs_of_pod(pod, record_ref, &found);
	if (found.secret || found.config_map)
		return found.secret ? "secrets" : "configmaps";
	if (value_count(value_path(pod, "spec.resourceClaims")) > 0)
		return "resourceclaims";
	for (size_t i = 0; resource == NULL && i < value_count(volumes); i++) {
		const struct value *sources = value_path(value_at(volumes, i), "projected.sources");

		resource = find_source_reference(value_at(volumes, i));
		for (size_t j = 0; resource == NULL && j < value_count(sources); j++)
			resource = find_source_reference(value_at(sources, j));
	}
	return resource;
}

static struct err *create_pod(const struct node_write *run)
{
	const struct value *pod = &run->r->object;
	const char *resource = find_reference(pod);

	if (metadata_annotation(pod, MIRROR) == NULL)
		return restriction_error(run,
					 "pod does not have \"" MIRROR
					 "\" annotation, node \"%s\" can only create mirror pods",
					 run->node);
	if (!path_is(pod, "spec.nodeName", run->node))
		return restriction_error(
			run, "node \"%s\" can only create pods with spec.nodeName set to itself",
			run->node);
	TRY(check_owner(run, pod));
	if (resource != NULL)
		return restriction_error(run, "node \"%s\" can not create pods that reference %s",
					 run->node, resource);
	return NULL;
}

static struct err *admit_pod(const struct node_write *run)
{
	switch (run->ad->operation) {
	case OPERATION_CREATE:
		return create_pod(run);
	case OPERATION_DELETE:
		if (!path_is(&run->r->old, "spec.nodeName", run->node))
			return restriction_error(
				run,
				"node \"%s\" can only delete pods with spec.nodeName set to itself",
				run->node);
		return NULL;
	case OPERATION_UPDATE:
	case OPERATION_CONNECT:
		break;
	}
	return restriction_error(
		run,
		"unexpected operation \"%s\", node \"%s\" can only create and delete mirror pods",
		operation_name(run), run->node);
}

static bool is_unchanged(const struct node_write *run, const char *path)
{
	const struct value *a = value_path(&run->r->object, path),
			   *b = value_path(&run->r->old, path);

	if (value_empty(a) || value_empty(b))
		return value_empty(a) == value_empty(b);
	return value_equal(run->r->a, a, b);
}

static struct err *admit_pod_status(const struct node_write *run)
{
	if (run->ad->operation != OPERATION_UPDATE)
		return restriction_error(run, "unexpected operation \"%s\"", operation_name(run));
	if (!path_is(&run->r->old, "spec.nodeName", run->node))
		return restriction_error(
			run,
			"node \"%s\" can only update pod status for pods with spec.nodeName "
			"set to itself",
			run->node);
	if (!is_unchanged(run, "metadata.labels"))
		return restriction_error(run, "node \"%s\" cannot update labels through pod status",
					 run->node);
	if (!is_unchanged(run, "status.resourceClaimStatuses") ||
	    !is_unchanged(run, "status.extendedResourceClaimStatus"))
		return restriction_error(run, "node \"%s\" cannot update resource claim statues",
					 run->node);
	return NULL;
}

static struct err *admit_eviction(const struct node_write *run)
{
	const char *name = run->r->at.name;
	const struct value *pod;

	/* An eviction is admitted as the deletion of its pod (verbs/eviction.c). */
	if (run->ad->operation != OPERATION_CREATE && run->ad->operation != OPERATION_DELETE)
		return restriction_error(run, "unexpected operation %s", operation_name(run));
	if (name[0] == '\0')
		name = metadata_name(run->r->a, &run->r->object);
	if (name[0] == '\0')
		return restriction_error(run, "could not determine pod from request data");
	pod = auth_object(auth_of(run->r->server), run->r->a, "", "pods", run->r->at.ns, name);
	if (pod == NULL)
		return status_not_found("", "pods", name);
	if (!path_is(pod, "spec.nodeName", run->node))
		return restriction_error(
			run, "node %s can only evict pods with spec.nodeName set to itself",
			run->node);
	return NULL;
}

/* ---- nodes ---- */

/* "a.b.kubernetes.io/x": is its domain `domain` or a subdomain of it? */
static bool in_domain(struct bytes key, const char *domain)
{
	const uint8_t *slash = key.len == 0 ? NULL : memchr(key.data, '/', key.len);
	size_t len = slash == NULL ? 0 : (size_t)(slash - key.data), domain_len = strlen(domain);

	if (len < domain_len || memcmp(key.data + len - domain_len, domain, domain_len) != 0)
		return false;
	return len == domain_len || key.data[len - domain_len - 1] == '.';
}

/* Labels in Kubernetes' domains that a kubelet may set. */
static bool is_kubelet_label(struct bytes key)
{
	static const char *const labels[] = {
		"kubernetes.io/hostname",
		"topology.kubernetes.io/zone",
		"topology.kubernetes.io/region",
		"failure-domain.beta.kubernetes.io/zone",
		"failure-domain.beta.kubernetes.io/region",
		"beta.kubernetes.io/instance-type",
		"node.kubernetes.io/instance-type",
		"kubernetes.io/os",
		"kubernetes.io/arch",
		"beta.kubernetes.io/os",
		"beta.kubernetes.io/arch",
	};

	for (size_t i = 0; i < ARRAY_SIZE(labels); i++) {
		if (bytes_eq_str(key, labels[i]))
			return true;
	}
	return in_domain(key, "kubelet.kubernetes.io") || in_domain(key, "node.kubernetes.io");
}

static bool is_forbidden_label(struct bytes key)
{
	if (in_domain(key, "node-restriction.kubernetes.io"))
		return true;
	return (in_domain(key, "kubernetes.io") || in_domain(key, "k8s.io")) &&
	       !is_kubelet_label(key);
}

static void add_forbidden_changes(const struct node_write *run, const struct value *labels,
				  const struct value *others, struct value *changed)
{
	for (size_t i = 0; i < value_member_count(labels); i++) {
		const struct member *m = value_member_at(labels, i);
		const struct value *other = value_get_key(others, member_key(m));

		if ((other == NULL || !bytes_eq(value_bytes(other), value_bytes(&m->value))) &&
		    is_forbidden_label(member_key(m)))
			value_set_key(run->r->a, changed, member_key(m), value_null());
	}
}

/* Forbidden labels that were changed, sorted and joined; NULL: none. */
static const char *changed_labels(const struct node_write *run)
{
	const struct value *now = metadata_labels(&run->r->object),
			   *old = metadata_labels(&run->r->old);
	struct value changed = value_object();
	scoped_buf text = { 0 };

	add_forbidden_changes(run, now, old, &changed);
	add_forbidden_changes(run, old, now, &changed);
	if (changed.len == 0)
		return NULL;
	value_sort(&changed);
	for (size_t i = 0; i < value_member_count(&changed); i++)
		buf_printf(&text, "%s%.*s", i == 0 ? "" : ", ",
			   (int)value_member_at(&changed, i)->key_len,
			   value_member_at(&changed, i)->key);
	return arena_dup(run->r->a, text.data, text.len);
}

static bool has_key(const struct value *node, struct bytes key)
{
	return bytes_has_prefix(value_bytes(metadata_annotation(node, WG_KEY_NOTE)), key);
}

/* Only a Node with the key among its bytes is decoded. */
static struct err *check_key_owner(const struct node_write *run, struct bytes stored,
				   struct bytes key)
{
	scoped_arena a = { 0 };
	struct value node;
	struct type t;

	if (memmem(stored.data, stored.len, key.data, key.len) == NULL)
		return NULL;
	TRY(codec_storage_read(&a, stored, &t, &node));
	if (!has_key(&node, key) || bytes_eq_str(metadata_name_bytes(&node), run->node))
		return NULL;
	return restriction_error(run, "the WireGuard key belongs to node \"%s\"",
				 metadata_name(&a, &node));
}

/* An agent that starts later could not tell the copy of a key from the original. */
static struct err *check_wireguard_key(const struct node_write *run)
{
	struct bytes key = value_bytes(metadata_annotation(&run->r->object, WG_KEY_NOTE));
	uint8_t first[] = KEYS_NODES, end[] = KEYS_NODES;
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result nodes = { 0 };
	struct err *e = NULL;

	key.len = min(key.len, (size_t)WG_KEY_FIXED_CHARS);
	if (key.len < WG_KEY_FIXED_CHARS || has_key(&run->r->old, key))
		return NULL;
	end[sizeof(end) - 2]++;
	range.key = (ProtobufCBinaryData){ sizeof(first) - 1, first };
	range.range_end = (ProtobufCBinaryData){ sizeof(end) - 1, end };
	store_range_now(auth_store(auth_of(run->r->server)), &range, run->r->a, &nodes);
	if (nodes.err != NULL)
		return err_new(ERR_UNAVAILABLE, "cannot read the Nodes: %s", nodes.err->message);
	for (size_t i = 0; i < nodes.kv_count; i++) {
		if (e == NULL)
			e = check_key_owner(run, store_kv_value(nodes.kvs[i]), key);
		store_kv_unref(nodes.kvs[i]);
	}
	return e;
}

static struct err *admit_node(const struct node_write *run)
{
	const struct value *object = &run->r->object;
	const char *name = run->r->at.name, *labels;

	if (name[0] == '\0')
		name = metadata_name(run->r->a, object);
	if (strcmp(name, run->node) != 0)
		return restriction_error(run, "node \"%s\" is not allowed to modify node \"%s\"",
					 run->node, name);
	if (run->ad->operation == OPERATION_CREATE) {
		if (value_path(object, "spec.configSource") != NULL)
			return restriction_error(
				run,
				"node \"%s\" is not allowed to create pods with a non-nil "
				"configSource",
				run->node);
		labels = changed_labels(run);
		if (labels != NULL)
			return err_because(CAUSE(NodeInvalid),
					   restriction_error(run,
							     "node \"%s\" is not allowed to set "
							     "the following labels: %s",
							     run->node, labels));
	}
	if (run->ad->operation == OPERATION_UPDATE) {
		if (value_path(object, "spec.configSource") != NULL &&
		    !is_unchanged(run, "spec.configSource"))
			return restriction_error(
				run,
				"node \"%s\" is not allowed to update configSource to a new "
				"non-nil configSource",
				run->node);
		if (!is_unchanged(run, "spec.taints"))
			return restriction_error(run, "node \"%s\" is not allowed to modify taints",
						 run->node);
		/* The garbage collector deletes objects whose owners do not exist: a node could
		 * remove its taints by being deleted and registering again (CVE-2025-5187). */
		if (!is_unchanged(run, "metadata.ownerReferences"))
			return restriction_error(
				run, "node \"%s\" is not allowed to modify ownerReferences",
				run->node);
		labels = changed_labels(run);
		if (labels != NULL)
			return restriction_error(run, "is not allowed to modify labels: %s",
						 labels);
	}
	return check_wireguard_key(run);
}

/* ---- the rest ---- */

static struct err *admit_claim(const struct node_write *run)
{
	static const char *const free_status[] = { "capacity", "conditions",
						   "allocatedResourceStatuses",
						   "allocatedResources" };
	struct value now, old;

	if (strcmp(run->r->at.subresource, "status") != 0)
		return restriction_error(run, "may only update PVC status");
	if (run->ad->operation != OPERATION_UPDATE)
		return restriction_error(run, "unexpected operation \"%s\"", operation_name(run));
	now = value_copy(run->r->a, &run->r->object);
	old = value_copy(run->r->a, &run->r->old);
	for (struct value *v = &now;; v = &old) {
		struct value *meta = value_need_object(run->r->a, v, "metadata");

		value_remove(meta, "resourceVersion");
		value_remove(meta, "managedFields");
		for (size_t i = 0; i < ARRAY_SIZE(free_status); i++)
			value_remove(value_need_object(run->r->a, v, "status"), free_status[i]);
		if (v == &old)
			break;
	}
	if (!value_equal(run->r->a, &now, &old))
		return restriction_error(run,
					 "node \"%s\" is not allowed to update fields other than "
					 "status.quantity and status.conditions",
					 run->node);
	return NULL;
}

/* Does the pod mount a token for this audience? "" is the API server's own audience, the default of
 * projections. */
static bool pod_has_audience(const struct value *pod, const char *audience)
{
	VALUE_FOR(volume, value_path(pod, "spec.volumes")) {
		const struct value *sources = value_path(volume, "projected.sources");

		VALUE_FOR(source, sources) {
			const struct value *token = value_get(source, "serviceAccountToken");

			if (token != NULL &&
			    bytes_eq_str(value_get_bytes(token, "audience"), audience))
				return true;
		}
	}
	return false;
}

/* The CSI driver of a volume; "" if none is known. */
static const char *find_driver(const struct node_write *run, const struct value *pod,
			       const struct value *volume)
{
	struct api_auth *auth = auth_of(run->r->server);
	const char *ns = run->r->at.ns, *name = "";
	struct arena *a = run->r->a;
	const struct value *object;

	if (value_get(volume, "csi") != NULL)
		return value_cstr(a, value_path(volume, "csi.driver"));
	if (value_get(volume, "ephemeral") != NULL)
		name = arena_printf(a, "%s-%s", metadata_name(a, pod),
				    value_get_cstr(a, volume, "name"));
	else
		name = value_cstr(a, value_path(volume, "persistentVolumeClaim.claimName"));
	object = auth_object(auth, a, "", "persistentvolumeclaims", ns, name);
	object = auth_object(auth, a, "", "persistentvolumes", "",
			     value_cstr(a, value_path(object, "spec.volumeName")));
	return value_cstr(a, value_path(object, "spec.csi.driver"));
}

/* Does the driver of one of the pod's volumes request tokens for this audience? */
static bool driver_has_audience(const struct node_write *run, const struct value *pod,
				const char *audience)
{
	struct arena *a = run->r->a;
	/* Names. All volumes may lead to one large object. */
	struct value claims = value_object(), drivers = value_object();

	VALUE_FOR(volume, value_path(pod, "spec.volumes")) {
		const struct value *claim = value_path(volume, "persistentVolumeClaim.claimName");

		if (claim == NULL || value_get_key(&claims, value_bytes(claim)) == NULL)
			value_set(a, &drivers, find_driver(run, pod, volume), value_null());
		value_set_key(a, &claims, value_bytes(claim), value_null());
	}
	for (uint32_t i = 0; i < value_member_count(&drivers); i++) {
		const char *name = arena_text(a, member_key(value_member_at(&drivers, i)));
		const struct value *driver = auth_object(auth_of(run->r->server), a,
							 "storage.k8s.io", "csidrivers", "", name);

		VALUE_FOR(request, value_path(driver, "spec.tokenRequests"))
			if (bytes_eq_str(value_get_bytes(request, "audience"), audience))
				return true;
	}
	return false;
}

static struct err *check_audience(const struct node_write *run, const struct value *pod)
{
	struct api_request *r = run->r;
	const struct value *audiences = value_path(&r->object, "spec.audiences");
	const char *audience = value_cstr(r->a, value_at(audiences, 0));
	struct attributes at = r->at;

	if (value_count(audiences) > 1)
		return restriction_error(run, "node may only request 0 or 1 audiences");
	if (pod_has_audience(pod, audience) || driver_has_audience(run, pod, audience))
		return NULL;
	/* Alternatively, RBAC may allow the node to request this audience. */
	at.verb = "request-serviceaccounts-token-audience";
	at.resource = audience;
	at.subresource = "";
	if (api_authorize(r->server, &r->user, &at, r->a, NULL) == DECISION_ALLOW)
		return NULL;
	return restriction_error(run, "audience \"%s\" not found in pod spec volume", audience);
}

static bool may_use_signer(struct api_request *r, const struct value *pod, const char *signer)
{
	struct attributes at = r->at;

	VALUE_FOR(volume, value_path(pod, "spec.volumes")) {
		VALUE_FOR(source, value_path(volume, "projected.sources")) {
			if (value_is(value_path(source, "podCertificate.signerName"), signer))
				return true;
		}
	}
	at.verb = "request-podcertificate-signer";
	at.resource = signer;
	at.name = value_cstr(r->a, value_path(pod, "spec.serviceAccountName"));
	return api_authorize(r->server, &r->user, &at, r->a, NULL) == DECISION_ALLOW;
}

/* The object that the fields `name` and `uid` of the written spec refer to, or NULL. */
static const struct value *find_identified(struct api_request *r, const char *resource,
					   const char *ns, const char *name, const char *uid)
{
	const struct value *spec = value_get(&r->object, "spec");
	const struct value *found = auth_object(auth_of(r->server), r->a, "", resource, ns,
						value_get_cstr(r->a, spec, name));

	return path_is(found, "metadata.uid", value_get_cstr(r->a, spec, uid)) ? found : NULL;
}

/* Signers rely on the identities in the request without a check of their own. */
static struct err *admit_certificate_request(const struct node_write *run)
{
	struct api_request *r = run->r;
	const struct value *spec = value_get(&r->object, "spec"), *pod;
	const char *signer = value_get_cstr(r->a, spec, "signerName");

	if (run->ad->operation != OPERATION_CREATE || r->at.subresource[0] != '\0')
		return restriction_error(run, "a node can only create PodCertificateRequests");
	if (!path_is(spec, "nodeName", run->node) ||
	    find_identified(r, "nodes", "", "nodeName", "nodeUID") == NULL)
		return restriction_error(run, "nodeName and nodeUID must be those of node \"%s\"",
					 run->node);
	pod = find_identified(r, "pods", r->at.ns, "podName", "podUID");
	if (pod == NULL || !path_is(pod, "spec.nodeName", run->node))
		return restriction_error(
			run, "podName and podUID must be those of a pod on node \"%s\"", run->node);
	if (metadata_annotation(pod, "kubernetes.io/config.mirror") != NULL)
		return restriction_error(run, "the pod is a mirror pod");
	if (!value_same_text(spec, value_get(pod, "spec"), "serviceAccountName") ||
	    find_identified(r, "serviceaccounts", r->at.ns, "serviceAccountName",
			    "serviceAccountUID") == NULL)
		return restriction_error(run, "serviceAccountName and serviceAccountUID must be "
					      "those of the pod's service account");
	if (!may_use_signer(r, pod, signer))
		return restriction_error(
			run, "the pod has no podCertificate volume with signer \"%s\"", signer);
	return NULL;
}

static struct err *admit_service_account(const struct node_write *run)
{
	struct api_request *r = run->r;
	const struct value *ref = value_path(&r->object, "spec.boundObjectRef"), *pod;
	const char *name = value_get_cstr(r->a, ref, "name"),
		   *uid = value_get_cstr(r->a, ref, "uid");

	if (run->ad->operation != OPERATION_CREATE || strcmp(r->at.subresource, "token") != 0)
		return NULL;
	if (!path_is(ref, "apiVersion", "v1") || !path_is(ref, "kind", "Pod") || name[0] == '\0')
		return restriction_error(run, "node requested token not bound to a pod");
	if (uid[0] == '\0')
		return restriction_error(run,
					 "node requested token with a pod binding without a uid");
	pod = auth_object(auth_of(r->server), r->a, "", "pods", r->at.ns, name);
	if (pod == NULL)
		return status_not_found("", "pods", name);
	if (!path_is(pod, "metadata.uid", uid))
		return restriction_error(
			run,
			"the UID in the bound object reference (%s) does not match the UID in "
			"record. The object might have been deleted and then recreated",
			uid);
	if (!path_is(pod, "spec.nodeName", run->node))
		return restriction_error(
			run, "node requested token bound to a pod scheduled on a different node");
	return check_audience(run, pod);
}

/* Checks the node's name of an object; on create the name is in the object. */
static bool has_own_name(const struct node_write *run)
{
	if (run->ad->operation == OPERATION_CREATE)
		return path_is(&run->r->object, "metadata.name", run->node);
	return strcmp(run->r->at.name, run->node) == 0;
}

static struct err *admit_lease(const struct node_write *run)
{
	const char *name = run->ad->operation == OPERATION_CREATE
				   ? metadata_name(run->r->a, &run->r->object)
				   : run->r->at.name;

	if (fencing_is_lease_of(run->node, run->r->at.ns, name))
		return NULL;
	if (strcmp(run->r->at.ns, "kube-node-lease") != 0)
		return restriction_error(
			run, "can only access leases in the \"kube-node-lease\" system namespace");
	if (!has_own_name(run))
		return restriction_error(
			run,
			"can only access node lease with the same name as the requesting node");
	return NULL;
}

static struct err *admit_csi_node(const struct node_write *run)
{
	if (!has_own_name(run))
		return restriction_error(
			run, "can only access CSINode with the same name as the requesting node");
	return NULL;
}

static struct err *admit_slice(const struct node_write *run)
{
	if (run->ad->operation == OPERATION_CREATE &&
	    !path_is(&run->r->object, "spec.nodeName", run->node))
		return restriction_error(
			run, "can only create ResourceSlice with the same NodeName as the "
			     "requesting node");
	if (run->ad->operation == OPERATION_DELETE &&
	    !path_is(&run->r->old, "spec.nodeName", run->node))
		return restriction_error(
			run, "can only delete ResourceSlice with the same NodeName as the "
			     "requesting node");
	return NULL;
}

static struct err *admit_replicated_volume(const struct node_write *run)
{
	struct api_request *r = run->r;
	const struct replicated_record old = replicated_read(r->a, &r->old),
				       next = replicated_read(r->a, &r->object);

	if (strcmp(r->at.subresource, "status") == 0 &&
	    replicated_node_may_change(&old, &next, run->node))
		return NULL;
	return restriction_error(run,
				 "node \"%s\" can only report its own copy, and as the writer the "
				 "states of the copies",
				 run->node);
}

static struct err *admit_pods(const struct node_write *run)
{
	const char *subresource = run->r->at.subresource;

	if (subresource[0] == '\0')
		return admit_pod(run);
	if (strcmp(subresource, "status") == 0)
		return admit_pod_status(run);
	if (strcmp(subresource, "eviction") == 0)
		return admit_eviction(run);
	return restriction_error(
		run, "unexpected pod subresource \"%s\", only 'status' and 'eviction' are allowed",
		subresource);
}

/* A node may only request certificates for its own name (the gate
 * AllowInsecureKubeletCertificateSigningRequests is off). */
static struct err *admit_signing_request(const struct node_write *run)
{
	struct api_request *r = run->r;
	const struct value *spec = value_get(&r->object, "spec");
	const struct value *signer = value_get(spec, "signerName");
	struct pki_names names;
	struct err *e, *shown;

	if (run->ad->operation != OPERATION_CREATE ||
	    (!value_is(signer, "kubernetes.io/kubelet-serving") &&
	     !value_is(signer, "kubernetes.io/kube-apiserver-client-kubelet")))
		return NULL;
	e = pki_read_request(value_get_bytes(spec, "request"), r->a, &names);
	if (e != NULL) {
		shown = restriction_error(run, "unable to parse csr: %s", e->message);
		err_free(e);
		return shown;
	}
	if (strcmp(names.common_name, arena_printf(r->a, "system:node:%s", run->node)) == 0)
		return NULL;
	return restriction_error(run, "can only create a node CSR with CN=system:node:%s",
				 run->node);
}

static const struct {
	const char *group, *resource;
	struct err *(*admit)(const struct node_write *run);
} plugins[] = {
	{ "", "pods", admit_pods },
	{ "", "nodes", admit_node },
	{ "", "persistentvolumeclaims", admit_claim },
	{ "", "serviceaccounts", admit_service_account },
	{ "coordination.k8s.io", "leases", admit_lease },
	{ "storage.k8s.io", "csinodes", admit_csi_node },
	{ "tripod.io", "replicatedvolumes", admit_replicated_volume },
	{ "resource.k8s.io", "resourceslices", admit_slice },
	{ "certificates.k8s.io", "certificatesigningrequests", admit_signing_request },
	{ "certificates.k8s.io", "podcertificaterequests", admit_certificate_request },
};

struct err *node_restriction_admit(struct admission *ad)
{
	const struct node_write run = { ad, ad->r, user_node_name(&ad->r->user) };

	if (run.node == NULL)
		return NULL;
	if (run.node[0] == '\0')
		return restriction_error(&run, "could not determine node from user \"%s\"",
					 ad->r->user.name);
	for (size_t i = 0; i < ARRAY_SIZE(plugins); i++) {
		if (strcmp(plugins[i].group, ad->r->at.group) == 0 &&
		    strcmp(plugins[i].resource, ad->r->at.resource) == 0)
			return plugins[i].admit(&run);
	}
	return NULL;
}
