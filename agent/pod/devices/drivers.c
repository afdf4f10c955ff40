/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the DRA drivers of this node.
 *
 * During a rolling update a driver has several instances; calls go to the newest that is reachable.
 * The stream of device health also shows whether an instance is: one without that service answers
 * UNIMPLEMENTED. When none has been for 30 s, the driver's ResourceSlices of this node are deleted,
 * so that no more pods are scheduled for its devices.
 */
#include <ctype.h>

#define LOG_COMPONENT "devices"
#include "agent/pod/devices/devices_impl.h"
#include "base/log.h"
#include "proto/out/kubelet/dra.pb-c.h"

#define TICK_MS      1000
#define WATCH_MS     5000
#define WIPE_MS      30000 /* kubelet's defaultWipingDelay. */
#define HEALTH_S     30    /* How long a report is valid, unless it says so itself. */
#define MESSAGE_MAX  1024  /* Of v1.ResourceHealth. */
#define NAME_MAX_LEN 63
#define KEY_MAX_LEN  (253 + 1 + 63)

enum instance_state { REACHABLE, UNREACHABLE, DEREGISTERED };

struct instance {
	struct driver *driver;
	struct list link;
	enum instance_state state;
	char *socket, *endpoint;
	const char *service, *health_method;
	struct csi_call watch;
	bool watching;
	uint64_t watch_ms; /* When to watch again. */
};
#define INSTANCE_OF(l) container_of(l, struct instance, link)

struct health {
	char *key, *message;
	Dra__Health__State state;
	const struct instance *source;
	uint64_t until_ms;
};

static uint64_t now_ms(const struct driver *v)
{
	return loop_now_ms(v->d->config.loop);
}

static struct driver *find_driver(const struct devices *d, const char *name)
{
	LIST_FOR(l, &d->drivers) {
		if (strcmp(DRIVER_OF(l)->name, name) == 0)
			return DRIVER_OF(l);
	}
	return NULL;
}

static const struct instance *find_instance(const struct driver *v, enum instance_state state)
{
	LIST_FOR(l, &v->instances) {
		if (INSTANCE_OF(l)->state == state)
			return INSTANCE_OF(l);
	}
	return NULL;
}

struct err *driver_endpoint(struct devices *d, const char *name, const char **ret_socket,
			    const char **ret_service)
{
	const struct driver *v = find_driver(d, name);
	const struct instance *i = NULL;

	if (v != NULL)
		i = find_instance(v, REACHABLE) ?: find_instance(v, UNREACHABLE);
	if (i == NULL)
		return err_new(ERR_UNAVAILABLE, "DRA driver %s is not registered", name);
	*ret_socket = i->endpoint;
	*ret_service = i->service;
	return NULL;
}

/* ---- Health (KEP-4680) ---- */

void driver_health(struct devices *d, const char *name, const char *device, struct arena *a,
		   struct value *to)
{
	const struct driver *v = find_driver(d, name);
	const struct health *h = v != NULL ? map_get(&v->health, BYTES_STR(device)) : NULL;

	if (h != NULL && h->state == DRA__HEALTH__STATE__HEALTHY)
		value_set_str(a, to, "health", "Healthy");
	else if (h != NULL && h->state == DRA__HEALTH__STATE__UNHEALTHY)
		value_set_str(a, to, "health", "Unhealthy");
	else
		value_set_str(a, to, "health", "Unknown");
	if (h != NULL && h->message[0] != '\0')
		value_set_str(a, to, "message", h->message);
}

/* Forgets the reports that have expired, and those of `source`. */
static void forget_health(struct driver *v, const struct instance *source)
{
	struct bytes key;
	size_t pos = 0;
	void *entry;

	while (map_next(&v->health, &pos, &key, &entry)) {
		struct health *h = entry;

		if (h->source != source && h->until_ms > now_ms(v))
			continue;
		map_remove(&v->health, key);
		free(h->key);
		free(h->message);
		free(h);
		v->health_changed = true;
	}
}

static char *shorten_message(const char *text)
{
	int len = MESSAGE_MAX - (int)strlen("...");

	if (strlen(text) <= MESSAGE_MAX)
		return mem_strdup(text);
	while (len > 0 && (text[len] & 0xc0) == 0x80) /* Inside a character. */
		len--;
	return mem_printf("%.*s...", len, text);
}

