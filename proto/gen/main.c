/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: protoc-gen-tripod, a protoc plugin that converts the .proto files of proto/k8s to the
 * const tables of proto/tables.h. With a parameter, it instead writes the header of that name for
 * proto/numbers.h.
 *
 * protoc writes a CodeGeneratorRequest to standard input and reads a CodeGeneratorResponse from
 * standard output. All files must be in one request, because they share indexes. Errors in the
 * .proto files are returned in the response and printed by protoc; an invalid request ends the
 * process with status 1.
 */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/gen/model.h"

static struct err *read_all(int fd, struct buf *out)
{
	for (;;) {
		uint8_t *p = buf_reserve(out, 65536);
		ssize_t n = read(fd, p, 65536);

		if (n < 0)
			return err_errno(errno, "cannot read the request");
		if (n == 0)
			return NULL;
		out->len += (size_t)n;
	}
}

static struct err *write_all(int fd, struct bytes b)
{
	while (b.len > 0) {
		ssize_t n = write(fd, b.data, b.len);

		if (n < 0)
			return err_errno(errno, "cannot write the response");
		b.data += n;
		b.len -= (size_t)n;
	}
	return NULL;
}

static struct err *write_response(Google__Protobuf__Compiler__CodeGeneratorResponse *response)
{
	scoped_buf out = { 0 };

	response->has_supported_features = true;
	response->supported_features =
		GOOGLE__PROTOBUF__COMPILER__CODE_GENERATOR_RESPONSE__FEATURE__FEATURE_PROTO3_OPTIONAL;
	buf_reserve(&out,
		    google__protobuf__compiler__code_generator_response__get_packed_size(response));
	out.len = google__protobuf__compiler__code_generator_response__pack(response, out.data);
	return write_all(STDOUT_FILENO, buf_bytes(&out));
}

static struct err *generate_numbers(const Google__Protobuf__Compiler__CodeGeneratorRequest *request)
{
	Google__Protobuf__Compiler__CodeGeneratorResponse response =
		GOOGLE__PROTOBUF__COMPILER__CODE_GENERATOR_RESPONSE__INIT;
	Google__Protobuf__Compiler__CodeGeneratorResponse__File file, *list = &file;
	scoped_buf text = { 0 };

	emit_numbers(request, &text);
	buf_add_byte(&text, 0);
	google__protobuf__compiler__code_generator_response__file__init(&file);
	file.name = request->parameter;
	file.content = (char *)text.data;
	response.file = &list;
	response.n_file = 1;
	return write_response(&response);
}

static struct err *generate_tables(const Google__Protobuf__Compiler__CodeGeneratorRequest *request)
{
	Google__Protobuf__Compiler__CodeGeneratorResponse response =
		GOOGLE__PROTOBUF__COMPILER__CODE_GENERATOR_RESPONSE__INIT;
	Google__Protobuf__Compiler__CodeGeneratorResponse__File files[3];
	Google__Protobuf__Compiler__CodeGeneratorResponse__File *list[3];
	static const char *const names[3] = { "k8s_tables.c", "k8s_ids.h", "k8s_hooks.tbl" };
	static void (*const emitters[3])(const struct model *,
					 struct buf *) = { emit_tables, emit_ids, emit_hooks };
	struct buf texts[3] = { { 0 } };
	struct model model = { 0 };
	scoped_err struct err *bad = NULL;
	struct err *e;

	arena_init(&model.arena, 65536);
	bad = model_build(&model, request);
	if (bad != NULL) {
		response.error = bad->message;
	} else {
		for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
			google__protobuf__compiler__code_generator_response__file__init(&files[i]);
			emitters[i](&model, &texts[i]);
			buf_add_byte(&texts[i], 0);
			files[i].name = (char *)(uintptr_t)names[i];
			files[i].content = (char *)texts[i].data;
			list[i] = &files[i];
		}
		response.file = list;
		response.n_file = ARRAY_SIZE(names);
	}
	e = write_response(&response);
	for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
		buf_deinit(&texts[i]);
	model_deinit(&model);
	return e;
}

static struct err *answer_request(void)
{
	Google__Protobuf__Compiler__CodeGeneratorRequest *request;
	scoped_buf in = { 0 };
	struct err *e;

	TRY(read_all(STDIN_FILENO, &in));
	request = google__protobuf__compiler__code_generator_request__unpack(NULL, in.len, in.data);
	if (request == NULL)
		return err_new(ERR_CORRUPT, "the request is not a CodeGeneratorRequest");
	e = request->parameter != NULL ? generate_numbers(request) : generate_tables(request);
	google__protobuf__compiler__code_generator_request__free_unpacked(request, NULL);
	return e;
}

int main(void)
{
	scoped_err struct err *e = answer_request();

	if (e == NULL)
		return 0;
	fprintf(stderr, "protoc-gen-tripod: %s\n", e->message);
	return 1;
}
