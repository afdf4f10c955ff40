/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: see machine.h.
 *
 *   backup -> temporary directories -> checks -> mark -> store -> files -> master.json
 *          -> `tripod init` -> with --take-over, nodes are told -> mark removed
 *
 * An error up to the checks leaves nothing. The mark has the restored time and the command. With it,
 * the next call begins again if master.json is missing; otherwise the same command continues. [fields: unchecked]
 */
#include "cli/backups/machine.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "api/machinery/codec/json.h"
#include "base/os/directory.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "cli/backups/old_masters.h"
#include "cli/backups/takeover.h"
#include "cli/volumes/volumes.h"
#include "cli/join/announce.h"
#include "cli/join/setup.h"
#include "daemon/address/identify.h"
#include "daemon/config/config_file.h"
#include "daemon/data_dir.h"
#include "daemon/identity.h"
#include "daemon/own_address.h"
#include "master/backup/files.h"
#include "daemon/ownership.h"
#include "store/database/backup.h"
#include "daemon/client/terminal.h"

#define API_PORT       6443
#define MARK_BYTES_MAX 65536

struct restoration {
	const struct machine_options *options;
	struct replay *replay;
	struct installation machine;
	struct setup setup;
	struct setup_cluster cluster;
	struct value old; /* master.json of the backup. */
	const char *time; /* Of the restored state. */
	enum {
		EARLIER_NONE,
		EARLIER_PARTIAL,
		EARLIER_INSTALLED
	} earlier; /* An interrupted call. */
};

static const char *name_staged(struct restoration *r, const char *path)
{
	return arena_printf(&r->machine.arena, "%s/%s", r->replay->files, path);
}

static const char *name_snapshot(struct restoration *r)
{
	return arena_printf(&r->machine.arena, "%s/" REPLAY_SNAPSHOT, r->replay->store);
}

/* ---- checks ---- */

/* Only a master that has run has a log. */
static bool has_log(struct installation *m)
{
	scoped_dir *dir = opendir(installation_data(m, "master"));

	if (dir == NULL)
		return errno != ENOENT;
	DIR_FOR(d, dir)
		if (strncmp(d->d_name, "wal-", strlen("wal-")) == 0)
			return true;
	return false;
}

static void read_mark(struct restoration *r)
{
	struct installation *m = &r->machine;
	const char *mark =
		file_read_text(&m->arena, installation_config(m, RESTORE_MARK), MARK_BYTES_MAX);
	const char *command = strchr(mark, ' ');

	if (command == NULL)
		return;
	r->time = arena_strndup(&m->arena, mark, (size_t)(command - mark));
	if (installation_has(m, INSTALLATION_MASTER)) {
		if (strcmp(command + 1, r->options->command) == 0)
			r->earlier = EARLIER_INSTALLED;
	} else if (!installation_has(m, INSTALLATION_AGENT) && !has_log(m)) {
		r->earlier = EARLIER_PARTIAL;
	}
}

static struct err *check_empty(struct installation *m)
{
	const char *const paths[] = { installation_config(m, "master.json"),
				      installation_config(m, "agent.json"),
				      installation_config(m, "pki"),
				      installation_data(m, "master/state.db") };

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		if (config_file_exists(paths[i]))
			return err_new(
				ERR_CONFLICT,
				"this machine is not empty: '%s' exists. Restore a master in "
				"place with --config, or use another machine. Before you empty "
				"this one with 'tripod reset', copy its backups, its recovery key "
				"and the data of its volumes away",
				paths[i]);
	}
	return NULL;
}

static struct err *check_gone(struct restoration *r, const char *address)
{
	struct arena *a = &r->machine.arena;
	const struct identify_port port =
		identify_api_port(a, name_staged(r, "pki"), r->cluster.api_port);
	const char *name = NULL;

	if (r->options->takes_over)
		err_free(identify_machine(a, port, address, &name));
	return name == NULL ? NULL
			    : err_new(ERR_CONFLICT,
				      "the master '%s' of this cluster still runs at %s: stop it, "
				      "or rehearse without --take-over",
				      name, address);
}

