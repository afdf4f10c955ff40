/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the node service of a small CSI driver, for tests. A volume is a directory, and staging and
 * publishing are bind mounts, as the specification wants them: repeatable, and undone without error
 * when nothing is there.
 *
 *   csidriver NAME KUBELET DATA NODE_ID [PASSWORD]
 *
 * DATA/<volume id> holds the content, or is a device for raw volumes. DATA/calls has a line for each call.
 * With PASSWORD, all secrets must have it as `password`. Files in DATA change the answers:
 *
 *   fail-<method>   the method fails; a number in the file is the gRPC status
 *   hang-<method>   it does its work and does not answer; with -<volume id> only for that volume
 *   abnormal        the condition of all volumes is abnormal
 *   max             number of volumes that the node can have, instead of 2
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "base/os/file.h"
#include "net/grpc/grpc.h"
#include "net/loop/loop.h"
#include "proto/out/csi/node.pb-c.h"
#include "proto/out/csi/registration.pb-c.h"

static struct {
	const char *name, *data, *node, *password;
	char endpoint[200];
	FILE *calls;
} driver;

/* ---- mounts ---- */

static struct err *bind_directory(const char *from, const char *to, bool read_only)
{
	TRY(dir_make(from, 0777));
	TRY(dir_make(to, 0755));
	if (disk_is_mount(to))
		return NULL;
	if (mount(from, to, NULL, MS_BIND, NULL) != 0 ||
	    (read_only && mount(NULL, to, NULL, MS_BIND | MS_REMOUNT | MS_RDONLY, NULL) != 0))
		return err_errno(errno, "cannot mount %s", to);
	return NULL;
}

static struct err *bind_device(const char *from, const char *to)
{
	scoped_fd fd = open(to, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return err_errno(errno, "cannot create %s", to);
	if (!disk_is_mount(to) && mount(from, to, NULL, MS_BIND, NULL) != 0)
		return err_errno(errno, "cannot mount %s", to);
	return NULL;
}

static struct err *unbind(const char *path, bool removes)
{
	if (disk_is_mount(path) && umount2(path, UMOUNT_NOFOLLOW) != 0)
		return err_errno(errno, "cannot unmount %s", path);
	if (removes && remove(path) != 0 && errno != ENOENT)
		return err_errno(errno, "cannot remove %s", path);
	return NULL;
}

/* ---- calls ---- */

static const char *entry(Csi__V1__Entry **list, size_t count, const char *key)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(list[i]->key, key) == 0)
			return list[i]->value;
	return "";
}

static struct err *check_password(Csi__V1__Entry **list, size_t count)
{
	if (driver.password == NULL || strcmp(entry(list, count, "password"), driver.password) == 0)
		return NULL;
	return err_new(ERR_UNAUTHORIZED, "wrong password");
}

static enum err_code read_code(const char *path)
{
	static const enum err_code codes[] = {
		[3] = ERR_BAD_REQUEST, [5] = ERR_NOT_FOUND, [9] = ERR_PRECONDITION
	};
	scoped_buf text = { 0 };
	size_t status = 0;

	err_free(file_read(path, 16, &text));
	buf_add_byte(&text, '\0');
	status = strtoul((const char *)text.data, NULL, 10);
	return status < ARRAY_SIZE(codes) && codes[status] != ERR_OK ? codes[status]
								     : ERR_UNAVAILABLE;
}

/* Logs the call, and fails it if a test wants that. */
static struct err *begin_call(const char *method, const char *volume, const char *more)
{
	scoped_free char *path = mem_printf("%s/fail-%s", driver.data, method);

	fprintf(driver.calls, "%s %s%s%s\n", method, volume, more[0] != '\0' ? " " : "", more);
	fflush(driver.calls);
	return access(path, F_OK) == 0 ? err_new(read_code(path), "%s fails", method) : NULL;
}

static void end_call(struct grpc_call *call, const char *method, const char *volume,
		     const ProtobufCMessage *answer, struct err *e)
{
	scoped_free char *all = mem_printf("%s/hang-%s", driver.data, method);
	scoped_free char *one = mem_printf("%s-%s", all, volume);

	if (access(all, F_OK) == 0 || access(one, F_OK) == 0)
		err_free(e);
	else if (e != NULL)
		grpc_finish(call, e);
	else
		grpc_reply(call, answer);
}

static bool is_raw(const Csi__V1__VolumeCapability *c)
{
	return c->access_type_case == CSI__V1__VOLUME_CAPABILITY__ACCESS_TYPE_BLOCK;
}

