/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: selects the nodes of a DaemonSet and creates its Pods (pkg/controller/daemon: predicates,
 * NodeShouldRunDaemonPod, util.AddOrUpdateDaemonPodTolerations).
 *
 * A Pod selects its node by an affinity to metadata.name and is bound by the scheduler. It
 * tolerates the taints for node conditions, so that it starts while the node is not ready yet, and
 * is not evicted when the node has a problem.
 */
#include <stdlib.h>

#include "api/machinery/metadata.h"
#include "api/machinery/node_match.h"
#include "base/array.h"
#include "ctrl/apps/daemon_set.h"
#include "ctrl/pods.h"
#include "api/machinery/taints.h"

/* ---- Pod ---- */

static void add_toleration(struct arena *a, struct value *tolerations, const char *key,
			   const char *effect)
{
	struct value v = value_object();

	for (size_t i = 0; i < value_count(tolerations); i++) {
		struct value *t = value_at(tolerations, i);

		if (value_is(value_get(t, "key"), key) &&
		    value_is(value_get(t, "effect"), effect) &&
		    value_is(value_get(t, "operator"), "Exists")) {
			/* A second one would not help: the first that matches a taint counts. */
			value_remove(t, "tolerationSeconds");
			return;
		}
	}
	value_set_str(a, &v, "key", key);
	value_set_str(a, &v, "operator", "Exists");
	value_set_str(a, &v, "effect", effect);
	value_append(a, tolerations, v);
}

static void add_tolerations(struct arena *a, struct value *spec)
{
	struct value *list = value_need_list(a, spec, "tolerations");

	add_toleration(a, list, TAINT_NOT_READY, TAINT_NO_EXECUTE);
	add_toleration(a, list, TAINT_UNREACHABLE, TAINT_NO_EXECUTE);
	add_toleration(a, list, "node.kubernetes.io/disk-pressure", TAINT_NO_SCHEDULE);
	add_toleration(a, list, "node.kubernetes.io/memory-pressure", TAINT_NO_SCHEDULE);
	add_toleration(a, list, "node.kubernetes.io/pid-pressure", TAINT_NO_SCHEDULE);
	add_toleration(a, list, TAINT_UNSCHEDULABLE, TAINT_NO_SCHEDULE);
	if (value_true(value_get(spec, "hostNetwork")))
		add_toleration(a, list, "node.kubernetes.io/network-unavailable",
			       TAINT_NO_SCHEDULE);
}

/*
 * ReplaceDaemonSetPodNodeNameNodeAffinity: the affinity of the template was used to select the
 * node; it is replaced by the node's name.
 */
static void set_node_affinity(struct arena *a, struct value *spec, const char *node)
{
	struct value field = value_object(), term = value_object(), terms = value_list(), *values,
		     *part;

	value_set_str(a, &field, "key", "metadata.name");
	value_set_str(a, &field, "operator", "In");
	values = value_need_list(a, &field, "values");
	value_append(a, values, value_str(node));
	part = value_need_object(a, spec, "affinity");
	part = value_need_object(a, part, "nodeAffinity");
	part = value_need_object(a, part, "requiredDuringSchedulingIgnoredDuringExecution");
	value_append(a, value_need_list(a, &term, "matchFields"), field);
	value_append(a, &terms, term);
	value_set(a, part, "nodeSelectorTerms", terms);
}

struct value daemons_pod(struct daemons *d, const struct cache_row *node)
{
	struct arena *a = d->rc->arena;
	struct value pod = pod_from_template(d->rc, value_get(d->spec, "template"), d->row,
					     KIND_DAEMON_SET, NULL);
	const struct value *generation =
		metadata_annotation(d->object, "deprecated.daemonset.template.generation");
	struct value *labels =
		value_need_object(a, value_need_object(a, &pod, "metadata"), "labels");
	struct value *spec = value_need_object(a, &pod, "spec");

	value_set_str(a, labels, REVISION_HASH, d->hash);
	value_set(a, labels, "pod-template-generation",
		  generation == NULL ? value_str("1") : *generation);
	set_node_affinity(a, spec, node->name);
	add_tolerations(a, spec);
	return pod;
}

/* ---- nodes ---- */

static bool fits_taints(const struct value *node, const struct toleration_index *tolerations,
			bool no_execute_only)
{
	VALUE_FOR(t, value_path(node, "spec.taints")) {
		bool counts =
			value_is(value_get(t, "effect"), TAINT_NO_EXECUTE) ||
			(!no_execute_only && value_is(value_get(t, "effect"), TAINT_NO_SCHEDULE));

		if (counts && toleration_index_find(tolerations, t) == NULL)
			return false;
	}
	return true;
}

