/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the subsystems of a real node.
 *
 *   runtime, network, bgp, ingress, fencing, images, volumes -> pods -> static pods, eviction, shutdown, usage -> HTTPS server
 *
 * They are opened in this order and closed one by one in reverse. If one fails to open, the agent
 * closes the others and exits; the service manager restarts it.
 */
#define LOG_COMPONENT "agent"
#include "base/limits.h"
#include "base/log.h"
#include "agent/machine.h"

#include <stdio.h>

#include "agent/network/bgp/bgp.h"
#include "agent/network/departure/departures.h"
#include "agent/runtime/cri/cri.h"
#include "agent/storage/csi/csi_mounts.h"
#include "agent/storage/csi/csi_plugins.h"
#include "agent/pod/devices/devices.h"
#include "agent/node/eviction/eviction.h"
#include "agent/node/fencing/fencing.h"
#include "agent/runtime/image/image.h"
#include "agent/runtime/image/images_socket.h"
#include "agent/network/ingress/haproxy.h"
#include "agent/network/ingress/ingress.h"
#include "agent/network/traffic/meter.h"
#include "agent/machine_impl.h"
#include "agent/runtime/image/collect_step.h"
#include "agent/network/network.h"
#include "agent/network/setup.h"
#include "agent/pod/pod.h"
#include "agent/pod/recover.h"
#include "agent/node/preflight/preflight.h"
#include "agent/storage/replicated/replicated.h"
#include "agent/storage/replicated/users.h"
#include "agent/runtime/oci_spec.h"
#include "agent/runtime/selinux/selinux_host.h"
#include "agent/server/port.h"
#include "agent/node/shutdown/shutdown.h"
#include "agent/pod/static/static_pods.h"
#include "agent/pod/test_pod/test_pod.h"
#include "agent/node/usage/node_usage.h"
#include "agent/storage/volume/flex/flex.h"
#include "agent/storage/volume/local_path.h"
#include "agent/storage/volume/volume.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/local_path.h"
#include "api/machinery/tripod/replicated.h"

#define IMAGES_COLLECT_MS 300000 /* Kubelet's ImageGCPeriod. */

static void on_change(void *data)
{
	struct machine *m = data;

	if (m->pods != NULL && !m->closing.has_begun)
		m->config.on_change(m->config.data);
}

static void on_pod_range(void *data, bool v6, const struct cidr *former)
{
	struct machine *m = data;

	if (m->pods != NULL && !m->closing.has_begun)
		agent_pods_leave_range(m->pods, v6, former);
}

/* ---- Open and close ---- */

static const char *join_path(struct machine *m, const char *dir, const char *name)
{
	return arena_printf(&m->arena, "%s/%s", dir, name);
}

static bool is_choice(const char *value, const char *choice)
{
	return value != NULL && strcmp(value, choice) == 0;
}

static enum cni_mode choose_cni_mode(const struct machine_config *c)
{
	if (is_choice(c->keys->cni, "external"))
		return CNI_MODE_EXTERNAL;
	return is_choice(c->keys->cni, "chained") || cri_socket_of(c->keys->runtime) != NULL
		       ? CNI_MODE_CHAINED
		       : CNI_MODE_BUILTIN;
}

static struct err *open_runtime(struct machine *m)
{
	const struct machine_config *c = &m->config;
	const struct cri_config cri = { .loop = c->loop,
					.keys = c->keys,
					.socket = cri_socket_of(c->keys->runtime),
					.node = c->keys->name,
					.dir = c->keys->dir,
					.cgroup = c->keys->cgroup,
					.on_change = on_change,
					.data = m };
	const struct runtime_oci_config oci = {
		.program = c->keys->runtime,
		.conmon = "conmon",
		.root = join_path(m, c->keys->dir, "runtime"),
		.pause = join_path(m, c->programs, "tripod-pause"),
		.always_pause = choose_cni_mode(c) != CNI_MODE_BUILTIN,
		.handlers = c->keys->confine.handlers,
	};

