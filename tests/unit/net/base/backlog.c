/* SPDX-License-Identifier: Apache-2.0 */
/* net/loop/backlog.h, on a real loop with a clock that only the items advance. */
#include "net/loop/backlog.h"
#include "net/loop/loop_impl.h"
#include "tests/lib/test.h"

#define TURN_US ((uint64_t)BACKLOG_TURN_MS * 1000)

static struct loop *loop;
static struct loop_impl impl;
static struct backlog *backlog;
static struct backlog_item items[10];
static struct loop_later later;
static uint64_t now_us, turn_ms, cost_us;
static char order[32];

static uint64_t read_us(const struct loop *l)
{
	return now_us;
}

static uint64_t read_ms(const struct loop *l)
{
	return turn_ms;
}

static void open_backlog(uint64_t item_us)
{
	loop = loop_new("test");
	impl = *loop->impl;
	impl.now_us = read_us;
	impl.now_ms = read_ms;
	loop->impl = &impl;
	backlog = backlog_new(loop);
	cost_us = item_us;
}

static void on_end_of_turn(struct loop_later *l)
{
	order[strlen(order)] = '|';
}

static void run_item(struct backlog_item *item)
{
	order[strlen(order)] = (char)('0' + (item - items));
	now_us += cost_us;
	loop_later(loop, &later, on_end_of_turn);
}

static void submit_item(size_t n, const char *name, unsigned weight)
{
	struct backlog_client *c = backlog_client_get(backlog, BYTES_STR(name), weight);

	backlog_run(c, &items[n], run_item);
	backlog_client_unref(c);
}

/* "|" is the end of a turn, "z" a pause. The waiting items keep the backlog. */
static const char *run_turns(void)
{
	backlog_free(backlog);
	do {
		loop_laters_run(loop);
		if (loop_next_timer_ms(loop) == now_us / 1000 + 1) {
			order[strlen(order)] = 'z';
			now_us += 1000;
		}
		turn_ms = now_us / 1000;
	} while (loop_timer_run_one(loop, turn_ms, loop->timers.seq));
	loop_free(loop);
	return order;
}

TEST(backlog, clients_alternate_and_each_expensive_item_ends_the_turn)
{
	static const char *const clients[] = { "ann", "ann", "ann", "bob", "bob", "cy" };

	open_backlog(TURN_US);
	now_us = TURN_US;
	for (size_t i = 0; i < ARRAY_SIZE(clients); i++)
		submit_item(i, clients[i], BACKLOG_UNPACED);
	submit_item(0, "ann", BACKLOG_UNPACED);
	backlog_cancel(&items[5]);
	backlog_cancel(&items[5]);
	CHECK_STR(run_turns(), "0|3|1|4|2|");
}

TEST(backlog, time_is_divided_by_weight)
{
	open_backlog(TURN_US);
	now_us = TURN_US;
	for (size_t i = 0; i < 9; i++)
		submit_item(i, i < 3 ? "ann" : "bob", i < 3 ? 1 : 2);
	CHECK_STR(run_turns(), "0|3|z4|z1|z5|z6|z2|z7|z8|");
}

TEST(backlog, a_busy_client_gets_slices_and_another_passes_it)
{
	struct backlog_client *ann;

	open_backlog(BACKLOG_SLICE_US / 2);
	ann = backlog_client_get(backlog, BYTES_STR("ann"), 1);
	backlog_charge(ann, TURN_US);
	submit_item(0, "ann", 1); /* Still alone. */
	submit_item(1, "bob", 1);
	for (size_t i = 2; i < 7; i++)
		submit_item(i, "ann", 1);
	submit_item(7, "bob", 1);
	backlog_client_unref(ann);
	CHECK_STR(run_turns(), "017|23|45|6|");
}

static void run_and_meet_bob(struct backlog_item *item)
{
	run_item(item);
	submit_item(9, "bob", 1);
}

TEST(backlog, slices_are_long_until_another_client_comes)
{
	struct backlog_client *ann;

	open_backlog(BACKLOG_ALONE_SLICE_US / 3);
	submit_item(0, "bob", 1);
	ann = backlog_client_get(backlog, BYTES_STR("ann"), 1);
	turn_ms = BACKLOG_ALONE_MS;
	now_us = turn_ms * 1000;
	backlog_charge(ann, TURN_US);
	for (size_t i = 1; i < 9; i++)
		backlog_run(ann, &items[i], i == 6 ? run_and_meet_bob : run_item);
	backlog_client_unref(ann);
	CHECK_STR(run_turns(), "0|123|4569|z7|z8|");
}

static struct backlog_client *lister;

static void run_list_item(struct backlog_item *item)
{
	backlog_end_slice(lister);
	run_item(item);
}

TEST(backlog, a_long_turn_of_other_work_earns_several_slices)
{
	open_backlog(0);
	submit_item(0, "bob", 1);
	lister = backlog_client_get(backlog, BYTES_STR("ann"), 1);
	backlog_charge(lister, TURN_US);
	for (size_t i = 1; i < 7; i++)
		backlog_run(lister, &items[i], run_list_item);
	backlog_client_unref(lister);
	now_us += (uint64_t)40 * BACKLOG_SLICE_US;
	CHECK_STR(run_turns(), "0|1234|5|6|");
}

TEST(backlog, paced_work_pauses_once_a_modest_client_has_met_it)
{
	struct backlog_client *ann;

	open_backlog(BACKLOG_STRETCH_US);
	submit_item(0, "bob", 1);
	ann = backlog_client_get(backlog, BYTES_STR("ann"), 1);
	backlog_charge(ann, TURN_US);
	for (size_t i = 1; i < 4; i++)
		submit_item(i, "ann", 1);
	submit_item(4, "bob", 1);
	backlog_client_unref(ann);
	CHECK_STR(run_turns(), "04|1|z2|z3|");
}

TEST(backlog, pacing_ends_with_the_load_or_with_the_other_clients)
{
	struct backlog_client *ann, *root;

	open_backlog(0);
	ann = backlog_client_get(backlog, BYTES_STR("ann"), 1);
	root = backlog_client_get(backlog, BYTES_STR("root"), BACKLOG_UNPACED);
	backlog_charge(ann, 100 * TURN_US);
	backlog_charge(root, 100 * TURN_US);
	CHECK(backlog_is_paced(ann) && !backlog_is_paced(root));
	turn_ms = 200;
	CHECK(!backlog_is_paced(ann));
	turn_ms = BACKLOG_SHARED_MS;
	backlog_charge(ann, TURN_US);
	CHECK(!backlog_is_paced(ann));
	backlog_client_unref(ann);
	backlog_client_unref(root);
	CHECK_STR(run_turns(), "");
}
