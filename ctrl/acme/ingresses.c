/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the hosts of Ingresses, and whether they have another source of a certificate.
 *
 * As for the proxy, a host belongs to the namespace with the earliest date (host_dates.h). Only Ingresses of
 * that namespace count, so another team can turn off neither certificate nor redirect.
 *
 * An Ingress is not read if it is set aside, or beyond the budget of its namespace. The hosts that the
 * table has for that namespace then stay as they are. [fields: unchecked]
 */
#include "api/machinery/tripod/hosts/host_dates.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"
#include "base/array.h"
#include "ctrl/acme/acme.h"
#include "ctrl/core/owner_refs.h"

/* What a run reads of one namespace. */
#define NAMESPACE_BYTES_MAX ((size_t)16 << 20)
#define NAMESPACE_ITEMS_MAX 20000 /* Objects, hosts and items of `tls`. */

struct budget {
	size_t bytes, items;
	bool has_skipped;
};

struct host {
	const char *name;
	const struct event_about *owner;
	int64_t since_s;
	bool opts_out;
	bool keeps_http;
};

struct survey {
	struct acme_run *r;
	struct value promised; /* A set of "ns/name": cert-manager will write this Secret. */
	/* "ns/host" -> the name of its Secret, which exists or is promised. */
	struct value covered;
	struct map budgets; /* By namespace. */
	struct map by_name;
	struct host **hosts;
	size_t host_count;
};

/* One Ingress. */
struct reading {
	struct arena *a;
	const struct event_about *about;
	struct host_dates dates;
	bool opts_out;
	bool keeps_http;
};

static bool is_spent(const struct budget *b)
{
	return b->bytes > NAMESPACE_BYTES_MAX || b->items > NAMESPACE_ITEMS_MAX;
}

static const struct value *read_or_skip(struct arena *a, struct budget *b,
					const struct cache_row *row)
{
	ROW_WORK(acme_controller.name, row);

	b->bytes += row->object.len;
	b->items++;
	return is_spent(b) ? NULL : cache_read_work(a, &work);
}

static void read_promises(struct survey *s, struct budget *b, const char *ns)
{
	const struct cache_kind *kind = s->r->rc->kinds[KIND_CERT_MANAGER_CERTIFICATE];
	struct cache_cursor at;

	if (kind == NULL)
		return;
	for (const struct cache_row *row = cache_in_ns(kind, ns, &at); row != NULL && !is_spent(b);
	     row = cache_next(&at)) {
		scoped_arena a = { 0 };
		const char *name =
			value_cstr(&a, value_path(read_or_skip(&a, b, row), "spec.secretName"));

		if (name[0] != '\0')
			value_set(s->r->a, &s->promised,
				  arena_printf(s->r->a, "%s/%.253s", ns, name), value_bool(true));
	}
}

static struct budget *enter_namespace(struct survey *s, const char *ns)
{
	struct budget *b = map_get(&s->budgets, BYTES_STR(ns));

	if (b == NULL) {
		b = ARENA_NEW(s->r->a, struct budget);
		map_set(&s->budgets, BYTES_STR(ns), b);
		read_promises(s, b, ns);
	}
	return b;
}

static bool is_false(const struct value *ingress, const char *annotation)
{
	const struct bytes text = value_bytes(metadata_annotation(ingress, annotation));

	return bytes_eq_nocase(text, "false") || bytes_eq_nocase(text, "f") ||
	       bytes_eq_str(text, "0");
}

static bool is_for_cert_manager(const struct survey *s, const struct value *ingress)
{
	const bool is_installed = s->r->rc->kinds[KIND_CERT_MANAGER_CERTIFICATE] != NULL;

	return metadata_annotation(ingress, "cert-manager.io/issuer") != NULL ||
	       metadata_annotation(ingress, "cert-manager.io/cluster-issuer") != NULL ||
	       (is_installed &&
		value_is(metadata_annotation(ingress, "kubernetes.io/tls-acme"), "true"));
}

/* An order publishes the name, so a value that is not understood counts as "false". */
static bool opts_out(struct survey *s, const struct reading *in, const struct value *ingress)
{
	const struct value *option = metadata_annotation(ingress, ACME_OPTION);

	if (option == NULL || bytes_eq_nocase(value_bytes(option), "true"))
		return false;
	if (!is_false(ingress, ACME_OPTION))
		acme_refuse(s->r, in->about, ACME_OPTION, "must be \"true\" or \"false\"");
	return true;
}

