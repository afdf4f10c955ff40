/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: erases the past of one object, for an administrator.
 *
 *   find a change of it -> write TIMELINE_ERASURE_KEY -> answer
 *
 * The search keeps a mistyped name from looking like a success.
 */
#include "api/server/audit/record.h"
#include "api/server/auth/auth.h"
#include "api/server/history/origin.h"
#include "api/server/history/search.h"
#include "api/server/verbs/verbs.h"
#include "store/timeline_erasure.h"

struct forgetting {
	struct past_search search;
	const struct past_output *out;
	const char *key;
	bool has_change;
	struct store_write write;
	Tripod__V1__ForgetResponse reply;
};

static void end_forgetting(struct forgetting *f, struct err *e)
{
	struct api_request *r = f->search.r;

	if (r->x != NULL && e == NULL)
		f->out->send(r, &f->reply.base);
	if (r->x != NULL)
		f->out->end(r, e);
	else
		err_free(e);
	search_end(&f->search);
}

static void list_other_versions(struct forgetting *f)
{
	struct arena *a = &f->search.arena;
	struct store_status *status = ARENA_NEW(a, struct store_status);
	const char *own = "";

	store_status_get(api_store(f->search.r->server), status);
	for (size_t i = 0; i < status->member_count; i++)
		if (status->members[i].id == status->member_id)
			own = status->members[i].version;
	f->reply.other_version = arena_alloc(a, ARRAY_SIZE(status->members) * sizeof(char *));
	for (struct store_member *m = status->members; m < status->members + status->member_count;
	     m++)
		if (!m->witness && strcmp(m->version, own) != 0)
			f->reply.other_version[f->reply.n_other_version++] = m->name;
}

static void on_erased(struct store_write *w, const struct store_result *result)
{
	struct forgetting *f = container_of(w, struct forgetting, write);

	f->reply.revision = result->revision;
	list_other_versions(f);
	end_forgetting(f, result->err != NULL ? err_copy(result->err) : NULL);
}

static void on_found(struct past_search *s, struct err *e)
{
	struct forgetting *f = container_of(s, struct forgetting, search);
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	struct commit commit;

	if (e != NULL) {
		end_forgetting(f, e);
		return;
	}
	commit_init(&commit);
	commit_put(&s->arena, &commit, TIMELINE_ERASURE_KEY, BYTES_STR(f->key));
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &commit.txn;
	command.origin = origin_of_write(s->r, f->key);
	f->write =
		(struct store_write){ .command = &command, .loop = s->r->loop, .done = on_erased };
	store_write_submit(api_store(s->r->server), &f->write);
}

static struct err *note_change(void *data, const struct timeline_change *c, bool *ret_stop)
{
	struct forgetting *f = data;

	*ret_stop = f->has_change = true;
	return NULL;
}

static struct err *find_change(struct past_search *s, struct timeline *t)
{
	struct forgetting *f = container_of(s, struct forgetting, search);

	TRY(search_focus_on_key(t, BYTES_STR(f->key)));
	TRY(timeline_walk(t, &(struct timeline_walk){ .keys = search_keys(&s->arena, f->key),
						      .backwards = true,
						      .visit = note_change,
						      .data = f }));
	if (f->has_change)
		return NULL;
	return err_new(ERR_COMPACTED,
		       "no change to erase in the history of this master, which begins at %s",
		       search_span_text(&s->arena, t));
}

static void reset_search(struct past_search *s)
{
	container_of(s, struct forgetting, search)->has_change = false;
}

static struct err *admit_request(struct forgetting *f, const Tripod__V1__ForgetRequest *q)
{
	struct api_request *r = f->search.r;
	struct object_name name;
	bool is_allowed;

	TRY(search_admit(r, "/tripod.v1.State/Forget", "forget", q->name, &name));
	if (name.name[0] == '\0')
		return err_new(ERR_BAD_REQUEST, "name.name is required");
	/* The owner of a namespace could otherwise hide their own changes. */
	is_allowed = api_has_all_rights(r->server, &r->user, r->a);
	audit_request_authorize(r, is_allowed);
	if (!is_allowed)
		return forbidden_error(&r->user, &r->at,
				       "only an administrator may erase the past of an object");
	request_claim(r);
	f->key = object_key_make(r->a, &name);
	return NULL;
}

void past_forget(struct api_request *r, const Tripod__V1__ForgetRequest *q,
		 const struct past_output *out)
{
	struct forgetting *f = ARENA_NEW(r->a, struct forgetting);
	struct err *e;

	f->search = (struct past_search){ .r = r,
					  .work = find_change,
					  .done = on_found,
					  .reset = reset_search,
					  .is_authorized = true };
	f->out = out;
	tripod__v1__forget_response__init(&f->reply);
	e = admit_request(f, q);
	if (e != NULL)
		out->end(r, e);
	else
		search_begin(&f->search);
}
