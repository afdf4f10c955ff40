/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: resolves users and groups as the API defines them (runAsUser, runAsGroup,
 * supplementalGroups, fsGroup, supplementalGroupsPolicy), with the image's "User" as default. Names
 * are looked up in the image's own files, which are opened with the root file system as root, so
 * that links in an image cannot lead outside.
 */
#include <stdio.h>
#include <unistd.h>

#include "agent/storage/disk/inside.h"
#include "agent/pod/user.h"
#include "agent/runtime/oci_spec.h"
#include "api/machinery/metadata.h"
#include "base/cause/cause.h"

#define FILE_BYTES_MAX (16 * 1024 * 1024)

static FILE *open_image_file(const char *rootfs, const char *path)
{
	int64_t size = 0;
	int fd = disk_open_inside(rootfs, path, &size);

	if (fd >= 0 && size <= FILE_BYTES_MAX)
		return fdopen(fd, "r");
	if (fd >= 0)
		close(fd);
	return NULL;
}

/* The lines of /etc/passwd or /etc/group. */
struct table {
	FILE *file; /* NULL = the image has none. */
	char *line;
	size_t cap;
	char *field[4];
};

static void table_close(struct table *t)
{
	if (t->file != NULL)
		fclose(t->file);
	free(t->line);
}
#define scoped_table __attribute__((cleanup(table_close))) struct table

static bool parse_id(const char *text, uint32_t *ret)
{
	size_t len = strspn(text, "0123456789");

	if (len == 0 || text[len] != '\0' || strtoull(text, NULL, 10) > UINT32_MAX - 1)
		return false;
	*ret = (uint32_t)strtoul(text, NULL, 10);
	return true;
}

/* Reads the next line that has an id in its third field. Missing fields are "". */
static bool table_next(struct table *t, uint32_t *ret_id)
{
	while (t->file != NULL && getline(&t->line, &t->cap, t->file) > 0) {
		char *rest = t->line + strspn(t->line, " \t");

		rest[strcspn(rest, "\r\n")] = '\0';
		for (size_t i = 0; i < ARRAY_SIZE(t->field); i++) {
			t->field[i] = rest;
			rest = strchrnul(rest, ':');
			if (*rest == ':')
				*rest++ = '\0';
		}
		if (t->field[0][0] != '#' && parse_id(t->field[2], ret_id))
			return true;
	}
	return false;
}

/* Finds a user by name or, with NULL, by u->uid. Sets its ids and copies its name. */
static bool find_user(const char *rootfs, const char *name, struct container_user *u,
		      char ret_name[64])
{
	scoped_table t = { .file = open_image_file(rootfs, "/etc/passwd") };
	uint32_t uid;

	while (table_next(&t, &uid)) {
		if ((name != NULL ? strcmp(t.field[0], name) != 0 : uid != u->uid) ||
		    !parse_id(t.field[3], &u->gid))
			continue;
		u->uid = uid;
		snprintf(ret_name, 64, "%s", t.field[0]);
		return true;
	}
	return false;
}

static bool find_group(const char *rootfs, const char *name, uint32_t *ret_gid)
{
	scoped_table t = { .file = open_image_file(rootfs, "/etc/group") };

	while (table_next(&t, ret_gid))
		if (strcmp(t.field[0], name) == 0)
			return true;
	return false;
}

/* Keeps the groups sorted, as containerd reports them. */
struct err *container_user_add_group(struct container_user *u, uint32_t gid)
{
	size_t at = 0;

	while (at < u->group_count && u->groups[at] < gid)
		at++;
	if (at < u->group_count && u->groups[at] == gid)
		return NULL;
	if (u->group_count == ARRAY_SIZE(u->groups))
		return err_new(ERR_TOO_LARGE, "more than %zu supplementary groups",
			       ARRAY_SIZE(u->groups));
	memmove(u->groups + at + 1, u->groups + at, (u->group_count++ - at) * sizeof(gid));
	u->groups[at] = gid;
	return NULL;
}

/* Adds the groups of the image's /etc/group that have the user as a member. */
static struct err *add_member_groups(const char *rootfs, const char *user, struct container_user *u)
{
	scoped_table t = { .file = open_image_file(rootfs, "/etc/group") };
	uint32_t gid;

	while (table_next(&t, &gid)) {
		char *save = NULL;

		for (char *m = strtok_r(t.field[3], ", ", &save); m != NULL;
		     m = strtok_r(NULL, ", ", &save))
			if (strcmp(m, user) == 0)
				TRY(container_user_add_group(u, gid));
	}
	return NULL;
}

static struct err *resolve_image_user(const char *text, const char *rootfs,
				      struct container_user *u, char name[64])
{
	char user[256], *group;

