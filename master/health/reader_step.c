/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the right to read an object gives its findings. Their words may come from other objects, so
 * they depend on further rights.
 */
#include "master/health/reader_step.h"

#include "base/array.h"
#include "health/health.h"

/* False: the user may not even read the objects of the namespace. */
static bool find_reach(struct health_reader *r, enum quotes *ret)
{
	static const char *const quoted[] = { "pods", "services", "configmaps", "events" };

	*ret = QUOTES_CLUSTER;
	if (r->is_administrator)
		return true;
	*ret = QUOTES_OBJECTS;
	for (size_t i = 0; i < ARRAY_SIZE(quoted); i++)
		if (!r->may(r, "list", quoted[i], ""))
			return false;
	if (r->may(r, "get", "pods/log", "") && r->may(r, "list", "secrets", ""))
		*ret = QUOTES_SECRETS;
	return true;
}

bool reader_is_admitted(struct arena *a, struct health_reader *r)
{
	if (r->name[0] != '\0')
		return r->may(r, "get", r->resource, r->name);
	for (size_t i = 0; i < health_list_count; i++)
		if (r->may(r, "list", health_list_resource(a, &health_lists[i]), ""))
			return true;
	return false;
}

/* The rest of "PARENT/REST", or all of it if `parent` is empty. NULL: it has another parent. */
static const char *skip_parent(const char *path, const char *parent)
{
	const size_t len = strlen(parent);

	if (len == 0)
		return path;
	return strncmp(path, parent, len) == 0 && path[len] == '/' ? path + len + 1 : NULL;
}

static bool is_wanted(struct health_reader *r, const struct finding *f, const char *name)
{
	if (r->name[0] != '\0') {
		const char *workload = skip_parent(f->workload, r->resource);

		if (workload != NULL && strcmp(workload, r->name) == 0)
			return r->may(r, "list", "pods", "");
		return strcmp(f->resource, r->resource) == 0 && strcmp(name, r->name) == 0;
	}
	if (r->is_administrator)
		return true;
	if (f->check == CHECK_ObjectRefused) /* It only repeats an event. */
		return r->may(r, "list", "events", "");
	return f->resource[0] != '\0' && r->may(r, "list", f->resource, "");
}

static struct finding reword(struct arena *a, struct finding f, bool has_reach, enum quotes reach)
{
	struct finding_words w = { f.text, f.advice, f.detail };

	if (reach == QUOTES_CLUSTER)
		return f;
	if (reach < f.quotes)
		w = f.earlier[reach];
	if (!has_reach || w.text[0] == '\0') {
		w.text = arena_printf(a, "fails the check %s; you may not read all the evidence",
				      check_rows[f.check].name);
		w.advice = "see its events, or ask an administrator to run 'tripod doctor'";
		w.detail = f.cause = "";
	}
	if (f.check == CHECK_CertificateNotIssued) /* Its cause is a finding for administrators. */
		f.is_effect = false;
	f.text = w.text;
	f.advice = w.advice;
	f.detail = w.detail;
	return f;
}

void reader_note_gap(struct arena *a, struct findings *shown)
{
	health_findings_add(
		a, shown,
		(struct finding){ CHECK_ObjectsNotExamined, FINDING_SKIPPED,
				  .text = "there may be more findings than the master can show now",
				  .advice = "ask an administrator to run 'tripod doctor'" });
}

struct findings reader_select(struct arena *a, struct health_reader *r, const struct findings *all)
{
	enum quotes reach;
	const bool has_reach = find_reach(r, &reach);
	struct findings shown = { 0 };
	bool has_gap = false;

	for (size_t i = 0; i < all->count && shown.count < READER_FINDINGS_MAX; i++) {
		const struct finding *f = &all->items[i];
		const char *name = skip_parent(f->where, r->ns);

		has_gap |= f->check == CHECK_JudgementFails ||
			   (f->check == CHECK_ObjectsSetAside && name != NULL);
		if (name == NULL || !is_wanted(r, f, name))
			continue;
		ARENA_GROW_BY_COUNT(a, shown.items, shown.count);
		shown.items[shown.count++] = reword(a, *f, has_reach, reach);
	}
	if (has_gap || shown.count == READER_FINDINGS_MAX)
		reader_note_gap(a, &shown);
	return shown;
}