	if (cri.socket != NULL) {
		TRY(cri_open(&cri, &m->cri));
		m->runtime = cri_runtime(m->cri);
	} else {
		TRY(runtime_oci_new(c->loop, &oci, &m->runtime));
	}
	/* Only now, so that a mistake in the key ends no container. */
	return cri_switch(&cri);
}

/* The scheme of container ids. */
static const char *name_runtime(struct machine *m)
{
	const char *version = m->runtime->version;

	return m->cri != NULL ? arena_strndup(&m->arena, version, strcspn(version, ":"))
			      : m->config.keys->runtime;
}

static void on_silent_node(void *data, const char *node)
{
	const struct machine *m = data;

	m->config.on_silent_node(m->config.data, node);
}

static void on_services(void *data)
{
	struct machine *m = data;

	if (m->ingress != NULL)
		ingress_services_changed(m->ingress);
}

static void on_balancers(void *data, const struct ip *addresses, size_t count)
{
	struct machine *m = data;

	if (m->bgp != NULL)
		bgp_set_addresses(m->bgp, addresses, count);
}

static struct err *open_network(struct machine *m)
{
	const struct machine_config *c = &m->config;
	scoped_free char *haproxy = ingress_haproxy_find();

	return network_open(&(struct network_config){ .loop = c->loop,
						      .client = c->client,
						      .setup = &m->setup,
						      .keys = c->keys,
						      .dir = join_path(m, c->keys->dir, "network"),
						      .cni = choose_cni_mode(c),
						      .has_haproxy = haproxy != NULL,
						      .clock = c->clock,
						      .masters = c->masters,
						      .master_count = c->master_count,
						      .on_change = on_change,
						      .on_services = on_services,
						      .on_silent_node = on_silent_node,
						      .on_balancers = on_balancers,
						      .on_pod_range = on_pod_range,
						      .data = m },
			    &m->network);
}

static void open_bgp(struct machine *m)
{
	const struct machine_config *c = &m->config;
	struct bgp_config config = { .loop = c->loop,
				     .setup = &m->setup,
				     .client = c->client,
				     .clock = c->clock,
				     .node_name = c->keys->name,
				     .dir = join_path(m, c->keys->dir, "bgp") };

	for (size_t v6 = 0; v6 < 2; v6++) {
		const char *address = network_keys_address(c->keys, v6);

		if (address != NULL)
			ip_parse(BYTES_STR(address), &config.node.addresses[v6]);
		config.node.links[v6] = *network_link(m->network, v6);
	}
	m->bgp = bgp_open(&config);
}

static void open_ingress(struct machine *m)
{
	const struct machine_config *c = &m->config;
	scoped_free char *program = NULL;

	if (c->keys->ingress_http == 0 && c->keys->ingress_https == 0)
		return;
	program = ingress_haproxy_find();
	if (program == NULL) {
		log_info("this node serves no Ingress: it has no program haproxy");
		return;
	}
	m->meter = traffic_meter_new(c->loop, &m->setup);
	m->ingress = ingress_open(
		&(struct ingress_config){ .loop = c->loop,
					  .client = c->client,
					  .services = network_services(m->network),
					  .clock = c->clock,
					  .keys = c->keys,
					  .setup = &m->setup,
					  .meter = m->meter,
					  .policies = network_policies(m->network),
					  .dir = join_path(m, c->keys->dir, "ingress"),
					  .v6 = network_keys_address(c->keys, true) != NULL });
}

static bool has_applied(void *data, int64_t revision)
{
	const struct machine *m = data;

	return network_has_applied(m->network, revision) &&
	       (m->ingress == NULL || ingress_has_applied(m->ingress, revision));
}

static void send_barrier(void *data, int64_t wanted, int64_t applied)
{
	const struct machine *m = data;

	m->config.send_barrier(m->config.data, wanted, applied);
}

static void open_departures(struct machine *m)
{
	m->departures = departures_new(
		&(struct departures_config){ .loop = m->config.loop,
					     .services = network_services(m->network),
					     .has_applied = has_applied,
					     .send = send_barrier,
					     .data = m });
}

