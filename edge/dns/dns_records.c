/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: resolves names of the cluster.
 *
 *   <service>.<ns>.svc.<domain>                 A, AAAA: cluster IPs, or endpoints of a headless
 *                                               service; CNAME for an ExternalName
 *   <hostname>.<service>.<ns>.svc.<domain>      one endpoint; without a hostname, its address with dashes
 *   _<port>._<proto>.<service>.<ns>.svc...      SRV
 *   <a-b-c-d>.<ns>.pod.<domain>                 the address in the name
 *   <d.c.b.a>.in-addr.arpa, <...>.ip6.arpa      PTR for cluster IPs and endpoints
 *
 * Unknown names in the domain are NXDOMAIN. Existing names without a record of the queried type are
 * NOERROR with an empty answer. All other names are forwarded.
 *
 * The settings come first, in the order of CoreDNS' plugins: one rewrite, then the own entries. The names
 * of nodes come last, after the upstream servers.
 */
#include <stdio.h>
#include <strings.h>

#include "edge/dns/dns.h"
#include "base/array.h"
#include "base/encoding.h"

#define LABELS_MAX 12
#define CHAIN_MAX  8 /* Limit for chains of ExternalNames, which may form a loop. */

struct query {
	const struct dns_config *config;
	struct arena *a;
	enum dns_type type;
	uint32_t rotate;
	struct dns_result *out;
	/* Labels before the domain in reverse order: svc, namespace, service, ... */
	char *labels[LABELS_MAX];
	size_t count;
};

static void append_record(struct arena *a, struct dns_record **list, size_t *count,
			  struct dns_record r)
{
	if (*count == DNS_RECORDS_MAX)
		return;
	ARENA_GROW_BY_COUNT(a, *list, *count);
	(*list)[(*count)++] = r;
}

static void add_answer(struct query *q, struct dns_record r)
{
	append_record(q->a, &q->out->answers, &q->out->answer_count, r);
}

static void add_additional(struct query *q, const char *owner, const struct ip *address)
{
	append_record(q->a, &q->out->additional, &q->out->additional_count,
		      (struct dns_record){ .type = address->len == 4 ? DNS_A : DNS_AAAA,
					   .owner = owner,
					   .address = *address });
}

static bool is_queried(const struct query *q, enum dns_type type)
{
	return q->type == type || q->type == DNS_ANY;
}

static void add_address(struct query *q, const struct ip *address)
{
	enum dns_type type = address->len == 4 ? DNS_A : DNS_AAAA;

	if (is_queried(q, type))
		add_answer(q, (struct dns_record){ .type = type, .address = *address });
}

static const char *service_name(struct query *q, const struct service *row)
{
	return arena_printf(q->a, "%s.%.*s.svc.%s", row->name, (int)row->ns_len, row->key,
			    q->config->domain);
}

/* The label of an endpoint: its hostname, or its address with dashes as in CoreDNS. */
static const char *endpoint_label(const struct endpoint *e, char text[IP_TEXT_MAX])
{
	char *c = text;

	if (e->hostname[0] != '\0')
		return e->hostname;
	for (ip_text(&e->address, text); *c != '\0'; c++)
		if (*c == '.' || *c == ':')
			*c = '-';
	if (c[-1] == '-') /* No host name ends so. */
		memcpy(c, "0", 2);
	return text;
}

static bool has_label(const struct endpoint *e, const char *label)
{
	char text[IP_TEXT_MAX];

	return strcasecmp(endpoint_label(e, text), label) == 0;
}

static bool is_visible(const struct service *row, const struct endpoint *e)
{
	return e->ready || row->spec->publish_not_ready;
}

/* Rotates the answers from `first` on, to spread clients that use the first one. */
static void rotate_answers(struct query *q, size_t first)
{
	size_t n = q->out->answer_count - first;
	struct dns_record *list, *copy;

	if (n < 2)
		return;
	list = q->out->answers + first;
	copy = arena_dup(q->a, list, n * sizeof(*list));
	for (size_t i = 0; i < n; i++)
		list[i] = copy[(i + q->rotate) % n];
}

