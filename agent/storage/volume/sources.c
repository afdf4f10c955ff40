/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: one watch for each ConfigMap or Secret that pods have mounted, and one for all
 * ClusterTrustBundles.
 *
 *   first user: watch starts -> RESET, PUT?, SYNCED: known -> PUT, DELETE: call the users
 *   last user detached: watch ends
 *
 * The old object stays while a watch is restarted; it counts as deleted only if a complete list
 * does not contain it.
 */
#include "agent/storage/volume/sources.h"
#include "api/machinery/codec/codec.h"

struct object {
	struct blob *stored;
	bool seen; /* Since the last RESET. */
	char name[];
};

struct source {
	char *key, *resource, *ns, *name, *selector;
	struct client_watch watch;
	struct list users;
	size_t user_count;
	struct map objects; /* name -> struct object */
	bool synced;
};

static void notify_users(struct source *s)
{
	struct list notified;

	/* A user may detach in its callback; the last one frees the source. */
	list_init(&notified);
	list_splice_back(&notified, &s->users);
	while (!list_empty(&notified)) {
		struct source_user *u = container_of(notified.next, struct source_user, link);

		list_remove(&u->link);
		list_push_back(&s->users, &u->link);
		u->on_change(u);
		if (list_empty(&notified))
			return;
	}
}

static bool set_object(struct source *s, const char *name, struct bytes stored)
{
	struct object *o = map_get(&s->objects, BYTES_STR(name));

	if (o == NULL) {
		o = mem_zalloc(sizeof(*o) + strlen(name) + 1);
		memcpy(o->name, name, strlen(name));
		map_set(&s->objects, BYTES_STR(o->name), o);
	}
	o->seen = true;
	if (o->stored != NULL && bytes_eq(blob_bytes(o->stored), stored))
		return false;
	blob_unref(o->stored);
	o->stored = blob_new(stored.data, stored.len);
	return true;
}

static bool remove_object(struct source *s, const char *name)
{
	struct object *o = map_remove(&s->objects, BYTES_STR(name));

	if (o == NULL)
		return false;
	blob_unref(o->stored);
	free(o);
	return true;
}

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	struct source *s = container_of(watch, struct source, watch);
	bool changed = false;

	switch (event->type) {
	case CLIENT_RESET:
		MAP_FOR(struct object, o, &s->objects)
			o->seen = false;
		return;
	case CLIENT_PUT:
		changed = set_object(s, event->name, event->object);
		break;
	case CLIENT_DELETE:
		changed = remove_object(s, event->name);
		break;
	case CLIENT_SYNCED:
		changed = !s->synced;
		MAP_FOR(struct object, o, &s->objects)
			changed |= !o->seen && remove_object(s, o->name);
		s->synced = true;
		break;
	case CLIENT_PROGRESS:
		return;
	}
	if (changed && s->synced)
		notify_users(s);
}

void sources_init(struct sources *s, struct client *client)
{
	*s = (struct sources){ .client = client };
}

void sources_deinit(struct sources *s)
{
	map_deinit(&s->map);
}

static struct source *source_new(struct sources *all, enum source_kind kind, char *key,
				 const char *ns, const char *name)
{
	struct source *s = NEW(struct source);

	s->key = key;
	s->ns = mem_strdup(ns);
	s->name = mem_strdup(name);
	s->resource = mem_printf("%ss", source_kind_name(kind));
	s->selector = kind == SOURCE_TRUST_BUNDLES ? NULL : mem_printf("metadata.name=%s", name);
	list_init(&s->users);
	s->watch = (struct client_watch){
		.target = { .group = kind == SOURCE_TRUST_BUNDLES ? "certificates.k8s.io" : "",
			    .version = "v1",
			    .resource = s->resource,
			    .ns = s->ns,
			    .name = "",
			    .subresource = "" },
		.field_selector = s->selector,
		.on_event = on_event,
	};
	map_set(&all->map, BYTES_STR(s->key), s);
	client_watch(all->client, &s->watch);
	return s;
}

void source_attach(struct sources *all, enum source_kind kind, const char *ns, const char *name,
		   struct source_user *user)
{
	char *key = mem_printf("%s/%s/%s", source_kind_name(kind), ns, name);
	struct source *s = map_get(&all->map, BYTES_STR(key));

	if (s == NULL)
		s = source_new(all, kind, key, ns, name);
	else
		free(key);
	user->source = s;
	s->user_count++;
	list_push_back(&s->users, &user->link);
}

void source_detach(struct sources *all, struct source_user *user)
{
	struct source *s = user->source;

	if (s == NULL)
		return;
	list_remove(&user->link);
	user->source = NULL;
	if (--s->user_count > 0)
		return;
	map_remove(&all->map, BYTES_STR(s->key));
	client_unwatch(all->client, &s->watch);
	MAP_FOR(struct object, o, &s->objects)
		remove_object(s, o->name);
	map_deinit(&s->objects);
	free(s->resource);
	free(s->key);
	free(s->ns);
	free(s->name);
	free(s->selector);
	free(s);
}

bool source_synced(const struct source_user *user)
{
	return user->source != NULL && user->source->synced;
}

struct blob *source_object(const struct source_user *user)
{
	const struct source *s = user->source;
	const struct object *o = s != NULL ? map_get(&s->objects, BYTES_STR(s->name)) : NULL;

	return o != NULL ? blob_ref(o->stored) : NULL;
}

struct err *source_read_all(struct arena *a, const struct source_user *user, struct value *ret)
{
	*ret = value_list();
	MAP_FOR(const struct object, o, &user->source->objects) {
		struct type t;

		TRY(codec_storage_read(a, blob_bytes(o->stored), &t,
				       value_append(a, ret, value_null())));
	}
	return NULL;
}
