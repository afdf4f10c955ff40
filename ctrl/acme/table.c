/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: chooses the certificate that each host is served with, and writes the table for agents.
 *
 * The choice is among the certificates that exist, whatever is being ordered. A host leaves its Secret of
 * the table only when the next one has it. The settings own the table, so that it ends with them.
 *
 * The entry `acme` of these Secrets is a JSON object, which agent/network/ingress/acme.c reads:
 *
 *   Secret                  member          meaning
 *   tripod-acme-table       challenges      the hosts with a running order by HTTP-01
 *                           thumbprint      of the account's key, for the answers
 *                           domains         name and namespaces of each domain
 *                           readyListeners  ids of listeners that no longer need their own certificates
 *   tripod-acme-table.NAME  hosts           the hosts that use this Secret's tls.crt and tls.key
 *                           namespaces      the namespace of each, which only the controller reads
 *                           ingressHosts    those of them for which Ingresses may use it
 *                           redirects       those of them that are redirected to HTTPS
 *
 * In the table of Gateways, a listener that asks for certificates has the member `acme`.
 * [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/gateway_table.h"
#include "ctrl/acme/acme.h"

#define READY_LISTENERS_MAX 64

static void read_entry(struct acme_run *r, struct acme_name *n)
{
	const struct value entry =
		acme_parse_entry(r->a, value_get(cache_read(r->a, n->copy), "data"), "acme");
	size_t index = 0;

	VALUE_FOR(name, value_get(&entry, "hosts")) {
		struct acme_host *h = acme_need_host(r, value_cstr(r->a, name));

		h->stored.ns = value_cstr(r->a, value_at(value_get(&entry, "namespaces"), index++));
		h->stored_in[n->name[0] == '*'] = n;
	}
	VALUE_FOR(name, value_get(&entry, "ingressHosts"))
		acme_need_host(r, value_cstr(r->a, name))->stored.by_ingress = true;
	VALUE_FOR(name, value_get(&entry, "redirects"))
		acme_need_host(r, value_cstr(r->a, name))->stored.redirects = true;
}

void acme_read_table(struct acme_run *r)
{
	for (size_t i = 0; i < r->name_count; i++)
		if (r->names[i]->copy != NULL)
			read_entry(r, r->names[i]);
}

/* ---- the choice ---- */

enum rank {
	RANK_UNUSABLE,
	RANK_EXPIRED, /* By our clock, which may be ahead. */
	RANK_DELETED, /* Only its copy is left. It may have been revoked. */
	RANK_OTHER_SERVER,
	RANK_VALID,
	RANK_ORDERED,
};

static bool is_stored_in(const struct acme_host *h, const struct acme_name *n)
{
	return h->stored_in[n->name[0] == '*'] == n;
}

static enum rank rank_certificate(const struct acme_run *r, const struct acme_host *h,
				  const struct acme_name *n)
{
	bool is_last_resort;

	if (n == NULL || (n->certificate == NULL && n->copy == NULL))
		return RANK_UNUSABLE;
	is_last_resort = h->ordered != NULL && (n == h->ordered || is_stored_in(h, n));
	if (n->certificate == NULL && is_last_resort)
		return n->copy_ends_s > r->now_s ? RANK_DELETED : RANK_EXPIRED;
	if (n->validity.ends_s <= r->now_s)
		return is_last_resort ? RANK_EXPIRED : RANK_UNUSABLE;
	if (n->validity.is_of_other_server)
		return RANK_OTHER_SERVER;
	return n == h->ordered ? RANK_ORDERED : RANK_VALID;
}

struct acme_name *acme_choose_certificate(struct acme_run *r, const struct acme_host *h)
{
	scoped_free char *above = mem_printf("*%s", strchrnul(h->name, '.'));
	struct acme_name *exact = map_get(&r->by_name, BYTES_STR(h->name)),
			 *wildcard = map_get(&r->by_name, BYTES_STR(above));
	const enum rank of_exact = rank_certificate(r, h, exact),
			of_wildcard = rank_certificate(r, h, wildcard);

	if (of_exact != of_wildcard)
		return of_exact > of_wildcard ? exact : wildcard;
	if (of_exact == RANK_UNUSABLE)
		return NULL;
	return is_stored_in(h, wildcard) ? wildcard : exact;
}

static void add_host(struct arena *a, struct acme_name *n, const struct acme_host *h)
{
	static const char *const lists[] = { "hosts", "namespaces", "ingressHosts", "redirects" };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		value_need_list(a, &n->entry, lists[i]);
	value_append(a, value_get(&n->entry, "hosts"), value_str(h->name));
	value_append(a, value_get(&n->entry, "namespaces"), value_str(h->use.ns));
	if (h->use.by_ingress)
		value_append(a, value_get(&n->entry, "ingressHosts"), value_str(h->name));
	if (h->use.redirects)
		value_append(a, value_get(&n->entry, "redirects"), value_str(h->name));
}

static void serve_host(struct acme_run *r, const struct acme_host *h)
{
	struct acme_name *best = acme_choose_certificate(r, h),
			 *former = h->stored_in[0] ?: h->stored_in[1];

	if (best == NULL)
		return;
	acme_wake_at(r, best->validity.ends_s);
	add_host(r->a, best, h);
	if (former != NULL && !is_stored_in(h, best))
		add_host(r->a, former, h);
}

static int compare_hosts(const void *left, const void *right)
{
	return strcmp((*(struct acme_host *const *)left)->name,
		      (*(struct acme_host *const *)right)->name);
}

/* ---- Secrets ---- */

/* Only during an order, so that the path otherwise belongs to the application or to cert-manager. */
static struct value list_challenges(struct acme_run *r)
{
	struct value hosts = value_list();

	for (const struct acme_order *o = r->orders; o < r->orders + ACME_ORDERS; o++)
		if (o->name != NULL && value_get(&o->request, "provider") == NULL)
			value_append(r->a, &hosts, value_str(o->name->name));
	return hosts;
}

/* Without their credentials. */
static struct value list_domains(struct acme_run *r)
{
	struct value domains = value_list();

	VALUE_FOR(domain, value_get(&r->settings.document, "domains")) {
		struct value *item = value_append(r->a, &domains, value_object());

		value_take(r->a, item, domain, "name");
		value_take(r->a, item, domain, "namespaces");
	}
	return domains;
}

/* Each leaves the list once it has dropped its own certificates, which makes room for others. */
static struct value list_ready_listeners(struct acme_run *r)
{
	struct value ids = value_list();

	for (size_t i = 0; i < value_member_count(&r->moving_listeners); i++) {
		const struct member *m = value_member_at(&r->moving_listeners, i);

		if (value_true(&m->value) && value_count(&ids) < READY_LISTENERS_MAX)
			value_append(r->a, &ids, value_text(member_key(m)));
	}
	return ids;
}

/* `certificate` may be NULL. */
static void plan_part(struct acme_run *r, const char *name, const struct value *entry,
		      const struct cache_row *certificate)
{
	struct value secret = acme_begin_object(r, KIND_SECRET, name, r->settings_row);
	struct plan_op *op;

	value_set_str(r->a, &secret, "type", GATEWAY_TABLE_TYPE);
	if (certificate != NULL)
		acme_copy_certificate(r->a, &secret, cache_read(r->a, certificate));
	acme_set_entry(r->a, value_need_object(r->a, &secret, "data"), "acme",
		       arena_json_text(r->a, entry));
	op = acme_plan_object(r, KIND_SECRET, &secret);
	if (op != NULL)
		op->alone = true;
}

void acme_plan_table(struct acme_run *r)
{
	struct value entry = value_object();

	value_set(r->a, &entry, "challenges", list_challenges(r));
	value_set(r->a, &entry, "thumbprint",
		  value_text(value_get_bytes(r->account, "thumbprint")));
	value_set(r->a, &entry, "domains", list_domains(r));
	value_set(r->a, &entry, "readyListeners", list_ready_listeners(r));
	plan_part(r, ACME_TABLE, &entry, NULL);
	if (r->host_count > 0)
		qsort(r->hosts, r->host_count, sizeof(void *), compare_hosts);
	for (size_t i = 0; i < r->host_count; i++)
		if (r->hosts[i]->use.ns != NULL)
			serve_host(r, r->hosts[i]);
	for (size_t i = 0; i < r->name_count; i++) {
		const struct acme_name *n = r->names[i];

		if (value_count(&n->entry) > 0)
			plan_part(r, acme_object_name(r->a, ACME_TABLE, n->name), &n->entry,
				  n->certificate);
		else if (n->copy != NULL && !n->copy->deleting)
			plan_delete(r->rc->plan, n->copy, NULL)->alone = true;
	}
}
