/* SPDX-License-Identifier: Apache-2.0 */
/* step: chooses the certificate of each host of Ingresses, and the CAs of its clients. */
#include "agent/network/ingress/routes_certificates.h"

#include "agent/network/ingress/acme.h"
#include "agent/network/ingress/digests.h"
#include "base/array.h"

/* The certificates of administrators serve the hosts of all namespaces. */
#define SHARED_NAMESPACE "kube-system"
#define COVERING_MAX     32 /* Entries of `tls` that are searched for a host that none of them lists. */

struct certificates {
	struct arena *a;
	const struct ingress_hosts *served;
	struct ingress_problems *problems;
	struct ingress_routes *routes;
	const struct ingress_secrets *secrets;
	const char *fallback; /* File. */
	struct map files;     /* "KIND ns/name" -> struct ingress_file. */
	struct map hosts;     /* Names with a certificate -> struct ingress_file. */
	struct map rows;      /* The same names -> the struct ingress_row that has given it. */
	/* "ns/name HOST" for the names in a certificate, and "ns/name" once they are added. */
	struct map covered;
	struct map kept; /* The address of a blob of `last_valid` -> struct ingress_file. */
	struct certificate_list list;
};

/* Returns the file with an entry of the map; NULL = none. `kind` is "" for a server's certificate. */
static struct ingress_file *get_file(struct certificates *c, const char *kind,
				     const struct map *map, const char *secret)
{
	struct blob *pem = secret == NULL ? NULL : map_get(map, BYTES_STR(secret));
	const char *key = arena_printf(c->a, "%s %s", kind, secret == NULL ? "" : secret);
	struct ingress_file *file = map_get(&c->files, BYTES_STR(key));

	if (pem == NULL || file != NULL)
		return file;
	file = ARENA_NEW(c->a, struct ingress_file);
	*file = (struct ingress_file){
		.name = arena_printf(c->a, "%s%s.pem", kind, ingress_digest(c->a, BYTES_STR(key))),
		.kind = kind[0] == '\0' ? INGRESS_FILE_CERTIFICATE : INGRESS_FILE_FIXED,
		.content = blob_bytes(pem),
	};
	map_set(&c->files, BYTES_STR(key), file);
	ingress_routes_add_file(c->a, c->routes, *file);
	return file;
}

/* A name of the host "*.b.example"; NULL: the host has no wildcard above it. */
static const char *wildcard_of(struct certificates *c, const char *host)
{
	const char *dot = strchr(host, '.');

	return dot == NULL || host[0] == '*' ? NULL : arena_printf(c->a, "*%s", dot);
}

/* An entry of certificates.list: the file, how clients are verified, the host. */
static void add_line(struct certificates *c, const char *name, const char *host)
{
	const struct ingress_host *served = ingress_hosts_find(c->served, host);
	const struct ingress_row *row = served == NULL ? NULL : served->clients;
	const char *key = row == NULL || row->closed ? NULL : row->clients;
	const struct ingress_file *file = get_file(c, "ca-", &c->secrets->authorities, key),
				  *lists = get_file(c, "crl-", &c->secrets->revocations, key);
	struct certificate_use use = { name, "", host };

	if (file != NULL)
		use.options = arena_printf(c->a, " [verify optional ca-file %s%s%s]", file->name,
					   lists == NULL ? "" : " crl-file ",
					   lists == NULL ? "" : lists->name);
	certificate_list_add(c->a, &c->list, use);
}

/* Its certificate by ACME; NULL = none. */
static struct ingress_issued *find_issued(const struct certificates *c,
					  const struct ingress_host *host)
{
	struct ingress_issued *issued;

	if (c->secrets->issued == NULL || host == NULL)
		return NULL;
	issued = map_get(c->secrets->issued, BYTES_STR(host->name));
	if (issued != NULL && !acme_allows(issued->rights, host->name, host->owner->ns))
		return NULL;
	return issued;
}

static bool has_name(struct certificates *c, const char *secret, const char *name)
{
	struct blob *names = secret == NULL ? NULL : map_get(&c->secrets->names, BYTES_STR(secret));
	scoped_free char *key = NULL;

	if (names == NULL || name == NULL)
		return false;
	if (map_set(&c->covered, BYTES_STR(secret), names) == NULL) {
		for (char *rest = arena_text(c->a, blob_bytes(names)); rest != NULL;) {
			const char *entry =
				arena_printf(c->a, "%s %s", secret, strsep(&rest, "\n"));

			map_set(&c->covered, BYTES_STR(entry), names);
		}
	}
	key = mem_printf("%s %s", secret, name);
	return map_get(&c->covered, BYTES_STR(key)) != NULL;
}

