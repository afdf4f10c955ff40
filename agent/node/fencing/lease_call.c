/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the Lease and the condition of a Pod as objects. Writes are patches with a resourceVersion: one that is
 * delayed cannot undo a later write, and none creates an object that was deleted.
 */
#include "agent/node/fencing/lease_call.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/fencing.h"

static void set_revision(struct arena *a, struct value *patch, int64_t revision)
{
	value_set_str(a, value_need_object(a, patch, "metadata"), "resourceVersion",
		      arena_printf(a, "%lld", (long long)revision));
}

static void set_body(struct arena *a, struct client_call *call, const char *verb,
		     const char *content_type, const struct value *body)
{
	scoped_buf text = { 0 };

	json_write(&text, body);
	call->verb = verb;
	call->content_type = content_type;
	call->body = BYTES(arena_dup(a, text.data, text.len), text.len);
}

void fencing_call_lease(struct arena *a, const struct fencing_lease *l, const char *node,
			int64_t duration_s, int64_t wall_ms, struct client_call *ret)
{
	const char *name = arena_printf(a, FENCING_LEASE_PREFIX "%s", node);
	struct value v = value_object(), *spec;

	*ret = (struct client_call){
		.verb = "get",
		.target = { "coordination.k8s.io", "v1", "leases", FENCING_NAMESPACE, name, "" },
	};
	if (l->request == FENCING_READ)
		return;
	spec = value_need_object(a, &v, "spec");
	value_set_str(a, spec, "holderIdentity", node);
	value_set(a, spec, "leaseDurationSeconds", value_int(duration_s));
	value_set_str(a, spec, "renewTime", arena_micro_time_text(a, wall_ms));
	if (l->request == FENCING_WRITE) {
		set_revision(a, &v, l->revision);
		set_body(a, ret, "patch", CLIENT_MERGE_PATCH, &v);
		return;
	}
	value_set_str(a, &v, "apiVersion", "coordination.k8s.io/v1");
	value_set_str(a, &v, "kind", "Lease");
	value_set_str(a, value_need_object(a, &v, "metadata"), "name", name);
	value_append(a, value_need_list(a, value_get(&v, "metadata"), "finalizers"),
		     value_str(FENCING_FINALIZER));
	ret->target.name = "";
	set_body(a, ret, "create", CLIENT_JSON, &v);
}

void fencing_call_pod(struct arena *a, const struct fencing_pod *p, const struct fencing_lease *l,
		      const char *ns, const char *name, int64_t wall_ms, struct client_call *ret)
{
	struct value patch = value_object(), c = value_object();

	*ret = (struct client_call){ .verb = "get", .target = { "", "v1", "pods", ns, name, "" } };
	if (p->request == FENCING_READ)
		return;
	value_set_str(a, &c, "type", FENCING_CONDITION);
	value_set_str(a, &c, "status", "True");
	value_set_str(a, &c, "reason", "LeaseHeld");
	value_set_str(a, &c, "message", arena_printf(a, FENCING_BOUND_TO "%s", l->uid));
	value_set_str(a, &c, "lastTransitionTime", arena_time_text(a, wall_ms));
	value_append(a, value_need_list(a, value_need_object(a, &patch, "status"), "conditions"),
		     c);
	set_revision(a, &patch, p->revision);
	ret->target.subresource = "status";
	set_body(a, ret, "patch", CLIENT_STRATEGIC_PATCH, &patch);
}

static struct fencing_answer read_object(struct arena *a, const struct client_answer *answer,
					 struct value *ret)
{
	scoped_err struct err *e = client_answer_read(a, answer, ret);

	if (e != NULL)
		return (struct fencing_answer){ .result = e->code == ERR_NOT_FOUND
								  ? FENCING_MISSING
								  : FENCING_FAILED };
	/* A patch with the resourceVersion 0 would have no precondition. */
	return (struct fencing_answer){ .result = answer->revision > 0 ? FENCING_FOUND
								       : FENCING_FAILED,
					.revision = answer->revision };
}

struct fencing_answer fencing_read_lease(struct arena *a, const struct client_answer *answer)
{
	struct value lease;
	struct fencing_answer r = read_object(a, answer, &lease);

	if (r.result != FENCING_FOUND)
		return r;
	if (metadata_annotation(&lease, FENCING_REVOKED) != NULL)
		r.result = FENCING_ENDED;
	r.lease = metadata_uid(a, &lease);
	return r;
}

struct fencing_answer fencing_read_pod(struct arena *a, const struct client_answer *answer,
				       const char *uid)
{
	struct value pod;
	struct fencing_answer r = read_object(a, answer, &pod);
	const struct value *phase;

	if (r.result != FENCING_FOUND)
		return r;
	phase = value_path(&pod, "status.phase");
	if (!bytes_eq_str(metadata_uid_bytes(&pod), uid))
		r.result = FENCING_MISSING;
	else if (value_is(phase, "Failed") || value_is(phase, "Succeeded"))
		r.result = FENCING_ENDED;
	r.lease = arena_text(a, fencing_lease_of(&pod));
	/* Controllers wait only for a deleted pod that is bound, so this one must not start any more. */
	if (r.result == FENCING_FOUND && r.lease[0] == '\0' && metadata_is_deleting(&pod))
		r.result = FENCING_ENDED;
	return r;
}
