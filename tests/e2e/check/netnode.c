/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the network of a node without the rest of an agent: agent/network over a client that
 * takes its objects from files. Runs in the node's network namespace.
 *
 *   netnode NODE ADDRESS DIR OBJECTS BACKEND RESOLV_CONF [CNI_CONF_DIR [CNI [SERVICE_PROXY]]]
 *
 * OBJECTS holds services/, endpointslices/, nodes/ and others with a JSON file an object. If it does
 * not exist, watches get no answer, as without a master.
 *
 * Commands come by lines on the Unix socket DIR/control, one answer a line:
 *   put RESOURCE FILE        the object is, or is changed
 *   delete RESOURCE NS NAME  ("-" = no namespace)
 *   add UID NETNS [FILE]     a pod, with its object for hostPorts: "ok ADDRESS"
 *   remove UID
 *   missing                  the message of the condition SetupIncomplete
 *   ready, rss, close
 */
#include <dirent.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/network/network.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "edge/main.h"
#include "daemon/config/config_agent.h"
#include "net/conn/conn.h"

struct fake {
	struct client client; /* First member. */
	const char *objects;
	struct list watches;
	struct loop *loop;
};

struct fake_watch {
	struct list link;
	struct fake *fake;
	struct client_watch *watch;
	struct loop_later later;
};

struct control {
	struct list link;
	struct conn *conn; /* NULL: it is gone. */
	struct buf input;
	size_t waiting; /* Pods under way. */
};

struct add {
	struct pod_network_request request;
	struct control *control;
	struct arena arena;
	bool is_add;
};

static struct fake fake;
static struct network *network;
static struct setup setup;
static struct loop *loop;
static struct listener *listener;
static struct list controls;
static bool ending, listener_ended;

static void die(struct err *e)
{
	fprintf(stderr, "netnode: %s\n", e->message);
	exit(1);
}

static bool read_file(const char *path, struct buf *out)
{
	FILE *f = fopen(path, "rb");
	size_t n;

	if (f == NULL)
		return false;
	while ((n = fread(buf_reserve(out, 65536), 1, 65536, f)) > 0)
		out->len += n;
	fclose(f);
	return true;
}

/* ---- the client ---- */

static bool send_object(struct client_watch *w, const char *path)
{
	static const struct {
		const char *resource, *group, *kind;
	} kinds[] = { { "services", "", "Service" },
		      { "endpointslices", "discovery.k8s.io", "EndpointSlice" },
		      { "nodes", "", "Node" },
		      { "pods", "", "Pod" },
		      { "configmaps", "", "ConfigMap" },
		      { "namespaces", "", "Namespace" },
		      { "networkpolicies", "networking.k8s.io", "NetworkPolicy" } };
	struct client_event event = { .type = CLIENT_PUT, .revision = 1 };
	struct type type = { 0 };
	scoped_buf text = { 0 }, stored = { 0 };
	struct value v;
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (strcmp(kinds[i].resource, w->target.resource) == 0)
			type = schema_type(kinds[i].group, "v1", kinds[i].kind);
	if (!read_file(path, &text))
		return false;
	struct err *e = codec_json_read(&a, type, buf_bytes(&text), NULL, &v);
	if (e != NULL) {
		fprintf(stderr, "netnode: %s: %s\n", path, e->message);
		err_free(e);
		return false;
	}
	event.ns = value_cstr(&a, value_path(&v, "metadata.namespace"));
	event.name = value_cstr(&a, value_path(&v, "metadata.name"));
	codec_storage_write(type, NULL, &v, &stored);
	event.object = buf_bytes(&stored);
	w->on_event(w, &event);
	return true;
}

static void send_bare(struct client_watch *w, enum client_event_type type)
{
	struct client_event event = { .type = type, .ns = "", .name = "", .revision = 1 };

	w->on_event(w, &event);
}

static void begin_watch(struct loop_later *later)
{
	struct fake_watch *f = container_of(later, struct fake_watch, later);
	char *directory = mem_printf("%s/%s", f->fake->objects, f->watch->target.resource);
	DIR *d = opendir(directory);
	struct dirent *entry;

	send_bare(f->watch, CLIENT_RESET);
	while (d != NULL && (entry = readdir(d)) != NULL) {
		char *path = mem_printf("%s/%s", directory, entry->d_name);

		if (entry->d_name[0] != '.')
			send_object(f->watch, path);
		free(path);
	}
	if (d != NULL)
		closedir(d);
	free(directory);
	send_bare(f->watch, CLIENT_SYNCED);
}

static void fake_watch(struct client *c, struct client_watch *watch)
{
	struct fake_watch *f = NEW(struct fake_watch);

	f->fake = (struct fake *)c;
	f->watch = watch;
	list_push_back(&f->fake->watches, &f->link);
	if (access(f->fake->objects, F_OK) == 0)
		loop_later(f->fake->loop, &f->later, begin_watch);
}

