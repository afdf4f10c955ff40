/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: reads and replaces the cluster's settings.
 *
 *   body -> rights -> barrier -> GET: respond
 *                                PUT: check -> store if the revision is still the client's -> respond [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/server/auth/auth.h"
#include "api/server/hold.h"
#include "api/server/login/attempt.h"
#include "api/server/login/login.h"
#include "api/server/request_wait.h"
#include "api/server/server_impl.h"
#include "api/server/settings/alerts.h"
#include "api/server/settings/encryption.h"
#include "api/server/settings/secret.h"
#include "api/server/settings/stored.h"
#include "api/server/verbs/verbs.h"
#include "api/server/session/session_table.h"
#include "base/limits.h"

#define AGENT_NOTES_MAX 20
/* Beside the settings, a body may have two versions of the sections that are kept in objects. */
#define BODY_BYTES_MAX (4 * (size_t)LIMIT_CLUSTER_SETTINGS_BYTES)

struct settings_call {
	struct api_request *r;
	struct login_attempt attempt;
	struct request_barrier barrier;
	struct store_write write;
	struct store_status status;
};

/* Takes ownership of e. */
static void end_call(struct api_request *r, const struct value *answer, struct err *e)
{
	scoped_buf text = { 0 };

	if (r->x == NULL || r->answered) {
		err_free(e);
	} else if (e != NULL) {
		respond_error(r, e);
	} else {
		json_write(&text, answer);
		respond_bytes(r, 200, "application/json", buf_bytes(&text));
	}
	request_unref(r);
}

static struct err *conflict_error(void)
{
	return err_new(ERR_CONFLICT, "the settings were changed meanwhile; try again");
}

static void on_written(struct store_write *w, const struct store_result *result)
{
	struct api_request *r = container_of(w, struct settings_call, write)->r;
	struct value answer = value_object();

	value_set(r->a, &answer, "revision", value_int(result->revision));
	if (result->err != NULL)
		end_call(r, NULL, err_copy(result->err));
	else
		end_call(r, &answer, result->succeeded ? NULL : conflict_error());
}

static void submit_commit(struct settings_call *c)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	struct api_request *r = c->r;

	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &r->commit.txn;
	c->write = (struct store_write){ .command = &command, .loop = r->loop, .done = on_written };
	store_write_submit(api_store(r->server), &c->write);
}

static struct err *write_settings(struct settings_call *c, const struct value *before,
				  int64_t revision)
{
	struct api_request *r = c->r;
	struct value body;

	TRY(json_parse(r->a, buf_bytes(&r->body), &body));
	json_numbers(&body);
	if (value_integer(value_get(&body, "revision")) != revision &&
	    !value_true(value_get(&body, "dryRun")))
		return conflict_error();
	TRY(cluster_settings_admit(r->a, before, value_get(&body, "settings")));
	TRY(encryption_admit(before, value_get(&body, "settings")));
	TRY(settings_commit(r, before, revision, &body));
	if (value_true(value_get(&body, "dryRun"))) {
		end_call(r, &body, NULL);
		return NULL;
	}
	settings_secret_drop_changed(r, before, value_get(&body, "settings"));
	submit_commit(c);
	return NULL;
}

/* {behind, noted, notes: {NODE: TEXT}} of the agents that have a session with this master. */
static struct value describe_agents(struct arena *a, struct session_table *table)
{
	struct value agents = value_object(), notes = value_object();
	int64_t behind = 0, noted = 0;
	const char *json;
	size_t count;
	const uint64_t digest = session_table_settings(table, &json);
	const struct session_entry *all = session_table_copy(table, a, &count);

	for (const struct session_entry *e = all; e < all + count; e++) {
		if (e->settings_digest != digest)
			behind++;
		else if (e->settings_note != NULL && noted++ < AGENT_NOTES_MAX)
			value_set_str(a, &notes, e->name, e->settings_note);
	}
	value_set(a, &agents, "behind", value_int(behind));
	value_set(a, &agents, "noted", value_int(noted));
	value_set(a, &agents, "notes", notes);
	return agents;
}

