/* SPDX-License-Identifier: Apache-2.0 */
/* io: metrics of volumes. A series is made when a plugin first has such a result. */
#include "agent/storage/volume/volume_metrics.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>

#include "agent/storage/volume/volumes_impl.h"
#include "base/metrics.h"

/* One for each plugin and result; plugins are those of volume_plan.c and of PersistentVolumes. */
struct mount_series {
	struct mount_series *next;
	struct metric seconds;
};
static pthread_mutex_t series_lock = PTHREAD_MUTEX_INITIALIZER;
static struct mount_series *series;

void volume_plugin_name(const struct volume_claims *claims, const struct volume *v,
			char ret[VOLUME_PLUGIN_MAX])
{
	const char *known = volume_claims_plugin(claims, v->name);
	const char *dir = strchr(v->dir, '/') + 1; /* "volumes/kubernetes.io~secret/x" */

	if (known != NULL)
		snprintf(ret, VOLUME_PLUGIN_MAX, "%s", known);
	else
		snprintf(ret, VOLUME_PLUGIN_MAX, "%.*s", (int)strcspn(dir, "/"), dir);
	if (strchr(ret, '~') != NULL)
		*strchr(ret, '~') = '/';
}

static struct mount_series *add_series(char *labels)
{
	struct mount_series *s = NEW(struct mount_series);

	s->seconds = (struct metric){ .name = "storage_operation_duration_seconds",
				      .help = "[ALPHA] Storage operation duration",
				      .labels = labels,
				      .type = METRIC_HISTOGRAM_TYPE,
				      .bounds_us = metric_bounds_request };
	metric_register(&s->seconds);
	s->next = series;
	series = s;
	return s;
}

void volume_count_mount(const char *plugin, bool succeeded, uint64_t us)
{
	char *labels =
		mem_printf("migrated=\"false\",operation_name=\"volume_mount\",status=\"%s\","
			   "volume_plugin=\"%s\"",
			   succeeded ? "success" : "fail-unknown", plugin);
	struct mount_series *s;

	pthread_mutex_lock(&series_lock);
	for (s = series; s != NULL && strcmp(s->seconds.labels, labels) != 0; s = s->next)
		;
	if (s == NULL)
		s = add_series(labels);
	else
		free(labels);
	pthread_mutex_unlock(&series_lock);
	metric_observe_us(&s->seconds, us);
}

/* ---- mounted volumes ---- */

#define PLUGINS_MAX 16

struct plugin_counts {
	char name[VOLUME_PLUGIN_MAX];
	uint64_t desired, actual;
};

static void count_pod(const struct volume_pod *p, struct plugin_counts *plugins)
{
	for (size_t i = 0; i < p->plan.count; i++) {
		char name[VOLUME_PLUGIN_MAX];
		size_t at = 0;

		volume_plugin_name(p->claims, &p->plan.volumes[i], name);
		while (plugins[at].name[0] != '\0' && strcmp(plugins[at].name, name) != 0)
			at++;
		ASSERT(at < PLUGINS_MAX); /* There are fewer plugins. */
		memcpy(plugins[at].name, name, sizeof(name));
		plugins[at].desired += p->teardown == NULL;
		plugins[at].actual += p->live;
	}
}

void volumes_write_metrics(const struct pod_volumes *base, struct buf *out)
{
	static const char name[] = "volume_manager_total_volumes";
	const struct volumes *v = container_of(base, const struct volumes, base);
	struct plugin_counts plugins[PLUGINS_MAX + 1] = { 0 };

	MAP_FOR(void, pod, &v->pods)
		count_pod(pod, plugins);
	metric_write_head(out, name, "[ALPHA] Number of volumes in Volume Manager", "gauge");
	for (const struct plugin_counts *c = plugins; c->name[0] != '\0'; c++) {
		buf_printf(out,
			   "%s{plugin_name=\"%s\",state=\"actual_state_of_world\"} %" PRIu64 "\n",
			   name, c->name, c->actual);
		buf_printf(out,
			   "%s{plugin_name=\"%s\",state=\"desired_state_of_world\"} %" PRIu64 "\n",
			   name, c->name, c->desired);
	}
}
