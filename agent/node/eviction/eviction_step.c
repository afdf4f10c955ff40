/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: pressure conditions, ranking of pods, messages.
 *
 * Hard thresholds take effect at once, soft ones after their grace period. Signals are in kubelet's
 * order: memory first.
 */
#include "agent/node/eviction/eviction_step.h"

#include "agent/pod/admit.h"
#include "agent/runtime/oci_spec.h"
#include "api/machinery/space/account.h"
#include "api/machinery/timestamp.h"

void eviction_bound_memory(struct eviction_observation *memory, uint64_t limit, uint64_t needed)
{
	const uint64_t left = limit - min(limit, needed);

	if (limit != 0)
		memory->available = min(memory->available, left);
}

/* Once under pressure, the minimum reclaim has to be available above the threshold. */
static bool is_under_pressure(const struct eviction_threshold *t,
			      const struct eviction_threshold *reclaim,
			      const struct eviction_observation *o, bool was_short)
{
	uint64_t amount = eviction_threshold_amount(t, o->capacity);

	if (o->capacity == 0 || amount == 0)
		return false;
	if (was_short)
		amount += eviction_threshold_amount(reclaim, o->capacity);
	return o->available < amount;
}

/* Updates one signal. Returns true if a hard threshold is met, or a soft one for its grace
 * period. */
static bool update_signal(struct eviction_state *s, const struct eviction_thresholds *t,
			  const struct eviction_observation *o, size_t i, int64_t now_ms,
			  bool *ret_short)
{
	bool soft = is_under_pressure(&t->soft[i], &t->reclaim[i], o, s->soft[i]);

	s->hard[i] = is_under_pressure(&t->of[i], &t->reclaim[i], o, s->hard[i]);
	if (!soft)
		s->soft_since_ms[i] = 0;
	else if (s->soft_since_ms[i] == 0)
		s->soft_since_ms[i] = max(now_ms, 1);
	s->soft[i] = soft && now_ms - s->soft_since_ms[i] >= t->soft_grace_ms[i];
	*ret_short = s->hard[i] || soft;
	return s->hard[i] || s->soft[i];
}

enum eviction_signal eviction_observe(struct eviction_state *s, const struct eviction_thresholds *t,
				      const struct eviction_observation o[EVICTION_SIGNALS],
				      int64_t now_ms, int64_t transition_ms)
{
	enum eviction_signal first = EVICTION_SIGNALS;
	bool met[EVICTION_CONDITIONS] = { false };

	for (size_t i = EVICTION_SIGNALS; i-- > 0;) {
		bool shortage = false;

		if (update_signal(s, t, &o[i], i, now_ms, &shortage))
			first = (enum eviction_signal)i;
		met[eviction_signals[i].condition] |= shortage;
	}
	for (size_t c = 0; c < EVICTION_CONDITIONS; c++) {
		if (met[c]) {
			s->pressure[c] = true;
			s->seen_ms[c] = now_ms;
		} else if (now_ms - s->seen_ms[c] >= transition_ms) {
			s->pressure[c] = false;
		}
	}
	return first;
}

const char *eviction_resource(enum eviction_signal signal)
{
	return eviction_signals[signal].resource;
}

bool eviction_is_disk(enum eviction_signal signal)
{
	return eviction_signals[signal].condition == EVICTION_DISK_PRESSURE;
}

/* ---- Ranking of pods ---- */

static int64_t get_priority(const struct eviction_pod *p)
{
	return value_integer(value_path(p->pod, "spec.priority"));
}

static uint64_t get_usage(enum eviction_signal signal, const struct eviction_pod *p)
{
	if (signal == EVICTION_MEMORY)
		return p->memory_bytes;
	if (signal == EVICTION_PIDS)
		return p->processes;
	return signal == EVICTION_NODEFS_INODES || signal == EVICTION_IMAGEFS_INODES
		       ? p->disk.inodes
		       : p->disk.bytes;
}

