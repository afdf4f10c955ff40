/* SPDX-License-Identifier: Apache-2.0 */
/* Claims of pods: directories, devices, disks and exports. Needs root. */
#include "agent/storage/disk/device.h"
#include "agent/storage/disk/mount_adapter.h"
#include "agent/storage/volume/volume_holder.h"
#include "base/cause/cause.h"
#include "base/os/file.h"
#include "tests/unit/agent/volume/volume_run.h"
#include "tests/unit/root.h"

TEST(volumes, resolves_a_claim_to_its_directory)
{
	static const char claim[] =
		"{\"name\":\"v\",\"persistentVolumeClaim\":{\"claimName\":\"pvc\"}}";
	char *path = mem_printf("%s/data", test_dir());
	struct pod_mount m = { 0 };
	struct stat st;
	struct run r;

	start_test(&r);
	set_up(&r, claim);
	CHECK(r.error != NULL && strstr(r.error->message, "error processing PVC n/pvc") != NULL);
	fake_client_put(
		&r.fake,
		"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":"
		"{\"name\":\"pvc\",\"namespace\":\"n\"},\"status\":{\"phase\":\"Pending\"}}");
	set_up(&r, claim);
	CHECK(r.error != NULL && strstr(r.error->message, "PVC is not bound") != NULL);
	fake_client_put(&r.fake,
			"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":"
			"{\"name\":\"pvc\",\"namespace\":\"n\",\"uid\":\"c1\"},\"spec\":{"
			"\"volumeName\":\"pv\"},"
			"\"status\":{\"phase\":\"Bound\"}}");
	fake_client_put(
		&r.fake,
		"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":"
		"{\"name\":\"pv\"},\"spec\":{\"claimRef\":{\"uid\":\"other\"},\"hostPath\":{"
		"\"path\":\"/\"}}}");
	set_up(&r, claim);
	CHECK(r.error != NULL && strstr(r.error->message, "bound to another claim") != NULL);
	fake_client_put(
		&r.fake,
		arena_printf(
			&r.a,
			"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":"
			"{\"name\":\"pv\"},\"spec\":{\"claimRef\":{\"uid\":\"c1\"},\"hostPath\":{"
			"\"path\":\"%s\",\"type\":\"DirectoryOrCreate\"}}}",
			path));
	set_up(&r, claim);
	CHECK_OK(r.error);
	CHECK_STR(mounted(&r,
			  "{\"name\":\"v\",\"mountPath\":\"/"
			  "x\",\"mountPropagation\":\"HostToContainer\"}",
			  "", &m),
		  path);
	CHECK_STR(m.propagation, "rslave");
	CHECK(!m.read_only);
	/* The pod's group gets a local volume, but not a hostPath. */
	CHECK_OK(codec_json_read(
		&r.a, type_builtin(K8S_CORE_V1_POD),
		BYTES_STR(
			"{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\"},"
			"\"spec\":{\"securityContext\":{\"fsGroup\":2000},\"containers\":[{"
			"\"name\":\"c\"}],\"volumes\":[{\"name\":\"v\",\"persistentVolumeClaim\":{"
			"\"claimName\":\"pvc\"}}]}}"),
		NULL, &r.pod));
	request_volumes(&r, true);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(stat(path, &st) == 0 && st.st_gid == 0);
	fake_client_put(
		&r.fake,
		arena_printf(&r.a,
			     "{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":"
			     "{\"name\":\"pv\"},\"spec\":{\"claimRef\":{\"uid\":\"c1\"},\"local\":{"
			     "\"path\":"
			     "\"%s\"}}}",
			     path));
	/* The group is only set when the pod starts; later files belong to the containers. */
	request_volumes(&r, true);
	settle(&r);
	CHECK(stat(path, &st) == 0 && st.st_gid == 0);
	request_volumes(&r, false);
	settle(&r);
	request_volumes(&r, true);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(stat(path, &st) == 0 && st.st_gid == 2000 && (st.st_mode & 02070) == 02070);
	/* The data outlives the pod. */
	request_volumes(&r, false);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(access(path, F_OK) == 0);
	free(path);
	finish_test(&r);
}

static const char local_claim[] =
	"{\"name\":\"v\",\"persistentVolumeClaim\":{\"claimName\":\"pvc\"}}";

/* Creates a claim that is bound to a local volume with these members. */
static void put_local(struct run *r, const char *path, const char *local, const char *spec)
{
	fake_client_put(&r->fake,
			"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":"
			"{\"name\":\"pvc\",\"namespace\":\"n\",\"uid\":\"c1\"},\"spec\":{"
			"\"volumeName\":\"pv\"},\"status\":{\"phase\":\"Bound\"}}");
	fake_client_put(&r->fake,
			arena_printf(&r->a,
				     "{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\","
				     "\"metadata\":{\"name\":\"pv\"},\"spec\":{\"claimRef\":{"
				     "\"uid\":\"c1\"},\"local\":{\"path\":\"%s\"%s}%s}}",
				     path, local, spec));
}

