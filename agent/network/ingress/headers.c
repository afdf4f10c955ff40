/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: watches the ConfigMaps named by Ingresses and reads their headers.
 *
 * As in ingress-nginx, one header that is not allowed makes the whole ConfigMap invalid, and its Ingresses
 * serve no request: an application may rely on a header that protects its users.
 */
#include "agent/network/ingress/headers.h"

#include "api/machinery/codec/codec.h"

#define WAIT_MS 3000

static const char *find_allowed(struct bytes name, const char *const *allowed, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (strlen(allowed[i]) == name.len &&
		    strncasecmp(allowed[i], (const char *)name.data, name.len) == 0)
			return allowed[i];
	return NULL;
}

const char *ingress_headers_read(struct arena *a, const struct value *config_map,
				 const char *const *allowed, size_t allowed_count,
				 struct ingress_option **ret, size_t *ret_count)
{
	const struct value *data = value_get(config_map, "data");

	*ret = arena_alloc(a, value_count(data) * sizeof(**ret));
	*ret_count = 0;
	for (size_t i = 0; i < value_member_count(data); i++) {
		struct bytes key = member_key(value_member_at(data, i));
		const char *name = find_allowed(key, allowed, allowed_count),
			   *value = value_cstr(a, &value_member_at(data, i)->value);

		if (name == NULL)
			return arena_printf(a, "the header %.*s is not in ingressResponseHeaders",
					    (int)min(key.len, (size_t)100), (const char *)key.data);
		if (!ingress_option_printable(value, true))
			return arena_printf(a, "the value of %s is not printable ASCII", name);
		(*ret)[(*ret_count)++] = (struct ingress_option){ name, value };
	}
	return NULL;
}

static void read_config_map(struct ingress_header_list *l)
{
	struct blob *object = source_object(&l->user);
	const struct ingress_headers *h = l->owner;
	const char *why;
	struct value v;
	struct type type;
	struct err *e;

	l->valid = false;
	l->problem = NULL;
	l->count = 0;
	arena_reset(&l->arena);
	if (object == NULL)
		return;
	e = codec_storage_read(&l->arena, blob_bytes(object), &type, &v);
	why = e != NULL ? e->message
			: ingress_headers_read(&l->arena, &v, h->allowed, h->allowed_count,
					       &l->items, &l->count);
	l->valid = why == NULL;
	l->problem = why == NULL ? NULL : arena_strdup(&l->arena, why);
	err_free(e);
	blob_unref(object);
}

static void on_config_map(struct source_user *user)
{
	struct ingress_header_list *l = container_of(user, struct ingress_header_list, user);

	read_config_map(l);
	l->owner->on_change(l->owner->data);
}

static struct ingress_header_list *get_list(struct ingress_headers *h, const char *key,
					    uint64_t now_ms)
{
	struct ingress_header_list *l = map_get(&h->config_maps, BYTES_STR(key));
	const char *slash = strchr(key, '/');
	scoped_free char *ns = mem_strndup(key, (size_t)(slash - key));

	if (l != NULL)
		return l;
	l = NEW(struct ingress_header_list);
	l->owner = h;
	l->since_ms = now_ms;
	l->key = mem_strdup(key);
	l->user.on_change = on_config_map;
	arena_init(&l->arena, 256);
	map_set(&h->config_maps, BYTES_STR(l->key), l);
	source_attach(&h->sources, SOURCE_CONFIG_MAP, ns, slash + 1, &l->user);
	return l;
}

static void drop_list(struct ingress_headers *h, struct ingress_header_list *l)
{
	source_detach(&h->sources, &l->user);
	map_remove(&h->config_maps, BYTES_STR(l->key));
	arena_deinit(&l->arena);
	free(l->key);
	free(l);
}

void ingress_headers_update(struct ingress_headers *h, const struct ingress_row *const *rows,
			    size_t count, uint64_t now_ms)
{
	MAP_FOR(struct ingress_header_list, l, &h->config_maps)
		l->wanted = false;
	for (size_t i = 0; i < count; i++)
		if (rows[i]->headers != NULL)
			get_list(h, rows[i]->headers, now_ms)->wanted = true;
	MAP_FOR(void, l, &h->config_maps)
		if (!((struct ingress_header_list *)l)->wanted)
			drop_list(h, l);
}

uint64_t ingress_headers_wait(const struct ingress_headers *h)
{
	uint64_t until_ms = 0;

	MAP_FOR(const struct ingress_header_list, l, &h->config_maps) {
		if (!source_synced(&l->user))
			until_ms = max(until_ms, l->since_ms + WAIT_MS);
	}
	return until_ms;
}

void ingress_headers_problems(const struct ingress_headers *h, const struct ingress_row *row,
			      struct ingress_problems *problems)
{
	const struct ingress_header_list *l =
		row->headers == NULL ? NULL : map_get(&h->config_maps, BYTES_STR(row->headers));

	if (l != NULL && !l->valid && source_synced(&l->user))
		ingress_problems_add(problems, row, "InvalidConfigMap",
				     "custom-headers %s: %s; all requests are refused", l->key,
				     l->problem != NULL ? l->problem : "it does not exist");
}

void ingress_headers_init(struct ingress_headers *h, struct client *client,
			  const char *const *allowed, size_t allowed_count,
			  void (*on_change)(void *data), void *data)
{
	*h = (struct ingress_headers){ .allowed = allowed,
				       .allowed_count = allowed_count,
				       .on_change = on_change,
				       .data = data };
	sources_init(&h->sources, client);
}

void ingress_headers_deinit(struct ingress_headers *h)
{
	ingress_headers_update(h, NULL, 0, 0);
	sources_deinit(&h->sources);
	map_deinit(&h->config_maps);
}
