/* SPDX-License-Identifier: Apache-2.0 */
/* Requests for CRI runtimes, and the frames of their streams. */
#include <sys/mman.h>
#include <unistd.h>

#include "agent/runtime/cri/docker.h"
#include "agent/runtime/cri/translate.h"
#include "agent/runtime/apparmor/apparmor.h"
#include "agent/runtime/oci_grant.h"
#include "agent/runtime/runtime_adapter.h"
#include "agent/server/relay.h"
#include "api/machinery/codec/json.h"
#include "base/cause/cause.h"
#include "base/os/file.h"
#include "tests/lib/test.h"

#define ID "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

TEST(cri, cgroups_have_the_names_of_the_driver)
{
	static const struct {
		const char *version;
		bool systemd;
		const char *cgroup, *path;
	} table[] = {
		{ "containerd://2", false, "/t/pod1-2/" ID, "/t/pod1-2/" ID },
		{ "cri-o://1", false, "/t/pod1/" ID, "/t/pod1/crio-" ID },
		{ "containerd://2", true, "/t/n-1/p", "/t.slice/t-n_1.slice/t-n_1-p.slice" },
		{ "containerd://2", true, "/t/" ID, "/t.slice/cri-containerd-" ID ".scope" },
		{ "cri-o://1", true, "/t/" ID, "/t.slice/crio-" ID ".scope" },
		{ "docker://27", true, "/t/" ID, "/t.slice/docker-" ID ".scope" },
		{ "containerd://2", true, "/", "/" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const struct cri_peer peer = { .version = table[i].version,
					       .systemd = table[i].systemd };

		CHECK_STR(cri_cgroup_path(&a, &peer, table[i].cgroup), table[i].path);
	}
}

struct sample {
	struct value pod;
	struct runtime_features features;
	struct cri_peer peer;
	struct runtime_sandbox sandbox;
	struct oci_spec_input input;
	Cri__ContainerConfig *config;
};

/* The pod is JSON with ' for ". */
static struct sample *make_sample(struct arena *a, const char *pod)
{
	static const char *const args[] = { "a", "b", NULL }, *const env[] = { "K=v=w", NULL };
	struct sample *s = arena_zalloc(a, sizeof(*s));
	char *text = arena_strdup(a, pod);

	for (char *quote = strchr(text, '\''); quote != NULL; quote = strchr(quote, '\''))
		*quote = '"';
	CHECK_OK(json_parse(a, BYTES_STR(text), &s->pod));
	json_numbers(&s->pod);
	s->features.handler_count = 1;
	s->peer = (struct cri_peer){ "n", "containerd://1.6.20", false, &s->features };
	s->sandbox = (struct runtime_sandbox){
		.pod = &s->pod, .dir = "/s", .handler = "", .cgroup = "/c", .log_dir = "/l"
	};
	s->input = (struct oci_spec_input){
		.pod = &s->pod,
		.container = value_at(value_path(&s->pod, "spec.containers"), 0),
		.args = args,
		.env = env,
		.cwd = "/",
		.rootfs = "",
		.sandbox_dir = "/s",
		.cgroup = "/c/1",
		.host = { .capabilities = UINT64_MAX, .memory_bytes = 1 << 30 }
	};
	return s;
}

static struct err *translate_sample(struct arena *a, struct sample *s)
{
	struct runtime_container c = { .input = &s->input,
				       .sandbox = &s->sandbox,
				       .user_name = "",
				       .log_path = "/l/c/0.log" };
	scoped_buf config = { 0 };

	TRY(oci_spec_write(a, &s->input, &config));
	c.config = buf_bytes(&config);
	return cri_container_config(a, &s->peer, &c, &s->config);
}

TEST(cri, a_container_keeps_its_confinement_and_devices)
{
	scoped_arena a = { 0 };
	struct sample *s = make_sample(
		&a, "{'spec':{'containers':[{'args':['a','b'],'resources':{'limits':{'memory':'"
		    "1000'}},'securityContext':{'capabilities':{'drop':['cap_net_raw']}}}]}}");
	const struct oci_device devices[] = {
		{ .path = "/dev/all" }, { .path = "/dev/in", .source = "/dev/out", .access = "r" }
	};
	const struct oci_grant grant = { .cpus = "2-3" };
	const Cri__ContainerSecurity *security;

	s->input.apparmor = APPARMOR_DEFAULT_PROFILE;
	s->input.swap_bytes = 24;
	s->input.grant = &grant;
	s->input.devices = devices;
	s->input.device_count = ARRAY_SIZE(devices);
	CHECK_OK(translate_sample(&a, s));
	security = s->config->on_linux->security;
	CHECK_INT(s->config->n_command, 0);
	CHECK_INT(s->config->n_args, 2);
	CHECK_STR(s->config->envs[0]->value, "v=w");
	CHECK_STR(s->config->log_path, "c/0.log");
	CHECK_STR(security->capabilities->drop[0], "NET_RAW");
	CHECK_INT(security->apparmor->type, CRI__PROFILE_TYPE__RUNTIME_DEFAULT);
	CHECK_INT(security->seccomp->type, CRI__PROFILE_TYPE__UNCONFINED);
	CHECK(security->n_masked_paths > 0);
	CHECK_INT(s->config->on_linux->resources->memory_swap_limit, 1024);
	CHECK_STR(s->config->on_linux->resources->cpuset_cpus, "2-3");
	CHECK_INT(s->config->n_devices, 1);
	CHECK_STR(s->config->devices[0]->host_path, "/dev/out");
}

TEST(cri, requests_have_the_details_that_kubelet_sends)
{
	scoped_arena a = { 0 };
	struct sample *s =
		make_sample(&a, "{'spec':{'securityContext':{'fsGroup':7,'supplementalGroups':[8]},"
				"'containers':[{'ports':[{'containerPort':80}]}]}}");
	Cri__SandboxConfig *sandbox = NULL;

	s->sandbox.resolv_conf = "search a b\nnameserver 10.0.0.1\nnameserver 10.0.0.2\n";
	CHECK_OK(cri_sandbox_config(&a, &s->peer, &s->sandbox, &sandbox));
	CHECK_INT(sandbox->on_linux->security->n_groups, 2);
	CHECK_INT(sandbox->on_linux->security->groups[1], 8);
	CHECK_INT(sandbox->dns->n_searches, 2);
	CHECK_INT(sandbox->dns->n_options, 0);
	CHECK_STR(sandbox->dns->servers[1], "10.0.0.2");
	CHECK_OK(translate_sample(&a, s));
	CHECK_STR(s->config->annotations[s->config->n_annotations - 1]->value,
		  "[{\"containerPort\":80}]");
}

TEST(cri, docker_gets_the_apparmor_profile_and_its_own_log_path)
{
	static const char *const table[][2] = { { NULL, "unconfined" },
						{ APPARMOR_DEFAULT_PROFILE, "runtime/default" },
						{ APPARMOR_DEFAULT_PROFILE,
						  "localhost/" APPARMOR_DEFAULT_PROFILE },
						{ "own", "localhost/own" } };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct sample *s = make_sample(
			&a,
			arena_printf(&a,
				     "{'metadata':{'annotations':{"
				     "'container.apparmor.security.beta.kubernetes.io/c':'%s'}},"
				     "'spec':{'containers':[{'name':'c'}]}}",
				     table[i][1]));

		s->peer.version = "docker://27";
		s->input.apparmor = table[i][0];
		CHECK_OK(translate_sample(&a, s));
		CHECK_STR(s->config->on_linux->security->apparmor_name, table[i][1]);
		CHECK_STR(s->config->log_path, "c/0.log.docker");
	}
}

