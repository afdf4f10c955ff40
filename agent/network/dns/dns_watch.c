/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: follows the ConfigMap with the settings of the cluster DNS, and keeps a copy in a file.
 *
 * The API refuses wrong settings, but those of another version, or for another clusterDNS, may be
 * wrong here. They leave an Event, and the previous ones stay in effect.
 */
#include "agent/network/dns/dns_watch.h"

#include <errno.h>
#include <unistd.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "base/os/file.h"
#include "base/log.h"

#define LOG_COMPONENT  "dns"
#define FILE_BYTES_MAX ((size_t)8 * 1024 * 1024) /* A ConfigMap with every byte escaped. */

struct dns_watch {
	struct dns_watch_config config;
	struct client_watch watch;
	char *path;
	struct buf settings; /* Checked. */
	bool listed;         /* The ConfigMap has been seen since the last CLIENT_RESET. */
};

static struct err *use_settings(struct dns_watch *w, const struct value *config_map)
{
	struct value kept = value_object();
	struct dns_settings *settings;
	scoped_arena a = { 0 };
	struct ip own = { 0 };

	ip_parse(BYTES_STR(w->config.address), &own);
	TRY(dns_settings_read(config_map, w->config.domain, &own, &settings));
	dns_settings_free(settings);
	value_take(&a, &kept, config_map, "data");
	buf_reset(&w->settings);
	json_write(&w->settings, &kept);
	return NULL;
}

static void drop_settings(struct dns_watch *w)
{
	buf_deinit(&w->settings);
	w->config.on_change(w->config.data);
	if (unlink(w->path) != 0 && errno != ENOENT)
		log_warn("cannot remove the saved DNS settings", LOG_STR("file", w->path));
}

static struct err *load_file(struct dns_watch *w)
{
	struct value config_map;
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };

	TRY(file_read(w->path, FILE_BYTES_MAX, &text));
	TRY(json_parse(&a, buf_bytes(&text), &config_map));
	return use_settings(w, &config_map);
}

/* Not synced, so the loop does not wait for the disk. */
static void save_file(const struct dns_watch *w)
{
	scoped_err struct err *e = file_replace(w->path, buf_bytes(&w->settings), 0600);

	if (e != NULL)
		log_warn("cannot save the DNS settings", LOG_ERR(e));
}

static void on_put(struct dns_watch *w, const struct client_event *event)
{
	struct event_about about = {
		.api_version = "v1", .kind = "ConfigMap", .ns = event->ns, .name = event->name
	};
	scoped_err struct err *e = NULL;
	struct value config_map;
	scoped_arena a = { 0 };

	w->listed = true;
	if (!client_event_read(&a, event, &config_map))
		return;
	e = use_settings(w, &config_map);
	if (e == NULL) {
		log_info("using the DNS settings", LOG_INT("revision", event->revision));
		save_file(w);
		w->config.on_change(w->config.data);
		return;
	}
	log_warn("the DNS settings are wrong, the previous ones stay", LOG_ERR(e));
	about.uid = metadata_uid(&a, &config_map);
	if (w->config.events != NULL)
		events_emit(w->config.events, &about, EVENT_WARNING, "InvalidDNSSettings",
			    e->message);
}

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	struct dns_watch *w = container_of(watch, struct dns_watch, watch);

	if (event->type == CLIENT_RESET)
		w->listed = false;
	else if (event->type == CLIENT_PUT)
		on_put(w, event);
	else if (event->type == CLIENT_DELETE || (event->type == CLIENT_SYNCED && !w->listed))
		drop_settings(w);
}

struct dns_watch *dns_watch_new(const struct dns_watch_config *config)
{
	struct dns_watch *w = NEW(struct dns_watch);
	scoped_err struct err *e = NULL;

	w->config = *config;
	w->path = mem_printf("%s/dns-settings", config->dir);
	e = load_file(w);
	if (e != NULL && e->code != ERR_NOT_FOUND)
		log_warn("the DNS settings are unknown until a master answers",
			 LOG_STR("file", w->path), LOG_ERR(e));
	w->watch = (struct client_watch){
		.target = { "", "v1", "configmaps", SETTINGS_NAMESPACE, "", "" },
		.field_selector = "metadata.name=" DNS_CONFIG_MAP,
		.on_event = on_event,
	};
	client_watch(config->client, &w->watch);
	return w;
}

void dns_watch_free(struct dns_watch *w)
{
	if (w == NULL)
		return;
	client_unwatch(w->config.client, &w->watch);
	buf_deinit(&w->settings);
	free(w->path);
	free(w);
}

struct bytes dns_watch_settings(const struct dns_watch *w)
{
	return buf_bytes(&w->settings);
}
