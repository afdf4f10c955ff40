/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: collects what the subsystems of a real node report in its Node object. */
#define LOG_COMPONENT "agent"
#include "agent/runtime/cri/cri.h"
#include "agent/storage/csi/csi_mounts.h"
#include "agent/pod/devices/devices.h"
#include "agent/node/eviction/eviction.h"
#include "agent/runtime/image/image.h"
#include "agent/network/ingress/ingress.h"
#include "agent/machine_impl.h"
#include "agent/network/network.h"
#include "agent/storage/replicated/replicated.h"
#include "agent/storage/san/san.h"
#include "agent/node/shutdown/shutdown.h"
#include "agent/storage/volume/flex/flex.h"
#include "agent/storage/volume/local_path.h"
#include "api/machinery/tripod/agent_crashes.h"
#include "api/machinery/tripod/local_path.h"
#include "api/machinery/tripod/replicated.h"
#include "base/crash/journal.h"
#include "base/log.h"

#define IMAGES_MAX 50 /* Kubelet's nodeStatusMaxImages. */

static const char *describe_crashes(struct machine *m)
{
	size_t count;
	const struct crash *crashes = crash_journal_list(&count);

	return agent_crashes_note(&m->state,
				  agent_crashes_find(crashes, count, loop_wall_ms(m->config.loop)));
}

static const struct value *list_images(struct machine *m)
{
	struct arena *a = &m->state;
	struct value *list = ARENA_NEW(a, struct value);
	struct image_view views[IMAGES_MAX];
	size_t n = m->cri != NULL ? cri_list_images(m->cri, a, views, IMAGES_MAX)
				  : images_list(m->images, views, IMAGES_MAX);

	*list = value_list();
	for (size_t i = 0; i < n; i++) {
		struct value *image = value_append(a, list, value_object());
		struct value *names = value_need_list(a, image, "names");

		for (const char *const *name = views[i].names; *name != NULL; name++)
			value_append(a, names, value_str(arena_strdup(a, *name)));
		value_set(a, value_at(list, i), "sizeBytes", value_int(views[i].size_bytes));
	}
	return list;
}

static const struct value *list_volumes(struct machine *m)
{
	struct value *list = ARENA_NEW(&m->state, struct value);

	*list = value_list();
	if (m->csi_mounts != NULL)
		csi_mounts_in_use(m->csi_mounts, &m->state, list);
	flex_add_in_use(&m->state, arena_printf(&m->state, "%s/pods", m->config.keys->dir), list);
	san_add_in_use(&m->state, arena_printf(&m->state, "%s/pods", m->config.keys->dir), list);
	return list;
}

/*
 * Returns why pods cannot start on this machine, or NULL. The ranges of Services and of other nodes
 * are left out: an overlap with those stops no pod here.
 */
static const char *find_obstacles(struct machine *m)
{
	struct preflight_node node = { .dir = m->config.keys->dir,
				       .cgroup = m->config.keys->cgroup,
				       .cri = m->cri != NULL,
				       .own_bridge = network_has_own_bridge(m->network),
				       .pods = { m->pod_ranges[0], m->pod_ranges[1] } };
	const char *obstacles;

	ip_parse(BYTES_STR(m->config.keys->address), &node.addresses[0]);
	ip_parse(BYTES_STR(m->config.keys->other_address ?: ""), &node.addresses[1]);
	obstacles = preflight_find_obstacles(&m->state, &node, &m->preflight);
	if (obstacles != NULL && !m->obstructed)
		log_error("the node is not ready", LOG_STR("reason", obstacles));
	else if (obstacles == NULL && m->obstructed)
		log_info("pods can start again");
	m->obstructed = obstacles != NULL;
	return obstacles;
}

bool machine_is_obstructed(const struct machine *m)
{
	return m->obstructed;
}

static struct node_space_facts measure_space(struct machine *m, struct arena *a)
{
	struct node_space_facts facts = {
		.keys = m->config.keys,
		.now_ms = clock_now_ms(m->config.clock),
		.of[SPACE_FOR_NODE].path = m->config.keys->dir,
		.of[SPACE_FOR_IMAGES].path = m->runtime->image_dir ?: m->images_dir,
		.of[SPACE_FOR_LOGS].path = m->logs_dir,
		.has_unused_images = m->cri == NULL && images_has_unused(m->images),
		.stores_backups = stored_backups_exist(m->config.keys->dir),
	};

