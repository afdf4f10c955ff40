/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: searches serialized descriptors: which file of a FileDescriptorSet has a name, or defines
 * a symbol.
 *
 * Reflection is used rarely and interactively, so an index of all kinds is not worth its memory.
 * Each request scans the serialized set in the program's read-only data. Field numbers are those of
 * google/protobuf/descriptor.proto. The sets come from our own build; malformed data ends the scan.
 */
#include "base/encoding.h"
#include "net/grpc/grpc_server.h"
#include "proto/out/descriptor_numbers.h"

#define NAME      NUMBER_OF(DescriptorProto, name) /* The same in every kind of descriptor. */
#define DEPTH_MAX 32

static bool read_varint(struct bytes in, size_t *pos, uint64_t *ret)
{
	struct bytes rest = BYTES(in.data + *pos, in.len - *pos);
	bool valid = varint_decode(&rest, ret);

	*pos = in.len - rest.len;
	return valid;
}

/* The next field that is a string, bytes or a message; others are skipped. */
static bool next_field(struct bytes in, size_t *pos, uint32_t *ret_number, struct bytes *ret_value)
{
	uint64_t tag, v;

	while (*pos < in.len) {
		if (!read_varint(in, pos, &tag))
			return false;
		switch (tag & 7) {
		case 0:
			if (!read_varint(in, pos, &v))
				return false;
			break;
		case 1:
			*pos += 8;
			break;
		case 5:
			*pos += 4;
			break;
		case 2:
			if (!read_varint(in, pos, &v) || v > in.len - *pos)
				return false;
			*ret_number = (uint32_t)(tag >> 3);
			*ret_value = BYTES(in.data + *pos, v);
			*pos += v;
			return true;
		default:
			return false;
		}
	}
	return false;
}

/* The n-th value of a field, or {NULL, 0}. */
static struct bytes find_field(struct bytes in, uint32_t number, size_t n)
{
	struct bytes value;
	uint32_t found;
	size_t pos = 0;

	while (next_field(in, &pos, &found, &value)) {
		if (found == number && n-- == 0)
			return value;
	}
	return BYTES(NULL, 0);
}

bool grpc_descriptor_next(struct bytes set, size_t *pos, struct bytes *ret_file)
{
	uint32_t number;

	while (next_field(set, pos, &number, ret_file)) {
		if (number == NUMBER_OF(FileDescriptorSet, file))
			return true;
	}
	return false;
}

struct bytes grpc_descriptor_name(struct bytes file)
{
	return find_field(file, NUMBER_OF(FileDescriptorProto, name), 0);
}

struct bytes grpc_descriptor_import(struct bytes file, size_t n)
{
	return find_field(file, NUMBER_OF(FileDescriptorProto, dependency), n);
}

/* Removes the prefix "name" or "name." from a symbol. False: it has another prefix. */
static bool take_name(struct bytes *symbol, struct bytes name)
{
	if (name.len == 0 || !bytes_has_prefix(*symbol, name))
		return false;
	if (symbol->len == name.len) {
		*symbol = BYTES(symbol->data + symbol->len, 0);
		return true;
	}
	if (symbol->data[name.len] != '.')
		return false;
	*symbol = BYTES(symbol->data + name.len + 1, symbol->len - name.len - 1);
	return symbol->len > 0;
}

enum kind { KIND_LEAF, KIND_MESSAGE, KIND_ENUM, KIND_SERVICE };

/* The kind of name that a field of a descriptor defines, if any. */
static bool child_kind(enum kind parent, uint32_t number, enum kind *ret)
{
	*ret = KIND_LEAF;
	switch (parent) {
	case KIND_MESSAGE:
		if (number == NUMBER_OF(DescriptorProto, nested_type))
			*ret = KIND_MESSAGE;
		else if (number == NUMBER_OF(DescriptorProto, enum_type))
			*ret = KIND_ENUM;
		else
			return number == NUMBER_OF(DescriptorProto, field) ||
			       number == NUMBER_OF(DescriptorProto, extension) ||
			       number == NUMBER_OF(DescriptorProto, oneof_decl);
		return true;
	case KIND_ENUM:
		return number == NUMBER_OF(EnumDescriptorProto, value);
	case KIND_SERVICE:
		return number == NUMBER_OF(ServiceDescriptorProto, method);
	case KIND_LEAF:
		break;
	}
	return false;
}

/* Enum values are in the scope of their enum's parent. */
static bool has_value(struct bytes enumeration, struct bytes symbol)
{
	struct bytes value;
	uint32_t number;
	size_t pos = 0;

	while (next_field(enumeration, &pos, &number, &value)) {
		if (number == NUMBER_OF(EnumDescriptorProto, value) &&
		    bytes_eq(find_field(value, NAME, 0), symbol))
			return true;
	}
	return false;
}

static bool defines_symbol(enum kind kind, struct bytes descriptor, struct bytes symbol, int depth)
{
	struct bytes rest = symbol;
	struct bytes child;
	uint32_t number;
	size_t pos = 0;
	enum kind inner;

	if (kind == KIND_ENUM && has_value(descriptor, symbol))
		return true;
	if (depth > DEPTH_MAX || !take_name(&rest, find_field(descriptor, NAME, 0)))
		return false;
	if (rest.len == 0)
		return true;
	while (next_field(descriptor, &pos, &number, &child)) {
		if (child_kind(kind, number, &inner) &&
		    defines_symbol(inner, child, rest, depth + 1))
			return true;
	}
	return false;
}

bool grpc_descriptor_defines(struct bytes file, struct bytes symbol)
{
	struct bytes package = find_field(file, NUMBER_OF(FileDescriptorProto, package), 0);
	struct bytes child;
	uint32_t number;
	size_t pos = 0;

	if (package.len > 0 && (!take_name(&symbol, package) || symbol.len == 0))
		return false;
	while (next_field(file, &pos, &number, &child)) {
		enum kind kind;

		switch (number) {
		case NUMBER_OF(FileDescriptorProto, message_type):
			kind = KIND_MESSAGE;
			break;
		case NUMBER_OF(FileDescriptorProto, enum_type):
			kind = KIND_ENUM;
			break;
		case NUMBER_OF(FileDescriptorProto, service):
			kind = KIND_SERVICE;
			break;
		case NUMBER_OF(FileDescriptorProto, extension):
			kind = KIND_LEAF;
			break;
		default:
			continue;
		}
		if (defines_symbol(kind, child, symbol, 0))
			return true;
	}
	return false;
}