/* Usage above the request; there are no requests for inodes and processes. */
static int64_t get_excess(enum eviction_signal signal, const struct eviction_pod *p)
{
	const struct quantity request =
		oci_pod_resource(p->pod, "requests", BYTES_STR(eviction_signals[signal].resource));

	return (int64_t)get_usage(signal, p) - quantity_value(&request);
}

/* Whether a is evicted before b. */
static bool ranks_before(enum eviction_signal signal, const struct eviction_pod *a,
			 const struct eviction_pod *b)
{
	int64_t x = get_excess(signal, a), y = get_excess(signal, b);

	/* For processes only priority and number count. */
	if (signal != EVICTION_PIDS && (x > 0) != (y > 0))
		return x > 0;
	if (get_priority(a) != get_priority(b))
		return get_priority(a) < get_priority(b);
	return x > y;
}

const struct eviction_pod *eviction_choose(enum eviction_signal signal,
					   const struct eviction_pod *pods, size_t count)
{
	const struct eviction_pod *first = NULL;

	for (size_t i = 0; i < count; i++) {
		if (!admit_is_critical(pods[i].pod) &&
		    (first == NULL || ranks_before(signal, &pods[i], first)))
			first = &pods[i];
	}
	return first;
}

const struct eviction_pod *eviction_choose_exceeding(const struct eviction_pod *pods, size_t count)
{
	const struct eviction_pod *first = NULL;
	uint64_t most = 0;

	for (const struct eviction_pod *p = pods; p < pods + count; p++) {
		const uint64_t excess =
			p->claims_excess_bytes + (uint64_t)max(get_excess(EVICTION_NODEFS, p), 0);

		if (excess > most && !admit_is_critical(p->pod)) {
			first = p;
			most = excess;
		}
	}
	return first == NULL || space_is_negligible(SPACE_BYTES, first->claims_excess_bytes)
		       ? NULL
		       : first;
}

static const char *format_amount(struct arena *a, enum eviction_signal signal, uint64_t amount)
{
	bool bytes = signal == EVICTION_MEMORY || signal == EVICTION_NODEFS ||
		     signal == EVICTION_IMAGEFS;
	const struct quantity q = quantity_from_int((int64_t)amount, bytes ? QUANTITY_BINARY_SI
									   : QUANTITY_DECIMAL_SI);
	char *text = arena_alloc(a, QUANTITY_TEXT_MAX);

	quantity_format(&q, text);
	return text;
}

static const struct value *find_container(const struct value *pod, const char *name)
{
	static const char *const lists[] = { "spec.containers", "spec.initContainers" };

	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *list = value_path(pod, lists[l]);

		for (size_t i = 0; i < value_count(list); i++) {
			if (value_is(value_get(value_at(list, i), "name"), name))
				return value_at(list, i);
		}
	}
	return NULL;
}

/* ---- Limits of ephemeral-storage ---- */

uint64_t eviction_disk_limit(const struct value *pod)
{
	const struct quantity q = oci_pod_resource(pod, "limits", BYTES_STR("ephemeral-storage"));

	return (uint64_t)quantity_value(&q);
}

uint64_t eviction_volume_limit(const struct value *volume)
{
	const struct value *empty_dir = value_get(volume, "emptyDir");
	const struct value *limit = value_get(empty_dir, "sizeLimit");
	struct quantity q = { 0 };

	/* A volume in memory is limited by the size of its tmpfs. */
	if (limit == NULL || value_is(value_get(empty_dir, "medium"), "Memory"))
		return 0;
	err_free(quantity_parse(value_bytes(limit), &q));
	return q.nano > 0 ? (uint64_t)quantity_value(&q) : 0;
}

