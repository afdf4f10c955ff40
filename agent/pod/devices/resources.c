/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: device plugins, one for each extended resource.
 *
 *   Register -> REGISTERED -> CONNECTING: GetDevicePluginOptions, ListAndWatch -> LISTED
 *   the stream ends -> LOST -> five minutes -> WITHDRAWN
 *
 * A new registration replaces the plugin in every state.
 */
#define LOG_COMPONENT "devices"
#include "agent/pod/devices/devices_impl.h"
#include "agent/pod/pod.h"
#include "api/machinery/text_format.h"
#include "base/log.h"

#define OPTIONS_MS       10000
#define CONNECT_ATTEMPTS 10 /* Some plugins register before they listen. */
#define CONNECT_RETRY_MS 1000
#define ANNOUNCE_MS      200 /* Lists that follow each other within this time are reported once. */
#define WITHDRAW_MS      300000 /* kubelet's endpointStopGracePeriod. */
#define ID_MAX_LEN       1024

struct resource *resource_find(const struct devices *d, struct bytes name)
{
	LIST_FOR(l, &d->resources) {
		if (bytes_eq_str(name, RESOURCE_OF(l)->name))
			return RESOURCE_OF(l);
	}
	return NULL;
}

bool resource_is_healthy(const struct resource *r, struct bytes id)
{
	const Plugin__Device *device = map_get(&r->by_id, id);

	return r->state == RESOURCE_LISTED && device != NULL &&
	       strcmp(device->health, "Healthy") == 0;
}

static void announce_change(struct devices *d)
{
	d->config.on_capacity(d->config.data);
	devices_health_changed(d);
	devices_retry(d);
}

static void lose_plugin(struct resource *r, const char *why)
{
	scoped_free char *message = mem_printf("device plugin of %s: %.900s", r->name, why);

	log_warn("lost a device plugin", LOG_STR("resource", r->name), LOG_STR("error", why));
	if (r->d->pods != NULL)
		agent_pods_warn(r->d->pods, NULL, "DevicePluginLost", message);
	r->state = RESOURCE_LOST;
	if (r->busy)
		csi_call_cancel(&r->call);
	loop_timer_start(&r->timer, WITHDRAW_MS);
	announce_change(r->d);
}

/* ---- Calls ---- */

static void begin_call(struct resource *r)
{
	const Plugin__Empty request = PLUGIN__EMPTY__INIT;

	r->busy = true;
	closing_hold(&r->d->closing);
	r->call.socket = r->endpoint;
	csi_call_start(r->d->config.loop, &r->d->calls, &r->call, &request.base);
}

static bool is_connected(const struct resource *r)
{
	return r->state == RESOURCE_CONNECTING || r->state == RESOURCE_LISTED;
}

/* False: its result no longer matters. */
static bool end_call(struct resource *r)
{
	r->busy = false;
	if (r->state == RESOURCE_REGISTERED)
		loop_timer_start(&r->timer, 0);
	return devices_end_operation(r->d) && is_connected(r);
}

static void clear_devices(struct resource *r)
{
	map_deinit(&r->by_id);
	r->by_id = (struct map){ 0 };
	r->count = 0;
	arena_reset(&r->arena);
}

static struct err *read_devices(struct resource *r, struct bytes message)
{
	const Plugin__Devices *list =
		message_unpack(&r->arena, &plugin__devices__descriptor, message);

	if (list == NULL)
		return err_new(ERR_PROTOCOL, "malformed list of devices");
	if (list->n_devices > LIMIT_PLUGIN_DEVICES)
		return err_new(ERR_TOO_LARGE, "more than %d devices", (int)LIMIT_PLUGIN_DEVICES);
	r->devices = list->devices;
	for (size_t i = 0; i < list->n_devices; i++) {
		Plugin__Device *device = list->devices[i];

		if (device->id[0] == '\0' || strlen(device->id) > ID_MAX_LEN)
			return err_new(ERR_INVALID, "the id of a device must have 1 to %d bytes",
				       ID_MAX_LEN);
		if (map_set(&r->by_id, BYTES_STR(device->id), device) == NULL)
			r->devices[r->count++] = device;
	}
	return NULL;
}

