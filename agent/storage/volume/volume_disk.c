/* SPDX-License-Identifier: Apache-2.0 */
/* io: see volume_disk.h. */
#include "agent/storage/volume/volume_disk.h"

#include "agent/storage/disk/device.h"
#include "agent/storage/disk/mount.h"
#include "agent/storage/san/san.h"
#include "agent/storage/volume/flex/flex.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/csi_attachment.h"
#include "api/machinery/tripod/fencing.h"

struct volume_disk {
	struct arena arena;
	struct san_disk disk;
	struct flex_volume flex; /* Instead of `disk`, if it has a driver. */
	struct flex_capabilities capabilities;
	const char *flex_dir; /* NULL = not mounted yet. */
	struct err *error;    /* The source is not valid. */
	struct value source, secret;
	const char *fs_type;
	const char *attachment; /* NULL = none. */
	const char *options;    /* "noatime,ro" */
	bool is_block, has_context;
	const char *device; /* For volumeMode Block; NULL = not attached yet. */
};

/* Adds an option for mount(8); "" = none. */
static void add_option(struct volume_disk *d, const char *option)
{
	if (option[0] != '\0')
		d->options = arena_printf(&d->arena, "%s%s%s", d->options,
					  d->options[0] != '\0' ? "," : "", option);
}

/* By a label for the whole mount, or nothing. */
static struct err *choose_label(struct volume_disk *d, const struct volume_disk_config *c)
{
	struct selinux_volume label;

	TRY(selinux_volume_decide(&d->arena, c->selinux, c->pod, c->pod_volume,
				  value_get(c->spec, "accessModes"), true, &label));
	d->has_context = label.context[0] != '\0';
	if (d->has_context)
		add_option(d, selinux_mount_option(&d->arena, label.context));
	return NULL;
}

static bool is_flex(const struct volume_disk *d)
{
	return d->flex.driver != NULL;
}

static struct err *read_flex(struct volume_disk *d, const struct volume_disk_config *c)
{
	d->source = value_copy_deep(&d->arena, value_get(c->spec, "flexVolume"));
	d->flex = (struct flex_volume){ .driver = value_get_cstr(&d->arena, &d->source, "driver"),
					.name = arena_strdup(&d->arena, c->volume),
					.pod_volume = arena_strdup(&d->arena, c->pod_volume),
					.node = arena_strdup(&d->arena, c->node),
					.source = &d->source,
					.pod = c->pod,
					.secret = &d->secret,
					.read_only = c->read_only };
	if (c->node[0] == '\0')
		return err_new(ERR_UNAVAILABLE, "the Node is not known yet");
	if (value_is(value_get(c->spec, "volumeMode"), "Block") ||
	    value_count(value_get(c->spec, "mountOptions")) > 0)
		return err_new(ERR_UNIMPLEMENTED,
			       "a flexVolume can have neither volumeMode Block nor mountOptions");
	/* A driver may mount anywhere, so the node could not tell when nothing writes any more. */
	if (fencing_is_requested(c->pod))
		return err_new(ERR_UNIMPLEMENTED, "a pod with a flexVolume cannot be fenced");
	return NULL;
}

static struct err *read_san(struct volume_disk *d, const struct volume_disk_config *c)
{
	const struct value *fc = value_get(c->spec, "fc"), *list;

	d->source = value_copy_deep(&d->arena, fc != NULL ? fc : value_get(c->spec, "iscsi"));
	d->fs_type = value_get_cstr(&d->arena, &d->source, "fsType");
	d->is_block = value_is(value_get(c->spec, "volumeMode"), "Block");
	d->options = c->read_only ? "ro" : "";
	list = value_get(c->spec, "mountOptions");
	VALUE_FOR(item, list)
		add_option(d, value_cstr(&d->arena, item));
	TRY(san_disk_read(&d->arena, c->volume, &d->source, fc != NULL, &d->disk));
	return choose_label(d, c);
}

struct volume_disk *volume_disk_new(const struct volume_disk_config *c)
{
	struct volume_disk *d = NEW(struct volume_disk);

