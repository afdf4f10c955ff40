/* SPDX-License-Identifier: Apache-2.0 */
/* io: mounts claims with a holder pod, and runs tasks on its node. [fields: unchecked] */
#include "base/rand.h"
#include "cli/volumes/volumes.h"

static struct err *create_pod(const struct claim_call *c, struct value pod,
			      const struct value *placement)
{
	struct value stored;

	for (size_t i = 0; placement != NULL && i < value_member_count(placement); i++)
		value_set_key(c->a, value_get(&pod, "spec"),
			      member_key(value_member_at(placement, i)),
			      value_member_at(placement, i)->value);
	return object_ensure(c, claim_path(c, "pods", NULL), &pod, &stored);
}

struct err *holder_create(const struct claim_call *c, const char *name,
			  const struct value *const *claims, const struct value *placement)
{
	struct err *e = create_pod(c, volume_holder_pod(c->a, name, claims, false), placement);

	if (e != NULL && e->code == ERR_FORBIDDEN) {
		err_free(e);
		e = create_pod(c, volume_holder_pod(c->a, name, claims, true), placement);
	}
	return err_wrap(e, "cannot create a pod to mount the claim");
}

static struct err *explain_timeout(const struct claim_call *c, const struct value *pod,
				   const char *why)
{
	struct value events;

	TRY(object_get(c,
		       arena_printf(c->a,
				    "%s?fieldSelector=type%%3DWarning,involvedObject.uid%%3D%s",
				    claim_path(c, "events", NULL), metadata_uid(c->a, pod)),
		       &events));
	VALUE_FOR(event, value_get(&events, "items"))
		why = value_get_cstr(c->a, event, "message");
	return err_new(ERR_TIMEOUT, "the volume was not mounted: %s",
		       terminal_printable(c->a, why));
}

/* An answer without a state says why the node cannot be asked now. */
static struct err *ask_node(const struct claim_call *c, const struct value *pod, struct value task,
			    struct value *ret)
{
	const char *node = value_cstr(c->a, value_path(pod, "spec.nodeName"));
	struct err *e;

	*ret = OBJECT_OF(c->a, { "message", value_str("its pod has no node") });
	if (node[0] == '\0')
		return NULL;
	value_set_str(c->a, &task, "namespace", c->ns);
	value_set_str(c->a, &task, "pod", metadata_uid(c->a, pod));
	e = request_api(&c->api, "POST",
			arena_printf(c->a, "/api/v1/nodes/%s/proxy/" VOLUME_TASK_PATH, node), &task,
			c->a, ret);
	if (e != NULL && !request_is_unanswered(e))
		return err_wrap(e, "node %s%s", node,
				e->code == ERR_NOT_FOUND ? " is gone, or its agent is too old"
							 : "");
	if (e != NULL)
		*ret = OBJECT_OF(c->a, { "message", value_str(arena_strdup(c->a, e->message)) });
	err_free(e);
	if (value_is(value_get(ret, "state"), "failed"))
		return err_new(ERR_IO, "node %s: %s", node,
			       terminal_printable(c->a, value_get_cstr(c->a, ret, "message")));
	return NULL;
}

struct err *holder_run(const struct claim_call *c, const char *name, struct value task,
		       const struct value *policy, struct wait mount, struct value *ret)
{
	struct wait work = { INT64_MAX, VOLUMES_POLL_MS, "the node to read and write the volume" };

	for (;;) {
		scoped_arena a = { 0 };
		const struct claim_call turn = claim_call_in(c, &a);
		struct value pod, stored, answer;
		const struct value *state;

		TRY(object_request(&turn, "GET", claim_path(&turn, "pods", name), NULL, &pod));
		if (volume_pod_is_holder(&pod) &&
		    value_is(value_path(&pod, "status.phase"), "Failed"))
			return err_new(
				ERR_CONFLICT, "pod %s has failed: %s", name,
				terminal_printable(
					&a, value_cstr(&a, value_path(&pod, "status.message"))));
		/* Only the command that has the claim may start the task, which empties the volume. */
		if (policy != NULL)
			TRY(users_reload_policy(&turn, policy, &stored));
		TRY(ask_node(&turn, &pod, value_copy(&a, &task), &answer));
		state = value_get(&answer, "state");
		if (value_is(state, "done")) {
			*ret = value_copy_deep(c->a, &answer);
			return NULL;
		}
		if (value_is(state, "running") || value_is(state, "queued")) {
			mount.begun_ms = 0;
			wait_again(&work);
		} else if (!wait_again(&mount)) {
			return explain_timeout(&turn, &pod, value_get_cstr(&a, &answer, "message"));
		}
	}
}

struct err *holder_inspect(const struct claim_call *c, const char *name, const char *claim,
			   struct wait mount, bool *ret_empty)
{
	const char *id = arena_printf(c->a, "%016llx", (unsigned long long)rand_secure_u64());
	struct value answer;

	TRY(holder_run(c, name,
		       OBJECT_OF(c->a, { "id", value_str(id) }, { "action", value_str("inspect") },
				 { "source", value_str(claim) }),
		       NULL, mount, &answer));
	*ret_empty = value_true(value_get(&answer, "empty"));
	return NULL;
}
