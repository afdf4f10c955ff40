/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: watches all Services and keeps the fields that environments need: namespace, name,
 * address, ports. kubelet has the same watch (getServiceEnvVarMap).
 */
#include "agent/pod/services.h"
#include "api/machinery/codec/codec.h"
#include "base/map.h"

struct service {
	char *key; /* "ns/name" */
	const char *name;
	size_t ns_len;
	char *ip; /* NULL: no cluster IP, and so no variables. */
	struct service_env_port *ports;
	size_t port_count;
	bool listed;
};

struct services {
	struct client *client;
	struct client_watch watch;
	struct map by_key;
	bool synced;
};

static void service_free(struct service *s)
{
	for (size_t i = 0; i < s->port_count; i++) {
		free((char *)s->ports[i].name);
		free((char *)s->ports[i].protocol);
	}
	free(s->ports);
	free(s->ip);
	free(s->key);
	free(s);
}

static void remove_service(struct services *s, struct service *service)
{
	map_remove(&s->by_key, BYTES_STR(service->key));
	service_free(service);
}

static void add_service(struct services *s, const struct client_event *event)
{
	struct service *service = NEW(struct service);
	scoped_arena a = { 0 };
	scoped_err struct err *e = NULL;
	struct value object = value_null();
	struct type type;
	const struct value *ports, *ip;
	struct service *old;

	service->key = mem_printf("%s/%s", event->ns, event->name);
	service->ns_len = strlen(event->ns);
	service->name = service->key + service->ns_len + 1;
	service->listed = true;
	old = map_get(&s->by_key, BYTES_STR(service->key));
	if (old != NULL)
		remove_service(s, old);
	e = codec_storage_read(&a, event->object, &type, &object);
	ip = value_path(&object, "spec.clusterIP");
	if (e == NULL && value_bytes(ip).len > 0 && !value_is(ip, "None")) {
		service->ip = mem_text(value_bytes(ip));
		ports = value_path(&object, "spec.ports");
		service->port_count = value_count(ports);
		service->ports =
			mem_zalloc((service->port_count + 1) * sizeof(struct service_env_port));
		for (size_t i = 0; i < service->port_count; i++) {
			const struct value *p = value_at(ports, i);

			service->ports[i].name = mem_text(value_get_bytes(p, "name"));
			service->ports[i].protocol = mem_text(value_get_bytes(p, "protocol"));
			service->ports[i].port = (int)value_integer(value_get(p, "port"));
		}
	}
	map_set(&s->by_key, BYTES_STR(service->key), service);
}

static void remove_unlisted(struct services *s)
{
	MAP_FOR(struct service, service, &s->by_key) {
		if (!service->listed)
			remove_service(s, service);
	}
}

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	struct services *s = container_of(watch, struct services, watch);

	switch (event->type) {
	case CLIENT_RESET:
		MAP_FOR(struct service, entry, &s->by_key)
			entry->listed = false;
		break;
	case CLIENT_PUT:
		add_service(s, event);
		break;
	case CLIENT_DELETE: {
		scoped_free char *name = mem_printf("%s/%s", event->ns, event->name);
		struct service *service = map_get(&s->by_key, BYTES_STR(name));

		if (service != NULL)
			remove_service(s, service);
		break;
	}
	case CLIENT_SYNCED:
		s->synced = true;
		remove_unlisted(s);
		break;
	case CLIENT_PROGRESS:
		break;
	}
}

struct services *services_open(struct client *client)
{
	struct services *s = NEW(struct services);

	s->client = client;
	s->watch = (struct client_watch){
		.target = { .group = "",
			    .version = "v1",
			    .resource = "services",
			    .ns = "",
			    .name = "",
			    .subresource = "" },
		.on_event = on_event,
	};
	client_watch(client, &s->watch);
	return s;
}

void services_close(struct services *s)
{
	if (s == NULL)
		return;
	client_unwatch(s->client, &s->watch);
	MAP_FOR(void, entry, &s->by_key)
		remove_service(s, entry);
	map_deinit(&s->by_key);
	free(s);
}

bool services_synced(const struct services *s)
{
	return s->synced;
}

void services_env(const struct services *s, struct arena *a, const char *ns, bool links,
		  struct env_list *env)
{
	const struct service *namesake =
		map_get(&s->by_key, BYTES_STR(arena_printf(a, "%s/kubernetes", ns)));
	size_t len = strlen(ns);

	MAP_FOR(const struct service, service, &s->by_key) {
		bool own = service->ns_len == len && memcmp(service->key, ns, len) == 0;
		bool master = strcmp(service->key, "default/kubernetes") == 0;

		/* Services of the pod's namespace take precedence over those of the master's
		 * namespace. */
		if (service->ip == NULL || !(master || (own && links)))
			continue;
		if (!own && links && namesake != NULL && namesake->ip != NULL)
			continue;
		service_env_add(a, env, service->name, service->ip, service->ports,
				service->port_count);
	}
}
