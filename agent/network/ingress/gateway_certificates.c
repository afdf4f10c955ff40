/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the certificates of Gateways as files of HAProxy.
 *
 * Every line of a list names its hosts, so that no certificate is chosen for the host of another
 * listener. The first line is for clients whose name no line has.
 * [fields: unchecked]
 */
#include "agent/network/ingress/acme.h"
#include "agent/network/ingress/certificate_list.h"
#include "agent/network/ingress/digests.h"
#include "agent/network/ingress/gateway_routes_impl.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/gateway_table.h"
#include "base/limits.h"

/* key: what the file is made of. */
static const char *add_pem(struct gateway_maker *m, const char *key, struct bytes pem,
			   enum ingress_file_kind kind)
{
	char *name = arena_printf(m->a, "gateway-%s.pem", ingress_digest(m->a, BYTES_STR(key)));

	if (pem.len == 0)
		return NULL;
	gateway_add_file(m, name, pem, kind);
	map_set(&m->pem_names, BYTES_STR(key), name);
	return name;
}

static const struct gateway_row *find_row(const struct gateway_maker *m, const struct value *name)
{
	return value_bytes(name).len == 0 ? NULL : map_get(&m->rows->rows, value_bytes(name));
}

static const char *need_identity(struct gateway_maker *m, const struct value *name,
				 enum ingress_file_kind kind)
{
	const struct gateway_row *row = find_row(m, name);
	const char *key;

	if (row == NULL)
		return NULL;
	key = arena_printf(m->a, "%d %s", (int)kind, row->name);
	return map_get(&m->pem_names, BYTES_STR(key)) ?: add_pem(m, key, row->identity, kind);
}

const char *gateway_client_identity_file(struct gateway_maker *m, const struct value *name)
{
	return need_identity(m, name, INGRESS_FILE_FIXED);
}

const char *gateway_authorities_file(struct gateway_maker *m, const char *ns,
				     const struct value *names)
{
	const char *key = names == NULL ? "[]" : arena_json_text(m->a, names),
		   *file = map_get(&m->pem_names, BYTES_STR(key));
	const struct flow_client owner = { .name = ns };
	scoped_buf pem = { 0 };

	if (file != NULL)
		return file;
	VALUE_FOR(name, names) {
		const struct gateway_row *row = find_row(m, name);

		if (row == NULL || row->authorities.len == 0)
			continue;
		if (!flow_pool_has_room(&m->authority_bytes, owner, LIMIT_GATEWAY_CA_BYTES)) {
			m->problem = arena_printf(
				m->a, "the CAs of Gateways and policies in %s are too large", ns);
			return NULL;
		}
		flow_pool_take(&m->authority_bytes, owner, row->authorities.len);
		buf_add(&pem, row->authorities.data, row->authorities.len);
	}
	return add_pem(m, key, buf_bytes(&pem), INGRESS_FILE_FIXED);
}

static void add_host(struct gateway_maker *m, struct certificate_list *list, const char *file,
		     const char *host)
{
	if (strcmp(host, "*") != 0)
		certificate_list_add(m->a, list, (struct certificate_use){ file, "", host });
}

/* One of several certificates serves those of its own names that belong to the listener. */
static void add_own_hosts(struct gateway_maker *m, const struct gateway_listener *l,
			  const struct gateway_row *row, const char *file,
			  struct certificate_list *list)
{
	for (char *rest = arena_strdup(m->a, row->hosts); rest != NULL;) {
		const char *name = strsep(&rest, "\n");
		const struct gateway_host *host;

		if (!gateway_host_is_valid(BYTES_STR(name)))
			continue;
		name = gateway_hosts_intersect(name, l->host);
		host = gateway_find_host(m, l->port, name);
		if (host != NULL && host->listener == l)
			add_host(m, list, file, name);
	}
}

/* The first certificate serves the hosts that the list has not got since `begin`. */
static void add_other_hosts(struct gateway_maker *m, const struct gateway_listener *l,
			    const char *file, struct certificate_list *list, size_t begin)
{
	struct map named = { 0 };

	for (size_t i = begin; i < list->count; i++)
		map_set(&named, BYTES_STR(list->items[i].host), list);
	if (map_get(&named, BYTES_STR(l->host)) == NULL)
		add_host(m, list, file, l->host);
	/* A wildcard of HAProxy stands for one label only. */
	for (size_t i = 0; i < l->deep_host_count; i++) {
		const char *host = l->deep_hosts[i],
			   *wildcard = arena_printf(m->a, "*%s", strchrnul(host, '.'));

		if (map_get(&named, BYTES_STR(host)) == NULL &&
		    map_get(&named, BYTES_STR(wildcard)) == NULL)
			add_host(m, list, file, host);
	}
	map_deinit(&named);
}

