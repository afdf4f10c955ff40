/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: a connection to an API server with a store, on a simulated network and in virtual time.
 *
 * The first byte selects the client: 'a' an administrator, 'p' the same with the optional admission plugins,
 * 'n' a node, 'u' a user, 'e' a client of the etcd API, 'j' and 'm' machines that join as node and as master, or else
 * one without a certificate. For 'w' there are webhooks for tokens, access and images, which all answer with the
 * first line of the rest. The second:
 *   '1', '2'  the rest is sent as it is, with HTTP/1.1 or HTTP/2
 *   'g'       a gRPC call: its path, a line break, and messages, each after one byte with its length
 *   else      requests, separated by "\n--\n": method and path, lines of headers, an empty line, the body
 *
 * The heap grows by at most HEAP_BYTES_MAX, no request outlives its connection, and pods can
 * be listed after a write. Then the store gets its first objects back. FUZZ_SHOW=1 prints the responses.
 */
#include <stdio.h>
#include <urcu/urcu-memb.h>

#include "agent/storage/disk/remove.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/text_format.h"
#include "api/server/admission/setup.h"
#include "api/server/auth/auth.h"
#include "api/server/login/login.h"
#include "api/server/server_impl.h"
#include "api/server/join/join_service.h"
#include "api/server/session/session_table.h"
#include "base/ip.h"
#include "base/log.h"
#include "net/conn/name_lookup.h"
#include "store/etcd/etcd_server.h"
#include "tests/fuzz/fuzz_parts.h"
#include "tests/sim/stream.h"
#include "tests/unit/store/etcd_single.h"

#define HEAP_BYTES_MAX (INT64_C(64) << 20)
#define SETTLE_MS      2000
#define REQUEST_MS_MAX 120000
#define YAML_BODY      "\nContent-Type: application/yaml\n\n"

enum port { HTTP1, HTTP2, ETCD, PORTS };
static const struct address addresses[PORTS] = { { "192.0.2.1:1" },
						 { "192.0.2.1:2" },
						 { "192.0.2.1:3" } };
static const char *const protocols[PORTS] = { "http/1.1", "h2", "h2" };

static const char *const first_objects[] = {
	"POST /api/v1/namespaces" YAML_BODY "metadata: {name: d}",
	"POST /api/v1/nodes" YAML_BODY "metadata: {name: n1}",
	"POST /api/v1/namespaces/d/serviceaccounts" YAML_BODY "metadata: {name: default}",
	"POST /api/v1/namespaces/d/pods" YAML_BODY
	"{metadata: {name: p}, spec: {nodeName: n1, containers: [{name: c, image: i}]}}",
};
static const char optional_plugins[] =
	"enableAdmissionPlugins: [NamespaceAutoProvision, NamespaceExists, AlwaysPullImages, "
	"LimitPodHardAntiAffinityTopology, PodNodeSelector, PodTolerationRestriction, "
	"ExtendedResourceToleration, OwnerReferencesPermissionEnforcement, DenyServiceExternalIPs]";
#define WEBHOOK    "kubeConfigFile: {server: 'https://hook.test'}"
#define VERSION_V1 "apiVersion: apiserver.config.k8s.io/v1"
static const char image_policy[] =
	"{enableAdmissionPlugins: [ImagePolicyWebhook], admissionControlConfigFile: "
	"{" VERSION_V1 ", kind: AdmissionConfiguration, plugins: [{name: ImagePolicyWebhook, "
	"configuration: {imagePolicy: {" WEBHOOK "}}}]}}";
static const char authorizers[] =
	"{" VERSION_V1 ", kind: AuthorizationConfiguration, authorizers: [{type: Node, name: "
	"node}, {type: RBAC, name: rbac}, "
	"{type: Webhook, name: hook, webhook: {timeout: 1s, failurePolicy: Deny, "
	"subjectAccessReviewVersion: v1, "
	"connectionInfo: {type: KubeConfigFile, " WEBHOOK "}}}]}";

