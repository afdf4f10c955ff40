/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: lists a page of changes.
 *
 *   select them, backwards -> find the next change of each key, whose old value is the result
 *                          -> describe them until the page is full
 */
#include "api/machinery/metadata.h"
#include "api/server/history/search.h"
#include "base/array.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/progress.h"
#include "store/timeline_erasure.h"

#define PAGE_BYTES         ((size_t)1 << 20)
#define PAGE_DECODED_BYTES ((size_t)64 << 20) /* Bounds the time of a page. */

struct entry {
	Tripod__V1__Change change;
	struct bytes key;
	int64_t id, next_id;
	bool is_secret;
};

struct change_search {
	struct past_search search;
	const struct past_output *out;
	Tripod__V1__HistoryRequest q; /* Without its name. */
	struct object_name name;
	struct arena scratch;
	struct map visible;    /* Prefix of keys -> int64_t, the start of the right to list them. */
	struct entry *entries; /* Newest first. */
	size_t count;
	size_t unseen;   /* Entries that the forward walk has not reached. */
	struct map open; /* Key -> entry that lacks its next_id. */
	Tripod__V1__HistoryResponse reply;
};

/* Tells the client that its rights have cut the list short. */
static void note_start(struct change_search *h, int64_t start)
{
	if (start != INT64_MAX && start > h->reply.since_revision)
		h->reply.rights_revision = max(h->reply.rights_revision, start);
}

/* For a search of all resources. The timeline of a namespace includes the Namespace. */
static bool is_visible(struct change_search *h, const struct timeline_change *c,
		       const struct object_name *n)
{
	struct arena *a = &h->search.arena;
	struct bytes prefix = BYTES(c->key.data, c->key.len - strlen(n->name));
	int64_t *start;

	if (h->name.ns[0] != '\0' &&
	    strcmp(h->name.ns, object_name_is(n, "namespaces") ? n->name : n->ns) != 0)
		return false;
	start = map_get(&h->visible, prefix);
	if (start == NULL) {
		start = ARENA_NEW(a, int64_t);
		*start = search_is_allowed(&h->search, "list", n)
				 ? search_find_list_start(&h->search, n)
				 : INT64_MAX;
		map_set(&h->visible, BYTES(arena_dup(a, prefix.data, prefix.len), prefix.len),
			start);
	}
	if (c->revision <= *start)
		note_start(h, *start);
	return c->revision > *start;
}

static Tripod__V1__Change__Type classify_change(const struct timeline_change *c)
{
	if (timeline_is_erasure(c))
		return TRIPOD__V1__CHANGE__TYPE__ERASED;
	if (c->type == TIMELINE_CREATED)
		return TRIPOD__V1__CHANGE__TYPE__CREATED;
	if (c->type == TIMELINE_DELETED)
		return TRIPOD__V1__CHANGE__TYPE__DELETED;
	return c->origin.type == TRIPOD__LOG__ORIGIN__TYPE__STATUS
		       ? TRIPOD__V1__CHANGE__TYPE__STATUS
		       : TRIPOD__V1__CHANGE__TYPE__MODIFIED;
}

static void add_entry(struct change_search *h, const struct timeline_change *c,
		      const struct object_name *n)
{
	struct arena *a = &h->search.arena;
	struct entry e = { .change = TRIPOD__V1__CHANGE__INIT,
			   .key = BYTES(arena_dup(a, c->key.data, c->key.len), c->key.len),
			   .id = c->id,
			   .is_secret = object_name_is(n, "secrets") };

	e.change.type = classify_change(c);
	e.change.name = search_name_message(a, n);
	e.change.revision = c->revision;
	e.change.time_ms = c->origin.time_ms;
	e.change.user = arena_strdup(a, c->origin.user);
	e.change.undoes = c->origin.undoes;
	ARENA_GROW_BY_COUNT(a, h->entries, h->count);
	h->entries[h->count++] = e;
}

/* The caller counts as a person, who may have logged in with the token of any service account. */
static bool has_wanted_user(const struct change_search *h, const struct timeline_change *c)
{
	const char *user = c->origin.user;

	if (h->q.user[0] != '\0' && strcmp(h->q.user, user) != 0)
		return false;
	return !h->q.people ||
	       (c->origin.type != TRIPOD__LOG__ORIGIN__TYPE__COMPONENT &&
		(content_user_is_person(user) || strcmp(user, h->search.r->user.name) == 0));
}

static struct err *select_change(void *data, const struct timeline_change *c, bool *ret_stop)
{
	struct change_search *h = data;
	struct object_name n;

	arena_reset(&h->scratch);
	if ((!h->q.status && classify_change(c) == TRIPOD__V1__CHANGE__TYPE__STATUS) ||
	    !has_wanted_user(h, c) || !object_key_parse(&h->scratch, c->key, &n) ||
	    (h->name.resource[0] == '\0' && !is_visible(h, c, &n)))
		return NULL;
	if (c->revision <= h->search.start) {
		*ret_stop = true;
		return NULL;
	}
	*ret_stop = (int64_t)h->count >= h->q.limit &&
		    c->revision != h->entries[h->count - 1].change.revision;
	if (*ret_stop)
		h->reply.next_revision = c->revision;
	else
		add_entry(h, c, &n);
	return NULL;
}

static struct err *link_change(void *data, const struct timeline_change *c, bool *ret_stop)
{
	struct change_search *h = data;
	struct entry *e = map_remove(&h->open, c->key);

