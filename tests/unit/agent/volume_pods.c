/* SPDX-License-Identifier: Apache-2.0 */
/* Volumes of pods with virtual time and an in-memory cluster: setup, changes, tokens, claims,
 * teardown. Needs root. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "agent/disk/mount.h"
#include "agent/selinux/selinux_label.h"
#include "agent/volume/volume.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/csi_attachment.h"
#include "base/file.h"
#include "net/loop.h"
#include "tests/lib/fake_client.h"
#include "tests/lib/sample.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/san_node.h"

/* Answers token requests itself and passes everything else to the in-memory cluster. */
struct token_client {
	struct client client;
	struct fake_client *fake;
	struct run *run;
	struct client_call *token_call;
	int count;
	bool refuse;
};

struct run {
	struct world *w;
	struct loop *loop;
	struct fake_clock clock;
	struct fake_client fake;
	struct token_client tokens;
	struct pod_volumes *volumes;
	struct arena a;
	char *dir;
	int64_t memory_bytes; /* Of the pod. */
	struct scsi_roots disks;
	struct selinux_policy selinux;
	bool done, closed, grouped;
	struct err *error;
	struct value pod;
	struct pod_volumes_request request;
};

static struct token_client *tokens_of(struct client *c)
{
	return container_of(c, struct token_client, client);
}

static void on_call(struct client *c, struct client_call *call)
{
	struct token_client *t = tokens_of(c);

	if (strcmp(call->target.resource, "serviceaccounts") == 0) {
		CHECK(t->token_call == NULL);
		CHECK_STR(call->target.subresource, "token");
		t->token_call = call;
	} else
		client_call(&t->fake->client, call);
}

static void on_watch(struct client *c, struct client_watch *w)
{
	client_watch(&tokens_of(c)->fake->client, w);
}

static void on_unwatch(struct client *c, struct client_watch *w)
{
	client_unwatch(&tokens_of(c)->fake->client, w);
}

static const struct client_ops token_ops = { .call = on_call,
					     .watch = on_watch,
					     .unwatch = on_unwatch };

static void answer_token(struct token_client *t)
{
	static struct err refused = ERR_STATIC(ERR_FORBIDDEN, "not today");
	struct client_call *call = t->token_call;
	struct client_answer answer = { .status = 201 };
	scoped_arena a = { 0 };
	time_t expires = (time_t)(loop_wall_ms(t->run->loop) / 1000) + 600;
	const char *json;
	char text[32];
	struct value v;
	struct blob *blob;
	struct tm tm;

	arena_init(&a, 0);
	t->token_call = NULL;
	if (t->refuse) {
		answer.err = &refused;
		answer.status = 403;
		call->done(call, &answer);
		return;
	}
	gmtime_r(&expires, &tm);
	strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &tm);
	json = arena_printf(&a,
			    "{\"status\":{\"token\":\"token-%d\",\"expirationTimestamp\":\"%s\"}}",
			    ++t->count, text);
	CHECK_OK(codec_json_read(&a, type_builtin(K8S_AUTHENTICATION_V1_TOKEN_REQUEST),
				 BYTES_STR(json), NULL, &v));
	blob = codec_storage_blob(type_builtin(K8S_AUTHENTICATION_V1_TOKEN_REQUEST), NULL, &v);
	answer.body = blob_bytes(blob);
	call->done(call, &answer);
	blob_unref(blob);
}

static void settle_ms(struct run *r, uint64_t ms)
{
	uint64_t end = world_now_ms(r->w) + ms;

	while (world_now_ms(r->w) < end) {
		world_run_until(r->w, min(end, world_now_ms(r->w) + 20));
		while (fake_client_step(&r->fake) || r->tokens.token_call != NULL)
			if (r->tokens.token_call != NULL)
				answer_token(&r->tokens);
	}
}

static void settle(struct run *r)
{
	settle_ms(r, 1000);
}

