/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see volume_report.h. Nothing is kept between calls, so every master reports the same, and a
 * backup becomes overdue without a working controller. [fields: unchecked]
 */
#include "api/server/state/volume_report.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/text_format.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/volumes/volume_risk.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "api/server/verbs/prefix_state.h"
#include "base/metrics.h"

#define CHECK_FAILURES_MIN 3 /* Fewer may be the reboot of a node. */
#define LOSSES_MAX         5

struct report {
	struct store *store;
	struct arena *a;
	int64_t now_s;
	struct value classes; /* By name. */
	bool has_class_with_schedule;
	struct value backups, replacements, checks;
	struct value objects; /* Of list_objects. */
};

/* Decodes only the objects that contain `text`. The object and its arena last for one call. */
static void visit_objects(struct report *r, const char *prefix, const char *text,
			  void (*visit)(struct report *r, struct arena *a,
					const struct value *object))
{
	struct store_range_result all = { 0 };

	prefix_range(r->store, r->a, prefix, &all);
	for (size_t i = 0; i < all.kv_count; i++) {
		const struct bytes stored = store_kv_value(all.kvs[i]);

		if (memmem(stored.data, stored.len, text, strlen(text)) != NULL) {
			scoped_arena a = { 0 };
			struct value object;
			struct type t;
			scoped_err struct err *e = codec_storage_read(&a, stored, &t, &object)
							   ?: codec_json_form(&a, t, &object);

			if (e == NULL)
				visit(r, &a, &object);
		}
		store_kv_unref(all.kvs[i]);
	}
}

static int64_t read_time(const struct value *object, const char *path)
{
	struct timestamp time;
	scoped_err struct err *e =
		timestamp_parse(value_bytes(value_path(object, path)), false, &time);

	return e == NULL ? time.seconds : 0;
}

static void set_text(struct report *r, struct value *row, const char *key, const char *text)
{
	value_set_str(r->a, row, key, arena_printf(r->a, "%.1000s", text));
}

static void add_class(struct report *r, struct arena *a, const struct value *class)
{
	value_set(r->a, &r->classes, metadata_name(r->a, class), value_copy_deep(r->a, class));
	r->has_class_with_schedule |= metadata_annotation(class, VOLUME_BACKUP_NOTE) != NULL;
}

static void add_claim(struct report *r, struct arena *a, const struct value *claim)
{
	const struct value status = volume_document_get(a, claim, VOLUME_BACKUP_STATUS_NOTE);
	const char *schedule = volume_backup_expected(
		a, claim, value_get_key(&r->classes, volume_class_name(claim)));
	const char *problem = value_get_cstr(a, &status, "problem");
	const int64_t created_s = read_time(claim, "metadata.creationTimestamp");
	const int64_t last_s = volume_risk_last_backup_s(claim, &status);
	struct value row = value_object();

	if (value_empty(value_path(claim, "spec.volumeName")) ||
	    (schedule == NULL && last_s == 0 && problem[0] == '\0' &&
	     !volume_claim_is_unverified(claim)))
		return;
	set_text(r, &row, "namespace", metadata_namespace(a, claim));
	set_text(r, &row, "claim", metadata_name(a, claim));
	set_text(r, &row, "schedule", schedule ?: "");
	set_text(r, &row, "problem", problem);
	value_set(r->a, &row, "last", value_int(last_s));
	value_set(r->a, &row, "consistent",
		  value_bool(last_s != 0 && value_true(value_path(&status, "last.consistent"))));
	value_set(r->a, &row, "failing", value_bool(problem[0] != '\0'));
	value_set(r->a, &row, "overdue",
		  value_bool(schedule != NULL &&
			     volume_backup_is_overdue(schedule, r->now_s - (last_s ?: created_s))));
	value_set(r->a, &row, "unverified", value_bool(volume_claim_is_unverified(claim)));
	value_append(r->a, &r->backups, row);
}

static void add_replacement(struct report *r, struct arena *a, const struct value *policy)
{
	static const char *const labels[] = { "namespace", "claim", "phase" };
	const struct value state = volume_document_get(a, policy, VOLUME_REPLACEMENT_NOTE);
	struct value row = value_object();

	for (size_t i = 0; i < ARRAY_SIZE(labels); i++) {
		if (!format_ok(FORMAT_DNS1123_SUBDOMAIN, value_get_bytes(&state, labels[i])))
			return;
		set_text(r, &row, labels[i], value_get_cstr(a, &state, labels[i]));
	}
	set_text(r, &row, "operation", value_get(&state, "backup") != NULL ? "restore" : "move");
	set_text(r, &row, "command", value_get_cstr(a, &state, "command"));
	value_set(r->a, &row, "started",
		  value_int(read_time(policy, "metadata.creationTimestamp")));
	value_append(r->a, &r->replacements, row);
}

struct value volume_report_make(struct store *store, struct arena *a, int64_t now_s)
{
	struct report r = { store, a, now_s, value_object(), false, value_list(), value_list() };
	struct value made = value_object();

	visit_objects(&r, KEYS_STORAGE_CLASSES, "", add_class);
	visit_objects(&r, KEYS_CLAIMS, r.has_class_with_schedule ? "" : "tripod.io/", add_claim);
	visit_objects(&r, KEYS_VALIDATING_POLICIES, VOLUME_REPLACEMENT_NOTE, add_replacement);
	value_set(a, &made, "backups", r.backups);
	value_set(a, &made, "replacements", r.replacements);
	return made;
}

