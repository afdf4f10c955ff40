/* SPDX-License-Identifier: Apache-2.0 */
/* See volume_run.h. */
#include "tests/unit/agent/volume/volume_run.h"

#include "tests/unit/root.h"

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

void settle_ms(struct run *r, uint64_t ms)
{
	uint64_t end = world_now_ms(r->w) + ms;

	while (world_now_ms(r->w) < end) {
		world_run_until(r->w, min(end, world_now_ms(r->w) + 20));
		while (fake_client_step(&r->fake) || r->tokens.token_call != NULL)
			if (r->tokens.token_call != NULL)
				answer_token(&r->tokens);
	}
}

void settle(struct run *r)
{
	settle_ms(r, 1000);
}

static void on_warning(void *data, const char *pod_uid, const char *reason, const char *message)
{
	struct run *r = data;

	r->warning = arena_printf(&r->a, "%s: %s", reason, message);
}

void start_test(struct run *r)
{
	test_need_root();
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
							    .selinux = &r->selinux,
							    .on_warning = on_warning,
							    .data = r });
}

static void on_closed(void *data)
{
	((struct run *)data)->closed = true;
}

void finish_test(struct run *r)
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

void request_volumes(struct run *r, bool set_up)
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

void set_pod(struct run *r, const char *volumes)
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

void set_up(struct run *r, const char *volumes)
{
	set_pod(r, volumes);
	request_volumes(r, true);
	settle(r);
	CHECK(r->done);
}

const char *mounted(struct run *r, const char *mount, const char *sub_path, struct pod_mount *ret)
{
	struct value v;

	ret->container = "c";
	CHECK_OK(codec_json_read(&r->a, type_builtin(K8S_CORE_V1_VOLUME_MOUNT), BYTES_STR(mount),
				 NULL, &v));
	CHECK_OK(r->volumes->ops->mount_of(r->volumes, &r->pod, r->dir, &v, sub_path, &r->a, ret));
	return ret->source;
}

const char *text_of(struct run *r, const char *directory, const char *name)
{
	scoped_fd fd = open(arena_printf(&r->a, "%s/%s", directory, name), O_RDONLY);
	char text[128];
	ssize_t n = fd >= 0 ? read(fd, text, sizeof(text)) : -1;

	return n < 0 ? "(not there)" : arena_strndup(&r->a, text, (size_t)n);
}
