/* SPDX-License-Identifier: Apache-2.0 */
/* The buckets of EventRateLimit, and a master with a setting of admission that it cannot use. */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/server/admission/optional.h"
#include "api/server/login/login.h"
#include "api/server/server_impl.h"
#include "tests/lib/test.h"

struct event {
	uint64_t at_ms;
	const char *key; /* Its namespace, user and object. */
	const char *refusal;
};

static struct value read_yaml(struct arena *a, const char *yaml)
{
	struct value v;

	CHECK_OK(yaml_parse(a, BYTES_STR(yaml), &v));
	json_numbers(&v);
	return v;
}

static void check_events(const char *yaml, const struct event *events, size_t count)
{
	scoped_arena a = { 0 };
	const struct value list = read_yaml(&a, yaml);
	struct event_limits *limits = event_limits_new(&list);

	for (const struct event *v = events; v < events + count; v++) {
		struct api_request r = { .a = &a, .at.ns = v->key, .user.name = v->key };
		scoped_err struct err *e = NULL;

		r.object = read_yaml(
			&a, arena_printf(&a, "{source: {host: h}, involvedObject: {name: %s}}",
					 v->key));
		e = event_limits_take(limits, &r, v->at_ms);
		CHECK_STR(e == NULL ? "" : e->message + strlen("Too many requests: "), v->refusal);
	}
	event_limits_free(limits);
}

TEST(event_rate, a_bucket_refills_up_to_its_burst)
{
	static const char empty[] = "limit reached on type Server for key ";
	static const struct event events[] = {
		{ 0, "a", "" },     { 0, "b", "" },    { 99, "c", empty }, { 100, "c", "" },
		{ 50, "c", empty }, { 9000, "a", "" }, { 9000, "a", "" },  { 9000, "a", empty },
	};

	check_events("[{type: Server, qps: 10, burst: 2}]", events, ARRAY_SIZE(events));
}

TEST(event_rate, the_least_recently_used_key_is_forgotten)
{
	static const char empty[] = "limit reached on type User for key a";
	static const struct event events[] = {
		{ 0, "a", "" }, { 0, "b", "" },    { 0, "a", empty },
		{ 0, "c", "" }, { 0, "a", empty }, { 0, "b", "" },
	};

	check_events("[{type: User, qps: 1, burst: 1, cacheSize: 2}]", events, ARRAY_SIZE(events));
}

TEST(event_rate, a_refused_event_counts_for_every_limit)
{
	static const struct event events[] = {
		{ 0, "a", "" },
		{ 0, "a", "limit reached on type Namespace for key a" },
		{ 0, "a",
		  "[limit reached on type Namespace for key a, limit reached on type "
		  "SourceAndObject for key ha]" },
	};

	check_events(
		"[{type: Namespace, qps: 1, burst: 1}, {type: SourceAndObject, qps: 1, burst: 2}]",
		events, ARRAY_SIZE(events));
}

TEST(event_rate, without_limits_the_setting_admits_no_user_and_no_pod)
{
	static struct api_server server;
	static struct login login;
	scoped_arena a = { 0 };
	const struct value setting = read_yaml(&a, "enableAdmissionPlugins: [EventRateLimit]");
	struct api_request r = {
		.a = &a, .server = &server, .at = ATTRIBUTES_NONE, .user.name = "u"
	};
	struct admission ad = { .r = &r, .operation = OPERATION_CREATE };
	struct admission_setup *setup;

	CHECK_ERR(admission_setup_build(&setting, &setup), ERR_BAD_REQUEST);
	admission_setup_use(setup);
	r.at.resource = "pods";
	CHECK_ERR(api_admit_mutate(&ad), ERR_UNAVAILABLE);
	server.config.login = &login;
	r.at.resource = "secrets";
	CHECK_ERR(api_admit_mutate(&ad), ERR_UNAVAILABLE);
	admission_setup_use(NULL);
}