	arena_init(&d->arena, 1024);
	d->error = value_get(c->spec, "flexVolume") != NULL ? read_flex(d, c) : read_san(d, c);
	if (d->error == NULL && c->is_persistent) {
		struct attachable v = attachable_read(&d->arena, c->volume, c->spec);

		d->attachment = csi_attachment_name(&d->arena, v.handle, v.driver, c->node);
		d->disk.attachment = attachable_name(&d->arena, &v);
	}
	return d;
}

const char *volume_disk_attachment(const struct volume_disk *d)
{
	return d->attachment;
}

struct err *volume_disk_reserve(const struct volume_disk *d, const char *pod_dir)
{
	if (d->error != NULL)
		return err_copy(d->error);
	return is_flex(d) ? flex_reserve(pod_dir, &d->flex) : san_reserve(pod_dir, &d->disk);
}

bool volume_disk_sets_label(const struct volume_disk *d)
{
	return is_flex(d) ? d->capabilities.selinux_relabel : !d->has_context;
}

bool volume_disk_sets_group(const struct volume_disk *d)
{
	return !is_flex(d) || d->capabilities.fs_group;
}

void volume_disk_free(struct volume_disk *d)
{
	if (d == NULL)
		return;
	err_free(d->error);
	arena_deinit(&d->arena);
	free(d);
}

bool volume_disk_secret(const struct volume_disk *d, const char **ret_ns, const char **ret_name)
{
	const struct value *ref = value_get(&d->source, "secretRef");
	struct arena *a = (struct arena *)&d->arena;

	*ret_ns = value_get_cstr(a, ref, "namespace");
	*ret_name = value_get_cstr(a, ref, "name");
	return d->error == NULL && (is_flex(d) || san_disk_needs_secret(&d->disk)) &&
	       (*ret_name)[0] != '\0';
}

struct err *volume_disk_set_secret(struct volume_disk *d, struct bytes body)
{
	scoped_arena a = { 0 };
	struct value object;
	struct type type;

	arena_init(&a, 1024);
	TRY(codec_storage_read(&a, body, &type, &object));
	/* Otherwise a pod could pass any Secret to a driver that it chooses. */
	if (is_flex(d) && !value_is(value_get(&object, "type"), d->flex.driver))
		return err_new(ERR_INVALID, "its type must be the driver's name, %s",
			       d->flex.driver);
	d->secret = value_copy_deep(&d->arena, value_need_object(&a, &object, "data"));
	return NULL;
}

static struct err *mount_flex(struct volume_disk *d, const char *pod_dir, const char **ret_path)
{
	scoped_arena a = { 0 };
	const char *dir = flex_directory(&a, pod_dir, &d->flex);

	if (d->flex_dir == NULL) {
		TRY(flex_mount(pod_dir, &d->flex, dir, &d->capabilities));
		d->flex_dir = arena_strdup(&d->arena, dir);
	}
	*ret_path = d->flex_dir;
	return NULL;
}

struct err *volume_disk_expand(const struct volume_disk *d, const char *pod_dir, int64_t old_bytes,
			       int64_t new_bytes)
{
	return flex_expand(pod_dir, &d->flex, d->flex_dir, old_bytes, new_bytes);
}

struct err *volume_disk_mount(struct volume_disk *d, const struct scsi_roots *roots,
			      const char *pod_dir, const char *dir, const char **ret_path)
{
	scoped_arena a = { 0 };
	const char *device;

	*ret_path = d->is_block ? d->device : dir;
	if (is_flex(d))
		return mount_flex(d, pod_dir, ret_path);
	if (d->is_block ? d->device != NULL : disk_is_mount(dir))
		return NULL;
	TRY(san_attach(&a, roots, pod_dir, &d->disk, &d->secret, &device));
	if (!d->is_block)
		return disk_mount_device(device, dir, d->fs_type, d->options, DISK_FORMAT_USUAL);
	*ret_path = d->device = arena_strdup(&d->arena, device);
	return NULL;
}
