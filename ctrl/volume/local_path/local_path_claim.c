/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: provisions and expands local volumes. A key is a claim.
 *
 *   the scheduler selects a node -> its agent creates a directory -> PersistentVolume, reserved for
 *   the claim -> volume_binder completes the binding
 *
 * If the node cannot have the volume (no space, not ready, deleted), its selection is withdrawn and
 * the scheduler chooses again. A directory whose creation was not confirmed may then stay there,
 * empty, until the node returns (local_path_leftovers.c).
 */
#include <strings.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/local_path/local_path.h"

#define COPIES_AGAIN_MS 500
#define NO_SELECTOR     "claim.Spec.Selector is not supported"

/* Returns why the claim can never be provisioned here, or NULL. Messages are Rancher's. */
static const char *find_refusal(const struct provision *p)
{
	VALUE_FOR(mode, value_path(p->claim, "spec.accessModes"))
		if (!value_is(mode, "ReadWriteOnce") && !value_is(mode, "ReadWriteOncePod"))
			return "NodePath only supports ReadWriteOnce and ReadWriteOncePod (1.22+) "
			       "access modes";
	if (value_is(value_path(p->claim, "spec.volumeMode"), "Block"))
		return "volumeMode Block is not supported";
	if (value_path(p->claim, "spec.selector") != NULL)
		return NO_SELECTOR;
	if (value_path(p->claim, "spec.dataSource") != NULL ||
	    value_path(p->claim, "spec.dataSourceRef") != NULL)
		return "a data source is not supported";
	if (p->node[0] == '\0')
		return "configuration error, no node was specified";
	return NULL;
}

/* Settings of Rancher's program that have no effect here. A class that had them before keeps working. */
static void report_ignored(struct provision *p)
{
	const struct value *parameters = value_get(p->storage_class, "parameters");
	scoped_buf names = { 0 };

	for (size_t i = 0; i < value_member_count(parameters); i++)
		buf_printf(&names, ", parameter %s",
			   arena_text(p->rc->arena, member_key(value_member_at(parameters, i))));
	if (value_count(value_get(p->storage_class, "mountOptions")) > 0)
		buf_add_str(&names, ", mountOptions");
	if (names.len > 0)
		plan_event(p->rc->plan, p->about, EVENT_WARNING, "SettingIgnored",
			   arena_printf(p->rc->arena,
					"the built-in provisioner ignores these settings of the "
					"StorageClass: %s",
					arena_text(p->rc->arena, buf_bytes(&names)) + 2));
}

static void report_reason(struct provision *p)
{
	const struct value *why = volume_note(p->claim, DEFAULT_CLASS_LOCAL_NOTE);

	if (why != NULL)
		plan_event(p->rc->plan, p->about, EVENT_NORMAL, "VolumeIsLocal",
			   arena_printf(p->rc->arena, "the volume has only one copy, since %.200s",
					value_cstr(p->rc->arena, why)));
}

static void choose_another_node(struct provision *p, const char *why)
{
	provisioner_report_failure(p, arena_printf(p->rc->arena, "node \"%s\": %s", p->node, why));
	value_remove(metadata_annotations(p->claim), SELECTED_NODE);
	if (default_class_is(p->storage_class))
		value_remove(metadata_annotations(p->claim), DEFAULT_CLASS_LOCAL_NOTE);
	plan_update(p->rc->plan, kind_resource(KIND_PERSISTENT_VOLUME_CLAIM),
		    kind_message(KIND_PERSISTENT_VOLUME_CLAIM), p->claim);
}

/* ---- the volume ---- */

/* The annotations are those of Rancher's program. */
static const char *choose_type(const struct provision *p)
{
	const struct value *type = volume_note(p->claim, "volumeType");

	if (type == NULL)
		type = volume_note(p->storage_class, "defaultVolumeType");
	return strcasecmp(value_cstr(p->rc->arena, type), "local") == 0 ? "local" : "hostPath";
}

static void create_volume(struct provision *p, const char *path)
{
	static const char label[] = "kubernetes.io/hostname";
	struct bytes host = cache_label(p->node_row, label);
	struct arena *a = p->rc->arena;
	struct value volume =
		provisioner_make_volume(p, LOCAL_PATH_PROVISIONED_BY, label,
					host.len > 0 ? value_text(host) : value_str(p->node));
	struct value *spec = value_get(&volume, "spec"), *directory;

	value_set_str(a, metadata_annotations(&volume), LOCAL_PATH_NODE_NOTE, p->node);
	/*
	 * Like Rancher's program, a local volume only on request: kubelet gives those to the fsGroup of each new
	 * pod, and databases refuse files that a group can write.
	 */
	directory = value_need_object(a, spec, choose_type(p));
	value_set_str(a, directory, "path", path);
	if (value_get(spec, "hostPath") != NULL)
		value_set_str(a, directory, "type", "Directory");
	provisioner_create_volume(p, &volume);
}