	if (e != NULL)
		e->next_id = c->id;
	if (h->unseen > 0 && h->entries[h->unseen - 1].id == c->id) {
		e = &h->entries[--h->unseen];
		map_set(&h->open, e->key, e);
	}
	*ret_stop = h->unseen == 0 && h->open.count == 0;
	return NULL;
}

static struct err *describe_entry(struct change_search *h, struct timeline *t, struct entry *e)
{
	struct arena *a = &h->scratch;
	struct value before, after;

	if (e->change.type == TRIPOD__V1__CHANGE__TYPE__ERASED)
		return NULL;
	TRY(search_object(a, t, e->key, e->id, &before));
	TRY(search_object(a, t, e->key, e->next_id, &after));
	if (metadata_is_deleting(&after) && !metadata_is_deleting(&before))
		e->change.type = TRIPOD__V1__CHANGE__TYPE__DELETING;
	if (h->q.diff)
		e->change.diff = arena_strdup(
			&h->search.arena,
			content_diff(a, &before, &after, e->is_secret && !h->q.show_secrets));
	return NULL;
}

static struct err *fill_page(struct change_search *h, struct timeline *t)
{
	size_t bytes = 0, decoded = 0;

	h->reply.change = arena_alloc(&h->search.arena, h->count * sizeof(Tripod__V1__Change *));
	for (struct entry *e = h->entries; e < h->entries + h->count; e++) {
		if ((bytes >= PAGE_BYTES || decoded >= PAGE_DECODED_BYTES) &&
		    e->change.revision != e[-1].change.revision) {
			h->reply.next_revision = e->change.revision;
			break;
		}
		progress_beat();
		arena_reset(&h->scratch);
		TRY(describe_entry(h, t, e));
		decoded += h->scratch.used;
		bytes += protobuf_c_message_get_packed_size(&e->change.base);
		h->reply.change[h->reply.n_change++] = &e->change;
	}
	return NULL;
}

static struct err *find_changes(struct past_search *s, struct timeline *t)
{
	struct change_search *h = container_of(s, struct change_search, search);
	struct timeline_keys keys = search_keys(&s->arena, object_key_make(&s->arena, &h->name));

	TRY(search_check_resource(s, &h->name));
	TRY(search_focus_on_key(t, keys.low));
	h->reply.filtered = h->q.people || h->q.user[0] != '\0';
	h->reply.since_revision = timeline_span(t)->first_revision;
	h->reply.since_ms = timeline_span(t)->first_ms;
	note_start(h, s->start);
	if (h->q.revision != 0 && h->q.revision <= h->reply.since_revision)
		return err_new(ERR_COMPACTED, "the history of this master begins at %s",
			       search_span_text(&s->arena, t));
	TRY(timeline_walk(t, &(struct timeline_walk){ .keys = keys,
						      .revision = h->q.revision,
						      .backwards = true,
						      .visit = select_change,
						      .data = h }));
	if (h->count == 0)
		return NULL;
	h->unseen = h->count;
	TRY(timeline_walk(
		t, &(struct timeline_walk){ .keys = keys,
					    .revision = h->entries[h->count - 1].change.revision,
					    .visit = link_change,
					    .data = h }));
	return fill_page(h, t);
}

static void forget_changes(struct past_search *s)
{
	struct change_search *h = container_of(s, struct change_search, search);

	map_deinit(&h->visible);
	map_deinit(&h->open);
	h->visible = h->open = (struct map){ 0 };
	h->entries = NULL;
	h->count = 0;
	tripod__v1__history_response__init(&h->reply);
	arena_reset(&s->arena);
}

static void on_found(struct past_search *s, struct err *e)
{
	struct change_search *h = container_of(s, struct change_search, search);

	if (s->r->x != NULL && e == NULL)
		h->out->send(s->r, &h->reply.base);
	if (s->r->x != NULL)
		h->out->end(s->r, e);
	else
		err_free(e);
	map_deinit(&h->visible);
	map_deinit(&h->open);
	arena_deinit(&h->scratch);
	search_end(s);
}

static struct err *read_request(struct change_search *h, const Tripod__V1__HistoryRequest *q)
{
	TRY(search_admit(h->search.r, "/tripod.v1.State/History", NULL, q->name, &h->name));
	if (q->limit < 0 || q->revision < 0)
		return err_new(ERR_BAD_REQUEST, "limit and revision must not be negative");
	/* So that the audit log shows who has read them. */
	if (q->show_secrets && !object_name_is(&h->name, "secrets"))
		return err_new(ERR_BAD_REQUEST,
			       "values of Secrets are shown only in the history of secrets");
	h->q = *q;
	h->q.name = NULL;
	h->q.user = arena_strdup(h->search.r->a, q->user);
	if (q->limit == 0 || q->limit > LIMIT_TIMELINE_PAGE)
		h->q.limit = LIMIT_TIMELINE_PAGE;
	return NULL;
}

void past_list_changes(struct api_request *r, const Tripod__V1__HistoryRequest *q,
		       const struct past_output *out)
{
	struct change_search *h = ARENA_NEW(r->a, struct change_search);
	struct err *e;

	h->search = (struct past_search){
		.r = r, .work = find_changes, .done = on_found, .reset = forget_changes
	};
	h->out = out;
	tripod__v1__history_response__init(&h->reply);
	e = read_request(h, q);
	if (e != NULL)
		out->end(r, e);
	else
		search_begin(&h->search);
}
