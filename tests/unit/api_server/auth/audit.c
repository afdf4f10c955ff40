/* SPDX-License-Identifier: Apache-2.0 */
/* The audit log: policies, events, the rotated file, and the kubeconfig of a webhook. */
#include <dirent.h>
#include <stdio.h>
#include <sys/stat.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/input/kubeconfig.h"
#include "api/server/audit/event.h"
#include "api/server/audit/file.h"
#include "api/server/audit/webhook.h"
#include "api/server/audit/queue.h"
#include "base/os/file.h"
#include "tests/lib/test.h"

static struct value parse(struct arena *a, const char *json)
{
	struct value v;

	CHECK_OK(json_parse(a, BYTES_STR(json), &v));
	return v;
}

#define POLICY(rules)                                                                              \
	"{\"kind\":\"Policy\",\"apiVersion\":\"audit.k8s.io/v1\","                                 \
	"\"omitStages\":[\"RequestReceived\"],\"omitManagedFields\":true,\"rules\":[" rules "]}"

/* A GET of the log of the pod n/p, by eve of the group dev. */
static const char *const groups[] = { "dev" };
static const struct user eve = { .name = "eve", .groups = groups, .group_count = 1 };

static struct attributes pod_log(void)
{
	struct attributes at = ATTRIBUTES_NONE;

	at.is_resource = true;
	at.verb = "get";
	at.version = "v1";
	at.ns = "n";
	at.resource = "pods";
	at.subresource = "log";
	at.name = "p";
	return at;
}

TEST(audit, the_first_matching_rule_decides)
{
	static const struct {
		const char *rule; /* Without the level. */
		bool matches;
	} cases[] = {
		{ "\"users\":[]", true },
		{ "\"users\":[\"bob\",\"eve\"]", true },
		{ "\"users\":[\"bob\"]", false },
		{ "\"userGroups\":[\"dev\"],\"verbs\":[\"get\",\"list\"]", true },
		{ "\"userGroups\":[\"ops\"]", false },
		{ "\"userGroups\":[\"dev\"],\"verbs\":[\"create\"]", false },
		{ "\"namespaces\":[\"n\"]", true },
		{ "\"namespaces\":[\"\"]", false },
		{ "\"nonResourceURLs\":[\"*\"]", false },
		{ "\"resources\":[{\"group\":\"\"}]", true },
		{ "\"resources\":[{}],\"namespaces\":[\"m\"]", false },
		{ "\"resources\":[{\"group\":\"apps\"}]", false },
		{ "\"resources\":[{\"group\":\"*\"}]", true },
		{ "\"resources\":[{\"group\":\"*\",\"resources\":[\"pods/log\"]}]", true },
		{ "\"resources\":[{\"group\":\"*\",\"resources\":[\"secrets\"]}]", false },
		{ "\"resources\":[{\"resources\":[\"pods\"]}]", false },
		{ "\"resources\":[{\"resources\":[\"pods\",\"pods/log\"]}]", true },
		{ "\"resources\":[{\"resources\":[\"pods/*\"]}]", true },
		{ "\"resources\":[{\"resources\":[\"nodes/*\"]}]", false },
		{ "\"resources\":[{\"resources\":[\"*/log\"]}]", true },
		{ "\"resources\":[{\"resources\":[\"*/scale\"]}]", false },
		{ "\"resources\":[{\"resources\":[\"*\"],\"resourceNames\":[\"p\"]}]", true },
		{ "\"resources\":[{\"resources\":[\"*\"],\"resourceNames\":[\"q\"]}]", false },
	};
	const struct attributes at = pod_log();

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct audit_choice got;
		struct value policy;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		policy = parse(&a, arena_printf(&a,
						POLICY("{\"level\":\"Request\",%s},"
						       "{\"level\":\"Metadata\"}"),
						cases[i].rule));
		CHECK_OK(audit_policy_check(&policy));
		got = audit_policy_choose(&policy, &eve, &at);
		if ((got.level == AUDIT_REQUEST) != cases[i].matches)
			printf("rule: %s\n", cases[i].rule);
		CHECK_INT(got.level, cases[i].matches ? AUDIT_REQUEST : AUDIT_METADATA);
		CHECK_INT(got.omitted, AUDIT_RECEIVED);
		CHECK(got.omit_managed_fields);
	}
}

