/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the leader carries out the plans of upgrades, reboots and restarts, in rounds.
 *
 *   for each plan: read the store -> rollout_step -> changed: write plan and orders, if still as read
 *   none has changed: cordon, uncordon and evict, one call at a time
 *
 * So nothing is done to a node before the plan says so. Only the start of the timeout and the last
 * examination are kept between rounds, and another leader simply continues. Without a plan and a
 * window there are no rounds. In safe mode only upgrades run, since one may be the cure.
 */
#define LOG_COMPONENT "rollout"
#include "api/machinery/tripod/node_unreachable.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/input/time_window.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/server/prefix_watch.h"
#include "api/server/state/stored_objects.h"
#include "base/array.h"
#include "base/crash/journal.h"
#include "base/log.h"
#include "master/control/control.h"
#include "master/rollout/examiner.h"
#include "master/rollout/requests.h"
#include "master/rollout/survey.h"

#define ROUND_MS  1000
#define REST_MS   30000 /* For a window, and for nodes that an upgrade waits for. */
#define RESULT_MS 10000
#define NEVER     UINT64_MAX

/* Prefixes. That of the lock also covers both plans of upgrades. */
static const char *const watched_keys[] = { ORDERS_KEY, UPGRADE_LOCK_KEY, REBOOT_PLAN_KEY };

/* What this leader remembers about a plan until its next progress. */
struct sighting {
	uint64_t id, since_ms;
	uint32_t progress;
	enum rollout_state state;
	struct examiner examiner;
};

struct rollouts {
	struct control_lane *lane;
	struct store *store;
	struct client *client;
	uint64_t term; /* 0: another master leads. */
	struct prefix_watch watches[ARRAY_SIZE(watched_keys)];
	struct loop_timer timer;
	enum { ROUND_NONE, ROUND_WRITING, ROUND_CALLING } round;
	struct sighting seen[ROLLOUT_SLOTS];
	/* The window leaves an ended plan to the command that follows it. */
	uint64_t quiet_until_ms;
	char *refusal;
	struct arena arena; /* Of the round, like the following. */
	uint64_t pause_ms;  /* Until the next one. */
	struct store_write write;
	struct call {
		struct client_call call;
		struct rollouts *of;
	} * calls;
	size_t call_count, call_cap, calls_made;
};

static void end_round(struct rollouts *r, uint64_t pause_ms)
{
	r->round = ROUND_NONE;
	r->calls = NULL;
	r->call_count = r->call_cap = r->calls_made = 0;
	arena_deinit(&r->arena);
	r->arena = (struct arena){ 0 };
	if (r->lane->closed != NULL)
		loop_timer_start(&r->timer, 0);
	else if (pause_ms != NEVER)
		loop_timer_start(&r->timer, pause_ms);
}

/* ---- calls ---- */

static void call_next(struct rollouts *r)
{
	r->round = ROUND_CALLING;
	if (r->calls_made < r->call_count && r->term != 0)
		client_call(r->client, &r->calls[r->calls_made++].call);
	else
		end_round(r, r->call_count > 0 ? ROUND_MS : r->pause_ms);
}

static void on_answer(struct client_call *call, const struct client_answer *answer)
{
	struct rollouts *r = container_of(call, struct call, call)->of;
	const struct err *e = answer->err;

	if (e != NULL && e->code != ERR_TOO_MANY_REQUESTS && e->code != ERR_NOT_FOUND &&
	    e->code != ERR_CONFLICT && r->refusal == NULL)
		r->refusal = mem_printf("%s: %s", call->target.name, e->message);
	call_next(r);
}

static void add_call(struct rollouts *r, struct client_call call, const char *body)
{
	call.body = BYTES_STR(body);
	call.fence = r->term;
	call.done = on_answer;
	ARENA_GROW(&r->arena, r->calls, r->call_count, r->call_cap);
	r->calls[r->call_count++] = (struct call){ call, r };
}

