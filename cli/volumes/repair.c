/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod volumes repair` puts a request into the record, and waits for the writer's answer. */
#include <stdio.h>

#include "cli/volumes/record.h"

static struct err *request_repair(struct replicated_record *r, const void *content)
{
	if (claim_record_source(r) == NULL)
		return err_new(ERR_PRECONDITION,
			       "no current copy is available: see 'tripod volumes salvage'");
	if (r->epoch == 0)
		return err_new(ERR_PRECONDITION, "the volume has never been used");
	if (r->differing_bytes > 0 && replicated_count(r, COPY_CURRENT) > 1)
		return err_new(ERR_PRECONDITION,
			       "the copies differ, so one may be sound: replace the other one "
			       "first, with the annotation " REPLICATED_REPLACE_NOTE);
	r->repair = content;
	r->repair_result = "";
	return NULL;
}

static struct err *withdraw_request(struct replicated_record *r, const void *unused)
{
	r->repair = "";
	return NULL;
}

static struct err *require_no_running_pod(const struct claim_call *c)
{
	struct value pods;

	TRY(users_list(c, &pods));
	VALUE_FOR(pod, &pods)
		if (value_is(value_path(pod, "status.phase"), "Running"))
			return err_new(ERR_CONFLICT, "pod %s uses the claim: stop it first",
				       metadata_name(c->a, pod));
	return NULL;
}

static struct err *print_result(const char *result)
{
	if (result[0] == '\0')
		return err_new(ERR_CONFLICT,
			       "the request was withdrawn before the repair had ended");
	if (bytes_has_prefix(BYTES_STR(result), BYTES_STR(REPAIR_FAILED)))
		return err_new(ERR_IO, "the repair has failed: %s", result + strlen(REPAIR_FAILED));
	printf("%s.\n", result);
	return NULL;
}

static struct err *await_result(const struct claim_call *c, const char *volume)
{
	struct wait w = claim_wait(c, "the repair");

	do {
		scoped_arena a = { 0 };
		const struct claim_call turn = claim_call_in(c, &a);
		struct replicated_record r;

		TRY(claim_record_read(&turn, volume, &r));
		if (r.repair[0] == '\0')
			return print_result(terminal_printable(&a, r.repair_result));
	} while (wait_again(&w));
	TRY(claim_record_change(c, volume, withdraw_request, NULL));
	return err_new(ERR_TIMEOUT, "the repair has not ended; it continues only if it has begun");
}

struct err *run_volumes_repair(struct call *call)
{
	scoped_masters masters = { 0 };
	struct replicated_record trial;
	const char *name, *content;
	struct claim_call c;
	struct value volume;

	TRY(claim_call_open(call, &masters, &c));
	TRY(claim_record_find(&c, &volume));
	name = metadata_name(c.a, &volume);
	content = replicated_content_of(c.a, &volume);
	TRY(claim_record_read(&c, name, &trial));
	TRY(request_repair(&trial, content));
	TRY(require_no_running_pod(&c));
	TRY(confirm_destruction(c.call, "this may change or delete damaged files, in all copies"));
	TRY(claim_record_change(&c, name, request_repair, content));
	return await_result(&c, name);
}
