# agent/pod/devices, with agent/pod/cdi and agent/pod/cpus: the devices and CPUs that pods hold.
noinst_LIBRARIES += agent/pod/devices/libdevices.a
agent_pod_devices_libdevices_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
agent_pod_devices_libdevices_a_SOURCES = \
	agent/pod/cdi/cdi.h \
	agent/pod/cdi/cdi_resolve.c \
	agent/pod/cdi/cdi_spec.c \
	agent/pod/cpus/cpu_policy.c \
	agent/pod/cpus/cpu_policy.h \
	agent/pod/cpus/cpu_topology.c \
	agent/pod/devices/allocate.c \
	agent/pod/devices/claims.c \
	agent/pod/devices/cpusets.c \
	agent/pod/devices/devices.c \
	agent/pod/devices/devices.h \
	agent/pod/devices/devices_impl.h \
	agent/pod/devices/drivers.c \
	agent/pod/devices/grant.c \
	agent/pod/devices/holder.c \
	agent/pod/devices/kubelet_socket.c \
	agent/pod/devices/messages.c \
	agent/pod/devices/pod_resources.c \
	agent/pod/devices/pods_api.c \
	agent/pod/devices/requests.c \
	agent/pod/devices/requests.h \
	agent/pod/devices/resources.c
$(agent_pod_devices_libdevices_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/agent/check-devices
tests_unit_agent_check_devices_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_unit_agent_check_devices_SOURCES = tests/unit/agent/cpu_policy.c tests/unit/agent/devices.c
tests_unit_agent_check_devices_LDADD = tests/lib/libtest.a agent/pod/devices/libdevices.a agent/storage/csi/libcsi.a $(POD_LIBS) \
	api/machinery/libmachinery.a net/libnet.a proto/libproto.a base/libbase.a $(MACHINERY_LIBS) $(NET_LIBS)
$(tests_unit_agent_check_devices_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
