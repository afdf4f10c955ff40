/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: runs a task on a node. [fields: unchecked]
 *
 *   grant access at the stores, post the task -> again until it has ended -> revoke
 *
 * A store is a node, or for the bucket this master. It forgets a grant that is not repeated, so one that cannot be revoked ends by itself.
 */
#include "api/machinery/codec/json.h"
#include "base/ip.h"
#include "base/url.h"
#include "ctrl/volume/backup/backups.h"
#include "ctrl/volume/provisioner.h"

#define POLL_MS     500
#define POLL_MS_MAX 10000
#define BLOCKED_MS  (5 * 60 * 1000)

/* Monotonic times; 0 = none. */
struct task_memory {
	uint64_t begun_ms, blocked_ms;
};

static void poll_later(struct reconcile *rc)
{
	struct task_memory *m = reconcile_memory(rc, struct task_memory);

	m->begun_ms = m->begun_ms ?: rc->monotonic_ms;
	plan_again(rc->plan,
		   min(POLL_MS + (rc->monotonic_ms - m->begun_ms) / 20, (uint64_t)POLL_MS_MAX));
}

bool backup_task_fail(struct backup_repository *r, const char *why, struct value *ret)
{
	/* The count of the retention goes on. */
	*reconcile_memory(r->rc, struct task_memory) = (struct task_memory){ 0 };
	*ret = value_object();
	value_set_str(r->rc->arena, ret, "state", "failed");
	value_set_str(r->rc->arena, ret, "message", why);
	return true;
}

bool backup_task_wait(struct backup_repository *r, const char *why, struct value *ret)
{
	struct task_memory *m = reconcile_memory(r->rc, struct task_memory);

	m->blocked_ms = m->blocked_ms ?: r->rc->monotonic_ms;
	if (r->rc->monotonic_ms - m->blocked_ms >= BLOCKED_MS)
		return backup_task_fail(r, why, ret);
	poll_later(r->rc);
	return false;
}

/*
 * An agent of an earlier release needs the credentials of the bucket. Any node can claim to be one, so they
 * go only with a repository of that release, and only until the node that reads its volume is upgraded.
 */
bool backup_task_can_run_on(const struct backup_repository *r, const struct cache_row *node)
{
	return backup_node_knows_stores(node) ||
	       (backup_store_host(r) == NULL && value_get(&r->state, "viaMaster") == NULL);
}

static const char *describe_store(const struct backup_repository *r)
{
	const char *host = backup_store_host(r);

	if (host == NULL)
		return "the bucket";
	return arena_printf(r->rc->arena, "%snode %s",
			    backup_store_name(r) == NULL ? "the directory of " : "", host);
}

void backup_task_add_access(const struct backup_repository *r, struct value *task)
{
	struct arena *a = r->rc->arena;

	value_take(a, task, &r->state, "repository");
	value_set(a, task, "password",
		  value_text(value_bytes(value_path(r->secret, "data.password"))));
	value_set(a, task, "store", value_object());
	value_set_str(a, value_get(task, "store"), "name", describe_store(r));
	value_set_nonempty(a, value_get(task, "store"), "node", backup_store_host(r));
}

/* ---- stores ---- */

struct call {
	struct backup_repository *repository;
	struct reconcile *rc;
	const struct cache_row *node;
	struct value *task;
	enum backup_access access;
	/* The task and its siblings, unless the node gets the credentials of the bucket. */
	struct value *sources[VOLUME_GROUP_MAX];
	size_t count;
};

/* "" for the bucket. */
static const char *name_store(const struct call *c, const struct value *source)
{
	return value_cstr(c->rc->arena, value_path(source, "store.node"));
}

static bool is_store_ready(const struct call *c, const struct value *source)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(c->rc, KIND_NODE), "", name_store(c, source));

	return backup_store_host(c->repository) == NULL || (row != NULL && row->ready);
}

static void list_sources(struct call *c)
{
	const struct value *action = value_get(c->task, "action"),
			   *siblings = value_get(c->task, "siblings");

	if (value_is(action, "erase"))
		value_remove(c->task, "password");
	if (!backup_node_knows_stores(c->node))
		return;
	c->access = value_is(action, "backup")  ? BACKUP_APPEND
		    : value_is(action, "prune") ? BACKUP_PRUNE
		    : value_is(action, "erase") ? BACKUP_ERASE
						: BACKUP_READ;
	c->sources[c->count++] = c->task;
	for (size_t i = 0; i < value_item_count(siblings) && c->count < VOLUME_GROUP_MAX; i++)
		c->sources[c->count++] = value_item(siblings, i);
}

/* A node that is to hold the restored data learns nothing from the password that it would not see.
 * The host of a directory may be the only node. */