static struct err *stage(const Csi__V1__NodeStageVolumeRequest *r)
{
	scoped_free char *directory = mem_printf("%s/%s", driver.data, r->volume_id);

	TRY(begin_call("NodeStageVolume", r->volume_id, ""));
	TRY(check_password(r->secrets, r->n_secrets));
	if (is_raw(r->volume_capability))
		return NULL;
	return bind_directory(directory, r->staging_target_path, false);
}

static void on_stage(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Csi__V1__NodeStageVolumeResponse answer = CSI__V1__NODE_STAGE_VOLUME_RESPONSE__INIT;
	const Csi__V1__NodeStageVolumeRequest *r = (const Csi__V1__NodeStageVolumeRequest *)message;

	end_call(call, "NodeStageVolume", r->volume_id, &answer.base, stage(r));
}

static void on_unstage(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Csi__V1__NodeUnstageVolumeResponse answer =
		CSI__V1__NODE_UNSTAGE_VOLUME_RESPONSE__INIT;
	const Csi__V1__NodeUnstageVolumeRequest *r =
		(const Csi__V1__NodeUnstageVolumeRequest *)message;
	struct err *e = begin_call("NodeUnstageVolume", r->volume_id, "");

	if (e == NULL)
		e = unbind(r->staging_target_path, false);
	end_call(call, "NodeUnstageVolume", r->volume_id, &answer.base, e);
}

/* The pod's name, where its tokens are, and whether it only reads. */
static char *describe_publish(const Csi__V1__NodePublishVolumeRequest *r)
{
	static const char tokens[] = "csi.storage.k8s.io/serviceAccount.tokens";

	return mem_printf(
		"%s%s%s%s",
		entry(r->volume_context, r->n_volume_context, "csi.storage.k8s.io/pod.name"),
		entry(r->volume_context, r->n_volume_context, tokens)[0] != '\0' ? " tokens=context"
										 : "",
		entry(r->secrets, r->n_secrets, tokens)[0] != '\0' ? " tokens=secrets" : "",
		r->readonly ? " readonly" : "");
}

static struct err *publish(const Csi__V1__NodePublishVolumeRequest *r)
{
	scoped_free char *own = mem_printf("%s/%s", driver.data, r->volume_id);
	const char *from = r->staging_target_path[0] != '\0' ? r->staging_target_path : own;
	scoped_free char *more = describe_publish(r);

	TRY(begin_call("NodePublishVolume", r->volume_id, more));
	TRY(check_password(r->secrets, r->n_secrets));
	if (is_raw(r->volume_capability))
		return bind_device(own, r->target_path);
	return bind_directory(from, r->target_path, r->readonly);
}

static void on_publish(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Csi__V1__NodePublishVolumeResponse answer =
		CSI__V1__NODE_PUBLISH_VOLUME_RESPONSE__INIT;
	const Csi__V1__NodePublishVolumeRequest *r =
		(const Csi__V1__NodePublishVolumeRequest *)message;

	end_call(call, "NodePublishVolume", r->volume_id, &answer.base, publish(r));
}

static void on_unpublish(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Csi__V1__NodeUnpublishVolumeResponse answer =
		CSI__V1__NODE_UNPUBLISH_VOLUME_RESPONSE__INIT;
	const Csi__V1__NodeUnpublishVolumeRequest *r =
		(const Csi__V1__NodeUnpublishVolumeRequest *)message;
	struct err *e = begin_call("NodeUnpublishVolume", r->volume_id, "");

	if (e == NULL)
		e = unbind(r->target_path, true);
	end_call(call, "NodeUnpublishVolume", r->volume_id, &answer.base, e);
}

static void on_expand(struct grpc_call *call, const ProtobufCMessage *message)
{
	Csi__V1__NodeExpandVolumeResponse answer = CSI__V1__NODE_EXPAND_VOLUME_RESPONSE__INIT;
	const Csi__V1__NodeExpandVolumeRequest *r =
		(const Csi__V1__NodeExpandVolumeRequest *)message;
	scoped_free char *size = mem_printf(
		"%lld",
		r->capacity_range == NULL ? 0 : (long long)r->capacity_range->required_bytes);
	struct err *e = begin_call("NodeExpandVolume", r->volume_id, size);

	if (e == NULL && !disk_is_mount(r->volume_path))
		e = err_new(ERR_NOT_FOUND, "%s is not mounted", r->volume_path);
	if (r->capacity_range != NULL)
		answer.capacity_bytes = r->capacity_range->required_bytes;
	end_call(call, "NodeExpandVolume", r->volume_id, &answer.base, e);
}

