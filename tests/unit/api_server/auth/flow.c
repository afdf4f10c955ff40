/* SPDX-License-Identifier: Apache-2.0 */
/* Limits of requests and watches in flight: they are reached, reported, and released. */
#include "api/server/flow.h"
#include "base/limits.h"
#include "net/http/http_exchange.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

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
		flow_release(all[i]);
}

static void check_refused(struct api_request *r, const char *text)
{
	CHECK_ERR_TEXT(flow_enter(r), ERR_TOO_MANY_REQUESTS, text);
	/* Called for every request, also for refused ones: releases nothing here. */
	flow_release(r);
}

TEST(flow, reads_and_writes_have_separate_limits)
{
	struct fixture f;
	struct api_request **writes;

	fixture_open(&f);
	writes = start_requests(&f, "jo", "create", LIMIT_API_WRITES / 2);
	check_refused(request_by(&f, "jo", "update"), "Too many requests, please try again later.");
	end_requests(start_requests(&f, "jo", "list", 1), 1);
	end_requests(writes, 1);
	end_requests(start_requests(&f, "jo", "delete", 1), 1);
	end_requests(writes + 1, LIMIT_API_WRITES / 2 - 1);
	CHECK_INT(f.server.flow.writes[FLOW_USERS].used, 0);
	CHECK_INT(f.server.flow.reads[FLOW_USERS].used, 0);
	flow_deinit(&f.server.flow);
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
		f.server.flow.writes[full].used = LIMIT_API_WRITES;
		for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
			struct api_request *r = request_of(&f, cases[i].user, cases[i].groups);

			r->at = attributes_of(&f.arena, "patch", cases[i].group, cases[i].resource,
					      "", "x");
			if (cases[i].level == full) {
				check_refused(r, "Too many requests, please try again later.");
				continue;
			}
			CHECK_OK(flow_enter(r));
			CHECK_INT(f.server.flow.writes[cases[i].level].used, 1);
			flow_release(r);
			CHECK_INT(f.server.flow.writes[cases[i].level].used, 0);
		}
		f.server.flow.writes[full].used = 0;
	}
	flow_deinit(&f.server.flow);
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
	CHECK_INT(f.server.flow.watches.shares.count, 0);
	flow_deinit(&f.server.flow);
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
	flow_deinit(&f.server.flow);
	fixture_close(&f);
}

/* Starts requests until one is refused, and leaves them in *all. Returns their number. */
static size_t fill_share(struct fixture *f, struct buf *all, const char *user, const char *group,
			 uint64_t source)
{
	for (size_t n = 0; n < 5000; n++) {
		struct api_request *r = request_of(f, user, (const char *const[]){ group, NULL });
		scoped_err struct err *e = NULL;

		r->flow.source = source;
		e = flow_enter(r);
		if (e != NULL)
			return n;
		buf_add(all, &r, sizeof(struct api_request *));
	}
	return 5000;
}

TEST(flow, a_user_gets_half_of_what_the_others_leave)
{
	scoped_buf all = { 0 };
	struct fixture f;

	fixture_open(&f);
	CHECK_INT(fill_share(&f, &all, "system:anonymous", "system:unauthenticated", 1), 25);
	CHECK_INT(fill_share(&f, &all, "system:anonymous", "system:unauthenticated", 2), 13);
	CHECK_INT(fill_share(&f, &all, "jo", NULL, 1), 400);
	CHECK_INT(fill_share(&f, &all, "jo", NULL, 2), 0);
	CHECK_INT(fill_share(&f, &all, "al", NULL, 1), 200);
	CHECK_INT(fill_share(&f, &all, "root", "system:masters", 1), 5000);
	CHECK_INT(fill_share(&f, &all, "mo", NULL, 1), 100);
	end_requests((void *)all.data, all.len / sizeof(struct api_request *));
	CHECK_INT(f.server.flow.reads[FLOW_USERS].shares.count, 0);
	flow_deinit(&f.server.flow);
	fixture_close(&f);
}

static const char *name_account(struct fixture *f, const char *ns, int number)
{
	return arena_printf(&f->arena, "system:serviceaccount:%s:job%d", ns, number);
}

