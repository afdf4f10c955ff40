/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wiring: `tripod get` reads objects over tripod.v1.State from the first master that responds. With
 * a master's configuration file it uses that master's local socket, if it exists: that needs no
 * certificate and is not subject to load limits.
 *
 *   GET one | LIST page by page, then WATCH from its revision with --watch
 */
#include "cli/get.h"

#include <stdio.h>
#include <unistd.h>

#include "cli/masters.h"
#include "cli/rpc.h"
#include "cli/up/cluster.h"
#include "cli/verb.h"

#define CONNECT_MS 5000
#define ANSWER_MS  60000

struct getter {
	struct loop *loop;
	struct masters masters;
	struct tls *tls;
	/* In the order in which they are tried. */
	struct address addresses[CONFIG_MASTERS_MAX + 1];
	const char *hosts[CONFIG_MASTERS_MAX + 1]; /* The masters'. */
	size_t address_count;
	struct rpc rpc;
	struct get_printer printer;
	Tripod__V1__ResourceName name;
	char *token, *revision;
	bool watch, answered, more;
};

static void set_string(char **to, const char *text)
{
	free(*to);
	*to = mem_strdup(text);
}

static struct err *on_objects(struct rpc *r, struct bytes packed)
{
	struct getter *g = container_of(r, struct getter, rpc);
	Tripod__V1__Object *one;
	Tripod__V1__ListResponse *page;
	struct err *e = NULL;

	g->answered = true;
	if (g->name.name[0] != '\0') {
		one = tripod__v1__object__unpack(NULL, packed.len, packed.data);
		if (one != NULL) {
			e = get_print(&g->printer, one);
			set_string(&g->revision, one->resource_version);
			tripod__v1__object__free_unpacked(one, NULL);
		}
		return e;
	}
	page = tripod__v1__list_response__unpack(NULL, packed.len, packed.data);
	if (page == NULL)
		return NULL;
	for (size_t i = 0; i < page->n_object && e == NULL; i++)
		e = get_print(&g->printer, page->object[i]);
	set_string(&g->token, page->continue_token);
	set_string(&g->revision, page->resource_version);
	g->more = page->continue_token[0] != '\0';
	tripod__v1__list_response__free_unpacked(page, NULL);
	return e;
}

static struct err *on_event(struct rpc *r, struct bytes packed)
{
	struct getter *g = container_of(r, struct getter, rpc);
	Tripod__V1__WatchEvent *event =
		tripod__v1__watch_event__unpack(NULL, packed.len, packed.data);
	struct err *e = NULL;

	if (event == NULL)
		return NULL;
	if (event->type != TRIPOD__V1__WATCH_EVENT__TYPE__BOOKMARK && event->object != NULL)
		e = get_print(&g->printer, event->object);
	tripod__v1__watch_event__free_unpacked(event, NULL);
	return e;
}

/* Sends the next request: the object, a page of the list, or the watch. */
static void request_next(struct getter *g)
{
	Tripod__V1__GetRequest get = TRIPOD__V1__GET_REQUEST__INIT;
	Tripod__V1__ListRequest list = TRIPOD__V1__LIST_REQUEST__INIT;
	Tripod__V1__WatchRequest watch = TRIPOD__V1__WATCH_REQUEST__INIT;
	scoped_free char *selector = mem_printf("metadata.name=%s", g->name.name);
	Tripod__V1__ResourceName collection = g->name;

	if (g->answered && !g->more) {
		g->printer.stream = true;
		collection.name = (char *)"";
		watch.name = &collection;
		watch.resource_version = g->revision;
		if (g->name.name[0] != '\0')
			watch.field_selector = selector;
		g->rpc.on_response = on_event;
		rpc_send(&g->rpc, "/tripod.v1.State/Watch", 0, &watch.base);
	} else if (g->name.name[0] != '\0') {
		get.name = &g->name;
		rpc_send(&g->rpc, "/tripod.v1.State/Get", ANSWER_MS, &get.base);
	} else {
		g->more = false;
		list.name = &g->name;
		if (g->token != NULL)
			list.continue_token = g->token;
		rpc_send(&g->rpc, "/tripod.v1.State/List", ANSWER_MS, &list.base);
	}
}

