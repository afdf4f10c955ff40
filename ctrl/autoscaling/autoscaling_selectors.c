/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the autoscalers that select a Pod. Each selector is listed under one label that it
 * requires, so that a search costs the labels of the Pod and not the autoscalers of its namespace.
 * Nothing can fail.
 */
#include "ctrl/autoscaling/autoscaling_selectors.h"

#include "api/machinery/codec/wire.h"
#include "ctrl/core/owner_refs.h"
#include "proto/out/k8s_numbers.h"

struct selectors {
	struct map by_name; /* struct entry by "NS/NAME". */
	/* struct label_list by "NS/LABEL=VALUE"; "NS/=" for those that require none. */
	struct map by_label;
};

struct label_list {
	struct list entries;
	size_t count;
	char key[];
};

struct entry {
	struct arena arena; /* Holds the struct itself. */
	const char *key, *name, *text;
	struct selector *selector;
	struct label_list *list;
	struct list link;
};

static struct bytes write_label(struct buf *out, const char *ns, struct bytes name,
				struct bytes value)
{
	buf_reset(out);
	buf_printf(out, "%s/", ns);
	buf_add(out, name.data, name.len);
	buf_add_byte(out, '=');
	buf_add(out, value.data, value.len);
	return buf_bytes(out);
}

static void remove_entry(struct selectors *s, struct entry *e)
{
	struct arena arena = e->arena;

	map_remove(&s->by_name, BYTES_STR(e->key));
	list_remove(&e->link);
	if (--e->list->count == 0)
		free(map_remove(&s->by_label, BYTES_STR(e->list->key)));
	arena_deinit(&arena);
}

/* Of the labels that the selector requires, the one with the fewest selectors. */
static struct label_list *choose_list(struct selectors *s, const char *ns,
				      const struct selector *selector)
{
	struct selector_key keys[CACHE_KEYS_MAX] = { 0 };
	size_t count = selector_label_keys(selector, keys, ARRAY_SIZE(keys));
	struct label_list *best = NULL;
	scoped_buf key = { 0 };

	for (size_t i = 0; i < max(count, (size_t)1); i++) {
		struct label_list *list =
			map_get(&s->by_label, write_label(&key, ns, keys[i].name, keys[i].value));

		if (list == NULL) {
			list = mem_zalloc(sizeof(struct label_list) + key.len + 1);
			list_init(&list->entries);
			memcpy(list->key, key.data, key.len);
			map_set(&s->by_label, BYTES_STR(list->key), list);
			return list;
		}
		if (best == NULL || list->count < best->count)
			best = list;
	}
	return best;
}

void autoscaling_selectors_set(struct reconcile *rc, const char *selector)
{
	struct selectors *s = reconcile_shared(rc, struct selectors);
	const char *key = arena_printf(rc->arena, "%s/%s", rc->ns, rc->name);
	struct entry *e = map_get(&s->by_name, BYTES_STR(key));
	scoped_err struct err *invalid = NULL;
	struct arena arena;

	if (e != NULL && strcmp(e->text, selector) == 0)
		return;
	if (e != NULL)
		remove_entry(s, e);
	if (selector[0] == '\0')
		return;
	arena_init(&arena, 512);
	e = ARENA_NEW(&arena, struct entry);
	e->key = arena_strdup(&arena, key);
	e->name = e->key + strlen(rc->ns) + 1;
	e->text = arena_strdup(&arena, selector);
	invalid = selector_parse_labels(&arena, e->text, &e->selector);
	if (invalid != NULL) {
		arena_deinit(&arena);
		return;
	}
	e->arena = arena;
	e->list = choose_list(s, rc->ns, e->selector);
	e->list->count++;
	list_push_back(&e->list->entries, &e->link);
	map_set(&s->by_name, BYTES_STR(e->key), e);
}

static void add_selecting(struct reconcile *rc, struct bytes label, const struct cache_row *pod,
			  struct arena *scratch, struct value *names)
{
	const struct label_list *list =
		map_get(&reconcile_shared(rc, struct selectors)->by_label, label);

	if (list == NULL)
		return;
	LIST_FOR(l, &list->entries) {
		const struct entry *e = container_of(l, struct entry, link);

		if (value_get(names, e->name) == NULL &&
		    owner_refs_match(e->selector, pod, scratch))
			value_set(rc->arena, names, arena_strdup(rc->arena, e->name), value_null());
	}
}

struct value autoscaling_selectors_find(struct reconcile *rc, const struct selector *pods)
{
	struct value names = value_object();
	scoped_arena scratch = { 0 };
	scoped_buf key = { 0 };
	struct cache_cursor at;

	for (const struct cache_row *p =
		     cache_selected(reconcile_kind(rc, KIND_POD), rc->ns, pods, &at);
	     p != NULL; p = cache_next(&at), arena_reset(&scratch)) {
		struct wire w = wire_open(wire_payload(cache_message(p), NUMBER_OF_METADATA));
		struct wire_field f;

		if (!owner_refs_match(pods, p, &scratch))
			continue;
		add_selecting(rc, write_label(&key, rc->ns, BYTES_STR(""), BYTES_STR("")), p,
			      &scratch, &names);
		while (wire_next(&w, &f)) {
			if (f.number == NUMBER_OF(ObjectMeta, labels) && f.type == WIRE_BYTES)
				add_selecting(rc,
					      write_label(&key, rc->ns,
							  wire_payload(f.payload, NUMBER_OF_KEY),
							  wire_payload(f.payload, NUMBER_OF_VALUE)),
					      p, &scratch, &names);
		}
	}
	return names;
}

void autoscaling_selectors_free(void *shared)
{
	struct selectors *s = shared;

	MAP_FOR(void, e, &s->by_name)
		remove_entry(s, e);
	map_deinit(&s->by_name);
	map_deinit(&s->by_label);
}
