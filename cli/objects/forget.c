/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod forget` calls tripod.v1.State/Forget, and says where copies of the past remain. */
#include <stdio.h>

#include "cli/client/state_client.h"
#include "daemon/client/terminal.h"

struct forgetter {
	struct state_client client;
	struct rpc rpc;
	Tripod__V1__ResourceName name;
	const char *subject;
};

static struct err *print_result(struct rpc *r, const void *message)
{
	const struct forgetter *f = container_of(r, struct forgetter, rpc);
	const Tripod__V1__ForgetResponse *reply = message;

	printf("erased the past of %s, up to revision %lld\n", f->subject,
	       (long long)reply->revision);
	TRY(terminal_flush());
	progress("Backups and snapshots that exist still have it. So do the Raft log and the "
		 "databases, "
		 "where no API shows it. To remove it from these files, wait for revisionRetention "
		 "(5 minutes by default), and run 'tripod encryption rotate'.");
	if (reply->n_other_version == 0)
		return NULL;
	return err_new(ERR_PRECONDITION,
		       "%s runs another version of Tripod, and may have kept it: repeat the "
		       "command after the upgrade",
		       reply->other_version[0]);
}

static struct err *request_erasure(struct forgetter *f)
{
	Tripod__V1__ForgetRequest request = TRIPOD__V1__FORGET_REQUEST__INIT;

	request.name = &f->name;
	rpc_expect(&f->rpc, &tripod__v1__forget_response__descriptor, print_result);
	return state_client_call(&f->client, &f->rpc, "/tripod.v1.State/Forget", &request.base);
}

/* Without its definition, only the history tells whether the object was in a namespace. */
static struct err *erase_undefined(struct forgetter *f, const struct call *call, const char *kind)
{
	struct err *e;

	f->name.resource = arena_strndup(call->a, kind, strcspn(kind, "."));
	f->name.group = strchr(kind, '.') + 1;
	f->name.namespace_ = (char *)call_text(call, "namespace");
	e = request_erasure(f);
	if (e == NULL || e->code != ERR_COMPACTED)
		return e;
	err_free(e);
	f->name.namespace_ = (char *)"";
	return request_erasure(f);
}

static struct err *forget_object(struct forgetter *f, const struct call *call)
{
	const char *kind, *name;
	struct err *e;

	TRY(state_client_split(call, &kind, &name));
	if (name[0] == '\0')
		return err_new(ERR_BAD_REQUEST, "a name is required (see 'tripod forget --help')");
	TRY(state_client_init(&f->client, call));
	f->name.name = (char *)name;
	f->subject = arena_printf(call->a, "%s/%s", kind, name);
	e = state_client_find_kind(&f->client, kind, call_text(call, "namespace"), &f->name);
	if (e != NULL && e->code == ERR_BAD_REQUEST && f->client.custom == NULL &&
	    strchr(kind, '.') != NULL) {
		err_free(e);
		return err_wrap(erase_undefined(f, call, kind), "%s", f->subject);
	}
	TRY(e);
	if (f->name.namespace_[0] != '\0')
		f->subject = arena_printf(call->a, "%s in the namespace %s", f->subject,
					  f->name.namespace_);
	return err_wrap(request_erasure(f), "%s", f->subject);
}

struct err *run_forget(struct call *call)
{
	struct forgetter f = { .name = TRIPOD__V1__RESOURCE_NAME__INIT };
	struct err *e = forget_object(&f, call);

	state_client_deinit(&f.client);
	return e;
}
