/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the leader carries out the plan of reboots, in rounds.
 *
 *   read the store -> reboot_step -> changed:   write plan and orders, if they are still as read
 *                                    unchanged: cordon, uncordon and evict, one call at a time
 *
 * Only the start of the timeout is kept between rounds, so another leader simply continues. Without a
 * plan and a window there are no rounds.
 */
#define LOG_COMPONENT "reboots"
#include "api/machinery/input/time_window.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/stored_pod.h"
#include "api/server/prefix_watch.h"
#include "api/server/session/session_table.h"
#include "api/server/state/machine_report.h"
#include "api/server/state/stored_objects.h"
#include "api/server/verbs/prefix_state.h"
#include "base/array.h"
#include "base/log.h"
#include "master/control/control.h"
#include "master/reboots/plan.h"

#define CORDON_NOTE    "tripod.io/cordoned-for-reboot"
#define ROUND_MS       1000
#define WINDOW_MS      30000
#define RESULT_MS      10000
#define WINDOW_AGAIN_S 3600 /* In a window, machines are asked this often. */

struct reboots {
	struct control_lane *lane;
	struct store *store;
	struct client *client;
	uint64_t term; /* 0: another master leads. */
	struct prefix_watch watch;
	struct loop_timer timer;
	enum { ROUND_NONE, ROUND_WRITING, ROUND_CALLING } round;
	uint32_t progress; /* Of the plan, since progress_ms. */
	uint64_t progress_ms;
	/* The window leaves an ended plan to the command that follows it. */
	uint64_t quiet_until_ms;
	char *refusal;
	struct arena arena; /* Of the round, like the following. */
	struct store_write write;
	struct call {
		struct client_call call;
		struct reboots *of;
	} * calls;
	size_t call_count, call_cap, calls_made;
};

/* ---- reading ---- */

static struct value list_pods(struct reboots *r, const char *node, int64_t until_revision)
{
	struct store_range_result all = { 0 };
	struct value pods = value_list();

	prefix_range(r->store, &r->arena, KEYS_PODS, &all);
	for (size_t i = 0; i < all.kv_count; i++) {
		if (all.kvs[i]->create_revision <= until_revision &&
		    bytes_eq_str(stored_pod_node_name(store_kv_value(all.kvs[i])), node))
			value_append(&r->arena, &pods, stored_object_decode(&r->arena, all.kvs[i]));
		store_kv_unref(all.kvs[i]);
	}
	return pods;
}

static struct value list_node_names(struct reboots *r)
{
	struct store_range_result all = { 0 };
	struct value names = value_object();

	prefix_range(r->store, &r->arena, KEYS_NODES, &all);
	for (size_t i = 0; i < all.kv_count; i++) {
		const char *key = arena_text(&r->arena, store_kv_key(all.kvs[i]));

		value_set(&r->arena, &names, key + strlen(KEYS_NODES), value_bool(true));
		store_kv_unref(all.kvs[i]);
	}
	return names;
}

static struct value read_node(struct reboots *r, const char *name)
{
	const char *key = arena_printf(&r->arena, KEYS_NODES "%s", name);
	struct store_kv *kv = store_get_now(r->store, BYTES_STR(key), NULL);
	const struct value node = stored_object_decode(&r->arena, kv);

	store_kv_unref(kv);
	return node;
}

static struct reboot_node survey_node(struct reboots *r, const Tripod__V1__RebootMachine *m,
				      int64_t cordon_revision)
{
	const bool is_drained = m->stage >= REBOOT_STAGE(DRAINING) && cordon_revision != 0;
	const struct value node = read_node(r, m->node);
	struct arena *a = &r->arena;

	return (struct reboot_node){
		.name = m->node,
		.boot_id = value_cstr(a, value_path(&node, "status.nodeInfo.bootID")),
		.is_cordoned = value_true(value_path(&node, "spec.unschedulable")),
		.pods = list_pods(r, m->node, is_drained ? cordon_revision : INT64_MAX),
		.budgets = stored_objects_list(r->store, a, KEYS_DISRUPTION_BUDGETS, ""),
		.volumes = stored_objects_list(r->store, a, KEYS_REPLICATED_VOLUMES, m->node),
	};
}