static const struct traffic_totals *find_traffic(const struct machine *m)
{
	return m->meter == NULL ? NULL : traffic_meter_totals(m->meter);
}

static void on_images_ready(void *data)
{
	struct machine *m = data;

	m->images_ready = true;
	on_change(m);
}

static void on_image_settings_refused(void *data, const char *message)
{
	struct machine *m = data;

	if (m->pods != NULL)
		agent_pods_warn(m->pods, NULL, "RegistrySettingsRefused", message);
}

static const char *find_master(void *data)
{
	struct machine *m = data;

	return m->config.find_master(m->config.data);
}

static void on_collect(struct clock_timer *t)
{
	struct machine *m = container_of(t, struct machine, collect);

	images_collect(m->images);
	if (m->cri != NULL)
		cri_collect_images(m->cri);
	clock_timer_start(t, IMAGES_COLLECT_MS);
}

static void open_local_paths(struct machine *m)
{
	const struct machine_config *c = &m->config;
	const char *root = c->keys->local_path != NULL
				   ? c->keys->local_path
				   : join_path(m, c->keys->dir, LOCAL_PATH_CLASS);

	if (root[0] == '\0')
		return;
	m->local_paths = local_paths_open(&(struct local_paths_config){
		.loop = c->loop,
		.counter = m->counter,
		.remover = m->remover,
		.root = root,
		.make_root = c->keys->local_path == NULL,
		.reserved_bytes = (int64_t)c->facts->reserved_storage_bytes,
		.on_change = on_change,
		.node_dir = c->keys->dir,
		.data = m });
}

static void on_driver_refused(void *data, const char *message)
{
	struct machine *m = data;

	if (m->pods != NULL)
		agent_pods_warn(m->pods, NULL, "CSIDriverRefused", message);
}

static void on_volume_warning(void *data, const char *pod_uid, const char *reason,
			      const char *message)
{
	struct machine *m = data;

	if (m->pods != NULL)
		agent_pods_warn(m->pods, pod_uid, reason, message);
}

static void on_attach_limit(void *data, const char *pod_uid, const char *message)
{
	struct machine *m = data;

	if (m->pods != NULL)
		agent_pods_reject(m->pods, pod_uid, "VolumeAttachmentLimitExceeded", message);
}

/* NULL = none. */
static const char *get_kubelet_dir(const struct machine_config *c)
{
	return c->keys->kubelet_dir[0] != '\0' ? c->keys->kubelet_dir : NULL;
}

static void open_devices(struct machine *m)
{
	const struct machine_config *c = &m->config;

	m->devices = devices_open(&(struct devices_config){
		.runtime = m->runtime,
		.loop = c->loop,
		.client = c->client,
		.node = c->keys->name,
		.dir = join_path(m, c->keys->dir, "devices"),
		.kubelet = get_kubelet_dir(c),
		.cgroup = c->keys->cgroup,
		.reserved_cpu_milli = c->facts->reserved_cpu_milli,
		.cdi = { .dirs = c->keys->devices.cdi_dirs,
			 .dir_count = c->keys->devices.cdi_dir_count,
			 .runtime = arena_strdup(&m->arena, machine_runtime_version(m)) },
		.on_capacity = on_change,
		.data = m });
}

static struct err *on_plugin(void *data, const struct plugin_info *info)
{
	struct machine *m = data;

	return devices_register(m->devices, info);
}

static void on_plugin_gone(void *data, const char *socket)
{
	struct machine *m = data;

	devices_deregister(m->devices, socket);
}

static bool is_volume_in_use(void *data, const char *volume)
{
	struct machine *m = data;

	return m->csi_mounts == NULL || replicated_has_users(m->csi_mounts, volume);
}

static bool kill_volume_users(void *data, const char *volume, const char *message)
{
	struct machine *m = data;

	return m->pods != NULL &&
	       replicated_kill_users(m->pods, m->config.keys->kubelet_dir, volume, message);
}

static bool release_volumes(void *data)
{
	struct machine *m = data;

	return m->replicated == NULL || replicated_release(m->replicated);
}

