/* SPDX-License-Identifier: Apache-2.0 */
/* Decisions on AppArmor profiles, ranges of IDs, swap, memory QoS and sysctls. */
#include "agent/pod/confine/swap.h"
#include "api/machinery/kubelet/sysctls.h"
#include "agent/runtime/apparmor/apparmor.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

/* JSON with ' for ". */
static const struct value *parse_quoted(struct arena *a, char *text)
{
	struct value *v = ARENA_NEW(a, struct value);

	for (char *c = strchr(text, '\''); c != NULL; c = strchr(c, '\''))
		*c = '"';
	CHECK_OK(json_parse(a, BYTES_STR(text), v));
	json_numbers(v);
	return v;
}
#define PARSE(a, ...) parse_quoted(a, arena_printf(a, __VA_ARGS__))

static const struct value *first_container(const struct value *pod)
{
	return value_at(value_path(pod, "spec.containers"), 0);
}

TEST(pod_confine, apparmor_profile_of_container_then_annotation_then_pod)
{
#define TYPE(type) "'appArmorProfile':{'type':'" type "'}"
#define LOCAL      "'appArmorProfile':{'type':'Localhost','localhostProfile':'mine'}"
	static const struct {
		const char *container, *annotation, *pod, *profile;
		bool by_default, required;
	} table[] = {
		{ "", "", "", "none", false, false },
		{ "", "", "", "tripod-default", true, false },
		{ "'privileged':true", "", "", "none", true, false },
		{ "'privileged':true", "", TYPE("RuntimeDefault"), "none", true, true },
		{ "'privileged':true", "", LOCAL, "mine", true, true },
		{ "", "", TYPE("RuntimeDefault"), "tripod-default", false, true },
		{ "", "", TYPE("Unconfined"), "none", true, false },
		{ "", "unconfined", LOCAL, "none", true, false },
		{ "", "runtime/default", LOCAL, "tripod-default", false, true },
		{ "", "localhost/a b", TYPE("Unconfined"), "a b", false, true },
		{ LOCAL, "unconfined", TYPE("Unconfined"), "mine", false, true },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const struct value *pod =
			PARSE(&a,
			      "{'metadata':{'annotations':{'container.apparmor.security.beta."
			      "kubernetes.io/c':'%s'}},"
			      "'spec':{'securityContext':{%s},'containers':[{'name':'c','"
			      "securityContext':{%s}}]}}",
			      table[i].annotation, table[i].pod, table[i].container);

		CHECK_STR(apparmor_profile_of(&a, pod, first_container(pod), table[i].by_default)
				  ?: "none",
			  table[i].profile);
		CHECK_INT(apparmor_is_required(pod), table[i].required);
	}
}

