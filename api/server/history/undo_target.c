/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: finds the change that an undo takes back, walking the object's changes backwards.
 *
 * A deletion has several changes if there are finalizers; each of them stands for the first. Without a
 * revision the target is the last deletion or change by a client. If an undo wrote that, it is the
 * target of that undo, so that a repeated command continues and does not take itself back.
 */
#include "api/machinery/metadata.h"
#include "api/server/history/undo.h"
#include "store/timeline_erasure.h"

struct target_walk {
	struct undo_plan *plan;
	struct timeline *t;
	int64_t wanted;  /* Revision; 0 = choose. */
	int64_t next_id; /* Of the change that was visited before. */
	int64_t created; /* The revision, in TARGET_BEFORE_CREATION. */
	enum { TARGET_SOUGHT, TARGET_IN_DELETION, TARGET_BEFORE_CREATION, TARGET_FOUND } state;
};

static struct err *choose_change(struct target_walk *w, const struct timeline_change *c,
				 unsigned type)
{
	w->state = TARGET_FOUND;
	w->plan->type = type;
	w->plan->revision = c->revision;
	TRY(timeline_value(w->t, c->key, c->id, &w->plan->root.before));
	return timeline_value(w->t, c->key, w->next_id, &w->plan->after);
}

static struct err *consider_change(struct target_walk *w, const struct timeline_change *c)
{
	bool by_client = c->origin.type == TRIPOD__LOG__ORIGIN__TYPE__CLIENT;
	struct metadata before, after;
	scoped_arena a = { 0 };

	if (c->origin.type == TRIPOD__LOG__ORIGIN__TYPE__STATUS && c->type == TIMELINE_MODIFIED)
		return c->revision != w->wanted
			       ? NULL
			       : err_new(ERR_BAD_REQUEST,
					 "revision %lld reported a status, which cannot be undone",
					 (long long)c->revision);
	TRY(search_metadata(&a, w->t, c->key, c->id, &before));
	TRY(search_metadata(&a, w->t, c->key, w->next_id, &after));
	if (before.deleting) {
		w->state = TARGET_IN_DELETION;
		return NULL;
	}
	if (c->type == TIMELINE_DELETED || after.deleting)
		return choose_change(w, c, UNDO_DELETION);
	if (w->wanted == 0 && !by_client)
		return NULL;
	if (w->wanted == 0 && c->type == TIMELINE_CREATED) {
		w->state = TARGET_BEFORE_CREATION;
		w->created = c->revision;
		return NULL;
	}
	if (w->wanted == 0 && c->origin.time_ms == 0)
		return err_new(
			ERR_PRECONDITION,
			"it is unknown who wrote its revision %lld; name the revision to undo",
			(long long)c->revision);
	return choose_change(w, c, c->type == TIMELINE_CREATED ? UNDO_CREATION : UNDO_CHANGE);
}

static struct err *visit_change(void *data, const struct timeline_change *c, bool *ret_stop)
{
	struct target_walk *w = data;

	if (c->revision <= w->plan->search.start ||
	    (timeline_is_erasure(c) && w->state == TARGET_BEFORE_CREATION)) {
		*ret_stop = true;
		return NULL;
	}
	if (timeline_is_erasure(c))
		return err_new(ERR_PRECONDITION, "its changes up to revision %lld were erased",
			       (long long)c->revision);
	if (w->state == TARGET_BEFORE_CREATION)
		return err_new(ERR_PRECONDITION,
			       "it was deleted and created again; to get the earlier object back, "
			       "name the revision %lld; to delete the new one with all that it "
			       "owns, name the revision %lld",
			       (long long)c->revision, (long long)w->created);
	if (w->wanted == 0 && c->origin.undoes != 0) {
		w->wanted = c->origin.undoes;
		w->state = TARGET_SOUGHT;
	}
	if (w->wanted == 0 || c->revision == w->wanted || w->state == TARGET_IN_DELETION)
		TRY(consider_change(w, c));
	else if (c->origin.type == TRIPOD__LOG__ORIGIN__TYPE__CLIENT)
		w->plan->changed_later = true;
	w->next_id = c->id;
	*ret_stop =
		w->state == TARGET_FOUND || (w->state == TARGET_SOUGHT && c->revision < w->wanted);
	return NULL;
}

struct namesake_walk {
	struct undo_plan *plan;
	int64_t before; /* Changes from this revision on are skipped. */
};

static struct err *visit_namesake(void *data, const struct timeline_change *c, bool *ret_stop)
{
	struct namesake_walk *w = data;
	struct undo_plan *p = w->plan;

	*ret_stop = p->earlier_count == UNDO_EARLIER_MAX || c->revision <= p->search.start;
	if (*ret_stop || c->revision >= w->before)
		return NULL;
	if (c->type == TIMELINE_DELETED)
		p->earlier_deletions[p->earlier_count++] = c->revision;
	else if (c->type == TIMELINE_CREATED && c->origin.undoes != 0)
		w->before =
			c->origin.undoes; /* It has the data of the object that was deleted then. */
	return NULL;
}

/* A controller may have created an empty successor, whose deletion is not the one that the user means. */
static struct err *find_earlier_deletions(struct undo_plan *p, struct timeline *t)
{
	struct namesake_walk w = { p, p->revision };

	p->earlier_count = 0;
	if (p->type != UNDO_DELETION || restore_explain_loss(&p->root.name, NULL, NULL) == NULL)
		return NULL;
	return timeline_walk(
		t, &(struct timeline_walk){ .keys = search_keys(&p->search.arena, p->root.key),
					    .backwards = true,
					    .visit = visit_namesake,
					    .data = &w });
}

struct err *undo_find_target(struct undo_plan *p, struct timeline *t)
{
	struct arena *a = &p->search.arena;
	struct target_walk w = { .plan = p, .t = t, .wanted = p->revision };
	const bool is_named = p->revision != 0;

	TRY(timeline_walk(t, &(struct timeline_walk){ .keys = search_keys(a, p->root.key),
						      .backwards = true,
						      .visit = visit_change,
						      .data = &w }));
	if (w.state == TARGET_FOUND)
		return is_named ? NULL : find_earlier_deletions(p, t);
	if (w.state == TARGET_BEFORE_CREATION)
		return err_new(ERR_PRECONDITION,
			       "its last change is its creation; to delete it with all that it "
			       "owns, name the revision %lld",
			       (long long)w.created);
	/* What an undo brings back can be read afterwards. The answer is the same if nothing is there. */
	if (p->search.start > timeline_span(t)->first_revision &&
	    (w.wanted <= p->search.start || w.state == TARGET_IN_DELETION))
		return err_wrap(search_refuse_earlier(&p->search), "no change to undo");
	if (w.state == TARGET_IN_DELETION)
		return err_new(
			ERR_COMPACTED,
			"its deletion began before the history of this master, which begins at %s",
			search_span_text(a, t));
	if (w.wanted <= timeline_span(t)->first_revision)
		return err_new(
			ERR_COMPACTED,
			"no change to undo in the history of this master, which begins at %s",
			search_span_text(a, t));
	if (p->revision == 0)
		return err_new(
			ERR_PRECONDITION,
			"it was last written by the undo of another object; name a revision");
	return err_new(ERR_NOT_FOUND, "revision %lld did not change this object",
		       (long long)p->revision);
}
