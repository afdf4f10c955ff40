/* SPDX-License-Identifier: Apache-2.0 */
/* step: names, paths and messages of CSI volumes (pkg/volume/csi). */
#include "agent/storage/csi/csi_volume.h"

#include <openssl/evp.h>
#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/csi_attachment.h"
#include "base/array.h"

#define PLUGIN "kubernetes.io/csi"

static const char *hash_text(struct arena *a, const char *text)
{
	uint8_t hash[EVP_MAX_MD_SIZE];
	unsigned len = 0;
	char *out;

	EVP_Digest(text, strlen(text), hash, &len, EVP_sha256(), NULL);
	out = arena_alloc(a, 2 * (size_t)len + 1);
	for (unsigned i = 0; i < len; i++)
		snprintf(out + 2 * (size_t)i, 3, "%02x", hash[i]);
	return out;
}

struct csi_volume csi_volume_copy(struct arena *a, const struct csi_volume *v)
{
	struct csi_volume copy = *v;

	copy.name = arena_strdup(a, v->name);
	copy.driver = arena_strdup(a, v->driver);
	copy.handle = arena_strdup(a, v->handle);
	copy.pod = arena_strdup(a, v->pod);
	return copy;
}

const char *csi_volume_directory(struct arena *a, const char *kubelet, const struct csi_volume *v)
{
	return arena_printf(a, "%s/pods/%s/volumes/kubernetes.io~csi/%s", kubelet, v->pod, v->name);
}

const char *csi_volume_target(struct arena *a, const char *kubelet, const struct csi_volume *v)
{
	if (v->block)
		return arena_printf(a, "%s/plugins/" PLUGIN "/volumeDevices/publish/%s/%s", kubelet,
				    v->name, v->pod);
	return arena_printf(a, "%s/mount", csi_volume_directory(a, kubelet, v));
}

const char *csi_volume_staging(struct arena *a, const char *kubelet, const struct csi_volume *v)
{
	if (v->block)
		return arena_printf(a, "%s/plugins/" PLUGIN "/volumeDevices/staging/%s", kubelet,
				    v->name);
	return arena_printf(a, "%s/plugins/" PLUGIN "/%s/%s/globalmount", kubelet, v->driver,
			    hash_text(a, v->handle));
}

const char *csi_volume_unstage_directory(struct arena *a, const char *kubelet,
					 const struct csi_volume *v)
{
	return arena_printf(a, "%s/" CSI_UNSTAGE_DIRECTORY "/%s", kubelet,
			    hash_text(a, csi_volume_unique_name(a, v)));
}

const char *csi_volume_unique_name(struct arena *a, const struct csi_volume *v)
{
	return csi_unique_name(a, v->driver, v->handle);
}

const char *csi_inline_handle(struct arena *a, const char *pod_uid, const char *volume)
{
	return arena_printf(a, "csi-%s", hash_text(a, arena_printf(a, "%s%s", pod_uid, volume)));
}

/* ---- the record ---- */

/* [fields: unchecked] */
void csi_record_write(struct buf *out, const struct csi_volume *v, const char *node)
{
	struct value object = value_object();
	scoped_arena a = { 0 };

	arena_init(&a, 1024);
	value_set_str(&a, &object, "driverName", v->driver);
	value_set_str(&a, &object, "volumeHandle", v->handle);
	value_set_str(&a, &object, "specVolID", v->name);
	value_set_str(&a, &object, "podUID", v->pod);
	value_set_str(&a, &object, "nodeName", node);
	value_set_str(&a, &object, "attachmentID",
		      csi_attachment_name(&a, v->handle, v->driver, node));
	value_set_str(&a, &object, "volumeLifecycleMode", v->inlined ? "Ephemeral" : "Persistent");
	value_set(&a, &object, "block", value_bool(v->block));
	value_set(&a, &object, "staged", value_bool(v->staged));
	json_write(out, &object);
}

/* [fields: unchecked] */
struct err *csi_record_read(struct arena *a, struct bytes json, struct csi_volume *ret)
{
	struct value object;

	TRY(json_parse(a, json, &object));
	*ret = (struct csi_volume){
		.name = value_get_cstr(a, &object, "specVolID"),
		.driver = value_get_cstr(a, &object, "driverName"),
		.handle = value_get_cstr(a, &object, "volumeHandle"),
		.pod = value_get_cstr(a, &object, "podUID"),
		.block = value_true(value_get(&object, "block")),
		.inlined = value_is(value_get(&object, "volumeLifecycleMode"), "Ephemeral"),
		.staged = value_true(value_get(&object, "staged")),
		.is_own = value_get(&object, "staged") != NULL,
	};
	if (ret->name[0] == '\0' || ret->driver[0] == '\0' || ret->handle[0] == '\0')
		return err_new(ERR_CORRUPT, "the record of a CSI volume is incomplete");
	return NULL;
}

/* ---- messages ---- */

static void add_entry(struct arena *a, struct csi_entries *e, char *key, char *value)
{
	Csi__V1__Entry *entry = arena_alloc(a, sizeof(*entry));

	ARENA_GROW(a, e->items, e->count, e->cap);
	csi__v1__entry__init(entry);
	entry->key = key;
	entry->value = value;
	e->items[e->count++] = entry;
}

void csi_entries_set(struct arena *a, struct csi_entries *e, const char *key, const char *value)
{
	for (size_t i = 0; i < e->count; i++) {
		if (strcmp(e->items[i]->key, key) == 0) {
			e->items[i]->value = arena_strdup(a, value);
			return;
		}
	}
	add_entry(a, e, arena_strdup(a, key), arena_strdup(a, value));
}

