/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Cgroup functions on ordinary directories with the kernel's file names. The tests write the files
 * that the kernel would fill.
 */
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/cgroup.h"
#include "tests/lib/test.h"

static void write_test_file(const char *dir, const char *name, const char *text)
{
	scoped_free char *path = mem_printf("%s/%s", dir, name);
	FILE *f = fopen(path, "w");

	CHECK(f != NULL);
	fputs(text, f);
	CHECK(fclose(f) == 0);
}

static void check_file(const char *dir, const char *name, const char *want)
{
	scoped_free char *path = mem_printf("%s/%s", dir, name);
	char text[256] = "";
	FILE *f = fopen(path, "r");

	CHECK(f != NULL);
	CHECK(fgets(text, sizeof(text), f) != NULL || want[0] == '\0');
	fclose(f);
	CHECK_STR(text, want);
}

static void make_dir(const char *dir, const char *name)
{
	scoped_free char *path = mem_printf("%s/%s", dir, name);

	CHECK(mkdir(path, 0755) == 0);
}

TEST(cgroup, detects_the_layout)
{
	static const struct {
		const char *mounts, *unified, *cpu;
		bool v2, fails;
	} table[] = {
		{ "cgroup2 /sys/fs/cgroup cgroup2 rw,nosuid 0 0\n", "/sys/fs/cgroup", NULL, true },
		{ "tmpfs /c tmpfs rw 0 0\n"
		  "cgroup /c/cpu,cpuacct cgroup rw,nosuid,cpu,cpuacct 0 0\n"
		  "cgroup /c/memory cgroup rw,memory 0 0\ncgroup /c/pids cgroup rw,pids 0 0\n",
		  "", "/c/cpu,cpuacct" },
		{ "cgroup /c/cpu cgroup rw,cpu 0 0\ncgroup /c/cpuacct cgroup rw,cpuacct 0 0\n"
		  "cgroup /c/cpuset cgroup rw,cpuset 0 0\ncgroup /c/m cgroup rw,memory 0 0\n"
		  "cgroup /c/p cgroup rw,pids 0 0\ncgroup2 /c/unified cgroup2 rw 0 0",
		  "/c/unified", "/c/cpu" },
		{ "cgroup /c/cpu cgroup rw,cpu,cpuacct 0 0\ncgroup /c/m cgroup rw,memory 0 0\n",
		  .fails = true },
		{ "", .fails = true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct cgroup_layout l;

		if (table[i].fails) {
			CHECK_ERR(cgroup_layout_parse(table[i].mounts, &l), ERR_UNIMPLEMENTED);
			continue;
		}
		CHECK_OK(cgroup_layout_parse(table[i].mounts, &l));
		CHECK_STR(l.unified, table[i].unified);
		CHECK_INT(l.v2, table[i].v2);
		if (table[i].cpu != NULL)
			CHECK_STR(cgroup_v1_mount(&l, "cpu"), table[i].cpu);
	}
}

static void layout_at(const char *root, bool v2, struct cgroup_layout *ret)
{
	scoped_free char *mounts = v2 ? mem_printf("cgroup2 %s cgroup2 rw 0 0\n", root)
				      : mem_printf("cgroup %s/cpu cgroup rw,cpu,cpuacct 0 0\n"
						   "cgroup %s/memory cgroup rw,memory 0 0\n"
						   "cgroup %s/pids cgroup rw,pids 0 0\n",
						   root, root, root);

	CHECK_OK(cgroup_layout_parse(mounts, ret));
}

TEST(cgroup, version_2_needs_cpu_memory_and_pids)
{
	static const char *const lacking[] = { "cpuset cpu io pids\n", "cpuset memory pids\n",
					       "cpu memory\n", "\n" };
	const char *root = test_dir();
	struct cgroup_layout l;

	layout_at(root, true, &l);
	for (size_t i = 0; i < ARRAY_SIZE(lacking); i++) {
		write_test_file(root, "cgroup.controllers", lacking[i]);
		CHECK_ERR(cgroup_check_controllers(&l), ERR_UNIMPLEMENTED);
	}
	write_test_file(root, "cgroup.controllers", "cpuset cpu memory pids\n");
	CHECK_OK(cgroup_check_controllers(&l));
}

TEST(cgroup, a_resized_container_keeps_the_scale_of_its_weight)
{
	static const struct {
		const char *before, *after;
	} table[] = { { "39", "79" }, { "79", "79" }, { "100", "174" }, { "174", "174" } };
	static const char *const files[] = { "cpu.max", "memory.max", "pids.max" };
	const struct runtime_limits limits = { .cpu_shares = 2048, .former_cpu_shares = 1024 };
	const char *root = test_dir();
	scoped_free char *container = mem_printf("%s/c", root);
	struct cgroup_layout l;

	layout_at(root, true, &l);
	write_test_file(root, "cgroup.controllers", "cpu\n");
	write_test_file(root, "cgroup.subtree_control", "");
	make_dir(root, "c");
	for (size_t i = 0; i < ARRAY_SIZE(files); i++)
		write_test_file(container, files[i], "");
	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		write_test_file(container, "cpu.weight", table[i].before);
		CHECK_OK(cgroup_set(&l, "/c", &limits));
		check_file(container, "cpu.weight", table[i].after);
	}
}

