/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod stolen machine` runs the commands that end what a machine's disk gives.
 *
 *   what it had, and what is left for a person -> question -> machines remove -> each key of disk_keys.h
 *
 * The removal comes first, since a member of the cluster would get the new keys. A repeated command
 * replaces all keys again.
 */
#include <stdio.h>

#include "api/server/settings/table.h"
#include "base/array.h"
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
	const char *master_file;    /* Of this machine, since a kubeconfig ends with the old CA. */
	unsigned rounds[DISK_KEYS]; /* How often each key is replaced. */
	struct value secrets;       /* Of stolen_find_secrets. */
	Tripod__V1__CredentialsRequest join_tokens;
	struct value
		holders; /* An object with a member for each user who needs a new credential. */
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

/* The token with which the machine has joined is on its disk too, and nobody knows which one that was. */
static struct err *find_credentials(struct theft *t)
{
	Tripod__V1__CredentialsRequest *tokens = &t->join_tokens;
	Tripod__V1__CredentialList *valid;

	TRY(credentials_list(&t->client, t->a, false, &valid));
	for (size_t i = 0; i < valid->n_credential; i++) {
		Tripod__V1__Credential *c = valid->credential[i];
		const char *kind = c->is_in_secret ? arena_printf(t->a,
								  "delete the Secret %s, and "
								  "create it again",
								  c->secret)
						   : credential_kind_name(c->kind);

		if (c->kind == CREDENTIAL_KIND(JOIN)) {
			ARENA_GROW_BY_COUNT(t->a, tokens->held, tokens->n_held);
			tokens->held[tokens->n_held++] = c;
		} else {
			value_set(t->a, &t->holders, arena_printf(t->a, "%s (%s)", c->user, kind),
				  value_null());
		}
	}
	return NULL;
}

/* Skips the keys of backups and encryption while those are off; a new key could turn them on. [fields: unchecked] */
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
	TRY(masters_load_own(&local));
	if (strcmp(local.own.name, t->machine->member) == 0)
		return err_new(ERR_CONFLICT,
			       "%s is this machine: run the command on another master",
			       local.own.name);
	t->master_file = arena_strdup(t->a, local.file);
	TRY(rotation_open(&r));
	for (enum disk_key key = 0; key < DISK_KEYS; key++)
		t->rounds[key] = disk_has_key(t->role, key);
	for (enum keys_ca ca = 0; ca < KEYS_CAS; ca++)
		t->rounds[cas[ca]] *= cluster_keys_ca_phase(&r.keys, ca) != KEYS_SETTLED ? 2 : 1;
	t->rounds[DISK_TOKEN_KEY] *= cluster_keys_sa_phase(&r.keys) == KEYS_ADDED ? 2 : 1;
	return spare_unused_keys(t);
}

/* ---- the commands ---- */

/* The tokens of its pods would be valid until these are collected, a minute later. */
static struct err *remove_machine(struct theft *t)
{
	Tripod__V1__CredentialList *revoked;
	scoped_err struct err *unlisted = NULL;

	if (t->join_tokens.n_held > 0)
		TRY(credentials_revoke(&t->client, t->a, &t->join_tokens, &revoked));
	puts("all tokens for 'tripod join' are revoked");
	TRY(machines_remove(&t->client, t->call, true, t->machine));
	if (t->machine->node[0] != '\0')
		unlisted = stolen_delete_pods(t->a, &t->api, t->machine->node);
	if (unlisted != NULL)
		progress("warning: its pods keep their tokens for now: %s", unlisted->message);
	return NULL;
}

static struct err *run_command(const struct theft *t, const char *command)
{
	char *rest = arena_strdup(t->a, command), *argv[WORDS_MAX] = { 0 };
	size_t n = 0;

	printf("$ tripod %s\n", command);
	fflush(stdout);
	if (call_has(t->call, "dry-run"))
		return NULL;
	while (rest != NULL)
		argv[n++] = strsep(&rest, " ");
	argv[n] = arena_printf(t->a, "--cluster=%s", t->master_file);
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

static const char *describe_loss(const struct theft *t, const char *name, size_t last_copies)
{
	const char *volumes =
		last_copies > 0 ? ", with the last copy of each claim that is named above" : "";

	if (t->role != DISK_MASTER)
		return arena_printf(t->a, "this removes %s for good%s", name, volumes);
	return arena_printf(
		t->a,
		"this removes %s for good%s, and ends all kubeconfigs and tokens; nodes "
		"that are down must join again",
		name, volumes);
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
			"Keep the new recovery key. Earlier backups need the old ones, also those "
			"that an interrupted run of this command has printed.");
		stolen_print_task("For each other node that is down now: run 'tripod reset' there, "
				  "delete its Node, and join it again.");
		stolen_print_task("Restart programs that have read the old CA.");
	} else if (t->role == DISK_WITNESS) {
		stolen_print_task("Change the values of all Secrets, unless they are encrypted.");
	}
	if (t->role != DISK_NODE)
		stolen_print_task(
			"Look for changes that your team has not made: tripod history -A");
	if (t->role != DISK_MASTER && t->machine->node[0] != '\0') {
		stolen_print_list(a, "Change the values of the Secrets of its pods:", &t->secrets);
		stolen_print_task(
			"Change the Secrets of pods that ran there earlier, the certificates and "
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

	TRY(state_client_init(&t->client, t->call));
	TRY(machines_check_removal(&t->client, t->call, true, &found));
	t->machine = found->machine[0];
	TRY(masters_open_rest(&t->client.masters, &t->api));
	TRY(find_role(t));
	if (t->role != DISK_MASTER && t->machine->node[0] != '\0')
		TRY(stolen_find_secrets(t->a, &t->api, t->machine->node, &t->secrets));
	TRY(plan_keys(t));
	TRY(find_credentials(t));
	print_tasks(t); /* Now, since a repeated command no longer finds these names. */
	putchar('\n');
	if (call_has(t->call, "dry-run")) {
		printf("%s would be removed, and all tokens for 'tripod join' revoked\n", name);
		return replace_keys(t);
	}
	TRY(confirm_destruction(t->call, describe_loss(t, name, found->n_last_copy)));
	TRY(remove_machine(t));
	TRY(replace_keys(t));
	puts("\nThe machine is removed. The Secrets that it had stay valid until you change them, "
	     "see above.");
	return NULL;
}

struct err *run_stolen_machine(struct call *call)
{
	struct theft t = { call, call->a, .secrets = value_object(), .holders = value_object(),
			   .join_tokens = TRIPOD__V1__CREDENTIALS_REQUEST__INIT };
	struct err *e = answer_theft(&t);

	state_client_deinit(&t.client);
	return e;
}
