/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the reclaim policy Recycle. A pod erases the files of a released volume
 * (recycleVolumeOperation in pkg/controller/volume/persistentvolume, and recyclerclient).
 *
 *   no recycler pod   created once no other pod uses the claim, and no other volume has data there
 *   it has succeeded  the volume is unbound, and only then the pod is deleted
 *   it has failed     the volume is Failed; the pod is replaced after RETRY_S
 *
 * The pod is the only state, so the next leader continues with it. It names the volume and the claim
 * whose data it erases. That can be trusted because it is in kube-system; Kubernetes uses the
 * namespace default, and therefore has to replace any pod that it finds there.
 */
#include "api/machinery/quantity.h"
#include "api/machinery/tripod/loss.h"
#include "base/crc32c.h"
#include "ctrl/pods.h"
#include "ctrl/status_adapter.h"
#include "ctrl/volume/provisioner.h"
#include "ctrl/volume/volumes.h"

#define NAMESPACE      "kube-system"
#define RECYCLED_CLAIM "tripod.io/recycled-claim" /* Annotation of the pod: the claim's uid. */
#define FAILED_REASON  "VolumeFailedRecycle"

#define POD_NAME_MAX 253
#define RETRY_S      60
#define IN_USE_MS    15000
/* The defaults of --pv-recycler-minimum-timeout-* and --pv-recycler-*increment*. */
#define NFS_S       300
#define HOST_PATH_S 60
#define EACH_GIB_S  30

struct recycling {
	struct reconcile *rc;
	const struct cache_row *row;
	struct value *volume;
	const struct event_about *about;
};

/* ---- the pod ---- */

static const char *name_pod(struct arena *a, const char *volume)
{
	const char *name = arena_printf(a, "recycler-for-%s", volume);

	if (strlen(name) <= POD_NAME_MAX)
		return name;
	return arena_printf(a, "%.*s%08x", POD_NAME_MAX - 8, name,
			    (unsigned)crc32c(0, volume, strlen(volume)));
}

const char *volume_recycled_by(const struct cache_row *pod)
{
	if (pod->controller == NULL || strcmp(pod->ns, NAMESPACE) != 0 ||
	    strcmp(pod->controller->kind, "PersistentVolume") != 0)
		return NULL;
	return pod->controller->name;
}

const struct cache_row *volume_recycler(struct reconcile *rc, const char *volume)
{
	const struct cache_row *pod =
		cache_get(reconcile_kind(rc, KIND_POD), NAMESPACE, name_pod(rc->arena, volume));
	const char *recycled = pod != NULL ? volume_recycled_by(pod) : NULL;

	return recycled != NULL && strcmp(recycled, volume) == 0 ? pod : NULL;
}

static int64_t choose_deadline_s(const struct value *volume)
{
	int64_t least_s = value_path(volume, "spec.nfs") != NULL ? NFS_S : HOST_PATH_S;
	const struct value *capacity = value_get(value_path(volume, "spec.capacity"), "storage");
	struct quantity size;
	scoped_err struct err *e = quantity_parse(value_bytes(capacity), &size);
	int64_t by_size_s = e == NULL ? quantity_value(&size) / (1 << 30) * EACH_GIB_S : 0;

	return by_size_s > INT32_MAX ? INT32_MAX : max(least_s, by_size_s);
}

static struct value make_source(struct arena *a, const struct value *volume)
{
	const struct value *nfs = value_path(volume, "spec.nfs");
	struct value made = value_object();

	value_set_str(a, &made, "name", "vol");
	if (nfs != NULL)
		value_remove(value_set(a, &made, "nfs", value_copy(a, nfs)), "readOnly");
	else
		value_set(a, &made, "hostPath", *value_path(volume, "spec.hostPath"));
	return made;
}

