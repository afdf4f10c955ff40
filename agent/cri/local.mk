# agent/cri: containerd and CRI-O as the runtime of a node.
noinst_LIBRARIES += agent/cri/libcri.a
agent_cri_libcri_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
agent_cri_libcri_a_SOURCES = \
	agent/cri/cgroups.c \
	agent/cri/collect.c \
	agent/cri/containers.c \
	agent/cri/cri.c \
	agent/cri/cri.h \
	agent/cri/cri_impl.h \
	agent/cri/docker.c \
	agent/cri/docker.h \
	agent/cri/methods.tbl \
	agent/cri/pull.c \
	agent/cri/sandboxes.c \
	agent/cri/switch.c \
	agent/cri/task.c \
	agent/cri/translate.h \
	agent/cri/translate_container.c \
	agent/cri/translate_sandbox.c \
	agent/cri/watch.c
$(agent_cri_libcri_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/agent/check-cri
tests_unit_agent_check_cri_SOURCES = tests/unit/agent/cri.c
tests_unit_agent_check_cri_LDADD = tests/lib/libtest.a agent/cri/libcri.a agent/server/libserver.a agent/runtime/libruntime.a \
	api/machinery/libmachinery.a proto/libk8s.a net/libnet.a proto/libproto.a base/libbase.a $(MACHINERY_LIBS) $(NET_LIBS) $(ZLIB_LIBS)
$(tests_unit_agent_check_cri_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