static void set_node_zone(struct run *r, const char *zone)
{
	struct value node;

	CHECK_OK(codec_json_read(&r->a, type_builtin(K8S_CORE_V1_NODE),
				 BYTES_STR(arena_printf(&r->a,
							"{\"metadata\":{\"name\":\"n1\",\"labels\":"
							"{\"zone\":\"%s\"}}}",
							zone)),
				 NULL, &node));
	volumes_set_node(r->volumes, &node);
}

TEST(volumes, all_claims_of_a_pod_are_resolved_a_few_at_a_time)
{
	struct pod_mount m = { 0 };
	scoped_buf list = { 0 };
	struct run r;

	start_test(&r);
	put_local(&r, test_dir(), "", "");
	for (int i = 0; i < 30; i++)
		buf_printf(&list,
			   "%s{\"name\":\"v%d\",\"persistentVolumeClaim\":{\"claimName\":\"pvc\"}}",
			   i > 0 ? "," : "", i);
	set_up(&r, arena_text(&r.a, buf_bytes(&list)));
	CHECK_OK(r.error);
	CHECK_STR(mounted(&r, "{\"name\":\"v29\",\"mountPath\":\"/x\"}", "", &m), test_dir());
	finish_test(&r);
}

/* Further requests are those of the pod with this directory. */
static void switch_pod(struct run *r, const char *name)
{
	free(r->dir);
	r->dir = mem_printf("%s/%s", test_dir(), name);
	CHECK_OK(dir_make(r->dir, 0755));
}

TEST(volumes, read_write_once_pod_is_for_one_pod_also_after_a_restart)
{
	static const char mode[] = ",\"accessModes\":[\"ReadWriteOncePod\"]";
	struct run r;

	start_test(&r);
	put_local(&r, test_dir(), "", mode);
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	finish_test(&r);

	start_test(&r);
	put_local(&r, test_dir(), "", mode);
	switch_pod(&r, "second");
	set_up(&r, local_claim);
	CHECK_STR(r.error->message,
		  "MountVolume.SetUp failed for volume \"pv\" : volume uses the ReadWriteOncePod "
		  "access mode and is already in use by another pod");
	switch_pod(&r, "pod");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	request_volumes(&r, false);
	settle(&r);
	switch_pod(&r, "second");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	finish_test(&r);
}

static struct stat stat_of(const char *path)
{
	struct stat st;

	CHECK(stat(path, &st) == 0);
	return st;
}

TEST(volumes, a_local_volume_in_use_keeps_its_group_also_after_a_restart)
{
	scoped_free char *disk = mem_printf("%s/disk", test_dir());
	struct run r;

	start_test(&r);
	CHECK(mkdir(disk, 0755) == 0 && chown(disk, 0, 1000) == 0);
	put_local(&r, disk, "", "");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	finish_test(&r);

	start_test(&r);
	put_local(&r, arena_printf(&r.a, "%s/", disk), "", "");
	r.grouped = true;
	switch_pod(&r, "second");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK_INT(stat_of(disk).st_gid, 1000);
	CHECK_STR(r.warning, "AlreadyMountedVolume: The requested fsGroup is 2000, but the volume "
			     "v has GID 1000. The volume may not be shareable.");
	request_volumes(&r, false);
	settle(&r);
	switch_pod(&r, "pod");
	request_volumes(&r, false);
	settle(&r);

	r.warning = NULL;
	switch_pod(&r, "third");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK_INT(stat_of(disk).st_gid, 2000);
	/* The program of a pod may have changed modes; a pod with the same group leaves them. */
	CHECK(chmod(disk, 0700) == 0);
	switch_pod(&r, "pod");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK(r.warning == NULL);
	CHECK_INT(stat_of(disk).st_mode & 07777, 0700);
	finish_test(&r);
}

TEST(volumes, uses_an_existing_local_volume_but_never_creates_one)
{
	static const char in_zone_a[] =
		",\"nodeAffinity\":{\"required\":{\"nodeSelectorTerms\":[{\"matchExpressions\":[{"
		"\"key\":\"zone\",\"operator\":\"In\",\"values\":[\"a\"]}]}]}}";
	struct pod_mount m = { 0 };
	const char *path;
	struct run r;

	start_test(&r);
	path = arena_printf(&r.a, "%s/disk", test_dir());
	put_local(&r, path, "", in_zone_a);
	set_up(&r, local_claim);
	CHECK_STR(r.error->message, "MountVolume.NodeAffinity check failed for volume \"pv\" : the "
				    "Node is not known yet");
	set_node_zone(&r, "b");
	set_up(&r, local_claim);
	CHECK_STR(r.error->message, "MountVolume.NodeAffinity check failed for volume \"pv\" : no "
				    "matching NodeSelectorTerms");
	set_node_zone(&r, "a");
	set_up(&r, local_claim);
	CHECK_STR(r.error->message,
		  arena_printf(&r.a,
			       "MountVolume.NewMounter initialization failed for volume \"pv\" : "
			       "path \"%s\" does not exist",
			       path));
	CHECK(access(path, F_OK) != 0);
	CHECK(mkdir(path, 0755) == 0);
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK_STR(mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m), path);
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