/* label NULL: all endpoints. Returns the number of endpoints of either family. */
static size_t endpoint_addresses(struct query *q, const struct service *row, const char *label)
{
	struct map seen = { 0 }; /* Several slices of a service may contain the same address. */
	size_t found = 0;

	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		for (size_t i = 0; i < slice->endpoint_count; i++) {
			struct endpoint *e = &slice->endpoints[i];

			if (!is_visible(row, e) || (label != NULL && !has_label(e, label)))
				continue;
			found++;
			if (map_set(&seen, ip_bytes(&e->address), e) == NULL)
				add_address(q, &e->address);
		}
	}
	map_deinit(&seen);
	rotate_answers(q, 0);
	return found;
}

/* Compares the labels "_http" and "_tcp" of a query; NULL matches any port. */
static bool port_matches(const char *name, enum protocol protocol, const char *required_name,
			 const char *required_protocol)
{
	return (required_name == NULL || strcasecmp(name, required_name) == 0) &&
	       (required_protocol == NULL ||
		strcmp(protocol_name(protocol), required_protocol) == 0);
}

/* Returns true the first time. */
static bool is_new(struct query *q, struct map *seen, const char *target, const char *detail)
{
	return map_set(seen, BYTES_STR(arena_printf(q->a, "%s %s", target, detail)), q) == NULL;
}

/* A pod has one SRV record for each port, also if it is in several slices or has two addresses. */
static void add_endpoint_srv(struct query *q, struct map *seen, const struct service *row,
			     const struct endpoint *e, uint16_t port)
{
	char text[IP_TEXT_MAX];
	const char *target =
		arena_printf(q->a, "%s.%s", endpoint_label(e, text), service_name(q, row));

	snprintf(text, sizeof(text), "%u", port);
	if (is_new(q, seen, target, text))
		add_answer(q,
			   (struct dns_record){ .type = DNS_SRV, .port = port, .target = target });
	if (is_new(q, seen, target, ip_text(&e->address, text)))
		add_additional(q, target, &e->address);
}

/* label NULL: all endpoints. Returns 0 if the name does not exist. */
static size_t endpoint_srv(struct query *q, const struct service *row, const char *label,
			   const char *port, const char *protocol)
{
	/* Duplicates count too, since ports times endpoints can be millions. */
	size_t enough = is_queried(q, DNS_SRV) ? 2 * DNS_RECORDS_MAX : 1, found = 0;
	struct map seen = { 0 };

	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);
		uint16_t *ports = arena_alloc(q->a, slice->port_count * sizeof(*ports));
		size_t port_count = 0;

		for (size_t i = 0; i < slice->port_count; i++) {
			const struct slice_port *p = &slice->ports[i];

			if (p->port != 0 && port_matches(p->name, p->protocol, port, protocol))
				ports[port_count++] = p->port;
		}
		for (size_t i = 0; i < slice->endpoint_count && found < enough; i++) {
			const struct endpoint *e = &slice->endpoints[i];

			if (!is_visible(row, e) || (label != NULL && !has_label(e, label)))
				continue;
			for (size_t k = 0; k < port_count && found < enough; k++, found++)
				if (is_queried(q, DNS_SRV) &&
				    q->out->answer_count < DNS_RECORDS_MAX)
					add_endpoint_srv(q, &seen, row, e, ports[k]);
		}
	}
	map_deinit(&seen);
	rotate_answers(q, 0);
	return found;
}

static size_t cluster_srv(struct query *q, const struct service *row, const char *port,
			  const char *protocol)
{
	const struct service_spec *spec = row->spec;
	const char *target = service_name(q, row);
	struct map seen = { 0 }; /* TCP and UDP may have the same number. */
	size_t found = 0;

	for (size_t i = 0; i < spec->port_count && q->out->answer_count < DNS_RECORDS_MAX; i++) {
		const struct service_port *p = &spec->ports[i];

		if (!port_matches(p->name, p->protocol, port, protocol))
			continue;
		found++;
		if (is_queried(q, DNS_SRV) && map_set_u64(&seen, p->port, q) == NULL)
			add_answer(q, (struct dns_record){
					      .type = DNS_SRV, .port = p->port, .target = target });
	}
	map_deinit(&seen);
	for (size_t i = 0; i < spec->cluster_ip_count && q->out->answer_count > 0; i++)
		add_additional(q, target, &spec->cluster_ips[i]);
	return found;
}

/* Sets the same priority and divides a weight of 100 among the records. */
static void set_weights(struct query *q)
{
	size_t n = q->out->answer_count;

	for (size_t i = 0; i < n; i++)
		if (q->out->answers[i].type == DNS_SRV)
			q->out->answers[i].weight = (uint16_t)max(100 / n, 1);
}

