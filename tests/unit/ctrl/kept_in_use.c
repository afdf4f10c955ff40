/* SPDX-License-Identifier: Apache-2.0 */
/* The data of a deleted claim, when another volume or a pod begins to use it. */
#include "ctrl/volume/kept/kept.h"
#include "ctrl/volume/local_path/local_path.h"
#include "tests/unit/ctrl/world.h"

#define HISTORY_MS   60000
#define OTHER        "{'apiVersion':'v1','metadata':{'name':'other'"
#define VOLUME(path) OTHER "},'kind':'PersistentVolume','spec':{'local':{'path':'" path "'}}}"
#define POD(path, phase)                                                                           \
	OTHER ",'namespace':'n'},'kind':'Pod','status':{'phase':'" phase "'},"                     \
	      "'spec':{'volumes':[{'hostPath':{'path':'" path "'}}]}}"

enum moment { WITHOUT_HISTORY, WHILE_KEPT, WHILE_PURGE_WAITS };

static void put_node(struct world *w, const char *ready)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'Node','metadata':{'name':'a'},"
		  "'status':{'conditions':[{'type':'Ready','status':'%s'}]}}",
		  ready);
}

/* The other object appears at that moment, and goes long afterwards. */
static bool is_erased(enum moment moment, const char *resource, const char *ns, const char *object)
{
	static const char request[] = "localVolumes/remove?";
	struct world w;
	bool erased;

	world_init(&w);
	w.settings.history_ms = moment == WITHOUT_HISTORY ? 0 : HISTORY_MS;
	w.periods.node_grace_ms = UINT64_C(100) * HISTORY_MS;
	w.client.node_answer = "{}";
	put_node(&w, "False");
	world_open_manager(&w, 0);
	world_lead(&w, 0);
	world_put(&w, "{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'v',"
		      "'annotations':{'" PROVISIONED_BY "':'" LOCAL_PATH_PROVISIONED_BY "',"
		      "'" LOCAL_PATH_NODE_NOTE "':'a'}},'spec':{'hostPath':{'path':'/data/v'},"
		      "'persistentVolumeReclaimPolicy':'Delete',"
		      "'claimRef':{'namespace':'n','name':'c','uid':'old'}}}");
	world_run(&w, moment == WHILE_PURGE_WAITS ? 2 * HISTORY_MS : 1000);
	world_put(&w, "%s", object);
	world_run(&w, 1000);
	put_node(&w, "True");
	world_run(&w, HISTORY_MS);
	fake_client_remove(&w.client, resource, ns, "other");
	world_run(&w, HISTORY_MS + 1000);
	erased = memmem(w.client.transcript.data, w.client.transcript.len, request,
			strlen(request)) != NULL;
	world_deinit(&w);
	return erased;
}

TEST(kept_in_use, data_outlasts_whatever_has_named_it)
{
	for (enum moment m = WITHOUT_HISTORY; m <= WHILE_PURGE_WAITS; m++) {
		CHECK(!is_erased(m, "persistentvolumes", "", VOLUME("/data/v")));
		CHECK(is_erased(m, "persistentvolumes", "", VOLUME("/data/v2")));
		CHECK(!is_erased(m, "pods", "n", POD("/data/v/db", "Pending")));
		CHECK(is_erased(m, "pods", "n", POD("/data/v", "Succeeded")));
		CHECK(is_erased(m, "pods", "n", POD("/data", "Pending")));
	}
}