static struct value make_container(struct arena *a, const char *image)
{
	/* Not every busybox has find -delete, or sync. A power cut must not bring files back. */
	static const char script[] = "find /scrub -mindepth 1 -maxdepth 1 -exec rm -rf {} +; "
				     "if type sync >/dev/null; then sync -f /scrub; fi; "
				     "left=`ls -A /scrub`; [ -z \"$left\" ]";
	static const char *const command[] = { "/bin/sh", "-ec", script };
	struct value container = value_object(), mount = value_object();

	value_set_str(a, &container, "name", "pv-recycler");
	value_set_str(a, &container, "image", image);
	value_set_str(a, &container, "imagePullPolicy", "IfNotPresent");
	for (size_t i = 0; i < ARRAY_SIZE(command); i++)
		value_append(a, value_need_list(a, &container, "command"), value_str(command[i]));
	value_set_str(a, &mount, "name", "vol");
	value_set_str(a, &mount, "mountPath", "/scrub");
	value_append(a, value_need_list(a, &container, "volumeMounts"), mount);
	return container;
}

/* On another node, the same path has other data. */
static void require_nodes(struct arena *a, struct value *spec, const struct value *selector)
{
	struct value *affinity = value_need_object(a, spec, "affinity");
	struct value toleration = value_object();

	value_set(a, value_need_object(a, affinity, "nodeAffinity"),
		  "requiredDuringSchedulingIgnoredDuringExecution", *selector);
	value_set_str(a, &toleration, "operator", "Exists");
	value_set_str(a, &toleration, "effect", "NoSchedule");
	value_append(a, value_need_list(a, spec, "tolerations"), toleration);
}

static struct value make_pod(const struct recycling *r, const char *name)
{
	const struct value *nodes = value_path(r->volume, "spec.nodeAffinity.required");
	struct value pod = value_object(), meta = value_object(), spec = value_object();
	struct arena *a = r->rc->arena;
	struct value owner = owner_refs_value(a, r->row, KIND_PERSISTENT_VOLUME);

	value_set_str(a, &meta, "name", name);
	value_set_str(a, &meta, "namespace", NAMESPACE);
	value_set(a, value_need_object(a, &meta, "annotations"), RECYCLED_CLAIM,
		  *value_path(r->volume, "spec.claimRef.uid"));
	value_remove(&owner, "blockOwnerDeletion"); /* The binder's role does not allow it. */
	value_append(a, value_need_list(a, &meta, "ownerReferences"), owner);

	value_set_str(a, &spec, "restartPolicy", "Never");
	value_set(a, &spec, "activeDeadlineSeconds", value_int(choose_deadline_s(r->volume)));
	value_set(a, &spec, "automountServiceAccountToken", value_bool(false));
	/* The shell ignores SIGTERM, and would go on erasing. */
	value_set(a, &spec, "terminationGracePeriodSeconds", value_int(1));
	value_append(a, value_need_list(a, &spec, "volumes"), make_source(a, r->volume));
	value_append(a, value_need_list(a, &spec, "containers"),
		     make_container(a, r->rc->settings.recycler_image));
	if (nodes != NULL)
		require_nodes(a, &spec, nodes);

	value_set(a, &pod, "metadata", meta);
	value_set(a, &pod, "spec", spec);
	return pod;
}

/* ---- the volume ---- */

static void fail_volume(const struct recycling *r, const char *why)
{
	if (!volume_set_phase(r->rc->arena, r->volume, "Failed", why))
		return;
	plan_update_status(r->rc->plan, kind_resource(KIND_PERSISTENT_VOLUME),
			   kind_message(KIND_PERSISTENT_VOLUME), r->volume);
	plan_event(r->rc->plan, r->about, EVENT_WARNING, FAILED_REASON, why);
}

