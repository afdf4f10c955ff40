/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Settings that are made once for the cluster. They are one JSON object in the store, with a member for
 * each row of the table and each configuration key that is set. It is no resource, so only administrators
 * have access, and the etcd API cannot write it.
 */
#ifndef API_SERVER_SETTINGS_TABLE_H
#define API_SERVER_SETTINGS_TABLE_H

#include "api/machinery/storage_keys.h"
#include "api/machinery/value.h"

#define CLUSTER_SETTINGS_KEY KEYS_ROOT "tripod-settings"
/* See master/settings/defaults.h. The oldest stores lack it until their migration. */
#define CLUSTER_DEFAULTS_KEY CLUSTER_SETTINGS_KEY "-defaults"
/*
 * For administrators. GET: {revision, settings, inSecret, members, agents, report}. `inSecret` lists
 * the names that the Secret of secret.h has. The report tells what this master
 * uses: {revision, problems, keys, file, pending}. PUT: {revision, settings}, which answers with the new
 * revision, and stores nothing with `dryRun`. POST: see struct settings_authority.
 *
 * GET with ?history=true adds `history` (history.h). For that, a PUT may have `undoes`, and `objects`:
 * {before, after} of the sections that the client is about to change in ConfigMaps and Secrets.
 */
#define CLUSTER_SETTINGS_PATH "/tripod/v1/settings"

#define DOCUMENT_HIDDEN "(hidden)" /* In place of a secret. */

struct api_request;
struct store_kv;

/* What the endpoint needs from the master's daemon. Any thread. */
struct settings_authority {
	/* Checks the members that are no rows of this table, and makes them canonical. */
	struct err *(*admit_keys)(struct arena *a, const struct value *before,
				  struct value *settings);
	/* Changes {secret, schedule, bucket}: seals a given schedule and bucket into the Secret of backups,
	 * and reads its schedule. The bucket is a packed tripod.backup.Bucket in base64, or null for none. */
	struct err *(*convert_backup)(struct arena *a, const char *pki, struct value *body);
	const char *pki;
	const char *lineage_key; /* {primary: true} writes this key of the store instead. */
	/* Answers {alerts: "list"} and {alerts: "test"}; see master/alerts/notifier.h. */
	struct notifier *notifier;
	struct value (*describe_alerts)(struct notifier *n, struct arena *a, bool test);
};

/* What settings act on in a master, and what its own file says where the cluster says nothing. */
struct setting_target {
	struct login *login;
	struct audit_log *audit;
	const char *dir; /* The data directory. */
	const struct audit_log_config *own_audit;
	struct value own_gates, own_versions; /* Name -> bool. */
};

struct setting_change {
	const struct setting *row;
	const struct setting_target *target;
	const struct value *before, *document; /* NULL: not set. */
};

struct setting {
	const char *name;
	/* In the command: makes a document of the administrator's file and those that it names. */
	struct err *(*load)(struct arena *a, const char *path, struct value *ret);
	/* Before a document is stored. Must not depend on the machine. */
	struct err *(*check)(const struct setting *row, const struct value *document);
	/*
	 * On the main thread of each master, at its start and after a change, while requests are served.
	 * Another release may have stored the document. An error is reported and the call is repeated later;
	 * until then the setting must fail closed.
	 */
	struct err *(*apply)(const struct setting_change *c);
	unsigned part; /* For the rows of login: enum login_kind. */
};
const struct setting *setting_at(size_t i); /* NULL after the last. */
const struct setting *setting_find(struct bytes name);
/* A document that lacks such a setting does not unset it: the cluster would lose data or keys. */
bool setting_is_kept(const char *name);

/* Of the stored key-value; NULL: nothing is set. CORRUPT: *ret is empty then too. */
struct err *cluster_settings_parse(struct arena *a, const struct store_kv *stored,
				   struct value *ret) MUST_CHECK;
/* Checks what differs from `before`, and adds what must be kept of that. BAD_REQUEST. */
struct err *cluster_settings_admit(struct arena *a, const struct value *before,
				   struct value *settings) MUST_CHECK;
/*
 * Whether the sender is an administrator: a user with all rights. Service accounts are none, since many
 * charts give them cluster-admin, and the settings can turn off the audit log. (endpoint.c)
 */
bool cluster_settings_allow(struct api_request *r);
/* Answers a request for CLUSTER_SETTINGS_PATH. (endpoint.c) */
void cluster_settings_serve(struct api_request *r);

#endif