TEST(cgroup, version_2_enables_controllers_and_sets_limits)
{
	const char *root = test_dir();
	scoped_free char *pods = mem_printf("%s/pods", root);
	scoped_free char *pod = mem_printf("%s/pods/a", root);
	scoped_free char *swap = mem_printf("%s/memory.swap.max", pod);
	struct cgroup_layout l;
	const char *files[] = { "cpu.weight",      "cpu.max",    "memory.max",
				"memory.swap.max", "pids.max",   "hugetlb.2MB.max",
				"memory.min",      "memory.low", "memory.high" };

	layout_at(root, true, &l);
	write_test_file(root, "cgroup.controllers", "cpuset cpu io memory hugetlb pids\n");
	write_test_file(root, "cgroup.subtree_control", "");
	make_dir(root, "pods");
	write_test_file(pods, "cgroup.controllers", "cpuset memory pids\n");
	write_test_file(pods, "cgroup.subtree_control", "");
	make_dir(pods, "a");
	for (size_t i = 0; i < ARRAY_SIZE(files); i++)
		write_test_file(pod, files[i], "");
	CHECK_OK(cgroup_set(&l, "/pods/a",
			    &(struct runtime_limits){ .cpu_shares = 1024,
						      .cpu_quota_us = 150000,
						      .memory_bytes = 1 << 20,
						      .pids = 7,
						      .sets_qos = true,
						      .qos = { 1, 2, 3 },
						      .huge_pages = { { "2MB", 4 << 20 } },
						      .huge_page_count = 1 }));
	check_file(pod, "hugetlb.2MB.max", "4194304");
	check_file(pod, "cpu.weight", "39");
	check_file(pod, "cpu.max", "150000 100000");
	check_file(pod, "memory.max", "1048576");
	check_file(pod, "pids.max", "7");
	check_file(pod, "memory.min", "1");
	check_file(pod, "memory.low", "2");
	check_file(pod, "memory.high", "3");
	/* The code writes once for each controller. In an ordinary file the last write overwrites
	 * the beginning of the earlier ones. */
	check_file(root, "cgroup.subtree_control", "+cpusetb");
	check_file(pods, "cgroup.subtree_control", "+cpuset");
	write_test_file(pod, "memory.swap.max", "max");
	CHECK_OK(cgroup_set(&l, "/pods/a", &(struct runtime_limits){ 0 }));
	check_file(pod, "memory.max", "max8576");
	check_file(pod, "memory.low", "2");
	check_file(pod, "memory.high", "3");
	CHECK_OK(cgroup_set(&l, "/pods/a", &(struct runtime_limits){ .sets_qos = true }));
	check_file(pod, "memory.low", "0");
	check_file(pod, "memory.high", "max");
	/* Swap is disabled without a memory limit, too; the file is missing without swap
	 * accounting. */
	check_file(pod, "memory.swap.max", "0ax");
	CHECK(unlinkat(AT_FDCWD, swap, 0) == 0);
	CHECK_OK(cgroup_set(&l, "/pods/a", &(struct runtime_limits){ 0 }));
}