TEST(cri, a_container_that_docker_lacks_is_not_found)
{
	scoped_err struct err *gone =
		err_new(ERR_INTERNAL, "Error response from daemon: No such container: " ID);
	scoped_err struct err *down = err_new(ERR_INTERNAL, "Cannot connect to the Docker daemon");

	CHECK_ERR(cri_read_error(gone), ERR_NOT_FOUND);
	CHECK_ERR(cri_read_error(down), ERR_INTERNAL);
}

TEST(cri, names_in_the_messages_of_runtimes_change_no_cause)
{
	static const char *const names[] = { "nginx", "haproxy", "x509", "certificate", "a:403" };
	static const char *const pulls[][2] = {
		{ "dial tcp 10.0.0.1:443: connect: connection refused", "RegistryUnreachable" },
		{ "proxyconnect tcp: dial tcp 10.0.0.1:1: connect: no route",
		  "RegistryProxyFailed" },
		{ "x509: certificate signed by unknown authority", "RegistryUntrusted" },
		{ "not found", "ImageNotFound" },
		{ "dial tcp 10.0.0.1:443: i/o timeout", "RegistryUnreachable" },
		{ "dial tcp: lookup r.test: i/o timeout", "RegistryUnresolved" },
		{ "no image found in image index for architecture arm64", "ImageWrongPlatform" },
		{ "toomanyrequests: You have reached your limit", "RegistryRateLimited" },
		{ "requested access to the resource is denied", "RegistryWantsLogin" },
		{ "EOF", "" },
	};
	static const char *const starts[][2] = {
		{ "executable file not found in $PATH: unknown", "CommandMissing" },
		{ "permission denied", "CommandNotExecutable" },
		{ "input/output error", "" },
	};

	for (size_t n = 0; n < ARRAY_SIZE(names); n++) {
		for (size_t i = 0; i < ARRAY_SIZE(pulls); i++) {
			scoped_free char *text = mem_printf("failed to resolve reference %s: %s",
							    names[n], pulls[i][0]);

			CHECK_STR(cause_name(runtime_pull_cause(text)), pulls[i][1]);
		}
		for (size_t i = 0; i < ARRAY_SIZE(starts); i++) {
			scoped_free char *text =
				mem_printf("exec: \"%s\": %s", names[n], starts[i][0]);

			CHECK_STR(cause_name(runtime_start_cause(text)), starts[i][1]);
		}
	}
}

