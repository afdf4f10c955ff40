# agent/storage/replicated: volumes with copies on several nodes.
noinst_LIBRARIES += agent/storage/replicated/libreplicated.a
agent_storage_replicated_libreplicated_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
agent_storage_replicated_libreplicated_a_SOURCES = \
	agent/storage/replicated/checksum_layout.c \
	agent/storage/replicated/checksum_layout.h \
	agent/storage/replicated/checksum_step.c \
	agent/storage/replicated/driver.c \
	agent/storage/replicated/filter.c \
	agent/storage/replicated/filter_rules.c \
	agent/storage/replicated/filter_rules.h \
	agent/storage/replicated/host.c \
	agent/storage/replicated/kernel/array.c \
	agent/storage/replicated/kernel/blocks.c \
	agent/storage/replicated/kernel/checksum_file.c \
	agent/storage/replicated/kernel/compare.c \
	agent/storage/replicated/kernel/data_map.c \
	agent/storage/replicated/kernel/devices.c \
	agent/storage/replicated/kernel/fabric.c \
	agent/storage/replicated/kernel/fill.c \
	agent/storage/replicated/kernel/gate.c \
	agent/storage/replicated/kernel/integrity.c \
	agent/storage/replicated/kernel/jobs.c \
	agent/storage/replicated/kernel/kernel.h \
	agent/storage/replicated/kernel/mapper.c \
	agent/storage/replicated/kernel/mapper.h \
	agent/storage/replicated/kernel/mounts.c \
	agent/storage/replicated/kernel/repair.c \
	agent/storage/replicated/kernel/snapshot.c \
	agent/storage/replicated/kernel/storage.c \
	agent/storage/replicated/kernel/sysfs.c \
	agent/storage/replicated/kernel/top.c \
	agent/storage/replicated/layout.c \
	agent/storage/replicated/layout.h \
	agent/storage/replicated/process.c \
	agent/storage/replicated/replicated.c \
	agent/storage/replicated/replicated.h \
	agent/storage/replicated/replicated_impl.h \
	agent/storage/replicated/snapshot.h \
	agent/storage/replicated/step.c \
	agent/storage/replicated/step.h \
	agent/storage/replicated/transport.c \
	agent/storage/replicated/transport.h \
	agent/storage/replicated/users.c \
	agent/storage/replicated/users.h \
	agent/storage/replicated/volume.c \
	agent/storage/replicated/writer_step.c
$(agent_storage_replicated_libreplicated_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/replicated/check-replicated
tests_unit_replicated_check_replicated_SOURCES = \
	tests/unit/replicated/checksums.c \
	tests/unit/replicated/data.c \
	tests/unit/replicated/formats.c \
	tests/unit/replicated/model.c \
	tests/unit/replicated/model.h \
	tests/unit/replicated/simulation.c \
	tests/unit/replicated/steps.c \
	tests/unit/replicated/transport.c
tests_unit_replicated_check_replicated_LDADD = tests/lib/libtest.a ctrl/libctrl.a $(DAEMON_LIBS)
$(tests_unit_replicated_check_replicated_OBJECTS): proto/out/k8s.stamp