TEST(audit, a_resource_with_any_subresource_is_also_the_resource)
{
	struct attributes at = pod_log();
	struct value policy;
	scoped_arena a = { 0 };

	policy = parse(&a, POLICY("{\"level\":\"Request\",\"resources\":[{\"resources\":["
				  "\"pods/*\"]}]},{\"level\":\"Metadata\",\"resources\":[{"
				  "\"resources\":[\"nodes\"]}]}"));
	at.subresource = "";
	CHECK_INT(audit_policy_choose(&policy, &eve, &at).level, AUDIT_REQUEST);
	at.resource = "nodes";
	CHECK_INT(audit_policy_choose(&policy, &eve, &at).level, AUDIT_METADATA);
	at.resource = "secrets"; /* No rule. */
	CHECK_INT(audit_policy_choose(&policy, &eve, &at).level, AUDIT_NONE);
}

TEST(audit, rules_for_urls_match_prefixes)
{
	struct attributes at = ATTRIBUTES_NONE;
	struct audit_choice got;
	struct value policy;
	scoped_arena a = { 0 };

	policy = parse(
		&a, POLICY("{\"level\":\"None\",\"nonResourceURLs\":[\"/openapi*\",\"/version\"]},"
			   "{\"level\":\"Metadata\",\"omitStages\":[\"ResponseStarted\"],"
			   "\"omitManagedFields\":false}"));
	at.path = "/openapi/v3";
	CHECK_INT(audit_policy_choose(&policy, &eve, &at).level, AUDIT_NONE);
	at.path = "/version/more";
	got = audit_policy_choose(&policy, &eve, &at);
	CHECK_INT(got.level, AUDIT_METADATA);
	CHECK_INT(got.omitted, AUDIT_RECEIVED | AUDIT_STARTED);
	CHECK(!got.omit_managed_fields);
}

TEST(audit, names_that_match_nothing_are_reported)
{
	static const char *const cases[][2] = {
		{ "'resources':[{'resources':['secrets','pods/log','*/scale','*']}]", NULL },
		{ "'resources':[{'group':'*','resources':['cups']},{'group':'example.com'}]",
		  NULL },
		{ "'resources':[{'group':'apps','resources':['deployments']}],'verbs':['get']",
		  NULL },
		{ "'resources':[{'group':'core','resources':['secrets']}]",
		  "'core' is no API group" },
		{ "'resources':[{'group':'example.com/v1'}]", "'example.com/v1' is no API group" },
		{ "'resources':[{'resources':['secret']}]",
		  "rules[0].resources: 'secret' is no resource" },
		{ "'resources':[{'resources':['deployments']}]", "'deployments' is no resource" },
		{ "'resources':[{'group':'*','resources':['Secret']}]", "'Secret' is no resource" },
		{ "'verbs':['GET']", "rules[0].verbs: 'GET' is no verb" },
		{ "'namespaces':['*']", "rules[0].namespaces: '*' is no wildcard" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		char *text = arena_printf(&a, POLICY("{'level':'None',%s}"), cases[i][0]);
		struct value policy, got;

		for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;)
			*quote = '"';
		policy = parse(&a, text);
		got = audit_policy_warnings(&a, &policy);
		CHECK_INT(got.len, cases[i][1] != NULL);
		CHECK(got.len == 0 ||
		      strstr(value_chars(value_item(&got, 0)), cases[i][1]) != NULL);
	}
}

TEST(audit, invalid_policies_are_refused)
{
	static const char *const policies[] = {
		"{}",
		"[]",
		"{\"kind\":\"Policy\",\"apiVersion\":\"audit.k8s.io/v1beta1\",\"rules\":[{}]}",
		POLICY(""),
		POLICY("1"),
		POLICY("{\"level\":\"All\"}"),
		POLICY("{\"level\":\"None\",\"user\":[\"eve\"]}"),
		POLICY("{\"level\":\"None\",\"users\":\"eve\"}"),
		POLICY("{\"level\":\"None\",\"users\":[1]}"),
		POLICY("{\"level\":\"None\",\"omitStages\":[\"Later\"]}"),
		POLICY("{\"level\":\"None\",\"omitManagedFields\":\"no\"}"),
		POLICY("{\"level\":\"None\",\"resources\":[\"pods\"]}"),
		POLICY("{\"level\":\"None\",\"resources\":[{\"resourceNames\":[\"p\"]}]}"),
		POLICY("{\"level\":\"None\",\"nonResourceURLs\":[\"/a*b\"]}"),
		POLICY("{\"level\":\"None\",\"nonResourceURLs\":[\"a\"]}"),
		POLICY("{\"level\":\"None\",\"namespaces\":[\"n\"],\"nonResourceURLs\":[\"/x\"]}"),
	};

	for (size_t i = 0; i < ARRAY_SIZE(policies); i++) {
		struct value policy;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		policy = parse(&a, policies[i]);
		CHECK_ERR(audit_policy_check(&policy), ERR_BAD_REQUEST);
	}
}