static struct client_kind {
	uint8_t letter;
	const char *name, *group;
	struct tls *identities[PORTS];
} clients[] = {
	{ 'a', "admin", "system:masters" },
	{ 'p', "admin", "system:masters" },
	{ 'n', "system:node:n1", "system:nodes" },
	{ 'u', "user", "users" },
	{ 'e', "etcd", "etcd" },
	{ 'j', "system:bootstrap:j", JOIN_GROUP_NODE },
	{ 'm', "system:bootstrap:m", JOIN_GROUP_MASTER },
};

static struct {
	char dir[64];
	struct arena arena;
	struct world *world;
	struct loop *loop;
	struct store *store;
	struct api_server *servers[ETCD];
	struct etcd_server *etcd;
	uint8_t client; /* Its letter. */
	struct login login;
	struct bytes webhook_answer;
	struct commit restore;
	struct conn *conn;   /* NULL: closed. */
	struct buf response; /* Its first part. */
} lab;

/* ---- requests name webhooks and proxies, but the server reaches nothing ---- */

__typeof__(conn_connect) __wrap_conn_connect, __real_conn_connect;

struct err *__wrap_conn_connect(struct loop *loop, const struct address *to, struct tls *tls,
				const char *server_name, uint64_t timeout_ms,
				const struct conn_ops *ops, void *data, struct conn **ret_conn)
{
	return err_new(ERR_UNAVAILABLE, "no network");
}

struct err *
name_lookup_next(struct loop *loop, const char *host, uint16_t port, const struct address *previous,
		 void (*done)(void *data, const struct address *to, const struct err *e),
		 void *data)
{
	return err_new(ERR_UNAVAILABLE, "no resolver");
}

struct err *name_lookup(struct loop *loop, const char *host, uint16_t port,
			void (*done)(void *data, const struct address *to, const struct err *e),
			void *data)
{
	return name_lookup_next(loop, host, port, NULL, done, data);
}

struct webhook_call {
	struct loop_later later;
	struct fetch_request request;
};

static void on_webhook_due(struct loop_later *later)
{
	scoped_free struct webhook_call *c = container_of(later, struct webhook_call, later);

	c->request.done(c->request.data, lab.webhook_answer, NULL);
}

__typeof__(fetcher_submit) __wrap_fetcher_submit;
__typeof__(tls_open) __wrap_tls_open, __real_tls_open;

void __wrap_fetcher_submit(struct fetcher *f, const struct fetch_request *request)
{
	struct webhook_call *c = NEW(struct webhook_call);

	c->request = *request;
	loop_later(lab.loop, &c->later, on_webhook_due);
}

/* Reading the system's CAs again would take most of the time of an input. */
struct err *__wrap_tls_open(const struct tls_config *config, struct tls **ret)
{
	static struct tls *of_system;

	if (!config->system_ca)
		return __real_tls_open(config, ret);
	if (of_system == NULL)
		TRY(__real_tls_open(config, &of_system));
	*ret = tls_ref(of_system);
	return NULL;
}

/* ---- in place of a master's CA: it is asked only for plain names and addresses ---- */

static struct err *read_shared(const struct join_authority *j, struct buf *ret)
{
	buf_add_str(ret, "{}");
	return NULL;
}

static struct err *add_master(const struct join_authority *j, struct arena *a,
			      Tripod__V1__AdmitReply *reply)
{
	ASSERT(lab.client == 'm');
	return NULL;
}

static void check_name(const char *name)
{
	ASSERT(format_ok(FORMAT_DNS1123_SUBDOMAIN, BYTES_STR(name)));
}

static struct err *add_witness(const struct join_authority *j, const char *name,
			       struct bytes request, struct arena *a, Tripod__V1__AdmitReply *reply)
{
	check_name(name);
	return add_master(j, a, reply);
}

static struct err *sign_node(const struct join_authority *j, const char *node, const char *address,
			     struct bytes request, struct buf *ret)
{
	struct ip ip;

	check_name(node);
	ASSERT(ip_parse(BYTES_STR(address), &ip));
	buf_add_str(ret, "certificate");
	return NULL;
}

static struct err *move_master(const struct join_authority *j,
			       const Tripod__V1__MoveRequest *request, bool *ret_restarts)
{
	return err_new(ERR_UNIMPLEMENTED, "no configuration");
}