/*
 * The volume's path by the answer of an agent, or NULL. The agent decides only the parent directory: a node
 * also chooses its label kubernetes.io/hostname, and could make any directory of another node a volume.
 */
static const char *read_path(struct provision *p, const struct plan_op *made)
{
	struct value answer = value_null();
	const char *path, *directory = local_path_directory(p->rc->arena, p->volume, p->row->ns,
							    p->row->name);
	struct err *e = json_parse(p->rc->arena, made->answer, &answer);

	err_free(e);
	path = e == NULL ? value_get_cstr(p->rc->arena, &answer, "path") : "";
	if (path[0] != '/')
		return NULL;
	return arena_printf(p->rc->arena, "%.*s/%s", (int)(strrchr(path, '/') - path), path,
			    directory);
}

/* The results have the action as their tag. */
static void request_directory(struct provision *p, const char *action, const char *directory,
			      int64_t bytes)
{
	local_path_request(p->rc, p->node, action, directory, bytes)->tag = action;
	p->rc->plan->rerun = true;
}

/* The claim or its class was deleted meanwhile. After a restore, the directory may be an old one. */
static void undo_directory(struct reconcile *rc)
{
	const struct plan_op *made = plan_result(rc->results, "create");

	if (made != NULL && made->code == ERR_OK)
		plan_node_call(rc->plan, arena_strdup(rc->arena, made->target.name),
			       "localVolumes/removeEmpty", arena_strdup(rc->arena, made->query));
}

static void provision_volume(struct provision *p)
{
	const struct plan_op *made = plan_result(p->rc->results, "create");
	const char *why = find_refusal(p), *path;

	if (why != NULL) {
		provisioner_report_failure(p, why);
	} else if (p->node_row == NULL) {
		choose_another_node(p, "the node does not exist");
	} else if (!p->node_row->ready) {
		choose_another_node(p, "the node is not ready");
	} else if (made == NULL) {
		plan_event(p->rc->plan, p->about, EVENT_NORMAL, "Provisioning",
			   arena_printf(p->rc->arena,
					"provisioning a local volume for claim \"%s/%s\" on node "
					"\"%s\"",
					p->row->ns, p->row->name, p->node));
		request_directory(
			p, "create",
			local_path_directory(p->rc->arena, p->volume, p->row->ns, p->row->name),
			provisioner_bytes(value_path(p->claim, "spec.resources.requests.storage")));
	} else if (made->code == ERR_NO_SPACE || made->code == ERR_NOT_FOUND) {
		choose_another_node(p, made->message);
	} else if (made->code != ERR_OK) {
		provisioner_report_failure(p, made->message);
		plan_retry_failed(p->rc->plan, made);
	} else if ((path = read_path(p, made)) == NULL) {
		provisioner_report_failure(p, "the node's agent returned no path");
		plan_retry(p->rc->plan, "the node's agent returned no path");
	} else {
		report_ignored(p);
		report_reason(p);
		create_volume(p, path);
	}
}

/* ---- expansion ---- */

static void finish_expansion(struct provision *p, struct value *volume, const struct value *size)
{
	struct arena *a = p->rc->arena;
	struct value *status = value_need_object(a, p->claim, "status");

	value_set(a, value_need_object(a, value_get(volume, "spec"), "capacity"), "storage",
		  value_copy(a, size));
	plan_update(p->rc->plan, kind_resource(KIND_PERSISTENT_VOLUME),
		    kind_message(KIND_PERSISTENT_VOLUME), volume);
	value_set(a, value_need_object(a, status, "capacity"), "storage", value_copy(a, size));
	value_set(a, value_need_object(a, status, "allocatedResources"), "storage",
		  value_copy(a, size));
	for (size_t i = value_count(value_get(status, "conditions")); i-- > 0;) {
		struct value *conditions = value_get(status, "conditions");

		if (!value_is(value_get(value_at(conditions, i), "type"), "Unused"))
			value_remove_at(conditions, i);
	}
	plan_update_status(p->rc->plan, kind_resource(KIND_PERSISTENT_VOLUME_CLAIM),
			   kind_message(KIND_PERSISTENT_VOLUME_CLAIM), p->claim)
		->on_success =
		(struct plan_op_event){ p->about, EVENT_NORMAL, "VolumeResizeSuccessful",
					"Resize volume succeeded" };
}

