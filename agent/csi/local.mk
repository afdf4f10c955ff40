# agent/csi: drivers of the Container Storage Interface.
noinst_LIBRARIES += agent/csi/libcsi.a
agent_csi_libcsi_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
agent_csi_libcsi_a_SOURCES = \
	agent/csi/csi_call.c \
	agent/csi/csi_call.h \
	agent/csi/csi_expand.c \
	agent/csi/csi_expand.h \
	agent/csi/csi_mount.c \
	agent/csi/csi_mounted.c \
	agent/csi/csi_mounted.h \
	agent/csi/csi_mounts.c \
	agent/csi/csi_mounts.h \
	agent/csi/csi_orphans.c \
	agent/csi/csi_plugins.c \
	agent/csi/csi_plugins.h \
	agent/csi/csi_resize.c \
	agent/csi/csi_resize.h \
	agent/csi/csi_unmount.c \
	agent/csi/csi_unstage.c \
	agent/csi/csi_volume.c \
	agent/csi/csi_volume.h
$(agent_csi_libcsi_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

EXTRA_PROGRAMS += tests/e2e/csidriver
tests_e2e_csidriver_CPPFLAGS = $(agent_csi_libcsi_a_CPPFLAGS)
tests_e2e_csidriver_SOURCES = tests/e2e/check/csidriver.c
tests_e2e_csidriver_LDADD = agent/disk/libdisk.a net/libnet.a proto/libproto.a base/libbase.a $(NET_LIBS)
$(tests_e2e_csidriver_OBJECTS): | $(pb_c_h)