static void set_health(const struct instance *i, const Dra__Health *report)
{
	struct driver *v = i->driver;
	scoped_free char *key = mem_printf("%s/%s", report->device->pool, report->device->name);
	const int64_t seconds = report->timeout_seconds > 0 ? report->timeout_seconds : HEALTH_S;
	struct health *h = map_get(&v->health, BYTES_STR(key));
	scoped_free char *before = NULL;

	if (h == NULL && (v->health.count >= LIMIT_PLUGIN_DEVICES || strlen(key) > KEY_MAX_LEN))
		return;
	if (h == NULL) {
		h = NEW(struct health);
		h->key = mem_strdup(key);
		map_set(&v->health, BYTES_STR(h->key), h);
	}
	before = h->message;
	h->message = shorten_message(report->message);
	v->health_changed |= h->state != report->state || strcmp(before ?: "", h->message) != 0;
	h->state = report->state;
	h->source = i;
	h->until_ms = now_ms(v) + (uint64_t)min(seconds, (int64_t)INT32_MAX) * 1000;
}

static void on_health(struct csi_call *call, struct bytes message)
{
	scoped_arena a = { 0 };
	const Dra__HealthReport *r = message_unpack(&a, &dra__health_report__descriptor, message);

	for (size_t k = 0; r != NULL && k < r->n_devices; k++)
		if (r->devices[k]->device != NULL)
			set_health(container_of(call, struct instance, watch), r->devices[k]);
}

static void on_watch_end(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct instance *i = container_of(call, struct instance, watch);

	(void)answer;
	i->watching = false;
	i->watch_ms = now_ms(i->driver) + WATCH_MS;
	if (i->state != DEREGISTERED)
		i->state = e == NULL || e->code != ERR_UNAVAILABLE ? REACHABLE : UNREACHABLE;
	forget_health(i->driver, i);
	devices_end_operation(i->driver->d);
}

static void watch_instance(struct instance *i)
{
	const Dra__HealthRequest request = DRA__HEALTH_REQUEST__INIT;
	struct devices *d = i->driver->d;

	i->watching = true;
	i->watch = (struct csi_call){ .socket = i->endpoint,
				      .method = i->health_method,
				      .on_message = on_health,
				      .done = on_watch_end };
	closing_hold(&d->closing);
	csi_call_start(d->config.loop, &d->calls, &i->watch, &request.base);
}

/* ---- ResourceSlices ---- */

static void on_wiped(struct client_call *call, const struct client_answer *answer)
{
	struct driver *v = container_of(call, struct driver, wipe);
	struct devices *d = v->d;

	free(v->wipe_query);
	v->wipe_query = NULL;
	v->seen_ms = now_ms(v); /* The next attempt is after the same delay. */
	if (!devices_end_operation(d))
		return;
	if (answer->err != NULL) {
		log_warn("cannot delete the ResourceSlices of a DRA driver",
			 LOG_STR("driver", v->name), LOG_ERR(answer->err));
	} else if (list_empty(&v->instances)) {
		driver_free(v);
		devices_save_names(d);
	}
}

static void wipe_slices(struct driver *v)
{
	v->wipe_query = mem_printf("fieldSelector=spec.nodeName%%3D%s,spec.driver%%3D%s",
				   v->d->config.node, v->name);
	v->wipe = (struct client_call){
		.verb = "deletecollection",
		.target = { .group = "resource.k8s.io",
			    .version = "v1",
			    .resource = "resourceslices",
			    .ns = "",
			    .name = "",
			    .subresource = "" },
		.query = v->wipe_query,
		.done = on_wiped,
	};
	closing_hold(&v->d->closing);
	client_call(v->d->config.client, &v->wipe);
}

/* ---- Registration ---- */

static void free_instance(struct instance *i)
{
	list_remove(&i->link);
	free(i->socket);
	free(i->endpoint);
	free(i);
}

static void tick_instance(struct instance *i)
{
	if (i->watching) {
		if (i->state == UNREACHABLE) /* A refusal would have come before this tick. */
			i->state = REACHABLE;
	} else if (i->state == DEREGISTERED) {
		free_instance(i);
	} else if (now_ms(i->driver) >= i->watch_ms) {
		watch_instance(i);
	}
}

