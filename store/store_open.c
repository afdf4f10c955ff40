/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: opens a store on the real disk and network, and repairs one that is damaged. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <urcu/urcu-memb.h>

#include "base/cause/cause.h"
#include "base/cause/daemon_error.h"
#include "base/log.h"
#include "store/database/backup.h"
#include "store/repair/repair.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

static struct err *open_transport(const struct store_config *c, const struct store_identity *id,
				  struct transport **ret)
{
	const char *names[CONF_MEMBERS_MAX];
	const char *addresses[CONF_MEMBERS_MAX];
	struct peer_tls_config config = {
		.loop = c->loop,
		.self = c->name,
		.listen = c->peer_listen,
		.cluster = c->cluster,
		.names = names,
		.addresses = addresses,
		.tls_server = id->server,
		.tls_client = id->client,
		.witness = c->witness,
		.dead_after_ms = 2 * (c->election_ms != 0 ? c->election_ms : STORE_ELECTION_MS),
	};

	for (size_t i = 0; i < c->peer_count; i++) {
		if (strcmp(c->peers[i].name, c->name) == 0)
			continue;
		names[config.count] = c->peers[i].name;
		addresses[config.count++] = c->peers[i].address;
	}
	return peer_tls_open(&config, ret);
}

static struct err *open_environment(const struct store_config *config,
				    struct store_environment *environment,
				    struct store_identity *id)
{
	scoped_err struct err *e = NULL;
	struct wal_meta meta;
	uint64_t raft_id;

	/* The certificate contains the Raft id, so the metadata are read or created first. */
	TRY(wal_meta_open(environment->disk, config->cluster, rand_secure_u64(), &meta));
	raft_id = meta.raft_id;
	wal_meta_close(&meta);
	e = identity_open(config, raft_id, id);
	if (e != NULL) /* A damaged certificate is no damage of the store. */
		return err_because(
			cause_of_daemon_error(e),
			err_new(e->code == ERR_CORRUPT ? ERR_INVALID : e->code, "%s", e->message));
	return open_transport(config, id, &environment->transport);
}

/* SQLite would report an I/O error. */
static struct err *check_database_exists(const char *dir)
{
	scoped_free char *database = mem_printf("%s/state.db", dir);
	scoped_free char *its_log = mem_printf("%s/state.db-wal", dir);
	scoped_fd fd = -1;
	uint8_t first;
	struct stat st;

	if (stat(database, &st) == 0 || errno != ENOENT || stat(its_log, &st) != 0 ||
	    st.st_size == 0)
		return NULL;
	fd = open(its_log, O_RDONLY | O_CLOEXEC);
	/* A clean stop leaves a log without header, which has no rows. */
	if (read(fd, &first, 1) != 1 || first != 0 || unlink(its_log) != 0)
		return err_new(ERR_CORRUPT, "the database '%s' is missing", database);
	return NULL;
}

static struct err *open_registered(const struct store_config *config, struct store **ret)
{
	struct store_environment environment = { 0 };
	struct store_identity id = { 0 };
	struct err *e;

	TRY(store_config_check(config));
	if (mkdir(config->dir, 0700) != 0 && errno != EEXIST)
		return err_errno(errno, "cannot create directory '%s'", config->dir);
	if (backup_is_unfinished(config->dir))
		return err_new(
			ERR_CONFLICT,
			"a recovery of '%s' was interrupted: call 'tripod cluster recover' again",
			config->dir);
	if (backup_restore_is_unfinished(config->dir))
		return err_new(
			ERR_CONFLICT,
			"a restore of '%s' was interrupted: call 'tripod backup restore' again",
			config->dir);
	TRY(check_database_exists(config->dir));
	TRY(disk_posix_open(config->dir, &environment.disk));
	e = open_environment(config, &environment, &id);
	if (e == NULL)
		e = store_open_with(config, &environment, ret);
	if (e == NULL) {
		(*ret)->identity = id;
	} else {
		identity_close(&id);
		if (environment.transport != NULL)
			environment.transport->ops->free(environment.transport);
		environment.disk->ops->free(environment.disk);
	}
	return e;
}