static void on_list(struct csi_call *call, struct bytes message)
{
	struct resource *r = container_of(call, struct resource, call);
	scoped_err struct err *e = NULL;

	if (!is_connected(r))
		return;
	clear_devices(r);
	e = read_devices(r, message);
	if (e != NULL) {
		clear_devices(r);
		lose_plugin(r, e->message);
		return;
	}
	r->state = RESOURCE_LISTED;
	if (!loop_timer_active(&r->timer))
		loop_timer_start(&r->timer, ANNOUNCE_MS);
}

static void on_list_end(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct resource *r = container_of(call, struct resource, call);

	(void)answer;
	if (end_call(r))
		lose_plugin(r, e != NULL ? e->message : "it has ended ListAndWatch");
}

static void on_options(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct resource *r = container_of(call, struct resource, call);
	scoped_arena a = { 0 };
	const Plugin__Options *options = message_unpack(&a, &plugin__options__descriptor, answer);

	if (!end_call(r))
		return;
	if (e != NULL && e->code == ERR_UNAVAILABLE && ++r->attempts < CONNECT_ATTEMPTS) {
		r->state = RESOURCE_REGISTERED;
		loop_timer_start(&r->timer, CONNECT_RETRY_MS);
	} else if (e != NULL || options == NULL) {
		lose_plugin(r, e != NULL ? e->message : "malformed options");
	} else {
		r->pre_start = options->pre_start;
		r->has_preferences = options->has_preferences;
		r->call = (struct csi_call){ .method = "/v1beta1.DevicePlugin/ListAndWatch",
					     .on_message = on_list,
					     .done = on_list_end };
		begin_call(r);
	}
}

static void on_timer(struct loop_timer *timer)
{
	struct resource *r = container_of(timer, struct resource, timer);

	if (r->d->closing.has_begun)
		return;
	if (r->state != RESOURCE_REGISTERED) {
		if (r->state == RESOURCE_LOST) {
			r->state = RESOURCE_WITHDRAWN;
			clear_devices(r);
		}
		announce_change(r->d);
	} else if (r->busy) {
		csi_call_cancel(&r->call);
	} else {
		r->state = RESOURCE_CONNECTING;
		r->call =
			(struct csi_call){ .method = "/v1beta1.DevicePlugin/GetDevicePluginOptions",
					   .timeout_ms = OPTIONS_MS,
					   .done = on_options };
		begin_call(r);
	}
}

/* ---- Registration ---- */

struct resource *resource_add(struct devices *d, const char *name)
{
	struct resource *r = NEW(struct resource);

	r->d = d;
	r->name = mem_strdup(name);
	r->socket = mem_strdup("");
	r->state = RESOURCE_LOST;
	list_push_back(&d->resources, &r->link);
	loop_timer_init(&r->timer, d->config.loop, on_timer);
	loop_timer_start(&r->timer, WITHDRAW_MS);
	return r;
}

void resource_free(struct resource *r)
{
	list_remove(&r->link);
	loop_timer_stop(&r->timer);
	map_deinit(&r->by_id);
	arena_deinit(&r->arena);
	free(r->name);
	free(r->endpoint);
	free(r->socket);
	free(r);
}

/* Kubernetes' IsExtendedResourceName. With another name the API would refuse the Node's status. */
static bool is_extended_resource(const char *name)
{
	scoped_free char *in_quota = mem_printf("requests.%s", name);

	return strchr(name, '/') != NULL && strstr(name, "kubernetes.io/") == NULL &&
	       !bytes_has_prefix(BYTES_STR(name), BYTES_STR("requests.")) &&
	       format_ok(FORMAT_LABEL_KEY, BYTES_STR(in_quota));
}

