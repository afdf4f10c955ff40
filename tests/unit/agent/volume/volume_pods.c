/* SPDX-License-Identifier: Apache-2.0 */
/* Volumes of pods: setup, changes, tokens, teardown. Needs root. */
#include "tests/unit/agent/volume/volume_run.h"

#define CONFIG_MAP(value)                                                                          \
	"{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"cm\","             \
	"\"namespace\":"                                                                           \
	"\"n\"},\"data\":{\"k\":\"" value "\"}}"

TEST(volumes, a_changed_config_map_updates_the_files)
{
	struct pod_mount m = { 0 };
	const char *directory;
	struct run r;

	start_test(&r);
	fake_client_put(&r.fake, CONFIG_MAP("one"));
	set_up(&r, "{\"name\":\"v\",\"configMap\":{\"name\":\"cm\"}}");
	CHECK_OK(r.error);
	directory = mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m);
	CHECK(m.read_only && m.type == NULL);
	CHECK_STR(m.propagation, "rprivate");
	CHECK_STR(text_of(&r, directory, "k"), "one");
	fake_client_put(&r.fake, CONFIG_MAP("two"));
	settle(&r);
	CHECK_STR(text_of(&r, directory, "k"), "two");
	/* The files of a deleted object stay. */
	fake_client_remove(&r.fake, "configmaps", "n", "cm");
	settle(&r);
	CHECK_STR(text_of(&r, directory, "k"), "two");
	request_volumes(&r, false);
	settle(&r);
	CHECK(r.done);
	CHECK_OK(r.error);
	CHECK(access(directory, F_OK) != 0);
	finish_test(&r);
}

TEST(volumes, a_failed_update_is_repeated)
{
	struct pod_mount m = { 0 };
	const char *directory, *obstacle;
	struct run r;

	start_test(&r);
	fake_client_put(&r.fake, CONFIG_MAP("one"));
	set_up(&r, "{\"name\":\"v\",\"configMap\":{\"name\":\"cm\"}}");
	directory = mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m);
	obstacle = arena_printf(&r.a, "%s/..data_tmp", directory);
	CHECK(mkdir(obstacle, 0755) == 0);
	fake_client_put(&r.fake, CONFIG_MAP("two"));
	settle(&r);
	CHECK_STR(text_of(&r, directory, "k"), "one");
	CHECK(rmdir(obstacle) == 0);
	settle_ms(&r, 61 * 1000);
	CHECK_STR(text_of(&r, directory, "k"), "two");
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

static const char *volume_metrics(struct run *r)
{
	scoped_buf text = { 0 };

	volumes_write_metrics(r->volumes, &text);
	return arena_strndup(&r->a, (const char *)text.data, text.len);
}

TEST(volumes, are_counted_by_plugin)
{
#define MOUNTS(status, plugin)                                                                     \
	sample_value("storage_operation_duration_seconds_count{migrated=\"false\","                \
		     "operation_name=\"volume_mount\",status=\"" status "\",volume_plugin=\""      \
		     "kubernetes.io/" plugin "\"}")
	const char *text;
	struct run r;

	start_test(&r);
	set_up(&r, "{\"name\":\"v\",\"emptyDir\":{}},{\"name\":\"w\",\"emptyDir\":{}},"
		   "{\"name\":\"x\",\"hostPath\":{\"path\":\"/no/such\",\"type\":\"Directory\"}}");
	CHECK(r.error != NULL);
	CHECK(MOUNTS("success", "empty-dir") == 2);
	CHECK(MOUNTS("fail-unknown", "host-path") == 1);
	text = volume_metrics(&r);
	CHECK(strstr(text, "empty-dir\",state=\"actual_state_of_world\"} 0\n") != NULL);
	set_up(&r, "{\"name\":\"v\",\"emptyDir\":{}},{\"name\":\"w\",\"emptyDir\":{}}");
	CHECK_OK(r.error);
	CHECK_STR(strchr(strstr(volume_metrics(&r), "gauge"), '\n'),
		  "\nvolume_manager_total_volumes{plugin_name=\"kubernetes.io/empty-dir\","
		  "state=\"actual_state_of_world\"} 2\n"
		  "volume_manager_total_volumes{plugin_name=\"kubernetes.io/empty-dir\","
		  "state=\"desired_state_of_world\"} 2\n");
	finish_test(&r);
}

