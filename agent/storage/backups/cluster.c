/* SPDX-License-Identifier: Apache-2.0 */
/* io: see cluster.h. A token is admitted while a file has its hash as its name. */
#include "agent/storage/backups/cluster.h"

#include <openssl/sha.h>
#include <unistd.h>

#include "agent/storage/backups/files.h"
#include "base/encoding.h"

bool cluster_backups_are_meant(const char *const *parts, size_t count)
{
	return count > 0 && (strcmp(parts[0], BACKUP_STORE_CLUSTER) == 0 ||
			     strcmp(parts[0], BACKUP_STORE_READERS) == 0);
}

struct err *cluster_backups_parse_request(struct arena *a, const char *method,
					  const char *const *parts, size_t count,
					  const char *sha256, const char *prefix,
					  struct rest_request *ret)
{
	ASSERT(cluster_backups_are_meant(parts, count));
	*ret = (struct rest_request){ .repository = parts[0], .name = parts[0] };
	if (count == 1 && strcmp(method, "GET") == 0) {
		ret->verb = REST_LIST;
		ret->prefix = prefix;
		return NULL;
	}
	if (count != 2 || strchr(parts[1], '/') != NULL || !stored_file_name_is_valid(parts[1]))
		return err_new(ERR_BAD_REQUEST, "that is not the name of a backup file");
	ret->name = arena_printf(a, "%s/%s", parts[0], parts[1]);
	ret->sha256 = sha256[0] != '\0' ? sha256 : NULL;
	return rest_parse_file_verb(method, ret);
}

bool cluster_backups_reader_may(const struct rest_request *r)
{
	return strcmp(r->repository, BACKUP_STORE_CLUSTER) == 0 &&
	       (r->verb == REST_LIST || r->verb == REST_GET);
}

bool cluster_backups_have_reader(const char *root, struct bytes token)
{
	uint8_t hash[SHA256_DIGEST_LENGTH];
	char name[2 * sizeof(hash) + 1];
	scoped_free char *path = NULL;

	if (token.len == 0 || SHA256(token.data, token.len, hash) == NULL)
		return false;
	hex_encode(hash, sizeof(hash), name);
	path = mem_printf("%s/" BACKUP_STORE_READERS "/%s", root, name);
	return access(path, F_OK) == 0;
}
