/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the leader applies the manifests of its directory and keeps them applied (master/manifests/manifest.h).
 *
 *   this master leads -> records of all manifests -> scan every SCAN_MS -> one API call after the other
 *
 * At most one scan or call is in progress. The state is dropped with the leadership, when that has ended; the
 * records in the cluster are what the next leader needs.
 */
#define LOG_COMPONENT "manifests"
#include "base/log.h"
#include "api/client/events.h"
#include "api/machinery/codec/codec.h"
#include "master/control/control.h"
#include "master/manifests/manifest.h"
#include "store/store.h"

#define SCAN_MS 1000
#define APPLY   "application/apply-patch+yaml"

struct manifests {
	struct control_lane *lane;
	struct client *client; /* NULL: there is no directory, and the component does nothing. */
	struct events *events;
	struct manifest_state state;
	uint64_t term; /* 0 = another master leads. */
	bool renewed;  /* The state is that of an earlier term. */
	bool loaded;   /* The records were read. */
	bool scan_is_due;
	struct loop_timer timer;
	struct loop_job scan;
	struct err *scan_error; /* Of the scan in progress. */
	char *scan_problem;     /* Logged last; NULL = none. */
	struct client_call call;
	struct manifest_action action;
	bool busy; /* A scan or call is in progress. */
	struct loop_later later;
};

static void continue_work(struct manifests *m);

/* ---- calls ---- */

static bool is_deletion(const struct manifest_action *action)
{
	return action->type == MANIFEST_INSPECT || action->type == MANIFEST_DELETE;
}

static void log_failure(const struct manifest_action *action, const struct err *e)
{
	if (action->record != NULL)
		log_warn(is_deletion(action) ? "cannot delete an object"
					     : "cannot write the record of a manifest",
			 LOG_STR("file", action->record->path),
			 LOG_STR("resource", action->target.resource),
			 LOG_STR("namespace", action->target.ns),
			 LOG_STR("name", action->target.name), LOG_ERR(e));
}

static void report_deletion(struct manifests *m, const struct err *failure)
{
	const struct manifest_record *r = m->action.record;
	const struct manifest_entry *e = &r->entries[m->action.entry];
	const struct event_about about = {
		.api_version = "v1", .kind = "ConfigMap", .ns = "kube-system", .name = r->name
	};
	scoped_free char *object =
		mem_printf("%s %s%s%s", e->kind, e->ns, e->ns[0] != '\0' ? "/" : "", e->name);
	scoped_free char *message = failure == NULL ? mem_printf("%s: deleted %s", r->path, object)
						    : mem_printf("%s: cannot delete %s: %s",
								 r->path, object, failure->message);

	if (failure != NULL) {
		events_emit(m->events, &about, EVENT_WARNING, "FailedDelete", message);
		return;
	}
	log_info("deleted an object that no manifest has any more", LOG_STR("file", r->path),
		 LOG_STR("kind", e->kind), LOG_STR("namespace", e->ns), LOG_STR("name", e->name));
	events_emit(m->events, &about, EVENT_NORMAL, "Deleted", message);
}

static void report_answer(struct manifests *m, const struct err *e)
{
	if (e == NULL) {
		if (m->action.type == MANIFEST_DELETE)
			report_deletion(m, NULL);
		return;
	}
	/* An object that has changed since it was read is judged again. */
	if (e->code == ERR_NOT_FOUND ||
	    (e->code == ERR_CONFLICT && m->action.type == MANIFEST_DELETE))
		return;
	log_failure(&m->action, e);
	if (is_deletion(&m->action))
		report_deletion(m, e);
}

static void on_answer(struct client_call *call, const struct client_answer *answer)
{
	struct manifests *m = container_of(call, struct manifests, call);
	const struct manifest_result result = {
		.code = answer->err != NULL ? answer->err->code : ERR_OK,
		.message = answer->err != NULL ? answer->err->message : "",
		.answer = answer->body,
	};

	m->busy = false;
	if (!m->renewed && m->lane->closed == NULL) {
		report_answer(m, answer->err);
		manifest_take_result(&m->state, &m->action, &result, loop_now_ms(m->lane->loop));
	}
	continue_work(m);
}