static bool is_refused_by_clients(struct certificates *c, const char *secret, const char *name)
{
	return map_get(&c->secrets->expired, BYTES_STR(secret)) != NULL ||
	       (!has_name(c, secret, name) && !has_name(c, secret, wildcard_of(c, name)));
}

static bool is_worse_than_issued(struct certificates *c, const char *secret, const char *name)
{
	return find_issued(c, map_get(&c->served->by_name, BYTES_STR(name))) != NULL &&
	       is_refused_by_clients(c, secret, name);
}

/* The last valid certificate that the Ingress has had for the host; NULL = none. */
static struct ingress_file *get_last_valid(struct certificates *c, const struct ingress_row *row,
					   const char *name)
{
	scoped_free char *key = mem_printf("%s %s", row->uid, name);
	const uintptr_t pem = (uintptr_t)map_get(&c->secrets->last_valid, BYTES_STR(key));

	if (pem != 0 && map_get_u64(&c->kept, pem) == NULL)
		map_set_u64(&c->kept, pem, get_file(c, "", &c->secrets->last_valid, key));
	return map_get_u64(&c->kept, pem);
}

/* The Secret's certificate, unless clients would refuse it and the host has had a valid one. */
static struct ingress_file *choose_file(struct certificates *c, const struct ingress_row *row,
					const char *secret, const char *name)
{
	struct ingress_file *former =
		is_refused_by_clients(c, secret, name) ? get_last_valid(c, row, name) : NULL;

	if (former == NULL)
		return get_file(c, "", &c->secrets->pems, secret);
	ingress_problems_add(
		c->problems, row, "InvalidSecret",
		"the certificate in %s is not valid for %s; the previous one stays in use", secret,
		name);
	return former;
}

/* The Ingress that keeps a row from giving a certificate for this name; NULL = none. A guest of a
 * host may give one only if neither ACME nor an older Ingress has one for it. */
static const struct ingress_row *find_rival(struct certificates *c, const struct ingress_row *row,
					    const char *name)
{
	const struct ingress_host *host = ingress_hosts_find(c->served, name);
	const struct ingress_row *older = map_get(&c->rows, BYTES_STR(name));
	const char *wildcard = wildcard_of(c, name);

	if (older != NULL || host == NULL || ingress_host_trusts(host, row->ns))
		return older;
	if (ingress_host_excludes(host, row->ns) || find_issued(c, host) != NULL)
		return host->owner;
	older = wildcard == NULL ? NULL : map_get(&c->rows, BYTES_STR(wildcard));
	return older != NULL && ingress_host_trusts(host, older->ns) ? older : NULL;
}

static void add_certificate(struct certificates *c, const struct ingress_row *row,
			    const char *secret, const char *name)
{
	const struct ingress_file *file = get_file(c, "", &c->secrets->pems, secret);
	const struct ingress_file *used = map_get(&c->hosts, BYTES_STR(name));
	const struct ingress_row *rival = find_rival(c, row, name);
	struct ingress_file *chosen;

	if (file == NULL ||
	    ingress_row_stays_excluded(row, name, ingress_hosts_find(c->served, name)))
		return;
	if (rival != NULL && rival != row &&
	    (used == NULL || !bytes_eq(used->content, file->content)))
		ingress_problems_add(
			c->problems, row, "RuleConflict",
			"the certificate for %s is ignored: the older Ingress %s decides", name,
			(const char *)rival->key.data);
	if (rival != NULL || !ingress_host_is_valid(name) || is_worse_than_issued(c, secret, name))
		return;
	chosen = choose_file(c, row, secret, name);
	map_set(&c->hosts, BYTES_STR(name), chosen);
	map_set(&c->rows, BYTES_STR(name), (void *)row);
	if (strcmp(name, "*") == 0)
		c->fallback = chosen->name;
	else
		add_line(c, chosen->name, name);
}

