/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod volumes list`, a row for each claim. [fields: unchecked] */
#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/filled_volume.h"
#include "api/machinery/tripod/local_path.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/map.h"
#include "cli/output/listing.h"
#include "cli/volumes/volumes.h"
#include "daemon/client/masters.h"
#include "daemon/client/terminal.h"

/* The keys are those of describe_claim. */
static const struct {
	const char *heading, *key;
} columns[] = {
	{ "NAMESPACE", "namespace" }, { "CLAIM", "name" },
	{ "CLASS", "class" },         { "SIZE", "size" },
	{ "STATUS", "status" },       { "REPLICATION", "replication" },
	{ "COPIES", "copies" },       { "LAST BACKUP", "lastBackup" },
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
static struct value describe_claim(struct arena *a, const struct value *claim,
				   const struct value *record)
{
	const struct value backup = volume_document_get(a, claim, VOLUME_BACKUP_STATUS_NOTE);
	/* Its annotation may come with a manifest, and the masters correct only those of bound claims. */
	const bool is_pending = value_is(value_path(claim, "status.phase"), "Pending");

	return OBJECT_OF(
		a, { "namespace", text_at(claim, "metadata.namespace") },
		{ "name", text_at(claim, "metadata.name") },
		{ "class", text_at(claim, "spec.storageClassName") },
		{ "volume", text_at(claim, "spec.volumeName") },
		{ "replication", text_at(record, "status.phase") },
		{ "replicationProblem", text_at(record, "status.message") },
		{ "copies", describe_copies(a, record) },
		{ "lastBackup", is_pending ? value_str("") : text_at(&backup, "last.time") },
		{ "backupProblem", text_at(&backup, "problem") },
		{ "backupWaiting", text_at(&backup, "waiting") },
		{ "dataProblem", value_str(volume_claim_is_unverified(claim)
						   ? "it may be lost: " VOLUME_UNVERIFIED_ADVICE
						   : "") },
		{ "size", text_at(claim, "status.capacity.storage") },
		{ "status", metadata_is_deleting(claim) ? value_str("Terminating")
							: text_at(claim, "status.phase") });
}

static void print_problem(struct arena *a, const struct value *row, const char *subject,
			  const char *key)
{
	if (!value_empty(value_get(row, key)))
		printf("%s of %s/%s: %s\n", subject, value_get_cstr(a, row, "namespace"),
		       value_get_cstr(a, row, "name"),
		       terminal_printable(a, value_get_cstr(a, row, key)));
}

static void print_rows(struct call *call, struct value rows)
{
	const char *cells[ARRAY_SIZE(columns)];
	struct listing l = { .a = call->a };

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
}

/* By name, and new clones also by the uid of their claim. */
static struct err *index_records(const struct claim_call *c, struct map *ret)
{
	struct value list;
	struct err *e = object_list(c, "/apis/tripod.io/v1/replicatedvolumes", &list);

	if (e != NULL && e->code == ERR_FORBIDDEN)
		progress("warning: copies are not shown, since you may not list ReplicatedVolumes");
	if (e != NULL)
		return error_unless(e, ERR_FORBIDDEN);
	json_numbers(&list);
	VALUE_FOR(record, &list) {
		const struct value *owner = metadata_label(record, FILL_OWNER_LABEL);

		map_set(ret, metadata_name_bytes(record), (void *)record);
		if (owner != NULL && !metadata_is_deleting(record))
			map_set(ret, value_bytes(owner), (void *)record);
	}
	return NULL;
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

/* Sets the problem of rows whose local-path volume has no node. A team may not see that. */
static struct err *mark_stranded(const struct claim_call *c, struct value *rows)
{
	struct map present = { 0 }, stranded = { 0 };
	struct value volumes, nodes;
	struct err *e = object_list(c, "/api/v1/persistentvolumes", &volumes)
				?: object_list(c, "/api/v1/nodes", &nodes);

	if (e != NULL)
		return error_unless(e, ERR_FORBIDDEN);
	VALUE_FOR(node, &nodes)
		map_set(&present, metadata_name_bytes(node), (void *)node);
	VALUE_FOR(volume, &volumes) {
		const struct value *node = metadata_annotation(volume, LOCAL_PATH_NODE_NOTE);

		if (!value_empty(node) && map_get(&present, value_bytes(node)) == NULL)
			map_set(&stranded, metadata_name_bytes(volume), (void *)node);
	}
	for (size_t i = 0; i < value_count(rows); i++) {
		struct value *row = value_at(rows, i);
		const struct value *node = map_get(&stranded, value_get_bytes(row, "volume"));

		if (node != NULL && value_empty(value_get(row, "dataProblem")))
			value_set_str(c->a, row, "dataProblem",
				      arena_printf(c->a,
						   "it is on the node %s, which does not exist: "
						   "see 'tripod doctor'",
						   value_cstr(c->a, node)));
	}
	map_deinit(&present);
	map_deinit(&stranded);
	return NULL;
}

struct err *run_volumes_list(struct call *call)
{
	struct value claims, rows = value_list();
	scoped_masters masters = { 0 };
	struct map records = { 0 };
	struct claim_call c;
	struct err *e;

	TRY(claim_call_open(call, &masters, &c));
	e = object_list(
		&c, call_has(call, "namespace") ? claim_path(&c, CLAIMS, NULL) : "/api/v1/" CLAIMS,
		&claims);
	if (e != NULL && e->code == ERR_FORBIDDEN && !call_has(call, "namespace"))
		e = err_wrap(e, "name your namespace with --namespace");
	TRY(e);
	TRY(index_records(&c, &records));
	VALUE_FOR(claim, &claims)
		value_append(call->a, &rows,
			     describe_claim(call->a, claim, find_record(call->a, &records, claim)));
	map_deinit(&records);
	TRY(mark_stranded(&c, &rows));
	print_rows(call, rows);
	return NULL;
}
