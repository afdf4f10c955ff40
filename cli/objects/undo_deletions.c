/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: see undo_deletions.h. It only reads, and fails if the history does not reach back to the time.
 *
 *   the revision of the time -> pages of changes, newest first -> those by clients, with the labels
 */
#include "cli/objects/undo_deletions.h"

#include <fnmatch.h>

#include "api/machinery/input/human_time.h"
#include "api/server/history/content.h"
#include "base/array.h"
#include "base/map.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"

struct finder {
	struct deletions *found;
	struct rpc rpc;
	struct map last; /* Key -> the deletion of that name that was seen last. */
	int64_t since_revision, next_revision;
	int64_t since_ms; /* In place of since_revision, if no master would tell that. */
	bool is_limited;  /* By the rights of the user. */
	/* Of the last list: */
	int64_t list_revision;
	size_t listed;
	char *token;
};

static struct object_name name_object(const Tripod__V1__ResourceName *n)
{
	return (struct object_name){ n->group, n->resource, n->namespace_, n->name };
}

static struct bytes make_key(struct finder *f, const Tripod__V1__ResourceName *n)
{
	const char *key = arena_printf(f->found->a, "%s/%s/%s", n->group, n->resource, n->name);

	return BYTES_STR(key);
}

/* ---- past objects ---- */

static struct err *on_list(struct rpc *r, const void *message)
{
	struct finder *f = container_of(r, struct finder, rpc);
	const Tripod__V1__ListResponse *page = message;

	f->list_revision = strtoll(page->resource_version, NULL, 10);
	f->listed += page->n_object;
	f->token = arena_strdup(f->found->a, page->continue_token);
	return NULL;
}

static struct err *list_at(struct finder *f, Tripod__V1__ResourceName name, const char *at,
			   const char *labels)
{
	Tripod__V1__ListAtRequest q = TRIPOD__V1__LIST_AT_REQUEST__INIT;
	Tripod__V1__ListRequest list = TRIPOD__V1__LIST_REQUEST__INIT;

	list.field_selector = state_client_select_name(f->found->a, name.name);
	list.label_selector = (char *)labels;
	name.name = (char *)"";
	list.name = &name;
	q.list = &list;
	q.at = (char *)at;
	f->listed = 0;
	f->token = (char *)"";
	rpc_expect(&f->rpc, &tripod__v1__list_response__descriptor, on_list);
	do {
		list.continue_token = f->token;
		TRY(state_client_call(f->found->client, &f->rpc, "/tripod.v1.State/ListAt",
				      &q.base));
	} while (f->token[0] != '\0');
	return NULL;
}

/* ---- changes ---- */

/* What the cluster's own components delete returns with its owner, or was meant to go. */
static bool is_client(const char *user)
{
	static const char *const components[] = {
		"system:serviceaccount:kube-system:*-controller",
		"system:serviceaccount:kube-system:*-garbage-collector", "system:kube-*",
		"system:node:*"
	};

	for (size_t i = 0; i < ARRAY_SIZE(components); i++) {
		if (fnmatch(components[i], user, 0) == 0)
			return false;
	}
	return true;
}

static void note_deletion(struct finder *f, const Tripod__V1__Change *c)
{
	struct bytes key = make_key(f, c->name);
	struct deletion *d = map_get(&f->last, key);
	struct deletions *all = f->found;

	/* With finalizers, the earlier change DELETING has the user who asked for the deletion. */
	if (d == NULL || c->type == TRIPOD__V1__CHANGE__TYPE__DELETED) {
		d = ARENA_NEW(all->a, struct deletion);
		tripod__v1__resource_name__init(&d->name);
		d->name.group = arena_strdup(all->a, c->name->group);
		d->name.resource = arena_strdup(all->a, c->name->resource);
		d->name.namespace_ = arena_strdup(all->a, c->name->namespace_);
		d->name.name = arena_strdup(all->a, c->name->name);
		map_set(&f->last, key, d);
		ARENA_GROW_BY_COUNT(all->a, all->items, all->count);
		all->items[all->count++] = d;
	}
	d->revision = c->revision;
	d->by_client = is_client(c->user);
}

