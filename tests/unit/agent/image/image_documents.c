/* SPDX-License-Identifier: Apache-2.0 */
/* agent/runtime/image: names, documents, credentials and the index of images. Mostly tables. */
#include "agent/runtime/image/image_auth.h"
#include "workers/image/image_challenge.h"
#include "agent/runtime/image/image_index.h"
#include "agent/runtime/image/image_manifest.h"
#include "workers/image/image_refusal.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

#define HEX    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
#define DIGEST "sha256:" HEX

TEST(image_ref, parses_names_like_docker)
{
	static const struct {
		const char *text, *registry, *repository, *tag, *digest, *name;
	} cases[] = {
		{ "busybox", "docker.io", "library/busybox", "latest", "",
		  "docker.io/library/busybox:latest" },
		{ "busybox:1.36", "docker.io", "library/busybox", "1.36", "",
		  "docker.io/library/busybox:1.36" },
		{ "index.docker.io/library/busybox", "docker.io", "library/busybox", "latest", "",
		  "docker.io/library/busybox:latest" },
		{ "docker.io/traefik:v3", "docker.io", "library/traefik", "v3", "",
		  "docker.io/library/traefik:v3" },
		{ "index.docker.io/redis@" DIGEST, "docker.io", "library/redis", "", DIGEST,
		  "docker.io/library/redis@" DIGEST },
		{ "docker.io/team/app", "docker.io", "team/app", "latest", "",
		  "docker.io/team/app:latest" },
		{ "team/app", "docker.io", "team/app", "latest", "", "docker.io/team/app:latest" },
		{ "registry.k8s.io/pause:3.10", "registry.k8s.io", "pause", "3.10", "",
		  "registry.k8s.io/pause:3.10" },
		{ "localhost/a", "localhost", "a", "latest", "", "localhost/a:latest" },
		{ "[fd00::1]:5000/a:v1", "[fd00::1]:5000", "a", "v1", "", "[fd00::1]:5000/a:v1" },
		{ "localhost:5000/a/b:v1", "localhost:5000", "a/b", "v1", "",
		  "localhost:5000/a/b:v1" },
		{ "r.example/a@" DIGEST, "r.example", "a", "", DIGEST, "r.example/a@" DIGEST },
		{ "r.example/a:v1@" DIGEST, "r.example", "a", "v1", DIGEST, "r.example/a@" DIGEST },
		{ "a__b/c-d.e", "docker.io", "a__b/c-d.e", "latest", "",
		  "docker.io/a__b/c-d.e:latest" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct image_ref r;

		CHECK_OK(image_ref_parse(&a, cases[i].text, &r));
		CHECK_STR(r.registry, cases[i].registry);
		CHECK_STR(r.repository, cases[i].repository);
		CHECK_STR(r.tag, cases[i].tag);
		CHECK_STR(r.digest, cases[i].digest);
		CHECK_STR(r.name, cases[i].name);
	}
}

TEST(image_ref, rejects_invalid_names)
{
	static const char *const cases[] = {
		"",
		":tag",
		"a:",
		"a:-x",
		"busyBox",
		"a//b",
		"a/../b",
		"/a",
		"a/",
		"a b",
		"a@sha256:12",
		("a@md5:" HEX),
		"a:b:c",
		"a..b/c",
		"-a.example/b",
		"a.example:x/b",
		"a.example:/b",
		"a___b",
		"a-",
		"a@sha256:E3B0C44298FC1C149AFBF4C8996FB92427AE41E4649B934CA495991B7852B855",
	};
	scoped_arena a = { 0 };
	struct image_ref r;
	char longest[400];

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_ERR(image_ref_parse(&a, cases[i], &r), ERR_BAD_REQUEST);
	memset(longest, 'a', sizeof(longest) - 1);
	longest[sizeof(longest) - 1] = '\0';
	CHECK_ERR(image_ref_parse(&a, longest, &r), ERR_BAD_REQUEST);
}

TEST(image_manifest, chooses_the_entry_for_the_platform)
{
	static const char text[] = "{\"schemaVersion\":2,\"manifests\":["
				   "{\"mediaType\":\"m\",\"digest\":\"" DIGEST "\",\"size\":5,"
				   "\"platform\":{\"os\":\"windows\",\"architecture\":\"amd64\"}},"
				   "{\"mediaType\":\"m\",\"digest\":\"" DIGEST "\",\"size\":7,"
				   "\"platform\":{\"os\":\"linux\",\"architecture\":\"amd64\"},"
				   "\"annotations\":{\"io.containerd.image.name\":\"x:1\"}}]}";
	scoped_arena a = { 0 };
	struct image_document d;

	CHECK_OK(image_document_parse(&a, BYTES_STR(text), &d));
	CHECK(d.is_index);
	CHECK_INT(d.entry_count, 2);
	CHECK_INT(image_document_choose(&d, "amd64", NULL)->blob.size, 7);
	CHECK_STR(image_document_choose(&d, "amd64", NULL)->name, "x:1");
	CHECK(image_document_choose(&d, "arm64", NULL) == NULL);
}

/* "platform" is optional in an index; the configuration then determines it. */
TEST(image_manifest, an_entry_without_platform_matches_any)
{
	static const char text[] =
		"{\"schemaVersion\":2,\"manifests\":["
		"{\"mediaType\":\"m\",\"digest\":\"" DIGEST "\",\"size\":5,"
		"\"platform\":{\"os\":\"unknown\",\"architecture\":\"unknown\"}},"
		"{\"mediaType\":\"m\",\"digest\":\"" DIGEST "\",\"size\":6},"
		"{\"mediaType\":\"m\",\"digest\":\"" DIGEST "\",\"size\":7,"
		"\"platform\":{\"os\":\"linux\",\"architecture\":\"arm64\"}}]}";
	scoped_arena a = { 0 };
	struct image_document d;

	CHECK_OK(image_document_parse(&a, BYTES_STR(text), &d));
	CHECK_INT(image_document_choose(&d, "amd64", NULL)->blob.size, 6);
	CHECK_INT(image_document_choose(&d, "arm64", NULL)->blob.size, 7);
}

TEST(image_manifest, orders_platforms_like_containerd)
{
	static struct image_entry entries[] = {
		{ .name = "a", .platform = { "linux", "amd64", "v4" } },
		{ .name = "b", .platform = { "", "", "" } },
		{ .name = "c", .platform = { "linux", "386", "" } },
		{ .name = "d", .platform = { "linux", "amd64", "v2" } },
		{ .name = "e", .platform = { "Linux", "x86_64", "" } },
		{ .name = "f", .platform = { "linux", "amd64", "v1" } },
		{ .name = "g", .platform = { "linux", "arm", "v6" } },
		{ .name = "h", .platform = { "linux", "arm64", "v9" } },
		{ .name = "i", .platform = { "linux", "arm", "" } },
		{ .name = "j", .platform = { "linux", "aarch64", "v8" } },
		{ .name = "k", .platform = { "freebsd", "amd64", "" } },
	};
	static const char *const wanted[][2] = {
		{ "amd64", "efcb" }, { "arm64", "jigb" }, { "arm", "igb" }, { "s390x", "b" }
	};
	const struct image_document d = { .entries = entries, .entry_count = ARRAY_SIZE(entries) };

	for (size_t i = 0; i < ARRAY_SIZE(wanted); i++) {
		const struct image_entry *e = NULL;
		char order[ARRAY_SIZE(entries) + 1] = "";

		for (size_t n = 0; (e = image_document_choose(&d, wanted[i][0], e)) != NULL; n++)
			order[n] = e->name[0];
		CHECK_STR(order, wanted[i][1]);
	}
}

TEST(image_challenge, chooses_the_best_challenge)
{
	static const struct {
		const char *headers[2];
		enum image_scheme scheme;
		const char *realm, *service;
	} cases[] = {
		{ { "Bearer realm=\"https://a/token\",service=\"s\",scope=\"repository:x:pull\"" },
		  IMAGE_SCHEME_BEARER,
		  "https://a/token",
		  "s" },
		{ { "Basic realm=\"x\"", "bearer service=s , realm=\"https://a\"" },
		  IMAGE_SCHEME_BEARER,
		  "https://a",
		  "s" },
		{ { "Bearer realm=\"https://a\"", "Basic realm=\"Registry, please\"" },
		  IMAGE_SCHEME_BEARER,
		  "https://a",
		  "" },
		{ { "Negotiate, Basic realm=\"a \\\"b\\\"\", Digest realm=\"x\",nonce=\"y\"" },
		  IMAGE_SCHEME_BASIC,
		  "a \"b\"",
		  "" },
		/* Without realm, no token can be requested. */
		{ { "Bearer error=\"invalid_token\"", "Basic" }, IMAGE_SCHEME_BASIC, "", "" },
		{ { "", "=,=\"\"\"" }, IMAGE_SCHEME_NONE, "", "" },
		{ { "Bearer realm=\"https://a" }, IMAGE_SCHEME_BEARER, "https://a", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct image_challenge c = { 0 };

		for (size_t k = 0; k < 2 && cases[i].headers[k] != NULL; k++)
			image_challenge_add(&c, BYTES_STR(cases[i].headers[k]));
		CHECK_INT(c.scheme, cases[i].scheme);
		CHECK_STR(c.realm, cases[i].realm);
		CHECK_STR(c.service, cases[i].service);
	}
}

TEST(image_manifest, rejects_invalid_manifests)
{
	static const char *const cases[] = {
		"",
		"null",
		"[]",
		"{}",
		"{\"config\":{}}",
		"{\"config\":{\"digest\":\"sha256:zz\",\"size\":1}}",
		"{\"config\":{\"digest\":\"" DIGEST "\",\"size\":-1}}",
		"{\"config\":{\"digest\":\"" DIGEST "\",\"size\":1e30}}",
		"{\"config\":{\"digest\":\"" DIGEST "\"}}",
		"{\"config\":{\"digest\":\"" DIGEST
		"\",\"size\":1},\"layers\":[{\"digest\":\"../../etc/passwd\",\"size\":1}]}",
		"{\"config\":{\"digest\":\"" DIGEST "\",\"size\":1},\"layers\":[7]}",
		"{\"manifests\":[{\"digest\":\"" DIGEST "\"}]}",
	};
	scoped_arena a = { 0 };
	struct image_document d;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_ERR(image_document_parse(&a, BYTES_STR(cases[i]), &d), ERR_BAD_REQUEST);
}

TEST(image_manifest, parses_the_configuration)
{
	static const char text[] =
		"{\"architecture\":\"amd64\",\"os\":\"linux\",\"config\":{\"Entrypoint\":[\"/e\"],"
		"\"Cmd\":[\"a\",\"b\"],\"Env\":[\"X=1\"],\"User\":\"7\",\"WorkingDir\":\"/w\","
		"\"StopSignal\":\"SIGINT\"},\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[\"" DIGEST
		"\"]}}";
	scoped_arena a = { 0 };
	struct image_config c;

	CHECK_OK(image_config_parse(&a, BYTES_STR(text), &c));
	CHECK_STR(c.entrypoint[0], "/e");
	CHECK(c.entrypoint[1] == NULL);
	CHECK_STR(c.command[1], "b");
	CHECK_STR(c.env[0], "X=1");
	CHECK_STR(c.user, "7");
	CHECK_STR(c.working_dir, "/w");
	CHECK_STR(c.stop_signal, "SIGINT");
	CHECK_INT(c.diff_count, 1);
	CHECK_STR(c.diff_ids[0], DIGEST);
	CHECK_OK(image_config_parse(&a,
				    BYTES_STR("{\"config\":{\"Entrypoint\":[\"\"],\"cmd\":[\"a\"],"
					      "\"Volumes\":[\"/a\",\"/b\",1]}}"),
				    &c));
	CHECK(c.entrypoint[0] == NULL && c.volumes[0] == NULL);
	CHECK_STR(c.command[0], "a");
	CHECK_OK(image_config_parse(&a, BYTES_STR("{}"), &c));
	CHECK(c.entrypoint[0] == NULL);
	CHECK_ERR(image_config_parse(&a, BYTES_STR("{\"rootfs\":{\"diff_ids\":[\"x\"]}}"), &c),
		  ERR_BAD_REQUEST);
}

TEST(image_auth, finds_credentials_by_host_and_path)
{
	/* "dXNlcjpwYXNz" is user:pass. */
	static const struct {
		const char *entry, *image;
		size_t count;
	} cases[] = {
		{ "https://index.docker.io/v1/", "busybox", 1 },
		{ "docker.io", "busybox", 1 },
		{ "registry.example", "registry.example/a", 1 },
		{ "https://registry.example/v2/", "registry.example/a", 1 },
		{ "registry.example/team", "registry.example/team/a", 1 },
		{ "registry.example/team", "registry.example/other/a", 0 },
		{ "registry.example:5000", "registry.example/a", 0 },
		{ "*.example", "registry.example/a", 1 },
		{ "*.example", "a.registry.example/a", 0 },
		{ "reg*.example", "registry.example/a", 1 },
		{ "index.docker.iox", "busybox", 0 },
		{ "https://registry.example/v2/team", "registry.example/team/a", 1 },
		{ "registry.*", "registry.example:5000/a", 0 },
		{ "r?.example:5000", "r1.example:5000/a", 1 },
		{ "[fd00::1]:5000", "[fd00::1]:5000/a", 1 },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct value secret = value_object();
		struct image_auths auths = { 0 };
		struct image_ref ref;
		char *json = arena_printf(&a, "{\"auths\":{\"%s\":{\"auth\":\"dXNlcjpwYXNz\"}}}",
					  cases[i].entry);

		CHECK_OK(image_ref_parse(&a, cases[i].image, &ref));
		value_set(&a, value_need_object(&a, &secret, "data"), ".dockerconfigjson",
			  value_str(json));
		image_auths_add(&a, &secret, &ref, &auths);
		CHECK_INT(auths.count, cases[i].count);
		if (auths.count > 0) {
			CHECK_STR(auths.items[0].username, "user");
			CHECK_STR(auths.items[0].password, "pass");
		}
	}
}

TEST(image_auth, reads_entries_like_kubelet)
{
	static const char *const cases[] = {
		"{\"auths\":{\"docker.io\":{\"auth\":\"YTpiYw==\"}}}",
		"{\"auths\":{\"docker.io\":{\"auth\":\"YTpiYw\"}}}",
		"{\"auths\":{\"docker.io\":{\"auth\":\"YTpi\\r\\nYw\\n\"}}}",
		"{\"Auths\":{\"docker.io\":{\"Username\":\"a\",\"Password\":\"bc\"}}}",
	};
	scoped_arena a = { 0 };
	struct image_ref ref;

	CHECK_OK(image_ref_parse(&a, "busybox", &ref));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct value secret = value_object();
		struct image_auths auths = { 0 };

		value_set(&a, value_need_object(&a, &secret, "data"), ".dockerconfigjson",
			  value_str(cases[i]));
		CHECK(image_auths_add(&a, &secret, &ref, &auths) == NULL);
		CHECK_STR(auths.items[0].username, "a");
		CHECK_STR(auths.items[0].password, "bc");
	}
}

TEST(image_refusal, shows_only_the_reasons_of_registries)
{
	static const char *const cases[][2] = {
		{ "{\"errors\":[{\"code\":\"DENIED\",\"message\":\"not\\nsigned\"},{\"code\":\"X\"}"
		  "]}",
		  "DENIED: not signed; X" },
		{ "{\"details\":\"incorrect password \\u001b\\u00e9\"}", "incorrect password  ??" },
		{ "{\"errors\":7,\"secret\":\"x\"}", "" },
		{ "<html>Forbidden</html>", "" },
		{ "", "" },
	};
	scoped_free char *longest =
		mem_printf("{\"details\":\"%0900d\",\"error_description\":\"x\"}", 1);
	char text[IMAGE_REFUSAL_MAX];

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		image_refusal_parse(BYTES_STR(cases[i][0]), text);
		CHECK_STR(text, cases[i][1]);
	}
	image_refusal_parse(BYTES_STR(longest), text);
	CHECK_INT(strlen(text), IMAGE_REFUSAL_MAX - 1);
}

