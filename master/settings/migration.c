/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the store's keys -> migration_step -> one transaction of the leader.
 *
 * The transaction compares what was read, so a crash, a change of leader or a user's write at the same
 * moment leaves all or nothing. The next call then begins again.
 */
#define LOG_COMPONENT "master"
#include "master/settings/migration.h"

#include <urcu/urcu-memb.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/server/auth/bootstrap.h"
#include "api/server/request.h"
#include "api/server/settings/table.h"
#include "base/log.h"
#include "base/os/system_clock.h"
#include "daemon/version.h"
#include "master/backup/settings.h"
#include "master/blocking_write.h"
#include "master/rollout/store.h"
#include "master/settings/defaults.h"

#define BACKUP_KEY KEYS_SECRETS "kube-system/" BACKUP_SECRET
/* Imports from k0s used to bring it. It lets each node change all workloads. */
#define AUTOPILOT_BINDING KEYS_CLUSTER_ROLE_BINDINGS "system:nodes:autopilot"
#define NETWORK_BINDING   KEYS_CLUSTER_ROLE_BINDINGS "tripod:node-network"

struct migration {
	struct store *store;
	struct arena *a;
	struct store_status status;
	struct value recorded;
	int64_t recorded_revision;
	struct commit commit;
};

static bool has_key(struct store *store, const char *key)
{
	struct store_kv *kv = store_get_now(store, BYTES_STR(key), NULL);
	const bool found = kv != NULL;

	store_kv_unref(kv);
	return found;
}

/* The class of another controller counts too: a new default would take its Ingresses. */
static bool has_ingress_class(struct migration *m)
{
	uint8_t first[] = KEYS_INGRESS_CLASSES, end[] = KEYS_INGRESS_CLASSES;
	const size_t len = strlen(KEYS_INGRESS_CLASSES);
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result found = { 0 };

	end[len - 1]++;
	range.key = (ProtobufCBinaryData){ len, first };
	range.range_end = (ProtobufCBinaryData){ len, end };
	range.count_only = true;
	store_range_now(m->store, &range, m->a, &found);
	return found.err != NULL || found.count > 0;
}

/* With RCU. */
static struct migration_plan plan_migration(struct migration *m)
{
	struct store_kv *kv = store_get_now(m->store, BYTES_STR(CLUSTER_DEFAULTS_KEY), NULL);
	struct migration_facts f = { .status = &m->status,
				     .version = tripod_version,
				     .has_record = kv != NULL,
				     .has_network_binding = has_key(m->store, NETWORK_BINDING) };

	err_free(cluster_settings_parse(m->a, kv, &m->recorded));
	m->recorded = value_copy_deep(m->a, &m->recorded);
	json_numbers(&m->recorded);
	m->recorded_revision = kv != NULL ? kv->mod_revision : 0;
	store_kv_unref(kv);
	f.is_current = defaults_are_current(&m->recorded);
	if (f.is_current && !f.has_network_binding)
		return (struct migration_plan){ 0 };
	store_status_get(m->store, &m->status);
	f.upgrade = rollout_read(m->store, m->a, SLOT_UPGRADE).plan.state;
	f.has_ingress_class = has_ingress_class(m);
	f.has_backup_settings = has_key(m->store, BACKUP_KEY);
	return migration_step(&f);
}

static struct err *write_migration(struct migration *m, const struct migration_plan *plan,
				   struct loop *loop, const struct config *file)
{
	const struct value record = defaults_record(m->a, file, &m->recorded);
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	struct value objects = value_list();
	struct commit *commit = &m->commit;

	commit_expect_revision(m->a, commit, CLUSTER_DEFAULTS_KEY, m->recorded_revision);
	if (plan->writes_record)
		commit_put(m->a, commit, CLUSTER_DEFAULTS_KEY,
			   BYTES_STR(arena_json_text(m->a, &record)));
	if (plan->creates_ingress_class) {
		commit_expect_absent(m->a, commit, KEYS_INGRESS_CLASSES INGRESS_CLASS);
		defaults_add_ingress_class(m->a, &objects);
	}
	if (plan->creates_backups) {
		commit_expect_absent(m->a, commit, BACKUP_KEY);
		TRY(defaults_add_backups(m->a, file, &objects));
	}
	bootstrap_create_objects(m->a, commit, &objects, system_wall_ms());
	if (plan->deletes_autopilot_binding)
		commit_delete(m->a, commit, AUTOPILOT_BINDING);
	if (plan->deletes_network_binding)
		commit_delete(m->a, commit, NETWORK_BINDING);
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &commit->txn;
	command.leader_term = m->status.term;
	log_info("migrating the store to the defaults of this release");
	return blocking_write(m->store, loop, &command);
}

void migration_run(struct store *store, struct loop *loop, const struct config *file)
{
	scoped_arena a = { 0 };
	scoped_err struct err *e = NULL;
	struct migration m = { store, &a };
	struct migration_plan plan;

	commit_init(&m.commit);
	urcu_memb_register_thread();
	plan = plan_migration(&m);
	if (plan.writes_record)
		e = migration_end_access(store, &a, &m.commit);
	urcu_memb_unregister_thread();
	if (e == NULL && (plan.writes_record || plan.deletes_network_binding))
		e = write_migration(&m, &plan, loop, file);
	if (e != NULL)
		log_warn("cannot migrate the store yet", LOG_ERR(e));
}