/* A pod that outlived the claim, whose finalizer someone has removed. NULL: there is none. */
static const struct cache_row *find_user(struct reconcile *rc, const struct value *ref)
{
	const char *ns = value_get_cstr(rc->arena, ref, "namespace");
	const char *claim = value_get_cstr(rc->arena, ref, "name");
	struct cache_cursor at;

	/* Then the pods mean that new claim, and may be waiting for this very volume. */
	if (cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), ns, claim) != NULL)
		return NULL;
	for (const struct cache_row *p = cache_in_ns(reconcile_kind(rc, KIND_POD), ns, &at);
	     p != NULL; p = cache_next(&at))
		if (!pod_is_ended(p) && volume_use(p, claim) != CLAIM_UNUSED)
			return p;
	return NULL;
}

/* Without slashes at its end. */
static const char *read_path(struct arena *a, const struct value *volume)
{
	static const char *const fields[] = { "spec.nfs.path", "spec.hostPath.path",
					      "spec.local.path" };
	struct bytes path = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(fields) && path.len == 0; i++)
		path = value_bytes(value_path(volume, fields[i]));
	while (path.len > 0 && path.data[path.len - 1] == '/')
		path.len--;
	return arena_text(a, path);
}

/* Local volumes with different node affinities count as being on different nodes. */
static bool is_within(struct arena *a, const struct value *inner, const struct value *outer)
{
	const struct value *nfs = value_path(outer, "spec.nfs");
	const struct value *here = value_path(outer, "spec.nodeAffinity"),
			   *there = value_path(inner, "spec.nodeAffinity");

	if (nfs == NULL && here != NULL && there != NULL && !value_equal(a, here, there))
		return false;
	return bytes_eq(value_get_bytes(nfs, "server"),
			value_bytes(value_path(inner, "spec.nfs.server"))) &&
	       bytes_has_prefix(BYTES_STR(arena_printf(a, "%s/", read_path(a, inner))),
				BYTES_STR(arena_printf(a, "%s/", read_path(a, outer))));
}

static bool has_wanted_data(const struct value *volume)
{
	return value_is(value_path(volume, "status.phase"), "Bound") ||
	       value_is(value_path(volume, "spec.persistentVolumeReclaimPolicy"), "Retain");
}

/* Another volume whose files the pod would erase. NULL: there is none. */
static const struct cache_row *find_overlap(const struct recycling *r)
{
	const char *path = read_path(r->rc->arena, r->volume);
	struct cache_cursor at;

	for (const struct cache_row *row =
		     cache_first(reconcile_kind(r->rc, KIND_PERSISTENT_VOLUME), &at);
	     row != NULL; row = cache_next(&at)) {
		scoped_arena a = { 0 };
		const struct value *other;

		if (strcmp(row->name, r->row->name) == 0 || !provisioner_mentions(row, path))
			continue;
		other = cache_read(&a, row);
		if (has_wanted_data(other) && is_within(&a, other, r->volume))
			return row;
	}
	return NULL;
}

static void start_pod(const struct recycling *r)
{
	struct reconcile *rc = r->rc;
	const struct value *ref = value_path(r->volume, "spec.claimRef");
	const struct cache_row *user = find_user(rc, ref), *other = find_overlap(r);
	const struct loss loss = { LOSS_OF_DATA, LOSS_REQUESTED,
				   .is_in_use = user != NULL || other != NULL };
	const char *name = name_pod(rc->arena, r->row->name);
	struct plan_op *op;
	struct value pod;

	if (user != NULL)
		plan_event(rc->plan, r->about, EVENT_NORMAL, FAILED_REASON,
			   arena_printf(rc->arena, "Volume is used by pods: %s/%s", user->ns,
					user->name));
	if (other != NULL)
		plan_event(rc->plan, r->about, EVENT_WARNING, FAILED_REASON,
			   arena_printf(rc->arena,
					"Not recycled while the volume %s has its files there",
					other->name));
	if (loss_judge(&loss) != LOSS_ALLOWED) {
		plan_again(rc->plan, IN_USE_MS);
		return;
	}
	if (!volume_claim_is_gone(rc, ref))
		return;
	pod = make_pod(r, name);
	/* Changes nothing, but stops the plan if the volume in the cache is out of date. */
	plan_update_status(rc->plan, kind_resource(KIND_PERSISTENT_VOLUME),
			   kind_message(KIND_PERSISTENT_VOLUME), r->volume);
	op = plan_create(rc->plan, kind_resource(KIND_POD), kind_message(KIND_POD), &pod);
	op->on_success = (struct plan_op_event){
		r->about, EVENT_NORMAL, "RecyclerPod",
		arena_printf(rc->arena, "Recycler pod: created " NAMESPACE "/%s", name)
	};
	op->on_failure = (struct plan_op_event){ r->about, EVENT_WARNING, FAILED_REASON,
						 "Cannot create the recycler pod: %s" };
}

