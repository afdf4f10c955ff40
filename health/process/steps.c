/* SPDX-License-Identifier: Apache-2.0 */
/* step: the table of steps, and findings as values. [fields: unchecked] */
#include "health/process/steps.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "base/array.h"
#include "base/stable_hash.h"
#include "daemon/client/terminal.h"
#include "health/examine/plan.h"

#define CUSTOM_PAGE 100
#define DAY_MS      86400000

/* ---- findings ---- */

/* A finding is a list of these, followed by its texts. */
enum { ITEM_CHECK, ITEM_LEVEL, ITEM_QUOTES, ITEM_IS_EFFECT, ITEM_PEERS, ITEM_TEXTS };

static struct value list_findings(struct arena *a, const struct value *facts)
{
	const struct findings found = health_judge(a, facts);
	struct value list = value_list();

	for (size_t i = 0; i < found.count; i++) {
		struct finding f = found.items[i];
		const char **const texts[] = { FINDING_TEXTS(f) };
		struct value *item = value_append(a, &list, value_list());

		value_append(a, item, value_int(f.check));
		value_append(a, item, value_int(f.level));
		value_append(a, item, value_int(f.quotes));
		value_append(a, item, value_bool(f.is_effect));
		value_append(a, item, f.peers);
		for (size_t k = 0; k < ARRAY_SIZE(texts); k++)
			value_append(a, item, value_str(*texts[k]));
	}
	return list;
}

bool judgement_read_findings(struct arena *a, const struct value *result, struct findings *ret)
{
	struct findings found = { 0 };

	VALUE_FOR(item, result) {
		const uint64_t check = (uint64_t)value_integer(value_at(item, ITEM_CHECK)),
			       level = (uint64_t)value_integer(value_at(item, ITEM_LEVEL)),
			       quotes = (uint64_t)value_integer(value_at(item, ITEM_QUOTES));
		struct finding f = { (enum check_id)check, (enum finding_level)level };
		const char **const texts[] = { FINDING_TEXTS(f) };

		if (value_item_count(item) != ITEM_TEXTS + ARRAY_SIZE(texts) || check >= CHECKS ||
		    level > FINDING_SKIPPED || quotes > QUOTES_CLUSTER)
			return false;
		f.quotes = (enum quotes)quotes;
		f.is_effect = value_true(value_item(item, ITEM_IS_EFFECT));
		f.peers = *value_item(item, ITEM_PEERS);
		for (size_t k = 0; k < ARRAY_SIZE(texts); k++)
			*texts[k] = value_cstr(a, value_item(item, ITEM_TEXTS + k));
		ARENA_GROW_BY_COUNT(a, found.items, found.count);
		found.items[found.count++] = f;
	}
	*ret = found;
	return result->type == VALUE_LIST;
}

/* ---- plans ---- */

static struct value plan_probes(struct arena *a, const struct value *facts)
{
	return health_plan_probes(a, facts,
				  (enum health_depth)value_integer(value_get(facts, "depth")));
}

/* Whole objects may be large, so these lists are shorter than those of their metadata. */
static struct value plan_custom_lists(struct arena *a, const struct value *facts)
{
	struct value requests = value_list();

	VALUE_FOR(list, value_get(facts, "customLists")) {
		const char *path = value_get_cstr(a, list, "path");

		value_set_str(a, value_append(a, &requests, value_copy(a, list)), "path",
			      arena_printf(a, "%.*s?limit=%d", (int)strcspn(path, "?"), path,
					   CUSTOM_PAGE));
	}
	return requests;
}

static struct value plan_traffic(struct arena *a, const struct value *facts)
{
	static const char *const resources[] = { "ingresses", "httproutes" };
	struct value requests = value_list();

	for (size_t i = 0; i < ARRAY_SIZE(resources); i++)
		if (!value_empty(value_get(value_get(facts, "objects"), resources[i])))
			value_append(a, &requests,
				     OBJECT_OF(a, { "resource", value_str(resources[i]) },
					       { "path", value_str(arena_printf(
								 a, "/ui/traffic?resource=%s",
								 resources[i])) }));
	return requests;
}

/* Only of Secrets that are not known yet. */
static struct value plan_secret_requests(struct arena *a, const struct value *facts)
{
	const struct value names = health_plan_secrets(a, facts);
	struct value requests = value_list();

	VALUE_FOR(item, &names) {
		char *name = value_cstr(a, item);
		const char *ns = strsep(&name, "/");
		const char *path = arena_printf(a, "/api/v1/namespaces/%s/secrets/%s", ns, name);

		if (value_get_key(value_get(facts, "secrets"), value_bytes(item)) == NULL)
			value_append(a, &requests,
				     OBJECT_OF(a, { "path", value_str(path) }, { "name", *item }));
	}
	return requests;
}

/* Changes with the objects on which connections to Services depend, and once a day. */
static struct value digest_services(struct arena *a, const struct value *facts)
{
	static const char *const lists[] = { "services", "endpointslices", "ingresses",
					     "networkpolicies" };
	const int64_t now_ms = value_integer(value_get(facts, "nowMs"));
	const char *settled =
		arena_time_text(a, now_ms - value_integer(value_get(facts, "graceMs")));
	uint64_t digest = (uint64_t)(now_ms / DAY_MS);

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		VALUE_FOR(object, value_get(value_get(facts, "objects"), lists[i])) {
			scoped_buf json = { 0 };

			json_write(&json, object);
			/* A new object is not judged yet, so it needs another probe. */
			if (strcmp(value_cstr(a, value_path(object, "metadata.creationTimestamp")),
				   settled) <= 0)
				digest ^= stable_hash(buf_bytes(&json));
		}
	return value_int((int64_t)digest);
}

/* The first object of each namespace, then the second, and so on. */
static void interleave_namespaces(struct arena *a, struct value *list)
{
	struct value counts = value_object(), turns = value_list();

	VALUE_FOR(object, list) {
		const struct bytes ns = metadata_namespace_bytes(object);
		const int64_t turn = value_integer(value_get_key(&counts, ns));

		value_set_key(a, &counts, ns, value_int(turn + 1));
		if (turn == turns.len)
			value_append(a, &turns, value_list());
		value_append(a, value_item(&turns, (size_t)turn), *object);
	}
	*list = value_list();
	VALUE_FOR(turn, &turns)
		VALUE_FOR(object, turn)
			value_append(a, list, *object);
}

struct value judgement_step(struct arena *a, enum judgement_step step, struct value *facts)
{
	static const struct {
		struct value (*run)(struct arena *a, const struct value *facts);
		const char *shared; /* A list of which only the first objects get a request. */
	} steps[JUDGEMENT_STEPS] = {
		[JUDGEMENT_FINDINGS] = { list_findings },
		[JUDGEMENT_PROBES] = { plan_probes, "objects.services" },
		[JUDGEMENT_TRIALS] = { health_plan_trials },
		[JUDGEMENT_DELETIONS] = { health_plan_deletions },
		[JUDGEMENT_SPLIT_LISTS] = { health_plan_split_lists },
		[JUDGEMENT_CUSTOM_LISTS] = { plan_custom_lists },
		[JUDGEMENT_LOGS] = { health_plan_logs, "objects.pods" },
		[JUDGEMENT_SECRET_READS] = { plan_secret_requests },
		[JUDGEMENT_TRAFFIC] = { plan_traffic },
		[JUDGEMENT_DIGEST] = { digest_services },
	};
	struct value *shared =
		steps[step].shared != NULL ? value_path(facts, steps[step].shared) : NULL;

	if (shared != NULL)
		interleave_namespaces(a, shared);
	return steps[step].run(a, facts);
}