static void expand_volume(struct provision *p)
{
	const struct value *size = value_path(p->claim, "spec.resources.requests.storage");
	const struct cache_row *row =
		cache_get(reconcile_kind(p->rc, KIND_PERSISTENT_VOLUME), "", p->volume);
	struct value *volume = row == NULL ? NULL : cache_read(p->rc->arena, row);
	const struct plan_op *grown = plan_result(p->rc->results, "grow");
	int64_t bytes = provisioner_bytes(size);

	if (!p->row->ready || volume == NULL || !local_path_made(volume) ||
	    !volume_is_for(volume, p->row) ||
	    bytes <= provisioner_bytes(value_path(p->claim, "status.capacity.storage")))
		return;
	p->node = value_cstr(p->rc->arena, volume_note(volume, LOCAL_PATH_NODE_NOTE));
	if (grown == NULL) {
		request_directory(p, "grow", local_path_directory_of(p->rc->arena, volume), bytes);
	} else if (grown->code != ERR_OK) {
		plan_event(p->rc->plan, p->about, EVENT_WARNING, "VolumeResizeFailed",
			   arena_printf(p->rc->arena, "resize volume %s on node \"%s\" failed: %s",
					p->volume, p->node, grown->message));
		plan_retry_failed(p->rc->plan, grown);
	} else {
		finish_expansion(p, volume, size);
	}
}

/* See default_claim.c. A ReplicatedVolume would be taken for that of the local volume of its name. */
static bool awaits_choice(const struct provision *p)
{
	if (!default_class_is(p->storage_class))
		return false;
	if (volume_note(p->claim, DEFAULT_CLASS_LOCAL_NOTE) == NULL)
		return true;
	if (cache_get(reconcile_kind(p->rc, KIND_REPLICATED_VOLUME), "", p->volume) == NULL)
		return false;
	plan_again(p->rc->plan, COPIES_AGAIN_MS);
	return true;
}

static struct err *local_path_claim_reconcile(struct reconcile *rc)
{
	struct provision p = { .rc = rc };
	const struct value *bound;

	p.row = cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), rc->ns, rc->name);
	p.claim = p.row == NULL ? NULL : cache_read(rc->arena, p.row);
	p.storage_class = p.claim == NULL ? NULL : local_path_class_of(rc, p.claim);
	if (p.storage_class == NULL || p.row->deleting) {
		undo_directory(rc);
		reconcile_forget(rc);
		return NULL;
	}
	p.about = owner_refs_about(rc->arena, p.row, KIND_PERSISTENT_VOLUME_CLAIM);
	bound = value_path(p.claim, "spec.volumeName");
	if (!value_empty(bound)) {
		p.volume = value_cstr(rc->arena, bound);
		expand_volume(&p);
		return NULL;
	}
	p.volume = arena_printf(rc->arena, "pvc-%s", p.row->uid);
	p.node = value_cstr(rc->arena, volume_note(p.claim, SELECTED_NODE));
	p.node_row = cache_get(reconcile_kind(rc, KIND_NODE), "", p.node);
	/* The scheduler selects no node for such a claim, so it would wait without a reason. */
	if (p.node[0] == '\0' && value_path(p.claim, "spec.selector") != NULL) {
		provisioner_report_failure(&p, NO_SELECTOR
					   "; the claim waits for a PersistentVolume that matches");
		return NULL;
	}
	/* Without a node the claim waits for its first pod, unless its class binds immediately. */
	if ((p.node[0] == '\0' &&
	     value_is(value_get(p.storage_class, "volumeBindingMode"), "WaitForFirstConsumer")) ||
	    cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME), "", p.volume) != NULL ||
	    awaits_choice(&p))
		return NULL;
	provision_volume(&p);
	return NULL;
}

const struct controller local_path_claim_controller = {
	.name = "local-path-provisioner",
	.account = "local-path-provisioner",
	.watches = { { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_self },
		     { KIND_PERSISTENT_VOLUME, NULL },
		     { KIND_STORAGE_CLASS, NULL },
		     { KIND_REPLICATED_VOLUME, NULL },
		     { KIND_NODE, NULL } },
	/* The pods of the claim wait. */
	.backoff_ms = 250,
	.backoff_ms_max = 60000,
	.runs_max = LOCAL_PATH_RUNS_MAX,
	.reconcile = local_path_claim_reconcile,
};