TEST(pod_confine, pool_of_ids_is_that_of_kubelet_in_subuid)
{
	static const struct {
		const char *subuid, *subgid, *result;
	} table[] = {
		{ "", NULL, "65536+4294901759" },
		{ "kubelet2:131072:65536\n", NULL, "65536+4294901759" },
		{ "a:1:2\nkubelet:131072:65536", NULL, "131072+65536" },
		{ "\xef\xbb\xbfkubelet:131072:65536\r\n", NULL, "131072+65536" },
		{ "kubelet:65536:4294901760", NULL, "65536+4294901760" },
		{ "kubelet:131072:4294901760", NULL, "must lie between" },
		{ "kubelet:0:65536", NULL, "must lie between" },
		{ "kubelet:65536:0", NULL, "must lie between" },
		{ "kubelet:100000:65536", NULL, "multiples of 65536" },
		{ "kubelet:65536:65536x", NULL, "FIRST:COUNT" },
		{ "kubelet:65536:65536\nkubelet:131072:65536", NULL, "more than one" },
		{ "kubelet:65536:65536", "", "differ" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const char *subgid = table[i].subgid ?: table[i].subuid;
		struct id_range pool = { 0 };
		scoped_err struct err *e =
			id_range_pool(BYTES_STR(table[i].subuid), BYTES_STR(subgid), 65536, &pool);
		scoped_free char *text = mem_printf("%u+%u", pool.first, pool.count);

		if (e == NULL)
			CHECK_STR(text, table[i].result);
		else
			CHECK(strstr(e->message, table[i].result) != NULL);
	}
}

TEST(pod_confine, ranges_of_ids_never_overlap)
{
	const uint32_t unit = ID_RANGE_UNIT;
	const struct id_range pool = { 2 * unit, 6 * unit }, last = { 65535 * unit, unit };
	struct id_range used[] = { { 3 * unit, unit }, { 0 }, { 6 * unit, 4 * unit } }, got;

	for (uint64_t random = UINT64_MAX - 5; random != 0; random++) {
		CHECK_OK(id_range_choose(pool, 2 * unit, used, 3, random, &got));
		CHECK(got.first == 4 * unit && got.count == 2 * unit);
	}
	used[1] = got;
	CHECK_ERR(id_range_choose(pool, 2 * unit, used, 3, 0, &got), ERR_NO_SPACE);
	CHECK_ERR(id_range_choose(last, unit, NULL, 0, 0, &got), ERR_NO_SPACE);
}

TEST(pod_confine, saved_range_never_has_ids_of_the_node)
{
	scoped_buf good = { 0 }, bad = { 0 };
	struct id_range got;

	id_range_write((struct id_range){ 4294770688, 131072 }, &good);
	CHECK_OK(id_range_parse(buf_bytes(&good), &got));
	CHECK(got.first == 4294770688 && got.count == 131072);
	id_range_write((struct id_range){ 0, 65536 }, &bad);
	CHECK_ERR(id_range_parse(buf_bytes(&bad), &got), ERR_INVALID);
	CHECK_ERR(id_range_parse(BYTES_STR("{}"), &got), ERR_INVALID);
}

#define MEMORY(request, limit)                                                                     \
	"'resources':{'requests':{'memory':'" request "'},'limits':{'memory':'" limit "'}}"
static const struct oci_host with_swap = { .memory_bytes = 8000, .swap_bytes = 2000 };

TEST(pod_confine, swap_is_in_proportion_to_the_request)
{
	static const struct {
		const char *container;
		int priority, bytes;
	} table[] = {
		{ MEMORY("1000", "2000"), 0, 250 }, { MEMORY("1000", "0"), 0, 250 },
		{ MEMORY("1000", "1000"), 0, 0 },   { MEMORY("1000", "2000"), 2000000000, 0 },
		{ MEMORY("9000", "0"), 0, 0 },      { "", 0, 0 },
	};
	const struct oci_host no_swap = { .memory_bytes = 8000 };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const struct value *pod = PARSE(&a, "{'spec':{'priority':%d,'containers':[{%s}]}}",
						table[i].priority, table[i].container);

		CHECK_INT(swap_of_container(pod, first_container(pod), &with_swap), table[i].bytes);
		CHECK_INT(swap_of_pod(pod, &no_swap), 0);
	}
}

static const char *format_qos(struct arena *a, struct memory_qos qos)
{
	struct value v = value_object();

	memory_qos_put(a, &v, &qos);
	return arena_printf(a, "%s %s %s", value_get_cstr(a, &v, "memory.min"),
			    value_get_cstr(a, &v, "memory.low"),
			    value_get_cstr(a, &v, "memory.high"));
}

TEST(pod_confine, memory_qos_protects_requests_and_throttles_below_limits)
{
	static const struct {
		const char *class, *pod, *container, *of_pod, *of_container;
	} table[] = {
		{ "Guaranteed", "", MEMORY("1000", "1000"), "1000 0 max", "1000 0 max" },
		{ "Burstable", "", MEMORY("1000", "2050"), "0 1000 max", "0 1000 1900" },
		{ "Burstable", "", MEMORY("1000", "1050"), "0 1000 max", "0 1000 max" },
		{ "Burstable", "", MEMORY("1000", "1000"), "0 1000 max", "0 1000 max" },
		{ "Burstable", "", MEMORY("1000", "0"), "0 1000 max", "0 1000 7300" },
		{ "Burstable", "'overhead':{'memory':'5'},", MEMORY("9000", "0"), "0 9005 max",
		  "0 9000 max" },
		{ "Burstable", MEMORY("1000", "3000") ",", "", "0 1000 2800", "0 0 max" },
		{ "BestEffort", "", "", "0 0 max", "0 0 7200" },
	};
	const struct memory_qos_policy on = { true, 0.9, 8000, 100 }, off = { 0 };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const struct value *pod =
			PARSE(&a, "{'spec':{%s'containers':[{%s}]},'status':{'qosClass':'%s'}}",
			      table[i].pod, table[i].container, table[i].class);
		const struct value *c = first_container(pod);

		CHECK_STR(format_qos(&a, memory_qos_of_pod(&on, pod)), table[i].of_pod);
		CHECK_STR(format_qos(&a, memory_qos_of_container(&on, pod, c)),
			  table[i].of_container);
		CHECK_STR(format_qos(&a, memory_qos_of_pod(&off, pod)), "0 0 max");
		CHECK_STR(format_qos(&a, memory_qos_of_container(&off, pod, c)), "0 0 max");
	}
}

