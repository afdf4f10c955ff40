/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: mounts one CSI volume for a pod.
 *
 *   DRIVER      read the CSIDriver; a missing one has the defaults
 *   ATTACHMENT  wait until status.attached of the VolumeAttachment is true
 *   POLICY      lifecycle mode, group and SELinux label
 *   SECRETS     of NodeStageVolume, then of NodePublishVolume
 *   TOKENS      for the audiences that the driver requests
 *   TURN        wait for other operations on the volume
 *   RECORD      wait until the record is on the disk: after a power cut, only it says what to undo
 *   STAGE, EXPAND if the claim became larger, PUBLISH
 *
 * A volume that is still mounted from an earlier run is not published again, unless the driver requires
 * that (requiresRepublish). It needs no driver either: after a restart of the agent, drivers register
 * later than pods begin.
 */
#include "agent/storage/csi/csi_mounts.h"

#include <unistd.h>

#include "agent/storage/csi/csi_mounted.h"
#include "agent/storage/csi/csi_resize.h"
#include "agent/storage/disk/mount.h"
#include "api/machinery/tripod/replicated.h"
#include "api/machinery/tripod/volumes/default_class.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/csi_attachment.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/fencing.h"
#include "base/cause/cause.h"
#include "base/os/file.h"

#define ATTACH_MS      120000
#define ATTACH_POLL_MS 500
#define DRIVER_POLL_MS 5000 /* It may be created meanwhile, and need no attachment. */

enum {
	DRIVER,
	ATTACHMENT,
	POLICY,
	STAGE_SECRET,
	PUBLISH_SECRET,
	TOKENS,
	TURN,
	RECORD,
	STAGE,
	EXPAND_STAGED,
	PUBLISH,
	EXPAND_PUBLISHED,
	ENDED
};

static void tick_mount(struct csi_mount *c);

/* ---- end ---- */

static void finish_mount(struct csi_mount *c, struct err *e)
{
	c->state = ENDED;
	loop_timer_stop(&c->timer);
	mount_gate_leave(&c->pass, e);
	if (e == NULL && !c->again)
		csi_mounted_add(c->all, c);
	if (!c->volume.inlined && !c->again)
		csi_use_end(c->all, &c->volume, e == NULL);
	csi_turn_end(c->all, &c->turn);
	if (c->body.len > 0)
		explicit_bzero(c->body.data, c->body.len);
	buf_deinit(&c->body);
	c->done(c, e);
}

static void fail_mount(struct csi_mount *c, const char *what, const struct err *e)
{
	finish_mount(c, err_new(e->code, "%s: %s", what, e->message));
}

/* ---- API calls ---- */

static void call_api(struct csi_mount *c, const char *verb, const struct client_target *target,
		     void (*done)(struct client_call *call, const struct client_answer *answer))
{
	c->api = (struct client_call){ .verb = verb,
				       .target = *target,
				       .content_type = CLIENT_JSON,
				       .body = buf_bytes(&c->body),
				       .done = done };
	client_call(c->all->config.client, &c->api);
}

static void get_object(struct csi_mount *c, const char *group, const char *resource, const char *ns,
		       const char *name,
		       void (*done)(struct client_call *call, const struct client_answer *answer))
{
	const struct client_target target = { .group = group,
					      .version = "v1",
					      .resource = resource,
					      .ns = ns,
					      .name = name,
					      .subresource = "" };

	buf_reset(&c->body);
	call_api(c, "get", &target, done);
}

/* Reads the object of an answer. False: there is none, and the mount has failed with this message. */
static bool need_answer(struct csi_mount *c, const struct client_answer *answer,
			const char *message, struct value *ret)
{
	struct err *e = client_answer_read(&c->arena, answer, ret);

	if (e == NULL)
		return true;
	fail_mount(c, message, e);
	err_free(e);
	return false;
}

/* The driver mounts the volume with the label of its containers, or the caller
 * sets it. */
static struct err *choose_label(struct csi_mount *c)
{
	struct arena *a = &c->arena;
	struct selinux_volume label;

