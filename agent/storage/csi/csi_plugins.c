/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the registration of CSI drivers.
 *
 *   FOUND -> (GetInfo) -> NAMED -> (NodeGetCapabilities) -> ABLE -> (NodeGetInfo) -> KNOWN
 *     -> PUBLISHING: labels and annotation of the Node, CSINode -> (NotifyRegistrationStatus) -> READY
 *   the socket disappears -> GONE -> PUBLISHING without it -> forgotten
 *   FOUND -> (GetInfo) -> another type: on_other -> (NotifyRegistrationStatus) -> FOREIGN
 *   READY -> (CSIDriver, NodeGetInfo) -> CSINode, if the number of volumes is another
 *
 * A failure starts over after a back-off. A driver that was restarted has another socket and registers
 * again. Only one plugin is published at a time, since all share the CSINode object.
 */
#include "agent/storage/csi/csi_plugins.h"

#include <sys/stat.h>

#define LOG_COMPONENT "csi"
#include "agent/storage/csi/csi_call.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "base/backoff.h"
#include "base/closing.h"
#include "base/os/file.h"
#include "base/log.h"
#include "base/os/directory.h"
#include "proto/out/csi/node.pb-c.h"
#include "proto/out/csi/registration.pb-c.h"

#define SCAN_MS              1000
#define RETRY_MS             2000 /* At first; doubled after each failure. */
#define RETRY_MS_MAX         120000
#define PLUGINS_MAX          64
#define SCAN_DIRECTORIES_MAX 64 /* plugins_registry and those below it. */
#define NODE_IDS             "csi.volume.kubernetes.io/nodeid"
/* Interval at which nodeAllocatableUpdatePeriodSeconds of the CSIDriver is read, and its least value. */
#define LIMIT_READ_MS 60000
#define LIMIT_MS_MIN  10000

enum state { FOUND, NAMED, ABLE, KNOWN, PUBLISHING, READY, FOREIGN, FAILED };

struct plugin {
	struct csi_plugins *all;
	struct list link;
	enum state state;
	char *path; /* Of the socket in plugins_registry. */
	uint64_t identity;
	bool present, gone;
	struct csi_call call;
	bool busy;
	uint64_t retry_ms, wait_ms;
	char *endpoint;
	struct csi_driver driver;
	char *name, *node_id;
	int64_t volumes_max; /* 0 = unlimited. */
	uint64_t limit_ms;   /* When to read it again. */
	bool has_new_limit;  /* The CSINode shows another. */
	struct arena arena;  /* The topology. */
	struct value topology;
};

struct csi_plugins {
	struct csi_plugins_config config;
	struct list plugins;
	size_t count;
	struct list running; /* Calls to plugins. */
	struct loop_timer scan;
	char *node_uid;
	struct arena label_arena;
	struct value labels; /* Of the Node. */
	/* The plugin that is being published; NULL = none. */
	struct plugin *published;
	bool only_limit;        /* It is registered already. */
	struct plugin *reading; /* Its CSIDriver is being read. */
	struct client_call api;
	struct buf body;
	struct buf csi_node; /* To be written after the Node. */
	bool has_csi_node;   /* It exists. */
	bool api_busy;
	struct loop_post close_post;
	struct closing closing;
};

static void tick_plugin(struct plugin *g);
static void try_close(struct csi_plugins *p);

static void plugin_free(struct plugin *g)
{
	list_remove(&g->link);
	g->all->count--;
	arena_deinit(&g->arena);
	free(g->path);
	free(g->endpoint);
	free(g->name);
	free(g->node_id);
	free(g);
}

static void fail_plugin(struct plugin *g, const char *what, const struct err *e)
{
	log_warn("cannot register a plugin yet", LOG_STR("socket", g->path), LOG_STR("step", what),
		 LOG_ERR(e));
	g->state = FAILED;
	g->wait_ms = backoff_next(g->wait_ms, RETRY_MS, RETRY_MS_MAX);
	g->retry_ms = loop_now_ms(g->all->config.loop) + g->wait_ms;
}

