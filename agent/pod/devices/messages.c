/* SPDX-License-Identifier: Apache-2.0 */
/* step: protobuf messages in arenas. */
#include "agent/pod/devices/devices_impl.h"

void *message_unpack(struct arena *a, const ProtobufCMessageDescriptor *type, struct bytes packed)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, a };

	return protobuf_c_message_unpack(type, &allocator, packed.len, packed.data);
}

void *message_new(struct arena *a, const ProtobufCMessageDescriptor *type)
{
	void *message = arena_alloc(a, type->sizeof_message);

	protobuf_c_message_init(type, message);
	return message;
}

struct value message_texts_read(struct arena *a, char *const *texts, size_t count)
{
	struct value list = value_list();

	for (size_t i = 0; i < count; i++)
		value_append(a, &list, value_str(texts[i]));
	return list;
}

char **message_texts_write(struct arena *a, const struct value *list, size_t *ret_count)
{
	char **texts = arena_alloc(a, (value_count(list) + 1) * sizeof(char *));

	for (size_t i = 0; i < value_count(list); i++)
		texts[i] = value_cstr(a, value_at(list, i));
	*ret_count = value_count(list);
	return texts;
}