static void start_action(struct manifests *m)
{
	static const char *const verbs[] = {
		[MANIFEST_DISCOVER] = "discover", [MANIFEST_APPLY] = "patch",
		[MANIFEST_RECORD] = "patch",      [MANIFEST_DELETE] = "delete",
		[MANIFEST_FORGET] = "delete",     [MANIFEST_INSPECT] = "get",
	};
	enum manifest_action_type type = m->action.type;
	bool applies = type == MANIFEST_APPLY || type == MANIFEST_RECORD;
	bool reads = type == MANIFEST_DISCOVER || type == MANIFEST_INSPECT;

	m->busy = true;
	m->call = (struct client_call){
		.verb = verbs[type],
		.target = m->action.target,
		.query = !applies          ? NULL
			 : m->action.force ? "fieldManager=" MANIFEST_MANAGER "&force=true"
					   : "fieldManager=" MANIFEST_MANAGER "&force=false",
		.content_type = applies                   ? APPLY
				: type == MANIFEST_DELETE ? CLIENT_JSON
							  : NULL,
		.body = applies || type == MANIFEST_DELETE ? m->action.body : BYTES(NULL, 0),
		.json = reads,
		.fence = reads ? 0 : m->term,
		.done = on_answer,
	};
	client_call(m->client, &m->call);
}

/* ---- records ---- */

static void take_records(struct manifests *m, struct bytes stored)
{
	struct value list = value_null();
	const struct value *items;
	scoped_arena a = { 0 };
	struct type t;
	struct err *e;

	e = codec_storage_read(&a, stored, &t, &list);
	items = value_get(&list, "items");
	m->state.records = mem_alloc((value_count(items) + 1) * sizeof(struct manifest_record *));
	VALUE_FOR(item, items) {
		struct manifest_record *r = manifest_record_read(item);

		if (r != NULL)
			m->state.records[m->state.record_count++] = r;
	}
	m->loaded = e == NULL;
	err_free(e);
}

static void on_records(struct client_call *call, const struct client_answer *answer)
{
	struct manifests *m = container_of(call, struct manifests, call);

	m->busy = false;
	if (!m->renewed && m->lane->closed == NULL) {
		if (answer->err == NULL) {
			take_records(m, answer->body);
		} else {
			log_warn("cannot read the records of manifests", LOG_ERR(answer->err));
			return; /* The timer tries again. */
		}
	}
	continue_work(m);
}

static void load_records(struct manifests *m)
{
	m->busy = true;
	m->call = (struct client_call){ .verb = "list",
					.target = { .group = "",
						    .version = "v1",
						    .resource = "configmaps",
						    .ns = "kube-system",
						    .name = "",
						    .subresource = "" },
					.query = "labelSelector=tripod.io%2Fmanifest",
					.done = on_records };
	client_call(m->client, &m->call);
}

/* ---- files ---- */

static void scan_files(struct loop_job *job)
{
	struct manifests *m = container_of(job, struct manifests, scan);

	m->scan_error = manifest_files_scan(&m->state.files, m->lane->config->manifests);
}

/* Logs an error once. The directory need not exist. */
static void note_problem(struct manifests *m)
{
	struct err *e = m->scan_error;
	bool problem = e != NULL && e->code != ERR_NOT_FOUND;

	m->scan_error = NULL;
	if (problem && (m->scan_problem == NULL || strcmp(m->scan_problem, e->message) != 0))
		log_error("manifests are not updated", LOG_ERR(e));
	free(m->scan_problem);
	m->scan_problem = problem ? mem_strdup(e->message) : NULL;
	err_free(e);
}

static void on_scanned(struct loop_job *job)
{
	struct manifests *m = container_of(job, struct manifests, scan);

	m->busy = false;
	/* A directory that is created later never had these files, so start as a new leader does. */
	if (m->scan_error != NULL && m->scan_error->code == ERR_NOT_FOUND &&
	    m->state.files.count > 0)
		m->renewed = true;
	note_problem(m);
	manifest_files_changed(&m->state);
	continue_work(m);
}

