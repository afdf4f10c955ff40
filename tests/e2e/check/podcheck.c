/* SPDX-License-Identifier: Apache-2.0 */
/*
 * agent/pod with a real runtime and a cluster in memory, driven from standard input. The scripts
 * that use tests/lib/podcheck.py test it without masters, registry and network.
 *
 *   podcheck DIR ROOTFS PAUSE RUNTIME     every image is ROOTFS; "missing" cannot be pulled
 *
 * Commands, one a line; each is answered by one line:
 *   put FILE            an object as JSON         delete NAME [GRACE_S]    a pod
 *   get RESOURCE NAME   its JSON, or "none"       events NAME              reasons and messages
 *   watch          the agent sees the pods from now on
 *   idle                "ok" when no pod is left  rss                      kB of this process
 *   quit                closes, leaving containers
 *
 * Images, volumes and network are the smallest that do what agent/pod/pod.h asks for.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/cri/cri.h"
#include "agent/pod/pod.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "base/stable_hash.h"
#include "daemon/config/config_agent.h"
#include "daemon/control_clock.h"
#include "edge/link/messages.h"
#include "edge/main.h"
#include "tests/lib/fake_client.h"

#define STEP_MS 2

struct late {
	struct loop_timer timer;
	void (*fn)(struct late *late);
	void *request;
	struct err *err;
};

struct driver {
	struct loop *loop;
	struct control_clock clock;
	struct fake_clock fake_clock;
	struct fake_client client;
	struct runtime *runtime;
	struct cri *cri;
	struct pod_images images;
	struct pod_volumes volumes;
	struct pod_network network;
	struct client_watch watch;
	struct pods *pods;
	struct loop_timer step;
	struct loop_fd_watch input;
	struct buf line;
	uint64_t began_ms;
	const char *dir, *rootfs;
	bool closing, closed;
};
static const struct config_agent keys = { .cluster_dns = "",
					  .cluster_domain = "cluster.local",
					  .log_bytes_max = 10 << 20,
					  .log_files_max = 5,
					  .log_check_ms = 10000,
					  .image_age_min_ms = 120000 };

static struct driver d;

static void on_late(struct loop_timer *timer)
{
	struct late *l = container_of(timer, struct late, timer);

	l->fn(l);
	free(l);
}

static void later(void (*fn)(struct late *late), void *request, struct err *e)
{
	struct late *l = mem_zalloc(sizeof(struct late));

	l->fn = fn;
	l->request = request;
	l->err = e;
	loop_timer_init(&l->timer, d.loop, on_late);
	loop_timer_start(&l->timer, 0);
}

/* ---- Images ---- */

#define STRANGER_ID "sha256:4567" /* Of the image "stranger", whose user does not exist. */

static void ensured(struct late *l)
{
	struct pod_image_request *r = l->request;

	r->image_ref = r->image;
	r->image_id = strcmp(r->image, "stranger") == 0 ? STRANGER_ID : "sha256:0123";
	r->runtime_id = "docker.io/library/busybox:latest";
	r->reason = "ErrImagePull";
	r->done(r, l->err);
}

static void ensure(struct pod_images *i, struct pod_image_request *r)
{
	later(ensured, r,
	      strcmp(r->image, "missing") == 0 ? err_new(ERR_NOT_FOUND, "no such image") : NULL);
}

static void cancel(struct pod_images *i, struct pod_image_request *r)
{
}

static void mounted(struct late *l)
{
	static const char *const env[] = { "FROM_IMAGE=yes", NULL };
	struct pod_rootfs_request *r = l->request;
	char path[4][512], options[2048];
	static const char *const parts[] = { "", "/upper", "/work", "/merged" };

	for (size_t k = 0; k < ARRAY_SIZE(parts); k++) {
		snprintf(path[k], sizeof(path[k]), "%s/images/%s%s", d.dir, r->container_id,
			 parts[k]);
		mkdir(path[k], 0755);
	}
	snprintf(options, sizeof(options), "lowerdir=%s,upperdir=%s,workdir=%s", d.rootfs, path[1],
		 path[2]);
	if (mount("overlay", path[3], "overlay", 0, options) != 0)
		l->err = err_errno(errno, "cannot mount the root file system");
	r->rootfs = path[3];
	r->config = (struct pod_image_config){
		.env = env, .user = "", .working_dir = "", .stop_signal = ""
	};
	if (strcmp(r->image_id, STRANGER_ID) == 0)
		r->config.user = "stranger";
	r->done(r, l->err);
}

static void mount_root(struct pod_images *i, struct pod_rootfs_request *r)
{
	later(mounted, r, NULL);
}

