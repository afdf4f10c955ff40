# agent/storage/csi: drivers of the Container Storage Interface.
noinst_LIBRARIES += agent/storage/csi/libcsi.a
agent_storage_csi_libcsi_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
agent_storage_csi_libcsi_a_SOURCES = \
	agent/storage/csi/csi_call.c \
	agent/storage/csi/csi_call.h \
	agent/storage/csi/csi_expand.c \
	agent/storage/csi/csi_expand.h \
	agent/storage/csi/csi_mount.c \
	agent/storage/csi/csi_mounted.c \
	agent/storage/csi/csi_mounted.h \
	agent/storage/csi/csi_mounts.c \
	agent/storage/csi/csi_mounts.h \
	agent/storage/csi/csi_orphans.c \
	agent/storage/csi/csi_plugins.c \
	agent/storage/csi/csi_plugins.h \
	agent/storage/csi/csi_resize.c \
	agent/storage/csi/csi_resize.h \
	agent/storage/csi/csi_unmount.c \
	agent/storage/csi/csi_unstage.c \
	agent/storage/csi/csi_volume.c \
	agent/storage/csi/csi_volume.h
$(agent_storage_csi_libcsi_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

EXTRA_PROGRAMS += tests/e2e/csidriver
tests_e2e_csidriver_CPPFLAGS = $(agent_storage_csi_libcsi_a_CPPFLAGS)
tests_e2e_csidriver_SOURCES = tests/e2e/check/csidriver.c
tests_e2e_csidriver_LDADD = agent/storage/disk/libdisk.a net/libnet.a proto/libproto.a base/libbase.a $(NET_LIBS)
$(tests_e2e_csidriver_OBJECTS): | $(pb_c_h)
