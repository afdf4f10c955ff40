/* SPDX-License-Identifier: Apache-2.0 */
/* step: see csi_resize.h. */
#include "agent/storage/csi/csi_resize.h"

#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"

#define STATUSES "allocatedResourceStatuses"

struct quantity csi_resize_read(const struct value *object, const char *path)
{
	struct quantity q = { 0 };
	struct err *e = quantity_parse(value_bytes(value_path(object, path)), &q);

	if (e != NULL)
		q = (struct quantity){ 0 };
	err_free(e);
	return q;
}

/* The external-resizer sets the annotation if the driver's controller has done everything. */
static bool needs_every_node(const struct value *claim)
{
	return value_list_has(value_path(claim, "spec.accessModes"), BYTES_STR("ReadWriteMany")) &&
	       metadata_annotation(claim, "volume.kubernetes.io/node-expansion-not-required") ==
		       NULL;
}

/* The decision for a claim without a resize status, whose volume is too small on this node. */
static enum csi_resize decide_without_status(const struct value *claim,
					     const struct quantity *wanted)
{
	struct quantity shown = csi_resize_read(claim, "status.capacity.storage");

	/* The expansion counts as complete, but each node of a shared volume has to do its part. */
	if (quantity_cmp(&shown, wanted) >= 0)
		return needs_every_node(claim) ? CSI_RESIZE_ANOTHER : CSI_RESIZE_NONE;
	/* An external-resizer that sets allocatedResources also sets a status when it is the node's
	 * turn. */
	if (value_path(claim, "status.allocatedResources.storage") != NULL)
		return CSI_RESIZE_NONE;
	return CSI_RESIZE_OLD;
}

enum csi_resize csi_resize_decide(const struct value *claim, const struct quantity *wanted,
				  const struct quantity *known)
{
	const struct value *status = value_path(claim, "status." STATUSES ".storage");

	if (quantity_cmp(wanted, known) <= 0)
		return CSI_RESIZE_NONE;
	if (value_empty(status))
		return decide_without_status(claim, wanted);
	if (value_is(status, "NodeResizePending") || value_is(status, "NodeResizeInProgress"))
		return CSI_RESIZE_FIRST;
	return CSI_RESIZE_NONE; /* It is the external-resizer's turn. */
}

static struct value make_patch(struct arena *a, struct value **status)
{
	struct value patch = value_object();

	*status = value_need_object(a, &patch, "status");
	return patch;
}

static void set_resize_status(struct arena *a, struct value *status, struct value text)
{
	value_set(a, value_need_object(a, status, STATUSES), "storage", text);
}

struct value csi_resize_begun(struct arena *a)
{
	struct value *status, patch = make_patch(a, &status);

	set_resize_status(a, status, value_str("NodeResizeInProgress"));
	return patch;
}

/* Conditions of the claim without those of the listed types; NULL-terminated. */
static struct value *copy_conditions(struct arena *a, struct value *status,
				     const struct value *claim, const char *const *without)
{
	const struct value *old = value_path(claim, "status.conditions");
	struct value *list = value_set(a, status, "conditions", value_list());

	VALUE_FOR(item, old) {
		const struct value *type = value_get(item, "type");
		size_t k = 0;

		while (without[k] != NULL && !value_is(type, without[k]))
			k++;
		if (without[k] == NULL)
			value_append(a, list, value_copy(a, item));
	}
	return list;
}

struct value csi_resize_finished(struct arena *a, const struct value *claim,
				 const struct value *capacity)
{
	static const char *const types[] = { "FileSystemResizePending", "Resizing",
					     "ControllerResizeError", "NodeResizeError", NULL };
	struct value *status, patch = make_patch(a, &status);

	value_set(a, value_need_object(a, status, "capacity"), "storage", value_copy(a, capacity));
	set_resize_status(a, status, value_null());
	copy_conditions(a, status, claim, types);
	return patch;
}

struct value csi_resize_failed(struct arena *a, const struct value *claim, const char *message,
			       bool infeasible, int64_t wall_ms)
{
	static const char *const types[] = { "NodeResizeError", NULL };
	const struct timestamp now = { .seconds = wall_ms / 1000 };
	struct value *status, patch = make_patch(a, &status), *condition;
	char text[TIMESTAMP_TEXT_MAX];

	timestamp_format(&now, false, text);
	if (infeasible)
		set_resize_status(a, status, value_str("NodeResizeInfeasible"));
	condition = value_append(a, copy_conditions(a, status, claim, types), value_object());
	value_set_str(a, condition, "type", "NodeResizeError");
	value_set_str(a, condition, "status", "True");
	value_set_str(a, condition, "lastTransitionTime", arena_strdup(a, text));
	value_set_str(a, condition, "message",
		      arena_printf(a, "failed to expand pvc with %s", message));
	return patch;
}

bool csi_error_is_final(const struct err *e)
{
	switch (e->code) {
	case ERR_CANCELED:
	case ERR_TIMEOUT:
	case ERR_UNAVAILABLE:
	case ERR_CLOSED:
	case ERR_TOO_MANY_REQUESTS:
	case ERR_CONFLICT: /* Aborted: another operation on the volume is in progress. */
		return false;
	default:
		return true;
	}
}

bool csi_error_is_infeasible(const struct err *e)
{
	/* Our codes for these statuses of gRPC. etcd uses OutOfRange for a compacted revision. */
	const enum err_code invalid_argument = ERR_BAD_REQUEST, out_of_range = ERR_COMPACTED;

	return e->code == invalid_argument || e->code == out_of_range || e->code == ERR_NOT_FOUND;
}