/* ---- calls to the plugin ---- */

static void ask_plugin(struct plugin *g, const char *socket, const char *method,
		       const ProtobufCMessage *request,
		       void (*done)(struct csi_call *call, struct bytes answer,
				    const struct err *e))
{
	g->busy = true;
	g->call = (struct csi_call){ .socket = socket, .method = method, .done = done };
	csi_call_start(g->all->config.loop, &g->all->running, &g->call, request);
}

/* Returns the message, or NULL after an error, which is handled. */
static void *read_answer(struct plugin *g, const ProtobufCMessageDescriptor *type,
			 struct bytes answer, const struct err *e)
{
	static struct err malformed = ERR_STATIC(ERR_PROTOCOL, "malformed response");
	void *m = e == NULL ? protobuf_c_message_unpack(type, NULL, answer.len, answer.data) : NULL;

	g->busy = false;
	if (m == NULL)
		fail_plugin(g, g->call.method, e != NULL ? e : &malformed);
	return m;
}

static void on_other_notified(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct plugin *g = container_of(call, struct plugin, call);

	(void)answer;
	g->busy = false;
	if (e != NULL)
		fail_plugin(g, call->method, e);
	tick_plugin(g);
}

static void register_other(struct plugin *g, const Pluginregistration__PluginInfo *from)
{
	Pluginregistration__RegistrationStatus status =
		PLUGINREGISTRATION__REGISTRATION_STATUS__INIT;
	const struct csi_plugins_config *config = &g->all->config;
	const struct plugin_info info = {
		.socket = g->path,
		.type = from->type,
		.name = from->name,
		.endpoint = from->endpoint[0] != '\0' ? from->endpoint : g->path,
		.versions = from->supported_versions,
		.version_count = from->n_supported_versions,
	};
	scoped_err struct err *e = config->on_other(config->data, &info);

	g->state = FOREIGN;
	status.plugin_registered = e == NULL;
	if (e != NULL) {
		log_warn("refusing a plugin", LOG_STR("socket", g->path), LOG_ERR(e));
		status.error = (char *)e->message;
	}
	ask_plugin(g, g->path, "/pluginregistration.Registration/NotifyRegistrationStatus",
		   &status.base, on_other_notified);
}

static void on_info(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct plugin *g = container_of(call, struct plugin, call);
	Pluginregistration__PluginInfo *info =
		read_answer(g, &pluginregistration__plugin_info__descriptor, answer, e);

	if (info != NULL && strcmp(info->type, "CSIPlugin") != 0) {
		if (!g->gone && !g->all->closing.has_begun)
			register_other(g, info);
	} else if (info != NULL && (info->name[0] == '\0' || strchr(info->name, '/') != NULL)) {
		g->state = FOREIGN;
	} else if (info != NULL) {
		free(g->name);
		free(g->endpoint);
		g->name = mem_strdup(info->name);
		g->endpoint = mem_strdup(info->endpoint[0] != '\0' ? info->endpoint : g->path);
		g->driver = (struct csi_driver){ .name = g->name, .socket = g->endpoint };
		g->state = NAMED;
	}
	if (info != NULL)
		pluginregistration__plugin_info__free_unpacked(info, NULL);
	tick_plugin(g);
}

static void on_abilities(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct plugin *g = container_of(call, struct plugin, call);
	Csi__V1__NodeGetCapabilitiesResponse *r =
		read_answer(g, &csi__v1__node_get_capabilities_response__descriptor, answer, e);

	for (size_t i = 0; r != NULL && i < r->n_capabilities; i++) {
		const Csi__V1__NodeServiceCapability *c = r->capabilities[i];

		if (c->type_case == CSI__V1__NODE_SERVICE_CAPABILITY__TYPE_RPC && c->rpc != NULL &&
		    c->rpc->type > 0 && c->rpc->type < 32)
			g->driver.abilities |= UINT32_C(1) << c->rpc->type;
	}
	if (r != NULL) {
		g->state = ABLE;
		csi__v1__node_get_capabilities_response__free_unpacked(r, NULL);
	}
	tick_plugin(g);
}

