/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: AppArmor on the node, and the default profile.
 *
 * The kernel is asked at each start of a container, since administrators load and remove profiles at
 * any time. A loaded default profile is never replaced: that would change running containers.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/runtime/apparmor/apparmor.h"
#include "base/cause/cause.h"
#include "base/os/file.h"
#include "base/os/program.h"

#define PROFILES  "/sys/kernel/security/apparmor/profiles"
#define PARSER    "apparmor_parser"
#define PARSER_MS 120000

/* apparmor.d(5). It forbids what containerd's profile forbids, and includes no file of the node. */
static const char default_profile[] =
	"profile " APPARMOR_DEFAULT_PROFILE " flags=(attach_disconnected, mediate_deleted) {\n"
	/* Namespaces, capabilities and seccomp restrict these. */
	"  capability, file, network, unix, umount,\n"
	"  deny mount,\n"
	/* Anybody may act on a container, but it acts only on its like. "//&" follows where the
	 * kernel has added the profile of the OCI runtime. */
	"  signal receive,\n"
	"  ptrace (readby, tracedby),\n"
	"  signal send peer=" APPARMOR_DEFAULT_PROFILE "{,//&*},\n"
	"  ptrace (read, trace) peer=" APPARMOR_DEFAULT_PROFILE "{,//&*},\n"
	/* Of /proc, only directories of processes and sys/kernel/shm... are writable. */
	"  deny /proc/* w,\n"
	"  deny /proc/{[^0-9s/],s[^y/]}*/** w,\n"
	"  deny /proc/sys/{[^k],kernel/[^s],kernel/s[^h],kernel/sh[^m]}** w,\n"
	/* Of /sys, only fs/cgroup is. */
	"  deny /sys/{[^f],f[^s],fs/[^c],fs/c[^g]}** wlkx,\n"
	/* These tell secrets of the node. */
	"  deny /proc/{kcore,sysrq-trigger} rlkx,\n"
	"  deny /sys/{firmware,kernel/security,devices/virtual/powercap}/** r,\n"
	"}\n";

/* access needs no descriptor, so a lack of those cannot leave a container without its profile. */
bool apparmor_is_enabled(void)
{
	scoped_arena a = { 0 };

	return access(PROFILES, F_OK) == 0 ||
	       file_read_text(&a, "/sys/module/apparmor/parameters/enabled", 16)[0] == 'Y';
}

const char *apparmor_obstacle(void)
{
	scoped_fd fd = -1;

	if (!apparmor_is_enabled())
		return "AppArmor is not enabled on the host";
	fd = open(PROFILES, O_RDONLY | O_CLOEXEC);
	if (fd < 0 && errno == ENOENT)
		return "the host has no /sys/kernel/security/apparmor; mount securityfs";
	if (fd < 0 && (errno == EACCES || errno == EPERM))
		return "the agent is not permitted to read " PROFILES;
	return NULL;
}

struct err *apparmor_check(void)
{
	const char *obstacle = apparmor_obstacle();

	return obstacle == NULL
		       ? NULL
		       : err_new(ERR_UNIMPLEMENTED, "Cannot enforce AppArmor: %s", obstacle);
}

/* Lines are "name (mode)", and names may contain blanks. */
static struct err *find_profile(const char *name)
{
	FILE *f = fopen(PROFILES, "re");
	scoped_free char *line = NULL;
	bool found = false;
	size_t size = 0;

	if (f == NULL)
		return err_errno(errno, "cannot read " PROFILES);
	while (!found && getline(&line, &size, f) > 0) {
		const char *end = strrchr(line, ' ');

		found = end != NULL && bytes_eq_str(BYTES(line, (size_t)(end - line)), name);
	}
	fclose(f);
	if (found)
		return NULL;
	return err_because(CAUSE(SecurityProfileMissing),
			   err_new(ERR_NOT_FOUND, "apparmor profile not found %s", name));
}

static bool is_default_loaded(void)
{
	scoped_err struct err *e = find_profile(APPARMOR_DEFAULT_PROFILE);

	return e == NULL;
}

static bool has_parser(void)
{
	scoped_free char *path = program_find(PARSER);

	return path != NULL;
}

bool apparmor_has_default(void)
{
	return apparmor_obstacle() == NULL && (has_parser() || is_default_loaded());
}

static struct err *load_default(const char *dir)
{
	/* Later versions of the language deny more kinds of access unless a rule allows them. */
	const char *abi = access("/etc/apparmor.d/abi/3.0", R_OK) == 0 ? "abi <abi/3.0>,\n" : "";
	scoped_free char *text = mem_printf("%s%s", abi, default_profile);
	scoped_free char *path = mem_printf("%s/" APPARMOR_DEFAULT_PROFILE, dir);
	const char *argv[] = { PARSER, "--replace", "--skip-cache", path, NULL };

	if (!has_parser())
		return err_new(ERR_NOT_FOUND, "the program " PARSER " is not installed");
	TRY(file_write(path, BYTES_STR(text), 0600));
	return program_check(argv, PARSER_MS);
}

struct err *apparmor_provide(const char *profile, const char *dir)
{
	static pthread_mutex_t loading = PTHREAD_MUTEX_INITIALIZER;
	struct err *e;

	TRY(apparmor_check());
	if (strcmp(profile, APPARMOR_DEFAULT_PROFILE) != 0)
		return find_profile(profile);
	pthread_mutex_lock(&loading);
	e = is_default_loaded() ? NULL : load_default(dir);
	pthread_mutex_unlock(&loading);
	return err_wrap(e, "cannot load the default AppArmor profile");
}