	c->sets_label = !c->volume.block;
	if (c->again || c->volume.block)
		return NULL;
	TRY(selinux_volume_decide(a, c->all->config.selinux, c->pod, c->pod_volume,
				  value_get(&c->spec, "accessModes"),
				  value_true(value_path(&c->driver, "spec.seLinuxMount")), &label));
	if (label.context[0] == '\0')
		return NULL;
	c->sets_label = false;
	value_append(a, value_need_list(a, &c->spec, "mountOptions"),
		     value_str(selinux_mount_option(a, label.context)));
	return NULL;
}

static void on_driver(struct client_call *call, const struct client_answer *answer)
{
	struct csi_mount *c = container_of(call, struct csi_mount, api);
	bool missing = answer->err != NULL && answer->err->code == ERR_NOT_FOUND;

	if (!missing && !need_answer(c, answer, "cannot read the CSIDriver", &c->driver))
		return;
	c->driver_ms = loop_now_ms(c->all->config.loop);
	c->state = ATTACHMENT;
	tick_mount(c);
}

static void on_poll(struct loop_timer *timer)
{
	struct csi_mount *c = container_of(timer, struct csi_mount, timer);

	if (loop_now_ms(c->all->config.loop) - c->driver_ms >= DRIVER_POLL_MS)
		c->state = DRIVER;
	tick_mount(c);
}

static void fail_attachment(struct csi_mount *c, const struct value *attachment)
{
	const struct csi_mounts_config *config = &c->all->config;
	const char *why =
		value_cstr(&c->arena, value_path(attachment, "status.attachError.message"));

	if (config->on_attach_limit != NULL && csi_attach_limit_exceeded(&c->driver, attachment))
		config->on_attach_limit(config->data, c->volume.pod,
					arena_printf(&c->arena,
						     "Node has reached its volume attachment "
						     "limit, rejecting pod. Volume \"%s\": %s",
						     c->volume.name, why));
	finish_mount(c, err_new(ERR_UNAVAILABLE, "the volume is not attached to the node%s%s",
				why[0] != '\0' ? ": " : "", why));
}

static void on_attachment(struct client_call *call, const struct client_answer *answer)
{
	struct csi_mount *c = container_of(call, struct csi_mount, api);
	struct value object = value_null();
	scoped_arena a = { 0 };

	/* After an error it polls again, as for a volume that is not attached yet. */
	err_free(client_answer_read(&a, answer, &object));
	/* One that is being deleted is still attached, but will not be for long. */
	if (value_true(value_path(&object, "status.attached")) &&
	    (!metadata_is_deleting(&object) || disk_is_mount(c->path))) {
		c->attachment =
			csi_entries_of(&c->arena, value_path(&object, "status.attachmentMetadata"));
		c->state = POLICY;
		tick_mount(c);
	} else if (c->canceled) {
		finish_mount(c, err_new(ERR_CANCELED, "the pod's volumes are being removed"));
	} else if (loop_now_ms(c->all->config.loop) - c->since_ms >= ATTACH_MS) {
		fail_attachment(c, &object);
	} else {
		loop_timer_start(&c->timer, ATTACH_POLL_MS);
	}
}

/* What the CSIDriver says about this volume. One that is mounted already stays so. */
static struct err *apply_policy(struct csi_mount *c)
{
	const bool is_plain =
		strcmp(c->volume.driver, REPLICATED_DRIVER) == 0 &&
		value_path(c->source, "volumeAttributes." DEFAULT_CLASS_PLAIN_ATTRIBUTE) != NULL;

	c->sets_group = c->group >= 0 && !c->volume.block && !c->read_only && !is_plain &&
			csi_sets_group(&c->driver, value_get(&c->spec, "accessModes"), c->fs_type);
	if (!disk_is_mount(c->path))
		TRY(err_wrap(csi_check_lifecycle(&c->driver, &c->volume),
			     "MountVolume.SetUp failed"));
	return choose_label(c);
}

static void on_secret(struct client_call *call, const struct client_answer *answer)
{
	struct csi_mount *c = container_of(call, struct csi_mount, api);
	struct value object;

	if (!need_answer(c, answer, "cannot read a secret of the volume", &object))
		return;
	if (c->state == STAGE_SECRET)
		c->stage_secrets = csi_entries_of(&c->arena, value_get(&object, "data"));
	else
		c->publish_secrets = csi_entries_of(&c->arena, value_get(&object, "data"));
	c->state++;
	tick_mount(c);
}

