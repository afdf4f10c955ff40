/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod cluster release` ends the hold after an import or a restore (api/server/hold.h).
 *
 *   after a restore: look for the old masters -> put the virtual IP into admin.conf
 *   always:          end the hold -> start this machine's agent
 *
 * The command can be repeated: without a hold it only starts the agent.
 */
#include <libgen.h>
#include <stdio.h>

#include "api/server/hold.h"
#include "api/server/settings/table.h"
#include "cli/client/find.h"
#include "cli/grammar/confirm.h"
#include "cli/join/setup.h"
#include "daemon/address/identify.h"
#include "daemon/address/rewrite.h"
#include "daemon/client/terminal.h"
#include "daemon/config/config_file.h"

#define SLICE_PATH "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes"

static bool is_own_master(const struct masters *m, const char *address)
{
	for (size_t i = 0; i < m->count; i++) {
		if (strcmp(m->addresses[i], address) == 0)
			return true;
	}
	return false;
}

/* No controller has run since the restore, so the EndpointSlice still has the masters of the backup. */
static struct err *confirm_takeover(const struct call *call, const struct masters *m,
				    const struct request_target *api, bool *ret_has_moved)
{
	const struct identify_port port = identify_api_port(call->a, m->pki, m->api_port);
	struct value slice = value_object();
	struct err *e = request_api(api, "GET", SLICE_PATH, NULL, call->a, &slice);
	const char *name = NULL, *found_at = NULL;

	if (e != NULL && e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	*ret_has_moved = true;
	VALUE_FOR(endpoint, value_get(&slice, "endpoints")) {
		const char *address =
			value_cstr(call->a, value_at(value_get(endpoint, "addresses"), 0));

		if (is_own_master(m, address)) {
			*ret_has_moved = false;
		} else if (name == NULL) {
			err_free(identify_machine(call->a, port, address, &name));
			found_at = address;
		}
	}
	if (name == NULL)
		return NULL;
	return confirm_destruction(
		call, arena_printf(call->a,
				   "the master '%s' of the original cluster still runs at %s. Both "
				   "clusters would run the workloads, and use the bucket and the "
				   "virtual IP",
				   name, found_at));
}

/* `init` has written it as for a master without a virtual IP. [fields: unchecked] */
static struct err *adopt_virtual_ip(struct arena *a, const char *master_file)
{
	struct value config, held;

	TRY(config_file_read(a, master_file, &config));
	held = value_copy_shallow(a, &config);
	return value_remove(&held, "virtualIP") ? rewrite_kubeconfig(a, &held, &config) : NULL;
}

/* `init` leaves the agent of a held cluster stopped. A test cluster has no such file. */
static struct err *start_own_agent(struct arena *a, const char *master_file)
{
	const char *dir = dirname(arena_strdup(a, master_file));
	struct installation m;
	struct err *e;

	if (!config_file_exists(arena_printf(a, "%s/agent.json", dir)) ||
	    strcmp(basename(arena_strdup(a, master_file)), "master.json") != 0)
		return NULL;
	TRY(installation_open(&m, dir, NULL));
	e = installation_start(&m, INSTALLATION_AGENT) ?: setup_label_node(&m);
	installation_close(&m);
	return err_wrap(e, "the cluster is released, but repeat the command");
}

struct err *run_release(struct call *call)
{
	struct value body = OBJECT_OF(call->a, { "release", value_bool(true) }), answer;
	Tripod__V1__ClusterStatus *status;
	scoped_masters m = { 0 };
	struct request_target api;
	bool has_moved = false;
	const char *hold;

	TRY(masters_find_local(call, "looks for the old masters, and starts this machine's agent",
			       &m));
	TRY(masters_open_api(&m, &api));
	TRY(request_status(&api, call->a, &status));
	if (status->self == NULL)
		return err_new(ERR_UNAVAILABLE, "this master has not joined its cluster yet");
	hold = status->self->hold;
	if (strcmp(hold, HOLD_AFTER_RESTORE) == 0) {
		TRY(confirm_takeover(call, &m, &api, &has_moved));
		TRY(adopt_virtual_ip(call->a, m.file));
	}
	if (hold[0] != '\0')
		TRY(request_api(&api, "POST", CLUSTER_SETTINGS_PATH, &body, call->a, &answer));
	if (has_moved)
		printf("To give the nodes the address of this master, run here:\n\n"
		       "  tripod address update %s=%s\n\n",
		       m.own.name, m.own.self->address);
	TRY(start_own_agent(call->a, m.file));
	puts(hold[0] != '\0' ? "The cluster is released." : "The cluster was not held.");
	return NULL;
}