TEST(image_auth, ignores_invalid_secrets)
{
	static const char *const cases[] = { "",
					     "[]",
					     "{\"auths\":7}",
					     "{\"auths\":[1]}",
					     "{\"auths\":{\"docker.io\":{\"auth\":\"!\"}}}",
					     "{\"auths\":{\"docker.io\":{\"auth\":\"eA==\"}}}" };
	scoped_arena a = { 0 };
	struct image_ref ref;

	CHECK_OK(image_ref_parse(&a, "busybox", &ref));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct value secret = value_object();
		struct image_auths auths = { 0 };

		value_set(&a, value_need_object(&a, &secret, "data"), ".dockerconfigjson",
			  value_str(cases[i]));
		CHECK(image_auths_add(&a, &secret, &ref, &auths) != NULL);
		CHECK_INT(auths.count, 0);
	}
}

TEST(image_index, a_name_moves_between_images_and_is_saved)
{
	struct image one = { .digest = DIGEST, .manifest = DIGEST, .config = DIGEST, .size = 10 };
	struct image two = one;
	struct image_index x = { 0 }, y = { 0 };
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };
	struct image_ref ref, other;

	two.digest[70] = two.manifest[70] = two.config[70] = '0';
	CHECK_OK(image_ref_parse(&a, "a:1", &ref));
	CHECK_OK(image_ref_parse(&a, "a:2", &other));
	image_index_put(&x, &ref, &one);
	image_index_put(&x, &other, &one);
	CHECK_INT(x.count, 1);
	CHECK_INT(x.items[0]->name_count, 3); /* Two tags and the digest. */
	image_index_put(&x, &ref, &two);
	CHECK_INT(x.count, 2);
	CHECK_STR(image_index_find(&x, &ref)->digest, two.digest);
	CHECK_STR(image_index_find(&x, &other)->digest, one.digest);
	image_allow(image_index_find(&x, &other), "sha256:key");
	image_index_note_archive(&x, &(struct image_archive_seen){
					     .file = (char *)"b.tar", .mtime_ns = 7, .size = 8 });
	image_index_format(&x, &text);
	CHECK_OK(image_index_parse(&y, buf_bytes(&text)));
	CHECK_INT(y.count, 2);
	CHECK_STR(image_index_find(&y, &ref)->digest, two.digest);
	CHECK(image_index_find_digest(&y, one.digest) != NULL);
	CHECK_INT(image_index_find(&y, &other)->key_count, 1);
	CHECK_STR(image_index_find(&y, &other)->keys[0], "sha256:key");
	CHECK_INT(image_index_find(&y, &ref)->key_count, 0);
	CHECK(image_index_knows_archive(&y, "b.tar", 7, 8));
	CHECK(!image_index_knows_archive(&y, "b.tar", 7, 9));
	image_index_deinit(&x);
	image_index_deinit(&y);
}

