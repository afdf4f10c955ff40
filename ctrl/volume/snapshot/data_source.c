/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the volume or snapshot whose data a new claim asks for, by the rules of Kubernetes'
 * external-provisioner. This is what keeps a namespace from the data of others. [fields: unchecked]
 */
#include <strings.h>

#include "ctrl/volume/snapshot/snapshots.h"

#define MODE_CHANGE_NOTE SNAPSHOT_PREFIX "allow-volume-mode-change"

const struct value *data_source_of(const struct value *claim)
{
	return value_path(claim, "spec.dataSourceRef") ?: value_path(claim, "spec.dataSource");
}

bool data_source_is_claim(const struct value *ref)
{
	return value_is(value_get(ref, "kind"), "PersistentVolumeClaim") &&
	       value_empty(value_get(ref, "apiGroup"));
}

bool data_source_is_snapshot(const struct value *ref)
{
	return value_is(value_get(ref, "kind"), "VolumeSnapshot") &&
	       value_is(value_get(ref, "apiGroup"), SNAPSHOT_GROUP);
}

static bool has_same_mode(const struct value *claim, const struct fill_source *source)
{
	return value_is(value_path(claim, "spec.volumeMode"), "Block") ==
	       (strcmp(source->content, FILL_CONTENT_BLOCK) == 0);
}

static struct err *read_claim(const struct provision *p, const char *name, struct fill_source *ret)
{
	const struct value *volume;

	TRY(fill_find_volume(p->rc, p->row->ns, name, &volume));
	TRY(fill_read_volume(p->rc, volume, ret));
	if (!has_same_mode(p->claim, ret))
		return err_new(ERR_INVALID, "the claim \"%s\" has another volumeMode", name);
	return NULL;
}

static struct err *read_snapshot(const struct provision *p, const char *name,
				 struct fill_source *ret)
{
	struct reconcile *rc = p->rc;
	struct arena *a = rc->arena;
	const struct value *snapshot = snapshot_decode(rc, KIND_VOLUME_SNAPSHOT, p->row->ns, name);
	const char *content_name = snapshot_content_name(a, snapshot);
	const struct value *content = snapshot_decode(rc, KIND_SNAPSHOT_CONTENT, "", content_name);

	if (snapshot == NULL)
		return err_new(ERR_NOT_FOUND, "the VolumeSnapshot \"%.253s\" does not exist", name);
	if (!snapshot_is_bound(snapshot, content) ||
	    !value_true(value_path(content, "status.readyToUse")))
		return err_new(ERR_UNAVAILABLE, "the VolumeSnapshot \"%s\" is not ready", name);
	if (!snapshot_content_is_replicated(content))
		return err_new(ERR_INVALID, "the VolumeSnapshot \"%s\" is of another driver", name);
	TRY(fill_read_snapshot(rc, snapshot_handle(a, content), ret));
	if (!has_same_mode(p->claim, ret) &&
	    strcasecmp(value_cstr(a, volume_note(content, MODE_CHANGE_NOTE)), "true") != 0)
		return err_new(ERR_INVALID,
			       "the VolumeSnapshot \"%s\" has another volumeMode, and its "
			       "VolumeSnapshotContent lacks the annotation " MODE_CHANGE_NOTE
			       "=true",
			       name);
	return NULL;
}

struct err *data_source_read(const struct provision *p, struct fill_source *ret)
{
	const struct value *ref = data_source_of(p->claim), *ns = value_get(ref, "namespace");
	const char *name = value_get_cstr(p->rc->arena, ref, "name");

	if (!value_empty(ns) && !value_is(ns, p->row->ns))
		return err_new(ERR_INVALID, "the source must be in the namespace of the claim");
	return data_source_is_claim(ref) ? read_claim(p, name, ret) : read_snapshot(p, name, ret);
}
