/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: objects of tripod.v1.State on standard output: a table by the columns of the kind, names, or
 * JSON by the codec.
 */
#include "cli/get.h"

#include <stdio.h>
#include <yyjson.h>

#include "api/machinery/table/table.h"
#include "base/system_clock.h"

static struct type printer_type(const struct get_printer *p)
{
	return kind_type(&schema_builtin, p->kind);
}

static struct bytes object_bytes(const Tripod__V1__Object *object)
{
	return BYTES(object->value.data, object->value.len);
}

/* ---- JSON ---- */

static struct err *print_json(struct get_printer *p, const Tripod__V1__Object *object)
{
	scoped_buf json = { 0 };
	yyjson_doc *doc;
	char *text;

	TRY(codec_transcode(printer_type(p), object_bytes(object), NULL, &json));
	doc = yyjson_read((const char *)json.data, json.len, 0);
	text = doc == NULL ? NULL : yyjson_write(doc, p->stream ? 0 : YYJSON_WRITE_PRETTY, NULL);
	yyjson_doc_free(doc);
	if (text == NULL)
		return err_new(ERR_CORRUPT, "an object is not JSON");
	if (p->list)
		fputs(p->count == 0 ? "{\"apiVersion\": \"v1\", \"kind\": \"List\", \"items\": [\n"
				    : ",\n",
		      stdout);
	fputs(text, stdout);
	if (!p->list)
		putchar('\n');
	free(text);
	return NULL;
}

/* ---- tables ---- */

static void print_cells(const struct get_printer *p, yyjson_val *columns, yyjson_val *row,
			int widths[], bool measure)
{
	yyjson_val *cells = yyjson_obj_get(row, "cells");
	const char *ns = yyjson_get_str(yyjson_obj_get(
		yyjson_obj_get(yyjson_obj_get(row, "object"), "metadata"), "namespace"));
	size_t n = yyjson_arr_size(columns), last = 0;
	char number[32];

	for (size_t i = 0; i < n; i++)
		if (p->output == GET_WIDE ||
		    yyjson_get_int(yyjson_obj_get(yyjson_arr_get(columns, i), "priority")) == 0)
			last = i;
	if (p->namespaces) {
		const char *text = row == NULL ? "NAMESPACE" : ns != NULL ? ns : "";

		widths[n] = max(widths[n], (int)strlen(text));
		if (!measure)
			printf("%-*s   ", widths[n], text);
	}
	for (size_t i = 0; i <= last && i < n; i++) {
		yyjson_val *column = yyjson_arr_get(columns, i), *cell = yyjson_arr_get(cells, i);
		const char *text = row == NULL ? yyjson_get_str(yyjson_obj_get(column, "name"))
					       : yyjson_get_str(cell);

		if (p->output != GET_WIDE &&
		    yyjson_get_int(yyjson_obj_get(column, "priority")) != 0)
			continue;
		if (row != NULL && yyjson_is_int(cell)) {
			snprintf(number, sizeof(number), "%lld", (long long)yyjson_get_sint(cell));
			text = number;
		}
		if (text == NULL)
			text = yyjson_is_bool(cell) ? (yyjson_get_bool(cell) ? "true" : "false")
						    : "<none>";
		widths[i] = max(widths[i], (int)strlen(text));
		if (measure)
			continue;
		if (row != NULL) {
			printf("%-*s%s", i == last ? 0 : widths[i], text, i == last ? "" : "   ");
			continue;
		}
		for (const char *c = text; *c != '\0'; c++)
			putchar(*c >= 'a' && *c <= 'z' ? *c - 'a' + 'A' : *c);
		printf("%*s", i == last ? 0 : widths[i] - (int)strlen(text) + 3, "");
	}
	if (!measure)
		putchar('\n');
}

#define COLUMNS_MAX 64

static void print_table(struct get_printer *p, bool header)
{
	yyjson_doc *doc = yyjson_read((const char *)p->rows.data, p->rows.len, 0);
	yyjson_val *columns = yyjson_obj_get(yyjson_doc_get_root(doc), "columnDefinitions");
	yyjson_val *rows = yyjson_obj_get(yyjson_doc_get_root(doc), "rows"), *row;
	int widths[COLUMNS_MAX + 1] = { 0 };
	size_t i, n;

	if (doc != NULL && yyjson_arr_size(columns) < COLUMNS_MAX) {
		for (int measure = 1; measure >= 0; measure--) {
			if (header || measure)
				print_cells(p, columns, NULL, widths, measure);
			yyjson_arr_foreach(rows, i, n, row)
				print_cells(p, columns, row, widths, measure);
		}
	}
	yyjson_doc_free(doc);
}

static struct err *add_row(struct get_printer *p, const Tripod__V1__Object *object)
{
	const struct table_form form = { .schema = &schema_builtin,
					 .kind = p->kind,
					 .type = printer_type(p),
					 .version = "v1",
					 .now_ms = system_wall_ms() };
	struct value v;
	struct arena a;
	struct err *e;

	arena_init(&a, 0);
	if (p->rows.len == 0)
		table_write_begin(&form, 0, true, &p->rows);
	else
		buf_add_byte(&p->rows, ',');
	e = codec_protobuf_read(&a, form.type, object_bytes(object), false, &v);
	if (e == NULL)
		table_write_row(&a, &form, &v, &p->rows);
	arena_deinit(&a);
	return e;
}

static void flush_table(struct get_printer *p, bool header)
{
	if (p->rows.len == 0)
		return;
	table_write_end(&p->rows);
	print_table(p, header);
	buf_reset(&p->rows);
}

/* ---- names ---- */

static struct err *print_object_name(struct get_printer *p, const Tripod__V1__Object *object)
{
	struct type t = printer_type(p);
	struct arena a;
	struct value v;
	struct err *e;

	arena_init(&a, 0);
	e = codec_protobuf_read(&a, t, object_bytes(object), false, &v);
	if (e == NULL) {
		const struct value *meta = value_get(&v, "metadata"),
				   *text = meta == NULL ? NULL : value_get(meta, "name");
		struct bytes name = text == NULL ? BYTES("", 0) : value_bytes(text);

		printf("%s%s%s/%.*s\n", schema_string(&schema_builtin, p->kind->singular),
		       type_group(t)[0] != '\0' ? "." : "", type_group(t), (int)name.len,
		       (const char *)name.data);
	}
	arena_deinit(&a);
	return e;
}

/* ---- all ---- */

struct err *get_print(struct get_printer *p, const Tripod__V1__Object *object)
{
	struct err *e;

	if (p->output == GET_JSON)
		e = print_json(p, object);
	else if (p->output == GET_NAME)
		e = print_object_name(p, object);
	else
		e = add_row(p, object);
	if (e != NULL)
		return e;
	if (p->stream) {
		flush_table(p, p->count == 0);
		fflush(stdout);
	}
	p->count++;
	return NULL;
}

void get_print_end(struct get_printer *p)
{
	flush_table(p, true);
	if (p->output == GET_JSON && p->list)
		fputs(p->count == 0
			      ? "{\"apiVersion\": \"v1\", \"kind\": \"List\", \"items\": []}\n"
			      : "\n]}\n",
		      stdout);
	buf_deinit(&p->rows);
}