static void on_success(struct rpc *r)
{
	struct getter *g = container_of(r, struct getter, rpc);

	if (g->more || (g->watch && !g->printer.stream))
		request_next(g);
}

static struct err *connect_next_master(struct getter *g)
{
	struct err *e = NULL;

	for (size_t i = 0; i < g->address_count; i++) {
		bool local = strncmp(g->addresses[i].text, "unix:", 5) == 0;
		const struct rpc_target to = { .address = g->addresses[i],
					       .tls = local ? NULL : g->tls,
					       .server_name = g->hosts[i],
					       .connect_ms = CONNECT_MS };

		err_free(e);
		g->rpc = (struct rpc){ .on_response = on_objects, .on_success = on_success };
		TRY(rpc_open(&g->rpc, g->loop, &to));
		request_next(g);
		e = rpc_wait(&g->rpc);
		if (e == NULL || g->answered)
			break;
		if (e->code != ERR_UNAVAILABLE && e->code != ERR_CLOSED && e->code != ERR_TIMEOUT)
			break;
	}
	return e;
}

/* ---- kinds and masters ---- */

static bool names_kind(const struct schema_kind *k, const char *word)
{
	const struct schema *s = &schema_builtin;

	return strcasecmp(schema_string(s, k->plural), word) == 0 ||
	       strcasecmp(schema_string(s, k->singular), word) == 0 ||
	       strcasecmp(type_name(kind_type(s, k)), word) == 0 ||
	       (k->shorts != 0 && schema_list_has(s, k->shorts, word));
}

/* "deploy", "deployments.apps", "Deployment": the preferred version of the first group that has it.
 * NULL: no such kind. */
static const struct schema_kind *find_kind(const char *word)
{
	const struct schema *s = &schema_builtin;
	const char *dot = strchr(word, '.');
	scoped_free char *resource =
		mem_strndup(word, dot == NULL ? strlen(word) : (size_t)(dot - word));
	const struct schema_kind *found = NULL;

	for (size_t i = 0; i < s->kind_count; i++) {
		const struct schema_kind *k = &s->kinds[i];
		const struct schema_package *p = &s->packages[s->messages[k->message].package];

		if (k->plural == 0 || (k->flags & KIND_NOT_STORED) != 0 || !names_kind(k, resource))
			continue;
		if (dot != NULL && strcmp(schema_string(s, p->group), dot + 1) != 0)
			continue;
		if (found == NULL) {
			found = k;
			continue;
		}
		/* Another version of the same group, when it is the preferred one; the core group
		 * before others. */
		if (strcmp(type_group(kind_type(s, found)), schema_string(s, p->group)) == 0
			    ? p->preferred != 0
			    : p->group == 0)
			found = k;
	}
	return found;
}

static struct err *find_masters(struct getter *g, const char *dir, const char *config)
{
	const struct masters *m = &g->masters;
	scoped_free char *local = NULL;

	TRY(masters_find(dir, config, &g->masters));
	if (m->local != NULL) {
		local = mem_printf("unix:%s/api.sock", m->local);
		if (access(local + 5, W_OK) == 0 && address_parse(local, &g->addresses[0]) == NULL)
			g->address_count = 1;
	}
	for (size_t i = 0; i < m->count; i++) {
		g->hosts[g->address_count] = m->addresses[i];
		TRY(address_from_host(m->addresses[i], m->api_port,
				      &g->addresses[g->address_count++]));
	}
	return masters_tls(m, "ca", "admin", &g->tls);
}

static struct err *read_output(const char *text, enum get_output *ret)
{
	static const char *const names[] = {
		[GET_TABLE] = "table", [GET_WIDE] = "wide", [GET_NAME] = "name", [GET_JSON] = "json"
	};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (strcmp(names[i], text) == 0) {
			*ret = (enum get_output)i;
			return NULL;
		}
	}
	return err_new(ERR_BAD_REQUEST,
		       "option '--output' must be table, wide, name or json, not '%s'", text);
}

