/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod volumes list`, a row for each claim. [fields: unchecked] */
#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/filled_volume.h"
#include "api/machinery/tripod/volumes/default_class.h"
#include "api/machinery/tripod/volumes/volume_risk.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/map.h"
#include "base/os/system_clock.h"
#include "cli/output/listing.h"
#include "cli/volumes/volumes.h"
#include "daemon/client/masters.h"
#include "daemon/client/terminal.h"

#define NAMED_MAX 3

/* The keys are those of describe_claim. */
static const struct {
	const char *heading, *key;
} columns[] = {
	{ "NAMESPACE", "namespace" },
	{ "CLAIM", "name" },
	{ "CLASS", "class" },
	{ "SIZE", "size" },
	{ "STATUS", "status" },
	{ "REPLICATION", "replication" },
	{ "COPIES", "copies" },
	{ "LAST BACKUP", "lastBackup" },
	{ "LOST WITH A MACHINE", "lostWithMachine" },
	{ "WITH THE SITE", "lostWithSite" },
};

static struct value text_at(const struct value *object, const char *path)
{
	return value_text(value_bytes(value_path(object, path)));
}

/* "m1,m2(Syncing:40%)" */
static struct value describe_copies(struct arena *a, const struct value *record)
{
	scoped_buf text = { 0 };

	VALUE_FOR(copy, value_path(record, "status.copies")) {
		const char *state = value_get_cstr(a, copy, "state");

		buf_printf(&text, "%s%s", text.len > 0 ? "," : "", value_get_cstr(a, copy, "node"));
		if (strcmp(state, "Syncing") == 0)
			buf_printf(&text, "(Syncing:%d%%)",
				   (int)value_integer(value_get(copy, "percent")));
		else if (strcmp(state, "Current") != 0)
			buf_printf(&text, "(%s)", state);
	}
	return value_str(arena_text(a, buf_bytes(&text)));
}

/* record: the claim's ReplicatedVolume, or NULL. */
static struct value describe_claim(struct arena *a, const struct volume_risk *risk,
				   const struct value *record)
{
	static const char *const of_risk[] = { "copies",   "lostWithMachine", "lostWithSite",
					       "machine",  "machineFate",     "siteFate",
					       "declined", "backup",          "backupAgeSeconds" };
	const struct value *claim = risk->claim;
	const struct value backup = volume_document_get(a, claim, VOLUME_BACKUP_STATUS_NOTE),
			   losses = volume_risk_row(a, risk);
	const char *problem = volume_claim_is_unverified(claim)
				      ? "it may be lost: " VOLUME_UNVERIFIED_ADVICE
				      : volume_risk_describe_outage(a, risk);
	const bool is_local = record == NULL && !value_empty(value_path(claim, "spec.volumeName"));
	struct value row = OBJECT_OF(
		a, { "namespace", text_at(claim, "metadata.namespace") },
		{ "name", text_at(claim, "metadata.name") },
		{ "class", text_at(claim, "spec.storageClassName") },
		{ "volume", text_at(claim, "spec.volumeName") },
		{ "replication", text_at(record, "status.phase") },
		{ "replicationProblem", text_at(record, "status.message") },
		{ "lastBackup",
		  risk->backup_age_s < 0 ? value_str("") : text_at(&backup, "last.time") },
		{ "backupProblem", text_at(&backup, "problem") },
		{ "backupWaiting", text_at(&backup, "waiting") },
		{ "localBecause",
		  value_text(value_bytes(
			  is_local ? metadata_annotation(claim, DEFAULT_CLASS_LOCAL_NOTE)
				   : NULL)) },
		{ "dataProblem", value_str(problem ?: "") },
		{ "size", text_at(claim, "status.capacity.storage") },
		{ "status", metadata_is_deleting(claim) ? value_str("Terminating")
							: text_at(claim, "status.phase") });

	for (size_t i = 0; i < ARRAY_SIZE(of_risk); i++)
		value_take(a, &row, &losses, of_risk[i]);
	if (record != NULL) /* Also those that are not current. */
		value_set(a, &row, "copies", describe_copies(a, record));
	return row;
}

static void print_problem(struct arena *a, const struct value *row, const char *subject,
			  const char *key)
{
	if (!value_empty(value_get(row, key)))
		printf("%s of %s/%s: %s\n", subject, value_get_cstr(a, row, "namespace"),
		       value_get_cstr(a, row, "name"),
		       terminal_printable(a, value_get_cstr(a, row, key)));
}

/* One line for each reason, which on a single machine is that of all claims. */
static void print_reasons(struct arena *a, const struct value *rows)
{
	struct value groups = value_object();

	VALUE_FOR(row, rows)
		if (!value_empty(value_get(row, "localBecause")) &&
		    !value_true(value_get(row, "declined")))
			value_append(
				a,
				value_need_list(a, &groups, value_get_cstr(a, row, "localBecause")),
				*row);
	for (size_t i = 0; i < value_member_count(&groups); i++) {
		const struct member *m = value_member_at(&groups, i);
		const size_t count = value_count(&m->value);

		printf("Not replicated:");
		for (size_t k = 0; k < count && k < NAMED_MAX; k++)
			printf(" %s/%s,", value_get_cstr(a, value_at(&m->value, k), "namespace"),
			       value_get_cstr(a, value_at(&m->value, k), "name"));
		if (count > NAMED_MAX)
			printf(" and %zu more,", count - NAMED_MAX);
		printf(" since %s\n", terminal_printable(a, arena_text(a, member_key(m))));
	}
}

static void print_rows(struct call *call, struct value rows)
{
	const char *cells[ARRAY_SIZE(columns)];
	struct listing l = { .a = call->a, .styles = "..??.?.?.." };

	for (size_t i = 0; i < ARRAY_SIZE(columns); i++)
		cells[i] = columns[i].heading;
	listing_add(&l, cells, ARRAY_SIZE(cells));
	VALUE_FOR(row, &rows) {
		for (size_t i = 0; i < ARRAY_SIZE(columns); i++) {
			const struct value *cell = value_get(row, columns[i].key);

			cells[i] = value_empty(cell) ? "-" : value_cstr(call->a, cell);
		}
		listing_add(&l, cells, ARRAY_SIZE(cells));
	}
	listing_print_as(&l, call_wants_json(call), rows);
	VALUE_FOR(row, call_wants_json(call) ? NULL : &rows) {
		print_problem(call->a, row, "Data", "dataProblem");
		print_problem(call->a, row, "Replication", "replicationProblem");
		print_problem(call->a, row, "Backup", "backupProblem");
		print_problem(call->a, row, "Backup", "backupWaiting");
	}
	print_reasons(call->a, call_wants_json(call) ? NULL : &rows);
}

/* A team may not see these objects. *ret is then NULL. */
static struct err *list_if_allowed(const struct claim_call *c, const char *path,
				   const struct value **ret)
{
	struct value *list = ARENA_NEW(c->a, struct value);
	struct err *e = object_list(c, path, list);

	*ret = e == NULL ? list : NULL;
	if (e == NULL)
		json_numbers(list);
	return error_unless(e, ERR_FORBIDDEN);
}

static struct err *read_lists(const struct claim_call *c, struct volume_lists *ret)
{
	TRY(list_if_allowed(c, "/apis/tripod.io/v1/replicatedvolumes", &ret->records));
	if (ret->records == NULL)
		progress("warning: copies are not shown, since you may not list ReplicatedVolumes");
	TRY(list_if_allowed(c, "/api/v1/persistentvolumes", &ret->volumes));
	TRY(list_if_allowed(c, "/api/v1/nodes", &ret->nodes));
	return list_if_allowed(c, CLASSES, &ret->classes);
}

/* By name, and new clones also by the uid of their claim. */
static void index_records(const struct value *list, struct map *ret)
{
	VALUE_FOR(record, list) {
		const struct value *owner = metadata_label(record, FILL_OWNER_LABEL);

		map_set(ret, metadata_name_bytes(record), (void *)record);
		if (owner != NULL && !metadata_is_deleting(record))
			map_set(ret, value_bytes(owner), (void *)record);
	}
}

/* A claim that is not bound yet may have one that says why. */
static const struct value *find_record(struct arena *a, const struct map *records,
				       const struct value *claim)
{
	const char *name = value_cstr(a, value_path(claim, "spec.volumeName"));

	if (name[0] == '\0')
		name = arena_printf(a, "pvc-%s", metadata_uid(a, claim));
	return map_get(records, BYTES_STR(name)) ?: map_get(records, metadata_uid_bytes(claim));
}

struct err *run_volumes_list(struct call *call)
{
	struct value claims, rows = value_list();
	scoped_masters masters = { 0 };
	struct map records = { 0 };
	struct volume_lists lists;
	struct volume_index index;
	struct claim_call c;
	struct err *e;

	TRY(claim_call_open(call, &masters, &c));
	e = object_list(
		&c, call_has(call, "namespace") ? claim_path(&c, CLAIMS, NULL) : "/api/v1/" CLAIMS,
		&claims);
	if (e != NULL && e->code == ERR_FORBIDDEN && !call_has(call, "namespace"))
		e = err_wrap(e, "name your namespace with --namespace");
	TRY(e);
	TRY(read_lists(&c, &lists));
	index = volume_index_make(call->a, lists, system_wall_s());
	index_records(lists.records, &records);
	VALUE_FOR(claim, &claims) {
		const struct volume_risk risk = volume_risk_assess(call->a, &index, claim);

		value_append(call->a, &rows,
			     describe_claim(call->a, &risk, find_record(call->a, &records, claim)));
	}
	map_deinit(&records);
	print_rows(call, rows);
	return NULL;
}
