/* SPDX-License-Identifier: Apache-2.0 */
/* Limits of requests and watches in flight: they are reached, reported, and released. */
#include "api/server/flow.h"
#include "base/limits.h"
#include "tests/unit/api_server/auth_fixture.h"

static struct api_request *request_by(struct fixture *f, const char *user, const char *verb)
{
	struct api_request *r = request_of(f, user, NULL);

	r->at = attributes_of(&f->arena, verb, "", "pods", "ns", "");
	return r;
}

/* Starts `count` requests, which must be accepted. */
static struct api_request **start_requests(struct fixture *f, const char *user, const char *verb,
					   size_t count)
{
	struct api_request **all = arena_alloc(&f->arena, count * sizeof(struct api_request *));

	for (size_t i = 0; i < count; i++) {
		all[i] = request_by(f, user, verb);
		CHECK_OK(flow_enter(all[i]));
	}
	return all;
}

static void end_requests(struct api_request **all, size_t count)
{
	for (size_t i = 0; i < count; i++)
		flow_leave(all[i]);
}

static void check_refused(struct api_request *r, const char *text)
{
	CHECK_ERR_TEXT(flow_enter(r), ERR_TOO_MANY_REQUESTS, text);
	/* Called for every request, also for refused ones: releases nothing here. */
	flow_leave(r);
}

TEST(flow, reads_and_writes_have_separate_limits)
{
	struct fixture f;
	struct api_request **writes;

	fixture_open(&f);
	writes = start_requests(&f, "jo", "create", LIMIT_API_WRITES);
	check_refused(request_by(&f, "jo", "update"), "Too many requests, please try again later.");
	end_requests(start_requests(&f, "jo", "list", 1), 1);
	end_requests(writes, 1);
	end_requests(start_requests(&f, "jo", "delete", 1), 1);
	end_requests(writes + 1, LIMIT_API_WRITES - 1);
	CHECK_INT(f.server.writes[FLOW_USERS], 0);
	CHECK_INT(f.server.reads[FLOW_USERS], 0);
	fixture_close(&f);
}

TEST(flow, users_nodes_and_the_health_of_nodes_have_separate_limits)
{
	static const char *const nodes[] = { "system:nodes", NULL };
	static const struct {
		const char *user, *const *groups, *group, *resource;
		enum flow_level level;
	} cases[] = {
		{ "jo", NULL, "", "pods", FLOW_USERS },
		{ "jo", NULL, "", "nodes", FLOW_USERS },
		{ "system:node:n1", NULL, "", "nodes", FLOW_USERS },
		{ "system:node:n1", nodes, "", "nodes", FLOW_NODE_HEALTH },
		{ "system:node:n2", nodes, "coordination.k8s.io", "leases", FLOW_NODE_HEALTH },
		{ "system:node:n1", nodes, "", "pods", FLOW_NODES },
		{ "system:node:n2", nodes, "", "events", FLOW_NODES },
	};
	struct fixture f;

	fixture_open(&f);
	for (enum flow_level full = 0; full < FLOW_LEVELS; full++) {
		f.server.writes[full] = LIMIT_API_WRITES;
		for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
			struct api_request *r = request_of(&f, cases[i].user, cases[i].groups);

			r->at = attributes_of(&f.arena, "patch", cases[i].group, cases[i].resource,
					      "", "x");
			if (cases[i].level == full) {
				check_refused(r, "Too many requests, please try again later.");
				continue;
			}
			CHECK_OK(flow_enter(r));
			CHECK_INT(f.server.writes[cases[i].level], 1);
			flow_leave(r);
			CHECK_INT(f.server.writes[cases[i].level], 0);
		}
		f.server.writes[full] = 0;
	}
	fixture_close(&f);
}

TEST(flow, watches_are_limited_for_each_user)
{
	static const char message[] = "Too many watches of one user, please try again later.";
	struct fixture f;
	struct api_request **watches, *other;

	fixture_open(&f);
	watches = start_requests(&f, "jo", "watch", LIMIT_API_USER_WATCHES);
	check_refused(request_by(&f, "jo", "watch"), message);
	/* Other users have their own limit; impersonated watches count for the impersonator. */
	end_requests(start_requests(&f, "al", "watch", 1), 1);
	other = request_by(&f, "al", "watch");
	other->impersonator.name = "jo";
	check_refused(other, message);
	end_requests(start_requests(&f, "jo", "list", 1), 1);
	end_requests(watches, 1);
	end_requests(start_requests(&f, "jo", "watch", 1), 1);
	end_requests(watches + 1, LIMIT_API_USER_WATCHES - 1);
	CHECK_INT(f.server.watchers.count, 0);
	map_deinit(&f.server.watchers);
	fixture_close(&f);
}

TEST(flow, administrators_on_the_local_socket_are_never_refused)
{
	struct fixture f;

	fixture_open(&f);
	f.server.config.unlimited = true;
	end_requests(start_requests(&f, "jo", "create", LIMIT_API_WRITES + 1),
		     LIMIT_API_WRITES + 1);
	end_requests(start_requests(&f, "jo", "watch", LIMIT_API_USER_WATCHES + 1),
		     LIMIT_API_USER_WATCHES + 1);
	map_deinit(&f.server.watchers);
	fixture_close(&f);
}
