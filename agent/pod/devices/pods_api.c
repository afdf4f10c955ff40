/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: kubelet's pods API, from which programs on the node learn its pods without a master.
 *
 *   a pod may have changed -> timer of each watch -> compare all pods with what it has sent -> events
 *
 * A watch has no queue. While its client does not read, it sends nothing, and afterwards the difference.
 */
#include "agent/pod/devices/devices_impl.h"
#include "agent/pod/pod_devices.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "proto/out/kubelet/pods_api.pb-c.h"

#define COLLECT_MS 50

struct sent_pod {
	char *uid, *ns, *name;
	uint64_t hash;
};

struct pods_watch {
	struct list link;
	struct grpc_call *call;
	struct loop_timer timer;
	struct map sent; /* By uid. */
	bool has_synced;
	bool blocked; /* on_writable continues. */
};

struct listing {
	struct arena *a;
	struct value pods; /* By uid. They borrow from the pods of the agent. */
};

/* Readiness that this run of the agent has not verified is not passed on. */
static struct value copy_as_unready(struct arena *a, const struct value *status)
{
	struct value copy = value_copy(a, status);

	if (value_empty(value_get(&copy, "phase")))
		value_set_str(a, &copy, "phase", "Pending");
	if (condition_is(&copy, "Ready", "True"))
		value_set_str(a, condition_find(&copy, "Ready"), "status", "False");
	return copy;
}

/* The agent's status lacks the conditions that others write, such as those of readiness gates. */
static struct value merge_conditions(struct arena *a, const struct value *own,
				     const struct value *stored)
{
	struct value copy = value_copy(a, own);

	VALUE_FOR(condition, value_get(stored, "conditions")) {
		const char *type = value_get_cstr(a, condition, "type");

		/* The agent ends those of a resize by leaving them out. */
		if (condition_find(own, type) == NULL && strcmp(type, "PodResizePending") != 0 &&
		    strcmp(type, "PodResizeInProgress") != 0)
			value_append(a, value_need_list(a, &copy, "conditions"), *condition);
	}
	return copy;
}

static void add_pod(void *data, const struct value *pod, const struct value *status)
{
	const struct value *stored = value_get(pod, "status");
	struct listing *l = data;
	struct value shown = value_copy_shallow(l->a, pod);

	value_set(l->a, &shown, "status",
		  status != NULL ? merge_conditions(l->a, status, stored)
				 : copy_as_unready(l->a, stored));
	value_set_key(l->a, &l->pods, metadata_uid_bytes(pod), shown);
}

/* False: the call is finished. */
static bool list_pods(struct grpc_call *call, struct arena *a, struct value *ret)
{
	const struct devices *d = call->user;
	struct listing l = { a, value_object() };

	if (d->pods == NULL) {
		grpc_finish(call, err_new(ERR_UNAVAILABLE, "the agent is stopping"));
		return false;
	}
	agent_pods_each_assigned(d->pods, add_pod, &l);
	value_sort(&l.pods);
	*ret = l.pods;
	return true;
}

static ProtobufCBinaryData encode_pod(struct arena *a, const struct value *pod)
{
	scoped_arena scratch = { 0 };
	scoped_buf out = { 0 };
	struct value copy = value_copy(&scratch, pod); /* The encoder sorts maps. */

	codec_protobuf_write(type_builtin(K8S_CORE_V1_POD), &copy, &out);
	return (ProtobufCBinaryData){ out.len, arena_dup(a, out.data, out.len) };
}

/* uid NULL = all. */
static void send_pods(struct grpc_call *call, const char *uid)
{
	Podsapi__Pods response = PODSAPI__PODS__INIT;
	scoped_arena a = { 0 };
	struct value pods;

	if (!list_pods(call, &a, &pods))
		return;
	response.pods = arena_alloc(&a, (pods.len + 1) * sizeof(*response.pods));
	for (size_t i = 0; i < value_member_count(&pods); i++) {
		if (uid == NULL || bytes_eq_str(member_key(value_member_at(&pods, i)), uid))
			response.pods[response.n_pods++] =
				encode_pod(&a, &value_member_at(&pods, i)->value);
	}
	if (uid != NULL && response.n_pods == 0)
		grpc_finish(call, err_new(ERR_NOT_FOUND, "pod with UID %.128s not found", uid));
	else
		grpc_reply(call, &response.base);
}

static void on_list(struct grpc_call *call, const ProtobufCMessage *request)
{
	send_pods(call, NULL);
}

static void on_get(struct grpc_call *call, const ProtobufCMessage *request)
{
	send_pods(call, ((const Podsapi__Uid *)request)->uid);
}

/* ---- watches ---- */

static void send_event(struct pods_watch *w, Podsapi__Change change, ProtobufCBinaryData pod)
{
	Podsapi__Event event = PODSAPI__EVENT__INIT;

	event.change = change;
	event.pod = pod;
	w->blocked = !grpc_send(w->call, &event.base);
}

