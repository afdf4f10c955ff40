/* SPDX-License-Identifier: Apache-2.0 */
/* io: `tripod user list` shows the RoleBindings of colleague.c. */
#include "api/machinery/metadata.h"
#include "cli/access/account.h"
#include "cli/client/find.h"
#include "cli/output/listing.h"
#include "daemon/client/terminal.h"

struct err *run_user_list(struct call *call)
{
	struct arena *a = call->a;
	struct value bindings, rows = value_list();
	struct listing l = { .a = a };
	scoped_masters masters = { 0 };
	struct request_target api;

	TRY(masters_find(call, &masters));
	TRY(masters_open_rest(&masters, &api));
	TRY(request_api(&api, "GET", ACCOUNT_RBAC "/rolebindings?labelSelector=tripod.io/user",
			NULL, a, &bindings));
	LISTING_ROW(&l, "NAME", "NAMESPACE", "ROLE");
	VALUE_FOR(binding, value_get(&bindings, "items")) {
		const char *ns = metadata_namespace(a, binding);
		const char *role = value_cstr(a, value_path(binding, "roleRef.name"));

		VALUE_FOR(subject, value_get(binding, "subjects")) {
			const char *name = value_get_cstr(a, subject, "name");

			if (!value_is(value_get(subject, "kind"), "User"))
				continue;
			LISTING_ROW(&l, name, ns, role);
			value_append(a, &rows,
				     OBJECT_OF(a, { "name", value_str(name) },
					       { "namespace", value_str(ns) },
					       { "role", value_str(role) }));
		}
	}
	listing_print_as(&l, call_wants_json(call), rows);
	return NULL;
}