TEST(cri, crun_and_crio_have_words_of_their_own)
{
	static const char *const starts[][2] = {
		{ "executable file `/a` not found: No such file or directory", "CommandMissing" },
		{ "open executable: Permission denied", "CommandNotExecutable" },
		{ "the path `/a` exists but it is not executable: Operation not permitted",
		  "CommandNotExecutable" },
		{ "failed to find runtime handler a from runtime list map[]",
		  "RuntimeHandlerMissing" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(starts); i++)
		CHECK_STR(cause_name(runtime_start_cause(starts[i][0])), starts[i][1]);
}

TEST(cri, a_log_outlives_its_container_in_docker)
{
	scoped_arena a = { 0 };
	scoped_fd other_disk = memfd_create("log", MFD_CLOEXEC);
	const char *dir = test_dir(), *log = arena_printf(&a, "%s/0.log", dir);
	const char *link = arena_printf(&a, "%s" DOCKER_LOG_SUFFIX, log);
	const char *files[] = { arena_printf(&a, "%s/json.log", dir),
				arena_printf(&a, "/proc/self/fd/%d", other_disk) };

	CHECK_OK(file_write(files[0], BYTES_STR("text"), 0600));
	CHECK_OK(fd_write(other_disk, BYTES_STR("text")));
	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		CHECK_OK(docker_link_log(dir, log));
		CHECK_OK(docker_keep_log(dir)); /* It has not started. */
		CHECK_INT(symlink(files[i], link), 0);
		CHECK_STR(file_read_text(&a, log, 100), "text");
		CHECK_OK(docker_keep_log(dir));
		unlink(link);
		unlink(files[0]);
		CHECK_OK(docker_keep_log(dir));
		CHECK_STR(file_read_text(&a, log, 100), "text");
	}
}