#define WATCHES_MAX 4 /* Of one resource. */
/* Returns their number. A list, since an event may begin or end watches. */
static size_t watches_of(const char *resource, struct client_watch *ret[WATCHES_MAX])
{
	size_t count = 0;

	LIST_FOR(link, &fake.watches) {
		struct fake_watch *f = container_of(link, struct fake_watch, link);

		if (strcmp(f->watch->target.resource, resource) == 0 && count < WATCHES_MAX)
			ret[count++] = f->watch;
	}
	return count;
}

static void fake_unwatch(struct client *c, struct client_watch *watch)
{
	LIST_FOR_SAFE(link, &fake.watches) {
		struct fake_watch *f = container_of(link, struct fake_watch, link);

		if (f->watch == watch) {
			loop_later_cancel(fake.loop, &f->later);
			list_remove(link);
			free(f);
		}
	}
}

/* ---- commands ---- */

static void answer(struct control *c, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void answer(struct control *c, const char *fmt, ...)
{
	char text[1200];
	va_list args;
	int n;

	va_start(args, fmt);
	n = vsnprintf(text, sizeof(text) - 1, fmt, args);
	va_end(args);
	n = min(n, (int)sizeof(text) - 2);
	text[n++] = '\n';
	if (c->conn != NULL)
		conn_write(c->conn, BYTES(text, (size_t)n));
}

/* The loop may end when no connection is left on it. */
static void maybe_stop(void)
{
	if (ending && listener_ended && list_empty(&controls))
		loop_stop(loop);
}

static void control_release(struct control *c)
{
	if (c->conn != NULL || c->waiting > 0)
		return;
	list_remove(&c->link);
	buf_deinit(&c->input);
	free(c);
	maybe_stop();
}

static void on_pod_done(struct pod_network_request *r, struct err *err)
{
	struct add *add = container_of(r, struct add, request);

	if (err != NULL)
		answer(add->control, "error %s", err->message);
	else
		answer(add->control, "ok %s", add->is_add ? r->ips[0] : "");
	err_free(err);
	add->control->waiting--;
	control_release(add->control);
	arena_deinit(&add->arena);
	free(add);
}

static void pod_command(struct control *c, bool is_add, const char *uid, const char *netns,
			const char *file)
{
	struct pod_network *pods = network_pods(network);
	struct add *add = NEW(struct add);
	struct value *pod;

	add->control = c;
	add->is_add = is_add;
	add->request = (struct pod_network_request){
		.done = on_pod_done,
		.uid = arena_strdup(&add->arena, uid),
		.ns = "default",
		.name = arena_strdup(&add->arena, uid),
		.netns = arena_strdup(&add->arena, netns == NULL ? "" : netns),
	};
	/* An address instead of a path: the runtime has connected the pod. */
	if (netns != NULL && netns[0] != '/') {
		snprintf(add->request.ips[0], sizeof(add->request.ips[0]), "%s", netns);
		add->request.ip_count = 1;
		add->request.netns = NULL;
	}
	if (file != NULL) {
		struct buf text = { 0 };

		pod = ARENA_NEW(&add->arena, struct value);
		read_file(file, &text);
		struct err *e = codec_json_read(
			&add->arena, schema_type("", "v1", "Pod"),
			BYTES(arena_dup(&add->arena, text.data, text.len), text.len), NULL, pod);
		buf_deinit(&text);
		if (e != NULL)
			die(e);
		add->request.pod = pod;
	}
	c->waiting++;
	if (is_add)
		pods->ops->add(pods, &add->request);
	else
		pods->ops->remove(pods, &add->request);
}

static void answer_rss(struct control *c)
{
	scoped_buf text = { 0 };
	const char *at;
	long kb = 0;

	read_file("/proc/self/status", &text);
	buf_add_byte(&text, 0);
	at = strstr((const char *)text.data, "VmRSS:");
	if (at != NULL)
		kb = strtol(at + 6, NULL, 10);
	answer(c, "ok %ld", kb);
}

static void answer_missing(struct control *c)
{
	const char *message;
	scoped_arena a = { 0 };

	message = setup_message(&setup, &a);
	answer(c, "%s", message == NULL ? "nothing" : message);
}

static void on_listener_closed(void *data)
{
	listener_ended = true;
	maybe_stop();
}

static void on_network_closed(void *data)
{
	ending = true;
	listener_close(listener, on_listener_closed, NULL);
	LIST_FOR(link, &controls) {
		struct control *c = container_of(link, struct control, link);

		if (c->conn != NULL)
			conn_close(c->conn);
	}
}

static void run(struct control *c, char *line)
{
	char *word[5] = { NULL }, *rest = line;
	struct client_watch *watches[WATCHES_MAX];
	size_t count;

	for (size_t i = 0; i < ARRAY_SIZE(word); i++)
		word[i] = strtok_r(i == 0 ? line : NULL, " ", &rest);
	if (word[0] == NULL)
		return;
	count = word[1] == NULL ? 0 : watches_of(word[1], watches);
	if (strcmp(word[0], "put") == 0 && count > 0 && word[2] != NULL) {
		bool sent = true;

		for (size_t i = 0; i < count; i++)
			sent &= send_object(watches[i], word[2]);
		answer(c, sent ? "ok" : "error object");
	} else if (strcmp(word[0], "delete") == 0 && count > 0 && word[3] != NULL) {
		struct client_event event = { .type = CLIENT_DELETE,
					      .ns = word[2][0] == '-' ? "" : word[2],
					      .name = word[3],
					      .revision = 1 };

		for (size_t i = 0; i < count; i++)
			watches[i]->on_event(watches[i], &event);
		answer(c, "ok");
	} else if (strcmp(word[0], "add") == 0 && word[2] != NULL) {
		pod_command(c, true, word[1], word[2], word[3]);
	} else if (strcmp(word[0], "remove") == 0 && word[1] != NULL) {
		pod_command(c, false, word[1], NULL, NULL);
	} else if (strcmp(word[0], "ready") == 0) {
		const char *message;
		bool ready = network_ready(network, &message);

		answer(c, ready ? "ok" : "error %s", message);
	} else if (strcmp(word[0], "missing") == 0) {
		answer_missing(c);
	} else if (strcmp(word[0], "rss") == 0) {
		answer_rss(c);
	} else if (strcmp(word[0], "close") == 0) {
		network_close(network, on_network_closed, NULL);
		answer(c, "ok");
	} else {
		answer(c, "error command");
	}
}

static void on_data(struct conn *conn, struct bytes data)
{
	struct control *c = conn_data(conn);
	uint8_t *end;

	buf_add(&c->input, data.data, data.len);
	while (c->input.len > 0 && (end = memchr(c->input.data, '\n', c->input.len)) != NULL) {
		size_t len = (size_t)(end - c->input.data);

		*end = '\0';
		run(c, (char *)c->input.data);
		buf_consume(&c->input, len + 1);
	}
}

static void on_close(struct conn *conn, const struct err *e)
{
	struct control *c = conn_data(conn);

	c->conn = NULL;
	control_release(c);
}

static void on_open(struct conn *conn)
{
}

static bool on_accept(void *data, struct conn *conn)
{
	static const struct conn_ops ops = { .on_open = on_open,
					     .on_data = on_data,
					     .on_close = on_close };
	struct control *c = NEW(struct control);

	c->conn = conn;
	list_push_back(&controls, &c->link);
	conn_set(conn, &ops, c);
	return true;
}

int main(int argc, char **argv)
{
	static const struct client_ops ops = { .watch = fake_watch, .unwatch = fake_unwatch };
	struct listener_config control = { .on_accept = on_accept };
	struct config_agent keys = { .service_cidr = "10.96.0.0/16",
				     .cluster_dns = "10.96.0.10",
				     .cluster_domain = "cluster.local",
				     .dns_node_names = true };
	struct network_config config = { .keys = &keys };
	struct err *e;

	if (argc == 3 && strcmp(argv[1], EDGE_COMMAND) == 0)
		return edge_main(argv + 2);
	if (argc < 7 || argc > 10) {
		fprintf(stderr,
			"Usage: netnode NODE ADDRESS DIR OBJECTS host-gw|vxlan|auto RESOLV_CONF "
			"[CNI_CONF_DIR]\n");
		return 2;
	}
	loop = loop_new("netnode");
	fake = (struct fake){ .client.ops = &ops, .objects = argv[4], .loop = loop };
	list_init(&fake.watches);
	list_init(&controls);
	setup_init(&setup, NULL, NULL);
	config.setup = &setup;
	config.loop = loop;
	config.client = &fake.client;
	config.dir = argv[3];
	keys.name = argv[1];
	keys.address = argv[2];
	keys.pod_network = argv[5];
	keys.resolv_conf = argv[6];
	keys.cni_conf = argv[7];
	keys.cni = argc > 8 ? argv[8] : "builtin";
	keys.service_proxy = argc > 9 ? argv[9] : "builtin";
	if (strcmp(keys.cni, "builtin") != 0)
		config.cni =
			strcmp(keys.cni, "chained") == 0 ? CNI_MODE_CHAINED : CNI_MODE_EXTERNAL;
	e = network_open(&config, &network);
	if (e != NULL)
		die(e);
	snprintf(control.address.text, sizeof(control.address.text), "unix:%s/control", argv[3]);
	e = listener_open(loop, &control, &listener);
	if (e != NULL)
		die(e);
	loop_run(loop);
	loop_free(loop);
	setup_deinit(&setup);
	return 0;
}
