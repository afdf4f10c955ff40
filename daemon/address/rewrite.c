/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see rewrite.h.
 *
 * Each file is replaced atomically, the configuration last. After a crash it still has the old
 * address, so the change is made again. [fields: unchecked]
 */
#include "daemon/address/rewrite.h"

#include <unistd.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/input/kubeconfig.h"
#include "base/address.h"
#include "base/os/broker.h"
#include "base/os/file.h"
#include "base/log.h"
#include "daemon/config/config.h"
#include "daemon/config/config_file.h"

#define LOG_COMPONENT "address"

#define KUBECONFIG_BYTES_MAX ((size_t)1024 * 1024)

static struct value *find_entry(const struct value *list, const char *key, const char *text)
{
	for (size_t i = 0; i < value_count(list); i++) {
		if (value_is(value_get(value_at(list, i), key), text))
			return value_at(list, i);
	}
	return NULL;
}

void rewrite_master_entry(struct arena *a, struct value *config, const char *name,
			  const char *address)
{
	struct value *masters = value_need_list(a, config, "masters");
	struct value *entry = find_entry(masters, "name", name);
	struct value *holder = find_entry(masters, "address", address);

	if (entry == NULL) {
		entry = holder != NULL ? holder : value_append(a, masters, value_null());
		*entry = value_object();
		value_set_str(a, entry, "name", name);
	} else if (holder != NULL && holder != entry) {
		value_take(a, holder, entry, "address");
	}
	value_set_str(a, entry, "address", address);
}

struct err *rewrite_virtual_ip(struct arena *a, struct value *config, const char *text,
			       char ret[2][MACHINE_ADDRESS_MAX])
{
	if (strcmp(text, "none") == 0) {
		ret[0][0] = ret[1][0] = '\0';
		value_remove(config, "virtualIP");
		return NULL;
	}
	TRY(machine_addresses_parse(text, ret));
	for (size_t i = 0; i < 2 && ret[i][0] != '\0'; i++) {
		if (find_entry(value_get(config, "masters"), "address", ret[i]) != NULL)
			return err_new(ERR_CONFLICT, "%s is the address of a master", ret[i]);
	}
	value_set_str(a, config, "virtualIP",
		      arena_printf(a, "%s%s%s", ret[0], ret[1][0] != '\0' ? "," : "", ret[1]));
	return NULL;
}

void rewrite_witness_entry(struct arena *a, struct value *config, const char *name)
{
	value_set(a, find_entry(value_get(config, "masters"), "name", name), "witness",
		  value_bool(true));
}

void rewrite_agent_address(struct arena *a, struct value *config, const char *address,
			   const char *other, bool is_master)
{
	const char *before = value_get_cstr(a, config, "address");
	const struct value *masters = value_get(config, "masters");

	for (size_t i = 0; is_master && i < value_count(masters); i++) {
		struct value *item = value_at(masters, i);
		struct bytes host, port;

		if (address_split(value_cstr(a, item), &host, &port) &&
		    bytes_eq(host, BYTES(before, strcspn(before, ","))))
			*item = value_str(arena_address_text(a, address, arena_text(a, port)));
	}
	value_set_str(a, config, "address",
		      other == NULL ? address : arena_printf(a, "%s,%s", address, other));
}

/* ---- files ---- */

struct err *rewrite_check(const char *path, const struct value *config)
{
	return err_wrap(config_check_tree(config), "%s", path);
}

/* The server of the kubeconfig's cluster "tripod". */
static const char *find_main_host(struct arena *a, const struct value *config)
{
	const char *virtual_ips = value_get_cstr(a, config, "virtualIP");
	const struct value *self =
		find_entry(value_get(config, "masters"), "name", value_get_cstr(a, config, "name"));

	return virtual_ips[0] != '\0' ? arena_strndup(a, virtual_ips, strcspn(virtual_ips, ","))
				      : value_get_cstr(a, self, "address");
}

/* A server that is not the previous address was chosen by the administrator, and stays. */
static bool move_server(struct arena *a, struct value *kubeconfig, const char *name,
			const char *from, const char *to)
{
	struct value *cluster = kubeconfig_find(value_get(kubeconfig, "clusters"), name, "cluster");
	const char *address = address_of_url(value_get_cstr(a, cluster, "server"));
	struct bytes host, port;

	if (address == NULL || !address_split(address, &host, &port) || !bytes_eq_str(host, from) ||
	    strcmp(from, to) == 0)
		return false;
	value_set_str(
		a, cluster, "server",
		arena_printf(a, "https://%s", arena_address_text(a, to, arena_text(a, port))));
	return true;
}

struct err *rewrite_kubeconfig(struct arena *a, const struct value *before,
			       const struct value *after)
{
	const char *path = value_get_cstr(a, after, "kubeconfig");
	const struct value *masters = value_get(after, "masters");
	scoped_buf text = { 0 }, json = { 0 };
	struct value kubeconfig;
	bool changed;

	if (access(path, F_OK) != 0)
		return NULL;
	TRY(file_read(path, KUBECONFIG_BYTES_MAX, &text));
	TRY(err_wrap(yaml_parse_config(a, buf_bytes(&text), &kubeconfig), "'%s'", path));
	changed = move_server(a, &kubeconfig, "tripod", find_main_host(a, before),
			      find_main_host(a, after));
	VALUE_FOR(master, masters) {
		const char *name = value_get_cstr(a, master, "name");
		const struct value *old = find_entry(value_get(before, "masters"), "name", name);

		changed |= move_server(a, &kubeconfig, name, value_get_cstr(a, old, "address"),
				       value_get_cstr(a, master, "address"));
	}
	if (!changed)
		return NULL;
	json_write(&json, &kubeconfig);
	buf_reset(&text);
	yaml_from_json(buf_bytes(&json), &text);
	return file_replace_durably(path, buf_bytes(&text), 0600);
}

static struct err *ask_broker(const struct value *config)
{
	struct broker_request request = { .verb = BROKER_SET_ADDRESSES };
	scoped_buf json = { 0 };

	json_write(&json, config);
	request.content = buf_bytes(&json);
	return broker_call(request, NULL);
}

struct err *rewrite_master_files(const char *path, const struct value *config)
{
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	struct value before;

	TRY(config_file_read(&a, path, &before));
	if (value_equal(&a, &before, config))
		return NULL;
	if (broker_is_attached())
		return ask_broker(config);
	TRY(rewrite_check(path, config));
	e = rewrite_kubeconfig(&a, &before, config);
	if (e != NULL) /* No reason to keep a master from starting. */
		log_warn("cannot correct the addresses in the kubeconfig", LOG_ERR(e));
	return config_file_write(path, config);
}

struct err *rewrite_agent_masters(const char *path, const struct value *masters)
{
	scoped_arena a = { 0 };
	struct value config;

	TRY(config_file_read(&a, path, &config));
	if (value_equal(&a, value_get(&config, "masters"), masters))
		return NULL;
	value_set(&a, &config, "masters", *masters);
	TRY(rewrite_check(path, &config));
	return config_file_write(path, &config);
}