/* The annotation comes and goes with the cordon, and so tells it from that of an administrator. */
static void set_cordon(struct rollouts *r, const struct value *node, bool on)
{
	struct arena *a = &r->arena;

	add_call(r,
		 (struct client_call){ "patch",
				       { "", "v1", "nodes", "", metadata_name(a, node), "" },
				       .content_type = CLIENT_MERGE_PATCH },
		 arena_printf(a,
			      "{\"metadata\":{\"resourceVersion\":\"%s\",\"annotations\":{"
			      "\"" NODE_REBOOT_CORDON_NOTE
			      "\":%s}},\"spec\":{\"unschedulable\":%s}}",
			      metadata_resource_version(a, node), on ? "\"true\"" : "null",
			      on ? "true" : "null"));
}

/* Once the plan has stopped, an administrator may uncordon the node. */
static void settle_cordons(struct rollouts *r, const struct rollout *plan)
{
	const struct value noted =
		stored_objects_list(r->store, &r->arena, KEYS_NODES, NODE_REBOOT_CORDON_NOTE);
	const char *wanted = rollout_node_to_cordon(plan);
	const struct value node = rollout_read_node(r->store, &r->arena, wanted);

	VALUE_FOR(other, &noted) {
		if (metadata_annotation(other, NODE_REBOOT_CORDON_NOTE) != NULL &&
		    !bytes_eq_str(metadata_name_bytes(other), wanted))
			set_cordon(r, other, false);
	}
	if (rollout_is_active(plan) && node.type != VALUE_NULL &&
	    !value_true(value_path(&node, "spec.unschedulable")))
		set_cordon(r, &node, true);
}

static void send_eviction(struct rollouts *r, const struct value *eviction)
{
	struct arena *a = &r->arena;
	scoped_buf body = { 0 };

	json_write(&body, eviction);
	add_call(r,
		 (struct client_call){ "create",
				       { "", "v1", "pods", metadata_namespace(a, eviction),
					 metadata_name(a, eviction), "eviction" },
				       .content_type = CLIENT_JSON },
		 arena_text(a, buf_bytes(&body)));
}

/* The machine before is uncordoned first, so that it can take the evicted pods. */
static void add_calls(struct rollouts *r, const struct rollout *plan, const struct value *evictions)
{
	free(r->refusal);
	r->refusal = NULL;
	settle_cordons(r, plan);
	VALUE_FOR(eviction, evictions) {
		send_eviction(r, eviction);
	}
}

/* ---- one plan ---- */

static void forget_sighting(struct sighting *seen)
{
	examiner_forget(&seen->examiner);
	*seen = (struct sighting){ 0 };
}

static struct rollout_facts gather_facts(struct rollouts *r, struct sighting *seen,
					 const struct rollout *plan)
{
	const struct control_config *config = r->lane->config;
	const uint64_t now_ms = loop_now_ms(r->lane->loop);
	struct session_table *sessions = config->keys->store_only ? NULL : config->sessions;
	struct rollout_facts facts = rollout_survey(r->store, sessions, now_ms, &r->arena, plan);

	if (seen->id != plan->id || seen->progress != plan->progress ||
	    seen->state != plan->state) {
		forget_sighting(seen);
		*seen = (struct sighting){ plan->id, now_ms, plan->progress, plan->state };
	}
	facts.waited_ms = now_ms - seen->since_ms;
	facts.examination = seen->examiner.last;
	facts.refusal = r->refusal;
	facts.node_grace_ms = (uint64_t)config->keys->node_grace_ms;
	facts.first_id = rng_u64(loop_rng(r->lane->loop)) / 2 + 1;
	return facts;
}

/* Returns whether the window is open. Another plan or an upgrade refuses the start. */
static bool follow_window(struct rollouts *r, struct stored_rollout *stored)
{
	const char *setting = r->lane->config->keys->reboot_window;
	const int64_t now_s = loop_wall_ms(r->lane->loop) / 1000;
	const uint64_t now_ms = loop_now_ms(r->lane->loop);
	struct time_window window;

	if (rollout_is_active(&stored->plan))
		r->quiet_until_ms = now_ms + RESULT_MS;
	if (setting == NULL)
		return false;
	r->pause_ms = min(r->pause_ms, (uint64_t)REST_MS);
	if (!time_window_parse(setting, &window) || !time_window_contains(&window, now_s))
		return false;
	if (now_ms >= r->quiet_until_ms)
		rollout_start_window(r->store, &r->arena, now_s, stored);
	return true;
}

