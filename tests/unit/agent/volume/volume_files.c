/* SPDX-License-Identifier: Apache-2.0 */
/* Parts of volumes: plans, payloads, atomic writer, hostPath types, subPaths. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/storage/volume/atomic_writer.h"
#include "agent/storage/volume/volume_host.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "tests/lib/test.h"
#include "tests/unit/root.h"

static struct value object(struct arena *a, enum k8s_message id, const char *json)
{
	struct value v;

	CHECK_OK(codec_json_read(a, type_builtin(id), BYTES_STR(json), NULL, &v));
	return v;
}

static struct value pod_with(struct arena *a, const char *volumes)
{
	return object(
		a, K8S_CORE_V1_POD,
		arena_printf(a,
			     "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\","
			     "\"labels\":{\"b\":\"2\",\"a\":\"say \\\"x\\\"\\n\"},"
			     "\"annotations\":{\"example.com/k\":\"v\"}},\"spec\":{"
			     "\"containers\":[{\"name\":\"c\",\"resources\":{\"limits\":{"
			     "\"cpu\":\"1500m\",\"memory\":\"64Mi\"}}}],\"volumes\":[%s]}}",
			     volumes));
}

/* ---- Plans ---- */

TEST(volume_plan, rejects_unsupported_volumes)
{
	static const struct {
		const char *volume, *error; /* NULL = accepted. */
	} cases[] = {
		{ "{\"name\":\"v\",\"emptyDir\":{}}", NULL },
		{ "{\"name\":\"v\",\"emptyDir\":{\"medium\":\"Tape\"}}",
		  "MountVolume.SetUp failed for volume \"v\" : unknown storage medium \"Tape\"" },
		{ "{\"name\":\"v\",\"iscsi\":{\"iqn\":\"s\",\"lun\":0}}", NULL },
		{ "{\"name\":\"v\",\"fc\":{\"wwids\":[\"3\"]}}", NULL },
		{ "{\"name\":\"v\",\"cephfs\":{\"monitors\":[\"m\"]}}",
		  "no volume plugin matched name: cephfs" },
		{ "{\"name\":\"v\",\"csi\":{\"driver\":\"d\"}}", NULL },
		{ "{\"name\":\"v\",\"projected\":{\"sources\":[{\"clusterTrustBundle\":{\"path\":"
		  "\"x\"}}]}}",
		  NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct volume_plan plan;
		struct value pod;
		struct err *e;

		arena_init(&a, 0);
		pod = pod_with(&a, cases[i].volume);
		e = volume_plan_make(&a, &pod, &plan);
		if ((e == NULL) != (cases[i].error == NULL))
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, e ? e->message : "taken");
		if (e != NULL)
			CHECK_STR(e->message, cases[i].error);
		err_free(e);
	}
}

