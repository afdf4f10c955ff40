/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod cluster import`.
 *
 *   read the source -> merge without writing -> a finding blocks, or a dry run: report
 *                   -> stop the master -> merge in one transaction -> start the master -> report
 *
 * The API cannot create an object with its uid, and controllers would act on each object as it
 * arrives. So the objects go into the database of the stopped master. However the command ends, the
 * master finds all of them or none. With them it finds the hold, since the source may still run.
 *
 * A dry run also works without a cluster, since none can be created on a machine that still runs the source.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "api/machinery/storage_keys.h"
#include "api/server/hold.h"
#include "base/array.h"
#include "cli/grammar/call.h"
#include "cli/migrate/merge.h"
#include "cli/migrate/snapshot.h"
#include "cli/migrate/source.h"
#include "daemon/client/masters.h"
#include "daemon/client/terminal.h"
#include "daemon/data_dir.h"
#include "daemon/installation/installation.h"
#include "daemon/ownership.h"
#include "proto/out/etcd/rpc.pb-c.h"
#include "store/database/database_kine.h"
#include "store/quota.h"

#define STOP_ATTEMPTS   3
#define SETTLE_ATTEMPTS 50
#define SETTLE_PAUSE_MS 100

struct import {
	const char *kubeconfig, *context, *snapshot, *config_file, *config_dir;
	bool dry_run, no_checksum;
	bool has_target; /* Without one, `config` and `masters` are zeroed. */
	const char *spool_dir;
	struct arena *a;
	struct exclusions exclusions;
	struct config config;
	struct masters masters;
	struct spool source;
	struct findings of_source, findings; /* The second includes the first. */
	size_t imported;
};

/* ---- the target ---- */

static struct err *inspect_target(struct import *im, struct database_edit **ret)
{
	return err_wrap(database_edit_inspect(arena_printf(im->a, "%s/state.db", im->config.dir),
					      im->config.pki, ret),
			"the master must have run before");
}

/*
 * A running master defers commits to its database, and a defragmentation ends that. Without an answer
 * the master is taken for stopped; the write looks at the database again in any case.
 */
static void request_commit(struct import *im)
{
	Etcdserverpb__DefragmentRequest request = ETCDSERVERPB__DEFRAGMENT_REQUEST__INIT;
	struct request_target to;

	err_free(masters_target(&im->masters, MASTERS_ETCD, im->config.self->address, &to)
			 ?: request_send(&to, "/etcdserverpb.Maintenance/Defragment",
					 &request.base));
}

static struct err *check_store(struct import *im)
{
	struct database_edit *target;
	struct bytes service, ca = { 0 };
	size_t members;
	struct err *e;

	request_commit(im);
	TRY(inspect_target(im, &target));
	members = database_edit_members(target);
	e = database_edit_get(target, KEYS_SERVICES "default/kubernetes", im->a, &service);
	if (e == NULL)
		e = database_edit_get(target, MERGE_ROOT_CA_KEY, im->a, &ca);
	database_edit_free(target);
	TRY(e);
	if (members > 1)
		return err_new(
			ERR_CONFLICT,
			"this cluster has %zu members: import before other masters or a witness "
			"join, or let them leave first",
			members);
	if (service.data == NULL || ca.data == NULL)
		return err_new(ERR_UNAVAILABLE,
			       "the cluster lacks its first objects: start the master");
	return NULL;
}

static struct err *check_target(struct import *im)
{
	if (im->config.store_only)
		return err_new(ERR_BAD_REQUEST, "a master with storeOnly cannot import");
	/* A master that has just started still creates its first objects. */
	for (int attempt = 1;; attempt++) {
		struct err *e = check_store(im);

		if (e == NULL)
			return data_dir_check(im->config.dir, "master");
		if (e->code != ERR_UNAVAILABLE || attempt == SETTLE_ATTEMPTS)
			return e;
		err_free(e);
		request_pause(SETTLE_PAUSE_MS);
	}
}

/* That of a restore stays, since it holds more. */
static struct err *hold_cluster(struct import *im, struct database_edit *target)
{
	struct bytes hold;

	TRY(database_edit_get(target, HOLD_KEY, im->a, &hold));
	return hold.len > 0 ? NULL
			    : database_edit_put(target, HOLD_KEY, BYTES_STR(HOLD_AFTER_IMPORT));
}

static struct err *merge_source(struct import *im, enum merge_mode mode)
{
	const struct config *c = &im->config;
	struct merge g = { .source = &im->source,
			   .mode = mode,
			   .network = &c->network,
			   .keeps_network_plugin = config_is_external(c->cni),
			   .quota_bytes = quota_effective_bytes(c->quota_bytes),
			   .exclusions = &im->exclusions,
			   .findings = &im->findings };
	struct err *e;

	if (mode == MERGE_WRITE) {
		TRY(err_wrap(ownership_recover(c->dir), "an import needs a stopped master"));
		TRY(data_dir_make_private(c->dir));
		TRY(err_wrap(database_edit_begin(c->dir, c->cluster, c->pki, &g.target),
			     "an import needs a stopped master"));
		progress("writing %zu objects", im->imported);
	} else if (im->has_target) {
		TRY(inspect_target(im, &g.target));
	}
	findings_deinit(&im->findings);
	im->findings = findings_copy(&im->of_source);
	e = merge_run(&g);
	if (e == NULL && mode == MERGE_WRITE && g.imported > 0 && !findings_block(&im->findings))
		e = hold_cluster(im, g.target) ?: database_edit_commit(g.target);
	database_edit_free(g.target);
	im->imported = g.imported;
	return e;
}

/* A master that was killed applies the rest of its log when it starts; then the write is tried again. */
static struct err *write_with_pause(struct import *im, struct installation *m)
{
	TRY(installation_check_whole(m));
	for (int attempt = 1;; attempt++) {
		struct err *e, *not_started;

		progress("stopping the master");
		TRY(installation_pause(m, INSTALLATION_MASTER));
		e = merge_source(im, MERGE_WRITE);
		progress("starting the master");
		not_started = installation_start(m, INSTALLATION_MASTER);
		if (not_started != NULL && e != NULL) {
			not_started = err_wrap(not_started, "%s; and then", e->message);
			err_free(e);
		}
		TRY(not_started);
		if (e == NULL || e->code != ERR_PRECONDITION || attempt == STOP_ATTEMPTS)
			return e;
		err_free(e);
	}
}

/* Also if nothing seems to be missing: the database of a running or killed master lacks its last writes. */
static struct err *write_target(struct import *im)
{
	struct installation m;
	struct err *e;

	if (im->config_file != NULL)
		return merge_source(im, MERGE_WRITE);
	TRY(installation_open(&m, im->config_dir, NULL));
	e = write_with_pause(im, &m);
	installation_close(&m);
	return e;
}

/* ---- the source ---- */

static bool is_sqlite(int fd)
{
	static const char magic[] = "SQLite format 3";
	char head[sizeof(magic)];

	return pread(fd, head, sizeof(head), 0) == sizeof(head) &&
	       memcmp(head, magic, sizeof(head)) == 0;
}

static struct err *spool_row(void *data, const struct database_row *row)
{
	return spool_append(data, row->key, row->value);
}

static struct err *read_kine(struct import *im)
{
	close(im->source.fd);
	im->source.fd = -1;
	TRY(spool_create(&im->source, im->spool_dir));
	return database_kine_each(im->snapshot, spool_row, &im->source);
}

static struct err *read_snapshot(struct import *im)
{
	/* O_NONBLOCK: a named pipe is refused, not waited for. */
	im->source.fd = open(im->snapshot, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (im->source.fd < 0)
		return err_errno(errno, "cannot open it");
	if (is_sqlite(im->source.fd))
		TRY(read_kine(im));
	else
		TRY(snapshot_read(&im->source, im->no_checksum ? SNAPSHOT_HASH_OPTIONAL
							       : SNAPSHOT_HASH_REQUIRED));
	if (map_get(&im->source.entries, BYTES_STR(KEYS_NAMESPACES "kube-system")) == NULL)
		return err_new(ERR_BAD_REQUEST, "it has no cluster below " KEYS_ROOT
						"; with another --etcd-prefix, use --kubeconfig");
	return NULL;
}

static struct err *read_source(struct import *im)
{
	struct kubeconfig k;

	if (im->snapshot != NULL)
		return err_wrap(read_snapshot(im), "%s", im->snapshot);
	TRY(kubeconfig_load(im->a, im->kubeconfig, im->context, &k));
	TRY(spool_create(&im->source, im->spool_dir));
	progress("reading %s", k.server);
	return source_read(&k, &im->exclusions, &im->source, &im->of_source);
}

/* ---- the command ---- */

static struct err *import_cluster(struct import *im)
{
	scoped_buf report = { 0 };

	if (im->has_target)
		TRY(check_target(im));
	TRY(read_source(im));
	TRY(merge_source(im, MERGE_REPORT));
	if (!im->dry_run && !findings_block(&im->findings))
		TRY(write_target(im));
	findings_write(&im->findings, &report);
	fputs(arena_text(im->a, buf_bytes(&report)), stdout);
	if (!im->has_target)
		puts("This machine has no master, so conflicts with a cluster's objects and "
		     "addresses were not checked.");
	fflush(stdout);
	if (findings_block(&im->findings))
		return err_new(ERR_CONFLICT, "nothing was imported: see 'Prevents the import'");
	if (!im->dry_run && im->imported > 0)
		puts("The cluster is held: it serves no node, and starts no pod. When the source "
		     "no\nlonger runs these workloads, run here:\n\n  tripod cluster release\n");
	printf("%s %zu of %zu objects.\n", im->dry_run ? "Would import" : "Imported", im->imported,
	       im->source.entries.count);
	return NULL;
}

static struct err *open_target(struct import *im, const char *file)
{
	if (im->config_file == NULL && (geteuid() != 0 || access(file, F_OK) != 0))
		return err_new(ERR_NOT_FOUND,
			       "run this command as root on the first master, which has '%s', "
			       "because it writes to that master's disk",
			       file);
	TRY(config_load_master(im->config_file ?: file, &im->config));
	im->spool_dir = im->config.dir;
	return masters_open_master(im->config_file ?: file, &im->masters);
}

static struct err *load_settings(struct import *im, char *patterns)
{
	struct exclusions *x = &im->exclusions;
	const char *file =
		arena_printf(im->a, "%s/master.json", im->config_dir ?: INSTALLATION_CONFIG_DIR);
	char *next;

	if ((im->kubeconfig == NULL) == (im->snapshot == NULL))
		return err_new(ERR_BAD_REQUEST, "either --kubeconfig or --snapshot is required "
						"(see 'tripod cluster import --help')");
	if (im->context != NULL && im->kubeconfig == NULL)
		return err_new(ERR_BAD_REQUEST, "--context needs --kubeconfig");
	if (im->no_checksum && im->snapshot == NULL)
		return err_new(ERR_BAD_REQUEST, "--no-checksum needs --snapshot");
	if (im->config_file != NULL && im->config_dir != NULL)
		return err_new(ERR_BAD_REQUEST, "--config and --config-dir exclude each other");
	for (char *p = strtok_r(patterns, ",", &next); p != NULL; p = strtok_r(NULL, ",", &next)) {
		ARENA_GROW_BY_COUNT(im->a, x->items, x->count);
		x->items[x->count++] = (struct exclusion){ .pattern = p };
	}
	im->has_target = !im->dry_run || im->config_file != NULL || im->config_dir != NULL ||
			 access(file, F_OK) == 0 || errno != ENOENT;
	if (im->has_target)
		return open_target(im, file);
	im->spool_dir = getenv("TMPDIR");
	if (im->spool_dir == NULL || im->spool_dir[0] == '\0')
		im->spool_dir = "/var/tmp";
	return NULL;
}

struct err *run_import(struct call *call)
{
	struct import im = { .a = call->a,
			     .source.fd = -1,
			     .kubeconfig = call_text(call, "kubeconfig"),
			     .context = call_text(call, "context"),
			     .snapshot = call_text(call, "snapshot"),
			     .config_dir = call_text(call, "config-dir"),
			     .config_file = call_text(call, "config"),
			     .no_checksum = call_has(call, "no-checksum"),
			     .dry_run = call_has(call, "dry-run"),
			     .of_source.names_all = call_has(call, "verbose") };
	struct err *e;

	TRY(load_settings(&im, arena_strdup(call->a, call_text(call, "exclude") ?: "")));
	e = import_cluster(&im);
	findings_deinit(&im.findings);
	findings_deinit(&im.of_source);
	spool_deinit(&im.source);
	masters_deinit(&im.masters);
	config_deinit(&im.config);
	return e;
}