static void not_found(struct query *q)
{
	q->out->rcode = DNS_NXDOMAIN;
}

static void resolve_service(struct query *q, const struct service *row)
{
	const struct service_spec *spec = row->spec;

	if (spec->external_name != NULL) {
		size_t len = strlen(spec->external_name);

		if (len > 0 && spec->external_name[len - 1] == '.')
			len--;
		add_answer(q, (struct dns_record){
				      .type = DNS_CNAME,
				      .target = arena_strndup(q->a, spec->external_name, len) });
		return;
	}
	if (spec->headless) {
		/* Section 2.4.1: "If there are no ready endpoints ... NXDOMAIN". */
		if (endpoint_addresses(q, row, NULL) == 0)
			not_found(q);
		else if (is_queried(q, DNS_SRV))
			endpoint_srv(q, row, NULL, NULL, NULL);
	} else {
		for (size_t i = 0; i < spec->cluster_ip_count; i++)
			add_address(q, &spec->cluster_ips[i]);
		if (is_queried(q, DNS_SRV))
			cluster_srv(q, row, NULL, NULL);
	}
	set_weights(q);
}

static void resolve_port(struct query *q, const struct service *row)
{
	const char *protocol = q->labels[3] + 1, *port = q->labels[4] + 1;
	size_t found;

	if (row->spec->external_name != NULL)
		found = 0;
	else if (row->spec->headless)
		found = endpoint_srv(q, row, NULL, port, protocol);
	else
		found = cluster_srv(q, row, port, protocol);
	if (found == 0)
		not_found(q);
	set_weights(q);
}

static void resolve_endpoint(struct query *q, const struct service *row)
{
	if (endpoint_addresses(q, row, q->labels[3]) == 0)
		not_found(q);
	else if (q->type == DNS_SRV)
		endpoint_srv(q, row, q->labels[3], NULL, NULL);
	set_weights(q);
}

static bool namespace_exists(const struct query *q, const char *ns)
{
	return services_has_namespace(q->config->services, BYTES_STR(ns));
}

static void resolve_svc(struct query *q)
{
	const struct service *row;

	if (q->count == 1 || (q->count == 2 && namespace_exists(q, q->labels[1])))
		return; /* The namespace exists without a record: empty answer. */
	row = q->count < 3 ? NULL
			   : services_get(q->config->services,
					  BYTES_STR(arena_printf(q->a, "%s/%s", q->labels[1],
								 q->labels[2])));
	if (row == NULL)
		not_found(q);
	else if (q->count == 3)
		resolve_service(q, row);
	else if (q->count == 5 && q->labels[3][0] == '_' && q->labels[4][0] == '_')
		resolve_port(q, row);
	else if (q->count == 4 && row->spec->external_name == NULL)
		resolve_endpoint(q, row);
	else
		not_found(q);
}

/* Resolves 10-244-1-7 and fd00--7 to the address in the name, whether or not the pod exists. */
static void resolve_pod(struct query *q)
{
	struct ip ip;
	char *text;
	bool v4 = false;

	if (q->count == 1 || (q->count == 2 && namespace_exists(q, q->labels[1])))
		return;
	if (q->count != 3) {
		not_found(q);
		return;
	}
	for (int separator = 0; separator < 2 && !v4; separator++) {
		text = arena_strdup(q->a, q->labels[2]);
		for (char *c = text; *c != '\0'; c++)
			if (*c == '-')
				*c = separator == 0 ? '.' : ':';
		v4 = ip_parse(BYTES_STR(text), &ip);
	}
	if (v4)
		add_address(q, &ip);
	else
		not_found(q);
}

static void resolve_apex(struct query *q)
{
	const char *server = arena_printf(q->a, "ns.dns.%s", q->config->domain);

	if (is_queried(q, DNS_SOA))
		add_answer(q, (struct dns_record){ .type = DNS_SOA });
	if (!is_queried(q, DNS_NS))
		return;
	add_answer(q, (struct dns_record){ .type = DNS_NS, .target = server });
	if (q->config->server.len != 0)
		add_additional(q, server, &q->config->server);
}

