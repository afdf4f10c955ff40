/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: compares the setting with the store's keys; if they differ, the leader proposes the next generation.
 * They also differ after a KMS has changed its key, the masters' CA was replaced, or a snapshot was restored.
 *
 * A generation is one log entry, so a crash leaves the old or the new one, and the next leader compares again.
 * After an error the present keys stay in use. It goes to the report. [fields: unchecked]
 */
#define LOG_COMPONENT "master"
#include "master/encryption/keeper.h"

#include <urcu/urcu-memb.h>

#include "api/machinery/codec/json.h"
#include "api/server/settings/encryption.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/os/system_clock.h"
#include "master/blocking_write.h"
#include "master/keys/key_files.h"
#include "net/tls/pki.h"
#include "store/encryption/kms.h"

#define ROUND_MS 30000 /* Less than the minute between two calls. */
#define NO_START "this master could not start again"

METRIC_WITH(failing, .name = "tripod_encryption_failing", .type = METRIC_GAUGE_TYPE,
	    .help = "1 while a key file or KMS plugin fails, or a new key cannot be made",
	    .on_use = true);

struct round {
	struct encryption_keeper *k;
	struct arena *a;
	struct store_status status;
	const struct keyring *ring;
	struct vault_order order;
	bool current; /* The ring is that of the setting. */
};

/* `document` NULL: the default. */
static struct err *make_order(struct arena *a, const struct value *document,
			      struct vault_order *ret)
{
	/* Data keys are random anyway. */
	const struct value by_default =
		encryption_document(a, aead_key_bytes(&(struct aead_key){ 0 }));
	struct encryption_plan plan;
	scoped_buf text = { 0 };

	TRY(encryption_plan_make(a, document ?: &by_default, &plan));
	json_write(&text, document ?: &by_default);
	*ret = (struct vault_order){
		.rules = arena_alloc(a, plan.rule_count * sizeof(void *)),
		.rule_count = plan.rule_count,
		.plugins = arena_alloc(a, plan.plugin_count * sizeof(void *)),
		.plugin_count = plan.plugin_count,
		.source = aead_derive(buf_bytes(&text), "setting", BYTES(NULL, 0)),
	};
	for (size_t i = 0; i < plan.rule_count; i++) {
		Tripod__Encryption__Rule rule = TRIPOD__ENCRYPTION__RULE__INIT;

		rule.prefix = binary_copy(a, BYTES_STR(plan.rules[i].prefix));
		rule.encrypt = plan.rules[i].encrypt;
		ret->rules[i] = arena_dup(a, &rule, sizeof(rule));
	}
	for (size_t i = 0; i < plan.plugin_count; i++) {
		Tripod__Encryption__Seed seed = TRIPOD__ENCRYPTION__SEED__INIT;

		seed.name = (char *)plan.plugins[i].name;
		seed.socket = (char *)plan.plugins[i].socket;
		seed.timeout_ms = (uint64_t)plan.plugins[i].timeout_ms;
		ret->plugins[i] = arena_dup(a, &seed, sizeof(seed));
	}
	return NULL;
}

struct err *encryption_keeper_start(struct encryption_keeper *k)
{
	struct vault_order order;
	scoped_arena a = { 0 };

	if (!k->by_default || store_revision(k->store) > 1)
		return NULL;
	TRY(make_order(&a, NULL, &order));
	return vault_make(k->vault, NULL, &order, &k->vault->arena, &k->vault->first);
}

/* ---- on the leader ---- */

static struct err *write_change(struct round *r, Tripod__Log__KeyChange *change)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;

	command.body_case = TRIPOD__LOG__COMMAND__BODY_KEY_CHANGE;
	command.key_change = change;
	log_info("changing the encryption key", LOG_UINT("generation", change->generation));
	return err_wrap(blocking_write(r->k->store, r->k->loop, &command), "cannot store new keys");
}

/* While the CA is replaced, masters have different root keys. */
static struct err *check_root(struct round *r)
{
	struct cluster_keys keys;

	TRY(key_files_read(r->k->vault->pki, r->a, &keys));
	if (cluster_keys_ca_phase(&keys, KEYS_PEER_CA) == KEYS_SETTLED)
		return NULL;
	return err_new(ERR_CONFLICT,
		       "a new key waits for the end of 'tripod certs rotate-ca --ca peer'");
}

/* Any text gives a root key, also that of a damaged file, which is gone once it is repaired. */
static struct err *check_key_file(struct round *r)
{
	const char *pki = r->k->vault->pki;
	struct pki_authority *ca;

	TRY(pki_authority_open(arena_printf(r->a, "%s/peer-ca.crt", pki),
			       arena_printf(r->a, "%s/peer-ca.key", pki), &ca));
	pki_authority_free(ca);
	return NULL;
}

static struct err *propose_generation(struct round *r)
{
	Tripod__Log__KeyChange *change;
	struct err *e;

