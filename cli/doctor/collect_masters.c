/* SPDX-License-Identifier: Apache-2.0 */
/* io: the facts of `tripod status`, and further ones of each master. [fields: unchecked] */
#include <errno.h>
#include <unistd.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/server/settings/table.h"
#include "base/cause/cause.h"
#include "base/ip.h"
#include "base/os/file.h"
#include "cli/client/find.h"
#include "cli/doctor/collect.h"
#include "cli/migrate/kubeconfig.h"
#include "cli/status/status.h"
#include "daemon/client/terminal.h"
#include "workers/diagnosis/allowed.h"

#define ANSWER_MS        5000
#define KUBECONFIG_BYTES ((size_t)16 << 20)

static void note_dead_server(struct collection *c, const char *why, const struct cause *cause)
{
	value_set(c->a, &c->facts, "deadServer",
		  OBJECT_OF(c->a,
			    { "name", value_str(arena_strdup(c->a, c->masters.server.host ?: "")) },
			    { "why", value_str(arena_strdup(c->a, why ?: "")) },
			    { "cause", value_str(cause_name(cause)) }));
}

/* The contexts with the CA and the client certificate of the chosen one, but another server. */
static struct value list_other_contexts(struct arena *a, const char *path, const char *context)
{
	struct value file = value_null(), names = value_list();
	struct kubeconfig own, other;
	scoped_err struct err *e = kubeconfig_load(a, path, context, &own);
	const char *text = file_read_text(a, path, KUBECONFIG_BYTES);

	if (e != NULL || own.ca.len == 0 || own.cert.len == 0)
		return names;
	err_free(yaml_parse(a, BYTES_STR(text), &file));
	VALUE_FOR(item, value_get(&file, "contexts")) {
		const char *name = value_get_cstr(a, item, "name");
		scoped_err struct err *invalid = kubeconfig_load(a, path, name, &other);

		if (invalid == NULL && bytes_eq(own.ca, other.ca) &&
		    bytes_eq(own.cert, other.cert) && strcmp(own.server, other.server) != 0 &&
		    names.len < CONFIG_MASTERS_MAX)
			value_append(a, &names, value_str(name));
	}
	return names;
}

/* Without a leader there is no virtual IP, but a kubeconfig may have a context for each master. */
static struct err *reach_masters(struct collection *c, struct query *q)
{
	const char *path = call_text(c->call, "cluster"), *context = call_text(c->call, "context");
	struct value others;

	TRY(masters_find(c->call, &c->masters));
	TRY(query_masters(&c->masters, q));
	if (query_count_up(q) < query_count_rows(q)) { /* One late answer is no fault. */
		query_free(q);
		TRY(query_masters(&c->masters, q));
	}
	if (c->masters.pki != NULL || query_newest(q) != NULL)
		return NULL;
	note_dead_server(c, q->masters[0].why, q->masters[0].cause);
	path = path ?: masters_default(c->a);
	others = list_other_contexts(c->a, path ?: "", context);
	for (size_t i = 0; i < value_item_count(&others) && query_newest(q) == NULL; i++) {
		query_free(q);
		*q = (struct query){ 0 };
		masters_deinit(&c->masters);
		c->masters = (struct masters){ 0 };
		TRY(masters_open(path, value_cstr(c->a, value_item(&others, i)), &c->masters));
		TRY(query_masters(&c->masters, q));
	}
	return NULL;
}

/* On a master, no request has used the virtual IP yet. */
static struct err *try_virtual_ip(struct collection *c)
{
	scoped_err struct err *e = NULL;
	struct request_target to;
	struct value version;

	TRY(masters_open_api(&c->masters, &to));
	if (c->masters.own.virtual_ip == NULL)
		return NULL;
	TRY(masters_target(&c->masters, MASTERS_REST, c->masters.server.host, &to));
	to.timeout_ms = ANSWER_MS;
	e = request_api(&to, "GET", "/version", NULL, c->a, &version);
	if (e != NULL)
		note_dead_server(c, e->message, e->cause);
	return NULL;
}

/* The kernel accepts connections for a process that hangs. */
static bool is_listening(const char *address, int64_t port)
{
	const struct timeval patience = { .tv_sec = 1 };
	struct sockaddr_storage to;
	scoped_fd fd = -1;
	socklen_t len;
	struct ip ip;

	if (address == NULL || port == 0 || !ip_parse(BYTES_STR(address), &ip))
		return false;
	len = ip_to_socket(&ip, (uint16_t)port, &to);
	fd = socket(to.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	return fd >= 0 &&
	       setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience)) == 0 &&
	       TEMP_FAILURE_RETRY(connect(fd, (struct sockaddr *)&to, len)) == 0;
}

/* Of a master that has answered. One whose store hangs still reports the role of its last term. */
static int rank_master(const struct query *q, size_t i)
{
	const struct member_row row = query_row(q, i);

	for (size_t k = 0; k < q->count; k++)
		if (query_row(q, k).term > row.term && q->masters[k].answer->ready)
			return 1;
	return 1 + 2 * q->masters[i].answer->ready + (strcmp(row.role, "leader") == 0);
}

/* Each master that has answered gets two requests. */
static struct err *ask_members(struct collection *c, const struct query *q, struct value *members)
{
	struct request_job jobs[2 * CONFIG_MASTERS_MAX];
	struct value *asked[CONFIG_MASTERS_MAX];
	size_t n = 0;
	int best = 0;

	for (size_t i = 0; i < q->count; i++) {
		const struct master_status *s = &q->masters[i];
		struct request_target to;
		int rank;

		if (s->answer == NULL) {
			value_set(c->a, value_at(members, i), "listens",
				  value_bool(is_listening(s->address, c->masters.api_port)));
			continue;
		}
		TRY(masters_target(&c->masters, MASTERS_REST, s->address, &to));
		to.timeout_ms = ANSWER_MS;
		rank = rank_master(q, i);
		if (rank > best)
			c->api = to;
		best = max(best, rank);
		jobs[2 * n] = (struct request_job){ to, "GET", "/metrics", .wants_text = true };
		jobs[2 * n + 1] = (struct request_job){ to, "GET", CLUSTER_SETTINGS_PATH };
		asked[n++] = value_at(members, i);
	}
	request_api_all(jobs, 2 * n, c->a);
	for (size_t i = 0; i < n; i++) {
		struct value *state = &jobs[2 * i + 1].reply;

		json_numbers(state);
		value_set(c->a, asked[i], "metrics",
			  allowed_metrics(c->a, value_bytes(&jobs[2 * i].reply)));
		value_set(c->a, asked[i], "settings",
			  allowed_settings(c->a, value_get(state, "settings")));
		value_take(c->a, asked[i], value_get(state, "report"), "problems");
		value_take(c->a, asked[i], value_get(state, "report"), "pending");
		value_take(c->a, asked[i], value_get(state, "agents"), "notes");
		err_free(jobs[2 * i].error);
		err_free(jobs[2 * i + 1].error);
	}
	return NULL;
}

struct err *collect_masters(struct collection *c)
{
	scoped_query q = { 0 };
	struct agent_rows agents;
	struct value status;

	TRY(reach_masters(c, &q));
	agents = query_agents(c->a, &c->masters, &q);
	status = status_describe(c->a, &q, &agents);
	status = value_copy_deep(c->a, &status);
	TRY(ask_members(c, &q, value_get(&status, "members")));
	value_set(c->a, &c->facts, "status", status);
	status_add_facts(c->a, &c->masters, &q, &c->facts);
	return c->masters.pki != NULL && query_has_leader(&q) ? try_virtual_ip(c) : NULL;
}