static void on_node_info(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct plugin *g = container_of(call, struct plugin, call);
	Csi__V1__NodeGetInfoResponse *r =
		read_answer(g, &csi__v1__node_get_info_response__descriptor, answer, e);

	if (r != NULL) {
		free(g->node_id);
		g->node_id = mem_strdup(r->node_id);
		g->volumes_max = r->max_volumes_per_node;
		arena_reset(&g->arena);
		g->topology = value_object();
		for (size_t i = 0;
		     r->accessible_topology != NULL && i < r->accessible_topology->n_segments;
		     i++) {
			const Csi__V1__Entry *s = r->accessible_topology->segments[i];

			value_set(&g->arena, &g->topology, arena_strdup(&g->arena, s->key),
				  value_str(arena_strdup(&g->arena, s->value)));
		}
		g->state = KNOWN;
		csi__v1__node_get_info_response__free_unpacked(r, NULL);
	}
	tick_plugin(g);
}

static void on_notified(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct plugin *g = container_of(call, struct plugin, call);

	(void)answer;
	g->busy = false;
	if (e != NULL) {
		fail_plugin(g, call->method, e);
	} else {
		g->state = READY;
		g->wait_ms = 0;
		g->limit_ms = loop_now_ms(g->all->config.loop) + LIMIT_MS_MIN;
		log_info("registered a CSI driver", LOG_STR("driver", g->name));
	}
	tick_plugin(g);
}

/* ---- CSINode ---- */

static struct client_target node_target(const struct csi_plugins *p, const char *group,
					const char *resource)
{
	return (struct client_target){ .group = group,
				       .version = "v1",
				       .resource = resource,
				       .ns = "",
				       .name = p->config.node,
				       .subresource = "" };
}

static void call_api(struct csi_plugins *p, const char *verb, const struct client_target *target,
		     const char *type,
		     void (*done)(struct client_call *call, const struct client_answer *answer))
{
	p->api_busy = true;
	p->api = (struct client_call){ .verb = verb,
				       .target = *target,
				       .content_type = type,
				       .body = buf_bytes(&p->body),
				       .done = done };
	client_call(p->config.client, &p->api);
}

static void end_publishing(struct csi_plugins *p, const struct err *e)
{
	struct plugin *g = p->published;

	p->published = NULL;
	if (p->only_limit) {
		p->only_limit = false;
		g->has_new_limit = e != NULL; /* Again. */
		return;
	}
	if (e != NULL) {
		fail_plugin(g, "CSINode", e);
	} else if (g->gone) {
		log_info("a CSI driver is no longer registered", LOG_STR("driver", g->name));
		plugin_free(g);
	} else {
		const Pluginregistration__RegistrationStatus status = {
			.base = PROTOBUF_C_MESSAGE_INIT(
				&pluginregistration__registration_status__descriptor),
			.plugin_registered = true,
			.error = (char *)"",
		};

		ask_plugin(g, g->path, "/pluginregistration.Registration/NotifyRegistrationStatus",
			   &status.base, on_notified);
	}
}

static void on_written(struct client_call *call, const struct client_answer *answer)
{
	struct csi_plugins *p = container_of(call, struct csi_plugins, api);

	p->api_busy = false;
	end_publishing(p, answer->err);
	try_close(p);
}

static struct value make_driver(struct arena *a, const struct plugin *g)
{
	struct value v = value_object(), *keys;

	value_set_str(a, &v, "name", g->name);
	value_set_str(a, &v, "nodeID", g->node_id);
	keys = value_need_list(a, &v, "topologyKeys");
	for (size_t i = 0; i < value_member_count(&g->topology); i++)
		value_append(a, keys, value_text(member_key(value_member_at(&g->topology, i))));
	if (g->volumes_max > 0)
		value_set(a, value_need_object(a, &v, "allocatable"), "count",
			  value_int(min(g->volumes_max, (int64_t)INT32_MAX)));
	return v;
}