/* A master that hangs or has a stalled disk is still connected, but may be unable to vote. */
static const char *find_unready_master(const struct control_lane *lane, struct arena *a,
				       const struct store_status *st)
{
	for (size_t i = 0; i < st->member_count; i++) {
		const struct store_member *m = &st->members[i];
		const struct master_presence p = session_table_presence(
			lane->config->sessions, m->name, loop_now_ms(lane->loop));

		if (m->id != st->member_id && !m->witness && m->api_url[0] != '\0' &&
		    p.state != PRESENCE_READY)
			return arena_printf(a, "%s is not ready", m->name);
	}
	return NULL;
}

static void survey_cluster(struct reboots *r, const struct store_status *st,
			   const Tripod__V1__RebootPlan *plan, struct reboot_view *v)
{
	const Tripod__V1__RebootMachine *m = reboot_present_machine(plan);

	if (r->progress != plan->progress)
		r->progress_ms = loop_now_ms(r->lane->loop);
	r->quiet_until_ms = loop_now_ms(r->lane->loop) + RESULT_MS;
	r->progress = plan->progress;
	v->waited_ms = loop_now_ms(r->lane->loop) - r->progress_ms;
	v->random = rng_u64(loop_rng(r->lane->loop));
	v->node_grace_ms = (uint64_t)r->lane->config->keys->node_grace_ms;
	v->refusal = r->refusal;
	v->obstacle =
		orders_obstacle(r->store, &r->arena) ?: find_unready_master(r->lane, &r->arena, st);
	v->ready_nodes = machine_report_nodes(r->store, &r->arena, "Ready", true);
	v->nodes = list_node_names(r);
	v->members = v->ready_members = value_object();
	for (size_t i = 0; i < st->member_count; i++) {
		value_set(&r->arena, &v->members, st->members[i].name, value_bool(true));
		if (st->members[i].reachable || st->members[i].id == st->member_id)
			value_set(&r->arena, &v->ready_members, st->members[i].name,
				  value_bool(true));
	}
	if (m != NULL && m->node[0] != '\0')
		v->node = survey_node(r, m, plan->cordon_revision);
	v->revision = store_revision(r->store);
}

/* ---- calls ---- */

static void end_round(struct reboots *r, uint64_t pause_ms)
{
	r->round = ROUND_NONE;
	r->calls = NULL;
	r->call_count = r->call_cap = r->calls_made = 0;
	arena_deinit(&r->arena);
	r->arena = (struct arena){ 0 };
	if (pause_ms != UINT64_MAX)
		loop_timer_start(&r->timer, r->lane->closed != NULL ? 0 : pause_ms);
}

static void call_next(struct reboots *r)
{
	r->round = ROUND_CALLING;
	if (r->calls_made < r->call_count && r->term != 0)
		client_call(r->client, &r->calls[r->calls_made++].call);
	else
		end_round(r, ROUND_MS);
}

static void on_answer(struct client_call *call, const struct client_answer *answer)
{
	struct reboots *r = container_of(call, struct call, call)->of;
	const struct err *e = answer->err;

	if (e != NULL && e->code != ERR_TOO_MANY_REQUESTS && e->code != ERR_NOT_FOUND &&
	    e->code != ERR_CONFLICT && r->refusal == NULL)
		r->refusal = mem_printf("%s: %s", call->target.name, e->message);
	call_next(r);
}

static void add_call(struct reboots *r, struct client_call call, const char *body)
{
	call.body = BYTES_STR(body);
	call.fence = r->term;
	call.done = on_answer;
	ARENA_GROW(&r->arena, r->calls, r->call_count, r->call_cap);
	r->calls[r->call_count++] = (struct call){ call, r };
}

/* The annotation comes and goes with the cordon, and so tells it from that of an administrator. */
static void set_cordon(struct reboots *r, const struct value *node, bool on)
{
	struct arena *a = &r->arena;

	add_call(r,
		 (struct client_call){ "patch",
				       { "", "v1", "nodes", "", metadata_name(a, node), "" },
				       .content_type = CLIENT_MERGE_PATCH },
		 arena_printf(
			 a,
			 "{\"metadata\":{\"resourceVersion\":\"%s\",\"annotations\":{\"" CORDON_NOTE
			 "\":%s}},\"spec\":{\"unschedulable\":%s}}",
			 metadata_resource_version(a, node), on ? "\"true\"" : "null",
			 on ? "true" : "null"));
}