/* The pod stays until the next attempt, so that its log can be read. */
static void retry_pod(const struct recycling *r, const struct cache_row *pod)
{
	struct arena *a = r->rc->arena;
	const char *why = value_cstr(a, value_path(cache_read(a, pod), "status.message"));
	int64_t wait_s = pod->created_s + RETRY_S - reconcile_now_s(r->rc);

	fail_volume(r, arena_printf(a, RECYCLER_FAILED_PREFIX "pod " NAMESPACE "/%s: %s", pod->name,
				    why[0] != '\0' ? why : "see its log"));
	if (wait_s > 0)
		plan_again(r->rc->plan, (uint64_t)wait_s * 1000);
	else if (!pod->deleting)
		plan_delete(r->rc->plan, pod, NULL);
}

/* For example while recycling was off. Its owner may rely on the data since then. */
static bool has_failed_otherwise(const struct value *volume)
{
	return value_is(value_path(volume, "status.phase"), "Failed") &&
	       !status_blames_recycler(value_get(volume, "status"));
}

void volume_recycle(struct reconcile *rc, const struct cache_row *row, struct value *volume)
{
	const struct recycling r = { rc, row, volume,
				     owner_refs_about(rc->arena, row, KIND_PERSISTENT_VOLUME) };
	const struct cache_row *pod = volume_recycler(rc, row->name);

	if (row->deleting)
		return;
	if (value_path(volume, "spec.nfs") == NULL && value_path(volume, "spec.hostPath") == NULL)
		fail_volume(&r, "No recycler plugin found for the volume!");
	else if (rc->settings.recycler_image == NULL)
		fail_volume(&r, "Not recycled: the setting recycleVolumes is off");
	else if (has_failed_otherwise(volume))
		plan_event(rc->plan, r.about, EVENT_WARNING, FAILED_REASON,
			   "The volume had failed before and keeps its data. To erase it, set "
			   "status.phase to Released");
	else if (pod == NULL)
		start_pod(&r);
	else if (pod->phase == POD_FAILED)
		retry_pod(&r, pod);
	else if (pod->phase == POD_SUCCEEDED)
		volume_unbind(rc, volume)->on_success =
			(struct plan_op_event){ r.about, EVENT_NORMAL, "VolumeRecycled",
						"Volume recycled" };
}

static bool is_pod_wanted(struct reconcile *rc, const struct cache_row *pod,
			  const struct value *volume)
{
	const struct value *claim = volume_note(cache_read(rc->arena, pod), RECYCLED_CLAIM);

	return rc->settings.recycler_image != NULL && !value_empty(claim) &&
	       value_is(value_path(volume, "spec.persistentVolumeReclaimPolicy"), "Recycle") &&
	       bytes_eq_str(metadata_uid_bytes(volume), pod->controller->uid) &&
	       bytes_eq(value_bytes(claim), value_bytes(value_path(volume, "spec.claimRef.uid")));
}

bool volume_remove_old_recycler(struct reconcile *rc, const char *name, const struct value *volume)
{
	const struct cache_row *pod = volume_recycler(rc, name);

	if (pod == NULL || is_pod_wanted(rc, pod, volume))
		return false;
	if (!pod->deleting)
		plan_delete(rc->plan, pod, NULL);
	return true;
}
