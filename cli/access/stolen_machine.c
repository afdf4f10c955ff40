/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod stolen machine` runs the commands that end what a machine's disk gives.
 *
 *   what it had -> question -> machines remove -> each key of disk_keys.h -> what is left for a person
 *
 * The removal comes first, since a member of the cluster would get the new keys. A repeated command
 * replaces all keys again.
 */
#include <stdio.h>

#include "api/server/settings/table.h"
#include "cli/access/credential_client.h"
#include "cli/access/disk_keys.h"
#include "cli/access/stolen_tasks.h"
#include "cli/certs/rotation.h"
#include "cli/client/find.h"
#include "cli/grammar/confirm.h"
#include "cli/join/machines.h"
#include "daemon/client/terminal.h"
#include "master/backup/settings.h"

#define WORDS_MAX 8 /* Of a command of disk_keys.h, with --cluster and NULL. */

struct theft {
	const struct call *call;
	struct arena *a;
	struct state_client client;
	struct request_target api;
	const Tripod__V1__Machine *machine;
	enum disk_role role;
	unsigned rounds[DISK_KEYS]; /* How often each key is replaced. */
	struct value secrets;       /* Of stolen_find_secrets. */
	struct value holders;       /* Its keys name the credentials that end with the keys. */
};

/* ---- what it had ---- */

static struct err *find_role(struct theft *t)
{
	const char *given = call_text(t->call, "role");
	struct value node;

	TRY(machines_request_node(&t->client, t->a, "GET", t->machine, &node));
	t->role = disk_find_role(t->machine, &node);
	if (given == NULL && t->role == DISK_UNKNOWN)
		return err_new(ERR_BAD_REQUEST,
			       "the cluster no longer knows whether this machine "
			       "was a master: add '--role master' or '--role node'");
	for (enum disk_role role = DISK_NODE; given != NULL && role <= DISK_MASTER; role++) {
		if (strcmp(given, disk_role_names[role]) != 0)
			continue;
		if (role < t->role)
			return err_new(ERR_BAD_REQUEST, "this machine was a %s, not only a %s",
				       disk_role_names[t->role], given);
		t->role = role;
	}
	return NULL;
}

static struct err *find_holders(struct theft *t)
{
	Tripod__V1__CredentialList *valid;

	if (t->role != DISK_MASTER)
		return NULL;
	TRY(credentials_list(&t->client, t->a, false, &valid));
	for (size_t i = 0; i < valid->n_credential; i++) {
		const Tripod__V1__Credential *c = valid->credential[i];

		if (c->kind != CREDENTIAL_KIND(JOIN))
			value_set(t->a, &t->holders,
				  arena_printf(t->a, "%s (%s)", c->user,
					       credential_kind_name(c->kind)),
				  value_null());
	}
	return NULL;
}

/* A new key would turn backups or encryption on. [fields: unchecked] */
static struct err *spare_unused_keys(struct theft *t)
{
	struct value answer;
	struct err *e =
		request_api(&t->api, "GET", "/api/v1/namespaces/kube-system/secrets/" BACKUP_SECRET,
			    NULL, t->a, &answer);

	if (e != NULL && e->code != ERR_NOT_FOUND)
		return e;
	if (e != NULL)
		t->rounds[DISK_RECOVERY_KEY] = 0;
	err_free(e);
	TRY(request_api(&t->api, "GET", CLUSTER_SETTINGS_PATH, NULL, t->a, &answer));
	if (!value_true(value_path(&answer, "report.encryption.on")))
		t->rounds[DISK_ENCRYPTION_KEY] = 0;
	return NULL;
}

/* A rotation that is under way ends with a key that the disk may have too, so another one follows. */
static struct err *plan_keys(struct theft *t)
{
	static const enum disk_key cas[KEYS_CAS] = { [KEYS_API_CA] = DISK_API_CA,
						     [KEYS_ETCD_CA] = DISK_ETCD_CA,
						     [KEYS_PEER_CA] = DISK_PEER_CA,
						     [KEYS_FRONT_PROXY_CA] = DISK_FRONT_PROXY_CA };
	scoped_masters local = { 0 };
	struct rotation r = { .masters = &local, .a = t->a };

	if (t->role == DISK_NODE)
		return NULL;
	TRY(masters_find_local(t->call, "needs the private keys of the cluster's CAs", &local));
	TRY(rotation_open(&r));
	for (enum disk_key key = 0; key < DISK_KEYS; key++)
		t->rounds[key] = disk_has_key(t->role, key);
	for (enum keys_ca ca = 0; ca < KEYS_CAS; ca++)
		t->rounds[cas[ca]] *= cluster_keys_ca_phase(&r.keys, ca) != KEYS_SETTLED ? 2 : 1;
	t->rounds[DISK_TOKEN_KEY] *= cluster_keys_sa_phase(&r.keys) == KEYS_ADDED ? 2 : 1;
	return spare_unused_keys(t);
}

/* ---- the commands ---- */

static struct err *run_command(const struct theft *t, const char *command)
{
	const char *cluster = call_text(t->call, "cluster");
	char *rest = arena_strdup(t->a, command), *argv[WORDS_MAX] = { 0 };
	size_t n = 0;

	printf("$ tripod %s\n", command);
	fflush(stdout);
	if (call_has(t->call, "dry-run"))
		return NULL;
	while (rest != NULL)
		argv[n++] = strsep(&rest, " ");
	if (cluster != NULL)
		argv[n] = arena_printf(t->a, "--cluster=%s", cluster);
	return call_run(argv);
}

/* After an error the other keys are still replaced, since each ends a way in. */
static struct err *replace_keys(const struct theft *t)
{
	struct err *first = NULL;

	for (enum disk_key key = 0; key < DISK_KEYS; key++) {
		for (unsigned i = 0; i < t->rounds[key]; i++) {
			struct err *e = run_command(t, disk_key_commands[key]);

			if (e != NULL)
				progress("warning: %s", e->message);
			first = err_keep_first(first, e);
		}
	}
	return err_wrap(first, "not all keys are replaced; repeat the command with '--role %s'",
			disk_role_names[t->role]);
}

/* ---- for a person ---- */

static const char *describe_loss(const struct theft *t, const char *name)
{
	if (t->role != DISK_MASTER)
		return arena_printf(t->a, "this removes %s for good", name);
	return arena_printf(t->a,
			    "this removes %s for good, and ends all kubeconfigs and tokens; nodes "
			    "that are down must join again",
			    name);
}

static void print_tasks(const struct theft *t)
{
	struct arena *a = t->a;

	stolen_begin_tasks();
	if (t->role == DISK_MASTER) {
		stolen_print_task("Change the values of all Secrets, and the passwords and keys in "
				  "'tripod settings list', those for S3 first.");
		stolen_print_list(
			a, "Give new credentials to those who have used these:", &t->holders);
		stolen_print_task(
			"Keep the new recovery key, and the old one for earlier backups.");
		stolen_print_task("Restart programs that have read the old CA.");
	} else if (t->role == DISK_WITNESS) {
		stolen_print_task("Change the values of all Secrets, unless they are encrypted.");
	}
	if (t->role != DISK_NODE)
		stolen_print_task(
			"Look for changes that nobody of you has made: tripod history -A");
	if (t->role != DISK_MASTER && t->machine->node[0] != '\0') {
		stolen_print_list(a, "Change the values of the Secrets of its pods:", &t->secrets);
		stolen_print_task(
			"Change those of pods that ran there earlier, the certificates and "
			"passwords of Ingresses and Gateways, the logins for registries, "
			"and the keys for S3 if volumes are backed up.");
	}
	if (t->machine->node[0] != '\0')
		stolen_print_task("Change the passwords and keys that its volumes held.");
}

static struct err *answer_theft(struct theft *t)
{
	const char *name = t->call->arguments[0];
	Tripod__V1__MachineList *found;
	struct err *e;

	TRY(state_client_init(&t->client, t->call));
	TRY(machines_check_removal(&t->client, t->call, true, &found));
	t->machine = found->machine[0];
	TRY(masters_open_rest(&t->client.masters, &t->api));
	TRY(find_role(t));
	if (t->role != DISK_MASTER && t->machine->node[0] != '\0')
		TRY(stolen_find_secrets(t->a, &t->api, t->machine->node, &t->secrets));
	TRY(plan_keys(t));
	TRY(find_holders(t));
	if (call_has(t->call, "dry-run")) {
		printf("%s would be removed\n", name);
	} else {
		TRY(confirm_destruction(t->call, describe_loss(t, name)));
		TRY(machines_remove(&t->client, t->call, true, t->machine));
	}
	e = replace_keys(t);
	print_tasks(t); /* Also after an error, since a repeated command finds no holders. */
	return e;
}

struct err *run_stolen_machine(struct call *call)
{
	struct theft t = { call, call->a, .secrets = value_object(), .holders = value_object() };
	struct err *e = answer_theft(&t);

	state_client_deinit(&t.client);
	return e;
}