static bool would_disclose_password(const struct call *c)
{
	if (c->access == BACKUP_ERASE || backup_store_name(c->repository) == NULL)
		return false;
	for (size_t i = 0; i < c->count; i++)
		if (strcmp(name_store(c, c->sources[i]), c->node->name) == 0)
			return !value_is(value_get(c->task, "action"), "restore");
	return false;
}

/* "" if it has none. Nodes report their own, which must not lead to a loopback or link-local one. */
static const char *find_node_address(const struct call *c, const struct value *source)
{
	const struct value *node = provisioner_read(c->rc, KIND_NODE, "", name_store(c, source));
	const int64_t port =
		value_integer(value_path(node, "status.daemonEndpoints.kubeletEndpoint.Port"));
	struct arena *a = c->rc->arena;
	struct ip ip;

	VALUE_FOR(item, value_path(node, "status.addresses")) {
		const char *host;

		if (!value_is(value_get(item, "type"), "InternalIP") ||
		    !ip_parse(value_get_bytes(item, "address"), &ip) || !ip_is_global_unicast(&ip))
			continue;
		host = arena_ip_text(a, &ip);
		return arena_printf(a, "%s:%lld",
				    strchr(host, ':') != NULL ? arena_printf(a, "[%s]", host)
							      : host,
				    (long long)port);
	}
	return "";
}

/* The user tells the client from an earlier machine of its name, which still has a certificate. */
static const char *make_url(const struct call *c, const struct value *source)
{
	struct arena *a = c->rc->arena;
	const char *address =
		backup_store_host(c->repository) != NULL
			? find_node_address(c, source)
			: arena_text(
				  a,
				  url_split(BYTES_STR(c->repository->target.master_url)).authority);

	if (address[0] == '\0')
		return "";
	return arena_printf(a, "https://%s@%s/" BACKUP_STORE_PATH "/" BACKUP_STORE_VOLUMES "/%s/",
			    c->node->uid, address, value_get_cstr(a, source, "repository"));
}

static struct plan_op *post_grant(const struct call *c, const char *store, struct value *grant)
{
	const struct backup_repository *r = c->repository;
	const bool is_bucket = backup_store_host(r) == NULL;
	struct plan_op *op =
		plan_node_call(c->rc->plan, is_bucket ? "own" : store, BACKUP_GRANT_PATH, "");

	if (is_bucket)
		op->target.resource = BACKUP_GRANT_RESOURCE;
	if (backup_store_name(r) == NULL)
		value_set_str(c->rc->arena, grant, "target",
			      is_bucket ? r->target.bucket : r->target.directory);
	op->body = BYTES_STR(arena_json_text(c->rc->arena, grant));
	return op;
}

/* The task can do without a sibling, and without a revocation. */
static void send_grants(const struct call *c, enum backup_access access)
{
	struct arena *a = c->rc->arena;

	for (size_t i = 0; i < c->count; i++) {
		struct value grant = value_object();
		struct plan_op *op;

		if (!is_store_ready(c, c->sources[i]))
			continue;
		value_take(a, &grant, c->sources[i], "repository");
		value_set_str(a, &grant, "task", value_get_cstr(a, c->task, "id"));
		value_set_str(a, &grant, "node", c->node->name);
		value_set_str(a, &grant, "uid", c->node->uid);
		value_set_str(a, &grant, "access", backup_access_names[access]);
		op = post_grant(c, name_store(c, c->sources[i]), &grant);
		op->tag = value_get_cstr(a, &grant, "repository");
		op->alone = i > 0 || access == BACKUP_NO_ACCESS;
	}
}

static const struct plan_op *find_grant(const struct call *c, const struct value *source)
{
	return plan_result(c->rc->results, value_get_cstr(c->rc->arena, source, "repository"));
}

/* restic would try again for minutes. */
static bool fails_for_room(const struct call *c, struct value *ret)
{
	struct arena *a = c->rc->arena;

	for (size_t i = 0; i < c->count; i++) {
		const struct plan_op *grant = find_grant(c, c->sources[i]);
		const struct value answer =
			volume_document_parse(a, grant != NULL ? grant->answer : BYTES_STR(""));

		if (!value_true(value_get(&answer, "full")))
			continue;
		backup_task_fail(
			c->repository,
			arena_printf(a, "%s has no room for the backups",
				     value_cstr(a, value_path(c->sources[i], "store.name"))),
			ret);
		value_set_str(a, ret, "full", value_get_cstr(a, c->sources[i], "repository"));
		return true;
	}
	return false;
}