static struct err *on_changes(struct rpc *r, const void *message)
{
	struct finder *f = container_of(r, struct finder, rpc);
	const Tripod__V1__HistoryResponse *page = message;

	for (size_t i = 0; i < page->n_change; i++) {
		const Tripod__V1__Change *c = page->change[i];

		if (c->name != NULL && c->revision > f->since_revision &&
		    c->time_ms >= f->since_ms &&
		    (c->type == TRIPOD__V1__CHANGE__TYPE__DELETED ||
		     c->type == TRIPOD__V1__CHANGE__TYPE__DELETING))
			note_deletion(f, c);
	}
	/* Before the history of this master, another master answers or the call fails. */
	f->next_revision = page->next_revision ?: f->is_limited ? 0 : page->since_revision;
	return NULL;
}

static struct err *find_beginning(struct finder *f)
{
	Tripod__V1__ResourceName any = *f->found->scope;
	struct moment since;
	struct err *e;

	/* Any short list within the scope makes a master turn the time into a revision. */
	if (any.resource[0] == '\0')
		any.resource = (char *)"serviceaccounts";
	any.name = (char *)"default";
	e = list_at(f, any, f->found->since, "");
	f->since_revision = f->list_revision;
	if (e == NULL || e->code != ERR_FORBIDDEN)
		return e;
	err_free(e);
	progress("warning: your rights do not reach back that far, so deletions may be missing");
	TRY(human_moment_parse(f->found->since, system_wall_ms(), MOMENT_UTC, &since));
	f->since_revision = since.revision;
	f->since_ms = since.revision != 0 ? 0 : since.time_ms;
	f->is_limited = true;
	return NULL;
}

static struct err *read_changes(struct finder *f)
{
	Tripod__V1__HistoryRequest q = TRIPOD__V1__HISTORY_REQUEST__INIT;

	TRY(find_beginning(f));
	q.name = f->found->scope;
	rpc_expect(&f->rpc, &tripod__v1__history_response__descriptor, on_changes);
	do {
		q.revision = f->next_revision;
		TRY(state_client_call(f->found->client, &f->rpc, "/tripod.v1.State/History",
				      &q.base));
	} while (f->next_revision > f->since_revision);
	return NULL;
}

/* ---- the choice ---- */

static int compare_deletions(const void *left, const void *right)
{
	const struct deletion *x = *(struct deletion *const *)left,
			      *y = *(struct deletion *const *)right;
	const struct object_name a = name_object(&x->name), b = name_object(&y->name);

	return restore_rank(&a) - restore_rank(&b)
		       ?: (x->revision > y->revision) - (x->revision < y->revision);
}

static struct err *choose_deletions(struct finder *f)
{
	struct deletions *all = f->found;
	size_t kept = 0;

	map_deinit(&f->last);
	f->last = (struct map){ 0 };
	for (size_t i = 0; i < all->count; i++) {
		struct deletion *d = all->items[i], *later;

		if (d->by_client && all->labels != NULL)
			TRY(list_at(f, d->name,
				    arena_printf(all->a, "%lld", (long long)d->revision - 1),
				    all->labels));
		if (!d->by_client || (all->labels != NULL && f->listed == 0))
			continue;
		later = map_set(&f->last, make_key(f, &d->name), d);
		if (later != NULL)
			later->is_ambiguous = d->is_ambiguous = true;
		all->items[kept++] = d;
	}
	all->count = kept;
	if (kept > 0)
		qsort(all->items, kept, sizeof(struct deletion *), compare_deletions);
	return NULL;
}

struct err *deletions_find(struct deletions *d)
{
	struct finder f = { .found = d };
	struct err *e = read_changes(&f) ?: choose_deletions(&f);

	map_deinit(&f.last);
	return e;
}
