/* SPDX-License-Identifier: Apache-2.0 */
/* agent/runtime/image/sources: settings for pulls. */
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/image/sources/provider_documents.h"
#include "agent/runtime/image/sources/registries.h"
#include "agent/runtime/image/sources/settings_kept.h"
#include "api/machinery/regexp/regexp.h"
#include "base/os/file.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/image/layer_file.h"

static const char *format_route(struct arena *a, const struct registries *r,
				const struct registry_defaults *defaults, const char *image)
{
	struct image_route route;
	scoped_buf out = { 0 };
	struct image_ref ref;

	CHECK_OK(image_ref_parse(a, image, &ref));
	route = registries_route(a, r, defaults, &ref);
	for (const struct image_endpoint *e = route.endpoints; e < route.endpoints + route.count;
	     e++) {
		buf_printf(&out, "%s%s/%s%s", out.len > 0 ? ", " : "", e->url,
			   e->repository != NULL ? e->repository : "INVALID",
			   e->mirrored != NULL ? "?ns" : "");
		for (size_t i = 0; i < e->auths.count; i++)
			buf_printf(&out, " %s:%s", e->auths.items[i].username,
				   e->auths.items[i].password);
		if (e->tls.ca.file != NULL)
			buf_printf(&out, " %s", e->tls.ca.file);
		if (e->tls.skip_verify)
			buf_add_str(&out, " insecure");
	}
	return arena_text(a, buf_bytes(&out));
}

