/* SPDX-License-Identifier: Apache-2.0 */
/* Two neighbours choose their path over networks with different faults. */
#include "agent/network/pod/path.h"

#include "base/rand.h"
#include "tests/lib/test.h"

struct pair {
	struct path paths[2];
	bool passes_pods;  /* The direct route. */
	bool is_closed[2]; /* This node receives nothing through the tunnel. */
	unsigned loss;     /* Percent of each packet. */
	uint64_t now_ms;
	size_t sent;
	struct rng rng;
};

static bool arrives(struct pair *p)
{
	p->sent++;
	return rng_below(&p->rng, 100) >= p->loss;
}

/* The receiver of an echo has a strict rp_filter. */
static void deliver(struct pair *p, int to, enum path_event event)
{
	const struct path_action action = path_step(&p->paths[to], event, 1, p->now_ms);

	if (action.sends_echo && arrives(p) && p->passes_pods && !path_is_tunnel(&p->paths[!to]) &&
	    arrives(p))
		deliver(p, to, PATH_ECHOED);
	if (action.message != PATH_NOTHING && arrives(p) && !p->is_closed[!to])
		deliver(p, !to, action.message);
}

static void run_for(struct pair *p, uint64_t ms)
{
	for (uint64_t end_ms = p->now_ms + ms; p->now_ms < end_ms; p->now_ms += PATH_ROUND_MS)
		for (int i = 0; i < 2; i++)
			if (p->paths[i].due_ms <= p->now_ms)
				deliver(p, i, PATH_DUE);
}

static struct pair make_pair(bool passes_pods, unsigned loss)
{
	struct pair p = { .passes_pods = passes_pods, .loss = loss };

	rng_seed(&p.rng, test_seed());
	return p;
}

static int count_tunnels(const struct pair *p)
{
	return path_is_tunnel(&p->paths[0]) + path_is_tunnel(&p->paths[1]);
}

TEST(path, a_route_that_works_stays_until_the_network_drops_it)
{
	struct pair p = make_pair(true, 5);

	run_for(&p, 3600000);
	CHECK(count_tunnels(&p) == 0);
	CHECK(p.sent < 1500);
	p.passes_pods = false;
	run_for(&p, 32000);
	CHECK(count_tunnels(&p) == 2);
}

TEST(path, both_change_to_the_tunnel_and_then_are_silent)
{
	struct pair p = make_pair(false, 0);

	run_for(&p, 500);
	CHECK(p.paths[0].state == PATH_TUNNEL && p.paths[1].state == PATH_TUNNEL);
	p.sent = 0;
	run_for(&p, 600000);
	CHECK(p.sent == 0);
	p.paths[0] = (struct path){ 0 }; /* A reboot. */
	run_for(&p, PATH_ROUND_MS);
	CHECK(count_tunnels(&p) == 2);
}

TEST(path, lost_messages_leave_no_node_alone_in_the_tunnel)
{
	struct pair p = make_pair(false, 0);

	for (int i = 0; i < 200; i++) {
		p.paths[0] = p.paths[1] = (struct path){ 0 };
		p.loss = 50;
		run_for(&p, 50 * (uint64_t)i);
		p.loss = 0;
		run_for(&p, 70000);
		CHECK(p.paths[0].state == PATH_TUNNEL && p.paths[1].state == PATH_TUNNEL);
	}
}

TEST(path, a_tunnel_that_works_in_one_direction_is_not_used)
{
	struct pair p = make_pair(false, 0);

	p.is_closed[0] = true;
	run_for(&p, 3600000);
	CHECK(count_tunnels(&p) == 0);
	CHECK(p.sent < 600);
	p.is_closed[0] = false;
	run_for(&p, 62000);
	CHECK(count_tunnels(&p) == 2);
}
