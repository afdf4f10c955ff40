/* SPDX-License-Identifier: Apache-2.0 */
/* io: computes the names of an image's layers and looks for them in the image store. */
#include "agent/runtime/image/image_layers.h"

#include <openssl/evp.h>

#include "agent/runtime/image/image_blobs.h"
#include "base/encoding.h"

void image_layers_chain(const struct image_config *config, struct image_layers *ret)
{
	ASSERT(config->diff_count <= IMAGE_LAYERS_MAX);
	ret->count = config->diff_count;
	if (ret->count > 0)
		strcpy(ret->ids[0], config->diff_ids[0]);
	for (size_t i = 1; i < ret->count; i++) {
		scoped_free char *both = mem_printf("%s %s", ret->ids[i - 1], config->diff_ids[i]);
		uint8_t hash[32];

		EVP_Digest(both, strlen(both), hash, NULL, EVP_sha256(), NULL);
		strcpy(ret->ids[i], "sha256:");
		hex_encode(hash, sizeof(hash), ret->ids[i] + strlen("sha256:"));
	}
}

bool image_layers_find(const char *dir, const struct image_config *config, struct image_layers *ret)
{
	bool all = true;

	image_layers_chain(config, ret);
	for (size_t i = 0; i < ret->count; i++) {
		if (image_layer_has(dir, ret->ids[i]))
			continue;
		if (image_layer_has(dir, config->diff_ids[i]))
			strcpy(ret->ids[i], config->diff_ids[i]);
		else
			all = false;
	}
	return all;
}