static struct err *choose_address(struct restoration *r)
{
	struct arena *a = &r->machine.arena;
	const struct value *first = value_at(value_get(&r->old, "masters"), 0);
	bool v6 = host_is_v6(value_get_cstr(a, first, "address"));
	struct setup *s = &r->setup;

	s->source.mode = ADDRESS_FIXED;
	if (s->address == NULL) {
		TRY(own_address_find(a, v6, &s->address));
		s->source = address_source_of(a, s->address);
	}
	return host_is_v6(s->address) == v6
		       ? NULL
		       : err_new(ERR_BAD_REQUEST, "%s is not of the cluster's IP family",
				 s->address);
}

static struct err *choose_virtual_ip(struct restoration *r)
{
	struct arena *a = &r->machine.arena;
	const char *text = r->options->virtual_ip ?: value_get_cstr(a, &r->old, "virtualIP");
	char ips[2][MACHINE_ADDRESS_MAX];

	if (text[0] == '\0' || strcasecmp(text, "none") == 0)
		return NULL;
	TRY(err_wrap(machine_addresses_parse(text, ips), "option '--virtual-ip'"));
	for (size_t i = 0; i < 2 && ips[i][0] != '\0'; i++) {
		if (strcmp(ips[i], r->setup.address) == 0 ||
		    (!r->options->force && !own_network_has(r->setup.address, ips[i])))
			return err_new(ERR_CONFLICT,
				       "the virtual IP %s is no free address in the network of %s: "
				       "give another one or 'none' with --virtual-ip",
				       ips[i], r->setup.address);
	}
	value_set_str(a, &r->cluster.settings, "virtualIP",
		      arena_printf(a, "%s%s%s", ips[0], ips[1][0] != '\0' ? "," : "", ips[1]));
	return check_gone(r, ips[0]);
}

/* ---- the new configuration ---- */

struct err *machine_check_files(const char *files)
{
	scoped_arena a = { 0 };
	struct value config;

	TRY(config_file_read(&a, arena_printf(&a, "%s/restored/master.json", files), &config));
	for (const char *const *key = backup_file_keys; *key != NULL; key++) {
		const char *path = value_cstr(&a, value_path(&config, *key));

		if (path[0] != '\0' && access(path, F_OK) != 0 &&
		    access(arena_printf(&a, "%s/restored/%s", files, *key), F_OK) != 0)
			return err_new(ERR_NOT_FOUND,
				       "the backup lacks the file of '%s': create '%s' first", *key,
				       path);
	}
	return identity_check(arena_printf(&a, "%s/pki", files));
}

static void move_file_keys(struct restoration *r)
{
	struct arena *a = &r->machine.arena;

	for (const char *const *key = backup_file_keys; *key != NULL; key++) {
		struct value *path = value_path(&r->cluster.settings, *key);
		const char *saved = arena_printf(a, "restored/%s", *key);

		if (!value_empty(path) && access(name_staged(r, saved), F_OK) == 0)
			*path = value_str(installation_config(&r->machine, "%s", saved));
	}
}

static struct err *plan_cluster(struct restoration *r)
{
	static const char *const of_machine[] = { "name",       "dir",      "pki",
						  "kubeconfig", "masters",  "initialClusterState",
						  "interface",  "virtualIP" };
	struct arena *a = &r->machine.arena;
	struct setup_cluster *c = &r->cluster;
	struct value masters;

	TRY(config_file_read(a, name_staged(r, "restored/master.json"), &r->old));
	json_numbers(&r->old);
	TRY(machine_check_files(r->replay->files));
	TRY(choose_address(r));
	*c = (struct setup_cluster){
		.name = value_get_cstr(a, &r->old, "cluster"),
		.masters = { { r->setup.name, r->setup.address } },
		.master_count = 1,
		.settings = value_copy(a, &r->old),
		.api_port = (int)value_integer(value_get(&r->old, "apiPort")) ?: API_PORT,
		.existing = true,
	};
	for (size_t i = 0; i < ARRAY_SIZE(of_machine); i++)
		value_remove(&c->settings, of_machine[i]);
	if (!value_empty(value_get(&c->settings, "manifests")))
		value_remove(&c->settings, "manifests");
	move_file_keys(r);
	TRY(choose_virtual_ip(r));
	TRY(old_masters_find(a, &r->old, name_snapshot(r), &masters));
	for (size_t i = 0; i < value_count(&masters); i++)
		TRY(check_gone(r, value_cstr(a, value_at(&masters, i))));
	return NULL;
}