TEST(cgroup, a_share_of_version_2_keeps_the_limits_of_an_administrator)
{
	static const char *const kept[][2] = { { "cpu.max", "5000 10000" },
					       { "pids.max", "500" },
					       { "memory.swap.max", "4096" },
					       { "memory.max", "8192" } };
	const char *root = test_dir();
	scoped_free char *pods = mem_printf("%s/pods", root);
	struct cgroup_layout l;

	layout_at(root, true, &l);
	write_test_file(root, "cgroup.controllers", "");
	make_dir(root, "pods");
	write_test_file(pods, "cpu.weight", "");
	for (size_t i = 0; i < ARRAY_SIZE(kept); i++)
		write_test_file(pods, kept[i][0], kept[i][1]);
	CHECK_OK(cgroup_set_share(&l, "/pods", 2048, NULL));
	check_file(pods, "cpu.weight", "79");
	for (size_t i = 0; i < ARRAY_SIZE(kept); i++)
		check_file(pods, kept[i][0], kept[i][1]);
	CHECK_OK(cgroup_set_share(&l, "/pods", 2048, &(int64_t){ 1 << 20 }));
	check_file(pods, "memory.max", "1048576");
	check_file(pods, "cpu.max", "5000 10000");
}

TEST(cgroup, a_share_of_version_1_keeps_the_limits_of_an_administrator)
{
	static const char *const dirs[] = { "cpu", "cpu/pods", "memory", "memory/pods", "pids" };
	const char *root = test_dir();
	struct cgroup_layout l;

	layout_at(root, false, &l);
	for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
		make_dir(root, dirs[i]);
	write_test_file(root, "cpu/pods/cpu.shares", "");
	write_test_file(root, "cpu/pods/cpu.cfs_quota_us", "5000");
	write_test_file(root, "memory/pods/memory.limit_in_bytes", "8192");
	CHECK_OK(cgroup_set_share(&l, "/pods", 2048, NULL));
	check_file(root, "cpu/pods/cpu.shares", "2048");
	check_file(root, "memory/pods/memory.limit_in_bytes", "8192");
	CHECK_OK(cgroup_set_share(&l, "/pods", 2048, &(int64_t){ 1 << 20 }));
	check_file(root, "memory/pods/memory.limit_in_bytes", "1048576");
	check_file(root, "cpu/pods/cpu.cfs_quota_us", "5000");
}

TEST(cgroup, reads_statistics_of_version_2)
{
	const char *root = test_dir();
	scoped_free char *g = mem_printf("%s/g", root);
	struct runtime_stats s;
	struct cgroup_layout l;

	layout_at(root, true, &l);
	CHECK_ERR(cgroup_stats(&l, "/g", &s), ERR_NOT_FOUND);
	make_dir(root, "g");
	write_test_file(g, "cpu.stat",
			"usage_usec 1234\nuser_usec 1000\nnr_periods 9\nnr_throttled "
			"4\nthrottled_usec 7\n");
	write_test_file(g, "memory.current", "1000\n");
	write_test_file(g, "memory.max", "max\n");
	write_test_file(g, "memory.stat",
			"anon 600\nfile 400\ninactive_file 300\nactive_file 90\nfile_dirty "
			"7\nfile_writeback 3\npgfault 5\npgmajfault 2\n");
	write_test_file(g, "pids.current", "3\n");
	CHECK_OK(cgroup_stats(&l, "/g", &s));
	CHECK_INT(s.cpu_usage_ns, 1234000);
	CHECK_INT(s.memory_usage_bytes, 1000);
	CHECK_INT(s.memory_working_set_bytes, 700);
	CHECK_INT(s.memory_needed_bytes, 620);
	CHECK_INT(s.memory_rss_bytes, 600);
	CHECK_INT(s.memory_limit_bytes, 0);
	CHECK_INT(s.page_faults, 5);
	CHECK_INT(s.major_page_faults, 2);
	CHECK_INT(s.pids, 3);
	CHECK_INT(s.memory_cache_bytes, 400);
	CHECK_INT(s.cpu_periods, 9);
	CHECK_INT(s.cpu_throttled_periods, 4);
	CHECK_INT(s.cpu_throttled_ns, 7000);
}