/* An inline volume has a secret in the namespace of the pod. */
static bool get_secret(struct csi_mount *c, const char *member)
{
	const struct value *ref = value_get(c->source, member);
	const struct value *ns = c->volume.inlined ? value_path(c->pod, "metadata.namespace")
						   : value_get(ref, "namespace");

	if (value_empty(value_get(ref, "name")))
		return false;
	get_object(c, "", "secrets", value_cstr(&c->arena, ns),
		   value_get_cstr(&c->arena, ref, "name"), on_secret);
	return true;
}

/* ---- tokens ---- */

static void on_token(struct client_call *call, const struct client_answer *answer)
{
	struct csi_mount *c = container_of(call, struct csi_mount, api);
	const struct value *wanted =
		value_at(value_path(&c->driver, "spec.tokenRequests"), c->tokens);
	struct arena *a = &c->arena;
	struct value object, *token;

	if (!need_answer(c, answer, "cannot get a token for the driver", &object))
		return;
	token = value_need_object(a, &c->token_list, value_get_cstr(a, wanted, "audience"));
	value_take(a, token, value_get(&object, "status"), "token");
	value_take(a, token, value_get(&object, "status"), "expirationTimestamp");
	c->tokens++;
	tick_mount(c);
}

static void request_token(struct csi_mount *c, const struct value *wanted)
{
	struct arena *a = &c->arena;
	const struct value *seconds = value_get(wanted, "expirationSeconds");
	const struct value *account = value_path(c->pod, "spec.serviceAccountName");
	struct value object = value_object(), *spec = value_need_object(a, &object, "spec"), *ref;
	const struct client_target target = {
		.group = "",
		.version = "v1",
		.resource = "serviceaccounts",
		.ns = metadata_namespace(a, c->pod),
		.name = value_empty(account) ? "default" : value_cstr(a, account),
		.subresource = "token",
	};

	value_set_str(a, &object, "apiVersion", "authentication.k8s.io/v1");
	value_set_str(a, &object, "kind", "TokenRequest");
	value_need_list(a, spec, "audiences");
	if (!value_empty(value_get(wanted, "audience")))
		value_append(a, value_get(spec, "audiences"),
			     value_copy(a, value_get(wanted, "audience")));
	if (seconds != NULL)
		value_set(a, spec, "expirationSeconds", value_copy(a, seconds));
	ref = value_need_object(a, spec, "boundObjectRef");
	value_set_str(a, ref, "apiVersion", "v1");
	value_set_str(a, ref, "kind", "Pod");
	value_set(a, ref, "name", value_copy(a, value_path(c->pod, "metadata.name")));
	value_set_str(a, ref, "uid", c->volume.pod);
	buf_reset(&c->body);
	json_write(&c->body, &object);
	call_api(c, "create", &target, on_token);
}

/* ---- from one pod to the next ---- */

/* See struct csi_staging. A fenced pod shares nothing, since its mounts end with its node's lease. */
static uint64_t hash_manner(const struct csi_mounts *m, const struct value *pod,
			    const char *pod_volume, const struct value *spec)
{
	const struct value *group = value_path(pod, "spec.securityContext.fsGroup");
	struct selinux_volume label;
	scoped_arena a = { 0 };
	scoped_err struct err *e =
		selinux_volume_decide(&a, m->config.selinux, pod, pod_volume,
				      value_get(spec, "accessModes"), true, &label);
	const char *text;

	if (e != NULL || fencing_is_requested(pod))
		return 0;
	text = arena_printf(&a, "%lld %s", group != NULL ? (long long)value_integer(group) : -1,
			    label.context);
	return hash_bytes(BYTES_STR(text));
}

void csi_mount_await(struct csi_mounts *m, const struct value *pod, const char *pod_volume,
		     const char *name, const struct value *spec)
{
	scoped_arena a = { 0 };
	const struct csi_volume v = { .name = name,
				      .driver = value_cstr(&a, value_path(spec, "csi.driver")),
				      .handle =
					      value_cstr(&a, value_path(spec, "csi.volumeHandle")),
				      .pod = metadata_uid(&a, pod),
				      .block = value_is(value_get(spec, "volumeMode"), "Block"),
				      .staged = true };
	struct csi_staging *staging = csi_use_staging(m, &v);
	scoped_err struct err *e = NULL;

	if (staging == NULL || staging->manner == 0 || staging->next_pod != 0 ||
	    staging->manner != hash_manner(m, pod, pod_volume, spec))
		return;
	e = csi_record_save(m, csi_volume_directory(&a, m->config.kubelet, &v), &v, false);
	if (e == NULL)
		staging->next_pod = hash_bytes(BYTES_STR(v.pod));
}