static void forget_pod(struct pods_watch *w, struct sent_pod *sent)
{
	map_remove(&w->sent, BYTES_STR(sent->uid));
	free(sent->uid);
	free(sent->ns);
	free(sent->name);
	free(sent);
}

static void send_deletion(struct pods_watch *w, struct sent_pod *sent)
{
	scoped_arena a = { 0 };
	struct value pod = value_object(), *meta = value_need_object(&a, &pod, "metadata");

	value_set_str(&a, meta, "name", sent->name);
	value_set_str(&a, meta, "namespace", sent->ns);
	value_set_str(&a, meta, "uid", sent->uid);
	send_event(w, PODSAPI__CHANGE__DELETED, encode_pod(&a, &pod));
	forget_pod(w, sent);
}

static void send_if_changed(struct pods_watch *w, const struct value *pod)
{
	scoped_arena a = { 0 };
	const ProtobufCBinaryData encoded = encode_pod(&a, pod);
	const uint64_t hash = hash_bytes(BYTES(encoded.data, encoded.len));
	struct sent_pod *sent = map_get(&w->sent, metadata_uid_bytes(pod));

	if (sent == NULL) {
		sent = NEW(struct sent_pod);
		sent->uid = mem_strdup(metadata_uid(&a, pod));
		sent->ns = mem_strdup(metadata_namespace(&a, pod));
		sent->name = mem_strdup(metadata_name(&a, pod));
		map_set(&w->sent, BYTES_STR(sent->uid), sent);
		send_event(w, PODSAPI__CHANGE__ADDED, encoded);
	} else if (sent->hash != hash) {
		send_event(w, PODSAPI__CHANGE__MODIFIED, encoded);
	}
	sent->hash = hash;
}

/* Before INITIAL_SYNC_COMPLETE, clients expect nothing but ADDED. */
static void send_initial(struct pods_watch *w, const struct value *pods)
{
	for (size_t i = 0; i < value_member_count(pods) && !w->blocked; i++) {
		if (map_get(&w->sent, member_key(value_member_at(pods, i))) == NULL)
			send_if_changed(w, &value_member_at(pods, i)->value);
	}
	w->has_synced = !w->blocked;
	if (w->has_synced)
		send_event(w, PODSAPI__CHANGE__INITIAL_SYNC_COMPLETE, (ProtobufCBinaryData){ 0 });
}

static void on_timer(struct loop_timer *timer)
{
	struct pods_watch *w = container_of(timer, struct pods_watch, timer);
	scoped_arena a = { 0 };
	struct value pods;

	if (w->blocked || !list_pods(w->call, &a, &pods))
		return;
	if (!w->has_synced)
		send_initial(w, &pods);
	MAP_FOR(struct sent_pod, sent, &w->sent) {
		if (!w->blocked && value_get(&pods, sent->uid) == NULL)
			send_deletion(w, sent);
	}
	for (size_t i = 0; i < value_member_count(&pods) && !w->blocked; i++)
		send_if_changed(w, &value_member_at(&pods, i)->value);
}

void pods_api_changed(struct pod_devices *base)
{
	LIST_FOR(link, &container_of(base, struct devices, base)->pods_watches) {
		struct pods_watch *w = container_of(link, struct pods_watch, link);

		if (!loop_timer_active(&w->timer))
			loop_timer_start(&w->timer, COLLECT_MS);
	}
}

static void on_watch(struct grpc_call *call, const ProtobufCMessage *request)
{
	struct pods_watch *w = ARENA_NEW(call->arena, struct pods_watch);
	struct devices *d = call->user;

	w->call = call;
	call->data = w;
	list_push_back(&d->pods_watches, &w->link);
	loop_timer_init(&w->timer, call->loop, on_timer);
	loop_timer_start(&w->timer, 0);
}

static void on_writable(struct grpc_call *call)
{
	struct pods_watch *w = call->data;

	w->blocked = false;
	loop_timer_start(&w->timer, 0);
}

static void on_watch_done(struct grpc_call *call)
{
	struct pods_watch *w = call->data;

	if (w == NULL) /* No request has arrived. */
		return;
	list_remove(&w->link);
	loop_timer_stop(&w->timer);
	MAP_FOR(struct sent_pod, sent, &w->sent)
		forget_pod(w, sent);
	map_deinit(&w->sent);
}

static const struct grpc_method methods[] = {
	{ "/v1alpha1.Pods/ListPods", &plugin__empty__descriptor, &podsapi__pods__descriptor,
	  .on_message = on_list },
	{ "/v1alpha1.Pods/GetPod", &podsapi__uid__descriptor, &podsapi__pods__descriptor,
	  .on_message = on_get },
	{ "/v1alpha1.Pods/WatchPods", &plugin__empty__descriptor, &podsapi__event__descriptor,
	  .on_message = on_watch, .on_writable = on_writable, .on_done = on_watch_done },
};
const struct grpc_service pods_api_service = { .name = "v1alpha1.Pods",
					       .methods = methods,
					       .method_count = ARRAY_SIZE(methods) };