/* Once the plan has stopped, an administrator may uncordon the node. */
static void settle_cordons(struct reboots *r, const Tripod__V1__RebootPlan *plan)
{
	const struct value noted =
		stored_objects_list(r->store, &r->arena, KEYS_NODES, CORDON_NOTE);
	const char *wanted = reboot_node_to_cordon(plan);
	const struct value node = read_node(r, wanted);

	VALUE_FOR(other, &noted) {
		if (metadata_annotation(other, CORDON_NOTE) != NULL &&
		    !bytes_eq_str(metadata_name_bytes(other), wanted))
			set_cordon(r, other, false);
	}
	if (reboot_is_active(plan) && node.type != VALUE_NULL &&
	    !value_true(value_path(&node, "spec.unschedulable")))
		set_cordon(r, &node, true);
}

static void evict_pod(struct reboots *r, const struct value *pod, int64_t grace_s)
{
	struct arena *a = &r->arena;
	const char *name = metadata_name(a, pod);
	const char *grace =
		grace_s != 0 ? arena_printf(a, "\"gracePeriodSeconds\":%lld,", (long long)grace_s)
			     : "";

	add_call(r,
		 (struct client_call){
			 "create",
			 { "", "v1", "pods", metadata_namespace(a, pod), name, "eviction" },
			 .content_type = CLIENT_JSON },
		 arena_printf(a,
			      "{\"apiVersion\":\"policy/v1\",\"kind\":\"Eviction\","
			      "\"metadata\":{\"name\":\"%s\"},"
			      "\"deleteOptions\":{%s\"preconditions\":{\"uid\":\"%s\"}}}",
			      name, grace, metadata_uid(a, pod)));
}

/* The machine before is uncordoned first, so that it can take the evicted pods. */
static void make_calls(struct reboots *r, const Tripod__V1__RebootPlan *plan,
		       const struct value *evictions)
{
	free(r->refusal);
	r->refusal = NULL;
	settle_cordons(r, plan);
	VALUE_FOR(pod, evictions) {
		const int64_t grace_s = reboot_shorter_grace_s(pod, plan->request->timeout_s);

		if (!metadata_is_deleting(pod) || grace_s != 0)
			evict_pod(r, pod, grace_s);
	}
	if (r->call_count > 0 || reboot_is_active(plan))
		call_next(r);
	else
		end_round(r, r->lane->config->keys->reboot_window != NULL ? WINDOW_MS : UINT64_MAX);
}

/* ---- rounds ---- */

static void on_written(struct store_write *w, const struct store_result *result)
{
	end_round(container_of(w, struct reboots, write), result->err != NULL ? ROUND_MS : 0);
}

static void write_changes(struct reboots *r, const struct orders_change *changes, size_t count,
			  const Tripod__V1__RebootPlan *plan)
{
	Tripod__Log__Command *command = orders_command(&r->arena, changes, count);

	if (plan->message[0] != '\0')
		log_info(reboot_is_active(plan) ? "reboots wait" : "reboots have ended",
			 LOG_STR("why", plan->message));
	command->leader_term = r->term;
	r->round = ROUND_WRITING;
	r->write = (struct store_write){ .command = command,
					 .loop = r->lane->loop,
					 .done = on_written };
	store_write_submit(r->store, &r->write);
}

/* Returns whether the window is open. Another plan or an upgrade refuses the start. */
static bool follow_window(struct reboots *r, Tripod__V1__RebootPlan *plan)
{
	Tripod__V1__RebootRequest request = TRIPOD__V1__REBOOT_REQUEST__INIT;
	const int64_t now_s = loop_wall_ms(r->lane->loop) / 1000;
	scoped_err struct err *e = NULL;
	struct time_window window;

	if (!time_window_parse(r->lane->config->keys->reboot_window ?: "", &window) ||
	    !time_window_contains(&window, now_s))
		return false;
	if (reboot_plan_delays_window(plan) && plan->requested_s <= now_s &&
	    plan->requested_s > now_s - WINDOW_AGAIN_S)
		return true;
	if (loop_now_ms(r->lane->loop) < r->quiet_until_ms)
		return true;
	request.verb = REBOOT_VERB(START);
	request.only_required = true;
	e = reboot_plan_apply(r->store, &r->arena, &request, now_s, plan);
	plan->of_window |= e == NULL;
	return true;
}