/* The namespace of the listener must be allowed, or that of the host's oldest route. */
static bool may_use_issued(const struct acme_settings *rights, const struct gateway_host *host,
			   const char *name)
{
	const struct value *ns = value_get(host->listener->record, "acmeNamespace");
	scoped_arena a = { 0 };
	char *route;

	if (rights == NULL)
		return false;
	if (acme_allows(rights, name, value_cstr(&a, ns)))
		return true;
	if (host->oldest == NULL)
		return false;
	route = arena_text(&a, host->oldest->name);
	return acme_allows(rights, name, strsep(&route, "/"));
}

/* NULL: the name belongs to no listener that asks for certificates by ACME. */
static const struct gateway_host *
find_asking_host(struct gateway_maker *m, const struct gateway_port *port, const char *name)
{
	const struct gateway_host *host = gateway_find_host(m, port, name);

	return host != NULL && value_get(host->listener->record, "acme") != NULL ? host : NULL;
}

static void withhold_reserved_names(struct gateway_maker *m, const struct gateway_port *port,
				    const struct acme_settings *rights, const char *wildcard,
				    struct certificate_list *list)
{
	const struct value names = acme_list_covered_domains(m->a, rights, wildcard);

	VALUE_FOR(item, &names) {
		const char *name = value_cstr(m->a, item);
		const struct gateway_host *host = find_asking_host(m, port, name);

		if (host != NULL && !may_use_issued(rights, host, name))
			add_host(m, list, INGRESS_DEFAULT_CERTIFICATE, name);
	}
}

static void add_issued(struct gateway_maker *m, const struct gateway_port *port,
		       struct certificate_list *list)
{
	const struct acme_settings *rights = ingress_acme_read_rights(m->a, m->rows);
	struct map named = { 0 };

	for (size_t i = 0; i < list->count; i++)
		map_set(&named, BYTES_STR(list->items[i].host), list);
	for (size_t i = 0; i < m->node->issued.count; i++) {
		const struct certificate_use *use = &m->node->issued.items[i];
		const struct gateway_host *host = find_asking_host(m, port, use->host);

		if (host == NULL || !may_use_issued(rights, host, use->host) ||
		    map_get(&named, BYTES_STR(use->host)) != NULL)
			continue;
		certificate_list_add(m->a, list, *use);
		withhold_reserved_names(m, port, rights, use->host, list);
	}
	map_deinit(&named);
}

/* Returns the file of its first certificate; NULL = none. */
static const char *add_listener(struct gateway_maker *m, const struct gateway_listener *l,
				struct certificate_list *list)
{
	const struct value *names = value_get(l->record, "certificates");
	const size_t begin = list->count;
	const char *first = NULL;

	VALUE_FOR(name, names) {
		const struct gateway_row *row = find_row(m, name);
		const char *file = need_identity(m, name, INGRESS_FILE_CERTIFICATE);

		if (row != NULL && file != NULL && value_count(names) > 1)
			add_own_hosts(m, l, row, file, list);
		first = first ?: file;
	}
	if (first != NULL)
		add_other_hosts(m, l, first, list, begin);
	return first;
}

void gateway_write_certificates(struct gateway_maker *m, const struct gateway_port *port)
{
	struct certificate_list uses = { 0 };
	const char *fallback = NULL;

	for (size_t i = 0; i < port->listener_count; i++) {
		const char *file = add_listener(m, port->listeners[i], &uses);

		if (file != NULL &&
		    (fallback == NULL || strcmp(port->listeners[i]->host, "*") == 0))
			fallback = file;
	}
	if (fallback == NULL)
		fallback = INGRESS_DEFAULT_CERTIFICATE;
	add_issued(m, port, &uses);
	if (port->served->shared != 0 && m->routes->has_ingresses)
		gateway_share_certificates(m, port, &uses, &fallback);
	ingress_routes_add_list(m->a, m->routes,
				arena_printf(m->a, "gateway-%s.list", port->served->name), &uses,
				fallback);
}
