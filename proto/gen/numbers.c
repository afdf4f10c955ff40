/* SPDX-License-Identifier: Apache-2.0 */
/* step: writes the numbers of all fields as the constants behind NUMBER_OF of proto/numbers.h. */
#include <string.h>

#include "proto/gen/model.h"

typedef Google__Protobuf__Compiler__CodeGeneratorRequest Request;
typedef Google__Protobuf__FileDescriptorProto File;

/* The request also has the files that these import. */
static bool is_wanted(const Request *request, const File *file)
{
	for (size_t i = 0; i < request->n_file_to_generate; i++)
		if (strcmp(request->file_to_generate[i], file->name) == 0)
			return true;
	return false;
}

static size_t count_messages(const Request *request, const char *name)
{
	size_t count = 0;

	for (size_t i = 0; i < request->n_proto_file; i++) {
		const File *file = request->proto_file[i];

		for (size_t k = 0; is_wanted(request, file) && k < file->n_message_type; k++)
			count += strcmp(file->message_type[k]->name, name) == 0;
	}
	return count;
}

static void emit_file(const Request *request, const File *file, struct buf *out)
{
	const char *slash = strrchr(file->name, '/'),
		   *stem = slash != NULL ? slash + 1 : file->name;

	for (size_t i = 0; i < file->n_message_type; i++) {
		const Google__Protobuf__DescriptorProto *message = file->message_type[i];
		const bool is_ambiguous = count_messages(request, message->name) > 1;

		for (size_t k = 0; k < message->n_field; k++) {
			buf_add_str(out, "\tNUMBER_");
			if (is_ambiguous)
				buf_printf(out, "%.*s_", (int)strcspn(stem, "."), stem);
			buf_printf(out, "%s_%s = %d,\n", message->name, message->field[k]->name,
				   message->field[k]->number);
		}
	}
}

void emit_numbers(const Request *request, struct buf *out)
{
	buf_add_str(out, "/* SPDX-License-Identifier: Apache-2.0 */\n"
			 "/* Made by proto/gen. Do not edit. */\n"
			 "#pragma once\n\n#include \"proto/numbers.h\"\n\nenum {\n");
	for (size_t i = 0; i < request->n_proto_file; i++)
		if (is_wanted(request, request->proto_file[i]))
			emit_file(request, request->proto_file[i], out);
	buf_add_str(out, "};\n");
}