TEST(flow, the_accounts_of_a_namespace_leave_a_third_of_the_places)
{
	static const size_t places[] = { 400, 100, 25, 7, 1, 1, 0, 0, 0, 0, 0, 0 };
	struct api_request **modest;
	scoped_buf all = { 0 };
	struct fixture f;

	fixture_open(&f);
	for (int i = 0; i < (int)ARRAY_SIZE(places); i++)
		CHECK_INT(fill_share(&f, &all, name_account(&f, "a", i), NULL, 1), places[i]);
	/* The last account has one request, but gets none of the spare seats. */
	CHECK(!flow_is_modest(((struct api_request **)(void *)all.data)[533]));
	modest = start_requests(&f, name_account(&f, "ab", 0), "get", 1);
	CHECK(flow_is_modest(modest[0]));
	CHECK_STR(flow_queue_name(&f.arena, modest[0]), "system:serviceaccount:ab");
	end_requests(modest, 1);
	CHECK_INT(fill_share(&f, &all, name_account(&f, "ab", 0), NULL, 1), 133);
	end_requests((void *)all.data, all.len / sizeof(struct api_request *));
	CHECK_INT(f.server.flow.reads[FLOW_USERS].shares.count, 0);
	flow_deinit(&f.server.flow);
	fixture_close(&f);
}

TEST(flow, accounts_of_a_busy_namespace_pay_for_their_time_together)
{
	struct http_connection connection = { 0 };
	struct exchange x = { .connection = &connection };
	struct api_request *team[7];
	struct fixture f;

	fixture_open(&f);
	f.server.backlog = backlog_new(f.loop);
	x.x.conn = request_over(&f, &(struct tls_peer){ 0 }, NULL, 0)->x->conn;
	for (int i = 0; i < 7; i++) {
		team[i] = request_by(&f, name_account(&f, "a", i), "get");
		team[i]->x = &x.x;
		flow_open_account(team[i], "level", 1);
		CHECK_OK(flow_enter(team[i]));
	}
	CHECK(team[4]->flow.client != team[5]->flow.client);
	CHECK(team[5]->flow.client == team[6]->flow.client);
	end_requests(team, 7);
	backlog_client_unref(connection.pace.client);
	backlog_free(f.server.backlog);
	flow_deinit(&f.server.flow);
	fixture_close(&f);
}

TEST(flow, bytes_streams_and_watches_count_by_namespace_too)
{
	struct api_request *team[12], **watches[4];
	int large = 0, streams = 0;
	struct fixture f;

	fixture_open(&f);
	for (int i = 0; i < 12; i++) {
		team[i] = start_requests(&f, name_account(&f, "a", i), "create", 1)[0];
		large += flow_hold_bytes(team[i], LIMIT_API_BYTES / 10);
		streams += flow_take(team[i], "node", 9, &team[i]->flow.stream);
	}
	CHECK_INT(large, 7);
	CHECK_INT(streams, 6);
	end_requests(team, 12);
	for (int i = 0; i < 4; i++)
		watches[i] = start_requests(&f, name_account(&f, "a", i), "watch",
					    LIMIT_API_USER_WATCHES);
	CHECK_ERR(flow_enter(request_by(&f, name_account(&f, "a", 4), "watch")),
		  ERR_TOO_MANY_REQUESTS);
	end_requests(start_requests(&f, name_account(&f, "b", 0), "watch", 1), 1);
	for (int i = 0; i < 4; i++)
		end_requests(watches[i], LIMIT_API_USER_WATCHES);
	flow_deinit(&f.server.flow);
	fixture_close(&f);
}