static void on_shutdown_change(void *data)
{
	struct machine *m = data;

	if (m->replicated != NULL && !shutdown_is_active(m->shutdown))
		replicated_resume(m->replicated);
	on_change(m);
}

/* With WireGuard it is the address of that device, which is known once the node has a podCIDR. */
static void set_replication_address(struct machine *m)
{
	struct ip ip = { 0 };

	if (!is_choice(m->config.keys->pod_network, "wireguard"))
		ip_parse(BYTES_STR(m->config.keys->address), &ip);
	else if (m->pod_ranges[0].ip.len != 0)
		ip = cidr_first(&m->pod_ranges[0]);
	if (m->replicated != NULL && ip.len != 0)
		replicated_set_address(m->replicated, &ip);
}

static void open_replicated(struct machine *m)
{
	const struct machine_config *c = &m->config;

	if (replicated_obstacle(&m->arena, c->tunnel_socket.text[0] != '\0', c->keys->pod_network,
				c->keys->kubelet_dir) != NULL)
		return;
	m->replicated = replicated_open(
		&(struct replicated_config){ .disks = &m->space.disks,
					     .loop = c->loop,
					     .keys = c->keys,
					     .client = c->client,
					     .setup = &m->setup,
					     .nft = network_nft(m->network),
					     .wireguard = network_wireguard(m->network),
					     .is_in_use = is_volume_in_use,
					     .kill_pods = kill_volume_users,
					     .on_change = on_change,
					     .data = m });
	set_replication_address(m);
}

static const struct csi_driver *find_driver(void *data, const char *driver)
{
	struct machine *m = data;

	return m->replicated != NULL && strcmp(driver, REPLICATED_DRIVER) == 0
		       ? replicated_driver(m->replicated)
		       : NULL;
}

static void open_csi(struct machine *m)
{
	const struct machine_config *c = &m->config;
	const char *dir = get_kubelet_dir(c);

	if (dir == NULL)
		return;
	m->csi_plugins =
		csi_plugins_open(&(struct csi_plugins_config){ .loop = c->loop,
							       .client = c->client,
							       .node = c->keys->name,
							       .kubelet = dir,
							       .on_refused = on_driver_refused,
							       .on_other = on_plugin,
							       .on_other_gone = on_plugin_gone,
							       .find_built_in = find_driver,
							       .data = m });
	m->csi_mounts =
		csi_mounts_open(&(struct csi_mounts_config){ .loop = c->loop,
							     .client = c->client,
							     .clock = c->clock,
							     .plugins = m->csi_plugins,
							     .gate = fencing_gate(m->fencer),
							     .selinux = &m->selinux,
							     .node = c->keys->name,
							     .kubelet = dir,
							     .on_change = on_change,
							     .on_attach_limit = on_attach_limit,
							     .data = m });
}

static struct err *open_storage(struct machine *m)
{
	const struct machine_config *c = &m->config;

	TRY(images_open(&(struct images_config){ .loop = c->loop,
						 .keys = c->keys,
						 .client = c->client,
						 .dir = join_path(m, c->keys->dir, "images"),
						 .archives_dir = c->keys->images,
						 .on_refused = on_image_settings_refused,
						 .find_master = find_master,
						 .remover = m->remover },
			on_images_ready, m, &m->images));
	if (m->cri != NULL)
		cri_set_store(m->cri, m->images, images_find_credentials);
	m->images_socket = images_socket_open(m->images, c->keys->dir);
	clock_timer_init(&m->collect, c->clock, on_collect);
	clock_timer_start(&m->collect, IMAGES_COLLECT_MS);
	open_replicated(m);
	open_csi(m);
	m->volumes = volumes_open(&(struct volumes_config){
		.loop = c->loop,
		.client = c->client,
		.allocatable = { .cpu_milli = node_allocatable_cpu_milli(c->facts),
				 .memory_bytes = (int64_t)node_allocatable_memory(c->facts),
				 .ephemeral_bytes = (int64_t)node_allocatable_storage(c->facts) },
		.remover = m->remover,
		.csi = m->csi_mounts,
		.gate = fencing_gate(m->fencer),
		.kubelet = get_kubelet_dir(c),
		.on_warning = on_volume_warning,
		.selinux = &m->selinux,
		.on_change = on_change,
		.data = m });
	open_local_paths(m);
	return NULL;
}