/* Names directly below the domain that belong to no service. */
static void resolve_dns_service(struct query *q)
{
	if (q->count == 1 && strcmp(q->labels[0], "dns-version") == 0) {
		/* Section 2.2. */
		if (is_queried(q, DNS_TXT))
			add_answer(q, (struct dns_record){ .type = DNS_TXT, .target = "1.1.0" });
	} else if (q->count == 2 && strcmp(q->labels[0], "dns") == 0 &&
		   strcmp(q->labels[1], "ns") == 0 && q->config->server.len != 0) {
		add_address(q, &q->config->server);
	} else if (q->count != 1 || strcmp(q->labels[0], "dns") != 0) {
		not_found(q);
	}
}

/* ---- reverse lookups ---- */

static bool reverse_v4(const char *name, struct ip *ret)
{
	unsigned b[4];
	int used = 0;

	if (sscanf(name, "%3u.%3u.%3u.%3u%n", &b[0], &b[1], &b[2], &b[3], &used) != 4 ||
	    strcmp(name + used, ".in-addr.arpa") != 0 || (b[0] | b[1] | b[2] | b[3]) > 255)
		return false;
	*ret = (struct ip){
		.len = 4, .bytes = { (uint8_t)b[3], (uint8_t)b[2], (uint8_t)b[1], (uint8_t)b[0] }
	};
	return true;
}

static bool reverse_v6(const char *name, struct ip *ret)
{
	struct ip ip = { .len = 16 };

	if (strlen(name) != 64 + strlen("ip6.arpa") || strcmp(name + 64, "ip6.arpa") != 0)
		return false;
	for (size_t i = 0; i < 32; i++) {
		int digit = hex_digit_value((uint8_t)name[2 * i]);

		if (digit < 0 || name[2 * i + 1] != '.')
			return false;
		ip.bytes[15 - i / 2] |= (uint8_t)(i % 2 == 0 ? digit : digit << 4);
	}
	*ret = ip;
	return true;
}

static void add_pointer(struct query *q, const struct address_use *use)
{
	const struct endpoint *e = use->endpoint;
	const char *target;
	char text[IP_TEXT_MAX];

	if (!use->service->present || (e != NULL && !is_visible(use->service, e)))
		return;
	target = service_name(q, use->service);
	if (e != NULL)
		target = arena_printf(q->a, "%s.%s", endpoint_label(e, text), target);
	add_answer(q, (struct dns_record){ .type = DNS_PTR, .target = target });
}

/* An endpoint may be in several slices of its Service. */
static void remove_repeated_targets(struct query *q)
{
	struct dns_record *list = q->out->answers;
	struct map seen = { 0 };
	size_t count = 0;

	for (size_t i = 0; i < q->out->answer_count; i++)
		if (map_set(&seen, BYTES_STR(list[i].target), q) == NULL)
			list[count++] = list[i];
	q->out->answer_count = count;
	map_deinit(&seen);
}

static bool resolve_reverse(struct query *q, const char *name)
{
	const struct address_use *first;
	struct ip ip;

	if (!reverse_v4(name, &ip) && !reverse_v6(name, &ip))
		return false;
	if (!is_queried(q, DNS_PTR))
		return false;
	first = services_find_address(q->config->services, &ip);
	if (first == NULL)
		return false;
	add_pointer(q, first);
	LIST_FOR(link, &first->ring) {
		if (q->out->answer_count == DNS_RECORDS_MAX)
			break;
		add_pointer(q, container_of(link, struct address_use, ring));
	}
	remove_repeated_targets(q);
	return q->out->answer_count > 0;
}

/* ---- own entries ---- */

static bool resolve_own_entry(struct query *q, const char *name)
{
	const struct dns_host *host = dns_settings_find_name(q->config->settings, name);
	struct ip ip;

	if (host != NULL) {
		for (; host != NULL; host = host->same_name)
			add_address(q, &host->address);
		rotate_answers(q, 0);
		return true;
	}
	if (is_queried(q, DNS_PTR) && (reverse_v4(name, &ip) || reverse_v6(name, &ip)))
		host = dns_settings_find_address(q->config->settings, &ip);
	for (; host != NULL; host = host->same_address)
		add_answer(q, (struct dns_record){ .type = DNS_PTR, .target = host->name });
	return q->out->answer_count > 0;
}