/* NodeShouldRunDaemonPod. `spec` is that of the Pod with its tolerations. */
static void check_node(struct daemon_node *n, const struct value *spec,
		       const struct toleration_index *tolerations, struct arena *scratch)
{
	const struct value *node = cache_read(scratch, n->row);
	const struct value *wanted = value_get(spec, "nodeName");

	if (node == NULL || (!value_empty(wanted) && !value_is(wanted, n->row->name)) ||
	    !node_matches(scratch, node, spec))
		return;
	if (fits_taints(node, tolerations, false))
		n->should_run = n->may_stay = true;
	else
		n->may_stay = fits_taints(node, tolerations, true);
}

static int by_name(const void *x, const void *y)
{
	const struct daemon_node *a = x, *b = y;

	return strcmp(a->row->name, b->row->name);
}

static void observe_nodes(struct daemons *d)
{
	const struct cache_kind *nodes = reconcile_kind(d->rc, KIND_NODE);
	struct value spec = value_copy(d->rc->arena, value_path(d->spec, "template.spec"));
	scoped_arena scratch = { 0 };
	struct toleration_index tolerations;
	struct cache_cursor at;

	add_tolerations(d->rc->arena, &spec);
	tolerations = toleration_index_make(d->rc->arena, value_get(&spec, "tolerations"));
	d->nodes = arena_zalloc(d->rc->arena, (nodes->count + 1) * sizeof(*d->nodes));
	for (const struct cache_row *r = cache_first(nodes, &at); r != NULL; r = cache_next(&at)) {
		struct daemon_node *n = &d->nodes[d->node_count++];

		n->row = r;
		check_node(n, &spec, &tolerations, &scratch);
		arena_reset(&scratch);
	}
	qsort(d->nodes, d->node_count, sizeof(*d->nodes), by_name);
}

/* ---- Pods ---- */

/* podByCreationTimestampAndPhase: Pods that are bound to a node first. */
static int older_first(const void *x, const void *y)
{
	const struct cache_row *const *a = x, *const *b = y;
	bool a_bound = (*a)->node[0] != '\0', b_bound = (*b)->node[0] != '\0';

	if (a_bound != b_bound)
		return a_bound ? -1 : 1;
	if ((*a)->created_s != (*b)->created_s)
		return (*a)->created_s < (*b)->created_s ? -1 : 1;
	return strcmp((*a)->name, (*b)->name);
}

static struct daemon_node *find_node(struct daemons *d, struct bytes name)
{
	size_t low = 0, high = d->node_count;

	while (low < high) {
		size_t middle = (low + high) / 2;
		int diff = bytes_cmp(BYTES_STR(d->nodes[middle].row->name), name);

		if (diff == 0)
			return &d->nodes[middle];
		if (diff < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return NULL;
}

static void add_pod(struct daemons *d, struct daemon_node *n, const struct cache_row *pod)
{
	ARENA_GROW(d->rc->arena, n->pods, n->count, n->cap);
	n->pods[n->count++] = pod;
}

void daemons_place(struct daemons *d)
{
	const struct owner owner = { .row = d->row,
				     .kind = KIND_DAEMON_SET,
				     .selector = d->selector };

	observe_nodes(d);
	owner_refs_claim(d->rc, &owner, KIND_POD, &d->pods);
	qsort(d->pods.rows, d->pods.count, sizeof(const struct cache_row *), older_first);
	d->strays =
		arena_alloc(d->rc->arena, (d->pods.count + 1) * sizeof(const struct cache_row *));
	for (size_t i = 0; i < d->pods.count; i++) {
		const struct cache_row *pod = d->pods.rows[i];
		struct bytes name = BYTES_STR(pod->node);
		struct daemon_node *n;
		scoped_arena scratch = { 0 };

		/* A finished Pod that is being deleted does not delay its successor. */
		if (pod->deleting && pod_is_ended(pod))
			continue;
		if (name.len == 0)
			name = node_demanded(value_get(cache_read(&scratch, pod), "spec"));
		n = find_node(d, name);
		if (n != NULL)
			add_pod(d, n, pod);
		else if (pod->node[0] == '\0')
			d->strays[d->stray_count++] = pod;
	}
}
