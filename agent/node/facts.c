/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads properties of the machine from /proc, /sys and /etc, once at start. Blocks briefly. */
#include <ctype.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "agent/node/node.h"
#include "base/os/directory.h"
#include "base/os/disk_space.h"
#include "base/os/processes.h"

#define HUGE_PAGES_DIR "/sys/kernel/mm/hugepages"

/* The first line of a file; "" if it cannot be read. */
static char *read_line(struct arena *a, const char *path)
{
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	char text[256];
	ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof(text) - 1);

	if (n <= 0)
		return arena_strdup(a, "");
	text[n] = '\0';
	text[strcspn(text, "\n")] = '\0';
	return arena_strdup(a, text);
}

/* PRETTY_NAME of os-release(5). */
static const char *read_os_image(struct arena *a)
{
	FILE *f = fopen("/etc/os-release", "re");
	char line[512];
	const char *found = "Linux";

	if (f == NULL)
		return found;
	while (fgets(line, sizeof(line), f) != NULL) {
		static const char key[] = "PRETTY_NAME=";
		char *value = line + sizeof(key) - 1;
		size_t len;

		if (strncmp(line, key, sizeof(key) - 1) != 0)
			continue;
		value[strcspn(value, "\n")] = '\0';
		len = strlen(value);
		if (len >= 2 && value[0] == '"' && value[len - 1] == '"') {
			value[len - 1] = '\0';
			value++;
		}
		found = arena_strdup(a, value);
	}
	fclose(f);
	return found;
}

/* Go's names of architectures. */
static const char *get_architecture(struct arena *a, const char *machine)
{
	static const struct {
		const char *machine, *go;
	} names[] = {
		{ "x86_64", "amd64" },    { "aarch64", "arm64" }, { "armv7l", "arm" },
		{ "ppc64le", "ppc64le" }, { "s390x", "s390x" },   { "riscv64", "riscv64" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (strcmp(names[i].machine, machine) == 0)
			return names[i].go;
	}
	return arena_strdup(a, machine);
}

static uint64_t read_memory_size(void)
{
	FILE *f = fopen("/proc/meminfo", "re");
	char line[256];
	unsigned long long kib = 0;

	if (f == NULL)
		return 0;
	while (fgets(line, sizeof(line), f) != NULL && sscanf(line, "MemTotal: %llu kB", &kib) != 1)
		;
	fclose(f);
	return kib * 1024;
}

static uint64_t read_swap_size(void)
{
	struct sysinfo info;

	return sysinfo(&info) == 0 ? (uint64_t)info.totalswap * info.mem_unit : 0;
}

/* Overlayfs accepts idmapped layers since Linux 5.19. */
static bool has_user_namespaces(const char *release)
{
	return strverscmp(release, "5.19") >= 0 && access("/proc/self/ns/user", F_OK) == 0 &&
	       !processes_in_user_namespace();
}

static uint64_t count_cpus(void)
{
	long n = sysconf(_SC_NPROCESSORS_ONLN);

	return n < 1 ? 1 : (uint64_t)n;
}

/* Reads the kernel's directories "hugepages-2048kB". */
static void read_huge_pages(struct arena *a, struct node_facts *f)
{
	scoped_dir *d = opendir(HUGE_PAGES_DIR);
	struct dirent *entry;
	unsigned long long kib;

	while (d != NULL && (entry = readdir(d)) != NULL &&
	       f->huge_page_count < NODE_HUGE_PAGES_MAX) {
		const char *count;

		if (sscanf(entry->d_name, "hugepages-%llukB", &kib) != 1)
			continue;
		count = read_line(
			a, arena_printf(a, HUGE_PAGES_DIR "/%s/nr_hugepages", entry->d_name));
		f->huge_pages[f->huge_page_count++] = (struct node_huge_pages){
			.page_bytes = kib * 1024,
			.bytes = kib * 1024 * strtoull(count, NULL, 10),
		};
	}
}

void node_facts_read(struct arena *a, const char *dir, struct node_facts *ret)
{
	struct utsname name = { 0 };
	struct disk_space disk;
	char *uuid;

	(void)uname(&name);
	uuid = read_line(a, "/sys/class/dmi/id/product_uuid");
	for (char *c = uuid; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	*ret = (struct node_facts){
		.machine_id = read_line(a, "/etc/machine-id"),
		.boot_id = read_line(a, "/proc/sys/kernel/random/boot_id"),
		.kernel_version = arena_strdup(a, name.release),
		.os_image = read_os_image(a),
		.architecture = get_architecture(a, name.machine),
		.cpus = count_cpus(),
		.memory_bytes = read_memory_size(),
		.swap_bytes = read_swap_size(),
		.user_namespaces = has_user_namespaces(name.release),
		.in_user_namespace = processes_in_user_namespace(),
		.storage_bytes = disk_space_read(dir, &disk) ? disk.capacity : 0,
		.pods = NODE_PODS,
	};
	read_huge_pages(a, ret);
	/* Without a UUID from the firmware, kubelet (cAdvisor) uses the machine id. */
	ret->system_uuid = uuid[0] != '\0' ? uuid : ret->machine_id;
}
