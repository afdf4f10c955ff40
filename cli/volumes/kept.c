/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod volumes kept` and `purge`. [fields: unchecked] */
#include <stdio.h>

#include "cli/output/listing.h"
#include "cli/volumes/volumes.h"

#define KEPT_VOLUMES "/apis/tripod.io/v1/keptvolumes"

static struct value text_at(const struct value *object, const char *path)
{
	return value_text(value_bytes(value_path(object, path)));
}

static const char *describe_state(const struct value *kept)
{
	if (metadata_is_deleting(kept))
		return "Purging";
	return value_true(value_path(kept, "spec.held")) ? "Held" : "Kept";
}

/* A namespace or claim that is NULL matches all. */
static struct err *list_kept(const struct claim_call *c, const char *ns, struct value *ret)
{
	struct value all;

	TRY(object_list(c, KEPT_VOLUMES, &all));
	*ret = value_list();
	VALUE_FOR(kept, &all) {
		const struct value *spec = value_path(kept, "spec.volume.spec");

		if ((ns != NULL && !value_is(value_path(spec, "claimRef.namespace"), ns)) ||
		    (c->name != NULL && !value_is(value_path(spec, "claimRef.name"), c->name)))
			continue;
		value_append(c->a, ret,
			     OBJECT_OF(c->a, { "namespace", text_at(spec, "claimRef.namespace") },
				       { "claim", text_at(spec, "claimRef.name") },
				       { "class", text_at(spec, "storageClassName") },
				       { "size", text_at(spec, "capacity.storage") },
				       { "deleted", text_at(kept, "metadata.creationTimestamp") },
				       { "status", value_str(describe_state(kept)) },
				       { "volume", text_at(kept, "metadata.name") },
				       { "uid", text_at(kept, "metadata.uid") }));
	}
	return NULL;
}

static void print_kept(struct arena *a, struct value rows, bool as_json)
{
	struct listing l = { .a = a };

	LISTING_ROW(&l, "NAMESPACE", "CLAIM", "CLASS", "SIZE", "DELETED", "STATUS", "VOLUME");
	VALUE_FOR(row, &rows)
		LISTING_ROW(&l, value_get_cstr(a, row, "namespace"),
			    value_get_cstr(a, row, "claim"), value_get_cstr(a, row, "class"),
			    value_get_cstr(a, row, "size"), value_get_cstr(a, row, "deleted"),
			    value_get_cstr(a, row, "status"), value_get_cstr(a, row, "volume"));
	listing_print_as(&l, as_json, rows);
}

struct err *run_volumes_kept(struct call *call)
{
	scoped_masters masters = { 0 };
	struct claim_call c;
	struct value rows;

	TRY(claim_call_open(call, &masters, &c));
	TRY(list_kept(&c, call_text(call, "namespace"), &rows));
	print_kept(call->a, rows, call_wants_json(call));
	return NULL;
}

/* The purge of a held volume waits while its data is in use. Any other would be called off. */
static struct err *hold_volume(const struct claim_call *c, const char *path)
{
	const struct value patch =
		OBJECT_OF(c->a, { "spec", OBJECT_OF(c->a, { "held", value_bool(true) }) });
	struct err *e = object_request(c, "PATCH", path, &patch, NULL);

	/* The right to delete suffices for a purge. */
	return error_unless(error_unless(e, ERR_FORBIDDEN), ERR_NOT_FOUND);
}

struct err *run_volumes_purge(struct call *call)
{
	const bool all = call_has(call, "all");
	scoped_masters masters = { 0 };
	struct claim_call c;
	struct value rows;

	if (all == (call->arguments[0] != NULL))
		return err_new(ERR_BAD_REQUEST, "give either a claim or '--all'");
	TRY(claim_call_open(call, &masters, &c));
	TRY(list_kept(&c, all ? call_text(call, "namespace") : c.ns, &rows));
	if (value_count(&rows) == 0 && !all)
		return err_new(ERR_NOT_FOUND, "no volume of a claim %s/%s is kept", c.ns, c.name);
	if (value_count(&rows) > 0) {
		print_kept(c.a, rows, false);
		TRY(terminal_flush()
			    ?: confirm_destruction(c.call,
						   "this erases the data of these volumes"));
	}
	VALUE_FOR(row, &rows) {
		const char *path =
			arena_printf(c.a, KEPT_VOLUMES "/%s", value_get_cstr(c.a, row, "volume"));
		const struct value options = OBJECT_OF(
			c.a, { "preconditions", OBJECT_OF(c.a, { "uid", text_at(row, "uid") }) });

		TRY(hold_volume(&c, path));
		TRY(error_unless(object_request(&c, "DELETE", path, &options, NULL),
				 ERR_NOT_FOUND));
	}
	printf("Volumes that their nodes now erase: %zu.\n", value_count(&rows));
	return NULL;
}
