/* SPDX-License-Identifier: Apache-2.0 */
/*
 * I/O: the OCI runtimes that RuntimeClasses can name. A handler is never taken as the name of a program,
 * since whoever may create a RuntimeClass could then run any program as root.
 *
 * <root>/handler-NAME is a script that runs one with the options that it needs, and the link
 * <bundle>/handler leads to the script of a container.
 */
#include <stdio.h>
#include <unistd.h>

#include "agent/runtime/runtime_impl.h"
#include "base/file.h"
#include "base/program.h"

static const struct known_handler {
	const char *name, *program;
	bool is_gvisor;
} known[] = {
	{ "crun", "crun", false },
	{ "gvisor", "runsc", true },
	{ "nvidia", "nvidia-container-runtime", false },
	{ "nvidia-cdi", "nvidia-container-runtime.cdi", false },
	{ "runc", "runc", false },
	{ "runsc", "runsc", true },
};

static char *find_program(const struct known_handler *h)
{
	/* NVIDIA's operator installs its runtimes there. */
	return program_find(h->program) ?: program_find_in("/usr/local/nvidia/toolkit", h->program);
}

static const struct known_handler *find_known(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(known); i++)
		if (strcmp(known[i].name, name) == 0)
			return &known[i];
	return NULL;
}

void runtime_handlers_find(struct runtime_oci *r)
{
	struct runtime_features *f = &r->base.features;

	f->strict_groups = true;
	f->handlers[0] = (struct runtime_handler){ "", true, true };
	f->handler_count = 1;
	for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
		scoped_free char *program = find_program(&known[i]);
		struct runtime_handler h = { "", !known[i].is_gvisor, !known[i].is_gvisor };

		snprintf(h.name, sizeof(h.name), "%s", known[i].name);
		if (program != NULL)
			f->handlers[f->handler_count++] = h;
	}
}

static void add_quoted(struct buf *out, const char *word)
{
	buf_printf(out, " '");
	for (; *word != '\0'; word++) {
		if (*word == '\'')
			buf_printf(out, "'\\'");
		buf_add_byte(out, (uint8_t)*word);
	}
	buf_printf(out, "'");
}

bool runtime_has_hybrid_cgroups(const struct runtime_oci *r)
{
	return r->cgroups.unified[0] != '\0' && !r->cgroups.v2;
}

struct err *runtime_write_script(const struct runtime_oci *r, const char *path, const char *name,
				 const char *program)
{
	/* crun 1.8 refuses hybrid cgroups, so it runs without the unified hierarchy. */
	const bool hides = strcmp(name, "crun") == 0 && runtime_has_hybrid_cgroups(r);
	scoped_buf text = { 0 };

	buf_printf(&text, "#!/bin/sh\nexec");
	if (hides) {
		buf_printf(&text,
			   " unshare -m --propagation slave sh -c 'umount \"$0\"; exec \"$@\"'");
		add_quoted(&text, r->cgroups.unified);
	}
	add_quoted(&text, program);
	if (hides)
		buf_printf(&text, " --cgroup-manager=cgroupfs");
	/* Its own network stack would take the pod's address away from the other containers. */
	if (strcmp(name, "runsc") == 0)
		buf_printf(&text, " --network=host --oci-seccomp");
	buf_printf(&text, " \"$@\"\n");
	return file_replace(path, buf_bytes(&text), 0700);
}

struct err *runtime_handler_prepare(struct runtime_oci *r, const struct runtime_sandbox *s)
{
	const struct known_handler *h = find_known(s->handler);
	scoped_free char *program = h != NULL ? find_program(h) : NULL;
	scoped_free char *script = mem_printf("%s/handler-%s", r->root, s->handler);

	runtime_handlers_find(r);
	if (h == NULL)
		return err_new(ERR_NOT_FOUND, "no runtime for \"%s\" is configured", s->handler);
	if (program == NULL)
		return err_new(
			ERR_NOT_FOUND,
			"no runtime for \"%s\" is configured: the program %s is not installed",
			s->handler, h->program);
	if (h->is_gvisor && (s->own_users || s->share_pid || s->host_ipc ||
			     value_true(value_path(s->pod, "spec.hostPID"))))
		return err_new(ERR_UNIMPLEMENTED,
			       "gVisor gives each container a kernel of its own: it cannot have "
			       "hostUsers: false, shareProcessNamespace, hostPID or hostIPC");
	return runtime_write_script(r, script, h->program, program);
}

bool runtime_handler_is_gvisor(const char *name)
{
	const struct known_handler *h = find_known(name);

	return h != NULL && h->is_gvisor;
}

const char *runtime_program_of(const struct runtime_oci *r, const char *bundle, char path[PATH_MAX])
{
	scoped_free char *link = mem_printf("%s/handler", bundle);
	const ssize_t n = readlink(link, path, PATH_MAX - 1);

	path[max(n, 0)] = '\0';
	return n > 0 ? path : r->program;
}

bool runtime_runs_gvisor(const struct runtime_oci *r, const char *bundle)
{
	char path[PATH_MAX];
	const char *dash = runtime_program_of(r, bundle, path) == path ? strrchr(path, '-') : NULL;

	return dash != NULL && runtime_handler_is_gvisor(dash + 1);
}