bool csi_mount_is_promised(struct csi_mounts *m, const struct value *pod, const char *pod_volume,
			   const struct value *spec)
{
	scoped_arena a = { 0 };
	const struct csi_volume v = { .driver = value_cstr(&a, value_path(spec, "csi.driver")),
				      .handle = value_cstr(&a,
							   value_path(spec, "csi.volumeHandle")) };
	const struct csi_staging *staging = csi_use_staging(m, &v);

	return staging != NULL && staging->next_pod != 0 &&
	       staging->manner != hash_manner(m, pod, pod_volume, spec);
}

/* True only once, so that the attempt after a failure stages the volume. */
static bool take_staged(struct csi_mount *c)
{
	struct csi_staging *staging = csi_use_staging(c->all, &c->volume);

	if (staging == NULL || staging->next_pod != hash_bytes(BYTES_STR(c->volume.pod)))
		return false;
	staging->next_pod = 0;
	return true;
}

/* ---- calls to the driver ---- */

static void call_driver(struct csi_mount *c, const char *method, const ProtobufCMessage *request,
			void (*done)(struct csi_call *call, struct bytes answer,
				     const struct err *e))
{
	const struct csi_driver *d = csi_plugins_find(c->all->config.plugins, c->volume.driver);

	c->call = (struct csi_call){ .socket = arena_strdup(&c->arena, d->socket),
				     .method = method,
				     .done = done };
	csi_call_start(c->all->config.loop, &c->all->running, &c->call, request);
}

static Csi__V1__VolumeCapability *make_capability(struct csi_mount *c, uint32_t abilities)
{
	const struct value *options = value_get(&c->spec, "mountOptions");
	const struct value *modes = value_get(&c->spec, "accessModes");
	bool by_driver = (abilities & CSI_MOUNT_GROUP) != 0;

	return csi_capability(&c->arena, modes, options, c->fs_type, &c->volume, abilities,
			      by_driver ? c->group : -1);
}

static void on_staged(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct csi_mount *c = container_of(call, struct csi_mount, call);

	(void)answer;
	if (e != NULL) {
		/* The driver has certainly done nothing, so nothing is to be undone. A record that
		 * stays costs only calls. */
		if (csi_error_is_final(e) && !c->had_record)
			err_free(csi_record_remove(csi_volume_directory(
				&c->arena, c->all->config.kubelet, &c->volume)));
		fail_mount(c, "MountVolume.MountDevice failed", e);
		return;
	}
	if (!c->again)
		csi_use_staging(c->all, &c->volume)->manner =
			hash_manner(c->all, c->pod, c->pod_volume, &c->spec);
	c->state = EXPAND_STAGED;
	tick_mount(c);
}

static struct err *make_parent_directory(struct csi_mount *c, const char *path)
{
	char *directory = arena_strdup(&c->arena, path);

	*strrchr(directory, '/') = '\0';
	return dir_make(directory, 0750);
}

static void stage_volume(struct csi_mount *c, uint32_t abilities)
{
	const char *path = csi_volume_staging(&c->arena, c->all->config.kubelet, &c->volume);
	Csi__V1__NodeStageVolumeRequest r = CSI__V1__NODE_STAGE_VOLUME_REQUEST__INIT;
	struct csi_entries context =
		csi_entries_of(&c->arena, value_get(c->source, "volumeAttributes"));
	/* The driver creates the file of a device below it, and mounts others on it. */
	struct err *e = dir_make(path, 0750);

	if (e != NULL) {
		finish_mount(c, e);
		return;
	}
	r.volume_id = (char *)c->volume.handle;
	r.staging_target_path = (char *)path;
	r.volume_capability = make_capability(c, abilities);
	r.publish_context = c->attachment.items;
	r.n_publish_context = c->attachment.count;
	r.secrets = c->stage_secrets.items;
	r.n_secrets = c->stage_secrets.count;
	r.volume_context = context.items;
	r.n_volume_context = context.count;
	call_driver(c, "/csi.v1.Node/NodeStageVolume", &r.base, on_staged);
}