	TRY(check_root(r));
	TRY(check_key_file(r));
	e = vault_make(r->k->vault, r->ring, &r->order, r->a, &change);
	if (e != NULL && !keyring_is_on(r->ring)) {
		/* Until the plugin answers, the masters' own key is better than none. */
		const struct vault_order interim = { r->order.rules, r->order.rule_count };

		err_free(e);
		e = vault_make(r->k->vault, r->ring, &interim, r->a, &change);
	}
	return e ?: write_change(r, change);
}

static struct err *find_outdated_key(struct round *r, bool *ret_found)
{
	scoped_err struct err *unsettled = NULL;
	bool root_is_current;

	TRY(vault_is_current(r->k->vault, r->ring, &root_is_current));
	/* A restored record that has its own key protects nothing, so its wait is reported. */
	if (!root_is_current && r->ring->record->record_key.len == 0)
		unsettled = check_root(r);
	*ret_found = !root_is_current && unsettled == NULL;
	for (size_t i = 0; i < r->ring->record->n_seed; i++) {
		const char *key_id;

		TRY(kms_status(r->a, r->ring->record->seed[i], &key_id));
		*ret_found |= strcmp(key_id, r->ring->record->seed[i]->key_id) != 0;
	}
	return NULL;
}

/* ---- a round ---- */

static struct err *run_round(struct round *r, const struct store_kv *stored)
{
	bool leads = r->status.role == STORE_LEADER, outdated = false;
	const struct value *document;
	struct value settings;

	TRY(cluster_settings_parse(r->a, stored, &settings));
	document = value_get(&settings, ENCRYPTION_SETTING);
	if (document != NULL || r->ring != NULL || r->k->by_default)
		TRY(make_order(r->a, document, &r->order));
	r->current = r->ring == NULL ? r->order.rule_count == 0
				     : bytes_eq(binary_bytes(r->ring->content->source),
						aead_key_bytes(&r->order.source));
	/* A peer-ca.key that was changed by hand must not get the data: the others lack it. */
	if (r->ring != NULL)
		TRY(err_wrap(vault_check_files(r->k->vault, r->ring), NO_START));
	if (leads && r->current && r->ring != NULL)
		TRY(find_outdated_key(r, &outdated));
	r->current &= !outdated;
	if (!r->current)
		return leads ? propose_generation(r) : NULL;
	return r->ring == NULL ? NULL : err_wrap(vault_check_plugins(r->ring), NO_START);
}

static void report_round(const struct round *r, const struct err *e)
{
	struct value report = login_copy(r->k->login, LOGIN_REPORT, r->a), state = value_object();

	value_set(r->a, &state, "revision", value_int(r->k->revision));
	value_set(r->a, &state, "generation", value_int(r->k->generation));
	value_set(r->a, &state, "current", value_bool(r->current));
	value_set(r->a, &state, "on", value_bool(keyring_is_on(r->ring)));
	value_set(r->a, &state, "secrets",
		  value_bool(keyring_covers(r->ring, BYTES_STR(KEYS_SECRETS))));
	value_set(r->a, &state, "kms", value_bool(r->ring != NULL && r->ring->record->n_seed > 0));
	metric_set(&failing, e != NULL);
	if (e != NULL) {
		log_warn("encryption at rest has a problem", LOG_ERR(e));
		value_set_str(r->a, &state, "problem", e->message);
	}
	if (report.type != VALUE_OBJECT)
		report = value_object();
	value_set(r->a, &report, ENCRYPTION_SETTING, state);
	err_free(login_set(r->k->login, LOGIN_REPORT, &report));
}

static bool begin_round(struct encryption_keeper *k, const struct store_status *st,
			int64_t revision)
{
	if (revision == k->revision && st->key_generation == k->generation && st->term == k->term &&
	    k->by_default == k->was_by_default && system_monotonic_ms() < k->next_round_ms)
		return false;
	k->revision = revision;
	k->generation = st->key_generation;
	k->term = st->term;
	k->was_by_default = k->by_default;
	k->next_round_ms = system_monotonic_ms() + ROUND_MS;
	return true;
}

void encryption_keeper_update(struct encryption_keeper *k)
{
	scoped_arena a = { 0 };
	struct round r = { k, &a, .ring = vault_newest(k->vault) };
	struct store_kv *stored;

	/* A ring that is newer than the settings that are read next would be undone. */
	store_status_get(k->store, &r.status);
	if (!r.status.ready || r.status.key_generation != (r.ring != NULL ? r.ring->generation : 0))
		return;
	urcu_memb_register_thread();
	stored = store_get_now(k->store, BYTES_STR(CLUSTER_SETTINGS_KEY), NULL);
	urcu_memb_unregister_thread();
	if (begin_round(k, &r.status, stored != NULL ? stored->mod_revision : 0)) {
		scoped_err struct err *e = run_round(&r, stored);

		report_round(&r, e);
	}
	store_kv_unref(stored);
}