/* ---- the sequence ---- */

static void emit_reports(struct manifests *m)
{
	struct manifest_note note;

	while (manifest_report(&m->state, &note)) {
		const struct event_about about = { .api_version = "v1",
						   .kind = "ConfigMap",
						   .ns = "kube-system",
						   .name = note.record };
		scoped_free char *message = mem_printf("%s: %s", note.path, note.message);

		if (note.warning)
			log_warn(strcmp(note.reason, "FailedApply") == 0
					 ? "cannot apply a manifest"
					 : "a manifest is not applied as written",
				 LOG_STR("file", note.path), LOG_STR("err", note.message));
		else
			log_info(strcmp(note.reason, "Skipped") == 0 ? "skipped a manifest"
								     : "applied a manifest",
				 LOG_STR("file", note.path));
		events_emit(m->events, &about, note.warning ? EVENT_WARNING : EVENT_NORMAL,
			    note.reason, message);
	}
}

static void on_closed(struct loop_later *later)
{
	struct manifests *m = container_of(later, struct manifests, later);

	manifest_state_deinit(&m->state);
	free(m->scan_problem);
	m->lane->closed(m->lane);
	free(m);
}

/* Starts what is next, unless something is in progress. */
static void continue_work(struct manifests *m)
{
	if (m->busy)
		return;
	if (m->lane->closed != NULL) {
		loop_later(m->lane->loop, &m->later, on_closed);
		return;
	}
	if (m->renewed) {
		struct store_status status;

		store_status_get(m->lane->config->store, &status);
		manifest_state_deinit(&m->state);
		m->state = (struct manifest_state){ .master = m->lane->config->name,
						    .is_sole_master = status.member_count == 1 };
		m->loaded = m->renewed = false;
	}
	if (m->term == 0)
		return;
	if (!m->loaded) {
		load_records(m);
	} else if (m->scan_is_due) {
		m->busy = true;
		m->scan_is_due = false;
		loop_job_submit(m->lane->loop, &m->scan, scan_files, on_scanned);
	} else {
		m->action = manifest_next(&m->state, loop_now_ms(m->lane->loop));
		if (m->action.type != MANIFEST_WAIT)
			start_action(m);
		else
			emit_reports(m);
	}
}

static void on_timer(struct loop_timer *timer)
{
	struct manifests *m = container_of(timer, struct manifests, timer);

	loop_timer_start(timer, SCAN_MS);
	m->scan_is_due = true;
	continue_work(m);
}

/* ---- the component ---- */

static void *open_manifests(struct control_lane *l)
{
	static const char *const groups[] = { "system:masters", NULL };
	struct manifests *m = NEW(struct manifests);

	m->lane = l;
	m->state.master = l->config->name;
	loop_timer_init(&m->timer, l->loop, on_timer);
	if (l->config->manifests == NULL || l->config->manifests[0] == '\0')
		return m;
	m->client =
		control_lane_client(l, "system:" MANIFEST_MANAGER, groups, MANIFEST_MANAGER, "");
	m->events = events_open(m->client, &l->clock.clock, MANIFEST_MANAGER, "");
	return m;
}

static void lead_manifests(void *component, uint64_t term)
{
	struct manifests *m = component;

	if (m->client == NULL)
		return;
	m->renewed = true;
	m->term = term;
	on_timer(&m->timer);
}

static void stop_manifests(void *component)
{
	struct manifests *m = component;

	m->renewed = true;
	m->term = 0;
	loop_timer_stop(&m->timer);
	continue_work(m);
}

static void close_manifests(void *component)
{
	struct manifests *m = component;

	loop_timer_stop(&m->timer);
	events_close(m->events);
	continue_work(m);
}

const struct control_component control_manifests = {
	.name = "manifests",
	.open = open_manifests,
	.lead = lead_manifests,
	.stop = stop_manifests,
	.close = close_manifests,
};