/* Every volume has 1000 bytes and 10 files. */
static void on_stats(struct grpc_call *call, const ProtobufCMessage *message)
{
	Csi__V1__NodeGetVolumeStatsResponse answer = CSI__V1__NODE_GET_VOLUME_STATS_RESPONSE__INIT;
	Csi__V1__VolumeCondition condition = CSI__V1__VOLUME_CONDITION__INIT;
	Csi__V1__VolumeUsage bytes = CSI__V1__VOLUME_USAGE__INIT, inodes = bytes;
	Csi__V1__VolumeUsage *usage[] = { &bytes, &inodes };
	const Csi__V1__NodeGetVolumeStatsRequest *r =
		(const Csi__V1__NodeGetVolumeStatsRequest *)message;
	scoped_free char *abnormal = mem_printf("%s/abnormal", driver.data);
	struct err *e = begin_call("NodeGetVolumeStats", r->volume_id, "");

	bytes.unit = CSI__V1__VOLUME_USAGE__UNIT__BYTES;
	bytes.total = 1000;
	bytes.used = 300;
	bytes.available = 700;
	inodes.unit = CSI__V1__VOLUME_USAGE__UNIT__INODES;
	inodes.total = 10;
	inodes.used = 4;
	inodes.available = 6;
	condition.abnormal = access(abnormal, F_OK) == 0;
	condition.message = (char *)(condition.abnormal ? "the disk is failing" : "");
	answer.usage = usage;
	answer.n_usage = ARRAY_SIZE(usage);
	answer.volume_condition = &condition;
	end_call(call, "NodeGetVolumeStats", r->volume_id, &answer.base, e);
}

static void on_abilities(struct grpc_call *call, const ProtobufCMessage *message)
{
	static const Csi__V1__NodeServiceCapability__RPC__Type types[] = {
		CSI__V1__NODE_SERVICE_CAPABILITY__RPC__TYPE__STAGE_UNSTAGE_VOLUME,
		CSI__V1__NODE_SERVICE_CAPABILITY__RPC__TYPE__GET_VOLUME_STATS,
		CSI__V1__NODE_SERVICE_CAPABILITY__RPC__TYPE__EXPAND_VOLUME,
		CSI__V1__NODE_SERVICE_CAPABILITY__RPC__TYPE__VOLUME_CONDITION,
	};
	Csi__V1__NodeGetCapabilitiesResponse answer = CSI__V1__NODE_GET_CAPABILITIES_RESPONSE__INIT;
	Csi__V1__NodeServiceCapability abilities[ARRAY_SIZE(types)], *list[ARRAY_SIZE(types)];
	Csi__V1__NodeServiceCapability__RPC rpcs[ARRAY_SIZE(types)];

	for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
		csi__v1__node_service_capability__rpc__init(&rpcs[i]);
		csi__v1__node_service_capability__init(&abilities[i]);
		rpcs[i].type = types[i];
		abilities[i].type_case = CSI__V1__NODE_SERVICE_CAPABILITY__TYPE_RPC;
		abilities[i].rpc = &rpcs[i];
		list[i] = &abilities[i];
	}
	answer.capabilities = list;
	answer.n_capabilities = ARRAY_SIZE(types);
	grpc_reply(call, &answer.base);
}

static void on_node_info(struct grpc_call *call, const ProtobufCMessage *message)
{
	Csi__V1__NodeGetInfoResponse answer = CSI__V1__NODE_GET_INFO_RESPONSE__INIT;
	Csi__V1__Topology topology = CSI__V1__TOPOLOGY__INIT;
	Csi__V1__Entry segment = CSI__V1__ENTRY__INIT, *segments[] = { &segment };
	scoped_free char *key = mem_printf("%s/node", driver.name);
	scoped_free char *max = mem_printf("%s/max", driver.data);
	scoped_buf text = { 0 };

	segment.key = key;
	segment.value = (char *)driver.node;
	topology.segments = segments;
	topology.n_segments = 1;
	answer.node_id = (char *)driver.node;
	err_free(file_read(max, 16, &text));
	buf_add_byte(&text, '\0');
	answer.max_volumes_per_node = text.len > 1 ? atoi((const char *)text.data) : 2;
	answer.accessible_topology = &topology;
	grpc_reply(call, &answer.base);
}

/* ---- registration ---- */

