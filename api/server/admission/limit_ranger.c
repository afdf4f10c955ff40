/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: LimitRanger. Sets default requests and limits of the namespace's LimitRanges in the
 * containers of new and resized pods, and enforces minimums and maximums for pods and claims. Updates of pods
 * are skipped, since resources only change through the subresource resize.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/server/admission.h"
#include "api/server/strategy/core/pod_resources.h"
#include "api/server/strategy/resource_rules.h"
#include "base/array.h"
#include "base/cause/cause.h"
#include "base/limits.h"

#define ANNOTATION "kubernetes.io/limit-ranger"

struct limit_run {
	struct admission *ad;
	const struct value *resources; /* Resources of a claim. */
	struct value *pod;
	size_t defaults;       /* Values that were added to it. */
	int64_t checks;        /* Bounds that were compared. */
	struct value reported; /* Set of reported problems. */
	const char **problems;
	size_t problem_count, problem_cap;
};

static bool is_pod(const struct admission *ad)
{
	const struct attributes *at = &ad->r->at;

	return admission_is(ad, OPERATION_CREATE, "", "pods") ||
	       (ad->operation == OPERATION_UPDATE && at->group[0] == '\0' &&
		strcmp(at->resource, "pods") == 0 && strcmp(at->subresource, "resize") == 0);
}

static bool is_claim(const struct admission *ad)
{
	return admission_is(ad, OPERATION_CREATE, "", "persistentvolumeclaims") ||
	       admission_is(ad, OPERATION_UPDATE, "", "persistentvolumeclaims");
}

static struct err *each_range(struct admission *ad,
			      bool (*visit)(void *data, const char *key, int64_t revision,
					    struct value *object),
			      struct limit_run *run)
{
	return admission_each(ad, arena_printf(ad->r->a, KEYS_LIMIT_RANGES "%s/", ad->r->at.ns),
			      visit, run);
}

/* ---- defaults ---- */

/* Adds "cpu, memory request for container c" to the note for the resources that it sets. Maps in a tree
 * are sorted. */
static void fill_defaults(struct limit_run *run, struct value *container, const char *what,
			  const char *which, const struct value *defaults, struct buf *note)
{
	struct arena *a = run->ad->r->a;
	struct value *resources = value_need_object(a, container, "resources");
	size_t before = run->defaults;

	for (EACH(i, defaults)) {
		struct bytes name = member_key(value_member_at(defaults, i));
		struct value *map = value_need_object(a, resources, which);

		if (value_get_key(map, name) != NULL)
			continue;
		value_set_key(a, map, name, value_member_at(defaults, i)->value);
		if (note->len > 0)
			buf_add_str(note, run->defaults == before ? "; " : ", ");
		buf_add(note, name.data, name.len);
		run->defaults++;
	}
	if (run->defaults > before)
		buf_printf(note, " %s for %s %s",
			   strcmp(which, "limits") == 0 ? "limit" : "request", what,
			   value_get_cstr(a, container, "name"));
}

static void fill_containers(struct limit_run *run, const char *list, const char *what,
			    const struct value *limit, struct buf *note)
{
	const struct value *containers = value_get(value_get(run->pod, "spec"), list);
	struct arena *a = run->ad->r->a;

	for (size_t i = 0;
	     i < value_count(containers) && run->defaults <= (size_t)LIMIT_OBJECT_VALUES; i++) {
		struct value *container = value_at(containers, i);

		/* The note names requests first, the schema limits. */
		if (value_count(value_get(limit, "default")) > 0)
			value_need_object(a, value_need_object(a, container, "resources"),
					  "limits");
		fill_defaults(run, container, what, "requests", value_get(limit, "defaultRequest"),
			      note);
		fill_defaults(run, container, what, "limits", value_get(limit, "default"), note);
	}
}