static void cover_host(struct survey *s, const struct reading *in, const struct value *host,
		       const char *secret)
{
	const char *key = arena_printf(s->r->a, "%s/%s", in->about->ns, value_cstr(in->a, host));

	if (value_get(&s->covered, key) == NULL)
		value_set_str(s->r->a, &s->covered, key, arena_strdup(s->r->a, secret));
}

/* Returns the item's Secret if that is for all hosts of its Ingress; otherwise NULL. */
static const char *read_tls(struct survey *s, const struct reading *in, const struct value *tls)
{
	const char *ns = in->about->ns, *name = value_get_cstr(in->a, tls, "secretName");

	if (cache_get(reconcile_kind(s->r->rc, KIND_SECRET), ns, name) == NULL &&
	    value_get(&s->promised, arena_printf(in->a, "%s/%s", ns, name)) == NULL)
		return NULL;
	VALUE_FOR(host, value_get(tls, "hosts"))
		cover_host(s, in, host, name);
	return value_empty(value_get(tls, "hosts")) ? name : NULL;
}

/* Administrators share a wildcard with all teams by an Ingress in kube-system. */
static void claim_host(const struct survey *s, const struct host *h)
{
	scoped_arena a = { 0 };
	const char *wildcard = arena_printf(&a, "*%s", strchrnul(h->name, '.'));
	const struct {
		const char *ns, *host;
	} sources[] = { { h->owner->ns, h->name },
			{ h->owner->ns, wildcard },
			{ "kube-system", wildcard } };
	struct acme_claim claim = { .host = h->name,
				    .asker = h->owner,
				    .source = cache_get_uid(reconcile_kind(s->r->rc, KIND_INGRESS),
							    h->owner->uid),
				    .orders = !h->opts_out,
				    .redirects = !h->keeps_http };

	for (size_t i = 0; i < ARRAY_SIZE(sources) && claim.own == NULL; i++) {
		const struct value *secret = value_get(
			&s->covered, arena_printf(&a, "%s/%s", sources[i].ns, sources[i].host));

		if (secret == NULL)
			continue;
		claim.orders = false;
		claim.own = cache_get(reconcile_kind(s->r->rc, KIND_SECRET), sources[i].ns,
				      value_cstr(&a, secret));
	}
	acme_add_claim(s->r, claim);
}

static void add_host(struct survey *s, const struct reading *in, const char *name)
{
	const struct host_user user = { in->about->ns, host_dates_get(&in->dates, name) };
	struct host *h = map_get(&s->by_name, BYTES_STR(name));
	struct arena *a = s->r->a;

	if (name[0] == '\0')
		return;
	if (h == NULL) {
		h = ARENA_NEW(a, struct host);
		*h = (struct host){ arena_strdup(a, name), in->about, user.since_s };
		map_set(&s->by_name, BYTES_STR(h->name), h);
		ARENA_GROW_BY_COUNT(a, s->hosts, s->host_count);
		s->hosts[s->host_count++] = h;
	}
	if (strcmp(h->owner->ns, user.ns) != 0) {
		if (host_user_compare((struct host_user){ h->owner->ns, h->since_s }, user) < 0)
			return;
		*h = (struct host){ h->name, in->about, user.since_s };
	}
	h->since_s = min(h->since_s, user.since_s);
	h->keeps_http |= in->keeps_http;
	h->opts_out |= in->opts_out;
}

static bool is_served(const struct survey *s, struct arena *a, const struct value *ingress)
{
	const struct bytes name = ingress_class_name(ingress);
	const struct cache_row *class =
		cache_get(reconcile_kind(s->r->rc, KIND_INGRESS_CLASS), "", arena_text(a, name));

	return ingress_class_is_ours(name, class != NULL ? cache_read(a, class) : NULL);
}