static bool has_pod(void *data, const char *uid)
{
	const struct machine *m = data;

	return m->pods == NULL || agent_pods_has(m->pods, uid);
}

static bool is_unmounting(void *data, const char *pod_uid)
{
	const struct machine *m = data;

	/* An agent that closes leaves the answer to the next one. */
	return m->pods == NULL ||
	       (m->csi_mounts != NULL && csi_mounts_are_unstaging(m->csi_mounts, pod_uid));
}

static void on_fencing_timeout(void *data)
{
	struct machine *m = data;

	m->config.try_other_master(m->config.data);
}

static void open_fencing(struct machine *m)
{
	const struct machine_config *c = &m->config;

	m->fencer = fencing_open(
		&(struct fencing_config){ .loop = c->loop,
					  .keys = c->keys,
					  .client = c->client,
					  .program = join_path(m, c->programs, "tripod-fence"),
					  .has_pod = has_pod,
					  .is_unmounting = is_unmounting,
					  .on_timeout = on_fencing_timeout,
					  .data = m });
}

static const char *pod_log_path(struct machine *m, const char *name)
{
	return m->config.keys->pod_logs != NULL ? join_path(m, m->config.keys->pod_logs, name)
						: NULL;
}

/* Refuses a lower limit that would make the kernel kill running pods, or the agent evict them. */
static struct err *check_pods_fit(struct machine *m, uint64_t limit, uint64_t threshold)
{
	struct runtime_stats now = { 0 };
	scoped_err struct err *e = m->runtime->ops->stats(m->runtime, m->config.keys->cgroup, &now);

	if (e != NULL || limit == 0 || now.pids == 0 ||
	    (now.memory_limit_bytes != 0 && now.memory_limit_bytes <= limit) ||
	    now.memory_needed_bytes + threshold <= limit)
		return NULL;
	return err_new(ERR_CONFLICT, "running pods use more memory than is allocatable; the next "
				     "start of the agent tries again");
}

/*
 * Keeps all pods together out of kubeReserved and systemReserved (kubelet: enforceNodeAllocatable).
 * The limit of memory is the allocatable amount plus the threshold of eviction, which watches it.
 */
static struct err *limit_pods(struct machine *m)
{
	const struct machine_config *c = &m->config;
	const uint64_t total = c->facts->memory_bytes;
	const uint64_t threshold =
		eviction_threshold_amount(&c->keys->eviction.of[EVICTION_MEMORY], total);
	const uint64_t reserved = c->facts->reserved_memory_bytes - threshold;
	const int64_t limit = reserved > 0 && reserved < total ? (int64_t)(total - reserved) : 0;
	const uint64_t shares = oci_cpu_shares(node_allocatable_cpu_milli(c->facts));
	struct runtime *r = m->runtime;

	/* Shares count among siblings, and by default the system's slices are those of /tripod. */
	if (strncmp(c->keys->cgroup, "/tripod/", strlen("/tripod/")) == 0)
		TRY(r->ops->cgroup_set_share(r, "/tripod", shares, NULL));
	TRY(check_pods_fit(m, (uint64_t)limit, threshold));
	return r->ops->cgroup_set_share(r, c->keys->cgroup, shares, &limit);
}

static const char *kubelet_seccomp_dir(struct machine *m)
{
	const char *dir = get_kubelet_dir(&m->config);

	return dir != NULL ? join_path(m, dir, "seccomp") : NULL;
}

static struct err *open_pods(struct machine *m)
{
	const struct machine_config *c = &m->config;
	const struct pods_allocatable allocatable = {
		.cpu_milli = node_allocatable_cpu_milli(c->facts),
		.memory_bytes = (int64_t)node_allocatable_memory(c->facts),
	};
	scoped_err struct err *e = limit_pods(m);