TEST(audit, an_event_has_the_fields_of_kube_apiserver)
{
	const struct attributes at = pod_log();
	struct audit_event e = { .level = AUDIT_METADATA,
				 .stage = AUDIT_COMPLETE,
				 .id = "id-1",
				 .uri = "/api/v1/namespaces/n/pods/p/log?a=\"b\"",
				 .user_agent = "kubectl\xff",
				 .user = &eve,
				 .at = &at,
				 .status = 403,
				 .decided = true,
				 .received_ms = 1000,
				 .stage_ms = 1001 };
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };

	e.response_status =
		parse(&a, "{\"kind\":\"Status\",\"message\":\"no\",\"reason\":\"Forbidden\"}");
	audit_event_write(&e, &out);
	buf_add_byte(&out, 0);
	CHECK_STR((const char *)out.data,
		  "{\"kind\":\"Event\",\"apiVersion\":\"audit.k8s.io/v1\",\"level\":\"Metadata\","
		  "\"auditID\":\"id-1\",\"stage\":\"ResponseComplete\","
		  "\"requestURI\":\"/api/v1/namespaces/n/pods/p/log?a=\\\"b\\\"\",\"verb\":\"get\","
		  "\"user\":{\"username\":\"eve\",\"groups\":[\"dev\"]},"
		  "\"userAgent\":\"kubectl\\ufffd\",\"objectRef\":{\"resource\":\"pods\","
		  "\"namespace\":\"n\",\"name\":\"p\",\"apiVersion\":\"v1\","
		  "\"subresource\":\"log\"},\"responseStatus\":{\"metadata\":{},"
		  "\"message\":\"no\",\"reason\":\"Forbidden\",\"code\":403},"
		  "\"requestReceivedTimestamp\":\"1970-01-01T00:00:01.000000Z\","
		  "\"stageTimestamp\":\"1970-01-01T00:00:01.001000Z\","
		  "\"annotations\":{\"authorization.k8s.io/decision\":\"forbid\","
		  "\"authorization.k8s.io/reason\":\"\"}}");
}

TEST(audit, managed_fields_are_removed_from_objects_and_lists)
{
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct value v;

	v = parse(&a, "{\"metadata\":{\"managedFields\":[]},\"items\":[{\"metadata\":{\"name\":"
		      "\"p\",\"managedFields\":[1]}},2]}");
	audit_event_prune(&v);
	json_write(&out, &v);
	CHECK(bytes_eq_str(buf_bytes(&out),
			   "{\"metadata\":{},\"items\":[{\"metadata\":{\"name\":\"p\"}},2]}"));
}

/* Returns the number of files and the sum of their lines. */
static size_t count_files(const char *path, size_t *ret_lines)
{
	DIR *dir = opendir(path);
	struct dirent *entry;
	size_t n = 0;

	*ret_lines = 0;
	while ((entry = readdir(dir)) != NULL) {
		scoped_free char *file = mem_printf("%s/%s", path, entry->d_name);
		scoped_buf text = { 0 };
		struct stat st;

		if (entry->d_name[0] == '.')
			continue;
		CHECK(stat(file, &st) == 0);
		CHECK_INT(st.st_mode & 0777, 0600);
		CHECK(st.st_size <= 1 << 20);
		CHECK_OK(file_read(file, 2 << 20, &text));
		for (size_t i = 0; i < text.len; i++)
			*ret_lines += text.data[i] == '\n';
		n++;
	}
	closedir(dir);
	return n;
}