static void add_object(struct report *r, struct arena *a, const struct value *object)
{
	static const char *const parts[] = { "name", "namespace", "creationTimestamp", "labels",
					     "annotations" };
	struct value kept = value_object();

	for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
		value_take(a, value_need_object(a, &kept, "metadata"),
			   value_get(object, "metadata"), parts[i]);
	value_take(a, &kept, object, "spec");
	value_take(a, &kept, object, "status");
	value_append(r->a, &r->objects, value_copy_deep(r->a, &kept));
}

static const struct value *list_objects(struct report *r, const char *prefix)
{
	r->objects = value_list();
	visit_objects(r, prefix, "", add_object);
	return arena_dup(r->a, &r->objects, sizeof(r->objects));
}

struct value volume_report_losses(struct store *store, struct arena *a, int64_t now_s)
{
	scoped_arena scratch = { 0 };
	struct report r = { store, &scratch };
	const struct value *claims = list_objects(&r, KEYS_CLAIMS);
	struct value rows, worst = value_list(), made = value_object();
	struct volume_lists lists = { 0 };
	struct volume_index index;

	if (claims->len > 0) {
		lists.volumes = list_objects(&r, KEYS_VOLUMES);
		lists.records = list_objects(&r, KEYS_REPLICATED_VOLUMES);
		lists.classes = list_objects(&r, KEYS_STORAGE_CLASSES);
		lists.nodes = list_objects(&r, KEYS_NODES);
	}
	index = volume_index_make(&scratch, lists, now_s);
	rows = volume_risk_list(&scratch, &index, claims);
	for (size_t i = 0; i < rows.len && i < LOSSES_MAX; i++)
		value_append(a, &worst, value_copy_deep(a, value_at(&rows, i)));
	value_set(a, &made, "count", value_int((int64_t)rows.len));
	value_set(a, &made, "worst", worst);
	return made;
}

static void add_check(struct report *r, struct arena *a, const struct value *secret)
{
	const struct value state = volume_document_get(a, secret, VOLUME_REPOSITORY_NOTE);
	const struct value *damage = value_get(&state, "damage");
	struct value row = value_object();

	if (value_empty(value_get(&state, "backups")) ||
	    (damage == NULL &&
	     value_integer(value_path(&state, "check.failures")) < CHECK_FAILURES_MIN))
		return;
	set_text(r, &row, "namespace", value_get_cstr(a, &state, "namespace"));
	set_text(r, &row, "claim", value_get_cstr(a, &state, "claim"));
	set_text(r, &row, "secret", metadata_name(a, secret));
	set_text(r, &row, "message", value_cstr(a, damage ?: value_path(&state, "check.message")));
	value_set(r->a, &row, "damaged", value_bool(damage != NULL));
	value_append(r->a, &r->checks, row);
}

struct value volume_report_failed_checks(struct store *store, struct arena *a)
{
	struct report r = { store, a, .checks = value_list() };

	visit_objects(&r, KEYS_SECRETS VOLUME_REPOSITORY_NAMESPACE "/", VOLUME_REPOSITORY_NOTE,
		      add_check);
	return r.checks;
}

/* ---- metrics ---- */

static const struct gauge {
	const char *list, *key, *name, *help;
} gauges[] = {
	{ "backups", "last", "tripod_volume_backup_timestamp_seconds",
	  "Time of the last backup of a claim, or 0" },
	{ "backups", "consistent", "tripod_volume_backup_consistent",
	  "1 if the last backup of a claim is consistent" },
	{ "backups", "failing", "tripod_volume_backup_failing",
	  "1 while the backups of a claim have a problem" },
	{ "backups", "overdue", "tripod_volume_backup_overdue",
	  "1 if a claim has had no backup for two intervals and an hour" },
	{ "backups", "unverified", "tripod_volume_data_unverified",
	  "1 while a claim of a restored cluster may lack its data" },
	{ "replacements", "started", "tripod_volume_replacement_start_timestamp_seconds",
	  "When an unfinished restore or move of a claim began" },
};

static void write_sample(const struct gauge *g, const struct value *row, struct buf *out)
{
	const struct value *v = value_get(row, g->key);

	buf_printf(out, "%s{namespace=\"%.*s\",persistentvolumeclaim=\"%.*s\"", g->name,
		   BYTES_ARGS(value_get_bytes(row, "namespace")),
		   BYTES_ARGS(value_get_bytes(row, "claim")));
	if (value_get(row, "operation") != NULL)
		buf_printf(out, ",operation=\"%.*s\",phase=\"%.*s\"",
			   BYTES_ARGS(value_get_bytes(row, "operation")),
			   BYTES_ARGS(value_get_bytes(row, "phase")));
	buf_printf(out, "} %lld\n",
		   (long long)(v->type == VALUE_BOOL ? value_true(v) : value_integer(v)));
}

void volume_report_write_metrics(struct store *store, int64_t now_s, struct buf *out)
{
	scoped_arena a = { 0 };
	const struct value report = volume_report_make(store, &a, now_s);

	for (const struct gauge *g = gauges; g < gauges + ARRAY_SIZE(gauges); g++) {
		if (value_count(value_get(&report, g->list)) > 0)
			metric_write_head(out, g->name, g->help, "gauge");
		VALUE_FOR(row, value_get(&report, g->list))
			write_sample(g, row, out);
	}
}
