/* SPDX-License-Identifier: Apache-2.0 */
/* io: see stolen_tasks.h. */
#include "cli/access/stolen_tasks.h"

#include <stdio.h>

#include "api/machinery/metadata.h"
#include "api/server/auth/authz_node.h"
#include "daemon/client/terminal.h"

void stolen_begin_tasks(void)
{
	puts("\nWhat is left for you:");
}

void stolen_print_task(const char *text)
{
	printf("* %s\n", text);
}

void stolen_print_list(struct arena *a, const char *text, const struct value *keys)
{
	if (value_member_count(keys) > 0)
		stolen_print_task(text);
	for (size_t i = 0; i < value_member_count(keys); i++)
		printf("    %s\n",
		       terminal_printable(a, arena_text(a, member_key(value_member_at(keys, i)))));
}

static struct err *list_pods(struct arena *a, const struct request_target *api, const char *node,
			     struct value *ret)
{
	return request_api(api, "GET",
			   arena_printf(a, "/api/v1/pods?fieldSelector=spec.nodeName%%3D%s", node),
			   NULL, a, ret);
}

struct err *stolen_delete_pods(struct arena *a, const struct request_target *api, const char *node)
{
	struct value pods, answer;

	TRY(list_pods(a, api, node, &pods));
	VALUE_FOR(pod, value_get(&pods, "items")) {
		/* A StatefulSet may have made another pod of this name already. */
		const struct value same = OBJECT_OF(a, { "uid", value_str(metadata_uid(a, pod)) });
		const struct value options = OBJECT_OF(a, { "gracePeriodSeconds", value_int(0) },
						       { "preconditions", same });
		const char *path = arena_printf(a, "/api/v1/namespaces/%s/pods/%s",
						metadata_namespace(a, pod), metadata_name(a, pod));
		scoped_err struct err *e = request_api(api, "DELETE", path, &options, a, &answer);

		if (e != NULL && e->code != ERR_NOT_FOUND && e->code != ERR_CONFLICT)
			progress("warning: a pod keeps its token for now: %s", e->message);
	}
	return NULL;
}

struct pod_visit {
	struct arena *a;
	const char *ns;
	struct value *secrets;
};

static void add_secret(void *data, enum node_object type, struct bytes name)
{
	const struct pod_visit *v = data;

	if (type == NODE_SECRET)
		value_set(v->a, v->secrets, arena_printf(v->a, "%s/%.*s", v->ns, BYTES_ARGS(name)),
			  value_null());
}

struct err *stolen_find_secrets(struct arena *a, const struct request_target *api, const char *node,
				struct value *secrets)
{
	struct value pods;

	TRY(list_pods(a, api, node, &pods));
	VALUE_FOR(pod, value_get(&pods, "items"))
		node_refs_of_pod(pod, add_secret,
				 &(struct pod_visit){ a, metadata_namespace(a, pod), secrets });
	return NULL;
}
