/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: Ingresses -> hosts and their owners -> rules -> without those that lose -> in order.
 *
 * A host belongs to the namespace with the earliest date (host_dates.h). Others are guests there: they may
 * add paths beside those of older namespaces, also where only a rule for "/" applied so far, since that
 * is how teams share a host. They take no other requests, and decide nothing for the whole host. The
 * owner can name namespaces that count as its own, which excludes all others.
 *
 * Within a namespace, exact paths come first, then the longest text, as in ingress-nginx. But an
 * expression for all requests comes last, however it is written. Guards can change that order (guards/reach.c).
 *
 * A path that cannot be served is left out. If it has a guard, another rule would then serve its
 * requests without one, so its literal beginning is closed instead.
 */
#include "agent/network/ingress/hosts.h"

#include "agent/network/ingress/config_paths.h"
#include "agent/network/ingress/guards/reach.h"
#include "base/limits.h"

#define CHALLENGE    "/.well-known/acme-challenge"
#define DEPTH_MAX    64  /* Segments of a path in which those of other namespaces are looked for. */
#define CLOSED_BYTES 256 /* Of the literal beginning of a path that is closed. */
#define CONFLICT     "RuleConflict"

struct merger {
	struct arena *a;
	struct ingress_hosts *hosts;
	struct ingress_problems *problems;
	struct map guests; /* "host ns" -> its seniority. */
	/* "host match path" -> the oldest struct ingress_rule of the first namespace. */
	struct map rules;
	/* "host exact text" -> the same, whether the text is an expression or not. */
	struct map texts;
	/* "host match literal" -> the struct ingress_rule of the first namespace. */
	struct map claims;
};

/* ---- hosts ---- */