static void on_published(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct csi_mount *c = container_of(call, struct csi_mount, call);

	(void)answer;
	if (e != NULL) {
		fail_mount(c, "MountVolume.SetUp failed", e);
		return;
	}
	c->has_published = true;
	c->state = EXPAND_PUBLISHED;
	tick_mount(c);
}

/* The context of the volume with what podInfoOnMount of the CSIDriver requests. */
static struct csi_entries make_publish_context(struct csi_mount *c)
{
	static const char *const fields[][2] = {
		{ "csi.storage.k8s.io/pod.name", "metadata.name" },
		{ "csi.storage.k8s.io/pod.namespace", "metadata.namespace" },
		{ "csi.storage.k8s.io/pod.uid", "metadata.uid" },
		{ "csi.storage.k8s.io/serviceAccount.name", "spec.serviceAccountName" },
	};
	struct arena *a = &c->arena;
	struct csi_entries e = csi_entries_of(a, value_get(c->source, "volumeAttributes"));

	if (value_true(value_path(&c->driver, "spec.podInfoOnMount"))) {
		for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
			csi_entries_set(a, &e, fields[i][0],
					value_cstr(a, value_path(c->pod, fields[i][1])));
		csi_entries_set(a, &e, "csi.storage.k8s.io/ephemeral",
				c->volume.inlined ? "true" : "false");
	}
	return e;
}

/* Drivers log the context, so they can ask for tokens among the secrets instead (KEP-5538). */
static void add_tokens(struct csi_mount *c, struct csi_entries *context)
{
	bool in_secrets = value_true(value_path(&c->driver, "spec.serviceAccountTokenInSecrets"));
	scoped_buf text = { 0 };

	if (c->tokens == 0)
		return;
	json_write(&text, &c->token_list);
	buf_add_byte(&text, '\0');
	csi_entries_set(&c->arena, in_secrets ? &c->publish_secrets : context,
			"csi.storage.k8s.io/serviceAccount.tokens", (const char *)text.data);
	explicit_bzero(text.data, text.len);
}

static void publish_volume(struct csi_mount *c, uint32_t abilities)
{
	const char *kubelet = c->all->config.kubelet;
	Csi__V1__NodePublishVolumeRequest r = CSI__V1__NODE_PUBLISH_VOLUME_REQUEST__INIT;
	struct csi_entries context = make_publish_context(c);
	struct err *e = make_parent_directory(c, c->path);

	if (e != NULL) {
		finish_mount(c, e);
		return;
	}
	add_tokens(c, &context);
	r.volume_id = (char *)c->volume.handle;
	r.target_path = (char *)c->path;
	if (c->volume.staged)
		r.staging_target_path = (char *)csi_volume_staging(&c->arena, kubelet, &c->volume);
	r.volume_capability = make_capability(c, abilities);
	r.readonly = c->read_only;
	r.publish_context = c->attachment.items;
	r.n_publish_context = c->attachment.count;
	r.secrets = c->publish_secrets.items;
	r.n_secrets = c->publish_secrets.count;
	r.volume_context = context.items;
	r.n_volume_context = context.count;
	if ((abilities & CSI_MOUNT_GROUP) != 0)
		c->sets_group = false;
	call_driver(c, "/csi.v1.Node/NodePublishVolume", &r.base, on_published);
}

/* ---- expansion ---- */

static void on_expanded(struct csi_expand *x, struct err *e)
{
	struct csi_mount *c = container_of(x, struct csi_mount, expand);

	/* A driver that does not expand volumes in use gets the next request at the next mount. */
	if (e != NULL && !x->is_refused) {
		finish_mount(c, e);
		return;
	}
	err_free(e);
	c->state++;
	tick_mount(c);
}

/*
 * Returns false if there is nothing to do in this state. A staged file system is expanded before it
 * is published; a device has no path until then.
 */
static bool expand_volume(struct csi_mount *c, uint32_t abilities)
{
	bool is_published = c->state == EXPAND_PUBLISHED;
	bool is_early = c->volume.staged && !c->volume.block;

	if ((abilities & CSI_EXPAND) == 0 || c->volume.inlined || c->again ||
	    is_published == is_early || c->read_only)
		return false;
	c->expand = (struct csi_expand){
		.volume = &c->volume,
		.spec = &c->spec,
		.path = is_published
				? c->path
				: csi_volume_staging(&c->arena, c->all->config.kubelet, &c->volume),
		.done = on_expanded
	};
	csi_expand_begin(c->all, &c->expand);
	return true;
}