static void unmounted(struct late *l)
{
	struct pod_rootfs_request *r = l->request;
	char path[512], command[640];

	snprintf(path, sizeof(path), "%s/images/%s/merged", d.dir, r->container_id);
	if (umount2(path, MNT_DETACH) != 0 && errno != EINVAL && errno != ENOENT)
		l->err = err_errno(errno, "cannot unmount");
	snprintf(command, sizeof(command), "rm -rf '%s/images/%s'", d.dir, r->container_id);
	if (system(command) != 0 && l->err == NULL)
		l->err = err_new(ERR_IO, "cannot remove");
	r->done(r, l->err);
}

static void unmount_root(struct pod_images *i, struct pod_rootfs_request *r)
{
	later(unmounted, r, NULL);
}

static const struct pod_image_ops image_ops = {
	.ensure = ensure, .cancel = cancel, .mount = mount_root, .unmount = unmount_root
};

/* ---- Volumes: emptyDir, and images ---- */

static void volumes_done(struct late *l)
{
	struct pod_volumes_request *r = l->request;

	r->done(r, l->err);
}

static void volumes_setup(struct pod_volumes *v, struct pod_volumes_request *r)
{
	const struct value *list = value_path(r->pod, "spec.volumes");
	char path[1024];

	snprintf(path, sizeof(path), "%s/volumes", r->dir);
	mkdir(path, 0755);
	for (size_t i = 0; i < value_count(list); i++) {
		struct bytes name = value_bytes(value_get(value_at(list, i), "name"));

		if (value_get(value_at(list, i), "image") != NULL)
			continue;
		if (value_get(value_at(list, i), "emptyDir") == NULL) {
			later(volumes_done, r,
			      err_new(ERR_NOT_FOUND, "MountVolume.SetUp failed for volume \"%.*s\"",
				      (int)name.len, (const char *)name.data));
			return;
		}
		snprintf(path, sizeof(path), "%s/volumes/%.*s", r->dir, (int)name.len,
			 (const char *)name.data);
		mkdir(path, 0777);
	}
	later(volumes_done, r, NULL);
}

static struct err *mount_of(struct pod_volumes *v, const struct value *pod, const char *dir,
			    const struct value *volume_mount, const char *sub_path, struct arena *a,
			    struct pod_mount *ret)
{
	const char *name = value_cstr(a, value_get(volume_mount, "name"));

	*ret = (struct pod_mount){
		.image = ret->image,
		.source = ret->image != NULL ? ret->image
					     : arena_printf(a, "%s/volumes/%s", dir, name),
		.destination = value_cstr(a, value_get(volume_mount, "mountPath")),
		.read_only = ret->image != NULL || value_true(value_get(volume_mount, "readOnly")),
		.propagation = "rprivate",
	};
	return NULL;
}

static void volumes_teardown(struct pod_volumes *v, struct pod_volumes_request *r)
{
	char command[1100];

	snprintf(command, sizeof(command), "rm -rf '%s/volumes'", r->dir);
	later(volumes_done, r,
	      system(command) == 0 ? NULL : err_new(ERR_IO, "cannot remove volumes"));
}

static const struct pod_volume_ops volume_ops = { .setup = volumes_setup,
						  .mount_of = mount_of,
						  .teardown = volumes_teardown };

/* ---- Network: an address without a server; a file lists the known ones ---- */

static void network_done(struct late *l)
{
	struct pod_network_request *r = l->request;

	r->done(r, l->err);
}