TEST(image_index, finds_a_name_that_was_saved_without_library)
{
	static const char text[] =
		"{\"images\":[{\"digest\":\"" DIGEST "\",\"manifest\":\"" DIGEST
		"\",\"config\":\"" DIGEST "\",\"names\":[\"docker.io/app:1\"]}]}";
	struct image_index x = { 0 };
	scoped_arena a = { 0 };
	struct image_ref ref;

	CHECK_OK(image_index_parse(&x, BYTES_STR(text)));
	CHECK_OK(image_ref_parse(&a, "docker.io/app:1", &ref));
	CHECK(image_index_find(&x, &ref) != NULL);
	image_index_deinit(&x);
}

TEST(image_index, only_the_names_in_archives_are_provided)
{
	struct image pulled = { .digest = DIGEST, .manifest = DIGEST, .config = DIGEST };
	struct image provided = pulled, newer;
	struct image_index x = { 0 }, y = { 0 };
	struct image_ref before, archived, after;
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };

	provided.provided = true;
	newer = provided;
	newer.digest[70] = newer.manifest[70] = '0';
	CHECK_OK(image_ref_parse(&a, "a:stable", &before));
	CHECK_OK(image_ref_parse(&a, "a:1", &archived));
	CHECK_OK(image_ref_parse(&a, "a:latest", &after));
	image_index_put(&x, &before, &pulled);
	image_index_put(&x, &archived, &provided);
	image_index_put(&x, &after, &pulled);
	image_index_format(&x, &text);
	CHECK_OK(image_index_parse(&y, buf_bytes(&text)));
	CHECK_INT(y.count, 1);
	CHECK(image_is_provided_as(y.items[0], archived.name));
	CHECK(!image_is_provided_as(y.items[0], before.name));
	CHECK(!image_is_provided_as(y.items[0], after.name));
	image_index_put(&y, &archived, &newer);
	CHECK(!y.items[0]->provided && y.items[1]->provided);
	image_index_deinit(&x);
	image_index_deinit(&y);
}