TEST(volumes, an_export_is_no_block_device)
{
	struct run r;

	start_test(&r);
	put_local(&r, test_dir(), "", ",\"volumeMode\":\"Block\"");
	fake_client_change(
		&r.fake, "persistentvolumes", "", "pv",
		"{\"spec\":{\"local\":null,\"nfs\":{\"server\":\"127.0.0.1\",\"path\":\"/\"}}}");
	set_up(&r, local_claim);
	CHECK(r.error != NULL);
	CHECK_STR(r.error->message,
		  "volume \"pv\" is an export, which cannot have volumeMode Block");
	finish_test(&r);
}

static void annotate_volume(struct run *r, const char *key, const char *text)
{
	fake_client_change(
		&r->fake, "persistentvolumes", "", "pv",
		arena_printf(&r->a, "{\"metadata\":{\"annotations\":{\"%s\":\"%s\"}}}", key, text));
}

TEST(volumes, an_annotation_gives_the_pod_a_group)
{
	static const struct {
		const char *text;
		int64_t gid;
	} rows[] = { { "777", 777 },  { "0", 0 },    { "", -1 },   { " ", -1 },
		     { "staff", -1 }, { "7,8", -1 }, { "-5", -1 }, { "4294967296", -1 } };
	struct run r;

	start_test(&r);
	put_local(&r, test_dir(), "", "");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		uint32_t *groups;

		annotate_volume(&r, "pv.beta.kubernetes.io/gid", rows[i].text);
		set_up(&r, local_claim);
		CHECK_OK(r.error);
		CHECK_INT(r.volumes->ops->groups_of(r.volumes, &r.pod, &r.a, &groups),
			  rows[i].gid >= 0);
		if (rows[i].gid >= 0)
			CHECK_INT(groups[0], rows[i].gid);
		request_volumes(&r, false);
		settle(&r);
	}
	finish_test(&r);
}

TEST(volumes, refusal_of_a_held_volume_names_a_conflict_of_labels)
{
	scoped_free char *first = mem_printf("%s/first", test_dir());
	scoped_free char *second = mem_printf("%s/second", test_dir());
	scoped_err struct err *same = NULL;
	scoped_err struct err *other = NULL;

	CHECK_OK(volume_holder_take(first, "pv", "s0:c1"));
	same = volume_holder_take(second, "pv", "s0:c1");
	other = volume_holder_take(second, "pv", "s0:c2");
	CHECK(same != NULL && strstr(same->message, "SELinux") == NULL);
	CHECK(other != NULL && strstr(other->message, "conflicting SELinux labels") != NULL);
}

/* A loop device; NULL: not available here. */
static const char *loop_device(struct run *r, const char *file)
{
	const char *out = arena_printf(&r->a, "%s/loop", test_dir());
	const char *command = arena_printf(
		&r->a, "truncate -s 16M %s && losetup --find --show %s >%s 2>&1", file, file, out);
	scoped_buf text = { 0 };

	if (system(command) != 0) {
		printf("SKIP volumes.a_local_volume_may_be_a_device: no loop device\n");
		return NULL;
	}
	CHECK_OK(file_read(out, 256, &text));
	return arena_strndup(&r->a, (const char *)text.data, text.len - 1);
}

TEST(volumes, a_file_system_that_blkid_does_not_recognize_is_not_formatted)
{
	static const struct {
		const char *erased;
		int64_t zero_bytes;
	} cases[] = {
		{ "bs=1 seek=1080 count=1", DISK_ZERO_BYTES }, /* Half of the magic number. */
		{ "bs=4K count=1", DISK_ZERO_BYTES },
		{ "bs=1M count=2", INT64_MAX },
	};
	scoped_arena a = { 0 };

	CHECK(chdir(test_dir()) == 0);
	CHECK(setenv("PATH", "/usr/sbin:/usr/bin:/sbin:/bin", 1) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *damage =
			arena_printf(&a,
				     "mkfs.ext4 -qF disk 16M >log && dd if=/dev/zero of=disk %s "
				     "conv=notrunc status=none && cp disk before",
				     cases[i].erased);

		CHECK(system(damage) == 0);
		CHECK_ERR(disk_mount_device("disk", "mount", "ext4", "",
					    (struct disk_format){ cases[i].zero_bytes }),
			  ERR_CORRUPT);
		CHECK(system("cmp disk before") == 0);
	}
}

static void run_shell(const char *command)
{
	if (system(command) != 0)
		test_fail(__FILE__, __LINE__, "%s", command);
}

static void write_program(const char *name, const char *last_line)
{
	scoped_free char *text =
		mem_printf("#!/bin/sh\nprintf '%s;' >>calls\n%s\n", name, last_line);

	CHECK_OK(file_write(name, BYTES_STR(text), 0700));
}