static void on_info(struct grpc_call *call, const ProtobufCMessage *message)
{
	Pluginregistration__PluginInfo answer = PLUGINREGISTRATION__PLUGIN_INFO__INIT;
	char *versions[] = { (char *)"1.0.0" };

	answer.type = (char *)"CSIPlugin";
	answer.name = (char *)driver.name;
	answer.endpoint = driver.endpoint;
	answer.supported_versions = versions;
	answer.n_supported_versions = 1;
	grpc_reply(call, &answer.base);
}

static void on_registered(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Pluginregistration__RegistrationStatusResponse answer =
		PLUGINREGISTRATION__REGISTRATION_STATUS_RESPONSE__INIT;
	const Pluginregistration__RegistrationStatus *r =
		(const Pluginregistration__RegistrationStatus *)message;

	err_free(begin_call("NotifyRegistrationStatus", r->plugin_registered ? "true" : "false",
			    r->error));
	grpc_reply(call, &answer.base);
}

/* ---- servers ---- */

#define CSI(name, in, out, fn)                                                                     \
	{                                                                                          \
		.path = "/csi.v1.Node/" name, .request = &csi__v1__##in##_request__descriptor,     \
		.response = &csi__v1__##out##_response__descriptor, .on_message = fn               \
	}

static const struct grpc_method methods[] = {
	CSI("NodeStageVolume", node_stage_volume, node_stage_volume, on_stage),
	CSI("NodeUnstageVolume", node_unstage_volume, node_unstage_volume, on_unstage),
	CSI("NodePublishVolume", node_publish_volume, node_publish_volume, on_publish),
	CSI("NodeUnpublishVolume", node_unpublish_volume, node_unpublish_volume, on_unpublish),
	CSI("NodeExpandVolume", node_expand_volume, node_expand_volume, on_expand),
	CSI("NodeGetVolumeStats", node_get_volume_stats, node_get_volume_stats, on_stats),
	CSI("NodeGetCapabilities", node_get_capabilities, node_get_capabilities, on_abilities),
	CSI("NodeGetInfo", node_get_info, node_get_info, on_node_info),
	{ .path = "/pluginregistration.Registration/GetInfo",
	  .request = &pluginregistration__info_request__descriptor,
	  .response = &pluginregistration__plugin_info__descriptor,
	  .on_message = on_info },
	{ .path = "/pluginregistration.Registration/NotifyRegistrationStatus",
	  .request = &pluginregistration__registration_status__descriptor,
	  .response = &pluginregistration__registration_status_response__descriptor,
	  .on_message = on_registered },
};

static void on_request(void *data, struct http_exchange *x)
{
	grpc_serve(data, x);
}

static void listen_at(struct loop *loop, struct grpc_server *grpc, const char *path)
{
	scoped_free char *address = mem_printf("unix:%s", path);
	struct http_server_config config = { .on_request = on_request,
					     .data = grpc,
					     .name = "csi" };
	struct http_server *server;
	struct err *e;

	unlink(path);
	e = address_parse(address, &config.listener.address);
	if (e == NULL)
		e = http_server_open(loop, &config, &server);
	if (e != NULL) {
		fprintf(stderr, "csidriver: %s\n", e->message);
		exit(1);
	}
}

int main(int argc, char **argv)
{
	static const struct grpc_service service = { .name = "csi.v1.Node",
						     .methods = methods,
						     .method_count = ARRAY_SIZE(methods) };
	const struct grpc_service *services[] = { &service };
	scoped_free char *directory = NULL, *registration = NULL, *calls = NULL;
	struct grpc_server *grpc;
	struct loop *loop;

	if (argc < 5) {
		fputs("usage: csidriver NAME KUBELET DATA NODE_ID [PASSWORD]\n", stderr);
		return 2;
	}
	driver.name = argv[1];
	driver.data = argv[3];
	driver.node = argv[4];
	driver.password = argv[5];
	directory = mem_printf("%s/plugins/%s", argv[2], driver.name);
	registration = mem_printf("%s/plugins_registry/%s-reg.sock", argv[2], driver.name);
	calls = mem_printf("%s/calls", driver.data);
	snprintf(driver.endpoint, sizeof(driver.endpoint), "%s/csi.sock", directory);
	driver.calls = fopen(calls, "ae");
	if (driver.calls == NULL || dir_make(directory, 0755) != NULL) {
		perror("csidriver");
		return 1;
	}
	grpc = grpc_server_new(services, 1, NULL);
	loop = loop_new("csi");
	listen_at(loop, grpc, driver.endpoint);
	listen_at(loop, grpc, registration);
	loop_run(loop);
	return 0;
}
