/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: text files that an agent reads. The first byte selects 'r' resolv.conf, 'h'
 * htpasswd, 'u' /etc/passwd and /etc/group of an image, 'm' /proc/self/mounts, 'i' a line of
 * mountinfo, 's' lxc_contexts, 'b' the sessions that birdc lists, 'q' a query for logs, or else an
 * environment file; 'k' is /etc/subuid and the saved IDs of a pod.
 * 'c' is a CDI file, 'l' a list of CPUs.
 * Files that people write mean the same with CRLF line ends.
 */
#include <sys/stat.h>
#include <unistd.h>

#include "agent/network/bgp/bird_config.h"
#include "agent/pod/cdi/cdi.h"
#include "agent/pod/cpus/cpu_policy.h"
#include "base/htpasswd.h"
#include "edge/logins/password.h"
#include "agent/network/dns/resolv_conf.h"
#include "agent/pod/env.h"
#include "agent/pod/user.h"
#include "agent/runtime/cgroup.h"
#include "agent/runtime/oci_grant.h"
#include "agent/runtime/selinux/selinux_label.h"
#include "agent/server/node_log_query.h"
#include "api/machinery/codec/json.h"
#include "base/crash/verdict.h"
#include "base/os/file.h"
#include "base/os/mountinfo.h"
#include "tests/fuzz/fuzz.h"

static void write_resolv_conf(struct arena *a, struct bytes node, struct buf *out)
{
	const struct resolv_conf_input in = { .host = node };
	struct value pod;

	ASSERT(json_parse(a, BYTES_STR("{\"spec\":{\"dnsPolicy\":\"Default\"}}"), &pod) == NULL);
	resolv_conf_for_pod(&pod, &in, out, NULL);
}

/* A written file begins with its search line, if it has one. */
static bool has_search_domain_with_final_dot(struct bytes written)
{
	if (!bytes_has_prefix(written, BYTES_STR("search ")))
		return false;
	for (size_t i = 1; written.data[i - 1] != '\n'; i++) {
		if (written.data[i - 1] == '.' &&
		    (written.data[i] == ' ' || written.data[i] == '\n'))
			return true;
	}
	return false;
}

/* The file of a pod is within the limits, and could be that of a node. */
static void check_resolv_conf(struct arena *a, struct bytes file, struct bytes crlf)
{
	scoped_buf first = { 0 }, other = { 0 }, again = { 0 };
	const char *servers[4];

	write_resolv_conf(a, file, &first);
	write_resolv_conf(a, crlf, &other);
	write_resolv_conf(a, buf_bytes(&first), &again);
	ASSERT(bytes_eq(buf_bytes(&first), buf_bytes(&other)));
	/* As in kubelet, each reading removes one final dot from a search domain. */
	if (!has_search_domain_with_final_dot(buf_bytes(&first)))
		ASSERT(bytes_eq(buf_bytes(&first), buf_bytes(&again)));
	ASSERT(resolv_conf_nameservers(a, buf_bytes(&first), servers, ARRAY_SIZE(servers)) <= 3);
}

/* A user of a file without findings has a usable hash. */
static void check_htpasswd(struct arena *a, struct bytes file, struct bytes crlf)
{
	const struct bytes hash = htpasswd_find(file, BYTES_STR("ann"));
	const char *text = arena_text(a, hash);
	bool usable;

	ASSERT(bytes_eq(hash, htpasswd_find(crlf, BYTES_STR("ann"))));
	ASSERT(strpbrk(text, ":\n") == NULL);
	if (htpasswd_check_file(a, file, &usable) == NULL && hash.len > 0)
		ASSERT(usable && htpasswd_check_hash(text) == NULL);
	if (text[0] == '{') /* The other formats are slow by design. */
		ASSERT(!password_matches(text, "a:b"));
}

/* The file is both of those of the image. */
static bool find_user(struct arena *a, struct bytes file, struct container_user *ret)
{
	char root[] = "/tmp/tripod-fuzz.XXXXXX";
	const char *etc, *passwd, *group;
	const struct value none = value_object();
	scoped_err struct err *e = NULL;

	ASSERT(mkdtemp(root) != NULL);
	etc = arena_printf(a, "%s/etc", root);
	passwd = arena_printf(a, "%s/passwd", etc);
	group = arena_printf(a, "%s/group", etc);
	ASSERT(mkdir(etc, 0700) == 0 && file_replace(passwd, file, 0600) == NULL);
	ASSERT(link(passwd, group) == 0);
	e = container_user(&none, &none, "ann", root, ret);
	ASSERT(unlink(passwd) == 0 && unlink(group) == 0 && rmdir(etc) == 0 && rmdir(root) == 0);
	return e == NULL;
}