TEST(volumes, a_replicated_volume_gets_no_orphan_file)
{
	const struct disk_format format = { .is_compact = true };
	scoped_free char *path = mem_printf("%s:/usr/sbin:/usr/bin:/sbin:/bin", test_dir());

	CHECK(chdir(test_dir()) == 0 && setenv("PATH", path, 1) == 0);
	CHECK(setenv("MKE2FS_CONFIG", "conf", 1) == 0);
	CHECK_OK(file_write("conf",
			    BYTES_STR("[fs_types]\next4 = {\nfeatures = "
				      "has_journal,extent,flex_bg,orphan_file\n}\n"),
			    0600));
	write_program("mount", "exit 0");
	run_shell("truncate -s 16M usual new old");
	CHECK_OK(disk_mount_device("usual", "v", "ext4", "", DISK_FORMAT_USUAL));
	CHECK_OK(disk_mount_device("new", "v", "ext4", "", format));
	run_shell("dumpe2fs -h usual 2>&1 | grep -q orphan_file");
	run_shell("dumpe2fs -h new 2>&1 | grep has_journal | grep -qv orphan_file");
	write_program("mkfs.ext4", "case $* in *orphan_file*) exit 1 ;; esac");
	CHECK_ERR(disk_mount_device("old", "v", "ext4", "", format), ERR_IO);
	write_program("mkfs.ext4",
		      "case $* in *orphan_file*) echo Invalid: ^orphan_file; exit 1 ;; esac");
	CHECK_OK(disk_mount_device("old", "v", "ext4", "", format));
}

TEST(volumes, a_plain_root_is_empty_and_open_but_loses_no_file)
{
	CHECK(chdir(test_dir()) == 0);
	run_shell("mkdir -p new/lost+found used/lost+found && touch used/lost+found/1");
	CHECK_OK(disk_make_root_plain("new"));
	CHECK_OK(disk_make_root_plain("new"));
	CHECK_OK(disk_make_root_plain("used"));
	run_shell("[ $(stat -c %a new) = 777 ] && rmdir new && [ -e used/lost+found/1 ]");
	CHECK_ERR(disk_make_root_plain("new"), ERR_NOT_FOUND);
}

TEST(volumes, no_failure_of_a_device_or_program_leads_to_formatting)
{
	static const struct {
		const char *device, *options, *blkid, *fsck, *calls;
	} cases[] = {
		{ "zeros", "", "exit 2", "", "blkid;mkfs.ext4;" },
		{ "zeros", "noatime,ro", "exit 2", "", "blkid;" },
		{ "missing", "", "exit 2", "", "blkid;" },
		{ "unreadable", "", "exit 2", "", "blkid;" },
		{ "zeros", "", "exit 8", "", "blkid;" },
		{ "zeros", "", "kill -KILL $$", "", "blkid;" },
		{ "zeros", "", "exit 0", "exit 4", "blkid;fsck;" },
		{ "zeros", "", "exit 0", "exit 1", "blkid;fsck;mount;" },
		{ "zeros", "ro", "exit 0", "", "blkid;mount;" },
	};
	scoped_arena a = { 0 };
	scoped_fd fifo = -1;

	CHECK(chdir(test_dir()) == 0 && setenv("PATH", test_dir(), 1) == 0);
	CHECK_OK(file_write("zeros", BYTES("\0", 2), 0600));
	CHECK(mkfifo("unreadable", 0600) == 0); /* With a writer it opens, but pread fails. */
	fifo = open("unreadable", O_RDWR | O_CLOEXEC);
	CHECK(fifo >= 0);
	write_program("mkfs.ext4", "exit 1");
	write_program("mount", "exit 32");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_err struct err *e = NULL;

		write_program("blkid", cases[i].blkid);
		write_program("fsck", cases[i].fsck);
		e = disk_mount_device(cases[i].device, "target", "", cases[i].options,
				      DISK_FORMAT_USUAL);
		CHECK(e != NULL);
		CHECK_STR(file_read_text(&a, "calls", 100), cases[i].calls);
		CHECK(unlink("calls") == 0);
	}
}