static void on_tick(struct loop_timer *timer)
{
	struct driver *v = container_of(timer, struct driver, timer);

	if (v->d->closing.has_begun)
		return;
	LIST_FOR_SAFE(l, &v->instances) {
		tick_instance(INSTANCE_OF(l));
	}
	forget_health(v, NULL);
	if (v->health_changed)
		devices_health_changed(v->d);
	v->health_changed = false;
	if (find_instance(v, REACHABLE) != NULL)
		v->seen_ms = now_ms(v);
	else if (now_ms(v) >= v->seen_ms + WIPE_MS && v->wipe_query == NULL)
		wipe_slices(v);
	loop_timer_start(timer, TICK_MS);
}

struct driver *driver_add(struct devices *d, const char *name)
{
	struct driver *v = NEW(struct driver);

	v->d = d;
	v->name = mem_strdup(name);
	v->seen_ms = now_ms(v);
	list_init(&v->instances);
	list_push_back(&d->drivers, &v->link);
	loop_timer_init(&v->timer, d->config.loop, on_tick);
	loop_timer_start(&v->timer, TICK_MS);
	return v;
}

void driver_free(struct driver *v)
{
	LIST_FOR_SAFE(l, &v->instances) {
		free_instance(INSTANCE_OF(l));
	}
	list_remove(&v->link);
	loop_timer_stop(&v->timer);
	map_deinit(&v->health);
	free(v->name);
	free(v);
}

/* Both versions have the same messages. */
static const char *choose_health_method(const struct plugin_info *info)
{
	for (size_t i = 0; i < info->version_count; i++)
		if (strcmp(info->versions[i], "v1.DRAResourceHealth") == 0)
			return "/v1.DRAResourceHealth/NodeWatchResources";
	return "/v1alpha1.DRAResourceHealth/NodeWatchResources";
}

static const char *choose_service(const struct plugin_info *info)
{
	static const char *const services[] = { "v1.DRAPlugin", "v1beta1.DRAPlugin" };

	for (size_t i = 0; i < info->version_count; i++)
		for (size_t k = 0; k < ARRAY_SIZE(services); k++)
			if (strcmp(info->versions[i], services[k]) == 0)
				return services[k];
	return NULL;
}

/* The name becomes part of a field selector. */
static bool is_driver_name(const char *name)
{
	size_t len = 0;

	while (isalnum((unsigned char)name[len]) || name[len] == '.' || name[len] == '-')
		len++;
	return name[len] == '\0' && len > 0 && len <= NAME_MAX_LEN;
}

struct err *drivers_register(struct devices *d, const struct plugin_info *info)
{
	struct driver *v = find_driver(d, info->name);
	const char *service = choose_service(info);
	struct instance *i;

	if (!is_driver_name(info->name))
		return err_new(ERR_INVALID, "\"%.64s\" is not a name of a DRA driver", info->name);
	if (service == NULL)
		return err_new(ERR_UNIMPLEMENTED,
			       "DRA driver %s has neither v1.DRAPlugin nor v1beta1.DRAPlugin",
			       info->name);
	if (v == NULL) {
		v = driver_add(d, info->name);
		devices_save_names(d);
	}
	i = NEW(struct instance);
	i->driver = v;
	i->socket = mem_strdup(info->socket);
	i->endpoint = mem_strdup(info->endpoint);
	i->service = service;
	i->health_method = choose_health_method(info);
	list_push_front(&v->instances, &i->link);
	log_info("registered a DRA driver", LOG_STR("driver", v->name),
		 LOG_STR("socket", i->endpoint));
	watch_instance(i);
	devices_retry(d);
	return NULL;
}

void drivers_deregister(struct devices *d, const char *socket)
{
	LIST_FOR(l, &d->drivers) {
		LIST_FOR(k, &DRIVER_OF(l)->instances) {
			struct instance *i = INSTANCE_OF(k);

			if (strcmp(i->socket, socket) != 0)
				continue;
			i->state = DEREGISTERED;
			if (i->watching)
				csi_call_cancel(&i->watch);
		}
	}
}
