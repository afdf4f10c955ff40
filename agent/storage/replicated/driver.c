/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the CSI node service of replicated volumes, on a socket in the agent's directory. So records,
 * fsGroup, expansion and statistics are those of agent/storage/csi.
 *
 *   a call -> wait until the array runs and no other mount job does -> job -> answer
 */
#include <stdio.h>

#define LOG_COMPONENT "replicated"
#include "agent/storage/csi/csi_plugins.h"
#include "agent/storage/csi/csi_volume.h"
#include "agent/storage/replicated/replicated_impl.h"
#include "api/machinery/tripod/volumes/default_class.h"
#include "base/log.h"
#include "base/os/disk_space.h"
#include "net/grpc/grpc.h"

#define WAIT_MS 30000 /* Then the pod gets an event with the cause, and asks again. */

struct replicated_driver {
	struct csi_driver csi;
	struct address address;
	struct grpc_server *grpc;
	struct http_server *http; /* NULL while it closes. */
	struct list calls;
};

struct driver_call {
	struct list link;
	struct grpc_call *call;
	struct replicated_volume *volume;
	struct job_request *request;
	enum { CALL_WAITS, CALL_RUNS, CALL_ANSWERED } state;
	uint64_t until_ms;
};

static void answer_call(struct driver_call *c, const char *error)
{
	c->state = CALL_ANSWERED;
	if (error == NULL)
		grpc_send_packed(c->call, BYTES(NULL, 0));
	/* With this code the caller assumes that something may be mounted. */
	grpc_finish(c->call, error == NULL ? NULL : err_new(ERR_UNAVAILABLE, "%s", error));
}

static void on_job(struct job_process *p, const struct job_result *result)
{
	struct replicated_volume *v = p->data;

	if (result->warning != NULL)
		log_warn("a volume was mounted with a warning", LOG_STR("volume", v->name),
			 LOG_STR("err", result->warning));
	volume_job_ended(&v->memory, &p->job, result, loop_now_ms(v->all->config.loop));
	LIST_FOR_SAFE(l, &v->all->driver->calls) {
		struct driver_call *c = container_of(l, struct driver_call, link);

		if (c->volume == v && c->state == CALL_RUNS)
			answer_call(c, result->error);
	}
	replicated_volume_wake(v);
}

static const char *explain_wait(const struct driver_call *c)
{
	const struct replicated_volume *v = c->volume;
	const struct replicated_record *r = &v->record;

	if (v->knowledge == RECORD_KNOWN && v->object.type != VALUE_OBJECT)
		return "there is no ReplicatedVolume of this name";
	if (r->writer[0] != '\0' && strcmp(r->writer, v->all->config.keys->name) != 0)
		return arena_printf(c->call->arena, "the volume is in use on node %s", r->writer);
	if (r->repair[0] != '\0')
		return "the volume is being repaired";
	return arena_printf(c->call->arena, "the volume is not ready%s%s",
			    r->message[0] != '\0' ? ": " : "", r->message);
}

static void continue_call(struct driver_call *c)
{
	struct replicated_volume *v = c->volume;
	struct job_process *p = &v->lanes[LANE_MOUNT];
	const bool may_mount = volume_request_mount(&v->memory, &v->record, c->request->job.type);
	scoped_err struct err *e = NULL;

	if (!may_mount || job_process_is_busy(p, v->lock, LANE_MOUNT) ||
	    v->usable_bytes < c->request->job.bytes) {
		if (loop_now_ms(c->call->loop) >= c->until_ms)
			answer_call(c, explain_wait(c));
		return;
	}
	c->state = CALL_RUNS;
	c->request->is_blank = v->record.is_blank;
	c->request->is_filled = v->record.data_s != 0;
	p->done = on_job;
	p->data = v;
	e = job_process_start(p, c->call->loop, v->lock, c->request);
	if (e != NULL)
		answer_call(c, e->message);
}

void replicated_driver_continue(struct replicated_volume *v)
{
	if (v->driver_calls == 0)
		return;
	LIST_FOR_SAFE(l, &v->all->driver->calls) {
		struct driver_call *c = container_of(l, struct driver_call, link);

		if (c->volume == v && c->state == CALL_WAITS)
			continue_call(c);
	}
}

static void on_call_done(struct grpc_call *call)
{
	struct driver_call *c = call->data;

	if (c == NULL)
		return;
	c->volume->driver_calls--;
	list_remove(&c->link);
	free(c->request);
	free(c);
}

