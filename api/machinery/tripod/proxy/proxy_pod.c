/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see proxy_pod.h.
 *
 * The proxy is a pod of kube-system without labels. It also answers to the namespaces, labels and ports of
 * Traefik and ingress-nginx, as their charts, k3s and RKE2 install them, since policies were written for these.
 */
#include "api/machinery/tripod/proxy/proxy_pod.h"

#include "api/machinery/selector.h"

#define OWN_NAMESPACE "kube-system"
#define NAME          "app.kubernetes.io/name"
#define INSTANCE      "app.kubernetes.io/instance"

static const char *const usual_namespaces[] = { OWN_NAMESPACE, "ingress-nginx", "traefik" };

static const struct controller {
	const char *name, *instance;
} controllers[] = {
	{ "ingress-nginx", "ingress-nginx" },
	{ "rke2-ingress-nginx", "rke2-ingress-nginx" },
	{ "rke2-traefik", "rke2-traefik-kube-system" },
	{ "traefik", "traefik" },
	{ "traefik", "traefik-kube-system" },
	{ "traefik", "traefik-traefik" },
};

static const struct {
	const char *names[2];
	int64_t numbers[2];
} listeners[2] = {
	{ { "http", "web" }, { 80, 8000 } },
	{ { "https", "websecure" }, { 443, 8443 } },
};

struct ip proxy_pod_address(const struct cidr *pods)
{
	struct ip address = cidr_first(pods);

	ip_next(&address);
	return address;
}

static bool read_selector(struct arena *a, const struct value *v, struct selector **ret)
{
	scoped_err struct err *e = NULL;

	*ret = NULL;
	if (v != NULL)
		e = selector_of_guard(a, v, ret);
	return e == NULL;
}

/* A selector that only excludes, such as "all but kube-system", names no other namespace. */
static bool names_namespace(struct arena *a, const struct selector *selector, const char *name,
			    struct proxy_pod_namespaces namespaces)
{
	static const char *const keys[] = { "kubernetes.io/metadata.name", "name", NAME, INSTANCE };
	struct value usual = value_object();

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		value_set_str(a, &usual, keys[i], name);
	return !selector_match_labels(selector, NULL) &&
	       (selector_match_labels(selector, &usual) ||
		selector_match_labels(selector, namespaces.get_labels(namespaces.data, name)));
}

static bool selects_namespace(struct arena *a, const struct value *v,
			      struct proxy_pod_namespaces namespaces)
{
	struct selector *selector;

	if (!read_selector(a, v, &selector))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(usual_namespaces); i++)
		if (names_namespace(a, selector, usual_namespaces[i], namespaces))
			return true;
	return selector_match_labels(selector,
				     namespaces.get_labels(namespaces.data, OWN_NAMESPACE));
}

/* [fields: unchecked] */
static bool selects_labels(struct arena *a, const struct value *v)
{
	struct value labels = value_object();
	struct selector *selector;

	if (!read_selector(a, v, &selector))
		return false;
	value_set_str(a, &labels, "app.kubernetes.io/component", "controller");
	for (size_t i = 0; i < ARRAY_SIZE(controllers); i++) {
		value_set_str(a, &labels, "app", controllers[i].name);
		value_set_str(a, &labels, NAME, controllers[i].name);
		value_set_str(a, &labels, "app.kubernetes.io/part-of", controllers[i].name);
		value_set_str(a, &labels, INSTANCE, controllers[i].instance);
		if (selector_match_labels(selector, &labels))
			return true;
	}
	return selector_match_labels(selector, NULL);
}

bool proxy_pod_is_selected(const struct value *peer, struct bytes ns,
			   struct proxy_pod_namespaces namespaces)
{
	const struct value *selector = value_get(peer, "namespaceSelector");
	scoped_arena a = { 0 };

	if (value_get(peer, "ipBlock") != NULL)
		return false;
	if (selector == NULL ? !bytes_eq_str(ns, OWN_NAMESPACE)
			     : !selects_namespace(&a, selector, namespaces))
		return false;
	return selects_labels(&a, value_get(peer, "podSelector"));
}

bool proxy_pod_has_port(const struct value *ports, bool https)
{
	VALUE_FOR(item, ports) {
		const struct value *protocol = value_get(item, "protocol"),
				   *port = value_get(item, "port");

		if (protocol != NULL && !value_is(protocol, "TCP"))
			continue;
		for (size_t i = 0; i < ARRAY_SIZE(listeners[https].names); i++)
			if (value_is(port, listeners[https].names[i]) ||
			    value_integer(port) == listeners[https].numbers[i])
				return true;
	}
	return false;
}
