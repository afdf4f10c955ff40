/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: a host belongs to Ingresses or to routes with all its paths, so that neither can bypass the guards of the other.
 *
 * The more specific name decides. Of equal names the earlier date gets the host, as among Ingresses. A listener without
 * routes leaves its name to an Ingress with the same name. Either side keeps names from later claims of other
 * namespaces: a listener unless its allowedRoutes admit all, a wildcard of an Ingress unless it gives consent.
 */
#include "api/machinery/tripod/hosts/shared_hosts.h"

#include "api/machinery/tripod/ingress_class.h"

static const struct host_user *get_user(const struct gateway_claim *c)
{
	return c->route.ns != NULL ? &c->route : &c->listener;
}

static bool is_older(const struct ingress_claim *ingress, const struct host_user *other)
{
	return ingress->owner.since_s <= other->since_s;
}

static bool is_reserved(const struct ingress_claim *ingress, const struct gateway_claim *c)
{
	const char *ns = ingress->owner.ns;

	if (strcmp(c->name, "*") == 0 || !c->is_exclusive)
		return false;
	if (strcmp(ns, c->listener.ns) == 0 || strcmp(ns, get_user(c)->ns) == 0)
		return false;
	return !is_older(ingress, strcmp(c->listener_host, "*") == 0 ? get_user(c) : &c->listener);
}

enum host_verdict shared_host_decide(const struct ingress_claim *ingress,
				     const struct gateway_claim *nearest)
{
	if (is_reserved(ingress, nearest))
		return HOST_RESERVED;
	if (nearest->route.ns == NULL || strcmp(nearest->name, ingress->name) != 0)
		return HOST_UNCONTESTED;
	return is_older(ingress, &nearest->route) ? HOST_OF_OLDER_INGRESS : HOST_OF_OLDER_ROUTE;
}

bool shared_host_excludes(const struct ingress_claim *ingress, const char *ns)
{
	return ingress->namespaces != NULL && strcmp(ingress->owner.ns, ns) != 0 &&
	       !ingress_namespaces_have(ingress->namespaces, ns);
}

static bool needs_consent(const struct ingress_claim *wildcard, const struct gateway_claim *below)
{
	const struct host_user *user = get_user(below);

	if (wildcard->namespaces != NULL)
		return shared_host_excludes(wildcard, user->ns);
	return user->since_s > below->agreed_until_s && strcmp(wildcard->owner.ns, user->ns) != 0 &&
	       strcmp(wildcard->owner.ns, HOST_ADMINISTRATORS) != 0;
}

bool shared_host_is_kept(const struct ingress_claim *wildcard, const struct gateway_claim *below)
{
	return strcmp(wildcard->name, "*") != 0 && needs_consent(wildcard, below) &&
	       is_older(wildcard, get_user(below));
}