/* No id is -1, which means "unchanged" to the kernel. Groups are sorted and include the primary. */
static void check_users(struct arena *a, struct bytes file, struct bytes crlf)
{
	struct container_user u, other;
	const bool found = find_user(a, file, &u);
	bool has_primary = false;

	ASSERT(find_user(a, crlf, &other) == found);
	if (!found)
		return;
	ASSERT(u.uid == other.uid && u.gid == other.gid && u.group_count == other.group_count);
	ASSERT(u.uid != UINT32_MAX);
	for (size_t i = 0; i < u.group_count; i++) {
		ASSERT(u.groups[i] != UINT32_MAX && (i == 0 || u.groups[i - 1] < u.groups[i]));
		has_primary |= u.groups[i] == u.gid;
	}
	ASSERT(has_primary);
}

/* An accepted layout has a place for the memory controller. */
static void check_mounts(const char *text)
{
	struct cgroup_layout l;
	scoped_err struct err *e = cgroup_layout_parse(text, &l);

	if (e != NULL)
		return;
	ASSERT(l.v1_count <= CGROUP_MOUNTS_MAX && l.options[CGROUP_OPTIONS_MAX - 1] == NULL);
	ASSERT(l.v2 ? l.unified[0] != '\0' : cgroup_v1_mount(&l, "memory") != NULL);
}

/* Also as the name of a mount point, escaped as by the kernel, the text is read again. */
static void check_mountinfo(struct arena *a, const char *text)
{
	scoped_buf line = { 0 };
	struct mountinfo m;

	if (mountinfo_parse(arena_strdup(a, text), &m))
		ASSERT(m.point[0] == '/' && strlen(m.point) < strlen(text));
	buf_add_str(&line, "7 1 0:5 / /");
	for (const char *c = text; *c != '\0'; c++)
		buf_printf(&line, strchr(" \t\n\\", *c) != NULL ? "\\%03o" : "%c", *c);
	buf_add_str(&line, " rw master:1 - tmpfs shared:1 rw");
	ASSERT(mountinfo_parse(arena_text(a, buf_bytes(&line)), &m));
	ASSERT(m.id == 7 && strcmp(m.point + 1, text) == 0 && m.is_slave && !m.is_shared);
}

/* A state is a part of one line, and that of the session whatever stands before its line. */
static void check_sessions(struct bytes text)
{
	const struct bgp_peer peer = { .uid = "0-a" };
	scoped_buf longer = { 0 };
	struct bytes state;

	if (bird_state_read(text, &peer, &state)) {
		ASSERT(state.data >= text.data && state.data + state.len <= text.data + text.len);
		ASSERT(memchr(state.data, '\n', state.len) == NULL);
		return;
	}
	buf_add(&longer, text.data, text.len);
	buf_add_str(&longer, "\npeer_0_a BGP --- up 19:01:58.716  Established   \n");
	ASSERT(bird_state_read(buf_bytes(&longer), &peer, &state));
	ASSERT(bytes_eq_str(state, BIRD_ESTABLISHED));
}

static void check_contexts(struct arena *a, struct bytes file)
{
	const struct selinux_policy p = selinux_policy_read(a, file);

	ASSERT(strchr(p.process, '\n') == NULL && strchr(p.file, '\n') == NULL);
	ASSERT(memmem(file.data, file.len, p.process, strlen(p.process)) != NULL);
	ASSERT(memmem(file.data, file.len, p.file, strlen(p.file)) != NULL);
}

/* Quoted values may span lines, and keep their line ends. */
static void check_environment(struct arena *a, struct bytes file, struct bytes crlf)
{
	const char *value = NULL, *other = NULL;
	scoped_err struct err *e = env_file_get(a, file, "KEY", &value);
	scoped_err struct err *other_e = env_file_get(a, crlf, "KEY", &other);

	ASSERT((e == NULL) == (other_e == NULL) && (value == NULL) == (other == NULL));
	if (value != NULL && strchr(value, '\n') == NULL)
		ASSERT(strcmp(value, other) == 0);
}

/* Nothing that a client sends becomes an argument of its own. */
static void check_log_query(struct arena *a, struct bytes request)
{
	scoped_err struct err *e = NULL;
	struct node_log_query q;
	struct server_target t;

	if (!server_target_parse(a, request, &t))
		return;
	e = node_log_query_parse(a, &t, &q);
	if (e != NULL)
		return;
	ASSERT(q.file == NULL || (q.file[0] != '/' && q.service_count + q.option_count == 0));
	for (size_t i = 0; i < q.service_count; i++)
		ASSERT(strpbrk(q.services[i], "/*\n") == NULL);
	for (size_t i = 0; i < q.option_count; i++)
		ASSERT(strncmp(q.options[i], "--", 2) == 0 && strchr(q.options[i], '=') != NULL);
}

