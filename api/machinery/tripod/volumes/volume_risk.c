/* SPDX-License-Identifier: Apache-2.0 */
/* step: see volume_risk.h. In doubt a copy or a backup does not count. [fields: unchecked] */
#include "api/machinery/tripod/volumes/volume_risk.h"

#include <stdlib.h>
#include <strings.h>

#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/local_volume.h"
#include "api/machinery/tripod/node_unreachable.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/array.h"

#define HOSTNAME_LABEL "kubernetes.io/hostname"
/* A new claim may take this long to get its first backup. */
#define FIRST_BACKUP_S (24 * 3600)

static struct value index_names(struct arena *a, const struct value *list)
{
	struct value index = value_object();

	VALUE_FOR(object, list)
		value_set_key(a, &index, metadata_name_bytes(object), *object);
	return index;
}

struct volume_index volume_index_make(struct arena *a, struct volume_lists lists, int64_t now_s)
{
	struct volume_index index = { index_names(a, lists.volumes),
				      index_names(a, lists.records),
				      index_names(a, lists.classes),
				      index_names(a, lists.nodes),
				      value_item_count(lists.nodes),
				      lists.nodes != NULL,
				      now_s };

	VALUE_FOR(node, lists.nodes) {
		const struct bytes host = value_bytes(metadata_label(node, HOSTNAME_LABEL));

		if (host.len > 0 && value_get_key(&index.nodes, host) == NULL)
			value_set_key(a, &index.nodes, host, *node);
	}
	return index;
}

/* ---- copies ---- */

static struct volume_place find_place(struct arena *a, const struct volume_index *index,
				      const char *name)
{
	const struct value *node = value_get(&index->nodes, name);

	if (node == NULL)
		return (struct volume_place){ name, index->knows_nodes ? REACH_GONE : REACH_WORKS };
	return (struct volume_place){ metadata_name(a, node),
				      node_is_silent(node) ? REACH_DOWN : REACH_WORKS };
}

static void add_copy(struct volume_risk *r, struct volume_place place)
{
	ASSERT(r->copy_count < ARRAY_SIZE(r->copies));
	r->copies[r->copy_count++] = place;
	r->working_count += place.reach == REACH_WORKS;
}

static void add_replicas(struct arena *a, const struct volume_index *index,
			 const struct replicated_record *record, struct volume_risk *r)
{
	COPIES_FOR(c, record) {
		struct volume_place place = find_place(a, index, c->node);

		if (place.reach == REACH_WORKS && c->is_away)
			place.reach = REACH_DOWN;
		if (c->state == COPY_CURRENT && c->bytes > 0)
			add_copy(r, place);
	}
}

/* Drivers have their own labels for a node, whose value then counts only if such a node exists. */
static const char *find_required_node(struct arena *a, const struct volume_index *index,
				      const struct value *rules)
{
	VALUE_FOR(rule, rules) {
		const struct value *key = value_get(rule, "key"),
				   *values = value_get(rule, "values");

		if (value_item_count(values) == 1 &&
		    (value_is(key, HOSTNAME_LABEL) || value_is(key, "metadata.name") ||
		     value_get_key(&index->nodes, value_bytes(value_item(values, 0))) != NULL))
			return value_cstr(a, value_item(values, 0));
	}
	return NULL;
}

static void add_local_copy(struct arena *a, const struct volume_index *index,
			   const struct value *volume, struct volume_risk *r)
{
	const struct value *term =
		value_at(value_path(volume, "spec.nodeAffinity.required.nodeSelectorTerms"), 0);
	const char *node = find_required_node(a, index, value_get(term, "matchExpressions"))
				   ?: find_required_node(a, index, value_get(term, "matchFields"));

	if (node != NULL && local_volume_find_loss(a, node, volume) != NULL)
		add_copy(r, find_place(a, index, node));
}

/* A copy on a node that is down may never return, so it does not secure one that works. */
static const char *find_vital_machine(const struct volume_risk *r)
{
	const struct volume_place *best = r->copies;
	size_t equals = 0;

	for (size_t i = 0; i < r->copy_count; i++)
		if (r->copies[i].reach < best->reach)
			best = &r->copies[i];
	for (size_t i = 0; i < r->copy_count; i++)
		equals += r->copies[i].reach == best->reach;
	return equals == 1 ? best->node : NULL;
}

/* ---- backups ---- */

static int64_t read_time(const struct value *object, const char *path)
{
	struct timestamp time;
	scoped_err struct err *e =
		timestamp_parse(value_bytes(value_path(object, path)), false, &time);

	return e == NULL ? time.seconds : 0;
}