static struct err *verify_holder(const struct join_authority *j,
				 const Tripod__V1__ReadmitRequest *request, struct arena *a,
				 struct pki_names *ret)
{
	return err_new(ERR_UNAUTHORIZED, "no CA");
}

static bool prefers_crun(const struct join_authority *j)
{
	return true;
}

static const struct join_authority authority = {
	{ "192.0.2.100" }, read_shared,   sign_node,
	read_shared,       add_master,    add_witness,
	move_master,       verify_holder, .prefers_crun = prefers_crun
};

/* ---- the heap, in builds with AddressSanitizer ---- */

__attribute__((weak)) int __sanitizer_install_malloc_and_free_hooks(void (*)(const void *, size_t),
								    void (*)(const void *));
__attribute__((weak)) size_t __sanitizer_get_allocated_size(const void *p);
__attribute__((weak)) int __sanitizer_get_ownership(const void *p);

static _Atomic int64_t heap_bytes;   /* Since the input began. */
static _Atomic bool heap_is_bounded; /* The fuzzer's own memory does not count. */

static void on_malloc(const void *p, size_t size)
{
	heap_bytes += (int64_t)size;
	if (heap_bytes > HEAP_BYTES_MAX && heap_is_bounded) {
		heap_is_bounded = false;
		ASSERT(heap_bytes <= HEAP_BYTES_MAX);
	}
}

static void on_free(const void *p)
{
	if (__sanitizer_get_ownership(p))
		heap_bytes -= (int64_t)__sanitizer_get_allocated_size(p);
}

/* ---- the client ---- */

static void settle_world(void)
{
	world_run_until(lab.world, world_now_ms(lab.world) + SETTLE_MS);
}

static void on_open(struct conn *conn)
{
}

static void on_data(struct conn *conn, struct bytes data)
{
	if (lab.response.len == 0)
		buf_add(&lab.response, data.data, data.len);
	if (heap_is_bounded && getenv("FUZZ_SHOW") != NULL)
		fwrite(data.data, 1, data.len, stdout);
}

static void on_close(struct conn *conn, const struct err *e)
{
	lab.conn = NULL;
}

static void send_bytes(enum port port, struct tls *as, struct bytes bytes)
{
	static const struct conn_ops ops = { .on_open = on_open,
					     .on_data = on_data,
					     .on_close = on_close };
	const uint64_t until_ms = world_now_ms(lab.world) + REQUEST_MS_MAX;

	buf_reset(&lab.response);
	ASSERT(__real_conn_connect(lab.loop, &addresses[port], as, NULL, 0, &ops, NULL,
				   &lab.conn) == NULL);
	conn_write(lab.conn, bytes);
	settle_world();
	if (lab.conn != NULL)
		conn_abort(lab.conn);
	do {
		ASSERT(world_now_ms(lab.world) < until_ms);
		settle_world();
	} while (lab.servers[HTTP1]->requests + lab.servers[HTTP2]->requests > 0);
}

static void add_requests(struct bytes rest, struct buf *out)
{
	while (rest.len > 0) {
		struct bytes body = take_until(&rest, FUZZ_SEPARATOR),
			     headers = take_until(&body, "\n\n");
		const struct bytes line = take_until(&headers, "\n");

		buf_add(out, line.data, line.len);
		buf_printf(out, " HTTP/1.1\r\nHost: api\r\nContent-Length: %zu\r\n", body.len);
		fuzz_add_with_crlf(out, headers);
		buf_add_str(out, headers.len > 0 ? "\r\n\r\n" : "\r\n");
		buf_add(out, body.data, body.len);
	}
}

enum frame { FRAME_DATA = 0, FRAME_HEADERS = 1, FRAME_SETTINGS = 4 };
enum { END_STREAM = 1, END_HEADERS = 4 };

static void add_frame(struct buf *out, enum frame type, uint8_t flags, struct bytes content)
{
	const uint8_t head[] = {
		0, (uint8_t)(content.len >> 8), (uint8_t)content.len, (uint8_t)type, flags, 0, 0,
		0, type != FRAME_SETTINGS
	};

	buf_add(out, head, sizeof(head));
	buf_add(out, content.data, content.len);
}

