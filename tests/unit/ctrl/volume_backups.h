/* SPDX-License-Identifier: Apache-2.0 */
/* A cluster with one claim and its pod, for the tests of backups. [fields: unchecked] */
#ifndef TESTS_UNIT_CTRL_VOLUME_BACKUPS_H
#define TESTS_UNIT_CTRL_VOLUME_BACKUPS_H

#include "api/machinery/codec/json.h"
#include "ctrl/volume/backup/backups.h"
#include "tests/unit/ctrl/rights.h"
#include "tests/unit/ctrl/world.h"

#define MINUTE         UINT64_C(60000)
#define CLAIMS         "persistentvolumeclaims"
#define OFTEN          "'tripod.io/backup':'10m','tripod.io/backup-retain':'30m'"
#define DONE(id, more) "{\"state\":\"done\",\"id\":\"" id "\"" more "}"

/* Instead of an answer: each backup succeeds with its siblings, and has the number of its task. */
static const char AGENT[] = "";

struct cluster {
	struct world w;
	struct signer signer;
	struct backup_target target;
	bool sees_prunes;   /* Otherwise they succeed, and count as no task. */
	struct value task;  /* The last one that was sent to a node. */
	struct value tasks; /* The IDs that AGENT has seen. */
	struct value
		calls; /* The different ones of the last run, as "ACTION@NODE" or "ACCESS>NODE". */
};

static inline struct err *read_target(const struct signer *s, const struct value *secret,
				      struct arena *a, struct backup_target *ret)
{
	*ret = container_of(s, struct cluster, signer)->target;
	return NULL;
}

static inline struct client *client_for(void *data, const char *account)
{
	return rights_client(data, account);
}

static inline const char *answer_as_agent(struct cluster *c)
{
	struct arena *a = &c->w.arena;
	const char *id = value_get_cstr(a, &c->task, "id");
	int number;

	if (value_get(&c->tasks, id) == NULL)
		value_set(a, &c->tasks, id, value_int(c->tasks.len + 1));
	number = (int)value_integer(value_get(&c->tasks, id));
	return arena_printf(a, DONE("%d", ",\"siblings\":[" DONE("%d", "") "]"), number, number);
}

static inline void note_call(struct cluster *c, const struct client_call *call)
{
	struct arena *a = &c->w.arena;
	const struct value body = volume_document_parse(a, call->body);
	const char *text = value_get(&body, "access") != NULL
				   ? arena_printf(a, "%s>%s", value_get_cstr(a, &body, "access"),
						  call->target.name)
				   : arena_printf(a, "%s@%s", value_get_cstr(a, &body, "action"),
						  call->target.name);

	if (value_get(&body, "bucket") != NULL)
		text = arena_printf(a, "%s+credentials", text);
	if (value_is(value_get(&body, "target"), c->target.bucket))
		CHECK_STR(call->target.resource, BACKUP_GRANT_RESOURCE);
	if (value_is(value_path(&body, "store.node"), call->target.name) &&
	    c->target.directory == NULL && !value_is(value_get(&body, "action"), "restore"))
		CHECK(value_get(&body, "password") == NULL);
	if (c->calls.type == VALUE_LIST && !value_list_has(&c->calls, BYTES_STR(text)))
		value_append(a, &c->calls, value_str(text));
}

static inline void answer_task(struct cluster *c, const struct client_call *call,
			       const char *answer)
{
	struct arena *a = &c->w.arena;
	const struct value task = volume_document_parse(a, BYTES_STR(arena_text(a, call->body)));

	if (!c->sees_prunes && value_is(value_get(&task, "action"), "prune")) {
		c->w.client.node_answer = DONE("", "");
		return;
	}
	c->task = task;
	c->w.client.node_answer = answer == AGENT ? answer_as_agent(c) : answer;
}