TEST(volumes, a_local_volume_may_be_a_device)
{
	const char *device, *directory, *name;
	struct pod_mount m = { 0 };
	bool read_only = true;
	struct statfs fs;
	struct run r;

	start_test(&r);
	device = loop_device(&r, arena_printf(&r.a, "%s/file", test_dir()));
	if (device == NULL) {
		finish_test(&r);
		return;
	}
	/* An empty device is formatted. */
	put_local(&r, device, ",\"fsType\":\"ext4\"", ",\"mountOptions\":[\"noatime\",\"nodev\"]");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	directory = mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m);
	CHECK(statfs(directory, &fs) == 0 && fs.f_type == EXT4_SUPER_MAGIC);
	CHECK((fs.f_flags & (ST_NOATIME | ST_NODEV)) == (ST_NOATIME | ST_NODEV));
	CHECK(mkdir(arena_printf(&r.a, "%s/kept", directory), 0755) == 0);
	/* Another pod can have it read-only meanwhile. */
	name = arena_printf(&r.a, "%s/reader", test_dir());
	CHECK_OK(disk_mount_device(device, name, "ext4", "ro,nodev", DISK_FORMAT_USUAL));
	CHECK(statfs(arena_printf(&r.a, "%s/kept", name), &fs) == 0);
	CHECK_INT(fs.f_flags & (ST_RDONLY | ST_NODEV), ST_RDONLY | ST_NODEV);
	CHECK(statfs(directory, &fs) == 0 && (fs.f_flags & ST_RDONLY) == 0);
	CHECK(umount(name) == 0);
	request_volumes(&r, false);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(access(directory, F_OK) != 0);
	/* Existing content stays, also without an fsType. */
	put_local(&r, device, "", "");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK(access(arena_printf(&r.a, "%s/kept", directory), F_OK) == 0);
	request_volumes(&r, false);
	settle(&r);
	/* The deprecated annotation replaces mountOptions. */
	put_local(&r, device, "", ",\"mountOptions\":[\"noatime\"]");
	annotate_volume(&r, "volume.beta.kubernetes.io/mount-options", "nodev,,noexec");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK(statfs(directory, &fs) == 0);
	CHECK_INT(fs.f_flags & (ST_NOATIME | ST_NODEV | ST_NOEXEC), ST_NODEV | ST_NOEXEC);
	request_volumes(&r, false);
	settle(&r);
	/* volumeMode Block. */
	put_local(&r, device, "", ",\"volumeMode\":\"Block\"");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK_OK(r.volumes->ops->device_of(r.volumes, &r.pod, "v", &r.a, &name, &read_only));
	CHECK_STR(name, device);
	CHECK(!read_only);
	request_volumes(&r, false);
	settle(&r);
	CHECK(system(arena_printf(&r.a, "losetup -d %s", device)) == 0);
	finish_test(&r);
}

/* Sets up a pod whose container in the list `containers` names the claim in `field`. */
static void set_up_use(struct run *r, const char *containers, const char *field)
{
	const char *pod = arena_printf(
		&r->a,
		"{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\"},\"spec\":{"
		"\"%s\":[{\"name\":\"c\",\"%s\":[{\"name\":\"v\"}]}],\"volumes\":[%s]}}",
		containers, field, local_claim);

	CHECK_OK(codec_json_read(&r->a, type_builtin(K8S_CORE_V1_POD), BYTES_STR(pod), NULL,
				 &r->pod));
	request_volumes(r, true);
	settle(r);
}

TEST(volumes, a_use_against_the_volume_mode_leaves_the_device_untouched)
{
	static const struct {
		const char *mode, *containers, *field, *error;
	} rows[] = {
		{ "Filesystem", "containers", "volumeDevices",
		  "volume v has volumeMode Filesystem, but is specified in volumeDevices" },
		{ "Filesystem", "initContainers", "volumeDevices",
		  "volume v has volumeMode Filesystem, but is specified in volumeDevices" },
		{ "Block", "containers", "volumeMounts",
		  "volume v has volumeMode Block, but is specified in volumeMounts" },
		{ "Block", "containers", "volumeDevices", "" },
		{ "Block", "ephemeralContainers", "volumeMounts", "" },
	};
	scoped_fd fd = -1;
	const char *device;
	struct run r;

	start_test(&r);
	device = loop_device(&r, arena_printf(&r.a, "%s/file", test_dir()));
	if (device == NULL) {
		finish_test(&r);
		return;
	}
	fd = open(device, O_RDWR | O_CLOEXEC);
	CHECK(system(arena_printf(&r.a, "losetup -d %s", device)) == 0); /* With the close. */
	CHECK(write(fd, "data", 4) == 4);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		char content[5] = "";
		const char *error;

		put_local(&r, device, "",
			  arena_printf(&r.a, ",\"volumeMode\":\"%s\"", rows[i].mode));
		set_up_use(&r, rows[i].containers, rows[i].field);
		error = r.error != NULL ? arena_strdup(&r.a, r.error->message) : "";
		request_volumes(&r, false);
		settle(&r);
		CHECK(pread(fd, content, 4, 0) == 4);
		CHECK_STR(content, "data");
		CHECK_STR(error, rows[i].error);
	}
	finish_test(&r);
}

static const char *claim_field(struct run *r, const char *path)
{
	return value_cstr(&r->a, value_path(fake_client_get(&r->fake, &r->a,
							    "persistentvolumeclaims", "n", "pvc"),
					    path));
}

