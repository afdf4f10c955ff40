/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod reset` removes everything that Tripod made on this machine.
 *
 *   daemons -> containers, mounts, control groups -> tables, routes, links, addresses -> files
 *
 * Each step ignores what does not exist, so that a second call completes an interrupted one. Volumes
 * are unmounted first and their content stays: nothing is removed behind a mount.
 */
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <ftw.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/runtime/cri/cri.h"
#include "agent/storage/disk/remove.h"
#include "agent/network/firewall.h"
#include "agent/network/firewall_listing.h"
#include "agent/network/nft.h"
#include "agent/network/pod/cni.h"
#include "agent/network/pod/cni_dir.h"
#include "agent/network/pod/leases.h"
#include "agent/network/pod/link_state.h"
#include "agent/network/pod/routes.h"
#include "agent/network/wireguard/wireguard.h"
#include "agent/node/preflight/preflight.h"
#include "agent/storage/replicated/replicated.h"
#include "agent/node/shutdown/logind.h"
#include "agent/storage/volume/flex/flex.h"
#include "agent/storage/volume/kubelet_paths.h"
#include "base/os/directory.h"
#include "base/os/program.h"
#include "cli/backups/machine.h"
#include "cli/check/check.h"
#include "cli/host/host.h"
#include "cli/host/options.h"
#include "cli/join/agent_data.h"
#include "cli/join/reset.h"
#include "daemon/address/source.h"
#include "daemon/config/config.h"
#include "net/link/link_change.h"
#include "cli/grammar/confirm.h"
#include "daemon/client/terminal.h"
#include "store/repair/repair.h"
#include "store/state.h"
#include "workers/order/upgrade.h"

/* The kernel of a node without IPv6 addresses may lack IPv6. */
static struct err *remove_rules(bool v6)
{
	/* Deleting a table that does not exist would be an error. */
	static const char v4_rules[] = "add table ip tripod\ndelete table ip tripod\n"
				       "add table ip tripod_policy\ndelete table ip tripod_policy\n"
				       "add table ip tripod_reach\ndelete table ip tripod_reach\n"
				       "add table bridge tripod\ndelete table bridge tripod\n"
				       "add table bridge tripod_sources\n"
				       "delete table bridge tripod_sources\n",
			  v6_rules[] =
				  "add table ip6 tripod\ndelete table ip6 tripod\n"
				  "add table ip6 tripod_policy\ndelete table ip6 tripod_policy\n"
				  "add table ip6 tripod_reach\ndelete table ip6 tripod_reach\n";
	struct nft *nft = nft_new(NULL);
	struct err *e = nft_now(nft, BYTES_STR(v4_rules));

	if (e == NULL && v6)
		e = nft_now(nft, BYTES_STR(v6_rules));
	nft_free(nft);
	return err_wrap(e, "cannot remove the nftables tables");
}

/* The agent adds its rule only to chains that drop, so most are not there. */
static void remove_iptables_rules(bool v6, bool legacy)
{
	scoped_free char *program = firewall_find_program(v6, legacy);

	for (size_t i = 0; program != NULL && i < FIREWALL_CHAINS; i++) {
		const char *const argv[] = {
			program, "-w", "-D", firewall_chains[i], FIREWALL_RULE_ARGUMENTS, NULL
		};

		err_free(program_check(argv, 30000)); /* With -w it waits for a lock. */
	}
}

/* NULL or "": none. */
static void remove_from_lo(const char *address)
{
	if (address != NULL)
		err_free(link_change_loopback(address, true));
}

/*
 * Other clusters have a bridge of the same name. It is theirs if no pod of this node has had an
 * address in its networks. That cannot be told if another CNI configuration assigns the addresses.
 */
static bool is_bridge_foreign(struct config_agent *c)
{
	const char *leases = arena_printf(&c->arena, "%s/network/addresses/tripod", c->dir);
	bool has_address = false;

	if (config_is_external(c->cni) || c->cni_conf != NULL)
		return false;
	for (const struct preflight_address *i = preflight_list_addresses(&c->arena); i != NULL;
	     i = i->next) {
		if (strcmp(i->device, CNI_BRIDGE) != 0 || ip_is_link_local(&i->cidr.ip))
			continue;
		if (leases_have_used(leases, &i->cidr))
			return false;
		has_address = true;
	}
	return has_address;
}

static struct err *remove_links(struct config_agent *c)
{
	struct route_state state;

	if (is_bridge_foreign(c))
		progress("warning: the bridge " CNI_BRIDGE
			 " stays, since another network has made it");
	else
		TRY(link_change_apply(
			(struct link_change){ LINK_DEVICE, CNI_BRIDGE, .remove = true }));
	TRY(link_change_apply((struct link_change){ LINK_DEVICE, ROUTES_VXLAN, .remove = true }));
	TRY(link_state_read(&(struct map){ 0 }, &c->arena, &state));
	for (size_t i = 0; i < state.route_count; i++)
		TRY(link_change_apply((struct link_change){ LINK_ROUTE, .remove = true,
							    .to = state.routes[i].to,
							    .protocol = ROUTES_PROTOCOL }));
	remove_from_lo(c->cluster_dns);
	return NULL;
}

/* Is the directory "<namespace>_<pod>_<uid>" that of a pod of this node? */
static bool is_own_log(const char *agent_dir, const char *name)
{
	const char *uid = strrchr(name, '_');
	scoped_free char *pod = NULL;

	if (uid == NULL)
		return false;
	pod = mem_printf("%s/pods/%s", agent_dir, uid + 1);
	return access(pod, F_OK) == 0;
}

/* Below /var/log, which other programs use as well. */
static struct err *remove_pod_logs(const char *agent_dir, const char *logs)
{
	static const char *const directories[] = { "pods", "containers" };

	for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
		scoped_free char *path = mem_printf("%s/%s", logs, directories[i]);
		scoped_dir *dir = opendir(path);

		DIR_FOR(d, dir) {
			/* The links of the second directory lead nowhere after the first. */
			if (i == 0 ? is_own_log(agent_dir, d->d_name)
				   : d->d_type == DT_LNK &&
					     faccessat(dirfd(dir), d->d_name, F_OK, 0) != 0)
				TRY(disk_remove_at(dirfd(dir), d->d_name));
		}
		(void)!rmdir(path);
	}
	return NULL;
}

/* Files stay, with the directories above them: they may be those of a volume. */
static int remove_if_empty(const char *path, const struct stat *st, int type, struct FTW *at)
{
	const char *name = path + at->base;

	if (at->level > 2 && strstr(path, "/kubernetes.io") == NULL) /* Data of a driver. */
		return 0;
	if (type == FTW_DP)
		(void)!rmdir(path);
	else if (type == FTW_F && (S_ISSOCK(st->st_mode) || strcmp(name, "vol_data.json") == 0))
		unlink(path);
	return 0;
}

/* The mounts and sockets of CSI drivers. */
static struct err *remove_kubelet_dir(struct installation *m, const char *dir)
{
	static const char *const parts[] = { "pods",           "plugins",       "plugins_registry",
					     "device-plugins", "pod-resources", "pods-api" };

	if (dir[0] == '\0')
		return NULL;
	/* Every kubelet writes this file. Its pods may run, for example after an `init` that failed. */
	if (access(arena_printf(&m->arena, "%s/cpu_manager_state", dir), F_OK) == 0) {
		progress("warning: %s stays with its mounts, since a kubelet has files there", dir);
		return NULL;
	}
	for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
		scoped_free char *path =
			realpath(arena_printf(&m->arena, "%s/%s", dir, parts[i]), NULL);

		if (path == NULL)
			continue;
		TRY(host_unmount_below(path));
		nftw(path, remove_if_empty, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
	}
	(void)!rmdir(dir);
	return NULL;
}

/* A configuration that was written by hand may name another directory than `init` and `join`. */
static void note_other_dir(struct installation *m, const char *dir, const char *daemon)
{
	if (strcmp(dir, installation_data(m, "%s", daemon)) != 0)
		progress("warning: the data of the %s in %s stays: delete it before you use the "
			 "directory again",
			 daemon, dir);
}

/* One that was killed has left its virtual IP. A broken configuration does not keep it from being removed. */
static void remove_master(struct installation *m)
{
	struct config c;
	scoped_err struct err *e = config_load(installation_config(m, "master.json"), &c);

	if (e != NULL)
		return;
	remove_from_lo(c.virtual_ip);
	remove_from_lo(c.other_virtual_ip);
	note_other_dir(m, c.dir, "master");
	config_deinit(&c);
}

/* Only the node detaches FlexVolumes, and their drivers need the mounts for that. */
static struct err *remove_pods(struct config_agent *c)
{
	scoped_err struct err *stuck = host_pods_end(c->dir, c->cgroup);
	scoped_err struct err *e = NULL;

	/* Killed processes that wait for a replicated volume end only when its devices fail. */
	TRY(replicated_remove_devices(c->name));
	if (stuck != NULL)
		TRY(host_pods_end(c->dir, c->cgroup));
	if (c->kubelet_dir[0] != '\0')
		TRY(kubelet_paths_prune(c->kubelet_dir, c->dir));
	e = flex_release_all(arena_printf(&c->arena, "%s/pods", c->dir));
	if (e != NULL)
		progress("warning: FlexVolumes may still be attached: %s", e->message);
	return host_unmount_below(c->dir);
}

/* Only the machine's main installation owns the default directories. [fields: unchecked] */
static struct err *remove_agent(struct installation *m)
{
	struct config_agent c;
	struct err *e;
	bool has_v6;

	if (!installation_has(m, INSTALLATION_AGENT))
		return NULL;
	TRY(config_agent_load(installation_config(m, "agent.json"), &c));
	if (value_get(&c.values, "kubeletDir") == NULL &&
	    strcmp(m->config_dir, INSTALLATION_CONFIG_DIR) != 0)
		c.kubelet_dir = "";
	has_v6 = host_is_v6(c.address) || c.other_address != NULL;
	e = cri_switch(&(struct cri_config){ .node = c.name, .dir = c.dir, .cgroup = c.cgroup });
	if (e == NULL)
		e = remove_pods(&c);
	host_cgroup_parents_remove(c.cgroup);
	note_other_dir(m, c.dir, "agent");
	if (e == NULL)
		e = remove_kubelet_dir(m, c.kubelet_dir);
	if (e == NULL && c.pod_logs != NULL)
		e = remove_pod_logs(c.dir, c.pod_logs);
	if (c.cni_conf != NULL || strcmp(m->data_dir, INSTALLATION_DATA_DIR) == 0 ||
	    strcmp(c.cni, "builtin") != 0 || cri_socket_of(c.runtime) != NULL)
		cni_dir_withdraw(c.cni_conf != NULL ? c.cni_conf : CNI_DIR_DEFAULT);
	if (e == NULL)
		e = remove_rules(has_v6);
	for (int v6 = 0; v6 <= has_v6; v6++) {
		remove_iptables_rules(v6, false);
		remove_iptables_rules(v6, true);
	}
	if (e == NULL)
		e = remove_links(&c);
	if (e == NULL)
		e = wireguard_remove(arena_printf(&c.arena, "%s/network", c.dir));
	if (e == NULL && m->manager == MANAGER_SYSTEMD)
		e = disk_remove(LOGIND_DELAY_FILE);
	config_agent_deinit(&c);
	return e;
}

/* `patterns` ends with NULL. Also removes the directories of preflight tests that were killed. */
static void remove_matching(const char *path, const char *const *patterns)
{
	scoped_dir *dir = opendir(path);

	DIR_FOR(d, dir) {
		for (size_t i = 0; patterns[i] != NULL; i++) {
			if (fnmatch(patterns[i], d->d_name, 0) == 0)
				(void)!unlinkat(dirfd(dir), d->d_name, 0);
		}
		if (fnmatch(PREFLIGHT_PREFIX "??????", d->d_name, 0) == 0)
			err_free(disk_remove_at(dirfd(dir), d->d_name));
	}
}

/* "/srv/master" in a configuration that was written by hand does not make "/srv/agent" Tripod's. [fields: unchecked] */
static bool owns_data(struct installation *m, enum installation_daemon d, const char *path)
{
	const char *configured = path;

	if (!m->data_dir_inferred)
		return true;
	err_free(installation_text(m, d, "dir", &configured));
	return installation_has(m, d) && strcmp(configured, path) == 0;
}

/* What a master makes in its directory, besides the files of store_owns_file. */
static const char *const master_names[] = {
	"alerts.json",
	"api.sock",
	"archives",
	BACKUP_DIRECTORY,
	"before-recovery",
	"certificate.draft",
	"import.??????",
	"incoming-*",
	"lock",
	"master.crashes",
	"master.format",
	"master.format.damaged",
	"meta.new",
	"peer.crt",
	"peer.key",
	"pki",
	"replay",
	"restart-ordered",
	"restart-pending",
	RESTORE_STAGED_STORE,
	"state.db",
	"state.db-journal",
	"state.db-shm",
	"state.db-wal",
	"state.db.new*",
	STORE_REBUILT_FILE "*",
	STORE_ASIDE_PREFIX "[0-9]*.*",
	STORE_TEMPORARY_PREFIX "*",
	STORE_WITNESS_FILE,
	"witness.crt",
	"witness.key",
	PREFLIGHT_PREFIX "??????",
};

static bool is_masters_own(struct arena *a, const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(master_names); i++) {
		if (fnmatch(master_names[i], name, 0) == 0 ||
		    fnmatch(arena_printf(a, "%s.*.tmp", master_names[i]), name, 0) == 0)
			return true;
	}
	/* The store would also take a user's state.db.old. */
	return store_owns_file(name) && fnmatch("state.db*", name, 0) != 0;
}

/* What the master has not made may be data, and stays. */
static struct err *remove_master_data(struct arena *a, const char *path)
{
	scoped_dir *dir = opendir(path);

	if (dir == NULL && errno != ENOENT && errno != ENOTDIR)
		return err_errno(errno, "cannot read %s", path);
	DIR_FOR(d, dir) {
		if (is_masters_own(a, d->d_name))
			TRY(disk_remove_at(dirfd(dir), d->d_name));
		else if (strcmp(d->d_name, ".") != 0 && strcmp(d->d_name, "..") != 0)
			progress("%s/%s is kept, since it may hold data", path,
				 terminal_printable(a, d->d_name));
	}
	(void)!rmdir(path);
	return NULL;
}

/* The data directory may be shared, such as /var: of run/ and log/ only the daemon's files go. */
static struct err *remove_data(struct installation *m, enum installation_daemon d,
			       bool delete_volumes)
{
	const char *name = d == INSTALLATION_MASTER ? "master" : "agent";
	const char *path = installation_data(m, "%s", name);
	const char *backups = installation_data(m, "%s/" BACKUP_DIRECTORY, name);
	const char *const run[] = { arena_printf(&m->arena, "%s.pid", name),
				    arena_printf(&m->arena, "%s.pid.*.tmp", name),
				    arena_printf(&m->arena, "%s.notify", name), NULL };
	const char *const log[] = { arena_printf(&m->arena, "%s.log*", name), NULL };

	if (!owns_data(m, d, path))
		return NULL;
	if (access(backups, F_OK) == 0)
		progress("deleting the backups in %s and the recovery key; copies elsewhere stay",
			 backups);
	remove_matching(installation_data(m, "run"), run);
	remove_matching(installation_data(m, "log"), log);
	return d == INSTALLATION_AGENT ? agent_data_remove(m, delete_volumes)
				       : remove_master_data(&m->arena, path);
}

static struct err *remove_files(struct installation *m, bool delete_volumes)
{
	/* Those of file_replace, of a command that was killed. That of admin.conf holds a key. */
	static const char *const temporary[] = { "address-source.*.tmp",
						 "admin.conf.*.tmp",
						 "master.*.tmp",
						 "agent.*.tmp",
						 "removal.*.tmp",
						 "restoring.*.tmp",
						 NULL };
	/* The configuration last, since an interrupted call needs it. */
	const char *const paths[] = {
		installation_config(m, RESTORE_MARK),
		installation_data(m, RESTORE_STAGED_STORE),
		upgrade_directory(m),
		installation_config(m, RESTORE_STAGED_FILES),
		installation_config(m, "restored"),
		installation_config(m, "pki"),
		installation_config(m, "agent"),
		installation_config(m, "admin.conf"),
		installation_config(m, ADDRESS_SOURCE_FILE),
		installation_config(m, "master.json.pending"),
		installation_config(m, "agent.json.pending"),
		installation_config(m, "master.yaml"),
		installation_config(m, "agent.yaml"),
		installation_config(m, "master.json"),
		installation_config(m, "agent.json"),
		installation_config(m, "removal"),
	};

	remove_matching(m->config_dir, temporary);
	remove_matching(m->data_dir, (const char *const[]){ NULL });
	TRY(remove_data(m, INSTALLATION_AGENT, delete_volumes));
	TRY(remove_data(m, INSTALLATION_MASTER, delete_volumes));
	(void)!rmdir(installation_data(m, "run"));
	(void)!rmdir(installation_data(m, "log"));
	for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
		TRY(disk_remove(paths[i]));
	/* Other files may be there. */
	(void)!rmdir(m->data_dir);
	(void)!rmdir(m->config_dir);
	return NULL;
}

struct err *reset_machine(struct installation *m, bool delete_volumes)
{
	if (strcmp(installation_removal(m), REMOVAL_LEFT) != 0)
		err_free(installation_note_removal(m, REMOVAL_RESET)); /* The disk may be full. */
	for (int d = INSTALLATION_DAEMONS - 1; d >= 0; d--) {
		const char *name = d == INSTALLATION_MASTER ? "master" : "agent";

		if (installation_has(m, (enum installation_daemon)d))
			TRY(installation_stop(m, (enum installation_daemon)d));
		if (check_is_running(installation_config(m, "%s.json", name)))
			progress("warning: the %s was started by hand and still runs: stop it",
				 name);
	}
	TRY(remove_agent(m));
	remove_master(m);
	return remove_files(m, delete_volumes);
}

struct err *run_reset(struct call *call)
{
	const bool delete_volumes = call_has(call, "delete-volumes");
	struct installation m;
	struct err *e;

	TRY(installation_of_call(&m, call));
	if (delete_volumes && owns_data(&m, INSTALLATION_AGENT, installation_data(&m, "agent")))
		agent_data_warn_of_volumes(&m);
	e = confirm_destruction(call, NULL) ?: reset_machine(&m, delete_volumes);
	installation_close(&m);
	if (e == NULL)
		printf("Tripod is removed from this machine\n");
	return e;
}
