/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a change of the back end. To the pods it looks like a reboot of the node.
 *
 * The link <dir>/cri leads to the socket of the runtime that has the node's containers; without it the
 * built-in runtime has them. It changes only after these have ended, so an interrupted change repeats.
 */
#include <errno.h>
#include <limits.h>
#include <unistd.h>

#include "agent/runtime/cri/cri_impl.h"
#include "agent/storage/disk/remove.h"
#include "agent/runtime/sandbox.h"
#include "base/os/directory.h"

/* CRI-O would wait for those of each sandbox until the call's deadline. */
static struct err *kill_containers(struct arena *a, const char *socket, const char *node)
{
	Cri__Containers *list = NULL;

	TRY(cri_ask_now(a, socket, CRI_LIST_CONTAINERS,
			cri_select_containers(a, CRI_LABEL_NODE, node), &list));
	for (size_t i = 0; i < list->n_items; i++) {
		Cri__StopRequest request = CRI__STOP_REQUEST__INIT;

		request.id = list->items[i]->id;
		if (list->items[i]->state == CRI__CONTAINER_STATE__RUNNING)
			TRY(cri_ask_now(a, socket, CRI_KILL, &request, NULL));
	}
	return NULL;
}

static struct err *remove_sandboxes(struct arena *a, const char *socket, const char *node)
{
	Cri__Sandboxes *list = NULL;

	TRY(kill_containers(a, socket, node));
	TRY(cri_ask_now(a, socket, CRI_LIST_SANDBOXES, cri_select_sandboxes(a, node), &list));
	for (size_t i = 0; i < list->n_items; i++) {
		Cri__Id request = CRI__ID__INIT;

		request.id = list->items[i]->id;
		TRY(cri_ask_now(a, socket, CRI_STOP_SANDBOX, &request, NULL));
		TRY(cri_ask_now(a, socket, CRI_REMOVE_SANDBOX, &request, NULL));
	}
	return NULL;
}

static struct err *end_pod(const struct cri_config *c, const struct cgroup_layout *cgroups,
			   const char *uid)
{
	scoped_arena a = { 0 };
	const struct runtime_sandbox s = { .dir = arena_printf(&a, "%s/pods/%s/sandbox", c->dir,
							       uid) };

	TRY(cgroup_remove(cgroups, arena_printf(&a, "%s/pod%s", c->cgroup, uid)));
	TRY(cgroup_remove(cgroups, arena_printf(&a, "%s/besteffort/pod%s", c->cgroup, uid)));
	unlink(arena_printf(&a, "%s/net", s.dir)); /* If it is a link. */
	return sandbox_drop(&s);
}

static struct err *end_pods(struct arena *a, const struct cri_config *c)
{
	struct cgroup_layout cgroups;
	struct err *e = cgroup_layout_read(&cgroups);
	scoped_dir *pods = opendir(arena_printf(a, "%s/pods", c->dir));
	const struct dirent *entry;

	while (e == NULL && pods != NULL && (entry = readdir(pods)) != NULL)
		if (entry->d_name[0] != '.')
			e = end_pod(c, &cgroups, entry->d_name);
	if (e != NULL || c->socket == NULL)
		return e;
	return disk_remove(arena_printf(a, "%s/runtime", c->dir));
}

static bool is_same_socket(const char *one, const char *other)
{
	scoped_free char *a = realpath(one, NULL);
	scoped_free char *b = realpath(other, NULL);

	return strcmp(a != NULL ? a : one, b != NULL ? b : other) == 0;
}

struct err *cri_switch(const struct cri_config *config)
{
	scoped_arena a = { 0 };
	const char *link = arena_printf(&a, "%s/cri", config->dir);
	char former[PATH_MAX] = "";

	if (readlink(link, former, sizeof(former) - 1) < 0 && errno != ENOENT)
		return err_errno(errno, "cannot read %s", link);
	if (is_same_socket(former, config->socket != NULL ? config->socket : ""))
		return NULL;
	if (former[0] != '\0')
		TRY(err_wrap(remove_sandboxes(&a, former, config->node),
			     "cannot remove the node's pods from the runtime at %s (start it, or "
			     "delete %s if it runs none)",
			     former, link));
	TRY(end_pods(&a, config));
	unlink(link);
	if (config->socket != NULL && symlink(config->socket, link) != 0)
		return err_errno(errno, "cannot make %s", link);
	return NULL;
}