/* Of the Ingresses that list a name in `tls`, that with the best claim gives its certificate. */
static void add_listed(struct certificates *c, const struct ingress_row *const *rows, size_t count)
{
	scoped_free struct ingress_use *uses = NULL;
	size_t use_count = 0, cap = 0;

	for (size_t i = 0; i < count; i++) {
		const struct ingress_row *row = rows[i];

		for (size_t j = 0; j < row->tls_count && !row->closed; j++) {
			for (size_t k = 0; k < row->tls[j].host_count; k++) {
				const char *name = row->tls[j].hosts[k];

				ARRAY_GROW(uses, use_count, cap);
				uses[use_count++] = (struct ingress_use){
					row, name, host_dates_get_certificate(&row->dates, name), j
				};
			}
		}
	}
	ingress_uses_sort(uses, use_count);
	for (size_t i = 0; i < use_count; i++)
		add_certificate(c, uses[i].row, uses[i].row->tls[uses[i].number].secret,
				uses[i].name);
}

/*
 * The certificate that a host gets from its wildcard or from a rule without host; NULL = none. No admission
 * plugin knows which hosts the latter affects, so it serves only those that trust its namespace.
 */
static const struct ingress_file *find_inherited(struct certificates *c,
						 const struct ingress_host *host)
{
	const char *wildcard = wildcard_of(c, host->name);
	const struct ingress_row *row =
		wildcard == NULL ? NULL : map_get(&c->rows, BYTES_STR(wildcard));

	if (row != NULL &&
	    (!ingress_host_excludes(host, row->ns) || strcmp(row->ns, SHARED_NAMESPACE) == 0))
		return map_get(&c->hosts, BYTES_STR(wildcard));
	row = map_get(&c->rows, BYTES_STR("*"));
	if (row != NULL &&
	    (ingress_host_trusts(host, row->ns) || strcmp(row->ns, SHARED_NAMESPACE) == 0))
		return map_get(&c->hosts, BYTES_STR("*"));
	return NULL;
}

/* As in ingress-nginx, a host that `tls` does not list gets a certificate of its Ingress that covers it. */
static void add_covered(struct certificates *c, const struct ingress_row *row, const char *name)
{
	const struct ingress_host *host = map_get(&c->served->by_name, BYTES_STR(name));
	const char *wildcard = wildcard_of(c, name);

	if (host == NULL || !ingress_host_trusts(host, row->ns) ||
	    map_get(&c->hosts, BYTES_STR(name)) != NULL)
		return;
	for (size_t i = 0; i < min(row->tls_count, (size_t)COVERING_MAX); i++) {
		const char *secret = row->tls[i].secret;

		if (has_name(c, secret, name) || has_name(c, secret, wildcard)) {
			add_certificate(c, row, secret, name);
			return;
		}
	}
}

/* As in nginx, an alias has the certificate of its Ingress, if it has no other. */
static void add_aliases(struct certificates *c, const struct ingress_row *row)
{
	const struct ingress_file *file = row->host_count == 0 || row->closed
						  ? NULL
						  : map_get(&c->hosts, BYTES_STR(row->hosts[0]));

	for (size_t i = 0; i < row->options.alias_count && file != NULL; i++) {
		const char *name = row->options.aliases[i];
		const struct ingress_host *host = map_get(&c->served->by_name, BYTES_STR(name));

		if (host == NULL || host->owner != row ||
		    map_get(&c->rows, BYTES_STR(row->hosts[0])) != row ||
		    map_get(&c->hosts, BYTES_STR(name)) != NULL ||
		    find_inherited(c, host) != NULL || find_issued(c, host) != NULL)
			continue;
		map_set(&c->hosts, BYTES_STR(name), (void *)file);
		add_line(c, file->name, name);
	}
}

/* Names with an Ingress of their own are left to add_other_hosts. */
static void withhold_reserved_names(struct certificates *c, const struct ingress_host *wildcard,
				    const struct acme_settings *rights)
{
	const struct value names = acme_list_covered_domains(c->a, rights, wildcard->name);

	VALUE_FOR(item, &names) {
		const char *name = value_cstr(c->a, item);

		if (!acme_allows(rights, name, wildcard->owner->ns) &&
		    map_get(&c->hosts, BYTES_STR(name)) == NULL &&
		    map_get(&c->served->by_name, BYTES_STR(name)) == NULL)
			add_line(c, INGRESS_DEFAULT_CERTIFICATE, name);
	}
}

/* It precedes a user's wildcard, which may be another team's. If the host's owner has a wildcard, the
 * masters send no certificate. */
static void add_issued(struct certificates *c, const struct ingress_host *host)
{
	struct ingress_issued *issued = find_issued(c, host);

	if (issued == NULL || map_get(&c->hosts, BYTES_STR(host->name)) != NULL)
		return;
	map_set(&c->hosts, BYTES_STR(host->name), &issued->file);
	add_line(c, issued->file.name, host->name);
	withhold_reserved_names(c, host, issued->rights);
}

