# agent/replicated: volumes with copies on several nodes.
noinst_LIBRARIES += agent/replicated/libreplicated.a
agent_replicated_libreplicated_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
agent_replicated_libreplicated_a_SOURCES = \
	agent/replicated/driver.c \
	agent/replicated/filter.c \
	agent/replicated/filter_rules.c \
	agent/replicated/filter_rules.h \
	agent/replicated/host.c \
	agent/replicated/kernel/array.c \
	agent/replicated/kernel/blocks.c \
	agent/replicated/kernel/fabric.c \
	agent/replicated/kernel/gate.c \
	agent/replicated/kernel/jobs.c \
	agent/replicated/kernel/kernel.h \
	agent/replicated/kernel/mounts.c \
	agent/replicated/kernel/repair.c \
	agent/replicated/kernel/storage.c \
	agent/replicated/kernel/sysfs.c \
	agent/replicated/layout.c \
	agent/replicated/layout.h \
	agent/replicated/process.c \
	agent/replicated/replicated.c \
	agent/replicated/replicated.h \
	agent/replicated/replicated_impl.h \
	agent/replicated/step.c \
	agent/replicated/step.h \
	agent/replicated/users.c \
	agent/replicated/users.h \
	agent/replicated/volume.c \
	agent/replicated/writer_step.c
$(agent_replicated_libreplicated_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/replicated/check-replicated
tests_unit_replicated_check_replicated_SOURCES = \
	tests/unit/replicated/formats.c \
	tests/unit/replicated/model.c \
	tests/unit/replicated/model.h \
	tests/unit/replicated/simulation.c \
	tests/unit/replicated/steps.c
tests_unit_replicated_check_replicated_LDADD = tests/lib/libtest.a ctrl/libctrl.a $(DAEMON_LIBS)
$(tests_unit_replicated_check_replicated_OBJECTS): proto/out/k8s.stamp
