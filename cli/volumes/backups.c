/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod volumes backup` and `backups`, and requests for restores. [fields: unchecked] */
#include <stdio.h>
#include <stdlib.h>

#include "base/os/system_clock.h"
#include "base/rand.h"
#include "cli/output/listing.h"
#include "cli/volumes/volumes.h"

#define SECRETS "/api/v1/namespaces/" VOLUME_REPOSITORY_NAMESPACE "/secrets"

/* How long the result of a restore is kept for its command, which may have been killed. */
#define RESULT_KEPT_MS 10000

static int compare_backups(const void *x, const void *y)
{
	return bytes_cmp(value_get_bytes(x, "time"), value_get_bytes(y, "time"));
}

/* `backups` is sorted, so those of one moment are neighbours. */
static void link_siblings(struct arena *a, const struct value *backups)
{
	for (size_t i = 0; i < backups->len; i++) {
		struct value *one = value_item(backups, i);

		for (size_t k = i + 1;
		     k < backups->len && compare_backups(one, value_item(backups, k)) == 0; k++) {
			struct value *other = value_item(backups, k);

			if (!backups_share_moment(one, other))
				continue;
			value_append(a, value_get(one, "with"),
				     value_text(value_get_bytes(other, "claim")));
			value_append(a, value_get(other, "with"),
				     value_text(value_get_bytes(one, "claim")));
		}
	}
}

const char *backups_name_siblings(struct arena *a, const struct value *backup)
{
	const char *text = "";

	VALUE_FOR(name, value_get(backup, "with"))
		text = arena_printf(a, "%s%s%s", text, text[0] != '\0' ? "," : "",
				    value_cstr(a, name));
	return terminal_printable(a, text);
}

struct err *backups_list(const struct claim_call *c, const char *ns, const char *claim,
			 struct value *ret)
{
	static const char *const shared[] = { "namespace",  "claim",    "uid",
					      "repository", "template", "damage" };
	struct value secrets, all = value_list();

	TRY(object_list(c, SECRETS "?fieldSelector=type%3D" VOLUME_REPOSITORY_TYPE, &secrets));
	*ret = value_list();
	VALUE_FOR(secret, &secrets) {
		const struct value state =
			volume_document_get(c->a, secret, VOLUME_REPOSITORY_NOTE);

		if (ns != NULL && !value_is(value_get(&state, "namespace"), ns))
			continue;
		VALUE_FOR(backup, value_get(&state, "backups")) {
			struct value row = value_copy(c->a, backup);

			if (value_get(&row, "id") == NULL)
				continue;
			for (size_t i = 0; i < ARRAY_SIZE(shared); i++)
				value_take(c->a, &row, &state, shared[i]);
			value_set_nonempty(c->a, &row, "store",
					   volume_repository_machine(c->a, &state));
			value_set_str(c->a, &row, "secret", metadata_name(c->a, secret));
			value_set(c->a, &row, "with", value_list());
			value_append(c->a, &all, row);
		}
	}
	if (all.len > 0)
		qsort(value_items(&all), all.len, sizeof(all), compare_backups);
	link_siblings(c->a, &all);
	VALUE_FOR(backup, &all)
		if (claim == NULL || value_is(value_get(backup, "claim"), claim))
			value_append(c->a, ret, *backup);
	return NULL;
}

static const char *format_size(struct arena *a, const struct value *backup)
{
	return arena_printf(a, "%.1fMi",
			    (double)value_integer(value_get(backup, "bytes")) / (1 << 20));
}

const char *backups_describe(struct arena *a, const struct value *backup)
{
	return terminal_printable(
		a,
		arena_printf(a, "backup %s of %s (%s, %s)", value_get_cstr(a, backup, "id"),
			     value_get_cstr(a, backup, "time"), format_size(a, backup),
			     value_true(value_get(backup, "consistent")) ? "consistent"
									 : "taken while in use"));
}

/* Removes the request. If that fails, the next command only waits for RESULT_KEPT_MS. */
static struct err *take_result(const struct claim_call *c, const char *path, struct value *secret,
			       const struct value *request)
{
	value_remove(metadata_annotations(secret), VOLUME_RESTORE_NOTE);
	err_free(object_request(c, "PUT", path, secret, NULL));
	if (value_is(value_get(request, "state"), "done"))
		return NULL;
	return err_new(ERR_IO, "%s",
		       terminal_printable(c->a, value_get_cstr(c->a, request, "message")));
}

/*
 * A repository serves one request at a time. A command whose result is overwritten asks again, so
 * commands that did not leave each other's results alone would repeat their restores without end.
 */
struct err *backups_restore(const struct claim_call *c, const char *secret, const char *backup,
			    const struct value *holder, const struct value *policy)
{
	const char *path = arena_printf(c->a, SECRETS "/%s", secret);
	const struct value uid = value_str(metadata_uid(c->a, holder));
	const struct value task = OBJECT_OF(c->a, { "id", uid }, { "action", value_str("restore") },
					    { "namespace", value_str(c->ns) }, { "pod", uid },
					    { "target", value_str(metadata_name(c->a, policy)) },
					    { "backup", value_str(backup) });
	struct wait w = { INT64_MAX, VOLUMES_POLL_MS, "restic to restore the backup" };
	uint64_t kept_until_ms = system_monotonic_ms() + RESULT_KEPT_MS;

	for (;; wait_again(&w)) {
		scoped_arena a = { 0 };
		const struct claim_call turn = claim_call_in(c, &a);
		struct value stored, stored_policy, request;

		TRY(object_request(&turn, "GET", path, NULL, &stored));
		/*
		 * A further request would empty the volume that another command has filled. If that
		 * command takes over after this check, its writes to the Secret make ours fail.
		 */
		TRY(users_reload_policy(&turn, policy, &stored_policy));
		request = volume_document_get(&a, &stored, VOLUME_RESTORE_NOTE);
		if (!value_empty(&request) && value_get(&request, "state") == NULL) {
			kept_until_ms = system_monotonic_ms() + RESULT_KEPT_MS;
			continue;
		}
		if (value_same_text(&request, &task, "id"))
			return take_result(&turn, path, &stored, &request);
		if (!value_empty(&request) && system_monotonic_ms() < kept_until_ms)
			continue;
		volume_document_set(&a, &stored, VOLUME_RESTORE_NOTE, &task);
		TRY(error_unless(object_request(&turn, "PUT", path, &stored, NULL), ERR_CONFLICT));
	}
}

struct err *run_volumes_backups(struct call *call)
{
	struct listing l = { .a = call->a };
	scoped_masters masters = { 0 };
	struct arena *a = call->a;
	struct value backups;
	struct claim_call c;

	TRY(claim_call_open(call, &masters, &c));
	TRY(backups_list(&c, call_text(call, "namespace"), c.name, &backups));
	LISTING_ROW(&l, "NAMESPACE", "CLAIM", "UID", "BACKUP", "TIME", "SIZE", "CONSISTENT", "WITH",
		    "NODE");
	for (size_t i = 0; i < value_count(&backups); i++) {
		struct value *b = value_at(&backups, i);

		value_remove(b, "template");
		LISTING_ROW(&l, value_get_cstr(a, b, "namespace"), value_get_cstr(a, b, "claim"),
			    arena_printf(a, "%.8s", value_get_cstr(a, b, "uid")),
			    value_get_cstr(a, b, "id"), value_get_cstr(a, b, "time"),
			    format_size(a, b),
			    value_true(value_get(b, "consistent")) ? "yes" : "no",
			    value_empty(value_get(b, "with")) ? "-" : backups_name_siblings(a, b),
			    value_get(b, "store") != NULL ? value_get_cstr(a, b, "store") : "-");
	}
	listing_print_as(&l, call_wants_json(call), backups);
	return NULL;
}

/* A later request of someone else replaces ours, and its backup will do. */
static struct err *wait_for_status(const struct claim_call *c, struct value *ret)
{
	struct wait w = claim_wait(c, "the backup");

	do {
		scoped_arena a = { 0 };
		const struct claim_call turn = claim_call_in(c, &a);
		struct value claim, status;
		const char *request;

		TRY(object_request(&turn, "GET", claim_path(&turn, CLAIMS, c->name), NULL, &claim));
		request = value_cstr(&a, metadata_annotation(&claim, VOLUME_BACKUP_REQUEST_NOTE));
		if (request[0] == '\0' || metadata_is_deleting(&claim))
			return err_new(ERR_CONFLICT, "the claim or the request was deleted");
		status = volume_document_get(&a, &claim, VOLUME_BACKUP_STATUS_NOTE);
		if (value_is(value_get(&status, "request"), request)) {
			*ret = value_copy_deep(c->a, &status);
			return NULL;
		}
	} while (wait_again(&w));
	return err_new(ERR_TIMEOUT, "the backup has not ended yet, and continues");
}

static void print_saved(struct arena *a, const struct value *backup)
{
	const int64_t claims = value_integer(value_get(backup, "claims"));

	printf("Saved the %s.\n", backups_describe(a, backup));
	if (claims > 1)
		printf("%lld claims of the pod were saved together.\n", (long long)claims);
}

struct err *run_volumes_backup(struct call *call)
{
	const char *request =
		arena_printf(call->a, "%016llx", (unsigned long long)rand_secure_u64());
	struct value claim, before, status;
	scoped_masters masters = { 0 };
	struct claim_call c;

	TRY(claim_call_open(call, &masters, &c));
	TRY(object_request(&c, "GET", claim_path(&c, CLAIMS, c.name), NULL, &claim));
	if (!value_is(value_path(&claim, "status.phase"), "Bound"))
		return err_new(ERR_CONFLICT, "the claim has no volume");
	before = volume_document_get(c.a, &claim, VOLUME_BACKUP_STATUS_NOTE);
	TRY(object_annotate(&c, claim_path(&c, CLAIMS, c.name), VOLUME_BACKUP_REQUEST_NOTE,
			    request));
	TRY(wait_for_status(&c, &status));
	if (!value_same_text(value_get(&before, "last"), value_get(&status, "last"), "id"))
		print_saved(c.a, value_get(&status, "last"));
	if (value_get(&status, "problem") != NULL)
		return err_new(ERR_IO, "%s",
			       terminal_printable(c.a, value_get_cstr(c.a, &status, "problem")));
	return NULL;
}