/* False: nothing happens before that time. */
static inline bool step(struct cluster *c, uint64_t until_ms, const char *answer)
{
	const struct client_call *next =
		container_of(c->w.client.calls.next, struct client_call, link);

	if (&next->link != &c->w.client.calls &&
	    strcmp(next->target.subresource ?: "", "proxy") == 0) {
		note_call(c, next);
		c->w.client.node_answer =
			strcmp(next->target.resource, BACKUP_GRANT_RESOURCE) == 0 ? "{}" : answer;
	}
	if (&next->link != &c->w.client.calls &&
	    strcmp(next->target.path ?: "", VOLUME_TASK_PATH) == 0)
		answer_task(c, next, answer);
	return fake_client_step(&c->w.client) || fake_clock_step(&c->w.clock, until_ms);
}

/* Returns the action of the last task in that time, or "". */
static inline const char *run(struct cluster *c, uint64_t ms, const char *answer)
{
	const uint64_t until_ms = c->w.clock.now_ms + ms;

	c->w.client.node_answer = answer;
	c->task = value_object();
	c->calls = value_list();
	while (step(c, until_ms, answer))
		continue;
	return value_get_cstr(&c->w.arena, &c->task, "action");
}

static inline void set_epoch(struct cluster *c, const char *epoch, uint32_t lineage, bool is_copy)
{
	c->target = (struct backup_target){ "bucket", NULL,
					    epoch,    lineage,
					    is_copy,  epoch,
					    "secret", .master_url = "https://10.0.0.1:6443" };
	world_put(&c->w,
		  "{'apiVersion':'v1','kind':'Secret','metadata':{'name':'tripod-backup',"
		  "'namespace':'kube-system','labels':{'epoch':'%s'}}}",
		  epoch);
}

static inline void put_pod(struct cluster *c)
{
	world_put(&c->w, "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p','namespace':'n','"
			 "uid':'pod'},"
			 "'spec':{'nodeName':'a','volumes':[{'name':'v','persistentVolumeClaim':{'"
			 "claimName':'c'}}]},"
			 "'status':{'phase':'Running'}}");
}

static inline void put_claim(struct cluster *c, const char *uid, const char *annotations)
{
	world_put(&c->w,
		  "{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'%s'},"
		  "'spec':{'claimRef':{'namespace':'n','name':'c','uid':'%s'}}}",
		  uid, uid);
	world_put(&c->w,
		  "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{"
		  "'name':'c','namespace':'n','uid':'%s','annotations':{%s}},"
		  "'spec':{'storageClassName':'s','volumeName':'%s'}}",
		  uid, annotations, uid);
}

static inline void open_manager(struct cluster *c)
{
	struct world *w = &c->w;

	w->managers[0] =
		manager_open(&(struct manager_config){ .client = &w->client.client,
						       .client_for = client_for,
						       .data = &w->client.client,
						       .clock = &w->clock.clock,
						       .identity = "m",
						       .signer = &c->signer,
						       .periods.node_grace_ms = 100000 * MINUTE });
	world_lead(w, 0);
}

/* The class protects no daily backups. */
static inline void start(struct cluster *c, const char *of_claim, const char *of_class)
{
	struct world *w = &c->w;

	world_init(w);
	c->signer = (struct signer){ .read_backup_target = read_target };
	set_epoch(c, "e1", 1, false);
	world_put(w, "{'apiVersion':'v1','kind':'Node','metadata':{'name':'a',"
		     "'annotations':{'" BACKUP_STORE_FREE_NOTE "':'0'}},"
		     "'status':{'conditions':[{'type':'Ready','status':'True'}]}}");
	world_put(w,
		  "{'apiVersion':'storage.k8s.io/"
		  "v1','kind':'StorageClass','metadata':{'name':'s','annotations':{%s%s%s}}}",
		  strstr(of_class, "min-age") == NULL ? "'tripod.io/backup-min-age':'off'" : "",
		  strstr(of_class, "min-age") == NULL && of_class[0] != '\0' ? "," : "", of_class);
	put_claim(c, "u", of_claim);
	put_pod(c);
	c->sees_prunes = false;
	c->tasks = value_object();
	c->calls = value_null();
	open_manager(c);
}

