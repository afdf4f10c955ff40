# agent/runtime: the OCI runtime, namespaces and control groups of containers.
noinst_LIBRARIES += agent/runtime/libruntime.a
agent_runtime_libruntime_a_CPPFLAGS = $(AM_CPPFLAGS)
agent_runtime_libruntime_a_SOURCES = \
	agent/runtime/apparmor/apparmor.h \
	agent/runtime/apparmor/apparmor_choice.c \
	agent/runtime/apparmor/apparmor_host.c \
	agent/runtime/advisories.tbl \
	agent/runtime/bundle_id.c \
	agent/runtime/bundle_id.h \
	agent/runtime/cgroup.c \
	agent/runtime/cgroup.h \
	agent/runtime/cgroup_disks.c \
	agent/runtime/cgroup_pressure.c \
	agent/runtime/choice.h \
	agent/runtime/choice_host.c \
	agent/runtime/choice_step.c \
	agent/runtime/freezer.c \
	agent/runtime/freezer.h \
	agent/runtime/log_entry.c \
	agent/runtime/log_entry.h \
	agent/runtime/memory_qos.c \
	agent/runtime/memory_qos.h \
	agent/runtime/oci_grant.c \
	agent/runtime/oci_grant.h \
	agent/runtime/oci_host.c \
	agent/runtime/oci_resources.c \
	agent/runtime/oci_seccomp.c \
	agent/runtime/oci_spec.c \
	agent/runtime/oci_spec.h \
	agent/runtime/read_only_program.c \
	agent/runtime/read_only_program.h \
	agent/runtime/runtime.h \
	agent/runtime/runtime_adapter.c \
	agent/runtime/runtime_adapter.h \
	agent/runtime/runtime_create.c \
	agent/runtime/runtime_exec.c \
	agent/runtime/runtime_features.h \
	agent/runtime/runtime_find.c \
	agent/runtime/runtime_handlers.c \
	agent/runtime/runtime_impl.h \
	agent/runtime/runtime_oci.c \
	agent/runtime/runtime_op.c \
	agent/runtime/runtime_op.h \
	agent/runtime/runtime_start.c \
	agent/runtime/runtime_watch.c \
	agent/runtime/sandbox.c \
	agent/runtime/sandbox.h \
	agent/runtime/seccomp.tbl \
	agent/runtime/userns/stage.c \
	agent/runtime/userns/stage.h \
	agent/runtime/userns/userns.c \
	agent/runtime/userns/userns.h
$(agent_runtime_libruntime_a_OBJECTS): proto/out/k8s.stamp

# The process that holds a shared process namespace: small, because every such pod has one.
libexec_PROGRAMS = tripod-pause
tripod_pause_SOURCES = agent/runtime/pause.c
tripod_pause_CFLAGS = $(TRIPOD_CFLAGS) $(TRIPOD_WARN)
tripod_pause_LDFLAGS = -static

check_PROGRAMS += tests/unit/agent/check-runtime
tests_unit_agent_check_runtime_SOURCES = \
	tests/unit/agent/cgroup.c \
	tests/unit/agent/oci_spec.c \
	tests/unit/agent/runtime/read_only_program.c \
	tests/unit/agent/runtime/choice.c \
	tests/unit/agent/runtime_start.c
tests_unit_agent_check_runtime_LDADD = tests/lib/libtest.a agent/runtime/libruntime.a api/machinery/libmachinery.a net/libnet.a \
	proto/libproto.a base/libbase.a $(MACHINERY_LIBS) $(NET_LIBS)
$(tests_unit_agent_check_runtime_OBJECTS): proto/out/k8s.stamp