static struct bytes pack_message(struct arena *a, const ProtobufCMessage *message)
{
	const ProtobufCBinaryData packed = orders_pack(a, message);

	return BYTES(packed.data, packed.len);
}

static void run_round(struct reboots *r)
{
	struct arena *a = &r->arena;
	struct orders_change changes[] = { { REBOOT_PLAN_KEY },
					   { ORDERS_KEY },
					   { UPGRADE_LOCK_KEY } };
	Tripod__V1__RebootPlan *plan = reboot_plan_read(r->store, a, &changes[0].revision);
	Tripod__V1__Orders *orders = orders_read(r->store, a, &changes[1].revision);
	const struct bytes old_plan = pack_message(a, &plan->base),
			   old_orders = pack_message(a, &orders->base);
	struct reboot_view view = { .is_window_open = follow_window(r, plan) };
	struct store_status st;
	struct value evictions;

	store_status_get(r->store, &st);
	if (reboot_is_active(plan))
		survey_cluster(r, &st, plan, &view);
	evictions = reboot_step(a, &view, plan, orders);
	/* The former leader may be the machine that fails and is removed, which would void both. */
	if (reboot_is_active(plan) || plan->state == REBOOT_STATE(STOPPED))
		plan->writer = st.member_id;
	if (strcmp(orders->owner, REBOOT_OWNER) == 0)
		orders->giver = st.member_id;
	if (!bytes_eq(old_plan, pack_message(a, &plan->base)))
		changes[0].message = &plan->base;
	if (!bytes_eq(old_orders, pack_message(a, &orders->base)))
		changes[1].message = &orders->base;
	/* A reboot is ordered only without an obstacle, and the lock must then still be free. */
	if (changes[0].message != NULL || changes[1].message != NULL)
		write_changes(r, changes, reboot_is_active(plan) && view.obstacle == NULL ? 3 : 2,
			      plan);
	else
		make_calls(r, plan, &evictions);
}

static void on_timer(struct loop_timer *timer)
{
	struct reboots *r = container_of(timer, struct reboots, timer);

	if (r->lane->closed != NULL) {
		r->lane->closed(r->lane);
		free(r->refusal);
		free(r);
	} else if (r->term != 0) {
		run_round(r);
	}
}

/* A round that waits is followed by another one anyway. */
static void wake_component(void *component)
{
	struct reboots *r = component;

	if (r->round == ROUND_NONE)
		loop_timer_start(&r->timer, 0);
}

static void *reboots_open(struct control_lane *l)
{
	static const char *const groups[] = { "system:masters", NULL };
	struct reboots *r = NEW(struct reboots);

	r->lane = l;
	r->store = l->config->store;
	r->client = control_lane_client(l, "system:apiserver", groups, "tripod-reboots", "");
	loop_timer_init(&r->timer, l->loop, on_timer);
	return r;
}

static void reboots_lead(void *component, uint64_t term)
{
	static const struct prefix_watch_ops ops = { .changed = wake_component };
	struct reboots *r = component;

	if (r->term == 0)
		prefix_watch_start(&r->watch, r->store, r->lane->loop, REBOOT_PLAN_KEY,
				   (struct store_watch_value){ 0 }, &ops, r);
	r->term = term;
	r->quiet_until_ms = 0;
	r->progress_ms = loop_now_ms(r->lane->loop);
	wake_component(r);
}

static void reboots_stop(void *component)
{
	struct reboots *r = component;

	if (r->term != 0)
		prefix_watch_stop(&r->watch);
	r->term = 0;
}

const struct control_component control_reboots = { .name = "reboots",
						   .open = reboots_open,
						   .lead = reboots_lead,
						   .stop = reboots_stop,
						   .close = wake_component };