/* The API server admits nothing else; this is a second check. */
bool ingress_host_is_valid(const char *name)
{
	const char *text = strncmp(name, "*.", 2) == 0 ? name + 2 : name;

	return strcmp(name, "*") == 0 ||
	       (text[0] != '\0' && strlen(text) <= 253 &&
		text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-")] == '\0');
}

struct ingress_host *ingress_hosts_find(const struct ingress_hosts *h, const char *name)
{
	struct ingress_host *host = map_get(&h->by_name, BYTES_STR(name));
	const char *dot = strchr(name, '.');
	scoped_free char *wildcard = host != NULL || dot == NULL ? NULL : mem_printf("*%s", dot);

	return wildcard == NULL ? host : map_get(&h->by_name, BYTES_STR(wildcard));
}

static bool is_trusted_by(const struct ingress_row *owner, const char *ns)
{
	return strcmp(owner->ns, ns) == 0 ||
	       ingress_namespaces_have(ingress_row_namespaces(owner), ns);
}

bool ingress_host_trusts(const struct ingress_host *host, const char *ns)
{
	return is_trusted_by(host->owner, ns);
}

bool ingress_host_excludes(const struct ingress_host *host, const char *ns)
{
	return ingress_row_namespaces(host->owner) != NULL && !ingress_host_trusts(host, ns);
}

static void report_owner(struct merger *m, const struct ingress_row *row,
			 const struct ingress_host *host, const char *what)
{
	ingress_problems_add(m->problems, row, CONFLICT,
			     "%s: the host %s belongs to the Ingress %s, whose "
			     "annotation " INGRESS_HOST_NAMESPACES " does not name this namespace",
			     what, host->name, (const char *)host->owner->key.data);
}

static struct ingress_host *add_host(struct merger *m, const struct ingress_row *row,
				     const char *name)
{
	struct ingress_host *host = ARENA_NEW(m->a, struct ingress_host);

	*host = (struct ingress_host){ .name = name,
				       .owner = row,
				       .since_s = host_dates_get(&row->dates, name),
				       .number = m->hosts->count };
	map_set(&m->hosts->by_name, BYTES_STR(name), host);
	m->hosts->items[m->hosts->count++] = host;
	return host;
}

bool ingress_row_stays_excluded(const struct ingress_row *row, const char *name,
				const struct ingress_host *host)
{
	return host_dates_get(&row->dates, name) == HOST_EXCLUDED_S &&
	       (host == NULL || !ingress_host_trusts(host, row->ns));
}

/* `speaker`: the Ingress that gives consent, if the host is new. */
static void claim_host(struct merger *m, const struct ingress_row *row, const char *name,
		       bool alias, const struct ingress_row *speaker)
{
	struct ingress_host *host = ingress_hosts_find(m->hosts, name);

	if (!ingress_host_is_valid(name))
		return;
	if (host != NULL && ingress_host_excludes(host, row->ns)) {
		report_owner(m, row, host, arena_printf(m->a, "%s is ignored", name));
		return;
	}
	if (ingress_row_stays_excluded(row, name, host)) {
		ingress_problems_add(m->problems, row, CONFLICT,
				     "%s is ignored: its owner has excluded this namespace", name);
		return;
	}
	if (host == NULL || strcmp(host->name, name) != 0)
		host = add_host(m, strcmp(speaker->ns, row->ns) == 0 ? speaker : row, name);
	if (ingress_host_trusts(host, row->ns)) {
		if (host->clients == NULL && row->clients != NULL)
			host->clients = row;
	} else if (alias) {
		report_owner(m, row, host, "a server-alias is ignored");
		return;
	}
	if (row->has_default && host->fallback == NULL)
		host->fallback = row;
}

static int compare_claims(const struct ingress_use *a, const struct ingress_use *b)
{
	return host_user_compare((struct host_user){ a->row->ns, a->since_s },
				 (struct host_user){ b->row->ns, b->since_s });
}

static int by_claim(const void *x, const void *y)
{
	const struct ingress_use *a = x, *b = y;

	return compare_claims(a, b) ?: (a->place > b->place) - (a->place < b->place);
}

void ingress_uses_sort(struct ingress_use *uses, size_t count)
{
	for (size_t i = 0; i < count; i++)
		uses[i].place = i;
	if (count > 0)
		qsort(uses, count, sizeof(*uses), by_claim);
}

/* Canaries have no hosts and rules of their own. */
static size_t list_hosts(const struct ingress_row *row, struct ingress_use *ret)
{
	const size_t count = row->options.canary ? 0 : row->host_count + row->options.alias_count;

	for (size_t i = 0; i < count; i++) {
		const bool is_alias = i >= row->host_count;
		const char *name =
			is_alias ? row->options.aliases[i - row->host_count] : row->hosts[i];

		ret[i] = (struct ingress_use){ row, name, host_dates_get(&row->dates, name),
					       .is_alias = is_alias };
	}
	return count;
}

/* Of the owner's Ingresses, the oldest one that lists namespaces speaks for it. So the list outlasts a
 * replacement of its Ingress. */
static void claim_hosts(struct merger *m, struct ingress_use *uses, size_t count)
{
	struct map speakers = { 0 };

	ingress_uses_sort(uses, count);
	for (struct ingress_use *use = uses; use < uses + count; use++) {
		const struct ingress_use *speaker = map_get(&speakers, BYTES_STR(use->name));

		if (speaker == NULL ||
		    (speaker->row->namespaces == NULL && use->row->namespaces != NULL &&
		     compare_claims(speaker, use) == 0))
			map_set(&speakers, BYTES_STR(use->name), use);
	}
	for (const struct ingress_use *use = uses; use < uses + count; use++) {
		const struct ingress_use *speaker = map_get(&speakers, BYTES_STR(use->name));

		claim_host(m, use->row, use->name, use->is_alias, speaker->row);
	}
	map_deinit(&speakers);
}

/* The host that a row may have rules for; NULL = it has been refused. */
static struct ingress_host *get_host(struct merger *m, const struct ingress_row *row,
				     const char *name, bool alias)
{
	struct ingress_host *host = map_get(&m->hosts->by_name, BYTES_STR(name));

	if (host == NULL || ingress_host_trusts(host, row->ns))
		return host;
	if (alias || ingress_host_excludes(host, row->ns) ||
	    ingress_row_stays_excluded(row, name, host))
		return NULL;
	return host;
}

static unsigned get_seniority(struct merger *m, struct ingress_host *host, const char *ns)
{
	const char *key;
	unsigned *seniority;

	if (ingress_host_trusts(host, ns))
		return 0;
	key = arena_printf(m->a, "%s %s", host->name, ns);
	seniority = map_get(&m->guests, BYTES_STR(key));
	if (seniority == NULL) {
		seniority = ARENA_NEW(m->a, unsigned);
		*seniority = ++host->guests;
		map_set(&m->guests, BYTES_STR(key), seniority);
	}
	return *seniority;
}

/* ---- one rule ---- */

bool ingress_rule_is_challenge(const struct ingress_rule *rule)
{
	return strncmp(rule->path, CHALLENGE, strlen(CHALLENGE)) == 0 &&
	       strchr(rule->path, '|') == NULL;
}

static const char *normalize_path(struct arena *a, struct bytes path, bool slash)
{
	scoped_buf text = { 0 };

	ingress_path_normalize(&text, path);
	if (slash && (text.len == 0 || text.data[text.len - 1] != '/'))
		buf_add_byte(&text, '/');
	return arena_text(a, buf_bytes(&text));
}

static void close_pattern(struct arena *a, struct ingress_rule *r)
{
	struct bytes literal = ingress_path_literal(r->row->paths[r->number].path);

	r->match = INGRESS_PATTERN;
	r->path = arena_text(a, BYTES(literal.data, min(literal.len, (size_t)CLOSED_BYTES)));
	r->closed = true;
}

/* The parts of a rule that are the same for all its hosts. False: it is left out. */
static bool read_path(struct arena *a, const struct ingress_row *row, size_t number,
		      struct ingress_rule *ret)
{
	const struct ingress_path *p = &row->paths[number];

	*ret = (struct ingress_rule){
		.row = row, .number = number, .closed = row->closed, .length = p->path.len
	};
	if (p->invalid || (p->pattern && row->closed)) {
		if (!row->options.guarded)
			return false;
		close_pattern(a, ret);
	} else if (p->pattern) {
		ret->match = INGRESS_PATTERN;
		ret->path = arena_text(a, p->path);
	} else {
		ret->match = p->exact ? INGRESS_EXACT : INGRESS_PREFIX;
		ret->path = normalize_path(a, p->path, !p->exact);
		ret->length = strlen(ret->path);
	}
	ret->literal =
		normalize_path(a, p->pattern ? ingress_path_literal(p->path) : p->path, true);
	ret->catch_all =
		p->pattern ? ingress_path_is_catch_all(p->path) : !p->exact && ret->length <= 1;
	return true;
}

static void report_rule(struct merger *m, const struct ingress_rule *r, const char *reason,
			const char *what)
{
	ingress_problems_add(m->problems, r->row, reason, "the path %.200s of %s %s", r->path,
			     r->host->name, what);
}

static void report_duplicate(struct merger *m, const struct ingress_rule *r,
			     const struct ingress_rule *older)
{
	if (older->row != r->row)
		report_rule(m, r, CONFLICT,
			    arena_printf(m->a, "is ignored: the older Ingress %s has it too",
					 (const char *)older->row->key.data));
}

/* Each of them may take many steps for every request to its host. */
static bool count_backtracking(struct merger *m, struct ingress_rule *r)
{
	size_t *count = &r->host->backtracking[r->seniority > 0];

	if (r->match != INGRESS_PATTERN || !ingress_path_backtracks(BYTES_STR(r->path)))
		return true;
	*count += 1 + strlen(r->path) / 32;
	if (*count <= (size_t)LIMIT_INGRESS_HOST_EXPRESSIONS)
		return true;
	report_rule(m, r, "PathIgnored",
		    "is ignored: the host has too many expressions with repetitions");
	if (r->row->options.guarded)
		close_pattern(m->a, r);
	return r->closed;
}

/* A canary needs neither the annotations of its Ingress nor the same type of path. */
static struct bytes text_key(struct merger *m, const struct ingress_host *host,
			     const struct ingress_path *p)
{
	return BYTES_STR(arena_printf(m->a, "%s %d %s", host->name, p->exact,
				      normalize_path(m->a, p->path, !p->exact)));
}

static void add_claim(struct merger *m, struct ingress_rule *r)
{
	bool pattern = r->match == INGRESS_PATTERN && !r->catch_all;
	const char *key = arena_printf(m->a, "%s %d %s", r->host->name, pattern, r->literal);
	const struct ingress_rule *before = map_get(&m->claims, BYTES_STR(key));

	if (r->match != INGRESS_EXACT && (before == NULL || r->seniority < before->seniority))
		map_set(&m->claims, BYTES_STR(key), r);
}

/* A new Ingress has the date of its namespace, which one from before there were dates may lack. */
static bool is_older_in_namespace(const struct ingress_rule *r, const struct ingress_rule *other)
{
	return strcmp(r->row->ns, other->row->ns) == 0 &&
	       r->row->dates.created_s < other->row->dates.created_s;
}

static void replace_rule(struct ingress_rule *before, struct ingress_rule *r)
{
	r->older = before->older;
	*before = *r;
}

static void add_rule(struct merger *m, const struct ingress_rule *from, struct ingress_host *host,
		     bool has_canaries)
{
	struct ingress_rule *r = &m->hosts->rules[m->hosts->rule_count];
	struct ingress_rule *older;
	struct bytes key;

	if (host == NULL)
		return;
	*r = *from;
	r->host = host;
	r->age = m->hosts->rule_count;
	r->seniority = get_seniority(m, host, r->row->ns);
	if (r->seniority > 0 && r->row->clients != NULL && host->clients == NULL) {
		report_owner(m, r->row, host,
			     "auth-tls-secret is ignored, and the paths that need it answer 503");
		r->closed = true;
	}
	/* Solvers of cert-manager run in the namespace of their Certificate. */
	if (r->match != INGRESS_PATTERN && ingress_rule_is_challenge(r))
		r->seniority = 0;
	r->last = r->catch_all || (r->seniority > 0 && strcmp(r->literal, "/") == 0);
	key = BYTES_STR(arena_printf(m->a, "%s %d%d %s", host->name, (int)r->match,
				     r->match == INGRESS_PATTERN && r->closed, r->path));
	older = map_get(&m->rules, key);
	if (older != NULL && ingress_reach_replaces(r, older)) {
		report_rule(m, older, CONFLICT,
			    arena_printf(m->a,
					 "is ignored: the Ingress %s has it too, with a guard",
					 (const char *)r->row->key.data));
		replace_rule(older, r);
		return;
	}
	if (older != NULL && is_older_in_namespace(r, older) && !ingress_reach_replaces(older, r)) {
		report_duplicate(m, older, r);
		replace_rule(older, r);
		return;
	}
	if (older != NULL && older->seniority <= r->seniority) {
		report_duplicate(m, r, older);
		return;
	}
	if (!count_backtracking(m, r))
		return;
	/* The older rule of a guest may yet be dropped, and must not take this one with it. */
	r->older = older;
	map_set(&m->rules, key, r);
	if (older == NULL)
		add_claim(m, r);
	m->hosts->rule_count++;
	if (!has_canaries)
		return;
	key = text_key(m, host, &r->row->paths[r->number]);
	if (map_get(&m->texts, key) == NULL)
		map_set(&m->texts, key, r);
}

static size_t list_paths(const struct ingress_row *row, struct ingress_use *ret)
{
	size_t count = 0;

	for (size_t i = 0; i < row->path_count && !row->options.canary; i++) {
		for (size_t j = 0; j <= row->options.alias_count; j++) {
			const char *name =
				j == 0 ? row->paths[i].host : row->options.aliases[j - 1];

			ret[count++] =
				(struct ingress_use){ row, name, host_dates_get(&row->dates, name),
						      .number = i, .is_alias = j > 0 };
		}
	}
	return count;
}

/* Of equal rules, that with the best claim to its host applies. */
static void add_rules(struct merger *m, struct ingress_use *uses, size_t count, bool has_canaries)
{
	ingress_uses_sort(uses, count);
	for (const struct ingress_use *use = uses; use < uses + count; use++) {
		struct ingress_rule r;

		if (read_path(m->a, use->row, use->number, &r))
			add_rule(m, &r, get_host(m, use->row, use->name, use->is_alias),
				 has_canaries);
	}
}

/* ---- canaries ---- */

static void add_canary(struct merger *m, const struct ingress_row *row, size_t number,
		       const char *name)
{
	const struct ingress_host *host = map_get(&m->hosts->by_name, BYTES_STR(name));
	const struct ingress_path *p = &row->paths[number];
	struct ingress_rule *r = host == NULL ? NULL : map_get(&m->texts, text_key(m, host, p));
	const char *why = NULL;

	if (r == NULL) {
		why = "no other Ingress has this path";
	} else if (strcmp(r->row->ns, row->ns) != 0 &&
		   (r->seniority > 0 || !ingress_host_trusts(host, row->ns))) {
		report_owner(m, row, host, "a canary for another namespace is ignored");
	} else if (r->canary != NULL && r->canary != row) {
		why = "the path has an older canary";
	} else {
		r->canary = row;
		r->canary_number = number;
	}
	if (why != NULL)
		ingress_problems_add(m->problems, row, CONFLICT,
				     "the canary for %s%.200s is ignored: %s", name,
				     normalize_path(m->a, p->path, false), why);
}

static void add_canaries(struct merger *m, const struct ingress_row *row)
{
	for (size_t i = 0; i < row->path_count; i++) {
		add_canary(m, row, i, row->paths[i].host);
		for (size_t j = 0; j < row->options.alias_count; j++)
			add_canary(m, row, i, row->options.aliases[j]);
	}
}

/* ---- guests ---- */

/* Finds a rule of an older namespace whose literal part contains that of r. */
static const struct ingress_rule *find_senior(struct merger *m, const struct ingress_rule *r,
					      bool pattern)
{
	const char *end = r->literal[1] == '\0' ? r->literal : strchr(r->literal + 1, '/');
	scoped_buf key = { 0 };

	for (int depth = 0; end != NULL && depth < DEPTH_MAX; depth++, end = strchr(end + 1, '/')) {
		const struct ingress_rule *claim;

		buf_reset(&key);
		buf_printf(&key, "%s %d %.*s", r->host->name, pattern, (int)(end + 1 - r->literal),
			   r->literal);
		claim = map_get(&m->claims, buf_bytes(&key));
		if (claim != NULL && claim->seniority < r->seniority)
			return claim;
	}
	return NULL;
}

/* Where an expression of an older namespace matches too, the order of the rules decides. */
static bool takes_requests(struct merger *m, const struct ingress_rule *r)
{
	const struct ingress_rule *senior = find_senior(m, r, false);
	const struct ingress_row *from = senior == NULL ? NULL : senior->row,
				 *fallback = r->host->fallback;

	if (from == NULL && r->last && fallback != NULL &&
	    ingress_host_trusts(r->host, fallback->ns))
		from = fallback;
	if (from != NULL) {
		report_owner(
			m, r->row, r->host,
			arena_printf(
				m->a,
				"the path %.200s is ignored, since it would take requests from %s",
				r->path, (const char *)from->key.data));
		return true;
	}
	senior = find_senior(m, r, true);
	if (senior != NULL)
		report_rule(m, r, CONFLICT,
			    arena_printf(m->a, "gets only the requests that %s does not match",
					 (const char *)senior->row->key.data));
	return false;
}

/* An expression of a guest without a literal beginning is last or left out. If it has a guard, the open
 * paths of the same guest would serve its requests. */
static void close_unguarded(struct merger *m)
{
	struct ingress_rule *rules = m->hosts->rules, *end = rules + m->hosts->rule_count;
	struct map guards = { 0 };

	for (struct ingress_rule *r = rules; r < end; r++)
		if (r->seniority > 0 && r->match == INGRESS_PATTERN && r->last && !r->catch_all &&
		    r->row->options.guarded)
			map_set_u64(&guards, (uint64_t)r->host->number << 32 | r->seniority, r);
	for (struct ingress_rule *r = rules; r < end; r++) {
		const struct ingress_rule *guard =
			map_get_u64(&guards, (uint64_t)r->host->number << 32 | r->seniority);

		if (guard == NULL || r->last || r->row->options.guarded)
			continue;
		r->closed = true;
		report_rule(m, r, CONFLICT,
			    arena_printf(m->a,
					 "answers 503: the guard of %s needs a literal beginning "
					 "on a host of another namespace",
					 (const char *)guard->row->key.data));
	}
	map_deinit(&guards);
}

static void drop_intruders(struct merger *m)
{
	struct ingress_hosts *h = m->hosts;
	bool *dropped = arena_zalloc(m->a, h->rule_count + 1);
	size_t kept = 0;

	/* The claims point into the list, so nothing moves until all are judged. */
	for (size_t i = 0; i < h->rule_count; i++) {
		struct ingress_rule *r = &h->rules[i];

		if (r->older != NULL && dropped[r->older - h->rules])
			r->older = r->older->older;
		if (r->older != NULL)
			report_duplicate(m, r, r->older);
		dropped[i] = r->older != NULL || (r->seniority > 0 && takes_requests(m, r));
	}
	for (size_t i = 0; i < h->rule_count; i++) {
		if (dropped[i])
			continue;
		h->rules[i].host->patterns += h->rules[i].match == INGRESS_PATTERN;
		h->rules[kept++] = h->rules[i];
	}
	h->rule_count = kept;
}

/* ---- default backends ---- */

static bool is_better_fallback(const struct ingress_row *row, const struct ingress_row *before)
{
	return before == NULL || (before->host_count > 0 && row->host_count == 0);
}

/* A host without a default backend gets one of its namespace, preferably of an Ingress without rules.
 * Hosts that no Ingress names get a default backend of any namespace, except that of an Ingress with
 * rules for hosts and the annotation tripod.io/host-namespaces. */
static void add_fallbacks(struct merger *m, const struct ingress_row *const *rows, size_t count)
{
	const struct ingress_row *any = NULL;
	struct map by_namespace = { 0 };
	struct ingress_host *host;

	for (size_t i = 0; i < count; i++) {
		const struct ingress_row *row = rows[i];

		if (!row->has_default || row->options.canary ||
		    (row->host_count > 0 && ingress_row_namespaces(row) != NULL))
			continue;
		if (is_better_fallback(row, any))
			any = row;
		else if (row->host_count == 0)
			ingress_problems_add(
				m->problems, row, CONFLICT,
				"unknown hosts get the default backend of the older Ingress %s",
				(const char *)any->key.data);
		if (is_better_fallback(row, map_get(&by_namespace, BYTES_STR(row->ns))))
			map_set(&by_namespace, BYTES_STR(row->ns), (void *)row);
	}
	if (any != NULL && map_get(&m->hosts->by_name, BYTES_STR("*")) == NULL)
		add_host(m, any, "*");
	for (size_t i = 0; i < m->hosts->count && any != NULL; i++) {
		host = m->hosts->items[i];
		if (host->fallback == NULL)
			host->fallback =
				strcmp(host->name, "*") == 0 || ingress_host_trusts(host, any->ns)
					? any
					: map_get(&by_namespace, BYTES_STR(host->owner->ns));
	}
	map_deinit(&by_namespace);
}

/* ---- redirects ---- */

static bool has_tls(const struct ingress_hosts *h, const char *ns, const char *host)
{
	scoped_free char *exact = mem_printf("%s %s", ns, host);
	scoped_free char *wildcard = mem_printf("%s *%s", ns, strchrnul(host, '.'));

	return map_get(&h->tls, BYTES_STR(exact)) != NULL ||
	       (strchr(host, '.') != NULL && map_get(&h->tls, BYTES_STR(wildcard)) != NULL);
}

static void add_tls(struct merger *m, const struct ingress_row *row, const char *name)
{
	struct ingress_host *host = map_get(&m->hosts->by_name, BYTES_STR(name));
	const char *key = arena_printf(m->a, "%s %s", row->ns, name);

	map_set(&m->hosts->tls, BYTES_STR(key), m->hosts);
	if (host != NULL && ingress_host_trusts(host, row->ns))
		host->has_tls = true;
}

/* An alias has the certificate of the first host of its Ingress. */
static void find_tls(struct merger *m, const struct ingress_row *row)
{
	for (size_t i = 0; i < row->tls_count; i++)
		for (size_t j = 0; j < row->tls[i].host_count; j++)
			add_tls(m, row, row->tls[i].hosts[j]);
	if (row->host_count == 0 || !has_tls(m->hosts, row->ns, row->hosts[0]))
		return;
	for (size_t i = 0; i < row->options.alias_count; i++)
		add_tls(m, row, row->options.aliases[i]);
}

/* As in ingress-nginx, `tls` counts for all Ingresses of its host. But that of a guest is only for the guest. */
bool ingress_hosts_redirect(const struct ingress_hosts *h, const struct ingress_host *host,
			    const struct ingress_row *row)
{
	return !row->options.keeps_http && (host->has_tls || has_tls(h, row->ns, host->name));
}

/* ---- order ---- */

static int compare_numbers(size_t a, size_t b)
{
	return (a > b) - (a < b);
}

static int by_priority(const void *x, const void *y)
{
	const struct ingress_rule *a = x, *b = y;
	const int order[] = {
		compare_numbers(a->host->patterns, b->host->patterns),
		compare_numbers(a->host->number, b->host->number),
		a->last - b->last,
		compare_numbers(a->seniority, b->seniority),
		(b->priority > a->priority) - (b->priority < a->priority),
		(b->match == INGRESS_EXACT) - (a->match == INGRESS_EXACT),
		a->catch_all - b->catch_all,
		compare_numbers(b->length, a->length),
	};
	int text;

	for (size_t i = 0; i < ARRAY_SIZE(order); i++)
		if (order[i] != 0)
			return order[i];
	text = strcmp(b->path, a->path);
	return text != 0 ? text : compare_numbers(a->age, b->age);
}

void ingress_hosts_make(const struct ingress_row *const *rows, size_t count,
			struct ingress_problems *problems, struct ingress_hosts *ret)
{
	struct merger m = { .a = problems->a, .hosts = ret, .problems = problems };
	size_t names = 1, rules = 1, host_count = 0, path_count = 0;
	scoped_free struct ingress_use *uses = NULL;
	bool has_canaries = false;

	for (size_t i = 0; i < count; i++) {
		names += rows[i]->host_count + rows[i]->options.alias_count;
		rules += rows[i]->path_count * (1 + rows[i]->options.alias_count);
		has_canaries |= rows[i]->options.canary;
	}
	*ret = (struct ingress_hosts){ .items = arena_alloc(m.a,
							    names * sizeof(struct ingress_host *)),
				       .rules = arena_alloc(m.a, rules * sizeof(*ret->rules)) };
	uses = mem_alloc(max(names, rules) * sizeof(*uses));
	for (size_t i = 0; i < count; i++)
		host_count += list_hosts(rows[i], uses + host_count);
	claim_hosts(&m, uses, host_count);
	for (size_t i = 0; i < count; i++)
		path_count += list_paths(rows[i], uses + path_count);
	add_rules(&m, uses, path_count, has_canaries);
	for (size_t i = 0; i < count; i++)
		if (rows[i]->options.canary && !rows[i]->closed)
			add_canaries(&m, rows[i]);
	for (size_t i = 0; i < count; i++)
		find_tls(&m, rows[i]);
	close_unguarded(&m);
	drop_intruders(&m);
	add_fallbacks(&m, rows, count);
	ingress_reach_extend(ret, problems);
	qsort(ret->rules, ret->rule_count, sizeof(*ret->rules), by_priority);
	map_deinit(&m.guests);
	map_deinit(&m.rules);
	map_deinit(&m.texts);
	map_deinit(&m.claims);
}

void ingress_hosts_deinit(struct ingress_hosts *h)
{
	map_deinit(&h->by_name);
	map_deinit(&h->tls);
}
