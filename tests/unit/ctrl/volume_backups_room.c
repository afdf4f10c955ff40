/* SPDX-License-Identifier: Apache-2.0 */
/* Stored backups that give way to the pods of their node. [fields: unchecked] */
#include "tests/unit/ctrl/volume_backups.h"

#define READY(status) "'conditions':[{'type':'Ready','status':'" status "'}]"

static void put_node(struct cluster *c, const char *name, bool is_ready, const char *request)
{
	world_put(&c->w,
		  "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%s','labels':{'tripod.io/"
		  "replicated-volumes':'true'},'annotations':{"
		  "'" BACKUP_STORE_ROOM_NOTE "':'%s','" BACKUP_STORE_FREE_NOTE "':'0'}},'status':{"
		  "'addresses':[{'type':'InternalIP','address':'127.0.0.1'}],'daemonEndpoints':{'"
		  "kubeletEndpoint':{'Port':10250}}," READY("%s") "}}",
		  name, request, is_ready ? "True" : "False");
}

static void put_repository(struct cluster *c, const char *claim, const char *epoch,
			   const char *store, int day, const char *restore)
{
	world_put(&c->w,
		  "{'apiVersion':'v1','kind':'Secret','type':'" VOLUME_REPOSITORY_TYPE "',"
		  "'metadata':{'name':'%s','namespace':'kube-system','annotations':{"
		  "'" VOLUME_RESTORE_NOTE "':'%s','" VOLUME_REPOSITORY_NOTE "':'{"
		  "\\\"repository\\\":\\\"%s%s\\\",\\\"uid\\\":\\\"%s\\\",\\\"store\\\":\\\"%s\\\","
		  "\\\"backups\\\":[{\\\"id\\\":\\\"1\\\",\\\"time\\\":\\\"2026-01-0%dT00:00:"
		  "00Z\\\"}]}'}}}",
		  backup_repository_name(&c->w.arena, claim, epoch), restore, claim, store, claim,
		  store, day);
}

static void put_user(struct cluster *c, const char *claim, const char *node)
{
	world_put(&c->w,
		  "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'%s','namespace':'n','uid':'"
		  "pod-%s'},"
		  "'spec':{'nodeName':'%s','volumes':[{'name':'v','persistentVolumeClaim':{"
		  "'claimName':'%s'}}]},'status':{'phase':'Running'," READY("True") "}}",
		  claim, claim, node, claim);
}

static void put_copies(struct cluster *c, const char *claim, const char *first, const char *second)
{
	world_put(&c->w,
		  "{'apiVersion':'tripod.io/v1','kind':'ReplicatedVolume','metadata':{'name':'%s'},"
		  "'spec':{'bytes':1,'copies':2},'status':{'epoch':1,'copies':["
		  "{'node':'%s','state':'Current','bytes':1},{'node':'%s','state':'Current','bytes'"
		  ":1}]}}",
		  claim, first, second);
}

/*
 * The letter says what is known of the claim's data. l: a pod uses it; r: it has two copies; o: a pod uses
 * it, and a newer backup is elsewhere; i: it is idle; d, x: the node of its pod or those of its copies are
 * down; g: the claim is gone; s: it is being restored. Node b stores a backup of each.
 */
static void put_claim_of(struct cluster *c, const char *name)
{
	const char kind = name[0];

	if (kind != 'g') {
		world_put(&c->w,
			  "{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'%s'},"
			  "'spec':{'claimRef':{'namespace':'n','name':'%s','uid':'%s'}}}",
			  name, name, name);
		world_put(
			&c->w,
			"{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'%s',"
			"'namespace':'n','uid':'%s'},'spec':{'volumeName':'%s'},"
			"'status':{'phase':'Bound'}}",
			name, name, name);
	}
	if (strchr("lodgs", kind) != NULL)
		put_user(c, name, kind == 'd' ? "down" : "a");
	if (kind == 'r' || kind == 'x')
		put_copies(c, name, kind == 'r' ? "a" : "down", kind == 'r' ? "c" : "gone");
	put_repository(c, name, "e1", "b", 1,
		       kind == 's' ? "{\\\"action\\\":\\\"restore\\\",\\\"pod\\\":\\\"pod-s1\\\"}"
				   : "{}");
	if (kind == 'o')
		put_repository(c, name, "e1n1", "c", 2, "{}");
}

static bool has_backups(struct cluster *c, const char *claim)
{
	struct arena *a = &c->w.arena;
	const struct value state =
		volume_document_get(a,
				    fake_client_get(&c->w.client, a, "secrets", "kube-system",
						    backup_repository_name(a, claim, "e1")),
				    VOLUME_REPOSITORY_NOTE);

	return value_get(&state, "backups") != NULL;
}

TEST(volume_backups, give_way_only_while_their_claim_has_its_data)
{
	/* Each claim has a letter, and the hundreds of bytes that its backups take. */
	static const struct {
		const char *asker, *claims;
		int lacking;
		const char *erased;
	} cases[] = {
		{ "b", "l1", 100, "l1" },       { "b", "i1 d1 x1 g1 s1", 100, "" },
		{ "b", "l1 r1 o1", 100, "o1" }, { "b", "l1 r1 o1", 200, "r1o1" },
		{ "b", "l1 l5 l2", 300, "l5" }, { "b", "l5 o1", 300, "l5" },
		{ "b", "l1 i9", 900, "l1" },    { "b", "l1", 90000, "" },
		{ "c", "l1", 100, "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *sizes = "", *erased = "";
		struct cluster c = { .signer.read_backup_target = read_target };
		struct arena *a = &c.w.arena;

		world_init(&c.w);
		set_epoch(&c, "e1", 1, false);
		for (const char *n = "abc"; *n != '\0'; n++)
			put_node(&c, arena_strndup(a, n, 1), true, "");
		put_node(&c, "down", false, "");
		for (char *rest = arena_strdup(a, cases[i].claims); rest != NULL;) {
			const char *name = strsep(&rest, " ");

			put_claim_of(&c, name);
			sizes = arena_printf(a, "%s\\\"%sb\\\":%s00%s", sizes, name, name + 1,
					     rest != NULL ? "," : "");
		}
		open_manager(&c);
		run(&c, 1000, "{\"state\":\"running\"}");
		put_node(&c, cases[i].asker, true,
			 arena_printf(
				 a, "{\\\"lacking\\\":%d,\\\"urgent\\\":true,\\\"volumes\\\":{%s}}",
				 cases[i].lacking, sizes));
		run(&c, 6000, "{\"state\":\"running\"}");
		for (char *rest = arena_strdup(a, cases[i].claims); rest != NULL;) {
			const char *name = strsep(&rest, " ");

			erased = arena_printf(a, "%s%s", erased, has_backups(&c, name) ? "" : name);
		}
		CHECK_STR(erased, cases[i].erased);
		world_deinit(&c.w);
	}
}