/* ---- the sequence ---- */

static void begin_calls(struct csi_mount *c)
{
	c->state = c->volume.staged && !disk_is_mount(c->path) ? STAGE : PUBLISH;
	if (c->state == STAGE && take_staged(c))
		c->state = EXPAND_STAGED;
	tick_mount(c);
}

static void write_record(struct loop_job *job)
{
	struct csi_mount *c = container_of(job, struct csi_mount, job);
	scoped_arena a = { 0 };
	const char *directory = csi_volume_directory(&a, c->all->config.kubelet, &c->volume);

	c->had_record = access(arena_printf(&a, "%s/vol_data.json", directory), F_OK) == 0;
	c->job_error = csi_record_save(c->all, directory, &c->volume, true);
}

static void on_record(struct loop_job *job)
{
	struct csi_mount *c = container_of(job, struct csi_mount, job);

	if (c->job_error != NULL)
		finish_mount(c, c->job_error);
	else
		begin_calls(c);
}

/* The volume is mounted already, by an earlier run. */
static bool is_published(const struct csi_mount *c)
{
	return !c->again && !value_true(value_path(&c->driver, "spec.requiresRepublish")) &&
	       disk_is_mount(c->path);
}

static bool was_staged(struct csi_mount *c)
{
	struct csi_volume *records;
	scoped_arena a = { 0 };
	size_t count = csi_records_read(&a, c->all->config.kubelet, c->volume.pod, &records);

	for (size_t i = 0; i < count; i++)
		if (strcmp(records[i].name, c->volume.name) == 0)
			return records[i].staged;
	return false;
}

/* d: NULL if needs_driver is false. */
static void begin_driver_calls(struct csi_mount *c, const struct csi_driver *d)
{
	const struct csi_mounts_config *config = &c->all->config;
	const char *const paths[] = { c->path,
				      csi_volume_staging(&c->arena, config->kubelet, &c->volume),
				      NULL };
	struct err *e = mount_gate_enter(config->gate, c->volume.pod, paths, &c->pass);

	if (e != NULL) {
		finish_mount(c, e);
		return;
	}
	if (d == NULL) {
		c->volume.staged = was_staged(c);
		finish_mount(c, NULL);
		return;
	}
	c->volume.staged = !c->volume.inlined && (d->abilities & CSI_STAGE) != 0;
	if (is_published(c)) {
		if ((d->abilities & CSI_MOUNT_GROUP) != 0)
			c->sets_group = false;
		finish_mount(c, NULL);
		return;
	}
	if (c->again && !disk_is_mount(c->path)) {
		finish_mount(c, err_new(ERR_CANCELED, "the volume is not mounted any more"));
		return;
	}
	if (c->again) {
		begin_calls(c);
		return;
	}
	c->state = RECORD;
	loop_job_submit(config->loop, &c->job, write_record, on_record);
}

static void on_turn(struct csi_turn *turn)
{
	tick_mount(container_of(turn, struct csi_mount, turn));
}

/* Returns false if the driver does not attach volumes. */
static bool await_attachment(struct csi_mount *c)
{
	const struct value *required = value_path(&c->driver, "spec.attachRequired");

	if (c->volume.inlined || (required != NULL && !value_true(required)))
		return false;
	get_object(c, "storage.k8s.io", "volumeattachments", "",
		   csi_attachment_name(&c->arena, c->volume.handle, c->volume.driver,
				       c->all->config.node),
		   on_attachment);
	return true;
}

/* Returns false if there are all tokens that the driver requests. */
static bool request_next_token(struct csi_mount *c)
{
	const struct value *wanted =
		value_at(value_path(&c->driver, "spec.tokenRequests"), c->tokens);

	if (wanted == NULL)
		return false;
	request_token(c, wanted);
	return true;
}

