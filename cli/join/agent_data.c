/* SPDX-License-Identifier: Apache-2.0 */
/* io: removes the files that an agent is known to make. Everything else may be data, and goes only on request. */
#include "cli/join/agent_data.h"

#include <errno.h>
#include <fnmatch.h>
#include <unistd.h>

#include "agent/node/preflight/preflight.h"
#include "agent/storage/backups/files.h"
#include "agent/storage/disk/mount.h"
#include "agent/storage/disk/remove.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "api/machinery/tripod/local_path.h"
#include "api/machinery/tripod/loss.h"
#include "api/machinery/tripod/replicated.h"
#include "base/os/directory.h"
#include "base/os/file.h"
#include "daemon/client/terminal.h"

/* Marks a configured directory for later calls, which find no configuration. */
#define VOLUMES_MARK ".has-volumes"

/* What an agent makes in its directory. `archives` and `seccomp` have the files of users. */
static const char *const own_names[] = {
	"agent.crashes",
	"agent.format",
	"bgp",
	"check.sock",
	"cri",
	"cri-access",
	"devices",
	"fencing",
	"images",
	"images.sock",
	"ingress",
	"logs",
	"masters",
	"memory-reserved",
	"network",
	"pods",
	"restart-ordered",
	"restart-pending",
	"runtime",
	"settings.json",
	"settings-earlier.json",
	"settings-revert.json",
	"volume-tasks",
	PREFLIGHT_PREFIX "??????",
};

/* Also the temporary file of a file_replace that was interrupted. */
static bool has_own_name(struct arena *a, const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(own_names); i++) {
		if (fnmatch(own_names[i], name, 0) == 0 ||
		    fnmatch(arena_printf(a, "%s.*.tmp", own_names[i]), name, 0) == 0)
			return true;
	}
	return false;
}

static bool is_within(struct arena *a, const char *path, const char *directory)
{
	scoped_free char *inner = realpath(path, NULL);
	scoped_free char *outer = realpath(directory, NULL);

	return inner != NULL && outer != NULL &&
	       bytes_has_prefix(BYTES_STR(arena_printf(a, "%s/", inner)),
				BYTES_STR(arena_printf(a, "%s/", outer)));
}

static bool has_default_name(const char *name)
{
	return strcmp(name, LOCAL_PATH_CLASS) == 0 || strcmp(name, REPLICATED_CLASS) == 0 ||
	       strncmp(name, "pvc-", 4) == 0;
}

/* For an entry of the agent's directory. [fields: unchecked] */
static bool has_volumes(struct installation *m, const char *name)
{
	static const char *const keys[] = { "localPath", "replicatedStorage" };

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		const char *configured = "";

		err_free(installation_text(m, INSTALLATION_AGENT, keys[i], &configured));
		if (configured[0] != '\0' && configured[0] != '/')
			configured = installation_config(m, "%s", configured);
		if (is_within(&m->arena, configured, installation_data(m, "agent/%s", name)))
			return true;
	}
	return has_default_name(name) ||
	       access(installation_data(m, "agent/%s/" VOLUMES_MARK, name), F_OK) == 0;
}

static bool may_hold_data(struct installation *m, const char *name)
{
	return !has_own_name(&m->arena, name) || has_volumes(m, name);
}

static void warn_of_entries(struct arena *a, const char *path)
{
	scoped_dir *dir = opendir(path);

	if (dir == NULL)
		progress("warning: this erases %s", terminal_printable(a, path));
	DIR_FOR(d, dir) {
		if (d->d_name[0] != '.')
			progress("warning: this erases %s/%s", path,
				 terminal_printable(a, d->d_name));
	}
}

void agent_data_warn_of_volumes(struct installation *m)
{
	scoped_dir *dir = opendir(installation_data(m, "agent"));

	DIR_FOR(d, dir) {
		if (d->d_name[0] != '.' && may_hold_data(m, d->d_name))
			warn_of_entries(&m->arena, installation_data(m, "agent/%s", d->d_name));
	}
}

/*
 * The masters have confirmed that this machine leaves, so they have the originals. After a mere reset, these
 * may be the last backups of the cluster.
 */
static struct err *remove_cluster_backups(struct installation *m)
{
	const char *root = installation_data(m, "agent/" BACKUP_STORE_PATH);

	if (strcmp(installation_removal(m), REMOVAL_LEFT) != 0)
		return NULL;
	TRY(disk_remove(arena_printf(&m->arena, "%s/" BACKUP_STORE_READERS, root)));
	TRY(disk_remove(arena_printf(&m->arena, "%s/" BACKUP_STORE_CLUSTER, root)));
	return stored_drafts_remove(root);
}

static struct err *remove_data(struct installation *m, const char *name, bool is_requested)
{
	const char *path = installation_data(m, "agent/%s", name);
	scoped_err struct err *use = disk_require_unbound(path);
	const struct loss loss = { LOSS_OF_DATA, is_requested ? LOSS_REQUESTED : LOSS_IMPLIED,
				   .is_in_use = use != NULL && use->code == ERR_CONFLICT };

	if (loss_judge(&loss) == LOSS_ALLOWED)
		return disk_remove(path);
	if (is_requested && loss.is_in_use)
		return err_new(ERR_CONFLICT, "cannot remove '%s': %s", path, use->message);
	if (!loss.is_in_use && rmdir(path) == 0)
		return NULL;
	if (strcmp(name, BACKUP_STORE_PATH) == 0) {
		progress("the backups of other machines are kept in %s; the cluster finds them if "
			 "this machine joins it again under its name",
			 path);
		return NULL;
	}
	if (!has_volumes(m, name)) {
		progress("%s is kept, since it may hold data", terminal_printable(&m->arena, path));
		return NULL;
	}
	progress("volumes are kept in %s; their claims find them if this machine joins the cluster "
		 "again under its name",
		 path);
	if (has_default_name(name))
		return NULL;
	return file_write(arena_printf(&m->arena, "%s/" VOLUMES_MARK, path), BYTES_STR(""), 0600);
}

struct err *agent_data_remove(struct installation *m, bool delete_volumes)
{
	const char *path = installation_data(m, "agent");
	struct value volumes = value_list();
	scoped_dir *dir = opendir(path);

	if (dir == NULL && errno != ENOENT && errno != ENOTDIR)
		return err_errno(errno, "cannot read %s", path);
	if (dir != NULL)
		TRY(remove_cluster_backups(m));
	DIR_FOR(d, dir) {
		if (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0)
			continue;
		if (may_hold_data(m, d->d_name))
			value_append(&m->arena, &volumes,
				     value_str(arena_strdup(&m->arena, d->d_name)));
		else
			TRY(disk_remove_at(dirfd(dir), d->d_name));
	}
	/* Last, since other mount namespaces keep the mounts of pods until their mount points go. */
	VALUE_FOR(name, &volumes)
		TRY(remove_data(m, value_cstr(&m->arena, name), delete_volumes));
	if (dir == NULL || delete_volumes)
		return disk_remove(path);
	(void)!rmdir(path);
	return NULL;
}