static void examine_machine(struct rollouts *r, struct examiner *x, const struct rollout_machine *m)
{
	const struct rollout_machine whole = rollout_add_node(r->store, &r->arena, m);

	examiner_advance(x, r->lane->config->health, &whole, loop_now_ms(r->lane->loop));
}

static struct rollout_effects decide_step(struct rollouts *r, enum rollout_slot slot,
					  struct stored_rollout *stored, Tripod__V1__Orders *orders,
					  struct rollout_facts *ret_facts)
{
	const bool is_window_open = slot == SLOT_REBOOTS_AND_RESTARTS && follow_window(r, stored);
	struct sighting *seen = &r->seen[slot];
	struct rollout *plan = &stored->plan;
	const bool was_active = rollout_is_active(plan);
	struct rollout_effects effects;
	struct store_status st;

	if (was_active)
		*ret_facts = gather_facts(r, seen, plan);
	else
		forget_sighting(seen);
	ret_facts->is_window_open = is_window_open;
	effects = rollout_step(&r->arena, ret_facts, plan, orders);
	if (effects.examine != NULL)
		examine_machine(r, &seen->examiner, effects.examine);
	else
		examiner_forget(&seen->examiner);
	/* The former leader may be the machine that fails and is removed, which would void both. */
	store_status_get(r->store, &st);
	if (was_active || (plan->state == ROLLOUT_STOPPED && plan->kind != ROLLOUT_UPGRADE))
		plan->writer = st.member_id;
	if (strcmp(orders->owner, rollout_owner(plan)) == 0)
		orders->giver = st.member_id;
	if (rollout_is_active(plan))
		r->pause_ms = min(r->pause_ms, plan->state == ROLLOUT_WAITING ? (uint64_t)REST_MS
									      : (uint64_t)ROUND_MS);
	return effects;
}

static void on_written(struct store_write *w, const struct store_result *result)
{
	end_round(container_of(w, struct rollouts, write), result->err != NULL ? ROUND_MS : 0);
}

static void write_changes(struct rollouts *r, const struct orders_change *changes, size_t count)
{
	Tripod__Log__Command *command = orders_command(&r->arena, changes, count);

	command->leader_term = r->term;
	r->round = ROUND_WRITING;
	r->write = (struct store_write){ .command = command,
					 .loop = r->lane->loop,
					 .done = on_written };
	store_write_submit(r->store, &r->write);
}

static struct bytes pack_message(struct arena *a, const ProtobufCMessage *message)
{
	const ProtobufCBinaryData packed = orders_pack(a, message);

	return BYTES(packed.data, packed.len);
}

/* Leaves only the comparison of a message that is as before. */
static void drop_if_same(struct arena *a, struct orders_change *change, struct bytes before)
{
	if (bytes_eq(pack_message(a, change->message), before))
		change->message = NULL;
}

static void log_message(const struct rollout *plan, const struct rollout *before)
{
	const char *subject = rollout_words[plan->kind].subject;

	if (plan->is_dry_run || plan->message[0] == '\0')
		return;
	if (plan->state == ROLLOUT_STOPPED && before->state != ROLLOUT_STOPPED)
		log_error("a rollout has stopped", LOG_STR("of", subject),
			  LOG_STR("cause", plan->message));
	else if (strcmp(plan->message, before->message) != 0)
		log_info(rollout_is_active(plan) ? "a rollout waits" : "a rollout has ended",
			 LOG_STR("of", subject), LOG_STR("why", plan->message));
}