/* A literal of HPACK (RFC 7541 section 6.2.2). */
static void add_field(struct buf *out, const char *name, struct bytes value)
{
	buf_add_byte(out, 0);
	buf_printf(out, "%c%s", (int)strlen(name), name);
	buf_add_byte(out, (uint8_t)value.len);
	buf_add(out, value.data, value.len);
}

/* A call with several messages stays open. */
static void add_call(struct bytes rest, struct buf *out)
{
	scoped_buf part = { 0 };

	buf_add_str(out, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
	add_frame(out, FRAME_SETTINGS, 0, BYTES_STR(""));
	add_field(&part, ":method", BYTES_STR("POST"));
	add_field(&part, ":scheme", BYTES_STR("https"));
	add_field(&part, ":authority", BYTES_STR("api"));
	add_field(&part, ":path", take_until(&rest, "\n"));
	add_field(&part, "content-type", BYTES_STR("application/grpc"));
	add_frame(out, FRAME_HEADERS, END_HEADERS, buf_bytes(&part));
	for (size_t at = 0, len; at < rest.len; at += 1 + len) {
		len = min((size_t)rest.data[at], rest.len - at - 1);
		buf_reset(&part);
		buf_add(&part, (uint8_t[]){ 0, 0, 0, 0, (uint8_t)len }, 5);
		buf_add(&part, rest.data + at + 1, len);
		add_frame(out, FRAME_DATA, 1 + len == rest.len ? END_STREAM : 0, buf_bytes(&part));
	}
}

static void expect_success(const char *request)
{
	scoped_buf bytes = { 0 };

	add_requests(BYTES_STR(request), &bytes);
	send_bytes(HTTP1, clients[0].identities[HTTP1], buf_bytes(&bytes));
	ASSERT(bytes_has_prefix(buf_bytes(&lab.response), BYTES_STR("HTTP/1.1 20")));
}

/* ---- the servers ---- */

/* A transaction that deletes all keys, or puts them as they are now. */
static struct commit list_keys(struct arena *a, bool deletes)
{
	static uint8_t all[] = { 0 };
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result result = { 0 };
	struct commit c;

	commit_init(&c);
	range.key = range.range_end = (ProtobufCBinaryData){ .len = 1, .data = all };
	if (deletes) {
		commit_delete(a, &c, "all");
		c.txn.success[0]->delete_range->key = range.key;
		c.txn.success[0]->delete_range->range_end = range.range_end;
		return c;
	}
	store_range_now(lab.store, &range, a, &result);
	for (size_t i = 0; i < result.kv_count; i++) {
		const struct bytes value = store_kv_value(result.kvs[i]);

		commit_put(a, &c, arena_text(a, store_kv_key(result.kvs[i])),
			   BYTES(arena_dup(a, value.data, value.len), value.len));
		store_kv_unref(result.kvs[i]);
	}
	return c;
}

static void on_written(struct store_write *w, const struct store_result *result)
{
	ASSERT(result->err == NULL);
}

static void write_store(struct commit c)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	struct store_write w = { .command = &command, .loop = lab.loop, .done = on_written };

	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &c.txn;
	store_write_submit(lab.store, &w);
	settle_world();
}

static void remove_directory(void)
{
	err_free(disk_remove(lab.dir));
}

static void open_servers(void)
{
	struct api_server_config api = { .store = lab.store,
					 .sessions = session_table_new(0),
					 .join = &authority,
					 .login = &lab.login,
					 .cluster = "c",
					 .version = "1",
					 .kubernetes_version = "v1.36.0" };
	const struct api_auth_config auth = { .store = lab.store, .loop = lab.loop };
	const struct etcd_server_config etcd = { .store = lab.store,
						 .address = addresses[ETCD],
						 .tls = stream_identity("master", "",
									protocols[ETCD]),
						 .is_guarded = true };

	login_init(&lab.login, lab.loop);
	session_table_admit(api.sessions);
	ASSERT(auth_open(&auth, &api.auth) == NULL);
	for (size_t port = 0; port < ETCD; port++) {
		api.address = addresses[port];
		api.tls = stream_identity("master", "", protocols[port]);
		ASSERT(api_server_open(lab.loop, &api, &lab.servers[port]) == NULL);
	}
	ASSERT(etcd_server_open(lab.loop, &etcd, &lab.etcd) == NULL);
}

