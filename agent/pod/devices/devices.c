/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: opens and closes the parts of this module, and answers the pods. [fields: unchecked] */
#define LOG_COMPONENT "devices"
#include "agent/pod/devices/devices_impl.h"
#include "agent/pod/pod.h"
#include "api/machinery/metadata.h"
#include "base/os/file.h"
#include "base/log.h"

#define NAMES_BYTES_MAX ((size_t)1024 * 1024)

static void finish_close(struct devices *d)
{
	const struct closing closing = d->closing;

	LIST_FOR_SAFE(l, &d->holders) {
		holder_free(HOLDER_OF(l));
	}
	LIST_FOR_SAFE(l, &d->resources) {
		resource_free(RESOURCE_OF(l));
	}
	LIST_FOR_SAFE(l, &d->drivers) {
		driver_free(DRIVER_OF(l));
	}
	cpusets_free(d->cpusets);
	free(d);
	closing_end(closing);
}

static void on_later(struct loop_later *later)
{
	struct devices *d = container_of(later, struct devices, later);

	if (d->pods != NULL) {
		LIST_FOR_SAFE(l, &d->holders) {
			holder_tick(HOLDER_OF(l));
		}
	} else if (closing_is_due(&d->closing)) {
		finish_close(d);
	}
}

void devices_tick_soon(struct devices *d)
{
	loop_later(d->config.loop, &d->later, on_later);
}

bool devices_end_operation(struct devices *d)
{
	closing_release(&d->closing);
	devices_tick_soon(d);
	return !d->closing.has_begun;
}

void devices_retry(struct devices *d)
{
	LIST_FOR(l, &d->holders) {
		loop_timer_stop(&HOLDER_OF(l)->retry);
	}
	devices_tick_soon(d);
}

void devices_health_changed(struct devices *d)
{
	if (d->pods == NULL)
		return;
	LIST_FOR(l, &d->holders) {
		agent_pods_wake(d->pods, HOLDER_OF(l)->uid);
	}
}

/* ---- Plugins ---- */

/* One name a line; only those of resources have a slash. */
void devices_save_names(struct devices *d)
{
	scoped_free char *path = mem_printf("%s/plugins", d->config.dir);
	scoped_err struct err *e = dir_make(d->config.dir, 0700);
	scoped_buf text = { 0 };

	LIST_FOR(l, &d->resources) {
		buf_printf(&text, "%s\n", RESOURCE_OF(l)->name);
	}
	LIST_FOR(l, &d->drivers) {
		buf_printf(&text, "%s\n", DRIVER_OF(l)->name);
	}
	if (e == NULL)
		e = file_replace(path, buf_bytes(&text), 0600);
	if (e != NULL)
		log_warn("cannot save the names of plugins", LOG_ERR(e));
}

static void load_names(struct devices *d)
{
	scoped_arena a = { 0 };
	const char *path = arena_printf(&a, "%s/plugins", d->config.dir);
	char *rest = arena_strdup(&a, file_read_text(&a, path, NAMES_BYTES_MAX));
	const char *name;

	while ((name = strsep(&rest, "\n")) != NULL) {
		if (strchr(name, '/') != NULL)
			resource_add(d, name);
		else if (name[0] != '\0')
			driver_add(d, name);
	}
}

struct err *devices_register(struct devices *d, const struct plugin_info *info)
{
	devices_deregister(d, info->socket);
	if (strcmp(info->type, "DRAPlugin") == 0)
		return drivers_register(d, info);
	if (strcmp(info->type, "DevicePlugin") == 0)
		return resources_register(d, info);
	return err_new(ERR_UNIMPLEMENTED, "unknown type of plugin \"%.64s\"", info->type);
}

void devices_deregister(struct devices *d, const char *socket)
{
	drivers_deregister(d, socket);
	resources_deregister(d, socket);
}

/* ---- struct pod_devices_ops ---- */

static struct devices *devices_of(struct pod_devices *base)
{
	return container_of(base, struct devices, base);
}

static bool acquire_all(struct pod_devices *base, const struct value *pod, bool has_sandbox)
{
	cpusets_update_soon(devices_of(base));
	return holder_acquire(devices_of(base), pod, has_sandbox);
}