TEST(volume_plan, is_outdated_by_what_files_can_show)
{
	static const char disk[] = "{\"name\":\"v\",\"emptyDir\":{}}";
#define LIMIT_FILE                                                                                 \
	"\"downwardAPI\":{\"items\":[{\"path\":\"m\",\"resourceFieldRef\":{\"resource\":\"limits." \
	"memory\"}}]}"
	static const struct {
		const char *volumes, *changed;
		bool is_current;
	} cases[] = {
		{ "", "metadata.labels", true },
		{ disk, "metadata", true },
		{ disk, "metadata.labels", false },
		{ disk, "metadata.annotations", false },
		{ disk, "spec.containers", true },
		{ "{\"name\":\"v\"," LIMIT_FILE "}", "metadata", true },
		{ "{\"name\":\"v\"," LIMIT_FILE "}", "spec.containers", false },
		{ "{\"name\":\"v\",\"projected\":{\"sources\":[{" LIMIT_FILE "}]}}",
		  "spec.containers", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct value before = pod_with(&a, cases[i].volumes),
			     after = pod_with(&a, cases[i].volumes);
		struct value *changed = value_path(&after, cases[i].changed);

		if (changed->type == VALUE_LIST)
			changed = value_path(value_at(changed, 0), "resources.limits");
		value_set_str(&a, changed, "memory", "32Mi");
		CHECK_INT(volume_plan_is_current(&before, &after), cases[i].is_current);
	}
}

TEST(volume_plan, a_memory_volume_has_the_smallest_of_all_limits)
{
	static const struct {
		int64_t limit, pod, allocatable, want;
	} cases[] = {
		{ 1, 2, 3, 1 }, { 2, 1, 3, 1 }, { 3, 2, 1, 1 }, { 0, 2, 3, 2 },
		{ 0, 0, 3, 3 }, { 4, 0, 3, 3 }, { 0, 0, 0, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct volume v = { .size_bytes = cases[i].limit };

		CHECK_INT(volume_memory_size(&v, cases[i].pod, cases[i].allocatable),
			  cases[i].want);
	}
}

TEST(volume_plan, huge_pages_have_the_size_that_containers_request)
{
	static const struct {
		const char *medium, *containers, *want; /* The page size, or an error message. */
	} cases[] = {
#define REQUESTS(size) "{\"resources\":{\"requests\":{\"hugepages-" size "\":\"4Mi\"}}}"
		{ "HugePages", REQUESTS("2Mi"), "2097152" },
		{ "HugePages", REQUESTS("2Mi") "," REQUESTS("2Mi"), "2097152" },
		{ "HugePages", REQUESTS("2Mi") "," REQUESTS("1Gi"),
		  "medium: HugePages can't be used if container requests multiple huge page "
		  "sizes" },
		{ "HugePages-1Gi", REQUESTS("2Mi") "," REQUESTS("1Gi"), "1073741824" },
		{ "HugePages-1Gi", REQUESTS("2Mi"),
		  "medium HugePages-1Gi: hugePages storage requested, but there is no resource "
		  "request for huge pages" },
		{ "HugePages", "{}",
		  "medium HugePages: hugePages storage requested, but there is no resource request "
		  "for huge pages" },
		/* Pod-level requests. */
		{ "HugePages",
		  "{}],\"resources\":{\"requests\":{\"hugepages-2Mi\":\"4Mi\"}},\"x\":[",
		  "2097152" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct volume_plan plan;
		struct value pod;
		struct err *e;

		arena_init(&a, 0);
		CHECK_OK(json_parse(
			&a,
			BYTES_STR(arena_printf(&a,
					       "{\"spec\":{\"containers\":[%s],\"volumes\":[{"
					       "\"name\":\"v\",\"emptyDir\":{\"medium\":\"%s\"}}]}"
					       "}",
					       cases[i].containers, cases[i].medium)),
			&pod));
		e = volume_plan_make(&a, &pod, &plan);
		CHECK_STR(e != NULL
				  ? e->message +
					    strlen("MountVolume.SetUp failed for volume \"v\" : ")
				  : arena_printf(&a, "%lld", (long long)plan.volumes[0].page_bytes),
			  cases[i].want);
		err_free(e);
	}
}

/* ---- Payloads ---- */

static struct value config_map, secret;

static const struct value *find_object(void *data, enum source_kind kind, const char *name)
{
	if (strcmp(name, "there") != 0)
		return NULL;
	return kind == SOURCE_SECRET ? &secret : &config_map;
}

static struct bytes find_token(void *data, const struct volume *v, size_t source)
{
	return BYTES_STR("token");
}

/* "path=data:mode ..." in the order of the files. */
static struct err *payload_text(struct arena *a, const char *volume, const char **ret)
{
	struct payload_inputs in = { .object = find_object,
				     .token = find_token,
				     .node = { 4000, INT64_C(8) << 30, 0 } };
	struct value pod = pod_with(a, volume);
	struct volume_files files;
	struct volume_plan plan;
	const char *text = "";

	config_map = object(
		a, K8S_CORE_V1_CONFIG_MAP,
		"{\"data\":{\"k1\":\"one\",\"k2\":\"two\"},\"binaryData\":{\"b\":\"AAE=\"}}");
	secret = object(a, K8S_CORE_V1_SECRET, "{\"data\":{\"s\":\"c2VjcmV0\"}}");
	CHECK_OK(volume_plan_make(a, &pod, &plan));
	in.pod = &pod;
	in.plan = &plan;
	TRY(volume_payload_make(a, &in, &plan.volumes[0], &files));
	for (size_t i = 0; i < files.count; i++)
		text = arena_printf(a, "%s%s%s=%.*s:%o", text, i > 0 ? " " : "",
				    files.items[i].path, (int)files.items[i].data.len,
				    (const char *)files.items[i].data.data, files.items[i].mode);
	*ret = text;
	return NULL;
}

TEST(volume_payload, builds_files_from_objects)
{
	static const struct {
		const char *volume, *want, *error;
	} cases[] = {
		{ "\"secret\":{\"secretName\":\"there\"}", "s=secret:644", NULL },
		{ "\"secret\":{\"secretName\":\"there\",\"defaultMode\":256}", "s=secret:400",
		  NULL },
		{ "\"configMap\":{\"name\":\"there\",\"items\":[{\"key\":\"k2\",\"path\":\"d/"
		  "x\",\"mode\":384}]}",
		  "d/x=two:600", NULL },
		{ "\"configMap\":{\"name\":\"not\"}", NULL, "configmap \"not\" not found" },
		{ "\"secret\":{\"secretName\":\"not\"}", NULL, "secret \"not\" not found" },
		{ "\"configMap\":{\"name\":\"not\",\"optional\":true}", "", NULL },
		{ "\"configMap\":{\"name\":\"there\",\"items\":[{\"key\":\"k9\",\"path\":\"x\"}]}",
		  NULL, "configmap references non-existent config key: k9" },
		{ "\"secret\":{\"secretName\":\"there\",\"items\":[{\"key\":\"k9\",\"path\":\"x\"}]"
		  "}",
		  NULL, "references non-existent secret key: k9" },
		{ "\"configMap\":{\"name\":\"there\",\"optional\":true,\"items\":[{\"key\":\"k9\","
		  "\"path\":\"x\"}]}",
		  "", NULL },
		{ "\"downwardAPI\":{\"items\":[{\"path\":\"l\",\"fieldRef\":{\"fieldPath\":"
		  "\"metadata.labels\"}}]}",
		  "l=a=\"say \\\"x\\\"\\n\"\nb=\"2\":644", NULL },
		{ "\"downwardAPI\":{\"items\":[{\"path\":\"k\",\"fieldRef\":{\"fieldPath\":"
		  "\"metadata.annotations['example.com/k']\"}},"
		  "{\"path\":\"n\",\"fieldRef\":{\"fieldPath\":\"metadata.name\"}}]}",
		  "k=v:644 n=p:644", NULL },
		{ "\"downwardAPI\":{\"items\":[{\"path\":\"c\",\"resourceFieldRef\":{"
		  "\"containerName\":\"c\",\"resource\":\"limits.cpu\"}},"
		  "{\"path\":\"m\",\"resourceFieldRef\":{\"containerName\":\"c\",\"resource\":"
		  "\"limits.memory\",\"divisor\":\"1Mi\"}},"
		  "{\"path\":\"r\",\"resourceFieldRef\":{\"containerName\":\"c\",\"resource\":"
		  "\"requests.cpu\",\"divisor\":\"1m\"}}]}",
		  "c=2:644 m=64:644 r=0:644", NULL },
		{ "\"projected\":{\"defaultMode\":288,\"sources\":[{\"serviceAccountToken\":{"
		  "\"path\":\"t\"}},"
		  "{\"configMap\":{\"name\":\"there\",\"items\":[{\"key\":\"k1\",\"path\":\"f\"}]}}"
		  ","
		  "{\"secret\":{\"name\":\"there\",\"items\":[{\"key\":\"s\",\"path\":\"f\"}]}}]}",
		  "t=token:440 f=secret:440", NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const char *text = NULL;
		struct err *e;

		arena_init(&a, 0);
		e = payload_text(&a, arena_printf(&a, "{\"name\":\"v\",%s}", cases[i].volume),
				 &text);
		if (e != NULL && cases[i].error == NULL)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, e->message);
		CHECK_STR(e != NULL ? e->message : text,
			  cases[i].error != NULL ? cases[i].error : cases[i].want);
		err_free(e);
	}
}

/* A ConfigMap can have very many small keys, and the files are computed on the loop's thread. */
TEST(volume_payload, many_keys_take_linear_time)
{
	struct payload_inputs in = { .object = find_object };
	struct volume_plan plan;
	struct volume_files files;
	scoped_buf text = { 0 };
	scoped_arena a = { 0 };
	struct value pod;

	buf_add_str(&text, "{\"data\":{\"k\":\"\"");
	for (int i = 0; i < 200000; i++)
		buf_printf(&text, ",\"%d\":\"\"", i);
	buf_add_str(&text, "}}");
	buf_add_byte(&text, 0);
	config_map = object(&a, K8S_CORE_V1_CONFIG_MAP, (const char *)text.data);
	pod = pod_with(&a, "{\"name\":\"v\",\"configMap\":{\"name\":\"there\"}}");
	CHECK_OK(volume_plan_make(&a, &pod, &plan));
	in.pod = &pod;
	in.plan = &plan;
	CHECK_OK(volume_payload_make(&a, &in, &plan.volumes[0], &files));
	CHECK_INT(files.count, 200001);
}

/* A projected volume with `source` so many times. */
static struct value pod_with_sources(struct arena *a, const char *source, int count)
{
	scoped_buf text = { 0 };

	buf_add_str(&text, "{\"name\":\"v\",\"projected\":{\"sources\":[");
	for (int i = 0; i < count; i++)
		buf_printf(&text, "%s%s", i > 0 ? "," : "", source);
	buf_add_str(&text, "]}}");
	return pod_with(a, arena_text(a, buf_bytes(&text)));
}

TEST(volume_payload, a_pod_cannot_multiply_an_object)
{
	struct payload_inputs in = { .object = find_object };
	struct volume_files files;
	struct volume_plan plan;
	scoped_arena a = { 0 };
	struct value pod = pod_with_sources(&a, "{\"configMap\":{\"name\":\"there\"}}", 100);

	config_map = object(&a, K8S_CORE_V1_CONFIG_MAP,
			    arena_printf(&a, "{\"data\":{\"k\":\"%1000000s\"}}", ""));
	CHECK_OK(volume_plan_make(&a, &pod, &plan));
	in.pod = &pod;
	in.plan = &plan;
	CHECK_OK(volume_payload_make(&a, &in, &plan.volumes[0], &files));
	in.pod_bytes = files.pod_bytes; /* A second volume of this kind. */
	CHECK_ERR(volume_payload_make(&a, &in, &plan.volumes[0], &files), ERR_TOO_LARGE);
}

TEST(volume_plan, limits_the_tokens_of_a_pod)
{
	static const char token[] = "{\"serviceAccountToken\":{\"path\":\"t\"}}";
	scoped_arena a = { 0 };
	struct value most = pod_with_sources(&a, token, 64), more = pod_with_sources(&a, token, 65);
	struct volume_plan plan;

	CHECK_OK(volume_plan_make(&a, &most, &plan));
	CHECK_ERR(volume_plan_make(&a, &more, &plan), ERR_TOO_LARGE);
}

TEST(downward, an_unset_limit_is_that_of_the_pod_or_the_node)
{
	static const struct {
		const char *pod, *container, *want;
	} table[] = {
		{ "", "", "1000" },
		{ "", "\"memory\":\"0\"", "1000" },
		{ "\"memory\":\"64\"", "", "64" },
		{ "\"memory\":\"64\"", "\"memory\":\"32\"", "32" },
		{ "\"cpu\":\"2\"", "", "1000" },
	};
	const struct downward_node node = { .memory_bytes = 1000 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value selector =
			object(&a, K8S_CORE_V1_RESOURCE_FIELD_SELECTOR,
			       "{\"containerName\":\"c\",\"resource\":\"limits.memory\"}");
		struct value pod = object(
			&a, K8S_CORE_V1_POD,
			arena_printf(&a,
				     "{\"spec\":{\"resources\":{\"limits\":{%s}},\"containers\":[{"
				     "\"name\":\"c\",\"resources\":{\"limits\":{%s}}}]}}",
				     table[i].pod, table[i].container));
		struct bytes text;

		CHECK_OK(volume_downward_resource(&a, &pod, NULL, &selector, &node, &text));
		CHECK_STR(arena_text(&a, text), table[i].want);
	}
}

/* ---- Atomic writer ---- */

static char *in_dir(const char *name)
{
	return mem_printf("%s/%s", test_dir(), name);
}

static void check_file(const char *dir, const char *name, const char *want, unsigned mode)
{
	scoped_free char *path = mem_printf("%s/%s", dir, name);
	char text[64] = { 0 };
	scoped_fd fd = open(path, O_RDONLY);
	struct stat st;

	if (want == NULL) {
		CHECK(fd < 0 && errno == ENOENT);
		return;
	}
	CHECK(fd >= 0 && read(fd, text, sizeof(text) - 1) >= 0);
	CHECK_STR(text, want);
	CHECK(fstat(fd, &st) == 0 && (st.st_mode & 07777) == mode);
}

static void version_of(const char *dir, char target[64])
{
	scoped_free char *path = mem_printf("%s/..data", dir);
	ssize_t n = readlink(path, target, 63);

	CHECK(n > 0);
	target[n] = '\0';
}

TEST(atomic_writer, a_new_version_replaces_the_old_one)
{
	struct volume_file first[] = { { "a", BYTES_STR("1"), 0644, -1 },
				       { "d/b", BYTES_STR("2"), 0400, -1 },
				       { "gone", BYTES_STR("3"), 0644, -1 } };
	struct volume_file second[] = { { "a", BYTES_STR("changed"), 0600, -1 },
					{ "d/b", BYTES_STR("2"), 0400, -1 } };
	struct volume_files files = { first, 3, 3 };
	scoped_free char *dir = in_dir("v");
	scoped_free char *old = NULL;
	char one[64], two[64];

	CHECK(mkdir(dir, 0755) == 0);
	CHECK_OK(atomic_write(dir, &files, -1, INT64_C(1767225600123)));
	version_of(dir, one);
	CHECK_STR(one, "..2026_01_01_00_00_00.123000000");
	check_file(dir, "a", "1", 0644);
	check_file(dir, "d/b", "2", 0400);
	check_file(dir, "gone", "3", 0644);
	/* Writing the same files changes nothing. */
	CHECK_OK(atomic_write(dir, &files, -1, INT64_C(1767225600999)));
	version_of(dir, two);
	CHECK_STR(two, one);
	files = (struct volume_files){ second, 2, 2 };
	CHECK_OK(atomic_write(dir, &files, -1, INT64_C(1767225601000)));
	version_of(dir, two);
	CHECK(strcmp(one, two) != 0);
	check_file(dir, "a", "changed", 0600);
	check_file(dir, "d/b", "2", 0400);
	check_file(dir, "gone", NULL, 0);
	old = mem_printf("%s/%s", dir, one);
	CHECK(access(old, F_OK) != 0);
}

TEST(atomic_writer, many_files_take_linear_time)
{
	enum { COUNT = 20000 };
	scoped_free struct volume_file *items = mem_alloc(COUNT * sizeof(*items));
	scoped_free char *dir = in_dir("v");
	struct volume_files files = { items, COUNT, COUNT };
	scoped_arena a = { 0 };

	for (int i = 0; i < COUNT; i++)
		items[i] = (struct volume_file){ arena_printf(&a, "a-rather-long-name-%d", i),
						 BYTES_STR(""), 0644, -1 };
	CHECK(mkdir(dir, 0755) == 0);
	CHECK_OK(atomic_write(dir, &files, -1, INT64_C(1767225600123)));
	files.count--;
	CHECK_OK(atomic_write(dir, &files, -1, INT64_C(1767225601123)));
	check_file(dir, items[COUNT - 1].path, NULL, 0);
	check_file(dir, items[0].path, "", 0644);
}

TEST(atomic_writer, a_crash_before_the_rename_keeps_the_old_version)
{
	struct volume_file one[] = { { "a", BYTES_STR("1"), 0644, -1 } };
	struct volume_files files = { one, 1, 1 };
	scoped_free char *dir = in_dir("v");
	scoped_free char *half = in_dir("v/..2026_01_01_00_00_09.000000000");
	scoped_free char *link = in_dir("v/..data_tmp");
	scoped_free char *file = in_dir("v/..2026_01_01_00_00_09.000000000/a");

	CHECK(mkdir(dir, 0755) == 0);
	CHECK_OK(atomic_write(dir, &files, -1, INT64_C(1767225600123)));
	CHECK(mkdir(half, 0755) == 0 && close(creat(file, 0644)) == 0);
	CHECK(symlink("..2026_01_01_00_00_09.000000000", link) == 0);
	check_file(dir, "a", "1", 0644);
	CHECK_OK(atomic_write(dir, &files, -1, INT64_C(1767225605000)));
	check_file(dir, "a", "1", 0644);
	CHECK(access(half, F_OK) != 0);
	CHECK(mkdir(half, 0755) == 0 && close(creat(file, 0644)) == 0);
	CHECK(symlink("..2026_01_01_00_00_09.000000000", link) == 0);
	one[0].data = BYTES_STR("2");
	CHECK_OK(atomic_write(dir, &files, -1, INT64_C(1767225609000)));
	check_file(dir, "a", "2", 0644);
	CHECK(access(half, F_OK) != 0 && access(link, F_OK) != 0);
}

TEST(volume_host, an_empty_dir_gets_its_mode_after_a_crash)
{
	scoped_free char *dir = in_dir("e");
	scoped_free char *leftover = in_dir("e.new");
	struct stat st;

	CHECK(mkdir(leftover, 0755) == 0);
	CHECK_OK(host_make_empty_dir(dir));
	CHECK(stat(dir, &st) == 0);
	CHECK_INT(st.st_mode & 0777, 0777);
}

TEST(volume_host, an_empty_dir_keeps_the_mode_of_its_pod)
{
	scoped_free char *dir = in_dir("e");
	struct stat st;

	CHECK_OK(host_make_empty_dir(dir));
	CHECK(chmod(dir, 0700) == 0);
	CHECK_OK(host_make_empty_dir(dir));
	CHECK(stat(dir, &st) == 0);
	CHECK_INT(st.st_mode & 0777, 0700);
}

/* ---- hostPath ---- */

TEST(volume_host, checks_the_type_of_paths)
{
	static const struct {
		const char *name, *type, *error; /* NULL = success. */
	} cases[] = {
		{ "dir", "", NULL },
		{ "dir", "Directory", NULL },
		{ "file", "Directory", "is not a directory" },
		{ "none", "Directory", "is not a directory" },
		{ "file", "File", NULL },
		{ "dir", "File", "is not a file" },
		{ "dir", "FileOrCreate", "is not a file" },
		{ "file", "DirectoryOrCreate", "is not a directory" },
		{ "made/deep", "DirectoryOrCreate", NULL },
		{ "made/deep", "Directory", NULL },
		{ "touched", "FileOrCreate", NULL },
		{ "touched", "File", NULL },
		{ "socket", "Socket", NULL },
		{ "file", "Socket", "is not a socket file" },
		{ "file", "CharDevice", "is not a character device" },
		{ "file", "BlockDevice", "is not a block device" },
		{ "link", "Directory", NULL }, /* Links on the node are followed. */
	};
	scoped_free char *dir = in_dir("dir");
	scoped_free char *file = in_dir("file");
	scoped_free char *link = in_dir("link");
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	scoped_fd fd = socket(AF_UNIX, SOCK_STREAM, 0);

	CHECK(mkdir(dir, 0755) == 0 && close(creat(file, 0644)) == 0 && symlink("dir", link) == 0);
	snprintf(address.sun_path, sizeof(address.sun_path), "%s/socket", test_dir());
	CHECK(bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_free char *path = in_dir(cases[i].name);
		scoped_free char *want = mem_printf("hostPath type check failed: %s %s", path,
						    cases[i].error != NULL ? cases[i].error : "");
		struct err *e = host_path_check(path, cases[i].type);

		if ((e == NULL) != (cases[i].error == NULL))
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, e ? e->message : "good");
		if (e != NULL)
			CHECK_STR(e->message, want);
		err_free(e);
	}
	CHECK_OK(host_path_check("/dev/null", "CharDevice"));
}

/* ---- subPath ---- */

TEST(volume_host, a_sub_path_stays_in_its_volume)
{
	static const struct {
		const char *path;
		bool good;
	} cases[] = {
		{ "here", true },         { "here/file", true },
		{ "made/by/us", true },   { "inside/file", true },
		{ "out", false },         { "out/secret", false },
		{ "absolute", false },    { "up/secret", false },
		{ "../secret", false },   { "here/../../secret", false },
		{ "/etc/passwd", false }, { "here/loop/x", false },
		{ "proc/1", false },
	};
	scoped_free char *volume = in_dir("volume");
	scoped_free char *here = in_dir("volume/here");
	scoped_free char *file = in_dir("volume/here/file");
	scoped_free char *secret_file = in_dir("secret");
	static const char *const links[][2] = {
		{ "inside", "here" },   { "out", ".." },         { "absolute", "/etc" },
		{ "up", "here/../.." }, { "here/loop", "loop" }, { "proc", "/proc/self/root" },
	};
	struct stat st;

	test_need_root();
	CHECK(unshare(CLONE_NEWNS) == 0);
	CHECK(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	CHECK(mkdir(volume, 0777) == 0 && mkdir(here, 0755) == 0 && close(creat(file, 0644)) == 0);
	CHECK(chmod(volume, 02777) == 0 && close(creat(secret_file, 0600)) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(links); i++) {
		scoped_free char *path = mem_printf("%s/%s", volume, links[i][0]);

		CHECK(symlink(links[i][1], path) == 0);
	}
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_free char *target = mem_printf("%s/target-%zu", test_dir(), i);
		struct err *e = host_bind_sub_path(volume, cases[i].path, true, target);

		if ((e == NULL) != cases[i].good)
			test_fail(__FILE__, __LINE__, "%s: %s", cases[i].path,
				  e != NULL ? e->message : "bound");
		err_free(e);
		if (!cases[i].good)
			continue;
		/* Mounted only once, also after a second request. */
		CHECK_OK(host_bind_sub_path(volume, cases[i].path, true, target));
		CHECK(umount(target) == 0 && umount(target) != 0);
	}
	CHECK(stat(secret_file, &st) == 0 && (st.st_mode & 07777) == 0600);
	{
		scoped_free char *made = in_dir("volume/made/by/us");

		CHECK(stat(made, &st) == 0 && (st.st_mode & 07777) == 02777);
	}
}

TEST(volume_host, a_sub_path_gets_its_mode_after_a_crash)
{
	static const struct {
		const char *left, *sub_path;
		mode_t mode, want;
	} cases[] = {
		{ "last", "last", 01700, 02777 },
		{ "parent", "parent/last", 01700, 02777 },
		{ "private", "private", 0700, 02700 },
	};
	scoped_free char *volume = in_dir("volume");

	test_need_root();
	CHECK(unshare(CLONE_NEWNS) == 0);
	CHECK(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	CHECK(mkdir(volume, 0777) == 0 && chmod(volume, 02777) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_free char *left = mem_printf("%s/%s", volume, cases[i].left);
		scoped_free char *target = mem_printf("%s/target-%zu", test_dir(), i);
		struct stat st;

		CHECK(mkdir(left, cases[i].mode) == 0);
		CHECK_OK(host_bind_sub_path(volume, cases[i].sub_path, true, target));
		CHECK(umount(target) == 0 && stat(left, &st) == 0);
		CHECK_INT(st.st_mode & 07777, cases[i].want);
	}
}

/* An update of a ConfigMap replaces the file and deletes the old one. */
TEST(volume_host, a_sub_path_is_mounted_again_after_its_file_was_replaced)
{
	scoped_free char *volume = in_dir("volume");
	scoped_free char *file = in_dir("volume/file");
	scoped_free char *target = in_dir("target");
	struct stat want, got;

	test_need_root();
	CHECK(unshare(CLONE_NEWNS) == 0);
	CHECK(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	CHECK(mkdir(volume, 0777) == 0 && close(creat(file, 0644)) == 0);
	CHECK_OK(host_bind_sub_path(volume, "file", false, target));
	CHECK(unlink(file) == 0 && close(creat(file, 0600)) == 0);
	CHECK_OK(host_bind_sub_path(volume, "file", false, target));
	CHECK(stat(file, &want) == 0 && stat(target, &got) == 0 && want.st_ino == got.st_ino);
	/* A directory of that name is mounted too. */
	CHECK(unlink(file) == 0 && mkdir(file, 0755) == 0);
	CHECK_OK(host_bind_sub_path(volume, "file", false, target));
	CHECK(stat(file, &want) == 0 && stat(target, &got) == 0 && want.st_ino == got.st_ino);
	CHECK(umount(target) == 0 && umount(target) != 0);
}

TEST(volume_host, the_path_of_a_volume_may_be_a_link)
{
	scoped_free char *volume = in_dir("volume"), *inner = in_dir("volume/inner"),
			 *link = in_dir("link");
	struct stat st;

	test_need_root();
	CHECK(mkdir(volume, 0755) == 0 && mkdir(inner, 0755) == 0 && symlink(volume, link) == 0);
	CHECK_OK(host_set_group(link, 1234, true));
	CHECK(stat(volume, &st) == 0 && st.st_gid == 1234);
	CHECK(stat(inner, &st) == 0 && st.st_gid == 1234);
}

TEST(volume_host, the_group_is_set_in_the_volume_but_not_behind_links)
{
	scoped_free char *volume = in_dir("volume");
	scoped_free char *file = in_dir("volume/file");
	scoped_free char *link = in_dir("volume/link");
	scoped_free char *outside = in_dir("outside");
	struct stat st;

	test_need_root();
	CHECK(mkdir(volume, 0755) == 0 && close(creat(file, 0600)) == 0);
	CHECK(close(creat(outside, 0600)) == 0 && symlink(outside, link) == 0);
	CHECK_OK(host_set_group(volume, 2000, false));
	CHECK(stat(volume, &st) == 0 && st.st_gid == 2000 && (st.st_mode & 07777) == 02775);
	CHECK(stat(file, &st) == 0 && st.st_gid == 2000 && (st.st_mode & 07777) == 0660);
	CHECK(stat(outside, &st) == 0 && st.st_gid != 2000 && (st.st_mode & 07777) == 0600);
	/* OnRootMismatch: the top directory is right, so everything below is unchanged. */
	CHECK(chown(file, 0, 0) == 0);
	CHECK_OK(host_set_group(volume, 2000, true));
	CHECK(stat(file, &st) == 0 && st.st_gid == 0);
}

TEST(volume_host, files_that_refuse_the_group_are_no_failure)
{
	scoped_free char *volume = in_dir("volume");

	test_need_root();
	CHECK(unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	CHECK(mkdir(volume, 0755) == 0 && mount("none", volume, "tmpfs", MS_RDONLY, NULL) == 0);
	CHECK_OK(host_set_group(volume, 2000, false));
	CHECK(umount(volume) == 0);
}

TEST(volume_host, an_unfinished_change_of_the_group_leaves_the_top_as_it_was)
{
	scoped_free char *volume = in_dir("volume");
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	const char *too_deep = volume;
	struct stat st;

	test_need_root();
	for (int depth = 0; depth < 520; depth++)
		too_deep = arena_printf(&a, "%s/d", too_deep);
	CHECK_OK(dir_make(too_deep, 0755));
	e = host_set_group(volume, 2000, true);
	CHECK(e != NULL);
	CHECK(stat(volume, &st) == 0 && st.st_gid != 2000);
}

struct swap {
	pthread_t thread;
	const char *directory, *link;
	bool over; /* Relaxed atomic. */
};

static void *swap_on(void *data)
{
	struct swap *s = data;

	while (!__atomic_load_n(&s->over, __ATOMIC_RELAXED))
		(void)renameat2(AT_FDCWD, s->directory, AT_FDCWD, s->link, RENAME_EXCHANGE);
	return NULL;
}

/* A container repeatedly exchanges a directory in its volume with a link to the outside. */
TEST(volume_host, the_group_is_not_set_behind_a_link_that_replaced_a_directory)
{
	scoped_free char *volume = in_dir("volume");
	scoped_free char *directory = in_dir("volume/directory");
	scoped_free char *file = in_dir("volume/directory/file");
	scoped_free char *link = in_dir("volume/link");
	scoped_free char *outside = in_dir("outside");
	scoped_free char *host_file = in_dir("outside/file");
	struct swap swap = { .directory = directory, .link = link };
	struct stat st;

	test_need_root();
	CHECK(mkdir(volume, 0755) == 0 && mkdir(directory, 0755) == 0 && mkdir(outside, 0755) == 0);
	CHECK(close(creat(file, 0600)) == 0 && close(creat(host_file, 0600)) == 0);
	CHECK(symlink(outside, link) == 0);
	CHECK(pthread_create(&swap.thread, NULL, swap_on, &swap) == 0);
	for (int i = 0; i < 2000; i++)
		CHECK_OK(host_set_group(volume, 2000, false));
	__atomic_store_n(&swap.over, true, __ATOMIC_RELAXED);
	CHECK(pthread_join(swap.thread, NULL) == 0);
	CHECK(stat(outside, &st) == 0 && st.st_gid != 2000 && (st.st_mode & 07777) == 0755);
	CHECK(stat(host_file, &st) == 0 && st.st_gid != 2000 && (st.st_mode & 07777) == 0600);
}
