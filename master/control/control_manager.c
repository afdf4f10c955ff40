/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the controllers (ctrl/core/manager.h) as a component of a master. The manager watches as
 * system:kube-controller-manager; each controller acts as its service account in kube-system, as
 * kube-controller-manager does with --use-service-account-credentials.
 */

#include "api/machinery/time_zone.h"
#include "ctrl/core/manager.h"
#include "master/control/control.h"

#define AGENT "kube-controller-manager"

static struct client *client_for(void *data, const char *account)
{
	static const char *const groups[] = { "system:serviceaccounts",
					      "system:serviceaccounts:kube-system", NULL };
	static const char *const masters[] = { "system:masters", NULL };
	scoped_free char *user = mem_printf("system:serviceaccount:kube-system:%s", account);

	if (account[0] == '\0')
		return control_lane_client(data, "system:kube-controller-manager", NULL, AGENT, "");
	if (strchr(account, ':') != NULL)
		return control_lane_client(data, account, masters, "kube-apiserver", "");
	return control_lane_client(data, user, groups, AGENT, account);
}

struct manager_settings control_manager_settings(const struct config *keys)
{
	return (struct manager_settings){
		.recycler_image = keys->recycle_volumes ? keys->recycler_image : NULL,
		.gateway_api = keys->gateway_api,
		.volume_snapshots = keys->volume_snapshots,
		.traefik_middlewares = keys->traefik_middlewares,
		.helm_charts = keys->helm_charts,
		.has_external_proxy = config_is_external(keys->service_proxy),
		.history_ms = keys->history_ms,
		.ended_pods_max = (size_t)keys->ended_pods_max,
	};
}

static void *open_manager(struct control_lane *l)
{
	static const char *const groups[] = { NULL };
	const struct manager_config config = {
		.client =
			control_lane_client(l, "system:kube-controller-manager", groups, AGENT, ""),
		.client_for = client_for,
		.data = l,
		.clock = &l->clock.clock,
		.identity = l->config->name,
		.root_ca = l->config->root_ca,
		.quota_rules = &control_quota_rules,
		.signer = l->config->signer,
		.zone_offset = time_zone_offset,
		.periods.node_grace_ms = (uint64_t)l->config->keys->node_grace_ms,
		.settings = control_manager_settings(l->config->keys),
	};

	l->manager = manager_open(&config);
	return l;
}

static void start_manager(void *component, uint64_t term)
{
	struct control_lane *l = component;

	manager_lead(l->manager, term);
}

static void stop_manager(void *component)
{
	struct control_lane *l = component;

	manager_stop_leading(l->manager);
}

static void retry_manager(void *component)
{
	struct control_lane *l = component;

	manager_retry(l->manager);
}

static void close_manager(void *component)
{
	struct control_lane *l = component;
	struct manager *m = l->manager;

	l->manager = NULL;
	manager_close(m, l->closed, l);
}

const struct control_component control_manager = { .name = "controllers",
						   .open = open_manager,
						   .lead = start_manager,
						   .stop = stop_manager,
						   .retry = retry_manager,
						   .close = close_manager };