static void network_add(struct pod_network *n, struct pod_network_request *r)
{
	char path[1024];

	/* As often as a test wants it. */
	snprintf(path, sizeof(path), "%s/network-fails", d.dir);
	if (unlink(path) == 0) {
		later(network_done, r, err_new(ERR_UNAVAILABLE, "no network yet"));
		return;
	}
	snprintf(path, sizeof(path), "%s/network-%s", d.dir, r->name);
	close(open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
	/* Like a real network, it gives a pod the same address after a restart of the agent. */
	snprintf(r->ips[0], sizeof(r->ips[0]), "10.88.0.%d",
		 (int)(2 + stable_hash(BYTES_STR(r->uid)) % 250));
	r->ip_count = 1;
	later(network_done, r, NULL);
}

static void network_remove(struct pod_network *n, struct pod_network_request *r)
{
	later(network_done, r, NULL);
}

static void set_large_node(void)
{
	static const char *const resources[] = { "pods", "cpu", "memory", "ephemeral-storage" };
	scoped_arena a = { 0 };
	struct value node = value_object(),
		     *amounts = value_need_object(&a, value_need_object(&a, &node, "status"),
						  "allocatable");

	for (size_t i = 0; i < ARRAY_SIZE(resources); i++)
		value_set_str(&a, amounts, resources[i], "1T");
	agent_pods_set_node(d.pods, &node);
}

static const struct pod_network_ops network_ops = { .add = network_add, .remove = network_remove };

/* ---- The cluster ---- */

static void on_pod(struct client_watch *watch, const struct client_event *event)
{
	scoped_arena a = { 0 };
	struct value pod;
	struct type type;

	switch (event->type) {
	case CLIENT_RESET:
		agent_pods_begin_sync(d.pods);
		break;
	case CLIENT_PUT:
		agent_pods_set(d.pods, event->object);
		break;
	case CLIENT_DELETE:
		err_free(codec_storage_read(&a, event->object, &type, &pod));
		agent_pods_remove(d.pods, value_cstr(&a, value_path(&pod, "metadata.uid")));
		break;
	case CLIENT_SYNCED:
		set_large_node();
		agent_pods_synced(d.pods);
		break;
	case CLIENT_PROGRESS:
		break;
	}
}

static void on_step(struct loop_timer *timer)
{
	uint64_t now = loop_now_ms(d.loop) - d.began_ms;

	while (fake_clock_step(&d.fake_clock, now))
		;
	while (fake_client_step(&d.client))
		;
	loop_timer_start(&d.step, STEP_MS);
}

/* ---- Commands ---- */

static void put_file(const char *path)
{
	scoped_buf text = { 0 };
	FILE *f = fopen(path, "r");
	size_t n;

	if (f == NULL) {
		printf("cannot open %s\n", path);
		return;
	}
	do {
		n = fread(buf_reserve(&text, 4096), 1, 4096, f);
		text.len += n;
	} while (n > 0);
	fclose(f);
	buf_add_byte(&text, '\0');
	fake_client_put(&d.client, (const char *)text.data);
	printf("ok\n");
}

static void on_deleted(struct client_call *call, const struct client_answer *answer)
{
	printf("%s\n", answer->err != NULL ? answer->err->message : "ok");
	fflush(stdout);
	free((char *)call->target.name);
	free((void *)call->body.data);
	free(call);
}

static void delete_pod(const char *name, const char *grace)
{
	struct client_call *call = NEW(struct client_call);
	char *body = mem_printf("{\"kind\":\"DeleteOptions\",\"apiVersion\":\"v1\"%s%s}",
				grace != NULL ? ",\"gracePeriodSeconds\":" : "",
				grace != NULL ? grace : "");

	*call = (struct client_call){
		.verb = "delete",
		.target = { "", "v1", "pods", "default", mem_strdup(name), "" },
		.content_type = CLIENT_JSON,
		.body = BYTES_STR(body),
		.done = on_deleted,
	};
	client_call(&d.client.client, call);
}

static void get_object(const char *resource, const char *name)
{
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct value *v;

	v = fake_client_get(&d.client, &a, resource, "default", name);
	if (v != NULL)
		json_write(&out, v);
	else
		buf_add_str(&out, "none");
	printf("%.*s\n", (int)out.len, (const char *)out.data);
}

static void print_event(void *data, const char *ns, const char *name)
{
	scoped_arena a = { 0 };
	struct value *v;
	char *message;

	v = fake_client_get(&d.client, &a, "events", ns, name);
	if (!value_is(value_path(v, "involvedObject.name"), data))
		return;
	message = value_cstr(&a, value_get(v, "message"));
	for (char *end = message; (end = strpbrk(end, "\r\n")) != NULL;)
		*end = ' '; /* An answer is one line. */
	printf("%s: %s (x%lld); ", value_cstr(&a, value_get(v, "reason")), message,
	       (long long)value_integer(value_get(v, "count")));
}

static void print_rss(void)
{
	FILE *f = fopen("/proc/self/status", "r");
	char line[256];

	while (f != NULL && fgets(line, sizeof(line), f) != NULL)
		if (strncmp(line, "VmRSS:", 6) == 0)
			printf("%d\n", atoi(line + 6));
	if (f != NULL)
		fclose(f);
}

static void on_closed(void *data)
{
	d.closed = true;
	loop_stop(d.loop);
}

static void close_all(void)
{
	loop_unwatch_fd(&d.input);
	if (!d.closing)
		agent_pods_close(d.pods, on_closed, NULL);
	d.closing = true;
}

static void command(char *line)
{
	char *save = NULL;
	char *verb = strtok_r(line, " ", &save);
	char *first = strtok_r(NULL, " ", &save);
	char *second = strtok_r(NULL, " ", &save);

	if (verb == NULL)
		return;
	if (strcmp(verb, "put") == 0 && first != NULL)
		put_file(first);
	else if (strcmp(verb, "delete") == 0 && first != NULL)
		delete_pod(first, second);
	else if (strcmp(verb, "get") == 0 && second != NULL)
		get_object(first, second);
	else if (strcmp(verb, "events") == 0 && first != NULL) {
		fake_client_each(&d.client, "events", print_event, first);
		printf("\n");
	} else if (strcmp(verb, "watch") == 0) {
		client_watch(&d.client.client, &d.watch);
		printf("ok\n");
	} else if (strcmp(verb, "idle") == 0)
		printf("%s\n", agent_pods_count(d.pods) == 0 ? "ok" : "busy");
	else if (strcmp(verb, "rss") == 0)
		print_rss();
	else if (strcmp(verb, "quit") == 0)
		close_all();
	else
		printf("unknown command\n");
	fflush(stdout);
}

static void on_input(struct loop_fd_watch *w)
{
	ssize_t n = read(STDIN_FILENO, buf_reserve(&d.line, 4096), 4096);
	char *end;

	if (n < 0 && errno == EAGAIN)
		return;
	if (n <= 0) {
		close_all();
		return;
	}
	d.line.len += (size_t)n;
	while (d.line.len > 0 && (end = memchr(d.line.data, '\n', d.line.len)) != NULL) {
		scoped_free char *line =
			mem_strndup((char *)d.line.data, (size_t)(end - (char *)d.line.data));

		buf_consume(&d.line, strlen(line) + 1);
		command(line);
	}
}

static void on_cri_change(void *data)
{
}

static struct err *open_cri(const char *socket)
{
	TRY(cri_open(&(struct cri_config){ .loop = d.loop,
					   .keys = &keys,
					   .socket = socket,
					   .node = "node-1",
					   .dir = d.dir,
					   .on_change = on_cri_change },
		     &d.cri));
	d.runtime = cri_runtime(d.cri);
	d.runtime->images = &d.images;
	return NULL;
}

static struct err *open_all(char **argv)
{
	scoped_free char *root = mem_printf("%s/runtime", argv[1]);
	scoped_free char *images = mem_printf("%s/images", argv[1]);
	scoped_free char *cgroup = mem_printf("/podcheck-%s", strrchr(argv[1], '/') + 1);
	scoped_free char *links = mem_printf("%s/log-links", argv[1]);

	mkdir(images, 0755);
	if (cri_socket_of(argv[4]) != NULL)
		TRY(open_cri(cri_socket_of(argv[4])));
	else
		TRY(runtime_oci_new(d.loop,
				    &(struct runtime_oci_config){ .program = argv[4],
								  .conmon = "conmon",
								  .root = root,
								  .pause = argv[3] },
				    &d.runtime));
	TRY(agent_pods_open(&(struct pods_config){ .loop = d.loop,
						   .keys = &keys,
						   .clock = &d.clock.clock,
						   .client = &d.client.client,
						   .runtime = d.runtime,
						   .images = &d.images,
						   .volumes = &d.volumes,
						   .network = &d.network,
						   .dir = d.dir,
						   .node_name = "node-1",
						   .host_ips = { "127.0.0.1" },
						   .log_links = links,
						   .cgroup = cgroup },
			    &d.pods));
	d.watch = (struct client_watch){
		.target = { "", "v1", "pods", "", "", "" },
		.on_event = on_pod,
	};
	fcntl(STDIN_FILENO, F_SETFL, O_NONBLOCK);
	d.input.on_readable = on_input;
	return loop_watch_fd(d.loop, &d.input, STDIN_FILENO);
}

int main(int argc, char **argv)
{
	struct err *e;

	if (argc == 3 && strcmp(argv[1], EDGE_COMMAND) == 0)
		return edge_main(argv + 2);
	if (argc != 5) {
		fprintf(stderr, "usage: podcheck DIR ROOTFS PAUSE RUNTIME\n");
		return 2;
	}
	d.dir = argv[1];
	d.rootfs = argv[2];
	d.loop = loop_new("podcheck");
	d.images.ops = &image_ops;
	d.volumes.ops = &volume_ops;
	d.network.ops = &network_ops;
	control_clock_init(&d.clock, d.loop);
	fake_clock_init(&d.fake_clock, 1);
	fake_client_init(&d.client, &d.fake_clock);
	d.began_ms = loop_now_ms(d.loop);
	e = open_all(argv);
	if (e != NULL) {
		fprintf(stderr, "podcheck: %s\n", e->message);
		return 1;
	}
	loop_timer_init(&d.step, d.loop, on_step);
	loop_timer_start(&d.step, 0);
	printf("ready\n");
	fflush(stdout);
	loop_run(d.loop);
	return d.closed ? 0 : 1;
}