	snprintf(user, sizeof(user), "%s", text);
	group = strchr(user, ':');
	if (group != NULL)
		*group++ = '\0';
	if (user[0] == '\0' || parse_id(user, &u->uid))
		find_user(rootfs, NULL, u, name);
	else if (find_user(rootfs, user, u, name))
		snprintf(u->name, sizeof(u->name), "%.63s", user);
	else
		return err_new(ERR_INVALID,
			       "unable to find user %s: no matching entries in passwd file", user);
	if (group == NULL || group[0] == '\0' || parse_id(group, &u->gid) ||
	    find_group(rootfs, group, &u->gid))
		return NULL;
	return err_new(ERR_INVALID, "unable to find group %s: no matching entries in group file",
		       group);
}

static struct err *add_pod_groups(const struct value *context, struct container_user *u)
{
	const struct value *fs_group = value_get(context, "fsGroup");

	VALUE_FOR(group, value_get(context, "supplementalGroups"))
		TRY(container_user_add_group(u, (uint32_t)value_integer(group)));
	if (fs_group != NULL)
		TRY(container_user_add_group(u, (uint32_t)value_integer(fs_group)));
	return NULL;
}

struct err *container_user_unresolved(const struct value *pod, const struct value *container,
				      const char *image_user, struct container_user *ret)
{
	const struct value *run_as_user = oci_security(pod, container, "runAsUser");

	*ret = (struct container_user){ .uid = (uint32_t)value_integer(run_as_user) };
	if (run_as_user == NULL && image_user[0] != '\0' && !parse_id(image_user, &ret->uid)) {
		ret->uid = UINT32_MAX;
		snprintf(ret->name, sizeof(ret->name), "%s", image_user);
	}
	return add_pod_groups(value_path(pod, "spec.securityContext"), ret);
}

struct err *container_user(const struct value *pod, const struct value *container,
			   const char *image_user, const char *rootfs, struct container_user *ret)
{
	const struct value *run_as_user = oci_security(pod, container, "runAsUser");
	const struct value *run_as_group = oci_security(pod, container, "runAsGroup");
	const struct value *context = value_path(pod, "spec.securityContext");
	struct container_user u = { 0 };
	char name[64] = "";

	if (run_as_user != NULL) {
		u.uid = (uint32_t)value_integer(run_as_user);
		find_user(rootfs, NULL, &u, name);
	} else
		TRY(resolve_image_user(image_user, rootfs, &u, name));
	if (run_as_group != NULL)
		u.gid = (uint32_t)value_integer(run_as_group);
	/* KEP-3619: Strict ignores the groups of the image. */
	if (name[0] != '\0' && !value_is(value_get(context, "supplementalGroupsPolicy"), "Strict"))
		TRY(add_member_groups(rootfs, name, &u));
	TRY(add_pod_groups(context, &u));
	/* Like containerd: with runAsGroup, the user's primary group becomes a supplementary
	 * one. */
	TRY(container_user_add_group(&u, u.gid));
	*ret = u;
	return NULL;
}

struct err *container_user_check(const struct value *pod, const struct value *container,
				 const char *image_user, const struct container_user *user)
{
	const struct value *run_as_user = oci_security(pod, container, "runAsUser");
	struct bytes pod_name = metadata_name_bytes(pod);
	struct bytes ns = metadata_namespace_bytes(pod);
	struct bytes name = value_get_bytes(container, "name");
	struct bytes uid = metadata_uid_bytes(pod);

	if (!value_true(oci_security(pod, container, "runAsNonRoot")))
		return NULL;
	if (run_as_user != NULL && value_integer(run_as_user) == 0)
		return err_because(CAUSE(RootForbidden),
				   err_new(ERR_INVALID,
					   "container's runAsUser breaks non-root policy (pod: "
					   "\"%.*s_%.*s(%.*s)\", container: %.*s)",
					   BYTES_ARGS(pod_name), BYTES_ARGS(ns), BYTES_ARGS(uid),
					   BYTES_ARGS(name)));
	if (run_as_user != NULL)
		return NULL;
	if (user->name[0] != '\0' && user->uid != 0)
		return err_because(
			CAUSE(RootForbidden),
			err_new(ERR_INVALID,
				"container has runAsNonRoot and image has non-numeric user (%s), "
				"cannot verify user is non-root (pod: \"%.*s_%.*s(%.*s)\", "
				"container: %.*s)",
				user->name, BYTES_ARGS(pod_name), BYTES_ARGS(ns), BYTES_ARGS(uid),
				BYTES_ARGS(name)));
	if (user->uid == 0)
		return err_because(
			CAUSE(RootForbidden),
			err_new(ERR_INVALID,
				"container has runAsNonRoot and image will run as root (pod: "
				"\"%.*s_%.*s(%.*s)\", container: %.*s)",
				BYTES_ARGS(pod_name), BYTES_ARGS(ns), BYTES_ARGS(uid),
				BYTES_ARGS(name)));
	return NULL;
}
