/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the controller of certificates by ACME. Without the section `acme` it only watches for that.
 *
 *   Ingresses, routes -> names -> an order and its pod -> a TLS Secret -> the table for agents
 *
 * All objects share one key, since the limits depend on all of them. Each namespace has a share of
 * every limit, and of what a run reads. Everything that a new leader needs is stored. An order is
 * counted in the status before its pod starts, and is deleted only after its result was stored.
 * [fields: unchecked]
 */
#include "ctrl/acme/acme.h"

#include "ctrl/core/custom_resource.h"
#include "ctrl/core/signer.h"

#define ACCOUNT_SECRET ACME_SETTINGS "-account"
/* The pause between runs grows with their cost, so that other controllers get the thread. */
#define PAUSE_MS_MIN 100
#define PAUSE_MS_MAX 900

static bool is_turned_on(struct cache_kind *const *kinds)
{
	return kinds[KIND_ACME_SETTINGS] != NULL &&
	       cache_get(kinds[KIND_ACME_SETTINGS], ACME_NAMESPACE, ACME_SETTINGS) != NULL;
}

/* It has no owner, since CAA records and the CA's exemptions may name the account. */
static struct err *plan_account(struct acme_run *r)
{
	struct value secret = acme_begin_object(r, KIND_SECRET, ACCOUNT_SECRET, NULL),
		     *data = value_need_object(r->a, &secret, "data");
	const char *key, *thumbprint;

	TRY(r->rc->signer->create_account_key(r->a, &key, &thumbprint));
	acme_set_entry(r->a, data, ACME_ACCOUNT_KEY, key);
	acme_set_entry(r->a, data, "thumbprint", thumbprint);
	acme_plan_object(r, KIND_SECRET, &secret);
	return NULL;
}

static struct err *plan_run(struct acme_run *r)
{
	const struct cache_row *account = acme_find(r, KIND_SECRET, ACCOUNT_SECRET);
	scoped_err struct err *invalid =
		acme_settings_read(r->a, cache_read(r->a, r->settings_row), &r->settings);
	const struct acme_name *next;

	if (invalid != NULL) {
		acme_plan_invalid_settings(r, invalid->message);
		return NULL;
	}
	if (account == NULL)
		return plan_account(r);
	r->account = value_get(cache_read(r->a, account), "data");
	acme_read_status(r);
	acme_bind_namespaces(r);
	acme_read_certificates(r);
	acme_read_table(r);
	acme_read_ingresses(r);
	acme_read_routes(r);
	acme_judge_claims(r);
	acme_read_orders(r);
	acme_forget_failures(r);
	next = acme_choose_name(r);

	acme_plan_table(r);
	acme_plan_certificates(r);
	acme_plan_status(r);
	return acme_plan_orders(r, next);
}

static struct err *acme_reconcile(struct reconcile *rc)
{
	struct acme_run r = { .rc = rc,
			      .a = rc->arena,
			      .memory = reconcile_shared(rc, struct acme_memory),
			      .now_s = reconcile_now_s(rc),
			      .namespaces = value_object(),
			      .moving_listeners = value_object(),
			      .refusals = value_object() };
	size_t pause_ms;
	struct err *e;

	if (!is_turned_on(rc->kinds) || rc->signer == NULL)
		return NULL;
	r.settings_row = acme_find(&r, KIND_SECRET, ACME_SETTINGS);
	if (r.settings_row == NULL || r.settings_row->deleting)
		return NULL;
	if (rc->monotonic_ms < r.memory->next_run_ms) {
		plan_again(rc->plan, r.memory->next_run_ms - rc->monotonic_ms);
		return NULL;
	}
	e = plan_run(&r);
	pause_ms = PAUSE_MS_MIN + r.name_count + r.claim_count +
		   reconcile_kind(rc, KIND_INGRESS)->count;
	r.memory->next_run_ms = rc->monotonic_ms + min(pause_ms, (size_t)PAUSE_MS_MAX);
	acme_verdicts_deinit(&r.memory->verdicts);
	r.memory->verdicts = r.verdicts;
	map_deinit(&r.by_name);
	map_deinit(&r.by_host);
	flow_pool_clear(&r.checks);
	flow_pool_clear(&r.refused);
	return e;
}

static void free_memory(void *shared)
{
	struct acme_memory *m = shared;

	map_deinit(&m->warnings);
	flow_pool_clear(&m->warned);
	acme_verdicts_deinit(&m->verdicts);
}

/* ---- keys ---- */

static void enqueue_always(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	if (is_turned_on(e->kinds))
		enqueue_key(e, "", "certificates");
}

/* That includes the table of Gateways. */
static void enqueue_if_tripods(struct enqueue *e, const struct cache_row *old,
			       const struct cache_row *row)
{
	const struct cache_row *object = row ?: old;

	ASSERT(object != NULL);
	if (strcmp(object->ns, ACME_NAMESPACE) == 0 &&
	    bytes_has_prefix(BYTES_STR(object->name), BYTES_STR("tripod-")))
		enqueue_always(e, old, row);
}

/* The content of users' Secrets matters only where they may replace a certificate by ACME. */
static void enqueue_for_secret(struct enqueue *e, const struct cache_row *old,
			       const struct cache_row *row)
{
	const struct acme_memory *m = e->shared;

	if (old == NULL || row == NULL || m->verdicts.count > 0)
		enqueue_always(e, old, row);
	else
		enqueue_if_tripods(e, old, row);
}

static void enqueue_if_ordering(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	const struct acme_memory *m = e->shared;

	if (m->has_running_order)
		enqueue_always(e, old, row);
}

static bool needs_kind(struct cache_kind *const *kinds, enum controller_kind kind)
{
	scoped_arena a = { 0 };

	if (!is_turned_on(kinds))
		return kind == KIND_ACME_SETTINGS;
	return kind != KIND_CERT_MANAGER_CERTIFICATE ||
	       custom_resource_version(&a, kinds[KIND_CUSTOM_RESOURCE_DEFINITION],
				       kind_resource(kind)) != NULL;
}

const struct controller acme_controller = {
	.name = "acme-controller",
	.account = ACME_ACCOUNT,
	.watches = { { KIND_ACME_SETTINGS, NULL, .affects_needs = true, .is_switch = true },
		     { KIND_ACME_STATUS, enqueue_if_tripods },
		     { KIND_SECRET, enqueue_for_secret },
		     { KIND_INGRESS, enqueue_always },
		     { KIND_INGRESS_CLASS, enqueue_always },
		     { KIND_CERT_MANAGER_CERTIFICATE, enqueue_always },
		     { KIND_POD, enqueue_if_tripods },
		     { KIND_NODE, enqueue_if_ordering },
		     { KIND_NAMESPACE, enqueue_always },
		     { KIND_SERVICE_ACCOUNT, NULL },
		     { KIND_CUSTOM_RESOURCE_DEFINITION, NULL } },
	.needs = needs_kind,
	.free_shared = free_memory,
	.backoff_ms = 1000, /* Longer than the pause, whose end would count as a success. */
	.backoff_ms_max = 30 * 1000,
	.reconcile = acme_reconcile,
};