	if (e != NULL)
		log_warn("cannot limit the cgroup of all pods", LOG_ERR(e));
	TRY(devices_manage_cpus(m->devices, &c->keys->devices.cpus));
	return agent_pods_open(
		&(struct pods_config){ .loop = c->loop,
				       .keys = c->keys,
				       .clock = c->clock,
				       .client = c->client,
				       .runtime = m->runtime,
				       .images = m->images,
				       .volumes = m->volumes,
				       .network = network_pods(m->network),
				       .traffic = departures_for_pods(m->departures),
				       .fencer = m->fencer,
				       .devices = devices_for_pods(m->devices),
				       .dir = c->keys->dir,
				       .node_name = c->keys->name,
				       .host_ips = { c->keys->address, c->keys->other_address },
				       .cgroup = c->keys->cgroup,
				       .seccomp_dir = kubelet_seccomp_dir(m),
				       .log_dir = pod_log_path(m, "pods"),
				       .log_links = pod_log_path(m, "containers"),
				       .runtime_name = name_runtime(m),
				       .allocatable = allocatable,
				       .selinux = &m->selinux,
				       .setup = &m->setup,
				       .on_set_aside = on_change,
				       .data = m },
		&m->pods);
}

static struct err *open_server(struct machine *m)
{
	const struct machine_config *c = &m->config;
	struct agent_server_config config = { .loop = c->loop,
					      .keys = c->keys,
					      .tls = c->server_tls,
					      .tunnel_socket = c->tunnel_socket,
					      .network = m->network,
					      .test_pod = m->test_pod,
					      .traffic = find_traffic(m),
					      .file = c->file,
					      .cgroup = c->keys->cgroup,
					      .client = c->client,
					      .pods = m->pods,
					      .runtime = m->runtime,
					      .volumes = m->volumes,
					      .images = m->images,
					      .local_paths = m->local_paths,
					      .disks = &m->space.disks,
					      .counter = m->counter,
					      .node_name = c->keys->name,
					      .dir = c->keys->dir };
	struct agent_port_config port = { .loop = config.loop,
					  .setup = &m->setup,
					  .tls = config.tls,
					  .drain_ms = (uint64_t)LIMIT_STREAM_CLOSE_MS };

	TRY(address_from_host(c->keys->address, (uint16_t)c->keys->port, &port.address));
	TRY(agent_server_open(&config, &m->server));
	port.server = m->server;
	return agent_port_open(&port, &m->port);
}

static void open_eviction(struct machine *m)
{
	const struct machine_config *c = &m->config;

	m->images_dir = join_path(m, c->keys->dir, "images");
	m->logs_dir = pod_log_path(m, "pods") ?: join_path(m, c->keys->dir, "logs");
	machine_measure_space(m);
	m->eviction =
		eviction_open(&(struct eviction_config){ .space = &m->space,
							 .measure_space = machine_measure_space,
							 .keys = c->keys,
							 .clock = c->clock,
							 .client = c->client,
							 .pods = m->pods,
							 .volumes = m->volumes,
							 .images = m->images,
							 .runtime = m->runtime,
							 .counter = m->counter,
							 .on_change = on_change,
							 .data = m });
}

static struct err *open_all(struct machine *m)
{
	setup_init(&m->setup, on_change, m);
	m->counter = worker_new(m->config.loop, "count");
	m->remover = worker_new(m->config.loop, "remove");
	m->selinux = selinux_host_policy(&m->arena);
	m->selinux.mounts_all = m->config.keys->confine.selinux_mount;
	TRY(open_runtime(m));
	TRY(open_network(m));
	open_bgp(m);
	open_ingress(m);
	open_departures(m);
	open_fencing(m);
	open_devices(m);
	TRY(open_storage(m));
	TRY(open_pods(m));
	devices_set_pods(m->devices, m->pods);
	m->static_pods = static_pods_open(
		&(struct static_pods_config){ .loop = m->config.loop,
					      .keys = m->config.keys,
					      .client = m->config.client,
					      .pods = m->pods,
					      .validate = m->config.validate_pod });
	m->test_pod = test_pod_open(m->pods, m->network);
	open_eviction(m);
	m->shutdown = shutdown_open(&(struct shutdown_config){ .loop = m->config.loop,
							       .pods = m->pods,
							       .static_pods = m->static_pods,
							       .keys = m->config.keys,
							       .on_change = on_shutdown_change,
							       .release_volumes = release_volumes,
							       .data = m });
	m->usage = node_usage_open(&(struct node_usage_config){ .loop = m->config.loop,
								.clock = m->config.clock,
								.pods = m->pods,
								.runtime = m->runtime,
								.traffic = find_traffic(m),
								.send = m->config.send_usage,
								.data = m->config.data });
	return open_server(m);
}

