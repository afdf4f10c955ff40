/* SPDX-License-Identifier: Apache-2.0 */
/* The configurations of masters and agents. keys.tbl describes the key and default of each field. */
#ifndef DAEMON_CONFIG_CONFIG_H
#define DAEMON_CONFIG_CONFIG_H

#include "api/machinery/tripod/cluster_network.h"
#include "api/server/admission_settings.h"
#include "api/server/audit/log.h"
#include "base/mem.h"
#include "daemon/config/cloud_settings.h"
#include "daemon/config/config_agent.h"

#define CONFIG_MASTERS_MAX       7
#define CLUSTER_FILE_MASTERS_MAX 5 /* Of a lab. */

struct config_master {
	const char *name;
	const char *address; /* Without a port. */
	const char *listen;  /* Address to bind; by default `address`. */
	bool listen_given;   /* Given in the file. */
	bool witness;        /* It only votes (docs/install/sites.md). */
};

/*
 * The keys of a master. It is never changed: other settings make another one. A string without a default
 * is NULL unless it is given.
 */
struct config {
	struct arena arena;  /* Owns every string. */
	struct value values; /* The keys that were given, in canonical form. */
#define FIELDS_OF_MASTER
#include "daemon/config/config_fields.h"

	struct config_master masters[CONFIG_MASTERS_MAX];
	size_t master_count;
	const struct config_master *self;          /* The entry named `name`. */
	const char *virtual_ip, *other_virtual_ip; /* The second has the other IP family. */
	struct audit_log_config audit;             /* Without a policy there is no audit log. */
	struct cluster_network network;            /* Also has the ranges and their mask sizes. */
	bool apparmor_default, selinux_mount;      /* For the agents. */
	struct admission_settings admission;
	struct cloud_settings cloud;
};

/* Reads and checks a file. The message of an error has a line for each problem, which names the file, the
 * key and what was expected. */
struct err *config_load(const char *path, struct config *ret) MUST_CHECK;
/* The same for a tree, which is copied. `path` may be NULL; without a tree, that file is read. */
struct err *config_parse(const char *path, const struct value *tree, struct config *ret) MUST_CHECK;
void config_deinit(struct config *c);
bool config_is_existing(const struct config *c); /* See initial_cluster_state. */
bool config_witness_has_key(const char *key);    /* The other keys are errors in its file. */
/* config_load for commands that need keys or data of a master. CONFLICT: it is a witness. */
struct err *config_load_master(const char *path, struct config *ret) MUST_CHECK;

/* The file, together with the settings of the cluster that the agent has saved. (layers.c) */
struct err *config_agent_load(const char *path, struct config_agent *ret) MUST_CHECK;
/* As config_parse. */
struct err *config_agent_parse(const char *path, const struct value *tree,
			       struct config_agent *ret) MUST_CHECK;
void config_agent_deinit(struct config_agent *c);
bool config_is_external(const char *name); /* For cni and serviceProxy. Accepts NULL. */
/* Reads and checks the file of a master or an agent, whichever it is. */
struct err *config_check(const char *path, bool *ret_master) MUST_CHECK;
struct err *config_check_tree(const struct value *tree) MUST_CHECK;

/* DIR/cluster.json: written by `up`, read by `status`. */
struct cluster_file {
	struct arena arena;
	const char *cluster;
	const char *tag;
	const char *ip_family; /* NULL = IPv4. */
	int64_t network, masters, agents, hollow;
	bool witness, masters_run_pods, open_network;
};
/* Absent: ERR_NOT_FOUND. */
struct err *cluster_file_load(const char *path, struct cluster_file *ret) MUST_CHECK;

#endif