/* Returns false if mounts are not possible here. */
static bool start_test(struct run *r)
{
	if (geteuid() != 0)
		return false;
	CHECK(unshare(CLONE_NEWNS) == 0);
	CHECK(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	memset(r, 0, sizeof(*r));
	arena_init(&r->a, 0);
	r->dir = mem_printf("%s/pod", test_dir());
	CHECK(mkdir(r->dir, 0755) == 0 ||
	      errno == EEXIST); /* The agent's directory was used by an earlier run. */
	r->w = world_new(test_seed());
	r->loop = world_loop_new(r->w, "test");
	fake_clock_init(&r->clock, test_seed());
	fake_client_init(&r->fake, &r->clock);
	r->tokens = (struct token_client){ .client = { &token_ops }, .fake = &r->fake, .run = r };
	r->disks = san_node_make(&r->a);
	r->selinux = (struct selinux_policy){ .process = "", .file = "" };
	r->volumes = volumes_open(&(struct volumes_config){ .loop = r->loop,
							    .client = &r->tokens.client,
							    .disks = &r->disks,
							    .selinux = &r->selinux });
	return true;
}

static void on_closed(void *data)
{
	((struct run *)data)->closed = true;
}

static void finish_test(struct run *r)
{
	err_free(r->error);
	volumes_close(r->volumes, on_closed, r);
	settle(r);
	CHECK(r->closed);
	CHECK_INT(r->fake.kept, 0);
	fake_client_deinit(&r->fake);
	fake_clock_deinit(&r->clock);
	world_free(r->w);
	arena_deinit(&r->a);
	free(r->dir);
}

static void on_done(struct pod_volumes_request *q, struct err *e)
{
	struct run *r = container_of(q, struct run, request);

	CHECK(!r->done);
	r->done = true;
	r->error = e;
}

static void request_volumes(struct run *r, bool set_up)
{
	err_free(r->error);
	r->error = NULL;
	r->done = false;
	r->request = (struct pod_volumes_request){
		.done = on_done,
		.pod = &r->pod,
		.uid = strcmp(strrchr(r->dir, '/'), "/pod") == 0 ? "u" : "other",
		.dir = r->dir,
		.memory_bytes = r->memory_bytes,
	};
	if (set_up)
		r->volumes->ops->setup(r->volumes, &r->request);
	else
		r->volumes->ops->teardown(r->volumes, &r->request);
	CHECK(!r->done);
}

static void set_pod(struct run *r, const char *volumes)
{
	CHECK_OK(codec_json_read(
		&r->a, type_builtin(K8S_CORE_V1_POD),
		BYTES_STR(arena_printf(&r->a,
				       "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\","
				       "\"uid\":\"u\"},\"spec\":{\"containers\":[{\"name\":\"c\"}],"
				       "\"serviceAccountName\":\"sa\","
				       "\"securityContext\":{%s},\"volumes\":[%s]}}",
				       r->grouped ? "\"fsGroup\":2000" : "", volumes)),
		NULL, &r->pod));
}

static void set_up(struct run *r, const char *volumes)
{
	set_pod(r, volumes);
	request_volumes(r, true);
	settle(r);
	CHECK(r->done);
}

static const char *mounted(struct run *r, const char *mount, const char *sub_path,
			   struct pod_mount *ret)
{
	struct value v;

	ret->container = "c";
	CHECK_OK(codec_json_read(&r->a, type_builtin(K8S_CORE_V1_VOLUME_MOUNT), BYTES_STR(mount),
				 NULL, &v));
	CHECK_OK(r->volumes->ops->mount_of(r->volumes, &r->pod, r->dir, &v, sub_path, &r->a, ret));
	return ret->source;
}

static const char *text_of(struct run *r, const char *directory, const char *name)
{
	scoped_fd fd = open(arena_printf(&r->a, "%s/%s", directory, name), O_RDONLY);
	char text[128];
	ssize_t n = fd >= 0 ? read(fd, text, sizeof(text)) : -1;

	return n < 0 ? "(not there)" : arena_strndup(&r->a, text, (size_t)n);
}

#define CONFIG_MAP(value)                                                                          \
	"{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"cm\","             \
	"\"namespace\":"                                                                           \
	"\"n\"},\"data\":{\"k\":\"" value "\"}}"

TEST(volumes, a_changed_config_map_updates_the_files)
{
	struct pod_mount m = { 0 };
	const char *directory;
	struct run r;

	if (!start_test(&r))
		return;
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

	if (!start_test(&r))
		return;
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

	if (!start_test(&r))
		return;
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

	if (!start_test(&r))
		return;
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

TEST(volumes, a_refused_first_token_fails_the_volume)
{
	struct run r;

	if (!start_test(&r))
		return;
	r.tokens.refuse = true;
	set_up(&r, TOKEN);
	CHECK(r.error != NULL &&
	      strstr(r.error->message, "failed to fetch token: not today") != NULL);
	r.tokens.refuse = false;
	set_up(&r, TOKEN);
	CHECK_OK(r.error);
	finish_test(&r);
}

TEST(volumes, resolves_a_claim_to_its_directory)
{
	static const char claim[] =
		"{\"name\":\"v\",\"persistentVolumeClaim\":{\"claimName\":\"pvc\"}}";
	char *path = mem_printf("%s/data", test_dir());
	struct pod_mount m = { 0 };
	struct stat st;
	struct run r;

	if (!start_test(&r)) {
		free(path);
		return;
	}
	set_up(&r, claim);
	CHECK(r.error != NULL && strstr(r.error->message, "error processing PVC n/pvc") != NULL);
	fake_client_put(
		&r.fake,
		"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":"
		"{\"name\":\"pvc\",\"namespace\":\"n\"},\"status\":{\"phase\":\"Pending\"}}");
	set_up(&r, claim);
	CHECK(r.error != NULL && strstr(r.error->message, "PVC is not bound") != NULL);
	fake_client_put(&r.fake,
			"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":"
			"{\"name\":\"pvc\",\"namespace\":\"n\",\"uid\":\"c1\"},\"spec\":{"
			"\"volumeName\":\"pv\"},"
			"\"status\":{\"phase\":\"Bound\"}}");
	fake_client_put(
		&r.fake,
		"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":"
		"{\"name\":\"pv\"},\"spec\":{\"claimRef\":{\"uid\":\"other\"},\"hostPath\":{"
		"\"path\":\"/\"}}}");
	set_up(&r, claim);
	CHECK(r.error != NULL && strstr(r.error->message, "bound to another claim") != NULL);
	fake_client_put(
		&r.fake,
		arena_printf(
			&r.a,
			"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":"
			"{\"name\":\"pv\"},\"spec\":{\"claimRef\":{\"uid\":\"c1\"},\"hostPath\":{"
			"\"path\":\"%s\",\"type\":\"DirectoryOrCreate\"}}}",
			path));
	set_up(&r, claim);
	CHECK_OK(r.error);
	CHECK_STR(mounted(&r,
			  "{\"name\":\"v\",\"mountPath\":\"/"
			  "x\",\"mountPropagation\":\"HostToContainer\"}",
			  "", &m),
		  path);
	CHECK_STR(m.propagation, "rslave");
	CHECK(!m.read_only);
	/* The pod's group gets a local volume, but not a hostPath. */
	CHECK_OK(codec_json_read(
		&r.a, type_builtin(K8S_CORE_V1_POD),
		BYTES_STR(
			"{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\"},"
			"\"spec\":{\"securityContext\":{\"fsGroup\":2000},\"containers\":[{"
			"\"name\":\"c\"}],\"volumes\":[{\"name\":\"v\",\"persistentVolumeClaim\":{"
			"\"claimName\":\"pvc\"}}]}}"),
		NULL, &r.pod));
	request_volumes(&r, true);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(stat(path, &st) == 0 && st.st_gid == 0);
	fake_client_put(
		&r.fake,
		arena_printf(&r.a,
			     "{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":"
			     "{\"name\":\"pv\"},\"spec\":{\"claimRef\":{\"uid\":\"c1\"},\"local\":{"
			     "\"path\":"
			     "\"%s\"}}}",
			     path));
	/* The group is only set when the pod starts; later files belong to the containers. */
	request_volumes(&r, true);
	settle(&r);
	CHECK(stat(path, &st) == 0 && st.st_gid == 0);
	request_volumes(&r, false);
	settle(&r);
	request_volumes(&r, true);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(stat(path, &st) == 0 && st.st_gid == 2000 && (st.st_mode & 02070) == 02070);
	/* The data outlives the pod. */
	request_volumes(&r, false);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(access(path, F_OK) == 0);
	free(path);
	finish_test(&r);
}

static const char local_claim[] =
	"{\"name\":\"v\",\"persistentVolumeClaim\":{\"claimName\":\"pvc\"}}";

/* Creates a claim that is bound to a local volume with these members. */
static void put_local(struct run *r, const char *path, const char *local, const char *spec)
{
	fake_client_put(&r->fake,
			"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":"
			"{\"name\":\"pvc\",\"namespace\":\"n\",\"uid\":\"c1\"},\"spec\":{"
			"\"volumeName\":\"pv\"},\"status\":{\"phase\":\"Bound\"}}");
	fake_client_put(&r->fake,
			arena_printf(&r->a,
				     "{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\","
				     "\"metadata\":{\"name\":\"pv\"},\"spec\":{\"claimRef\":{"
				     "\"uid\":\"c1\"},\"local\":{\"path\":\"%s\"%s}%s}}",
				     path, local, spec));
}

static void set_node_zone(struct run *r, const char *zone)
{
	struct value node;

	CHECK_OK(codec_json_read(&r->a, type_builtin(K8S_CORE_V1_NODE),
				 BYTES_STR(arena_printf(&r->a,
							"{\"metadata\":{\"name\":\"n1\",\"labels\":"
							"{\"zone\":\"%s\"}}}",
							zone)),
				 NULL, &node));
	volumes_set_node(r->volumes, &node);
}

TEST(volumes, all_claims_of_a_pod_are_resolved_a_few_at_a_time)
{
	struct pod_mount m = { 0 };
	scoped_buf list = { 0 };
	struct run r;

	if (!start_test(&r))
		return;
	put_local(&r, test_dir(), "", "");
	for (int i = 0; i < 30; i++)
		buf_printf(&list,
			   "%s{\"name\":\"v%d\",\"persistentVolumeClaim\":{\"claimName\":\"pvc\"}}",
			   i > 0 ? "," : "", i);
	set_up(&r, arena_text(&r.a, buf_bytes(&list)));
	CHECK_OK(r.error);
	CHECK_STR(mounted(&r, "{\"name\":\"v29\",\"mountPath\":\"/x\"}", "", &m), test_dir());
	finish_test(&r);
}

/* Further requests are those of the pod with this directory. */
static void switch_pod(struct run *r, const char *name)
{
	free(r->dir);
	r->dir = mem_printf("%s/%s", test_dir(), name);
	CHECK_OK(dir_make(r->dir, 0755));
}

TEST(volumes, read_write_once_pod_is_for_one_pod_also_after_a_restart)
{
	static const char mode[] = ",\"accessModes\":[\"ReadWriteOncePod\"]";
	struct run r;

	if (!start_test(&r))
		return;
	put_local(&r, test_dir(), "", mode);
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	finish_test(&r);

	CHECK(start_test(&r));
	put_local(&r, test_dir(), "", mode);
	switch_pod(&r, "second");
	set_up(&r, local_claim);
	CHECK_STR(r.error->message,
		  "MountVolume.SetUp failed for volume \"pv\" : volume uses the ReadWriteOncePod "
		  "access mode and is already in use by another pod");
	switch_pod(&r, "pod");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	request_volumes(&r, false);
	settle(&r);
	switch_pod(&r, "second");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	finish_test(&r);
}

TEST(volumes, uses_an_existing_local_volume_but_never_creates_one)
{
	static const char in_zone_a[] =
		",\"nodeAffinity\":{\"required\":{\"nodeSelectorTerms\":[{\"matchExpressions\":[{"
		"\"key\":\"zone\",\"operator\":\"In\",\"values\":[\"a\"]}]}]}}";
	struct pod_mount m = { 0 };
	const char *path;
	struct run r;

	if (!start_test(&r))
		return;
	path = arena_printf(&r.a, "%s/disk", test_dir());
	put_local(&r, path, "", in_zone_a);
	set_up(&r, local_claim);
	CHECK_STR(r.error->message, "MountVolume.NodeAffinity check failed for volume \"pv\" : the "
				    "Node is not known yet");
	set_node_zone(&r, "b");
	set_up(&r, local_claim);
	CHECK_STR(r.error->message, "MountVolume.NodeAffinity check failed for volume \"pv\" : no "
				    "matching NodeSelectorTerms");
	set_node_zone(&r, "a");
	set_up(&r, local_claim);
	CHECK_STR(r.error->message,
		  arena_printf(&r.a,
			       "MountVolume.NewMounter initialization failed for volume \"pv\" : "
			       "path \"%s\" does not exist",
			       path));
	CHECK(access(path, F_OK) != 0);
	CHECK(mkdir(path, 0755) == 0);
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK_STR(mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m), path);
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

/* A loop device; NULL: not available here. */
static const char *loop_device(struct run *r, const char *file)
{
	const char *out = arena_printf(&r->a, "%s/loop", test_dir());
	const char *command = arena_printf(
		&r->a, "truncate -s 16M %s && losetup --find --show %s >%s 2>&1", file, file, out);
	scoped_buf text = { 0 };

	if (system(command) != 0) {
		printf("SKIP volumes.a_local_volume_may_be_a_device: no loop device\n");
		return NULL;
	}
	CHECK_OK(file_read(out, 256, &text));
	return arena_strndup(&r->a, (const char *)text.data, text.len - 1);
}

TEST(volumes, a_local_volume_may_be_a_device)
{
	const char *device, *directory, *name;
	struct pod_mount m = { 0 };
	bool read_only = true;
	struct statfs fs;
	struct run r;

	if (!start_test(&r))
		return;
	device = loop_device(&r, arena_printf(&r.a, "%s/file", test_dir()));
	if (device == NULL) {
		finish_test(&r);
		return;
	}
	/* An empty device is formatted. */
	put_local(&r, device, ",\"fsType\":\"ext4\"", ",\"mountOptions\":[\"noatime\",\"nodev\"]");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	directory = mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m);
	CHECK(statfs(directory, &fs) == 0 && fs.f_type == EXT4_SUPER_MAGIC);
	CHECK((fs.f_flags & (ST_NOATIME | ST_NODEV)) == (ST_NOATIME | ST_NODEV));
	CHECK(mkdir(arena_printf(&r.a, "%s/kept", directory), 0755) == 0);
	request_volumes(&r, false);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(access(directory, F_OK) != 0);
	/* Existing content stays, also without an fsType. */
	put_local(&r, device, "", "");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK(access(arena_printf(&r.a, "%s/kept", directory), F_OK) == 0);
	request_volumes(&r, false);
	settle(&r);
	/* volumeMode Block. */
	put_local(&r, device, "", ",\"volumeMode\":\"Block\"");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK_OK(r.volumes->ops->device_of(r.volumes, &r.pod, "v", &r.a, &name, &read_only));
	CHECK_STR(name, device);
	CHECK(!read_only);
	request_volumes(&r, false);
	settle(&r);
	CHECK(system(arena_printf(&r.a, "losetup -d %s", device)) == 0);
	finish_test(&r);
}

/* A PersistentVolume with an iSCSI disk, and its Secret. */
static void put_iscsi(struct run *r, const char *more)
{
	static const char secret[] =
		"{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\"name\":\"chap\","
		"\"namespace\":\"s\"},\"data\":{\"node.session.auth.password\":\"b3Blbg==\"}}";

	static const char attachment[] =
		"{\"apiVersion\":\"storage.k8s.io/v1\",\"kind\":\"VolumeAttachment\","
		"\"metadata\":{\"name\":\"%s\"},\"spec\":{\"nodeName\":\"n1\"}}";

	set_node_zone(r, "a");
	fake_client_put(&r->fake,
			arena_printf(&r->a, attachment,
				     csi_attachment_name(&r->a, "192.0.2.1:" SAN_TARGET ":7",
							 "iscsi.tripod.io", "n1")));
	fake_client_put(&r->fake, secret);
	fake_client_put(&r->fake,
			"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":"
			"{\"name\":\"pvc\",\"namespace\":\"n\",\"uid\":\"c1\"},\"spec\":{"
			"\"volumeName\":\"pv\"},\"status\":{\"phase\":\"Bound\"}}");
	fake_client_put(
		&r->fake,
		arena_printf(
			&r->a,
			"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":{"
			"\"name\":\"pv\"},\"spec\":{\"claimRef\":{\"uid\":\"c1\"}%s,\"iscsi\":{"
			"\"targetPortal\":\"192.0.2.1\",\"iqn\":\"" SAN_TARGET
			"\",\"lun\":7,\"chapAuthSession\":true,\"secretRef\":{\"name\":"
			"\"chap\",\"namespace\":\"s\"}}}}",
			more));
}

TEST(volumes, an_iscsi_disk_is_mounted_for_the_pod_and_detached_after_it)
{
	const char *device, *directory, *name;
	struct pod_mount m = { 0 };
	bool read_only = true;
	struct statfs fs;
	struct run r;

	if (!start_test(&r))
		return;
	device = loop_device(&r, arena_printf(&r.a, "%s/file", test_dir()));
	if (device == NULL) {
		finish_test(&r);
		return;
	}
	san_node_link(&r.a, "dev/sd1", device);
	put_iscsi(&r, "");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	directory = mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m);
	CHECK(statfs(directory, &fs) == 0 && fs.f_type == EXT4_SUPER_MAGIC);
	CHECK(strstr(san_node_read(&r.a, "database/nodes/" SAN_TARGET "/192.0.2.1,3260,1/default"),
		     "node.session.auth.password = open\n") != NULL);
	request_volumes(&r, false);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(access(directory, F_OK) != 0);
	CHECK(strstr(san_node_calls(&r.a), "--logout\n") != NULL);
	put_iscsi(&r, ",\"volumeMode\":\"Block\"");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK_OK(r.volumes->ops->device_of(r.volumes, &r.pod, "v", &r.a, &name, &read_only));
	CHECK_STR(name, arena_printf(&r.a, "%s/sd1", r.disks.dev));
	request_volumes(&r, false);
	settle(&r);
	/* The pod's own volume; the error names the step as kubelet does. */
	san_node_write(&r.a, "refuse", "--login");
	set_up(&r, "{\"name\":\"v\",\"iscsi\":{\"targetPortal\":\"192.0.2.1\",\"iqn\":\"" SAN_TARGET
		   "\",\"lun\":7}}");
	CHECK(r.error != NULL);
	CHECK(strstr(r.error->message, "MountVolume.WaitForAttach failed for volume \"v\" : ") ==
	      r.error->message);
	request_volumes(&r, false);
	settle(&r);
	CHECK(system(arena_printf(&r.a, "losetup -d %s", device)) == 0);
	finish_test(&r);
}

/* Mounts a tmpfs instead of an export and keeps the arguments, since test machines have no server. */
static void replace_mount_program(struct run *r, const char *bin)
{
	const char *script =
		arena_printf(&r->a,
			     "#!/bin/sh\necho \"$*\" >%s/arguments\n"
			     "for last; do :; done\nexec /bin/mount -t tmpfs none \"$last\"\n",
			     bin);

	CHECK_OK(dir_make(bin, 0755));
	CHECK_OK(file_write(arena_printf(&r->a, "%s/mount", bin), BYTES_STR(script), 0755));
	setenv("PATH", arena_printf(&r->a, "%s:%s", bin, getenv("PATH")), 1);
}

#define NFS "{\"server\":\"fd00::1\",\"path\":\"/-o, x\",\"readOnly\":true}"

TEST(volumes, nfs_exports_are_mounted_for_the_pod)
{
	struct pod_mount m = { 0 };
	const char *directory, *bin;
	struct run r;

	if (!start_test(&r))
		return;
	bin = arena_printf(&r.a, "%s/bin", test_dir());
	replace_mount_program(&r, bin);
	set_up(&r, "{\"name\":\"v\",\"nfs\":" NFS "}");
	CHECK_OK(r.error);
	directory = mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m);
	CHECK(m.read_only && disk_is_mount(directory));
	CHECK_STR(text_of(&r, bin, "arguments"),
		  arena_printf(&r.a, "-t nfs -o ro -- [fd00::1]:/-o, x %s\n", directory));
	request_volumes(&r, false);
	settle(&r);
	CHECK(access(directory, F_OK) != 0);
	/* The same by a claim, with the options of its volume. */
	fake_client_put(&r.fake,
			"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":"
			"{\"name\":\"pvc\",\"namespace\":\"n\",\"uid\":\"c1\"},\"spec\":{"
			"\"volumeName\":\"pv\"},\"status\":{\"phase\":\"Bound\"}}");
	fake_client_put(
		&r.fake,
		"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":{\"name\":"
		"\"pv\"},\"spec\":{\"claimRef\":{\"uid\":\"c1\"},\"mountOptions\":["
		"\"nfsvers=4.1\",\"hard\"],\"nfs\":" NFS "}}");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK(strncmp(text_of(&r, bin, "arguments"), "-t nfs -o nfsvers=4.1,hard,ro -- ", 33) == 0);
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

TEST(volumes, have_the_selinux_label_of_their_containers)
{
	static const char level[] = "{\"level\":\"s0:c1,c2\"}";
	static const char mount[] = "{\"name\":\"v\",\"mountPath\":\"/x\"}";
	struct value *container, options, list;
	char text[64] = "";
	const char *bin;
	struct run r;

	if (!start_test(&r))
		return;
	r.selinux = (struct selinux_policy){ .process = "u:r:p:s0", .file = "u:r:f:s0" };
	set_pod(&r, "{\"name\":\"v\",\"emptyDir\":{}}");
	CHECK_OK(json_parse(&r.a, BYTES_STR(level), &options));
	CHECK_OK(json_parse(&r.a, BYTES_STR(mount), &list));
	container = value_at(value_path(&r.pod, "spec.containers"), 0);
	value_append(&r.a, value_need_list(&r.a, container, "volumeMounts"), list);
	value_set(&r.a, value_need_object(&r.a, container, "securityContext"), "seLinuxOptions",
		  options);
	request_volumes(&r, true);
	settle(&r);
	CHECK_OK(r.error);
	if (lgetxattr(arena_printf(&r.a, "%s/volumes/kubernetes.io~empty-dir/v", r.dir),
		      "security.selinux", text, sizeof(text) - 1) > 0)
		CHECK_STR(text, "u:r:f:s0:c1,c2");
	request_volumes(&r, false);
	settle(&r);
	/* A disk for one pod is mounted with it. */
	bin = arena_printf(&r.a, "%s/bin", test_dir());
	replace_mount_program(&r, bin);
	san_node_write(&r.a, "bin/blkid", "#!/bin/sh\n");
	san_node_write(&r.a, "bin/fsck", "#!/bin/sh\n");
	CHECK(system(arena_printf(&r.a, "chmod +x %s/*", bin)) == 0);
	put_iscsi(&r, ",\"accessModes\":[\"ReadWriteOncePod\"]");
	value_set(&r.a, value_path(&r.pod, "spec"), "volumes", value_list());
	CHECK_OK(json_parse(&r.a, BYTES_STR(local_claim), &list));
	value_append(&r.a, value_path(&r.pod, "spec.volumes"), list);
	request_volumes(&r, true);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(strstr(text_of(&r, bin, "arguments"), "-o context=\"u:r:f:s0:c1,c2\" -- ") != NULL);
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

TEST(volumes, an_ephemeral_volume_uses_the_claim_of_its_pod)
{
	static const char volume[] = "{\"name\":\"v\",\"ephemeral\":{}}";
	static const char claim[] =
		"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":{\"name\":"
		"\"p-v\",\"namespace\":\"n\",\"uid\":\"c1\",\"ownerReferences\":[{\"kind\":\"Pod\","
		"\"name\":\"p\",\"uid\":\"%s\",\"controller\":true}]},\"spec\":{\"volumeName\":"
		"\"pv\"},"
		"\"status\":{\"phase\":\"Bound\"}}";
	struct pod_mount m = { 0 };
	struct run r;

	if (!start_test(&r))
		return;
	fake_client_put(&r.fake,
			arena_printf(&r.a,
				     "{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\","
				     "\"metadata\":{\"name\":\"pv\"},\"spec\":{\"claimRef\":"
				     "{\"uid\":\"c1\"},\"hostPath\":{\"path\":\"%s\"}}}",
				     test_dir()));
	fake_client_put(&r.fake, arena_printf(&r.a, claim, "somebody else's"));
	set_up(&r, volume);
	CHECK(r.error != NULL && strstr(r.error->message, "pod is not owner") != NULL);
	fake_client_put(&r.fake, arena_printf(&r.a, claim, "u"));
	set_up(&r, volume);
	CHECK_OK(r.error);
	CHECK_STR(mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m), test_dir());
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

	if (!start_test(&r))
		return;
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

	if (!start_test(&r))
		return;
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

	if (!start_test(&r))
		return;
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

	if (!start_test(&r))
		return;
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
	CHECK(start_test(&r));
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

	if (!start_test(&r))
		return;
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
