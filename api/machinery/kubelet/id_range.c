/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: ranges of IDs for pods, by the rules of kubelet's pkg/kubelet/userns (KEP-127). No range
 * contains the node's own IDs below 65536. [fields: unchecked]
 */
#include "api/machinery/kubelet/id_range.h"

#include <stdio.h>

#include "api/machinery/codec/json.h"

#define OWNER  "kubelet:"
#define ID_END ((int64_t)UINT32_MAX) /* (uid_t)-1 is no ID. */

static struct err *parse_line(const char *line, struct id_range *ret)
{
	char first[11], count[11], more;
	int64_t from, end;

	if (sscanf(line, OWNER "%10[0-9]:%10[0-9] %c", first, count, &more) != 2)
		return err_new(ERR_INVALID, "the line of kubelet must be kubelet:FIRST:COUNT");
	from = strtoll(first, NULL, 10);
	end = from + strtoll(count, NULL, 10);
	if (from < ID_RANGE_UNIT || end == from || end > ID_END + 1)
		return err_new(ERR_INVALID, "the IDs of kubelet must lie between 65536 and 2^32");
	*ret = (struct id_range){ (uint32_t)from, (uint32_t)(end - from) };
	return NULL;
}

/* subuid(5). Leaves *ret empty if there is no line. */
static struct err *find_line(struct bytes text, struct id_range *ret)
{
	scoped_arena a = { 0 };
	char *copy = arena_text(&a, text);
	char *begin = copy + (strncmp(copy, "\xef\xbb\xbf", 3) == 0 ? 3 : 0), *save = NULL;

	for (char *line = strtok_r(begin, "\n", &save); line != NULL;
	     line = strtok_r(NULL, "\n", &save)) {
		if (strncmp(line, OWNER, strlen(OWNER)) != 0)
			continue;
		if (ret->count != 0)
			return err_new(ERR_INVALID, "kubelet has more than one line");
		TRY(parse_line(line, ret));
	}
	return NULL;
}

struct err *id_range_pool(struct bytes subuid, struct bytes subgid, uint32_t per_pod,
			  struct id_range *ret)
{
	struct id_range users = { 0 }, groups = { 0 };

	TRY(err_wrap(find_line(subuid, &users), "/etc/subuid"));
	TRY(err_wrap(find_line(subgid, &groups), "/etc/subgid"));
	if (users.first != groups.first || users.count != groups.count)
		return err_new(ERR_INVALID, "/etc/subuid and /etc/subgid differ for kubelet");
	if (users.first % per_pod != 0 || users.count % per_pod != 0)
		return err_new(ERR_INVALID,
			       "/etc/subuid: the numbers of kubelet must be multiples of %u",
			       per_pod);
	*ret = users.count != 0 ? users : (struct id_range){ per_pod, UINT32_MAX - per_pod };
	return NULL;
}

/* Ranges in use may have another size or lie outside the pool, after a change of the settings. */
static bool is_free(int64_t first, int64_t end, const struct id_range *used, size_t used_count)
{
	for (size_t i = 0; i < used_count; i++)
		if (used[i].first < end && first < (int64_t)used[i].first + used[i].count)
			return false;
	return end <= ID_END;
}

struct err *id_range_choose(struct id_range pool, uint32_t per_pod, const struct id_range *used,
			    size_t used_count, uint64_t random, struct id_range *ret)
{
	const uint32_t slots = pool.count / per_pod;

	for (uint32_t i = 0; i < slots; i++) {
		const uint32_t first =
			pool.first + (uint32_t)(random % slots + i) % slots * per_pod;

		if (is_free(first, (int64_t)first + per_pod, used, used_count)) {
			*ret = (struct id_range){ first, per_pod };
			return NULL;
		}
	}
	return err_new(ERR_NO_SPACE, "all %u ranges of IDs for user namespaces are in use", slots);
}

void id_range_write(struct id_range range, struct buf *out)
{
	scoped_free char *list = mem_printf("[{\"hostId\":%u,\"containerId\":0,\"length\":%u}]",
					    range.first, range.count);

	buf_printf(out, "{\"uidMappings\":%s,\"gidMappings\":%s}", list, list);
}

struct err *id_range_parse(struct bytes text, struct id_range *ret)
{
	scoped_arena a = { 0 };
	const struct value *list;
	struct value saved;
	int64_t first, count;

	TRY(json_parse(&a, text, &saved));
	json_numbers(&saved);
	list = value_get(&saved, "uidMappings");
	if (list == NULL || list->type != VALUE_LIST || value_count(list) != 1)
		return err_new(ERR_INVALID, "there must be one range of IDs");
	first = value_integer(value_get(value_at(list, 0), "hostId"));
	count = value_integer(value_get(value_at(list, 0), "length"));
	if (first < ID_RANGE_UNIT || count < ID_RANGE_UNIT || count > ID_END - first)
		return err_new(ERR_INVALID, "the range of IDs is invalid");
	*ret = (struct id_range){ (uint32_t)first, (uint32_t)count };
	return NULL;
}