int64_t volume_risk_last_backup_s(const struct value *claim, const struct value *status)
{
	const int64_t last_s = read_time(status, "last.time");

	/* The status was copied with the manifest of another claim. */
	if (last_s < read_time(claim, "metadata.creationTimestamp") ||
	    value_is(value_path(claim, "status.phase"), "Pending"))
		return 0;
	return last_s;
}

static void read_backup(struct arena *a, const struct volume_index *index, const struct value *last,
			struct volume_risk *r)
{
	const int64_t consistent_s = read_time(last, "consistentTime");

	r->restored_age_s =
		max(consistent_s != 0 ? index->now_s - consistent_s : 0, r->backup_age_s);
	r->is_backup_consistent = value_true(value_get(last, "consistent"));
	r->is_backup_damaged = value_true(value_get(last, "damaged"));
	r->is_backup_in_directory = value_true(value_get(last, "directory"));
	if (!value_empty(value_get(last, "store")))
		r->backup = find_place(a, index, value_get_cstr(a, last, "store"));
}

/* The claim of an ephemeral volume ends with its pod anyway. */
static bool is_declined(struct arena *a, const struct value *claim, const struct value *class)
{
	const char *wish = value_cstr(a, volume_backup_setting(claim, class, VOLUME_BACKUP_NOTE));

	if (wish[0] == '\0' && value_is(value_get(metadata_controller(claim), "kind"), "Pod"))
		return true;
	return volume_backup_is_forbidden(class) || strcasecmp(wish, "off") == 0 ||
	       strcasecmp(wish, "never") == 0;
}

/* A backup in the cluster is lost with its machine, and with the site. */
static void decide_fates(struct volume_risk *r)
{
	const bool has_backup = r->backup_age_s >= 0,
		   is_whole = has_backup && !r->is_backup_damaged;

	ASSERT(r->copy_count > 0);
	r->machine = find_vital_machine(r);
	r->has_backup_elsewhere = has_backup && r->backup.reach != REACH_GONE &&
				  (r->backup.node == NULL || r->machine == NULL ||
				   strcmp(r->backup.node, r->machine) != 0);
	r->with_site = is_whole && r->backup.node == NULL ? FATE_SINCE_BACKUP : FATE_EVERYTHING;
	if (r->machine == NULL)
		r->with_machine = FATE_NOTHING;
	else if (is_whole && r->has_backup_elsewhere && r->backup.reach == REACH_WORKS)
		r->with_machine = FATE_SINCE_BACKUP;
	else
		r->with_machine = FATE_EVERYTHING;
}

struct volume_risk volume_risk_assess(struct arena *a, const struct volume_index *index,
				      const struct value *claim)
{
	scoped_arena scratch = { 0 };
	const struct bytes name = value_bytes(value_path(claim, "spec.volumeName"));
	const struct value *volume = value_get_key(&index->volumes, name),
			   *record = value_get_key(&index->records, name);
	const struct value status = volume_document_get(&scratch, claim, VOLUME_BACKUP_STATUS_NOTE);
	const int64_t last_s = volume_risk_last_backup_s(claim, &status);
	struct volume_risk r = {
		claim,
		.backup_age_s = last_s != 0 ? max(index->now_s - last_s, 0) : -1,
		.is_declined = is_declined(
			&scratch, claim, value_get_key(&index->classes, volume_class_name(claim))),
	};

	r.backup_obstacle =
		value_cstr(a, value_get(&status, "problem") ?: value_get(&status, "skipped"));
	if (last_s != 0)
		read_backup(a, index, value_get(&status, "last"), &r);
	if (!value_is(value_path(claim, "status.phase"), "Bound"))
		return r;
	if (record != NULL) {
		const struct replicated_record read = replicated_read(a, record);

		r.is_replicated = true;
		add_replicas(a, index, &read, &r);
	} else {
		add_local_copy(a, index, volume, &r);
	}
	if (r.copy_count == 0)
		return r;
	decide_fates(&r);
	r.is_neglected =
		r.machine != NULL && !r.has_backup_elsewhere && !r.is_backup_in_directory &&
		!r.is_declined && index->node_count > 1 &&
		!value_true(value_get(&status, "empty")) &&
		index->now_s - read_time(claim, "metadata.creationTimestamp") > FIRST_BACKUP_S;
	return r;
}

/* ---- words ---- */

static const char *format_age(struct arena *a, int64_t age_s)
{
	char text[TIMESTAMP_TEXT_MAX];

	return arena_strndup(a, text, duration_human(age_s, text));
}

static const char *name_place(struct arena *a, struct volume_place place)
{
	static const char *const marks[] = {
		[REACH_WORKS] = "", [REACH_DOWN] = "(down)", [REACH_GONE] = "(gone)"
	};

	return arena_printf(a, "%s%s", place.node, marks[place.reach]);
}

