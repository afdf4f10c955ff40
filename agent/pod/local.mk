# agent/pod: the lifecycle of pods on a node.
noinst_LIBRARIES += agent/pod/libpod.a
agent_pod_libpod_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
agent_pod_libpod_a_SOURCES = \
	agent/pod/admit.c \
	agent/pod/admit.h \
	agent/pod/allocation.c \
	agent/pod/confine/confine.c \
	agent/pod/confine/confine.h \
	agent/pod/confine/swap.c \
	agent/pod/confine/swap.h \
	agent/pod/container_config.c \
	agent/pod/container_exit.c \
	agent/pod/container_pull.c \
	agent/pod/container_start.c \
	agent/pod/container_start.h \
	agent/pod/container_stop.c \
	agent/pod/env.c \
	agent/pod/env.h \
	agent/pod/env_file.c \
	agent/pod/exit_counts.c \
	agent/pod/expand.c \
	agent/pod/expand.h \
	agent/pod/fenced.c \
	agent/pod/handler.c \
	agent/pod/handler.h \
	agent/pod/hostname.c \
	agent/pod/hostname.h \
	agent/pod/log_place.c \
	agent/pod/log_place.h \
	agent/pod/log_rotation.c \
	agent/pod/manager.c \
	agent/pod/mount_points.c \
	agent/pod/mount_points.h \
	agent/pod/pod.h \
	agent/pod/pod_devices.c \
	agent/pod/pod_devices.h \
	agent/pod/pod_fencer.h \
	agent/pod/pod_files.c \
	agent/pod/pod_traffic.h \
	agent/pod/pods_impl.h \
	agent/pod/preempt.c \
	agent/pod/preempt.h \
	agent/pod/probe.c \
	agent/pod/probe_step.c \
	agent/pod/probe_step.h \
	agent/pod/record.c \
	agent/pod/record.h \
	agent/pod/record_status.c \
	agent/pod/recover.c \
	agent/pod/recover.h \
	agent/pod/refusals.c \
	agent/pod/report.c \
	agent/pod/reservation.c \
	agent/pod/resize.c \
	agent/pod/runtime_class.c \
	agent/pod/runtime_class.h \
	agent/pod/sandbox_flow.c \
	agent/pod/services.c \
	agent/pod/set_aside.c \
	agent/pod/services.h \
	agent/pod/status.c \
	agent/pod/status.h \
	agent/pod/step.c \
	agent/pod/step.h \
	agent/pod/termination.c \
	agent/pod/user.c \
	agent/pod/user.h \
	agent/pod/worker.c
$(agent_pod_libpod_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

# A driver for tests/lib/podcheck.py: real containers, a cluster in memory.
EXTRA_PROGRAMS += tests/e2e/podcheck
tests_e2e_podcheck_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_e2e_podcheck_SOURCES = \
	daemon/control_clock.c \
	daemon/control_clock.h \
	tests/e2e/check/podcheck.c \
	tests/lib/fake_client.c \
	tests/lib/fake_client.h \
	tests/lib/fake_clock.c \
	tests/lib/fake_clock.h
POD_LIBS = agent/pod/libpod.a agent/runtime/image/libimage.a agent/storage/volume/libvolume.a agent/storage/san/libsan.a agent/runtime/selinux/libselinux.a agent/runtime/libruntime.a agent/storage/disk/libdisk.a agent/network/libnetwork.a api/client/libclient.a
tests_e2e_podcheck_LDADD = agent/runtime/cri/libcri.a agent/storage/csi/libcsi.a $(POD_LIBS) api/machinery/libmachinery.a net/libnet.a \
	proto/libproto.a base/libbase.a $(MACHINERY_LIBS) $(NET_LIBS) $(NETWORK_LIBS)
$(tests_e2e_podcheck_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/agent/check-pod
tests_unit_agent_check_pod_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_unit_agent_check_pod_SOURCES = \
	tests/lib/fake_client.c \
	tests/lib/fake_clock.c \
	tests/unit/agent/pod/resize.c \
	tests/unit/agent/pod/services.c \
	tests/unit/agent/pod_allocation.c \
	tests/unit/agent/pod_confine.c \
	tests/unit/agent/pod_preempt.c \
	tests/unit/agent/pod_pure.c \
	tests/unit/agent/pod_size.c \
	tests/unit/agent/pod_status.c \
	tests/unit/agent/pod_step.c \
	tests/unit/agent/pod_user.c \
	tests/unit/agent/shutdown_step.c \
	tests/unit/agent/static_pod_read.c \
	tests/unit/agent/test_pod/step.c
tests_unit_agent_check_pod_LDADD = tests/lib/libtest.a agent/node/shutdown/libshutdown.a agent/pod/static/libstatic.a agent/runtime/cri/libcri.a agent/storage/csi/libcsi.a $(POD_LIBS) api/machinery/libmachinery.a net/libnet.a \
	proto/libproto.a base/libbase.a $(MACHINERY_LIBS) $(NET_LIBS) $(NETWORK_LIBS)
$(tests_unit_agent_check_pod_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