/* Begins a write if the plan or the orders change. Otherwise adds the plan's calls to the round. */
static void advance_slot(struct rollouts *r, enum rollout_slot slot)
{
	struct arena *a = &r->arena;
	struct orders_change changes[] = { { 0 }, { ORDERS_KEY }, { UPGRADE_LOCK_KEY } };
	struct stored_rollout stored = rollout_read(r->store, a, slot);
	Tripod__V1__Orders *orders = orders_read(r->store, a, &changes[1].revision);
	const struct bytes old_plan = pack_message(a, stored.message);
	const struct bytes old_orders = pack_message(a, &orders->base);
	const struct rollout before = stored.plan;
	struct rollout_facts facts = { 0 };
	const struct rollout_effects effects = decide_step(r, slot, &stored, orders, &facts);
	/* A member is taken down only without an obstacle, and the lock must then still be free. */
	const bool needs_free_lock = rollout_is_active(&stored.plan) && facts.obstacle == NULL;

	changes[0] = rollout_change(a, &stored);
	changes[1].message = &orders->base;
	drop_if_same(a, &changes[0], old_plan);
	drop_if_same(a, &changes[1], old_orders);
	if (changes[0].message != NULL || changes[1].message != NULL) {
		log_message(&stored.plan, &before);
		write_changes(r, changes, needs_free_lock ? 3 : 2);
	} else if (slot == SLOT_REBOOTS_AND_RESTARTS) {
		add_calls(r, &stored.plan, &effects.evictions);
	}
}

/* ---- rounds ---- */

static void run_round(struct rollouts *r)
{
	const bool is_safe_mode = safe_mode_cause(&r->arena) != NULL;

	r->pause_ms = is_safe_mode ? REST_MS : NEVER;
	for (enum rollout_slot slot = 0; slot < ROLLOUT_SLOTS && r->round == ROUND_NONE; slot++) {
		if (slot != SLOT_REBOOTS_AND_RESTARTS || !is_safe_mode)
			advance_slot(r, slot);
	}
	if (r->round == ROUND_NONE)
		call_next(r);
}

static void forget_sightings(struct rollouts *r)
{
	for (size_t i = 0; i < ARRAY_SIZE(r->seen); i++)
		forget_sighting(&r->seen[i]);
}

static void on_timer(struct loop_timer *timer)
{
	struct rollouts *r = container_of(timer, struct rollouts, timer);

	if (r->lane->closed != NULL) {
		r->lane->closed(r->lane);
		forget_sightings(r);
		free(r->refusal);
		free(r);
	} else if (r->term != 0) {
		run_round(r);
	}
}

/* A round that waits is followed by another one anyway. */
static void wake_component(void *component)
{
	struct rollouts *r = component;

	if (r->round == ROUND_NONE)
		loop_timer_start(&r->timer, 0);
}

static void *rollouts_open(struct control_lane *l)
{
	static const char *const groups[] = { "system:masters", NULL };
	struct rollouts *r = NEW(struct rollouts);

	r->lane = l;
	r->store = l->config->store;
	r->client = control_lane_client(l, "system:apiserver", groups, "tripod-reboots", "");
	loop_timer_init(&r->timer, l->loop, on_timer);
	return r;
}

static void rollouts_lead(void *component, uint64_t term)
{
	static const struct prefix_watch_ops ops = { .changed = wake_component };
	struct rollouts *r = component;

	for (size_t i = 0; i < ARRAY_SIZE(r->watches) && r->term == 0; i++)
		prefix_watch_start(&r->watches[i], r->store, r->lane->loop, watched_keys[i],
				   (struct store_watch_value){ 0 }, &ops, r);
	r->term = term;
	r->quiet_until_ms = 0;
	forget_sightings(r);
	wake_component(r);
}

static void rollouts_stop(void *component)
{
	struct rollouts *r = component;

	for (size_t i = 0; i < ARRAY_SIZE(r->watches) && r->term != 0; i++)
		prefix_watch_stop(&r->watches[i]);
	r->term = 0;
}

const struct control_component control_rollouts = { .name = "rollouts",
						    .open = rollouts_open,
						    .lead = rollouts_lead,
						    .stop = rollouts_stop,
						    .close = wake_component };