/* "5h old, on m2" */
static const char *summarize_backup(struct arena *a, const struct volume_risk *r)
{
	if (r->backup_age_s < 0)
		return "none";
	return arena_printf(a, "%s old%s%s%s%s", format_age(a, r->backup_age_s),
			    r->backup.node != NULL ? ", on " : "",
			    r->backup.node != NULL ? name_place(a, r->backup) : "",
			    r->is_backup_consistent ? "" : ", not consistent",
			    r->is_backup_damaged ? ", damaged" : "");
}

const char *volume_risk_describe_backup(struct arena *a, const struct volume_risk *r)
{
	if (r->backup_age_s < 0)
		return "it has no backup";
	return arena_printf(a, "its last backup is %s", summarize_backup(a, r));
}

const char *volume_risk_describe_outage(struct arena *a, const struct volume_risk *r)
{
	if (r->is_replicated || r->copy_count == 0 || r->working_count > 0)
		return NULL;
	return arena_printf(a, "the only copy of the claim is on the node %s, which %s; %s",
			    r->copies[0].node,
			    r->copies[0].reach == REACH_GONE ? "does not exist" : "is down",
			    volume_risk_describe_backup(a, r));
}

static const char *describe_copies(struct arena *a, const struct volume_risk *r)
{
	const char *text = "";

	for (size_t i = 0; i < r->copy_count; i++)
		text = arena_printf(a, "%s%s%s", text, i > 0 ? "," : "",
				    name_place(a, r->copies[i]));
	return text;
}

/* `machine` may be NULL. */
static const char *describe_fate(struct arena *a, const struct volume_risk *r,
				 enum volume_fate fate, const char *machine)
{
	const char *what = fate == FATE_EVERYTHING ? "everything" : "nothing";

	if (fate == FATE_UNKNOWN || r->is_declined)
		return "";
	if (fate == FATE_SINCE_BACKUP)
		what = arena_printf(a, "the last %s", format_age(a, r->restored_age_s));
	return machine != NULL ? arena_printf(a, "%s: %s", machine, what) : what;
}

struct value volume_risk_row(struct arena *a, const struct volume_risk *r)
{
	static const char *const fates[] = { [FATE_UNKNOWN] = "Unknown",
					     [FATE_NOTHING] = "Nothing",
					     [FATE_SINCE_BACKUP] = "SinceBackup",
					     [FATE_EVERYTHING] = "Everything" };
	struct value row = value_object();

	value_set_str(a, &row, "copies", describe_copies(a, r));
	value_set_str(a, &row, "backup", summarize_backup(a, r));
	value_set_str(a, &row, "lostWithMachine", describe_fate(a, r, r->with_machine, r->machine));
	value_set_str(a, &row, "lostWithSite", describe_fate(a, r, r->with_site, NULL));
	value_set_str(a, &row, "machine", r->machine ?: "");
	value_set_str(a, &row, "machineFate", fates[r->with_machine]);
	value_set_str(a, &row, "siteFate", fates[r->with_site]);
	value_set(a, &row, "declined", value_bool(r->is_declined));
	if (r->backup_age_s >= 0)
		value_set(a, &row, "backupAgeSeconds", value_int(r->backup_age_s));
	return row;
}

static int compare_risks(const void *one, const void *other)
{
	const struct volume_risk *x = one, *y = other;

	if (x->with_machine != y->with_machine)
		return (int)y->with_machine - (int)x->with_machine;
	if (x->with_site != y->with_site)
		return (int)y->with_site - (int)x->with_site;
	if (x->backup_age_s != y->backup_age_s)
		return x->backup_age_s < y->backup_age_s ? 1 : -1;
	return x->claim < y->claim ? -1 : x->claim > y->claim;
}

struct value volume_risk_list(struct arena *a, const struct volume_index *index,
			      const struct value *claims)
{
	struct volume_risk *all = NULL;
	struct value rows = value_list();
	scoped_arena scratch = { 0 };
	size_t count = 0;

	VALUE_FOR(claim, claims) {
		const struct volume_risk r = volume_risk_assess(a, index, claim);

		if (r.is_declined || r.with_site == FATE_UNKNOWN)
			continue;
		ARENA_GROW_BY_COUNT(&scratch, all, count);
		all[count++] = r;
	}
	if (count > 1)
		qsort(all, count, sizeof(*all), compare_risks);
	for (size_t i = 0; i < count; i++) {
		struct value *row = value_append(a, &rows, volume_risk_row(a, &all[i]));

		value_set_str(a, row, "namespace", metadata_namespace(a, all[i].claim));
		value_set_str(a, row, "claim", metadata_name(a, all[i].claim));
	}
	return rows;
}