static void set_driver(struct arena *a, struct value *object, const struct plugin *g)
{
	struct value *drivers = value_need_list(a, value_need_object(a, object, "spec"), "drivers");

	for (size_t i = value_count(drivers); i-- > 0;)
		if (value_is(value_get(value_at(drivers, i), "name"), g->name))
			value_remove_at(drivers, i);
	if (!g->gone)
		value_append(a, drivers, make_driver(a, g));
}

static void write_csi_node(struct csi_plugins *p)
{
	struct client_target target = node_target(p, "storage.k8s.io", "csinodes");

	buf_reset(&p->body);
	buf_add(&p->body, p->csi_node.data, p->csi_node.len);
	if (!p->has_csi_node)
		target.name = "";
	call_api(p, p->has_csi_node ? "update" : "create", &target, CLIENT_PROTOBUF, on_written);
}

static void on_node_patched(struct client_call *call, const struct client_answer *answer)
{
	struct csi_plugins *p = container_of(call, struct csi_plugins, api);

	p->api_busy = false;
	if (answer->err != NULL || p->closing.has_begun) {
		end_publishing(p, answer->err);
		try_close(p);
	} else {
		write_csi_node(p);
	}
}

/* The annotation has the ids of the CSINode once more, for drivers that are older than that kind. */
static struct value format_node_ids(struct arena *a, const struct value *csi_node)
{
	const struct value *drivers = value_path(csi_node, "spec.drivers");
	struct value ids = value_object();

	if (value_count(drivers) == 0)
		return value_null();
	VALUE_FOR(d, drivers)
		value_set_key(a, &ids, value_get_bytes(d, "name"),
			      value_text(value_get_bytes(d, "nodeID")));
	value_sort(&ids);
	return value_str(arena_json_text(a, &ids));
}

/* The Node first: the scheduler and provisioners look there for the topologyKeys of the CSINode. */
static void write_objects(struct csi_plugins *p, struct arena *a, struct value *csi_node,
			  bool exists)
{
	const struct client_target target = node_target(p, "", "nodes");
	struct value patch = value_object(), *meta = value_need_object(a, &patch, "metadata");
	const struct plugin *g = p->published;

	set_driver(a, csi_node, g);
	buf_reset(&p->csi_node);
	codec_storage_write(type_builtin(K8S_STORAGE_V1_CSI_NODE), NULL, csi_node, &p->csi_node);
	p->has_csi_node = exists;
	if (p->only_limit) {
		write_csi_node(p);
		return;
	}
	value_set(a, value_need_object(a, meta, "annotations"), NODE_IDS,
		  format_node_ids(a, csi_node));
	if (!g->gone)
		value_set(a, meta, "labels", value_copy(a, &g->topology));
	buf_reset(&p->body);
	json_write(&p->body, &patch);
	call_api(p, "patch", &target, CLIENT_MERGE_PATCH, on_node_patched);
}

static void create_csi_node(struct csi_plugins *p)
{
	struct value object = value_object(), *meta, *owner;
	scoped_arena a = { 0 };

	arena_init(&a, 1024);
	meta = value_need_object(&a, &object, "metadata");
	value_set_str(&a, meta, "name", p->config.node);
	owner = value_append(&a, value_need_list(&a, meta, "ownerReferences"), value_object());
	value_set_str(&a, owner, "apiVersion", "v1");
	value_set_str(&a, owner, "kind", "Node");
	value_set_str(&a, owner, "name", p->config.node);
	value_set_str(&a, owner, "uid", p->node_uid);
	write_objects(p, &a, &object, false);
}