TEST(registries, gives_the_endpoints_of_an_image)
{
	static const struct image_registry replaced[] = { { "old.test", "http://m/p/", "/ca" },
							  { "v2.test", "http://m/v2/", NULL } };
	static const struct {
		const char *yaml, *image, *want;
		bool no_default;
	} cases[] = {
		{ "", "a", "https://registry-1.docker.io/v2/library/a" },
		{ "# nothing", "localhost:5000/a",
		  "https://localhost:5000/v2/a, http://localhost:5000/v2/a" },
		{ "mirrors: {r.test: {rewrite: {a: b}}}", "r.test/a", "https://r.test/v2/a" },
		{ "mirrors: {'*': {endpoint: [m]}, r.test: {rewrite: {a: b}}}", "r.test/a",
		  "https://m/v2/a?ns, https://r.test/v2/a" },
		{ "mirrors: {r.test: {x: y, endpoint: ['m:x', n], rewrite: {(: x, a: b}}}",
		  "r.test/a", "https://n/v2/b?ns", true },
		{ "mirrors: {'*': {endpoint: [m]}, r.test: {endpoints: [n]}}", "r.test/a",
		  "https://m/v2/a?ns", true },
		{ "", "localhost/a", "https://localhost/v2/a" },
		{ "", "127.0.0.1:443/a", "https://127.0.0.1:443/v2/a" },
		{ "", "127.0.0.1.test:5/a", "https://127.0.0.1.test:5/v2/a" },
		{ "configs: {'localhost:5': {tls: {insecure_skip_verify: true}}}", "localhost:5/a",
		  "https://localhost:5/v2/a insecure" },
		{ "mirrors: {r.test: {endpoint: [m, 'http://n/', 'https://m/v2']}}", "r.test/a",
		  "https://m/v2/a?ns, http://n/v2/a?ns, https://r.test/v2/a" },
		{ "\xef\xbb\xbfmirrors:\r\n  R.Test:\r\n    endpoint:\r\n    - HTTP://M/v2/P/\r\n",
		  "r.test/a", "http://m/v2/P/a?ns", true },
		{ "mirrors: {'*': {endpoint: ['[::1]:5', 'localhost:443', '127.a:5']}}", "r.test/a",
		  "http://[::1]:5/v2/a?ns, https://localhost:443/v2/a?ns, https://127.a:5/v2/a?ns",
		  true },
		{ "mirrors: {'*': {endpoint: [m]}, r.test: }", "r.test/a", "https://r.test/v2/a",
		  true },
		{ "{mirrors: {'*': {endpoint: [m]}}, auths: {r.test: {auth: dTpw}}}", "r.test/a",
		  "https://r.test/v2/a u:p" },
		{ "mirrors: {r.test: {endpoint: [r.test, m]}}", "r.test/a",
		  "https://r.test/v2/a, https://m/v2/a?ns" },
		{ "mirrors: {r.test: {endpoint: [m, r.test], rewrite: {x: y, (a): p/$1, p: q}}}",
		  "r.test/a", "https://m/v2/p/a?ns, https://r.test/v2/a" },
		{ "mirrors: {r.test: {endpoint: [m], rewrite: {a: ../b}}}", "r.test/a",
		  "https://m/v2/INVALID?ns, https://r.test/v2/a" },
		{ "configs: {'https://index.docker.io/v2': {auth: {username: no, password: 010}}}",
		  "a/b", "https://registry-1.docker.io/v2/a/b no:010" },
		{ "{mirrors: {'*': {endpoint: [m]}}, configs: {'*': {auth: {auth: dTpw}}}}",
		  "r.test/a", "https://m/v2/a?ns u:p, https://r.test/v2/a" },
		{ "mirrors: {'*': {endpoint: [m]}}\nconfigs: {r.test: , '*': {tls: "
		  "{insecure_skip_verify: True, ca_file: }}}",
		  "r.test/a", "https://m/v2/a?ns insecure, https://r.test/v2/a" },
		{ "configs: {r.test: {auth: {auth: dTpw}}}", "r.test:5/a",
		  "https://r.test:5/v2/a" },
		{ "{auths: null, mirrors: null, configs: {r.test: {tls: null, auth: "
		  "{auth: '', identitytoken: '', password: p, username: u}}}}",
		  "r.test/a", "https://r.test/v2/a u:p" },
		{ "auths: {r.test: {identitytoken: t}}", "r.test/a", "https://r.test/v2/a :t" },
		{ "configs: {m: {auth: {auth: dTpw}}}", "old.test/a", "http://m/p/v2/a u:p /ca" },
		{ "mirrors: {v2.test: {endpoint: [n]}}", "v2.test/a",
		  "https://n/v2/a?ns, http://m/v2/a" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct registry_defaults defaults = { replaced, ARRAY_SIZE(replaced),
							    cases[i].no_default };
		scoped_arena a = { 0 };
		struct registries r;

		CHECK_OK(registries_parse(&a, BYTES_STR(cases[i].yaml), &r));
		CHECK_STR(format_route(&a, &r, &defaults, cases[i].image), cases[i].want);
	}
}

/* Takes ownership of e. */
static void check_refusal(struct err *e, const char *want)
{
	if (e == NULL || strstr(e->message, want) == NULL || strstr(e->message, "SECRET") != NULL)
		CHECK_STR(e != NULL ? e->message : "accepted", want);
	err_free(e);
}

TEST(registries, names_a_fault_without_showing_a_password)
{
	static const char *const cases[][2] = {
		{ "SECRET", "must be a map" },
		{ "mirrors:\n\tr: x", "yaml: line 2" },
		{ "mirrors: {r: {endpoint: m}}", "endpoint: must be a list" },
		{ "mirrors: {r: {endpoint: [\"m\\0\"]}}", "must be text" },
		{ "shareImages: none", "unknown key 'shareImages'" },
		{ "https_proxy: SECRET", "unknown key 'https_proxy'" },
		{ "proxy: {uri: SECRET}", "unknown key 'uri'" },
		{ "share_images: true", "must be all, digests or none" },
		{ "mirrors: {r: , R: }", "twice" },
		{ "auths: {r: {password: *SECRET}}", "needs quotes" },
		{ "configs: {r: {tls: {ca_file: ca}}}", "absolute path" },
		{ "configs: {r: {tls: {ca_file: /}}}", "not a regular file" },
		{ "configs: {r: {tls: {ca_pem: SECRET}}}", "ca_pem: has no certificate" },
		{ "configs: {r: {tls: {insecure_skip_verify: 1}}}", "true or false" },
		{ "proxy: {url: 'http://u:SECRET@p'}", "must be like" },
		{ "proxy: {url: 'http://p:1', no_proxy: ['*.test']}", "no_proxy[0]" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		check_refusal(settings_check_registries(BYTES_STR(cases[i][0]), NULL), cases[i][1]);
}

TEST(registries, ignores_what_k3s_skips_and_names_it)
{
	static const struct {
		const char *yaml, *want;
		bool lacks_mirrors;
	} cases[] = {
		{ "Mirrors: {}", "unknown key 'Mirrors'; known are mirrors,", true },
		{ "mirrors: {r: {endpoints: [m]}}", "mirrors: r: unknown key 'endpoints'", true },
		{ "mirrors: {r: {endpoint: ['ftp://m']}}", "endpoint[0]: the scheme", true },
		{ "mirrors: {r: {endpoint: ['m:65536']}}", "invalid host or port", true },
		{ "mirrors: {r: {endpoint: ['m/a?b']}}", "invalid path", true },
		{ "mirrors: {r: {endpoint: ['u:SECRET@m']}}", "credentials belong", true },
		{ "mirrors: {r: {endpoint: [m], rewrite: {(: x}}}", "missing closing )" },
		{ "mirrors: {'*.test': }", "must be a host", true },
		{ "configs: {'u:SECRET@r': }", "credentials belong" },
		{ "auths: {r: {password: a,SECRET}}", "key 2 is unknown" },
		{ "auths: {r: {password SECRET: a}}", "unknown key 'password...'" },
		{ "auths: {r: {password=SECRET: a}}", "unknown key 'password...'" },
		{ "auths: {r: {identity_token: SECRET, identitytoken: b}}", "is set too" },
		{ "auths: {r: {password: SECRET}}", "needs a username" },
		{ "auths: {r: {auth: SECRET}}", "must be base64" },
		{ "configs: {r: {tls: {key_pem: SECRET}}}", "need each other" },
		{ "mirrors: {r: {endpoint: [m, 'm:x']}}", "(mirrors: r: endpoint[1]: invalid" },
		{ "mirrors: {r: {rewrite: {a: b}}}", "needs an endpoint" },
		{ "{version: 1, mirrors: {r: }}", "unknown key 'version'" },
		{ "{mirrors: {r: }, s: {endpoint: [m]}}", "unknown key 's'", true },
		{ "configs: {r: {tls: {a, b, c, d, e, f, g, h, i, j}}}", ") and 2 more" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct registries r;

		CHECK_OK(registries_parse(&a, BYTES_STR(cases[i].yaml), &r));
		CHECK(r.ignored_count > 0);
		check_refusal(err_new(ERR_BAD_REQUEST, "%s", registries_format_ignored(&a, &r)),
			      cases[i].want);
		CHECK_INT(r.lacks_mirrors, cases[i].lacks_mirrors);
	}
}

TEST(registries, reads_the_logins_of_docker)
{
	static const char *const cases[][2] = {
		{ "{\"auths\":{\"https://r.test/v1/\":{\"auth\":\"dTpw\"}}}", "p" },
		{ "\xef\xbb\xbf{\"Auths\":\r\n{\"*.test\":{\"auth\":\"dTpw\"}}}", "p" },
		{ "{\"r.test/a\":{\"username\":\"u\",\"password\":\"q\"}}", "q" },
		{ "{\"auths\":{\"r.test/b\":{\"auth\":\"dTpw\"}}}", "" },
		{ "{\"auths\":{\"r.test\":{}},\"credsStore\":\"pass\"}", "" },
		{ "", "" },
	};
	scoped_arena a = { 0 };
	struct image_ref ref;

	CHECK_OK(image_ref_parse(&a, "r.test/a", &ref));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct image_auths auths = { 0 };

		CHECK_OK(image_auths_add_of_node(&a, BYTES_STR(cases[i][0]), &ref, &auths));
		CHECK_STR(auths.count > 0 ? auths.items[0].password : "", cases[i][1]);
		CHECK(auths.count == 0 || auths.items[0].of_node);
	}
	check_refusal(settings_check_logins(BYTES_STR("SECRET"), NULL), "not valid JSON");
	check_refusal(settings_check_logins(BYTES_STR("[1]"), NULL), "must be an object");
	check_refusal(settings_check_logins(BYTES_STR("{\"r\":{\"auth\":\"SECRET\"}}"), NULL),
		      "must be base64");
}

TEST(registries, refuses_too_many_entries_and_bytes)
{
	scoped_buf text = { 0 };

	buf_add_str(&text, "mirrors:\n");
	for (int i = 0; i < 30000; i++) {
		buf_printf(&text, "  r%d:\n", i);
		if (i == 256)
			check_refusal(settings_check_registries(buf_bytes(&text), NULL),
				      "more than 256 entries");
	}
	check_refusal(settings_check_registries(buf_bytes(&text), NULL), "more than 262144 bytes");
}

TEST(registries, rewrites_have_the_templates_of_go)
{
	static const char *const cases[][4] = {
		{ "^a/(.*)", "a/b", "p/$1", "p/b" },   { "(.*)", "a/b", "p/$1", "p/a/b" },
		{ "/", "a/b/c", "-", "a-b-c" },        { "^", "a", "p/", "p/a" },
		{ "x*", "axb", "-", "-a-b-" },         { "(a)", "ab", "$1x", "b" },
		{ "(a)", "ab", "${1}x$2$01", "axb" },  { "(?P<n>a)|(c)", "ab", "$n$2$0", "aab" },
		{ "a", "a", "$$1 ${1 $", "$1 ${1 $" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct regexp *r;

		CHECK_OK(regexp_new(BYTES_STR(cases[i][0]), &r));
		CHECK_STR(regexp_replace(&a, r, cases[i][1], cases[i][2]), cases[i][3]);
		regexp_free(r);
	}
}

TEST(settings_kept, an_invalid_file_leaves_the_last_valid_text)
{
	static const struct {
		const char *written; /* NULL: removed. */
		const char *used;
		bool refused;
	} steps[] = { { "[", "", true },
		      { "mirrors:", "mirrors:", false },
		      { "[", "mirrors:", true },
		      { NULL, "", false },
		      { "[", "", true } };
	scoped_free char *path = path_in_test_dir("file");
	scoped_free char *copy = path_in_test_dir("copy");
	struct stat st;

	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		struct kept_settings k = { 0 };

		unlink(path);
		if (steps[i].written != NULL)
			CHECK_OK(file_write(path, BYTES_STR(steps[i].written), 0644));
		kept_settings_read(&k, path);
		kept_settings_settle(&k, copy, settings_check_registries, NULL);
		CHECK(bytes_eq_str(buf_bytes(&k.text), steps[i].used));
		CHECK_INT(k.problem != NULL, steps[i].refused);
		kept_settings_deinit(&k);
	}
	CHECK(stat(copy, &st) == 0 && (st.st_mode & 0777) == 0600);
}

#define PROTOCOL "credentialprovider.kubelet.k8s.io/v1"
#define NAMED    "name: p, apiVersion: " PROTOCOL
#define COMPLETE NAMED ", matchImages: [r.test], defaultCacheDuration: 1m"

TEST(provider_documents, names_the_fault_of_a_configuration)
{
	static const char *const cases[][2] = {
		{ "name: ../p", "providers[0]: name:" },
		{ "name: ..", "name:" },
		{ "name: p, apiVersion: v1", "apiVersion:" },
		{ NAMED, "matchImages:" },
		{ NAMED ", matchImages: [r]", "must be a duration" },
		{ NAMED ", matchImages: [r], defaultCacheDuration: -1s", "negative" },
		{ COMPLETE ", env: [{name: A=SECRET}]", "env:" },
		{ COMPLETE ", tokenAttributes: {}", "tokens of service accounts" },
		{ COMPLETE "}, {" COMPLETE, "twice" },
		{ COMPLETE, "cannot run" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_free char *text = mem_printf("kind: CredentialProviderConfig\napiVersion: "
						    "kubelet.config.k8s.io/v1\nproviders: [{%s}]",
						    cases[i][0]);

		check_refusal(settings_check_providers(BYTES_STR(text), test_dir()), cases[i][1]);
	}
}

static struct err *parse_response(struct arena *a, const char *version, const char *rest,
				  struct provider_response *ret)
{
	const struct provider p = { .api_version = PROTOCOL, .cache_ms = 7 };
	char *text = arena_printf(
		a, "{'kind':'CredentialProviderResponse','apiVersion':'%s','cacheKeyType':%s}",
		version, rest);
	struct image_ref ref;

	for (char *c = text; (c = strchr(c, '\'')) != NULL;)
		*c = '"';
	CHECK_OK(image_ref_parse(a, "r.test/a/b", &ref));
	return provider_response_parse(a, &p, &ref, BYTES_STR(text), ret);
}

TEST(provider_documents, reads_the_logins_for_the_image_with_the_most_specific_first)
{
	struct provider_response r;
	scoped_arena a = { 0 };

	CHECK_OK(parse_response(&a, PROTOCOL,
				"'Registry','cacheDuration':'1m','auth':{'r.test':{'username':'1'},"
				"'*.test':{'username':'2'},'r.test/"
				"a':{'username':'0'},'r.test:5':{'username':'x'}}",
				&r));
	CHECK(r.scope == PROVIDER_REGISTRY && r.cache_ms == 60000 && r.auths.count == 3);
	for (size_t i = 0; i < r.auths.count; i++)
		CHECK_STR(r.auths.items[i].username, arena_printf(&a, "%zu", i));
	CHECK_OK(parse_response(&a, PROTOCOL, "'Global','cacheDuration':null,'auth':null", &r));
	CHECK(r.scope == PROVIDER_GLOBAL && r.cache_ms == 7 && r.auths.count == 0);
	check_refusal(parse_response(&a, PROTOCOL "beta1", "'Image'", &r), "apiVersion:");
	check_refusal(parse_response(&a, PROTOCOL, "'SECRET'", &r), "cacheKeyType:");
	check_refusal(parse_response(&a, PROTOCOL, "SECRET", &r), "in JSON");
	check_refusal(parse_response(&a, PROTOCOL, "'Image','auth':[1]", &r), "must be a map");
}