/* Right after `start`: node a and the claim's repository are those of an earlier release. */
static inline void use_earlier_release(struct cluster *c)
{
	world_put(&c->w, "{'apiVersion':'v1','kind':'Node','metadata':{'name':'a'},"
			 "'status':{'conditions':[{'type':'Ready','status':'True'}]}}");
	world_put(&c->w, "{'apiVersion':'v1','kind':'Secret','type':'" VOLUME_REPOSITORY_TYPE "',"
			 "'metadata':{'name':'volume-backup-u-e1','namespace':'kube-system',"
			 "'annotations':{'" VOLUME_REPOSITORY_NOTE "':'{\\'repository\\':\\'e1\\',"
			 "\\'namespace\\':\\'n\\',\\'claim\\':\\'c\\',\\'uid\\':\\'u\\'}'}}}");
}

/* The IDs in the repository of an epoch, or "none". */
static inline const char *list_backups(struct cluster *c, const char *epoch)
{
	struct arena *a = &c->w.arena;
	const struct value *secret = fake_client_get(&c->w.client, a, "secrets", "kube-system",
						     backup_repository_name(a, "u", epoch));
	const struct value state = volume_document_get(a, secret, VOLUME_REPOSITORY_NOTE);
	const char *text = secret == NULL ? "none" : "";

	VALUE_FOR(backup, value_get(&state, "backups"))
		text = arena_printf(a, "%s%s", text, value_get_cstr(a, backup, "id"));
	return text;
}

static inline const struct value *find_in_status(struct cluster *c, const char *path)
{
	struct arena *a = &c->w.arena;
	const struct value status = volume_document_get(
		a, fake_client_get(&c->w.client, a, CLAIMS, "n", "c"), VOLUME_BACKUP_STATUS_NOTE);

	return value_path(&status, path);
}

static inline const char *get_status(struct cluster *c, const char *path)
{
	return value_cstr(&c->w.arena, find_in_status(c, path));
}

static inline const char *get_problem(struct cluster *c)
{
	return get_status(c, "problem");
}

#define HOUR                  (60 * MINUTE)
#define EVERY(interval, keep) "'tripod.io/backup':'" interval "','tripod.io/backup-keep':'" keep "'"
#define REQUEST(text)         "'tripod.io/backup-request':'" text "'"

/* The pod has the claims c and d, with the UIDs u and w. Each has had the backup 0, if any. */
static inline void start_pair(struct cluster *c, const char *of_c, const char *of_d)
{
	start(c, of_c, "");
	world_put(&c->w, "{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'w'},"
			 "'spec':{'claimRef':{'namespace':'n','name':'d','uid':'w'}}}");
	world_put(&c->w,
		  "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{"
		  "'name':'d','namespace':'n','uid':'w','annotations':{%s}},"
		  "'spec':{'storageClassName':'s','volumeName':'w'}}",
		  of_d);
	world_change(&c->w, "pods", "p",
		     "{'spec':{'containers':[{'volumeMounts':[{'name':'v'},{'name':'w'}]}],"
		     "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'c'}},"
		     "{'name':'w','persistentVolumeClaim':{'claimName':'d'}}]}}");
	run(c, 100, "{\"state\":\"running\"}");
	run(c, MINUTE, DONE("0", ",\"siblings\":[" DONE("0", "") "]"));
}

static inline const struct value *get_state(struct cluster *c, const char *uid, const char *path)
{
	struct arena *a = &c->w.arena;
	const struct value *secret = fake_client_get(&c->w.client, a, "secrets", "kube-system",
						     backup_repository_name(a, uid, "e1"));
	const struct value state = volume_document_get(a, secret, VOLUME_REPOSITORY_NOTE);

	return value_path(&state, path);
}

static inline void request_backup(struct cluster *c)
{
	world_change(&c->w, CLAIMS, "c", "{'metadata':{'annotations':{" REQUEST("now") "}}}");
}

#define SOUND   DONE("1", ",\"damage\":\"\"")
#define DAMAGED DONE("1", ",\"damage\":\"bad\"")

#endif