static void on_csi_node(struct client_call *call, const struct client_answer *answer)
{
	struct csi_plugins *p = container_of(call, struct csi_plugins, api);
	struct value object;
	scoped_arena a = { 0 };
	struct type type;
	struct err *e;

	p->api_busy = false;
	if (p->closing.has_begun || (answer->err != NULL && answer->err->code != ERR_NOT_FOUND)) {
		end_publishing(p, answer->err);
		try_close(p);
		return;
	}
	if (answer->err != NULL) {
		create_csi_node(p);
		return;
	}
	arena_init(&a, 4096);
	e = codec_storage_read(&a, answer->body, &type, &object);
	if (e == NULL)
		write_objects(p, &a, &object, true);
	else
		end_publishing(p, e);
	err_free(e);
}

static void read_csi_node(struct csi_plugins *p)
{
	const struct client_target target = node_target(p, "storage.k8s.io", "csinodes");

	buf_reset(&p->body);
	call_api(p, "get", &target, NULL, on_csi_node);
}

/* Volumes and pods of others may depend on a label that exists. */
static struct err *check_topology(const struct plugin *g)
{
	for (size_t i = 0; i < value_member_count(&g->topology); i++) {
		struct bytes key = member_key(value_member_at(&g->topology, i));
		struct bytes wanted = value_bytes(&value_member_at(&g->topology, i)->value);
		const struct value *label = value_get_key(&g->all->labels, key);
		struct bytes has = value_bytes(label);

		if (label != NULL && !bytes_eq(has, wanted))
			return err_new(ERR_CONFLICT,
				       "detected topology value collision: the driver reports "
				       "\"%.*s\" for the label %.*s, which is \"%.*s\"",
				       BYTES_ARGS(wanted), BYTES_ARGS(key), BYTES_ARGS(has));
	}
	return NULL;
}

static void publish_plugin(struct plugin *g)
{
	scoped_err struct err *e = g->gone ? NULL : check_topology(g);

	if (e != NULL) {
		const struct csi_plugins_config *config = &g->all->config;
		scoped_free char *message = mem_printf("CSI driver %s: %s", g->name, e->message);

		if (config->on_refused != NULL)
			config->on_refused(config->data, message);
		fail_plugin(g, "topology", e);
		return;
	}
	g->state = PUBLISHING;
	g->all->published = g;
	read_csi_node(g->all);
}

/* ---- a changed limit of volumes (KEP-4876) ---- */

static void on_limit(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct plugin *g = container_of(call, struct plugin, call);
	Csi__V1__NodeGetInfoResponse *r =
		e != NULL ? NULL
			  : csi__v1__node_get_info_response__unpack(NULL, answer.len, answer.data);

	g->busy = false;
	if (r != NULL) {
		g->has_new_limit |= r->max_volumes_per_node != g->volumes_max;
		g->volumes_max = r->max_volumes_per_node;
		csi__v1__node_get_info_response__free_unpacked(r, NULL);
	}
	tick_plugin(g);
}

static void on_csi_driver(struct client_call *call, const struct client_answer *answer)
{
	struct csi_plugins *p = container_of(call, struct csi_plugins, api);
	Csi__V1__NodeGetInfoRequest request = CSI__V1__NODE_GET_INFO_REQUEST__INIT;
	uint64_t now_ms = loop_now_ms(p->config.loop);
	struct value object = value_null();
	struct plugin *g = p->reading;
	scoped_arena a = { 0 };
	int64_t period_s;
	struct type type;

	p->api_busy = false;
	p->reading = NULL;
	arena_init(&a, 2048);
	if (answer->err == NULL)
		err_free(codec_storage_read(&a, answer->body, &type, &object));
	period_s = value_integer(value_path(&object, "spec.nodeAllocatableUpdatePeriodSeconds"));
	g->limit_ms =
		now_ms + (period_s > 0 ? max((uint64_t)period_s * 1000, (uint64_t)LIMIT_MS_MIN)
				       : (uint64_t)LIMIT_READ_MS);
	if (period_s > 0 && !g->busy && !p->closing.has_begun && g->state == READY)
		ask_plugin(g, g->endpoint, "/csi.v1.Node/NodeGetInfo", &request.base, on_limit);
	try_close(p);
}

