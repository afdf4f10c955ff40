/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: objects of tripod.v1.State on standard output: a table by the columns of the kind, names, JSON
 * or YAML.
 */
#include "cli/objects/get.h"

#include <stdio.h>
#include <yyjson.h>
#include <ctype.h>

#include "api/machinery/codec/yaml.h"
#include "api/machinery/metadata.h"
#include "api/machinery/table/table.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"

static struct type printer_type(const struct get_printer *p)
{
	return kind_type(p->schema, p->kind);
}

static struct bytes object_bytes(const Tripod__V1__Object *object)
{
	return BYTES(object->value.data, object->value.len);
}

static bool is_json(const Tripod__V1__Object *object)
{
	return strcmp(object->content_type, "application/json") == 0;
}

static struct err *read_object(const struct get_printer *p, struct arena *a,
			       const Tripod__V1__Object *object, struct value *ret)
{
	return is_json(object)
		       ? codec_json_read(a, printer_type(p), object_bytes(object), NULL, ret)
		       : codec_protobuf_read(a, printer_type(p), object_bytes(object), false, ret);
}

/* ---- JSON and YAML ---- */

static struct err *write_json(const struct get_printer *p, const Tripod__V1__Object *object,
			      struct buf *out)
{
	if (!is_json(object))
		return codec_transcode(printer_type(p), object_bytes(object), NULL, out);
	buf_add(out, object->value.data, object->value.len);
	return NULL;
}

static struct err *print_json(struct get_printer *p, const Tripod__V1__Object *object)
{
	scoped_buf json = { 0 };
	yyjson_doc *doc;
	char *text;

	TRY(write_json(p, object, &json));
	doc = yyjson_read((const char *)json.data, json.len, YYJSON_READ_NUMBER_AS_RAW);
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

/* Lists of one item each add up to the items of the List. */
static struct err *print_yaml(struct get_printer *p, const Tripod__V1__Object *object)
{
	scoped_buf json = { 0 }, yaml = { 0 };

	buf_add_str(&json, p->list ? "[" : "");
	TRY(write_json(p, object, &json));
	buf_add_str(&json, p->list ? "]" : "");
	yaml_from_json(buf_bytes(&json), &yaml);
	if (p->list && p->count == 0)
		fputs("apiVersion: v1\nitems:\n", stdout);
	else if (!p->list && p->count > 0)
		fputs("---\n", stdout);
	fwrite(yaml.data, 1, yaml.len, stdout);
	return NULL;
}

/* ---- tables ---- */

/* Like kubectl, shows only the first line of a text. */
static const char *format_cell(struct arena *a, yyjson_val *cell)
{
	const char *text = yyjson_get_str(cell) ?: "<none>", *end = text;

	if (yyjson_is_int(cell))
		return arena_printf(a, "%lld", (long long)yyjson_get_sint(cell));
	if (yyjson_is_real(cell))
		return arena_printf(a, "%.15g", yyjson_get_real(cell));
	if (yyjson_is_bool(cell))
		return yyjson_get_bool(cell) ? "true" : "false";
	while ((unsigned char)*end >= ' ')
		end++;
	return *end == '\0' ? text : arena_printf(a, "%.*s...", (int)(end - text), text);
}

/* `row` NULL: the header. */
static void add_cells(struct get_printer *p, yyjson_val *columns, yyjson_val *row)
{
	yyjson_val *metadata = yyjson_obj_get(yyjson_obj_get(row, "object"), "metadata");
	const char *cells[LISTING_COLUMNS_MAX];
	scoped_arena a = { 0 };
	size_t n = 0;

	if (p->namespaces)
		cells[n++] = row == NULL ? "NAMESPACE" : yyjson_get_str(yyjson_obj_get(metadata, "namespace")) ?: "";
	for (size_t i = 0; i < yyjson_arr_size(columns); i++) {
		yyjson_val *column = yyjson_arr_get(columns, i);
		yyjson_val *cell = row == NULL ? yyjson_obj_get(column, "name")
					       : yyjson_arr_get(yyjson_obj_get(row, "cells"), i);
		char *text = arena_strdup(&a, format_cell(&a, cell));

		for (char *c = text; row == NULL && *c != '\0'; c++)
			*c = (char)toupper((unsigned char)*c);
		if (p->output == GET_WIDE ||
		    yyjson_get_int(yyjson_obj_get(column, "priority")) == 0)
			cells[n++] = text;
	}
	listing_add(&p->listing, cells, n);
}

static struct table_form make_form(const struct get_printer *p)
{
	return (struct table_form){ .schema = p->schema,
				    .kind = p->kind,
				    .type = printer_type(p),
				    .version = "v1",
				    .now_ms = system_wall_ms() };
}

static struct err *flush_table(struct get_printer *p, bool header)
{
	const struct table_form form = make_form(p);
	yyjson_val *columns, *rows, *row;
	scoped_buf table = { 0 };
	scoped_arena a = { 0 };
	yyjson_doc *doc;
	size_t i, n;
	bool fits;