/* Rewrites *name. Returns whether the result is complete. */
static bool apply_settings(struct query *q, const char **name)
{
	q->out->rewritten = dns_settings_rewrite(q->config->settings, q->a, *name);
	if (q->out->rewritten != NULL) {
		*name = q->out->rewritten;
		/* What a wildcard stands for may be too long, or have bytes that would be read as escapes. */
		if (!settings_is_host_name(*name, true)) {
			not_found(q);
			return true;
		}
	}
	q->out->own_entry = resolve_own_entry(q, *name);
	return q->out->own_entry;
}

/* With ndots:0, a resolver finds a Service by its short name only after that name alone has failed. */
static bool is_service_of_client(const struct query *q, const char *name)
{
	const char *ns = arena_text(q->a, q->config->client_namespace);
	const char *key = arena_printf(q->a, "%s/%s", ns, name);

	return services_get(q->config->services, BYTES_STR(key)) != NULL;
}

/* Returns whether the result is complete. */
static bool resolve_node(struct query *q, const char *name)
{
	const struct dns_node *node = dns_nodes_find(q->config->nodes, name);

	q->out->names_node = node != NULL;
	if (node == NULL || !q->config->upstream_has_failed || is_service_of_client(q, name))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(node->addresses); i++) {
		if (node->addresses[i].len != 0)
			add_address(q, &node->addresses[i]);
	}
	q->out->own_entry = true;
	return true;
}

/* ---- entry points ---- */

/* Splits the part before the domain into labels, last label first. Returns false if the name is
 * not in the domain. */
static bool split_name(struct query *q, const char *name)
{
	size_t len = strlen(name), domain = strlen(q->config->domain);
	char *copy, *dot;

	if (len < domain || strcmp(name + len - domain, q->config->domain) != 0)
		return false;
	if (len == domain)
		return true;
	if (name[len - domain - 1] != '.')
		return false;
	copy = arena_strndup(q->a, name, len - domain - 1);
	for (;;) {
		if (q->count == LABELS_MAX)
			break; /* Too many labels for any record: the lookup below finds nothing. */
		dot = strrchr(copy, '.');
		q->labels[q->count++] = dot == NULL ? copy : dot + 1;
		if (dot == NULL)
			break;
		*dot = '\0';
	}
	return true;
}

static void resolve_name(const struct dns_config *config, const char *name, enum dns_type type,
			 uint32_t turn, struct arena *a, struct dns_result *ret, int depth)
{
	struct query q = { .config = config, .a = a, .type = type, .rotate = turn, .out = ret };
	const struct dns_record *last;
	struct dns_result rest = { 0 };

	if (apply_settings(&q, &name))
		return;
	if (!split_name(&q, name)) {
		ret->elsewhere = !resolve_reverse(&q, name) && !resolve_node(&q, name);
		return;
	}
	/* Without data about the cluster, NXDOMAIN could be wrong. SERVFAIL makes clients retry. */
	if (!config->services->known)
		ret->rcode = DNS_SERVFAIL;
	else if (q.count == 0)
		resolve_apex(&q);
	else if (strcmp(q.labels[0], "svc") == 0)
		resolve_svc(&q);
	else if (strcmp(q.labels[0], "pod") == 0)
		resolve_pod(&q);
	else
		resolve_dns_service(&q);
	/* RFC 1034, 3.6.2: the CNAME is followed by the records of its target. */
	last = ret->answer_count == 1 ? &ret->answers[0] : NULL;
	if (last == NULL || last->type != DNS_CNAME || type == DNS_CNAME || type == DNS_ANY)
		return;
	if (depth == CHAIN_MAX) {
		ret->rcode = DNS_SERVFAIL;
		return;
	}
	resolve_name(config, last->target, type, turn, a, &rest, depth + 1);
	if (rest.elsewhere) {
		ret->elsewhere = true;
		ret->names_node = rest.names_node;
		if (rest.answer_count > 0)
			ret->answers[0].target = rest.answers[0].target;
		else if (rest.rewritten != NULL)
			ret->answers[0].target = rest.rewritten;
		return;
	}
	ret->rcode = rest.rcode;
	for (size_t i = 0; i < rest.answer_count; i++) {
		struct dns_record r = rest.answers[i];

		if (r.owner == NULL)
			r.owner = last->target;
		add_answer(&q, r);
	}
}

void dns_resolve(const struct dns_config *config, const char *name, enum dns_type type,
		 uint32_t turn, struct arena *a, struct dns_result *ret)
{
	*ret = (struct dns_result){ 0 };
	resolve_name(config, name, type, turn, a, ret, 0);
}