struct err *resources_register(struct devices *d, const struct plugin_info *info)
{
	struct resource *r = resource_find(d, BYTES_STR(info->name));
	bool supported = false;
	size_t count = 0;

	for (size_t i = 0; i < info->version_count; i++)
		supported |= strcmp(info->versions[i], "v1beta1") == 0;
	if (!supported)
		return err_new(ERR_INVALID,
			       "only version v1beta1 of the device plugin API is supported");
	if (!is_extended_resource(info->name))
		return err_new(ERR_INVALID, "\"%.320s\" is not a name of an extended resource",
			       info->name);
	LIST_FOR(l, &d->resources) {
		count++;
	}
	if (r == NULL && count >= LIMIT_NODE_DEVICE_PLUGINS)
		return err_new(ERR_TOO_LARGE, "the node has %zu device plugins already", count);
	if (r == NULL) {
		r = resource_add(d, info->name);
		devices_save_names(d);
	}
	free(r->endpoint);
	free(r->socket);
	r->endpoint = mem_strdup(info->endpoint);
	r->socket = mem_strdup(info->socket);
	r->state = RESOURCE_REGISTERED;
	r->attempts = 0;
	loop_timer_start(&r->timer, 0);
	log_info("registered a device plugin", LOG_STR("resource", r->name));
	return NULL;
}

void resources_deregister(struct devices *d, const char *socket)
{
	LIST_FOR(l, &d->resources) {
		if (is_connected(RESOURCE_OF(l)) && strcmp(RESOURCE_OF(l)->socket, socket) == 0)
			lose_plugin(RESOURCE_OF(l), "its socket was removed");
	}
}

static void on_register(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Plugin__Registration *request = (const Plugin__Registration *)message;
	const Plugin__Empty response = PLUGIN__EMPTY__INIT;
	struct devices *d = call->user;
	const struct plugin_info info = {
		.socket = "",
		.name = request->resource,
		.endpoint = arena_printf(call->arena, "%s/device-plugins/%s", d->config.kubelet,
					 request->endpoint),
		.versions = &request->version,
		.version_count = 1,
	};
	struct err *e = strstr(request->endpoint, "../") != NULL
				? err_new(ERR_INVALID,
					  "the endpoint must be in the directory of kubelet.sock")
				: resources_register(d, &info);

	if (e != NULL)
		grpc_finish(call, e);
	else
		grpc_reply(call, &response.base);
}

static const struct grpc_method register_method = {
	.path = "/v1beta1.Registration/Register",
	.request = &plugin__registration__descriptor,
	.response = &plugin__empty__descriptor,
	.on_message = on_register,
};
const struct grpc_service resources_registration = { .name = "v1beta1.Registration",
						     .methods = &register_method,
						     .method_count = 1 };

/* ---- The Node ---- */

const struct value *devices_capacity(struct devices *d, struct arena *a)
{
	struct value *status = ARENA_NEW(a, struct value);

	*status = value_object();
	LIST_FOR(l, &d->resources) {
		const struct resource *r = RESOURCE_OF(l);
		const char *name = arena_strdup(a, r->name);
		size_t healthy = 0;

		for (size_t i = 0; i < r->count; i++)
			healthy += resource_is_healthy(r, BYTES_STR(r->devices[i]->id));
		value_set_str(a, value_need_object(a, status, "capacity"), name,
			      arena_printf(a, "%zu", r->count));
		value_set_str(a, value_need_object(a, status, "allocatable"), name,
			      arena_printf(a, "%zu", healthy));
	}
	return status;
}

void devices_set_node(struct devices *d, const struct value *node)
{
	LIST_FOR_SAFE(l, &d->resources) {
		struct resource *r = RESOURCE_OF(l);

		if (r->state == RESOURCE_WITHDRAWN && !r->busy &&
		    value_is(value_get(value_path(node, "status.capacity"), r->name), "0")) {
			resource_free(r);
			devices_save_names(d);
		}
	}
}