	table_write_begin(&form, 0, true, &table);
	buf_add(&table, p->rows.data, p->rows.len);
	table_write_end(&table);
	buf_reset(&p->rows);
	doc = yyjson_read((const char *)table.data, table.len, 0);
	columns = yyjson_obj_get(yyjson_doc_get_root(doc), "columnDefinitions");
	rows = yyjson_obj_get(yyjson_doc_get_root(doc), "rows");
	fits = doc != NULL && yyjson_arr_size(columns) <= GET_COLUMNS_MAX;
	p->listing.a = &a;
	p->listing.gap = 3; /* As kubectl has. */
	if (header && p->output != GET_WIDE)
		p->listing.key_columns = p->namespaces ? 2 : 1;
	if (fits && header)
		add_cells(p, columns, NULL);
	if (fits)
		yyjson_arr_foreach(rows, i, n, row) add_cells(p, columns, row);
	listing_print(&p->listing);
	if (header && p->listing.left_out > 0)
		progress("some columns do not fit; '-o wide' shows all");
	p->listing.a = NULL;
	yyjson_doc_free(doc);
	return fits ? NULL
		    : err_new(ERR_TOO_LARGE, "a table has at most %d columns: use '-o yaml'",
			      GET_COLUMNS_MAX);
}

static struct err *add_row(struct get_printer *p, const Tripod__V1__Object *object)
{
	const struct table_form form = make_form(p);
	scoped_arena a = { 0 };
	struct value v;

	TRY(read_object(p, &a, object, &v));
	if (p->rows.len > 0)
		buf_add_byte(&p->rows, ',');
	table_write_row(&a, &form, &v, &p->rows);
	return p->stream ? flush_table(p, false) : NULL;
}

/* ---- names ---- */

static struct err *print_object_name(struct get_printer *p, const Tripod__V1__Object *object)
{
	const char *group = type_group(printer_type(p));
	scoped_arena a = { 0 };
	struct value v;

	TRY(read_object(p, &a, object, &v));
	printf("%s%s%s/%s\n", schema_string(p->schema, p->kind->singular),
	       group[0] != '\0' ? "." : "", group, metadata_name(&a, &v));
	return NULL;
}

/* ---- all ---- */

static bool is_table(const struct get_printer *p)
{
	return p->output == GET_TABLE || p->output == GET_WIDE;
}

struct err *get_print(struct get_printer *p, const Tripod__V1__Object *object)
{
	if (is_table(p))
		TRY(add_row(p, object));
	else if (p->output == GET_NAME)
		TRY(print_object_name(p, object));
	else
		TRY(p->output == GET_JSON ? print_json(p, object) : print_yaml(p, object));
	p->count++;
	return p->stream ? terminal_flush() : NULL;
}

struct err *get_print_follow(struct get_printer *p)
{
	p->stream = true;
	if (is_table(p))
		TRY(flush_table(p, true));
	return terminal_flush();
}

struct err *get_print_end(struct get_printer *p)
{
	if (is_table(p) && p->rows.len > 0)
		TRY(flush_table(p, !p->stream));
	if (p->output == GET_JSON && p->list)
		fputs(p->count == 0
			      ? "{\"apiVersion\": \"v1\", \"kind\": \"List\", \"items\": []}\n"
			      : "\n]}\n",
		      stdout);
	if (p->output == GET_YAML && p->list)
		fputs(p->count == 0 ? "apiVersion: v1\nitems: []\nkind: List\n" : "kind: List\n",
		      stdout);
	return terminal_flush();
}