static void close_next(struct machine *m);

static void on_closed(void *data)
{
	close_next(data);
}

static void finish_close(struct machine *m)
{
	const struct closing closing = m->closing;

	if (m->runtime != NULL)
		m->runtime->ops->free(m->runtime);
	setup_deinit(&m->setup);
	worker_free(m->counter);
	worker_free(m->remover);
	arena_deinit(&m->arena);
	arena_deinit(&m->state);
	free(m);
	closing_end(closing);
}

/* Only after the subsystems, which start their standbys when they close. */
static void leave_unit(struct machine *m)
{
	scoped_free char *monitors = mem_printf("%s/" MONITORS_CGROUP, m->config.keys->cgroup);
	scoped_err struct err *e = m->runtime->ops->leave_unit(m->runtime, monitors);

	if (e != NULL)
		log_warn("cannot move monitors out of the agent's unit", LOG_ERR(e));
}

/* Begins to close a subsystem that is open, and returns from the calling function. */
#define CLOSE_IF_OPEN(m, member, close_fn)                                                         \
	do {                                                                                       \
		__typeof__((m)->member) part = (m)->member;                                        \
		(m)->member = NULL;                                                                \
		if (part != NULL) {                                                                \
			close_fn(part, on_closed, (m));                                            \
			return;                                                                    \
		}                                                                                  \
	} while (0)

/* Closes the subsystem that was opened last; on_closed continues with the next. */
static void close_next(struct machine *m)
{
	CLOSE_IF_OPEN(m, port, agent_port_close);
	CLOSE_IF_OPEN(m, server, agent_server_close);
	CLOSE_IF_OPEN(m, usage, node_usage_close);
	CLOSE_IF_OPEN(m, shutdown, shutdown_close);
	CLOSE_IF_OPEN(m, eviction, eviction_close);
	CLOSE_IF_OPEN(m, test_pod, test_pod_close);
	CLOSE_IF_OPEN(m, static_pods, static_pods_close);
	CLOSE_IF_OPEN(m, pods, agent_pods_close);
	departures_free(m->departures);
	m->departures = NULL;
	CLOSE_IF_OPEN(m, local_paths, local_paths_close);
	CLOSE_IF_OPEN(m, volumes, volumes_close);
	CLOSE_IF_OPEN(m, csi_mounts, csi_mounts_close);
	CLOSE_IF_OPEN(m, csi_plugins, csi_plugins_close);
	CLOSE_IF_OPEN(m, replicated, replicated_close);
	CLOSE_IF_OPEN(m, devices, devices_close);
	CLOSE_IF_OPEN(m, images_socket, images_socket_close);
	CLOSE_IF_OPEN(m, images, images_close);
	CLOSE_IF_OPEN(m, fencer, fencing_close);
	CLOSE_IF_OPEN(m, ingress, ingress_close);
	CLOSE_IF_OPEN(m, meter, traffic_meter_close);
	CLOSE_IF_OPEN(m, bgp, bgp_close);
	CLOSE_IF_OPEN(m, network, network_close);
	if (m->runtime != NULL)
		leave_unit(m);
	if (m->cri != NULL)
		m->runtime = NULL;
	CLOSE_IF_OPEN(m, cri, cri_close);
	finish_close(m);
}

struct err *machine_open(const struct machine_config *config, struct machine **ret)
{
	struct machine *m = NEW(struct machine);

	m->config = *config;
	flex_set_stopping(false);
	*ret = m;
	return open_all(m);
}