/* resize2fs is a script here: growing a mounted file system needs CAP_SYS_RESOURCE. */
TEST(volumes, the_file_system_of_a_local_device_is_expanded)
{
	const char *device, *script;
	struct run r;

	start_test(&r);
	device = loop_device(&r, arena_printf(&r.a, "%s/file", test_dir()));
	if (device == NULL) {
		finish_test(&r);
		return;
	}
	script = arena_printf(&r.a, "#!/bin/sh\nprintf %%s \"$1\" >>%s/grown\n", test_dir());
	CHECK_OK(file_write(arena_printf(&r.a, "%s/resize2fs", test_dir()), BYTES_STR(script),
			    0755));
	setenv("PATH", arena_printf(&r.a, "%s:%s", test_dir(), getenv("PATH")), 1);
	put_local(&r, device, "", ",\"capacity\":{\"storage\":\"32Mi\"}");
	fake_client_put(
		&r.fake,
		"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":{\"name\":"
		"\"pvc\",\"namespace\":\"n\",\"uid\":\"c1\"},\"spec\":{\"volumeName\":\"pv\"},"
		"\"status\":{\"phase\":\"Bound\",\"capacity\":{\"storage\":\"16Mi\"},"
		"\"allocatedResourceStatuses\":{\"storage\":\"NodeResizePending\"}}}");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK(system(arena_printf(&r.a, "losetup -d %s", device)) == 0); /* With the unmount. */
	settle_ms(&r, 60000);
	CHECK_STR(text_of(&r, test_dir(), "grown"), device);
	CHECK_STR(claim_field(&r, "status.capacity.storage"), "32Mi");
	CHECK_STR(claim_field(&r, "status.allocatedResourceStatuses.storage"), "");
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

/* Enlarges the volume of a pod and its claim from 16Mi to 32Mi. Returns the size that the claim shows then. */
static const char *expand_in_use(struct run *r)
{
	fake_client_change(&r->fake, "persistentvolumeclaims", "n", "pvc",
			   "{\"status\":{\"capacity\":{\"storage\":\"16Mi\"}}}");
	set_up(r, local_claim);
	CHECK_OK(r->error);
	fake_client_change(&r->fake, "persistentvolumes", "", "pv",
			   "{\"spec\":{\"capacity\":{\"storage\":\"32Mi\"}}}");
	fake_client_change(&r->fake, "persistentvolumeclaims", "n", "pvc",
			   "{\"status\":{\"allocatedResourceStatuses\":"
			   "{\"storage\":\"NodeResizePending\"}}}");
	settle_ms(r, 60000);
	request_volumes(r, false);
	settle(r);
	return claim_field(r, "status.capacity.storage");
}

TEST(volumes, the_claim_of_a_local_directory_is_expanded_unless_the_provisioner_does_it)
{
	struct run r;

	start_test(&r);
	put_local(&r, test_dir(), "", "");
	CHECK_STR(expand_in_use(&r), "32Mi");
	CHECK_STR(claim_field(&r, "status.allocatedResourceStatuses.storage"), "");
	put_local(&r, test_dir(), "", "");
	fake_client_change(&r.fake, "persistentvolumes", "", "pv",
			   "{\"metadata\":{\"annotations\":"
			   "{\"pv.kubernetes.io/provisioned-by\":\"tripod.io/local-path\"}}}");
	CHECK_STR(expand_in_use(&r), "16Mi");
	finish_test(&r);
}

TEST(volumes, the_claim_of_a_raw_local_device_is_expanded)
{
	const char *device, *size;
	struct run r;

	start_test(&r);
	device = loop_device(&r, arena_printf(&r.a, "%s/file", test_dir()));
	if (device != NULL) {
		put_local(&r, device, "", ",\"volumeMode\":\"Block\"");
		size = expand_in_use(&r);
		CHECK(system(arena_printf(&r.a, "losetup -d %s", device)) == 0);
		CHECK_STR(size, "32Mi");
	}
	finish_test(&r);
}

TEST(volumes, a_lost_report_of_an_expansion_is_repeated)
{
	/* The first patch reports the beginning. */
	static const struct fake_fault second_patch = {
		.verb = "patch", .kind = FAKE_DROP, .skip = 1, .times = 1
	};
	struct run r;

	start_test(&r);
	put_local(&r, test_dir(), "", "");
	fake_client_fail(&r.fake, &second_patch);
	CHECK_STR(expand_in_use(&r), "32Mi");
	finish_test(&r);
}

/* A PersistentVolume with an iSCSI disk, and its Secret. */
static void put_iscsi(struct run *r, const char *more)
{
	static const char secret[] =
		"{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\"name\":\"chap\","
		"\"namespace\":\"s\"},\"data\":{\"node.session.auth.password\":\"b3Blbg==\"}}";

	static const char attachment[] =
		"{\"apiVersion\":\"storage.k8s.io/v1\",\"kind\":\"VolumeAttachment\","
		"\"metadata\":{\"name\":\"%s\"},\"spec\":{\"nodeName\":\"n1\"}}";

	set_node_zone(r, "a");
	fake_client_put(&r->fake,
			arena_printf(&r->a, attachment,
				     csi_attachment_name(&r->a, "192.0.2.1:" SAN_TARGET ":7",
							 "iscsi.tripod.io", "n1")));
	fake_client_put(&r->fake, secret);
	fake_client_put(&r->fake,
			"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":"
			"{\"name\":\"pvc\",\"namespace\":\"n\",\"uid\":\"c1\"},\"spec\":{"
			"\"volumeName\":\"pv\"},\"status\":{\"phase\":\"Bound\"}}");
	fake_client_put(
		&r->fake,
		arena_printf(
			&r->a,
			"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":{"
			"\"name\":\"pv\"},\"spec\":{\"claimRef\":{\"uid\":\"c1\"}%s,\"iscsi\":{"
			"\"targetPortal\":\"192.0.2.1\",\"iqn\":\"" SAN_TARGET
			"\",\"lun\":7,\"chapAuthSession\":true,\"secretRef\":{\"name\":"
			"\"chap\",\"namespace\":\"s\"}}}}",
			more));
}

TEST(volumes, an_iscsi_disk_is_mounted_for_the_pod_and_detached_after_it)
{
	const char *device, *directory, *name;
	struct pod_mount m = { 0 };
	bool read_only = true;
	struct statfs fs;
	struct run r;

	start_test(&r);
	device = loop_device(&r, arena_printf(&r.a, "%s/file", test_dir()));
	if (device == NULL) {
		finish_test(&r);
		return;
	}
	san_node_link(&r.a, "dev/sd1", device);
	put_iscsi(&r, "");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	directory = mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m);
	CHECK(statfs(directory, &fs) == 0 && fs.f_type == EXT4_SUPER_MAGIC);
	CHECK(strstr(san_node_read(&r.a, "database/nodes/" SAN_TARGET "/192.0.2.1,3260,1/default"),
		     "node.session.auth.password = open\n") != NULL);
	request_volumes(&r, false);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(access(directory, F_OK) != 0);
	CHECK(strstr(san_node_calls(&r.a), "--logout\n") != NULL);
	put_iscsi(&r, ",\"volumeMode\":\"Block\"");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK_OK(r.volumes->ops->device_of(r.volumes, &r.pod, "v", &r.a, &name, &read_only));
	CHECK_STR(name, arena_printf(&r.a, "%s/sd1", r.disks.dev));
	request_volumes(&r, false);
	settle(&r);
	/* The pod's own volume; the error names the step as kubelet does. */
	san_node_write(&r.a, "refuse", "--login");
	set_up(&r, "{\"name\":\"v\",\"iscsi\":{\"targetPortal\":\"192.0.2.1\",\"iqn\":\"" SAN_TARGET
		   "\",\"lun\":7}}");
	CHECK(r.error != NULL);
	CHECK(strstr(r.error->message, "MountVolume.WaitForAttach failed for volume \"v\" : ") ==
	      r.error->message);
	request_volumes(&r, false);
	settle(&r);
	CHECK(system(arena_printf(&r.a, "losetup -d %s", device)) == 0);
	finish_test(&r);
}

/* Mounts a tmpfs instead of an export and keeps the arguments, since test machines have no server. */
static void replace_mount_program(struct run *r, const char *bin)
{
	const char *script =
		arena_printf(&r->a,
			     "#!/bin/sh\necho \"$*\" >%s/arguments\n"
			     "for last; do :; done\nexec /bin/mount -t tmpfs none \"$last\"\n",
			     bin);

	CHECK_OK(dir_make(bin, 0755));
	CHECK_OK(file_write(arena_printf(&r->a, "%s/mount", bin), BYTES_STR(script), 0755));
	setenv("PATH", arena_printf(&r->a, "%s:%s", bin, getenv("PATH")), 1);
}

#define NFS "{\"server\":\"fd00::1\",\"path\":\"/-o, x\",\"readOnly\":true}"

TEST(volumes, nfs_exports_are_mounted_for_the_pod)
{
	struct pod_mount m = { 0 };
	const char *directory, *bin;
	struct run r;

	start_test(&r);
	bin = arena_printf(&r.a, "%s/bin", test_dir());
	replace_mount_program(&r, bin);
	set_up(&r, "{\"name\":\"v\",\"nfs\":" NFS "}");
	CHECK_OK(r.error);
	directory = mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m);
	CHECK(m.read_only && disk_is_mount(directory));
	CHECK_STR(text_of(&r, bin, "arguments"),
		  arena_printf(&r.a, "-t nfs -o ro -- [fd00::1]:/-o, x %s\n", directory));
	request_volumes(&r, false);
	settle(&r);
	CHECK(access(directory, F_OK) != 0);
	/* The same by a claim, with the options of its volume. */
	fake_client_put(&r.fake,
			"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":"
			"{\"name\":\"pvc\",\"namespace\":\"n\",\"uid\":\"c1\"},\"spec\":{"
			"\"volumeName\":\"pv\"},\"status\":{\"phase\":\"Bound\"}}");
	fake_client_put(
		&r.fake,
		"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\",\"metadata\":{\"name\":"
		"\"pv\"},\"spec\":{\"claimRef\":{\"uid\":\"c1\"},\"mountOptions\":["
		"\"nfsvers=4.1\",\"hard\"],\"nfs\":" NFS "}}");
	set_up(&r, local_claim);
	CHECK_OK(r.error);
	CHECK(strncmp(text_of(&r, bin, "arguments"), "-t nfs -o nfsvers=4.1,hard,ro -- ", 33) == 0);
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

TEST(volumes, have_the_selinux_label_of_their_containers)
{
	static const char level[] = "{\"level\":\"s0:c1,c2\"}";
	static const char mount[] = "{\"name\":\"v\",\"mountPath\":\"/x\"}";
	struct value *container, options, list;
	char text[64] = "";
	const char *bin;
	struct run r;

	start_test(&r);
	r.selinux = (struct selinux_policy){ .process = "u:r:p:s0", .file = "u:r:f:s0" };
	set_pod(&r, "{\"name\":\"v\",\"emptyDir\":{}}");
	CHECK_OK(json_parse(&r.a, BYTES_STR(level), &options));
	CHECK_OK(json_parse(&r.a, BYTES_STR(mount), &list));
	container = value_at(value_path(&r.pod, "spec.containers"), 0);
	value_append(&r.a, value_need_list(&r.a, container, "volumeMounts"), list);
	value_set(&r.a, value_need_object(&r.a, container, "securityContext"), "seLinuxOptions",
		  options);
	request_volumes(&r, true);
	settle(&r);
	CHECK_OK(r.error);
	if (lgetxattr(arena_printf(&r.a, "%s/volumes/kubernetes.io~empty-dir/v", r.dir),
		      "security.selinux", text, sizeof(text) - 1) > 0)
		CHECK_STR(text, "u:r:f:s0:c1,c2");
	request_volumes(&r, false);
	settle(&r);
	/* A disk for one pod is mounted with it. */
	bin = arena_printf(&r.a, "%s/bin", test_dir());
	replace_mount_program(&r, bin);
	san_node_write(&r.a, "bin/blkid", "#!/bin/sh\n");
	san_node_write(&r.a, "bin/fsck", "#!/bin/sh\n");
	CHECK(system(arena_printf(&r.a, "chmod +x %s/*", bin)) == 0);
	put_iscsi(&r, ",\"accessModes\":[\"ReadWriteOncePod\"]");
	value_set(&r.a, value_path(&r.pod, "spec"), "volumes", value_list());
	CHECK_OK(json_parse(&r.a, BYTES_STR(local_claim), &list));
	value_append(&r.a, value_path(&r.pod, "spec.volumes"), list);
	request_volumes(&r, true);
	settle(&r);
	CHECK_OK(r.error);
	CHECK(strstr(text_of(&r, bin, "arguments"), "-o context=\"u:r:f:s0:c1,c2\" -- ") != NULL);
	request_volumes(&r, false);
	settle(&r);
	finish_test(&r);
}

TEST(volumes, an_ephemeral_volume_uses_the_claim_of_its_pod)
{
	static const char volume[] = "{\"name\":\"v\",\"ephemeral\":{}}";
	static const char claim[] =
		"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":{\"name\":"
		"\"p-v\",\"namespace\":\"n\",\"uid\":\"c1\",\"ownerReferences\":[{\"kind\":\"Pod\","
		"\"name\":\"p\",\"uid\":\"%s\",\"controller\":true}]},\"spec\":{\"volumeName\":"
		"\"pv\"},"
		"\"status\":{\"phase\":\"Bound\"}}";
	struct pod_mount m = { 0 };
	struct run r;

	start_test(&r);
	fake_client_put(&r.fake,
			arena_printf(&r.a,
				     "{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolume\","
				     "\"metadata\":{\"name\":\"pv\"},\"spec\":{\"claimRef\":"
				     "{\"uid\":\"c1\"},\"hostPath\":{\"path\":\"%s\"}}}",
				     test_dir()));
	fake_client_put(&r.fake, arena_printf(&r.a, claim, "somebody else's"));
	set_up(&r, volume);
	CHECK(r.error != NULL && strstr(r.error->message, "pod is not owner") != NULL);
	fake_client_put(&r.fake, arena_printf(&r.a, claim, "u"));
	set_up(&r, volume);
	CHECK_OK(r.error);
	CHECK_STR(mounted(&r, "{\"name\":\"v\",\"mountPath\":\"/x\"}", "", &m), test_dir());
	finish_test(&r);
}

TEST(volumes, failures_of_mount_have_causes)
{
	static const char *const rows[][2] = {
		{ "mount: /v: unknown filesystem type 'nfs'.", "MountHelperMissing" },
		{ "mount.nfs: access denied by server while mounting s:/x", "ExportDenied" },
		{ "mount.nfs4: Connection timed out", "ExportUnreachable" },
		{ "mount.nfs: Failed to resolve server s: Name or service not known",
		  "ExportUnreachable" },
		{ "mount.nfs: mounting denied:/refused failed", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_STR(cause_name(disk_export_cause(rows[i][0])), rows[i][1]);
}