static void release_all(struct pod_devices *base, const char *uid)
{
	struct holder *h = holder_find(devices_of(base), BYTES_STR(uid));

	if (h != NULL)
		holder_release(h);
}

static bool has_claims(struct pod_devices *base, const char *uid)
{
	const struct holder *h = holder_find(devices_of(base), BYTES_STR(uid));

	return h != NULL && value_count(value_get(&h->record, "claims")) > 0;
}

static bool has_cpus(struct pod_devices *base, const char *uid, const char *container)
{
	const struct holder *h = holder_find(devices_of(base), BYTES_STR(uid));
	const struct value *cpus = h != NULL ? value_get(&h->record, "cpus") : NULL;

	return base->static_cpus &&
	       !value_empty(container != NULL ? value_get(cpus, container) : cpus);
}

static bool may_start(struct pod_devices *base, const char *uid, const char *container)
{
	struct holder *h = holder_find(devices_of(base), BYTES_STR(uid));

	return h == NULL || allocate_may_start(h, container);
}

static void get_grant(struct pod_devices *base, const struct value *pod,
		      const struct value *container, struct arena *a, struct container_grant *ret)
{
	const struct holder *h = holder_find(devices_of(base), metadata_uid_bytes(pod));

	if (h != NULL)
		grant_devices(h, pod, container, a, ret);
	cpusets_grant(devices_of(base), h, value_get_cstr(a, container, "name"), a, &ret->oci);
}

static struct err *resolve_grant(struct pod_devices *base, struct arena *a, struct oci_grant *grant)
{
	return cdi_resolve(a, &devices_of(base)->config.cdi, &grant->cdi_devices, &grant->edits);
}

static struct value get_health(struct pod_devices *base, const struct value *pod,
			       const struct value *container, struct arena *a)
{
	const struct holder *h = holder_find(devices_of(base), metadata_uid_bytes(pod));

	if (h == NULL || sm_state(&h->sm) == HOLDER_RELEASING)
		return value_null();
	return grant_health(h, pod, container, a);
}

struct pod_devices *devices_for_pods(struct devices *d)
{
	return &d->base;
}

/* ---- Open and close ---- */

struct devices *devices_open(const struct devices_config *config)
{
	static const struct pod_devices_ops ops = {
		.acquire = acquire_all,
		.release = release_all,
		.has_claims = has_claims,
		.has_cpus = has_cpus,
		.pre_start = may_start,
		.grant = get_grant,
		.resolve = resolve_grant,
		.health = get_health,
		.pods_changed = pods_api_changed,
	};
	static const char *const cdi_dirs[] = { "/etc/cdi", "/var/run/cdi" };
	struct devices *d = NEW(struct devices);

	d->base = (struct pod_devices){ .ops = &ops };
	d->config = *config;
	if (config->cdi.dir_count == 0) {
		d->config.cdi.dirs = cdi_dirs;
		d->config.cdi.dir_count = ARRAY_SIZE(cdi_dirs);
	}
	list_init(&d->holders);
	list_init(&d->resources);
	list_init(&d->drivers);
	list_init(&d->pods_watches);
	list_init(&d->calls);
	load_names(d);
	holders_load(d);
	if (config->kubelet != NULL) {
		kubelet_socket_open(&d->registration, d, "device-plugins", "kubelet.sock",
				    &resources_registration);
		kubelet_socket_open(&d->lister, d, "pod-resources", "kubelet.sock",
				    &pod_resources_service);
		kubelet_socket_open(&d->pods_api, d, "pods-api", "pods-api.sock",
				    &pods_api_service);
	}
	return d;
}

void devices_set_pods(struct devices *d, struct pods *pods)
{
	d->pods = pods;
	if (pods == NULL)
		return;
	LIST_FOR(l, &d->holders) {
		if (!agent_pods_has(pods, HOLDER_OF(l)->uid))
			holder_release(HOLDER_OF(l));
	}
}

void devices_close(struct devices *d, void (*closed)(void *data), void *data)
{
	closing_begin(&d->closing, closed, data);
	kubelet_socket_close(&d->registration);
	kubelet_socket_close(&d->lister);
	kubelet_socket_close(&d->pods_api);
	csi_calls_cancel(&d->calls);
	devices_tick_soon(d);
}