void machine_quiesce(struct machine *m, void (*done)(void *data), void *data)
{
	shutdown_quiesce(m->shutdown, done, data);
}

void machine_close(struct machine *m, void (*closed)(void *data), void *data)
{
	closing_begin(&m->closing, closed, data);
	flex_set_stopping(true);
	if (m->devices != NULL)
		devices_set_pods(m->devices, NULL);
	if (m->images != NULL)
		clock_timer_stop(&m->collect);
	if (m->replicated != NULL)
		replicated_quiesce(m->replicated,
				   m->shutdown != NULL && shutdown_is_active(m->shutdown),
				   on_closed, m);
	else
		close_next(m);
}

/* ---- Events and state ---- */

void machine_event(struct machine *m, const struct client_event *event)
{
	scoped_arena a = { 0 };
	struct metadata meta;
	struct err *e;

	if (static_pods_event(m->static_pods, event))
		return;
	switch (event->type) {
	case CLIENT_RESET:
		agent_pods_begin_sync(m->pods);
		break;
	case CLIENT_PUT:
		agent_pods_set(m->pods, event->object);
		break;
	case CLIENT_DELETE:
		e = metadata_read(&a, event->object, &meta);
		if (e != NULL || meta.uid.len == 0) {
			log_error("cannot read the uid of a deleted pod",
				  LOG_STR("name", event->name));
			err_free(e);
			break;
		}
		agent_pods_remove(m->pods, arena_text(&a, meta.uid));
		break;
	case CLIENT_SYNCED:
		agent_pods_synced(m->pods);
		if (m->csi_mounts != NULL)
			csi_orphans_unmount(m->csi_mounts, has_pod, m);
		break;
	case CLIENT_PROGRESS:
		break;
	}
}

void machine_receive_barrier(struct machine *m, int64_t wanted, int64_t applied)
{
	if (m->departures != NULL)
		departures_receive(m->departures, wanted, applied);
}

void machine_reconfigure(struct machine *m, const struct config_agent *keys)
{
	const bool collects_now = !image_collection_is_same(m->config.keys, keys);

	m->config.keys = keys;
	m->selinux.mounts_all = keys->confine.selinux_mount;
	network_reconfigure(m->network, keys);
	images_reconfigure(m->images, keys);
	if (m->cri != NULL)
		cri_reconfigure(m->cri, keys);
	agent_pods_reconfigure(m->pods, keys);
	shutdown_reconfigure(m->shutdown, keys);
	agent_server_reconfigure(m->server, keys);
	if (collects_now)
		clock_timer_start(&m->collect, 0);
}

void machine_renew_tokens(struct machine *m)
{
	volumes_renew_tokens(m->volumes);
}

void machine_set_node(struct machine *m, const struct value *node)
{
	preflight_read_pod_ranges(node, m->pod_ranges);
	set_replication_address(m);
	bgp_set_node(m->bgp, node);
	volumes_set_node(m->volumes, node);
	if (m->csi_plugins != NULL)
		csi_plugins_set_node(m->csi_plugins, node);
	devices_set_node(m->devices, node);
	agent_pods_set_node(m->pods, node);
	static_pods_set_node(m->static_pods, node);
}

const char *machine_runtime_version(const struct machine *m)
{
	return m->runtime->version;
}

void machine_set_virtual_ips(struct machine *m, const char *ip, const char *other)
{
	network_set_virtual_ips(m->network, ip, other);
}

void machine_set_connected(struct machine *m, bool has_master)
{
	network_set_connected(m->network, has_master);
}

size_t machine_pods(const struct machine *m)
{
	return agent_pods_count(m->pods);
}

bool machine_is_dns_endpoint(const struct machine *m)
{
	return network_dns_endpoint(m->network) != NULL;
}

bool machine_encrypts_copies(const struct machine *m)
{
	return m->replicated != NULL && replicated_has_wireguard(m->replicated);
}

bool machine_replicates(const struct machine *m)
{
	return m->replicated != NULL;
}

bool machine_serves_ingress(const struct machine *m)
{
	return m->ingress != NULL;
}
