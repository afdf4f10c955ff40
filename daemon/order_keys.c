/* SPDX-License-Identifier: Apache-2.0 */
/* io: the copy is in /run, since only the invalid file names the agent's directory. */
#define LOG_COMPONENT "orders"
#include "daemon/order_keys.h"

#include <unistd.h>

#include "api/machinery/codec/json.h"
#include "base/log.h"
#include "base/os/file.h"
#include "daemon/config/config_file.h"

static const char *name_copy(struct arena *a, const char *path)
{
	scoped_buf name = { 0 };

	buf_add_str(&name, "/run/tripod-keys");
	buf_add_escaped(&name, BYTES_STR(path), "");
	return arena_text(a, buf_bytes(&name));
}

void order_keys_save(const char *path, const struct config_agent *running)
{
	bool is_master;
	scoped_err struct err *invalid = config_check(path, &is_master);
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };

	if (invalid == NULL)
		return;
	e = file_replace(name_copy(&a, path), BYTES_STR(arena_json_text(&a, &running->values)),
			 0600);
	if (e != NULL)
		log_warn("cannot pass the configuration to a step of a rollout", LOG_ERR(e));
}

struct err *order_keys_load(const char *path, struct config_agent *ret)
{
	scoped_err struct err *invalid = config_agent_load(path, ret);
	scoped_err struct err *no_copy = NULL;
	scoped_arena a = { 0 };
	struct value keys;

	if (invalid == NULL)
		return NULL;
	no_copy = config_file_read(&a, name_copy(&a, path), &keys);
	return no_copy != NULL ? err_copy(invalid) : config_agent_parse(path, &keys, ret);
}

void order_keys_remove(const char *path)
{
	scoped_arena a = { 0 };

	unlink(name_copy(&a, path));
}