/* Merges the defaults of all items of type Container. */
static bool visit_defaults(void *data, const char *key, int64_t revision, struct value *range)
{
	struct limit_run *run = data;
	struct arena *a = run->ad->r->a;
	const struct value *limits = value_path(range, "spec.limits");
	scoped_buf note = { 0 };

	for (EACH(i, limits)) {
		const struct value *limit = value_at(limits, i);

		if (!value_is(value_get(limit, "type"), "Container"))
			continue;
		fill_containers(run, "containers", "container", limit, &note);
		fill_containers(run, "initContainers", "init container", limit, &note);
	}
	if (note.len > 0)
		value_set(a,
			  value_need_object(a, value_need_object(a, run->pod, "metadata"),
					    "annotations"),
			  ANNOTATION,
			  value_str(arena_printf(a, "LimitRanger plugin set: %.*s",
						 BYTES_ARGS(note))));
	return true;
}

struct err *limit_ranger_mutate(struct admission *ad)
{
	struct limit_run run = { .ad = ad, .pod = &ad->r->object };

	if (!is_pod(ad) || metadata_is_deleting(&ad->r->old))
		return NULL;
	TRY(each_range(ad, visit_defaults, &run));
	return value_check_count(run.defaults);
}

/* ---- minimum, maximum and ratio ---- */

static void add_problem(struct limit_run *run, const char *text)
{
	if (!text_once(run->ad->r->a, &run->reported, BYTES_STR(text)))
		return;
	ARENA_GROW(run->ad->r->a, run->problems, run->problem_count, run->problem_cap);
	run->problems[run->problem_count++] = text;
}

/* Request and limit of a container, pod or claim. NULL: not set. */
struct requested {
	const char *type; /* "Container" */
	const struct quantity *request, *limit;
};

static void check_bound(struct limit_run *run, const struct requested *x, const char *name,
			const struct quantity *bound, bool least, const char *missing)
{
	struct arena *a = run->ad->r->a;
	const char *head =
		arena_printf(a, "%s %s usage per %s is %s", least ? "minimum" : "maximum", name,
			     x->type, arena_quantity_text(a, bound));
	const struct quantity *const both[2] = { least ? x->request : x->limit,
						 least ? x->limit : x->request };
	const char *const words[2] = { least ? "request" : "limit", least ? "limit" : "request" };

	if (missing != NULL) {
		add_problem(run, arena_printf(a, "%s.  No %s is specified", head, missing));
		return;
	}
	for (size_t i = 0; i < 2; i++) {
		int order = both[i] == NULL ? 0 : quantity_cmp(both[i], bound);

		if (least ? order < 0 : order > 0) {
			add_problem(run, arena_printf(a, "%s, but %s is %s", head, words[i],
						      arena_quantity_text(a, both[i])));
			return;
		}
	}
}

static void check_ratio(struct limit_run *run, const struct requested *x, const char *name,
			const struct quantity *bound)
{
	struct arena *a = run->ad->r->a;
	const char *head = arena_printf(a, "%s max limit to request ratio per %s is %s", name,
					x->type, arena_quantity_text(a, bound));
	double ratio;

	if (x->request == NULL || x->request->nano == 0) {
		add_problem(run, arena_printf(a, "%s, but no request is specified or request is 0",
					      head));
		return;
	}
	if (x->limit == NULL || x->limit->nano == 0) {
		add_problem(run,
			    arena_printf(a, "%s, but no limit is specified or limit is 0", head));
		return;
	}
	ratio = (double)x->limit->nano / (double)x->request->nano;
	if (ratio * 1e9 > (double)bound->nano)
		add_problem(run, arena_printf(a, "%s, but provided ratio is %f", head, ratio));
}

/* Checks the sums of a pod or the resources of one container or claim. */
static void check_amounts(struct limit_run *run, const char *type, const struct amounts *requests,
			  const struct amounts *limits, const struct value *limit)
{
	static const char *const maps[] = { "min", "max", "maxLimitRequestRatio" };
	bool claim = strcmp(type, "PersistentVolumeClaim") == 0;

	for (size_t which = 0; which < ARRAY_SIZE(maps); which++) {
		const struct value *map = value_get(limit, maps[which]);

		run->checks += (int64_t)value_count(map);
		if (run->checks > LIMIT_RANGE_CHECKS)
			return;
		for (EACH(i, map)) {
			struct bytes key = member_key(value_member_at(map, i));
			struct quantity bound = amount(&value_member_at(map, i)->value);
			const char *name = arena_text(run->ad->r->a, key);
			const struct requested x = { type, amounts_find(requests, key),
						     amounts_find(limits, key) };

			if (which == 0)
				check_bound(run, &x, name, &bound, true,
					    x.request == NULL ? "request" : NULL);
			else if (which == 1)
				/* Claims have only requests. */
				check_bound(run, &x, name, &bound, false,
					    claim ? (x.request == NULL ? "request" : NULL)
						  : (x.limit == NULL ? "limit" : NULL));
			else if (!claim)
				check_ratio(run, &x, name, &bound);
		}
	}
}