TEST(cgroup, reads_statistics_of_version_1)
{
	const char *root = test_dir();
	static const char *const trees[] = { "cpu", "memory", "pids" };
	char *g[3];
	struct runtime_stats s;
	struct cgroup_layout l;

	layout_at(root, false, &l);
	for (size_t i = 0; i < ARRAY_SIZE(trees); i++) {
		scoped_free char *tree = mem_printf("%s/%s", root, trees[i]);

		make_dir(root, trees[i]);
		make_dir(tree, "g");
		g[i] = mem_printf("%s/g", tree);
	}
	write_test_file(g[0], "cpuacct.usage", "77\n");
	write_test_file(g[1], "memory.usage_in_bytes", "1000\n");
	write_test_file(g[1], "memory.limit_in_bytes", "9223372036854771712\n");
	write_test_file(g[1], "memory.stat",
			"inactive_file 1\ntotal_rss 9\ntotal_inactive_file 2000\n");
	write_test_file(g[2], "pids.current", "2\n");
	CHECK_OK(cgroup_stats(&l, "/g", &s));
	CHECK_INT(s.cpu_usage_ns, 77);
	CHECK_INT(s.memory_working_set_bytes, 0);
	CHECK_INT(s.memory_limit_bytes, 0);
	CHECK_INT(s.pids, 2);
	write_test_file(g[1], "memory.stat",
			"total_inactive_file 100\ntotal_active_file 800\ntotal_dirty 50\n");
	CHECK_OK(cgroup_stats(&l, "/g", &s));
	CHECK_INT(s.memory_needed_bytes, 150);
	for (size_t i = 0; i < ARRAY_SIZE(trees); i++)
		free(g[i]);
}

TEST(cgroup, reads_disks_of_both_versions)
{
	const char *root = test_dir();
	scoped_free char *unified = mem_printf("%s/g", root);
	scoped_free char *blkio = mem_printf("%s/blkio", root);
	scoped_free char *g = mem_printf("%s/blkio/g", root);
	struct cgroup_layout l;
	struct runtime_disk d[2];

	layout_at(root, true, &l);
	make_dir(root, "g");
	CHECK_INT(cgroup_disks(&l, "/g", d, 2), 0);
	write_test_file(unified, "io.stat",
			"8:0 rbytes=10 wbytes=20 rios=1 wios=2 dbytes=0 dios=0\n"
			"253:1 rbytes=30 wbytes=0 rios=3 wios=0 dbytes=0 dios=0\n");
	CHECK_INT(cgroup_disks(&l, "/g", d, 2), 2);
	CHECK_INT(d[0].written_bytes, 20);
	CHECK_INT(d[1].major, 253);
	CHECK_INT(d[1].reads, 3);
	CHECK_INT(cgroup_disks(&l, "/g", d, 1), 1);

	l = (struct cgroup_layout){ .v1_count = 1 };
	snprintf(l.v1[0].path, sizeof(l.v1[0].path), "%s", blkio);
	strcpy(l.v1[0].options, "rw,blkio");
	make_dir(root, "blkio");
	make_dir(blkio, "g");
	write_test_file(g, "blkio.throttle.io_service_bytes_recursive",
			"8:0 Read 4096\n8:0 Write 8192\n8:0 Total 12288\nTotal 12288\n");
	write_test_file(g, "blkio.throttle.io_serviced_recursive", "8:0 Read 1\n8:0 Write 2\n");
	CHECK_INT(cgroup_disks(&l, "/g", d, 2), 1);
	CHECK_INT(d[0].read_bytes, 4096);
	CHECK_INT(d[0].written_bytes, 8192);
	CHECK_INT(d[0].writes, 2);
}

