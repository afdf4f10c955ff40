# agent/devices, with agent/cdi and agent/cpus: the devices and CPUs that pods hold.
noinst_LIBRARIES += agent/devices/libdevices.a
agent_devices_libdevices_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
agent_devices_libdevices_a_SOURCES = \
	agent/cdi/cdi.h \
	agent/cdi/cdi_resolve.c \
	agent/cdi/cdi_spec.c \
	agent/devices/allocate.c \
	agent/devices/claims.c \
	agent/devices/devices.c \
	agent/devices/devices.h \
	agent/devices/devices_impl.h \
	agent/devices/drivers.c \
	agent/devices/grant.c \
	agent/devices/holder.c \
	agent/devices/kubelet_socket.c \
	agent/devices/messages.c \
	agent/devices/requests.c \
	agent/devices/requests.h \
	agent/devices/resources.c
$(agent_devices_libdevices_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
