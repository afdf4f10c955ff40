# agent/pod/static: pods from files of the node.
noinst_LIBRARIES += agent/pod/static/libstatic.a
agent_pod_static_libstatic_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
agent_pod_static_libstatic_a_SOURCES = \
	agent/pod/static/static_pod_read.c \
	agent/pod/static/static_pods.c \
	agent/pod/static/static_pods.h
$(agent_pod_static_libstatic_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
