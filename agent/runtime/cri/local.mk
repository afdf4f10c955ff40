# agent/runtime/cri: containerd and CRI-O as the runtime of a node.
noinst_LIBRARIES += agent/runtime/cri/libcri.a
agent_runtime_cri_libcri_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
agent_runtime_cri_libcri_a_SOURCES = \
	agent/runtime/cri/cgroups.c \
	agent/runtime/cri/collect.c \
	agent/runtime/cri/containers.c \
	agent/runtime/cri/cri.c \
	agent/runtime/cri/cri.h \
	agent/runtime/cri/cri_impl.h \
	agent/runtime/cri/docker.c \
	agent/runtime/cri/docker.h \
	agent/runtime/cri/methods.tbl \
	agent/runtime/cri/pull.c \
	agent/runtime/cri/sandboxes.c \
	agent/runtime/cri/switch.c \
	agent/runtime/cri/task.c \
	agent/runtime/cri/translate.h \
	agent/runtime/cri/translate_container.c \
	agent/runtime/cri/translate_sandbox.c \
	agent/runtime/cri/watch.c
$(agent_runtime_cri_libcri_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/agent/check-cri
tests_unit_agent_check_cri_SOURCES = tests/unit/agent/cri.c
tests_unit_agent_check_cri_LDADD = tests/lib/libtest.a agent/runtime/cri/libcri.a agent/server/libserver.a agent/runtime/libruntime.a \
	api/machinery/libmachinery.a proto/libk8s.a net/libnet.a proto/libproto.a base/libbase.a $(MACHINERY_LIBS) $(NET_LIBS) $(ZLIB_LIBS)
$(tests_unit_agent_check_cri_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
