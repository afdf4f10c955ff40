/* SPDX-License-Identifier: Apache-2.0 */
/* step: see flex_protocol.h. */
#include "agent/storage/volume/flex/flex_protocol.h"

#include <strings.h>

#include "api/machinery/codec/json.h"

struct err *flex_program(struct arena *a, const char *driver, const char **ret)
{
	char *directory = arena_strdup(a, driver);
	const char *name = driver;

	for (size_t i = 0; driver[i] != '\0'; i++) {
		if (driver[i] != '/')
			continue;
		directory[i] = '~';
		name = driver + i + 1;
	}
	if (driver[0] == '.' || name[0] == '.' || name[0] == '\0' || strchr(driver, '~') != NULL)
		return err_new(ERR_INVALID, "\"%s\" is not the name of a FlexVolume driver",
			       driver);
	*ret = arena_printf(a, FLEX_DRIVERS "/%s/%s", directory, name);
	return NULL;
}

static void add_pod_options(struct arena *a, struct value *options, const struct flex_volume *v)
{
	static const char *const fields[][2] = {
		{ "kubernetes.io/pod.name", "metadata.name" },
		{ "kubernetes.io/pod.namespace", "metadata.namespace" },
		{ "kubernetes.io/pod.uid", "metadata.uid" },
		{ "kubernetes.io/serviceAccount.name", "spec.serviceAccountName" },
	};
	const struct value *group = value_path(v->pod, "spec.securityContext.fsGroup");

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		value_set_str(a, options, fields[i][0],
			      value_cstr(a, value_path(v->pod, fields[i][1])));
	if (group != NULL)
		value_set_str(a, options, "kubernetes.io/mounterArgs.FsGroup",
			      arena_printf(a, "%lld", (long long)value_integer(group)));
	/* json_write encodes the bytes in base64, as drivers expect. */
	for (size_t i = 0; i < value_member_count(v->secret); i++) {
		const struct member *m = value_member_at(v->secret, i);

		value_set(a, options,
			  arena_printf(a, "kubernetes.io/secret/%.*s", (int)m->key_len, m->key),
			  m->value);
	}
}

const char *flex_options(struct arena *a, const struct flex_volume *v, bool for_mount)
{
	const struct value *own = value_get(v->source, "options");
	struct value options = own != NULL ? value_copy(a, own) : value_object();

	value_set_str(a, &options, "kubernetes.io/fsType", value_get_cstr(a, v->source, "fsType"));
	value_set_str(a, &options, "kubernetes.io/readwrite", v->read_only ? "ro" : "rw");
	value_set_str(a, &options, "kubernetes.io/pvOrVolumeName", v->name);
	if (for_mount)
		add_pod_options(a, &options, v);
	value_sort(&options);
	return arena_json_text(a, &options);
}

/* Go ignores the case of keys, and drivers rely on that: "Capabilities". */
static const struct value *get_any_case(const struct value *object, const char *key)
{
	for (size_t i = 0; i < value_member_count(object) && object->type == VALUE_OBJECT; i++) {
		const struct member *m = value_member_at(object, i);

		if (m->key_len == strlen(key) && strncasecmp(m->key, key, m->key_len) == 0)
			return &m->value;
	}
	return NULL;
}

static bool has_capability(const struct value *answer, const char *name)
{
	const struct value *v = get_any_case(get_any_case(answer, "capabilities"), name);

	return v == NULL || v->type == VALUE_NULL || value_true(v);
}

struct err *flex_answer_read(struct arena *a, const char *call, struct bytes output,
			     int exit_status, struct flex_answer *ret)
{
	struct value answer;
	scoped_err struct err *e = json_parse(a, output, &answer);
	const char *status;

	/* The output is not shown: a script that traces its commands prints the Secret. */
	if (e != NULL)
		return err_new(ERR_IO, "%s command ended with status %d and printed %s", call,
			       exit_status, output.len == 0 ? "nothing" : "other text than JSON");
	status = value_cstr(a, get_any_case(&answer, "status"));
	*ret = (struct flex_answer){
		.is_supported = strcmp(status, "Not supported") != 0,
		.device = value_cstr(a, get_any_case(&answer, "device")),
		.capabilities = { .attach = has_capability(&answer, "attach"),
				  .selinux_relabel = has_capability(&answer, "selinuxRelabel"),
				  .fs_group = has_capability(&answer, "fsGroup"),
				  .requires_fs_resize =
					  has_capability(&answer, "requiresFSResize") },
	};
	if (!ret->is_supported)
		return NULL;
	if (strcmp(status, "Success") != 0)
		return err_new(ERR_IO, "%s command failed, status: %s, reason: %s", call, status,
			       value_cstr(a, get_any_case(&answer, "message")));
	if (exit_status != 0)
		return err_new(ERR_IO, "%s command ended with status %d", call, exit_status);
	return NULL;
}