TEST(audit, a_full_file_is_renamed_and_the_oldest_are_deleted)
{
	scoped_free char *dir = mem_printf("%s/log", test_dir());
	scoped_free char *path = mem_printf("%s/audit.log", dir);
	const struct audit_file_config config = { .path = path,
						  .megabytes_max = 1,
						  .backups_max = 2 };
	static const uint8_t line[300000] = { '{' };
	struct audit_file *f;
	size_t lines;

	CHECK_OK(audit_file_open(&config, &f));
	for (int i = 0; i < 8; i++)
		audit_file_add(f, "ann", BYTES(line, sizeof(line)));
	audit_file_close(f);
	/* Three of them fit into a file. */
	CHECK_INT(count_files(dir, &lines), 3);
	CHECK_INT(lines, 8);
	CHECK_OK(audit_file_open(&config, &f));
	for (int i = 0; i < 8; i++)
		audit_file_add(f, "ann", BYTES(line, sizeof(line)));
	audit_file_close(f);
	CHECK_INT(count_files(dir, &lines), 3);
	CHECK(lines < 10);
}

TEST(audit, the_log_must_be_a_regular_file)
{
	scoped_free char *path = mem_printf("%s/fifo", test_dir());
	const struct audit_file_config config = { .path = path, .megabytes_max = 1 };
	struct audit_file *f;
	struct err *e;

	CHECK(mkfifo(path, 0600) == 0);
	e = audit_file_open(&config, &f);
	CHECK(e != NULL);
	err_free(e);
}

/* Returns the connection as JSON, or the error. */
static const char *load_kubeconfig(struct arena *a, const char *text)
{
	const char *path = arena_printf(a, "%s/kubeconfig", test_dir());
	scoped_err struct err *e = NULL;
	scoped_buf json = { 0 };
	struct value connection;
	struct kubeconfig k;

	CHECK_OK(file_write(path, BYTES_STR(text), 0600));
	CHECK_OK(file_write(arena_printf(a, "%s.token", path), BYTES_STR("secret\r\n"), 0600));
	e = kubeconfig_load_webhook(a, path, &k);
	if (e != NULL)
		return arena_strdup(a, strstr(e->message, "': ") + 3);
	connection = kubeconfig_connection(&k);
	json_write(&json, &connection);
	return arena_text(a, buf_bytes(&json));
}

TEST(audit, a_kubeconfig_gives_server_and_credentials_or_is_refused)
{
#define ONE "clusters: [{cluster: {server: 'https://a/'}}]\n"
	static const char *const cases[][2] = {
		{ "current-context: b\ncontexts: [{name: a}, {name: b, context: {cluster: two}}]\n"
		  "clusters: [{name: one}, {name: two, cluster: {server: 'https://b', "
		  "certificate-authority-data: UEVN}}]\n"
		  "users: [{user: {token: x}}, {user: {token: z}}]",
		  "{\"server\":\"https://b\",\"ca\":\"PEM\"}" },
		{ ONE "users: [{user: {tokenFile: kubeconfig.token}}]",
		  "{\"server\":\"https://a/\",\"token\":\"secret\"}" },
		{ ONE "users: [{user: {token: 12}}]", "token must be a string" },
		{ ONE "users: [{user: {exec: {command: c}}}]", "'exec' is not supported" },
		{ ONE "users: [{user: {username: u}}]", "'username' is not supported" },
		{ "clusters: [{cluster: {proxy-url: p}}]", "'proxy-url' is not supported" },
		{ "clusters: [{cluster: {}}]", "the context names no server" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_STR(load_kubeconfig(&a, cases[i][0]), cases[i][1]);
}

TEST(audit_queue, a_flood_of_one_namespace_leaves_room_for_other_users)
{
	static uint8_t event[(1 << 20) - 1];
	struct audit_queue q = { 0 };
	scoped_buf taken = { 0 };
	scoped_arena a = { 0 };

	for (int i = 0; i < 20; i++)
		CHECK_INT(audit_queue_add(&q, arena_printf(&a, "system:serviceaccount:a:%d", i),
					  BYTES(event, sizeof(event))),
			  i < 11);
	CHECK(audit_queue_add(&q, "ann", BYTES(event, sizeof(event))));
	taken = audit_queue_take(&q);
	CHECK_INT(taken.len, 12 << 20);
	CHECK(audit_queue_add(&q, "system:serviceaccount:a:0", BYTES(event, sizeof(event))));
	audit_queue_deinit(&q);
}