/* ---- methods ---- */

struct mount_order {
	const char *volume, *staging, *target;
	const Csi__V1__VolumeCapability *capability;
	int64_t bytes; /* The array must run with this size; 0 = it need not run. */
	bool is_read_only, is_plain;
};

static bool copy_text(char *to, size_t size, const char *text)
{
	return (size_t)snprintf(to, size, "%s", text ?: "") < size;
}

static bool fill_request(struct job_request *r, const struct mount_order *o)
{
	const Csi__V1__VolumeCapability__MountVolume *m =
		o->capability != NULL && o->capability->access_type_case ==
						 CSI__V1__VOLUME_CAPABILITY__ACCESS_TYPE_MOUNT
			? o->capability->mount
			: NULL;
	scoped_buf options = { 0 };

	for (size_t i = 0; m != NULL && i < m->n_mount_flags; i++)
		buf_printf(&options, "%s%s", i > 0 ? "," : "", m->mount_flags[i]);
	buf_add_byte(&options, '\0');
	r->is_read_only = o->is_read_only;
	r->is_plain = o->is_plain;
	return copy_text(r->staging, sizeof(r->staging), o->staging) &&
	       copy_text(r->target, sizeof(r->target), o->target) &&
	       copy_text(r->options, sizeof(r->options), (const char *)options.data) &&
	       (m == NULL || copy_text(r->fs_type, sizeof(r->fs_type),
				       m->fs_type[0] != '\0' ? m->fs_type : "ext4"));
}

static void begin_call(struct grpc_call *call, enum job_type type, struct mount_order o)
{
	struct replicated *r = call->user;
	struct replicated_volume *v = replicated_volume_need(r, o.volume);
	struct driver_call *c;

	if (v == NULL) {
		grpc_finish(call, err_new(ERR_NOT_FOUND,
					  "volumeHandle is not the name of a ReplicatedVolume"));
		return;
	}
	c = call->data = NEW(struct driver_call);
	*c = (struct driver_call){ .call = call,
				   .volume = v,
				   .request = replicated_new_request(
					   r, &(struct volume_job){ type, .bytes = o.bytes },
					   v->name),
				   .until_ms = loop_now_ms(call->loop) + WAIT_MS };
	list_push_back(&r->driver->calls, &c->link);
	v->driver_calls++;
	replicated_volume_wake(v);
	if (!fill_request(c->request, &o))
		answer_call(c, "a path, fsType or the mount options are too long");
}

static void on_stage(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Csi__V1__NodeStageVolumeRequest *m = (const void *)message;
	bool is_plain = false;

	for (size_t i = 0; i < m->n_volume_context; i++)
		is_plain |= strcmp(m->volume_context[i]->key, DEFAULT_CLASS_PLAIN_ATTRIBUTE) == 0;
	begin_call(call, JOB_STAGE,
		   (struct mount_order){ m->volume_id, m->staging_target_path,
					 .capability = m->volume_capability, .bytes = 1,
					 .is_plain = is_plain });
}

static void on_publish(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Csi__V1__NodePublishVolumeRequest *m = (const void *)message;

	begin_call(call, JOB_PUBLISH,
		   (struct mount_order){ m->volume_id, m->staging_target_path, m->target_path,
					 m->volume_capability, .bytes = 1,
					 .is_read_only = m->readonly });
}

static void on_unpublish(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Csi__V1__NodeUnpublishVolumeRequest *m = (const void *)message;

	begin_call(call, JOB_UNMOUNT,
		   (struct mount_order){ m->volume_id, .target = m->target_path });
}

static void on_unstage(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Csi__V1__NodeUnstageVolumeRequest *m = (const void *)message;

	begin_call(call, JOB_UNMOUNT,
		   (struct mount_order){ m->volume_id, m->staging_target_path,
					 m->staging_target_path });
}

static void on_expand(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Csi__V1__NodeExpandVolumeRequest *m = (const void *)message;

	begin_call(call, JOB_EXPAND,
		   (struct mount_order){
			   m->volume_id, m->staging_target_path, .capability = m->volume_capability,
			   .bytes = m->capacity_range != NULL ? m->capacity_range->required_bytes
							      : 1 });
}

static Csi__V1__VolumeUsage make_usage(Csi__V1__VolumeUsage__Unit unit, uint64_t total,
				       uint64_t used, uint64_t available)
{
	return (Csi__V1__VolumeUsage){ PROTOBUF_C_MESSAGE_INIT(&csi__v1__volume_usage__descriptor),
				       .unit = unit, .total = (int64_t)total, .used = (int64_t)used,
				       .available = (int64_t)available };
}