static bool wait_for_store(const struct call *c, const char *why, struct value *ret)
{
	struct arena *a = c->rc->arena;

	if (!backup_task_wait(c->repository,
			      arena_printf(a, "%s, which stores the backups, %.1000s",
					   describe_store(c->repository), why),
			      ret))
		return false;
	value_set(a, ret, "unreachable", value_bool(true));
	return true;
}

/* ---- the task ---- */

static void send_task(const struct call *c)
{
	struct arena *a = c->rc->arena;
	struct plan_op *op;

	send_grants(c, c->access);
	for (size_t i = 0; i < c->count; i++)
		value_set_str(a, value_get(c->sources[i], "store"), "url",
			      make_url(c, c->sources[i]));
	if (c->count == 0)
		value_set_str(a, c->task, "bucket", c->repository->target.bucket);
	op = plan_node_call(c->rc->plan, arena_strdup(a, c->node->name), VOLUME_TASK_PATH, "");
	op->body = BYTES_STR(arena_json_text(a, c->task));
	op->tag = value_get_cstr(a, c->task, "id");
	c->rc->plan->rerun = true;
}

static bool read_answer(const struct call *c, const struct plan_op *sent, struct value *ret)
{
	struct reconcile *rc = c->rc;
	struct arena *a = rc->arena;
	const struct value *state;
	const char *message;

	*ret = volume_document_parse(a, sent->answer);
	value_remove(ret, "full");
	message = sent->code == ERR_NOT_FOUND ? "its agent is too old for backups of volumes"
		  : sent->code != ERR_OK      ? sent->message
					      : value_get_cstr(a, ret, "message");
	if (message[0] != '\0' || !value_is(value_get(ret, "state"), "done"))
		message = arena_printf(a, "node %s: %.1000s", c->node->name, message);
	value_set_str(a, ret, "message", message);
	state = value_get(ret, "state");
	if (!value_is(state, "done") && fails_for_room(c, ret))
		return true;
	if (value_is(state, "done") || value_is(state, "failed")) {
		*reconcile_memory(rc, struct task_memory) = (struct task_memory){ 0 };
		return true;
	}
	if (!value_is(state, "running") && !value_is(state, "queued"))
		return backup_task_wait(c->repository, message, ret);
	reconcile_memory(rc, struct task_memory)->blocked_ms = 0;
	poll_later(rc);
	return false;
}

static bool is_directory_without_node(const struct backup_repository *r)
{
	return value_get(&r->state, "directory") != NULL &&
	       cache_get(reconcile_kind(r->rc, KIND_NODE), "", backup_store_host(r)) == NULL;
}

bool backup_task_poll(struct backup_repository *r, const char *node, struct value task,
		      struct value *ret)
{
	struct reconcile *rc = r->rc;
	struct arena *a = rc->arena;
	const struct plan_op *sent = plan_result(rc->results, value_get_cstr(a, &task, "id"));
	struct call c = { r, rc, cache_get(reconcile_kind(rc, KIND_NODE), "", node), &task };

	/* A restore would wait for this task, just after the loss of that machine. */
	if (c.node == NULL && node[0] != '\0')
		return backup_task_fail(r, arena_printf(a, "node %s has left the cluster", node),
					ret);
	if (c.node == NULL || !c.node->ready)
		return backup_task_wait(r, arena_printf(a, "node %s is not ready", node), ret);
	backup_task_add_access(r, &task);
	list_sources(&c);
	if (would_disclose_password(&c))
		return backup_task_fail(r, arena_printf(a, "node %s stores the backups", node),
					ret);
	if (!backup_task_can_run_on(r, c.node))
		return backup_task_fail(r, arena_printf(a, "node %s is not upgraded yet", node),
					ret);
	if (c.count > 0 && backup_store_host(r) == NULL &&
	    value_is(value_get(&r->state, "node"), node))
		value_set(a, &r->state, "viaMaster", value_bool(true));
	if (backup_store_is_gone(r))
		return backup_task_fail(
			r,
			arena_printf(a, "node %s, which stores the backups, has left the cluster",
				     backup_store_name(r)),
			ret);
	if (is_directory_without_node(r))
		return backup_task_fail(
			r,
			arena_printf(a,
				     "node %s, which has the directory, has left the cluster: see "
				     "'tripod backup configure --directory'",
				     backup_store_host(r)),
			ret);
	if (!is_store_ready(&c, &task))
		return wait_for_store(&c, "is not ready", ret);
	if (sent == NULL) {
		send_task(&c);
		return false;
	}
	if (!sent->done)
		return wait_for_store(&c, "does not answer", ret);
	if (!read_answer(&c, sent, ret))
		return false;
	send_grants(&c, BACKUP_NO_ACCESS);
	return true;
}
