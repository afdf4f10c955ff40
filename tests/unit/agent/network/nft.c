/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/nft.c: when the owners of refused tables are asked to write them again. */
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/network/nft.h"
#include "tests/lib/test.h"

struct table {
	struct nft_run run;
	struct world *world;
	uint64_t refused_ms, restored_ms; /* 0: not yet. */
};

static void on_done(struct nft_run *run, struct err *e)
{
	struct table *t = container_of(run, struct table, run);

	CHECK_ERR(e, ERR_IO);
	t->refused_ms = world_now_ms(t->world);
}

static void on_restore(void *data)
{
	struct table *t = data;

	t->restored_ms = world_now_ms(t->world);
}

static void ignore_call(void *data)
{
}

/* The transaction takes no virtual time, so its duration is set before its result is handled. */
static void refuse_table(struct nft *n, struct table *t, enum nft_table table, uint64_t took_ms)
{
	t->run = (struct nft_run){ .table = table, .commands = BYTES_STR("}"), .done = on_done };
	nft_keep(n, table, on_restore, t);
	nft_submit(n, &t->run);
	while (t->run.err == NULL)
		CHECK(world_step(t->world));
	t->run.took_us = took_ms * 1000;
	while (t->refused_ms == 0)
		CHECK(world_step(t->world));
}

/* Without capabilities, the test can neither watch nor change the tables of this machine. */
static void drop_capabilities(void)
{
	struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
	struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = { 0 };

	CHECK(syscall(SYS_capset, &header, none) == 0);
}

TEST(nft, a_large_table_is_retried_later_and_delays_no_other)
{
	struct world *w = world_new(test_seed());
	struct loop *loop = world_loop_new(w, "test");
	struct worker *worker = worker_new(loop, "nftables");
	struct nft *n = nft_new(worker);
	struct table services = { .world = w }, policies = { .world = w };

	drop_capabilities();
	world_run_until(w, world_now_ms(w) + 1);
	nft_watch(n, loop, NULL, ignore_call, NULL);
	refuse_table(n, &services, NFT_TABLE_SERVICES, 5000);
	refuse_table(n, &policies, NFT_TABLE_POLICIES, 1);
	while (services.restored_ms == 0)
		CHECK(world_step(w));
	CHECK_INT((policies.restored_ms - policies.refused_ms + 500) / 1000, 3);
	CHECK_INT((services.restored_ms - services.refused_ms + 500) / 1000, 50);
	nft_unwatch(n, ignore_call, NULL);
	while (world_step(w))
		continue;
	nft_free(n);
	worker_free(worker);
	world_free(w);
}