static void check_resources_of(struct limit_run *run, const char *type,
			       const struct value *resources, const struct value *limit)
{
	struct amounts requests = { .arena = run->ad->r->a }, limits = { .arena = run->ad->r->a };

	amounts_add_map(&requests, value_get(resources, "requests"));
	amounts_add_map(&limits, value_get(resources, "limits"));
	check_amounts(run, type, &requests, &limits, limit);
}

/* Pod-level CPU and memory replace the sum of the containers. The overhead does not count. */
static void sum_pod(struct amounts *sum, const struct value *spec, const char *which)
{
	static const char *const names[] = { "cpu", "memory" };

	containers_total(sum, spec, which);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		const struct value *own =
			value_get(value_get(value_get(spec, "resources"), which), names[i]);

		if (own != NULL)
			*amounts_need(sum, BYTES_STR(names[i])) = amount(own);
	}
}

static void check_pod_limit(struct limit_run *run, const struct value *limit)
{
	static const char *const lists[] = { "containers", "initContainers" };
	const struct value *spec = value_get(run->pod, "spec"), *type = value_get(limit, "type");
	struct amounts requests = { .arena = run->ad->r->a }, limits = { .arena = run->ad->r->a };

	if (value_is(type, "Pod")) {
		sum_pod(&requests, spec, "requests");
		sum_pod(&limits, spec, "limits");
		check_amounts(run, "Pod", &requests, &limits, limit);
		return;
	}
	for (size_t list = 0; list < ARRAY_SIZE(lists) && value_is(type, "Container"); list++) {
		const struct value *containers = value_get(spec, lists[list]);

		for (EACH(i, containers))
			check_resources_of(run, "Container",
					   value_get(value_at(containers, i), "resources"), limit);
	}
}

static bool visit_bounds(void *data, const char *key, int64_t revision, struct value *range)
{
	struct limit_run *run = data;
	const struct value *limits = value_path(range, "spec.limits");

	for (EACH(i, limits)) {
		if (run->resources == NULL)
			check_pod_limit(run, value_at(limits, i));
		else if (value_is(value_get(value_at(limits, i), "type"), "PersistentVolumeClaim"))
			check_resources_of(run, "PersistentVolumeClaim", run->resources,
					   value_at(limits, i));
	}
	/* As in Kubernetes, stops after the first LimitRange that is violated. */
	return run->problem_count == 0 && run->checks <= LIMIT_RANGE_CHECKS;
}

struct err *limit_ranger_validate(struct admission *ad)
{
	static const struct value none = { .type = VALUE_OBJECT };
	struct limit_run run = { .ad = ad, .pod = &ad->r->object, .reported = value_object() };
	scoped_buf text = { 0 };

	if (!is_pod(ad) && !is_claim(ad))
		return NULL;
	if (metadata_is_deleting(&ad->r->old))
		return NULL;
	if (is_claim(ad))
		run.resources = value_path(&ad->r->object, "spec.resources") != NULL
					? value_path(&ad->r->object, "spec.resources")
					: &none;
	TRY(each_range(ad, visit_bounds, &run));
	if (run.checks > LIMIT_RANGE_CHECKS)
		return admission_forbid(ad,
					"the LimitRanges of the namespace need more than %lld "
					"comparisons for this object",
					(long long)LIMIT_RANGE_CHECKS);
	if (run.problem_count == 0)
		return NULL;
	for (size_t i = 0; i < run.problem_count; i++)
		buf_printf(&text, "%s%s", i > 0 ? ", " : "", run.problems[i]);
	buf_add_byte(&text, 0);
	return err_because(CAUSE(LimitRangeViolated),
			   admission_forbid(ad, run.problem_count > 1 ? "[%s]" : "%s",
					    (const char *)text.data));
}