TEST(pod_confine, request_of_a_container_with_swap_changes_only_by_a_restart)
{
#define RESTARTS ",'resizePolicy':[{'resourceName':'memory','restartPolicy':'RestartContainer'}]"
	static const struct {
		const char *has, *wants;
		bool admitted;
	} table[] = {
		{ MEMORY("100", "200"), MEMORY("200", "200"), false },
		{ MEMORY("200", "200"), MEMORY("100", "200"), false },
		{ MEMORY("100", "200"), MEMORY("100", "300"), true },
		{ MEMORY("100", "100"), MEMORY("200", "200"), true },
		{ MEMORY("100", "200") RESTARTS, MEMORY("150", "200") RESTARTS, true },
	};
	struct admit_refusal refusal;
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const struct value *has = PARSE(&a, "{'spec':{'containers':[{%s}]}}", table[i].has);
		const struct value *wants =
			PARSE(&a, "{'spec':{'containers':[{%s}]}}", table[i].wants);

		CHECK_INT(swap_admit_resize(has, wants, &with_swap, &refusal), table[i].admitted);
	}
}

TEST(pod_confine, only_namespaced_sysctls_can_be_allowed)
{
	static const char *const good[] = { "net.*", "net/core/somaxconn", "kernel.shm*",
					    "kernel.sem", "fs.mqueue.*" };
	static const char *const bad[] = { "",
					   "*",
					   "net*",
					   "kernel.*",
					   "kernel.s*",
					   "fs.*",
					   "vm.swappiness",
					   "net.*.x",
					   "net.Core",
					   "net.core.somaxconn\r" };

	for (size_t i = 0; i < ARRAY_SIZE(good); i++)
		CHECK_OK(sysctl_pattern_check(BYTES_STR(good[i])));
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		CHECK_ERR(sysctl_pattern_check(BYTES_STR(bad[i])), ERR_BAD_REQUEST);
}

TEST(pod_confine, sysctls_are_safe_or_allowed_and_in_a_namespace_of_the_pod)
{
	static const struct {
		const char *name, *spec, *result;
	} table[] = {
		{ "net.ipv4.tcp_syncookies", "", "admitted" },
		{ "net/ipv4/tcp_syncookies", "'hostIPC':true,", "admitted" },
		{ "net.ipv4.tcp_notsent_lowat", "", "admitted" },
		{ "net.ipv4.tcp_slow_start_after_idle", "", "admitted" },
		{ "net.core.somaxconn", "", "admitted" },
		{ "kernel.msgmax", "'hostNetwork':true,", "admitted" },
		{ "net.core.somaxconn2", "", "not allowlisted" },
		{ "kernel/core_pattern", "", "\"kernel.core_pattern\" not allowlisted" },
		{ "net.ipv4.tcp_syncookies", "'hostNetwork':true,", "with host Net enabled" },
		{ "net.core.somaxconn", "'hostNetwork':true,", "with host Net enabled" },
		{ "kernel.msgmax", "'hostIPC':true,", "with host IPC enabled" },
	};
	const char *allowed[] = { "net/core/somaxconn", "kernel.msg*" };
	const struct confine_settings settings = { .unsafe_sysctls = allowed,
						   .unsafe_sysctl_count = 2 };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const struct value *pod =
			PARSE(&a, "{'spec':{%s'securityContext':{'sysctls':[{'name':'%s'}]}}}",
			      table[i].spec, table[i].name);

		CHECK(strstr(sysctls_refusal(&a, pod, &settings) ?: "admitted", table[i].result) !=
		      NULL);
	}
}
