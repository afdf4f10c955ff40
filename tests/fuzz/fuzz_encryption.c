/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz driver: the input as an EncryptionConfiguration, a stored value, and a command of the log. */
#include "api/machinery/codec/yaml.h"
#include "api/server/settings/encryption.h"
#include "store/encryption/command.h"
#include "store/encryption/keyring.h"
#include "tests/fuzz/fuzz.h"

static struct err *use_configuration(struct arena *a, struct bytes input)
{
	struct encryption_plan plan;
	struct value document;

	TRY(yaml_parse_config(a, input, &document));
	TRY(encryption_plan_make(a, &document, &plan));
	for (size_t i = 0; i < plan.rule_count; i++)
		ASSERT(bytes_has_prefix(BYTES_STR(plan.rules[i].prefix), BYTES_STR(KEYS_ROOT)));
	return NULL;
}

static void use_value(const struct keyring *ring, struct bytes input)
{
	const struct bytes key = BYTES_STR("plain");
	scoped_buf sealed = { 0 }, room = { 0 };
	struct bytes again;

	err_free(keyring_open(ring, key, input, &room, &again));
	ASSERT(keyring_open(ring, key, keyring_store(ring, key, input, &sealed), &room, &again) ==
	       NULL);
	ASSERT(bytes_eq(again, input));
}

static void use_command(struct arena *a, const struct keyring *ring, struct bytes input)
{
	Tripod__Log__Command *command = machine_command_unpack(a, input);
	struct machine m = { .keys = { 1, .ring = ring } };
	struct bytes packed;

	if (command_classify(ring, input) != COMMAND_SECRET || command == NULL)
		return;
	packed = binary_bytes(binary_pack(a, &command->base));
	if (command_classify(ring, packed) != COMMAND_SECRET)
		return;
	command = machine_command_unpack(a, command_seal(ring, a, packed));
	ASSERT(command != NULL && command_prepare(&m, command) == NULL);
	ASSERT(bytes_eq(packed, binary_bytes(binary_pack(a, &command->base))));
	arena_deinit(&m.scratch);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	Tripod__Encryption__Rule rule = { .prefix = { 1, (uint8_t *)"s" }, .encrypt = true },
				 *rules = &rule;
	struct aead_key key = { 0 };
	const Tripod__Encryption__Ring content = { .mark = { KEYRING_MARK_BYTES,
							     (uint8_t *)"the mark" },
						   .keys = { sizeof(key), key.bytes },
						   .n_rule = 1,
						   .rule = &rules };
	const struct keyring ring = { 1, &content };
	scoped_arena a = { 0 };

	err_free(use_configuration(&a, BYTES(data, size)));
	use_value(&ring, BYTES(data, size));
	use_command(&a, &ring, BYTES(data, size));
	return 0;
}