	if (m->local_paths != NULL)
		facts.of[SPACE_FOR_CLAIMS] = local_paths_storage(m->local_paths);
	if (m->replicated != NULL)
		replicated_describe_storage(m->replicated, a, &facts.of[SPACE_FOR_COPIES]);
	node_space_measure(&m->space, &facts);
	return facts;
}

void machine_measure_space(void *data)
{
	scoped_arena a = { 0 };

	measure_space(data, &a);
}

static bool is_low(const struct space_disk *d)
{
	for (size_t unit = 0; unit < SPACE_UNITS; unit++)
		if (d->accounts[unit].available < space_find_levels(&d->accounts[unit]).warning)
			return true;
	return false;
}

/* Other nodes cannot connect to one that is behind NAT. */
static int64_t measure_room_for_backups(const struct machine *m)
{
	const struct space_account *s =
		&space_disk_of(&m->space.disks, SPACE_FOR_NODE)->accounts[SPACE_BYTES];
	const uint64_t level = space_find_levels(s).copies;

	return m->config.keys->tunnel ? 0 : (int64_t)(s->available - min(s->available, level));
}

static void report_storage(struct machine *m, struct node_state *ret)
{
	const struct node_space_facts facts = measure_space(m, &m->state);
	const struct space_disk *claims = space_disk_of(&m->space.disks, SPACE_FOR_CLAIMS),
				*copies = space_disk_of(&m->space.disks, SPACE_FOR_COPIES);

	if (m->local_paths != NULL) {
		ret->local_paths.free_bytes = local_paths_free_bytes(m->local_paths);
		ret->local_paths.is_offered = ret->local_paths.free_bytes >= 0;
	}
	if (m->replicated != NULL) {
		ret->copies.is_offered = true;
		ret->copies_closed = replicated_why_closed(m->replicated);
		ret->copies.free_bytes = replicated_free_bytes(
			m->replicated, (int64_t)copies->accounts[SPACE_BYTES].kept);
		ret->kept_bytes =
			min((int64_t)copies->accounts[SPACE_BYTES].kept, ret->copies.free_bytes);
	}
	ret->backups =
		(struct node_storage){ true, measure_room_for_backups(m),
				       node_space_request_for_backups(&m->space, &m->state) };
	ret->local_paths.request =
		node_space_request(&m->space, &m->state, &facts, SPACE_FOR_CLAIMS);
	ret->copies.request = node_space_request(&m->space, &m->state, &facts, SPACE_FOR_COPIES);
	if (is_low(claims))
		ret->low_space =
			is_low(copies) ? LOCAL_PATH_CLASS "," REPLICATED_CLASS : LOCAL_PATH_CLASS;
	else if (is_low(copies))
		ret->low_space = REPLICATED_CLASS;
}

void machine_state(struct machine *m, struct node_state *ret)
{
	const char *why;

	arena_reset(&m->state);
	*ret = (struct node_state){
		.memory_pressure = eviction_pressure(m->eviction, EVICTION_MEMORY_PRESSURE),
		.disk_pressure = eviction_pressure(m->eviction, EVICTION_DISK_PRESSURE),
		.pid_pressure = eviction_pressure(m->eviction, EVICTION_PID_PRESSURE),
	};
	report_storage(m, ret);
	why = find_obstacles(m);
	if (why != NULL)
		ret->not_ready = why;
	else if (!network_ready(m->network, &why)) /* The message of kubelet's runtimeErrors. */
		ret->not_ready = arena_printf(&m->state,
					      "container runtime network not ready: "
					      "NetworkReady=false reason:NetworkPluginNotReady "
					      "message:Network plugin returns error: %s",
					      why);
	else if (m->cri != NULL && cri_not_ready(m->cri) != NULL)
		ret->not_ready = arena_strdup(&m->state, cri_not_ready(m->cri));
	else if (shutdown_is_active(m->shutdown))
		ret->not_ready = "node is shutting down";
	else if (!m->images_ready)
		ret->not_ready = "the provided images are being imported";
	ret->setup_missing = setup_message(&m->setup, &m->state);
	ret->setup_causes = setup_causes(&m->setup, &m->state);
	if (m->ingress != NULL && ingress_closed_ports(m->ingress) != NULL)
		ret->closed_proxy_ports = arena_strdup(&m->state, ingress_closed_ports(m->ingress));
	ret->set_aside = agent_pods_set_aside(m->pods, &m->state);
	ret->crashes = describe_crashes(m);
	ret->runtime = &m->runtime->features;
	ret->images = list_images(m);
	ret->devices = devices_capacity(m->devices, &m->state);
	ret->volumes_in_use = list_volumes(m);
}