static void tick_limit(struct plugin *g)
{
	struct csi_plugins *p = g->all;
	struct client_target target = node_target(p, "storage.k8s.io", "csidrivers");

	if (p->published != NULL || p->api_busy)
		return;
	if (g->has_new_limit) {
		p->published = g;
		p->only_limit = true;
		read_csi_node(p);
	} else if (loop_now_ms(p->config.loop) >= g->limit_ms) {
		target.name = g->name;
		p->reading = g;
		buf_reset(&p->body);
		call_api(p, "get", &target, NULL, on_csi_driver);
	}
}

/* ---- plugins ---- */

static void tick_plugin(struct plugin *g)
{
	struct csi_plugins *p = g->all;
	Pluginregistration__InfoRequest info = PLUGINREGISTRATION__INFO_REQUEST__INIT;
	Csi__V1__NodeGetCapabilitiesRequest abilities =
		CSI__V1__NODE_GET_CAPABILITIES_REQUEST__INIT;
	Csi__V1__NodeGetInfoRequest node = CSI__V1__NODE_GET_INFO_REQUEST__INIT;

	if (g->busy)
		return;
	if (p->closing.has_begun) {
		try_close(p);
		return;
	}
	if (g->gone && g->node_id == NULL) {
		plugin_free(g);
		return;
	}
	if (g->gone && g->state != PUBLISHING)
		g->state = KNOWN;
	switch (g->state) {
	case FOUND:
		ask_plugin(g, g->path, "/pluginregistration.Registration/GetInfo", &info.base,
			   on_info);
		break;
	case NAMED:
		g->driver.abilities = 0;
		ask_plugin(g, g->endpoint, "/csi.v1.Node/NodeGetCapabilities", &abilities.base,
			   on_abilities);
		break;
	case ABLE:
		ask_plugin(g, g->endpoint, "/csi.v1.Node/NodeGetInfo", &node.base, on_node_info);
		break;
	case KNOWN:
		if (p->published == NULL && !p->api_busy && p->node_uid != NULL)
			publish_plugin(g);
		break;
	case READY:
		tick_limit(g);
		break;
	case FAILED:
		if (loop_now_ms(p->config.loop) >= g->retry_ms) {
			g->state = FOUND;
			tick_plugin(g);
		}
		break;
	default:
		break;
	}
}

static void add_socket(struct csi_plugins *p, const char *path)
{
	uint64_t identity;
	struct plugin *g;
	struct stat st;

	if (stat(path, &st) != 0 || !S_ISSOCK(st.st_mode))
		return;
	identity = (uint64_t)st.st_ino ^ (uint64_t)st.st_ctim.tv_sec << 20 ^
		   (uint64_t)st.st_ctim.tv_nsec;
	LIST_FOR(l, &p->plugins) {
		g = container_of(l, struct plugin, link);
		if (strcmp(g->path, path) != 0 || g->gone)
			continue;
		g->present = true;
		if (g->identity != identity && !g->busy && g->state != PUBLISHING) {
			g->identity = identity;
			g->wait_ms = 0;
			g->state = FOUND;
		}
		return;
	}
	if (p->count == PLUGINS_MAX)
		return;
	g = NEW(struct plugin);
	g->all = p;
	g->path = mem_strdup(path);
	g->identity = identity;
	g->present = true;
	g->topology = value_object();
	list_push_back(&p->plugins, &g->link);
	p->count++;
}

/* Like kubelet, also in subdirectories. Upper levels come first, so that a large tree hides no socket
 * above it. Links to directories are not followed. */