static void skip_ingress(struct survey *s, struct budget *b, const struct cache_row *row)
{
	struct reading in = { .dates.created_s = row->created_s };

	if (b->has_skipped)
		return;
	b->has_skipped = true;
	in.about = owner_refs_about(s->r->a, row, KIND_INGRESS);
	if (is_spent(b))
		acme_refuse(s->r, in.about, "new hosts of this and newer Ingresses",
			    "the Ingresses of the namespace are too many or too large");
	for (size_t i = 0; i < s->r->host_count; i++) {
		const struct acme_host *h = s->r->hosts[i];
		const struct acme_name *n = h->stored_in[0] ?: h->stored_in[1];

		if (n == NULL || !h->stored.by_ingress || strcmp(h->stored.ns, row->ns) != 0 ||
		    map_get(&s->by_name, BYTES_STR(h->name)) != NULL)
			continue;
		in.keeps_http = !h->stored.redirects;
		in.opts_out = !n->was_used;
		add_host(s, &in, h->name);
	}
}

static size_t count_items(const struct value *ingress)
{
	size_t count = value_count(value_path(ingress, "spec.rules"));

	VALUE_FOR(tls, value_path(ingress, "spec.tls"))
		count += 1 + value_count(value_get(tls, "hosts"));
	return count;
}

static void read_hosts(struct survey *s, struct reading *in, const struct value *ingress,
		       const struct ingress_options *options)
{
	const char *for_all = NULL;

	in->dates = host_dates_read(in->a, ingress);
	in->keeps_http = is_false(ingress, INGRESS_ANNOTATIONS "ssl-redirect");
	VALUE_FOR(tls, value_path(ingress, "spec.tls")) {
		const char *secret = read_tls(s, in, tls);

		for_all = for_all ?: secret;
	}
	in->opts_out = opts_out(s, in, ingress) || is_for_cert_manager(s, ingress);
	VALUE_FOR(rule, value_path(ingress, "spec.rules")) {
		add_host(s, in, value_get_cstr(in->a, rule, "host"));
		if (for_all != NULL)
			cover_host(s, in, value_get(rule, "host"), for_all);
	}
	for (size_t i = 0; i < options->alias_count; i++) {
		const struct value alias = value_str(options->aliases[i]);

		add_host(s, in, options->aliases[i]);
		if (for_all != NULL)
			cover_host(s, in, &alias, for_all);
	}
}

static void read_ingress(struct survey *s, const struct cache_row *row)
{
	struct budget *b = enter_namespace(s, row->ns);
	ROW_WORK(acme_controller.name, row);
	scoped_arena a = { 0 };
	const struct value *ingress = read_or_skip(&a, b, row);
	struct ingress_options options = { 0 };

	if (metadata_annotation(ingress, INGRESS_ANNOTATIONS "server-alias") != NULL)
		ingress_options_read(&a, ingress, &options);
	b->items += count_items(ingress) + options.alias_count;
	if (ingress == NULL || is_spent(b))
		skip_ingress(s, b, row);
	else if (is_served(s, &a, ingress) &&
		 metadata_label(ingress, "acme.cert-manager.io/http01-solver") == NULL)
		read_hosts(s, &(struct reading){ &a, owner_refs_about(s->r->a, row, KIND_INGRESS) },
			   ingress, &options);
}

static int compare_ages(const void *left, const void *right)
{
	const struct cache_row *x = *(const struct cache_row *const *)left,
			       *y = *(const struct cache_row *const *)right;

	if (x->created_s != y->created_s)
		return x->created_s < y->created_s ? -1 : 1;
	return strcmp(x->ns, y->ns) ?: strcmp(x->name, y->name);
}

void acme_read_ingresses(struct acme_run *r)
{
	const struct cache_kind *kind = reconcile_kind(r->rc, KIND_INGRESS);
	const struct cache_row **rows = arena_alloc(r->a, (kind->count + 1) * sizeof(void *));
	struct survey s = { .r = r, .promised = value_object(), .covered = value_object() };
	struct cache_cursor at;
	size_t count = 0;

	for (const struct cache_row *row = cache_first(kind, &at); row != NULL;
	     row = cache_next(&at))
		rows[count++] = row;
	qsort(rows, count, sizeof(void *), compare_ages);
	for (size_t i = 0; i < count; i++)
		read_ingress(&s, rows[i]);
	for (size_t i = 0; i < s.host_count; i++)
		claim_host(&s, s.hosts[i]);
	map_deinit(&s.budgets);
	map_deinit(&s.by_name);
}
