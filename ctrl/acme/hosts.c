/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: decides for each host whether it may have a certificate, and whether one is ordered for it.
 * Hosts that are served come first, so a limit refuses only new ones. [fields: unchecked]
 */
#include "base/array.h"
#include "ctrl/acme/acme.h"

struct acme_host *acme_need_host(struct acme_run *r, const char *name)
{
	struct acme_host *h = map_get(&r->by_host, BYTES_STR(name));

	if (h != NULL)
		return h;
	h = ARENA_NEW(r->a, struct acme_host);
	h->name = name;
	map_set(&r->by_host, BYTES_STR(name), h);
	ARENA_GROW_BY_COUNT(r->a, r->hosts, r->host_count);
	r->hosts[r->host_count++] = h;
	return h;
}

void acme_add_claim(struct acme_run *r, struct acme_claim claim)
{
	ARENA_GROW_BY_COUNT(r->a, r->claims, r->claim_count);
	r->claims[r->claim_count++] = claim;
}

bool acme_is_served_for(const struct acme_host *h, const char *ns)
{
	return h->stored.ns != NULL && (h->stored.ns[0] == '\0' || strcmp(h->stored.ns, ns) == 0);
}

/* If a name below a served wildcard is reserved later, nodes withhold only that name. */
static const char *find_objection(const struct acme_run *r, const struct acme_host *h,
				  const char *ns)
{
	const struct cache_row *recreated = acme_find_recreated(r, ns);

	if (acme_allows(&r->settings, h->name, ns) &&
	    (h->name[0] != '*' || acme_is_served_for(h, ns) ||
	     acme_find_refusing_domain(&r->settings, h->name, ns) == NULL))
		return NULL;
	if (recreated != NULL)
		return arena_printf(r->a,
				    "the setting acme means an earlier namespace of this name; to "
				    "allow this one, run 'kubectl -n " ACME_NAMESPACE
				    " annotate --overwrite secret " ACME_SETTINGS
				    " " ACME_NAMESPACE_NOTE "%s=%s'",
				    ns, recreated->uid);
	return "the setting acme does not allow this namespace to use the name";
}

static bool can_order(struct acme_run *r, const struct acme_claim *c, const struct value *domain)
{
	const char *why = NULL;

	if (!acme_name_is_valid(BYTES_STR(c->host)))
		why = "the name is too long, or has no domain";
	else if (c->host[0] == '*' && value_get(domain, "provider") == NULL)
		why = "a wildcard needs a DNS provider in the setting acme";
	if (why != NULL)
		acme_refuse(r, c->asker, c->host, why);
	return why == NULL;
}

/* For a host without an order. It gets no shared wildcard that it did not have. */
static bool keeps_certificate(struct acme_run *r, const struct acme_claim *c,
			      const struct acme_host *h)
{
	const struct acme_name *n = acme_choose_certificate(r, h);
	enum acme_verdict verdict;

	if (n == NULL || (h->stored.ns == NULL && strcmp(n->name, h->name) != 0))
		return false;
	if (c->own == NULL) {
		if (acme_renewal_s(&n->validity, 0) <= r->now_s)
			acme_refuse(
				r, c->asker, c->host,
				"its ACME certificate is no longer renewed, and it has no other");
		return true;
	}
	verdict = acme_check_own(r, c);
	if (verdict == ACME_OWN_UNCHECKED)
		return h->stored.by_ingress;
	if (verdict == ACME_OWN_INVALID)
		acme_refuse(r, c->asker, c->host,
			    "its Secret has no valid certificate for this host; the ACME "
			    "certificate stays in use, but is not renewed");
	return verdict == ACME_OWN_INVALID;
}

static bool take_place(struct flow_pool *places, const struct acme_host *h, const char *ns)
{
	if (acme_count_share(places, ns) >= ACME_NAMESPACE_HOSTS_MAX)
		return false;
	if (!acme_is_served_for(h, ns) || places->used >= ACME_HOSTS_MAX)
		return acme_take_share(places, ns, ACME_HOSTS_MAX);
	flow_pool_take(places, (struct flow_client){ ns }, 1);
	return true;
}

static void judge_claim(struct acme_run *r, struct flow_pool *places, const struct acme_claim *c,
			struct acme_host *h)
{
	const struct value *domain = acme_find_domain(&r->settings, c->host);
	const char *objection = find_objection(r, h, c->asker->ns);
	bool orders;

	if (objection != NULL) {
		if (h->stored.ns != NULL || (c->orders && domain != NULL))
			acme_refuse(r, c->asker, c->host, objection);
		return;
	}
	orders = c->orders && can_order(r, c, domain);
	if (!orders && !keeps_certificate(r, c, h))
		return;
	if (h->use.ns == NULL && !take_place(places, h, c->asker->ns)) {
		acme_refuse(r, c->asker, c->host,
			    "the namespace or the cluster has too many hosts");
		return;
	}
	h->use.ns = h->use.ns ?: c->asker->ns;
	h->use.by_ingress |= strcmp(c->asker->kind, kind_name(KIND_INGRESS)) == 0;
	h->use.redirects |=
		c->redirects && r->settings.redirects && (orders || h->stored.redirects);
	if (orders && h->ordered == NULL) {
		h->asker = c->asker;
		h->ordered = acme_need_name(r, acme_certificate_name(r->a, domain, c->host));
		h->ordered->asker = h->ordered->asker ?: c->asker;
		h->ordered->domain = domain;
	}
}

/* A crash sets the Ingress or route aside, and not the key of all namespaces. */
static void judge_as_work(struct acme_run *r, struct flow_pool *places, const struct acme_claim *c,
			  struct acme_host *h)
{
	ROW_WORK(acme_controller.name, c->source);

	judge_claim(r, places, c, h);
}

void acme_judge_claims(struct acme_run *r)
{
	struct flow_pool places = { 0 };

	for (int is_new = 0; is_new <= 1; is_new++) {
		for (size_t i = 0; i < r->claim_count; i++) {
			const struct acme_claim *c = &r->claims[i];
			struct acme_host *h = acme_need_host(r, c->host);

			if (acme_is_served_for(h, c->asker->ns) == is_new)
				continue;
			if (c->source != NULL)
				judge_as_work(r, &places, c, h);
			else
				judge_claim(r, &places, c, h);
		}
	}
	flow_pool_clear(&places);
}