struct get_words {
	const char *dir, *config, *output, *ns;
	bool all, watch;
};

static struct err *fill_request(struct getter *g, const struct get_words *w, char **rest)
{
	const struct schema_kind *k = rest[0] == NULL ? NULL : find_kind(rest[0]);
	bool one = rest[0] != NULL && rest[1] != NULL;

	if (rest[0] == NULL)
		return err_new(ERR_BAD_REQUEST, "a kind is required (see 'tripod get --help')");
	if (k == NULL)
		return err_new(ERR_BAD_REQUEST, "there is no kind or resource '%s'", rest[0]);
	if (one && w->all)
		return err_new(ERR_BAD_REQUEST, "a name and '--all-namespaces' exclude each other");
	TRY(read_output(w->output, &g->printer.output));
	g->printer.kind = k;
	g->printer.namespaces = w->all && (k->flags & KIND_NAMESPACED) != 0;
	g->printer.list = !one && !w->watch;
	g->watch = w->watch;
	tripod__v1__resource_name__init(&g->name);
	g->name.group = (char *)type_group(kind_type(&schema_builtin, k));
	g->name.version = (char *)type_version(kind_type(&schema_builtin, k));
	g->name.resource = (char *)schema_string(&schema_builtin, k->plural);
	if ((k->flags & KIND_NAMESPACED) != 0 && !w->all)
		g->name.namespace_ = (char *)w->ns;
	if (one)
		g->name.name = rest[1];
	return find_masters(g, w->dir, w->config);
}

static struct err *run_get(int argc, char **argv, int *ret_status)
{
	struct get_words w = { .dir = CLUSTER_DIR_DEFAULT, .output = "table", .ns = "default" };
	const struct option_value options[] = {
		{ "dir", 'd', .text = &w.dir },
		{ "config", 'c', .text = &w.config },
		{ "output", 'o', .text = &w.output },
		{ "namespace", 'n', .text = &w.ns },
		{ "all-namespaces", 'A', .flag = &w.all },
		{ "watch", 'w', .flag = &w.watch },
		{ 0 },
	};
	struct getter g = { 0 };
	char **rest;
	bool done;
	struct err *e;

	TRY(options_parse(&verb_get_objects, argc, argv, options, 2, &rest, &done));
	if (done)
		return NULL;
	e = fill_request(&g, &w, rest);
	if (e == NULL) {
		g.loop = loop_new("get");
		e = connect_next_master(&g);
		if (e == NULL || g.printer.count > 0)
			get_print_end(&g.printer);
		loop_free(g.loop);
	}
	buf_deinit(&g.printer.rows);
	tls_unref(g.tls);
	masters_deinit(&g.masters);
	free(g.token);
	free(g.revision);
	return e;
}

const struct command verb_get_objects = {
	.name = "get",
	.summary = "show objects of the cluster",
	.usage = "usage: tripod get KIND [NAME] [-n NAMESPACE | -A] [-o FORMAT] [-w]\n\n"
		 "Reads over gRPC (tripod.v1.State). KIND is a kind, a plural or a short name:\n"
		 "Pod, pods, po, deployments.apps. The first master that responds is used.\n\n"
		 "  -n, --namespace NS     namespace (default: default)\n"
		 "  -A, --all-namespaces   objects of all namespaces\n"
		 "  -o, --output FORMAT    table (default), wide, name or json\n"
		 "  -w, --watch            print changes as they happen\n"
		 "  -d, --dir DIR          a cluster of 'tripod up' "
		 "(default " CLUSTER_DIR_DEFAULT ")\n"
		 "  -c, --config FILE      configuration file of a master; uses its local socket\n"
		 "                         if permitted\n"
		 "  -h, --help             show this help\n",
	.run = run_get,
};