static void on_barrier(struct request_barrier *b, const struct err *failure, int64_t reached)
{
	struct settings_call *c = container_of(b, struct settings_call, barrier);
	struct value answer = value_object(), settings;
	struct api_request *r = c->r;
	int64_t revision;

	if (failure != NULL) {
		end_call(r, NULL, err_new(ERR_UNAVAILABLE, "%s", failure->message));
		return;
	}
	store_status_get(api_store(r->server), &c->status);
	/* Unreadable settings can be replaced. The report tells of them. */
	err_free(settings_stored_read(r, &settings, &revision));
	if (strcmp(r->at.verb, "put") == 0) {
		struct err *e = write_settings(c, &settings, revision);

		if (e != NULL)
			end_call(r, NULL, e);
		return;
	}
	value_set(r->a, &answer, "revision", value_int(revision));
	value_set(r->a, &answer, "settings", settings);
	value_set(r->a, &answer, "report", login_copy(r->server->config.login, LOGIN_REPORT, r->a));
	value_set(r->a, &answer, "members", encryption_list_members(r->a, &c->status));
	value_set(r->a, &answer, "agents", describe_agents(r->a, r->server->config.sessions));
	value_set(r->a, &answer, "inSecret", settings_secret_names(r));
	if (query_flag(&r->query, "history"))
		value_set(r->a, &answer, "history", settings_stored_history(r));
	end_call(r, &answer, NULL);
}

static void on_part(struct api_request *r, struct bytes part)
{
	if (r->answered)
		return;
	if (r->body.len + part.len > BODY_BYTES_MAX)
		respond_error(r, settings_too_large_error());
	else
		buf_add(&r->body, part.data, part.len);
}

/* A restored cluster becomes the primary one only by its release, which looks for the original. */
static void take_over(struct settings_call *c, bool releases)
{
	struct api_request *r = c->r;
	const bool is_restored = hold_read(api_store(r->server)) == HOLD_RESTORE;

	if (is_restored && !releases) {
		end_call(
			r, NULL,
			err_new(ERR_CONFLICT, "the cluster is held: run 'tripod cluster release'"));
		return;
	}
	if (is_restored || !releases)
		commit_put(r->a, &r->commit, login_of(r->server)->authority->lineage_key,
			   BYTES_STR("primary"));
	if (releases)
		commit_delete(r->a, &r->commit, HOLD_KEY);
	submit_commit(c);
}

static void serve_post(struct settings_call *c)
{
	struct api_request *r = c->r;
	const struct settings_authority *authority = login_of(r->server)->authority;
	struct value body;
	struct err *e = json_parse(r->a, buf_bytes(&r->body), &body);

	if (e != NULL) {
		end_call(r, NULL, e);
	} else if (value_true(value_get(&body, "primary")) ||
		   value_true(value_get(&body, "release"))) {
		take_over(c, value_true(value_get(&body, "release")));
	} else if (value_get(&body, ALERTS_SETTING) != NULL) {
		body = authority->describe_alerts(
			authority->notifier, r->a,
			value_is(value_get(&body, ALERTS_SETTING), "test"));
		end_call(r, &body, NULL);
	} else {
		end_call(r, &body, authority->convert_backup(r->a, authority->pki, &body));
	}
}

static bool is_administrator(struct api_request *r, const struct user *u)
{
	const char *ns, *name;

	return !user_is_service_account(r->a, u->name, &ns, &name) &&
	       api_has_all_rights(r->server, u, r->a);
}

bool cluster_settings_allow(struct api_request *r)
{
	return is_administrator(r, &r->user) &&
	       (r->impersonator.name == NULL || is_administrator(r, &r->impersonator));
}

static void serve_administrator(struct login_attempt *t)
{
	struct settings_call *c = container_of(t, struct settings_call, attempt);
	struct api_request *r = c->r;
	bool is_allowed;

	login_attempt_begin(t);
	is_allowed = cluster_settings_allow(r);
	if (login_attempt_wait(t, r->loop, serve_administrator))
		return;
	if (!is_allowed)
		end_call(r, NULL,
			 forbidden_error(&r->user, &r->at,
					 "only users with the role cluster-admin may, and no "
					 "service accounts"));
	else if (strcmp(r->at.verb, "post") == 0)
		serve_post(c);
	else
		request_await_revision(r, &c->barrier, 0, on_barrier);
}

static void on_last_part(struct api_request *r)
{
	struct settings_call *c = ARENA_NEW(r->a, struct settings_call);

	if (r->answered)
		return;
	c->r = request_ref(r);
	serve_administrator(&c->attempt);
}

void cluster_settings_serve(struct api_request *r)
{
	if (login_of(r->server) == NULL || login_of(r->server)->authority == NULL) {
		respond_error(r, err_new(ERR_NOT_FOUND, "this server has no settings"));
	} else if (strcmp(r->at.verb, "get") != 0 && strcmp(r->at.verb, "put") != 0 &&
		   strcmp(r->at.verb, "post") != 0) {
		respond_error(r, api_no_such_method());
	} else {
		r->on_part = on_part;
		r->on_last_part = on_last_part;
	}
}