TEST(flow, bytes_are_shared_like_places)
{
	const size_t quarter = LIMIT_API_BYTES / 4;
	struct api_request **jo, **al;
	struct fixture f;

	fixture_open(&f);
	jo = start_requests(&f, "jo", "create", 3);
	al = start_requests(&f, "al", "create", 2);
	CHECK(flow_hold_bytes(jo[0], quarter));
	CHECK(flow_hold_bytes(jo[1], quarter));
	CHECK(!flow_hold_bytes(jo[2], 1 << 20));
	CHECK(flow_hold_bytes(jo[2], 0));
	CHECK(flow_hold_bytes(al[0], quarter / 2));
	CHECK(flow_hold_bytes(al[1], quarter / 4));
	/* What is free has shrunk, so even small requests of the first user have to wait. */
	CHECK(!flow_hold_bytes(jo[2], 0));
	end_requests(jo, 2);
	/* Its only large request may have any size; when nothing is free, only small ones pass. */
	CHECK(flow_hold_bytes(jo[2], 4 * quarter));
	end_requests(al + 1, 1);
	CHECK(flow_hold_bytes(jo[2], 5 * quarter));
	CHECK(!flow_hold_bytes(al[0], 1 << 20));
	CHECK(flow_hold_bytes(al[0], 1000));
	end_requests(al, 1);
	end_requests(jo + 2, 1);
	CHECK_INT(f.server.flow.bytes[FLOW_USERS].used, 0);
	flow_deinit(&f.server.flow);
	fixture_close(&f);
}

TEST(flow, places_at_other_servers_are_shared_and_also_bound_administrators)
{
	struct flow_hold holds[6] = { 0 };
	struct api_request *jo, *root;
	struct fixture f;

	fixture_open(&f);
	jo = start_requests(&f, "jo", "create", 1)[0];
	root = request_of(&f, "root", (const char *const[]){ "system:masters", NULL });
	CHECK_OK(flow_enter(root));
	CHECK(flow_take(jo, "a", 4, &holds[0]) && flow_take(jo, "a", 4, &holds[1]));
	CHECK(!flow_take(jo, "a", 4, &holds[2]));
	CHECK(flow_take(jo, "b", 4, &holds[2]));
	CHECK(flow_take(root, "a", 4, &holds[3]) && flow_take(root, "a", 4, &holds[4]));
	CHECK(!flow_take(root, "a", 4, &holds[5]));
	for (size_t i = 0; i < ARRAY_SIZE(holds); i++)
		flow_give_back(&holds[i]);
	CHECK_INT(f.server.flow.named.count, 0);
	flow_release(jo);
	flow_release(root);
	flow_deinit(&f.server.flow);
	fixture_close(&f);
}

/* conn NULL: on a new connection. */
static struct api_request *watch_over(struct fixture *f, const char *user, struct conn *conn)
{
	struct api_request *r = request_by(f, user, "watch");

	r->x = ARENA_NEW(&f->arena, struct http_exchange);
	r->x->conn = conn ?: arena_alloc(&f->arena, 1);
	return r;
}

TEST(flow, connections_are_shared_by_user_and_namespace)
{
	static const char message[] =
		"Too many connections of one user or namespace, please try again later.";
	static const struct {
		int accounts, connections;
	} rows[] = { { 1, LIMIT_CONNECTIONS / 2 },
		     { LIMIT_CONNECTIONS, LIMIT_CONNECTIONS * 2 / 3 + 1 } };

	for (size_t row = 0; row < ARRAY_SIZE(rows); row++) {
		const int count = rows[row].connections;
		struct api_request **all, *second, *other;
		const char *next;
		struct fixture f;

		fixture_open(&f);
		next = name_account(&f, "a", count % rows[row].accounts);
		all = arena_alloc(&f.arena, (size_t)count * sizeof(struct api_request *));
		for (int i = 0; i < count; i++) {
			all[i] =
				watch_over(&f, name_account(&f, "a", i % rows[row].accounts), NULL);
			CHECK_OK(flow_enter(all[i]));
		}
		check_refused(watch_over(&f, next, NULL), message);
		other = watch_over(&f, name_account(&f, "b", 0), NULL);
		CHECK_OK(flow_enter(other));
		flow_release(other);
		/* A connection takes further requests, and counts until the last one ends. */
		second = watch_over(&f, all[0]->user.name, all[0]->x->conn);
		CHECK_OK(flow_enter(second));
		flow_release(all[0]);
		check_refused(watch_over(&f, next, NULL), message);
		flow_release(second);
		all[0] = watch_over(&f, next, NULL);
		CHECK_OK(flow_enter(all[0]));
		end_requests(all, (size_t)count);
		CHECK_INT(f.server.flow.connections.used, 0);
		flow_deinit(&f.server.flow);
		fixture_close(&f);
	}
}