TEST(cri, settings_that_the_runtime_would_ignore_are_refused)
{
	scoped_arena a = { 0 };
	struct sample *s = make_sample(&a, "{'spec':{'securityContext':{'supplementalGroupsPolicy':"
					   "'Strict'},'containers':[{}]}}");
	struct oci_mount mount = { "/from", "/to", .read_only = true, .recursive_read_only = true };
	struct oci_grant grant = { .cdi_devices = value_list() };
	Cri__SandboxConfig *sandbox;

	CHECK_ERR(translate_sample(&a, s), ERR_UNIMPLEMENTED);
	s->features.strict_groups = true;
	CHECK_OK(translate_sample(&a, s));
	s->input.mounts = &mount;
	s->input.mount_count = 1;
	CHECK_ERR(translate_sample(&a, s), ERR_UNIMPLEMENTED);
	s->features.handlers[0].recursive_read_only = true;
	CHECK_OK(translate_sample(&a, s));
	value_append(&a, &grant.cdi_devices, value_str("example.com/gpu=0"));
	s->input.grant = &grant;
	CHECK_ERR(translate_sample(&a, s), ERR_UNIMPLEMENTED);
	s->peer.version = "containerd://2.1.0";
	s->sandbox.own_users = true;
	s->sandbox.users = (struct id_range){ .first = 131072, .count = 65536 };
	CHECK_ERR(cri_sandbox_config(&a, &s->peer, &s->sandbox, &sandbox), ERR_UNIMPLEMENTED);
	s->features.handlers[0].user_namespaces = true;
	CHECK_OK(cri_sandbox_config(&a, &s->peer, &s->sandbox, &sandbox));
	CHECK_OK(translate_sample(&a, s));
	CHECK_STR(s->config->cdi_devices[0]->name, "example.com/gpu=0");
	CHECK_INT(s->config->mounts[0]->n_gids, 0);
	mount.idmap = true;
	CHECK_OK(translate_sample(&a, s));
	CHECK_INT(s->config->mounts[0]->gids[0]->host_id, 131072);
}

TEST(cri, the_overhead_is_not_counted_twice)
{
	scoped_arena a = { 0 };
	struct sample *s = make_sample(&a, "{'spec':{'overhead':{'memory':'100'},'containers':[{'"
					   "resources':{'limits':{'memory':'1000'}}}]}}");
	Cri__SandboxConfig *sandbox;

	CHECK_OK(cri_sandbox_config(&a, &s->peer, &s->sandbox, &sandbox));
	CHECK_INT(sandbox->on_linux->overhead->memory_limit, 100);
	CHECK_INT(sandbox->on_linux->resources->memory_limit, 1000);
}

TEST(cri, output_is_found_in_frames_however_they_are_split)
{
	struct spdy_headers headers = { 0 };
	scoped_buf frames = { 0 };

	spdy_headers_init(&headers);
	relay_write_open(&headers, REMOTE_STDOUT, &frames);
	spdy_headers_deinit(&headers);
	relay_write_data(REMOTE_STDOUT, BYTES_STR("ab"), true, &frames);
	relay_write_data(REMOTE_STDERR, BYTES_STR(""), true, &frames);
	relay_write_data(REMOTE_STDIN, BYTES_STR("no"), false, &frames);
	relay_write_data(REMOTE_ERROR, BYTES_STR("c"), false, &frames);
	for (size_t size = 1; size <= frames.len; size++) {
		struct relay_reader reader = { 0 };
		scoped_buf got = { 0 };

		for (size_t at = 0; at < frames.len; at += size) {
			struct bytes input = BYTES(frames.data + at, min(size, frames.len - at)),
				     part;
			enum remote_channel channel;

			while (relay_read(&reader, &input, &channel, &part))
				for (size_t i = 0; i < part.len; i++)
					buf_printf(&got, "%d%c", (int)channel, part.data[i]);
		}
		CHECK(bytes_eq_str(buf_bytes(&got), "1a1b3c"));
	}
}
