/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives the cases of outside suites to code that the API reaches only with valid objects. Each line
 * of the input is a case in JSON, and each line of the output its result.
 *
 *   suitecheck cel      "EXPRESSION" -> [TYPE, CONTENT...], ["refused", WHY] or ["error", WHY]
 *   suitecheck codec    {apiVersion, kind, format, path} -> the file's object from each encoder
 */
#include <stdio.h>

#include "api/machinery/cel/cel_ast.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "base/limits.h"
#include "base/os/file.h"

#define FILE_BYTES_MAX (1 << 20)

/* ---- CEL ---- */

static void write_value(struct cel_run *run, struct cel_value v, struct buf *out);

static void write_part(struct cel_run *run, struct cel_value v, struct buf *out)
{
	buf_add_byte(out, ',');
	write_value(run, v, out);
}

static void write_value(struct cel_run *run, struct cel_value v, struct buf *out)
{
	buf_printf(out, "[\"%s\"", cel_kind_name(&v));
	switch (v.kind) {
	case CEL_ERROR:
		buf_add_byte(out, ',');
		json_write_string(out, BYTES_STR(v.text));
		break;
	case CEL_BOOL:
		buf_add_str(out, v.boolean ? ",true" : ",false");
		break;
	case CEL_INT:
	case CEL_DURATION:
		buf_printf(out, ",%lld", (long long)v.integer);
		break;
	case CEL_UINT:
	case CEL_DOUBLE: /* Its bits. */
		buf_printf(out, ",%llu", (unsigned long long)v.natural);
		break;
	case CEL_TIMESTAMP:
		buf_printf(out, ",%lld,%u", (long long)v.integer, v.len);
		break;
	case CEL_STRING:
	case CEL_BYTES:
		buf_add_byte(out, ',');
		json_write_base64(out, cel_bytes_of(&v));
		break;
	case CEL_TYPE:
		buf_printf(out, ",\"%s\"", cel_type_name(v.type));
		break;
	case CEL_LIST:
	case CEL_OPTIONAL:
		for (size_t i = 0; i < v.len; i++)
			write_part(run, cel_item(run, &v, i), out);
		break;
	case CEL_MAP:
		for (size_t i = 0; i < v.len; i++) {
			struct cel_value key, item = cel_entry(run, &v, i, &key);

			write_part(run, key, out);
			write_part(run, item, out);
		}
		break;
	default:
		break;
	}
	buf_add_byte(out, ']');
}

static struct err *evaluate_expression(struct arena *a, const struct value *text, struct buf *out)
{
	struct cel_run run = { .arena = a, .limit = LIMIT_CEL_CALL_COST };
	struct cel_program *program;

	TRY(cel_compile(a, value_bytes(text), NULL, 0, &program));
	write_value(&run, cel_eval(program, &run, NULL), out);
	cel_program_free(program);
	return NULL;
}

/* ---- codecs ---- */

static struct err *decode_object(struct arena *a, struct type t, const struct value *format,
				 struct bytes data, struct value *ret)
{
	if (value_is(format, "pb"))
		return codec_protobuf_read_request(a, t, codec_envelope_message(data), ret);
	if (value_is(format, "yaml"))
		TRY(yaml_to_json(a, data, &data));
	return codec_json_read(a, t, data, NULL, ret);
}

/* Writes null for an unknown kind. */
static struct err *convert_file(struct arena *a, const struct value *job, struct buf *out)
{
	const struct value *format = value_get(job, "format");
	const struct type t = schema_type_gvk(value_bytes(value_get(job, "apiVersion")),
					      value_bytes(value_get(job, "kind")));
	scoped_buf file = { 0 }, json = { 0 }, yaml = { 0 }, stored = { 0 };
	struct bytes message;
	struct value object;

	if (t.message == NULL) {
		buf_add_str(out, "null");
		return NULL;
	}
	TRY(file_read(value_chars(value_get(job, "path")), FILE_BYTES_MAX, &file));
	TRY(decode_object(a, t, format, buf_bytes(&file), &object));
	codec_json_write(t, &object, NULL, &json);
	yaml_from_json(buf_bytes(&json), &yaml);
	codec_storage_write(t, NULL, &object, &stored);
	message = codec_envelope_message(buf_bytes(value_is(format, "pb") ? &file : &stored));

	buf_add_str(out, "{\"json\":");
	buf_add(out, json.data, json.len);
	buf_add_str(out, ",\"yaml\":");
	json_write_string(out, buf_bytes(&yaml));
	buf_add_str(out, ",\"pb\":");
	json_write_base64(out, buf_bytes(&stored));
	buf_add_str(out, ",\"transcoded\":");
	TRY(codec_transcode(t, message, &(struct codec_json_options){ 0 }, out));
	buf_add_byte(out, '}');
	return NULL;
}

/* ---- lines ---- */

static struct err *run_case(bool is_cel, const char *line, struct buf *out)
{
	scoped_arena a = { 0 };
	struct value input;

	TRY(json_parse(&a, BYTES_STR(line), &input));
	return is_cel ? evaluate_expression(&a, &input, out) : convert_file(&a, &input, out);
}

int main(int argc, char **argv)
{
	scoped_free char *line = NULL;
	size_t size = 0;

	if (argc != 2) {
		fputs("usage: suitecheck cel|codec\n", stderr);
		return 2;
	}
	while (getline(&line, &size, stdin) > 0) {
		scoped_buf out = { 0 };
		scoped_err struct err *e = run_case(strcmp(argv[1], "cel") == 0, line, &out);

		if (e != NULL) {
			out.len = 0;
			buf_add_str(&out, "[\"refused\",");
			json_write_string(&out, BYTES_STR(e->message));
			buf_add_byte(&out, ']');
		}
		printf("%.*s\n", (int)out.len, (const char *)out.data);
	}
	return 0;
}