/* A host that changes from its own certificate to ACME keeps the former until the order succeeds. */
static void add_until_issued(struct certificates *c, const struct ingress_row *row,
			     const char *name)
{
	const struct ingress_host *host = map_get(&c->served->by_name, BYTES_STR(name));
	struct ingress_file *file;

	if (c->secrets->acme_rights == NULL || host == NULL ||
	    !ingress_host_trusts(host, row->ns) || map_get(&c->hosts, BYTES_STR(name)) != NULL ||
	    !ingress_host_is_valid(name) || find_inherited(c, host) != NULL ||
	    !acme_allows(c->secrets->acme_rights, name, host->owner->ns))
		return;
	file = get_last_valid(c, row, name);
	if (file != NULL) {
		map_set(&c->hosts, BYTES_STR(name), file);
		add_line(c, file->name, name);
	}
}

/* A host needs a line if it verifies clients, or if the proxy would choose another certificate. */
static void add_other_hosts(struct certificates *c)
{
	for (size_t i = 0; i < c->served->count; i++) {
		const struct ingress_host *host = c->served->items[i];
		const char *wildcard = wildcard_of(c, host->name);
		const struct ingress_file *file, *chosen = NULL;
		bool needs_line = host->clients != NULL;

		if (map_get(&c->hosts, BYTES_STR(host->name)) != NULL)
			continue;
		file = find_inherited(c, host);
		if (wildcard != NULL)
			chosen = map_get(&c->hosts, BYTES_STR(wildcard));
		if (chosen == NULL) {
			chosen = map_get(&c->hosts, BYTES_STR("*"));
			/* Its wildcard may get a line here too, which would then apply. */
			needs_line |= chosen != NULL && wildcard != NULL &&
				      map_get(&c->served->by_name, BYTES_STR(wildcard)) != NULL;
		}
		if (needs_line || file != chosen)
			add_line(c, file == NULL ? INGRESS_DEFAULT_CERTIFICATE : file->name,
				 host->name);
	}
}

/* Whether the host has a certificate under this name, from a namespace that may decide on its redirect. */
static bool has_trusted_certificate(struct certificates *c, const struct ingress_host *host,
				    const char *name)
{
	const struct ingress_row *row = name == NULL ? NULL : map_get(&c->rows, BYTES_STR(name));

	return row != NULL &&
	       (ingress_host_trusts(host, row->ns) || strcmp(row->ns, SHARED_NAMESPACE) == 0);
}

/* As in ingress-nginx, the default certificate causes no redirect. ACME has its own. */
static void mark_hosts_with_tls(struct certificates *c)
{
	for (size_t i = 0; i < c->served->count; i++) {
		struct ingress_host *host = c->served->items[i];

		host->has_tls |= has_trusted_certificate(c, host, host->name) ||
				 has_trusted_certificate(c, host, wildcard_of(c, host->name));
	}
}

void ingress_routes_choose_certificates(const struct ingress_row *const *rows, size_t count,
					const struct ingress_hosts *hosts,
					const struct ingress_secrets *secrets,
					struct ingress_problems *problems,
					struct ingress_routes *routes)
{
	struct certificates c = { .a = problems->a,
				  .served = hosts,
				  .problems = problems,
				  .routes = routes,
				  .secrets = secrets,
				  .fallback = INGRESS_DEFAULT_CERTIFICATE };

	add_listed(&c, rows, count);
	for (size_t i = 0; i < count; i++)
		for (size_t j = 0; j < rows[i]->host_count && !rows[i]->closed; j++)
			add_covered(&c, rows[i], rows[i]->hosts[j]);
	for (size_t i = 0; i < count; i++)
		add_aliases(&c, rows[i]);
	for (size_t i = 0; i < hosts->count; i++)
		add_issued(&c, hosts->items[i]);
	for (size_t i = 0; i < count; i++)
		for (size_t j = 0; j < rows[i]->host_count && !rows[i]->closed; j++)
			add_until_issued(&c, rows[i], rows[i]->hosts[j]);
	add_other_hosts(&c);
	mark_hosts_with_tls(&c);
	routes->certificates = c.list;
	routes->default_certificate = c.fallback;
	ingress_routes_add_list(c.a, routes, INGRESS_CERTIFICATE_LIST, &c.list, c.fallback);
	map_deinit(&c.files);
	map_deinit(&c.hosts);
	map_deinit(&c.rows);
	map_deinit(&c.covered);
	map_deinit(&c.kept);
}