TEST(volumes, reports_missing_objects_and_finds_them_later)
{
	static const struct {
		const char *volume, *error;
	} cases[] = {
		{ "{\"name\":\"v\",\"configMap\":{\"name\":\"cm\"}}",
		  "MountVolume.SetUp failed for volume \"v\" : configmap \"cm\" not found" },
		{ "{\"name\":\"v\",\"hostPath\":{\"path\":\"/no/such\",\"type\":\"Directory\"}}",
		  "MountVolume.SetUp failed for volume \"v\" : hostPath type check failed: "
		  "/no/such is not a directory" },
		{ "{\"name\":\"v\",\"cephfs\":{\"monitors\":[\"m\"]}}",
		  "no volume plugin matched name: cephfs" },
	};
	struct run r;

	start_test(&r);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		set_up(&r, cases[i].volume);
		CHECK(r.error != NULL);
		CHECK_STR(r.error->message, cases[i].error);
	}
	fake_client_put(&r.fake, CONFIG_MAP("late"));
	set_up(&r, cases[0].volume);
	CHECK_OK(r.error);
	finish_test(&r);
}

#define TOKEN                                                                                      \
	"{\"name\":\"v\",\"projected\":{\"sources\":[{\"serviceAccountToken\":{\"path\":\"t\","    \
	"\"expirationSeconds\":600,\"audience\":\"me\"}}]}}"

TEST(volumes, renews_a_token_after_80_percent_of_its_lifetime)
{
	struct pod_mount m = { 0 };
	const char *directory;
	struct run r;

	start_test(&r);
	set_up(&r, TOKEN);
	CHECK_OK(r.error);
	directory = mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m);
	CHECK_STR(text_of(&r, directory, "t"), "token-1");
	/* The token is still valid, so a second setup does not request it again. */
	set_up(&r, TOKEN);
	CHECK_INT(r.tokens.count, 1);
	settle_ms(&r, 470 * 1000);
	CHECK_INT(r.tokens.count, 1);
	settle_ms(&r, 25 * 1000);
	CHECK_INT(r.tokens.count, 2);
	CHECK_STR(text_of(&r, directory, "t"), "token-2");
	/* If a renewal fails, the old token stays until a later one succeeds. */
	r.tokens.refuse = true;
	settle_ms(&r, 500 * 1000);
	CHECK_STR(text_of(&r, directory, "t"), "token-2");
	r.tokens.refuse = false;
	settle_ms(&r, 30 * 1000);
	CHECK_STR(text_of(&r, directory, "t"), "token-3");
	request_volumes(&r, false);
	settle(&r);
	CHECK_OK(r.error);
	finish_test(&r);
}