/* No pod gets an ID of the node's own users, and what it gets can be saved. */
static void check_id_ranges(struct bytes file, struct bytes crlf)
{
	struct id_range pool = { 0 }, other = { 0 }, range = { 0 };
	scoped_buf saved = { 0 };

	err_free(id_range_pool(file, file, ID_RANGE_UNIT, &pool));
	err_free(id_range_pool(crlf, crlf, ID_RANGE_UNIT, &other));
	ASSERT(pool.first == other.first && pool.count == other.count);
	err_free(id_range_choose(pool, ID_RANGE_UNIT, NULL, 0, file.len, &range));
	err_free(id_range_parse(file, &range));
	if (range.count == 0)
		return;
	ASSERT(range.first >= ID_RANGE_UNIT && range.count <= UINT32_MAX - range.first);
	id_range_write(range, &saved);
	ASSERT(id_range_parse(buf_bytes(&saved), &other) == NULL && other.first == range.first);
}

/* Accepted edits can be applied, and leave valid JSON. [fields: unchecked] */
static void check_cdi(struct arena *a, struct bytes file)
{
	static const char empty[] = "{\"process\":{\"env\":[],\"user\":{}},\"mounts\":[],"
				    "\"linux\":{\"resources\":{\"devices\":[]}}}";
	struct oci_grant grant = { .edits = value_list() };
	struct value spec, config;
	scoped_err struct err *e = cdi_spec_parse(a, file, &spec);
	scoped_buf text = { 0 };

	if (e != NULL)
		return;
	value_append(a, &grant.edits,
		     *value_get(value_at(value_get(&spec, "devices"), 0), "containerEdits"));
	ASSERT(json_parse(a, BYTES_STR(empty), &config) == NULL);
	oci_grant_apply(a, &grant, &config);
	json_write(&text, &config);
	ASSERT(json_parse(a, buf_bytes(&text), &config) == NULL);
}

static void check_cpus(struct arena *a, const char *text)
{
	cpu_set_t set, again;
	scoped_err struct err *e = cpu_list_parse(text, &set);

	if (e == NULL)
		ASSERT(cpu_list_parse(cpu_list_format(a, &set), &again) == NULL &&
		       CPU_EQUAL(&set, &again));
}

/* The checksum is made right, since no search would find it. */
static void check_crash_record(struct arena *a, struct bytes file)
{
	struct crash_record raw = { 0 };
	struct crash crashes[2] = { 0 };
	const struct set_aside *items;
	size_t count;

	memcpy(&raw, file.data, min(file.len, sizeof(raw)));
	crash_record_seal(&raw);
	if (!crash_record_read(BYTES(&raw, sizeof(raw)), 0, "", &crashes[0].record))
		return;
	crashes[1] = crashes[0];
	items = verdict_set_aside(a, crashes, 2, raw.time_ms, &count);
	ASSERT(count == (raw.can_skip != 0));
	ASSERT(count == 0 || strchr(set_aside_text(a, items), '\n') == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_arena a = { 0 };
	scoped_buf crlf = { 0 };
	struct bytes file;

	if (size == 0)
		return 0;
	file = BYTES(data + 1, size - 1);
	fuzz_add_with_crlf(&crlf, file);
	switch (data[0]) {
	case 'r':
		check_resolv_conf(&a, file, buf_bytes(&crlf));
		break;
	case 'h':
		check_htpasswd(&a, file, buf_bytes(&crlf));
		break;
	case 'u':
		check_users(&a, file, buf_bytes(&crlf));
		break;
	case 'k':
		check_id_ranges(file, buf_bytes(&crlf));
		break;
	case 'c':
		check_cdi(&a, file);
		break;
	case 'l':
		check_cpus(&a, arena_text(&a, file));
		break;
	case 'm':
		check_mounts(arena_text(&a, file));
		break;
	case 'i':
		check_mountinfo(&a, arena_text(&a, file));
		break;
	case 'x':
		check_crash_record(&a, file);
		break;
	case 'b':
		check_sessions(file);
		break;
	case 'q':
		check_log_query(&a, file);
		break;
	case 's':
		check_contexts(&a, file);
		break;
	default:
		check_environment(&a, file, buf_bytes(&crlf));
	}
	return 0;
}
