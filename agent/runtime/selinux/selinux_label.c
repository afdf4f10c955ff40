/* SPDX-License-Identifier: Apache-2.0 */
/* step: see selinux_label.h. Labels are those of go-selinux, which container runtimes use; what is mounted
 * with a label is kubelet's decision (pkg/volume/util/selinux.go). */
#include "agent/runtime/selinux/selinux_label.h"

#include "api/machinery/metadata.h"

#define CATEGORIES 1024

enum part { USER, ROLE, TYPE, LEVEL, PARTS };

/* ---- the policy ---- */

/* The quoted value of a line `key = "value"`; "" = there is none. */
static const char *read_context(struct arena *a, const char *text, const char *key)
{
	size_t len = strlen(key);

	for (const char *line = text; line != NULL;) {
		const char *p = line + strspn(line, " \t"), *end = strchr(line, '\n');

		if (strncmp(p, key, len) == 0 && strspn(p + len, " \t=\"") > 0) {
			p += len + strspn(p + len, " \t=\"");
			return arena_strndup(a, p, strcspn(p, "\"\n"));
		}
		line = end == NULL ? NULL : end + 1;
	}
	return "";
}

struct selinux_policy selinux_policy_read(struct arena *a, struct bytes text)
{
	const char *copy = arena_text(a, text);
	struct selinux_policy p = { .process = read_context(a, copy, "process"),
				    .file = read_context(a, copy, "file") };

	if (p.process[0] == '\0' || p.file[0] == '\0')
		p.process = p.file = "";
	return p;
}

/* ---- labels ---- */

static void split_label(struct arena *a, const char *label, const char *parts[PARTS])
{
	for (int i = USER; i < PARTS; i++) {
		/* The level contains colons. */
		size_t len = i == LEVEL ? strlen(label) : strcspn(label, ":");

		parts[i] = arena_strndup(a, label, len);
		label += len + (label[len] == ':');
	}
}

static const char *join_label(struct arena *a, const char *const parts[PARTS])
{
	return arena_printf(a, "%s:%s:%s:%s", parts[USER], parts[ROLE], parts[TYPE], parts[LEVEL]);
}

/* Two different categories, from the pod's uid. */
static const char *make_level(struct arena *a, const struct value *pod)
{
	struct bytes uid = metadata_uid_bytes(pod);
	uint64_t hash = UINT64_C(0xcbf29ce484222325);
	unsigned first, second;

	for (size_t i = 0; i < uid.len; i++)
		hash = (hash ^ uid.data[i]) * UINT64_C(0x100000001b3);
	hash ^= hash >> 32;
	first = (unsigned)(hash % CATEGORIES);
	second = (unsigned)(hash / CATEGORIES % (CATEGORIES - 1));
	second += second >= first;
	return arena_printf(a, "s0:c%u,c%u", min(first, second), max(first, second));
}

static const struct value *find_options(const struct value *pod, const struct value *container)
{
	const struct value *own = value_path(container, "securityContext.seLinuxOptions");

	return own != NULL ? own : value_path(pod, "spec.securityContext.seLinuxOptions");
}

struct selinux_labels selinux_container_labels(struct arena *a, const struct selinux_policy *policy,
					       const struct value *pod,
					       const struct value *container)
{
	static const char *const names[PARTS] = { "user", "role", "type", "level" };
	const struct value *options = find_options(pod, container);
	const char *process[PARTS], *file[PARTS];
	struct selinux_labels none = { .process = "", .file = "" };

	if (policy == NULL || policy->process[0] == '\0' || value_empty(options))
		return none;
	split_label(a, policy->process, process);
	split_label(a, policy->file, file);
	process[LEVEL] = file[LEVEL] = make_level(a, pod);
	for (int i = USER; i < PARTS; i++) {
		const struct value *option = value_get(options, names[i]);

		if (value_empty(option))
			continue;
		process[i] = value_cstr(a, option);
		if (i == USER || i == LEVEL) /* Role and type of files are the policy's. */
			file[i] = process[i];
	}
	return (struct selinux_labels){ .process = value_true(value_path(
							   container, "securityContext.privileged"))
							   ? ""
							   : join_label(a, process),
					.file = join_label(a, file) };
}

/* ---- volumes ---- */

static bool mounts_volume(const struct value *container, const char *volume)
{
	VALUE_FOR(mount, value_get(container, "volumeMounts"))
		if (value_is(value_get(mount, "name"), volume))
			return true;
	return false;
}

/* The label of the volume's containers: "" = none has one. *ret_other: a different one, or NULL. */
static const char *find_label(struct arena *a, const struct selinux_policy *policy,
			      const struct value *pod, const char *volume, const char **ret_other)
{
	static const char *const lists[] = { "spec.initContainers", "spec.containers" };
	const char *found = "";

	*ret_other = NULL;
	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *list = value_path(pod, lists[l]);

		VALUE_FOR(c, list) {
			const char *label = selinux_container_labels(a, policy, pod, c).file;

			if (label[0] == '\0' || !mounts_volume(c, volume))
				continue;
			if (found[0] != '\0' && strcmp(found, label) != 0)
				*ret_other = label;
			else
				found = label;
		}
	}
	return found;
}

static bool wants_mount_option(const struct selinux_policy *policy, const struct value *pod,
			       const struct value *modes)
{
	const struct value *own = value_path(pod, "spec.securityContext.seLinuxChangePolicy");

	if (value_count(modes) == 0)
		return false;
	if (value_count(modes) == 1 && value_is(value_at(modes, 0), "ReadWriteOncePod"))
		return true;
	return own != NULL ? value_is(own, "MountOption") : policy != NULL && policy->mounts_all;
}

struct err *selinux_volume_decide(struct arena *a, const struct selinux_policy *policy,
				  const struct value *pod, const char *volume,
				  const struct value *modes, bool can_mount,
				  struct selinux_volume *ret)
{
	bool by_mount = can_mount && wants_mount_option(policy, pod, modes);
	const char *label, *other;

	*ret = (struct selinux_volume){ .context = "", .recursive = "" };
	label = find_label(a, policy, pod, volume, &other);
	if (by_mount && other != NULL)
		return err_new(ERR_INVALID, "multiple SELinux labels found: %s, %s", label, other);
	by_mount =
		by_mount &&
		!value_is(value_path(pod, "spec.securityContext.seLinuxChangePolicy"), "Recursive");
	if (by_mount)
		ret->context = label;
	else
		ret->recursive = label;
	return NULL;
}

const char *selinux_mount_option(struct arena *a, const char *context)
{
	return arena_printf(a, "context=\"%s\"", context);
}