static void open_lab(void)
{
	log_level_min = LOG_ERROR;
	urcu_memb_register_thread();
	snprintf(lab.dir, sizeof(lab.dir), "/dev/shm/tripod-fuzz-XXXXXX");
	ASSERT(mkdtemp(lab.dir) != NULL);
	atexit(remove_directory);
	lab.world = world_new(1);
	lab.loop = world_loop_new(lab.world, "api");
	stream_init(lab.world);
	stream_host_adopt(stream_host_new("192.0.2.1"), lab.loop);
	lab.store = single_open(lab.loop, lab.dir);
	open_servers();
	for (size_t i = 0; i < ARRAY_SIZE(clients); i++) {
		for (size_t port = 0; port < PORTS; port++)
			clients[i].identities[port] =
				stream_identity(clients[i].name, clients[i].group, protocols[port]);
		stream_identity_set_san(clients[i].identities[HTTP2], "IP:192.0.2.9");
	}
	for (size_t i = 0; i < ARRAY_SIZE(first_objects); i++)
		expect_success(first_objects[i]);
	lab.restore = list_keys(&lab.arena, false);
	if (__sanitizer_install_malloc_and_free_hooks != NULL)
		ASSERT(__sanitizer_install_malloc_and_free_hooks(on_malloc, on_free) != 0);
}

static void enable_plugins(struct arena *a, const char *text)
{
	struct admission_setup *setup;
	struct value setting;

	ASSERT(yaml_parse(a, BYTES_STR(text), &setting) == NULL);
	ASSERT(admission_setup_build(&setting, &setup) == NULL);
	setup->fetcher = &lab.login.fetcher;
	admission_setup_use(setup);
}

static void set_login(struct arena *a, enum login_kind kind, const char *text)
{
	struct value setting;

	ASSERT(text == NULL || yaml_parse(a, BYTES_STR(text), &setting) == NULL);
	ASSERT(login_set(&lab.login, kind, text != NULL ? &setting : NULL) == NULL);
}

static void send_input(uint8_t who, uint8_t form, struct bytes rest)
{
	enum port port = form == '2' || form == 'g' ? HTTP2 : HTTP1;
	scoped_buf bytes = { 0 };
	struct tls *as = NULL;

	lab.client = who;
	if (who == 'w')
		lab.webhook_answer = take_until(&rest, "\n");
	if (who == 'e')
		port = ETCD;
	for (size_t i = 0; i < ARRAY_SIZE(clients); i++) {
		if (clients[i].letter == who)
			as = clients[i].identities[port];
	}
	if (form == '1' || form == '2')
		buf_add(&bytes, rest.data, rest.len);
	else if (form == 'g')
		add_call(rest, &bytes);
	else
		add_requests(rest, &bytes);
	heap_bytes = 0;
	heap_is_bounded = true;
	send_bytes(port, as, buf_bytes(&bytes));
	heap_is_bounded = false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_arena a = { 0 };
	int64_t revision;

	if (lab.world == NULL)
		open_lab();
	/* An alarm would make the store refuse the writes of later inputs. */
	if (size < 3 || memmem(data, size, "/Alarm", strlen("/Alarm")) != NULL)
		return 0;
	revision = store_revision(lab.store);
	if (data[0] == 'p' || data[0] == 'w')
		enable_plugins(&a, data[0] == 'p' ? optional_plugins : image_policy);
	set_login(&a, LOGIN_TOKEN_WEBHOOK, data[0] == 'w' ? WEBHOOK : NULL);
	set_login(&a, LOGIN_AUTHORIZATION, data[0] == 'w' ? authorizers : NULL);
	send_input(data[0], data[1], BYTES(data + 2, size - 2));
	fuzz_check_handlers();
	admission_setup_use(NULL);
	if (store_revision(lab.store) != revision) {
		expect_success("GET /api/v1/pods");
		write_store(list_keys(&a, true));
		write_store(lab.restore);
	}
	return 0;
}