static const char *volume_over_limit(struct arena *a, const struct eviction_pod *p)
{
	const struct value *list = value_path(p->pod, "spec.volumes");

	for (size_t i = 0; i < p->volume_count; i++) {
		const struct eviction_volume *v = &p->volumes[i];

		VALUE_FOR(spec, list) {
			uint64_t limit = eviction_volume_limit(spec);

			if (limit != 0 && v->disk.bytes > limit &&
			    value_is(value_get(spec, "name"), v->name))
				return arena_printf(
					a,
					"Usage of EmptyDir volume \"%s\" exceeds the limit "
					"\"%s\". ",
					v->name,
					value_cstr(a, value_path(spec, "emptyDir.sizeLimit")));
		}
	}
	return NULL;
}

const char *eviction_over_limit(struct arena *a, const struct eviction_pod *p)
{
	uint64_t limit = eviction_disk_limit(p->pod);
	const char *message = volume_over_limit(a, p);

	if (message != NULL)
		return message;
	if (limit != 0 && p->disk.bytes > limit)
		return arena_printf(a,
				    "Pod ephemeral local storage usage exceeds the total limit of "
				    "containers %s. ",
				    format_amount(a, EVICTION_NODEFS, limit));
	for (size_t i = 0; i < p->container_count; i++) {
		const struct eviction_container *c = &p->containers[i];
		const struct value *v =
			value_get(value_path(find_container(p->pod, c->name), "resources.limits"),
				  "ephemeral-storage");
		struct quantity q = { 0 };

		if (v == NULL)
			continue;
		err_free(quantity_parse(value_bytes(v), &q));
		if (q.nano > 0 && c->disk.bytes > (uint64_t)quantity_value(&q))
			return arena_printf(a,
					    "Container %s exceeded its local ephemeral storage "
					    "limit \"%s\". ",
					    c->name, value_cstr(a, v));
	}
	return NULL;
}

/* ---- Messages ---- */

/* Names the containers whose usage exceeds their request. */
static void append_containers(struct arena *a, enum eviction_signal signal,
			      const struct eviction_pod *p, struct buf *out)
{
	const char *resource = eviction_signals[signal].resource;

	for (size_t i = 0; i < p->container_count; i++) {
		const struct eviction_container *c = &p->containers[i];
		const struct value *v =
			value_get(value_path(find_container(p->pod, c->name), "resources.requests"),
				  resource);
		uint64_t used = signal == EVICTION_MEMORY ? c->memory_bytes : c->disk.bytes;
		struct quantity request = { 0 };

		if (v != NULL)
			err_free(quantity_parse(value_bytes(v), &request));
		if ((int64_t)used > quantity_value(&request))
			buf_printf(out,
				   "Container %s was using %s, request is %s, has larger "
				   "consumption of %s. ",
				   c->name, format_amount(a, signal, used),
				   v != NULL ? value_cstr(a, v) : "0", resource);
	}
}

const char *eviction_message_of_excess(struct arena *a, uint64_t available_bytes,
				       const struct eviction_pod *pod)
{
	return arena_printf(
		a,
		"A disk of the node was about to fill, with %s available. The claims of "
		"the pod exceed their size by %s. ",
		format_amount(a, EVICTION_NODEFS, available_bytes),
		format_amount(a, EVICTION_NODEFS, pod->claims_excess_bytes));
}

const char *eviction_message(struct arena *a, enum eviction_signal signal,
			     const struct eviction_threshold *threshold,
			     const struct eviction_observation *seen,
			     const struct eviction_pod *pod)
{
	scoped_buf out = { 0 };

	buf_printf(&out,
		   "The node was low on resource: %s. Threshold quantity: %s, available: %s. ",
		   eviction_signals[signal].resource,
		   format_amount(a, signal, eviction_threshold_amount(threshold, seen->capacity)),
		   format_amount(a, signal, seen->available));
	if (signal == EVICTION_MEMORY || signal == EVICTION_NODEFS || signal == EVICTION_IMAGEFS)
		append_containers(a, signal, pod, &out);
	return arena_text(a, buf_bytes(&out));
}
