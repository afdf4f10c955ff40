/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the OCI runtimes that RuntimeClasses can name. A handler is never taken as the name of a program,
 * since whoever may create a RuntimeClass could then run any program as root.
 *
 * <root>/handler-NAME is a script that runs one with the options that it needs, and the link
 * <bundle>/handler leads to the script of a container. Without a RuntimeClass it leads to the default
 * runtime that created the container, because no other runtime can read the container's state.
 */
#include <stdio.h>
#include <unistd.h>

#include "agent/runtime/runtime_impl.h"
#include "base/cause/cause.h"
#include "base/os/file.h"
#include "base/os/program.h"

#define HYBRID_MOUNT "/sys/fs/cgroup/unified" /* The only place where crun looks. */

/* The name and the program of each in turn. */
static const char *const known[] = { "crun",       "crun",
				     "gvisor",     "runsc",
				     "nvidia",     "nvidia-container-runtime",
				     "nvidia-cdi", "nvidia-container-runtime.cdi",
				     "runc",       "runc",
				     "runsc",      "runsc",
				     NULL };

static const char *look_up(const char *const *list, const char *name)
{
	for (; list != NULL && list[0] != NULL; list += 2)
		if (strcmp(list[0], name) == 0)
			return list[1];
	return NULL;
}

/* NULL: there is no such handler. */
static const char *name_program(const struct runtime_oci *r, const char *handler)
{
	return look_up(r->handlers, handler) ?: look_up(known, handler);
}

static char *find_program(const char *name)
{
	/* NVIDIA's operator installs its runtimes there. */
	return program_find(name) ?: program_find_in("/usr/local/nvidia/toolkit", name);
}

static void report_handler(struct runtime_oci *r, const char *name)
{
	struct runtime_features *f = &r->base.features;
	scoped_free char *program = find_program(name_program(r, name));
	const bool is_gvisor = runtime_handler_is_gvisor(r, name);
	size_t at = f->handler_count;

	if (program == NULL || at == ARRAY_SIZE(f->handlers))
		return;
	for (f->handler_count++; strcmp(f->handlers[at - 1].name, name) > 0; at--)
		f->handlers[at] = f->handlers[at - 1];
	f->handlers[at] = (struct runtime_handler){ "", !is_gvisor, !is_gvisor };
	snprintf(f->handlers[at].name, sizeof(f->handlers[at].name), "%s", name);
}

void runtime_handlers_find(struct runtime_oci *r)
{
	struct runtime_features *f = &r->base.features;

	f->strict_groups = true;
	f->handlers[0] = (struct runtime_handler){ "", true, true };
	f->handler_count = 1;
	for (const char *const *h = known; *h != NULL; h += 2)
		report_handler(r, *h);
	for (const char *const *h = r->handlers; h != NULL && *h != NULL; h += 2)
		if (look_up(known, *h) == NULL)
			report_handler(r, *h);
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
	return !r->cgroups.v2 && access(HYBRID_MOUNT "/cgroup.procs", F_OK) == 0;
}

struct err *runtime_write_script(const struct runtime_oci *r, const char *path, const char *name,
				 const char *program)
{
	/* crun refuses hybrid cgroups, so it runs without the unified hierarchy. Only that unmount must
	 * stay in the new namespace: volumes with Bidirectional propagation need shared mounts. */
	const bool hides = strcmp(name, "crun") == 0 && runtime_has_hybrid_cgroups(r);
	scoped_buf text = { 0 };

	buf_printf(&text, "#!/bin/sh\nexec");
	if (hides)
		buf_printf(&text, " unshare -m --propagation shared sh -c "
				  "'mount --make-slave /sys/fs/cgroup && umount " HYBRID_MOUNT "; "
				  "exec \"$@\"' sh");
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
	const char *name = name_program(r, s->handler);
	scoped_free char *program = name != NULL ? find_program(name) : NULL;
	scoped_free char *script = mem_printf("%s/handler-%s", r->root, s->handler);

	runtime_handlers_find(r);
	if (name == NULL)
		return err_because(
			CAUSE(RuntimeHandlerMissing),
			err_new(ERR_NOT_FOUND, "no runtime for \"%s\" is configured", s->handler));
	if (program == NULL)
		return err_because(CAUSE(RuntimeHandlerMissing),
				   err_new(ERR_NOT_FOUND,
					   "no runtime for \"%s\" is configured: the program %s is "
					   "not installed",
					   s->handler, name));
	if (runtime_handler_is_gvisor(r, s->handler) &&
	    (s->own_users || s->share_pid || s->host_ipc ||
	     value_true(value_path(s->pod, "spec.hostPID"))))
		return err_new(ERR_UNIMPLEMENTED,
			       "gVisor gives each container a kernel of its own: it cannot have "
			       "hostUsers: false, shareProcessNamespace, hostPID or hostIPC");
	return runtime_write_script(r, script, basename(name), program);
}

bool runtime_handler_is_gvisor(const struct runtime_oci *r, const char *name)
{
	return strcmp(basename(name_program(r, name) ?: ""), "runsc") == 0;
}

bool runtime_handler_is_crun(const struct runtime_oci *r, const char *name)
{
	return strcmp(name_program(r, name) ?: "", "crun") == 0;
}

/* Returns NULL if `program` is not the script of a handler. */
static const char *name_handler(const char *program)
{
	static const char prefix[] = "handler-";
	const char *name = basename(program);

	return strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix) : NULL;
}

const char *runtime_program_of(const struct runtime_oci *r, const char *bundle, char path[PATH_MAX])
{
	scoped_free char *link = mem_printf("%s/handler", bundle);
	const ssize_t n = readlink(link, path, PATH_MAX - 1);

	path[max(n, 0)] = '\0';
	if (name_handler(path) != NULL) /* It is never replaced, since it may isolate more. */
		return path;
	/* An upgrade may have installed a corrected version of the same runtime in another directory. */
	if (strcmp(basename(path), basename(r->program)) == 0 || access(path, X_OK) != 0)
		return r->program;
	return path;
}

const char *runtime_bare_program_of(const struct runtime_oci *r, const char *bundle,
				    char path[PATH_MAX])
{
	const char *program = runtime_program_of(r, bundle, path);

	return program == r->program && r->wrapped != NULL ? r->wrapped : program;
}

const char *runtime_path_to_run(struct runtime_oci *r, const char *program)
{
	return program == r->crun ? read_only_program_path(&r->read_only, program) : program;
}

bool runtime_runs_gvisor(const struct runtime_oci *r, const char *bundle)
{
	char path[PATH_MAX];
	const char *handler = name_handler(runtime_program_of(r, bundle, path));

	return handler != NULL && runtime_handler_is_gvisor(r, handler);
}
