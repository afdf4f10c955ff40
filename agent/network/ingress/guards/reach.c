/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: an open rule must not serve requests that the author of a guard expects to be guarded.
 *
 * Traefik and nginx compare prefixes by characters, and Traefik orders rules by priority. Tripod does the same
 * only where a guard depends on it, and for each namespace of a host separately.
 */
#include "agent/network/ingress/guards/reach.h"

/* The rules of one host with the same seniority. */
struct group {
	bool has_guard, has_open_rule;
	bool is_ranked;          /* An Ingress has router.priority or router.pathmatcher. */
	int64_t lowest_priority; /* Of the rules that are not last. */
};

/* Without the annotation, the priority is the length of the rule in Traefik's syntax. */
static int64_t measure_rule(const struct ingress_path *p, enum ingress_matcher matcher)
{
	size_t length = p->path.len + strlen("PathPrefix(``)");

	if (p->exact || matcher == INGRESS_MATCHER_EXACT)
		length -= strlen("Prefix");
	if (strcmp(p->host, "*") != 0)
		length += strlen(p->host) + strlen("Host(``) && ");
	return (int64_t)length;
}

static enum ingress_matcher get_matcher(const struct ingress_options *o,
					const struct ingress_path *p)
{
	return p->by_segments ? INGRESS_MATCHER_PREFIX : o->matcher;
}

void ingress_reach_read_path(struct arena *a, const struct ingress_options *o,
			     struct ingress_path *p)
{
	const enum ingress_matcher matcher = get_matcher(o, p);

	p->priority = o->priority ?: measure_rule(p, matcher);
	if (matcher != INGRESS_MATCHER_PATTERN || !o->guarded || p->pattern)
		return;
	/* Traefik finds the expression anywhere in a path. */
	p->invalid = ingress_path_check(a, p->path) != NULL;
	p->path = BYTES_STR(arena_printf(a, ".*?(?:%.*s)", BYTES_ARGS(p->path)));
	p->pattern = true;
}

/* Many Middlewares only change messages. Those that are not known may restrict access. */
static bool restricts_access(const struct ingress_row *row)
{
	static const char *const names[] = { "allow,", "password,", "server," };

	if (row->options.has_own_guard || row->guards == NULL)
		return row->options.guarded;
	for (const char *step = row->guards; step != NULL; step = strchr(step, ' ')) {
		step += strspn(step, " ");
		for (size_t i = 0; i < ARRAY_SIZE(names); i++)
			if (strncmp(step, names[i], strlen(names[i])) == 0)
				return true;
	}
	return false;
}

static const struct ingress_path *get_path(const struct ingress_rule *r)
{
	return &r->row->paths[r->number];
}

bool ingress_reach_replaces(const struct ingress_rule *rule, const struct ingress_rule *older)
{
	const int64_t own = get_path(rule)->priority, other = get_path(older)->priority;

	if (rule->row->options.middlewares == NULL || strcmp(rule->row->ns, older->row->ns) != 0 ||
	    !restricts_access(rule->row))
		return false;
	if (restricts_access(older->row))
		return rule->row->options.priority != 0 && own > other;
	return own >= other;
}

static struct group *need_group(struct arena *a, struct map *groups, const struct ingress_rule *r)
{
	const uint64_t key = (uint64_t)r->host->number << 32 | r->seniority;
	struct group *g = map_get_u64(groups, key);

	if (g == NULL) {
		g = ARENA_NEW(a, struct group);
		g->lowest_priority = INT64_MAX;
		map_set_u64(groups, key, g);
	}
	return g;
}

static void add_to_group(struct group *g, const struct ingress_rule *r)
{
	const struct ingress_options *o = &r->row->options;

	if (ingress_rule_is_challenge(r))
		return;
	if (restricts_access(r->row))
		g->has_guard = true;
	else
		g->has_open_rule = true;
	g->is_ranked |= o->priority != 0 || o->matcher != INGRESS_MATCHER_PREFIX;
	if (!r->last)
		g->lowest_priority = min(g->lowest_priority, get_path(r)->priority);
}

/* Kubernetes demands whole segments for the type Prefix, but servlets read "/admin;a=b" as "/admin". */
static void extend_prefix(struct ingress_rule *r, const struct group *g)
{
	const struct ingress_path *p = get_path(r);

	if (r->match != INGRESS_PREFIX || r->catch_all || !restricts_access(r->row))
		return;
	if (p->by_segments || p->path.data[p->path.len - 1] == '/' ||
	    (r->seniority > 0 && !g->has_open_rule))
		r->other_end = ";";
	else
		r->other_end = "";
}

static void rank_rule(struct arena *a, struct ingress_rule *r, const struct group *g)
{
	const struct ingress_path *p = get_path(r);

	r->priority = ingress_rule_is_challenge(r) ? INT64_MAX : p->priority;
	if (restricts_access(r->row)) {
		/* A map of prefixes prefers the longest, so the path must also become an expression. */
		r->host->patterns += r->match != INGRESS_PATTERN;
		if (r->catch_all && r->priority > g->lowest_priority)
			r->last = false;
	} else if (r->match == INGRESS_PREFIX && !r->catch_all &&
		   get_matcher(&r->row->options, p) == INGRESS_MATCHER_EXACT) {
		r->match = INGRESS_EXACT;
		if (p->path.data[p->path.len - 1] != '/')
			r->path = arena_strndup(a, r->path, strlen(r->path) - 1);
	}
}

void ingress_reach_extend(struct ingress_hosts *hosts, struct ingress_problems *problems)
{
	struct ingress_rule *end = hosts->rules + hosts->rule_count;
	struct arena *a = problems->a;
	struct map groups = { 0 };

	for (const struct ingress_rule *r = hosts->rules; r < end; r++)
		add_to_group(need_group(a, &groups, r), r);
	for (struct ingress_rule *r = hosts->rules; r < end; r++) {
		const struct group *g = need_group(a, &groups, r);

		extend_prefix(r, g);
		if (g->has_guard && g->is_ranked)
			rank_rule(a, r, g);
		if (get_path(r)->invalid && r->row->options.matcher == INGRESS_MATCHER_PATTERN)
			ingress_problems_add(problems, r->row, "PathIgnored",
					     "a guarded path is no valid expression, so the paths "
					     "of %s with a lower priority answer 503",
					     r->host->name);
	}
	map_deinit(&groups);
}