/* ---- the change ---- */

static struct err *install_group(struct restoration *r, const char *group)
{
	const char *from = name_staged(r, group),
		   *to = installation_config(&r->machine, "%s", group);
	const char *aside = installation_config(&r->machine, "%s.before-%lld", group,
						(long long)system_wall_s());

	if (rename(to, aside) == 0)
		progress("'%s' was moved to '%s'", to, aside);
	if (rmdir(from) == 0 || errno == ENOENT || rename(from, to) == 0)
		return NULL;
	return err_errno(errno, "cannot create '%s'", to);
}

static struct err *install_master(struct restoration *r, int config_dir)
{
	struct installation *m = &r->machine;
	struct takeover takeover = { r->options->takes_over ? TAKEOVER_NOW : TAKEOVER_LATER,
				     { .encrypt_secrets = value_get(&r->old, "encryptSecrets"),
				       .later = r->options->later },
				     r->setup.node ? r->setup.name : NULL };
	const struct backup_member member = { installation_data(m, "master"), r->cluster.name,
					      r->setup.name, .review = takeover_prepare,
					      .review_data = &takeover };
	const char *pki = installation_config(m, "pki");
	const char *audit_log = value_get_cstr(&m->arena, &r->old, "auditLogPath");
	int64_t revision;

	if (audit_log[0] == '/')
		TRY(dir_make(dirname(arena_strdup(&m->arena, audit_log)), 0700));
	TRY(ownership_recover(member.dir));
	TRY(dir_make(member.dir, 0700));
	TRY(data_dir_check(member.dir, "master"));
	TRY(backup_restore(&member, name_snapshot(r), &revision));
	for (size_t i = 0; i < BACKUP_GROUPS; i++)
		TRY(install_group(r, backup_group_names[i]));
	if (syncfs(config_dir) != 0)
		return err_errno(errno, "cannot sync '%s'", m->config_dir);
	TRY(identity_renew_clients(pki));
	if (r->setup.node)
		TRY(identity_issue_node(pki, r->setup.name, r->setup.address,
					installation_config(m, "agent")));
	/* The findings are only printed: a cluster needs its master even if no pod can start here. */
	err_free(setup_check_machine(m, &r->setup, &r->cluster));
	return setup_write_configs(m, &r->setup, &r->cluster);
}

/* Not the whole data directory: the backups may be there. */
static struct err *discard_partial(struct installation *m)
{
	const char *const paths[] = { installation_data(m, "master/meta"),
				      installation_data(m, "master/state.db"),
				      installation_config(m, "pki"),
				      installation_config(m, "agent"),
				      installation_config(m, "restored") };

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
		TRY(disk_remove(paths[i]));
	return NULL;
}

static struct err *stage_and_install(struct restoration *r, int config_dir)
{
	const char *const dirs[] = { r->replay->store, r->replay->files };
	struct installation *m = &r->machine;
	const char *mark;

	for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
		TRY(disk_remove(dirs[i]));
		TRY(dir_make(dirs[i], 0700));
	}
	TRY(replay_run(r->replay));
	r->time = arena_strdup(&m->arena, backup_time_text(r->replay->reached_ms).text);
	progress("the backup is intact, with the state of %s", r->time);
	TRY(plan_cluster(r));
	if (r->earlier == EARLIER_PARTIAL)
		TRY(discard_partial(m));
	mark = arena_printf(&m->arena, "%s %s", r->time, r->options->command);
	TRY(file_replace_durably(installation_config(m, RESTORE_MARK), BYTES_STR(mark), 0600));
	return err_wrap(install_master(r, config_dir), "incomplete, repeat the command");
}

