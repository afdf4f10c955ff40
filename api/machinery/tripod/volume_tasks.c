/* SPDX-License-Identifier: Apache-2.0 */
/* step: see volume_tasks.h. */
#include "api/machinery/tripod/volume_tasks.h"

#include <strings.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/input/human_time.h"
#include "api/machinery/tripod/local_path.h"
#include "api/machinery/tripod/replicated.h"

#define HOLDER_IMAGE "tripod.invalid/volume-holder"
#define OVERDUE_S    3600 /* Beyond two intervals. */

/* It passes the Pod Security level `restricted`. */
static const char holder_json[] =
	"{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{},\"spec\":{"
	"\"restartPolicy\":\"Never\",\"automountServiceAccountToken\":false,"
	"\"tolerations\":[{\"operator\":\"Exists\",\"effect\":\"NoSchedule\"}],"
	"\"containers\":[{\"name\":\"holder\",\"image\":\"" HOLDER_IMAGE "\","
	"\"imagePullPolicy\":\"Never\","
	"\"resources\":{\"limits\":{\"cpu\":\"10m\",\"memory\":\"16Mi\"}},"
	"\"securityContext\":{\"runAsNonRoot\":true,\"allowPrivilegeEscalation\":false,"
	"\"capabilities\":{\"drop\":[\"ALL\"]},\"seccompProfile\":{\"type\":\"RuntimeDefault\"}}}]}"
	"}";

bool volume_claim_is_block(const struct value *claim)
{
	return value_is(value_path(claim, "spec.volumeMode"), "Block");
}

bool volume_claim_is_unverified(const struct value *claim)
{
	return metadata_label(claim, VOLUME_UNVERIFIED_LABEL) != NULL;
}

struct value volume_claim_verified_patch(struct arena *a, const struct value *claim)
{
	struct value patch = value_object(), *meta = value_need_object(a, &patch, "metadata");

	value_set_str(a, meta, "uid", metadata_uid(a, claim));
	value_set(a, value_need_object(a, meta, "labels"), VOLUME_UNVERIFIED_LABEL, value_null());
	return patch;
}

struct value volume_holder_pod(struct arena *a, const char *name, const struct value *const *claims,
			       bool with_resources)
{
	struct value pod = volume_document_parse(a, BYTES_STR(holder_json)), volumes = value_list();
	struct value *container = value_at(value_path(&pod, "spec.containers"), 0);

	value_set_str(a, value_get(&pod, "metadata"), "name", name);
	value_set_str(a, value_get(&pod, "metadata"), "namespace",
		      metadata_namespace(a, claims[0]));
	if (!with_resources)
		value_remove(container, "resources");
	for (size_t i = 0; claims[i] != NULL; i++) {
		const char *path = arena_printf(a, "/claim-%zu", i);
		struct value volume = value_object(), use = value_object();
		bool block = volume_claim_is_block(claims[i]);

		value_set_str(a, &volume, "name", path + 1);
		value_set_str(a, value_need_object(a, &volume, "persistentVolumeClaim"),
			      "claimName", metadata_name(a, claims[i]));
		value_append(a, &volumes, volume);
		value_set_str(a, &use, "name", path + 1);
		value_set_str(a, &use, block ? "devicePath" : "mountPath", path);
		value_append(
			a, value_need_list(a, container, block ? "volumeDevices" : "volumeMounts"),
			use);
	}
	value_set(a, value_get(&pod, "spec"), "volumes", volumes);
	return pod;
}

/* A webhook may have added a sidecar. */
bool volume_pod_is_holder(const struct value *pod)
{
	VALUE_FOR(container, value_path(pod, "spec.containers"))
		if (value_is(value_get(container, "image"), HOLDER_IMAGE))
			return true;
	return false;
}

const char *volume_name_of_claim(struct arena *a, const struct value *pod, const char *claim)
{
	VALUE_FOR(volume, value_path(pod, "spec.volumes")) {
		const char *name = value_get_cstr(a, volume, "name");

		if (value_is(value_path(volume, "persistentVolumeClaim.claimName"), claim) ||
		    (value_get(volume, "ephemeral") != NULL &&
		     strcmp(arena_printf(a, "%s-%s", metadata_name(a, pod), name), claim) == 0))
			return name;
	}
	return NULL;
}

static bool is_about_volume(struct bytes annotation)
{
	static const char *const prefixes[] = { "pv.kubernetes.io/", "volume.kubernetes.io/",
						"volume.beta.kubernetes.io/",
						VOLUME_BACKUP_REQUEST_NOTE,
						VOLUME_BACKUP_STATUS_NOTE };

	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++)
		if (bytes_has_prefix(annotation, BYTES_STR(prefixes[i])))
			return true;
	return false;
}

struct value volume_claim_template(struct arena *a, const struct value *claim)
{
	static const char *const fields[] = { "accessModes", "resources", "storageClassName",
					      "volumeMode", "volumeAttributesClassName" };
	struct value made = value_object(), meta = value_object(), spec = value_object(),
		     kept = value_object();
	const struct value original = value_copy(a, claim), *notes = metadata_annotations(claim);

