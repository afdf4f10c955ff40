/* SPDX-License-Identifier: Apache-2.0 */
/* A small cluster for tests of the scheduler's step code. */
#include "tests/unit/sched/world.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/defaults.h"

void world_init(struct world *w)
{
	*w = (struct world){ .random = 1 };
	sched_cache_init(&w->cache);
	sched_queue_init(&w->queue, &w->cache);
	w->follow = (struct follow){
		.cache = &w->cache,
		.queue = &w->queue,
		.scheduler_name = "default-scheduler",
	};
	arena_init(&w->arena, 0);
}

void world_deinit(struct world *w)
{
	sched_queue_deinit(&w->queue);
	sched_cache_deinit(&w->cache);
	arena_deinit(&w->arena);
}

struct value *world_tree(struct world *w, const char *group, const char *kind, const char *json)
{
	struct type type = schema_type(group, "v1", kind);
	const struct defaults defaults = { .arena = &w->arena };
	struct value *tree = ARENA_NEW(&w->arena, struct value);
	char *text = arena_strdup(&w->arena, json);

	for (char *c = text; *c != '\0'; c++)
		*c = *c == '\'' ? '"' : *c;
	CHECK(type.message != NULL);
	CHECK_OK(codec_json_read(&w->arena, type, BYTES_STR(text), NULL, tree));
	defaults_apply(&defaults, type, tree);
	return tree;
}

struct pod *world_pod_object(struct world *w, const char *name, const char *members)
{
	const char *json = arena_printf(&w->arena, "{%s}", members);
	struct value *tree = world_tree(w, "", "Pod", json);
	struct value *meta = value_need_object(&w->arena, tree, "metadata");
	const char *ns;

	value_set(&w->arena, meta, "name", value_str(name));
	if (value_get(meta, "uid") == NULL)
		value_set(&w->arena, meta, "uid", value_str(name));
	if (value_get(meta, "namespace") == NULL)
		value_set(&w->arena, meta, "namespace", value_str("default"));
	ns = value_cstr(&w->arena, value_get(meta, "namespace"));
	sched_follow_pod_put(&w->follow, tree, 1);
	return sched_cache_pod(&w->cache, BYTES_STR(arena_printf(&w->arena, "%s/%s", ns, name)));
}

struct pod *world_pod(struct world *w, const char *name, const char *spec)
{
	return world_pod_object(w, name, arena_printf(&w->arena, "'spec':{%s}", spec));
}

struct node_info *world_node_object(struct world *w, const char *json)
{
	struct value *tree = world_tree(w, "", "Node", json);
	const char *name = value_cstr(&w->arena, value_path(tree, "metadata.name"));

	sched_follow_node_put(&w->follow, tree);
	return sched_cache_node(&w->cache, BYTES_STR(name));
}

struct node_info *world_node(struct world *w, const char *name, const char *labels,
			     const char *spec)
{
	return world_node_object(
		w, arena_printf(&w->arena,
				"{'metadata':{'name':'%s','labels':{'kubernetes.io/"
				"hostname':'%s'%s%s}},'spec':{%s},"
				"'status':{'allocatable':{'cpu':'4','memory':'8Gi','pods':'110'}}}",
				name, name, labels[0] == '\0' ? "" : ",", labels, spec));
}

void world_object(struct world *w, enum object_kind kind, const char *group, const char *name,
		  const char *json)
{
	sched_follow_object_put(&w->follow, kind, world_tree(w, group, name, json), 1);
}

const char *world_schedule(struct world *w, const char *name, struct decision *ret)
{
	struct decision ignored;
	struct pod *p =
		sched_cache_pod(&w->cache, BYTES_STR(arena_printf(&w->arena, "default/%s", name)));

	if (ret == NULL)
		ret = &ignored;
	CHECK(p != NULL);
	sched_cycle_run(&w->cache, &w->search, p, &w->arena, w->random++, ret);
	if (ret->kind != DECISION_BIND)
		return ret->message;
	sched_cache_assume(&w->cache, p, ret->node);
	return arena_printf(&w->arena, "-> %s", ret->node->name->text);
}

static struct cycle cycle_of(struct world *w, struct pod *p)
{
	struct cycle c = {
		.cache = &w->cache,
		.arena = &w->arena,
		.pod = p,
		.ns_labels = sched_objects_namespace_labels(&w->cache.objects, p->ns),
	};

	sched_cache_order_nodes(&w->cache);
	return c;
}

int64_t world_score(struct world *w, enum plugin_id id, struct pod *p, const char *node)
{
	const struct plugin *plugin = sched_plugins[id];
	struct cycle c = cycle_of(w, p);
	uint32_t count = w->cache.node_count;
	int64_t *scores = arena_alloc(&w->arena, count * sizeof(*scores));

	c.feasible = w->cache.nodes;
	c.feasible_count = count;
	if (plugin->pre_filter != NULL)
		plugin->pre_filter(&c);
	if (plugin->pre_score != NULL)
		plugin->pre_score(&c);
	if ((c.skip_score & (UINT32_C(1) << id)) != 0)
		return -1;
	for (uint32_t i = 0; i < count; i++)
		scores[i] = plugin->score(&c, c.feasible[i]);
	if (plugin->normalize != NULL)
		plugin->normalize(&c, scores, count);
	return scores[sched_cache_node(&w->cache, BYTES_STR(node))->index];
}

const char *world_filter(struct world *w, enum plugin_id id, struct pod *p, const char *node)
{
	const struct plugin *plugin = sched_plugins[id];
	struct cycle c = cycle_of(w, p);
	enum verdict v = VERDICT_FITS;
	scoped_buf text = { 0 };

	if (plugin->pre_filter != NULL)
		v = plugin->pre_filter(&c);
	if (v != VERDICT_FITS)
		return arena_printf(&w->arena, "pod: %s", c.pre_filter_message);
	if ((c.skip_filter & (UINT32_C(1) << id)) != 0)
		return "skip";
	v = plugin->filter(&c, sched_cache_node(&w->cache, BYTES_STR(node)));
	if (v == VERDICT_FITS)
		return "";
	buf_add_str(&text, v == VERDICT_UNRESOLVABLE ? "never: " : "");
	for (uint32_t i = 0; i < c.reasons.count; i++)
		buf_printf(&text, "%s%s", i == 0 ? "" : ", ", c.reasons.items[i].text);
	return arena_strndup(&w->arena, (const char *)text.data, text.len);
}