/* ext4 and XFS answer statfs from memory. */
static void on_statistics(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Csi__V1__NodeGetVolumeStatsRequest *m = (const void *)message;
	const struct replicated *r = call->user;
	const struct replicated_volume *v = map_get(&r->volumes, BYTES_STR(m->volume_id));
	Csi__V1__NodeGetVolumeStatsResponse reply = CSI__V1__NODE_GET_VOLUME_STATS_RESPONSE__INIT;
	Csi__V1__VolumeCondition condition = CSI__V1__VOLUME_CONDITION__INIT;
	Csi__V1__VolumeUsage bytes, inodes, *usage[] = { &bytes, &inodes };
	struct disk_space s;

	if (v == NULL) {
		grpc_finish(call, err_new(ERR_NOT_FOUND, "the volume is not on this node"));
		return;
	}
	if (!disk_space_read(arena_printf(call->arena, "%s/", m->volume_path),
			     &s)) /* A raw device. */
		s = (struct disk_space){ .capacity = (uint64_t)v->usable_bytes };
	bytes = make_usage(CSI__V1__VOLUME_USAGE__UNIT__BYTES, s.capacity, s.used, s.available);
	inodes = make_usage(CSI__V1__VOLUME_USAGE__UNIT__INODES, s.inodes, s.inodes_used,
			    s.inodes_free);
	condition.abnormal = replicated_is_unhealthy(&v->record);
	condition.message = (char *)v->record.message;
	reply.usage = usage;
	reply.n_usage = ARRAY_SIZE(usage);
	reply.volume_condition = &condition;
	grpc_reply(call, &reply.base);
}

#define METHOD(name, message, handler)                                                             \
	{                                                                                          \
		"/csi.v1.Node/Node" name, &csi__v1__node_##message##_request__descriptor,          \
			&csi__v1__node_##message##_response__descriptor, .on_message = (handler),  \
									 .on_done = on_call_done   \
	}
static const struct grpc_method methods[] = {
	METHOD("StageVolume", stage_volume, on_stage),
	METHOD("PublishVolume", publish_volume, on_publish),
	METHOD("UnpublishVolume", unpublish_volume, on_unpublish),
	METHOD("UnstageVolume", unstage_volume, on_unstage),
	METHOD("ExpandVolume", expand_volume, on_expand),
	METHOD("GetVolumeStats", get_volume_stats, on_statistics),
};
static const struct grpc_service service = { "csi.v1.Node", methods, ARRAY_SIZE(methods) };

/* ---- the socket ---- */

static void on_request(void *data, struct http_exchange *x)
{
	grpc_serve(((struct replicated *)data)->driver->grpc, x);
}

const struct csi_driver *replicated_driver(struct replicated *r)
{
	static const struct grpc_service *const services[] = { &service };
	struct http_server_config config = { .on_request = on_request,
					     .data = r,
					     .name = "replicated" };
	scoped_free char *address = NULL;
	scoped_err struct err *e = NULL;
	struct http_server *http = NULL;
	struct replicated_driver *d;

	if (r->driver != NULL)
		return &r->driver->csi;
	address = mem_printf("unix:%s/volume.sock", r->config.keys->dir);
	e = address_parse(address, &config.listener.address)
		    ?: http_server_open(r->config.loop, &config, &http);
	if (e != NULL) {
		log_error("cannot start the driver of replicated volumes", LOG_ERR(e));
		return NULL;
	}
	d = r->driver = NEW(struct replicated_driver);
	d->address = config.listener.address;
	d->csi = (struct csi_driver){ REPLICATED_DRIVER, d->address.text + strlen("unix:"),
				      CSI_STAGE | CSI_STATS | CSI_EXPAND };
	d->grpc = grpc_server_new(services, 1, r);
	d->http = http;
	list_init(&d->calls);
	return &d->csi;
}

static void on_closed(void *data)
{
	struct replicated *r = data;

	grpc_server_free(r->driver->grpc);
	free(r->driver);
	r->driver = NULL;
}

bool replicated_driver_try_close(struct replicated *r)
{
	struct http_server *http = r->driver != NULL ? r->driver->http : NULL;

	if (http != NULL) {
		r->driver->http = NULL;
		http_server_close(http, 0, on_closed, r);
	}
	return r->driver == NULL;
}