	for (size_t i = 0; i < value_member_count(notes); i++)
		if (!is_about_volume(member_key(value_member_at(notes, i))))
			value_set_key(a, &kept, member_key(value_member_at(notes, i)),
				      value_member_at(notes, i)->value);
	value_set(a, &meta, "annotations", kept);
	value_take(a, &meta, value_get(&original, "metadata"), "labels");
	if (volume_claim_is_unverified(claim))
		value_remove(value_get(&meta, "labels"), VOLUME_UNVERIFIED_LABEL);
	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		value_take(a, &spec, value_get(&original, "spec"), fields[i]);
	/* A device is copied whole, and may be larger than was requested. */
	if (volume_claim_is_block(claim) && value_path(claim, "status.capacity") != NULL)
		value_set(a, value_need_object(a, &spec, "resources"), "requests",
			  value_copy(a, value_path(claim, "status.capacity")));
	value_set(a, &made, "metadata", meta);
	value_set(a, &made, "spec", spec);
	return made;
}

bool volume_claim_continues(const struct value *claim, struct bytes uid)
{
	const struct bytes earlier = value_bytes(metadata_annotation(claim, VOLUME_FILLED_NOTE));

	return uid.len > 0 &&
	       (bytes_eq(metadata_uid_bytes(claim), uid) ||
		(earlier.len > 0 && memmem(earlier.data, earlier.len, uid.data, uid.len) != NULL));
}

struct bytes volume_class_name(const struct value *object)
{
	return value_bytes(metadata_annotation(object, "volume.beta.kubernetes.io/storage-class")
				   ?: value_path(object, "spec.storageClassName"));
}

static bool is_word(const struct value *note, const char *word)
{
	const struct bytes text = value_bytes(note);

	return text.len == strlen(word) &&
	       strncasecmp((const char *)text.data, word, text.len) == 0;
}

bool volume_backup_is_forbidden(const struct value *class)
{
	return is_word(metadata_annotation(class, VOLUME_BACKUP_NOTE), "never");
}

const struct value *volume_backup_setting(const struct value *claim, const struct value *class,
					  const char *key)
{
	const struct value *own = metadata_annotation(claim, key);

	return own != NULL || volume_backup_is_forbidden(class) ? own
								: metadata_annotation(class, key);
}

const char *volume_backup_schedule(struct arena *a, const struct value *claim,
				   const struct value *class)
{
	const struct value *note = volume_backup_setting(claim, class, VOLUME_BACKUP_NOTE);

	return note == NULL || is_word(note, "off") ? NULL : value_cstr(a, note);
}

/* The claim of an ephemeral volume has only scratch data. */
bool volume_backup_is_default(const struct value *claim, const struct value *class)
{
	return metadata_annotation(claim, VOLUME_BACKUP_NOTE) == NULL &&
	       metadata_annotation(class, VOLUME_BACKUP_NOTE) == NULL &&
	       (local_path_serves(class) ||
		value_is(value_get(class, "provisioner"), REPLICATED_DRIVER)) &&
	       !value_is(value_get(metadata_controller(claim), "kind"), "Pod");
}

/* [fields: unchecked] */
const char *volume_backup_expected(struct arena *a, const struct value *claim,
				   const struct value *class)
{
	struct value status;

	if (!volume_backup_is_default(claim, class))
		return volume_backup_schedule(a, claim, class);
	status = volume_document_get(a, claim, VOLUME_BACKUP_STATUS_NOTE);
	if (value_get(&status, "skipped") != NULL ||
	    (value_get(&status, "last") == NULL && value_get(&status, "problem") == NULL))
		return NULL;
	return VOLUME_BACKUP_DEFAULT;
}

bool volume_backup_is_overdue(const char *schedule, int64_t age_s)
{
	int64_t interval_ms;

	return !human_duration_parse(schedule, &interval_ms) ||
	       age_s > interval_ms / 1000 * 2 + OVERDUE_S;
}

/* [fields: unchecked] */
const char *volume_repository_machine(struct arena *a, const struct value *state)
{
	return value_cstr(a, value_get(state, "store") ?: value_get(state, "host"));
}

struct value volume_document_parse(struct arena *a, struct bytes text)
{
	struct value document = value_null();
	scoped_err struct err *e = text.len > 0 ? json_parse(a, text, &document) : NULL;

	if (e != NULL || document.type != VALUE_OBJECT)
		return value_object();
	json_numbers(&document);
	return document;
}

struct value volume_document_get(struct arena *a, const struct value *object, const char *note)
{
	return volume_document_parse(a, value_bytes(metadata_annotation(object, note)));
}

void volume_document_set(struct arena *a, struct value *object, const char *note,
			 const struct value *document)
{
	value_set_str(a,
		      value_need_object(a, value_need_object(a, object, "metadata"), "annotations"),
		      note, arena_json_text(a, document));
}