struct csi_entries csi_entries_of(struct arena *a, const struct value *object)
{
	struct csi_entries e = { 0 };

	for (size_t i = 0; i < value_member_count(object); i++)
		add_entry(a, &e, arena_text(a, member_key(value_member_at(object, i))),
			  value_cstr(a, &value_member_at(object, i)->value));
	return e;
}

/* asCSIAccessModeV1, asSingleNodeMultiWriterCapableCSIAccessModeV1. Like kubelet, takes the first
 * mode; inline volumes have none and count as ReadWriteOnce. */
static Csi__V1__VolumeCapability__AccessMode__Mode access_mode(const struct value *modes,
							       uint32_t abilities)
{
	const struct value *mode = value_at(modes, 0);
	bool exact = (abilities & CSI_MULTI_WRITER) != 0;

	if (value_is(mode, "ReadWriteMany"))
		return CSI__V1__VOLUME_CAPABILITY__ACCESS_MODE__MODE__MULTI_NODE_MULTI_WRITER;
	if (value_is(mode, "ReadOnlyMany"))
		return CSI__V1__VOLUME_CAPABILITY__ACCESS_MODE__MODE__MULTI_NODE_READER_ONLY;
	if (value_is(mode, "ReadWriteOncePod") && exact)
		return CSI__V1__VOLUME_CAPABILITY__ACCESS_MODE__MODE__SINGLE_NODE_SINGLE_WRITER;
	if (exact)
		return CSI__V1__VOLUME_CAPABILITY__ACCESS_MODE__MODE__SINGLE_NODE_MULTI_WRITER;
	return CSI__V1__VOLUME_CAPABILITY__ACCESS_MODE__MODE__SINGLE_NODE_WRITER;
}

static Csi__V1__VolumeCapability__MountVolume *
mount_capability(struct arena *a, const struct value *options, const char *fs_type, int64_t group)
{
	Csi__V1__VolumeCapability__MountVolume *m = arena_alloc(a, sizeof(*m));

	csi__v1__volume_capability__mount_volume__init(m);
	m->fs_type = arena_strdup(a, fs_type);
	m->n_mount_flags = value_count(options);
	m->mount_flags = arena_alloc(a, (m->n_mount_flags + 1) * sizeof(*m->mount_flags));
	for (size_t i = 0; i < m->n_mount_flags; i++)
		m->mount_flags[i] = value_cstr(a, value_at(options, i));
	if (group >= 0)
		m->volume_mount_group = arena_printf(a, "%lld", (long long)group);
	return m;
}

Csi__V1__VolumeCapability *csi_capability(struct arena *a, const struct value *modes,
					  const struct value *mount_options, const char *fs_type,
					  const struct csi_volume *v, uint32_t abilities,
					  int64_t group)
{
	Csi__V1__VolumeCapability *c = arena_alloc(a, sizeof(*c));

	csi__v1__volume_capability__init(c);
	c->access_mode = arena_alloc(a, sizeof(*c->access_mode));
	csi__v1__volume_capability__access_mode__init(c->access_mode);
	c->access_mode->mode = access_mode(modes, abilities);
	if (v->block) {
		c->access_type_case = CSI__V1__VOLUME_CAPABILITY__ACCESS_TYPE_BLOCK;
		c->block = arena_alloc(a, sizeof(*c->block));
		csi__v1__volume_capability__block_volume__init(c->block);
	} else {
		c->access_type_case = CSI__V1__VOLUME_CAPABILITY__ACCESS_TYPE_MOUNT;
		c->mount = mount_capability(a, mount_options, fs_type, group);
	}
	return c;
}

bool csi_sets_group(const struct value *driver, const struct value *modes, const char *fs_type)
{
	const struct value *policy = value_path(driver, "spec.fsGroupPolicy");

	if (value_is(policy, "File"))
		return true;
	if (value_is(policy, "None"))
		return false;
	/* ReadWriteOnceWithFSType */
	return fs_type[0] != '\0' &&
	       (modes == NULL || value_list_has(modes, BYTES_STR("ReadWriteOnce")) ||
		value_list_has(modes, BYTES_STR("ReadWriteOncePod")));
}

/* Any user who can create a pod sets the attributes of its inline volumes. So these are refused
 * unless the CSIDriver lists the mode Ephemeral. */
struct err *csi_check_lifecycle(const struct value *driver, const struct csi_volume *v)
{
	const struct value *modes = value_path(driver, "spec.volumeLifecycleModes");
	const char *mode = v->inlined ? "Ephemeral" : "Persistent";

	if (value_count(modes) == 0 ? !v->inlined : value_list_has(modes, BYTES_STR(mode)))
		return NULL;
	return err_new(ERR_FORBIDDEN, "volume mode \"%s\" not supported by driver %s (%s)", mode,
		       v->driver,
		       driver->type == VALUE_NULL ? "no CSIDriver object"
		       : v->inlined               ? "only supports [\"Persistent\"]"
						  : "only supports [\"Ephemeral\"]");
}

bool csi_attach_limit_exceeded(const struct value *driver, const struct value *attachment)
{
	enum { RESOURCE_EXHAUSTED = 8 }; /* Of gRPC. */

	return value_integer(value_path(driver, "spec.nodeAllocatableUpdatePeriodSeconds")) > 0 &&
	       value_integer(value_path(attachment, "status.attachError.errorCode")) ==
		       RESOURCE_EXHAUSTED;
}