TEST(cgroup, removes_children_first_and_is_idempotent)
{
	const char *root = test_dir();
	scoped_free char *a = mem_printf("%s/a", root);
	struct cgroup_layout l;

	layout_at(root, true, &l);
	make_dir(root, "a");
	make_dir(a, "b");
	make_dir(a, "c");
	CHECK_OK(cgroup_remove(&l, "/a"));
	CHECK(access(a, F_OK) != 0);
	CHECK_OK(cgroup_remove(&l, "/a"));
}

/* A container with its own hierarchy chooses these names. */
TEST(cgroup, children_with_overlong_paths_are_an_error)
{
	const char *root = test_dir();
	scoped_buf path = { 0 };
	struct cgroup_layout l;
	scoped_arena a = { 0 };
	struct err *e;

	layout_at(root, true, &l);
	buf_add_str(&path, root);
	while (path.len < 1400) { /* One of the paths has the greatest length, or one byte less. */
		make_dir(arena_text(&a, buf_bytes(&path)), "a");
		buf_add_str(&path, "/a");
	}
	e = cgroup_remove(&l, "/a");
	CHECK(e != NULL && strstr(e->message, "cannot remove the control groups in") != NULL);
	err_free(e);
}

TEST(cgroup, reads_the_options_of_the_unified_hierarchy)
{
	struct cgroup_layout l;

	CHECK_OK(cgroup_layout_parse(
		"cgroup2 /c cgroup2 rw,nosuid,nsdelegate,memory_recursiveprot 0 0\n", &l));
	CHECK_STR(l.options[0], "nsdelegate");
	CHECK_STR(l.options[1], "memory_recursiveprot");
	CHECK(l.options[2] == NULL);
}

TEST(cgroup, moves_all_processes_but_its_own)
{
	scoped_free char *procs = mem_printf("%d\n%d\n", getppid(), getpid());
	scoped_free char *parent = mem_printf("%d", getppid());
	struct cgroup_layout l;

	layout_at(test_dir(), true, &l);
	make_dir(test_dir(), "unit");
	make_dir(test_dir(), "monitors");
	write_test_file(test_dir(), "unit/cgroup.procs", procs);
	CHECK_ERR(cgroup_move_others(&l, "/unit", "/monitors"), ERR_NOT_FOUND);
	write_test_file(test_dir(), "monitors/cgroup.procs", "");
	CHECK_OK(cgroup_move_others(&l, "/unit", "/monitors"));
	check_file(test_dir(), "monitors/cgroup.procs", parent);
}

TEST(cgroup, pressure_is_known_for_the_files_that_exist)
{
	struct runtime_stats st = { 0 };

	write_test_file(test_dir(), "cpu.pressure",
			"some avg10=1.50 avg60=0.25 avg300=0.00 total=7\n");
	write_test_file(test_dir(), "io.pressure",
			"some avg10=0.00 avg60=0.00 avg300=0.00 total=9000000000\n"
			"full avg10=0.00 avg60=0.00 avg300=2.00 total=8\n");
	cgroup_pressure_read(test_dir(), ".pressure", &st);
	CHECK(st.cpu_pressure.known && st.io_pressure.known && !st.memory_pressure.known);
	CHECK(st.cpu_pressure.some.avg10 == 1.5 && st.cpu_pressure.some.avg60 == 0.25);
	CHECK_INT(st.cpu_pressure.full.total_us, 0);
	CHECK_INT(st.io_pressure.some.total_us, 9000000000);
	CHECK(st.io_pressure.full.avg300 == 2 && st.io_pressure.full.total_us == 8);
}