TEST(volumes, a_missing_host_path_does_not_stop_tokens)
{
	const char *path, *tokens, *volumes;
	struct run r;

	start_test(&r);
	path = arena_printf(&r.a, "%s/of-host", r.dir);
	tokens = arena_printf(&r.a, "%s/volumes/kubernetes.io~projected/v", r.dir);
	volumes = arena_printf(
		&r.a, "{\"name\":\"h\",\"hostPath\":{\"type\":\"Directory\",\"path\":\"%s\"}},%s",
		path, TOKEN);
	set_up(&r, volumes);
	CHECK(r.error != NULL);
	CHECK_STR(text_of(&r, tokens, "t"), "token-1");
	CHECK_INT(mkdir(path, 0700), 0);
	set_up(&r, volumes);
	CHECK_OK(r.error);
	CHECK_INT(rmdir(path), 0);
	settle_ms(&r, 500000);
	CHECK_STR(text_of(&r, tokens, "t"), "token-2");
	set_up(&r, volumes);
	CHECK_OK(r.error);
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

TEST(volumes, an_update_keeps_the_mode_of_an_empty_dir)
{
	static const char volumes[] = "{\"name\":\"e\",\"emptyDir\":{}}";
	const char *path;
	struct stat st;
	struct run r;

	start_test(&r);
	path = arena_printf(&r.a, "%s/volumes/kubernetes.io~empty-dir/e", r.dir);
	set_up(&r, volumes);
	CHECK_INT(chmod(path, 0700), 0);
	set_up(&r, volumes);
	CHECK_INT(stat(path, &st), 0);
	CHECK_INT(st.st_mode & 0777, 0700);
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

TEST(volumes, the_path_of_an_item_is_cleaned)
{
	const char *files;
	struct run r;

	start_test(&r);
	files = arena_printf(&r.a, "%s/volumes/kubernetes.io~configmap/m", r.dir);
	fake_client_put(&r.fake, CONFIG_MAP("one"));
	set_up(&r, "{\"name\":\"m\",\"configMap\":{\"name\":\"cm\",\"items\":[{\"key\":\"k\","
		   "\"path\":\"./a//b/\"}]}}");
	CHECK_OK(r.error);
	CHECK_STR(text_of(&r, files, "a/b"), "one");
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

TEST(volumes, an_update_keeps_mount_points)
{
	const char *files, *point;
	struct run r;

	start_test(&r);
	files = arena_printf(&r.a, "%s/volumes/kubernetes.io~configmap/m", r.dir);
	point = arena_printf(&r.a, "%s/point", files);
	fake_client_put(&r.fake, CONFIG_MAP("one"));
	set_up(&r, "{\"name\":\"m\",\"configMap\":{\"name\":\"cm\"}}");
	CHECK_OK(file_write(point, BYTES_STR(""), 0600));
	fake_client_put(&r.fake, CONFIG_MAP("two"));
	settle(&r);
	CHECK_STR(text_of(&r, files, "k"), "two");
	CHECK_INT(access(point, F_OK), 0);
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

TEST(volumes, a_deleted_config_map_does_not_stop_other_volumes)
{
	static const char volumes[] = "{\"name\":\"m\",\"configMap\":{\"name\":\"cm\"}}," TOKEN;
	const char *files, *tokens;
	struct run r;

	start_test(&r);
	files = arena_printf(&r.a, "%s/volumes/kubernetes.io~configmap/m", r.dir);
	tokens = arena_printf(&r.a, "%s/volumes/kubernetes.io~projected/v", r.dir);
	fake_client_put(&r.fake, CONFIG_MAP("one"));
	set_up(&r, volumes);
	CHECK_OK(r.error);
	fake_client_remove(&r.fake, "configmaps", "n", "cm");
	settle_ms(&r, 500000);
	CHECK_STR(text_of(&r, tokens, "t"), "token-2");
	CHECK_STR(text_of(&r, files, "k"), "one");
	set_up(&r, volumes); /* As after a change of the pod's labels. */
	CHECK_OK(r.error);
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

TEST(volumes, a_refused_first_token_fails_the_volume)
{
	struct run r;

	start_test(&r);
	r.tokens.refuse = true;
	set_up(&r, TOKEN);
	CHECK(r.error != NULL &&
	      strstr(r.error->message, "failed to fetch token: not today") != NULL);
	r.tokens.refuse = false;
	set_up(&r, TOKEN);
	CHECK_OK(r.error);
	finish_test(&r);
}

TEST(volumes, an_image_volume_is_read_only)
{
	static const char volume[] = "{\"name\":\"v\",\"image\":{\"reference\":\"i\"}}";
	scoped_free char *image = mem_printf("%s/image", test_dir());
	scoped_free char *directory = mem_printf("%s/image/part", test_dir());
	struct pod_mount m = { .image = image };
	struct value mount;
	struct run r;

	start_test(&r);
	CHECK(mkdir(image, 0755) == 0 && mkdir(directory, 0755) == 0);
	set_up(&r, volume);
	CHECK_OK(r.error);
	CHECK_STR(mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m), image);
	CHECK(m.read_only);
	mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "part", &m);
	/* Nothing is created in it. */
	CHECK_OK(codec_json_read(&r.a, type_builtin(K8S_CORE_V1_VOLUME_MOUNT),
				 BYTES_STR("{\"name\":\"v\",\"mountPath\":\"/x\"}"), NULL, &mount));
	CHECK_ERR(r.volumes->ops->mount_of(r.volumes, &r.pod, r.dir, &mount, "no", &r.a, &m),
		  ERR_IO);
	request_volumes(&r, false);
	settle(&r);
	CHECK_OK(r.error);
	finish_test(&r);
}

TEST(volumes, an_empty_dir_in_memory_is_a_tmpfs_with_its_size_limit)
{
	struct pod_mount m = { 0 };
	const char *directory;
	struct value v;
	struct err *e;
	struct stat st;
	struct run r;

	start_test(&r);
	set_up(&r, "{\"name\":\"v\",\"emptyDir\":{\"medium\":\"Memory\",\"sizeLimit\":\"64Ki\"}},"
		   "{\"name\":\"d\",\"emptyDir\":{}}");
	CHECK_OK(r.error);
	directory = mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m);
	/* Like the kernel's default for tmpfs, which kubelet keeps. */
	CHECK(stat(directory, &st) == 0 && (st.st_mode & 07777) == 01777);
	{
		scoped_fd fd =
			open(arena_printf(&r.a, "%s/f", directory), O_WRONLY | O_CREAT, 0600);
		char block[4096] = { 0 };
		int n = 0;

		while (n < 100 && write(fd, block, sizeof(block)) == sizeof(block))
			n++;
		CHECK_INT(n, 16);
	}
	mounted(&r, "{\"name\":\"d\",\"mountPath\":\"/x\"}", "a/b", &m);
	CHECK(stat(m.source, &st) == 0 && S_ISDIR(st.st_mode));
	CHECK_OK(codec_json_read(&r.a, type_builtin(K8S_CORE_V1_VOLUME_MOUNT),
				 BYTES_STR("{\"name\":\"d\",\"mountPath\":\"/x\"}"), NULL, &v));
	e = r.volumes->ops->mount_of(r.volumes, &r.pod, r.dir, &v, "a/../..", &r.a, &m);
	CHECK(e != NULL);
	CHECK_STR(e->message, "unable to provision SubPath `a/../..`: must not contain '..'");
	err_free(e);
	request_volumes(&r, false);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(access(directory, F_OK) != 0);
	CHECK_STR(text_of(&r, r.dir, "volumes"), "(not there)");
	finish_test(&r);
}

TEST(volumes, memory_volumes_are_not_swapped_and_limited_by_the_pod)
{
	struct pod_mount m = { 0 };
	scoped_buf mounts = { 0 };
	const char *line;
	struct utsname name;
	struct statfs fs;
	struct run r;

	start_test(&r);
	r.memory_bytes = 128 * 1024;
	set_up(&r, "{\"name\":\"v\",\"emptyDir\":{\"medium\":\"Memory\"}}");
	CHECK_OK(r.error);
	mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m);
	CHECK(statfs(m.source, &fs) == 0);
	CHECK_INT(fs.f_blocks * (uint64_t)fs.f_bsize, r.memory_bytes);
	CHECK_OK(file_read("/proc/self/mounts", 1 << 20, &mounts));
	buf_add_byte(&mounts, '\0');
	line = strstr((const char *)mounts.data, m.source);
	CHECK(line != NULL && uname(&name) == 0);
	if (strverscmp(name.release, "6.4") >= 0) {
		const char *option = strstr(line, "noswap");

		CHECK(option != NULL && option < line + strcspn(line, "\n"));
	}
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

TEST(volumes, the_group_is_set_once_even_after_a_restart)
{
	static const char volume[] = "{\"name\":\"v\",\"emptyDir\":{}}";
	struct pod_mount m = { 0 };
	const char *file;
	struct stat st;
	struct run r;
	scoped_fd fd = -1;

	start_test(&r);
	r.grouped = true;
	set_up(&r, volume);
	CHECK_OK(r.error);
	file = arena_printf(&r.a, "%s/key",
			    mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m));
	CHECK(stat(m.source, &st) == 0 && st.st_gid == 2000);
	/* ssh and other programs refuse a key that the group can read. */
	fd = open(file, O_WRONLY | O_CREAT, 0600);
	CHECK(fd >= 0 && fchown(fd, 1000, 1000) == 0);
	finish_test(&r);
	start_test(&r);
	r.grouped = true;
	set_up(&r, volume);
	CHECK_OK(r.error);
	CHECK(fstat(fd, &st) == 0);
	CHECK_INT(st.st_mode & 07777, 0600);
	CHECK_INT(st.st_gid, 1000);
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

/* Kubernetes' test "nonexistent volume subPath should have the correct mode and owner using FSGroup". */
TEST(volumes, a_sub_path_has_the_group_and_mode_of_its_volume)
{
	struct pod_mount m = { 0 };
	struct stat st;
	struct run r;

	start_test(&r);
	r.grouped = true;
	set_up(&r, "{\"name\":\"v\",\"emptyDir\":{\"medium\":\"Memory\"}}");
	CHECK_OK(r.error);
	CHECK(stat(mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "sub", &m), &st) == 0);
	CHECK_INT(st.st_mode & 07777, 03777);
	CHECK_INT(st.st_gid, 2000);
	CHECK_INT(st.st_uid, 0);
	request_volumes(&r, false);
	settle(&r);
	CHECK_OK(r.error);
	finish_test(&r);
}