static struct err *write_machine(struct restoration *r)
{
	struct installation *m = &r->machine;
	scoped_fd dir = open(m->config_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct err *e = NULL;

	if (dir < 0 || flock(dir, LOCK_EX | LOCK_NB) != 0)
		return err_errno(errno, "cannot lock '%s' against another restore", m->config_dir);
	TRY(installation_check_whole(m));
	read_mark(r);
	if (r->earlier == EARLIER_NONE)
		TRY(check_empty(m));
	if (r->setup.name == NULL)
		r->setup.name = own_host_name(&m->arena);
	TRY(setup_name_check(r->setup.name));
	if (r->setup.address != NULL)
		TRY(own_address_check(&m->arena, &r->setup.address));
	r->replay->store = installation_data(m, RESTORE_STAGED_STORE);
	r->replay->files = installation_config(m, RESTORE_STAGED_FILES);
	if (r->earlier == EARLIER_INSTALLED)
		progress(
			"an interrupted call has restored the store already: continuing with that");
	else
		e = stage_and_install(r, dir);
	err_free(disk_remove(r->replay->store));
	err_free(disk_remove(r->replay->files));
	return e;
}

/* ---- the start ---- */

/* A node that does not answer is no error: those of lost masters never will. */
static void tell_nodes(struct restoration *r, const struct config *c)
{
	struct announcement an = { .machine = &r->machine, .config = c };
	scoped_err struct err *e = NULL;

	moved_machines_add(&r->machine.arena, &an.members,
			   (struct moved_machine){ .name = c->name, .address = c->self->address });
	progress("giving the nodes the address of this machine");
	e = announce_addresses(&an);
	if (e != NULL)
		printf("\nNot all nodes were reached. 'kubectl delete node' removes those of lost\n"
		       "machines. To try the others again, run here:\n\n"
		       "  tripod address update %s=%s\n\n",
		       c->name, c->self->address);
}

/* Asks the master, since an earlier call may have restored the store. */
static void advise_on_volumes(struct restoration *r)
{
	struct request_target api = { 0 };
	size_t count = 0;
	scoped_err struct err *e = masters_socket(installation_data(&r->machine, "master"), &api)
					   ?: claims_count_unverified(api, &count);

	if (e != NULL)
		progress("warning: if claims have backups, " VOLUME_UNVERIFIED_ADVICE ": %s",
			 e->message);
	restore_review_advise(count);
}

static struct err *start_machine(struct restoration *r)
{
	/* As given, since the text decides whether a service manager is used. */
	const char *argv[] = { "init",
			       "--ignore-checks",
			       "--config-dir",
			       r->options->config_dir ?: INSTALLATION_CONFIG_DIR,
			       "--data-dir",
			       r->machine.data_dir,
			       NULL };
	struct config config;

	TRY(err_wrap(call_run((char **)argv), "restored but not started, repeat the command"));
	printf("\n");
	fflush(stdout);
	TRY(config_load_master(installation_config(&r->machine, "master.json"), &config));
	if (r->options->takes_over)
		tell_nodes(r, &config);
	else
		takeover_explain_hold();
	config_deinit(&config);
	advise_on_volumes(r);
	printf("The cluster was restored to the state of %s.\n", r->time);
	return disk_remove(installation_config(&r->machine, RESTORE_MARK));
}

struct err *machine_restore(const struct machine_options *o, struct replay *replay)
{
	struct restoration r = { o, replay, .setup = { .name = o->name, .address = o->address } };
	bool had_config = access(o->config_dir ?: INSTALLATION_CONFIG_DIR, F_OK) == 0;
	bool had_data = access(o->data_dir ?: INSTALLATION_DATA_DIR, F_OK) == 0;
	struct err *e;

	TRY(setup_role_parse(o->role, &r.setup));
	if (!r.setup.master)
		return err_new(ERR_BAD_REQUEST, "the restored machine must be a master");
	TRY(installation_open(&r.machine, o->config_dir, o->data_dir));
	e = write_machine(&r);
	if (e == NULL)
		e = start_machine(&r);
	if (e != NULL && !had_data)
		(void)!rmdir(r.machine.data_dir);
	if (e != NULL && !had_config)
		(void)!rmdir(r.machine.config_dir);
	installation_close(&r.machine);
	return e;
}