/* The first store of a process is opened before any thread uses libraft. */
static struct err *check_raft_library(void)
{
	static bool checked;

	if (checked)
		return NULL;
	checked = true;
	return raft_library_check();
}

static struct err *open_store(const struct store_config *config, struct store **ret)
{
	bool on_loop = loop_is_current(config->loop);
	struct err *e;

	TRY(check_raft_library());
	/* Loading reads the state, so this thread is registered with RCU meanwhile. Threads of
	 * loops always are. */
	if (!on_loop)
		urcu_memb_register_thread();
	e = open_registered(config, ret);
	if (!on_loop)
		urcu_memb_unregister_thread();
	return e;
}

static const struct cause *cause_of_damage(const struct err *e)
{
	return e->cause != NULL ? e->cause : CAUSE(DataDamaged);
}

/* Takes ownership of e, which may be NULL. The directory may have the only data and backups. */
static struct err *advise_on_damage(struct err *e)
{
	struct err *advised;

	if (e == NULL || e->code != ERR_CORRUPT)
		return e;
	advised = err_new(
		ERR_CORRUPT,
		"%s. Do not delete the data directory: it may have the only data and backups. "
		"If the other members have a majority, this member repairs itself when it starts. "
		"If they are lost, run 'tripod cluster recover', on an intact master if one is "
		"left. If that fails, 'tripod backup restore' loses the writes since the backup",
		e->message);
	advised->cause = cause_of_damage(e);
	err_free(e);
	return advised;
}

struct err *store_open(const struct store_config *config, struct store **ret)
{
	return advise_on_damage(open_store(config, ret));
}

/* ---- repair ---- */

static void on_probe_done(struct majority_probe *probe)
{
	loop_stop(probe->loop);
}

/* On a loop of its own, since that of the store does not run yet. */
struct err *store_probe_peers(struct store_config config, uint64_t wait_ms,
			      struct majority_probe *ret)
{
	struct store_identity id;
	struct err *e;

	*ret = (struct majority_probe){ .raft_id = rand_secure_u64() | 1,
					.done = on_probe_done,
					.wait_ms = wait_ms };
	TRY(identity_open(&config, ret->raft_id, &id));
	config.loop = loop_new("repair");
	ret->config = &config;
	e = open_transport(&config, &id, &ret->transport) ?: majority_probe_start(ret);
	ret->config = NULL;
	if (e == NULL)
		loop_run(config.loop);
	if (ret->transport != NULL)
		ret->transport->ops->free(ret->transport);
	loop_free(config.loop);
	identity_close(&id);
	return e;
}

static struct err *repair_directory(const struct store_config *config, struct disk *disk,
				    const struct err *e)
{
	const char *damage = e->message;
	struct majority_probe probe;
	bool is_rebuilt = false;

	TRY(err_wrap(rebuild_install(disk, config->dir, damage, &is_rebuilt),
		     "%s; cannot repair it", damage));
	if (is_rebuilt)
		return NULL;
	/* Doctor reads this field, since no status is served meanwhile. */
	log_error("the store is damaged, looking for a majority of the other members",
		  LOG_STR("awaits_repair", damage), LOG_STR("cause", cause_of_damage(e)->name));
	TRY(err_wrap(store_probe_peers(*config, 0, &probe), "%s; cannot repair it", damage));
	if (!probe.found)
		return advise_on_damage(err_copy(e));
	TRY(err_wrap(damage_set_aside(disk, config->cluster, rand_secure_u64() | 1, damage),
		     "%s; cannot repair it", damage));
	log_warn("set the damaged files aside, joining again", LOG_STR("dir", config->dir));
	return NULL;
}

struct err *store_open_or_repair(const struct store_config *config, struct store **ret)
{
	struct err *e = open_store(config, ret);
	scoped_err struct err *damage = NULL;
	struct disk *disk;

	if (e == NULL || e->code != ERR_CORRUPT)
		return e;
	damage = e;
	TRY(disk_posix_open(config->dir, &disk));
	e = repair_directory(config, disk, damage);
	disk->ops->free(disk);
	return e ?: store_open(config, ret);
}
