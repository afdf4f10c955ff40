/* SPDX-License-Identifier: Apache-2.0 */
/* Step: shows the attached volumes of a node in its status.volumesAttached. A key is a node. */
#include "api/machinery/codec/json.h"
#include "api/machinery/csi_attachment.h"
#include "ctrl/controllers.h"
#include "ctrl/volume/attachments.h"

static void add_attached(struct reconcile *rc, struct value *list, const struct cache_row *row)
{
	const struct value *attachment = cache_read(rc->arena, row);
	const struct cache_row *volume = cache_get(
		reconcile_kind(rc, KIND_PERSISTENT_VOLUME), "",
		value_cstr(rc->arena, value_path(attachment, "spec.source.persistentVolumeName")));
	struct attachable of;
	struct value *v;

	if (volume == NULL)
		return;
	of = attachable_read(rc->arena, value_get(cache_read(rc->arena, volume), "spec"));
	if (of.driver[0] == '\0' ||
	    (!of.is_disk && !value_true(value_path(attachment, "status.attached"))))
		return;
	v = value_append(rc->arena, list, value_object());
	value_set(rc->arena, v, "name", value_str(attachable_name(rc->arena, &of)));
	value_set(rc->arena, v, "devicePath", value_str(""));
}

static bool same_names(const struct value *a, const struct value *b)
{
	if (value_count(a) != value_count(b))
		return false;
	for (size_t i = 0; i < value_count(a); i++) {
		bool found = false;

		for (size_t k = 0; k < value_count(b) && !found; k++)
			found = bytes_eq(value_bytes(value_get(value_at(a, i), "name")),
					 value_bytes(value_get(value_at(b, k), "name")));
		if (!found)
			return false;
	}
	return true;
}

static struct err *node_attachments_reconcile(struct reconcile *rc)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_NODE), "", rc->name);
	struct value list = value_list(), patch = value_object();
	scoped_buf text = { 0 };
	struct cache_cursor at;

	if (row == NULL)
		return NULL;
	for (const struct cache_row *r =
		     cache_first(reconcile_kind(rc, KIND_VOLUME_ATTACHMENT), &at);
	     r != NULL; r = cache_next(&at))
		if (bytes_eq_str(attachment_node(r), rc->name))
			add_attached(rc, &list, r);
	if (same_names(&list, value_path(cache_read(rc->arena, row), "status.volumesAttached")))
		return NULL;
	value_set(rc->arena, value_need_object(rc->arena, &patch, "status"), "volumesAttached",
		  list);
	json_write(&text, &patch);
	plan_patch(rc->plan, row, "status", CLIENT_MERGE_PATCH,
		   arena_strndup(rc->arena, (const char *)text.data, text.len))
		->tolerate = ERR_NOT_FOUND;
	return NULL;
}

static void enqueue_node_of(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	struct bytes name = attachment_node(row != NULL ? row : old);
	scoped_free char *node = mem_strndup((const char *)name.data, name.len);

	enqueue_key(e, "", node);
}

const struct controller node_attachments_controller = {
	.name = "attachdetach-controller",
	.account = "attachdetach-controller",
	.watches = { { KIND_VOLUME_ATTACHMENT, enqueue_node_of },
		     { KIND_NODE, NULL },
		     { KIND_PERSISTENT_VOLUME, NULL } },
	.reconcile = node_attachments_reconcile,
};