/* The states before the first call to the driver. Returns false if there is nothing to wait for. */
static bool prepare_mount(struct csi_mount *c)
{
	struct err *e;

	switch (c->state) {
	case DRIVER:
		get_object(c, "storage.k8s.io", "csidrivers", "", c->volume.driver, on_driver);
		return true;
	case ATTACHMENT:
		if (await_attachment(c))
			return true;
		/* fallthrough */
	case POLICY:
		e = apply_policy(c);
		if (e != NULL) {
			finish_mount(c, e);
			return true;
		}
		c->state = STAGE_SECRET;
		/* fallthrough */
	case STAGE_SECRET:
		if (get_secret(c, "nodeStageSecretRef"))
			return true;
		c->state = PUBLISH_SECRET;
		/* fallthrough */
	case PUBLISH_SECRET:
		if (get_secret(c, "nodePublishSecretRef"))
			return true;
		c->state = TOKENS;
		/* fallthrough */
	case TOKENS:
		if (request_next_token(c))
			return true;
		c->state = TURN;
		return !csi_turn_take(c->all, &c->turn,
				      csi_volume_unique_name(&c->arena, &c->volume));
	default:
		return false;
	}
}

static void continue_mount(struct csi_mount *c, const struct csi_driver *d)
{
	switch (c->state) {
	case TURN:
		begin_driver_calls(c, d);
		return;
	case STAGE:
		stage_volume(c, d->abilities);
		return;
	case EXPAND_STAGED:
		if (expand_volume(c, d->abilities))
			return;
		c->state = PUBLISH;
		/* fallthrough */
	case PUBLISH:
		publish_volume(c, d->abilities);
		return;
	case EXPAND_PUBLISHED:
		if (expand_volume(c, d->abilities))
			return;
		/* fallthrough */
	default:
		finish_mount(c, NULL);
		return;
	}
}

static bool needs_driver(const struct csi_mount *c)
{
	return c->again || c->state > TURN || !disk_is_mount(c->path);
}

static void tick_mount(struct csi_mount *c)
{
	const struct csi_driver *d = csi_plugins_find(c->all->config.plugins, c->volume.driver);

	if (c->all->stopping) {
		finish_mount(c, err_new(ERR_CANCELED, "the agent is closing"));
		return;
	}
	if (d == NULL && needs_driver(c)) {
		finish_mount(c, err_because(CAUSE(CSIDriverMissing),
					    err_new(ERR_UNAVAILABLE,
						    "driver name %s not found in the list of "
						    "registered CSI drivers",
						    c->volume.driver)));
		return;
	}
	if (!prepare_mount(c))
		continue_mount(c, d);
}

static void on_begin(struct loop_post *post)
{
	tick_mount(container_of(post, struct csi_mount, post));
}

void csi_mount_begin(struct csi_mounts *m, struct csi_mount *c, const struct value *pod,
		     const char *name, const struct value *spec, const struct value *inlined)
{
	struct arena *a = &c->arena;

	c->all = m;
	arena_init(a, 4096);
	c->pod = pod;
	c->spec = spec != NULL ? value_copy_deep(a, spec) : value_object();
	if (inlined != NULL)
		value_set(a, &c->spec, "csi", value_copy_deep(a, inlined));
	c->source = value_get(&c->spec, "csi");
	c->read_only |= value_true(value_get(c->source, "readOnly"));
	c->driver = value_null();
	c->token_list = value_object();
	c->fs_type = value_get_cstr(a, c->source, "fsType");
	c->volume = (struct csi_volume){
		.name = arena_strdup(a, name),
		.driver = value_get_cstr(a, c->source, "driver"),
		.pod = metadata_uid(a, c->pod),
		.block = value_is(value_get(&c->spec, "volumeMode"), "Block"),
		.inlined = inlined != NULL,
	};
	c->volume.handle = c->volume.inlined ? csi_inline_handle(a, c->volume.pod, name)
					     : value_get_cstr(a, c->source, "volumeHandle");
	c->path = csi_volume_target(a, m->config.kubelet, &c->volume);
	c->state = DRIVER;
	c->since_ms = loop_now_ms(m->config.loop);
	c->turn.granted = on_turn;
	loop_timer_init(&c->timer, m->config.loop, on_poll);
	/* The attachment must not be undone from here on. */
	if (!c->volume.inlined && !c->again)
		csi_use_begin(m, &c->volume);
	loop_post(m->config.loop, &c->post, on_begin);
}

void csi_mount_deinit(struct csi_mount *c)
{
	arena_deinit(&c->arena);
	*c = (struct csi_mount){ 0 };
}