static void find_sockets(struct csi_plugins *p)
{
	const char *directories[SCAN_DIRECTORIES_MAX];
	scoped_arena a = { 0 };
	size_t count = 0;

	directories[count++] = arena_printf(&a, "%s/plugins_registry", p->config.kubelet);
	for (size_t i = 0; i < count; i++) {
		scoped_dir *dir = opendir(directories[i]);

		DIR_FOR(d, dir) {
			scoped_free char *path = mem_printf("%s/%s", directories[i], d->d_name);
			struct stat st;

			if (d->d_name[0] == '.' || lstat(path, &st) != 0)
				continue;
			if (!S_ISDIR(st.st_mode))
				add_socket(p, path);
			else if (count < ARRAY_SIZE(directories))
				directories[count++] = arena_strdup(&a, path);
		}
	}
}

static void on_scan(struct loop_timer *timer)
{
	struct csi_plugins *p = container_of(timer, struct csi_plugins, scan);

	LIST_FOR(l, &p->plugins) {
		container_of(l, struct plugin, link)->present = false;
	}
	find_sockets(p);
	LIST_FOR_SAFE(l, &p->plugins) {
		struct plugin *g = container_of(l, struct plugin, link);

		if (!g->gone && !g->present)
			p->config.on_other_gone(p->config.data, g->path);
		g->gone |= !g->present;
		tick_plugin(g);
	}
	loop_timer_start(timer, SCAN_MS);
}

const struct csi_driver *csi_plugins_find(const struct csi_plugins *p, const char *driver)
{
	LIST_FOR(l, &p->plugins) {
		const struct plugin *g = container_of(l, struct plugin, link);

		if (g->state == READY && !g->gone && strcmp(g->name, driver) == 0)
			return &g->driver;
	}
	return p->config.find_built_in != NULL ? p->config.find_built_in(p->config.data, driver)
					       : NULL;
}

void csi_plugins_set_node(struct csi_plugins *p, const struct value *node)
{
	struct bytes uid = metadata_uid_bytes(node);
	const struct value *labels = metadata_labels(node);

	arena_reset(&p->label_arena);
	p->labels = labels != NULL ? value_copy_deep(&p->label_arena, labels) : value_null();
	if (uid.len == 0 || (p->node_uid != NULL && bytes_eq_str(uid, p->node_uid)))
		return;
	free(p->node_uid);
	p->node_uid = mem_text(uid);
}

/* ---- open and close ---- */

struct csi_plugins *csi_plugins_open(const struct csi_plugins_config *config)
{
	struct csi_plugins *p = NEW(struct csi_plugins);
	/* Manifests of drivers require these directories. */
	static const char *const directories[] = { "plugins_registry", "plugins", "pods" };

	p->config = *config;
	list_init(&p->plugins);
	list_init(&p->running);
	for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
		scoped_free char *path = mem_printf("%s/%s", config->kubelet, directories[i]);
		struct err *e = dir_make(path, 0750);

		if (e != NULL)
			log_warn("CSI drivers cannot register", LOG_ERR(e));
		err_free(e);
	}
	loop_timer_init(&p->scan, config->loop, on_scan);
	loop_timer_start(&p->scan, 0);
	return p;
}

static void on_close(struct loop_post *post)
{
	struct csi_plugins *p = container_of(post, struct csi_plugins, close_post);
	const struct closing closing = p->closing;

	LIST_FOR_SAFE(l, &p->plugins) {
		plugin_free(container_of(l, struct plugin, link));
	}
	buf_deinit(&p->body);
	buf_deinit(&p->csi_node);
	arena_deinit(&p->label_arena);
	free(p->node_uid);
	free(p);
	closing_end(closing);
}

static void try_close(struct csi_plugins *p)
{
	if (!p->closing.has_begun || p->api_busy || p->close_post.fn != NULL)
		return;
	LIST_FOR(l, &p->plugins) {
		if (container_of(l, struct plugin, link)->busy)
			return;
	}
	loop_post(p->config.loop, &p->close_post, on_close);
}

void csi_plugins_close(struct csi_plugins *p, void (*closed)(void *data), void *data)
{
	closing_begin(&p->closing, closed, data);
	loop_timer_stop(&p->scan);
	csi_calls_cancel(&p->running);
	try_close(p);
}
