/* SPDX-License-Identifier: Apache-2.0 */
/* Names and answers of FlexVolume drivers. */
#include "agent/storage/volume/flex/flex_protocol.h"
#include "agent/storage/volume/volume_disk.h"
#include "api/machinery/codec/codec.h"
#include "tests/lib/test.h"

TEST(flex, a_driver_is_a_program_in_its_own_directory)
{
	static const char *const cases[][2] = {
		{ "example.com/cifs", FLEX_DRIVERS "/example.com~cifs/cifs" },
		{ "lvm", FLEX_DRIVERS "/lvm/lvm" },
		{ "a/../../bin/sh", FLEX_DRIVERS "/a~..~..~bin~sh/sh" },
		{ "..", "" },
		{ "a/..", "" },
		{ "a/", "" },
		{ "a~b/c", "" },
		{ "", "" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *path = "";
		scoped_err struct err *e = flex_program(&a, cases[i][0], &path);

		CHECK_STR(path, cases[i][1]);
		CHECK((e != NULL) == (path[0] == '\0'));
	}
}

TEST(flex, answers_are_read_as_kubelet_reads_them)
{
	static const struct {
		const char *output;
		int status;
		const char *result;
	} cases[] = {
		{ "{\"status\":\"Success\",\"device\":\"/dev/x\"}\r\n", 0, "attaches /dev/x" },
		{ "{\"Status\":\"Success\",\"Capabilities\":{\"Attach\":false}}", 0, "mounts " },
		{ "{\"status\":\"Success\",\"capabilities\":[1]}", 0, "attaches " },
		{ "{\"status\":\"Not supported\"}", 1, "not supported" },
		{ "{\"status\":\"Success\"}", 2, "init command ended with status 2" },
		{ "{\"status\":\"Failure\",\"message\":\"full\"}", 0,
		  "init command failed, status: Failure, reason: full" },
		{ "[]", 0, "init command failed, status: , reason: " },
		{ "", 0, "init command ended with status 0 and printed nothing" },
		{ "+ echo secret", 1,
		  "init command ended with status 1 and printed other text than JSON" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct flex_answer r;
		scoped_err struct err *e = flex_answer_read(&a, "init", BYTES_STR(cases[i].output),
							    cases[i].status, &r);
		const char *result = e != NULL ? e->message : "not supported";

		if (e == NULL && r.is_supported)
			result = arena_printf(&a, "%s %s",
					      r.capabilities.attach ? "attaches" : "mounts",
					      r.device);
		CHECK_STR(result, cases[i].result);
	}
}

TEST(flex, a_secret_may_have_no_data)
{
	scoped_arena a = { 0 };
	scoped_buf stored = { 0 };
	struct value pod = value_object(), spec = value_object(), secret = value_object();
	struct volume_disk *d;

	value_set_str(&a, value_need_object(&a, &spec, "flexVolume"), "driver", "lvm");
	value_set_str(&a, &secret, "type", "lvm");
	codec_storage_write(type_builtin(K8S_CORE_V1_SECRET), NULL, &secret, &stored);
	d = volume_disk_new(&(struct volume_disk_config){
		.volume = "v", .spec = &spec, .pod = &pod, .pod_volume = "v", .node = "n" });
	CHECK(volume_disk_set_secret(d, buf_bytes(&stored)) == NULL);
	volume_disk_free(d);
}
